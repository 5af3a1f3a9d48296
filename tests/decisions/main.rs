//! Snapshots of the decision and the plan for every distribution and every goal, from recorded probe output.
//!
//! `make snapshots` updates them after an intended change, and `make recordings` records the input again in real labs.

mod input;
mod kubernetes;
mod operator;
mod screens;
mod summary;

use input::Input;
use operator::Absent;
use rrecover_base::error::Failure;
use rrecover_decisions::decide;
use rrecover_decisions::decision::{Decision, Refusal};
use rrecover_playbook::inventory::Sources;
use rrecover_playbook::plan::Plan;
use rrecover_playbook::playbook::load;
use rrecover_recovery::{Run, RunOptions, Selection, Session, SessionOptions};
use rrecover_state::goal::{Goal, NAMES};
use std::collections::BTreeSet;
use std::sync::Arc;
use summary::Summary;

/// `$last` stands for the last etcd host of the healthy cluster.
const CASES: [Case<'_>; 32] = [
    ("healthy", "recover-control-plane", ""),
    ("new-host", "recover-control-plane", ""),
    ("stopped", "recover-control-plane", ""),
    ("host-off", "recover-control-plane", ""),
    ("member-lost", "recover-control-plane", ""),
    ("quorum-lost", "recover-control-plane", ""),
    ("quorum-lost", "recover-control-plane", SNAPSHOT),
    ("all-lost", "recover-control-plane", ""),
    ("all-lost", "bootstrap-from-backup", "backup=/backup"),
    ("certificates", "bootstrap-from-backup", "backup=/backup"),
    ("healthy", "restore-cluster-state", SNAPSHOT),
    ("healthy", "remove-etcd", "node=$last"),
    ("healthy", "remove-node", "node=$last"),
    ("host-off", "remove-node", "node=$last"),
    ("host-off", "remove-node", "node=node1"),
    ("new-host", "add-control-plane", ""),
    ("new-host", "grow-etcd", ""),
    ("new-host", "scale", ""),
    ("new-host", "replace-control-plane", "node=$last"),
    ("new-host", "replace-etcd", "node=$last"),
    ("certificates", "recover-certificates", ""),
    (input::EXPIRING, "recover-certificates", ""),
    ("healthy", "replace-ca", ""),
    ("healthy", "retire-ca", ""),
    ("healthy", "approve-csrs", ""),
    ("healthy", "change-addresses", ""),
    ("healthy", "check-upgrade", ""),
    ("healthy", "promote-first-control-plane", "node=$last"),
    ("healthy", "repair-peer-urls", ""),
    ("healthy", "restart-api-proxy", ""),
    ("healthy", "sync-etcd-endpoints", ""),
    ("healthy", "tidy-after-restore", ""),
];

const SNAPSHOT: &str = "etcd_snapshot=/backup/etcd.db";

/// Makes a test of each distribution.
macro_rules! snapshots {
    ($($name:ident: $input:expr;)+) => {
        $(#[test]
        fn $name() {
            let text = summary(&$input);
            insta::with_settings!({ omit_expression => true, prepend_module_to_snapshot => false }, {
                insta::assert_snapshot!(stringify!($name), text);
            });
        })+
    };
}

snapshots! {
    etcd: Input::recorded("etcd");
    okd3: Input::recorded("okd3");
    openshift4: Input::recorded("openshift4");
    rke1: Input::recorded("rke1");
    microshift: Input::recorded("microshift");
    stand_in_for_k0s: Input::stand_in("k0s");
    stand_in_for_k3s: Input::stand_in("k3s");
    stand_in_for_kubeadm: Input::stand_in("kubeadm");
    stand_in_for_kubespray: Input::stand_in("kubespray");
    stand_in_for_rke2: Input::stand_in("rke2");
}

#[test]
fn every_goal_has_a_case() {
    for goal in NAMES {
        assert!(CASES.iter().any(|(_, playbook, _)| *playbook == goal), "{goal}");
    }
}

#[test]
fn every_decision_has_a_plan() {
    let states: BTreeSet<_> = CASES.iter().map(|(state, ..)| *state).collect();
    let runs: BTreeSet<_> = CASES.iter().map(|(_, name, variables)| (*name, *variables)).collect();
    let mut planned = 0;
    for input in ["kubeadm", "kubespray"].map(Input::stand_in) {
        for (state, last) in states.iter().map(|state| input.state_and_last_host(state)) {
            for (name, variables) in &runs {
                let variables = variables.replace("$last", last);
                // An invalid inventory or option is an error before any decision.
                if let Ok(Ok((decision, run))) = decided(&input, (state, name, &variables)) {
                    let failure = run.compile(Some(&decision)).err();
                    assert!(failure.is_none(), "{state}: {name} {variables}: {failure:?}");
                    planned += 1;
                }
            }
        }
    }
    assert!(planned > 100, "only {planned} decisions");
}

/// The decisions and plans of all cases.
fn summary(input: &Input) -> String {
    let mut summary = Summary::default();
    for (state, playbook, variables) in CASES {
        let (state, last) = input.state_and_last_host(state);
        let variables = variables.replace("$last", last);
        if !summary.case(format!("{state}: {playbook} {variables}").trim_end()) {
            continue;
        }
        match plan(input, (state, playbook, &variables)) {
            Err(failure) => summary.line("error", &failure.message),
            Ok(Err(refusal)) => summary.refusal(&refusal),
            Ok(Ok((decision, plan))) if summary.decision(&decision) => {
                screens::assert_fits(&decision, &plan);
                summary.plan(&plan);
            }
            Ok(Ok(_)) => {}
        }
    }
    summary.into_text()
}

/// Loads a session as the command line does for `-i` and `-e`.
fn session(inventory: Vec<String>, variables: &str) -> Result<Session, Failure> {
    let extra_vars = variables.split_whitespace().map(str::to_owned).collect();
    let sources = Sources { inventory, extra_vars, ..Sources::default() };
    let inventory = rrecover_inventory::kubespray::load(&sources)?;
    let mut session = Session::new(inventory, sources.inventory, SessionOptions::default());
    "01RUN".clone_into(&mut session.run_id);
    Ok(session)
}

/// The recorded state, the playbook, and its variables.
type Case<'a> = (&'a str, &'a str, &'a str);

/// Does what `rrecover plan` does, with the recorded status in place of a probe.
fn plan(input: &Input, case: Case<'_>) -> Result<Result<(Decision, Plan), Box<Refusal>>, Failure> {
    Ok(match decided(input, case)? {
        Ok((decision, run)) => {
            let plan = run.compile(Some(&decision))?;
            Ok((decision, plan))
        }
        Err(refusal) => Err(refusal),
    })
}

/// Returns the decision, and the run that would carry it out.
fn decided(
    input: &Input,
    (state, name, variables): Case<'_>,
) -> Result<Result<(Decision, Run), Box<Refusal>>, Failure> {
    let inventories = input.inventories(state);
    let session = |variables| {
        session(inventories.iter().map(|it| it.display().to_string()).collect(), variables)
    };
    // The snapshot and the backup are stand-ins, which must not be opened.
    let mut wanted = match (name, variables) {
        ("bootstrap-from-backup", _) => {
            let mut wanted = session("")?.wanted("recover-control-plane", None)?;
            (wanted.goal, wanted.backup) = (Goal::Bootstrap, Some(input::backup(&wanted)));
            wanted
        }
        (_, SNAPSHOT) => session("")?.wanted(name, None)?,
        _ => session(variables)?.wanted(name, None)?,
    };
    wanted.snapshot = (variables == SNAPSHOT || wanted.backup.is_some()).then(input::snapshot);

    let decision = match decide(&wanted, &input.status(state)) {
        Ok(decision) => decision,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let playbooks = vec![load(name, &rrecover_recovery::catalog::Modules)?];
    let selection = Selection { playbooks: vec![name.into()], ..Selection::default() };
    let run = Run::new(
        session(variables)?,
        playbooks,
        selection,
        RunOptions::default(),
        Arc::new(Absent),
    )?;
    Ok(Ok((decision, run)))
}

#[test]
fn skip_confirmation_in_an_inventory_confirms_only_a_removal() {
    let inventory = tempfile::NamedTempFile::new().unwrap();
    let hosts = "[etcd]\nnode1\nnode2\n[all:vars]\nskip_confirmation=true\n";
    std::fs::write(&inventory, hosts).unwrap();
    let skips = |playbook, variable| {
        let session = session(vec![inventory.path().display().to_string()], variable).unwrap();
        session.skips_confirmation(&session.wanted(playbook, None).unwrap()).unwrap()
    };
    assert!(skips("remove-node", "node=node2"));
    assert!(!skips("recover-control-plane", "unrelated=true"));
    assert!(skips("recover-control-plane", "skip_confirmation=true"));
}

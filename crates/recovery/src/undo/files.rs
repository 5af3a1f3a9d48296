//! Undoes changes to certificates and configuration. Restores the files that a run saved, one host at a time.

use super::history::{Change, Operation};
use super::kept::{LISTING, layout, send};
use super::{Preparation, Prepared, Undo, refused};
use crate::changed_hosts::{ChangedHost, note_health, variable};
use futures_util::future::join_all;
use indexmap::IndexSet;
use rrecover_base::error::{Failure, Kind};
use rrecover_playbook::playbook;
use rrecover_ssh::{Command, Output, files};
use rrecover_state::repair::{HostRepair, RepairAction};
use rrecover_steps::kept_files_that_differ;
use serde_json::json;

const PLAYBOOK: &str = "parts/undo-files.yml";

/// Prepares the undo: lists the saved files that differ from the current ones, and orders the hosts for restarting.
pub(super) async fn prepare(undo: &Undo<'_>, with: &Preparation<'_>) -> Result<Prepared, Failure> {
    let (operation, label) = (undo.operation, undo.operation.label());
    must_have_same_addresses(undo)?;
    let runs: Vec<String> = operation.attempts().map(|attempt| attempt.run.id.clone()).collect();
    let (mut hosts, unseen) = survey(operation, &runs, with).await?;
    if hosts.is_empty() && !unseen.is_empty() {
        let mut failure = Failure::new(Kind::Unreachable, format!("cannot undo {label}"));
        failure.causes = unseen;
        return Err(failure.hint("nothing was changed; restore SSH access, then run again"));
    }
    let repairs: Vec<&HostRepair> =
        operation.attempts().flat_map(|attempt| &attempt.repairs).collect();
    let webhooks: Vec<_> =
        repairs.iter().filter(|it| matches!(it.fix, RepairAction::IgnoreWebhook { .. })).collect();
    if hosts.is_empty() && webhooks.is_empty() {
        return Err(refused(format!("the files that {label} saved match the current files"))
            .hint("the run was undone already, `rrecover runs clean` removed its files, or it only restarted services"));
    }
    for host in &mut hosts {
        host.repaired = repairs.iter().any(|repair| repair.host == host.name);
    }
    if hosts.iter().any(|host| !host.repaired) && !with.session.control_plane().is_empty() {
        let wanted = with.session.wanted("recover-control-plane", None)?;
        let status = with.session.observe(with.pool, &wanted).await?;
        note_health(&mut hosts, &wanted, &status);
    }
    hosts.sort_by_key(ChangedHost::rank);
    let mut remarks = vec![format!(
        "undo {label}: these files are restored to their content from before that run"
    )];
    for host in &hosts {
        remarks.extend(host.files.iter().map(|file| format!("  {}: {file}", host.name)));
    }
    remarks.extend(
        repairs.iter().filter(|it| !matches!(it.fix, RepairAction::Revert { .. })).map(|repair| {
            format!("warning: this reverts a repair, and its fault returns: {repair}")
        }),
    );
    if repairs.is_empty() {
        remarks.push(
            "the undo neither removes files that the run added nor reverts Kubernetes objects"
                .to_owned(),
        );
    }
    remarks
        .extend(unseen.iter().map(|reason| format!("warning: {reason}; the undo skips that host")));
    remarks.extend(undo.overtaken(Change::Files));
    let variables =
        vec![("rr_undo", json!({ "runs": runs, "webhooks": webhooks })), variable(&hosts)];
    let playbook = playbook::load_part(PLAYBOOK, with.means.clone())?;
    Ok(Prepared { playbook, variables, remarks, temporary: None })
}

/// Refuses if a later run changed host addresses: the old certificates and configuration name the old addresses.
fn must_have_same_addresses(undo: &Undo<'_>) -> Result<(), Failure> {
    let moved = |later: &&Operation| {
        let kube = later.main().decision.as_ref().and_then(|decision| decision.kube.as_ref());
        kube.is_some_and(|kube| !kube.moved.hosts.is_empty())
    };
    undo.history.after(undo.operation).find(moved).map_or(Ok(()), |later| {
        Err(refused(format!("{} cannot be undone", undo.operation.label())).cause(format!(
            "the saved files contain the host addresses from before {}",
            later.label()
        )))
    })
}

/// Returns the hosts that have files to restore, and an error per unreachable host. Fails if a host's file check fails.
async fn survey(
    operation: &Operation,
    runs: &[String],
    with: &Preparation<'_>,
) -> Result<(Vec<ChangedHost>, Vec<String>), Failure> {
    let changed: IndexSet<&String> =
        operation.attempts().flat_map(|attempt| &attempt.hosts).collect();
    let (mut surveys, mut hosts, mut unseen) = (Vec::new(), Vec::new(), Vec::new());
    for name in changed {
        if with.session.inventory.select(name).is_err() {
            unseen.push(format!("`{name}` is no longer in the inventory"));
            continue;
        }
        let paths = with.session.paths(name)?;
        let answer = async move {
            let layout = layout(with.pool, name, &paths).await?;
            let script = kept_files_that_differ(&layout, &paths, runs);
            let output = send(with.pool, name, Command::new(script).deadline(LISTING)).await;
            output.map(|output| (layout, output))
        };
        surveys.push(async move { (name, answer.await) });
    }
    for (name, answer) in join_all(surveys).await {
        match answer {
            Ok((layout, output)) if output.success() => {
                hosts.extend(ChangedHost::read(name, &layout, &output));
            }
            Ok((_, output)) => return Err(refusal(operation, name, &output)),
            Err(reason) => unseen.push(reason),
        }
    }
    hosts.sort_by(|one, other| one.name.cmp(&other.name));
    Ok((hosts, unseen))
}

fn refusal(operation: &Operation, host: &str, output: &Output) -> Failure {
    let failure = refused(format!("{} cannot be undone", operation.label()));
    let said = output.stderr_text();
    match said.lines().collect::<Vec<_>>().as_slice() {
        [.., reason, remedy] if output.rc == 3 => {
            failure.cause(format!("{host}: {reason}")).hint(*remedy)
        }
        _ => failure.cause(format!("{host}: {}", files::words(output))),
    }
}

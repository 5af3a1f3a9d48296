//! Judges the diagnosis of every fault that `tools/sweep` recorded, against what a client outside the lab saw.
#![expect(clippy::print_stdout, reason = "`make reliability` records the results")]

use super::repair_tests::Scene;
use super::replay_tests::{Replayed, text_of};
use indexmap::IndexMap;
use rrecover_decisions::decision::Action;
use rrecover_decisions::{assess, decide};
use rrecover_diagnosis::chain::{Conclusion, conclude, is_starting, is_stuck, judge};
use rrecover_diagnosis::severity::Severity;
use rrecover_inventory::wanted::wanted;
use rrecover_playbook::inventory::{Inventory, Sources};
use rrecover_report::{Findings, Style, wrapped};
use rrecover_state::status::{ClusterStatus, StoredMoment};
use rrecover_state::wanted::{Consent, WantedCluster};
use serde::Deserialize;
use std::fmt::Write as _;
use std::sync::LazyLock;

const SHAPES: [&str; 6] = ["etcd-1", "kubeadm-1", "kubeadm-3", "edges-1", "k3s-1", "sqlite-1"];

#[derive(Deserialize)]
struct Recording {
    fault: String,
    /// The file, directory, unit, flag or port that a diagnosis has to name.
    culprit: String,
    /// Whether the client could use the cluster.
    works: bool,
    /// Whether the host with the fault did its part.
    intact: bool,
    addresses: IndexMap<String, String>,
    #[serde(skip)]
    status: ClusterStatus,
}

/// A recording with its diagnosis.
struct Judged {
    shape: &'static str,
    recording: Recording,
    conclusion: Conclusion,
    severity: Severity,
    /// The output on a terminal of 80 columns.
    screen: String,
}

/// Returns the desired state that the lab's inventory describes.
fn inventory(shape: &str, addresses: &IndexMap<String, String>) -> WantedCluster {
    let (group, members) = shape.split_once('-').unwrap();
    let (group, mut text) = match group {
        "etcd" => (group, String::new()),
        "k3s" | "sqlite" => ("server", "[k3s_cluster:children]\nserver\n".to_owned()),
        _ => ("kube_control_plane", String::new()),
    };
    for (at, (host, address)) in addresses.iter().filter(|(host, _)| *host != "bastion").enumerate()
    {
        let group = if at < members.parse().unwrap() { group } else { "kube_node" };
        writeln!(text, "[{group}]\n{host} ansible_host={address}").unwrap();
    }
    wanted_by(&text)
}

/// Returns the desired state that an INI inventory describes.
pub(super) fn wanted_by(text: &str) -> WantedCluster {
    let file = tempfile::NamedTempFile::with_suffix(".ini").unwrap();
    std::fs::write(&file, text).unwrap();
    let sources =
        Sources { inventory: vec![file.path().display().to_string()], ..Sources::default() };
    let inventory =
        rrecover_inventory::distribution::understood(Inventory::load(&sources).unwrap());
    let lookup = |host: &str, name: &str| {
        Ok(inventory.variables(host).get(name).map(|variable| variable.value.clone()))
    };
    wanted(&inventory, &lookup, "RUN").unwrap()
}

fn judged(shape: &'static str, line: &str) -> Judged {
    let Replayed(status) = serde_json::from_str(line).unwrap();
    let recording = Recording { status, ..serde_json::from_str(line).unwrap() };
    let (wanted, status) = (inventory(shape, &recording.addresses), &recording.status);
    let (etcd, kubernetes) = (assess(&wanted, status), judge(&wanted, status));
    let conclusion = conclude(&wanted, status, &etcd);
    let findings = Findings {
        etcd: (&etcd, status),
        events: None,
        kubernetes: kubernetes.as_ref(),
        conclusion: &conclusion,
        backups: &[],
        complete: true,
        has_unknown_part: false,
    };
    let (severity, screen) = (findings.severity(), wrapped(&findings.text(Style::Plain), 80));
    Judged { shape, recording, conclusion, severity, screen }
}

static ALL: LazyLock<Vec<Judged>> = LazyLock::new(|| {
    let mut all = Vec::new();
    for shape in SHAPES {
        let text = text_of(format!("tests/fixtures/faults/{shape}.jsonl.zst"));
        all.extend(text.lines().map(|line| judged(shape, line)));
    }
    assert!(all.len() >= 150);
    all
});

/// Returns a fault of the single control plane.
pub(super) fn recorded(fault: &str) -> (WantedCluster, ClusterStatus) {
    recorded_on("kubeadm-1", fault)
}

/// Returns a fault of a shape. The labs had different subnets, so all get the same here.
pub(super) fn recorded_on(shape: &str, fault: &str) -> (WantedCluster, ClusterStatus) {
    let found = ALL.iter().find(|it| it.shape == shape && it.recording.fault == fault);
    let Recording { addresses, status, .. } = &found.unwrap().recording;
    let text = serde_json::json!([addresses, status])
        .to_string()
        .replace(addresses[0].trim_end_matches(char::is_numeric), "10.0.0.");
    let (addresses, status) = serde_json::from_str(&text).unwrap();
    (inventory(shape, &addresses), status)
}

/// Prints the screens of the selected faults that fail a check, and returns how many are selected and fail.
fn count(selects: impl Fn(&Judged) -> bool, holds: impl Fn(&Judged) -> bool) -> (usize, usize) {
    let selected: Vec<&Judged> = ALL.iter().filter(|it| selects(it)).collect();
    assert!(!selected.is_empty());
    let failing = selected.iter().filter(|it| !holds(it));
    let print = |it: &&&Judged| println!("== {}: {}\n{}", it.shape, it.recording.fault, it.screen);
    (selected.len(), failing.inspect(print).count())
}

#[test]
fn the_sweep_calls_no_broken_cluster_working() {
    let claims =
        ["verdict: Kubernetes works", "verdict: Kubernetes is healthy", "verdict: etcd is healthy"];
    let (broken, wrong) = count(
        |it| !it.recording.works,
        |it| {
            it.severity > Severity::Warning && claims.iter().all(|claim| !it.screen.contains(claim))
        },
    );
    println!("result: {wrong} of {broken} faults");
    assert_eq!(wrong, 0);
}

#[test]
fn the_sweep_calls_no_working_cluster_critical() {
    let (working, wrong) = count(|it| it.recording.works, |it| it.severity != Severity::Critical);
    println!("result: {wrong} of {working} faults");
    assert_eq!(wrong, 0);
}

#[test]
fn the_sweep_names_what_is_at_fault() {
    let is_named = |it: &Judged| {
        let causes = || it.conclusion.causes.iter();
        let said =
            causes().flat_map(|it| it.evidence.iter().chain(&it.changes).chain([&it.summary]));
        let mut said: Vec<String> = said.cloned().collect();
        // On k3s, the path of the node's password is in the remedy, and etcd's files are named below their directory.
        if ["k3s-1", "sqlite-1"].contains(&it.shape) {
            said.extend(causes().flat_map(|it| {
                [it.remedy.what.clone(), it.evidence.concat().replace("`: `", "/")]
            }));
        }
        // A unit without its file has no path.
        let culprit = &it.recording.culprit;
        let unit = culprit.rsplit('/').next().filter(|name| name.contains(".service"));
        said.iter().any(|text| text.contains(unit.unwrap_or(culprit)))
    };
    let (broken, missed) = count(|it| !it.recording.intact, is_named);
    println!("result: {} of {broken} faults", broken - missed);
    assert!(missed * 20 <= broken, "{missed} of {broken} are more than 5 %");
    for shape in SHAPES {
        let broken = || ALL.iter().filter(|it| it.shape == shape && !it.recording.intact);
        let (named, all) = (broken().filter(|it| is_named(it)).count(), broken().count());
        println!("{shape}: {named} of {all}");
        assert!(named * 10 >= all * 9, "{shape}");
    }
}

#[test]
fn the_sweep_advises_no_recovery_that_would_do_nothing() {
    let is_play = |it: &Judged| {
        it.conclusion.next.first().is_some_and(|next| next.ends_with("recover-control-plane`"))
    };
    let acts = |Judged { shape, recording, .. }: &Judged| {
        decide(&inventory(shape, &recording.addresses), &recording.status)
            .is_ok_and(|it| it.action != Action::Nothing)
    };
    assert_eq!(count(is_play, acts).1, 0);
}

#[test]
fn the_sweep_does_not_blame_etcd_for_a_blocked_api_server() {
    let is_right =
        |it: &Judged| it.screen.contains("firewall") && !it.screen.contains("--etcd-servers");
    assert_eq!(count(|it| it.recording.fault == "port 6443 blocked", is_right).1, 0);
}

#[test]
fn a_server_that_hangs_in_its_start_is_the_cause_and_not_its_member() {
    let hangs =
        |it: &Judged| it.shape == "k3s-1" && it.recording.fault.ends_with("password emptied");
    let is_right = |it: &Judged| {
        it.conclusion.causes.len() == 1 && it.conclusion.next[0].contains("node/password")
    };
    assert_eq!(count(hangs, is_right).1, 0);
}

#[test]
fn no_run_waits_for_a_single_server_that_keeps_exiting_with_an_unknown_error() {
    let exits = |it: &Judged| it.shape == "k3s-1" && it.recording.fault.ends_with("yaml deleted");
    let ends =
        |it: &Judged| is_stuck(&inventory(it.shape, &it.recording.addresses), &it.recording.status);
    assert_eq!(count(exits, ends).1, 0);
}

#[test]
fn a_server_without_its_node_is_waited_for_only_in_its_first_minute() {
    let healthy =
        ALL.iter().find(|it| it.shape == "sqlite-1" && it.recording.fault == "nothing").unwrap();
    let wanted = inventory(healthy.shape, &healthy.recording.addresses);
    assert!(!is_starting(&wanted, &healthy.recording.status));
    for later in [0, 60] {
        let mut status = healthy.recording.status.clone();
        let kube = status.hosts[0].kube.as_mut().unwrap().as_mut().unwrap();
        kube.api.as_mut().unwrap().as_mut().unwrap().nodes = Some(Vec::new());
        kube.facts.system.now += later;
        assert_eq!(is_starting(&wanted, &status), later == 0);
    }
}

#[test]
fn each_broken_connection_is_the_first_cause_and_names_its_stage() {
    let is_named =
        |it: &Judged| it.conclusion.causes[0].evidence[0].contains(&it.recording.culprit);
    assert_eq!(count(|it| it.shape == "edges-1", is_named).1, 0);
}

#[test]
fn the_sweep_promises_no_start_that_the_kubelet_fails_to_make() {
    let promises =
        |it: &Judged| it.screen.replace("\n  ", " ").contains("starting etcd brings quorum back");
    let (_, wrong) = count(|it| it.screen.contains("CreatePodSandbox"), |it| !promises(it));
    assert_eq!(wrong, 0);
}

#[test]
fn an_etcd_that_runs_with_its_defaults_has_its_lost_file_as_the_cause() {
    let is_lost = |it: &Judged| it.recording.culprit == "/etc/etcd.env" && !it.recording.works;
    let is_named = |it: &Judged| {
        it.conclusion.causes[0].evidence[0].starts_with("/etc/etcd.env is")
            && !it.screen.replace("\n  ", " ").contains("starting etcd brings quorum back")
    };
    assert_eq!(count(is_lost, is_named), (3, 0));
}

#[test]
fn a_garbled_sqlite_database_is_named_whatever_the_server_logs() {
    let is_garbled = |it: &Judged| it.recording.fault.ends_with("state.db garbled");
    let is_named = |it: &Judged| it.conclusion.causes[0].summary.contains("SQLite database");
    assert_eq!(count(is_garbled, is_named), (1, 0));
}

#[test]
fn an_api_server_that_etcd_denies_is_down_although_it_refuses_the_administrator() {
    let is_denied = |it: &Judged| it.recording.fault == "apiserver with a wrong permission";
    let is_down =
        |it: &Judged| it.severity == Severity::Critical && it.conclusion.causes.len() == 1;
    assert_eq!(count(is_denied, is_down), (1, 0));
}

#[test]
fn data_on_a_read_only_disk_is_not_given_up() {
    let keeps = |it: &Judged| {
        it.conclusion.next[0].contains("read-write") && !it.screen.contains("no data")
    };
    let is_only_copy =
        |it: &Judged| it.recording.fault == "/var/lib/etcd read-only" && !it.recording.works;
    assert_eq!(count(is_only_copy, keeps).1, 0);
}

#[test]
fn an_emptied_etcd_is_restored_from_the_store_unless_that_has_recorded_it() {
    let is_emptied =
        |it: &&Judged| it.shape == "kubeadm-1" && it.recording.fault == "/var/lib/etcd emptied";
    let Judged { shape, recording, .. } = ALL.iter().find(is_emptied).unwrap();
    for (revision, options) in [(100_000, "--at latest"), (1, "-e etcd_snapshot=FILE")] {
        let stored = StoredMoment { cluster_id: 1, revision, at: 0, first_change: Some(1) };
        let status = ClusterStatus { stored: Some(stored), ..recording.status.clone() };
        let wanted = inventory(shape, &recording.addresses);
        let next = conclude(&wanted, &status, &assess(&wanted, &status)).next;
        assert!(next[0].contains(options), "{next:?}");
    }
}

#[test]
fn a_lost_file_is_repaired_from_a_backup() {
    let is_lost = |it: &Judged| {
        let Recording { fault, culprit, intact, .. } = &it.recording;
        let is_file = culprit.starts_with("/etc/kubernetes/") && culprit.contains('.');
        it.shape == "kubeadm-1" && !intact && is_file && !fault.ends_with("unreadable")
    };
    let is_repaired = |Judged { recording, .. }: &Judged| {
        let Scene { wanted, status } = Scene::of(&recording.fault).with_backup();
        let next = conclude(&wanted, &status, &assess(&wanted, &status)).next;
        // etcd keeps running with a CA file that has no certificate.
        let needs_restart =
            ["emptied", "garbled"].map(|how| format!("/etc/kubernetes/pki/etcd/ca.crt {how}"));
        let restarts = || {
            let repair = decide(&wanted, &status).unwrap().repairs.remove(0);
            repair.pod.is_some() && repair.what.ends_with("restart etcd")
        };
        next[0].contains(&format!("restore {}", recording.culprit))
            && next[0].contains("rrecover play")
            && (!needs_restart.contains(&recording.fault) || restarts())
    };
    assert_eq!(count(is_lost, is_repaired).1, 0);
}

#[test]
fn a_missing_resolv_conf_and_a_file_in_place_of_a_directory_are_repaired() {
    let repaired = |fault: &str, from: &str, to: &str| {
        let Judged { shape, recording, .. } =
            ALL.iter().find(|it| it.recording.fault == fault).unwrap();
        let status = serde_json::to_string(&recording.status).unwrap().replace(from, to);
        let wanted = inventory(shape, &recording.addresses);
        let repairs = decide(&wanted, &serde_json::from_str(&status).unwrap()).unwrap().repairs;
        repairs.iter().map(|it| format!("{}: {}", it.what, it.units.join(" "))).collect::<Vec<_>>()
    };
    let (fault, missing) = ("kubelet with a missing resolv.conf", "/run/no-such.conf");
    assert_eq!(
        repaired(fault, missing, "/run/systemd/resolve/resolv.conf"),
        ["start systemd-resolved: systemd-resolved kubelet"]
    );
    assert_eq!(
        repaired(fault, missing, missing),
        ["restore /var/lib/kubelet/config.yaml with kubeadm: kubelet"]
    );
    assert_eq!(
        repaired("/etc/cni/net.d garbled", "/etc/cni/net.d", "/opt/net.d"),
        ["replace the file /opt/net.d with a directory: containerd kubelet"]
    );
}

#[test]
fn yes_alone_removes_no_flag_that_may_have_run() {
    let Scene { mut wanted, status } = Scene::of("kubelet with an unknown flag");
    let refusal = decide(&wanted, &status).unwrap_err();
    assert!(refusal.way_out[0].contains("-e rr_repair=no-such-flag"), "{refusal:?}");
    wanted.consent.confirmed_repairs = vec!["no-such-flag".into()];
    assert_eq!(decide(&wanted, &status).unwrap().repairs.len(), 1);
}

#[test]
fn a_repair_that_needs_consent_is_refused_by_its_own_rule() {
    let is_flag = |it: &&Judged| it.recording.fault == "kube-scheduler with an unknown flag";
    let Judged { shape, recording, .. } = ALL.iter().find(is_flag).unwrap();
    let wanted = WantedCluster {
        consent: Consent { unattended: true, ..Consent::default() },
        ..inventory(shape, &recording.addresses)
    };
    assert_eq!(decide(&wanted, &recording.status).unwrap_err().rule, "I-33");
}

#[test]
fn the_sweep_shows_one_cause_on_one_screen() {
    let fits = |it: &Judged| {
        // A command is never broken across lines, but the terminal wraps it.
        let rows = it.screen.lines().map(|line| line.chars().count().div_ceil(80).max(1));
        let last = it.screen.lines().rev().find(|line| !line.starts_with(' '));
        rows.sum::<usize>() <= 24 && last.is_some_and(|line| line.starts_with("next: "))
    };
    let (single, longer) = count(|it| it.conclusion.causes.len() == 1, fits);
    println!("result: {single} faults");
    assert_eq!(longer, 0);
}

/// Checks the recorded outcomes of repairs, and that the manual quotes them.
#[test]
fn the_recorded_repairs_pass_their_comparisons_and_match_the_manual() {
    let manual = std::fs::read_to_string("docs/evidence/reliability.md").unwrap();
    for shape in ["kubeadm-1", "kubeadm-3", "lived-in-1", "lived-in-3"] {
        let table =
            std::fs::read_to_string(format!("tests/fixtures/faults/{shape}-repairs.tsv")).unwrap();
        let (mut broken, mut repaired) = (0, 0);
        for row in table.lines() {
            let (breaks, works) = match row.split('\t').collect::<Vec<_>>()[..] {
                [_, _, before, after, code, changes] => {
                    assert!(
                        changes == "same" || (changes == "not compared" && after == "broken"),
                        "{row}"
                    );
                    assert!(after == "works" || (before == "breaks" && code != "0"), "{row}");
                    (before == "breaks", after == "works")
                }
                [_, outcome, _] => (outcome != "harmless", outcome.starts_with("repaired")),
                _ => panic!("{row}"),
            };
            broken += usize::from(breaks);
            repaired += usize::from(breaks && works);
        }
        assert!(repaired * 5 >= broken * 4, "{shape}");
        assert!(
            manual.contains(&format!("| {repaired} of {broken} |")),
            "{shape}: {repaired} of {broken}"
        );
    }
}

#[test]
fn no_recovery_has_broken_what_worked_beside_an_unread_edit() {
    let manual = std::fs::read_to_string("docs/evidence/reliability.md").unwrap();
    for shape in ["unread-kubeadm", "unread-k3s"] {
        let table =
            std::fs::read_to_string(format!("tests/fixtures/faults/{shape}-repairs.tsv")).unwrap();
        assert_eq!(table.lines().find(|row| !row.ends_with("\tkept")), None);
        let rows = table.lines().count();
        assert!(manual.contains(&format!("| `{shape}` | {rows} of {rows} |")), "{shape}: {rows}");
    }
}

#[test]
fn a_host_that_drops_its_own_connections_is_not_advised_to_be_replaced() {
    let (wanted, mut status) = recorded("port 2379 blocked");
    let facts = &mut status.hosts[0].kube.as_mut().unwrap().as_mut().unwrap().facts;
    for edge in &mut facts.edges.broken_edges {
        "curl: (28) Connection timed out".clone_into(&mut edge.error);
    }
    let Conclusion { causes, next, .. } = conclude(&wanted, &status, &assess(&wanted, &status));
    assert!(matches!(&causes[..], [one] if one.summary.contains("firewall")), "{causes:?}");
    assert!(next[0].contains("firewall") && !next.concat().contains("mark-broken"), "{next:?}");
}

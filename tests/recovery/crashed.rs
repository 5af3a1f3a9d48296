//! The crash matrix for each way that a recovery of etcd takes, with a new cluster for each pass.

use super::crash_matrix::{CrashMatrix, JOIN, assert_hosts_match, hosts};
use super::cut_off::{hosts_of_step, kill_when};
use super::escalation::Become;
use super::killed::RECOVER;
use super::on_one_version;
use super::rehearsal::{ALL, Rehearsal};
use super::snapshot::save;
use rrecover_lab::EtcdVersion;

on_one_version!(killed_at_four_points_with_quorum_lost);
on_one_version!(slow:
    killed_while_it_starts_stopped_members,
    killed_with_quorum_kept,
    killed_with_quorum_lost,
    killed_before_the_last_restored_member_starts,
    killed_while_the_survivor_is_restored_alone,
    killed_while_it_restores_the_operators_snapshot,
    killed_while_it_goes_back_to_a_snapshot,
    killed_while_a_member_leaves,
    killed_while_it_starts_anew_from_a_backup,
);
// In the slow tier, three other matrices without quorum have one of these methods each.
tier!(reliability: killed_on_hosts_with_requiretty, killed_on_hosts_with_su, killed_on_hosts_with_doas);

/// `inflict` breaks a cluster, and gives the playbook's variable if it needs one. `members` are what it ends with.
async fn matrix(
    lab: (&str, EtcdVersion),
    playbook: &str,
    members: &[&str],
    inflict: impl AsyncFn(&mut Rehearsal) -> Option<String>,
) {
    passes(CrashMatrix::default(), lab, playbook, members, inflict).await;
}

/// The same with a matrix of the caller's choice.
async fn passes(
    mut matrix: CrashMatrix,
    (tag, version): (&str, EtcdVersion),
    playbook: &str,
    members: &[&str],
    inflict: impl AsyncFn(&mut Rehearsal) -> Option<String>,
) {
    while !matrix.is_done() {
        let mut lab = Rehearsal::three(&format!("crash-{tag}"), version).await;
        let variable = inflict(&mut lab).await.map(|variable| format!("-e{variable}"));
        let play: Vec<&str> = [playbook].into_iter().chain(variable.as_deref()).collect();
        matrix.pass(&lab, &lab, &play).await;
        lab.assert_members(members).await;
        for host in members {
            lab.assert_keys(host).await;
        }
        lab.here(&["resume"]).exits(1).says("no interrupted run");
    }
}

/// Saves a snapshot, and deletes the keys that only it can bring back.
async fn snapshot(lab: &Rehearsal) -> String {
    let file = save(lab, "node1", "saved.db").await;
    lab.etcdctl("node1", "del --prefix /before/").await.unwrap();
    format!("etcd_snapshot={}", file.display())
}

async fn killed_while_it_starts_stopped_members(version: EtcdVersion) {
    let stop = async |lab: &mut Rehearsal| {
        lab.stop_etcd("node2").await.unwrap();
        lab.stop_etcd("node3").await.unwrap();
        None
    };
    matrix(("start", version), RECOVER, &ALL, stop).await;
}

async fn killed_with_quorum_kept(version: EtcdVersion) {
    let lose = async |lab: &mut Rehearsal| {
        lab.lose(&["node3"]).await;
        None
    };
    matrix(("kept", version), RECOVER, &ALL, lose).await;
}

async fn lose_quorum(lab: &mut Rehearsal) -> Option<String> {
    lab.lose(&ALL[1..]).await;
    None
}

async fn killed_with_quorum_lost(version: EtcdVersion) {
    matrix(("lost", version), RECOVER, &ALL, lose_quorum).await;
}

/// Makes this the only way to become root on all hosts.
async fn become_by(method: Become, lab: &Rehearsal) {
    for host in ALL {
        method.set_up(lab, host).await;
    }
}

/// The matrix of a lost quorum, on hosts where this is the only way to become root.
async fn killed_on_hosts_with(tag: &str, method: Become) {
    let lose = async |lab: &mut Rehearsal| {
        lab.lose(&ALL[1..]).await;
        become_by(method, lab).await;
        None
    };
    matrix((tag, crate::NEWEST), RECOVER, &ALL, lose).await;
}

async fn killed_on_hosts_with_requiretty() {
    killed_on_hosts_with("tty", Become::Requiretty).await;
}

async fn killed_on_hosts_with_su() {
    killed_on_hosts_with("su", Become::Su).await;
}

async fn killed_on_hosts_with_doas() {
    killed_on_hosts_with("doas", Become::Doas).await;
}

async fn killed_at_four_points_with_quorum_lost(version: EtcdVersion) {
    passes(CrashMatrix::sample(4), ("sample", version), RECOVER, &ALL, lose_quorum).await;
}

/// The matrix reaches this moment only by chance, because the members start at the same time.
async fn killed_before_the_last_restored_member_starts(version: EtcdVersion) {
    const DROP_INS: &str = "/run/systemd/system/etcd.service.d";
    let undisturbed = {
        let mut lab = Rehearsal::three("crash-last", version).await;
        lose_quorum(&mut lab).await;
        lab.recover(&[]).exits(0);
        hosts(&lab).await
    };
    let mut lab = Rehearsal::three("crash-last", version).await;
    lose_quorum(&mut lab).await;
    let hold = "[Service]\nExecStartPre=/bin/sleep infinity";
    let hold = format!("mkdir {DROP_INS} && echo '{hold}' >{DROP_INS}/hold.conf");
    lab.exec("node3", &hold).await.unwrap();
    let reached = || hosts_of_step(&lab.state(), "start-etcd").len() == ALL.len();
    assert!(kill_when(&lab, &[RECOVER, "-f", "1"], "the third start of etcd", reached));
    lab.etcdctl("node1", "--command-timeout=60s put /quorum back").await.unwrap();
    let release = format!("systemctl stop etcd && rm -r {DROP_INS} && systemctl daemon-reload");
    lab.exec("node3", &release).await.unwrap();

    assert!(!kill_when(&lab, &["resume"], "its end", || false));
    assert_eq!(Vec::from_iter(hosts_of_step(&lab.state(), JOIN)), ["node3"]);
    assert_hosts_match(&lab, &lab, &undisturbed).await;
    lab.assert_members(&ALL).await;
    lab.assert_keys("node3").await;
}

async fn killed_while_the_survivor_is_restored_alone(version: EtcdVersion) {
    let lose = async |lab: &mut Rehearsal| {
        lab.lose(&ALL[1..]).await;
        lab.groups(&["node1"], &ALL[1..]);
        become_by(Become::Requiretty, lab).await;
        None
    };
    matrix(("alone", version), RECOVER, &["node1"], lose).await;
}

async fn killed_while_it_restores_the_operators_snapshot(version: EtcdVersion) {
    let lose = async |lab: &mut Rehearsal| {
        let snapshot = snapshot(lab).await;
        lab.lose(&ALL[1..]).await;
        become_by(Become::Su, lab).await;
        Some(snapshot)
    };
    matrix(("given", version), RECOVER, &ALL, lose).await;
}

async fn killed_while_it_goes_back_to_a_snapshot(version: EtcdVersion) {
    matrix(("back", version), "restore-cluster-state", &ALL, async |lab| Some(snapshot(lab).await))
        .await;
}

async fn killed_while_a_member_leaves(version: EtcdVersion) {
    matrix(("leaves", version), "remove-etcd", &ALL[..2], async |_| Some("node=node3".to_owned()))
        .await;
}

async fn killed_while_it_starts_anew_from_a_backup(version: EtcdVersion) {
    let lose = async |lab: &mut Rehearsal| {
        let backup = lab.lose_all_but_a_backup().await;
        become_by(Become::Doas, lab).await;
        Some(backup)
    };
    matrix(("anew", version), "bootstrap-from-backup", &ALL, lose).await;
}

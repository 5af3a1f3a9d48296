//! Faults of a cluster, with a client that writes and reads all the while: it loses nothing where quorum is kept,
//! and exactly what was announced where it is lost.

use super::cut_off::{kill_at, signal, start_until_step};
use super::killed::RECOVER;
use super::on_one_version;
use super::rehearsal::{ALL, Ran, Rehearsal};
use super::snapshot::save;
use super::witness::Witness;
use rrecover_lab::{DataDirectory, EtcdVersion, Fault, Spec};

on_one_version!(two_hosts_are_destroyed);
on_one_version!(slow:
    one_member_is_stopped_and_then_two,
    the_first_host_is_off_for_good_and_another_takes_its_place,
    a_host_is_reinstalled_behind_a_proxy,
    the_only_survivor_lags,
    the_survivor_lags_and_another_disk_can_be_read,
    a_copied_database_is_older_than_the_survivor,
    half_of_four_members_are_dead,
    more_hosts_are_new_than_there_are_members,
    a_database_is_corrupt,
    a_healthy_member_has_no_ssh_and_then_no_network,
    all_hosts_are_lost,
    an_old_machine_boots_after_all_were_lost,
    the_quota_is_reached,
    a_second_operator_starts_the_same,
);
slow!(the_survivor_has_no_tool_then_no_room_and_then_the_run_dies);

async fn three(tag: &str, version: EtcdVersion) -> (Rehearsal, Witness) {
    with(tag, Spec { etcd_version: version, ..Spec::new("") }).await
}

async fn with(tag: &str, spec: Spec) -> (Rehearsal, Witness) {
    let lab = Rehearsal::with(&format!("fault-{tag}"), spec).await;
    let witness = Witness::start(&lab, &ALL).await;
    (lab, witness)
}

/// The last revision that the plan promises to keep.
fn announced(lab: &Rehearsal, play: &[&str]) -> u64 {
    last_kept(&lab.rrecover(&[&["plan"], play].concat()).exits(0))
}

fn last_kept(ran: &Ran) -> u64 {
    let said = [&*ran.stdout, &ran.stderr].concat();
    let loss = said.rsplit_once("data loss:").unwrap().1.split_once("revision ").unwrap().1;
    loss.split(|c: char| !c.is_ascii_digit()).next().unwrap().parse().unwrap()
}

/// Recovers; these hosts are the members then. Gives how many writes were lost.
async fn recover(lab: &Rehearsal, witness: Witness, members: &[&str]) -> usize {
    lab.recover(&[]).exits(0);
    lab.assert_cluster(members).await;
    witness.check(lab, members[members.len() - 1]).await
}

async fn one_member_is_stopped_and_then_two(version: EtcdVersion) {
    let (lab, witness) = three("stopped", version).await;
    let before = lab.etcdctl("node1", "member list").await.unwrap();
    for stopped in [&ALL[1..2], &ALL[1..]] {
        for host in stopped {
            lab.stop_etcd(host).await.unwrap();
        }
        lab.recover(&[]).exits(0);
        assert_eq!(lab.etcdctl("node2", "member list").await.unwrap(), before);
    }
    witness.check(&lab, "node2").await;
}

async fn the_first_host_is_off_for_good_and_another_takes_its_place(version: EtcdVersion) {
    let (mut lab, witness) = three("first", version).await;
    let (gone, other) =
        ("/etc/ssl/etcd/ssl/member-node1.pem", "/etc/ssl/etcd/ssl/member-node10.pem");
    lab.exec("node2", &format!("touch {gone} {other}")).await.unwrap();
    lab.kill("node1").await.unwrap();
    lab.add().await.unwrap();
    let members = ["node2", "node3", "node4"];
    lab.groups(&members, &["node1"]);
    recover(&lab, witness, &members).await;
    lab.exec("node2", &format!("test ! -e {gone} && test -e {other}")).await.unwrap();
}

async fn a_host_is_reinstalled_behind_a_proxy(version: EtcdVersion) {
    let (mut lab, witness) = three("proxy", version).await;
    lab.lose(&["node3"]).await;
    let nobody = "http://127.0.0.1:9";
    for name in ["https_proxy", "HTTPS_PROXY"] {
        lab.environment.push((name, nobody.to_owned()));
        let set = format!(
            "echo {name}={nobody} >>/etc/environment; echo 'Defaults env_file=/etc/environment' >/etc/sudoers.d/proxy"
        );
        for host in ALL {
            lab.exec(host, &set).await.unwrap();
        }
    }
    lab.rrecover(&["exec", "node3", "-b", "-a", "echo $HTTPS_PROXY"]).says(nobody);
    recover(&lab, witness, &ALL).await;
}

async fn two_hosts_are_destroyed(version: EtcdVersion) {
    let (mut lab, mut witness) = three("two", version).await;
    lab.lose(&ALL[1..]).await;
    witness.loses_after(witness.so_far(), announced(&lab, &[RECOVER]));
    recover(&lab, witness, &ALL).await;
    // One by one it would end well too, only later.
    assert!(!lab.said.borrow().contains("not all members started together"));
}

async fn the_only_survivor_lags(version: EtcdVersion) {
    let (mut lab, mut witness) = three("lags", version).await;
    lab.partition("node1").await.unwrap();
    witness.writes().await;
    lab.lose(&ALL[1..]).await;
    lab.heal("node1").await.unwrap();
    witness.loses_after(witness.so_far(), announced(&lab, &[RECOVER]));
    assert!(recover(&lab, witness, &ALL).await > 0);
}

async fn the_survivor_lags_and_another_disk_can_be_read(version: EtcdVersion) {
    let (mut lab, witness) = three("disk", version).await;
    lab.partition("node1").await.unwrap();
    witness.writes().await;
    lab.stop_etcd("node2").await.unwrap();
    lab.lose(&["node3"]).await;
    lab.groups(&ALL, &ALL[1..]);
    lab.heal("node1").await.unwrap();
    recover(&lab, witness, &ALL).await;
}

async fn a_copied_database_is_older_than_the_survivor(version: EtcdVersion) {
    let (mut lab, mut witness) = three("copy", version).await;
    let file = save(&lab, "node1", "saved.db").await;
    witness.writes().await;
    lab.lose(&ALL[1..]).await;
    let (bytes, given) =
        (std::fs::read(&file).unwrap(), format!("-eetcd_snapshot={}", file.display()));
    let mut flipped = bytes.clone();
    flipped[bytes.len() / 2] ^= 1;
    let before = lab.listing(&ALL).await;
    for refused in [&flipped, &bytes[..bytes.len() - 32]] {
        std::fs::write(&file, refused).unwrap();
        lab.recover(&[&given]).exits(3);
    }
    assert_eq!(lab.listing(&ALL).await, before);
    witness.loses_after(witness.so_far(), announced(&lab, &[RECOVER, &given]));
    lab.recover(&[&given, "-eetcd_snapshot_without_digest=true"]).exits(0);
    assert!(witness.check(&lab, "node3").await > 0);
}

/// Older ones restore with `etcdctl`.
async fn the_survivor_has_no_tool_then_no_room_and_then_the_run_dies() {
    let data = DataDirectory::Sized("1g".to_owned());
    let spec = Spec { etcd_version: crate::NEWEST, data, ..Spec::new("") };
    let (mut lab, mut witness) = with("tool", spec).await;
    lab.lose(&ALL[1..]).await;
    let before = lab.listing(&ALL).await;
    lab.exec("node1", "mv /usr/local/bin/etcdutl /root").await.unwrap();
    lab.recover(&[]).exits(3).says("etcdutl");
    lab.exec("node1", "mv /root/etcdutl /usr/local/bin").await.unwrap();
    lab.fill_disk("node1").await.unwrap();
    lab.recover(&[]).exits(3).says("free");
    lab.heal("node1").await.unwrap();
    assert_eq!(lab.listing(&ALL).await, before);
    witness.loses_after(witness.so_far(), announced(&lab, &[RECOVER]));
    assert!(kill_at(&lab, &[RECOVER], "issue-its-certificates"));
    recover(&lab, witness, &ALL).await;
}

async fn half_of_four_members_are_dead(version: EtcdVersion) {
    let (mut lab, mut witness) =
        with("four", Spec { etcd: 4, etcd_version: version, ..Spec::new("") }).await;
    lab.lose(&["node3", "node4"]).await;
    lab.rrecover(&["diagnose"]).says("quorum: no").says("3 needed");
    witness.loses_after(witness.so_far(), announced(&lab, &[RECOVER]));
    recover(&lab, witness, &["node1", "node2", "node3", "node4"]).await;
}

async fn more_hosts_are_new_than_there_are_members(version: EtcdVersion) {
    let (mut lab, witness) =
        with("new", Spec { spare: 4, etcd_version: version, ..Spec::new("") }).await;
    let id = lab.cluster_id("node1").await;
    let members = ["node1", "node2", "node3", "node4", "node5", "node6", "node7"];
    lab.groups(&members, &[]);
    recover(&lab, witness, &members).await;
    assert_eq!(lab.cluster_id("node7").await, id, "nothing was restored");
}

async fn a_database_is_corrupt(version: EtcdVersion) {
    let (mut lab, witness) = three("corrupt", version).await;
    lab.inflict("node3", Fault::Corrupt).await.unwrap();
    recover(&lab, witness, &ALL).await;
}

async fn a_healthy_member_has_no_ssh_and_then_no_network(version: EtcdVersion) {
    let (mut lab, witness) = three("unseen", version).await;
    let before = lab.etcdctl("node2", "member list").await.unwrap();
    lab.exec("node1", "systemctl stop ssh").await.unwrap();
    lab.rrecover(&["diagnose"]).says("3 of 3 voters healthy");
    lab.groups(&ALL, &["node1"]);
    lab.recover(&[]).exits(3);
    lab.groups(&ALL, &[]);
    lab.partition("node1").await.unwrap();
    witness.writes().await;
    lab.recover(&[]).exits(3);
    lab.heal("node1").await.unwrap();
    lab.wait_for_quorum("node1").await;
    assert_eq!(lab.etcdctl("node2", "member list").await.unwrap(), before);
    witness.check(&lab, "node1").await;
}

async fn all_hosts_are_lost(version: EtcdVersion) {
    let (mut lab, mut witness) = three("all", version).await;
    let backup = lab.lose_all_but_a_backup().await;
    let before = witness.so_far();
    let ran = lab.rrecover(&["play", "bootstrap-from-backup", "--yes", "-e", &backup]).exits(0);
    witness.loses_after(before, last_kept(&ran));
    witness.check(&lab, "node3").await;
}

async fn an_old_machine_boots_after_all_were_lost(version: EtcdVersion) {
    let (mut lab, mut witness) = three("boots", version).await;
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane,programs", store.path());
    lab.kill("node3").await.unwrap();
    lab.lose(&ALL[..2]).await;
    lab.groups(&ALL[..2], &["node3"]);
    let (before, backup) = (witness.so_far(), format!("backup={}", backup.display()));
    let ran = lab.rrecover(&["play", "bootstrap-from-backup", "--yes", "-e", &backup]).exits(0);
    witness.loses_after(before, last_kept(&ran));

    lab.start("node3").await.unwrap();
    lab.groups(&ALL, &[]);
    lab.rrecover(&["diagnose"]).says("node3").says("another cluster");
    assert_eq!(lab.members("node1").await.len(), 2);
    lab.groups(&ALL, &["node3"]);
    recover(&lab, witness, &ALL).await;
}

async fn the_quota_is_reached(version: EtcdVersion) {
    let (lab, witness) = three("quota", version).await;
    super::full::lower_the_quota(&lab).await;
    super::full::fill(&lab, "/registry/leases/default/one").await;
    lab.rrecover(&["play", "maintain-etcd"]).exits(0);
    witness.check(&lab, "node3").await;
}

async fn a_second_operator_starts_the_same(version: EtcdVersion) {
    let (mut lab, witness) = three("second", version).await;
    lab.lose(&["node3"]).await;
    let mut first = start_until_step(&lab, &[RECOVER], "save-a-snapshot");
    signal(&first, "-STOP");
    let second = lab.recover(&[]);
    signal(&first, "-CONT");
    assert!(first.wait().unwrap().success());
    second.exits(3).says("is locked by run").says(&format!("(process {}) since", first.id()));
    lab.assert_cluster(&ALL).await;
    witness.check(&lab, "node3").await;
}

//! Changes to the inventory.

use super::{home, rrecover};
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;

#[test]
fn a_host_is_marked_and_unmarked_in_the_file() {
    let home = home();
    let file = || std::fs::read_to_string(home.path().join("hosts.ini")).expect("the inventory");
    let before = file();
    let mark = ["inventory", "mark-broken", "node1", "-i", "hosts.ini"];
    let shown = contains("+[broken_etcd]\n+node1\n");
    let checked = shown.clone().and(contains("nothing was changed"));
    rrecover(&home, &[&mark[..], &["--check"]].concat()).assert().success().stdout(checked);
    assert_eq!(file(), before, "--check writes nothing");
    let stays = contains("node1 also stays in `etcd`")
        .and(contains("\n  rrecover inventory remove node1 -i hosts.ini -g etcd\n"));
    rrecover(&home, &mark).assert().success().stdout(shown.and(stays));
    assert_eq!(file(), format!("{before}\n[broken_etcd]\nnode1\n"));
    rrecover(&home, &mark).assert().success().stdout(contains("already marked as broken"));
    rrecover(&home, &["inventory", "unmark", "node1", "-i", "hosts.ini"]).assert().success();
    assert_eq!(file(), format!("{before}\n[broken_etcd]\n"));
    rrecover(&home, &["inventory", "mark-broken", "node2", "-i", "hosts.ini"])
        .assert()
        .code(1)
        .stderr(contains("did you mean `node1`"));
}

#[test]
fn a_broken_host_is_replaced_by_another() {
    let home = home();
    let inventory = |arguments: &[&str]| {
        rrecover(&home, &[&["inventory"], arguments, &["-i", "hosts.ini"]].concat())
            .assert()
            .success()
    };
    inventory(&["mark-broken", "node1"]);
    inventory(&["add", "node2", "--group", "etcd"]).stdout(
        contains("added node2 to `etcd`")
            .and(contains("etcd will have 2 members: node1 is marked as broken"))
            .and(contains("\n  rrecover inventory remove node1 -i hosts.ini -g etcd\n")),
    );
    inventory(&["remove", "node1", "--group", "etcd"])
        .stdout(contains("removed node1 from `etcd`"));
    inventory(&["--graph", "etcd"]).stdout("@etcd:\n  |--node2\n");
    inventory(&["--graph", "broken_etcd"]).stdout("@broken_etcd:\n  |--node1\n");
}

/// A directory as Kubespray's sample is after a run: without a group `k8s_cluster`, with keys, a binary and a patch.
fn kubesprays_inventory(home: &tempfile::TempDir) {
    let hosts = "[kube_control_plane]\nnode1 ansible_host=127.0.0.1 ansible_port=1\n[etcd:children]\nkube_control_plane\n";
    for (path, text) in [
        ("inventory.ini", hosts),
        ("group_vars/k8s_cluster/k8s-cluster.yml", "kube_cert_dir: relative\n"),
        ("group_vars/workers.yml", "a: 1\n"),
        ("credentials/kubeadm_certificate_key.creds", "0123abcd\n"),
        ("artifacts/kubectl.sh", "kubectl\n"),
        ("patches/kube-scheduler+merge.yaml", "kind: Pod\n"),
    ] {
        let path = home.path().join("sample").join(path);
        std::fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
        std::fs::write(path, text).expect("a file");
    }
}

#[test]
fn kubesprays_directories_are_not_inventories_and_the_listing_stays_ansibles() {
    let home = home();
    kubesprays_inventory(&home);
    let graph =
        "@all:\n  |--@ungrouped:\n  |--@etcd:\n  |  |--@kube_control_plane:\n  |  |  |--node1\n";
    rrecover(&home, &["inventory", "--graph", "-i", "sample"]).assert().success().stdout(graph);
}

#[test]
fn the_variables_of_kubesprays_dynamic_groups_count_and_unread_ones_are_named() {
    let home = home();
    kubesprays_inventory(&home);
    let unread = contains("`sample/group_vars/workers.yml` is not read");
    let read = contains("`kube_cert_dir` must be an absolute path");
    for command in [&["diagnose"][..], &["plan", "recover-control-plane"]] {
        let arguments = [command, &["-i", "sample"]].concat();
        rrecover(&home, &arguments).assert().failure().stderr(unread.clone().and(read.clone()));
    }
}

#[test]
fn a_known_host_is_added_to_a_group_with_the_values_that_it_has() {
    let home = home();
    let file = home.path().join("hosts.ini");
    std::fs::write(&file, "[all]\nn1 ip=10.0.0.1 ansible_port=22\n[etcd]\n").expect("an inventory");
    let add = |values: &[&str]| {
        let command = ["inventory", "add", "n1", "-i", "hosts.ini", "-g", "etcd"];
        rrecover(&home, &[&command[..], values].concat()).assert()
    };
    add(&["--set", "ip=10.0.0.2"]).code(1).stderr(contains("but `ip` is unset or different"));
    add(&["--set", "ip=10.0.0.1", "--set", "ansible_port=22"]).success();
    assert!(std::fs::read_to_string(&file).expect("the inventory").ends_with("[etcd]\nn1\n"));
}

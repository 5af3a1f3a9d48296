//! k0s: its controllers run etcd themselves, and the inventory is k0sctl's.

use super::rehearsal::Rehearsal;
use super::servers::{Brought, a_snapshot_is_restored, is_discovered, is_maintained, one_survives};
use rrecover_lab::{Fault, Flavour, Spec};

slow!(controllers_of_k0s_come_back, a_single_controller_is_maintained);

/// How its API server is asked, which comes after etcd.
const KUBECTL: &str = "timeout 55 sh -c 'until k0s kubectl get --raw=/readyz; do sleep 1; done' >/dev/null 2>&1 && \
                       k0s kubectl";

/// What a new machine has to have in the lab: a released k0s has these programs inside, and the others are the lab's.
const BROUGHT: [&str; 4] = [
    "/var/lib/k0s/bin/etcd",
    "/var/lib/k0s/bin/kube-apiserver",
    "/opt/lab/etcdctl",
    "/etc/etcd/etcd.conf",
];

async fn controllers_of_k0s_come_back() {
    let mut lab = Rehearsal::with("k0s", Spec { flavour: Flavour::K0s, ..Spec::new("") }).await;
    lab.rrecover(&["diagnose"]).exits(0).says("3 of 3 voters healthy");
    lab.exec("node1", &format!("{KUBECTL} create configmap kept")).await.unwrap();
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane,programs", store.path());
    let mut list = std::process::Command::new("tar");
    let list = list.arg("-tf").arg(backup.join("node1.files.tar")).output().unwrap();
    let files = String::from_utf8(list.stdout).unwrap();
    assert!(files.contains("var/lib/k0s/pki/etcd/ca.key"), "{files}");

    is_discovered(&lab).says("3 of 3 API servers ready");

    // Two are only stopped.
    for host in ["node1", "node2"] {
        lab.exec(host, "systemctl disable --now k0scontroller").await.unwrap();
    }
    lab.rrecover(&["diagnose"]).exits(0).says("because etcd is down on node");
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node1").await;

    // One loses its disk, and joins anew.
    lab.exec("node2", "systemctl stop k0scontroller && rm -r /var/lib/k0s/etcd").await.unwrap();
    lab.recover(&[]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await.iter().filter(|one| !one.learner).count(), 3);
    lab.assert_keys("node2").await;

    let brought = Brought::from(&lab, "node1", &BROUGHT);
    a_new_machine_joins(&mut lab, &brought).await;
    certificates_end(&mut lab).await;
    one_survives(&mut lab, KUBECTL, "make-a-member-then-swap-it-into-place").await;
    a_snapshot_is_restored(&lab, KUBECTL, &backup).await;
    brought.all_are_lost(&mut lab, KUBECTL, &backup).await;
    lab.rrecover(&["play", "remove-node", "--yes", "-e", "node=node3"]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await.len(), 2);
}

/// A controller leaves for good, and a new machine comes in its place.
async fn a_new_machine_joins(lab: &mut Rehearsal, brought: &Brought) {
    lab.rrecover(&["play", "remove-etcd", "--yes", "-e", "node=node3"]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await.len(), 2);
    brought.replace(lab, "node3").await;
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node3").await;
}

async fn certificates_end(lab: &mut Rehearsal) {
    for host in ["node1", "node2", "node3"] {
        lab.inflict(host, Fault::ExpireCerts).await.unwrap();
    }
    lab.rrecover(&["play", "recover-certificates", "--yes"]).exits(0).says("VERIFIED");
    let ends = "openssl x509 -checkend 0 -noout -in /var/lib/k0s/pki/etcd/peer.crt";
    lab.exec("node3", ends).await.unwrap();
    lab.assert_keys("node3").await;
}

async fn a_single_controller_is_maintained() {
    let lab =
        Rehearsal::with("k0s-one", Spec { etcd: 1, flavour: Flavour::K0s, ..Spec::new("") }).await;
    lab.exec("node1", &format!("{KUBECTL} create configmap kept")).await.unwrap();
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane", store.path());
    is_maintained(&lab, "/etc/k0s/k0s.yaml", &backup).await;
}

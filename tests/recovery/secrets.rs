//! No secret in a host's configuration reaches a record, a journal, a bundle or the output, on any distribution.

use super::decoys::{PLANT, assert_none_leaks};
use super::rehearsal::Rehearsal;
use rrecover_lab::{Flavour, Spec};

ci!(etcd_keeps_its_secrets);
slow!(the_stand_ins_keep_their_secrets, k3s_keeps_its_secrets, k0s_keeps_its_secrets);

/// The member is restarted with the secrets by `restart`, and later stopped by `stop`, so that a run has a journal.
async fn keeps_its_secrets(flavour: Flavour, restart: &str, stop: &str) {
    let lab = Rehearsal::with("secrets", Spec { etcd: 1, flavour, ..Spec::new("") }).await;
    assert_ne!(lab.exec("node1", PLANT).await.unwrap(), "");
    lab.exec("node1", restart).await.unwrap();
    lab.wait_for_quorum("node1").await;
    assert_none_leaks(&lab);
    let has_record = lab.state().join("rrecover/hosts").exists();
    match flavour {
        // Its stand-in has no API, so nothing shows that the cluster works.
        Flavour::Microshift => assert!(!has_record),
        Flavour::Openshift4 | Flavour::Rke1 => {}
        _ => assert!(has_record),
    }
    lab.exec("node1", stop).await.unwrap();
    assert_none_leaks(&lab);
}

async fn of_unit(flavour: Flavour, unit: &str) {
    let [restart, stop] = ["restart", "stop"].map(|verb| format!("systemctl {verb} {unit}"));
    keeps_its_secrets(flavour, &restart, &stop).await;
}

async fn etcd_keeps_its_secrets() {
    of_unit(Flavour::Kubespray, "etcd").await;
}

async fn the_stand_ins_keep_their_secrets() {
    of_unit(Flavour::Okd3, "etcd").await;
    of_unit(Flavour::Microshift, "microshift").await;
    // With its kubelet stopped, a recovery would only wait.
    keeps_its_secrets(Flavour::Openshift4, "systemctl restart lab-pods", "true").await;
    keeps_its_secrets(Flavour::Rke1, "docker restart etcd", "docker stop etcd").await;
}

async fn k3s_keeps_its_secrets() {
    let restart = "systemctl start k3s && systemctl restart k3s
        until k3s kubectl get nodes | grep -w Ready; do sleep 1; done";
    keeps_its_secrets(Flavour::K3s, restart, "systemctl stop k3s").await;
}

async fn k0s_keeps_its_secrets() {
    // k0s rejects unknown keys, so it runs with its earlier configuration.
    keeps_its_secrets(Flavour::K0s, "true", "systemctl stop k0scontroller").await;
}

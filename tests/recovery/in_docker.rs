//! Kubespray's `etcd_deployment_type: docker`: the unit starts a container, and fresh hosts have no Docker.

use super::keys::Keys;
use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::{EtcdVersion, Flavour, Spec};

on_one_version!(members_in_containers_are_backed_up_lost_and_replaced);

async fn members_in_containers_are_backed_up_lost_and_replaced(version: EtcdVersion) {
    let spec = Spec { etcd: 2, flavour: Flavour::Docker, etcd_version: version, ..Spec::new("") };
    let mut lab = Rehearsal::with("docker", spec).await;
    lab.rrecover(&["diagnose"]).exits(0).says("2 of 2 voters healthy");
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let place = ["--store", store.path().to_str().unwrap(), "--cluster", "prod"];
    let file = |name: &str| keys.file(name).display().to_string();
    let (recipient, signs, signer) =
        (keys.recipient("ours"), file("ours.ssh"), file("ours.ssh.pub"));
    let create = ["backup", "create", "--recipient", &recipient, "--sign-with", &signs];
    lab.rrecover(&[&create[..], &place].concat()).exits(0);
    let identity = file("ours");
    let verify =
        ["backup", "verify", "--signer", &signer, "--identity", &identity, "--on", "node1"];
    lab.rrecover(&[&verify[..], &place].concat()).exits(0).says("etcd starts on the");

    lab.replace("node2").await.unwrap();
    lab.recover(&[]).exits(0);
    lab.assert_cluster(&["node1", "node2"]).await;
    lab.assert_keys("node2").await;
    let containers = lab.exec("node2", "docker ps --format '{{.Names}} {{.Image}}'").await.unwrap();
    assert!(containers.starts_with("etcd2 quay.io/coreos/etcd:v"), "{containers}");
}

//! Tests when `restore-cluster-state --yes` restarts an etcd whose certificates have changed since its start.

use super::super::sweep_tests::recorded_on;
use super::{NOTHING, Scene};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::status::EtcdHost;
use rrecover_state::wanted::{Consent, WantedCluster};

const PKI: &str = "/etc/kubernetes/pki/etcd";

fn renewed(files: &[&str]) -> Scene {
    renewed_in(Scene::of("nothing"), files)
}

/// Makes these files on `node1` newer than its etcd.
fn renewed_in(mut scene: Scene, files: &[&str]) -> Scene {
    let later = scene.facts().system.now + 60;
    scene.facts().inputs.changed.extend(files.iter().map(|file| (format!("{PKI}/{file}"), later)));
    member(&mut scene).peers.key_matches = true;
    scene
}

fn member(scene: &mut Scene) -> &mut EtcdHost {
    scene.status.hosts["node1"].etcd.as_mut().unwrap()
}

fn pod(scene: &mut Scene) -> &mut PodManifest {
    scene.facts().pods.manifests.iter_mut().find(|it| it.name == "etcd").unwrap()
}

/// Returns the names of the files that the rollback is refused for.
fn unread(scene: &Scene) -> Vec<String> {
    let Some(refusal) = scene.refusal_of_a_rollback() else { return Vec::new() };
    assert_eq!(refusal.rule, "I-33", "{refusal:?}");
    let name = |line: &String| Some(line.split_once(PKI)?.1[1..].split_once(',')?.0.to_owned());
    let of_etcd = refusal.evidence.iter().filter(|line| line.starts_with("restart etcd "));
    of_etcd.map(|line| name(line).unwrap()).collect()
}

#[test]
fn pairs_that_work_are_accepted_but_a_ca_is_not() {
    assert_eq!(unread(&renewed(&["server.crt", "server.key", "peer.crt", "peer.key"])), NOTHING);
    assert_eq!(unread(&renewed(&["ca.crt"])), ["ca.crt"]);
}

#[test]
fn an_answer_over_plain_http_proves_no_certificate() {
    let mut scene = renewed(&["server.crt"]);
    pod(&mut scene).flags["listen-client-urls"].push_str(",http://127.0.0.1:4001");
    assert_eq!(unread(&scene), ["server.crt"]);
}

#[test]
fn a_sole_member_needs_a_peer_key_that_matches_and_that_it_can_read() {
    let mut scene = renewed(&["peer.key"]);
    member(&mut scene).peers.key_matches = false;
    assert_eq!(unread(&scene), ["peer.key"]);

    let mut scene = renewed(&["peer.key"]);
    scene.facts().inputs.files[&format!("{PKI}/peer.key")].permissions[1] = "nobody".to_owned();
    assert_eq!(unread(&scene), ["peer.key"]);
}

#[test]
fn a_peer_certificate_must_be_accepted_in_both_directions() {
    let (wanted, status) = recorded_on("kubeadm-3", "nothing");
    let scene = Scene {
        wanted: WantedCluster {
            consent: Consent { unattended: true, ..wanted.consent.clone() },
            ..wanted
        },
        status,
    };
    let mut scene = renewed_in(scene, &["peer.crt"]);
    assert_eq!(unread(&scene), NOTHING);

    for other in ["node2", "node3"] {
        scene.status.hosts[other].etcd.as_mut().unwrap().peers.answers.clear();
    }
    assert_eq!(unread(&scene), ["peer.crt"]);
}

#[test]
fn a_mount_that_may_still_have_the_old_file_proves_nothing() {
    let mut scene = renewed(&["server.crt"]);
    let file = format!("{PKI}/server.crt");
    pod(&mut scene).mounts.insert(file.clone(), Some(file));
    assert_eq!(unread(&scene), ["server.crt"]);

    let replaced = renewed(&["ca.crt", "server.crt", "server.key", "peer.crt", "peer.key"]);
    assert!(unread(&replaced).contains(&"server.key".to_owned()));
}

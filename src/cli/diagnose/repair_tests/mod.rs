//! Tests what `--yes` does to clusters that have a past.

mod crashed;
mod renewed;
mod scene;
mod verified;

pub(super) use self::scene::Scene;

use rrecover_probe::manifest;
use rrecover_state::status::Unit;
use scene::{MANIFESTS, healthy};

const NOTHING: [&str; 0] = [];
const API: &str = "kube-apiserver";
const CONFIG: &str = "/var/lib/kubelet/config.yaml";

fn with_lines(pod: &str, lines: &str) -> String {
    healthy(pod).replace("command:\n", &format!("command:\n{lines}\n"))
}

fn etcd_on(directory: &str) -> String {
    healthy("etcd").replace(" path: /var/lib/etcd", &format!(" path: {directory}"))
}

fn lost(pod: &str) -> Scene {
    Scene::of(&format!("{MANIFESTS}/{pod}.yaml deleted"))
}

/// The API server exits with this manifest and error.
fn failing(text: &str, error: &str) -> Scene {
    Scene::of("kube-apiserver with an unknown flag")
        .with_manifest("kube-apiserver.yaml", text)
        .exiting(API, error)
}

#[test]
fn etcd_starts_on_older_data_only_if_the_operator_names_it() {
    let scene = lost("etcd").with_backup().with_data("/restored", 200);
    assert_eq!(scene.confirming(&[&format!("{MANIFESTS}/etcd.yaml")]), NOTHING);
    assert_eq!(scene.confirming(&["/var/lib/etcd"]).len(), 1);
    let known = scene.with_mirror(&etcd_on("/restored"));
    assert_eq!(known.confirming(&[]), ["restore etcd.yaml from its mirror pod"]);
    assert_eq!(Scene::of("kubelet stopped").with_data("/restored", 200).confirming(&[]), NOTHING);
    assert_eq!(Scene::of("kubelet stopped").with_data("/old", 50).confirming(&[]), ["node1"]);
}

#[test]
fn only_a_later_pods_log_casts_doubt_on_a_mirror_pod() {
    let mut scene = lost(API).with_mirror(&healthy(API));
    let mirror = &mut std::sync::Arc::make_mut(&mut scene.facts().evidence.objects).mirrors[0];
    (mirror.pod.uid, mirror.at) = (Some("own".into()), 100);
    for (written, repairs) in [(99, 1), (101, 0)] {
        scene.facts().pods.logged_pods.insert(API.into(), ("other".into(), written));
        assert_eq!(scene.confirming(&[]).len(), repairs);
    }
}

#[test]
fn of_two_manifests_the_one_that_runs_stays() {
    let scene =
        Scene::of("nothing").with_data("/old", 50).with_manifest("etcd.yaml.bak", &healthy("etcd"));
    assert_eq!(scene.confirming(&[]), ["move etcd.yaml.bak aside"]);
    let edited = scene.with_manifest("etcd.yaml", &etcd_on("/old"));
    assert_eq!(edited.confirming(&[]), NOTHING);
    let known = edited.with_mirror(&healthy("etcd"));
    assert_eq!(
        known.confirming(&[]),
        ["move etcd.yaml aside, and rename etcd.yaml.bak to etcd.yaml"]
    );
}

#[test]
fn a_typo_costs_no_flag_that_was_added_by_hand() {
    let damaged = with_lines(API, "    - --profiling=false\n\t- --event-ttl=24h");
    let scene = lost(API).with_manifest("kube-apiserver.yaml", &damaged);
    assert_eq!(scene.confirming(&[]), NOTHING);
    assert_eq!(
        scene.clone().with_backup().confirming(&[]),
        NOTHING,
        "the backup predates the flag"
    );
    let known = scene.with_mirror(&with_lines(API, "    - --profiling=false"));
    assert_eq!(known.confirming(&[]), ["remove the misplaced line 8 of kube-apiserver.yaml"]);
}

#[test]
fn an_upgrade_is_rolled_back_only_while_it_is_in_progress_and_at_fault() {
    let old = |pod| healthy(pod).replace(":v1.36.", ":v1.35.");
    let rolls_back = |mut scene: Scene| {
        scene.facts().pods.saved_manifests = vec![manifest("/tmp/kube-apiserver.yaml", &old(API))];
        scene.facts().kubeadm.upgrading = true;
        scene.offered().is_some_and(|repair| repair.what.starts_with("roll"))
    };
    let half_way =
        |scene: Scene| scene.with_manifest("kube-scheduler.yaml", &old("kube-scheduler"));
    let typo = failing(&with_lines(API, "    - --profilling=false"), "unknown flag: --profilling");
    let removed = failing(&healthy(API), "unknown flag: --allow-privileged");
    let scenes = [typo.clone(), half_way(typo), removed.clone(), half_way(removed)];
    assert_eq!(scenes.map(rolls_back), [false, false, false, true]);
}

#[test]
fn a_hosts_own_backup_is_preferred_to_a_peer_with_another_role() {
    let scene = Scene::of(&format!("{CONFIG} deleted"));
    assert_eq!(
        scene.clone().with_backup().confirming(&[]),
        [format!("restore {CONFIG} from the newest backup")]
    );
    assert_eq!(scene.confirming(&[]), NOTHING);
}

#[test]
fn no_key_is_put_next_to_the_wrong_half_and_no_expired_certificate_comes_back() {
    let pki = |name| format!("/etc/kubernetes/pki/{name}");
    let without = |name| Scene::of(&format!("{} deleted", pki(name))).with_backup();
    assert_eq!(without("sa.key").confirming(&[]).len(), 1);
    assert_eq!(without("sa.key").with_rotated(&pki("sa.pub")).offered(), None);
    let reissued = [format!("restore {} with kubeadm", pki("apiserver.crt"))];
    assert_eq!(
        without("apiserver.crt").with_rotated(&pki("apiserver.key")).confirming(&[]),
        reissued
    );
    let expired = without("apiserver.crt").with_expired_copy(&pki("apiserver.crt"));
    assert!(!expired.confirming(&[]).concat().contains("backup"));
}

#[test]
fn a_binary_or_image_of_another_version_is_not_covered() {
    let scene = Scene::of("/usr/local/bin/kubelet deleted");
    assert_eq!(scene.clone().with_kubelet("1.35.0").confirming(&[]), NOTHING);
    assert_eq!(
        scene.with_kubelet("1.36.3").confirming(&[]),
        ["restore /usr/local/bin/kubelet from node2"]
    );
    let upgraded =
        lost("etcd").with_backup().with_mirror(&healthy("etcd").replace("etcd:3.6", "etcd:3.7"));
    assert_eq!(upgraded.confirming(&[]), ["restore etcd.yaml from its mirror pod"]);
}

#[test]
fn a_masked_unit_and_a_deleted_node_need_their_names_and_hold_nothing_up() {
    let mut scene = Scene::of("nothing");
    scene.host("node2").kubelet = Unit::Inactive;
    scene.host("node2").facts.kubelet.enabled = "masked-runtime".into();
    assert_eq!(scene.confirming(&[]), NOTHING);
    let api = scene.host("node1").api.as_mut().unwrap().as_mut().unwrap();
    api.nodes.as_mut().unwrap().retain(|node| node.name != "node2");
    assert_eq!(scene.confirming(&["kubelet"]), NOTHING);
    assert_eq!(scene.confirming(&["kubelet", "node/node2"]), ["unmask kubelet"]);
    scene.host("node1").kubelet = Unit::Inactive;
    assert_eq!(scene.confirming(&[]), ["start kubelet"]);
}

#[test]
fn a_parked_manifest_and_a_removed_admin_kubeconfig_need_their_names() {
    let scene = lost(API).with_mirror(&healthy(API));
    let parked = scene.clone().with_copy(API, (90, 10));
    assert_eq!(parked.confirming(&[]), NOTHING);
    let name = format!("{MANIFESTS}/{API}.yaml");
    assert_eq!(
        parked.confirming(&[&name]),
        ["move /root/kube-apiserver.yaml back to kube-apiserver.yaml"]
    );
    assert_eq!(
        scene.with_copy(API, (10, 10)).confirming(&[]).len(),
        1,
        "an earlier copy is not a decision"
    );
    let (mut scene, admin) = (Scene::of("nothing"), "/etc/kubernetes/admin.conf");
    scene.facts().inputs.damaged.insert(admin.into(), "is missing".into());
    assert_eq!((scene.confirming(&[]).len(), scene.confirming(&[admin]).len()), (0, 1));
}

#[test]
fn a_kubelet_configuration_from_the_config_map_needs_its_name() {
    let mut scene = Scene::of(&format!("{CONFIG} deleted"));
    scene.host("node2").facts.inputs.changed.clear();
    assert_eq!(scene.confirming(&[]), NOTHING);
    assert_eq!(scene.confirming(&[CONFIG]), [format!("restore {CONFIG} with kubeadm")]);
}

#[test]
fn the_name_of_one_flag_confirms_no_other() {
    let scene =
        failing(&with_lines(API, "    - --first=1\n    - --second=2"), "failed").with_backup();
    assert_eq!(scene.confirming(&["first"]), NOTHING);
    assert_eq!(scene.confirming(&["first", "second"]).len(), 1);
}

#[test]
fn a_mistyped_flag_or_path_is_reverted_if_the_result_has_run() {
    let typo =
        failing(&healthy(API).replace("--allow-", "--alow-"), "unknown flag: --alow-privileged");
    let reverted =
        "remove `--alow-privileged`, set `--allow-privileged=true` in kube-apiserver.yaml";
    assert_eq!(typo.with_mirror(&healthy(API)).confirming(&[]), [reverted]);
    let path = "/etc/kubernetes/pki/sa.pbu";
    let mut typo =
        failing(&healthy(API).replace("sa.pub", "sa.pbu"), &format!("open {path}: no such file"));
    typo.facts().inputs.damaged.insert(path.into(), "is missing".into());
    assert!(typo.with_mirror(&healthy(API)).confirming(&[])[0].contains("sa.pub"));
}

#[test]
fn a_restore_by_hand_is_not_abandoned_because_of_a_typo() {
    let edited = etcd_on("/restored").replace("    - --name", "\t- --name");
    let scene = lost("etcd")
        .with_manifest("etcd.yaml", &edited)
        .with_data("/restored", 50)
        .with_mirror(&healthy("etcd"));
    assert_eq!(scene.confirming(&[]), NOTHING);
    assert_eq!(scene.confirming(&["/var/lib/etcd"]).len(), 1);
}

#[test]
fn a_kubelet_is_not_started_while_it_would_stop_a_working_pod() {
    let mut scene = Scene::of("nothing").with_container(API);
    scene.host("node1").kubelet = Unit::Inactive;
    scene.host("node1").manifests.shift_remove(API);
    scene.facts().pods.manifests.retain(|it| it.name != API);
    assert_eq!(scene.confirming(&[]), NOTHING);
    assert_eq!(
        scene.with_mirror(&healthy(API)).confirming(&[]),
        ["restore kube-apiserver.yaml from its mirror pod"]
    );
}

#[test]
fn a_serving_certificate_with_unknown_names_is_reissued_only_by_name() {
    let path = "/etc/kubernetes/pki/apiserver.crt";
    let scene = Scene::of(&format!("{path} deleted"));
    assert_eq!((scene.confirming(&[]).len(), scene.confirming(&[path]).len()), (0, 1));
}

#[test]
fn an_encryption_configuration_has_to_have_the_key_that_is_in_use() {
    let path = "/etc/kubernetes/pki/enc.yaml";
    let text = with_lines(API, &format!("    - --encryption-provider-config={path}"));
    let mut scene = failing(&text, "no such file").with_backup();
    scene.facts().inputs.damaged.insert(path.into(), "is missing".into());
    scene.archive().files.push(path.into());
    let scene =
        scene.with_saved_text(path, "resources: [{providers: [{aescbc: {keys: [{name: old}]}}]}]");
    assert_eq!(scene.clone().with_stored(b"k8s:enc:aescbc:v1:new:...").confirming(&[]), NOTHING);
    assert_eq!(scene.with_stored(b"k8s:enc:aescbc:v1:old:...").confirming(&[]).len(), 1);
}

#[test]
fn older_data_is_not_used_either_once_its_repair_has_failed() {
    let mut scene = Scene::of("kubelet stopped").with_data("/restored", 200);
    scene.wanted.progress.repaired.extend(scene.offered());
    assert_eq!(scene.confirming(&[]), NOTHING);
    assert_eq!(scene.confirming(&["/var/lib/etcd"]), ["node1"]);
}

//! Tests which repair is chosen for a fault, and where a lost file comes from.

use crate::chain::repairs;
use crate::etcd_view::EtcdView;
use crate::testing::{Cluster, whole};
use rrecover_state::kube::facts::{Listener, MISSING, NodeFacts};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::service::Exit;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::repair::{HostRepair, RepairAction, Source};
use rrecover_state::status::Unit;

fn planned(Cluster { wanted, status }: &Cluster) -> Vec<HostRepair> {
    repairs(&EtcdView::new(wanted, status))
}

fn described(cluster: &Cluster) -> Vec<String> {
    planned(cluster).iter().map(|repair| format!("{}: {}", repair.host, repair.what)).collect()
}

fn exits(kube: &mut KubeHost, error: &str) {
    kube.kubelet = Unit::Activating;
    kube.facts.kubelet.exit = Some(Exit { status: None, error: Some(error.into()) });
}

/// The kubelet of `w1` has lost a file that `w2` has.
fn without(path: &str) -> Cluster {
    let needs =
        |facts: &mut NodeFacts| facts.kubelet.needs = vec!["/usr/bin/kubelet".into(), path.into()];
    let cluster = whole().host("w1", |kube| {
        exits(kube, "no such file");
        needs(&mut kube.facts);
        kube.facts.inputs.damaged.insert(path.to_owned(), MISSING.to_owned());
    });
    cluster.host("w2", |kube| {
        needs(&mut kube.facts);
        kube.facts.inputs.changed.insert(path.to_owned(), 1);
    })
}

#[test]
fn a_binarys_version_is_compared_as_its_node_reports_it() {
    use super::contents::as_reported;
    for own in ["1.7.24", "1.7.24~ds1", "1.7.24-0ubuntu1~22.04.1", "1.7.24_1"] {
        assert_eq!(as_reported(own), "1.7.24");
    }
    for own in ["1.7.24-k3s1", "2.0.0-rc.1", "1.33.1+k0s", "unknown"] {
        assert_eq!(as_reported(own), own);
    }
}

#[test]
fn a_healthy_cluster_needs_no_repair() {
    assert_eq!(planned(&whole()), []);
}

#[test]
fn a_kubelet_is_started_only_by_name_if_it_would_replace_a_load_balancer() {
    let path = "/etc/kubernetes/manifests/kube-vip.yaml";
    let consent = |written| {
        let cluster = whole().host("w1", |kube| {
            kube.kubelet = Unit::Inactive;
            kube.facts.pods.static_pod_path = Some("/etc/kubernetes/manifests".into());
            kube.facts.pods.manifests.push(PodManifest {
                path: path.into(),
                name: "kube-vip".into(),
                ..PodManifest::default()
            });
            kube.facts.inputs.changed.insert(path.into(), written);
            kube.processes.insert("kube-vip".into(), 1000);
        });
        planned(&cluster).remove(0).consent
    };
    assert_eq!([consent(900), consent(1100)], [None, Some(path.to_owned())]);
}

#[test]
fn a_masked_unit_is_unmasked_and_a_stopped_one_is_started() {
    let cluster = whole().host("w1", |kube| kube.kubelet = Unit::Inactive).host("w2", |kube| {
        kube.kubelet = Unit::Inactive;
        kube.facts.kubelet.enabled = "masked".into();
    });
    assert_eq!(described(&cluster), ["w1: start kubelet", "w2: unmask kubelet"]);
}

#[test]
fn a_host_that_is_marked_broken_is_left_to_its_replacement() {
    let mut cluster = whole().host("c2", |kube| kube.kubelet = Unit::Inactive);
    assert_eq!(described(&cluster), ["c2: start kubelet"]);
    cluster.wanted.nodes[1].declared_broken = true;
    assert_eq!(planned(&cluster), []);
}

#[test]
fn a_configuration_comes_from_a_peer_with_the_hosts_own_name_and_address() {
    let [repair] = &planned(&without("/var/lib/kubelet/config.yaml"))[..] else { panic!() };
    let RepairAction::Restore { source: Source::Host { host, replace, .. }, .. } = &repair.fix
    else {
        panic!("{repair:?}")
    };
    assert_eq!((&**host, &*replace["w2"], &*replace["10.0.0.5"]), ("w2", "w1", "10.0.0.4"));
    assert_eq!(repair.units, ["kubelet"]);
}

#[test]
fn a_worker_gets_a_ca_without_its_key_and_never_a_peers_own_certificate() {
    let ca = "/etc/kubernetes/pki/ca.crt";
    assert_eq!(described(&without(ca)), [format!("w1: restore {ca} from w2")]);
    assert_eq!(planned(&without("/var/lib/kubelet/pki/kubelet-client-current.pem")), []);
}

#[test]
fn an_optional_file_of_a_peer_needs_consent_and_a_stopped_unit_is_only_started() {
    let path = "/etc/default/kubelet";
    let optional = without(path).host("w1", |kube| {
        kube.facts.kubelet.reads = std::mem::take(&mut kube.facts.kubelet.needs);
    });
    assert_eq!(planned(&optional)[0].consent.as_deref(), Some(path));
    let stopped = optional.host("w1", |kube| kube.kubelet = Unit::Inactive);
    assert_eq!(described(&stopped), ["w1: start kubelet"]);
}

fn listener(socket: &str, unit: Option<&str>, process: &str) -> Listener {
    let (address, port) = Listener::socket(socket).unwrap();
    Listener { address, port, unit: unit.map(str::to_owned), process: process.to_owned() }
}

#[test]
fn a_unit_that_uses_the_same_port_on_another_address_is_not_stopped() {
    let is_stopped = |socket: &str| {
        let cluster = whole().host("w1", |kube| {
            exits(kube, "listen tcp 10.0.0.1:10250: bind: address already in use");
            kube.facts.system.listeners = vec![listener(socket, Some("other.service"), "other")];
        });
        !planned(&cluster).is_empty()
    };
    for host in ["10.0.0.1", "10.0.0.1%eth0", "[::ffff:10.0.0.1]", "0.0.0.0", "*", "[::]"] {
        assert!(is_stopped(&format!("{host}:10250")), "{host}");
    }
    for host in ["10.0.0.2", "127.0.0.53%lo", "[fd00::1]"] {
        assert!(!is_stopped(&format!("{host}:10250")), "{host}");
    }
}

#[test]
fn a_unit_that_uses_the_port_is_stopped_with_consent_unless_it_is_essential() {
    let consent = |unit: Option<&str>, process: &str| {
        let cluster = whole().host("w1", |kube| {
            exits(kube, "listen tcp 0.0.0.0:10250: bind: address already in use");
            let other = listener("*:80", Some("nginx.service"), "nginx");
            kube.facts.system.listeners = vec![other, listener("10.0.0.1:10250", unit, process)];
        });
        planned(&cluster).pop().map(|repair| repair.consent.unwrap())
    };
    assert_eq!(consent(Some("other.service"), "kubelite").as_deref(), Some("other.service"));
    assert_eq!(consent(None, "kubelite"), None);
    assert_eq!(consent(Some("store.service"), "etcd"), None);
    assert_eq!(consent(Some("k3s.service"), "server"), None);
    assert_eq!(consent(Some("kubelet.service"), "kubelet"), None);
}

#[test]
fn no_repair_is_tried_twice() {
    let mut cluster = without("/var/lib/kubelet/config.yaml");
    cluster.wanted.progress.repaired = planned(&cluster);
    assert_eq!((cluster.wanted.progress.repaired.len(), planned(&cluster)), (1, Vec::new()));
}

const CONFIG: &str = "/var/lib/kubelet/config.yaml";

/// The kubelet has started at the time 100, and its configuration was last changed at `changed`.
fn edited(kube: &mut KubeHost, changed: i64) {
    kube.facts.kubelet.needs.push(CONFIG.into());
    (kube.facts.system.now, kube.facts.kubelet.started) = (1000, Some(100));
    kube.facts.inputs.changed.insert(CONFIG.into(), changed);
}

#[test]
fn a_kubelet_with_an_unread_edit_is_not_restarted_to_end_its_back_off() {
    let units = |edit: fn(&mut KubeHost)| {
        let down =
            whole().host("w1", |kube| kube.runtime = Some(("containerd".into(), Unit::Inactive)));
        let repair = planned(&down.host("w1", edit)).remove(0);
        assert_eq!(repair.consent, None);
        repair.units
    };
    assert_eq!(units(|kube| edited(kube, 50)), ["containerd", "kubelet"]);
    assert_eq!(units(|kube| edited(kube, 500)), ["containerd"]);
    assert_eq!(
        units(|kube| kube.facts.kubelet.unloaded = vec!["/new.conf".into()]),
        ["containerd"]
    );
}

#[test]
fn a_restart_that_loads_an_unread_edit_needs_its_name() {
    for (changed, is_named) in [(50, false), (500, true)] {
        let cluster = without("/etc/kubernetes/pki/ca.crt").host("w1", |kube| {
            (kube.kubelet, kube.facts.kubelet.exit) = (Unit::Active, None);
            edited(kube, changed);
        });
        assert_eq!(planned(&cluster)[0].names().any(|it| it == CONFIG), is_named);
    }
}

#[test]
fn a_peer_vouches_only_for_an_encryption_configuration_that_it_has_read() {
    let path = "/etc/keys.yaml";
    let configured = |kube: &mut KubeHost| {
        kube.tools.insert("kubeadm".into(), String::new());
        kube.facts.pods.static_pod_path = Some("/manifests".into());
        kube.facts.pods.manifests = vec![PodManifest {
            name: "kube-apiserver".into(),
            flags: [("encryption-provider-config".into(), path.into())].into(),
            mounts: [("/etc".into(), Some("/etc".into()))].into(),
            ..PodManifest::default()
        }];
    };
    for (changed, consent) in [(1_600_000_000, None), (1_800_000_000, Some(path))] {
        let cluster = whole().host("c1", configured).host("c2", configured);
        let cluster = cluster
            .host("c1", |kube| kube.facts.inputs.damaged = [(path.into(), MISSING.into())].into())
            .host("c2", |kube| kube.facts.inputs.changed = [(path.into(), changed)].into());
        assert_eq!(planned(&cluster)[0].consent.as_deref(), consent);
    }
}

//! Tests the chain on faults that the sweep does not stage.

use super::finding::Pod;
use super::{Conclusion, Link, conclude, judge};
use crate::etcd_diagnosis::diagnosis;
use crate::etcd_view::EtcdView;
use crate::kube_view::{KubeView, NodeVerdict};
use crate::severity::Severity;
use crate::testing::{Cluster, whole};
use rrecover_state::kube::edge::{BrokenEdge, Stage};
use rrecover_state::kube::facts::PodFacts;
use rrecover_state::kube::facts::SystemFacts;
use rrecover_state::kube::facts::{DryRun, NodeFacts};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::service::Exit;
use rrecover_state::kube::status::{Components, KubeHost};
use rrecover_state::status::Unit;

pub(super) fn concluded(Cluster { wanted, status }: &Cluster) -> (Conclusion, Severity) {
    let etcd = diagnosis(&EtcdView::new(wanted, status), Vec::new());
    (conclude(wanted, status, &etcd), judge(wanted, status).unwrap().severity)
}

pub(super) fn links(conclusion: &Conclusion) -> Vec<Link> {
    conclusion.causes.iter().map(|cause| cause.link).collect()
}

pub(super) fn on_planes(change: impl Fn(&mut KubeHost)) -> Cluster {
    ["c1", "c2", "c3"].iter().fold(whole(), |cluster, host| cluster.host(host, &change))
}

#[test]
fn a_dead_webhook_is_critical_and_its_repair_is_named() {
    let (conclusion, severity) = concluded(&on_planes(|kube| {
        kube.facts.api.write =
            Some(DryRun::Failed("failed calling webhook \"a.example\": refused".into()));
        kube.facts.api.webhooks =
            [("a.example".into(), "validatingwebhookconfiguration/a".into())].into();
    }));
    assert_eq!((links(&conclusion), severity), (vec![Link::Admission], Severity::Critical));
    assert_eq!(
        conclusion.causes[0].remedy.command,
        "rrecover play recover-control-plane -e rr_repair=a.example"
    );
}

#[test]
fn a_policy_that_denies_the_probe_is_no_fault() {
    let cluster =
        on_planes(|kube| kube.facts.api.write = Some(DryRun::Denied("a label is required".into())));
    assert_eq!(concluded(&cluster).1, Severity::Ok);
}

#[test]
fn a_question_without_an_answer_is_no_evidence_of_health() {
    let unanswered: [fn(&mut KubeHost); 3] = [
        |kube| kube.facts.api.write = Some(DryRun::Unanswered),
        |kube| kube.api.as_mut().unwrap().as_mut().unwrap().nodes = None,
        |kube| {
            let components =
                Components { unchecked: Some("timed out".into()), ..Components::default() };
            kube.api.as_mut().unwrap().as_mut().unwrap().components = Some(components);
        },
    ];
    for change in unanswered {
        let (conclusion, severity) = concluded(&on_planes(change));
        assert_eq!(severity, Severity::Unknown);
        assert!(conclusion.sentence.starts_with("cannot confirm"), "{conclusion:?}");
        assert_eq!(conclusion.unchecked.len(), 1);
    }
}

#[test]
fn a_connection_without_a_result_is_not_checked_unless_its_client_is_ready() {
    let (conclusion, _) = concluded(&whole().host("c1", |kube| {
        let clients = ["kubelet", "kube-scheduler", "kube-apiserver"];
        kube.facts.edges.unchecked_edges = clients.map(|it| (it.into(), "EOF".into())).into();
    }));
    assert_eq!(conclusion.unchecked, ["c1: the connection of kube-scheduler (EOF)"]);
}

#[test]
fn an_api_without_the_nodes_of_the_inventory_is_an_empty_cluster() {
    let cluster =
        on_planes(|kube| kube.api.as_mut().unwrap().as_mut().unwrap().nodes = Some(Vec::new()));
    let (conclusion, severity) = concluded(&cluster);
    assert_eq!((links(&conclusion), severity), (vec![Link::Objects], Severity::Critical));
}

#[test]
fn an_unknown_error_is_quoted_and_an_independent_cause_is_shown_too() {
    let exits = |error: &'static str| {
        move |kube: &mut KubeHost| {
            kube.kubelet = Unit::Activating;
            kube.runtime = Some(("containerd".into(), Unit::Inactive));
            kube.facts.kubelet.exit = Some(Exit { status: None, error: Some(error.into()) });
        }
    };
    let (explained, _) = concluded(&whole().host("w1", exits("no runtime")));
    assert_eq!(links(&explained), [Link::Runtime]);
    assert_eq!(explained.consequences, ["the kubelet is down on w1"]);
    let (both, _) = concluded(&whole().host("w1", exits("running with swap on is not supported")));
    assert_eq!(links(&both), [Link::Runtime, Link::Kubelet]);
    let (unknown, _) =
        concluded(&whole().host("w1", exits("a new error")).host("w1", |kube| kube.runtime = None));
    assert_eq!(unknown.causes[0].evidence, ["kubelet exits at every start: a new error"]);
    assert!(unknown.causes[0].remedy.command.contains("w1 -- journalctl -u kubelet"));
}

#[test]
fn a_manifest_is_compared_with_a_peer_apart_from_names_and_addresses() {
    let with = |address: &'static str, mode: &'static str| {
        move |kube: &mut KubeHost| {
            let flags =
                [("etcd-servers", format!("https://{address}:2379")), ("mode", mode.to_owned())];
            let flags = flags.map(|(flag, value)| (flag.to_owned(), value)).into();
            let manifests = vec![PodManifest {
                name: "kube-apiserver".into(),
                flags,
                ..PodManifest::default()
            }];
            *kube.facts = NodeFacts {
                system: SystemFacts { addresses: vec![address.into()], ..SystemFacts::default() },
                pods: PodFacts { manifests, ..PodFacts::default() },
                ..NodeFacts::default()
            };
        }
    };
    let cluster = whole().host("c1", with("10.0.0.1", "RBAC")).host("c2", with("10.0.0.2", "RBCA"));
    let (conclusion, _) =
        concluded(&cluster.host("c2", |kube| kube.api = Some(Err("refused".into()))));
    assert_eq!(conclusion.causes[0].changes, ["`--mode` is `RBCA`, but c1 has `RBAC`"]);
}

#[test]
fn a_deleted_manifest_is_the_cause_while_its_process_still_shuts_down() {
    let with = |names: &'static [&'static str]| {
        whole().host("c2", |kube| {
            kube.tools.insert("kubeadm".into(), String::new());
            kube.manifests.clear();
            kube.processes.extend(["kube-controller", "kube-scheduler"].map(|it| (it.into(), 0)));
            let manifest =
                |name: &&str| PodManifest { name: (*name).into(), ..PodManifest::default() };
            kube.facts.pods.manifests = ["kube-controller-manager", "kube-scheduler"]
                .iter()
                .chain(names)
                .map(manifest)
                .collect();
            kube.facts.pods.static_pod_path = Some("/etc/kubernetes/manifests".into());
            kube.facts.edges.broken_edges = vec![BrokenEdge {
                client: "kube-controller-manager".into(),
                file: "/etc/kubernetes/controller-manager.conf".into(),
                url: "https://10.0.0.2:6443".into(),
                stage: Stage::Route,
                error: "connection refused".into(),
            }];
        })
    };
    let deleted = with(&[]);
    let (conclusion, _) = concluded(&deleted);
    assert_eq!(links(&conclusion), [Link::Manifest(Pod::ApiServer)]);
    assert_eq!(
        conclusion.causes[0].evidence,
        ["/etc/kubernetes/manifests/kube-apiserver.yaml is missing"]
    );
    let view = KubeView::new(&deleted.wanted, &deleted.status);
    assert_eq!(view.judged(&deleted.wanted.nodes[1]).0, NodeVerdict::ApiServerDown);
    let (renamed, _) = concluded(&with(&["my-kube-apiserver"]));
    assert_eq!(links(&renamed), [Link::Edge(Pod::ControllerManager)]);
}

#[test]
fn a_missing_socket_is_the_kubelets_fault_unless_it_is_the_default() {
    let summary = |socket: &str| {
        let error = format!("dial unix {socket}: connect: no such file or directory");
        let cluster = whole().host("w1", |kube| kube.facts.cri.error = Some(error.clone()));
        concluded(&cluster).0.causes.remove(0).summary
    };
    assert_eq!(summary("/run/nope.sock"), "the kubelet on w1 finds no container runtime");
    assert_eq!(
        summary("/var/run/containerd/containerd.sock"),
        "the container runtime is down on w1"
    );
}

#[test]
fn an_api_server_that_allows_everything_refuses_its_probes_because_of_that() {
    let (conclusion, _) = concluded(&whole().host("c1", |kube| {
        let name = "kube-apiserver".to_owned();
        kube.facts.pods.refused_probes.insert(name.clone(), "/livez returns 401".into());
        kube.facts.pods.manifests.push(PodManifest { name, ..PodManifest::default() });
    }));
    assert!(conclusion.causes[0].remedy.what.contains("--authorization-mode"), "{conclusion:?}");
}

#[test]
fn a_ready_node_whose_kubelet_is_down_is_stranded() {
    let Cluster { wanted, status } = whole().host("w1", |kube| kube.kubelet = Unit::Inactive);
    assert_eq!(KubeView::new(&wanted, &status).stranded_nodes(), ["w1".to_owned()].into());
}

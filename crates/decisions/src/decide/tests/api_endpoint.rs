//! Tests what happens to the API endpoint and its clients. node1 to node3 have the addresses 10.0.0.1 to 10.0.0.3.

use super::join::{joining, wanting};
use super::lab::{lab, three};
use super::remove::{Case, leave};
use crate::decision::kube::EndpointChanges;
use crate::decision::{Action, Decision};
use crate::outcome::outcome;
use crate::{decide, verify};
use rrecover_diagnosis::chain::judge;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::kube::interface::Interface;

const VIRTUAL: &str = "10.0.0.100:8443";

impl Case {
    /// The kubelet of this host uses `server`, without a proxy of its own.
    fn using(self, host: &str, server: &str) -> Self {
        self.on(host, |kube| {
            let url = format!("https://{server}");
            kube.kubeconfigs.insert("/etc/kubernetes/kubelet.conf".to_owned(), url.clone());
            (kube.kubelet_server, kube.proxy_upstreams) = (Some(url), None);
        })
    }

    /// keepalived runs on these hosts, and worker1 uses its address.
    fn held_by(self, hosts: &[&str]) -> Self {
        hosts.iter().fold(self.using("worker1", VIRTUAL), |case, host| {
            case.on(host, |kube| {
                kube.facts.endpoint.virtual_addresses = vec!["10.0.0.100".to_owned()];
            })
        })
    }

    fn warning(&self) -> Option<String> {
        KubeView::new(&self.wanted, &self.status).single_endpoint()
    }
}

fn endpoint(decision: &Decision) -> &EndpointChanges {
    &decision.kube.as_ref().unwrap().endpoint
}

fn warns(decision: &Decision, words: &str) -> bool {
    decision.warnings.iter().any(|it| it.contains(words))
}

#[test]
fn a_worker_is_pointed_elsewhere_before_its_control_plane_is_removed() {
    for server in ["10.0.0.1:6443", "node1:6443", "node1.example.org:6443"] {
        let case = leave(&three(), &["node1"]).using("worker1", server);
        let decision = case.decided();
        assert_eq!(endpoint(&decision).clients, ["worker1"], "{server}");
        assert_eq!(endpoint(&decision).successor, "10.0.0.2:6443");
        let findings = verify(&decision, &case.status, &case.wanted).findings.join("; ");
        assert!(
            findings.contains(&format!("on worker1 still points to https://{server}")),
            "{findings}"
        );
    }
}

#[test]
fn another_address_of_a_control_plane_goes_with_it() {
    let with = |line: &str| {
        leave(&three(), &["node1"]).using("worker1", "192.0.2.1:6443").on("node1", |kube| {
            let lines = ["2: eth0 inet 10.0.0.1/24", line];
            kube.layout.interfaces = lines.into_iter().filter_map(Interface::parse).collect();
            kube.facts.system.addresses =
                kube.layout.interfaces.iter().map(Interface::address).collect();
        })
    };
    assert_eq!(endpoint(&with("3: eth1 inet 192.0.2.1/32").decided()).clients, ["worker1"]);
    for floating in ["2: eth0 inet 192.0.2.1/32", "1: lo inet 192.0.2.1/32"] {
        let decision = with(floating).decided();
        assert!(endpoint(&decision).clients.is_empty(), "{floating}");
        assert!(warns(&decision, "node1 has the address of the endpoint 192.0.2.1:6443"));
    }
}

#[test]
fn a_name_with_several_records_is_in_the_plan_and_keeps_one_host() {
    let with = |records: &str| {
        leave(&three(), &["node1"]).using("worker1", "api.example.org:6443").on("worker1", |kube| {
            kube.facts.endpoint.resolves_to = records.split(' ').map(Into::into).collect();
        })
    };
    let decision = with("10.0.0.1 10.0.0.2 10.0.0.3").decided();
    assert!(warns(&decision, "DNS yourself: remove 10.0.0.1:6443"), "{:?}", decision.warnings);
    for records in ["10.0.0.1 10.0.0.98 10.0.0.99", "10.0.0.1 fd00::1"] {
        let case = with(records);
        assert_eq!(decide(&case.wanted, &case.status).unwrap_err().rule, "P25", "{records}");
    }
}

#[test]
fn a_shared_endpoint_is_preferred_to_another_single_host() {
    let case =
        leave(&three(), &["node1"]).held_by(&["node1", "node2"]).using("worker2", "10.0.0.1:6443");
    let decision = case.decided();
    assert_eq!(
        (&endpoint(&decision).clients[..], &*endpoint(&decision).successor),
        (&["worker2".to_owned()][..], VIRTUAL)
    );
    assert_eq!(endpoint(&decision).leaving, ["node1"]);
    assert_eq!(endpoint(&decision).witness.as_deref(), Some("worker1"));
}

#[test]
fn a_removal_that_would_strand_a_worker_is_refused() {
    let refusal = |case: Case| decide(&case.wanted, &case.status).unwrap_err();
    let removal = || leave(&three(), &["node1"]);
    assert_eq!(refusal(removal().held_by(&["node1"])).rule, "P25");
    let named = removal().using("worker1", "api.example.org:6443");
    let named = refusal(
        named.on("worker1", |kube| kube.facts.endpoint.resolves_to = vec!["10.0.0.1".into()]),
    );
    assert!(
        named.way_out[0].contains("point api.example.org at a control plane that stays"),
        "{named:?}"
    );
    let mut limited = removal().using("worker1", "10.0.0.1:6443");
    limited.wanted.limit = Some(["node1", "node2", "node3"].map(Into::into).into());
    assert_eq!(refusal(limited).rule, "limit");
}

#[test]
fn the_endpoint_is_not_removed_while_a_ready_node_cannot_be_probed() {
    let hosts = ["node1", "node2", "node3", "worker1"];
    let case = hosts
        .iter()
        .fold(leave(&three(), &["node1"]), |case, host| case.using(host, "10.0.0.1:6443"));
    let mut case =
        case.on("node2", |kube| kube.facts.endpoint.configured = Some("10.0.0.1:6443".into()));
    case.wanted.nodes.retain(|node| node.host != "worker2");
    case.status.hosts.shift_remove("worker2");
    let refusal = decide(&case.wanted, &case.status).unwrap_err();
    assert!(
        refusal.rule == "P25" && refusal.reason.starts_with("worker2 cannot be probed"),
        "{refusal:?}"
    );
    case.wanted.consent.acknowledged = vec!["unlisted-node".to_owned()];
    assert!(warns(
        &case.decided(),
        "kubeconfigs on worker2, and outside the cluster are not changed"
    ));
}

#[test]
fn a_recovery_points_the_workers_of_a_lost_control_plane_elsewhere() {
    let lab = three().dead("node1").declared("node1");
    let mut case =
        wanting(Goal::Recover, &lab).listed("node1", "Unknown").using("worker1", "10.0.0.1:6443");
    case.wanted.nodes[0].declared_broken = true;
    assert_eq!(endpoint(&case.decided()).clients, ["worker1"]);
    case = case
        .using("worker2", "api:6443")
        .on("worker2", |kube| kube.facts.endpoint.resolves_to = vec!["10.0.0.1".into()]);
    assert!(warns(&case.decided(), "point api at a control plane that stays"));
    case.wanted.limit = Some(["node1", "node2", "node3"].map(Into::into).into());
    let decision = case.decided();
    assert!(
        endpoint(&decision).clients.is_empty() && warns(&decision, "the kubelet on worker1 keeps")
    );
}

#[test]
fn a_load_balancer_outside_the_cluster_is_in_the_plan() {
    let decision = leave(&three(), &["node1"]).using("worker1", "192.0.2.1:443").decided();
    assert!(warns(
        &decision,
        "192.0.2.1:443, so change its load balancer or DNS yourself: remove 10.0.0.1:6443"
    ));
    let held = leave(&three(), &["node1"]).held_by(&["node1", "node2"]);
    assert!(warns(&held.decided(), "no list of the API servers behind 10.0.0.100:8443"));
    let listed = held.on("node2", |kube| kube.proxy_upstreams = Some(vec!["10.0.0.1:6443".into()]));
    assert!(!warns(&listed.decided(), "load balancer"));
}

#[test]
fn an_endpoint_that_no_kubelet_uses_is_protected_too() {
    let case = leave(&three(), &["node1"]).held_by(&["node1"]).using("worker1", "10.0.0.2:6443");
    let case = case.using("node2", "10.0.0.2:6443").on("node2", |kube| {
        kube.kubeconfigs.insert(kube.layout.admin_conf(), format!("https://{VIRTUAL}"));
    });
    assert_eq!(decide(&case.wanted, &case.status).unwrap_err().rule, "P25");
}

#[test]
fn a_worker_that_can_hold_the_address_learns_the_new_control_plane() {
    let case = wanting(Goal::Recover, &three().reinstalled("node3").stacked()).fresh("node3");
    let case = case
        .held_by(&["node2", "worker2"])
        .on("worker2", |kube| kube.facts.endpoint.unicast = true);
    let decision = case.decided();
    assert_eq!(endpoint(&decision).holders, ["node2", "worker2"]);
    assert_eq!(endpoint(&decision).unicast, ["worker2", "node3"]);
}

#[test]
fn a_new_control_plane_takes_part_in_the_endpoint_of_its_peer() {
    let lab = three().reinstalled("node3").stacked();
    let case =
        wanting(Goal::Recover, &lab).fresh("node3").held_by(&["node2"]).on("node2", |kube| {
            kube.facts.endpoint.unicast = true;
            kube.proxy_upstreams = Some(vec!["10.0.0.2:6443".to_owned()]);
        });
    let decision = case.decided();
    assert_eq!(joining(&decision), [("node3", "node2")]);
    assert_eq!(endpoint(&decision).unicast, ["node2", "node3"]);
    assert!(decision.kube.unwrap().proxies.ends_with(&["node3".to_owned()]));
}

#[test]
fn the_only_control_plane_is_removed_once_its_successor_has_joined() {
    let goal =
        Goal::Replace(Removal { hosts: vec!["node1".into()], reset: true, only_etcd: false });
    let case = wanting(goal.clone(), &lab(1).fresh("node2").stacked()).fresh("node2");
    let first =
        case.on("node1", |kube| kube.facts.endpoint.configured = Some(String::new())).decided();
    assert_eq!(joining(&first), [("node2", "node1")]);
    assert!(
        first.action != Action::Remove
            && first.etcd.dead.is_empty()
            && first.etcd.promised.len() == 2
    );
    assert!(
        first.confirm.iter().any(|it| it.contains("remove node1 permanently")),
        "{:?}",
        first.confirm
    );
    assert!(warns(&first, "the cluster gets 10.0.0.1:6443"), "{:?}", first.warnings);
    let second = wanting(goal, &lab(2).stacked()).using("worker1", "10.0.0.1:6443").decided();
    assert_eq!((second.action, &*endpoint(&second).successor), (Action::Remove, "10.0.0.2:6443"));
}

#[test]
fn no_successor_joins_while_a_ready_node_could_not_follow_it() {
    let goal =
        Goal::Replace(Removal { hosts: vec!["node1".into()], reset: true, only_etcd: false });
    let case = wanting(goal, &lab(1).fresh("node2").stacked()).fresh("node2");
    let mut case = case.using("node1", "10.0.0.1:6443").using("worker1", "10.0.0.1:6443");
    case.wanted.nodes.retain(|node| node.host != "worker2");
    case.status.hosts.shift_remove("worker2");
    let refusal = decide(&case.wanted, &case.status).unwrap_err();
    assert!(refusal.reason.starts_with("worker2 cannot be probed"), "{refusal:?}");
}

#[test]
fn a_new_endpoint_replaces_every_other_address() {
    let mut case = wanting(Goal::Follow, &three()).using("worker1", "old.example.org:443");
    case.wanted.endpoint = Some(VIRTUAL.to_owned());
    let decision = case.decided();
    assert_eq!(
        endpoint(&decision).former,
        ["10.0.0.1:6443", "10.0.0.2:6443", "10.0.0.3:6443", "old.example.org:443"]
    );
    assert!(!verify(&decision, &case.status, &case.wanted).holds);
    let case = case.using("worker1", VIRTUAL);
    assert_eq!(verify(&decision, &case.status, &case.wanted).findings, [] as [&str; 0]);
}

#[test]
fn the_configured_endpoint_is_replaced_although_no_kubeconfig_has_it_any_more() {
    let configured = Some("old.example.org:443".to_owned());
    let case = wanting(Goal::Follow, &three()).using("worker1", VIRTUAL);
    let mut case = case.on("node1", |kube| kube.facts.endpoint.configured = configured);
    case.wanted.endpoint = Some(VIRTUAL.to_owned());
    assert!(endpoint(&case.decided()).former.contains(&"old.example.org:443".to_owned()));
}

#[test]
fn an_endpoint_that_one_loss_would_take_is_a_warning() {
    let cluster = |lab| wanting(Goal::Recover, &lab);
    let mut case = cluster(three()).held_by(&["node2"]);
    let warning = case.warning().unwrap();
    assert!(
        warning.starts_with("only node2 serves 10.0.0.100:8443, so its clients on worker1"),
        "{warning}"
    );
    assert!(judge(&case.wanted, &case.status).unwrap().next.contains("[single-endpoint]"));
    assert!(outcome(&case.wanted, &case.status).concat().contains("[single-endpoint]"));
    case.wanted.consent.acknowledged = vec!["single-endpoint".to_owned()];
    assert_eq!(case.warning(), None);
    assert!(
        cluster(three())
            .using("worker1", "10.0.0.1:6443")
            .warning()
            .unwrap()
            .contains("set-endpoint")
    );
    assert_eq!(cluster(three()).held_by(&["node1", "node2"]).warning(), None);
    assert_eq!(cluster(three()).using("worker1", "192.0.2.1:443").warning(), None);
    // etcd would lose quorum too, and has its own advice for that.
    assert_eq!(cluster(lab(2)).using("worker1", "10.0.0.1:6443").warning(), None);
}

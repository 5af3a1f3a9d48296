//! Tests removing nodes, with three control planes with etcd (node1 to node3) and two workers (worker1, worker2).

use super::lab::{Lab, five, lab, three};
use crate::decision::{Action, Decision, Refusal};
use crate::outcome::outcome;
use crate::testing::{kube, whole_api};
use crate::{decide, verify};
use rrecover_diagnosis::chain::maybe_off;
use rrecover_diagnosis::kube_view::apis_to_come;
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::status::{ClusterStatus, HostStatus, Reach};
use rrecover_state::wanted::{WantedCluster, WantedNode};

const WORKERS: [&str; 2] = ["worker1", "worker2"];

/// What the operator wants and what is seen, when these hosts are to leave.
pub(super) struct Case {
    pub(super) wanted: WantedCluster,
    pub(super) status: ClusterStatus,
}

pub(super) fn leave(lab: &Lab, leaving: &[&str]) -> Case {
    let (mut wanted, mut status) = (lab.wanted(), lab.status());
    let hosts = leaving.iter().map(ToString::to_string).collect();
    wanted.goal = Goal::Remove(Removal { hosts, reset: true, only_etcd: false });
    let planes: Vec<String> = wanted.hosts.iter().map(|host| host.host.clone()).collect();
    let names: Vec<&str> = planes.iter().map(String::as_str).chain(WORKERS).collect();
    for name in &names {
        let control_plane = !WORKERS.contains(name);
        let number = name.trim_start_matches(|c: char| c.is_ascii_alphabetic());
        let address = format!("10.0.{}.{number}", u8::from(!control_plane));
        wanted.nodes.push(WantedNode {
            host: (*name).to_owned(),
            node: (*name).to_owned(),
            api_server: control_plane.then(|| format!("{address}:6443")),
            address: Some(address),
            control_plane,
            worker: !control_plane,
            ..WantedNode::default()
        });
        let mut kube = kube(name, control_plane);
        if let Some(Ok(api)) = &mut kube.api {
            *api = whole_api(&names);
        }
        if let Some(manifest) = kube.manifests.get_mut("kube-apiserver") {
            manifest.etcd_servers = wanted.hosts.iter().map(|one| one.client_url.clone()).collect();
        }
        if let Some(upstreams) = &mut kube.proxy_upstreams {
            *upstreams = wanted.nodes.iter().filter_map(|node| node.api_server.clone()).collect();
        }
        let seen = status.hosts.entry((*name).to_owned()).or_insert_with(|| HostStatus {
            clock_offset_ms: Some(0),
            ..HostStatus::unseen(Reach::Reached)
        });
        if seen.reach == Reach::Reached {
            seen.kube = Some(Ok(kube));
        }
    }
    Case { wanted, status }
}

impl Case {
    pub(super) fn off(mut self, name: &str) -> Self {
        let reach = Reach::Unreachable { reason: "timed out".to_owned() };
        self.status.hosts[name] = HostStatus::unseen(reach);
        self
    }

    /// No API server lists this node any more, and its host has nothing of Kubernetes.
    pub(super) fn gone(mut self, name: &str) -> Self {
        for host in self.status.hosts.values_mut() {
            let Some(Ok(kube)) = &mut host.kube else { continue };
            let Some(Ok(api)) = &mut kube.api else { continue };
            api.nodes.as_mut().unwrap().retain(|node| node.name != name);
        }
        let seen = &mut self.status.hosts[name];
        if seen.reach == Reach::Reached {
            seen.kube = Some(Ok(crate::testing::bare()));
        }
        self
    }

    pub(super) fn decided(&self) -> Decision {
        decide(&self.wanted, &self.status).unwrap()
    }

    pub(super) fn refused(&self) -> Refusal {
        *decide(&self.wanted, &self.status).unwrap_err()
    }
}

fn dead(decision: &Decision) -> Vec<&str> {
    decision.etcd.dead.iter().map(|member| member.name.as_str()).collect()
}

#[test]
fn removed_hosts_are_taken_out_of_the_inventory_and_not_brought_back() {
    let (off, reset) = (five().dead("node5"), five().reinstalled("node5"));
    for (lab, hosts, planes) in [
        (five(), &["worker1"][..], 5),
        (off.no_member("node5"), &["node5"], 4),
        (reset.no_member("node5"), &["node5", "worker1"], 4),
    ] {
        let case = hosts.iter().fold(leave(&lab, hosts), |case, host| case.gone(host));
        let lines = outcome(&case.wanted, &case.status);
        let [etcd, kubernetes, next] = &lines[..] else { panic!("{lines:?}") };
        assert_eq!(*etcd, format!("etcd is healthy: {planes} of {planes} voters healthy"));
        assert!(kubernetes.contains(&format!("{planes} of {planes} API servers")), "{kubernetes}");
        for host in hosts {
            assert!(next.contains(&format!("`rrecover inventory remove {host}`")), "{next}");
            assert!(!kubernetes.contains(host), "{kubernetes}");
        }
    }
}

#[test]
fn nobody_is_taken_for_deleted_while_no_api_server_lists_nodes() {
    let mut case = leave(&three(), &["worker1"]);
    for host in case.status.hosts.values_mut() {
        if let Some(Ok(kube)) = &mut host.kube
            && let Some(Ok(api)) = &mut kube.api
        {
            api.nodes = None;
        }
    }
    assert!(case.refused().reason.contains("the list of nodes"));
}

#[test]
fn nodes_of_openshift_3_are_stopped_and_keep_their_files() {
    let mut case = leave(&three(), &["worker1"]);
    case.wanted.distribution = Some(rrecover_state::distribution::Distribution::Okd3);
    let kube = case.decided().kube.unwrap();
    assert_eq!(kube.stop, ["worker1"]);
    assert!(kube.reset.is_empty() && kube.control_plane.is_empty(), "nothing is kubeadm's");
}

#[test]
fn an_online_worker_leaves_and_nothing_else_is_touched() {
    let decision = leave(&three(), &["worker1"]).decided();
    assert_eq!(decision.action, Action::Remove);
    let kube = decision.kube.as_ref().unwrap();
    assert_eq!(kube.remove.len(), 1);
    assert!(kube.remove[0].registered && kube.remove[0].online && !kube.remove[0].control_plane);
    assert_eq!(kube.reset, ["worker1"]);
    assert_eq!(kube.proxies, ["worker2"]);
    assert!(kube.etcd_servers.is_empty());
    let etcd = &decision.etcd;
    assert!(etcd.dead.is_empty() && etcd.retire.is_empty() && etcd.converge.is_empty());
    assert_eq!(decision.confirm, ["remove worker1 permanently: node worker1"]);
}

#[test]
fn a_proxy_outside_the_limit_is_left_alone() {
    let mut case = leave(&three(), &["worker1"]);
    case.wanted.limit = Some(["node1", "node2", "node3", "worker1"].map(String::from).into());
    let decision = case.decided();
    assert!(decision.kube.unwrap().proxies.is_empty());
    assert!(decision.warnings.concat().contains("the API proxy on worker2 is not updated"));
}

#[test]
fn a_stacked_member_leaves_and_nobodys_settings_change() {
    let decision = leave(&three().stacked(), &["node1"]).decided();
    let (etcd, kube) = (&decision.etcd, decision.kube.as_ref().unwrap());
    assert_eq!(
        (dead(&decision), etcd.retire.as_slice()),
        (vec!["etcd1"], &["node1".to_owned()][..])
    );
    assert!(etcd.stacked && etcd.converge.is_empty() && etcd.forget_certificates_of.is_empty());
    // Each API server asks the member beside it.
    assert!(kube.etcd_servers.is_empty(), "{kube:?}");
}

#[test]
fn an_offline_worker_leaves_without_being_waited_for() {
    let case = leave(&three(), &["worker1"]).off("worker1").listed("worker1", "Unknown");
    let decision = case.decided();
    let kube = decision.kube.as_ref().unwrap();
    assert!(!kube.remove[0].online && kube.reset.is_empty());
    assert!(decision.warnings.iter().any(|text| text.contains("be running")), "{decision:?}");
    assert!(maybe_off(&case.wanted, &case.status).is_empty());
}

#[test]
fn a_worker_that_only_ssh_does_not_reach_is_emptied() {
    let case = leave(&three(), &["worker1"]).off("worker1").off("worker2");
    let decision = case.decided();
    let kube = decision.kube.as_ref().unwrap();
    assert!(kube.remove[0].online && kube.reset.is_empty());
    assert!(decision.warnings.iter().any(|text| text.contains("node is drained")), "{decision:?}");
    // Or it went off a moment ago.
    assert_eq!(maybe_off(&case.wanted, &case.status), ["worker1"]);
}

#[test]
fn a_sick_api_server_keeps_no_node_from_leaving() {
    let case = leave(&three(), &["worker1"]).crashing("node2", "Error: unknown flag: --nonsense");
    let decision = case.decided();
    assert_eq!(decision.kube.as_ref().unwrap().control_plane, ["node1", "node3"]);
    assert!(decision.warnings.iter().any(|text| text.contains("on node2 is not ready, so")));
}

#[test]
fn the_first_control_plane_leaves_like_any_other() {
    for name in ["node1", "node2", "node3"] {
        let case = leave(&three(), &[name]);
        let decision = case.decided();
        let kube = decision.kube.as_ref().unwrap();
        assert_ne!(kube.coordinator.as_deref(), Some(name));
        assert_ne!(decision.etcd.coordinator.as_deref(), Some(name));
        assert_eq!(dead(&decision), [name.replace("node", "etcd")]);
        assert_eq!(decision.etcd.retire, [name]);
        assert_eq!(decision.etcd.forget_certificates_of, [name]);
        assert_eq!(decision.etcd.promised.len(), 2);
        assert_eq!(kube.etcd_servers.len(), 2);
        assert_eq!(kube.api_servers.len(), 2);
        assert_eq!(kube.control_plane.len(), 2);
        assert!(decision.warnings.iter().any(|text| text.contains("2 members")), "{decision:?}");
    }
}

#[test]
fn an_offline_control_plane_leaves_while_the_others_keep_quorum() {
    let decision = leave(&three().dead("node1"), &["node1"]).decided();
    assert_eq!(dead(&decision), ["etcd1"]);
    assert!(decision.etcd.retire.is_empty());
    assert_eq!(decision.etcd.converge, ["node2", "node3"]);
}

#[test]
fn two_hosts_leave_in_one_run() {
    let decision = leave(&five(), &["node1", "worker2"]).decided();
    assert_eq!(dead(&decision), ["etcd1"]);
    let kube = decision.kube.unwrap();
    let nodes: Vec<&str> = kube.remove.iter().map(|node| node.node.as_str()).collect();
    assert_eq!(nodes, ["node1", "worker2"]);
    assert_eq!(kube.proxies, ["worker1"]);
    assert_eq!(decision.confirm.len(), 3);
    assert!(decision.confirm[2].starts_with("ConfigMaps and workloads"));
}

#[test]
fn quorum_would_go() {
    // One of three is down: the two that are left need each other.
    let refusal = leave(&three().dead("node3"), &["node1"]).refused();
    assert_eq!(refusal.rule, "I-05");
    assert!(refusal.reason.contains("removing node1"), "{}", refusal.reason);
    // Two of three at once are fine only while each step keeps quorum: 3, 2, 1.
    let decision = leave(&three(), &["node1", "node2"]).decided();
    assert_eq!(decision.etcd.promised.len(), 1);
    // The one that is down goes first, whatever the order of the names.
    let decision = leave(&five().dead("node5"), &["node1", "node5"]).decided();
    assert_eq!(dead(&decision), ["etcd5", "etcd1"]);
}

#[test]
fn nothing_is_removed_beside_a_member_that_is_not_healthy_or_without_quorum() {
    let refusal = leave(&five().dead("node5"), &["node1"]).refused();
    assert_eq!(refusal.rule, "I-05");
    assert!(refusal.reason.contains("node5 is not healthy"), "{}", refusal.reason);
    let refusal = leave(&three().dead("node2").dead("node3"), &["node1"]).refused();
    assert!(refusal.reason.contains("no quorum"), "{}", refusal.reason);
}

#[test]
fn a_worker_leaves_although_a_member_is_down() {
    let decision = leave(&three().dead("node3"), &["worker1"]).decided();
    assert_eq!(decision.action, Action::Remove);
    assert!(decision.etcd.dead.is_empty());
}

#[test]
fn the_last_member_and_the_last_control_plane_stay() {
    let refusal = leave(&lab(1), &["node1"]).refused();
    assert_eq!(refusal.rule, "I-07");
    // Another control plane is there, but its API server does not answer.
    let mut case = leave(&three(), &["node1"]);
    for name in ["node2", "node3"] {
        let kube = case.status.hosts[name].kube.as_mut().unwrap().as_mut().unwrap();
        kube.api = Some(Err("connection refused".to_owned()));
    }
    let refusal = case.refused();
    assert_eq!(refusal.rule, "P20");
    // Where etcd was away until a moment ago, they may come.
    let mut running_for = |seconds| {
        case.status.hosts["node1"].etcd.as_mut().unwrap().running_for = Some(seconds);
        apis_to_come(&case.wanted, &case.status)
    };
    assert_eq!(running_for(20), ["node2", "node3"]);
    assert!(running_for(2000).is_empty());
    running_for(20);
    for etcd in case.status.hosts.values_mut().flat_map(|host| &mut host.etcd) {
        etcd.own_view.iter_mut().for_each(|view| view.linearizable_read = false);
    }
    assert!(apis_to_come(&case.wanted, &case.status).is_empty(), "without quorum, none comes");
}

#[test]
fn a_host_that_lets_nobody_in_is_not_taken_for_off() {
    let mut case = leave(&three(), &["worker1"]);
    let reach = Reach::Denied { reason: "permission denied".to_owned() };
    case.status.hosts["worker1"] = HostStatus::unseen(reach);
    assert!(case.refused().reason.contains("can't be probed"));
    let Goal::Remove(removal) = &mut case.wanted.goal else { unreachable!() };
    removal.reset = false;
    assert_eq!(case.decided().action, Action::Remove);
    // Nor is one that was too slow to be looked at a host that needs no reset.
    let mut slow = leave(&three(), &["worker1"]);
    slow.status.hosts["worker1"].kube = Some(Err("no answer within 8 s".to_owned()));
    assert_eq!(slow.refused().rule, "P20");
}

#[test]
fn a_host_that_left_already_is_nothing_to_be_done_and_that_is_verified() {
    let case = leave(&three(), &["worker1"]).gone("worker1");
    let decision = case.decided();
    assert_eq!(decision.action, Action::Nothing);
    assert!(decision.confirm.is_empty());
    assert!(verify(&decision, &case.status, &case.wanted).holds);
    let off = leave(&three(), &["worker1"]).gone("worker1").off("worker1");
    assert_eq!(off.decided().action, Action::Nothing);
}

#[test]
fn the_promise_is_compared_with_what_is_seen_afterwards() {
    let before = leave(&three(), &["worker1"]);
    let decision = before.decided();
    let verification = verify(&decision, &before.status, &before.wanted);
    assert!(!verification.holds);
    assert!(verification.findings.iter().any(|one| one.contains("`worker1` is still")));
    let after = leave(&three(), &["worker1"]).gone("worker1");
    let verification = verify(&decision, &after.status, &after.wanted);
    assert!(verification.holds, "{:?}", verification.findings);
}

#[test]
fn nobody_is_sent_to_a_control_plane_that_has_not_joined_yet() {
    let decision = leave(&three(), &["worker1"]).gone("node3").decided();
    let kube = decision.kube.unwrap();
    let servers: Vec<&str> = kube.api_servers.iter().map(|one| one.name.as_str()).collect();
    assert_eq!(servers, ["node1", "node2"]);
    assert_eq!(kube.control_plane, ["node1", "node2"]);
}

#[test]
fn a_proxy_that_still_names_who_left_is_set_right() {
    let mut case = leave(&three(), &["worker1"]).gone("worker1");
    let kube = case.status.hosts["worker2"].kube.as_mut().unwrap().as_mut().unwrap();
    kube.proxy_upstreams = Some(vec!["10.0.0.9:6443".to_owned()]);
    let decision = case.decided();
    assert_eq!(decision.action, Action::Remove);
    let verification = verify(&decision, &case.status, &case.wanted);
    assert!(verification.findings.iter().any(|one| one.contains("10.0.0.9:6443")));
}

#[test]
fn no_kubeconfig_leads_to_a_control_plane_that_left() {
    let finding = "`/etc/kubernetes/admin.conf` on node1 still points to https://10.0.0.3:6443";
    for (leads_to, is_astray) in [("10.0.0.3", true), ("10.0.0.2", false), ("balancer", false)] {
        let mut case = leave(&three(), &["node3"]);
        let kube = case.status.hosts["node1"].kube.as_mut().unwrap().as_mut().unwrap();
        let path = "/etc/kubernetes/admin.conf".to_owned();
        kube.kubeconfigs.insert(path, format!("https://{leads_to}:6443"));
        let findings = verify(&case.decided(), &case.status, &case.wanted).findings;
        assert_eq!(findings.iter().any(|one| one == finding), is_astray, "{leads_to}");
    }
}

#[test]
fn of_two_members_nobody_is_told_to_remove_another() {
    let removal = Removal { hosts: vec!["node3".to_owned()], reset: false, only_etcd: true };
    let decision = super::join::wanting(Goal::Remove(removal), &three()).decided();
    let warning = decision.warnings.iter().find(|text| text.contains("members are left")).unwrap();
    assert!(warning.ends_with("; add a member"), "{warning}");
}

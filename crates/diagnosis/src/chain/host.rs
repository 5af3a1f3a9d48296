//! Checks the links of the host itself: access, addresses and hostname.

use super::finding::{Fault, Pod, State};
use super::pod_state::not_ready;
use super::subject::{Host, Node};
use crate::kube_view::NodeVerdict;
use crate::remedy::Remedy;
use rrecover_state::kube::server::ServerFacts;
use rrecover_state::status::{Reach, Unit};
use rrecover_state::url::host_of;
use rrecover_state::wanted::WantedNode;
use rrecover_state::words::{PLAY, listed};
use std::net::IpAddr;

pub(super) fn access(host: &Host<'_>) -> Option<State> {
    let wanted = host.wanted?;
    let not_checked = |why: &str| Some(State::NotChecked(why.to_owned()));
    let Some(status) = host.status else { return not_checked("the host was not probed") };
    let fault = match (&status.reach, &status.kube, host.object()) {
        (Reach::Unreachable { reason }, _, Some(node)) if node.ready == "True" => Fault::new(
            "there is no SSH access to WHO, whose node is ready",
            "restore SSH access to WHO",
        )
        .seen([reason.clone(), "the kubelet still reports to the API server".to_owned()])
        .verdict(NodeVerdict::ServingWithoutSsh),
        (Reach::Unreachable { reason }, _, node) => {
            // Its kubelet would register the deleted node again.
            let is_retired = wanted.declared_broken && !wanted.control_plane && !wanted.worker;
            let remedy = if is_retired && node.is_none() && host.cluster.lists_nodes() {
                Remedy::from("keep WHO offline until it is wiped, and take it out of the inventory")
                    .by(format!("rrecover inventory remove {}", host.name))
            } else {
                "bring WHO back online".into()
            };
            Fault::new("WHO ARE unreachable", remedy)
                .seen([reason.clone()])
                .seen(node.map(not_ready))
                .verdict(NodeVerdict::HostDown)
        }
        (Reach::Denied { reason }, ..) => Fault::new(
            "WHO can't be probed",
            "fix the access to WHO, or retry if the probe timed out",
        )
        .seen([reason.clone()])
        .verdict(NodeVerdict::Denied),
        (Reach::Reached, None, _) => return not_checked("Kubernetes was not probed"),
        (Reach::Reached, Some(Err(reason)), _) => return not_checked(reason),
        (Reach::Reached, Some(Ok(kube)), _) => {
            if let Some(other) = host.other_distribution() {
                let name = other.name();
                return not_checked(&format!(
                    "on hosts installed by `{name}`, rrecover checks only etcd"
                ));
            }
            let is_new = |it: &ServerFacts| it.state == Unit::Absent && it.born.is_none();
            kube.facts.server.as_ref().map_or(kube.is_fresh(), is_new).then_some(())?;
            not_a_node(wanted).verdict(NodeVerdict::Fresh)
        }
    };
    Some(fault.into())
}

pub(super) fn not_a_node(wanted: &WantedNode) -> Fault {
    let join = if wanted.control_plane { PLAY } else { "rrecover play scale" };
    Fault::new("WHO ARE not a node yet", Remedy::from("have WHO join").by(join))
        .seen(["the host isn't a node of any cluster".to_owned()])
}

pub(super) fn identity(node: &Node<'_>) -> Option<State> {
    let seen = "its API and etcd know no other host, while the other control planes have quorum and the data";
    let fault = || {
        Fault::new("WHO has become another cluster", "run `kubeadm reset` on WHO")
            .seen([seen.to_owned()])
    };
    node.host
        .cluster
        .status
        .is_second_cluster(&node.host.name)
        .then(|| fault().verdict(NodeVerdict::NotJoined).into())
}

/// Only listen addresses are compared: an advertised address may belong to a NAT gateway.
pub(super) fn address(node: &Node<'_>) -> Option<State> {
    let facts = &node.kube.facts;
    let own: Vec<IpAddr> = facts.system.addresses.iter().filter_map(|it| it.parse().ok()).collect();
    let manifest = facts.manifests_of(Pod::Etcd.name()).next().filter(|_| !own.is_empty())?;
    let flags = ["listen-peer-urls", "listen-client-urls"].map(|flag| manifest.flags.get(flag));
    let urls = flags.into_iter().flatten().flat_map(|urls| urls.split(','));
    let mut listens = urls.filter_map(|url| host_of(url).parse::<IpAddr>().ok());
    let gone = listens.find(|ip| !ip.is_unspecified() && !ip.is_loopback() && !own.contains(ip))?;
    let is_global = |ip: &&IpAddr| !ip.is_loopback() && ip.is_ipv4() == gone.is_ipv4();
    let has: Vec<String> = own.iter().filter(is_global).map(ToString::to_string).collect();
    let in_inventory = node.host.wanted?.address.as_ref().is_some_and(|it| has.contains(it));
    let what = if in_inventory {
        "move the cluster to the address in the inventory"
    } else {
        "give WHO the old address back; or put the new address in the inventory, and move the cluster to it"
    };
    let has = if has.is_empty() { "no other address".to_owned() } else { listed(&has, "and") };
    let remedy = Remedy::from(what).by("rrecover play change-addresses");
    let seen = format!("{} uses {gone}, but the host now has {has}", manifest.path);
    Some(Fault::new("the IP address of WHO has changed", remedy).seen([seen]).into())
}

/// A node name that differs from the hostname is normal with `--hostname-override`, so the kubelet's log must confirm.
pub(super) fn hostname(node: &Node<'_>) -> Option<State> {
    let facts = &node.kube.facts;
    let (name, hostname) = (node.kube.node.as_ref()?, &facts.system.hostname);
    let quoted = format!("\"{hostname}\"");
    let error =
        facts.pods.kubelet_errors.iter().rfind(|it| name != hostname && it.contains(&quoted))?;
    let remedy = format!("set the hostname of WHO back to `{name}`, then restart the kubelet");
    let seen =
        format!("the hostname is `{hostname}`, but the kubelet's certificate is for `{name}`");
    Some(Fault::new("the hostname of WHO has changed", remedy).seen([seen, error.clone()]).into())
}

//! Plans the repairs of a node whose parts all run, but do not fit its cluster.

use super::super::api::is_forbidden;
use super::super::authorization::Denials;
use super::super::finding::Pod;
use super::super::shared_keys::{ENCRYPTION, odd};
use crate::chain::subject::{Host, Node};
use rrecover_state::kube::adapt::other_half;
use rrecover_state::repair::{HostRepair, RepairAction};

/// Copies a shared file from the majority, with its key. Not if the host's own may have encrypted objects, or has
/// signed certificates that the host uses.
pub(super) fn shared(node: &Node<'_>) -> Option<Vec<HostRepair>> {
    let (host, odd) = (node.host, odd(node).filter(|it| it.is_majority)?);
    let own = &host.file(&odd.path)?.identities;
    let mut certificates = node.kube.facts.inputs.files.values().flat_map(|it| &it.identities);
    let is_needed = match odd.flag {
        ENCRYPTION => !odd.own.is_subset(&odd.theirs),
        _ => certificates.any(|it| it.is_issued_by(own) == Some(true)),
    };
    let from =
        host.cluster.ready_apis().find(|it| !is_needed && odd.hosts.iter().any(|one| one == it))?;
    let key = other_half(&odd.path).filter(|key| host.file(key).is_some());
    let paths = [odd.path.clone()].into_iter().chain(key);
    let copy = |(path, pod): (String, Pod)| {
        Host::new(host.cluster, from.to_owned()).file(&path)?;
        let what = format!("replace {path} with that of {from}, and restart {}", pod.name());
        let fix = RepairAction::Share { path, from: from.to_owned(), name: odd.path.clone() };
        Some(HostRepair {
            pod: Some(pod.name().to_owned()),
            ..HostRepair::new(&host.name, what, fix)
        })
    };
    paths.zip([Pod::ApiServer, Pod::ControllerManager]).map(copy).collect()
}

/// Restarts a static pod, or else the kubelet.
pub(super) fn restart(node: &Node<'_>, pod: Option<Pod>) -> HostRepair {
    let name = pod.map_or("kubelet", Pod::name).to_owned();
    HostRepair {
        units: Vec::from_iter(pod.is_none().then(|| name.clone())),
        pod: pod.map(|_| name.clone()),
        ..HostRepair::new(
            &node.host.name,
            format!("restart {name}"),
            RepairAction::Restart { name },
        )
    }
}

/// Creates the role bindings of kubeadm's that are missing. A restart of the API server restores Kubernetes' own.
pub(super) fn bindings(node: &Node<'_>, denials: &Denials<'_>) -> Option<HostRepair> {
    let (names, layout) = (denials.missing_of_kubeadm(), &node.kube.layout);
    let restart = (!denials.built_in.is_empty()).then(|| restart(node, Some(Pod::ApiServer)));
    let restarts = "restart kube-apiserver, which restores Kubernetes' own roles and bindings";
    if names.is_empty() {
        return restart.map(|it| HostRepair { what: restarts.to_owned(), ..it });
    }
    let and = if restart.is_some() { format!(", and {restarts}") } else { String::new() };
    let kubeconfig = if is_forbidden(node.kube) {
        layout.super_admin_conf()
    } else {
        layout.kubeconfig.to_string()
    };
    let what = format!("create the missing ClusterRoleBindings as `kubeadm init` does{and}");
    let repair = HostRepair::new(&node.host.name, what, RepairAction::Bind { names, kubeconfig });
    layout.has_administrator().then(|| HostRepair { pod: restart.and_then(|it| it.pod), ..repair })
}

/// Gives a control plane its role. It is tainted like its peers; without any, if the inventory has pods run elsewhere.
pub(super) fn role(node: &Node<'_>) -> Option<HostRepair> {
    let (cluster, name) = (node.host.cluster, node.object?.name.clone());
    let peers = cluster.hosts().iter().filter_map(|it| cluster.node(&cluster.name(it)));
    let like_peers = peers.filter(|it| it.control_plane).map(|it| it.tainted).max();
    let taint = !node.host.wanted?.worker
        && like_peers.unwrap_or(cluster.hosts().iter().any(|it| it.worker));
    let what = format!(
        "give the node the role{} of a control plane",
        if taint { " and taint" } else { "" }
    );
    let repair = HostRepair::new(&node.host.name, what, RepairAction::Role { node: name, taint });
    node.kube.layout.has_administrator().then_some(repair)
}

/// Resets a host that has become a cluster of its own. The next round replaces it like any reinstalled host.
pub(super) fn reset(node: &Node<'_>) -> Option<HostRepair> {
    let data_dir = node.host.status?.etcd.as_ref()?.data.directory().to_owned();
    let what =
        "stop the other cluster and set its data aside, so that the host joins again".to_owned();
    Some(HostRepair::new(
        &node.host.name,
        what,
        RepairAction::Reset { node: node.kube.node.clone()?, data_dir },
    ))
}

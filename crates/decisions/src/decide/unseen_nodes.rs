//! Keeps a run from cutting off the nodes that it cannot change: those outside the inventory, and those without SSH access.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::endpoints::{kube, manages_nodes};
use crate::decision::kube::KubeDecision;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::kube_view::endpoint::{Client, Route};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::wanted::WantedNode;
use rrecover_state::warning::Warning;
use rrecover_state::words::listed;

/// Names the clients of a leaving control plane that the run cannot change.
///
/// # Errors
/// Kubelets use control planes directly, and a ready node cannot be probed.
pub(super) fn of_leaving(
    kube_view: &KubeView<'_>,
    clients: &[Client<'_>],
    plan: &KubeDecision,
    draft: &mut DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    // The agents of k3s, RKE2 and k0s learn of all servers by themselves.
    if kube_view.wanted.nodes.is_empty()
        || plan.remove.iter().all(|it| !it.control_plane)
        || (plan.endpoint.clients.is_empty() && !are_direct(clients))
    {
        return Ok(());
    }
    let removed: Vec<String> = plan.remove.iter().map(|it| it.host.clone()).collect();
    let leaving = kube_view.wanted.nodes.iter().filter(|it| removed.contains(&it.host));
    let gone: Vec<String> = leaving.filter_map(|it| it.api_server.clone()).collect();
    let (gone, successor) = (listed(&gone, "or"), &plan.endpoint.successor);
    let unseen = unseen(kube_view, &removed);
    refuse_unseen(kube_view, &unseen, &at(&gone))?;
    let nodes = if unseen.is_empty() {
        String::new()
    } else {
        format!("on {}, and ", listed(&unseen, "and"))
    };
    draft.warn(format!("kubeconfigs {nodes}outside the cluster are not changed: point those that use {gone} at {successor}"));
    Ok(())
}

/// Refuses, before its successor joins, the replacement of the only control plane that would be refused afterwards.
///
/// # Errors
/// A ready node cannot be probed.
pub(super) fn before_handover(view: &EtcdView<'_>, old: &[String]) -> Result<(), RefusalBuilder> {
    let kube_view = KubeView::new(view.wanted, view.status);
    if manages_nodes(view) && are_direct(&kube_view.clients()) {
        refuse_unseen(&kube_view, &unseen(&kube_view, old), &at(&listed(old, "or")))?;
    }
    Ok(())
}

/// Whether no kubelet has a shared endpoint or a proxy, so that those that cannot be probed likely have none either.
fn are_direct(clients: &[Client<'_>]) -> bool {
    clients.iter().all(|it| matches!(it.route, Route::Direct(_)))
}

/// The nodes that stay, and whose kubeconfig the run can neither read nor change.
fn unseen(kube_view: &KubeView<'_>, removed: &[String]) -> Vec<String> {
    let is_unseen = |it: &&WantedNode| {
        kube(kube_view.status, &it.host).is_none() && !removed.contains(&it.host)
    };
    let unseen = kube_view.wanted.nodes.iter().filter(is_unseen).map(|it| it.node.clone());
    unseen.chain(kube_view.unlisted().map(|it| it.node)).collect()
}

fn at(gone: &str) -> String {
    format!("may reach the API only at {gone}")
}

/// Refuses a change that every node needs, if a ready one is not in the inventory. `harm` says what would happen to it.
pub(super) fn refuse_unlisted(kube_view: &KubeView<'_>, harm: &str) -> Result<(), RefusalBuilder> {
    refuse_unseen(kube_view, &Vec::from_iter(kube_view.unlisted().map(|it| it.node)), harm)
}

/// Refuses to do `harm` to those of the `unseen` nodes that are ready, unless that is acknowledged.
fn refuse_unseen(
    kube_view: &KubeView<'_>,
    unseen: &[String],
    harm: &str,
) -> Result<(), RefusalBuilder> {
    let ready: Vec<String> = unseen.iter().filter(|it| kube_view.is_ready(it)).cloned().collect();
    let reason = format!("{} cannot be probed, and {harm}", listed(&ready, "and"));
    let raised = Warning::UNLISTED.raise(&kube_view.wanted.consent.acknowledged, &reason);
    let Some(reason) = raised.filter(|_| !ready.is_empty()) else { return Ok(()) };
    Err(RefusalBuilder::new("P25", reason)
        .remedy("put each node into the inventory, with SSH access, so that the run changes its kubeconfig")
        .remedy(Remedy::from("or go on without them, and change their kubeconfigs yourself").by("-e rr_acknowledged=unlisted-node")))
}

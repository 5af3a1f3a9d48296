//! Plans changes to OpenShift 4, where OpenShift's scripts restore one host and Operators restore the others. This
//! module covers the remaining manual steps: it removes dead members and approves the nodes' CSRs.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::restore_checks::usable_snapshot;
use super::restore_consent::{confirm, confirm_unseen};
use super::{approve_csrs as requests, names as identities, survivor};
use crate::decision::kube::KubeDecision;
use crate::decision::{Action, InstallerRestore};
use indexmap::IndexMap;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::kube::certificates::Issuer;
use rrecover_state::kube::status::{Certificate, KubeHost};
use rrecover_state::status::{HostStatus, Reach, Unit};
use rrecover_state::wanted::WantedNode;
use rrecover_state::words::{are, listed};

/// Plans a restore after quorum loss, or a rollback to a snapshot; `None` unless OpenShift's etcd Operator runs etcd.
pub(super) fn restore(view: &EtcdView<'_>) -> Option<Result<DecisionBuilder, RefusalBuilder>> {
    view.operated().then(|| of_one_host(view))
}

fn of_one_host(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let (node, survivors) = match view.snapshot {
        None => survivor::choose(view)?,
        // The distribution's script provides the restore tool, so any host will do.
        Some(_) => (survivor::any(view)?, Vec::new()),
    };
    let identity = identities::identity(node, &[])?;
    let mut draft = DecisionBuilder::new(Action::Restore);
    if let (Some(snapshot), Some(etcd)) = (view.snapshot, node.etcd()) {
        usable_snapshot(view, snapshot, etcd, &mut draft)?;
    }
    draft.etcd.coordinator = Some(identity.host.clone());
    // A new machine does not run etcd yet, so it is not stopped.
    let others =
        view.nodes.iter().filter(|one| survivor::is_its_own(one) && one.label() != identity.host);
    draft.etcd.by_installer = Some(InstallerRestore {
        host: identity.host.clone(),
        snapshot: view.snapshot.map(|snapshot| snapshot.path.clone()),
        stop: others.filter(|_| view.snapshot.is_some()).map(EtcdNode::label).collect(),
    });
    draft.etcd.promised = vec![identity];
    confirm(view, node, &survivors, &mut draft);
    confirm_unseen(view, &mut draft);
    Ok(draft)
}

/// Plans to approve the CSRs of nodes without a valid certificate, and to delete nodes of permanently lost hosts.
pub(super) fn admit(
    view: &EtcdView<'_>,
    who: fn(&WantedNode) -> bool,
    draft: &mut DecisionBuilder,
) {
    let kube_view = KubeView::new(view.wanted, view.status);
    let nodes = view.wanted.nodes.iter().filter(|node| !view.wanted.goal.leaves(&node.host));
    let (stay, gone): (Vec<&WantedNode>, Vec<&WantedNode>) =
        nodes.partition(|node| node.control_plane || node.worker);
    let asks = |node: &&&WantedNode| {
        let kube = view.status.hosts.get(&node.host).and_then(HostStatus::kube);
        kube.is_some_and(|kube| asks_for_certificate(kube, &kube_view.name(node), &kube_view))
    };
    let kubelets: IndexMap<String, String> = stay
        .iter()
        .filter(|node| who(node))
        .filter(asks)
        .map(|node| (node.host.clone(), kube_view.name(node)))
        .collect();
    let gone = gone.into_iter().map(|node| kube_view.name(node));
    let forget: Vec<String> = gone.filter(|node| kube_view.node(node).is_some()).collect();
    if !kubelets.is_empty() {
        let hosts: Vec<String> = kubelets.keys().cloned().collect();
        let certificates = "approve the certificate requests of kubelets";
        draft.confirm.push(format!("{certificates}, on {}", listed(&hosts, "and")));
    }
    if draft.action == Action::Nothing && !(kubelets.is_empty() && forget.is_empty()) {
        draft.action = Action::Join;
    }
    if draft.action != Action::Nothing {
        draft.kube = Some(KubeDecision {
            coordinator: coordinator(view, &kube_view, draft),
            nodes: requests::expected(view),
            cluster_uid: kube_view.cluster_uid(),
            forget,
            kubelets,
            ..KubeDecision::default()
        });
    }
}

/// Picks the control plane to send requests to: the restored one, else a ready one, else a reachable one.
fn coordinator(
    view: &EtcdView<'_>,
    kube_view: &KubeView<'_>,
    draft: &DecisionBuilder,
) -> Option<String> {
    let restored = draft.etcd.by_installer.as_ref().map(|restore| restore.host.clone());
    let ready = kube_view.ready_apis().next().map(str::to_owned);
    let reached = |node: &&WantedNode| {
        let host = view.status.hosts.get(&node.host);
        node.control_plane && host.is_some_and(|host| host.reach == Reach::Reached)
    };
    let reached = view.wanted.nodes.iter().find(reached).map(|node| node.host.clone());
    restored.or(ready).or(reached)
}

/// Returns whether the node is not registered, or its kubelet has no valid certificate.
fn asks_for_certificate(kube: &KubeHost, node: &str, kube_view: &KubeView<'_>) -> bool {
    let of_kubelet = |one: &&Certificate| one.issuer() == Issuer::Kubelet;
    let ended = |one: &Certificate| one.not_after <= kube_view.now();
    let unknown = kube_view.lists_nodes() && kube_view.node(node).is_none();
    let invalid = kube.node.is_none() || kube.certificates.iter().filter(of_kubelet).any(ended);
    kube.kubelet != Unit::Absent && (unknown || invalid)
}

/// Plans to approve the CSRs of kubelets with expired certificates. Control plane certificates renew automatically.
pub(super) fn renew(view: &EtcdView<'_>) -> DecisionBuilder {
    let mut draft = DecisionBuilder::new(Action::Nothing);
    admit(view, |_| true, &mut draft);
    if draft.action == Action::Join {
        draft.action = Action::Renew;
    }
    draft
}

/// Plans to approve the pending and upcoming CSRs of the inventory's nodes. A new node sends its
/// second CSR only after the first is approved.
pub(super) fn approve(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let mut draft = requests::decide(view)?;
    let mut admitted = DecisionBuilder::new(Action::Nothing);
    admit(view, |_| true, &mut admitted);
    if let (Some(kube), Some(more)) = (&mut draft.kube, admitted.kube) {
        kube.kubelets = more.kubelets;
        draft.action = Action::Approve;
        draft.confirm = admitted.confirm;
    }
    Ok(draft)
}

/// Strips the plan of the steps that OpenShift's Operators perform automatically.
pub(super) fn leave_to_operators(draft: &mut DecisionBuilder) {
    let etcd = &mut draft.etcd;
    etcd.operator.get_or_insert_default();
    etcd.converge.clear();
    etcd.forget_certificates_of.clear();
    let Some(kube) = &mut draft.kube else { return };
    let leaving: Vec<String> =
        kube.remove.iter().filter(|node| node.online).map(|node| node.host.clone()).collect();
    let all = std::mem::take(kube);
    *kube = KubeDecision {
        coordinator: all.coordinator,
        remove: all.remove,
        forget: all.forget,
        cluster_uid: all.cluster_uid,
        nodes: all.nodes,
        kubelets: all.kubelets,
        tidy: all.tidy,
        ..KubeDecision::default()
    };
    if !leaving.is_empty() {
        let (list, their) =
            (listed(&leaving, "and"), are(leaving.len(), "its kubelet", "their kubelets"));
        draft.warn(format!(
            "power off {list} afterwards, or delete the machine: otherwise {their} would register the node again"
        ));
    }
}

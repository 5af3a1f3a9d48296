//! Builds the warnings and confirmations that the operator sees before a restore.

use super::draft::DecisionBuilder;
use super::salvage;
use super::survivor::{Source, source};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names, rank};
use rrecover_diagnosis::quorum_options::{QuorumOptions, fenced, only_unstarted, survivors};
use rrecover_state::paths::Deployment;
use rrecover_state::status::EtcdHost;

/// The manual step after a restore if the inventory has no Kubernetes hosts.
pub const RESTART_CONTROL_PLANE: &str = "if Kubernetes uses this etcd, restart kube-apiserver, \
    kube-controller-manager and kube-scheduler on its control planes: they still cache data from before the restore";

/// Adds the statements that the operator must confirm before the restore.
pub(super) fn confirm(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    others: &[&EtcdNode<'_>],
    draft: &mut DecisionBuilder,
) {
    let host = node.label();
    let loss = match expected_loss(view, node) {
        none if none.is_empty() => "; nothing is lost, as this member has every write".to_owned(),
        loss => format!(", which loses {loss}"),
    };
    let unchecked =
        view.snapshot.filter(|_| view.salvaged.is_none()).map_or_else(String::new, |snapshot| {
            let older = highest(view).filter(|revision| *revision < snapshot.revision);
            let older = older.map(|revision| {
                format!(
                    "; the data on the hosts, at revision {revision}, is older and is kept aside"
                )
            });
            let path = &snapshot.path;
            let older = older.unwrap_or_default();
            if view.wanted.snapshot_origin.is_some() {
                return older;
            }
            format!("{older}; rrecover has not checked that `{path}` is a snapshot of this cluster")
        });
    let whole = format!("restore etcd on {host} as a new cluster{loss}{unchecked}");
    draft.abridged.insert(whole.clone(), unchecked.trim_start_matches("; ").to_owned());
    draft.confirm.insert(0, whole);
    if let Some(back) = QuorumOptions::of(view).comeback(view).filter(|_| !view.quorum.present) {
        let way = format!("if you still can, answer no and {}", back.advice());
        draft.alternative = Some(way.clone());
        draft.warn_in_plan(way);
    }
    confirm_source(view, node, draft);
    compare(view, node, others, draft);
    let fenced: Vec<&EtcdNode<'_>> = view.nodes.iter().filter(|node| fenced(view, node)).collect();
    if !fenced.is_empty() {
        let back = match fenced.len() {
            1 => {
                "back online only afterwards, and then run this command again to move the old data aside"
            }
            _ => {
                "back online only afterwards, one at a time, each followed by this command: together they \
                 would form the old cluster again"
            }
        };
        draft.warn(format!("if you restore, bring {} {back}", names(&fenced)));
    }
}

/// Has the operator confirm a source that is not, or may not be, the newest data.
fn confirm_source(view: &EtcdView<'_>, node: &EtcdNode<'_>, draft: &mut DecisionBuilder) {
    let host = node.label();
    if let Some(snapshot) = view.snapshot.filter(|_| view.salvaged.is_none()) {
        let ahead = highest(view).map_or(0, |highest| highest - snapshot.revision);
        if ahead > 0 && !view.quorum.present {
            draft.confirm.push(format!(
                "the snapshot is older than the data on the hosts, which is {ahead} revisions ahead; a recovery \
                 without a snapshot or backup keeps that data"
            ));
        }
        if let Some(unused) =
            view.status.stored.and_then(|newest| newest.changes_after(snapshot.revision))
        {
            let options = view.status.newest_stored();
            draft
                .confirm
                .push(format!("leave {unused} unused; to restore them, give only {options}"));
        }
    } else if node.declared() {
        draft
            .confirm
            .push(format!("use the data of {host}, which is marked broken: no other data exists"));
    }
    if let Some(error) = &view.status.store_error {
        draft
            .confirm
            .push(format!("continue although the backup store may have newer data: {error}"));
    }
    if source(node) == Source::Aside && view.snapshot.is_none() {
        draft.confirm.push(format!(
            "use data that an earlier run moved aside on {host}: no other data is left"
        ));
    }
}

/// Has the operator confirm that unreachable broken hosts are powered off, as they could form a second cluster.
pub(super) fn confirm_unseen(view: &EtcdView<'_>, draft: &mut DecisionBuilder) {
    let unseen: Vec<&EtcdNode<'_>> = view
        .nodes
        .iter()
        .filter(|node| node.declared() && node.etcd().is_none() && !fenced(view, node))
        .collect();
    if unseen.is_empty() {
        return;
    }
    let (list, group) = (names(&unseen), view.broken_group(&unseen));
    let (are, they, serve) = match unseen.len() {
        1 => ("is", "it", "serves"),
        _ => ("are", "they", "serve"),
    };
    draft.confirm.push(format!(
        "assume that {list} {are} powered off: unreachable, and in `{group}`; if {they} still {serve} clients, \
         there will be two clusters"
    ));
}

/// Warns that the control plane must be restarted manually, if the run does not restart it.
pub(super) fn warn_of_caches(view: &EtcdView<'_>, etcd: &EtcdHost, draft: &mut DecisionBuilder) {
    // The run itself restarts RKE's control planes, and MicroShift's control plane restarts together with etcd.
    let restarted = matches!(etcd.deployment, Some(Deployment::Container | Deployment::Server));
    if view.wanted.nodes.is_empty() && !restarted {
        draft.warn_in_plan(format!("afterwards, {RESTART_CONTROL_PLANE}"));
        draft.afterwards.push(RESTART_CONTROL_PLANE.to_owned());
    }
}

/// Returns the highest revision among responding members, and stopped members that still have data.
pub(super) fn highest(view: &EtcdView<'_>) -> Option<i64> {
    let stopped = survivors(view).into_iter().filter_map(EtcdNode::revision).max();
    view.revision().max(stopped)
}

/// Describes the writes that the restore may lose; empty if none.
pub(super) fn expected_loss(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> String {
    let host = node.label();
    if let Some((host, found)) = view.salvaged {
        return salvage::loss(view, host, found);
    }
    match (view.snapshot, node.view) {
        (Some(snapshot), _) => {
            let origin = view.wanted.snapshot_origin.clone();
            let origin = origin.unwrap_or_else(|| format!("`{}`", snapshot.path));
            format!("everything written after revision {} of {origin}", snapshot.revision)
        }
        (None, Some(_)) if has_all(view, node) => String::new(),
        (None, Some(view)) => format!("writes after revision {} of {host}, if any", view.revision),
        (None, None) => match node.revision() {
            Some(revision) => {
                format!("writes after revision {revision} of {host}, if any")
            }
            None => format!("writes that the data on {host} doesn't have, if any"),
        },
    }
}

/// Returns whether the member has every acknowledged write. This requires that enough of the members that ever started
/// respond, and that none of them has a higher term, index or revision.
fn has_all(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let Some((term, index, revision)) = node.view.map(rank) else { return false };
    let mut others = view.voters().filter_map(|node| node.view.map(rank));
    only_unstarted(view).is_some()
        && others.all(|other| other.0 <= term && other.1 <= index && other.2 <= revision)
}

/// Reports how far the data on the other hosts is ahead of or behind the restore's source.
fn compare(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    others: &[&EtcdNode<'_>],
    draft: &mut DecisionBuilder,
) {
    let host = node.label();
    for other in others {
        let label = other.label();
        match (node.revision(), other.revision()) {
            (Some(chosen), Some(revision)) if revision > chosen => draft.confirm.push(format!(
                "{label} is at revision {revision}, {} revisions ahead of {host} at {chosen}{}",
                revision - chosen,
                if other.declared() {
                    format!("; to restore from {label}, take it out of `{}`", view.broken_group(&[other]))
                } else {
                    String::new()
                }
            )),
            (Some(chosen), Some(revision)) if revision < chosen => {
                let text = format!(
                    "{label} is at revision {revision}, {} revisions behind {host} at {chosen}: \
                     restoring from {label} would lose those revisions",
                    chosen - revision
                );
                // The operator must confirm a restore from a stopped member while another member is running.
                if other.view.is_some() && node.view.is_none() && view.snapshot.is_none() {
                    draft.confirm.push(format!("etcd answers on {label} and not on {host}, but {text}"));
                } else {
                    draft.warn(text);
                }
            }
            (_, None) if other.etcd().is_some_and(EtcdHost::has_data) => draft.confirm.push(format!(
                "the data on {label} can't be compared, as its etcd doesn't answer; the data is kept aside"
            )),
            _ => {}
        }
    }
}

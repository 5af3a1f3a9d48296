//! Plans restores and renewals for embedded etcd (k3s, RKE2, k0s). In a restore, one server becomes a new single-member
//! cluster, and the others join it when they start without data.

use super::draft::{DecisionBuilder, Outcome, RefusalBuilder};
use super::grow::{self, Base};
use super::restore_checks::{room, usable_snapshot};
use super::restore_consent::{confirm, confirm_unseen, highest};
use super::{dead_members, early_warnings, names as identities, survivor};
use crate::decision::kube::KubeDecision;
use crate::decision::{Action, EmbeddedEtcd};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_state::goal::Goal;
use rrecover_state::words::listed;

/// Plans a restore after quorum loss, or a rollback to a snapshot; `None` if etcd is not embedded.
pub(super) fn restore(view: &EtcdView<'_>) -> Option<Result<DecisionBuilder, RefusalBuilder>> {
    view.embedded().then(|| reset(view))
}

/// Returns a plan that changes nothing yet.
pub(super) fn unchanged(view: &EtcdView<'_>) -> EmbeddedEtcd {
    EmbeddedEtcd { without_etcd: view.status.servers_without_etcd(), ..EmbeddedEtcd::default() }
}

/// Whether the server resets etcd itself, as in k3s and RKE2, instead of being restored by a script.
fn resets_itself(view: &EtcdView<'_>) -> bool {
    view.embedded() && !view.distribution.conventions().restores_snapshots
}

/// Returns the hosts that are within `--limit`, and warns that `service` has to be restarted on the others.
fn restartable(
    view: &EtcdView<'_>,
    service: &str,
    hosts: Vec<String>,
    draft: &mut DecisionBuilder,
) -> Vec<String> {
    let limit = view.wanted.limit.as_ref();
    let (within, outside): (Vec<_>, Vec<_>) =
        hosts.into_iter().partition(|host| limit.is_none_or(|limit| limit.contains(host)));
    if !outside.is_empty() {
        let hosts = listed(&outside, "and");
        draft.warn(format!("`--limit` excludes {hosts}: restart the {service} there yourself"));
    }
    within
}

/// Returns the hosts whose agents a reset or a renewal restarts.
fn agents(view: &EtcdView<'_>, draft: &mut DecisionBuilder) -> Vec<String> {
    let all = if resets_itself(view) { view.wanted.agents.clone() } else { Vec::new() };
    restartable(view, "agent", all, draft)
}

/// Returns the host that the interrupted run has reset, until this run has repeated the steps that follow a reset. No
/// probe shows whether they have run, and repeating them does no harm.
fn interrupted_reset<'p, 'a>(view: &'p EtcdView<'a>) -> Option<&'p EtcdNode<'a>> {
    let is_due = resets_itself(view) && !view.wanted.progress.has_completed_reset;
    let run = view.wanted.progress.interrupted_run.as_deref().filter(|_| is_due)?;
    view.nodes.iter().find(|node| node.etcd().is_some_and(|etcd| etcd.lineage() == Some(run)))
}

/// Whether this run may repeat those steps.
fn may_complete_reset(view: &EtcdView<'_>) -> bool {
    matches!(view.wanted.goal, Goal::Recover | Goal::RollBack | Goal::Bootstrap)
}

/// Whether this run has yet to repeat them.
pub(super) fn has_reset_to_complete(view: &EtcdView<'_>) -> bool {
    may_complete_reset(view) && interrupted_reset(view).is_some()
}

/// Whether this run starts the host's server with the address of the reset one. Its configuration may name a lost one.
pub(super) fn starts_after_reset(view: &EtcdView<'_>, host: &String) -> bool {
    has_reset_to_complete(view) && view.status.servers_without_etcd().contains(host)
}

/// Names the steps after an interrupted reset, if this run may not repeat them.
pub(super) fn warn_of_interrupted_reset(view: &EtcdView<'_>, draft: &mut DecisionBuilder) {
    if !may_complete_reset(view) && interrupted_reset(view).is_some() {
        draft.warn("the interrupted run has reset etcd, and this run does not repeat the steps after that: once the API is ready, restart the agents, and enable and start each stopped server that runs no etcd member");
    }
}

/// Plans to start the servers without etcd and to restart the agents, once the member that was reset is healthy.
pub(super) fn complete_reset(view: &EtcdView<'_>) -> Option<Outcome> {
    let node = interrupted_reset(view).filter(|node| node.counted && may_complete_reset(view))?;
    Some(identities::identity(node, &[]).map(|member| {
        let mut draft = DecisionBuilder::new(Action::Start);
        draft.etcd.coordinator = Some(member.host.clone());
        draft.etcd.promised = vec![member];
        let agents = agents(view, &mut draft);
        draft.etcd.embedded =
            Some(EmbeddedEtcd { agents, completes_reset: true, ..unchanged(view) });
        draft
    }))
}

fn reset(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let (node, survivors) = match view.snapshot {
        None => survivor::choose(view)?,
        Some(_) => (survivor::any(view)?, Vec::new()),
    };
    let identity = identities::identity(node, &[])?;
    let mut draft = DecisionBuilder::new(Action::Restore);
    if let Some(etcd) = node.etcd() {
        room(view, node, etcd)?;
        if let Some(snapshot) = view.snapshot {
            usable_snapshot(view, snapshot, etcd, &mut draft)?;
        }
    }
    draft.etcd.coordinator = Some(identity.host.clone());
    draft.etcd.retire = dead_members::retire(view, std::slice::from_ref(&identity));
    draft.etcd.embedded = Some(EmbeddedEtcd {
        reset: Some(identity.host.clone()),
        snapshot: view.snapshot.map(|snapshot| snapshot.path.clone()),
        revision: raised_revision(view),
        aside: node
            .etcd()
            .filter(|etcd| view.snapshot.is_none() && !etcd.has_data())
            .map(survivor::source_dir),
        agents: agents(view, &mut draft),
        ..unchanged(view)
    });
    confirm(view, node, &survivors, &mut draft);
    confirm_unseen(view, &mut draft);
    if view.snapshot.is_some() && view.wanted.bump_revision == 0 {
        draft.warn("the revision is not raised: afterwards, restart the pods that watch the API, and any agent that the plan doesn't restart (I-13)");
    }
    let base = Base { kept: vec![identity], version: None, db_bytes: survivor::db_bytes(node) };
    grow::grow(view, &base, &mut draft)?;
    Ok(draft)
}

/// Returns the revision at which a snapshot is restored. Clients that keep running would miss the changes up to the
/// revision that they have seen.
fn raised_revision(view: &EtcdView<'_>) -> Option<i64> {
    let snapshot = view.snapshot.filter(|_| view.wanted.bump_revision > 0)?;
    let seen = highest(view).map_or(snapshot.revision, |it| it.max(snapshot.revision));
    Some(seen.saturating_add_unsigned(view.wanted.bump_revision))
}

/// Adds the path of the configuration that joining servers get from the coordinator.
pub(super) fn with_config(view: &EtcdView<'_>, mut draft: DecisionBuilder) -> DecisionBuilder {
    let coordinator = draft.etcd.coordinator.as_ref().and_then(|it| view.status.hosts.get(it));
    if let Some(embedded) = draft.etcd.embedded.as_mut().filter(|it| !it.join.is_empty()) {
        embedded.config = coordinator.and_then(|it| it.server()?.config.clone());
    }
    draft
}

/// Plans to renew certificates by restarting the servers. On startup, a server reissues certificates from its existing
/// CAs: k0s reissues all certificates, and k3s and RKE2 reissue those that expire soon.
pub(super) fn renew(view: &EtcdView<'_>, days: u32) -> DecisionBuilder {
    let ending = early_warnings::certificates_due(view, i64::from(days) * 86_400);
    let is_due = |node: &&EtcdNode<'_>| {
        node.reached() && (node.is_refused() || ending.iter().any(|one| one.host == node.host))
    };
    let due = view.members().filter(is_due).map(EtcdNode::label).collect();
    let mut draft = DecisionBuilder::new(Action::Nothing);
    // Without quorum, all of them may be needed, so a limit that excludes one is refused.
    let renew =
        if view.quorum.present { restartable(view, "server", due, &mut draft) } else { due };
    let mut embedded = EmbeddedEtcd { renew, ..unchanged(view) };
    if !embedded.renew.is_empty() {
        draft.action = Action::Renew;
        let hosts = listed(&embedded.renew, "and");
        draft.confirm.push(format!(
            "restart the servers on {hosts}, which renews their certificates; pods keep running"
        ));
        embedded.without_etcd = restartable(view, "server", embedded.without_etcd, &mut draft);
        embedded.agents = agents(view, &mut draft);
    }
    // Such a server starts only if the one in its configuration answers.
    if !embedded.without_etcd.is_empty() && !view.nodes.iter().all(EtcdNode::reached) {
        let hosts = listed(&std::mem::take(&mut embedded.without_etcd), "and");
        draft.warn(format!(
            "an etcd host does not answer: check `server` on {hosts}, then restart the server there"
        ));
    }
    draft.etcd.embedded = Some(embedded);
    draft.kube = Some(KubeDecision::default());
    draft
}

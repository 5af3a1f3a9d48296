//! Plans a restore after permanent quorum loss. All members are restored at once, or the others join the first.

use super::at_once::is_second_attempt;
use super::draft::{DecisionBuilder, RefusalBuilder};
use super::grow::{self, Base};
use super::refusal_rules::{self, Stage};
use super::restore_checks::{room, snapshot_bytes, usable_snapshot};
use super::restore_consent::{confirm, confirm_unseen, expected_loss, highest, warn_of_caches};
use super::survivor::{self, db_bytes, tool};
use super::{dead_members, embedded, names as identities, operator, salvage};
use crate::decision::{Action, Restore, ToolSource};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_state::replica::Replica;
use rrecover_state::status::EtcdHost;
use rrecover_state::version::Version;

/// Kubespray's cluster token, used if no host has a token configured.
const DEFAULT_TOKEN: &str = "k8s_etcd";

/// Plans a restore from the host in `rr_restore_from`. Returns `None` if that variable is unset, or if the host's
/// member is healthy and part of a quorum: the cluster then already has that host's data.
pub(super) fn as_named(view: &EtcdView<'_>) -> Option<Result<DecisionBuilder, RefusalBuilder>> {
    let host = view.wanted.consent.restore_from.as_deref()?;
    let serves = view.voters().any(|node| node.host == Some(host) && node.healthy());
    if view.quorum.present && serves && view.rival_leaders().is_empty() {
        return None;
    }
    let safe = refusal_rules::before(Stage::NamedRestore, view);
    Some(safe.and_then(|()| refusal_rules::after(Stage::MembersPlanned, view, restore(view))))
}

/// Plans a restore from the source that loses least: the operator's snapshot, a salvage, or a member's data.
pub(super) fn restore(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let Some((host, found)) = salvage::choose(view)? else { return from_source(view) };
    let own = EtcdView::new(view.wanted, view.status);
    let view = EtcdView { snapshot: Some(&found.snapshot), salvaged: Some((host, found)), ..own };
    let mut draft = from_source(&view)?;
    salvage::complete(&view, (host, found), &mut draft);
    Ok(draft)
}

fn from_source(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    if let Some(way) = operator::restore(view).or_else(|| embedded::restore(view)) {
        return way;
    }
    let (node, others) = survivor::choose(view)?;
    let Some(etcd) = node.etcd() else {
        return Err(RefusalBuilder::new(
            "I-02",
            format!("etcd on {} was not probed", node.label()),
        ));
    };
    let mut draft = DecisionBuilder::new(Action::Restore);
    let (program, version, tool_from) = usable_tool(view, node, etcd)?;
    if let Some(snapshot) = view.snapshot {
        usable_snapshot(view, snapshot, etcd, &mut draft)?;
    }
    let identity = identities::identity(node, &[])?;
    let needs_free_bytes = room(view, node, etcd)?;
    let bump_revision = bump(view, node, version, &mut draft);
    // Without a bump, the restored revision may stay below other members' revisions. The plan warns about this.
    let own = node.revision().filter(|_| bump_revision == 0 && view.snapshot.is_none());
    let before = own.or_else(|| highest(view)).unwrap_or(0);
    draft.etcd.restore = Some(Restore {
        host: identity.host.clone(),
        name: identity.name.clone(),
        peer_url: identity.peer_url.clone(),
        client_url: identity.client_url.clone(),
        data_dir: etcd.data.path.clone(),
        source_dir: survivor::source_dir(etcd),
        token: token(view, etcd),
        snapshot: view.snapshot.cloned(),
        tool: program.to_owned(),
        tool_from,
        bump_revision,
        revision_before: before,
        cluster_id_before: view.cluster_id(),
        needs_free_bytes,
        at_once: false,
        initial_cluster: format!("{}={}", identity.name, identity.peer_url),
        expected_loss: expected_loss(view, node),
        time: view.snapshot.map_or(etcd.stored.data_time, |snapshot| snapshot.time),
        in_place: Vec::new(),
    });
    draft.etcd.coordinator = Some(identity.host.clone());
    // Even when the operator's snapshot is restored, existing data is saved first.
    let saved = view.snapshot.is_none() || (etcd.has_data() && view.salvaged.is_none());
    draft.etcd.survivor = saved.then(|| identity.host.clone());
    draft.etcd.retire = dead_members::retire(view, std::slice::from_ref(&identity));
    confirm(view, node, &others, &mut draft);
    confirm_unseen(view, &mut draft);
    warn_of_caches(view, etcd, &mut draft);
    if view.snapshot.is_none() && view.wanted.snapshot.is_some() {
        draft.warn(
            "this snapshot was restored before; the hosts' current data is restored, not the snapshot again",
        );
    }
    let db_bytes = db_bytes(node).max(snapshot_bytes(view));
    let server = etcd.tools.server();
    let base = Base { kept: vec![identity], version: server, db_bytes };
    grow::grow(view, &base, &mut draft)?;
    Ok(draft)
}

fn usable_tool(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    etcd: &EtcdHost,
) -> Result<(&'static str, Version, Option<ToolSource>), RefusalBuilder> {
    let why = match tool(etcd) {
        Ok((program, version)) => {
            // Only the step finds out whether the runtime can take the binaries out of the image.
            let fallback = survivor::tool_elsewhere(view, etcd).filter(|_| etcd.tools.in_image);
            return Ok((program, version, fallback.map(|(_, _, source)| source)));
        }
        Err(why) => why,
    };
    if let Some((program, version, source)) = survivor::tool_elsewhere(view, etcd) {
        return Ok((program, version, Some(source)));
    }
    let host = node.label();
    let reason = format!("{host} has no tool that can restore a snapshot: {why}");
    Err(RefusalBuilder::new("I-11", reason)
        .seen([format!("{host}: {why}")])
        .remedy(format!("install {} on {host}, then try again", survivor::missing_tools(etcd).0)))
}

/// Returns a new cluster token. The token changes the cluster ID, so that no member of the old cluster can join.
fn token(view: &EtcdView<'_>, etcd: &EtcdHost) -> String {
    let others = view.status.hosts.values().filter_map(|host| host.config());
    let mut tokens = etcd.config.iter().chain(others).map(|config| config.token.as_str());
    let old = tokens.find(|token| !token.is_empty()).unwrap_or(DEFAULT_TOKEN);
    let base = old.split("-rr-").next().unwrap_or(old);
    // Tokens are compared as strings, so the second attempt's token must sort after the first.
    let alone = if is_second_attempt(view) { "-alone" } else { "" };
    format!("{base}-rr-{}{alone}", view.wanted.run_id)
}

/// Returns how much to raise the revision. A revision lower than Kubernetes has seen would leave watch caches stale.
fn bump(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    tool: Version,
    draft: &mut DecisionBuilder,
) -> u64 {
    let behind = behind(view, node);
    let replica = node.host.zip(node.etcd()).map(|(host, etcd)| Replica { host, etcd });
    // An interrupted run has already bumped the revision.
    if view.snapshot.is_none() && behind == 0 && replica.and_then(Replica::unused_restore).is_some()
    {
        return 0;
    }
    if tool.bumps_revision() {
        return view.wanted.bump_revision.saturating_add(behind);
    }
    draft.warn(format!(
        "etcd {tool} can't raise the revision: afterwards, restart all API servers, controllers, \
         schedulers, kubelets, kube-proxies and network agents (I-13)"
    ));
    if behind > 0 {
        draft.confirm.push(format!(
            "the revision goes back by {behind}, and etcd {tool} can't raise the revision: every client that \
             watches the API must be restarted"
        ));
    }
    0
}

/// Returns the number of revisions by which the data to restore lags behind the newest data on any probed host.
fn behind(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> u64 {
    let highest = highest(view).unwrap_or(0);
    let source = match view.snapshot {
        Some(snapshot) => snapshot.revision,
        None => node.revision().unwrap_or(highest),
    };
    u64::try_from(highest - source).unwrap_or(0)
}

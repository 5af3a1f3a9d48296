//! Quorum is lost for good: all members are restored at once, or one, and the others join it.

use super::super::decision::{
    Action, JoiningMember, MemberVerdict, Restore, SnapshotFile, ToolSource,
};
use super::super::etcd_view::{EtcdNode, EtcdView, rank};
use super::super::paths::Deployment;
use super::super::quorum_options::{QuorumOptions, fenced, only_unstarted, survivors};
use super::super::replica::Replica;
use super::super::status::EtcdHost;
use super::super::version::Version;
use super::super::words::names;
use super::grow::{self, Base};
use super::seed::{self, Source, db_bytes, source, tool};
use super::{
    DecisionBuilder, RefusalBuilder, embedded, names as identities, operator, refuse, repair,
};

/// What is left to do after a restore where the inventory has no Kubernetes.
pub const RESTART_CONTROL_PLANE: &str = "if a Kubernetes uses this etcd, restart kube-apiserver, \
    kube-controller-manager and kube-scheduler on its control planes: they still cache data from before the restore";

/// Kubespray's token, for when no host's configuration names one.
const DEFAULT_TOKEN: &str = "k8s_etcd";

/// Restores from the host that the operator has named. `None` if none is named, or if its member is healthy in a quorum: then
/// its data is the cluster's already.
pub(super) fn as_named(view: &EtcdView<'_>) -> Option<Result<DecisionBuilder, RefusalBuilder>> {
    let host = view.wanted.restore_from.as_deref()?;
    let serves = view.voters().any(|node| node.host == Some(host) && node.healthy());
    if view.quorum.present && serves && view.rival_leaders().is_empty() {
        return None;
    }
    // The member list that is seen may be that of the side which is given up.
    let unseen = view.nodes.iter().filter(|node| node.verdict == MemberVerdict::HostDown).collect();
    let options = QuorumOptions { unseen, ..QuorumOptions::of(view) };
    let safe = refuse::denied(view)
        .and_then(|()| refuse::unseen(view, &options))
        .and_then(|()| refuse::alive_without_ssh(view));
    Some(safe.and_then(|()| refuse::another_installer(view, restore(view))))
}

pub(super) fn restore(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    if let Some(way) = operator::restore(view).or_else(|| embedded::restore(view)) {
        return way;
    }
    let (node, others) = seed::choose(view)?;
    let Some(etcd) = node.etcd() else {
        return Err(RefusalBuilder::new(
            "I-02",
            format!("etcd on {} was not looked at", node.label()),
        ));
    };
    let mut draft = DecisionBuilder::new(Action::Restore);
    let (program, version, tool_from) = usable_tool(view, node, etcd)?;
    if let Some(snapshot) = view.snapshot {
        usable_snapshot(view, snapshot, etcd, &mut draft)?;
    }
    let identity = identities::identity(node, &[])?;
    let needs_free_bytes = room(view, node, etcd)?;
    let before = highest(view).unwrap_or(0);
    draft.etcd.restore = Some(Restore {
        host: identity.host.clone(),
        name: identity.name.clone(),
        peer_url: identity.peer_url.clone(),
        client_url: identity.client_url.clone(),
        data_dir: etcd.data.path.clone(),
        source_dir: seed::source_dir(etcd),
        token: token(view, etcd),
        snapshot: view.snapshot.cloned(),
        tool: program.to_owned(),
        tool_from,
        bump_revision: bump(view, node, version, &mut draft),
        revision_before: before,
        cluster_id_before: view.cluster_id(),
        needs_free_bytes,
        at_once: false,
        initial_cluster: format!("{}={}", identity.name, identity.peer_url),
        expected_loss: expected_loss(view, node),
        in_place: Vec::new(),
    });
    draft.etcd.coordinator = Some(identity.host.clone());
    // Beside a snapshot of the operator's, what is in place is saved first.
    let saved = view.snapshot.is_none() || etcd.has_data();
    draft.etcd.survivor = saved.then(|| identity.host.clone());
    draft.etcd.retire = repair::retire(view, std::slice::from_ref(&identity));
    confirm(view, node, &others, &mut draft);
    confirm_unseen(view, &mut draft);
    warn_of_caches(view, etcd, &mut draft);
    if view.snapshot.is_none() && view.wanted.snapshot.is_some() {
        draft.warn(
            "this snapshot was restored before; what has become of it since is restored, not the snapshot again",
        );
    }
    let db_bytes = db_bytes(node).max(snapshot_bytes(view));
    let server = etcd.tools.etcd.as_deref().and_then(Version::parse);
    let base = Base { kept: vec![identity], version: server, db_bytes };
    grow::grow(view, &base, &mut draft)?;
    Ok(draft)
}

/// Says what is left to restart where the run does not.
pub(super) fn warn_of_caches(view: &EtcdView<'_>, etcd: &EtcdHost, draft: &mut DecisionBuilder) {
    // RKE's control planes are restarted by the run, and MicroShift's with its etcd.
    let restarted = matches!(etcd.deployment, Some(Deployment::Container | Deployment::Server));
    if view.wanted.nodes.is_empty() && !restarted {
        draft.warn(format!("afterwards, {RESTART_CONTROL_PLANE}"));
    }
}

/// Whether all members can begin together from the snapshot: then nothing else stands between the restore and
/// the quorum.
pub(super) fn at_once(view: &EtcdView<'_>, restore: &Restore, joining: &[JoiningMember]) -> bool {
    !joining.is_empty() && joining.iter().all(|member| begins_with_it(view, restore, &member.host))
}

/// Whether a host's member can begin together with the restored one.
pub(super) fn begins_with_it(view: &EtcdView<'_>, restore: &Restore, host: &str) -> bool {
    let etcd = view.status.hosts.get(host).and_then(|host| host.etcd.as_ref());
    restore.tool_from.is_none()
        && !is_second_attempt(view)
        && etcd.is_some_and(|etcd| etcd.data.free_bytes >= restore.needs_free_bytes)
}

/// Whether this run has taken a restore back, or was cut off in one.
fn is_second_attempt(view: &EtcdView<'_>) -> bool {
    let run = Some(view.wanted.run_id.as_str());
    let mut hosts = view.status.hosts.values().filter_map(|host| host.etcd.as_ref());
    hosts.any(|etcd| [etcd.undone_by.as_deref(), etcd.cut_off_run(), etcd.lineage()].contains(&run))
}

fn usable_tool(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    etcd: &EtcdHost,
) -> Result<(&'static str, Version, Option<ToolSource>), RefusalBuilder> {
    let why = match tool(etcd) {
        Ok((program, version)) => return Ok((program, version, None)),
        Err(why) => why,
    };
    if let Some((version, source)) = seed::tool_elsewhere(view, etcd) {
        return Ok(("etcdutl", version, Some(source)));
    }
    let host = node.label();
    let reason = format!("{host} has no tool that can restore a snapshot: {why}");
    Err(RefusalBuilder::new("I-11", reason)
        .seen([format!("{host}: {why}")])
        .remedy(format!("install {} on {host}, then try again", seed::missing_tools(etcd))))
}

/// A snapshot must be whole, and of the version that will open it.
pub(super) fn usable_snapshot(
    view: &EtcdView<'_>,
    snapshot: &SnapshotFile,
    etcd: &EtcdHost,
    draft: &mut DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    let path = &snapshot.path;
    if !snapshot.has_digest {
        let wanted = view.wanted;
        if wanted.unattended && !wanted.without_digest {
            return Err(RefusalBuilder::new("I-14", snapshot.without_digest())
                .remedy("restore a file that `etcdctl snapshot save` wrote, if there is one")
                .remedy("if this copy is all there is: `-e etcd_snapshot_without_digest=true`"));
        }
        draft.confirm.push(snapshot.without_digest());
    }
    let server = etcd.tools.etcd.as_deref().and_then(Version::parse);
    let held = snapshot.cluster_version.as_deref().and_then(Version::parse);
    match (held, server) {
        (Some(held), Some(server)) if !held.same_minor(server) => {
            let (held, server) = (held.short(), server.short());
            let reason = format!("`{path}` is from etcd {held}, but etcd {server} is installed");
            Err(RefusalBuilder::new("I-11", reason)
                .remedy(format!("install etcd {held} first, or use a snapshot from etcd {server}")))
        }
        (None, _) => {
            let text =
                format!("restore `{path}`, although it doesn't say which etcd version it is from");
            draft.confirm.push(text);
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Old data, restored data and snapshot must fit beside each other before anything is stopped.
pub(super) fn room(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    etcd: &EtcdHost,
) -> Result<u64, RefusalBuilder> {
    let (host, data) = (node.label(), &etcd.data);
    if data.read_only {
        return Err(RefusalBuilder::new(
            "I-10",
            format!("`{}` on {host} is mounted read-only", data.path),
        )
        .remedy(format!("see `dmesg` on {host} for why, remount it read-write, then try again")));
    }
    let external = snapshot_bytes(view);
    let database = db_bytes(node).max(external);
    let snapshot = if external > 0 { external } else { database };
    let needs = database.saturating_mul(2).saturating_add(snapshot);
    if data.free_bytes < needs {
        let reason = format!(
            "`{}` on {host} has {} bytes free, the restore needs {needs}",
            data.path, data.free_bytes
        );
        return Err(RefusalBuilder::new("I-10", reason)
            .seen([format!("twice the database ({database} bytes) and the snapshot ({snapshot})")])
            .remedy(format!("free up disk space on {host}, then try again")));
    }
    Ok(needs)
}

fn snapshot_bytes(view: &EtcdView<'_>) -> u64 {
    view.snapshot.map_or(0, |snapshot| snapshot.bytes)
}

/// A new token gives the cluster a new ID, so that no member of the old one can join.
fn token(view: &EtcdView<'_>, etcd: &EtcdHost) -> String {
    let others = view.status.hosts.values().filter_map(|host| host.config());
    let mut tokens = etcd.config.iter().chain(others).map(|config| config.token.as_str());
    let old = tokens.find(|token| !token.is_empty()).unwrap_or(DEFAULT_TOKEN);
    let base = old.split("-rr-").next().unwrap_or(old);
    // Tokens are compared as text, and the later one has to come last.
    let alone = if is_second_attempt(view) { "-alone" } else { "" };
    format!("{base}-rr-{}{alone}", view.wanted.run_id)
}

/// The revision must not fall behind what Kubernetes has seen, or its caches stay outdated.
fn bump(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    tool: Version,
    draft: &mut DecisionBuilder,
) -> u64 {
    let behind = behind(view, node);
    let replica = node.host.zip(node.etcd()).map(|(host, etcd)| Replica { host, etcd });
    // An interrupted run has raised it already.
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
            "the revision goes back by {behind}, and etcd {tool} can't make up for it: everything that \
             watches the API must be restarted"
        ));
    }
    0
}

/// The highest revision that was seen, of members that answer and of survivors that do not.
pub(super) fn highest(view: &EtcdView<'_>) -> Option<i64> {
    let stopped = survivors(view).into_iter().filter_map(EtcdNode::revision).max();
    view.revision().max(stopped)
}

/// How many revisions the source is behind the most advanced data that was seen.
fn behind(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> u64 {
    let highest = highest(view).unwrap_or(0);
    let source = match view.snapshot {
        Some(snapshot) => snapshot.revision,
        None => node.revision().unwrap_or(highest),
    };
    u64::try_from(highest - source).unwrap_or(0)
}

/// What may be lost; empty where nothing can be.
fn expected_loss(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> String {
    let host = node.label();
    match (view.snapshot, node.view) {
        (Some(snapshot), _) => {
            format!(
                "everything written after revision {} of `{}`",
                snapshot.revision, snapshot.path
            )
        }
        (None, Some(_)) if has_all(view, node) => String::new(),
        (None, Some(view)) => format!("writes after revision {} of {host}, if any", view.revision),
        (None, None) => match node.revision() {
            Some(revision) => {
                format!("writes after revision {revision}, which the data on {host} has, if any")
            }
            None => format!("writes that the data on {host} doesn't have, if any"),
        },
    }
}

/// Whether a member has everything that was ever acknowledged: enough of those that ever started answer, and
/// it is behind none of them in anything.
fn has_all(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let Some((term, index, revision)) = node.view.map(rank) else { return false };
    let mut others = view.voters().filter_map(|node| node.view.map(rank));
    only_unstarted(view).is_some()
        && others.all(|other| other.0 <= term && other.1 <= index && other.2 <= revision)
}

/// What the operator has to agree to before the restore.
pub(super) fn confirm(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    others: &[&EtcdNode<'_>],
    draft: &mut DecisionBuilder,
) {
    let host = node.label();
    let loss = match expected_loss(view, node) {
        none if none.is_empty() => "; nothing is lost, as it has every write".to_owned(),
        loss => format!(", which loses {loss}"),
    };
    let unchecked = view.snapshot.map_or_else(String::new, |snapshot| {
        let older = highest(view).filter(|revision| *revision < snapshot.revision);
        let older = older.map(|revision| {
            format!("; the data on the hosts, at revision {revision}, is older and is kept aside")
        });
        let path = &snapshot.path;
        let older = older.unwrap_or_default();
        format!("{older}; it was not checked that `{path}` is a snapshot of this cluster")
    });
    draft.confirm.insert(0, format!("restore etcd on {host} as a new cluster{loss}{unchecked}"));
    if let Some(back) = QuorumOptions::of(view).comeback(view).filter(|_| !view.quorum.present) {
        draft.warn(format!("if you still can, answer no and {}", back.advice()));
    }
    if let Some(snapshot) = view.snapshot {
        let ahead = highest(view).map_or(0, |highest| highest - snapshot.revision);
        if ahead > 0 && !view.quorum.present {
            draft.confirm.push(format!(
                "the snapshot is older than the data on the hosts, which is {ahead} revisions ahead; leave out \
                 `-e etcd_snapshot` to restore that data"
            ));
        }
    } else if node.declared() {
        draft
            .confirm
            .push(format!("use the data of {host}, which is marked broken: no other host has any"));
    }
    if source(node) == Source::Aside && view.snapshot.is_none() {
        draft.confirm.push(format!(
            "use data that an earlier run moved aside on {host}: nothing else is left"
        ));
    }
    compare(view, node, others, draft);
    let fenced: Vec<&EtcdNode<'_>> = view.nodes.iter().filter(|node| fenced(view, node)).collect();
    if !fenced.is_empty() {
        let back = match fenced.len() {
            1 => {
                "back online only afterwards, and run this command again then: it moves the old data aside"
            }
            _ => {
                "back online only afterwards, one at a time, each followed by this command: together they \
                 would form the old cluster again"
            }
        };
        draft.warn(format!("if you restore, bring {} {back}", names(&fenced)));
    }
}

/// Nobody saw that hosts in `broken_etcd` are off. If one still runs, there will be two clusters.
pub(super) fn confirm_unseen(view: &EtcdView<'_>, draft: &mut DecisionBuilder) {
    let unseen: Vec<&EtcdNode<'_>> = view
        .nodes
        .iter()
        .filter(|node| node.declared() && node.etcd().is_none() && !fenced(view, node))
        .collect();
    if unseen.is_empty() {
        return;
    }
    let (list, group) = (names(&unseen), view.broken_group());
    let (are, they, serve) = match unseen.len() {
        1 => ("is", "it", "serves"),
        _ => ("are", "they", "serve"),
    };
    draft.confirm.push(format!(
        "assume that {list} {are} powered off: unreachable, and in `{group}`; if {they} still {serve} clients, \
         there will be two clusters"
    ));
}

/// Says how far the data that is not restored from is ahead or behind.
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
                    format!("; to restore from it, take it out of `{}`", view.broken_group())
                } else {
                    String::new()
                }
            )),
            (Some(chosen), Some(revision)) if revision < chosen => {
                let text = format!(
                    "{label} is at revision {revision}, {} revisions behind {host} at {chosen}: \
                     restoring from it would lose them",
                    chosen - revision
                );
                // Rather the data of one that is stopped than of one that lives: that is asked.
                if other.view.is_some() && node.view.is_none() && view.snapshot.is_none() {
                    draft.confirm.push(format!("etcd answers on {label} and not on {host}, but {text}"));
                } else {
                    draft.warn(text);
                }
            }
            (_, None) if other.etcd().is_some_and(EtcdHost::has_data) => draft.confirm.push(format!(
                "the data on {label} can't be compared, as etcd doesn't answer there; it is kept aside"
            )),
            _ => {}
        }
    }
}

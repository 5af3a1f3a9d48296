//! Chooses the seed, which is the host on which etcd is restored. The host with the newest data is preferred.

use super::draft::RefusalBuilder;
use super::no_data;
use super::start::is_outdated;
use crate::decision::ToolSource;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, rank, seen};
use rrecover_diagnosis::quorum_options::{QuorumOptions, is_survivor, survivors};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::distribution::{Distribution, Manager};
use rrecover_state::status::{DataContent, EtcdHost, LeftoverKind, Tools, Unit};
use rrecover_state::version::Version;
use std::cmp::Reverse;

/// The state of the data on a host where etcd could be restored, in order of preference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    /// An earlier run was interrupted while it replaced this host's data with restored data. A restored copy on the
    /// host does not show this state, because a run that stopped before the replacement also leaves such a copy.
    Interrupted,
    /// The member responds, so its data can be compared.
    Answering,
    /// The data directory has data, but the member does not respond.
    Stopped,
    /// The host has only data that an earlier run moved aside.
    Aside,
    /// The host has no data, but an external snapshot can be restored on it.
    Fresh,
}

pub(super) fn source(node: &EtcdNode<'_>) -> Source {
    let left = |kind| node.etcd().is_some_and(|etcd| etcd.has_left(kind));
    let has_data = node.etcd().is_some_and(EtcdHost::has_data);
    if node.etcd().is_some_and(|etcd| etcd.cut_off_run().is_some()) {
        Source::Interrupted
    } else if node.view.is_some() {
        Source::Answering
    } else if has_data {
        Source::Stopped
    } else if left(LeftoverKind::Aside) {
        Source::Aside
    } else {
        Source::Fresh
    }
}

/// Returns the host to restore etcd on, and the other hosts with data in order of preference.
pub(super) fn choose<'p, 'a>(
    view: &'p EtcdView<'a>,
) -> Result<(&'p EtcdNode<'a>, Vec<&'p EtcdNode<'a>>), RefusalBuilder> {
    if let Some(seed) = salvaged(view) {
        return Ok((seed, Vec::new()));
    }
    if let Some(host) =
        view.wanted.consent.restore_from.as_deref().filter(|_| view.snapshot.is_none())
    {
        return named(view, host).map(|seed| (seed, Vec::new()));
    }
    let mut survivors = survivors(view);
    if view.snapshot.is_some() {
        // A snapshot can be restored on any host of the group `etcd` that has the tools, or else that can get them.
        let has = |node: &EtcdNode<'a>| node.etcd().is_some_and(can_restore);
        let gets = |node: &EtcdNode<'a>| node.etcd().is_some_and(|etcd| can_borrow(view, etcd));
        let is_any = view.nodes.iter().any(|node| node.in_etcd() && has(node));
        let able =
            |node: &&EtcdNode<'a>| node.in_etcd() && if is_any { has(node) } else { gets(node) };
        let fresh = view.nodes.iter().filter(|node| !is_survivor(node)).filter(able);
        if survivors.iter().any(able) || fresh.clone().next().is_some() {
            survivors.retain(able);
            survivors.extend(fresh);
        }
    }
    // Data from before a restore comes last: using it would undo every write since that restore.
    survivors.sort_by_key(|node| (is_outdated(view, node), order(node)));
    stopped_ahead(&mut survivors);
    let mut survivors = survivors.into_iter();
    match survivors.next() {
        Some(seed) => Ok((seed, survivors.collect())),
        None => Err(nothing_left(view)),
    }
}

/// Returns the host whose files are salvaged.
fn salvaged<'p, 'a>(view: &'p EtcdView<'a>) -> Option<&'p EtcdNode<'a>> {
    let (host, _) = view.salvaged?;
    view.nodes.iter().find(|node| node.host == Some(host))
}

/// Returns the host that `rr_restore_from` names, and refuses if it has no data.
fn named<'p, 'a>(view: &'p EtcdView<'a>, host: &str) -> Result<&'p EtcdNode<'a>, RefusalBuilder> {
    let has_data = |node: &&EtcdNode<'a>| {
        node.etcd().is_some_and(|etcd| etcd.has_data() || etcd.cut_off_run().is_some())
    };
    view.nodes.iter().filter(has_data).find(|node| node.host == Some(host)).ok_or_else(|| {
        let reason =
            format!("`rr_restore_from` names {host}, which is not a reachable etcd host with data");
        RefusalBuilder::new("P10", reason)
            .remedy(Remedy::from("see which hosts have data").by("rrecover diagnose"))
    })
}

/// Picks the host on which the distribution's own tool restores a snapshot. Prefers a member to a new machine.
pub(super) fn any<'p, 'a>(view: &'p EtcdView<'a>) -> Result<&'p EtcdNode<'a>, RefusalBuilder> {
    let hosts = view.nodes.iter().filter(|node| node.in_etcd() && node.reached());
    let is_new = |node: &EtcdNode<'_>| node.etcd().is_none_or(|etcd| etcd.unit == Unit::Absent);
    let host = hosts.min_by_key(|node| (!is_its_own(node), is_new(node)));
    salvaged(view).or(survivors(view).into_iter().next()).or(host).ok_or_else(|| {
        RefusalBuilder::new("I-02", "no etcd host can be reached, so none can be restored")
            .remedy("restore SSH access to an etcd host")
    })
}

/// Builds the refusal for a cluster in which no host has data, or no host can restore the snapshot.
fn nothing_left(view: &EtcdView<'_>) -> RefusalBuilder {
    let reason = match view.snapshot {
        None => "there is no etcd data on any host, and no snapshot was given",
        Some(_) => "no host can restore the snapshot",
    };
    let nodes: Vec<&EtcdNode<'_>> = view.nodes.iter().collect();
    let back = QuorumOptions::of(view).comeback(view).map(|back| back.advice().into());
    let able = |node: &EtcdNode<'_>| {
        node.in_etcd() && node.etcd().is_some_and(|it| can_restore(it) || can_borrow(view, it))
    };
    let versioned = |node: &&EtcdNode<'_>| {
        node.in_etcd() && node.etcd().is_some_and(|etcd| etcd.tools.etcd.is_some())
    };
    // A server restores a snapshot with its own binary.
    let next = if view.embedded() || view.nodes.iter().any(able) {
        no_data::snapshot(view)
    } else if let Some((node, etcd)) =
        view.nodes.iter().find(versioned).and_then(|node| Some((node, node.etcd()?)))
    {
        let ((tools, _), host) = (missing_tools(etcd), node.label());
        no_data::install(&format!("{tools} on {host}, then"))
    } else {
        no_data::install("etcd and etcdutl on a host of the group `etcd`, to")
    };
    let refusal = RefusalBuilder::new("P10", reason).seen(seen(&nodes)).ways(back).remedy(next);
    refusal.ways(view.snapshot.is_none().then(|| no_data::backup(view)))
}

/// Moves a stopped member to the front if its revision is higher than that of the best responding member. Only the
/// revision is compared, because no other value is known for both members.
fn stopped_ahead(survivors: &mut [&EtcdNode<'_>]) {
    let Some(first) = survivors.first().filter(|node| source(node) == Source::Answering) else {
        return;
    };
    let ahead = |node: &&EtcdNode<'_>| {
        source(node) == Source::Stopped
            && node.declared() == first.declared()
            && node.revision() > first.revision()
    };
    // The list is sorted, so the first match is the best stopped survivor.
    if let Some(at) = survivors.iter().position(ahead) {
        survivors[..=at].rotate_right(1);
    }
}

type Order = (
    bool,
    Source,
    Reverse<String>,
    Reverse<Option<i64>>,
    Reverse<(u64, u64, i64)>,
    Reverse<u64>,
    String,
);

/// Returns the sort key of a candidate seed. Hosts marked broken come last; ties are broken by `Source`, newest
/// interrupted run, revision, Raft position, size and name. The revision outranks the Raft term because it counts
/// committed writes, whereas a partitioned member can raise its term on its own.
fn order(node: &EtcdNode<'_>) -> Order {
    let source = source(node);
    let run = node.etcd().and_then(EtcdHost::cut_off_run).unwrap_or_default().to_owned();
    let advanced = node.view.map_or_default(rank);
    (
        node.declared(),
        source,
        Reverse(run),
        Reverse(node.revision()),
        Reverse(advanced),
        Reverse(db_bytes(node)),
        node.label(),
    )
}

/// Returns the directory with a host's own data: the data directory, else the newest moved-aside copy, else the newest
/// restored copy.
pub(super) fn source_dir(etcd: &EtcdHost) -> String {
    if etcd.has_data() {
        return etcd.data.path.clone();
    }
    let newest = |kind| {
        let left = etcd.marks.leftovers.iter().filter(|left| left.kind == kind);
        left.max_by(|one, other| one.run.cmp(&other.run)).map(|left| left.path.clone())
    };
    newest(LeftoverKind::Aside).or_else(|| newest(LeftoverKind::Restored)).unwrap_or_default()
}

/// Returns the database size: the larger of the size on disk and the size that the member reports.
pub(super) fn db_bytes(node: &EtcdNode<'_>) -> u64 {
    let said = node.view.map_or(0, |view| u64::try_from(view.db_size).unwrap_or(0));
    match node.etcd().map(|etcd| &etcd.data.content) {
        Some(DataContent::Present { db_bytes, .. }) => said.max(*db_bytes),
        _ => said,
    }
}

/// Returns the host's restore tool and its version, which must match the etcd server's minor version.
pub(super) fn tool(etcd: &EtcdHost) -> Result<(&'static str, Version), String> {
    tool_among(&etcd.tools)
}

fn tool_among(tools: &Tools) -> Result<(&'static str, Version), String> {
    let version = |text: &Option<String>| text.as_deref().and_then(Version::parse);
    let server = version(&tools.etcd).ok_or("there is no `etcd` binary")?;
    // `etcdctl` is needed to query the restored member.
    if tools.etcdctl.is_none() {
        return Err("there is no `etcdctl` binary".to_owned());
    }
    let fits = |tool: &Version| tool.same_minor(server);
    if let Some(tool) = version(&tools.etcdutl).filter(fits) {
        return Ok(("etcdutl", tool));
    }
    let etcdctl = version(&tools.etcdctl).filter(|tool| tool.etcdctl_restores());
    if let Some(tool) = etcdctl.filter(fits) {
        return Ok(("etcdctl", tool));
    }
    let has = |name: &str, text: &Option<String>| match text {
        Some(version) => format!("`{name}` is {version}"),
        None => format!("there is no `{name}`"),
    };
    Err(format!(
        "etcd is {server}, {}, {}",
        has("etcdutl", &tools.etcdutl),
        has("etcdctl", &tools.etcdctl)
    ))
}

/// Describes the missing restore tools and their version. Also returns the matching pronoun: "it" or "them".
pub(super) fn missing_tools(etcd: &EtcdHost) -> (String, &'static str) {
    let tools = &etcd.tools;
    let version = tools.etcd.clone().or(tools.server().map(|it| it.to_string()));
    let version = version.as_deref().unwrap_or("of the server's version");
    match (&tools.etcd, &tools.etcdctl) {
        (None, _) if tools.runs.is_some() => {
            (format!("`etcd`, `etcdctl` and `etcdutl` {version}"), "them")
        }
        (_, Some(_)) => (format!("`etcdutl` {version}"), "it"),
        (_, None) => (format!("`etcdctl` and `etcdutl` {version}"), "them"),
    }
}

/// Finds the binaries that a host lacks, of its server's minor version: on another host, or else in the backup. Returns
/// the restore tool and its version too. Binaries that are only expected in the host's image count as lacking.
pub(super) fn tool_elsewhere(
    view: &EtcdView<'_>,
    etcd: &EtcdHost,
) -> Option<(&'static str, Version, ToolSource)> {
    let (own, server) = (&etcd.tools, etcd.tools.server()?);
    let image = own.runs.clone().filter(|_| own.etcd.is_none());
    let archives = view.wanted.archives_of_binaries();
    let source =
        ToolSource { version: server.to_string(), image, archives, ..ToolSource::default() };
    let with = |theirs: &Tools| {
        let fits = |text: &&String| Version::parse(text).is_some_and(|it| it.same_minor(server));
        let either = |of: fn(&Tools) -> &Option<String>| {
            of(own).iter().filter(|_| !own.in_image).chain(of(theirs)).find(fits).cloned()
        };
        let (etcd, etcdctl) = (either(|it| &it.etcd), either(|it| &it.etcdctl));
        let etcdutl = either(|it| &it.etcdutl);
        tool_among(&Tools { etcd, etcdctl, etcdutl, ..Tools::default() }).ok()
    };
    let hosts = view.status.hosts.iter().filter_map(|(host, it)| Some((host, it.etcd.as_ref()?)));
    let mut peers: Vec<_> = hosts
        .filter(|(_, peer)| !std::ptr::eq(*peer, etcd) && !is_of_other_architecture(etcd, peer))
        .collect();
    peers.sort_by_key(|(_, peer)| peer.tools.in_image);
    let of_peer = peers.into_iter().find_map(|(host, peer)| {
        let (tool, version) = with(&peer.tools)?;
        let path = peer.tools.etcdutl_path.clone().unwrap_or_default();
        Some((tool, version, ToolSource { host: host.clone(), path, ..source.clone() }))
    });
    of_peer.or_else(|| {
        // Only the step can tell which version a backup has.
        let tool = if server.has_etcdutl() { "etcdutl" } else { "etcdctl" };
        (!source.archives.is_empty()).then_some((tool, server, source))
    })
}

/// Whether two hosts are known to be unable to run each other's binaries.
fn is_of_other_architecture(one: &EtcdHost, other: &EtcdHost) -> bool {
    let of = |etcd: &EtcdHost| {
        etcd.layout.as_ref().map(|it| it.architecture.clone()).filter(|it| !it.is_empty())
    };
    of(one).zip(of(other)).is_some_and(|(one, other)| one != other)
}

fn can_borrow(view: &EtcdView<'_>, etcd: &EtcdHost) -> bool {
    tool_elsewhere(view, etcd).is_some() && !etcd.data.read_only
}

fn can_restore(etcd: &EtcdHost) -> bool {
    tool(etcd).is_ok() && !etcd.data.read_only
}

/// Returns whether OpenShift 4's control plane is installed on the host; false for a new machine.
pub(super) fn is_its_own(node: &EtcdNode<'_>) -> bool {
    let found = node.etcd().and_then(Distribution::recognized);
    found.is_some_and(|one| one.strategy().manager == Manager::Operator)
}

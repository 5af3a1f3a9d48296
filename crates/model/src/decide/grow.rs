//! Plans to add etcd members until the cluster matches the inventory.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::{at_once, in_place, names as identities};
use crate::decision::{EtcdOperator, JoiningMember, MemberVerdict, Remedy, WantedHost};
use crate::distribution::Topic;
use crate::etcd_view::{EtcdNode, EtcdView, names};
use crate::paths::Deployment;
use crate::status::{DataContent, EtcdHost, HostStatus, Reach, Unit};
use crate::version::Version;

/// The maximum clock difference between hosts: a new certificate must be valid on all of them immediately.
const MAX_SKEW_MS: i64 = 2000;

/// The existing or restored cluster that new members join.
pub(super) struct Base {
    /// The members that stay in the cluster. After a restore, this is only the restored member.
    pub(super) kept: Vec<JoiningMember>,
    pub(super) version: Option<Version>,
    /// The size in bytes of the database that each new member receives.
    pub(super) db_bytes: u64,
}

impl Base {
    pub(super) fn of(view: &EtcdView<'_>, kept: &[JoiningMember]) -> Self {
        let sizes = view.authority().into_iter().flat_map(|cluster| cluster.views.values());
        let db_bytes = sizes.map(|view| u64::try_from(view.db_size).unwrap_or(0)).max();
        Self { kept: kept.to_vec(), version: view.version(), db_bytes: db_bytes.unwrap_or(0) }
    }
}

/// Returns whether the node is a learner whose interrupted join can be continued. With stacked etcd, such a learner is
/// removed instead, and added again.
pub(super) fn is_adopted(node: &EtcdNode<'_>) -> bool {
    if node.etcd().is_some_and(|etcd| etcd.deployment == Some(Deployment::Kubeadm)) {
        return false;
    }
    let learner = node.member.as_ref().is_some_and(|member| member.learner);
    let waits = matches!(node.verdict, MemberVerdict::Learner | MemberVerdict::Unstarted);
    learner && waits && node.in_etcd() && node.reached() && !node.declared()
}

/// Adds the joining members and the final membership to `draft`.
pub(super) fn grow(
    view: &EtcdView<'_>,
    base: &Base,
    draft: &mut DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    let joiners = joiners(view, base, draft)?;
    let mut members = base.kept.clone();
    let mut servers = view.embedded().then(|| draft.etcd.embedded.take().unwrap_or_default());
    let mut operator = view.operated().then(EtcdOperator::default);
    for node in &joiners {
        let own = in_place::member(view, node, &members);
        let mut member = own.clone().map_or_else(|| identities::identity(node, &members), Ok)?;
        members.push(member.clone());
        if view.stacked() && own.is_none() {
            draft.with_planes.push(member);
            continue;
        }
        if let Some(servers) = &mut servers {
            servers.join.push(member.host);
            continue;
        }
        if let Some(operator) = &mut operator {
            operator.adds.push(member.host);
            continue;
        }
        let safe = base.version.is_none_or(Version::promotes_learners);
        member.learner = is_adopted(node) || safe;
        draft.etcd.joining.push(member);
    }
    let joining = &draft.etcd.joining;
    if let Some(restored) = &mut draft.etcd.restore
        && at_once::is_possible(view, restored, joining)
        && !at_once::api_serves_first(view, joining)
    {
        restored.at_once = true;
        let mut members: Vec<String> =
            joining.iter().map(|member| format!("{}={}", member.name, member.peer_url)).collect();
        members.push(std::mem::take(&mut restored.initial_cluster));
        members.sort();
        restored.initial_cluster = members.join(",");
    }
    warn_of_growth(base, draft);
    draft.etcd.promised = members;
    warn_of_size(draft.etcd.promised.len(), draft);
    (draft.etcd.embedded, draft.etcd.operator) = (servers, operator);
    if view.embedded() || view.operated() {
        return Ok(());
    }
    if !view.stacked() {
        draft.etcd.converge = reached(view, &draft.etcd.promised);
        draft.etcd.forget_certificates_of = gone(view, &draft.etcd.promised);
    }
    let near = draft.etcd.coordinator.clone();
    draft.etcd.ca_host = ca_host(view, near.as_deref());
    draft.etcd.programs_from = programs_from(view, near.as_deref(), &joiners);
    draft.etcd.image = image_of(view, draft.etcd.programs_from.as_deref());
    // Hosts that run etcd in a container already have their certificates.
    if joiners.iter().all(|node| node.is_run(Deployment::Container)) {
        return Ok(());
    }
    ready(view, &joiners, draft)?;
    same_architecture(view, &joiners, draft)?;
    let joining = draft.etcd.joining.iter().map(|member| &member.host);
    let issuers = draft.etcd.ca_host.iter().chain(&draft.etcd.coordinator);
    clocks(view, joining.chain(issuers).map(String::as_str))
}

/// Returns the hosts that can join etcd, in inventory order.
fn joiners<'p, 'a>(
    view: &'p EtcdView<'a>,
    base: &Base,
    draft: &mut DecisionBuilder,
) -> Result<Vec<&'p EtcdNode<'a>>, RefusalBuilder> {
    let mut joiners = Vec::new();
    let stay = |wanted: &&WantedHost| wanted.in_etcd && !view.wanted.goal.leaves(&wanted.host);
    for wanted in view.wanted.hosts.iter().filter(stay) {
        let host = wanted.host.as_str();
        let stays = base.kept.iter().any(|member| member.host == host);
        let Some(node) = view.nodes.iter().find(|node| node.host == Some(host)) else {
            continue;
        };
        if stays {
            continue;
        }
        if !node.reached() {
            draft.warn_in_plan(format!("{host} is unreachable, so it doesn't join"));
            continue;
        }
        if let Some(how) =
            left_to_installer(view, node).filter(|_| !keeps_container(view, node, draft))
        {
            draft.warn(format!("{host} is not a member: {how}"));
            continue;
        }
        match (unfit(node, base), node.declared()) {
            (None, _) => joiners.push(node),
            (Some(why), true) => draft.warn(format!("{host} doesn't join: {why}")),
            (Some(why), false) => {
                return Err(RefusalBuilder::new("I-20", format!("{host} cannot join: {why}"))
                    .seen([format!("{host}: {why}")])
                    .remedy(format!("fix {host}, then run again"))
                    .remedy(format!(
                        "or mark the host as broken: `rrecover inventory mark-broken {host}`"
                    )));
            }
        }
    }
    Ok(joiners)
}

/// Returns whether the restore reuses the etcd container that RKE created on the host. The container's old flags do no
/// harm, because etcd uses them only when it has no data.
fn keeps_container(view: &EtcdView<'_>, node: &EtcdNode<'_>, draft: &DecisionBuilder) -> bool {
    let is_there = node.etcd().is_some_and(|etcd| etcd.unit != Unit::Absent);
    let begins = |host| {
        let restore = draft.etcd.restore.as_ref();
        restore.is_some_and(|restore| at_once::begins_with_it(view, restore, host))
    };
    node.is_run(Deployment::Container) && is_there && node.host.is_some_and(begins)
}

/// Returns instructions for adding the host to etcd with the installer; `None` if rrecover can add the host.
pub(super) fn left_to_installer(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Option<String> {
    node.etcd().and(view.advice(Topic::AddMember)).map(|advice| advice.what)
}

fn unfit(node: &EtcdNode<'_>, base: &Base) -> Option<String> {
    let data = &node.etcd()?.data;
    let present = matches!(data.content, DataContent::Present { .. });
    if data.read_only {
        return Some(format!("`{}` is mounted read-only", data.path));
    }
    (data.free_bytes < base.db_bytes && !(present && is_adopted(node))).then(|| {
        format!(
            "`{}` has {} bytes free, the database needs {}",
            data.path, data.free_bytes, base.db_bytes
        )
    })
}

fn warn_of_growth(base: &Base, draft: &mut DecisionBuilder) {
    if draft.etcd.restore.as_ref().is_some_and(|restore| restore.at_once) {
        return;
    }
    let directly: Vec<String> = draft
        .etcd
        .joining
        .iter()
        .filter(|member| !member.learner)
        .map(|member| member.host.clone())
        .collect();
    let Some(version) = base.version.filter(|_| !directly.is_empty()) else { return };
    let joins = if directly.len() == 1 { "joins as a voter" } else { "join as voters" };
    draft.warn(format!(
        "{} {joins} right away: etcd {version} can't promote learners safely",
        directly.join(", ")
    ));
    if base.kept.len() == 1 {
        draft.warn(format!(
            "etcd has no quorum after {} is added, until that member has started: with two voters, quorum needs both",
            directly[0]
        ));
    }
}

/// Describes the fault tolerance of a cluster with an even number of members.
pub(super) fn tolerance(members: usize) -> String {
    match members {
        2 => "if either member fails, quorum is lost".to_owned(),
        _ => format!("they tolerate no more failures than {} would", members.saturating_sub(1)),
    }
}

fn warn_of_size(members: usize, draft: &mut DecisionBuilder) {
    if members.is_multiple_of(2) {
        draft.warn(format!("etcd will have {members} members: {} (I-08)", tolerance(members)));
    }
}

fn reached(view: &EtcdView<'_>, members: &[JoiningMember]) -> Vec<String> {
    let answers = |host: &str| {
        view.status.hosts.get(host).is_some_and(|status| status.reach == Reach::Reached)
    };
    let hosts = members.iter().map(|member| member.host.clone());
    hosts.filter(|host| answers(host)).collect()
}

/// Returns the permanently lost hosts, whose certificates are to be deleted.
fn gone(view: &EtcdView<'_>, promised: &[JoiningMember]) -> Vec<String> {
    let wanted = view.wanted.hosts.iter();
    wanted
        .filter(|wanted| wanted.declared_broken && !wanted.in_etcd)
        .filter(|wanted| promised.iter().all(|member| member.host != wanted.host))
        .map(|wanted| wanted.host.clone())
        .collect()
}

/// Returns the probed etcd hosts, with the coordinator `near` first and hosts marked broken last.
fn sources<'a>(view: &EtcdView<'a>, near: Option<&str>) -> Vec<(&'a str, &'a EtcdHost)> {
    let declared = |host: &str| {
        view.wanted.hosts.iter().any(|wanted| wanted.host == host && wanted.declared_broken)
    };
    let status: &'a crate::status::ClusterStatus = view.status;
    let mut hosts: Vec<(&str, &EtcdHost)> = status
        .hosts
        .iter()
        .filter(|(_, host)| host.reach == Reach::Reached)
        .filter_map(|(name, host)| host.etcd.as_ref().map(|etcd| (name.as_str(), etcd)))
        .collect();
    hosts.sort_by_key(|(name, _)| (near != Some(*name), declared(name), *name));
    hosts
}

/// Returns a host with the etcd CA's key. A new CA is never created, because the members trust the existing CA. Hosts
/// whose certificates the other members reject come last, as they may have a different CA's key.
pub(super) fn ca_host(view: &EtcdView<'_>, near: Option<&str>) -> Option<String> {
    let is_refused =
        |host: &str| view.nodes.iter().any(|node| node.host == Some(host) && node.is_refused());
    let mut sources = sources(view, near);
    sources.retain(|(_, etcd)| etcd.has_ca_key);
    sources.sort_by_key(|(host, _)| is_refused(host));
    sources.first().map(|(host, _)| (*host).to_owned())
}

/// Picks the host from which `etcd` and `etcdctl` are copied. Hosts that are not joining are preferred.
fn programs_from(
    view: &EtcdView<'_>,
    near: Option<&str>,
    joiners: &[&EtcdNode<'_>],
) -> Option<String> {
    let joins = |host: &str| joiners.iter().any(|node| node.host == Some(host));
    let complete = |etcd: &EtcdHost| etcd.tools.etcd.is_some() && etcd.tools.etcdctl.is_some();
    let sources = sources(view, near).into_iter().filter(|(_, etcd)| complete(etcd));
    let mut sources: Vec<(&str, &EtcdHost)> = sources.collect();
    sources.sort_by_key(|(host, _)| joins(host));
    sources.first().map(|(host, _)| (*host).to_owned())
}

fn image_of(view: &EtcdView<'_>, host: Option<&str>) -> Option<String> {
    view.status.hosts.get(host?)?.etcd.as_ref()?.tools.image.clone()
}

/// Checks that joining hosts can get certificates and binaries. A new member that can't start endangers quorum.
fn ready(
    view: &EtcdView<'_>,
    joiners: &[&EtcdNode<'_>],
    draft: &DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    // A host that has lost only its etcd data still has its own certificate and the CA certificate.
    let has_own =
        |node: &&EtcdNode<'_>| node.etcd().is_some_and(|etcd| etcd.certificates.len() > 1);
    let is_external = draft.with_planes.is_empty();
    let is_plain = |it: &JoiningMember| {
        [&it.peer_url, &it.client_url].iter().all(|url| url.starts_with("http://"))
    };
    let has_no_tls = !draft.etcd.joining.is_empty() && draft.etcd.joining.iter().all(is_plain);
    let needs_no_key =
        view.wanted.signs_elsewhere || (is_external && (has_no_tls || joiners.iter().all(has_own)));
    if draft.etcd.ca_host.is_none() && !needs_no_key {
        let (key, option) = if is_external {
            ("ca-key.pem", "-e etcd_signing_dir=DIRECTORY")
        } else {
            ("etcd/ca.key", "-e kube_signing_dir=DIRECTORY")
        };
        let elsewhere = Remedy::from(
            "or write certificate requests, and sign them on the machine with the CA key",
        );
        let reason = format!(
            "{} needs certificates, but no reachable host has the etcd CA's key `{key}`",
            names(joiners)
        );
        return Err(RefusalBuilder::new("I-19", reason)
            .remedy("restore the CA key on an etcd host, from a backup or from a powered-off host")
            .ways([elsewhere.by(option)])
            .remedy("a new CA is never created while members trust the old one"));
    }
    let bare: Vec<&EtcdNode<'_>> = joiners
        .iter()
        .copied()
        .filter(|node| node.etcd().is_none_or(|etcd| etcd.tools.etcd.is_none()))
        .collect();
    if bare.is_empty() || draft.etcd.programs_from.is_some() {
        return Ok(());
    }
    Err(RefusalBuilder::new(
        "I-20",
        format!("{} has no etcd binary, and no other host has a binary to copy", names(&bare)),
    )
    .remedy(
        "install etcd and etcdctl of the cluster's version on the joining hosts, then run again",
    ))
}

/// Refuses to copy binaries to a host with a different CPU architecture. The operator must install etcd there.
fn same_architecture(
    view: &EtcdView<'_>,
    joiners: &[&EtcdNode<'_>],
    draft: &DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    let architecture = |etcd: &EtcdHost| {
        etcd.layout.as_ref().map(|layout| layout.architecture.clone()).filter(|it| !it.is_empty())
    };
    let Some(source) = &draft.etcd.programs_from else { return Ok(()) };
    let etcd = view.status.hosts.get(source).and_then(|host| host.etcd.as_ref());
    let Some(theirs) = etcd.and_then(architecture) else { return Ok(()) };
    for node in joiners {
        let bare = node.etcd().filter(|it| it.tools.etcd.is_none() || it.tools.etcdctl.is_none());
        if let Some(own) = bare.and_then(architecture).filter(|own| *own != theirs) {
            let host = node.label();
            let reason = format!("{host} ({own}) cannot run the binaries of {source} ({theirs})");
            let remedy = format!(
                "install etcd and etcdctl of the cluster's version on {host}, then run again"
            );
            return Err(RefusalBuilder::new("I-20", reason).remedy(remedy));
        }
    }
    Ok(())
}

/// Refuses if the hosts' clocks differ too much, because a new certificate might not be valid yet.
pub(super) fn clocks<'h>(
    view: &EtcdView<'_>,
    hosts: impl Iterator<Item = &'h str>,
) -> Result<(), RefusalBuilder> {
    let mut offsets: Vec<(i64, &str)> = Vec::new();
    for host in hosts {
        let offset = view.status.hosts.get(host).and_then(|host: &HostStatus| host.clock_offset_ms);
        if let Some(offset) = offset.filter(|_| offsets.iter().all(|(_, known)| *known != host)) {
            offsets.push((offset, host));
        }
    }
    let (Some(first), Some(last)) = (offsets.iter().min(), offsets.iter().max()) else {
        return Ok(());
    };
    if last.0 - first.0 <= MAX_SKEW_MS {
        return Ok(());
    }
    let reason = format!(
        "the clocks of {} and {} differ by {} ms, so no certificates can be issued",
        first.1,
        last.1,
        last.0 - first.0
    );
    Err(RefusalBuilder::new("I-28", reason)
        .seen(offsets.iter().map(|(offset, host)| format!("{host}: {offset} ms from local time")))
        .remedy("synchronize the clocks (chrony or systemd-timesyncd), then run again"))
}

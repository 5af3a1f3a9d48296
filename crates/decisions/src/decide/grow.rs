//! Plans to add etcd members until the cluster matches the inventory.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::{at_once, in_place, names as identities, signers};
use crate::decision::kube::JoiningNode;
use crate::decision::{EtcdDecision, EtcdOperator, JoiningMember};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::distribution::Topic;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{DataContent, EtcdHost, HostStatus, Reach, Unit};
use rrecover_state::url::host_of;
use rrecover_state::version::Version;
use rrecover_state::wanted::WantedHost;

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

/// Returns whether the node is a learner whose interrupted join can be continued. A pod's learner is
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
        if view.is_stacked(node) && own.is_none() {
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
    draft.etcd.converge = configured(view, &draft.etcd.promised);
    draft.etcd.forget_certificates_of = gone(view, &draft.etcd.promised);
    choose_signer(view, base, draft);
    choose_peer(view, &joiners, &mut draft.etcd);
    // Hosts that run etcd in a container already have their certificates.
    if joiners.iter().all(|node| node.is_run(Deployment::Container)) {
        return Ok(());
    }
    ready(view, &joiners, draft)?;
    same_architecture(view, &joiners, draft)?;
    let joining = draft.etcd.joining.iter().map(|member| &member.host);
    let issuers = draft.etcd.ca_host.iter().chain(&draft.etcd.coordinator);
    clocks(view, joining.chain(issuers).map(String::as_str), &draft.etcd.ca_key)
}

/// Chooses the host from which the new members get etcd, and those of them that need its kubelet too.
fn choose_peer(view: &EtcdView<'_>, joiners: &[&EtcdNode<'_>], etcd: &mut EtcdDecision) {
    etcd.programs_from = programs_from(view, etcd.coordinator.as_deref(), joiners);
    etcd.image = image_of(view, etcd.programs_from.as_deref());
    let is_bare = |member: &&JoiningMember| {
        let node = joiners.iter().find(|node| node.host == Some(&member.host));
        node.is_some_and(|node| view.has_pod(node) && !has_member(node))
    };
    let bare = etcd.joining.iter().filter(is_bare);
    etcd.standalone = bare.map(|it| standalone(it, etcd.programs_from.clone())).collect();
}

/// Chooses where the new members' certificates are signed, and which of them get the CA's key.
fn choose_signer(view: &EtcdView<'_>, base: &Base, draft: &mut DecisionBuilder) {
    let etcd = &mut draft.etcd;
    let near = etcd.coordinator.as_deref();
    etcd.ca_host = ca_host(view, near);
    let keys = signers::etcd_keys(view, etcd.ca_host.as_deref().or(near));
    let is_needed = !etcd.joining.is_empty() || !draft.with_planes.is_empty();
    etcd.ca_key = keys.first().filter(|_| is_needed && etcd.ca_host.is_none()).cloned();
    let [new, peers] = [&etcd.joining, &base.kept]
        .map(|members| members.iter().map(|it| it.host.as_str()).collect::<Vec<_>>());
    etcd.ca_key_copies = signers::for_members(view, &keys, (&new, &peers));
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
        if let Some(how) = left_to_installer(view, node)
            .filter(|_| !keeps_container(view, node, draft))
            .or_else(|| without_peer(view, node))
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

/// Returns why a host cannot be set up like an existing member, because their roles differ. A pod's host gets the kubelet
/// of its peer, which must be a node's only if both are control planes.
fn without_peer(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Option<String> {
    let (host, roles) = (node.host?, view.roles);
    let has_pods = view.nodes.iter().any(|peer| view.has_pod(peer));
    let is_alike = |peer: &str| peer != host && roles.has_pod(peer) && is_standalone(view, peer);
    if !has_pods || has_member(node) || roles.is_stacked(host) {
        None
    } else if !roles.members().any(is_alike) {
        Some("the other members run on nodes; to add one like them, put the host into `kube_control_plane`".to_owned())
    } else {
        (!is_standalone(view, host))
            .then(|| "the other members run on hosts that are not nodes".to_owned())
    }
}

/// Whether the host has etcd's unit or manifest.
fn has_member(node: &EtcdNode<'_>) -> bool {
    node.etcd().is_some_and(|etcd| etcd.unit != Unit::Absent)
}

/// Describes the kubelet that a member's host gets `from` a peer. Its node name is never registered.
fn standalone(member: &JoiningMember, from: Option<String>) -> JoiningNode {
    let address =
        Some(host_of(&member.peer_url)).filter(|it| it.parse::<std::net::IpAddr>().is_ok());
    JoiningNode {
        host: member.host.clone(),
        node: member
            .host
            .to_lowercase()
            .replace(|it: char| !it.is_ascii_alphanumeric() && it != '.', "-"),
        address: address.map(str::to_owned),
        from,
        ..JoiningNode::default()
    }
}

fn is_standalone(view: &EtcdView<'_>, host: &str) -> bool {
    !view.roles.is_node(host) && !view.roles.is_control_plane(host)
}

fn unfit(node: &EtcdNode<'_>, base: &Base) -> Option<String> {
    let data = &node.etcd()?.data;
    let present = matches!(data.content, DataContent::Present { .. });
    if data.read_only {
        return Some(format!("`{}` is mounted read-only", data.path));
    }
    match data.free_bytes {
        _ if present && is_adopted(node) => None,
        None => Some(format!("the free space of `{}` is unknown, because `df` fails", data.path)),
        Some(free) => (free < base.db_bytes).then(|| {
            format!("`{}` has {free} bytes free, the database needs {}", data.path, base.db_bytes)
        }),
    }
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

/// Returns the reachable hosts of `members` whose configuration lists all members. That of a pod is not kept current.
pub(super) fn configured(view: &EtcdView<'_>, members: &[JoiningMember]) -> Vec<String> {
    let answers = |host: &str| {
        view.status.hosts.get(host).is_some_and(|status| status.reach == Reach::Reached)
    };
    let hosts = members.iter().map(|member| member.host.clone());
    hosts.filter(|host| answers(host) && !view.roles.has_pod(host)).collect()
}

/// Returns the permanently lost hosts, whose certificates are to be deleted.
fn gone(view: &EtcdView<'_>, promised: &[JoiningMember]) -> Vec<String> {
    let wanted = view.wanted.hosts.iter();
    wanted
        .filter(|wanted| wanted.declared_broken && !wanted.in_etcd)
        .filter(|wanted| !view.roles.has_pod(&wanted.host))
        .filter(|wanted| promised.iter().all(|member| member.host != wanted.host))
        .map(|wanted| wanted.host.clone())
        .collect()
}

/// Returns the probed etcd hosts, with the coordinator `near` first and hosts marked broken last.
fn sources<'a>(view: &EtcdView<'a>, near: Option<&str>) -> Vec<(&'a str, &'a EtcdHost)> {
    let declared = |host: &str| {
        view.wanted.hosts.iter().any(|wanted| wanted.host == host && wanted.declared_broken)
    };
    let status: &'a rrecover_state::status::ClusterStatus = view.status;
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
    let needs_kubelet = joiners.iter().any(|node| view.has_pod(node) && !view.is_stacked(node));
    let sources = sources(view, near).into_iter().filter(|(_, etcd)| complete(etcd));
    let mut sources: Vec<(&str, &EtcdHost)> = sources.collect();
    sources.sort_by_key(|(host, _)| (needs_kubelet && !is_standalone(view, host), joins(host)));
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
    if draft.etcd.ca_host.is_none() && draft.etcd.ca_key.is_none() && !needs_no_key {
        let key =
            if joiners.iter().any(|it| view.has_pod(it)) { "etcd/ca.key" } else { "ca-key.pem" };
        let option = if is_external {
            "-e etcd_signing_dir=DIRECTORY"
        } else {
            "-e kube_signing_dir=DIRECTORY"
        };
        let elsewhere = Remedy::from(
            "or write certificate requests, and sign them on the machine with the CA key",
        );
        let reason = format!(
            "{} needs certificates, but no reachable host has the etcd CA's key `{key}`",
            names(joiners)
        );
        return Err(RefusalBuilder::new("I-19", reason)
            .remedy(signers::from_backup(view))
            .remedy("or restore the CA key on an etcd host, from a powered-off host")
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

/// Refuses if the clocks of `hosts` and of those with `keys` differ too much, because a new certificate might not be
/// valid yet. A key in a backup signs on this machine.
pub(super) fn clocks<'h>(
    view: &EtcdView<'_>,
    hosts: impl Iterator<Item = &'h str>,
    keys: impl IntoIterator<Item = &'h CaKey>,
) -> Result<(), RefusalBuilder> {
    let (saved, live): (Vec<&CaKey>, Vec<&CaKey>) =
        keys.into_iter().partition(|key| key.archive.is_some());
    let mut offsets = Vec::from_iter(saved.first().map(|_| (0, "this machine")));
    for host in hosts.chain(live.into_iter().map(|key| key.host.as_str())) {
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

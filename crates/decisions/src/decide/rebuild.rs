//! Plans to rebuild a host from a backup after all control planes are lost, and any load balancer that is lost.
//!
//! A normal recovery follows: etcd is restored on that host from the backup's snapshot, and the other new hosts join.

use super::draft::{DecisionBuilder, Outcome, RefusalBuilder};
use super::refusal_rules::{self, Stage};
use super::restore_consent::highest;
use super::{refuse, survivor, unfinished};
use crate::decision::{Action, Rebuilt};
use indexmap::{IndexMap, IndexSet};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::quorum_options::survivors;
use rrecover_state::goal::Goal;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{EtcdHost, HostStatus, Reach, Unit};
use rrecover_state::url;
use rrecover_state::wanted::{OpenedBackup, OpenedHost, WantedHost, WantedNode};
use rrecover_state::words::{are, listed};

/// Returns why the snapshot is skipped: it was already restored, or the hosts' data is at least as new. A snapshot that
/// the operator named is restored even if the hosts have newer data.
pub(super) fn superseded(view: &EtcdView<'_>) -> Option<String> {
    let bootstraps = view.wanted.goal == Goal::Bootstrap;
    let snapshot =
        view.wanted.snapshot.as_ref().filter(|_| bootstraps && !unfinished::is_in_place(view))?;
    let restored = |node: &&EtcdNode<'_>| {
        node.etcd().is_some_and(|etcd| etcd.has_data() && etcd.restored_from(snapshot))
    };
    if let Some(node) = view.nodes.iter().find(restored) {
        let (path, host) = (&snapshot.path, node.label());
        return Some(format!("`{path}` was already restored on {host}, and isn't restored again"));
    }
    let revision = highest(view).filter(|revision| *revision >= snapshot.revision)?;
    (is_of_backup(view, snapshot) && !is_another_cluster(view)).then(|| {
        format!(
            "the etcd data on the hosts, at revision {revision}, is kept: the backup's snapshot, at revision {}, \
             isn't newer",
            snapshot.revision
        )
    })
}

/// Returns whether the hosts' data is older than the snapshot or of unknown age, and so will be replaced. etcd is not
/// started on such data, because running Kubernetes components would revert to that old state.
pub(super) fn gives_way(view: &EtcdView<'_>) -> bool {
    let newer = |snapshot: &SnapshotFile| highest(view) >= Some(snapshot.revision);
    view.wanted.goal == Goal::Bootstrap && view.snapshot.is_some_and(|one| !newer(one))
}

/// Returns whether the snapshot comes from the backup, rather than from `-e etcd_snapshot`.
fn is_of_backup(view: &EtcdView<'_>, snapshot: &SnapshotFile) -> bool {
    let backup = view.wanted.backup.as_ref();
    backup.and_then(|backup| backup.snapshot.as_ref()) == Some(&snapshot.path)
}

/// Returns whether the API servers belong to a different cluster than the backup.
fn is_another_cluster(view: &EtcdView<'_>) -> bool {
    let saved = view.wanted.backup.as_ref().and_then(|backup| backup.cluster_uid.clone());
    let lives = KubeView::new(view.wanted, view.status).cluster_uid();
    saved.is_some() && lives.is_some() && saved != lives
}

/// Refuses to restore over a cluster with quorum: the running cluster may differ from the one in the backup.
fn lives(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let Some(snapshot) = view.snapshot.filter(|_| view.quorum.present) else { return Ok(()) };
    if !is_of_backup(view, snapshot) {
        return Err(refuse::rollback(view));
    }
    let reason = if is_another_cluster(view) {
        "the cluster on these hosts is not the cluster in the backup"
    } else {
        "etcd runs on these hosts, but has less data than the backup: this may be a new, empty cluster"
    };
    let revision = highest(view).unwrap_or_default();
    let members: Vec<&EtcdNode<'_>> = view.members().collect();
    Err(RefusalBuilder::new("P12", reason)
        .seen([format!(
            "etcd is at revision {revision}, `{}` at revision {}",
            snapshot.path, snapshot.revision
        )])
        .remedy(format!(
            "to restore the backup, stop and disable etcd on {}, move its data away, then try again",
            names(&members)
        ))
        .remedy("to keep the running cluster: `rrecover play recover-control-plane`"))
}

/// Refuses if the revision of a host's data can't be read: the data may be newer than the backup's snapshot.
fn compared(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let Some(snapshot) = view.snapshot.filter(|one| is_of_backup(view, one)) else {
        return Ok(());
    };
    let mut unread = survivors(view);
    unread.retain(|node| node.revision().is_none() && node.etcd().is_some_and(EtcdHost::has_data));
    if unread.is_empty() {
        return Ok(());
    }
    let (list, path) = (names(&unread), &snapshot.path);
    let reason = format!("the etcd data on {list} may be newer than the backup's snapshot");
    Err(RefusalBuilder::new("P12", reason)
        .seen([format!(
            "`{path}` is at revision {}; the revision of the data can't be read",
            snapshot.revision
        )])
        .remedy(format!(
            "to restore the backup: `-e etcd_snapshot={path}`; the hosts' data is moved aside"
        ))
        .remedy(format!("to keep the data on {list}: `rrecover play recover-control-plane`")))
}

/// Plans which hosts are rebuilt from the backup; `None` if the recovery needs no rebuild.
pub(super) fn decide(view: &EtcdView<'_>) -> Result<Option<DecisionBuilder>, RefusalBuilder> {
    let Some(backup) = &view.wanted.backup else { return Ok(None) };
    lives(view)?;
    let which = if view.strategy().installs_nodes { new_hosts } else { first_hosts };
    let hosts = which(view, backup)?;
    let balancers = lost_balancers(view, backup);
    if hosts.is_empty() && balancers.is_empty() {
        return compared(view).map(|()| None);
    }
    refusal_rules::before(Stage::Rebuild, view)?;
    let has_server = |host: &&str| {
        let etcd = view.status.hosts.get(*host).and_then(|seen| seen.etcd.as_ref());
        etcd.is_some_and(|etcd| etcd.unit != Unit::Absent)
    };
    if view.embedded() && backup.programs.is_empty() && !hosts.iter().all(has_server) {
        return Err(RefusalBuilder::new(
            "P12",
            "the backup has no binaries, and the new hosts have no server with embedded etcd",
        )
        .remedy("fetch a backup that was taken with the tag `programs`")
        .remedy(
            "or install one server with the old token from the backup, then run `rrecover play \
             restore-cluster-state -e etcd_snapshot=FILE -e rr_other_cluster=NAME`",
        ));
    }
    if backup.programs.is_empty() && !view.embedded() {
        has_binaries(view, &hosts)?;
    }
    let has_data = |node: &EtcdNode<'_>| node.etcd().is_some_and(EtcdHost::has_data);
    if view.snapshot.is_none() && !view.quorum.present && !view.nodes.iter().any(has_data) {
        return Err(RefusalBuilder::new(
            "P12",
            "the backup has no etcd snapshot, and no host has etcd data",
        )
        .remedy(
            "fetch a backup that has a snapshot, or specify a snapshot: `-e etcd_snapshot=FILE`",
        ));
    }
    let mut draft = planned(view, backup, hosts)?;
    let describe = |it: &Rebuilt| {
        format!(
            "rebuild the load balancer {} from backup {} of {}",
            it.host,
            backup.id,
            taken_at(backup)
        )
    };
    draft.confirm.extend(balancers.iter().map(describe));
    draft.rebuild.extend(balancers);
    Ok(Some(draft))
}

/// Plans to rebuild each host of the group `lb` that has no other role, is in the backup, and has no configuration
/// that lists API servers. A load balancer that is only stopped may have changed since the backup.
fn lost_balancers(view: &EtcdView<'_>, backup: &OpenedBackup) -> Vec<Rebuilt> {
    let rebuilt = |host: &String| {
        let (found, old) = (kube(view, host)?, saved(view, backup, host)?);
        let is_configured =
            found.proxy_upstreams.is_some() || found.facts.endpoint.has_other_balancer;
        let is_lost = found.rebuilding || (found.is_fresh() && !is_configured);
        let has_other_role = old.node.is_some()
            || old.address.is_some()
            || view.roles.is_node(host)
            || view.roles.is_member(host);
        let is_due = may_change(view, host) && !view.wanted.progress.rebuilt.contains(host);
        (is_lost && is_due && !has_other_role).then_some(Rebuilt {
            host: host.clone(),
            files: old.files.clone(),
            programs: vec![backup.balancer.clone()?],
            balancer: true,
            ..Rebuilt::default()
        })
    };
    view.wanted.balancers.iter().filter_map(rebuilt).collect()
}

/// Plans to rebuild the only server of a cluster without etcd.
pub(super) fn server(
    view: &EtcdView<'_>,
    backup: &OpenedBackup,
    host: &str,
    is_installed: bool,
) -> Outcome {
    if backup.programs.is_empty() && !is_installed {
        return Err(RefusalBuilder::new("P12", format!("the backup has no binaries, and {host} has no server"))
            .remedy("fetch a backup that was taken with the tag `programs`, or install the server without starting it"));
    }
    planned(view, backup, vec![first_saved(view, backup, [host].into_iter())?])
}

/// Returns the local time at which a backup was taken.
pub(super) fn taken_at(backup: &OpenedBackup) -> String {
    let at = backup.taken_at.parse::<jiff::Timestamp>();
    at.map_or(backup.taken_at.clone(), |at| rrecover_base::units::local_time(at.as_second()))
}

fn planned(view: &EtcdView<'_>, backup: &OpenedBackup, hosts: Vec<&str>) -> Outcome {
    if let Some(host) =
        hosts.iter().find(|host| view.wanted.progress.rebuilt.iter().any(|one| one == *host))
    {
        return Err(in_vain(view, backup, host));
    }
    let mut draft = DecisionBuilder::new(Action::Rebuild);
    let taken_at = taken_at(backup);
    for host in hosts {
        draft.confirm.push(format!(
            "rebuild {host} from backup {} of {taken_at}; old hosts of this cluster that are only powered off must \
             never come back",
            backup.id
        ));
        draft.rebuild.extend(saved(view, backup, host).map(|old| rebuilt(view, backup, host, old)));
    }
    Ok(draft)
}

/// Refuses if neither the backup nor the hosts have the binaries. Containers include their own.
fn has_binaries(view: &EtcdView<'_>, hosts: &[&str]) -> Result<(), RefusalBuilder> {
    let lacks = |host: &&str| {
        let etcd = view.status.hosts.get(*host)?.etcd.as_ref();
        let what = if view.roles.has_pod(host) {
            kube(view, host).filter(|kube| !kube.tools.contains_key("kubelet"))?;
            "there is no `kubelet` binary".to_owned()
        } else {
            let is_native =
                |etcd: &&EtcdHost| etcd.deployment.is_none_or(|how| how == Deployment::Host);
            survivor::tool(etcd.filter(is_native).filter(|_| !view.operated())?).err()?
        };
        Some(format!("{host}: {what}"))
    };
    let missing: Vec<String> = hosts.iter().filter_map(lacks).collect();
    if missing.is_empty() {
        return Ok(());
    }
    Err(RefusalBuilder::new("P12", "the backup has no binaries, and the new hosts lack them too")
        .seen(missing)
        .remedy("fetch a backup that was taken with the tag `programs`, then run again with that backup")
        .remedy("or install etcd with its tools on the new hosts, and the kubelet on nodes"))
}

/// Builds the refusal for a host that still lacks files after it was rebuilt from the backup.
fn in_vain(view: &EtcdView<'_>, backup: &OpenedBackup, host: &str) -> RefusalBuilder {
    let etcd = view.status.hosts.get(host).and_then(|seen| seen.etcd.as_ref());
    let programs = if backup.programs.is_empty() { "; the backup has no binaries" } else { "" };
    let reason = format!(
        "{host} was rebuilt from the backup, but still can't replace the old host{programs}"
    );
    RefusalBuilder::new("P12", reason)
        .seen(etcd.and_then(|etcd| survivor::tool(etcd).err()))
        .remedy("fetch a backup that was taken with the tag `programs`, then run again with that backup")
        .remedy(format!(
            "or install etcd with its tools on {host} (and the kubelet, if it is a node), then run the \
             same command again"
        ))
}

/// Picks the hosts to rebuild: one control plane if all are lost, and one etcd host if all are lost. Others join later.
fn first_hosts<'a>(
    view: &EtcdView<'a>,
    backup: &OpenedBackup,
) -> Result<Vec<&'a str>, RefusalBuilder> {
    let mut hosts: Vec<&str> = Vec::new();
    if no_control_plane(view)? {
        let planes = view.wanted.nodes.iter().filter(|node| node.control_plane);
        let (members, others): (Vec<&WantedNode>, Vec<&WantedNode>) =
            planes.partition(|node| wants_etcd(view, &node.host));
        let hosts_of = members.iter().chain(&others).map(|node| node.host.as_str());
        hosts.push(first_saved(view, backup, hosts_of)?);
    }
    if no_etcd(view)? && !hosts.iter().any(|host| wants_etcd(view, host)) {
        let members = view.wanted.hosts.iter().filter(|host| host.in_etcd);
        hosts.push(first_saved(view, backup, members.map(|host| host.host.as_str()))?);
    }
    Ok(hosts)
}

/// Picks every new host to rebuild on OpenShift 3, where only openshift-ansible can join masters and nodes. A host
/// counts as new if it has neither certificates nor etcd data.
fn new_hosts<'a>(
    view: &EtcdView<'a>,
    backup: &OpenedBackup,
) -> Result<Vec<&'a str>, RefusalBuilder> {
    let members = view.wanted.hosts.iter().filter(|host| host.in_etcd).map(|host| &host.host);
    let nodes = view.wanted.others.iter().map(|node| &node.host);
    let hosts: IndexSet<&str> = members.chain(nodes).map(String::as_str).collect();
    let is_new = |host: &&str| {
        let etcd = view.status.hosts.get(*host).and_then(|seen| seen.etcd.as_ref());
        let empty =
            |kube: &KubeHost| kube.certificates.is_empty() && !etcd.is_some_and(EtcdHost::has_data);
        kube(view, host).is_some_and(|kube| kube.rebuilding || empty(kube))
    };
    let mut new: Vec<&str> = hosts.into_iter().filter(is_new).collect();
    if !new.is_empty() {
        if !view.quorum.present {
            members_seen(view)?;
        }
        first_saved(view, backup, new.iter().copied())?;
        new.retain(|host| may_change(view, host) && saved(view, backup, host).is_some());
    }
    Ok(new)
}

/// Returns whether no host of `kube_control_plane` has a control plane installed. Half-rebuilt hosts do not count.
fn no_control_plane(view: &EtcdView<'_>) -> Result<bool, RefusalBuilder> {
    let mut planes = view.wanted.nodes.iter().filter(|node| node.control_plane).peekable();
    if planes.peek().is_none() {
        return Ok(false);
    }
    let mut unseen = Vec::new();
    for node in planes {
        match kube(view, &node.host) {
            Some(kube) if kube.is_fresh() || kube.rebuilding => {}
            Some(_) => return Ok(false),
            None if node.declared_broken || view.wanted.consent.fenced.contains(&node.host) => {}
            None => unseen.push(node.host.as_str()),
        }
    }
    gone(&unseen).map(|()| true)
}

/// Refuses if any host is unreachable: it may still be intact, so it is not assumed lost.
fn gone(unseen: &[&str]) -> Result<(), RefusalBuilder> {
    if unseen.is_empty() {
        return Ok(());
    }
    let unseen: Vec<String> = unseen.iter().map(ToString::to_string).collect();
    let (list, are) = (listed(&unseen, "and"), are(unseen.len(), "is", "are"));
    Err(RefusalBuilder::new(
        "I-02",
        format!("{list} {are} unreachable, but may still have the cluster's data"),
    )
    .remedy(format!("bring {list} back online, or restore SSH access, then try again"))
    .remedy(format!("only if {list} {are} permanently gone, take {list} out of the inventory")))
}

/// Returns whether etcd is entirely lost: no etcd host has a responding member, data, or the restore tools.
fn no_etcd(view: &EtcdView<'_>) -> Result<bool, RefusalBuilder> {
    // A half-rebuilt host may have the binaries, but no certificates yet.
    let rebuilding = |node: &EtcdNode<'_>| {
        node.host.and_then(|host| kube(view, host)).is_some_and(|kube| kube.rebuilding)
    };
    // Servers with embedded etcd can restore without etcd's tools.
    let restores = |etcd: &EtcdHost| {
        survivor::tool(etcd).is_ok() || (view.embedded() && etcd.unit != Unit::Absent)
    };
    let lives = |node: &EtcdNode<'_>| {
        node.view.is_some()
            || node
                .etcd()
                .is_some_and(|etcd| etcd.has_data() || (restores(etcd) && !rebuilding(node)))
    };
    // A stacked member comes back with its control plane.
    if view.nodes.iter().any(|node| view.is_stacked(node) || lives(node)) {
        return Ok(false);
    }
    members_seen(view).map(|()| true)
}

/// Checks that every host of the group `etcd` was probed, marked broken, or listed in `rr_fence_confirmed`.
fn members_seen(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let given_up = |host: &WantedHost| {
        !host.in_etcd || host.declared_broken || view.wanted.consent.fenced.contains(&host.host)
    };
    let seen = |host: &str| view.status.hosts.get(host).is_some_and(|seen| seen.etcd.is_some());
    let hosts = view.wanted.hosts.iter().filter(|host| !given_up(host) && !seen(&host.host));
    gone(&hosts.map(|host| host.host.as_str()).collect::<Vec<_>>())
}

fn kube<'a>(view: &EtcdView<'a>, host: &str) -> Option<&'a KubeHost> {
    view.status.hosts.get(host).and_then(HostStatus::kube)
}

fn wants_etcd(view: &EtcdView<'_>, host: &str) -> bool {
    view.wanted.hosts.iter().any(|one| one.in_etcd && one.host == host)
}

/// Returns whether the host is reachable and within `--limit`.
pub(super) fn may_change(view: &EtcdView<'_>, host: &str) -> bool {
    let limit = view.wanted.limit.as_ref();
    let seen = view.status.hosts.get(host);
    let reached = seen.is_some_and(|seen| seen.reach == Reach::Reached);
    reached && limit.is_none_or(|limit| limit.iter().any(|one| one == host))
}

/// Returns the first host that can be reached and changed, and whose files are in the backup.
fn first_saved<'a>(
    view: &EtcdView<'_>,
    backup: &OpenedBackup,
    hosts: impl Iterator<Item = &'a str>,
) -> Result<&'a str, RefusalBuilder> {
    let hosts: Vec<&str> = hosts.filter(|host| may_change(view, host)).collect();
    let known = hosts.iter().find(|host| saved(view, backup, host).is_some());
    known.copied().ok_or_else(|| {
        let has: Vec<&str> = backup.hosts.iter().map(|host| host.host.as_str()).collect();
        let has = has.join(", ");
        let reason =
            format!("the backup has files of {has}, and no new host has one of these names");
        RefusalBuilder::new("P12", reason)
            .seen([format!("new hosts: {}", hosts.join(", "))])
            .remedy("in the inventory, give a new host the name of an old host")
            .remedy("or give a new host the old node's name with `kube_override_hostname`")
    })
}

/// Finds a host in the backup, by its node name or else by its inventory name.
fn saved<'b>(view: &EtcdView<'_>, backup: &'b OpenedBackup, host: &str) -> Option<&'b OpenedHost> {
    let node = view.wanted.nodes.iter().find(|node| node.host == host).map(|node| &node.node);
    let same_node = |old: &&OpenedHost| node.is_some() && old.node.as_ref() == node;
    let mut hosts = backup.hosts.iter();
    hosts.clone().find(same_node).or_else(|| hosts.find(|old| old.host == host))
}

fn rebuilt(view: &EtcdView<'_>, backup: &OpenedBackup, host: &str, old: &OpenedHost) -> Rebuilt {
    let mut nodes = view.wanted.nodes.iter();
    let node = nodes.find(|node| node.host == host && (node.control_plane || node.worker));
    let moved = old.address.clone().zip(address(view, host));
    let events = view.wanted.events.iter().find(|member| member.host == host);
    let kubelet = node.is_some() || view.roles.has_pod(host);
    // The archives of a standalone kubelet may have drop-ins that would keep a node from registering.
    let standalone = backup.hosts.iter().filter(|it| it.has_etcd_pod && !it.control_plane);
    let foreign = standalone.filter(|_| node.is_some() && !view.roles.has_pod(host));
    let foreign: Vec<&str> = foreign.filter_map(|it| it.files.strip_suffix("files.tar")).collect();
    let own = |archives: &[String]| {
        let is_own = |path: &&String| !foreign.iter().any(|stem| path.starts_with(stem));
        archives.iter().filter(is_own).cloned().collect()
    };
    Rebuilt {
        host: host.to_owned(),
        files: old.files.clone(),
        programs: own(&backup.programs),
        images: if kubelet { own(&backup.images) } else { Vec::new() },
        node: node.is_some(),
        kubelet,
        balancer: false,
        etcd_image: old.etcd_image.clone().filter(|_| kubelet && node.is_none()),
        events: events.cloned(),
        ca_keys: rrecover_state::ca_keys::one_of_each(backup.ca_keys.clone()),
        addresses: moved.filter(|(old, new)| old != new).into_iter().collect::<IndexMap<_, _>>(),
    }
}

fn address(view: &EtcdView<'_>, host: &str) -> Option<String> {
    let node = view.wanted.nodes.iter().chain(&view.wanted.others).find(|node| node.host == host);
    let member = view.wanted.hosts.iter().find(|member| member.host == host);
    node.and_then(|node| node.address.clone()).or_else(|| url::host(&member?.client_url))
}

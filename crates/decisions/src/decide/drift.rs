//! Finds problems that a recovery would not fix, in a cluster that has quorum.

use super::grow::left_to_installer;
use super::survivor::{missing_tools, tool};
use super::{endpoints, remedy};
use rrecover_diagnosis::chain::{log_command, original_data};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names, option};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::distribution::{Manager, Topic};
use rrecover_state::status::{Member, StoredMember};
use rrecover_state::wanted::INITIAL_CLUSTER;
use rrecover_state::words::{PLAY, are, listed};

/// Returns a remedy for each problem found, the most serious first. `outside` are the etcd hosts that cannot join.
pub(super) fn of(view: &EtcdView<'_>, outside: &[&EtcdNode<'_>]) -> Vec<Remedy> {
    let nodes = |test: &dyn Fn(&EtcdNode<'_>) -> bool| -> Vec<&EtcdNode<'_>> {
        view.nodes.iter().filter(|node| test(node)).collect()
    };
    let mut ends = Vec::from_iter(view.is_emptied().then(|| original_data(view)));
    ends.extend(replaced(view, outside));
    ends.extend(missing(view, outside));
    ends.extend(too_few(view));
    ends.extend(crashing(view));
    let marked = nodes(&|node| node.declared() && node.healthy());
    ends.extend((!marked.is_empty()).then(|| remedy::unmark(view, &marked)));
    ends.extend(unlisted(view, &nodes(&|_| true)));
    ends.extend(without_ssh(&nodes(&|node| {
        node.wanted.is_some() && node.healthy() && !node.reached()
    })));
    let off = |node: &EtcdNode<'_>| node.status.is_some_and(|host| view.clock_is_off(host));
    ends.extend(clocks(&nodes(&off)));
    ends.extend(versions(view));
    ends.extend(without_tool(view));
    ends.extend(rewritten(view));
    ends.extend(other_members_stored(view));
    ends.extend(stored_as_removed(view));
    ends.extend(endpoints::advice(view));
    ends
}

/// Reports a k3s, RKE2 or k0s server that keeps crashing, which can happen even though its etcd works.
fn crashing(view: &EtcdView<'_>) -> Option<Remedy> {
    let node = view.nodes.iter().find(|node| view.crash(node).is_some())?;
    let (host, line) = (node.label(), view.crash(node)?);
    let what = format!("the server on {host} exits at every start: {line}");
    Some(Remedy::from(what).by(log_command(view, node)))
}

/// Reports a stale member list in an etcd database (removed members, voters as learners). etcd 3.6 would use that list.
fn other_members_stored(view: &EtcdView<'_>) -> Option<Remedy> {
    let members: Vec<&Member> = view.members().filter_map(|node| node.member.as_ref()).collect();
    let others = |node: &EtcdNode<'_>| -> Vec<String> {
        let stored =
            node.etcd().and_then(|etcd| etcd.stored.members.as_deref()).unwrap_or_default();
        let member = |one: &StoredMember| members.iter().find(|member| member.id == one.id);
        let is_removed = |one: &&StoredMember| member(one).is_none();
        let mut removed: Vec<String> = stored.iter().filter(is_removed).map(stored_name).collect();
        removed.sort();
        let were = are(removed.len(), "was", "were");
        let removed = (!removed.is_empty())
            .then(|| format!("{}, which {were} removed", listed(&removed, "and")));
        let voters = stored
            .iter()
            .filter(|one| one.learner)
            .filter_map(member)
            .filter(|member| !member.learner);
        let voters: Vec<String> = voters.map(|member| member.name.clone()).collect();
        let role = are(voters.len(), "a learner", "learners");
        let learners =
            (!voters.is_empty()).then(|| format!("{} as {role}", listed(&voters, "and")));
        removed.into_iter().chain(learners).collect()
    };
    let (node, others) = view
        .members()
        .filter(|node| node.healthy())
        .map(|node| (node, others(node)))
        .find(|(_, others)| !others.is_empty())?;
    let what = format!(
        "update etcd to 3.5.26 or a later 3.5 before you update it to 3.6: the database on {} has {}, and 3.6 would \
         use that member list; 3.5.26 repairs the list at its first start",
        node.label(),
        others.join(", and ")
    );
    let remedy = Remedy::from(what);
    let update = "rrecover play update-etcd -e etcd_programs=DIRECTORY";
    Some(if view.has_pod(node) { remedy } else { remedy.by(update) })
}

/// Names a member of a database. etcd 3.5 may store a member without its name.
fn stored_name(member: &StoredMember) -> String {
    match member.name.as_str() {
        "" => format!("the member {:x}", member.id),
        name => format!("{name} ({:x})", member.id),
    }
}

/// Reports current members that another member's database marks as removed. The cause is the database repair in etcd
/// 3.5.26 and later, which wrongly marks members as removed if they joined after the last snapshot.
fn stored_as_removed(view: &EtcdView<'_>) -> Option<Remedy> {
    let refused = |node: &EtcdNode<'_>| -> Vec<String> {
        let stored = node.etcd().and_then(|etcd| etcd.stored.members.as_deref());
        let removed = stored.unwrap_or_default().iter().filter(|one| one.removed);
        removed.map(stored_name).collect()
    };
    let nodes = view.members().filter(|node| node.healthy() && node.host.is_some());
    let (node, refused) =
        nodes.map(|node| (node, refused(node))).find(|(_, refused)| !refused.is_empty())?;
    let (host, refused) = (node.label(), listed(&refused, "and"));
    Some(
        format!(
            "before you update etcd to 3.6, replace the member on {host}: its database wrongly lists {refused} among \
             the removed members, which 3.6 would reject; run `rrecover inventory mark-broken {host}`, then \
             `{PLAY} -e trust_declared=true`"
        )
        .into(),
    )
}

/// Reports hosts that lack the tools to restore a snapshot. Kubernetes 1.34.0 and 1.34.1 shipped an etcd 3.6 image
/// without `etcdutl`.
fn without_tool(view: &EtcdView<'_>) -> Option<Remedy> {
    if !view.strategy().needs_restore_tool {
        return None;
    }
    let lacks = |node: &&EtcdNode<'_>| {
        let etcd = node.etcd().filter(|etcd| etcd.tools.etcd.is_some());
        node.member.is_some() && etcd.is_some_and(|etcd| tool(etcd).is_err())
    };
    let nodes: Vec<&EtcdNode<'_>> = view.nodes.iter().filter(lacks).collect();
    let ((tools, them), list) = (missing_tools(nodes.first()?.etcd()?), names(&nodes));
    Some(
        format!("install {tools} on {list}; without {them} no snapshot can be restored there")
            .into(),
    )
}

/// Advises deleting unreachable non-members from the inventory, if etcd already has enough members.
fn replaced(view: &EtcdView<'_>, hosts: &[&EtcdNode<'_>]) -> Option<Remedy> {
    let voters = view.quorum.voters;
    let enough = voters >= 3 && voters % 2 == 1 && view.strategy().manager == Manager::Rrecover;
    if !enough || hosts.is_empty() || hosts.iter().any(|node| node.reached()) {
        return None;
    }
    let (list, them) = (names(hosts), are(hosts.len(), "it", "them"));
    let remove = |node: &&EtcdNode<'_>| format!("`rrecover inventory remove {}`", node.label());
    let commands = listed(&hosts.iter().map(remove).collect::<Vec<_>>(), "and");
    let mut way = format!(
        "etcd has {voters} members without {list}, so take {them} out of the inventory: {commands}"
    );
    if together_they_return(view, hosts) {
        way += "; reinstall those hosts before they come back, as together they would form the old cluster again";
    }
    Some(way.into())
}

/// Reports hosts of the group `etcd` that are not members and could not join.
fn missing(view: &EtcdView<'_>, hosts: &[&EtcdNode<'_>]) -> Option<Remedy> {
    if hosts.is_empty() {
        return None;
    }
    let (list, them) = (names(hosts), are(hosts.len(), "it", "them"));
    let left = |node: &&EtcdNode<'_>| left_to_installer(view, node).filter(|_| node.reached());
    if let Some(how) = left(&hosts[0]).filter(|_| hosts.iter().all(|node| left(node).is_some())) {
        return Some(format!("{list}: {how}; or take {them} out of the inventory").into());
    }
    let group = etcd_group(view, hosts[0]);
    let spare = view.quorum.healthy.saturating_sub(view.quorum.needed);
    let until = match spare {
        0 => "; until then, one more failure loses quorum",
        _ => "",
    };
    let add = add_in_place_of(view, hosts[0]).map_or_default(|add| format!(" (`{add}`)"));
    let way = if together_they_return(view, hosts) {
        format!(
            "bring {list} back online one at a time, each followed by `{PLAY}`: together they would form \
             the old cluster again; or put other hosts into `{group}` in place of them{add}{until}"
        )
    } else {
        format!(
            "bring {list} back online, or put another host into `{group}` in place of {them}{add}, then \
             `{PLAY}`{until}"
        )
    };
    Some(way.into())
}

/// Returns the command that adds a replacement for `old` to the inventory; `None` unless rrecover manages the members.
pub(super) fn add_in_place_of(view: &EtcdView<'_>, old: &EtcdNode<'_>) -> Option<String> {
    let host = &old.wanted.filter(|_| view.strategy().manager == Manager::Rrecover)?.host;
    let node = view.wanted.nodes.iter().find(|node| node.host == *host);
    let groups = [
        // An inventory that gets its first host in this group no longer means stacked etcd.
        ("etcd", !view.is_stacked(old)),
        ("kube_control_plane", view.is_stacked(old) || node.is_some_and(|node| node.control_plane)),
        ("kube_node", node.is_some_and(|node| node.worker)),
    ];
    let groups: Vec<_> = groups.iter().filter(|(_, is_in)| *is_in).map(|(name, _)| *name).collect();
    let groups = groups.join(" -g ");
    Some(format!("rrecover inventory add NEWHOST -g {groups} --set ansible_host=ADDRESS"))
}

/// Returns the inventory group that gives a host a member like `node`.
fn etcd_group(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> &'static str {
    if view.embedded() {
        view.distribution.conventions().etcd_group
    } else if view.is_stacked(node) {
        "kube_control_plane"
    } else {
        "etcd"
    }
}

/// Returns whether hosts that have been unreachable since a restore could form a quorum of the old cluster.
fn together_they_return(view: &EtcdView<'_>, hosts: &[&EtcdNode<'_>]) -> bool {
    let restored =
        |node: &EtcdNode<'_>| node.etcd().is_some_and(|etcd| etcd.marks.restored.is_some());
    // On OpenShift 4, OpenShift's own script performs the restore, so the hosts have no restore record.
    let was_restored = view.operated() || view.members().any(restored);
    hosts.iter().filter(|node| !node.reached()).count() > 1 && was_restored
}

/// Advises adding a third member: two members tolerate no more failures than one.
fn too_few(view: &EtcdView<'_>) -> Option<Remedy> {
    let wanted = view.wanted.hosts.iter().filter(|host| host.in_etcd).count();
    if view.quorum.voters != 2 || wanted > 2 {
        return None;
    }
    if let Some(own) = view.advice(Topic::ThirdMember) {
        return Some(format!("{}: with two members, one failure loses quorum", own.what).into());
    }
    let (group, join) = if view.voters().all(|node| view.is_stacked(node)) || view.operated() {
        ("kube_control_plane", "add-control-plane")
    } else {
        ("etcd", "grow-etcd")
    };
    Some(
        format!(
            "add a third host to `{group}`, then `rrecover play {join}`: with two members, one failure \
             loses quorum"
        )
        .into(),
    )
}

/// Advises adding those of `nodes` to the inventory that are members, and that it lacks.
pub(super) fn unlisted(view: &EtcdView<'_>, nodes: &[&EtcdNode<'_>]) -> Option<Remedy> {
    let is_unlisted = |node: &&EtcdNode<'_>| node.member.is_some() && node.wanted.is_none();
    let members: &[_] = &Vec::from_iter(nodes.iter().copied().filter(is_unlisted));
    let are = are(members.len(), "it is an etcd member", "they are etcd members");
    let (list, group) = (names(members), etcd_group(view, members.first()?));
    Some(format!("add {list} to the group `{group}` in the inventory: {are}").into())
}

/// Reports etcd configuration values that the installer would overwrite the next time it runs.
fn rewritten(view: &EtcdView<'_>) -> Option<Remedy> {
    let next = view.wanted.initial_cluster.as_ref()?;
    let config = |node: &EtcdNode<'_>| node.etcd()?.config.clone();
    let mut now: Vec<[String; 2]> = view
        .members()
        .filter_map(config)
        .map(|config| [config.initial_cluster_state, config.token])
        .collect();
    now.dedup();
    // Members have different values if the installer added some of them later.
    let [now] = &now[..] else { return None };
    let names = INITIAL_CLUSTER.iter().zip(now.iter().zip(next));
    let lines = names.filter(|(_, (now, next))| now != next);
    let lines: Vec<String> = lines.map(|(name, (now, _))| format!("`{name}={now}`")).collect();
    let advice = view.advice(Topic::MissingVariables { lines: &listed(&lines, "and") });
    advice.filter(|_| !lines.is_empty()).map(Remedy::from)
}

fn without_ssh(hosts: &[&EtcdNode<'_>]) -> Option<Remedy> {
    let first = hosts.first()?;
    let heard = "the other members can reach etcd, but its host can't be probed";
    Some(match first.status.and_then(|status| status.remedy.as_ref()) {
        Some(remedy) => format!("{remedy} ({}: {heard})", first.label()).into(),
        None => format!("restore SSH access to {}: {heard}", names(hosts)).into(),
    })
}

fn clocks(hosts: &[&EtcdNode<'_>]) -> Option<Remedy> {
    let what = format!("set the clock of {} (chrony or systemd-timesyncd)", names(hosts));
    (!hosts.is_empty()).then(|| {
        let command = format!("rrecover exec {} -- timedatectl", option(hosts));
        Remedy::from(what).by(command)
    })
}

/// Advises finishing a partial upgrade: etcd members may differ by at most one minor version.
pub(super) fn versions(view: &EtcdView<'_>) -> Option<Remedy> {
    let version = |node: &EtcdNode<'_>| node.view.map(|view| view.version.clone());
    let newest = view.members().filter_map(version).max_by_key(|version| numbers(version))?;
    let older = |node: &&EtcdNode<'_>| version(node).is_some_and(|version| version != newest);
    let older: Vec<&EtcdNode<'_>> = view.members().filter(older).collect();
    let what = format!("update etcd on {} to {newest}, the newest in use", names(&older));
    (!older.is_empty()).then(|| what.into())
}

fn numbers(version: &str) -> Vec<u32> {
    version.split('.').map_while(|part| part.parse().ok()).collect()
}

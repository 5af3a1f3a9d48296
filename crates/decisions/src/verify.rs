//! Verifies the outcome of a decision, using only a new probe of the cluster.

use super::decide::{decide, diagnose, has_stale_config, strangers};
use super::decision::{Action, Decision, JoiningMember, Restore, Verification};
use crate::decision::kube::ApiServer;
use indexmap::IndexSet;
use rrecover_diagnosis::chain::{does_not_work, unrepaired};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::kube_view::{KubeView, NodeVerdict};
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::goal::Goal;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{ClusterStatus, EtcdHost, HostStatus, Member, Reach, Unit};
use rrecover_state::url::{same_url, same_urls};
use rrecover_state::wanted::WantedCluster;

/// Compares a new probe with the outcome that the decision expects. Has no side effects.
///
/// A decision to start members passes if those members answer. The next round checks whether quorum has returned.
pub fn verify(decision: &Decision, after: &ClusterStatus, wanted: &WantedCluster) -> Verification {
    let view = EtcdView::new(wanted, after);
    let mut findings = Vec::new();
    if decision.action == Action::Start || !view.has_etcd() {
        started(decision, &view, &mut findings);
    } else if matches!(wanted.goal, Goal::Renew { .. } | Goal::Approve) {
        certificates(decision, &view, &mut findings);
        peers(&view, true, &mut findings);
    } else if matches!(wanted.goal, Goal::ReplaceAuthority | Goal::RetireAuthority) {
        quorum(&view, &mut findings);
        findings.extend(strangers(&view));
        trusting(decision, &view, &mut findings);
    } else if wanted.goal == Goal::Tidy {
        tidied(decision, &view, &mut findings);
    } else {
        quorum(&view, &mut findings);
        membership(decision, &view, &mut findings);
        same_data(&view, &mut findings);
        peers(&view, false, &mut findings);
        removed(decision, &view, &mut findings);
        retired(decision, &view, &mut findings);
        converged(decision, &view, &mut findings);
        restored(decision, &view, &mut findings);
        nodes_left(decision, &view, &mut findings);
        nodes_joined(decision, &view, &mut findings);
        planes_ready(decision, &view, &mut findings);
    }
    nodes_listed(decision, &view, &mut findings);
    components(decision, &view, &mut findings);
    if decision.action != Action::Start && findings.is_empty() {
        findings.extend(unrepaired(&view));
        findings.extend(does_not_work(wanted, after));
        findings.extend(rrecover_state::served::other_than_sqlite(wanted, after));
    }
    Verification { holds: findings.is_empty(), findings, diagnosis: diagnose(&view) }
}

/// Reports a finding if the run changed nodes but no API server listed them, which leaves them unverified.
fn nodes_listed(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let Some(kube) = &decision.kube else { return };
    let unchanged = kube.joining.is_empty()
        && kube.remove.is_empty()
        && kube.forget.is_empty()
        && kube.tidy.is_empty()
        && kube.renew.hosts.is_empty()
        && kube.authority.nodes.is_empty();
    if !unchanged && !KubeView::new(view.wanted, view.status).lists_nodes() {
        findings.push("the nodes could not be checked: no API server listed them".to_owned());
    }
}

/// Checks that no component has failed since the run started, and that none refers to a removed API server.
fn components(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let Some(kube) = decision.kube.as_ref().filter(|_| decision.action != Action::Start) else {
        return;
    };
    let kube_view = KubeView::new(view.wanted, view.status);
    findings.extend(kube_view.new_outages());
    findings.extend(kube_view.unusable(view));
    if decision.action != Action::Nothing {
        findings.extend(kube_view.unchecked_components());
        findings.extend(kube_view.clients_of(&kube.lost().iter().collect::<Vec<_>>()));
    }
}

/// Checks that no certificate is still due for renewal, and that the restarted API servers and nodes are ready.
fn certificates(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let Some(kube) = &decision.kube else { return };
    match decide(view.wanted, view.status) {
        Ok(now) if now.action == Action::Renew => findings.extend(now.confirm),
        Ok(_) => {}
        Err(refusal) => findings.push(refusal.reason),
    }
    let kube_view = KubeView::new(view.wanted, view.status);
    findings.extend(not_serving(&kube_view, &kube.restart));
    findings.extend(unready(&kube_view, kube.renew.hosts.values()));
}

/// Reports each of `hosts` whose API server is not ready.
fn not_serving(kube_view: &KubeView<'_>, hosts: &[String]) -> Vec<String> {
    let down = hosts.iter().filter(|host| !kube_view.serves(host));
    down.map(|host| format!("the API server of {host} is not ready")).collect()
}

/// Reports each of `nodes` that is not ready. A missing node list is reported by [`nodes_listed`].
fn unready<'a>(kube_view: &KubeView<'_>, nodes: impl Iterator<Item = &'a String>) -> Vec<String> {
    let unready = nodes.filter(|node| kube_view.lists_nodes() && !kube_view.is_ready(node));
    unready.map(|node| format!("node `{node}` is not ready")).collect()
}

/// Checks that the API servers and nodes are ready after a CA change, which shows that they trust the CA.
fn trusting(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let Some(kube) = &decision.kube else { return };
    let kube_view = KubeView::new(view.wanted, view.status);
    findings.extend(not_serving(&kube_view, &kube.control_plane));
    findings.extend(unready(&kube_view, kube.authority.nodes.values().map(|one| &one.node)));
}

/// Checks that the nodes on which orphaned pods were stopped are ready, and that the deleted nodes are gone.
fn tidied(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let Some(kube) = &decision.kube else { return };
    let kube_view = KubeView::new(view.wanted, view.status);
    findings.extend(unready(&kube_view, kube.tidy.values()));
    findings.extend(remaining(&kube_view, kube.forget.iter()));
}

/// Reports each of the deleted `nodes` that the API still lists.
fn remaining<'a>(kube_view: &KubeView<'_>, nodes: impl Iterator<Item = &'a String>) -> Vec<String> {
    let left = nodes.filter(|node| kube_view.node(node).is_some());
    left.map(|node| format!("node `{node}` is still in the cluster")).collect()
}

fn started(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    for host in &decision.etcd.start {
        let own = view.status.hosts.get(host).and_then(|host| host.own());
        if own.is_none() {
            findings.push(format!("etcd on {host} was started, but doesn't answer"));
        }
    }
}

fn quorum(view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let quorum = view.quorum;
    if !quorum.present {
        findings.push(format!(
            "etcd has no quorum: {} of {} voters healthy, {} needed",
            quorum.healthy, quorum.voters, quorum.needed
        ));
    }
    if view.split_brain() {
        findings.push("two etcd clusters have quorum side by side".to_owned());
    }
    findings.extend(view.stale_alarms());
}

/// Checks that etcd has exactly the members that the decision expects, and that all of them are healthy voters.
fn membership(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let promised = &decision.etcd.promised;
    // The list of expected members is empty if the run does not involve etcd.
    if promised.is_empty() {
        return;
    }
    let is = |member: &Member, one: &JoiningMember| {
        member.peer_urls.iter().any(|url| same_url(url, &one.peer_url))
    };
    for one in promised {
        let at = |node: &&EtcdNode<'_>| node.member.as_ref().is_some_and(|member| is(member, one));
        match view.members().find(at) {
            None => findings.push(format!("{} is not a member", one.host)),
            Some(node) if !node.voter() => {
                findings.push(format!("{} is still a learner", one.host));
            }
            Some(node) if !node.healthy() => findings.push(unhealthy(node)),
            Some(_) => {}
        }
    }
    // OpenShift's etcd Operator adds members on its own schedule, so extra voters are not a finding there.
    for node in view.voters().filter(|_| !view.operated()) {
        let Some(member) = &node.member else { continue };
        if promised.iter().all(|one| !is(member, one)) {
            findings.push(format!("{} is a voter, but not in the plan", node.label()));
        }
    }
}

/// Checks that the responding members have the same hash at the same revision.
fn same_data(view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let diverged = view.members().filter(|node| !node.differs_from.is_empty());
    let diverged: Vec<String> = diverged.map(unhealthy).collect();
    if diverged.is_empty() && view.hashes_skipped().is_none() {
        let unconfirmed = view.hashes_unconfirmed();
        findings
            .extend(unconfirmed.map(|who| format!("the hashes of {who} could not be compared")));
    }
    findings.retain(|finding| !diverged.contains(finding));
    findings.extend(diverged);
}

fn unhealthy(node: &EtcdNode<'_>) -> String {
    format!("{} is not healthy: {}", node.label(), node.reasons.join("; "))
}

/// Checks that the responding members accept each other's certificates; otherwise a member could not reconnect after a
/// restart. Certificate renewals set `silent` to also check the members that do not answer.
fn peers(view: &EtcdView<'_>, silent: bool, findings: &mut Vec<String>) {
    let refused = [MemberVerdict::CertMismatch, MemberVerdict::CertExpired];
    for node in view.members().filter(|node| silent || node.view.is_some()) {
        let finding = unhealthy(node);
        if refused.contains(&node.verdict) && !findings.contains(&finding) {
            findings.push(finding);
        }
    }
}

/// Checks that the removed members are gone, and that no host has joined again as a learner unless the plan says so.
fn removed(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    for dead in &decision.etcd.dead {
        let same = |node: &EtcdNode<'_>| {
            node.member.as_ref().is_some_and(|member| member.hex_id() == dead.id)
        };
        if view.members().any(same) {
            findings.push(format!("the dead member {} is still in the member list", dead.id));
            continue;
        }
        let is_at = |url: &String| dead.peer_urls.iter().any(|own| same_url(own, url));
        if view.operated() || decision.etcd.promised.iter().any(|one| is_at(&one.peer_url)) {
            continue;
        }
        let is_back = |node: &&EtcdNode<'_>| {
            node.member.as_ref().is_some_and(|it| it.learner && it.peer_urls.iter().any(is_at))
        };
        let back = view.members().filter(is_back);
        findings.extend(back.map(|node| format!("{} has joined again as a learner", node.label())));
    }
}

/// Checks that etcd is stopped and disabled on each host of `retire` that did not rejoin, and that its directory has
/// no data. Otherwise these hosts would form a second cluster.
fn retired(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let joined = |host: &String| decision.etcd.promised.iter().any(|one| one.host == *host);
    for host in decision.etcd.retire.iter().filter(|host| !joined(host)) {
        let etcd = view.status.hosts.get(host).and_then(|host| host.etcd.as_ref());
        let Some(etcd) = etcd else { continue };
        if matches!(etcd.unit, Unit::Active | Unit::Activating) {
            findings.push(format!("etcd on {host} still runs"));
        }
        if etcd.enabled && etcd.unit != Unit::Absent {
            findings.push(format!("etcd on {host} still starts at boot"));
        }
        if EtcdHost::has_data(etcd) {
            findings.push(format!("the old data on {host} is still in `{}`", etcd.data.path));
        }
    }
}

/// Checks that each member's `ETCD_INITIAL_CLUSTER` lists exactly the members that the decision expects.
fn converged(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let urls: Vec<String> =
        decision.etcd.promised.iter().map(|member| member.peer_url.clone()).collect();
    for host in &decision.etcd.converge {
        let status = view.status.hosts.get(host);
        let Some(status) = status.filter(|status| status.reach == Reach::Reached) else {
            findings.push(format!("{host} can't be probed any more"));
            continue;
        };
        let Some(config) = status.config() else { continue };
        // RKE's container keeps its arguments until RKE recreates it. MicroShift and k0s store no member list.
        let deployment = status.etcd.as_ref().and_then(|etcd| etcd.deployment);
        if matches!(deployment, Some(Deployment::Container | Deployment::Server)) {
            continue;
        }
        let written: Vec<String> =
            config.initial_cluster.iter().map(|(_, url)| url.clone()).collect();
        if !same_urls(&written, &urls) {
            findings
                .push(format!("`ETCD_INITIAL_CLUSTER` on {host} doesn't list the current members"));
        }
    }
}

/// Checks that removed nodes are gone, and that no proxy, kubeconfig or API server still refers to them.
fn nodes_left(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let Some(kube) = &decision.kube else { return };
    let kube_view = KubeView::new(view.wanted, view.status);
    if !view.wanted.nodes.is_empty() && !kube_view.has_api() {
        findings.push("no API server is ready".to_owned());
    }
    findings.extend(remaining(&kube_view, kube.remove.iter().map(|it| &it.node)));
    let seen = |host: &String| view.status.hosts.get(host).and_then(HostStatus::kube);
    for host in &kube.proxies {
        let upstreams = seen(host).and_then(|kube| kube.proxy_upstreams.as_ref());
        let stale =
            |upstream: &&String| kube.api_servers.iter().all(|one| one.address != **upstream);
        for upstream in upstreams.into_iter().flatten().filter(stale) {
            findings.push(format!("the API proxy on {host} still forwards to {upstream}"));
        }
        let knows = |one: &ApiServer| upstreams.is_none_or(|all| all.contains(&one.address));
        for server in kube.api_servers.iter().filter(|one| !knows(one)) {
            findings.push(format!("the API proxy on {host} doesn't forward to {}", server.address));
        }
    }
    let moved = kube_view.clients().into_iter().filter(|it| {
        let is_own = it.node.api_server.as_deref() == Some(it.server);
        !is_own && kube.endpoint.former.iter().any(|former| former == it.server)
    });
    findings.extend(moved.map(|it| format!("{} still uses {}", it.node.host, it.server)));
    for host in kube.control_plane.iter().chain(&kube.endpoint.clients).collect::<IndexSet<_>>() {
        let astray = seen(host).into_iter().flat_map(|seen| kube.astray(seen));
        findings
            .extend(astray.map(|(path, url)| format!("`{path}` on {host} still points to {url}")));
    }
    if kube.stale_config && has_stale_config(view, &decision.etcd.promised) {
        findings.push("`kubeadm-config` doesn't list the current members".to_owned());
    }
    for host in kube.api_servers.iter().map(|one| &one.name) {
        let manifest = seen(host).and_then(|kube| kube.manifests.get("kube-apiserver"));
        let Some(manifest) = manifest.filter(|one| !one.etcd_servers.is_empty()) else { continue };
        let follows = !kube.etcd_servers.is_empty() && !decision.etcd.is_stacked(host);
        if follows && !same_urls(&manifest.etcd_servers, &kube.etcd_servers) {
            findings.push(format!("`--etcd-servers` on {host} doesn't list the current members"));
        }
        if !kube.etcd_overrides.is_empty() && manifest.etcd_overrides != kube.etcd_overrides {
            findings.push(format!(
                "`--etcd-servers-overrides` on {host} doesn't list the current members"
            ));
        }
    }
}

/// Checks that the joined hosts are ready nodes of the same cluster as before, and that the control planes among them
/// have a ready API server.
fn nodes_joined(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let Some(kube) = &decision.kube else { return };
    let kube_view = KubeView::new(view.wanted, view.status);
    for joined in &kube.joining {
        match kube_view.node(&joined.node) {
            None if kube_view.lists_nodes() => {
                findings.push(format!("node `{}` is not in the cluster", joined.node));
            }
            Some(node) if node.ready != "True" => {
                findings.push(format!("node `{}` is not ready: {}", joined.node, node.message));
            }
            _ => {}
        }
        // A node stays `Ready` for a while after its kubelet has stopped.
        let seen = view.status.hosts.get(&joined.host).and_then(HostStatus::kube);
        if seen.is_some_and(|kube| kube.kubelet != Unit::Active) {
            findings.push(format!("the kubelet on {} does not run", joined.host));
        }
        if joined.control_plane && !kube_view.serves(&joined.host) {
            findings.push(format!("the API server of {} is not ready", joined.host));
        }
    }
    findings.extend(not_serving(&kube_view, &kube.restart));
    let joined = |name: &&String| kube.joining.iter().any(|one| one.node == **name);
    findings.extend(remaining(&kube_view, kube.forget.iter().filter(|name| !joined(name))));
    let (before, now) = (&kube.cluster_uid, kube_view.cluster_uid());
    if before.is_some() && now.is_some() && *before != now {
        findings.push("the API servers serve a different cluster than before".to_owned());
    }
}

/// Checks that the inventory's control planes are ready after a recovery. Skips those that are down and marked broken,
/// are outside `--limit`, or could not be probed.
fn planes_ready(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let wanted = view.wanted;
    if !matches!(wanted.goal, Goal::Recover | Goal::Bootstrap | Goal::RollBack) {
        return;
    }
    let kube_view = KubeView::new(wanted, view.status);
    let mut unready = Vec::new();
    for node in wanted.nodes.iter().filter(|node| node.control_plane) {
        let (verdict, reasons) = kube_view.judged(node);
        let serves = kube_view.serves(&node.host);
        let passes = match verdict {
            NodeVerdict::Unknown | NodeVerdict::Denied | NodeVerdict::ServingWithoutSsh => true,
            NodeVerdict::HostDown => node.declared_broken,
            _ => serves && kube_view.is_ready(&kube_view.name(node)),
        };
        if !passes {
            unready.push((&node.host, reasons.join("; ")));
        }
    }
    let kube = decision.kube.as_ref();
    if kube.is_none() && !unready.is_empty() && !kube_view.has_api() {
        findings.push("no API server is ready".to_owned());
    }
    let left_out = |host: &String| wanted.limit.as_ref().is_some_and(|limit| !limit.contains(host));
    // `nodes_joined` has already checked the restarted and joined hosts.
    let changed = |host: &String| {
        kube.is_some_and(|kube| {
            kube.restart.contains(host) || kube.joining.iter().any(|one| one.host == *host)
        })
    };
    for (host, reasons) in unready {
        if !left_out(host) && !changed(host) {
            findings.push(format!("the control plane on {host} is not ready: {reasons}"));
        }
    }
}

/// Checks that a restored cluster has a new cluster ID, and that its revision has not decreased.
fn restored(decision: &Decision, view: &EtcdView<'_>, findings: &mut Vec<String>) {
    let expected = match &decision.etcd.restore {
        // Without a revision bump, a snapshot restores to its own, older revision; the plan warns of that.
        Some(Restore { snapshot: Some(file), bump_revision: 0, .. }) => Some(file.revision),
        Some(restore) => Some(restore.revision_before),
        None => decision.etcd.embedded.as_ref().and_then(|it| it.revision),
    };
    match (expected, view.revision()) {
        (Some(_), None) => findings.push("no member has shown its revision".to_owned()),
        (Some(expected), Some(revision)) if revision < expected => {
            findings.push(format!("the revision decreased from {expected} to {revision}"));
        }
        _ => {}
    }
    let Some(restore) = &decision.etcd.restore else { return };
    if restore.cluster_id_before.is_some() && view.cluster_id() == restore.cluster_id_before {
        findings.push("the restored cluster has the old cluster's ID".to_owned());
    }
}

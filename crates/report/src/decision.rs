//! Formats a decision before anything is changed: the observed state, the steps, the possible data loss, and what
//! needs confirmation.

use super::style::{Style, harmless};
use super::summary::some;
use super::time::of_data;
use rrecover_decisions::decision::kube::KubeDecision;
use rrecover_decisions::decision::{Action, DeadMember, Decision, JoiningMember, Restore};
use rrecover_diagnosis::verdict::{Diagnosis, MemberVerdict};
use rrecover_state::distribution::Topic;
use rrecover_state::kube::activity::Canary;
use rrecover_state::quorum::needed;

/// The decision as text, with a newline at its end.
pub fn decision(decision: &Decision, style: Style) -> String {
    let diagnosis = &decision.diagnosis;
    let mut text = seen(diagnosis, style);
    text.push_str(&format!("{} {}\n", style.bold("decided:"), action(decision)));
    for line in steps(decision) {
        text.push_str(&format!("  {}\n", harmless(&line)));
    }
    text += &(quorum(decision, style) + &cost(decision, style));
    list(&mut text, &style.notable("warning:"), &decision.warnings);
    list(&mut text, &style.bad("requires confirmation:"), &decision.confirm);
    text
}

/// The line about the quorum before and after.
pub(super) fn quorum(decision: &Decision, style: Style) -> String {
    if decision.diagnosis.without_etcd {
        return String::new();
    }
    let (before, after) = (&decision.diagnosis.quorum, decision.etcd.promised.len());
    let present = if before.present { "yes" } else { "lost" };
    let mut text = format!("{} {present}", style.bold("quorum:"));
    // Without a member list nobody knows how many there are.
    if before.voters > 0 {
        text.push_str(&format!(
            " ({} of {} voters healthy, {} needed)",
            before.healthy, before.voters, before.needed
        ));
    }
    if after > 0 && !decision.etcd.completes_reset() {
        let voters = if after == 1 { "voter" } else { "voters" };
        text.push_str(&format!("; afterwards {after} {voters}, {} needed", needed(after)));
    }
    text + "\n"
}

/// The lines about what may be lost and what stops working.
pub(super) fn cost(decision: &Decision, style: Style) -> String {
    let mut text = String::new();
    list(&mut text, &style.bold("data loss:"), &losses(decision));
    let follows = if decision.action == Action::Rebuild { "then:" } else { "may follow:" };
    list(&mut text, &style.bold(follows), &decision.may_follow);
    if let Some(interrupted) = interrupted(decision) {
        text.push_str(&format!("{} {interrupted}\n", style.bold("outage:")));
    }
    if decision.has_canary {
        text.push_str(&format!("{} {}\n", style.bold("check:"), Canary::PLANNED));
    }
    text
}

/// What was seen, with a newline at its end; a refusal begins with it, too.
pub fn seen(diagnosis: &Diagnosis, style: Style) -> String {
    let mut text = format!("{} {}\n", style.bold("seen:"), harmless(&diagnosis.sentence));
    text.push_str(&copies(diagnosis));
    text
}

/// A line for each copy of the data that is listed.
pub(super) fn copies(diagnosis: &Diagnosis) -> String {
    let lines =
        diagnosis.copies.iter().map(|copy| format!("copy: {}\n", harmless(&copy.to_string())));
    lines.collect::<Vec<_>>().concat()
}

/// Summarizes a decision in one line, naming the hosts that are restored, removed and added.
pub fn in_short(decision: &Decision) -> String {
    let etcd = &decision.etcd;
    let mut parts = Vec::new();
    parts
        .extend(decision.rebuild.iter().map(|one| format!("rebuild {} from the backup", one.host)));
    // With a member that leaves, its data does.
    let leaves = |host: &&String| etcd.dead.iter().any(|one| one.host.as_ref() == Some(host));
    let aside = etcd.retire.iter().filter(|host| !leaves(host));
    parts.extend(aside.map(|host| format!("stop etcd on {host} and move its data aside")));
    parts.extend(etcd.restore.iter().map(|restore| {
        if restore.in_place.is_empty() {
            format!("restore etcd on {} from {}", restore.host, source(decision, restore))
        } else {
            format!("complete the restore on {}", restore.host)
        }
    }));
    parts.extend(etcd.by_installer.iter().map(|one| format!("restore etcd on {}", one.host)));
    if let Some(embedded) = &etcd.embedded {
        parts.extend(embedded.reset.iter().map(|host| format!("restore etcd on {host}")));
        parts.extend(embedded.join.iter().map(|host| format!("add {host}")));
    }
    parts.extend(etcd.dead.iter().map(|member| format!("remove {}", named(member))));
    parts.extend(etcd.joining.iter().map(|one| format!("add {} ({})", one.name, one.host)));
    if let Some(kube) = &decision.kube {
        let leaving = kube.remove.iter().filter(|node| node.registered);
        parts.extend(leaving.map(|node| format!("remove node {}", node.node)));
        parts.extend(kube.reset.iter().map(|host| format!("reset {host}")));
        parts.extend(
            kube.stop.iter().map(|host| {
                format!("stop {} on {host}", decision.distribution.conventions().title)
            }),
        );
        parts.extend(kube.joining.iter().map(|one| format!("join node {}", one.node)));
        if !kube.moved.hosts.is_empty() {
            parts.push("move the hosts to their new addresses".to_owned());
        }
    }
    if parts.is_empty() {
        parts.push(action(decision));
    }
    let text = harmless(&parts.join(", "));
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

fn list(text: &mut String, name: &str, lines: &[String]) {
    for line in lines {
        text.push_str(&format!("{name} {}\n", harmless(line)));
    }
}

/// Members that are to be removed, and may only be off.
fn may_be_off(decision: &Decision) -> Vec<&str> {
    let is_off = |member: &&DeadMember| {
        let mut findings = decision.diagnosis.findings.iter();
        findings.any(|one| {
            one.id.as_ref() == Some(&member.id)
                && one.verdict == MemberVerdict::HostDown
                && !one.declared_broken
        })
    };
    let off = decision.etcd.dead.iter().filter(is_off);
    off.map(|member| member.host.as_deref().unwrap_or(&member.name)).collect()
}

fn action(decision: &Decision) -> String {
    let replacements = if decision.etcd.joining.is_empty() { "" } else { " and add replacements" };
    let off = may_be_off(decision);
    if decision.action == Action::Repair && !off.is_empty() {
        let list = off.join(", ");
        return format!(
            "quorum is intact: remove lost members{replacements}, but only if {list} can't come back online"
        );
    }
    let (at_once, restore) = (decision.is_at_once(), decision.etcd.restore.as_ref());
    let text = match decision.action {
        Action::Nothing => "no changes needed",
        Action::Start => start(decision),
        Action::Rebuild => {
            "no host is left to recover from: rebuild a host from the backup, then probe again"
        }
        Action::Repair => match (decision.etcd.dead.is_empty(), decision.etcd.joining.is_empty()) {
            (false, false) => "quorum is intact: remove lost members and add replacements",
            (false, true) => "quorum is intact: remove lost members",
            (true, false) => "quorum is intact: add members",
            (true, true) => "quorum is intact: bring the members in line with the inventory",
        },
        Action::Restore if restore.is_some_and(|restore| !restore.in_place.is_empty()) => {
            "complete the interrupted restore: start all members together"
        }
        Action::Restore
            if decision.etcd.quorum.present
                && restore.is_some_and(|restore| restore.snapshot.is_none()) =>
        {
            "abandon the cluster that has quorum: restore from the specified host"
        }
        Action::Restore if decision.etcd.quorum.present && at_once => {
            "roll back to the snapshot: restore all members together"
        }
        Action::Restore if decision.etcd.quorum.present => {
            "roll back to the snapshot: restore one member, then add the others"
        }
        Action::Restore if at_once => "quorum is lost: restore all members together",
        Action::Restore => "quorum is lost: restore one member, then add the others",
        Action::Remove => "remove nodes or members permanently",
        Action::Follow => {
            "membership stays the same: update the etcd and API server endpoints that clients use"
        }
        Action::Join => "etcd is not changed: bring Kubernetes in line with the inventory",
        Action::Renew => "renew certificates that have expired, expire soon or are refused",
        Action::ReplaceAuthority => {
            "create a new CA, trust both CAs, then reissue all certificates with the new CA"
        }
        Action::RetireAuthority => "stop trusting the old CA",
        Action::Approve => "approve certificate requests from nodes in the inventory",
        Action::Tidy => "reconcile the workloads on the nodes with the state in etcd",
    };
    text.to_owned()
}

/// What a round does that only prepares the next decision.
fn start(decision: &Decision) -> &'static str {
    if !decision.etcd.release.is_empty() {
        "start the controllers, then probe again"
    } else if !decision.repairs.is_empty() {
        "repair the hosts, then probe again"
    } else if decision.etcd.completes_reset() {
        "complete the interrupted reset, then probe again"
    } else if decision.etcd.start.is_empty() {
        "remove unsafe settings, then probe again"
    } else {
        "start stopped members, then probe again"
    }
}

/// What may be lost. Removing a dead member while there is quorum loses nothing.
pub(super) fn losses(decision: &Decision) -> Vec<String> {
    let expected = decision.etcd.restore.iter().map(|restore| match &*restore.expected_loss {
        "" => "none".to_owned(),
        loss => restore.time.map_or(loss.to_owned(), |time| format!("{loss} ({})", of_data(time))),
    });
    let mut losses: Vec<String> = expected.chain(decision.losses.iter().cloned()).collect();
    losses.retain(|loss| loss != "none" || decision.losses.is_empty());
    if losses.is_empty() && decision.action == Action::Repair && decision.diagnosis.quorum.present {
        return vec!["none expected".to_owned()];
    }
    losses
}

/// What stops working meanwhile.
fn interrupted(decision: &Decision) -> Option<&'static str> {
    match decision.action {
        Action::Restore if decision.diagnosis.quorum.present => {
            Some("etcd and the Kubernetes API, until the restored member serves")
        }
        Action::Restore => Some("the Kubernetes API stays down until the restored member serves"),
        _ => None,
    }
}

/// `etcd2 (node2)`; a member that never started has no name.
fn named(member: &DeadMember) -> String {
    match (member.name.as_str(), &member.host) {
        ("", Some(host)) => format!("the member of {host} that never started"),
        ("", None) => format!("member {}, which never started", member.id),
        (name, Some(host)) => format!("{name} ({host})"),
        (name, None) => name.to_owned(),
    }
}

const SALVAGED: &str = "what is salvaged of its data";

/// What a restore takes its data from.
fn source(decision: &Decision, restore: &Restore) -> String {
    match (&restore.snapshot, &decision.etcd.survivor) {
        _ if decision.etcd.salvage.is_some() => SALVAGED.to_owned(),
        (Some(snapshot), _) => format!("the snapshot {}", snapshot.path),
        (None, Some(survivor)) if *survivor != restore.host => format!("the data of {survivor}"),
        (None, _) => "its own data".to_owned(),
    }
}

/// What will be done, in its order.
fn steps(decision: &Decision) -> Vec<String> {
    let (etcd, distribution) = (&decision.etcd, decision.distribution);
    let mut steps = Vec::new();
    let leaving = decision.kube.iter().flat_map(|kube| &kube.remove);
    steps.extend(leaving.filter(|node| node.registered).map(|node| {
        let name = &node.node;
        if node.online {
            format!("drain and remove node {name}")
        } else {
            format!("remove node {name}, which is offline")
        }
    }));
    let rebuild = decision.rebuild.iter();
    steps.extend(rebuild.map(|one| format!("restore files, binaries and images on {}", one.host)));
    for (host, settings) in &etcd.unsafe_settings {
        steps.extend(
            settings
                .iter()
                .map(|one| format!("remove `{}` from {} on {host}", one.name, one.source)),
        );
    }
    steps.extend(etcd.release.iter().map(|host| format!("start the controllers on {host}")));
    steps.extend(etcd.start.iter().map(|host| format!("start etcd on {host}")));
    steps.extend(
        etcd.retire
            .iter()
            .map(|host| format!("stop etcd on {host} and move its data aside (kept)")),
    );
    steps.extend(etcd.restore.iter().map(|restore| restores(decision, restore)));
    if let Some(restore) = &etcd.by_installer {
        let topic = Topic::Restore { host: &restore.host, from_backup: restore.snapshot.is_some() };
        steps.extend((distribution.strategy().advice)(topic).map(|step| step.what));
    }
    steps.extend(embedded_servers(decision));
    let dead = etcd.dead.iter();
    steps.extend(dead.map(|member| format!("remove member {}: {}", member.id, named(member))));
    steps.extend(etcd.readdress.iter().map(|member| {
        let from = member.from.join(", ");
        format!("change the peer URL of {} from {from} to {}", member.host, member.peer_url)
    }));
    steps.extend(members_and_api_servers(decision));
    steps.extend(decision.kube.iter().flat_map(joins));
    let reset = decision.kube.iter().flat_map(|kube| &kube.reset);
    steps.extend(reset.map(|host| format!("reset {host}: remove Kubernetes from the host")));
    let stop = decision.kube.iter().flat_map(|kube| &kube.stop);
    let title = distribution.conventions().title;
    steps.extend(stop.map(|host| format!("stop and disable {title}'s services on {host}")));
    if !etcd.converge.is_empty() {
        steps.push(format!("update the etcd config on {}", etcd.converge.join(", ")));
    }
    steps
}

/// The steps on servers that embed etcd, in their order.
fn embedded_servers(decision: &Decision) -> Vec<String> {
    let Some(embedded) = &decision.etcd.embedded else { return Vec::new() };
    let from = embedded.snapshot.as_ref().or(embedded.aside.as_ref());
    let from = from.map_or("its own data", String::as_str);
    let from = if decision.etcd.salvage.is_some() { SALVAGED } else { from };
    let reset = |host| format!("make {host} a new etcd cluster of one member, from {from}");
    let mut steps: Vec<String> = embedded.reset.iter().map(reset).collect();
    if embedded.completes_reset {
        let stopped = embedded.without_etcd.iter();
        steps.extend(stopped.map(|host| format!("start the server on {host}")));
        steps.extend((!embedded.agents.is_empty()).then(|| "restart the agents".to_owned()));
    }
    let joining = embedded.join.iter();
    steps.extend(joining.map(|host| format!("join the server on {host} to the cluster")));
    steps
}

fn restores(decision: &Decision, restore: &Restore) -> String {
    if !restore.in_place.is_empty() {
        return format!("keep the restored data on {}", restore.in_place.join(", "));
    }
    let bump = match restore.bump_revision {
        0 => String::new(),
        bump => format!(", revision raised by {bump}"),
    };
    format!("restore etcd on {} from {}{bump}", restore.host, source(decision, restore))
}

fn becomes_member(decision: &Decision, member: &JoiningMember) -> String {
    let JoiningMember { host, name, peer_url, .. } = member;
    if decision.is_at_once() {
        return format!("restore the same data on {host}, as {name} ({peer_url})");
    }
    let learner = if member.learner { ", as a learner first" } else { "" };
    format!("add member {name} on {host} ({peer_url}){learner}")
}

/// Adding members and updating API servers, in the order of the run.
fn members_and_api_servers(decision: &Decision) -> Vec<String> {
    let members = decision.etcd.joining.iter().map(|member| becomes_member(decision, member));
    let api_servers = decision.kube.iter().flat_map(api_servers);
    if decision.kube.as_ref().is_some_and(|kube| kube.serves_first) {
        api_servers.chain(members).collect()
    } else {
        members.chain(api_servers).collect()
    }
}

/// What changes on the nodes that stay.
fn api_servers(kube: &KubeDecision) -> Vec<String> {
    let moved = kube.moved.addresses.iter();
    let mut steps: Vec<String> =
        moved.map(|(old, new)| format!("change {old} to {new} on all hosts")).collect();
    if !kube.endpoint.clients.is_empty() {
        let (hosts, server) = (some(&kube.endpoint.clients), &kube.endpoint.successor);
        steps.push(format!("point the kubelets on {hosts} at {server}"));
    }
    if !kube.restart.is_empty() {
        steps.push(format!("restart the control-plane pods on {}", kube.restart.join(", ")));
    }
    if !(kube.etcd_servers.is_empty() && kube.etcd_overrides.is_empty()) {
        let hosts = kube.control_plane.join(", ");
        steps.push(format!("update the etcd endpoints of the API servers on {hosts}"));
    }
    steps
}

/// Who joins Kubernetes, and what has to be done for it.
fn joins(kube: &KubeDecision) -> Vec<String> {
    let mut steps = Vec::new();
    let listed = kube.forget.iter();
    // While the API is down, nobody knows which nodes there are.
    let why = if kube.cluster_uid.is_some() { "" } else { ", if it exists" };
    steps.extend(
        listed.map(|node| format!("delete node {node}{why}: its host is gone or has no kubelet")),
    );
    steps.extend(kube.joining.iter().map(|one| {
        if one.joined {
            return format!("finish setting up {}, which has already joined", one.host);
        }
        let kind = if one.control_plane { "a control plane" } else { "a worker" };
        let from = one.from.as_ref().map(|from| format!(", with binaries copied from {from}"));
        let first = if one.leftovers { ", after cleaning up an earlier join" } else { "" };
        format!("join {} as {kind}{}{first}", one.host, from.unwrap_or_default())
    }));
    if !kube.proxies.is_empty() && kube.remove.is_empty() {
        steps.push(format!(
            "update the API server list of the proxies on {}",
            kube.proxies.join(", ")
        ));
    }
    steps
}

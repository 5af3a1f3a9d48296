//! Describes each host's state before and after a decision.

use super::diagnosis::member;
use rrecover_decisions::decision::kube::KubeDecision;
use rrecover_decisions::decision::{Action, Decision};
use rrecover_diagnosis::verdict::{Finding, MemberVerdict};

/// What stands for a member that stays as it is.
pub const UNCHANGED: &str = "unchanged";

/// One host before and after a decision is carried out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// The inventory's name, or the member's if it has no host there.
    pub host: String,
    /// Its state, in a few words.
    pub now: String,
    /// What becomes of it, in a few words.
    pub afterwards: String,
}

/// A row for each etcd host, then for each other host that joins or leaves Kubernetes.
pub fn rows(decision: &Decision) -> Vec<Row> {
    let kube = decision.kube.clone().unwrap_or_default();
    let of_member = |finding: &Finding| {
        let host = finding.host.as_ref().unwrap_or(&finding.name);
        let host = if host.is_empty() { finding.id.as_ref().unwrap_or(host) } else { host };
        let changes = [in_etcd(decision, finding, host), in_kubernetes(&kube, host)];
        let changes: Vec<String> = changes.into_iter().flatten().collect();
        let marked = if finding.declared_broken { ", marked broken" } else { "" };
        let now = match finding.verdict {
            // Without a member list, it is not known who is a member.
            MemberVerdict::NotAMember if decision.diagnosis.quorum.voters == 0 => "not serving",
            MemberVerdict::StorageLost
                if decision.etcd.salvage.as_ref().is_some_and(|it| it.host == *host) =>
            {
                super::diagnosis::DAMAGED
            }
            verdict => member(verdict),
        };
        Row {
            host: host.clone(),
            now: format!("{now}{marked}"),
            afterwards: if changes.is_empty() { UNCHANGED.into() } else { changes.join("; ") },
        }
    };
    let mut rows: Vec<Row> = decision.diagnosis.findings.iter().map(of_member).collect();
    rows.sort_by(|one, other| one.host.cmp(&other.host));
    let leaving = kube.remove.iter();
    let others = (leaving.map(|one| (&one.host, if one.online { "online" } else { "offline" })))
        .chain(kube.joining.iter().map(|one| (&one.host, "not a node")))
        .chain(kube.forget.iter().map(|node| (node, "gone")))
        .chain(decision.rebuild.iter().map(|one| (&one.host, "empty")));
    for (host, now) in others {
        if rows.iter().all(|row| row.host != *host) {
            let afterwards = in_kubernetes(&kube, host).unwrap_or_else(|| REBUILT.to_owned());
            rows.push(Row { host: host.clone(), now: now.to_owned(), afterwards });
        }
    }
    rows
}

const REBUILT: &str = "rebuilt from the backup";

/// The host that etcd is restored on, and the host whose data it gets; `None` there is a snapshot.
pub(super) fn restore(decision: &Decision) -> Option<(&String, Option<&String>)> {
    let etcd = &decision.etcd;
    let ours = etcd.restore.as_ref().map(|one| (&one.host, one.snapshot.is_none()));
    let installer = etcd.by_installer.as_ref().map(|one| (&one.host, one.snapshot.is_none()));
    let servers = etcd.embedded.as_ref();
    let servers = servers.and_then(|one| Some((one.reset.as_ref()?, one.snapshot.is_none())));
    let (host, own_data) = ours.or(installer).or(servers)?;
    let own_data = own_data || etcd.salvage.is_some();
    Some((host, own_data.then(|| etcd.survivor.as_ref().unwrap_or(host))))
}

fn in_etcd(decision: &Decision, finding: &Finding, host: &String) -> Option<String> {
    let etcd = &decision.etcd;
    let promised = etcd.promised.iter().any(|one| one.host == *host);
    let removed = etcd.dead.iter().any(|one| Some(&one.id) == finding.id.as_ref());
    let joins = etcd.joining.iter().any(|one| one.host == *host)
        || etcd.embedded.iter().any(|servers| servers.join.contains(host))
        || etcd.operator.iter().any(|operator| operator.adds.contains(host));
    let restore = restore(decision);
    let restored = restore.filter(|(on, _)| *on == host || (promised && decision.is_at_once()));
    let text = match restored {
        Some((_, None)) => "restored from the snapshot",
        Some((_, Some(source))) if source == host => "restored from its own data",
        Some((_, Some(source))) => return Some(format!("restored from {source}")),
        None if decision.rebuild.iter().any(|one| one.host == *host) => REBUILT,
        None if decision.action == Action::Rebuild
            && finding.host.is_some()
            && finding.verdict != MemberVerdict::Healthy =>
        {
            "new member, after the restore"
        }
        None if etcd.start.contains(host) => "started",
        None if joins || (promised && (removed || restore.is_some() || finding.id.is_none())) => {
            "new member"
        }
        None if removed => "member removed",
        None if etcd.retire.contains(host) => "stopped, data moved aside",
        None if decision.action == Action::Restore => "not a member",
        None if etcd.readdress.iter().any(|one| one.host == *host) => "new peer URL",
        None => return None,
    };
    Some(text.to_owned())
}

fn in_kubernetes(kube: &KubeDecision, host: &String) -> Option<String> {
    let text = match kube.joining.iter().find(|one| one.host == *host) {
        Some(one) if one.joined => "already joined; setup completed",
        Some(one) if one.control_plane => "control plane",
        Some(_) => "new worker",
        None if kube.reset.contains(host) => "node deleted, host reset",
        None if kube.remove.iter().any(|one| one.host == *host && one.registered) => "node deleted",
        None if kube.forget.contains(host) => "node deleted",
        None if kube.remove.iter().any(|one| one.host == *host) => "not a node",
        None => return Some(format!("moved to {}", kube.moved.hosts.get(host)?)),
    };
    Some(text.to_owned())
}

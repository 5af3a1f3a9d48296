//! Suggests fixes for members that are unhealthy, but neither dead nor marked broken.

use super::draft::LastResort;
use super::quota;
use rrecover_diagnosis::chain::{log_command, obstacles};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::distribution::Topic;
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::paths::Deployment;
use rrecover_state::words::{PLAY, are, listed};

/// Returns a remediation for each unhealthy member. None of them replaces a member; `last_resort` offers that.
pub(super) fn remedies(view: &EtcdView<'_>, unwell: &[&EtcdNode<'_>]) -> Vec<Remedy> {
    let full = unwell.iter().any(|node| quota::is_used_up(node));
    let mut ways: Vec<Remedy> = full.then(|| quota::make_room(view)).into_iter().collect();
    ways.extend(obstacles(view, unwell).remedies);
    let others = unwell.iter().filter(|node| obstacles(view, &[node]).remedies.is_empty());
    let others: Vec<_> = others.filter(|node| !quota::is_used_up(node)).collect();
    ways.extend(others.iter().map(|node| remedy(view, node)));
    // A member that waits for quorum can't tell whether the others are powered off or partitioned.
    if !view.quorum.present && others.iter().any(|node| node.verdict == MemberVerdict::Unknown) {
        ways.push("restore the network between the etcd hosts (port 2380), if they can't reach each other".into());
    }
    ways.dedup();
    ways
}

/// Returns whether the member is down, in an unknown state, or has mismatched certificates.
fn is_unclear(node: &EtcdNode<'_>) -> bool {
    matches!(
        node.verdict,
        MemberVerdict::EtcdDown | MemberVerdict::Unknown | MemberVerdict::CertMismatch
    )
}

/// Offers to replace the members whose failure has no known cause, if all of them are in the inventory.
pub(super) fn last_resort(view: &EtcdView<'_>, unwell: &[&EtcdNode<'_>]) -> Option<LastResort> {
    (!obstacles(view, unwell).has_firewall).then_some(())?;
    let unclear = unwell.iter().filter(|node| !quota::is_used_up(node) && is_unclear(node));
    let hosts: Option<Box<[String]>> =
        unclear.map(|node| Some(node.wanted?.host.clone())).collect();
    hosts.filter(|hosts| !hosts.is_empty()).map(LastResort::Replace)
}

fn remedy(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Remedy {
    let host = node.label();
    match node.verdict {
        MemberVerdict::NoSpace => {
            let path = node.etcd().map_or(defaults::ETCD_DATA_DIR, |etcd| etcd.data.path.as_str());
            format!("free up disk space on {host} (`{path}`), then `{PLAY}` starts etcd there")
                .into()
        }
        MemberVerdict::CertExpired => Remedy::from("renew the certificates that have expired")
            .by("rrecover play recover-certificates"),
        MemberVerdict::CertMismatch if node.is_run(Deployment::Host) || view.embedded() => {
            Remedy::from(format!("issue new certificates for {host}"))
                .by("rrecover play recover-certificates")
        }
        MemberVerdict::CertMismatch => {
            format!("give {host} certificates that the other members accept, then try again").into()
        }
        MemberVerdict::ClockSkew => {
            format!("set the clock of {host} (chrony or systemd-timesyncd), then try again").into()
        }
        _ => Remedy::from(format!("find the error in etcd's log on {host}, and fix it"))
            .by(log_command(view, node)),
    }
}

/// Advises deleting removed hosts from the inventory, or only from its group `etcd`.
pub(crate) fn take_out(view: &EtcdView<'_>, hosts: &[String], only_etcd: bool) -> Remedy {
    let list = listed(hosts, "and");
    if let Some(own) = view.advice(Topic::Removed { hosts: &list, only_etcd }) {
        return own.into();
    }
    let what = format!("take {list} out of the inventory");
    let group = if only_etcd { " --group etcd" } else { "" };
    let command = |host: &String| format!("rrecover inventory remove {host}{group}");
    if let [host] = hosts {
        return Remedy::from(what).by(command(host));
    }
    let commands: Vec<String> = hosts.iter().map(|host| format!("`{}`", command(host))).collect();
    format!("{what}: {}", listed(&commands, "and")).into()
}

/// Advises removing the broken mark from healthy hosts; otherwise the next run would treat them as broken.
pub(super) fn unmark(view: &EtcdView<'_>, nodes: &[&EtcdNode<'_>]) -> Remedy {
    let (list, are) = (names(nodes), are(nodes.len(), "is", "are"));
    let group = view.broken_group(nodes);
    let unmark = |node: &EtcdNode<'_>| format!("rrecover inventory unmark {}", node.label());
    if let [one] = nodes
        && one.in_etcd()
    {
        return Remedy::from(format!("take {list}, which {are} healthy, out of `{group}`"))
            .by(unmark(one));
    }
    let mut commands = Vec::new();
    for node in nodes {
        if !node.in_etcd() {
            commands.push(format!("`rrecover inventory add {} --group etcd`", node.label()));
        }
        commands.push(format!("`{}`", unmark(node)));
    }
    format!("keep {list}, which {are} healthy: {}", listed(&commands, "and")).into()
}

//! What mends a member that is not healthy, and neither dead nor marked broken.

use super::super::decision::{MemberVerdict, Remedy};
use super::super::etcd_view::{EtcdNode, EtcdView};
use super::super::paths::Deployment;
use super::super::quorum_options::QuorumOptions;
use super::super::words::{are, names};
use super::{PLAY, space, wished};

/// What mends each of them. None is removed that has good data, unless nobody knows what is wrong with it.
pub(super) fn remedies(view: &EtcdView<'_>, unwell: &[&EtcdNode<'_>]) -> Vec<Remedy> {
    let full = unwell.iter().any(|node| space::is_used_up(node));
    let mut ways: Vec<Remedy> = full.then(|| space::make_room(view)).into_iter().collect();
    let others = unwell.iter().filter(|node| !space::is_used_up(node));
    ways.extend(others.clone().map(|node| remedy(view, node)));
    // A member that waits for quorum can't tell whether the others are off or cut off.
    if !view.quorum.present && unwell.iter().any(|node| node.verdict == MemberVerdict::Unknown) {
        ways.push("restore the network between the etcd hosts (port 2380), if they can't reach each other".into());
    }
    let unclear: Vec<&EtcdNode<'_>> = others.copied().filter(|node| is_unclear(node)).collect();
    ways.extend(last_resort(view, &unclear));
    ways.dedup();
    ways
}

/// Whether only its log can tell what is wrong with it, or its certificates have to be made anew.
fn is_unclear(node: &EtcdNode<'_>) -> bool {
    matches!(
        node.verdict,
        MemberVerdict::EtcdDown | MemberVerdict::Unknown | MemberVerdict::CertMismatch
    )
}

/// Marked broken, a member is replaced: by one with the others' data where there is quorum, else in a restore.
fn last_resort(view: &EtcdView<'_>, unwell: &[&EtcdNode<'_>]) -> Option<Remedy> {
    let listed = unwell.iter().filter(|node| node.wanted.is_some());
    let hosts: Vec<&str> = listed.filter_map(|node| node.host).collect();
    if hosts.is_empty() || hosts.len() < unwell.len() {
        return None;
    }
    let unseen = QuorumOptions::of(view).unknown(view);
    let draft = wished(view, |wanted| {
        // That command asks for these by itself.
        wanted.fenced.extend(unseen.iter().map(|node| node.label()));
        for host in &mut wanted.hosts {
            host.declared_broken |= hosts.contains(&host.host.as_str());
        }
    });
    let draft = draft.ok()?;
    let marks = hosts.iter().map(|host| format!("`rrecover inventory mark-broken {host}`"));
    let marks = marks.collect::<Vec<_>>().join(", ");
    let list = names(unwell);
    let way = match draft.etcd.restore {
        None => {
            let gets =
                are(hosts.len(), "it then joins anew and gets", "they then join anew and get");
            format!(
                "only if that doesn't help, replace the member on {list}: {marks}, then `{PLAY}`; {gets} the \
                 others' data"
            )
        }
        Some(_) => format!("only if {list} can't be mended: {marks}, then `{PLAY}`"),
    };
    let loss = draft.etcd.restore.map(|restore| restore.expected_loss).unwrap_or_default();
    Some(Remedy::from(way).losing(loss))
}

fn remedy(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Remedy {
    let host = node.label();
    match node.verdict {
        MemberVerdict::NoSpace => {
            let path = node.etcd().map_or("/var/lib/etcd", |etcd| etcd.data.path.as_str());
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
        _ => Remedy::from(format!("see in etcd's log on {host} what is wrong, and fix it"))
            .by(log(view, node)),
    }
}

/// The command that shows the end of its log.
pub(super) fn log(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> String {
    let server = view.distribution.conventions().server.as_ref().map(|server| server.unit);
    let found =
        node.etcd().and_then(|etcd| etcd.layout.as_ref()).map(|layout| layout.unit.as_str());
    let log = match node.etcd().and_then(|etcd| etcd.deployment) {
        Some(Deployment::Kubeadm) => {
            "tail -n 50 /var/log/pods/kube-system_etcd-*/etcd/*.log".to_owned()
        }
        Some(Deployment::Container) => "docker logs --tail 50 etcd".to_owned(),
        _ => format!("journalctl -u {} -n 50 --no-pager", server.or(found).unwrap_or("etcd")),
    };
    format!("rrecover exec -b {} -- {log}", node.label())
}

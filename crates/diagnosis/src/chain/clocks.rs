//! Tells a wrong clock from a certificate that has expired, and from one that was issued while a clock was ahead.

use super::finding::{Fault, State};
use super::subject::{Host, Node};
use crate::kube_view::{KubeView, NodeVerdict};
use crate::remedy::Remedy;
use rrecover_base::units::{RENEW_BEFORE_SECONDS, local_time};
use rrecover_state::kube::certificates::{FAR_OFF, Issuer, day};
use rrecover_state::kube::status::{Certificate, KubeHost};
use rrecover_state::status::HostStatus;

/// The command that renews certificates.
pub(super) const RENEW: &str = "rrecover play recover-certificates";

/// Returns the time by a host's clock, in seconds since 1970.
fn time_on(cluster: &KubeView<'_>, host: &HostStatus) -> Option<i64> {
    Some(cluster.now() + host.clock_offset_ms? / 1000)
}

/// Returns the certificates that the cluster depends on.
fn needed(kube: &KubeHost) -> impl Iterator<Item = &Certificate> {
    let root = kube.facts.server.as_ref().map(|it| &it.root);
    kube.certificates.iter().filter(move |one| {
        root.map_or(one.issuer() != Issuer::Other, |root| one.path.starts_with(root))
    })
}

/// Returns those that are valid neither by the host's clock nor by this machine's, but will be.
pub(super) fn early<'a>(
    host: &Host<'_>,
    kube: &'a KubeHost,
) -> impl Iterator<Item = &'a Certificate> + use<'a> {
    let theirs = host.status.and_then(|it| time_on(host.cluster, it));
    let latest = host.cluster.now().max(theirs.unwrap_or_default());
    needed(kube).filter(move |one| one.is_early(latest))
}

/// The host's own certificates, and those of the API servers, are valid by its clock unless they are by no other.
pub(super) fn clock(node: &Node<'_>) -> Option<State> {
    let cluster = node.host.cluster;
    let (ours, theirs) = (cluster.now(), time_on(cluster, node.host.status?)?);
    let valid = |one: &Certificate, at| (one.not_before..=one.not_after).contains(&at);
    let all = cluster.status.hosts.values().filter_map(HostStatus::kube);
    let served =
        all.flat_map(|it| &it.certificates).filter(|it| it.path.ends_with("/apiserver.crt"));
    let is_far_off = (theirs - ours).abs() > FAR_OFF;
    let one = needed(node.kube)
        .chain(served)
        .find(|one| !valid(one, theirs) && (is_far_off || valid(one, ours)))?;
    let seen = format!("the host's date is {}, on which {} is not valid", day(theirs), one.path);
    let others = cluster.status.hosts.iter().filter(|(name, _)| **name != node.host.name);
    let others: Vec<i64> = others.filter_map(|(_, it)| time_on(cluster, it)).collect();
    let is_shared =
        is_far_off && !others.is_empty() && others.iter().all(|it| (it - theirs).abs() <= FAR_OFF);
    let fault = if is_shared {
        let remedy = "set the clock that is wrong: that of WHO (chrony or systemd-timesyncd), or this machine's";
        Fault::new("the date on WHO is not that of this machine", remedy)
    } else {
        Fault::new(
            "the clock of WHO is wrong",
            "set the clock of WHO (chrony or systemd-timesyncd)",
        )
    };
    Some(fault.seen([format!("{seen}; this machine's date is {}", day(ours))]).into())
}

/// A certificate that has expired only by this machine's clock still works.
pub(super) fn certificates(node: &Node<'_>) -> Option<State> {
    let cluster = node.host.cluster;
    let times = cluster.status.hosts.values().filter_map(|it| time_on(cluster, it));
    let now = times.max().map_or(cluster.now(), |latest| latest.min(cluster.now()));
    let mut expired = needed(node.kube).filter(|one| one.not_after < now);
    let Some(first) = expired.next() else {
        return not_yet_valid(node, early(node.host, node.kube));
    };
    let more = match expired.count() {
        0 => String::new(),
        more => format!(", and {more} more have expired"),
    };
    let seen =
        format!("the certificate in {} expired on {}{more}", first.path, day(first.not_after));
    let remedy =
        Remedy::from("check that the clock of WHO is right, then renew the certificates").by(RENEW);
    let fault = Fault::new("certificates on WHO have expired", remedy).seen([seen]);
    Some(fault.verdict(NodeVerdict::CertExpired).into())
}

/// A server renews what has expired, and `own_state` checks what it issues to itself. That leaves its CAs.
pub(super) fn authorities(node: &Node<'_>) -> Option<State> {
    not_yet_valid(node, early(node.host, node.kube).filter(|one| one.authority.is_some()))
}

fn not_yet_valid<'a>(
    node: &Node<'_>,
    early: impl Iterator<Item = &'a Certificate>,
) -> Option<State> {
    let early: Vec<_> = early.collect();
    let is_ca = |one: &Certificate| one.authority.is_some() || one.issuer() == Issuer::Nobody;
    let last = early.iter().max_by_key(|one| (is_ca(one), one.not_before))?;
    let (path, from) = (&last.path, local_time(last.not_before));
    let more = match early.len() - 1 {
        0 => String::new(),
        more => format!(", and {more} more are not valid yet"),
    };
    let seen = [
        format!("the certificate in {path} is not valid before {from}{more}"),
        format!(
            "it is {} now, so a clock was ahead when it was issued",
            local_time(node.host.cluster.now())
        ),
    ];
    let remedy = if is_ca(last) {
        format!("wait until {from}; or reissue {path} with its old key and subject, and copy it to every host and kubeconfig").into()
    } else {
        Remedy::from("issue the certificates of WHO again").by(RENEW)
    };
    Some(Fault::new("certificates on WHO are not valid yet", remedy).seen(seen).into())
}

/// Replaces the advice to renew certificates if a renewal would find none: it would only refer back to the diagnosis.
pub(super) fn without_idle_renewal(cluster: &KubeView<'_>, fault: &mut Fault) {
    let now = cluster.now();
    let has_work = |host: &HostStatus| {
        let of_etcd = host.etcd.iter().flat_map(|it| &it.certificates);
        let mut all = host.kube().into_iter().flat_map(|it| &it.certificates).chain(of_etcd);
        all.any(|one| one.counts() && (one.is_due(now, RENEW_BEFORE_SECONDS) || one.is_early(now)))
            || host.kube().is_some_and(|it| it.outdated(now).next().is_some())
    };
    if fault.remedy.command == RENEW && !cluster.status.hosts.values().any(has_work) {
        fault.remedy = "the cluster's own certificates are valid: have the one in that error issued again, and check the clock of WHO".into();
    }
}

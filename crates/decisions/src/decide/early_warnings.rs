//! Warns early about expiring certificates, a database near its quota, a disk that is nearly full, and a CA's
//! key that only one host has.

use super::{quota, signers};
use rrecover_base::units::RENEW_BEFORE_SECONDS;
use rrecover_diagnosis::chain::disks::{full_for_etcd, nearly_full};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::kube::certificates::Issuer;
use rrecover_state::kube::status::Certificate;
use rrecover_state::warning::Warning;

pub(super) fn soon(view: &EtcdView<'_>) -> Vec<Remedy> {
    let raise = |warning: Warning, remedy: Option<Remedy>| {
        Some(Remedy {
            what: warning.raise(&view.wanted.consent.acknowledged, &remedy.as_ref()?.what)?,
            ..remedy?
        })
    };
    let disks = full_for_etcd(view).or_else(|| raise(Warning::DISK, nearly_full(view)));
    let keys = raise(Warning::SINGLE_CA_KEY, signers::at_risk(view));
    [
        raise(Warning::CERTIFICATES, certificates(view)),
        raise(Warning::QUOTA, quota(view)),
        disks,
        keys,
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Warns of etcd certificates that expire soon. In a Kubernetes cluster, the Kubernetes diagnosis reports them instead.
fn certificates(view: &EtcdView<'_>) -> Option<Remedy> {
    let due = certificates_due(view, RENEW_BEFORE_SECONDS);
    let first =
        due.iter().flat_map(|node| own_certificates(node)).min_by_key(|one| one.not_after)?;
    let end = first.expiry(KubeView::new(view.wanted, view.status).now());
    let what = format!("renew the etcd certificates on {}, the first of which {end}", names(&due));
    Some(Remedy::from(what).by("rrecover play recover-certificates"))
}

/// Returns the members with a certificate that expires within `seconds`.
pub(super) fn certificates_due<'p, 'a>(
    view: &'p EtcdView<'a>,
    seconds: i64,
) -> Vec<&'p EtcdNode<'a>> {
    let now = KubeView::new(view.wanted, view.status).now();
    let is_due = |node: &&EtcdNode<'_>| own_certificates(node).any(|one| one.is_due(now, seconds));
    view.members().filter(is_due).collect()
}

fn own_certificates<'a>(node: &EtcdNode<'a>) -> impl Iterator<Item = &'a Certificate> {
    let all = node.etcd().into_iter().flat_map(|etcd| &etcd.certificates);
    all.filter(|one| one.issuer() != Issuer::Nobody)
}

/// Warns at 80% of the quota, which leaves time to act: at 100%, etcd rejects writes.
fn quota(view: &EtcdView<'_>) -> Option<Remedy> {
    let near = |node: &&EtcdNode<'_>| {
        let seen = node.view.filter(|view| view.db_size_quota > 0);
        seen.is_some_and(|view| view.db_size >= view.db_size_quota / 5 * 4)
    };
    let near: Vec<&EtcdNode<'_>> = view.members().filter(near).collect();
    let room = quota::make_room(view);
    (!near.is_empty()).then(|| Remedy {
        what: format!(
            "the database on {} has nearly reached its quota, at which point etcd takes no writes: {}",
            names(&near),
            room.what
        ),
        ..room
    })
}

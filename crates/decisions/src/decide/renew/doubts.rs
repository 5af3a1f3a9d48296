//! Checks the preconditions for treating a certificate as expired and reissuing it.

use super::super::draft::{DecisionBuilder, RefusalBuilder};
use super::ending::Ending;
use rrecover_state::kube::certificates::{FAR_OFF, Issuer, day};
use rrecover_state::kube::status::Certificate;
use rrecover_state::status::Reach;

impl Ending<'_, '_> {
    /// Refuses if a host responds but can't be probed, as its certificates may have expired. An unreachable host only
    /// causes a warning.
    pub(super) fn all_seen(&self, draft: &mut DecisionBuilder) -> Result<(), RefusalBuilder> {
        for (host, seen) in &self.view.status.hosts {
            let reason = match (&seen.reach, &seen.kube) {
                (Reach::Unreachable { .. }, _) => {
                    draft.warn(format!("{host} is unreachable: its certificates are not renewed"));
                    continue;
                }
                (Reach::Denied { reason }, _) | (Reach::Reached, Some(Err(reason))) => reason,
                (Reach::Reached, _) => continue,
            };
            if self.within_limit(host) {
                return Err(RefusalBuilder::new("I-02", format!("{host} can't be probed"))
                    .seen([reason.clone()])
                    .remedy(format!("fix SSH access to {host}, or retry if the host was slow"))
                    .remedy(format!("or exclude the host: `--limit 'all:!{host}'`")));
            }
        }
        let etcd_alone = self.view.wanted.nodes.is_empty();
        if self.hosts().any(|(_, kube)| kube.manifests.contains_key("kube-apiserver"))
            || (etcd_alone && self.certificates().next().is_some())
        {
            return Ok(());
        }
        Err(RefusalBuilder::new("I-02", "no control plane can be probed, so expiry is unknown")
            .remedy("restore SSH access to a control plane, then try again"))
    }

    /// Refuses if a host's clock is far off, which could make a valid certificate look expired.
    pub(super) fn clocks(&self) -> Result<(), RefusalBuilder> {
        let off: Vec<String> = self
            .view
            .status
            .hosts
            .iter()
            .filter_map(|(host, seen)| Some((host, seen.clock_offset_ms?)))
            .filter(|(_, offset)| offset.abs() > FAR_OFF * 1000)
            .map(|(host, offset)| {
                let way = if offset > 0 { "ahead of" } else { "behind" };
                format!("the clock of {host} is {} s {way} this machine's", offset.abs() / 1000)
            })
            .collect();
        if off.is_empty() {
            return Ok(());
        }
        let reason = "clocks differ, so a certificate that looks expired may be valid";
        Err(RefusalBuilder::new("I-28", reason)
            .seen(off)
            .remedy("set the clock that is wrong (chrony or systemd-timesyncd), then try again"))
    }

    /// Refuses if a CA certificate is expired or not yet valid, because certificates signed by that CA are rejected.
    pub(super) fn authorities(&self) -> Result<(), RefusalBuilder> {
        let now = self.kube_view.now();
        let bad = |one: &&Certificate| {
            one.issuer() == Issuer::Nobody && (one.not_after < now || one.not_before > now)
        };
        let ended = self.certificates().flat_map(|(host, certificates, _)| {
            certificates.iter().filter(bad).map(move |one| {
                let (from, to) = (day(one.not_before), day(one.not_after));
                format!("{host}: {} is valid from {from} to {to}", one.path)
            })
        });
        let ended: Vec<String> = ended.collect();
        if ended.is_empty() {
            return Ok(());
        }
        Err(RefusalBuilder::new("I-19", "a CA certificate is expired or not yet valid, so certificates that it signed are rejected")
            .seen(ended)
            .remedy("check that the date is right, on this machine and on the hosts")
            .remedy("if the date is right, and this is the Kubernetes CA: `rrecover play replace-ca`")
            .remedy(
                "or reissue the CA certificate with its old key and subject, copy it to every host and \
                 kubeconfig, then try again",
            ))
    }
}

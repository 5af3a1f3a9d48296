//! Plans to reissue the certificates that no tool on their host can renew, wherever the key of their CA is.

use super::super::draft::{DecisionBuilder, RefusalBuilder};
use super::super::signers;
use super::ending::Ending;
use crate::decision::kube::Renewal;
use rrecover_state::ca_keys;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::kube::certificates::Issuer;
use rrecover_state::kube::status::{Certificate, KubeHost};

impl Ending<'_, '_> {
    /// Plans to reissue those of `due` that kubeadm has issued, unless kubeadm renews them. It does so only on a control
    /// plane that has the keys of all their CAs, and skips or rejects the certificates of an external etcd.
    pub(super) fn of_kubeadm(
        &self,
        (host, kube): (&str, &KubeHost),
        due: &[&Certificate],
        renew: &mut Renewal,
    ) -> Result<(), RefusalBuilder> {
        let is_kubeadms = |one: &&Certificate| one.issuer() == Issuer::Kubeadm;
        let ca_of = |one: &Certificate| {
            let mut here = kube.certificates.iter().filter(|it| it.issuer() == Issuer::Nobody);
            here.find(|it| it.authority() == one.authority())
        };
        let can_renew = |one: &Certificate| {
            ca_of(one).is_some_and(|ca| ca.has_key)
                && (one.authority() != "etcd-ca" || self.view.roles.is_stacked(host))
        };
        if kube.certificates.iter().filter(is_kubeadms).all(can_renew) {
            return Ok(());
        }
        for one in due.iter().copied().filter(is_kubeadms) {
            let keys = ca_of(one).map_or_default(|ca| signers::keys_of(self.view, ca));
            if keys.is_empty() {
                let reason = format!(
                    "no reachable host has the key of the CA `{}`, which signs the new certificate of {host}",
                    one.authority()
                );
                return Err(RefusalBuilder::new("P18", reason)
                    .seen([format!("{} {}", one.path, one.expiry(self.kube_view.now()))])
                    .remedy(signers::from_backup(self.view))
                    .remedy(
                        "or have the certificates signed elsewhere: `kubeadm certs generate-csr`",
                    ));
            }
            add(renew, host, one, keys);
        }
        Ok(())
    }

    /// Plans to reissue the API servers' client certificates for an etcd with a CA of the operator's. For one that
    /// rrecover cannot sign it only warns, so that the rest is still renewed.
    pub(super) fn etcd_clients(&self, renew: &mut Renewal, draft: &mut DecisionBuilder) {
        let now = self.kube_view.now();
        for (host, kube) in self.hosts().filter(|(host, _)| self.within_limit(host)) {
            let Some(one) = kube.own_etcd_client().filter(|it| it.is_due(now, self.seconds)) else {
                continue;
            };
            let mut keys = ca_keys::all(self.view.wanted, self.view.status);
            keys.retain(|key| key.name == one.issued_by);
            let (path, end) = (&one.path, one.expiry(now));
            if keys.is_empty() {
                draft.warn(format!(
                    "{path} on {host} {end}, and rrecover cannot renew it: no host has the key of its CA; add \
                     `--identity BACKUP-KEY` if a backup has it, or renew it with the tool that issued it"
                ));
            } else {
                add(renew, host, one, keys);
                draft.confirm.push(format!("renew on {host}: {path}, which {end}"));
            }
        }
    }
}

/// Adds a certificate to those that are reissued, with the `keys` that may have signed it.
fn add(renew: &mut Renewal, host: &str, certificate: &Certificate, keys: Vec<CaKey>) {
    renew.again.entry(host.to_owned()).or_default().push(certificate.path.clone());
    let is_on_host = keys.iter().any(|key| key.archive.is_none());
    for key in keys {
        if key.archive.is_none() {
            let cas = renew.authorities.entry(key.host).or_default();
            cas.extend((!cas.contains(&key.certificate)).then_some(key.certificate));
        } else if !is_on_host && !renew.saved_keys.contains(&key) {
            renew.saved_keys.push(key);
        }
    }
}

//! Plans the renewal of the certificates that are due.

use crate::decide::draft::{DecisionBuilder, RefusalBuilder};
use crate::decide::{grow, signers};
use crate::decision::kube::{CopiedCertificate, Renewal};
use indexmap::IndexMap;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::distribution::{Conventions, Distribution, Topic};
use rrecover_state::kube::certificates::{Issuer, to_renew};
use rrecover_state::kube::status::{Certificate, KubeHost};
use rrecover_state::paths::Deployment;
use rrecover_state::wanted::WantedNode;

pub(super) struct Ending<'p, 'a> {
    pub(super) view: &'p EtcdView<'a>,
    pub(super) kube_view: KubeView<'a>,
    pub(super) seconds: i64,
}

impl<'a> Ending<'_, 'a> {
    pub(super) fn hosts(&self) -> impl Iterator<Item = (&'a str, &'a KubeHost)> {
        let hosts = self.view.status.hosts.iter();
        hosts.filter_map(|(name, host)| Some((name.as_str(), host.kube()?)))
    }

    /// Returns each probed host with its certificates and, if it has one, its Kubernetes state.
    pub(super) fn certificates(
        &self,
    ) -> impl Iterator<Item = (&'a str, &'a [Certificate], Option<&'a KubeHost>)> {
        let hosts = self.view.status.hosts.iter();
        hosts.filter_map(|(name, host)| {
            let of_etcd = || Some(host.etcd.as_ref()?.certificates.as_slice());
            let kube = host.kube();
            let all = kube.map(|kube| kube.certificates.as_slice()).or_else(of_etcd)?;
            Some((name.as_str(), all, kube))
        })
    }

    pub(super) fn within_limit(&self, host: &str) -> bool {
        let limit = self.view.wanted.limit.as_ref();
        limit.is_none_or(|limit| limit.iter().any(|one| one == host))
    }

    /// Returns the certificates to renew on a host. Leftover certificates of removed hosts are left to expire.
    pub(super) fn due(&self, host: &str, certificates: &'a [Certificate]) -> Vec<&'a Certificate> {
        let is_node = self.view.wanted.nodes.iter().any(|node| node.host == host);
        let (now, offset) = (self.kube_view.now(), self.view.status.hosts[host].clock_offset_ms);
        let all = to_renew(certificates, (now, now + offset.unwrap_or(0) / 1000), self.seconds);
        all.filter(|one| match one.issuer() {
            Issuer::Etcd => self.view.status.hosts.contains_key(one.owner()),
            // Skip certificates that the operator obtained from a CA outside the cluster.
            Issuer::Installer => self.authorities_of(one).next().is_some(),
            Issuer::Kubeadm => is_node || self.view.roles.is_member(host),
            _ => is_node,
        })
        .collect()
    }

    pub(super) fn renewal(&self, draft: &mut DecisionBuilder) -> Result<Renewal, RefusalBuilder> {
        let mut renew = Renewal::default();
        for (host, certificates, kube) in self.certificates() {
            let due = self.due(host, certificates);
            let Some(first) = due.iter().min_by_key(|one| one.not_after) else { continue };
            if !self.within_limit(host) {
                draft.warn(format!("`--limit` excludes {host}: its certificates are not renewed"));
                continue;
            }
            self.of_etcd(host, &due, &mut renew);
            for one in due.iter().filter(|one| one.issuer() == Issuer::Installer) {
                if !self.authorities_of(one).any(|authority| authority.has_key) {
                    return Err(of_installer(self.view, one));
                }
                renew.again.entry(host.to_owned()).or_default().push(one.path.clone());
                renew.authorities = self.authorities_with_keys();
            }
            if let Some(kube) = kube {
                self.of_kubernetes(host, kube, &due, &mut renew)?;
            }
            let (path, end) = (&first.path, first.expiry(self.kube_view.now()));
            let more = match due.len() - 1 {
                0 => String::new(),
                more => format!(", and {more} more"),
            };
            draft.confirm.push(format!("renew on {host}: {path}, which {end}{more}"));
        }
        self.etcd_clients(&mut renew, draft);
        self.configured(&mut renew, draft);
        self.refused(&mut renew, draft);
        self.unread(&mut renew, draft);
        self.signers(&mut renew)?;
        Ok(renew)
    }

    /// Plans to restart non-kubeadm control planes that still use old certificates. This happens if a run was
    /// interrupted after it renewed the certificate files.
    fn unread(&self, renew: &mut Renewal, draft: &mut DecisionBuilder) {
        for (host, kube) in self.hosts().filter(|(host, _)| self.within_limit(host)) {
            let outdated = kube.outdated(self.kube_view.now()).next().is_some();
            let is_ours = kube.manifests.contains_key("kube-apiserver");
            if outdated && !is_ours && !renew.again.contains_key(host) {
                renew.again.insert(host.to_owned(), Vec::new());
                draft
                    .confirm
                    .push(format!("restart components on {host} that use old certificates"));
            }
        }
    }

    /// Plans to renew the other due certificates in a member's configuration, which may have any name. For one that
    /// rrecover cannot sign it only warns, so that the rest is still renewed.
    fn configured(&self, renew: &mut Renewal, draft: &mut DecisionBuilder) {
        let has_key = grow::ca_host(self.view, None).is_some()
            || !signers::etcd_keys(self.view, None).is_empty();
        for node in self.view.members().filter(|node| node.is_run(Deployment::Host)) {
            let Some((host, etcd)) = node.host.zip(node.etcd()) else { continue };
            let Some(layout) = etcd.layout.as_ref().filter(|_| self.within_limit(host)) else {
                continue;
            };
            let is_due = |one: &&Certificate| {
                one.is_due(self.kube_view.now(), self.seconds)
                    && one.issuer() != Issuer::Etcd
                    && layout.certificates().any(|path| path == one.path)
                    && !renew.again.get(host).is_some_and(|paths| paths.contains(&one.path))
            };
            let due: Vec<&Certificate> = etcd.certificates.iter().filter(is_due).collect();
            let Some(first) = due.first() else { continue };
            // The key that the probe reports is that of the peer certificate's CA.
            let path = layout.setting("ETCD_PEER_CERT_FILE");
            let peer = etcd.certificates.iter().find(|one| Some(one.path.as_str()) == path);
            let same_ca = due.iter().all(|one| peer.is_none_or(|it| it.issued_by == one.issued_by));
            let (path, end) = (&first.path, first.expiry(self.kube_view.now()));
            let obstacles = [
                (!has_key, "no etcd host has the key of etcd's CA"),
                (!same_ca, "this member's certificates have different CAs"),
                (layout.in_container, "etcd runs in a container"),
            ];
            if let Some((_, reason)) = obstacles.iter().find(|(applies, _)| *applies) {
                draft.warn(format!(
                    "{path} on {host} {end}, and rrecover cannot renew it: {reason}; renew it with the tool that \
                     issued it, and restart etcd"
                ));
            } else if renew.etcd.insert(host.to_owned(), self.addresses(host)).is_none() {
                draft.confirm.push(format!("renew on {host}: {path}, which {end}"));
            }
        }
    }

    /// Plans new certificates for members that their peers reject, regardless of expiry. This applies only to
    /// Kubespray's etcd; other distributions issue certificates their own way.
    fn refused(&self, renew: &mut Renewal, draft: &mut DecisionBuilder) {
        let refused = self.view.members().filter(|node| {
            node.verdict == MemberVerdict::CertMismatch && node.is_run(Deployment::Host)
        });
        for host in refused.filter_map(|node| node.host).filter(|host| self.within_limit(host)) {
            if renew.etcd.insert(host.to_owned(), self.addresses(host)).is_none() {
                draft.confirm.push(format!(
                    "issue new etcd certificates on {host}: the other members reject its certificates"
                ));
            }
        }
    }

    /// Returns the control planes to restart so that they reload their certificates. An API server that etcd rejected
    /// would recover by itself, but may wait long before it retries.
    pub(super) fn restart(&self, renew: &Renewal) -> Vec<String> {
        let of_etcd = !renew.etcd.is_empty() || !renew.copies.is_empty() || !renew.again.is_empty();
        let planes = self.hosts().filter(|(host, kube)| {
            let renewed = self
                .due(host, &kube.certificates)
                .iter()
                .any(|one| one.issuer() == Issuer::Kubeadm);
            let outdated = kube.outdated(self.kube_view.now()).next().is_some();
            // A kubelet with an expired certificate exits, so its API server has to be started and waited for.
            let refused =
                (of_etcd || renew.hosts.contains_key(*host)) && !self.kube_view.serves(host);
            kube.manifests.contains_key("kube-apiserver")
                && self.within_limit(host)
                && (renewed || outdated || refused)
        });
        planes.map(|(host, _)| host.to_owned()).collect()
    }

    /// Plans to renew a host's etcd certificates. The host's own certificates are reissued. Copies of another host's
    /// certificates are copied again; for example, API servers use copies from the first control plane.
    fn of_etcd(&self, host: &str, due: &[&Certificate], renew: &mut Renewal) {
        for one in due.iter().filter(|one| one.issuer() == Issuer::Etcd) {
            let owner = one.owner();
            if owner == host {
                renew.etcd.insert(host.to_owned(), self.addresses(host));
            } else {
                renew.copies.push(CopiedCertificate {
                    host: host.to_owned(),
                    from: owner.to_owned(),
                    path: one.path.clone(),
                });
            }
        }
    }

    fn addresses(&self, host: &str) -> Vec<String> {
        let wanted = self.view.wanted;
        let member = wanted.hosts.iter().find(|one| one.host == host);
        let node = wanted.nodes.iter().find(|one| one.host == host);
        let urls = member.into_iter().flat_map(|one| [&one.peer_url, &one.client_url]);
        let all = urls.chain(node.and_then(|one| one.address.as_ref()));
        all.filter(|one| !one.is_empty()).cloned().collect()
    }

    fn of_kubernetes(
        &self,
        host: &str,
        kube: &KubeHost,
        due: &[&Certificate],
        renew: &mut Renewal,
    ) -> Result<(), RefusalBuilder> {
        self.of_kubeadm((host, kube), due, renew)?;
        let mut nodes = self.view.wanted.nodes.iter().filter(|node| node.host == host);
        let node = nodes.find(|_| due.iter().any(|one| one.issuer() != Issuer::Etcd));
        renew.hosts.extend(node.map(|node| node_of(node, kube)).transpose()?);
        Ok(())
    }

    /// Refuses if all members reject each other's certificates and have different CAs: the correct CA is unknown.
    fn one_authority(&self) -> Result<(), RefusalBuilder> {
        let mismatch =
            |node: &&EtcdNode<'_>| node.verdict == MemberVerdict::CertMismatch && !node.declared();
        let at_odds: Vec<&EtcdNode<'_>> = self.view.members().filter(mismatch).collect();
        let runs =
            |node: &EtcdNode<'_>| node.healthy() || node.verdict == MemberVerdict::NoQuorumSurvivor;
        let mut authorities: Vec<_> = at_odds.iter().filter_map(|node| authority(node)).collect();
        authorities.sort_unstable();
        authorities.dedup();
        if authorities.len() < 2 || self.view.members().any(runs) {
            return Ok(());
        }
        let list = names(&at_odds);
        Err(RefusalBuilder::new("P18", format!(
            "{list} reject each other's certificates, and rrecover can't tell which host has the cluster's CA"
        ))
        .seen(at_odds.iter().flat_map(|node| node.reasons.clone()))
        .remedy(
            "mark the host with the wrong certificates as broken, `rrecover inventory mark-broken HOST`, then run \
             again: the marked host gets new certificates from the other host's CA",
        ))
    }

    /// Returns every host's copy of the CA certificate that issued `signed`.
    fn authorities_of<'c>(
        &'c self,
        signed: &'c Certificate,
    ) -> impl Iterator<Item = &'a Certificate> + 'c {
        let all = self.certificates().flat_map(|(_, certificates, _)| certificates);
        all.filter(|one| one.issuer() == Issuer::Nobody && one.common_name == signed.issued_by)
    }

    /// Maps each host to the paths of the CA certificates whose private key it has.
    fn authorities_with_keys(&self) -> IndexMap<String, Vec<String>> {
        let hosts = self.certificates().map(|(host, certificates, _)| {
            let signs = |one: &&Certificate| one.issuer() == Issuer::Nobody && one.has_key;
            let paths = certificates.iter().filter(signs).map(|one| one.path.clone());
            (host.to_owned(), paths.collect::<Vec<_>>())
        });
        hosts.filter(|(_, paths)| !paths.is_empty()).collect()
    }

    /// Picks the hosts that sign the certificates that kubeadm does not renew. Refuses if the hosts' clocks differ.
    pub(super) fn signers(&self, renew: &mut Renewal) -> Result<(), RefusalBuilder> {
        let signs = |kube: &KubeHost| {
            let mut authorities =
                kube.certificates.iter().filter(|one| one.issuer() == Issuer::Nobody);
            authorities.any(|one| one.authority() == "ca" && one.has_key)
        };
        if !renew.hosts.is_empty() {
            let signer = self.hosts().find(|(_, kube)| signs(kube));
            renew.ca_host = signer.map(|(host, _)| host.to_owned());
            if signer.is_none() {
                let mut cas = self.hosts().flat_map(|(_, kube)| &kube.certificates);
                let ca = cas.find(|it| it.issuer() == Issuer::Nobody && it.authority() == "ca");
                let saved = ca.and_then(|ca| signers::keys_of(self.view, ca).into_iter().next());
                let lost = || {
                    no_key(self.view, "ca.key")
                        .remedy("or replace the CA: `rrecover play replace-ca`")
                };
                renew.ca_key = Some(saved.ok_or_else(lost)?);
            }
        }
        if !renew.etcd.is_empty() {
            renew.etcd_ca_host = grow::ca_host(self.view, None);
            let keys = signers::etcd_keys(self.view, renew.etcd_ca_host.as_deref());
            if renew.etcd_ca_host.is_none() {
                renew.etcd_ca_key =
                    Some(keys.first().cloned().ok_or_else(|| no_key(self.view, "ca-key.pem"))?);
            }
            self.one_authority()?;
            let members = self.view.roles.members();
            let (renewed, peers): (Vec<_>, Vec<_>) =
                members.partition(|host| renew.etcd.contains_key(*host));
            renew.ca_key_copies = signers::for_members(self.view, &keys, (&renewed, &peers));
        }
        let hosts = renew.hosts.keys().chain(renew.etcd.keys()).chain(renew.again.keys());
        let signers =
            renew.ca_host.iter().chain(&renew.etcd_ca_host).chain(renew.authorities.keys());
        let keys = renew.ca_key.iter().chain(&renew.etcd_ca_key).chain(&renew.saved_keys);
        grow::clocks(self.view, hosts.chain(signers).map(String::as_str), keys)
    }
}

/// Builds the refusal for an installer-issued certificate that can't be renewed because no host has the CA key.
fn of_installer(view: &EtcdView<'_>, one: &Certificate) -> RefusalBuilder {
    let issues =
        |own: &Conventions| own.certificates.iter().any(|place| one.path.starts_with(place));
    let strategy = Distribution::find(issues).unwrap_or_default().strategy();
    let advice = (strategy.advice)(Topic::LostCaKey { certificate: &one.path });
    let is_pem = one.path.rsplit('.').next() == Some("pem");
    no_key(view, if is_pem { "kube-ca-key.pem" } else { "ca.key" }).ways(advice.map(Remedy::from))
}

/// Returns the validity period of the CA that a member trusts. Callers compare these periods to tell CAs apart.
pub(super) fn authority(node: &EtcdNode<'_>) -> Option<(i64, i64)> {
    let certificates = &node.etcd()?.certificates;
    let ca = certificates.iter().find(|one| one.path.ends_with("/ca.pem"))?;
    Some((ca.not_before, ca.not_after))
}

fn no_key(view: &EtcdView<'_>, file: &str) -> RefusalBuilder {
    RefusalBuilder::new("I-19", format!("no reachable host has the CA key `{file}`"))
        .remedy(signers::from_backup(view))
        .remedy("or restore the CA key on one host, from a powered-off host")
}

/// Returns the host and its node name from the inventory. Refuses if the kubelet uses a different node name.
fn node_of(wanted: &WantedNode, kube: &KubeHost) -> Result<(String, String), RefusalBuilder> {
    match &kube.node {
        Some(node) if *node != wanted.node => {
            let reason = format!(
                "the kubelet on {} runs as node `{node}`, not as `{}`",
                wanted.host, wanted.node
            );
            Err(RefusalBuilder::new("P19", reason)
                .seen([format!("the node name in the inventory is `{}`", wanted.node)])
                .remedy(format!(
                    "if the kubelet's name is correct, set `kube_override_hostname: {node}` for that host"
                )))
        }
        _ => Ok((wanted.host.clone(), wanted.node.clone())),
    }
}

//! Determines an etcd host's certificates and their paths.

use rrecover_state::layout::Layout;

/// The kinds of certificates on a Kubespray host.
pub(super) const KINDS: [&str; 3] = ["member", "admin", "node"];
/// The kinds of certificates on an openshift-ansible host, whose file names do not include the host.
pub(super) const UNNAMED_KINDS: [&str; 2] = ["server", "peer"];
/// The client certificate that kubeadm stores with those of a member.
const HEALTH_CHECK: &str = "healthcheck-client";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Files {
    pub(super) kind: &'static str,
    pub(super) certificate: String,
    pub(super) key: String,
    /// The path of the CA certificate that verifies this certificate.
    pub(super) ca: String,
}

impl Files {
    /// Returns the host's certificate files: the default paths for `kinds`, unless etcd is configured with others.
    pub(super) fn of(layout: &Layout, host: &str, kinds: &[&'static str]) -> Vec<Self> {
        let directory = &layout.cert_dir;
        let usual = |kind: &&'static str| {
            let (certificate, key, ca) = if UNNAMED_KINDS.contains(kind) {
                (format!("{kind}.crt"), format!("{kind}.key"), "ca.crt")
            } else {
                (format!("{kind}-{host}.pem"), format!("{kind}-{host}-key.pem"), "ca.pem")
            };
            let path = |name: &str| format!("{directory}/{name}");
            Self { kind, certificate: path(&certificate), key: path(&key), ca: path(ca) }
        };
        let configured = Self::configured(layout);
        let is_kubespray = |files: &Self| {
            files.certificate.starts_with(&format!("{directory}/member-"))
                && files.ca == format!("{directory}/ca.pem")
        };
        if layout.in_container || configured.iter().all(is_kubespray) {
            return kinds.iter().map(usual).collect();
        }
        configured
    }

    /// Returns the peer and server certificates in etcd's configuration; one file may serve as both. A pod with kubeadm's file names also has
    /// its client certificate.
    fn configured(layout: &Layout) -> Vec<Self> {
        let settings = layout.member_settings();
        let files = |(kind, prefix)| {
            let path = |name: &str| settings.get(&format!("{prefix}{name}_FILE")).cloned();
            Some(Self {
                kind,
                certificate: path("CERT")?,
                key: path("KEY")?,
                ca: path("TRUSTED_CA")?,
            })
        };
        let kinds = [("peer", "ETCD_PEER_"), ("server", "ETCD_")];
        let mut all: Vec<Self> = kinds.into_iter().filter_map(files).collect();
        all.dedup_by(|one, other| one.certificate == other.certificate);
        all.reverse();
        let client = all.first().filter(|_| !layout.has_member()).and_then(|server| {
            let stem =
                format!("{}/{HEALTH_CHECK}", server.certificate.strip_suffix("/server.crt")?);
            let [certificate, key] = ["crt", "key"].map(|end| format!("{stem}.{end}"));
            Some(Self { kind: HEALTH_CHECK, certificate, key, ca: server.ca.clone() })
        });
        all.extend(client);
        all
    }

    /// Returns whether the certificate is never a server's, and so needs no addresses.
    pub(super) fn is_for_client(&self) -> bool {
        self.kind == HEALTH_CHECK
    }

    /// Returns whether the member presents this certificate to its peers.
    pub(super) fn is_for_peers(&self) -> bool {
        ["member", "peer"].contains(&self.kind)
    }
}

//! Determines when a certificate is due for renewal and, from its path, which component renews it.

use super::status::{Certificate, KubeHost, ROUNDED};
use crate::distribution::Distribution;

/// The component that renews a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Issuer {
    /// Nothing renews a CA certificate, because every component trusts the existing one.
    Nobody,
    /// kubeadm renews the certificate on a control plane host.
    Kubeadm,
    /// The kubelet renews the certificate with a signing request, as long as the API server still authenticates it.
    Kubelet,
    /// etcd's own CA signs the new certificate. This applies to clusters where systemd runs etcd.
    Etcd,
    /// openshift-ansible or RKE issued the certificate. rrecover reissues it with the same contents.
    Installer,
    /// Another tool renews the certificate, or nothing does. The cluster does not depend on it.
    Other,
}

/// The difference between two clocks, in seconds, above which neither can tell whether a certificate has expired.
pub const FAR_OFF: i64 = 3600;
/// How many seconds may pass between reading the clock and a certificate, which may be issued meanwhile.
const JUST_ISSUED: i64 = 60;

/// Path suffixes of the CA certificates that openshift-ansible and RKE create.
const THEIR_AUTHORITIES: &[&str] = &["ca.crt", "ca-bundle.crt", "service-signer.crt", "-ca.pem"];

/// Path suffixes of the certificates that kubeadm issues.
const OF_KUBEADM: &[&str] = &[
    "/apiserver.crt",
    "/apiserver-kubelet-client.crt",
    "/apiserver-etcd-client.crt",
    "/front-proxy-client.crt",
    "/etcd/server.crt",
    "/etcd/peer.crt",
    "/etcd/healthcheck-client.crt",
    "/admin.conf",
    "/super-admin.conf",
    "/controller-manager.conf",
    "/scheduler.conf",
];

/// The certificate files that each control plane process does not fully reload after it starts. Process names are
/// truncated to 15 characters, as in the kernel.
const READ_AT_START: &[(&str, &[&str])] = &[
    // The API server reloads `apiserver.crt`, which Kubespray replaces while it runs.
    ("kube-apiserver", &["/apiserver-kubelet-client.crt", "/ssl/kube-apiserver.pem"]),
    ("kube-controller", &["/controller-manager.conf", "/ssl/kube-controller-manager.pem"]),
    ("kube-scheduler", &["/scheduler.conf", "/ssl/kube-scheduler.pem"]),
];

impl Certificate {
    /// Returns the component that renews this certificate.
    pub fn issuer(&self) -> Issuer {
        let ends = |ends: &[&str]| ends.iter().any(|end| self.path.ends_with(end));
        let name = self.path.rsplit('/').next().unwrap_or_default();
        let of_etcd = ["member-", "admin-", "node-"].iter().any(|kind| name.starts_with(kind));
        let of_installer =
            Distribution::all(|one| one.certificates).any(|place| self.path.starts_with(place));
        if ends(&["/ca.crt", "/front-proxy-ca.crt", "/ca.pem"])
            || (of_installer && ends(THEIR_AUTHORITIES))
        {
            Issuer::Nobody
        } else if of_installer {
            Issuer::Installer
        } else if ends(OF_KUBEADM) {
            Issuer::Kubeadm
        } else if ends(&["/kubelet-client-current.pem", "/kubelet.conf"]) {
            Issuer::Kubelet
        } else if of_etcd {
            Issuer::Etcd
        } else {
            Issuer::Other
        }
    }

    /// Whether the file is named like a CA's certificate.
    pub fn is_ca(&self) -> bool {
        self.authority.is_some() || self.issuer() == Issuer::Nobody
    }

    /// Whether the certificate has expired or expires within `seconds`. The window is at most 90 % of the lifetime, so
    /// a new certificate is never due. For a kubelet certificate it is at most 10 %: the kubelet renews it earlier.
    pub fn is_due(&self, now: i64, seconds: i64) -> bool {
        let life = self.not_after.saturating_sub(self.not_before);
        let most = if self.issuer() == Issuer::Kubelet { life / 10 } else { life / 10 * 9 };
        self.not_after.saturating_sub(now) < seconds.min(most)
    }

    /// Whether the certificate is not valid yet, as one that was issued while a clock was ahead.
    pub fn is_early(&self, now: i64) -> bool {
        self.not_before > now.saturating_add(JUST_ISSUED)
    }

    /// Returns "expires on DATE" for messages, "expired on DATE" once the Unix time `now` is past it, or when it
    /// becomes valid.
    pub fn expiry(&self, now: i64) -> String {
        if self.is_early(now) {
            return format!("is not valid before {}", day(self.not_before));
        }
        let verb = if self.not_after < now { "expired" } else { "expires" };
        format!("{verb} on {}", day(self.not_after))
    }

    /// Whether the certificate's expiry matters. The kubelet's self-signed serving certificate is never renewed, but no
    /// client verifies it either.
    pub fn counts(&self) -> bool {
        !self.path.ends_with("/pki/kubelet.crt")
    }

    /// Returns the host in the file name of a certificate signed by etcd's CA: `HOST` in `node-HOST.pem`.
    pub fn owner(&self) -> &str {
        let name = self.path.rsplit('/').next().unwrap_or_default();
        name.split_once('-').map_or("", |(_, rest)| rest.trim_end_matches(".pem"))
    }

    /// Returns kubeadm's name for the CA that signs this certificate (or for the CA itself).
    pub fn authority(&self) -> &'static str {
        if self.path.contains("/etcd/") || self.path.ends_with("/apiserver-etcd-client.crt") {
            "etcd-ca"
        } else if self.path.contains("/front-proxy-") {
            "front-proxy-ca"
        } else {
            "ca"
        }
    }
}

/// Returns a host's renewable certificates that are due. Those of kubeadm count only on a host with an API server or
/// an etcd member.
pub fn due(all: &[Certificate], now: i64, seconds: i64) -> impl Iterator<Item = &Certificate> {
    renewable(all).filter(move |one| one.is_due(now, seconds))
}

/// Like [`due`], with those that are not valid yet, neither by this machine's clock nor by that of their `host`.
pub fn to_renew(
    all: &[Certificate],
    (now, host): (i64, i64),
    seconds: i64,
) -> impl Iterator<Item = &Certificate> {
    renewable(all).filter(move |one| one.is_due(now, seconds) || one.is_early(now.max(host)))
}

fn renewable(all: &[Certificate]) -> impl Iterator<Item = &Certificate> {
    let serves = all.iter().any(|one| one.path.ends_with("/apiserver.crt"));
    let is_member = all.iter().any(|one| one.path.ends_with("/etcd/peer.crt"));
    all.iter().filter(move |one| match one.issuer() {
        Issuer::Kubeadm => serves || (is_member && one.authority() == "etcd-ca"),
        Issuer::Kubelet | Issuer::Etcd | Issuer::Installer => true,
        Issuer::Nobody | Issuer::Other => false,
    })
}

/// Formats a Unix time as a date, for messages.
pub fn day(seconds: i64) -> String {
    let time = jiff::Timestamp::from_second(seconds);
    time.map_or_else(|_| "(invalid date)".to_owned(), |time| time.strftime("%F").to_string())
}

impl KubeHost {
    /// Returns the API server's client certificate for etcd, if the operator has issued it under a name of their own.
    pub fn own_etcd_client(&self) -> Option<&Certificate> {
        let server = self.facts.manifests_of("kube-apiserver").next()?;
        let path = server.on_host(server.flags.get("etcd-certfile")?)?;
        self.certificates.iter().find(|it| it.path == path && it.issuer() == Issuer::Other)
    }

    /// Returns the processes that started before their certificates were renewed, and so still use the old ones.
    pub fn outdated(&self, now: i64) -> impl Iterator<Item = &str> {
        let newest = move |files: &[&str]| {
            let read = |one: &&Certificate| files.iter().any(|file| one.path.ends_with(file));
            // Ignore modification times in the future: they come from a wrong clock.
            let written = self.certificates.iter().filter(read).map(|one| one.written);
            written.filter(|written| *written <= now).max()
        };
        let all = READ_AT_START.iter().copied().chain(Distribution::all(|one| one.read_at_start));
        let known = all.filter_map(move |(process, files)| {
            let started = self.processes.get(process)?;
            (newest(files)? > started + ROUNDED).then_some(process)
        });
        // A renewal restarts only control planes, and only there do kubeconfigs contain certificates.
        let pods = self
            .facts
            .pods
            .stale_pods
            .iter()
            .filter(|_| self.manifests.contains_key("kube-apiserver"));
        known.chain(pods.map(String::as_str))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400;

    fn certificate(path: &str, life: i64, left: i64) -> Certificate {
        Certificate {
            path: path.to_owned(),
            common_name: String::new(),
            issued_by: String::new(),
            not_before: (left - life) * DAY,
            not_after: left * DAY,
            written: 0,
            has_key: false,
            authority: None,
        }
    }

    #[test]
    fn who_renews_a_certificate_is_told_by_its_file() {
        let cases = [
            ("/etc/kubernetes/ssl/ca.crt", Issuer::Nobody, "ca"),
            ("/etc/kubernetes/pki/etcd/ca.crt", Issuer::Nobody, "etcd-ca"),
            ("/etc/kubernetes/pki/front-proxy-ca.crt", Issuer::Nobody, "front-proxy-ca"),
            ("/etc/kubernetes/ssl/apiserver.crt", Issuer::Kubeadm, "ca"),
            ("/etc/kubernetes/pki/apiserver-etcd-client.crt", Issuer::Kubeadm, "etcd-ca"),
            ("/etc/kubernetes/pki/etcd/peer.crt", Issuer::Kubeadm, "etcd-ca"),
            ("/etc/kubernetes/ssl/front-proxy-client.crt", Issuer::Kubeadm, "front-proxy-ca"),
            ("/etc/kubernetes/scheduler.conf", Issuer::Kubeadm, "ca"),
            ("/etc/kubernetes/kubelet.conf", Issuer::Kubelet, "ca"),
            ("/var/lib/kubelet/pki/kubelet-client-current.pem", Issuer::Kubelet, "ca"),
            ("/var/lib/kubelet/pki/kubelet.crt", Issuer::Other, "ca"),
            ("/etc/ssl/etcd/ssl/ca.pem", Issuer::Nobody, "etcd-ca"),
            ("/etc/ssl/etcd/ssl/member-node-1.example.org.pem", Issuer::Etcd, "etcd-ca"),
            ("/etc/kubernetes/ssl/webhook.crt", Issuer::Other, "ca"),
            ("/root/.kube/config", Issuer::Other, "ca"),
            ("/etc/origin/master/admin.kubeconfig", Issuer::Installer, "ca"),
            ("/etc/origin/master/master.etcd-ca.crt", Issuer::Nobody, "ca"),
            ("/etc/kubernetes/ssl/kube-etcd-10-0-0-1.pem", Issuer::Installer, "ca"),
            ("/etc/kubernetes/ssl/kube-ca.pem", Issuer::Nobody, "ca"),
        ];
        for (path, issuer, authority) in cases {
            let one = certificate(path, 365, 365);
            assert_eq!((one.issuer(), one.authority()), (issuer, authority), "{path}");
        }
        let one = certificate("/etc/ssl/etcd/ssl/member-node-1.example.org.pem", 365, 365);
        assert_eq!(one.owner(), "node-1.example.org");
    }

    #[test]
    fn what_was_just_issued_is_never_due() {
        let (kubeadm, kubelet) = ("/admin.conf", "/kubelet-client-current.pem");
        let cases = [
            // file, life, left, renewed before, due; all in days
            (kubeadm, 365, -1, 30, true),
            (kubeadm, 365, 29, 30, true),
            (kubeadm, 365, 31, 30, false),
            (kubeadm, 365, 300, 3650, true),
            (kubeadm, 365, 365, 3650, false),
            (kubeadm, 20, 20, 30, false),
            (kubeadm, 20, -1, 0, true),
            (kubelet, 365, 29, 30, true),
            // It renews by itself when at most three tenths of its life are left.
            (kubelet, 30, 9, 30, false),
            (kubelet, 30, 2, 30, true),
        ];
        for (file, life, left, before, due) in cases {
            let one = certificate(file, life, left);
            assert_eq!(one.is_due(0, before * DAY), due, "{file} {life} {left} {before}");
        }
    }
}

//! Certificates by the files that they are in: who renews one, and when that is due.

use super::status::{Certificate, KubeHost, ROUNDED};
use crate::distribution::Distribution;

/// Who renews a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Issuer {
    /// An authority itself. It is never renewed, as everything trusts the old one.
    Nobody,
    /// kubeadm, on a control plane.
    Kubeadm,
    /// The kubelet, by a request to the API server, as long as that lets it in.
    Kubelet,
    /// etcd's own authority, where systemd runs etcd.
    Etcd,
    /// openshift-ansible or RKE. We sign it again as it is.
    Installer,
    /// Somebody else, or nobody needs to: nothing of the cluster rests on it.
    Other,
}

/// What distributions call the certificates of their CAs, by the ends of the paths.
const THEIR_AUTHORITIES: &[&str] = &["ca.crt", "ca-bundle.crt", "service-signer.crt", "-ca.pem"];

/// What kubeadm issues, by the ends of the paths.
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

/// What each process of a control plane reads when it starts, and not again or not all of it. The
/// kernel keeps fifteen letters of a name.
const READ_AT_START: &[(&str, &[&str])] = &[
    // It reloads `apiserver.crt`, which Kubespray replaces under it.
    ("kube-apiserver", &["/apiserver-kubelet-client.crt", "/ssl/kube-apiserver.pem"]),
    ("kube-controller", &["/controller-manager.conf", "/ssl/kube-controller-manager.pem"]),
    ("kube-scheduler", &["/scheduler.conf", "/ssl/kube-scheduler.pem"]),
];

impl Certificate {
    /// Who renews it.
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

    /// Whether it has ended, or ends within so many seconds. What was just issued never does, however
    /// short it lives; and a kubelet has its own renewed before the last tenth of its life.
    pub fn is_due(&self, now: i64, seconds: i64) -> bool {
        let life = self.not_after.saturating_sub(self.not_before);
        let most = if self.issuer() == Issuer::Kubelet { life / 10 } else { life / 10 * 9 };
        self.not_after.saturating_sub(now) < seconds.min(most)
    }

    /// Whether anybody minds its end. The kubelet signs this one itself and never again, and nobody
    /// checks it.
    pub fn counts(&self) -> bool {
        !self.path.ends_with("/pki/kubelet.crt")
    }

    /// Whose it is, of those that etcd's authority signs: `node-HOST.pem`.
    pub fn owner(&self) -> &str {
        let name = self.path.rsplit('/').next().unwrap_or_default();
        name.split_once('-').map_or("", |(_, rest)| rest.trim_end_matches(".pem"))
    }

    /// The authority that signs it, or that it is, as kubeadm calls it.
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

/// Those of one host that are due and are renewed on it. kubeadm works where an API server is.
pub fn due(all: &[Certificate], now: i64, seconds: i64) -> impl Iterator<Item = &Certificate> {
    let serves = all.iter().any(|one| one.path.ends_with("/apiserver.crt"));
    all.iter().filter(move |one| {
        let here = match one.issuer() {
            Issuer::Kubeadm => serves,
            Issuer::Kubelet | Issuer::Etcd | Issuer::Installer => true,
            Issuer::Nobody | Issuer::Other => false,
        };
        here && one.is_due(now, seconds)
    })
}

/// The day of a time in seconds since 1970, for sentences.
pub fn day(seconds: i64) -> String {
    let time = jiff::Timestamp::from_second(seconds);
    time.map_or_else(|_| "in another age".to_owned(), |time| time.strftime("%F").to_string())
}

impl KubeHost {
    /// Processes that still run with what they read before it was renewed.
    pub fn outdated(&self, now: i64) -> impl Iterator<Item = &str> {
        let newest = move |files: &[&str]| {
            let read = |one: &&Certificate| files.iter().any(|file| one.path.ends_with(file));
            // A time to come was written under a wrong clock, and says nothing.
            let written = self.certificates.iter().filter(read).map(|one| one.written);
            written.filter(|written| *written <= now).max()
        };
        let all = READ_AT_START.iter().copied().chain(Distribution::all(|one| one.read_at_start));
        all.filter_map(move |(process, files)| {
            let started = self.processes.get(process)?;
            (newest(files)? > started + ROUNDED).then_some(process)
        })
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

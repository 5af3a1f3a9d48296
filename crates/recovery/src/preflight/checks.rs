//! Checks the needs of a plan's steps against what a host shows.

use rrecover_probe::parts::{Inspector, Parts};
use rrecover_state::distribution::kubespray::defaults::KUBELET_DIR;
use rrecover_state::layout::{KubeLayout, Layout, parent};
use rrecover_state::paths::Deployment;
use rrecover_steps::needs::Need;
use std::path::Path;

/// Marks a line as a note, which is shown with the plan and causes no refusal.
pub(super) const NOTE: &str = "note: ";

/// What is known about a host before it is asked.
pub(super) struct Known {
    pub(super) etcd: Layout,
    pub(super) kube: Box<KubeLayout>,
    /// The directory in which the data is renamed; `None` if there is no data to move.
    pub(super) data_parent: Option<String>,
    /// Whether it gets its configuration from a peer.
    pub(super) joins: bool,
}

impl Known {
    /// Returns a line for each part of a need that the host does not meet. `survey` is that of the need's peer.
    pub(super) fn unmet(&self, host: &Inspector<'_>, need: &Need, survey: &str) -> Vec<String> {
        let config_dir = &*self.kube.config_dir;
        let lines = match need {
            Need::Binary(name) => vec![installed(host, name)],
            Need::File(path) => vec![(!host.is("-f", path)).then(|| format!("{path} is missing"))],
            Need::Creatable(path) => vec![creatable(host, path)],
            Need::Replaceable(path) => vec![replaceable(host, path)],
            Need::RunDirectory => vec![writable(host, "/var/lib/rrecover")],
            Need::MovableData => self.movable_data(host),
            Need::CertificateDirectory => vec![writable(host, &self.etcd.cert_dir)],
            Need::Configuration => self.configuration(host),
            Need::Unit => vec![self.unit(host)],
            Need::NodeDirectories => vec![writable(host, config_dir), writable(host, KUBELET_DIR)],
            Need::Administrator => vec![(!self.kube.has_administrator()).then(|| {
                format!("the plan needs an administrator: copy admin.conf to {config_dir}")
            })],
            Need::KubeadmRenewal(days) => self.renewal(host, *days),
            Need::LikeNode { peer, .. } => like_node(host, peer, &Parts { text: survey.into() }),
            // A host that has joined has its own.
            Need::SharedFiles { .. } if host.is("-f", &format!("{config_dir}/kubelet.conf")) => {
                vec![]
            }
            Need::SharedFiles { peer, .. } => {
                let missing = |path| {
                    Some(format!("a control plane needs {path}, which is missing on {peer}"))
                };
                let hint = "if the CA is external, add `-e kube_signing_dir=DIRECTORY` to get signing requests";
                let hint = survey.contains("ca.key").then(|| hint.to_owned());
                survey.lines().map(missing).chain([hint]).collect()
            }
            Need::Uncopied { peer, .. } => {
                let files =
                    Vec::from_iter(survey.lines().filter(|it| !host.is("-f", it))).join(", ");
                vec![
                    (!files.is_empty())
                        .then(|| format!("{NOTE}will not get these files from {peer}: {files}")),
                ]
            }
        };
        lines.into_iter().flatten().collect()
    }

    fn movable_data(&self, host: &Inspector<'_>) -> Vec<Option<String>> {
        let mut lines = vec![self.data_parent.as_ref().and_then(|it| writable(host, it))];
        if let Some(log) = &self.etcd.wal_dir {
            lines.push(writable(host, parent(log)));
            lines.push(host.mount_points().contains(&host.real_path(log)).then(|| {
                format!("{log} (ETCD_WAL_DIR) is a mount point, where etcd cannot create a WAL: use a subdirectory")
            }));
        }
        lines
    }

    fn configuration(&self, host: &Inspector<'_>) -> Vec<Option<String>> {
        let etcd = &*self.etcd.installation;
        if !matches!(etcd.deployment, None | Some(Deployment::Host)) {
            return Vec::new();
        }
        let has_none = !self.joins && etcd.settings.as_ref().is_none_or(|it| it.pairs().is_empty());
        let mut lines = vec![
            has_none
                .then(|| format!("etcd has no configuration in its unit or in {}", etcd.env_file)),
        ];
        let usual = std::slice::from_ref(&etcd.env_file);
        for path in if self.etcd.files.is_empty() { usual } else { &self.etcd.files } {
            // A package's unit is never changed, nor a file without the member's identity.
            let is_packaged = path.starts_with("/lib/") || path.starts_with("/usr/lib/");
            let is_changed = !host.is("-e", path) | host.contains(&["-i", "initial.cluster"], path);
            let found = [writable(host, path), replaceable(host, path)];
            lines.extend(found.into_iter().filter(|_| is_changed && !is_packaged));
        }
        lines
    }

    fn unit(&self, host: &Inspector<'_>) -> Option<String> {
        let etcd = &*self.etcd.installation;
        (etcd.is(Deployment::Host) && !etcd.is_pod && !self.joins).then_some(())?;
        match host.unit(&etcd.unit).get("LoadState") {
            "masked" => Some(format!("the unit `{}` is masked", etcd.unit)),
            "not-found" => Some(format!("there is no unit `{}`", etcd.unit)),
            _ => None,
        }
    }

    /// Applies only to a control plane whose API server's certificate expires within so many `days`.
    fn renewal(&self, host: &Inspector<'_>, days: u64) -> Vec<Option<String>> {
        let (own, usual) = (&*self.kube.kube_cert_dir, format!("{}/pki", self.kube.config_dir));
        let directory = if host.is("-d", own) { own } else { &usual };
        let (path, seconds) = (format!("{directory}/apiserver.crt"), days.saturating_mul(86_400));
        let lasts =
            host.run("openssl x509 -noout -checkend", [&seconds.to_string(), "-in", &path]).1;
        let is_due = (host.is("-s", &path) & host.binary("openssl").is_some()) && !lasts;
        let found = [installed(host, "kubeadm"), writable(host, directory)];
        found.into_iter().filter(|_| is_due).collect()
    }
}

fn like_node(host: &Inspector<'_>, peer: &str, parts: &Parts) -> Vec<Option<String>> {
    let check = |(word, value)| {
        match word {
        "program" | "file" | "own" => creatable(host, value),
        "tool" => installed(host, value),
        "module" => lacks_module(host, value).then(|| {
            format!(
                "kernel {} lacks the module `{value}`, which {peer} has loaded: install its package, such as \
                 kernel-modules-extra",
                host.text("/proc/sys/kernel/osrelease").trim()
            )
        }),
        "swap" => host.has_swap().then(|| format!("swap is on here but off on {peer}: the kubelet would not start")),
        _ => None,
    }
    };
    parts.lines().map(check).collect()
}

/// Whether a kernel module is not loaded, and cannot be. A package may still bring `modprobe` itself.
fn lacks_module(host: &Inspector<'_>, name: &str) -> bool {
    let is_loadable = host.run("timeout 20 modprobe -n -q", [name]).1;
    let has_tool = host.binary("modprobe").is_some();
    !host.is("-d", &format!("/sys/module/{name}")) && has_tool && !is_loadable
}

fn installed(host: &Inspector<'_>, name: &str) -> Option<String> {
    host.binary(name).is_none().then(|| format!("`{name}` is not installed"))
}

/// Checks that a path is writable, or its nearest ancestor that exists.
fn writable(host: &Inspector<'_>, path: &str) -> Option<String> {
    let ancestors = Path::new(if path.is_empty() { "/" } else { path }).ancestors();
    let tested =
        ancestors.filter_map(Path::to_str).map(|it| (it, host.is("-e", it), host.is("-w", it)));
    let (nearest, _, is_writable) = Vec::from_iter(tested).into_iter().find(|it| it.1)?;
    (!is_writable).then(|| format!("{nearest} is read-only or immutable"))
}

fn creatable(host: &Inspector<'_>, path: &str) -> Option<String> {
    let exists = host.is("-e", path);
    writable(host, parent(path)).filter(|_| !exists)
}

fn replaceable(host: &Inspector<'_>, path: &str) -> Option<String> {
    writable(host, parent(&host.real_path(path)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_probe::parts::inspect;
    use rrecover_ssh::LocalConnection;
    use rrecover_state::kube::paths::KubePaths;

    /// `modprobe` is a stand-in that knows one module.
    #[tokio::test]
    async fn a_node_needs_the_tools_and_kernel_modules_of_its_peer() {
        let directory = tempfile::tempdir().unwrap();
        let modprobe = "#!/bin/sh\n[ \"$*\" = '-n -q rr_present' ]\n";
        rrecover_testing::write_script(directory.path().join("modprobe"), modprobe);
        let layout =
            KubeLayout::declared(&KubePaths::default(), directory.path().to_str().unwrap());
        let text = "module\trr_present\nmodule\trr_absent\ntool\tsh\ntool\trr-tool\nfile\t/proc/1/none/file\n";
        let parts = Parts { text: text.to_owned() };
        let check = |host: &Inspector<'_>| like_node(host, "node1", &parts);
        let said =
            inspect((&LocalConnection::new("here"), None), &layout, None, check).await.unwrap();
        assert!(
            said[1].as_ref().unwrap().contains("`rr_absent`, which node1 has loaded"),
            "{said:?}"
        );
        let lacking = ["`rr-tool` is not installed", "/proc/1 is read-only or immutable"];
        assert_eq!(said[3..], lacking.map(|it| Some(it.to_owned())));
        assert_eq!([&said[0], &said[2]], [&None; 2]);
    }
}

//! The input of the cases: inventories and probe output that `tools/record.py` recorded, or stand-ins derived from them.

use rrecover_base::etcd_data::SnapshotFile;
use rrecover_state::paths::Deployment;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::{OpenedBackup, OpenedHost, WantedCluster};
use std::path::{Path, PathBuf};

/// A state that is not recorded: `certificates`, but all of them except those of CAs expire tomorrow.
pub(crate) const EXPIRING: &str = "stand-in for expiring";

const DATA: &str = "/var/lib/etcd";

/// The recordings of one distribution.
pub(crate) struct Input {
    directory: PathBuf,
    /// The distribution that they are rewritten for.
    stand_in: Option<&'static str>,
}

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures")
}

impl Input {
    /// What was recorded in a lab of this distribution.
    pub(crate) fn recorded(distribution: &str) -> Self {
        Self { directory: fixtures().join("recordings").join(distribution), stand_in: None }
    }

    /// The recordings of etcd under systemd, with the deployment, the data directory and the inventory of another
    /// distribution. They hold its decisions and plans, but are no evidence of what its hosts would answer.
    pub(crate) fn stand_in(distribution: &'static str) -> Self {
        Self { stand_in: Some(distribution), ..Self::recorded("etcd") }
    }

    /// The recorded state that is closest to `state`, and the etcd host that is lost first.
    pub(crate) fn state_and_last_host<'a>(&self, state: &'a str) -> (&'a str, &'static str) {
        if !self.directory.ends_with("microshift") {
            return (state, "node3");
        }
        // MicroShift has exactly one host.
        match state {
            "new-host" => ("healthy", "node1"),
            "member-lost" | "quorum-lost" => ("all-lost", "node1"),
            _ => (state, "node1"),
        }
    }

    /// The inventory, then the groups that are added in this state, then those of a stand-in.
    pub(crate) fn inventories(&self, state: &str) -> Vec<PathBuf> {
        let added = Some(self.directory.join(format!("{state}.ini"))).filter(|file| file.exists());
        let stand_in = self.stand_in.map(|name| fixtures().join(format!("stand_ins/{name}.ini")));
        let recorded = match self.stand_in {
            // Its variables describe etcd under systemd.
            Some(_) => "inventory/inventory.ini",
            None => "inventory",
        };
        let worker =
            self.has_new_worker(state).then(|| fixtures().join("stand_ins/new-worker.ini"));
        [self.directory.join(recorded)]
            .into_iter()
            .chain(added)
            .chain(stand_in)
            .chain(worker)
            .collect()
    }

    /// Whether a stand-in for Kubernetes has the empty host `worker2`.
    fn has_new_worker(&self, state: &str) -> bool {
        state == "new-host" && matches!(self.stand_in, Some("kubeadm" | "kubespray"))
    }

    /// What the probes saw in this state.
    pub(crate) fn status(&self, state: &str) -> ClusterStatus {
        if state == EXPIRING {
            return expiring(self.status("certificates"));
        }
        let text = std::fs::read_to_string(self.directory.join(format!("{state}.json"))).unwrap();
        let Some(name) = self.stand_in else { return serde_json::from_str(&text).unwrap() };
        let (deployment, text) = match name {
            "kubespray" => (Deployment::Host, text),
            // Its members are named after their nodes.
            "kubeadm" => {
                let rename =
                    |text: String, n| text.replace(&format!("etcd{n}"), &format!("node{n}"));
                (Deployment::Kubeadm, (1..=3).fold(text, rename))
            }
            "k0s" => (Deployment::Server, text.replace(DATA, "/var/lib/k0s/etcd")),
            _ => {
                let data = format!("/var/lib/rancher/{name}/server/db/etcd");
                (Deployment::Embedded, text.replace(DATA, &data))
            }
        };
        let mut status: ClusterStatus = serde_json::from_str(&text).unwrap();
        let hosts = status.hosts.values_mut().filter_map(|host| host.etcd.as_mut());
        for etcd in hosts.filter(|etcd| etcd.config.is_some()) {
            etcd.deployment = Some(deployment);
            if name == "kubeadm" {
                etcd.manifest = Some("/etc/kubernetes/manifests/etcd.yaml".to_owned());
                etcd.tools.image = Some("etcd:3.6".to_owned());
            }
        }
        if name.starts_with("kube") {
            let workers = &["worker1", "worker2"][..=usize::from(self.has_new_worker(state))];
            crate::kubernetes::add_to(&mut status, workers, name == "kubeadm");
        }
        status
    }
}

/// The status as if its certificates had been issued 364 days earlier, for a year.
fn expiring(mut status: ClusterStatus) -> ClusterStatus {
    const DAY: i64 = 86_400;
    for host in status.hosts.values_mut() {
        let of_etcd = host.etcd.iter_mut().flat_map(|etcd| &mut etcd.certificates);
        let of_kubernetes = host.kube.iter_mut().flatten().flat_map(|kube| &mut kube.certificates);
        for one in of_etcd.chain(of_kubernetes).filter(|one| one.common_name != one.issued_by) {
            (one.not_before, one.not_after) = (one.not_before - 364 * DAY, one.not_before + DAY);
        }
    }
    status
}

/// A stand-in for a snapshot that is older than every recorded cluster.
pub(crate) fn snapshot() -> SnapshotFile {
    SnapshotFile {
        path: "/backup/etcd.db".to_owned(),
        bytes: 20_000_000,
        sha256: "ab".repeat(32),
        has_digest: true,
        revision: 5,
        total_keys: 900,
        cluster_version: Some("3.6.0".to_owned()),
        ..SnapshotFile::default()
    }
}

/// A stand-in for a backup of all etcd hosts.
pub(crate) fn backup(wanted: &WantedCluster) -> OpenedBackup {
    let hosts = wanted.hosts.iter().map(|one| {
        let node = wanted.nodes.iter().find(|node| node.host == one.host);
        let address = one.peer_url.trim_start_matches("https://").trim_end_matches(":2380");
        OpenedHost {
            host: one.host.clone(),
            node: node.map(|node| node.node.clone()),
            address: Some(address.to_owned()),
            files: format!("/backup/{}.files.tar", one.host),
            control_plane: node.is_some_and(|node| node.control_plane),
            has_etcd_pod: false,
            etcd_image: None,
        }
    });
    OpenedBackup {
        id: "01BACKUP".to_owned(),
        taken_at: "2026-01-01T00:00:00Z".to_owned(),
        hosts: hosts.collect(),
        programs: vec!["/backup/programs.tar".to_owned()],
        images: vec!["/backup/images.tar".to_owned()],
        snapshot: Some(snapshot().path),
        ..OpenedBackup::default()
    }
}

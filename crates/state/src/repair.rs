//! Defines the repairs of a host's units and files. Playbooks read them as `cluster.repairs`.

use crate::kube::server::DeletedDatabase;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The variable that names the repairs which `--yes` alone does not confirm.
pub const REPAIR: &str = "rr_repair";

/// The smallest change to one host that may repair a broken link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostRepair {
    pub host: String,
    /// The change, as an imperative phrase.
    pub what: String,
    /// What the change lacks or leaves to do; empty if nothing.
    pub caveat: String,
    /// If `--yes` does not cover the change, the names that the operator has to confirm, separated by commas.
    pub consent: Option<String>,
    pub fix: RepairAction,
    /// The systemd units to restart afterwards.
    pub units: Vec<String>,
    /// The static pod to restart afterwards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<String>,
    /// How the result differs from what the host last ran, or may: the reasons for `consent`. Also names a restart that is left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<String>,
    /// Whether the change reverses a decision of the operator, or chooses among data.
    #[serde(skip)]
    pub is_choice: bool,
    /// Whether the change may let etcd start.
    #[serde(skip)]
    pub starts_etcd: bool,
    /// The static pod whose manifest changes, with its settings afterwards if those are known.
    #[serde(skip)]
    pub leaves: Option<(&'static str, Option<Vec<String>>)>,
    /// The text of [`RepairAction::Write`]. It may contain secrets.
    #[serde(skip)]
    pub content: Option<String>,
}

impl HostRepair {
    /// Returns a repair that needs no consent by name, and restarts nothing.
    pub fn new(host: &str, what: String, fix: RepairAction) -> Self {
        Self {
            host: host.to_owned(),
            what,
            caveat: String::new(),
            consent: None,
            fix,
            units: Vec::new(),
            pod: None,
            differences: Vec::new(),
            is_choice: false,
            starts_etcd: false,
            leaves: None,
            content: None,
        }
    }

    /// Returns the repair that puts back the files of this one, with the same restarts; `None` if files are not what
    /// it has changed.
    pub fn reverted(&self) -> Option<Self> {
        let mut units = self.units.clone();
        if let RepairAction::Stop { unit } = &self.fix {
            units.insert(0, unit.clone());
        } else if !matches!(
            self.fix,
            RepairAction::RemoveFlag { .. }
                | RepairAction::Share { .. }
                | RepairAction::Database { .. }
        ) {
            self.fix.path()?;
        }
        let fix = RepairAction::Revert { of: Box::new(self.fix.clone()) };
        Some(Self {
            units,
            pod: self.pod.clone(),
            leaves: self.leaves.as_ref().map(|(pod, _)| (*pod, None)),
            ..Self::new(&self.host, format!("roll back \"{}\"", self.what), fix)
        })
    }

    /// Returns the names in `consent`.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.consent.iter().flat_map(|names| names.split(','))
    }

    /// Whether `confirmed` has every name that the repair needs.
    pub fn is_confirmed(&self, confirmed: &[String]) -> bool {
        self.names().all(|name| confirmed.iter().any(|it| it == name))
    }

    /// Returns the repair and its differences, as lines of a plan.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        [self.to_string()]
            .into_iter()
            .chain(self.differences.iter().map(|line| format!("  {line}")))
    }
}

/// `on node1, restore /etc/kubernetes/pki/sa.key from node2`
impl fmt::Display for HostRepair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "on {}, {}", self.host, self.what)?;
        if self.caveat.is_empty() { Ok(()) } else { write!(f, " ({})", self.caveat) }
    }
}

/// What the step `host_repair` does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum RepairAction {
    /// Enables a unit. The restart that follows the repairs starts it.
    Start {
        unit: String,
    },
    Unmask {
        unit: String,
    },
    /// Stops a unit, and keeps it from starting at boot. `unit` has its suffix.
    Stop {
        unit: String,
    },
    /// Turns swap off, now and at boot.
    SwapOff,
    /// Moves a file aside that its process creates again.
    MoveAside {
        path: String,
    },
    /// Makes `from` the only manifest of its pod: moves it to `path`, and the others aside.
    UseManifest {
        path: String,
        from: String,
        aside: Vec<String>,
    },
    /// Writes the repair's `content`, which has this digest, with this octal mode, owner and group.
    Write {
        path: String,
        sha256: String,
        permissions: [String; 3],
    },
    /// Moves a file aside, and creates a directory in its place.
    Directory {
        path: String,
    },
    /// Gives a file or directory to `owner`; without one, makes the file executable.
    Permissions {
        path: String,
        owner: Option<String>,
    },
    /// Sets flags in a static pod's manifest. `None` removes a flag.
    SetFlags {
        path: String,
        flags: IndexMap<String, Option<String>>,
    },
    /// Removes a flag from the files of a unit.
    RemoveFlag {
        paths: Vec<String>,
        flag: String,
    },
    /// Replaces a file with a copy.
    Restore {
        path: String,
        source: Source,
    },
    /// Stops the server `unit`, and replaces its SQLite database. `archive` is a backup's part on this machine.
    Database {
        path: String,
        archive: String,
        unit: String,
    },
    /// Writes a SQLite database back that was deleted while its server had it open, and kills that server.
    Undelete {
        path: String,
        from: DeletedDatabase,
    },
    /// Replaces an intact file with that of another control plane. `name` confirms both halves of a key pair.
    Share {
        path: String,
        from: String,
        name: String,
    },
    /// Changes no file: the repair's unit or pod is only restarted.
    Restart {
        name: String,
    },
    /// Labels a Node as a control plane.
    Role {
        node: String,
        taint: bool,
    },
    /// Stops a node and its etcd, and moves their files aside.
    Reset {
        node: String,
        data_dir: String,
    },
    /// Copies a container image from another host.
    Image {
        image: String,
        from: String,
    },
    /// Copies those of these container images that the host lacks, each from the first peer that has it.
    Images {
        images: Vec<String>,
        peers: Vec<String>,
    },
    /// Stops `unit` and all containers, and moves the databases and images in containerd's `root` aside. `database` is
    /// the damaged one, and `state` the directory of the running containers.
    ClearRuntime {
        database: String,
        root: String,
        state: String,
        unit: String,
    },
    /// Imports the container images of a backup. `archive` is a tar file on this machine.
    SavedImages {
        archive: String,
    },
    /// Sets `failurePolicy: Ignore` for a webhook. `object` is its configuration, as `KIND/NAME`.
    IgnoreWebhook {
        object: String,
        webhook: String,
    },
    /// Sets the URL of the API server in a kubeconfig.
    SetServer {
        path: String,
        url: String,
    },
    /// Creates these ClusterRoleBindings of kubeadm's, with the credential in `kubeconfig`.
    Bind {
        names: Vec<String>,
        kubeconfig: String,
    },
    /// Puts back the files that another repair of the same run has changed.
    Revert {
        of: Box<Self>,
    },
}

impl RepairAction {
    /// Whether the repair replaces this file, or corrects its mode.
    pub fn writes(&self, file: &String) -> bool {
        self.path() == Some(file)
            || matches!(self, Self::Share { path, .. } | Self::Permissions { path, .. } if path == file)
    }

    /// Returns the one file whose content changes.
    pub fn path(&self) -> Option<&String> {
        match self {
            Self::UseManifest { path, .. }
            | Self::Write { path, .. }
            | Self::SetFlags { path, .. }
            | Self::SetServer { path, .. }
            | Self::Restore { path, .. }
            | Self::MoveAside { path } => Some(path),
            _ => None,
        }
    }
}

/// Where the copy of a file comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// The file at `path` on a host, which may be the repaired one. `replace` maps its names and addresses to ours.
    /// With `with_key`, the other file of a CA's key pair is copied too, if the repaired host lacks it.
    Host { host: String, path: String, replace: IndexMap<String, String>, with_key: bool },
    /// A backup's tar file on this machine.
    Archive(String),
    /// kubeadm creates the file again.
    Kubeadm(Box<Regeneration>),
}

impl Source {
    /// Returns the source of an unchanged copy of one file.
    pub fn copy(host: &str, path: &str) -> Self {
        let (host, path) = (host.to_owned(), path.to_owned());
        Self::Host { host, path, replace: IndexMap::new(), with_key: false }
    }
}

/// The inputs with which kubeadm creates a file again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Regeneration {
    /// The words after `kubeadm init phase`, or [`Self::KUBELET_CONFIG`].
    pub phase: String,
    pub node: String,
    /// The address and port of the host's API server.
    pub api_server: String,
    /// For etcd's manifest, the host's data directory.
    pub data_dir: Option<String>,
    /// The host from which kubeadm's configuration is read.
    pub read_on: String,
    /// The etcd database on that host; `None` if its API server is ready.
    pub database: Option<String>,
    /// For a manifest, the version of Kubernetes on this host, which differs from the cluster's during an upgrade.
    pub version: Option<String>,
    /// The DNS names and IP addresses that a certificate had.
    #[serde(default)]
    pub names: Vec<String>,
    /// The URL that a kubeconfig had.
    pub server: Option<String>,
}

impl Regeneration {
    /// Stands for the kubelet's configuration, which is copied from kubeadm's ConfigMap.
    pub const KUBELET_CONFIG: &str = "kubelet-config";
}

//! Saves and loads a lab's state in `lab.json`, for later commands.

use super::{LabError, Spec};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const FILE: &str = "lab.json";
const VERSION: u32 = 2;

/// What a host was booted as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// The jump host in front.
    Bastion,
    /// The haproxy in front of the API servers.
    Balancer,
    /// A host of the Kubernetes control plane.
    ControlPlane,
    /// A Kubernetes worker.
    Worker,
    /// A host of etcd and of nothing else.
    Member,
    /// A fresh host: a base system, nothing of etcd and nothing of Kubernetes.
    Spare,
}

impl Role {
    /// Whether such a host is a node of Kubernetes.
    pub fn is_node(self) -> bool {
        matches!(self, Self::ControlPlane | Self::Worker)
    }

    /// Whether such a host is in front of the cluster and not of it.
    pub fn is_in_front(self) -> bool {
        matches!(self, Self::Bastion | Self::Balancer)
    }
}

/// One host of a lab.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Host {
    /// `bastion`, `lb` or `nodeN`.
    pub name: String,
    /// Its fixed address.
    pub address: String,
    /// What it was booted as.
    pub role: Role,
    /// Whether it was booted as a member of an etcd that is not stacked.
    pub member: bool,
    /// N of `nodeN`; 0 for hosts in front.
    pub number: u8,
}

impl Host {
    /// Its address as it stands before a port.
    pub(super) fn in_url(&self) -> String {
        if self.address.contains(':') {
            format!("[{}]", self.address)
        } else {
            self.address.clone()
        }
    }

    /// `etcdN`, as Kubespray's sample inventory names the member on `nodeN`.
    pub fn member_name(&self) -> String {
        format!("etcd{}", self.number)
    }
}

/// Who is in which group. A test writes what an operator would.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Groups {
    /// `kube_control_plane`, in order; empty in a lab without Kubernetes.
    pub kube_control_plane: Vec<String>,
    /// `etcd`, in order; empty when etcd is stacked.
    pub etcd: Vec<String>,
    /// `kube_node`; empty in a lab without Kubernetes.
    pub kube_node: Vec<String>,
    /// `broken_kube_control_plane`.
    pub broken_kube_control_plane: Vec<String>,
    /// `broken_etcd`.
    pub broken_etcd: Vec<String>,
}

impl Groups {
    /// What the inventory says right after boot: every host is what it was booted as, nothing is
    /// broken.
    pub(super) fn of(hosts: &[Host]) -> Self {
        let those = |wanted: &dyn Fn(&Host) -> bool| {
            hosts.iter().filter(|host| wanted(host)).map(|host| host.name.clone()).collect()
        };
        Self {
            kube_control_plane: those(&|host| host.role == Role::ControlPlane),
            etcd: those(&|host| host.member),
            kube_node: those(&|host| host.role == Role::Worker),
            ..Self::default()
        }
    }

    /// The groups by their names in the inventory.
    pub(super) fn named(&self) -> [(&'static str, &[String]); 5] {
        [
            ("kube_control_plane", &self.kube_control_plane),
            ("etcd", &self.etcd),
            ("kube_node", &self.kube_node),
            ("broken_kube_control_plane", &self.broken_kube_control_plane),
            ("broken_etcd", &self.broken_etcd),
        ]
    }

    /// Refuses hosts that the lab does not have.
    pub(super) fn check(&self, hosts: &[Host]) -> Result<(), LabError> {
        let listed = self.named().into_iter().flat_map(|(_, members)| members);
        for name in listed {
            find(hosts, name)?;
        }
        Ok(())
    }
}

/// The host of that name.
pub(super) fn find<'a>(hosts: &'a [Host], name: &str) -> Result<&'a Host, LabError> {
    hosts.iter().find(|host| host.name == name).ok_or_else(|| LabError::UnknownHost {
        host: name.to_owned(),
        known: hosts.iter().map(|host| host.name.as_str()).collect::<Vec<_>>().join(", "),
    })
}

/// A lab as it stands in its file.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct State {
    version: u32,
    pub(super) spec: Spec,
    pub(super) subnet: String,
    pub(super) image: String,
    /// The packages and images of a packaged lab, which every host mounts.
    #[serde(default)]
    pub(super) repository: Option<PathBuf>,
    pub(super) hosts: Vec<Host>,
    /// Each host's public keys as `type base64`.
    pub(super) host_keys: BTreeMap<String, Vec<String>>,
    pub(super) groups: Groups,
}

impl State {
    pub(super) fn new(spec: Spec, subnet: String, image: String, hosts: Vec<Host>) -> Self {
        let groups = Groups::of(&hosts);
        Self {
            version: VERSION,
            spec,
            subnet,
            image,
            repository: None,
            hosts,
            host_keys: BTreeMap::new(),
            groups,
        }
    }

    pub(super) fn load(directory: &Path) -> Result<Self, LabError> {
        let path = directory.join(FILE);
        let text = std::fs::read_to_string(&path).map_err(LabError::file("read", &path))?;
        let state: Self = serde_json::from_str(&text)
            .map_err(|error| LabError::State { path: path.clone(), reason: error.to_string() })?;
        if state.version != VERSION {
            let reason = format!("its format version is {}, expected {VERSION}", state.version);
            return Err(LabError::State { path, reason });
        }
        Ok(state)
    }

    pub(super) fn save(&self, directory: &Path) -> Result<(), LabError> {
        let text = serde_json::to_string_pretty(self).map_err(|error| LabError::State {
            path: directory.join(FILE),
            reason: error.to_string(),
        })?;
        write(&directory.join(FILE), &text)
    }
}

/// Writes a file whole: a reader sees the old text or the new one.
pub(super) fn write(path: &Path, text: &str) -> Result<(), LabError> {
    let beside: PathBuf = path.with_extension("new");
    std::fs::write(&beside, text).map_err(LabError::file("write", &beside))?;
    std::fs::rename(&beside, path).map_err(LabError::file("write", path))
}

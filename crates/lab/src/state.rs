//! Saves and loads a lab's state in `lab.json`, for later commands.

use super::{LabError, Spec};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const FILE: &str = "lab.json";
const VERSION: u32 = 3;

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
            .map(migrate)
            .and_then(serde_json::from_value)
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

/// Converts version 2, which spread the flavour over four keys and the release of Kubernetes over two.
fn migrate(mut state: Value) -> Value {
    if state["version"] != 2 || !state["spec"].is_object() {
        return state;
    }
    state["version"] = VERSION.into();
    let spec = &mut state["spec"];
    spec["flavour"] = match spec["layout"].as_str().unwrap_or("host") {
        _ if spec["packaged"] == true => "packaged",
        _ if spec["plain_kubeadm"] == true => "kubeadm",
        _ if spec["rke2"] == true => "rke2",
        "host" => "kubespray",
        "openshift3" => "okd3",
        layout => layout,
    }
    .into();
    let release = spec["kubernetes_release"].as_str().or(spec["kubernetes_version"].as_str());
    spec["kubernetes_release"] = release.unwrap_or("1.36").into();
    state
}

/// Writes a file whole: a reader sees the old text or the new one.
pub(super) fn write(path: &Path, text: &str) -> Result<(), LabError> {
    let beside: PathBuf = path.with_extension("new");
    std::fs::write(&beside, text).map_err(LabError::file("write", &beside))?;
    std::fs::rename(&beside, path).map_err(LabError::file("write", path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Flavour;
    use crate::KubernetesRelease::{V1_20, V1_33, V1_36};
    use serde_json::json;

    #[test]
    fn a_lab_of_version_2_keeps_its_flavour_and_release() {
        for (old, expected) in [
            (json!({}), (Flavour::Kubespray, V1_36)),
            (
                json!({"layout": "host", "kubernetes_version": "1.20", "kubernetes_release": null}),
                (Flavour::Kubespray, V1_20),
            ),
            (json!({"layout": "openshift3"}), (Flavour::Okd3, V1_36)),
            (json!({"layout": "k3s", "rke2": false}), (Flavour::K3s, V1_36)),
            (json!({"layout": "k3s", "rke2": true}), (Flavour::Rke2, V1_36)),
            (json!({"plain_kubeadm": true, "packaged": false}), (Flavour::Kubeadm, V1_36)),
            (
                json!({"plain_kubeadm": true, "packaged": true, "kubernetes_version": "1.36", "kubernetes_release": "1.33"}),
                (Flavour::Packaged, V1_33),
            ),
        ] {
            let mut stored =
                json!(State::new(Spec::new("x"), String::new(), String::new(), Vec::new()));
            stored["version"] = 2.into();
            let spec = stored["spec"].as_object_mut().unwrap();
            spec.retain(|key, _| key != "flavour" && key != "kubernetes_release");
            spec.extend(old.as_object().cloned().unwrap());
            let directory = tempfile::tempdir().unwrap();
            write(&directory.path().join(FILE), &stored.to_string()).unwrap();
            let spec = State::load(directory.path()).unwrap().spec;
            assert_eq!((spec.flavour, spec.kubernetes_release), expected, "{old}");
        }
    }
}

//! Describes how etcd is installed on a host.

use super::parent;
use crate::distribution::{Deployment, Distribution};
use crate::env_file::EnvFile;
use crate::paths::EtcdPaths;

/// Moving the manifest here stops etcd's pod: the kubelet runs every manifest in its own directory.
pub const STOPPED_MANIFEST: &str = "/var/lib/rrecover/stopped/etcd.yaml";
/// The directory of the binaries that were copied from etcd's image. The file `image` there names that image.
pub const KEPT_BINARIES: &str = "/var/lib/rrecover/etcd";

/// What runs etcd on a host, and with which files. The probe resolves it for itself and for the scripts of steps.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Installation {
    /// `None` if the host shows no etcd, and the inventory does not say how it is deployed.
    pub deployment: Option<Deployment>,
    /// The distribution whose mark the host has, unless the deployment is known without that.
    pub distribution: Option<Distribution>,
    /// The unit of etcd, or of the server that runs it.
    pub unit: String,
    /// The unit as the inventory has it, which the marks of runs are named after.
    pub instance: String,
    /// etcd's own unit, if a server starts one for it.
    pub own_unit: String,
    /// The environment file, or the configuration file that a server writes.
    pub env_file: String,
    /// Whether the kubelet runs etcd, as long as `manifest` exists.
    pub is_pod: bool,
    /// Whether etcd is a pod that a server controls.
    pub is_pod_of_server: bool,
    /// Whether a Kubernetes operator manages etcd's configuration.
    pub has_operator: bool,
    /// The path at which the kubelet runs etcd's manifest.
    pub manifest: String,
    /// The path of the manifest while the pod is stopped.
    pub stopped_manifest: String,
    /// The kubelet's unit.
    pub kubelet_unit: String,
    /// The patterns of the pod's logs.
    pub pod_logs: Vec<String>,
    /// The directory of the certificates of kubeadm's etcd.
    pub pod_cert_dir: String,
    /// The image, if etcd runs in a container.
    pub image: String,
    /// etcd's settings by variable name, without those that may hold a password; `None` if it has no configuration.
    pub settings: Option<EnvFile>,
    /// The prefix that turns a path in `settings` into one of the host.
    pub root: String,
    /// The paths of the CA's certificate and key.
    pub ca: [String; 2],
    /// The paths of each CA, certificate and key that a client may use, the best first. They need not exist.
    pub clients: Vec<[String; 3]>,
}

impl Installation {
    /// Returns what the inventory says, for a host that was not probed.
    pub fn declared(paths: &EtcdPaths) -> Self {
        Self {
            deployment: paths.deployment,
            unit: paths.unit.clone(),
            instance: paths.unit.clone(),
            env_file: paths.env_file.clone(),
            is_pod: paths.deployment == Some(Deployment::Kubeadm),
            manifest: paths.manifest.clone(),
            stopped_manifest: STOPPED_MANIFEST.to_owned(),
            kubelet_unit: "kubelet".to_owned(),
            pod_cert_dir: paths.pod_cert_dir.clone(),
            ..Self::default()
        }
    }

    /// Whether it has this deployment.
    pub fn is(&self, deployment: Deployment) -> bool {
        self.deployment == Some(deployment)
    }

    /// Returns a setting; empty if it is not set.
    pub fn setting(&self, key: &str) -> String {
        self.settings.as_ref().and_then(|it| it.get(key)).unwrap_or_default()
    }

    /// Returns the host's path of the file that a setting names; empty if it is not set.
    pub fn file(&self, key: &str) -> String {
        Some(self.setting(key))
            .filter(|it| !it.is_empty())
            .map_or_default(|it| self.root.clone() + &it)
    }

    /// The patterns of the manifest's places: its own, and those that rrecover or an operator moves it to.
    pub fn manifest_places(&self) -> [String; 3] {
        let aside = format!("{}/etcd.yaml*", parent(parent(&self.manifest)));
        [self.manifest.clone(), self.stopped_manifest.clone(), aside]
    }

    /// Whether etcd's log is that of a pod.
    pub fn logs_as_pod(&self) -> bool {
        self.is_pod || self.is_pod_of_server
    }

    /// The image, unless it is that of a pod that is not kubeadm's: only the kubelet manages that one.
    pub fn own_image(&self) -> &str {
        if self.is_pod && !self.is(Deployment::Kubeadm) { "" } else { &self.image }
    }

    /// The version in the image's tag, such as `3.5.9`; empty if it has none.
    pub fn image_version(&self) -> &str {
        let found = regex::regex!(r".*:v?([0-9]+\.[0-9]+\.[0-9]+)").captures(&self.image);
        found.map_or("", |it| it.extract::<1>().1[0])
    }
}

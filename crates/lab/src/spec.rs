//! Defines and validates the spec of a lab.

use super::{Choices, ContainerdRelease, HostTools, KubernetesRelease, LabError, kube, programs};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The etcd version of the members; the default is the one that Kubespray installs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
pub enum EtcdVersion {
    /// Without `etcdutl`.
    #[value(name = "3.4")]
    #[serde(rename = "3.4")]
    V3_4,
    /// With `etcdutl`.
    #[value(name = "3.5")]
    #[serde(rename = "3.5")]
    V3_5,
    /// Its `etcdctl` cannot restore snapshots.
    #[default]
    #[value(name = "3.6")]
    #[serde(rename = "3.6")]
    V3_6,
    /// The newest.
    #[value(name = "3.7")]
    #[serde(rename = "3.7")]
    V3_7,
}

/// Where etcd's programs come from.
pub(super) enum Origin {
    /// The packages of this Debian release.
    Debian(&'static str),
    /// The project's release of this number.
    Release(&'static str),
}

impl EtcdVersion {
    /// The version as etcd writes it, without the patch level.
    pub fn number(self) -> &'static str {
        match self {
            Self::V3_4 => "3.4",
            Self::V3_5 => "3.5",
            Self::V3_6 => "3.6",
            Self::V3_7 => "3.7",
        }
    }

    /// Where its programs come from.
    pub(super) fn origin(self) -> Origin {
        match self {
            Self::V3_4 => Origin::Debian("bookworm"),
            Self::V3_5 => Origin::Debian("trixie"),
            Self::V3_6 => Origin::Release("3.6.14"),
            Self::V3_7 => Origin::Release("3.7.4"),
        }
    }
}

/// What runs the containers of Kubernetes' nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Runtime {
    /// Kubespray's default.
    #[default]
    Containerd,
    /// CRI-O, with skopeo.
    Crio,
    /// Docker, which kubelets reach through cri-dockerd.
    Docker,
}

/// Whose layout a lab has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Flavour {
    /// As Kubespray does by default.
    #[default]
    Kubespray,
    /// As kubeadm's documentation leaves a cluster: no API proxy, `--node-ip` or inventory variables.
    Kubeadm,
    /// The same, with nodes that are installed from packages and pull their images from a registry.
    Packaged,
    /// In containers of Docker, as with Kubespray's `etcd_deployment_type: docker`.
    Docker,
    /// As openshift-ansible does on OKD 3, with masters beside it.
    Okd3,
    /// As the etcd operator of OpenShift 4 does.
    Openshift4,
    /// As RKE 1 does, with its `cluster.yml` as the inventory.
    Rke1,
    /// Inside of k3s's servers, with the inventory of k3s-ansible.
    K3s,
    /// Stand-ins for RKE2 servers, with static pods and the inventory of rke2-ansible.
    Rke2,
    /// Beside the server of MicroShift, on its one node.
    Microshift,
    /// Beside the controllers of k0s, with k0sctl's `k0sctl.yaml` as the inventory.
    K0s,
}

impl Flavour {
    /// Whether the cluster is as kubeadm's documentation leaves it.
    pub fn is_plain_kubeadm(self) -> bool {
        matches!(self, Self::Kubeadm | Self::Packaged)
    }

    /// Whether neither Kubespray nor kubeadm has anything to do with it.
    pub(super) fn is_foreign(self) -> bool {
        !matches!(self, Self::Kubespray | Self::Docker) && !self.is_plain_kubeadm()
    }

    /// Whether the members' hosts run containers.
    pub(super) fn runs_containers(self) -> bool {
        matches!(self, Self::Docker | Self::Rke1 | Self::K3s | Self::Rke2)
    }
}

/// What `/var/lib/etcd` is on every host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DataDirectory {
    /// A plain directory: it can be renamed and removed.
    Plain,
    /// A mount point, as a dedicated disk is: it can be emptied, not renamed.
    Mounted,
    /// A mount point that holds no more than this, in Docker's spelling (`256m`).
    Sized(String),
}

/// The Kubernetes of a lab.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kubernetes {
    /// How many control-plane hosts: `node1` and on.
    pub control_plane: usize,
    /// How many workers, after the control plane.
    pub workers: usize,
    /// Whether etcd is kubeadm's own static pod on every control-plane host.
    pub stacked_etcd: bool,
    /// Whether an haproxy on a host of its own is in front of the API servers.
    pub haproxy: bool,
}

/// The Kubespray that builds a lab's cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kubespray {
    /// A Git checkout of it.
    pub checkout: PathBuf,
    /// Whether the cluster follows its hardening guide, and has OIDC and a kubeadm patch.
    pub hardened: bool,
}

/// A lab to boot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option of `lab up`")]
pub struct Spec {
    /// Its name: lower-case letters, digits and dashes; unique on this machine.
    pub name: String,
    /// Where its key, inventory and state go; `./.lab/NAME` when not given.
    pub directory: Option<PathBuf>,
    /// How many members etcd has; none when it is stacked. With Kubernetes they are on its first hosts, control planes
    /// before workers, and on dedicated hosts beyond these, unless the `choices` give all of them dedicated hosts.
    pub etcd: usize,
    /// The Kubernetes on it; without one a lab is etcd alone.
    pub kubernetes: Option<Kubernetes>,
    /// The release of Kubernetes that the nodes start with.
    pub kubernetes_release: KubernetesRelease,
    /// The release of containerd; by default one of about the same age as Kubernetes.
    #[serde(default)]
    pub containerd: Option<ContainerdRelease>,
    /// How a packaged lab is built; set by [`Spec::with_choices`].
    #[serde(default)]
    pub choices: Choices,
    /// Whether a packaged lab also offers the packages and images of the next minor release.
    #[serde(default)]
    pub upgradable: bool,
    /// What runs its containers.
    #[serde(default)]
    pub runtime: Runtime,
    /// Whether it has kube-proxy, Flannel, CoreDNS, metrics-server and local-path-provisioner.
    #[serde(default)]
    pub addons: bool,
    /// Set if Kubespray installs etcd and Kubernetes, and not the lab itself.
    #[serde(default)]
    pub kubespray: Option<Kubespray>,
    /// How many fresh hosts beside them.
    pub spare: usize,
    /// Which etcd.
    pub etcd_version: EtcdVersion,
    /// What the data directory is.
    pub data: DataDirectory,
    /// Whether the members' hosts have a second etcd, for Kubernetes' events.
    #[serde(default)]
    pub events: bool,
    /// Whose layout it has.
    pub flavour: Flavour,
    /// The hosts' shell and basic tools.
    #[serde(default)]
    pub host_tools: HostTools,
    /// Whether sudo asks for a password (it is then in the file `become-password`).
    pub sudo_password: bool,
    /// Whether hosts and what runs on them use IPv6 alone.
    #[serde(default)]
    pub ipv6: bool,
    /// The network as `a.b.c.0/24`; a free one is looked for when not given.
    pub subnet: Option<String>,
}

impl Spec {
    /// Three members of etcd on plain directories, nothing else.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            directory: None,
            etcd: 3,
            kubernetes: None,
            kubernetes_release: KubernetesRelease::default(),
            containerd: None,
            choices: Choices::default(),
            upgradable: false,
            runtime: Runtime::default(),
            addons: false,
            kubespray: None,
            spare: 0,
            etcd_version: EtcdVersion::default(),
            data: DataDirectory::Plain,
            events: false,
            flavour: Flavour::Kubespray,
            host_tools: HostTools::default(),
            sudo_password: false,
            ipv6: false,
            subnet: None,
        }
    }

    /// A Kubernetes with three control planes, which are the etcd members too, and one worker.
    pub fn kubernetes(name: impl Into<String>) -> Self {
        let kubernetes =
            Kubernetes { control_plane: 3, workers: 1, stacked_etcd: false, haproxy: false };
        Self { kubernetes: Some(kubernetes), ..Self::new(name) }
    }

    /// The same with kubeadm's own etcd on the control planes.
    pub fn stacked(name: impl Into<String>) -> Self {
        let spec = Self::kubernetes(name);
        let kubernetes = spec.kubernetes.map(|one| Kubernetes { stacked_etcd: true, ..one });
        Self { etcd: 0, kubernetes, ..spec }
    }

    /// Falls back to Debian's versions if this machine can neither download nor build the specified ones.
    pub async fn as_can_be_had(mut self) -> Self {
        if let Err(error) = programs::need(self.etcd_version).await {
            tracing::warn!("using etcd 3.5, the newest that Debian has: {error}");
            self.etcd_version = EtcdVersion::V3_5;
        }
        if self.kubernetes.is_some()
            && let Err(error) = kube::programs_of(self.kubernetes_release).await
        {
            tracing::warn!("using Kubernetes 1.20, the newest that Debian has: {error}");
            self.kubernetes_release = KubernetesRelease::V1_20;
        }
        self
    }

    /// Whether etcd is kubeadm's static pod on every control-plane host.
    pub fn is_stacked(&self) -> bool {
        self.kubernetes.as_ref().is_some_and(|kubernetes| kubernetes.stacked_etcd)
    }

    /// Whether nodes are installed from packages and pull their images from a registry.
    pub(super) fn is_packaged(&self) -> bool {
        self.flavour == Flavour::Packaged
    }

    /// How many hosts come before the first member, in a lab with so many nodes.
    pub(super) fn first_member(&self, nodes: usize) -> usize {
        if self.choices.topology.has_dedicated_hosts() { nodes } else { 0 }
    }

    /// The most hosts that fit the lab's address plan.
    const MOST_HOSTS: usize = 200;

    /// Refuses what cannot be booted, before anything is made.
    pub(super) fn check(&self) -> Result<(), LabError> {
        check_name(&self.name)?;
        self.check_choices()?;
        if self.is_stacked() != (self.etcd == 0) {
            let reason = if self.is_stacked() {
                "stacked etcd is on every control-plane host; leave `--etcd` out"
            } else {
                "a lab needs at least one etcd member; give `--etcd 1`"
            };
            return Err(LabError::invalid(reason));
        }
        let kubernetes = self.kubernetes.as_ref();
        if kubernetes.is_some() && self.flavour == Flavour::Docker {
            let reason =
                "with Kubernetes, the lab runs etcd without Docker; leave `--in-docker` out";
            return Err(LabError::invalid(reason));
        }
        self.check_releases()?;
        self.check_installer()?;
        if self.flavour.is_foreign() && self.events {
            let reason = "only Kubespray has a separate etcd for events; leave `--events` out";
            return Err(LabError::invalid(reason));
        }
        if self.flavour == Flavour::Rke2 && self.ipv6 {
            return Err(LabError::invalid("the stand-in for RKE2 needs IPv4; leave `--ipv6` out"));
        }
        if self.flavour == Flavour::Microshift && self.etcd != 1 {
            return Err(LabError::invalid("MicroShift has one node; give `--etcd 1`"));
        }
        if kubernetes.is_some_and(|kubernetes| kubernetes.control_plane == 0) {
            let reason = "Kubernetes needs a control plane; give `--control-plane 1`";
            return Err(LabError::invalid(reason));
        }
        let nodes = kubernetes.map_or(0, |one| one.control_plane.saturating_add(one.workers));
        let members = self.first_member(nodes).saturating_add(self.etcd);
        if nodes.max(members).saturating_add(self.spare) > Self::MOST_HOSTS {
            let most = Self::MOST_HOSTS;
            return Err(LabError::invalid(format!("a lab has at most {most} hosts")));
        }
        if let DataDirectory::Sized(size) = &self.data {
            check_size(size)?;
        }
        Ok(())
    }

    /// Refuses the options that the add-ons and Kubespray are not set up for.
    fn check_installer(&self) -> Result<(), LabError> {
        let option = match (&self.kubespray, self.addons) {
            (Some(_), _) => "--kubespray",
            (None, true) => "--addons",
            (None, false) => return Ok(()),
        };
        let is_default = self.kubernetes_release == KubernetesRelease::V1_36
            && self.runtime == Runtime::Containerd
            && !self.flavour.is_foreign();
        let Some(kubernetes) = self.kubernetes.as_ref().filter(|_| is_default && !self.ipv6) else {
            return Err(LabError::invalid(format!(
                "`{option}` needs `--flavour kube` with Kubernetes 1.36, containerd and IPv4"
            )));
        };
        let Some(checkout) = self.kubespray.as_ref().map(|one| &one.checkout) else {
            return Ok(());
        };
        let unsupported = [
            ("--etcd", ![0, kubernetes.control_plane].contains(&self.etcd)),
            ("--flavour kubeadm", self.flavour.is_plain_kubeadm()),
            ("--haproxy", kubernetes.haproxy),
            ("--addons", self.addons),
            ("--events", self.events),
            ("--sudo-password", self.sudo_password),
        ];
        if let Some((other, _)) = unsupported.iter().find(|(_, given)| *given) {
            return Err(LabError::invalid(format!("`{other}` does not work with `{option}`")));
        }
        if !["cluster.yml", ".git"].iter().all(|name| checkout.join(name).exists()) {
            let path = checkout.display();
            return Err(LabError::invalid(format!("`{path}` is not a Git checkout of Kubespray")));
        }
        Ok(())
    }
}

/// Names become part of container names, labels and paths.
pub(super) fn check_name(name: &str) -> Result<(), LabError> {
    let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if name.is_empty() || name.len() > 40 || name.starts_with('-') || !name.chars().all(plain) {
        let rule = "use up to 40 lower-case letters, digits and dashes";
        return Err(LabError::invalid(format!("`{name}` is not a valid lab name; {rule}")));
    }
    Ok(())
}

/// etcd allocates two write-ahead log files of 64 MB before it writes a byte; on a smaller disk it
/// sometimes starts and sometimes does not.
const SMALLEST_DISK: u64 = 192 << 20;

/// Sizes are handed to the kernel's tmpfs: digits and `k`, `m` or `g`.
fn check_size(size: &str) -> Result<(), LabError> {
    let wrong = || LabError::invalid(format!("`{size}` is not a size; write it as `256m` or `1g`"));
    let number = size.strip_suffix(['k', 'm', 'g']).ok_or_else(wrong)?;
    let unit: u64 = match &size[number.len()..] {
        "k" => 1 << 10,
        "m" => 1 << 20,
        _ => 1 << 30,
    };
    // `parse` takes a sign, the kernel does not.
    let number = number.bytes().all(|b| b.is_ascii_digit()).then(|| number.parse::<u64>().ok());
    let bytes = number.flatten().and_then(|number| number.checked_mul(unit)).ok_or_else(wrong)?;
    if bytes < SMALLEST_DISK {
        let reason = format!("etcd needs a disk of at least 192m, so `{size}` is too small");
        return Err(LabError::invalid(reason));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_docker_or_a_path_would_trip_over_is_refused() {
        for name in ["", "-x", "Lab", "a b", "../x", "a_b"] {
            assert!(check_name(name).is_err(), "{name}");
        }
        assert!(check_name("dev-2").is_ok());
    }

    #[test]
    fn a_size_needs_a_number_and_a_unit() {
        for size in ["", "m", "256", "256M", "1,size=9g", "-1m", "+256m", "99999999999g"] {
            assert!(check_size(size).is_err(), "{size}");
        }
        assert!(check_size("256m").is_ok() && check_size("1g").is_ok());
    }

    #[test]
    fn a_disk_on_which_etcd_starts_only_sometimes_is_refused() {
        let error = check_size("64m").unwrap_err().to_string();
        assert!(error.contains("at least 192m"), "{error}");
        assert!(check_size("196608k").is_ok());
    }

    #[test]
    fn addons_are_refused_where_they_would_not_work() {
        let with_addons = |spec| Spec { addons: true, ..spec }.check();
        assert!(with_addons(Spec::stacked("x")).is_ok());
        for spec in [
            Spec::new("x"),
            Spec { ipv6: true, ..Spec::kubernetes("x") },
            Spec { runtime: Runtime::Crio, ..Spec::kubernetes("x") },
        ] {
            assert!(with_addons(spec).unwrap_err().to_string().contains("`--addons` needs"));
        }
    }

    #[test]
    fn a_lab_without_members_is_refused() {
        assert!(Spec { etcd: 0, ..Spec::new("x") }.check().is_err());
        assert!(Spec::new("x").check().is_ok());
    }

    #[test]
    fn a_stacked_etcd_has_no_members_of_its_own_and_kubernetes_has_a_control_plane() {
        assert!(Spec::kubernetes("x").check().is_ok() && Spec::stacked("x").check().is_ok());
        let error = Spec { etcd: 3, ..Spec::stacked("x") }.check().unwrap_err().to_string();
        assert!(error.contains("leave `--etcd` out"), "{error}");
        let headless = Kubernetes { control_plane: 0, ..Spec::stacked("x").kubernetes.unwrap() };
        let spec = Spec { kubernetes: Some(headless), ..Spec::stacked("x") };
        assert!(spec.check().unwrap_err().to_string().contains("needs a control plane"));
    }
}

//! `rrecover lab up`: turns the options into a lab.

use super::Which;
use clap::{Args, ValueEnum};
use rrecover_base::error::{Failure, Kind};
use rrecover_lab::{
    Access, Choices, ContainerdRelease, DataDirectory, EtcdVersion, Flavour, HostTools, Kubernetes,
    KubernetesRelease, Kubespray, Lab, LabError, Runtime, Spec, render_status,
};
use std::path::PathBuf;

/// What runs on the hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum FlavourName {
    /// etcd alone
    Etcd,
    /// Kubernetes, installed by kubeadm in Kubespray's layout
    Kube,
    /// Kubernetes as kubeadm's documentation leaves it: stacked etcd, and nothing that Kubespray adds
    Kubeadm,
    /// Like `kubeadm`, with nodes that are installed from packages and pull their images from a registry
    Packaged,
    /// Kubernetes, built by the checkout in `--kubespray`
    Kubespray,
    /// etcd and masters as openshift-ansible lays them out
    Okd3,
    /// etcd as the OpenShift 4 operator lays it out
    Openshift4,
    /// etcd as RKE 1 lays it out; with `--control-plane` or `--workers`, a cluster that `rke up` builds
    Rke1,
    /// etcd in k3s servers
    K3s,
    /// Stand-ins for RKE2 servers, whose etcd and API server are static pods
    Rke2,
    /// etcd as MicroShift runs it, on one node
    Microshift,
    /// etcd as k0s controllers run it
    K0s,
}

/// The Kubernetes of a lab.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option of the command line")]
pub(crate) struct KubeArgs {
    /// What runs on the hosts
    #[arg(long, value_enum, default_value = "etcd")]
    pub flavour: FlavourName,
    /// Version of Kubernetes, with `--flavour kube` [default: 1.36, or the newest available here; 1.33 with `--flavour packaged`]
    #[arg(long = "kubernetes", value_enum, value_name = "VERSION")]
    pub release: Option<KubernetesRelease>,
    /// Version of containerd, with Kubernetes 1.29 to 1.34 [default: 1.6 up to 1.30, 1.7 up to 1.33, then 2]
    #[arg(long, value_enum, value_name = "VERSION", conflicts_with = "runtime")]
    pub containerd: Option<ContainerdRelease>,
    /// Container runtime, with `--flavour kube` [default: containerd]
    #[arg(long, value_enum)]
    pub runtime: Option<Runtime>,
    /// Number of control planes, with `--flavour kube` [default: 3]
    #[arg(long, value_name = "N")]
    pub control_plane: Option<usize>,
    /// Number of workers, with `--flavour kube` [default: 1]
    #[arg(long, value_name = "N")]
    pub workers: Option<usize>,
    /// Let kubeadm run etcd, with a member on every control plane, with `--flavour kube`
    #[arg(long)]
    pub stacked_etcd: bool,
    /// How a cluster from packages is built.
    #[command(flatten)]
    pub choices: Choices,
    /// Also offer the packages and images of the next minor version, with `--flavour packaged`
    #[arg(long)]
    pub upgradable: bool,
    /// Configure the cluster as these sites do, with `--flavour kubeadm`
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', value_parser = rrecover_lab::site, conflicts_with_all = ["ipv6", "runtime"])]
    pub site: Vec<String>,
    /// Add a host with haproxy in front of the API servers, with `--flavour kube`
    #[arg(long)]
    pub haproxy: bool,
    /// Add a pod network, kube-proxy, DNS, metrics-server and a storage class, with `--flavour kube`
    #[arg(long)]
    pub addons: bool,
    /// Let this Git checkout of Kubespray build the cluster, with `--flavour kubespray`
    #[arg(long, value_name = "CHECKOUT", required_if_eq("flavour", "kubespray"))]
    pub kubespray: Option<PathBuf>,
    /// Follow Kubespray's hardening guide, and add OIDC and a kubeadm patch
    #[arg(long, requires = "kubespray")]
    pub hardened: bool,
}

impl KubeArgs {
    /// Whether the cluster is as kubeadm's documentation leaves it.
    fn is_plain(&self) -> bool {
        matches!(self.flavour, FlavourName::Kubeadm | FlavourName::Packaged)
    }

    /// The release that was chosen, or the default of a packaged lab or of RKE.
    fn release(&self) -> Option<KubernetesRelease> {
        let needs_default = self.flavour == FlavourName::Packaged;
        let runs_rke =
            self.flavour == FlavourName::Rke1 && self.control_plane.or(self.workers).is_some();
        let default = needs_default.then_some(KubernetesRelease::V1_33);
        self.release.or(default).or(runs_rke.then_some(KubernetesRelease::V1_30))
    }

    /// The Kubernetes, if the flavour has one; options about it need that flavour.
    fn kubernetes(&self) -> Result<Option<Kubernetes>, LabError> {
        let given = [
            ("--kubernetes", self.release.is_some()),
            ("--containerd", self.containerd.is_some()),
            ("--runtime", self.runtime.is_some()),
            ("--control-plane", self.control_plane.is_some()),
            ("--workers", self.workers.is_some()),
            ("--stacked-etcd", self.stacked_etcd),
            ("--haproxy", self.haproxy),
        ];
        let given = given.into_iter().find(|(_, given)| *given);
        match (self.flavour, given) {
            (
                FlavourName::Kube
                | FlavourName::Kubeadm
                | FlavourName::Packaged
                | FlavourName::Kubespray,
                _,
            )
            | (FlavourName::Okd3, Some(("--control-plane" | "--workers" | "--haproxy", _)))
            | (FlavourName::Rke1, Some(("--control-plane" | "--workers", _))) => {
                Ok(Some(Kubernetes {
                    control_plane: self.control_plane.unwrap_or(3),
                    workers: self.workers.unwrap_or(1),
                    stacked_etcd: self.stacked_etcd || self.is_plain(),
                    haproxy: self.haproxy,
                }))
            }
            (_, None) => Ok(None),
            (_, Some((option, _))) => {
                let reason = format!("`{option}` needs Kubernetes; add `--flavour kube`");
                Err(LabError::Invalid { reason })
            }
        }
    }
}

/// A lab to start.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option of the command line")]
pub(crate) struct UpArgs {
    /// The lab
    #[command(flatten)]
    pub which: Which,
    /// Directory for its inventory, key and state [default: ./.lab/NAME]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// The Kubernetes on it
    #[command(flatten)]
    pub kube: KubeArgs,
    /// Number of members of an etcd that is not stacked [default: 3]. With Kubernetes, they run on its nodes,
    /// control planes first, and any further members on dedicated hosts, unless `--topology` says otherwise
    #[arg(long, value_name = "N", conflicts_with = "stacked_etcd")]
    pub etcd: Option<usize>,
    /// Number of additional empty hosts, to replace or add members
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub spare: usize,
    /// Version of etcd [default: 3.6, or the newest available here; 3.5 with Kubernetes 1.29 to 1.33]
    #[arg(long, value_enum, value_name = "VERSION")]
    pub etcd_version: Option<EtcdVersion>,
    /// Make /var/lib/etcd a mount point, like a dedicated disk
    #[arg(long)]
    pub mounted_data: bool,
    /// Make /var/lib/etcd a mount point of this size, such as 256m
    #[arg(long, value_name = "SIZE", conflicts_with = "mounted_data")]
    pub data_size: Option<String>,
    /// Add a second etcd for Kubernetes' events to the members' hosts
    #[arg(long, conflicts_with = "stacked_etcd")]
    pub events: bool,
    /// Run the members in Docker, as with Kubespray's `etcd_deployment_type: docker`
    #[arg(long, conflicts_with = "stacked_etcd")]
    pub in_docker: bool,
    /// The hosts' shell and basic tools
    #[arg(long, value_enum, value_name = "TOOLS", default_value_t)]
    pub host_tools: HostTools,
    /// Make sudo require a password, which is in DIR/become-password
    #[arg(long)]
    pub sudo_password: bool,
    /// Use only IPv6 on the hosts, as with Kubespray's `ipv4_stack: false`
    #[arg(long)]
    pub ipv6: bool,
    /// Network to use, such as 10.20.30.0/24, or `auto` for a free one
    #[arg(long, default_value = "auto")]
    pub subnet: String,
}

impl UpArgs {
    /// The flavour that `--flavour` and `--in-docker` select.
    fn flavour(&self) -> Result<Flavour, LabError> {
        let flavour = match self.kube.flavour {
            FlavourName::Etcd | FlavourName::Kube | FlavourName::Kubespray => Flavour::Kubespray,
            FlavourName::Kubeadm => Flavour::Kubeadm,
            FlavourName::Packaged => Flavour::Packaged,
            FlavourName::Okd3 => Flavour::Okd3,
            FlavourName::Openshift4 => Flavour::Openshift4,
            FlavourName::Rke1 => Flavour::Rke1,
            FlavourName::K3s => Flavour::K3s,
            FlavourName::Rke2 => Flavour::Rke2,
            FlavourName::Microshift => Flavour::Microshift,
            FlavourName::K0s => Flavour::K0s,
        };
        match (flavour, self.in_docker) {
            (_, false) => Ok(flavour),
            (Flavour::Kubespray, true) => Ok(Flavour::Docker),
            (_, true) => {
                let reason = "the chosen distribution runs etcd itself; leave `--in-docker` out";
                Err(LabError::Invalid { reason: reason.to_owned() })
            }
        }
    }

    fn spec(self) -> Result<Spec, LabError> {
        let kubernetes = self.kube.kubernetes()?;
        let release = self.kube.release();
        let flavour = self.flavour()?;
        let data = match (self.data_size, self.mounted_data) {
            (Some(size), _) => DataDirectory::Sized(size),
            (None, true) => DataDirectory::Mounted,
            (None, false) => DataDirectory::Plain,
        };
        let spec = Spec {
            name: self.which.name,
            directory: self.dir,
            etcd: self.etcd.unwrap_or(match self.kube.flavour {
                _ if self.kube.stacked_etcd || self.kube.is_plain() => 0,
                _ if self.kube.kubespray.is_some() => self.kube.control_plane.unwrap_or(3),
                FlavourName::Microshift => 1,
                _ => 3,
            }),
            kubernetes,
            kubernetes_release: release.unwrap_or_default(),
            containerd: self.kube.containerd,
            choices: self.kube.choices,
            upgradable: self.kube.upgradable,
            runtime: self.kube.runtime.unwrap_or_default(),
            addons: self.kube.addons,
            kubespray: self
                .kube
                .kubespray
                .map(|checkout| Kubespray { checkout, hardened: self.kube.hardened }),
            spare: self.spare,
            etcd_version: self
                .etcd_version
                .or(release.map(KubernetesRelease::etcd))
                .unwrap_or_default(),
            data,
            events: self.events,
            flavour,
            host_tools: self.host_tools,
            sudo_password: self.sudo_password,
            ipv6: self.ipv6,
            subnet: Some(self.subnet).filter(|subnet| subnet != "auto"),
        };
        Ok(spec.with_choices(self.kube.choices))
    }
}

/// Starts the lab, and says how to use it.
pub(super) async fn run(up: UpArgs) -> Result<String, Failure> {
    let chosen = up.etcd_version.is_some() || up.kube.release().is_some();
    let sites = up.kube.site.clone();
    if !sites.is_empty() && up.kube.flavour != FlavourName::Kubeadm {
        return Err(Failure::new(Kind::Usage, "`--site` needs `--flavour kubeadm`"));
    }
    let spec = up.spec()?;
    let spec = if chosen { spec } else { spec.as_can_be_had().await };
    let access = spec.choices.access;
    let mut lab = Lab::up(spec).await?;
    let text = booted(&lab, access).await?;
    if !sites.is_empty() {
        lab.apply_sites(&sites.iter().map(String::as_str).collect::<Vec<_>>()).await?;
    }
    Ok(text)
}

/// How the new lab is, and how to use it.
async fn booted(lab: &Lab, access: Access) -> Result<String, LabError> {
    let status = render_status(&lab.status().await?);
    let directory = lab.directory().display();
    let password = lab.become_password_path().map_or_else(String::new, |path| {
        format!("sudo       --become-password-file {}\n", path.display())
    });
    let direct = match access {
        Access::Bastion => String::new(),
        Access::Direct | Access::Proxy => format!("no bastion -i {directory}/inventory-direct\n"),
    };
    Ok(format!(
        "{status}\n\
         inventory  -i {directory}/inventory\n\
         {direct}{password}\
         by hand    ssh -F {directory}/ssh_config node1\n"
    ))
}

#[cfg(test)]
mod tests {
    use super::super::{LabArgs, LabCommand};
    use super::*;
    use clap::Parser;

    #[derive(Debug, Parser)]
    struct Cli {
        #[command(flatten)]
        lab: LabArgs,
    }

    fn up(arguments: &[&str]) -> Result<Spec, clap::Error> {
        let parsed = Cli::try_parse_from([&["lab", "up"], arguments].concat())?;
        match parsed.lab.command {
            LabCommand::Up(up) => Ok(up.spec().unwrap()),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn up_without_options_is_three_members_on_plain_directories() {
        assert_eq!(up(&[]).unwrap(), Spec::new("lab"));
    }

    #[test]
    fn every_option_of_up_reaches_the_spec() {
        let options = "--name x --dir /d --etcd 5 --spare 2 --etcd-version 3.4 --data-size 256m \
                       --events --in-docker --host-tools bash --sudo-password --ipv6 --subnet 10.1.2.0/24";
        let expected = Spec {
            name: "x".to_owned(),
            directory: Some("/d".into()),
            etcd: 5,
            kubernetes: None,
            kubernetes_release: KubernetesRelease::default(),
            containerd: None,
            choices: Choices::default(),
            upgradable: false,
            runtime: Runtime::default(),
            addons: false,
            kubespray: None,
            spare: 2,
            etcd_version: EtcdVersion::V3_4,
            data: DataDirectory::Sized("256m".to_owned()),
            events: true,
            flavour: Flavour::Docker,
            host_tools: HostTools::Bash,
            sudo_password: true,
            ipv6: true,
            subnet: Some("10.1.2.0/24".to_owned()),
        };
        assert_eq!(up(&options.split_whitespace().collect::<Vec<_>>()).unwrap(), expected);
        assert_eq!(up(&["--mounted-data"]).unwrap().data, DataDirectory::Mounted);
    }

    #[test]
    fn the_flavour_kube_is_three_control_planes_and_a_worker() {
        assert_eq!(up(&["--flavour", "kube"]).unwrap(), Spec::kubernetes("lab"));
        assert_eq!(up(&["--flavour", "kube", "--stacked-etcd"]).unwrap(), Spec::stacked("lab"));
        let options = "--flavour kube --control-plane 2 --workers 4 --haproxy --etcd 1";
        let kubernetes =
            Kubernetes { control_plane: 2, workers: 4, stacked_etcd: false, haproxy: true };
        let spec = Spec { etcd: 1, kubernetes: Some(kubernetes), ..Spec::new("lab") };
        assert_eq!(up(&options.split_whitespace().collect::<Vec<_>>()).unwrap(), spec);
        assert!(up(&["--flavour", "kube", "--stacked-etcd", "--etcd", "3"]).is_err());
    }

    #[test]
    fn the_flavour_packaged_is_plain_kubeadm_with_the_etcd_of_its_release() {
        let expected = Spec {
            flavour: Flavour::Packaged,
            kubernetes_release: KubernetesRelease::V1_33,
            etcd_version: EtcdVersion::V3_5,
            ..Spec::stacked("lab")
        };
        assert_eq!(up(&["--flavour", "packaged"]).unwrap(), expected);
        let spec = up(&["--flavour=packaged", "--kubernetes=1.34", "--containerd=1.6"]).unwrap();
        assert_eq!(spec.etcd_version, EtcdVersion::V3_6);
        assert_eq!(spec.containerd, Some(ContainerdRelease::V1_6));
    }

    #[test]
    fn the_choices_of_a_packaged_lab_reach_the_spec() {
        let options = "--flavour packaged --control-plane 2 --topology pods --ca-keys all \
                       --endpoint load-balancer --access bastion";
        let spec = up(&options.split_whitespace().collect::<Vec<_>>()).unwrap();
        let kubernetes =
            Kubernetes { control_plane: 2, workers: 1, stacked_etcd: false, haproxy: true };
        assert_eq!((spec.kubernetes, spec.etcd, spec.sudo_password), (Some(kubernetes), 3, true));
        assert_eq!(spec.choices.ca_keys, Some(rrecover_lab::CaKeys::All));
        let colocated = ["--flavour=packaged", "--topology=colocated-units", "--control-plane=2"];
        assert_eq!(up(&colocated).unwrap().etcd, 2);
        assert_eq!(up(&["--flavour=packaged", "--topology=units", "--etcd=1"]).unwrap().etcd, 1);
        assert!(up(&["--flavour=packaged", "--topology=units", "--stacked-etcd"]).is_err());
    }

    #[test]
    fn what_is_about_kubernetes_needs_its_flavour() {
        for option in
            ["--kubernetes=1.36", "--workers=1", "--control-plane=1", "--stacked-etcd", "--haproxy"]
        {
            let parsed = Cli::try_parse_from(["lab", "up", option]).unwrap();
            let LabCommand::Up(up) = parsed.lab.command else { panic!() };
            let error = up.spec().unwrap_err().to_string();
            assert!(error.contains("add `--flavour kube`"), "{error}");
        }
    }

    #[test]
    fn a_disk_is_either_sized_or_not() {
        assert!(up(&["--mounted-data", "--data-size", "256m"]).is_err());
    }
}

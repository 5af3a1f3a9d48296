//! Registers the recovery steps. Each runs on hosts, and playbooks call it like an Ansible module.
#![expect(missing_docs, reason = "`tools/semver.py` requires them for the public API")]
#![cfg_attr(all(test, not(feature = "test-hosts")), allow(dead_code, unused_imports))]

/// Implements the methods of [`Module`] that return a step's name and its parameters.
macro_rules! signature {
    ($name:literal, $parameters:expr) => {
        fn name(&self) -> &'static str {
            $name
        }

        fn parameters(&self) -> &'static [Parameter] {
            $parameters
        }
    };
}

mod api_clients;
mod api_endpoint;
mod api_proxy;
pub mod background;
pub(crate) mod certificate_renewal;
mod cni_config;
mod container_images;
mod cross_sign;
mod embedded_etcd;
mod etcd_address;
mod etcd_config;
mod etcd_health;
mod etcd_member;
mod etcd_restore;
mod etcd_service;
mod etcd_snapshot;
mod etcd_space;
mod etcd_v2;
mod host_layout;
pub mod host_repair;
mod kube_addresses;
mod kube_certificates;
mod kube_csr;
mod kube_install;
mod kube_node;
mod kube_reset;
mod kube_strays;
mod kube_trust;
mod kubeadm;
mod kubeadm_config;
mod kubectl;
pub mod modules;
pub mod needs;
mod node_compare;
mod peer_copy;
mod peer_pods;
mod pki;
mod restore_files;
mod rke1;
mod static_pod;
#[cfg(test)]
mod testing;

use modules::find;
use rrecover_clients::SYNC_DISKS;
use rrecover_playbook::modules::{
    Args, Context, Module, ModuleError, Outcome, Parameter, args, diff, host_script, service,
    source,
};

pub use etcd_snapshot::snapshot_of_aside;
pub use restore_files::kept_files_that_differ;

/// The steps of a recovery, sorted by name.
static STEPS: &[&dyn Module] = &[
    &api_clients::ApiClients,
    &api_endpoint::ApiEndpoint,
    &api_proxy::ApiProxy,
    &certificate_renewal::CertificateRenewal,
    &cni_config::CniConfig,
    &container_images::ContainerImages,
    &cross_sign::CrossSign,
    &embedded_etcd::EmbeddedEtcd,
    &etcd_address::EtcdAddress,
    &etcd_config::EtcdConfig,
    &etcd_health::EtcdHealth,
    &etcd_member::EtcdMember,
    &etcd_restore::EtcdRestore,
    &etcd_service::EtcdService,
    &etcd_snapshot::EtcdSnapshot,
    &etcd_space::EtcdSpace,
    &etcd_v2::EtcdV2,
    &restore_files::HostAddresses,
    &host_layout::HostLayout,
    &host_repair::HostRepair,
    &restore_files::KeptFiles,
    &kube_addresses::KubeAddresses,
    &kube_certificates::KubeCertificates,
    &kube_csr::KubeCsr,
    &kube_install::KubeInstall,
    &kube_node::KubeNode,
    &kube_reset::KubeReset,
    &kube_strays::KubeStrays,
    &kube_trust::KubeTrust,
    &kubeadm::Kubeadm,
    &kubeadm_config::KubeadmConfig,
    &kubectl::KubectlCommand,
    &node_compare::NodeCompare,
    &peer_copy::PeerCopy,
    &peer_pods::PeerPods,
    &pki::Pki,
    &restore_files::RestoreFiles,
    &rke1::RkeNodes,
    &rke1::RkeState,
    &static_pod::StaticPod,
];

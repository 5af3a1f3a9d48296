//! Registers the modules that playbooks can call: Ansible's modules and the recovery steps.

use rrecover_playbook::modules::{self as ansible, Module};

/// The steps of a recovery, sorted by name.
static STEPS: &[&dyn Module] = &[
    &crate::api_clients::ApiClients,
    &crate::api_endpoint::ApiEndpoint,
    &crate::api_proxy::ApiProxy,
    &crate::ca_key::CopyCaKey,
    &crate::certificate_reissue::CertificateRenewal,
    &crate::cni_config::CniConfig,
    &crate::container_images::ContainerImages,
    &crate::cross_sign::CrossSign,
    &crate::embedded_etcd::EmbeddedEtcd,
    &crate::etcd_address::EtcdAddress,
    &crate::etcd_binaries::EtcdBinaries,
    &crate::etcd_config::EtcdConfig,
    &crate::etcd_health::EtcdHealth,
    &crate::etcd_member::EtcdMember,
    &crate::etcd_restore::EtcdRestore,
    &crate::etcd_service::EtcdService,
    &crate::etcd_snapshot::EtcdSnapshot,
    &crate::etcd_space::EtcdSpace,
    &crate::etcd_v2::EtcdV2,
    &crate::restore_files::HostAddresses,
    &crate::host_layout::HostLayout,
    &crate::host_repair::HostRepair,
    &crate::restore_files::KeptFiles,
    &crate::kube_addresses::KubeAddresses,
    &crate::kube_certificates::KubeCertificates,
    &crate::kube_csr::KubeCsr,
    &crate::kube_install::KubeInstall,
    &crate::kube_node::KubeNode,
    &crate::kube_reset::KubeReset,
    &crate::kube_strays::KubeStrays,
    &crate::kube_trust::KubeTrust,
    &crate::kubeadm::Kubeadm,
    &crate::kubeadm_config::KubeadmConfig,
    &crate::kubectl::KubectlCommand,
    &crate::node_compare::NodeCompare,
    &crate::peer_copy::PeerCopy,
    &crate::peer_pods::PeerPods,
    &crate::etcd_certificates::Pki,
    &crate::restore_files::RestoreFiles,
    &crate::rke1::RkeNodes,
    &crate::rke1::RkeState,
    &crate::salvage::Salvage,
    &crate::server_files::ServerFiles,
    &crate::static_pod::StalePods,
    &crate::static_pod::StaticPod,
];

const COUNT: usize = ansible::REGISTRY.len() + STEPS.len();

/// Every module, Ansible's first.
pub static REGISTRY: &[&dyn Module] = &{
    let mut all = [STEPS[0]; COUNT];
    let mut at = 0;
    while at < COUNT {
        let steps = ansible::REGISTRY.len();
        all[at] = if at < steps { ansible::REGISTRY[at] } else { STEPS[at - steps] };
        at += 1;
    }
    all
};

/// Finds a module by its short name, its collection name, or an `ansible.builtin.` name that
/// Ansible redirects to another collection.
pub fn find(name: &str) -> Option<&'static dyn Module> {
    ansible::find_in(REGISTRY, name)
}

#[cfg(test)]
mod tests;

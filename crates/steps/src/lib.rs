//! Implements the recovery steps. Each runs on hosts, and playbooks call it like an Ansible module.
#![expect(missing_docs, reason = "some older items have none")]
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
pub(crate) mod ca_key;
mod certificate_reissue;
mod cni_config;
mod container_images;
mod cross_sign;
mod embedded_etcd;
mod etcd_address;
mod etcd_binaries;
mod etcd_certificates;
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
mod restore_files;
mod rke1;
mod salvage;
mod server_files;
mod static_pod;
#[cfg(test)]
mod testing;

use rrecover_playbook::modules::{
    Args, Context, Module, ModuleError, Outcome, Parameter, args, diff, host_script, service,
    source,
};

pub use etcd_health::note_probe;
pub use etcd_snapshot::snapshot_of_aside;
pub use restore_files::{kept_files_that_differ, saved_files_that_differ};
pub use salvage::FINGERPRINT;

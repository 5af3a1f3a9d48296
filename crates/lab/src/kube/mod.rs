//! Runs Kubernetes on a lab's hosts: kubeadm's control plane, with either an etcd under systemd, as
//! Kubespray installs it, or kubeadm's stacked etcd.
//!
//! ```text
//!  worker: kubelet ──► nginx-proxy on localhost:6443 ──► every API server
//!  control plane: kubelet, API server, controller-manager, scheduler; etcd as a unit or a pod
//! ```
//!
//! Kubernetes is built or fetched once ([`mod@programs`]), packed into archives and images
//! ([`artefacts`]), installed at boot ([`mod@install`]) and bootstrapped
//! by kubeadm ([`cluster`]), with [`addons`] on request.
//! A [`packaged`] lab installs packages and pulls images instead.
//! The host image contains no part of Kubernetes, so a new host starts empty.

mod addons;
mod artefacts;
mod balancer;
mod client;
mod cluster;
mod config;
pub(super) mod etcd_pod;
mod faults;
mod install;
pub(super) mod packaged;
mod programs;
mod release;
pub(super) mod rke2;
mod runtime;
pub(super) mod sites;

pub(super) use addons::Addons;
pub(super) use artefacts::{Artefacts, IMAGE_FUNCTIONS, make_images, need};
pub(super) use balancer::install as install_balancer;
pub(super) use cluster::boot;
pub(super) use config::{inventory_variables, pod_network};
pub(super) use faults::{
    CRASH_API_SERVER, START_ALL, START_ETCD_POD, STOP_ETCD_POD, STOP_KUBELET, WIPE_ETCD_POD,
    WIPE_KUBERNETES, expire_certificates, lend_authority,
};
pub(super) use install::{install, load_images};
pub use programs::need as programs;
pub(super) use programs::of as programs_of;
pub(super) use runtime::{LAB_RUNC, cri_dockerd};

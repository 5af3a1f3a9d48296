//! Runs a throw-away cluster of real hosts on this machine, for rehearsals and tests.
//!
//! ```text
//!  this machine ──ssh──► bastion ──ssh──► node1 … nodeN      one Docker network, fixed addresses
//!                                         systemd, sshd, sudo; etcd as Kubespray lays it out;
//!                                         optionally Kubernetes ([`kube`], [`kubespray`])
//! ```
//!
//! [`Lab::up`] boots a lab, [`Lab::inflict`] breaks a host, and [`Lab::down`] removes everything. All
//! operations on a host go through the Docker engine, so they work on broken hosts and do not depend
//! on the SSH access that rrecover itself needs. Docker is driven through its CLI;
//! `docs/decisions/0010-lab-drives-the-docker-command.md` says why.
//!
//! Every Docker object has the label `rrecover.lab=NAME`. Builds (the host image, etcd's binaries, Kubernetes)
//! are cached in `$RRECOVER_CACHE`, else `~/.cache/rrecover`. A build of the same name in
//! `$RRECOVER_LAB_PROGRAMS` takes precedence over the cache.

mod cache;
mod choices;
mod container;
mod debian;
mod error;
mod faults;
mod freezer;
mod host_tools;
mod image;
mod install_docker;
mod install_etcd;
mod inventory;
mod keys;
mod kube;
mod kubespray;
mod lab;
mod lifecycle;
mod network;
mod openshift3;
mod plan;
mod prerequisites;
mod process;
mod programs;
mod rke1;
mod server;
mod spec;
mod state;
mod status;
mod upstream;
mod versions;
mod writer;

pub use choices::{Access, CaKeys, Choices, Endpoint, Topology};
pub use container::{Power, RIGHTS};
pub use error::LabError;
pub use faults::Fault;
pub use host_tools::HostTools;
pub use image::need as host_image;
pub use kube::programs as kubernetes_programs;
pub use kube::sites::{site, sites};
pub use lab::Lab;
pub use process::Finished;
pub use programs::need as etcd_programs;
pub use spec::{DataDirectory, EtcdVersion, Flavour, Kubernetes, Kubespray, Runtime, Spec};
pub use state::{Groups, Host, Role};
pub use status::{HostStatus, render as render_status};
pub use versions::{ContainerdRelease, KubernetesRelease};
pub use writer::{Operation, Writer};

//! Probes hosts in parallel and builds a [`ClusterStatus`]. Every probe is read-only and has a deadline.
//!
//! On each host, the collector fetches the local state. Then all members are queried from
//! that host, through a tunnel in the SSH connection, or with etcdctl if its sshd forbids tunnels: see [`EtcdAccess`].
//! Members that appear only in member lists are queried last. Probe failures are recorded in the status, not returned.
//! Each member's peer certificate is also presented to the other members: see `peer_trust`.
#![expect(missing_docs, reason = "some older items have none")]
#![cfg_attr(all(test, not(feature = "test-hosts")), allow(dead_code, unused_imports))]

mod access;
mod api;
mod certificates;
pub mod collector;
mod copied;
mod data_dir;
mod discover;
mod distributions;
mod edges;
mod error;
pub mod etcd_json;
mod etcdctl;
mod files;
mod firewall;
mod generated;
mod host;
mod host_tools;
mod identity;
mod key_search;
mod kube;
mod kube_layout;
pub mod kubeconfig_readers;
mod largest_prefix;
mod layout;
mod left_behind;
mod listening;
mod local;
mod manifest;
mod marks;
pub mod member;
mod node;
mod observe;
mod packages;
pub mod parts;
mod past;
mod peer;
mod peer_port;
mod peer_trust;
mod queries;
mod recording;
pub mod relay;
mod running_pods;
mod sample;
pub mod scrubber;
mod server;
mod snapshot;
mod stored;
mod target;
mod tunnel;

#[cfg(test)]
mod kube_tests;
#[cfg(test)]
mod tests;

pub use access::EtcdAccess;
pub use api::client::client_script;
pub use api::server::ApiServer;
pub use api::waiting::awaited_by_pod;
pub use certificates::{CertificatePaths, certificate, certificates};
pub use collector::of_any_length;
pub use copied::{download, read_copy, save_output};
pub use discover::discover;
pub use edges::try_as_kubelet;
pub use error::AccessError;
pub use files::describe;
pub use firewall::firewall;
pub use generated::{for_init, generated_manifests};
pub use host::LookError;
pub use kube_layout::kube_layout;
pub use layout::{MOST_BYTES as MOST_FILE_BYTES, configuration, layout, with_layout};
pub use listening::listening;
pub use manifest::manifest;
pub use member::log::blames_data;
pub use observe::{Awaited, BUSY, observe, observe_telling};
pub use packages::modified_files;
pub use past::{data_directories, stored_objects};
pub use recording::Recording;
pub use running_pods::running_pods;
pub use server::{ServerLayout, server_layout, server_with_tokens};
pub use stored::progress_of;
pub use target::{ProbeHost, ProbeLimits};
pub use tunnel::with_causes;

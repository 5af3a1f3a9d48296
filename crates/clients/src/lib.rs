//! Provides the tools that steps use on a host: etcdctl, kubectl, the signer, paths, templates and shell functions.
//!
//! Nothing here is a step, and nothing here imports one.
#![expect(missing_docs, reason = "some older items have none")]
#![cfg_attr(all(test, not(feature = "test-hosts")), allow(dead_code, unused_imports))]

pub mod data_dir;
pub mod etcd_binaries;
pub mod etcdctl;
pub mod images;
pub mod kube_layout;
pub mod kubectl;
pub mod signer;
pub mod templates;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use rrecover_playbook::modules::ModuleError;
use rrecover_playbook::modules::host_script::HostScript;
use rrecover_ssh::files::FileError;

/// Shell functions for the images of a host's container runtime. They follow the preamble.
pub const IMAGES: &str = include_str!("images.sh");

/// Shell functions that run a temporary etcd. The script sets `scratch` and `seconds`, and includes `ca.sh`.
pub const SCRATCH_ETCD: &str = include_str!("scratch_etcd.sh");

/// Starts a script that needs no layout, with the functions of [`rrecover_shell::COMMON`].
pub fn common_script() -> HostScript {
    HostScript::default().then(rrecover_shell::COMMON)
}

/// A failed file transfer as the error of a step. A lost connection stays a transport error.
pub fn file_error(error: FileError) -> ModuleError {
    match error {
        FileError::Transport(error) => error.into(),
        other => ModuleError::Failed(other.to_string()),
    }
}

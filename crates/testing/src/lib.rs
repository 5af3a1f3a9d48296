//! Provides the tests of the other crates with ports, scripts, and real etcd and containerd processes.
#![expect(
    clippy::unwrap_used,
    clippy::missing_panics_doc,
    reason = "a test says what failed by failing"
)]
#![expect(missing_docs, reason = "some older items have none")]

pub mod containerd;
pub mod etcd;
pub mod fake;
mod local;
pub mod virtual_host;

pub use local::{completed, fake_host, free_port, newest_etcd, write_script};

//! Runs commands on hosts and streams files, with one connection per host and one channel per command.
//!
//! [`Connection`] is the interface that SSH, the local machine and the fake host for tests implement. This crate
//! does not depend on plans or clusters. Every operation has a deadline. Losing the connection after a command
//! was sent yields [`TransportError::Lost`]: the command's outcome is unknown, so it is never retried silently.

mod compression;
mod connection;
mod failure;
pub mod files;
mod jump_list;
mod known_hosts;
mod local;
mod pattern;
mod pool;
mod run_as;
pub mod settings;
mod ssh;
mod ssh_config;
mod streams;
mod traffic;

use std::{pin::Pin, process::ExitCode};

pub use compression::compression_pays;
pub use connection::{
    BoxStream, Command, Connection, Duplex, Input, Output, RunAs, RunAsMethod, Sink,
};
pub use failure::TransportError;
pub use jump_list::Jump;
pub use local::LocalConnection;
pub use pool::Pool;
pub use settings::{Defaults, HostKeyPolicy, Target};
pub use ssh::private_key;
pub use traffic::bytes_transferred;

/// Runs `work` on a new single-threaded runtime. Not generic, so that the scheduler is optimized like this crate.
pub fn block_on(work: Pin<&mut dyn Future<Output = ExitCode>>) -> std::io::Result<ExitCode> {
    Ok(tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(work))
}

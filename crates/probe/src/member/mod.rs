//! The readers of etcd on one host: how it is installed, whether it runs, and what its files and its log say.

mod crash;
pub(crate) mod credentials;
pub(crate) mod files;
pub(crate) mod installation;
pub(crate) mod log;
pub(crate) mod process;
mod progress;
pub(crate) mod settings;
#[cfg(test)]
mod tests;
pub(crate) mod tools;
mod unsafe_settings;

pub use crash::{Crash, crash, crash_of_unit};
pub use process::{State, state};
pub use progress::{Progress, has_applied_snapshot, progress};
pub use unsafe_settings::unsafe_candidates;

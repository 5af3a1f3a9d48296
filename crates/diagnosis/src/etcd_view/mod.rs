//! Combines the probes of all hosts into one view of etcd: the authoritative cluster, its members, and their hosts.

mod build;
mod clusters;
mod configured;
mod divergence;
mod member_health;
mod peers;
mod roles;
mod salvage;
mod trouble;
mod view;
mod words;

pub use clusters::{Cluster, rank};
pub(super) use peers::{not_checked, unreachable_peers};
pub use salvage::{best_salvage, may_salvage};
pub use view::{EtcdNode, EtcdView};
pub use words::{names, option, seen};

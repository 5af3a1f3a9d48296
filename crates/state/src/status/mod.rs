//! Defines the probed state of the cluster, as each host and each etcd member reports it.
//!
//! An unreachable host is a value here, not an error. These types hold raw facts; `decide` draws the conclusions.

mod cluster;
mod data;
mod etcd;
mod evidence;
mod history;
mod member;
mod salvage;
mod sample;
mod second_cluster;

pub use super::unit::Unit;
pub use cluster::{ClusterStatus, HostStatus, Reach, SeenBackup};
pub use data::{
    DataContent, DataDir, Leftover, LeftoverKind, RestoreRecord, WORKING_DIRECTORIES, beside_data,
};
pub use etcd::{EtcdHost, LogFacts, LogSign, PeerFacts, RunMarks, StoredFacts, Tools};
pub use history::{DataCopy, RunMark, RunState, StoredMoment, UnsafeSetting};
pub use member::{Alarm, Directory, MemberView, PeerAnswer, PeerList};
pub use rrecover_base::etcd_data::{DataTime, EtcdConfig, Member, Progress, StoredMember};
pub use salvage::{Holes, Salvage, SalvageMarks, Salvaged};
pub use sample::{DataSample, HashSample, RevisionSample};

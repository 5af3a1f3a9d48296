//! Records etcd's changes between backups (`backup follow`), and replays them on a snapshot to reach any point in time.
//!
//! A *timeline* is a stretch of one cluster's history without a gap. It is a directory of *segments*, each with the
//! revisions of a few seconds. Segments can be replayed on any earlier backup from the same timeline. When the
//! history is interrupted, because etcd was restored or has compacted revisions not yet recorded, a new timeline
//! starts (`docs/decisions/0037-changes.md`).

mod binaries;
mod deletions;
mod follow;
mod log;
mod mass_deletion;
mod merged;
mod period;
mod point;
mod reader;
mod recorder;
mod remote;
mod replay;
mod scratch;
mod segment;
#[cfg(test)]
mod tests;
mod timeline;
mod typed_time;

pub use follow::Follower;
pub use log::{Entry, Log};
pub use mass_deletion::{Burst, Shown};
pub(crate) use period::Period;
pub use period::recorded;
pub use point::{Point, time, utc};
pub use remote::EtcdHosts;
pub use replay::Replay;
pub(super) use timeline::Timeline;

//! Defines what can be salvaged from a host's damaged datastore, as found on a copy of its files.

use rrecover_base::etcd_data::{Member, SnapshotFile};
use serde::{Deserialize, Serialize};

/// The result of examining a copy of the files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Salvage {
    /// What is damaged, each as a clause; empty if nothing was found.
    pub damage: Vec<String>,
    /// Why the files were not examined.
    pub unexamined: Option<String>,
    /// What can be had from them; `None` if nothing.
    pub found: Option<Salvaged>,
    /// etcd's members at the end of the write-ahead log, if the files show them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members: Option<Vec<Member>>,
}

/// A sound database on this machine that was built from the files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Salvaged {
    /// The snapshot. For SQLite it has only a path, which is that of an archive with the database.
    pub snapshot: SnapshotFile,
    /// What it is built from, such as `the write-ahead log`.
    pub source: String,
    /// The last revision that the files show.
    pub revision: i64,
    /// The Raft term and index of the log's last entry.
    pub last_entry: (u64, u64),
    /// What it may lack; `None` if it has every write of the files.
    pub holes: Option<Holes>,
    /// The paths of the database and of its log on the host.
    pub paths: [String; 2],
    /// Changes with any write to those files.
    pub fingerprint: String,
}

/// What a salvage that is not exact may lack.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holes {
    /// Why it is not exact.
    pub reason: String,
    /// The numbers of objects that are certain, uncertain and missing, in words.
    pub summary: String,
    /// How many are not certain; `u64::MAX` if none is, because any number may then be lost.
    pub doubtful: u64,
    /// The path of the report on this machine.
    pub report: String,
}

impl Holes {
    /// Describes what such a salvage may lose.
    pub const LOSS: &str = "the objects on the lost pages, or their last changes";
}

/// The marks that a salvage has left on its host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SalvageMarks {
    /// Whether the datastore was stopped for a salvage, and still has the damaged files.
    pub is_pending: bool,
    /// The summary of a report that the operator has yet to confirm. The controllers are stopped until then.
    pub unconfirmed: Option<String>,
}

impl SalvageMarks {
    /// The file of [`Self::is_pending`].
    pub const PENDING: &str = "/var/lib/rrecover/salvage-pending";
    /// The report, whose first line is [`Self::unconfirmed`].
    pub const REPORT: &str = "/var/lib/rrecover/salvage-report";

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Salvage {
    /// Describes the damage, and what is left.
    pub fn lines(&self) -> Vec<String> {
        let left = match (&self.unexamined, &self.found) {
            (Some(why), _) => vec![format!("what can be salvaged is not known: {why}")],
            (None, None) => vec!["neither the database nor the log has a readable key".to_owned()],
            (None, Some(Salvaged { source, revision, holes: None, .. })) => {
                vec![format!("every write up to revision {revision} can be salvaged from {source}")]
            }
            (None, Some(Salvaged { holes: Some(Holes { reason, summary, report, .. }), .. })) => {
                vec![
                    format!("a salvage has holes, because {reason}"),
                    format!("{summary}; the report is {report}"),
                ]
            }
        };
        [self.damage.clone(), left].concat()
    }
}

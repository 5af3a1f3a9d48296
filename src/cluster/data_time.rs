//! Defines the time of the last write to etcd's data.

use serde::{Deserialize, Serialize};

/// When etcd's data was last written to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataTime {
    /// The time in Unix seconds.
    pub at: i64,
    /// Whether `at` is a timestamp that Kubernetes stored in etcd. Otherwise it is the file's time, which may be later.
    pub from_content: bool,
}

//! Defines what the probe reads about the state that a failing process keeps for itself, and about stopped containers.

use serde::{Deserialize, Serialize};

/// A file that its process creates again if it is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateFile {
    pub kind: Kind,
    /// Whether it is empty, has a NUL, or ends early.
    pub is_torn: bool,
}

/// Where a process gets the content of a [`StateFile`] from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// The kubelet's record of the resources that it has given to containers. It starts again without any.
    Checkpoint,
    /// A certificate or key that the kubelet or a server issues to itself.
    Cache,
    /// A CA or credential that a server takes from its datastore.
    Stored,
}

/// A database that containerd fails to read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuntimeDatabase {
    pub path: String,
    /// containerd's directory of images and databases.
    pub root: String,
    /// containerd's directory of running containers.
    pub state: String,
    pub error: String,
    /// containerd's users besides Kubernetes: its other namespaces, and nerdctl.
    #[serde(default)]
    pub others: Vec<String>,
}

/// The containers of a static pod that the runtime was asked to stop, while their sandbox stayed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stops {
    /// How many were stopped in a row.
    pub count: u32,
    /// Whether the newest container is among them.
    pub has_last: bool,
    /// How the manifest's liveness or startup probe fails now.
    pub failure: Option<String>,
    /// The last failure of such a probe in the kubelet's log.
    pub logged: Option<String>,
}

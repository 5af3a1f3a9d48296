//! Defines what the probe reads about a server: one service that runs the whole control plane, as in k3s.

use super::service::Service;
use crate::unit::Unit;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

/// SQLite's errors for a damaged file.
const DAMAGED: [&str; 3] =
    ["database disk image is malformed", "file is not a database", "malformed database schema"];

/// The state of a server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServerFacts {
    /// The name of its systemd unit.
    pub unit: String,
    pub state: Unit,
    pub service: Service,
    /// Its data directory.
    pub root: String,
    /// The path of its configuration file, which need not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<String>,
    pub datastore: Datastore,
    /// The distinct errors that the running process logged in the last two minutes, oldest first.
    pub errors: Vec<String>,
    /// When the cluster's credentials were created, in seconds since 1970.
    pub born: Option<i64>,
    /// When the namespace `kube-system` was created, in seconds since 1970.
    pub created: Option<i64>,
    /// The SQLite database that the running process has open, if it or its log was deleted, moved or replaced.
    pub deleted: Option<DeletedDatabase>,
    /// Whether the server has a token with which it can read the credentials in its datastore. Checked only if it fails.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_token: bool,
    /// The result of SQLite's integrity check on a copy of the database; `None` if none was made.
    pub integrity: Option<Result<(), String>>,
    /// Whether the server is configured to use the etcd of other servers, and has no member.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub without_etcd: bool,
    /// The server's static pods that do not run because of an error, by name.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub failing_pods: IndexMap<String, PodFailure>,
}

/// Why a static pod of a server does not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodFailure {
    /// A sentence that quotes the error of the pod or of the kubelet.
    pub error: String,
    /// The path of the log that has the error.
    pub log: String,
}

/// The files of a database that exists only as long as its server runs, as paths in `/proc`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedDatabase {
    pub database: String,
    /// The write-ahead log.
    pub log: Option<String>,
}

/// Where a server keeps the cluster's objects.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Datastore {
    /// Its own etcd. Also assumed on a host that shows no datastore.
    #[default]
    Etcd,
    /// The server's default database. It is lost if the file is missing or empty.
    Sqlite { path: String, is_lost: bool },
    /// A database that rrecover leaves alone, by the name of its kind.
    External(String),
}

impl ServerFacts {
    /// Returns the evidence that the SQLite database is lost or damaged.
    pub fn damage(&self) -> Option<String> {
        let Datastore::Sqlite { path, is_lost } = &self.datastore else { return None };
        if *is_lost {
            return self.deleted.is_none().then(|| format!("{path} is missing or empty"));
        }
        Some(format!("{path} is damaged: {}", self.integrity.as_ref()?.as_ref().err()?))
    }

    /// Returns the logged error that calls a database damaged, until the file has been checked. The error may be about
    /// another database, such as that of a webhook.
    pub fn suspicion(&self) -> Option<String> {
        let Datastore::Sqlite { path, is_lost: false } = &self.datastore else { return None };
        // The last exit of a server that runs again may predate a restore.
        let exit = self.service.exit.iter().filter(|_| self.has_exited()).flat_map(|it| &it.error);
        let error =
            exit.chain(&self.errors).find(|it| DAMAGED.iter().any(|part| it.contains(part)));
        let error = error.filter(|_| self.integrity.is_none() && self.deleted.is_none())?;
        Some(format!("{path} could not be checked, and {} logs: {error}", self.unit))
    }

    /// Whether the process has exited since it was last started by hand, and has not become ready again.
    pub fn has_exited(&self) -> bool {
        let is_retried = self.service.restarts > 0 || self.service.started.is_none();
        self.state == Unit::Failed || (self.state == Unit::Activating && is_retried)
    }
}

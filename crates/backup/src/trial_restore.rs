//! Verifies that a snapshot can be restored, by starting a temporary etcd on the snapshot and counting the keys.

use super::{BorrowedEtcd, Host};
use rrecover_clients::SCRATCH_ETCD;
use rrecover_ssh::files::words;
use rrecover_ssh::{Command, Input};
use rrecover_state::paths::EtcdPaths;
use serde_json::Value;
use std::path::Path;
use std::time::Duration;

/// For carrying, restoring and starting; large databases take their time.
const DEADLINE: Duration = Duration::from_secs(3600);

/// The exit code of `trial_restore.sh` on a host that lacks one of etcd's binaries.
const NO_BINARY: i32 = 69;

/// Why a trial restore did not succeed, each with its message.
#[derive(Debug)]
pub enum TrialError {
    /// The host lacks one of etcd's binaries, so nothing was tried.
    NoBinary(String),
    Failed(String),
}

impl From<String> for TrialError {
    fn from(reason: String) -> Self {
        Self::Failed(reason)
    }
}

impl Host {
    /// Restores `snapshot` in a scratch directory of this host, which is removed again, and gives how
    /// many keys etcd finds in it. Uses `borrowed` binaries if there are any.
    pub async fn trial(
        &self,
        paths: &EtcdPaths,
        snapshot: &Path,
        borrowed: Option<&BorrowedEtcd>,
    ) -> Result<u64, TrialError> {
        let packed = borrowed.map(|binaries| binaries.with_snapshot(snapshot)).transpose();
        let packed = packed.map_err(|error| format!("cannot pack etcd's binaries: {error}"))?;
        let size = std::fs::metadata(snapshot).map_err(|error| error.to_string())?.len();
        let limits = format!(
            "kilobytes={} seconds={} is_packed={}\n",
            size.div_ceil(1024),
            DEADLINE.as_secs(),
            packed.is_some()
        );
        let on_host =
            rrecover_shell::for_etcd(&self.layout(paths).await?, paths, self.connection.host());
        let script = limits + &on_host + SCRATCH_ETCD + include_str!("trial_restore.sh");
        let command = Command::new(script)
            .run_as(self.run_as.clone())
            .stdin(Input::File(packed.unwrap_or_else(|| snapshot.to_owned())))
            .deadline(DEADLINE);
        let output = self.connection.run(command).await.map_err(|error| error.to_string())?;
        match output.rc {
            0 => {}
            NO_BINARY => return Err(TrialError::NoBinary(words(&output))),
            _ => return Err(TrialError::Failed(words(&output))),
        }
        let answer: Value = serde_json::from_str(output.stdout_text().trim())
            .map_err(|error| format!("etcd's response cannot be parsed: {error}"))?;
        // An empty store says nothing of a count.
        Ok(answer["count"].as_u64().unwrap_or(0))
    }
}

//! Maps each backup error to an exit code and a hint.

use super::{BackupError, ReadError, TwinError};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::is_out_of_space;

const WRONG_KEY: &str = "the key may be another cluster's; use the key file that `backup init` wrote for this one, or another recipient's private key";

impl From<BackupError> for Failure {
    /// Says what to type next. Nothing is changed on any host by then.
    fn from(error: BackupError) -> Self {
        let (kind, hint) = match &error {
            BackupError::Store { place, reason } => (Kind::Usage, of_store(place, reason)),
            BackupError::Away { .. } => (
                Kind::Unreachable,
                "an unfinished backup is never used: run the command again once the store answers",
            ),
            BackupError::Key { .. } => (
                Kind::Usage,
                "`backup init` writes its keys to ~/.config/rrecover/backup/CLUSTER; to use your own keys for new backups, create them with `age-keygen` and `ssh-keygen`",
            ),
            BackupError::WrongKey { .. } => (Kind::Refused, WRONG_KEY),
            BackupError::Unwritten { reason, .. } if is_out_of_space(reason) => (
                Kind::Usage,
                "free up space on the disk: `fetch` writes to `--into`, `verify` to the directory in TMPDIR",
            ),
            BackupError::Unwritten { .. } => (
                Kind::Usage,
                "choose a directory that you can write to: `--into` for `fetch`, TMPDIR for `verify`",
            ),
            BackupError::Source { .. } => {
                (Kind::HostFailed, "`rrecover diagnose` says what is wrong with the host")
            }
            _ => (Kind::Refused, "nothing was changed; `rrecover backup list` shows every backup"),
        };
        Self::new(kind, error.to_string()).hint(hint)
    }
}

/// Whether the key that was given does not decrypt what is in the store.
pub fn is_wrong_key(failure: &Failure) -> bool {
    failure.hints.iter().any(|hint| hint == WRONG_KEY)
}

fn of_store(place: &str, reason: &str) -> &'static str {
    if is_out_of_space(reason) {
        "free up space in the store; `rrecover backup prune --help` shows how to delete old backups"
    } else if place.contains("://") {
        "check the URL, and the storage's environment variables: `AWS_…`, `GOOGLE_…` or `AZURE_…`"
    } else if reason == super::store::NO_DIRECTORY {
        "mount or create the directory; if the store is somewhere else, add `--store PLACE`"
    } else {
        "check that the directory is mounted read-write, and that this user has access to it"
    }
}

impl From<TwinError> for Failure {
    fn from(error: TwinError) -> Self {
        let kind = match &error {
            TwinError::Transport(_) => Kind::Unreachable,
            TwinError::Cut(_) => Kind::Refused,
            TwinError::Host { .. } => Kind::HostFailed,
        };
        Self::new(kind, error.to_string())
            .hint("nothing was changed; `--on HOST` selects another control plane")
    }
}

impl From<ReadError> for Failure {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Twin(error) => error.into(),
            ReadError::Transport(error) => Self::new(Kind::Unreachable, error.to_string()),
            ReadError::Answer { .. } => Self::new(Kind::HostFailed, error.to_string())
                .hint("nothing was changed; `--on HOST` selects another control plane"),
        }
    }
}

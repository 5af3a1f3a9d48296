//! Verifies a snapshot file by its checksum and by the output of `snapshot status`.

use crate::{ModuleError, Outcome};
use rrecover_formats::snapshot_file::{Digests, digests, has_digest};
use rrecover_probe::etcd_json::{self, SnapshotStatus};
use rrecover_ssh::Output;
use std::path::Path;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Verified {
    /// The snapshot's path on the host, used in messages.
    file: String,
    pub(super) bytes: u64,
    pub(super) sha256: String,
    /// The snapshot's stored digest and the digest computed from its data; `None` if the file stores no digest.
    digests: Option<(String, String)>,
    /// The output of `snapshot status`; `None` if no binary on the host has that command.
    status: Option<SnapshotStatus>,
}

impl Verified {
    pub(super) fn read(
        file: &str,
        output: &Output,
        digests: &Digests,
    ) -> Result<Self, ModuleError> {
        let text = output.stdout_text();
        let size = text.lines().find_map(|line| line.strip_prefix("size=")?.parse().ok());
        let Some(bytes) = size else {
            return Err(ModuleError::Failed(format!(
                "cannot read the snapshot {file}: {}",
                output.stderr_text().trim()
            )));
        };
        let has_status = text.lines().any(|line| line.starts_with('{'));
        let status = if has_status { etcd_json::snapshot_status(&text).ok() } else { None };
        let sha256 = digests.whole.clone();
        let digests = has_digest(bytes).then(|| (digests.stored.clone(), digests.computed.clone()));
        let whole = digests.as_ref().is_none_or(|(recorded, computed)| recorded == computed);
        // `snapshot status` panics on a truncated file and on some flipped bytes. If the digest is
        // wrong too, `digest_holds` reports that instead, which is more precise.
        if whole && status.is_none() && !output.success() {
            return Err(refused(file, "etcd's `snapshot status` cannot read the file"));
        }
        Ok(Self { file: file.to_owned(), bytes, sha256, digests, status })
    }

    /// Refuses a snapshot whose checksum is wrong. A missing checksum is refused too, unless `may_lack` is set.
    pub(super) fn digest_holds(&self, may_lack: bool) -> Result<(), ModuleError> {
        match &self.digests {
            Some((recorded, computed)) if recorded == computed => Ok(()),
            Some(_) => Err(refused(&self.file, "the content does not match the stored digest")),
            None if may_lack => Ok(()),
            None => Err(refused(
                &self.file,
                "the file carries no digest, so it is truncated or a plain copy of a database",
            )),
        }
    }

    /// Refuses a snapshot that has no keys. Only the operator's files are checked, because a snapshot of the cluster
    /// itself may legitimately be empty.
    pub(super) fn holds_keys(&self) -> Result<(), ModuleError> {
        match &self.status {
            Some(status) if status.total_keys == 0 || status.revision <= 0 => {
                Err(refused(&self.file, "the snapshot holds no keys"))
            }
            _ => Ok(()),
        }
    }

    /// Returns the snapshot's revision, if known. For an empty cluster, `snapshot status` reports 0 but etcd is at 1.
    pub(super) fn revision(&self) -> Option<i64> {
        self.status.as_ref().map(|status| status.revision.max(1))
    }

    /// Returns ` at revision N` for messages, or nothing if the revision is unknown.
    pub(super) fn at_revision(&self) -> String {
        self.revision().map_or_default(|revision| format!(" at revision {revision}"))
    }

    /// Adds the snapshot's properties to the task's result. An unknown revision is 0.
    pub(super) fn describe(&self, outcome: Outcome) -> Outcome {
        let keys = self.status.as_ref().map_or(0, |status| status.total_keys);
        outcome
            .with("sha256", self.sha256.clone())
            .with("bytes", self.bytes)
            .with("revision", self.revision().unwrap_or(0))
            .with("total_keys", keys)
            .with("skip_hash_check", self.digests.is_none())
    }
}

fn refused(file: &str, what: &str) -> ModuleError {
    ModuleError::Refused {
        reason: format!("the snapshot {file} cannot be trusted: {what} (I-11)"),
        hint: "give another snapshot with `-e etcd_snapshot=FILE`".to_owned(),
    }
}

pub(super) async fn local_digests(path: &Path) -> Result<Digests, ModuleError> {
    let file = path.to_owned();
    let read = tokio::task::spawn_blocking(move || digests(&std::fs::File::open(file)?)).await;
    let read = read.unwrap_or_else(|error| Err(error.into()));
    read.map_err(|error| ModuleError::Failed(format!("{}: {error}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn with(computed: &str) -> Digests {
        Digests { whole: "cc".into(), computed: computed.into(), stored: "aa".into() }
    }

    #[test]
    fn a_revision_is_said_only_where_it_is_known() {
        let said = |status: &str| {
            let text = format!("size=544\n{status}\n");
            let output = Output { stdout: text.into_bytes(), ..Output::default() };
            Verified::read("/s.db", &output, &with("aa")).unwrap().at_revision()
        };
        let status = |revision: i64| {
            json!({"hash": 1, "revision": revision, "totalKey": 3, "totalSize": 20480}).to_string()
        };
        assert_eq!(said(&status(11)), " at revision 11");
        assert_eq!(said(&status(0)), " at revision 1", "nothing was written to this cluster yet");
        assert_eq!(said(""), "");
    }

    #[test]
    fn a_wrong_digest_is_named_although_etcds_tool_fell_over_the_file() {
        let looked = |computed: &str| {
            let output =
                Output { rc: 2, stdout: b"size=544\n".to_vec(), stderr: b"panic: ...".to_vec() };
            let verified = Verified::read("/s.db", &output, &with(computed))
                .and_then(|one| one.digest_holds(false));
            verified.unwrap_err().to_string()
        };
        assert!(looked("bb").contains("the stored digest"), "{}", looked("bb"));
        assert!(looked("aa").contains("cannot read the file"), "{}", looked("aa"));
    }
}

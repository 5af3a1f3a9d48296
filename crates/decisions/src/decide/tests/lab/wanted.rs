//! Sets the operator's input for the lab, such as options and snapshots.

use super::{DB, Lab};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_state::version::Version;

impl Lab {
    pub(in crate::decide::tests) fn fenced(mut self, names: &[&str]) -> Self {
        self.wanted.consent.fenced = names.iter().map(|name| (*name).into()).collect();
        self
    }

    pub(in crate::decide::tests) fn started(mut self, names: &[&str]) -> Self {
        self.wanted.progress.started = names.iter().map(|name| (*name).into()).collect();
        self
    }

    pub(in crate::decide::tests) fn limit(mut self, names: &[&str]) -> Self {
        self.wanted.limit = Some(names.iter().map(|name| (*name).into()).collect());
        self
    }

    /// `-e rr_restore_from=NAME`.
    pub(in crate::decide::tests) fn restore_from(mut self, name: &str) -> Self {
        self.wanted.consent.restore_from = Some(name.into());
        self
    }

    /// `--yes`.
    pub(in crate::decide::tests) fn unattended(mut self) -> Self {
        self.wanted.consent.unattended = true;
        self
    }

    /// `-e etcd_snapshot_without_digest=true`.
    pub(in crate::decide::tests) fn without_digest(mut self) -> Self {
        self.wanted.consent.without_digest = true;
        self
    }

    pub(in crate::decide::tests) fn trust(mut self) -> Self {
        self.wanted.consent.trust_declared = true;
        self
    }

    pub(in crate::decide::tests) fn snapshot(mut self, revision: i64) -> Self {
        let version = Version::parse(&self.version).unwrap();
        self.wanted.snapshot = Some(SnapshotFile {
            path: "backup.db".into(),
            bytes: DB,
            sha256: "00".into(),
            has_digest: true,
            revision,
            total_keys: 10,
            cluster_version: Some(format!("{}.0", version.short())),
            ..SnapshotFile::default()
        });
        self
    }

    pub(in crate::decide::tests) fn snapshot_file(
        mut self,
        change: impl FnOnce(&mut SnapshotFile),
    ) -> Self {
        change(self.wanted.snapshot.as_mut().unwrap());
        self
    }
}

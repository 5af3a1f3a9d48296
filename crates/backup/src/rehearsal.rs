//! Rehearses a restore by reading a backup in a sandbox, and reports the result as text, JSON and metrics.

use super::{Api, Inventory, Manifest, REHEARSED, Store, Twin};
use jiff::Timestamp;
use rrecover_base::error::{Failure, Kind};
use rrecover_formats::exposition::Exposition;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Instant;

/// What a rehearsal has shown.
#[derive(Debug, Default, Serialize)]
pub struct Rehearsal {
    /// The cluster's name in the store.
    cluster: String,
    /// The backup; `None` when none could be read.
    pub backup: Option<String>,
    /// When it was taken, RFC 3339.
    taken_at: Option<String>,
    /// When it was rehearsed.
    rehearsed_at: String,
    /// Why the backup cannot restore the cluster; empty if it can.
    pub problems: Vec<String>,
    /// From the first byte until the API server answered from it.
    seconds: f64,
    /// etcd's.
    revision: Option<i64>,
    /// How many objects there are of each kind.
    objects: BTreeMap<String, usize>,
}

impl Rehearsal {
    /// A rehearsal that begins now, for the cluster of this name in the store.
    pub fn new(cluster: &str) -> Self {
        Self {
            cluster: cluster.to_owned(),
            rehearsed_at: Timestamp::now().to_string(),
            ..Self::default()
        }
    }

    /// Counts the objects of the backup with this manifest, in the sandbox that `open` starts on it.
    pub async fn of(
        &mut self,
        manifest: &Manifest,
        open: impl Future<Output = Result<Twin, Failure>>,
    ) -> Result<(), Failure> {
        self.backup = Some(manifest.id.clone());
        self.taken_at = Some(manifest.taken_at.clone());
        self.problems
            .extend(manifest.gaps().map(|gaps| format!("the backup is incomplete: {gaps}")));
        let begun = Instant::now();
        let twin = open.await?;
        self.seconds = begun.elapsed().as_secs_f64();
        let looked = self.look(&twin, manifest).await;
        let closed = twin.close().await;
        looked?;
        Ok(closed?)
    }

    async fn look(&mut self, twin: &Twin, manifest: &Manifest) -> Result<(), Failure> {
        let inventory = Inventory::of(&Api::Twin(twin)).await?;
        let counts = inventory.counts.iter();
        self.objects = counts.map(|(kind, count)| (kind.to_string(), *count)).collect();
        self.revision = manifest.etcd.as_ref().map(|etcd| etcd.revision);
        if let Some(path) = &twin.lacks {
            self.problems.push(format!("the backup lacks `{path}`, which has the encryption keys"));
        }
        for (kind, reason) in &inventory.unread {
            self.problems.push(format!("the backup's {kind} objects cannot be read: {reason}"));
        }
        if !self.objects.contains_key("Namespace") {
            self.problems.push("the backup has no namespaces".to_owned());
        }
        Ok(())
    }

    /// Leaves the result beside the backup, for whoever asks whether it was rehearsed.
    pub async fn mark(&self, store: &Store) -> Result<(), Failure> {
        let id = self.backup.as_deref().unwrap_or_default();
        Ok(store.write(id, REHEARSED, self.text()?.into_bytes()).await?)
    }

    /// The result as JSON.
    pub fn text(&self) -> Result<String, Failure> {
        let text = serde_json::to_string_pretty(self);
        text.map(|text| text + "\n").map_err(|error| Failure::new(Kind::Usage, error.to_string()))
    }

    /// A successful result in one sentence.
    pub fn in_words(&self) -> String {
        let count: usize = self.objects.values().sum();
        let (id, taken) = (self.backup.as_deref().unwrap_or_default(), self.taken_at.as_deref());
        format!(
            "backup {id}, taken at {}, can restore the cluster: Kubernetes reads all {count} objects, {:.0} \
             seconds after the restore started",
            taken.unwrap_or_default(),
            self.seconds
        )
    }

    /// The result in Prometheus' text format.
    pub fn metrics(&self) -> String {
        let mut metrics = Exposition::new(Some(&self.cluster));
        let seconds = |at: &str| at.parse::<Timestamp>().map_or(0, Timestamp::as_second);
        let gauge = ("rehearsal_success", "Whether the newest backup can restore the cluster.");
        metrics.set(gauge, &[], u8::from(self.problems.is_empty()));
        let gauge = ("rehearsal_timestamp_seconds", "When the rehearsal ran.");
        metrics.set(gauge, &[], seconds(&self.rehearsed_at));
        if let Some(at) = &self.taken_at {
            let gauge = ("backup_timestamp_seconds", "When the rehearsed backup was taken.");
            metrics.set(gauge, &[], seconds(at));
        }
        if self.problems.is_empty() {
            let gauge = ("rehearsal_duration_seconds", "How long the restore took.");
            metrics.set(gauge, &[], format!("{:.1}", self.seconds));
        }
        if let Some(revision) = self.revision {
            let gauge = ("backup_etcd_revision", "The etcd revision of the rehearsed backup.");
            metrics.set(gauge, &[], revision);
        }
        for (kind, count) in &self.objects {
            metrics.set(
                ("backup_objects", "Objects in the rehearsed backup."),
                &[("kind", kind)],
                count,
            );
        }
        metrics.to_string()
    }
}

//! Finds copies of etcd's data outside the hosts: snapshots that runs saved on this machine, and backups.

use super::journal::directory;
use super::session::Session;
use jiff::Timestamp;
use rrecover_backup::settings::{CLUSTER, KEY_FILE, SIGN_WITH, STORE};
use rrecover_backup::{KeyFile, Settings, Survey};
use rrecover_formats::snapshot_file::revision_of;
use rrecover_playbook::journal::{Run, list};
use rrecover_state::goal::Goal;
use rrecover_state::status::{ClusterStatus, DataCopy};
use rrecover_state::wanted::WantedCluster;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The timeout for the backup store. Its own retries take minutes.
const STORE_DEADLINE: Duration = Duration::from_secs(10);

impl Session {
    /// Sets the backup configuration, which also names the cluster.
    pub fn use_backups(&mut self, settings: Settings) {
        // `--store` alone does not name the cluster, but a key file in a usual place does.
        let lacks_name = settings.get(STORE).is_some() && settings.get(CLUSTER).is_none();
        let key = settings.key_file().filter(|path| lacks_name && path.is_file());
        let key = key.and_then(|path| KeyFile::read(&path).ok());
        let settings = key.iter().fold(settings, Settings::with_key);
        (self.cluster, self.backups) = (settings.label(), settings);
    }

    /// Whether a key file was given, on a machine that cannot take this cluster's backups.
    pub fn lacks_signing_key(&self) -> bool {
        let exists = |name| self.backups.get(name).is_some_and(|path| Path::new(&path).exists());
        self.backups.get(STORE).is_some() && exists(KEY_FILE) && !exists(SIGN_WITH)
    }

    /// The state of the backup store, or why it cannot be read; `None` if none is configured. It is read once.
    pub async fn survey(&self) -> Option<&Result<Survey, String>> {
        self.survey.get_or_init(|| survey(&self.backups)).await.as_ref()
    }

    /// Adds what is outside the hosts, as far as it matters: the store if there is no quorum, and all copies if no host has
    /// data.
    pub(super) async fn add_copies(&self, wanted: &WantedCluster, status: &mut ClusterStatus) {
        if wanted.goal == Goal::CheckUpgrade {
            let none = || format!("there is no complete backup of `{}`", self.backups.name());
            status.backup =
                self.survey().await.cloned().map(|survey| survey?.backup.ok_or_else(none));
        }
        let hosts = || status.hosts.values().flat_map(|host| &host.etcd);
        if hosts().any(|etcd| etcd.own_view.as_ref().is_ok_and(|view| view.linearizable_read)) {
            return;
        }
        let has_data = hosts().any(|etcd| {
            etcd.own_view.is_ok() || (etcd.has_data() && !etcd.stored.database_damaged)
        });
        let (key, mut found) = (
            self.backups.key_file().filter(|_| self.backups.path != Path::new("")),
            self.survey().await.cloned(),
        );
        // On a new machine, only the key file knows the store.
        if let Some(key) = key
            .as_ref()
            .filter(|_| found.is_none() && !has_data)
            .and_then(|path| KeyFile::read(path).ok())
        {
            found = survey(&self.backups.clone().with_key(&key)).await;
        }
        status.store_error = found.clone().and_then(Result::err);
        let survey = found.and_then(Result::ok).unwrap_or_default();
        (status.stored, status.key_file) =
            (survey.newest, key.map(|path| path.display().to_string()));
        if !has_data && status.hosts.values().any(|host| host.etcd.is_some()) {
            status.copies = self.snapshots(status).into_iter().chain(in_store(survey)).collect();
        }
    }

    /// Returns the snapshots that runs on this cluster have saved on this machine.
    pub(super) fn snapshots(&self, status: &ClusterStatus) -> Vec<DataCopy> {
        let runs = directory().ok().and_then(|root| list(&root).ok()).unwrap_or_default();
        let files = runs.iter().filter(|run| self.has_inventory_of(run)).flat_map(|run| {
            status.hosts.keys().map(|host| run.directory.join(format!("etcd-snapshot-{host}.db")))
        });
        files.filter_map(|file| snapshot(&file)).collect()
    }

    /// Whether a past run used one of this session's inventories. Host names alone do not identify a cluster.
    fn has_inventory_of(&self, run: &Run) -> bool {
        let own: Vec<PathBuf> =
            self.inventory.sources().iter().flat_map(|path| path.canonicalize()).collect();
        run.invocation.iter().any(|call| {
            let paths = call.inventories.iter().map(|path| Path::new(&call.directory).join(path));
            paths.flat_map(|path| path.canonicalize()).any(|path| own.contains(&path))
        })
    }
}

fn snapshot(file: &Path) -> Option<DataCopy> {
    let written = Timestamp::try_from(file.metadata().ok()?.modified().ok()?).ok()?;
    Some(DataCopy {
        kind: "snapshot".to_owned(),
        host: None,
        path: file.display().to_string(),
        at: written.as_second(),
        revision: revision_of(file),
    })
}

async fn survey(settings: &Settings) -> Option<Result<Survey, String>> {
    let store = settings.store()?;
    let survey = async { Survey::of(&store?, settings.signers()).await };
    let survey = tokio::time::timeout(STORE_DEADLINE, survey).await;
    let late = |_| format!("the backup store did not answer in {} s", STORE_DEADLINE.as_secs());
    Some(survey.map_err(late).and_then(|survey| survey.map_err(|error| error.to_string())))
}

/// Returns the recorded changes, and the newest backup.
fn in_store(survey: Survey) -> impl Iterator<Item = DataCopy> {
    let copy = |kind: &str, path, at, revision| DataCopy {
        kind: kind.to_owned(),
        host: None,
        path,
        at,
        revision,
    };
    let changes = survey.newest.filter(|moment| moment.first_change.is_some());
    let changes =
        changes.map(|moment| copy("changes", String::new(), moment.at, Some(moment.revision)));
    changes.into_iter().chain(
        survey
            .backup
            .map(|backup| copy("backup", backup.id, backup.taken_at, survey.backup_revision)),
    )
}

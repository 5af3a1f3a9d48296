//! A recovery that takes its backup from the store: `-e backup=ID`, `-e backup=latest`, or `--at`.

use super::source::StoredArgs;
use crate::backup::opened;
use crate::cli::options::{Selection, TargetOptions};
use crate::cli::screen::Screen;
use crate::error::{Failure, Kind};
use crate::modules::split_words;
use crate::recovery::journal::{RESUMES, directory};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use std::path::{Path, PathBuf};

/// The playbooks that read a whole backup, and those that read its snapshot.
const OF_BACKUP: [&str; 3] = ["bootstrap-from-backup", "restore-etcd-v2", "restore-files"];
const OF_SNAPSHOT: [&str; 2] = ["recover-control-plane", "restore-cluster-state"];

/// A backup that was decrypted for a run, and is deleted after it.
#[derive(Debug, Default)]
pub(in crate::cli) struct Fetched(Option<PathBuf>);

impl StoredArgs {
    /// Fetches the backup that the command line names, and adds the variables that lead the playbook to its files.
    pub(in crate::cli) async fn fetch_for(
        &self,
        selection: &Selection,
        target: &mut TargetOptions,
        screen: &Screen,
    ) -> Result<Fetched, Failure> {
        let runs =
            |names: &[&str]| selection.playbooks.iter().any(|name| names.contains(&name.as_str()));
        let words =
            target.sources.extra_vars.iter().flat_map(|one| split_words(one).unwrap_or_default());
        let given =
            words.filter_map(|word| Some(word.strip_prefix("backup=")?.to_owned())).next_back();
        let is_stored = |id: &String| {
            !Path::new(id).exists() && (id == "latest" || id.parse::<ulid::Ulid>().is_ok())
        };
        let (reads, stored) =
            (runs(&OF_BACKUP) || runs(&OF_SNAPSHOT), given.as_ref().is_none_or(is_stored));
        if self.at.is_some() && !(reads && stored) {
            return Err(Failure::new(Kind::Usage, "`--at` is for a recovery from the backup store")
                .hint("use it with `restore-cluster-state` or `bootstrap-from-backup`, and without a directory in `backup`"));
        }
        if !reads || given.is_none() && self.at.is_none() {
            return Ok(Fetched(None));
        }
        let mut fetched = Fetched(None);
        if stored {
            let unlocked = self.keys.unlock(&target.sources.inventory, screen)?;
            // A resumed run needs the very same files, and `latest` may be another backup by then.
            let request = format!(
                "{:?} {} {given:?} {:?}",
                unlocked.store,
                unlocked.store.cluster(),
                self.at
            );
            let parent = directory()?.with_file_name("opened");
            let into = parent.join(hex::encode(&Sha256::digest(request)[..8]));
            if std::env::var_os(RESUMES).is_none() || opened(&into).is_err() {
                // What is wrong with either is said by the fetch.
                let _ = (std::fs::create_dir_all(&parent), std::fs::remove_dir_all(&into));
                let said = unlocked.fetch(given.as_deref(), self.at, &into, screen).await?;
                let summary =
                    if self.at.is_some() { said.lines().last() } else { said.lines().next() };
                screen.talk_to_people(summary.unwrap_or_default());
            }
            fetched.0 = Some(into);
        }
        let place = fetched.0.clone().or(given.map(PathBuf::from)).unwrap_or_default();
        if runs(&OF_SNAPSHOT) {
            let backup = opened(&place)?;
            let lacks = || {
                Failure::new(Kind::Refused, format!("backup {} has no snapshot of etcd", backup.id))
            };
            // First, so that an `etcd_snapshot` that was typed takes precedence.
            let snapshot = json!({"etcd_snapshot": backup.snapshot.as_ref().ok_or_else(lacks)?});
            target.sources.extra_vars.insert(0, snapshot.to_string());
        }
        if stored {
            target.sources.extra_vars.push(json!({"backup": place}).to_string());
        }
        Ok(fetched)
    }
}

impl Fetched {
    /// Keeps the files of a run that has stopped half-way, for `resume`.
    pub(in crate::cli) fn keep_if_unfinished(mut self, exit_code: u8, screen: &Screen) {
        if [Kind::Interrupted, Kind::HostFailed, Kind::Unreachable]
            .map(Kind::exit_code)
            .contains(&exit_code)
            && let Some(path) = self.0.take()
        {
            screen.talk(&format!(
                "the decrypted backup stays in `{}` until the run is finished",
                path.display()
            ));
        }
    }
}

impl Drop for Fetched {
    fn drop(&mut self) {
        if let Some(Err(error)) = self.0.as_ref().map(std::fs::remove_dir_all) {
            tracing::warn!("warning: cannot delete the decrypted backup in {:?}: {error}", self.0);
        }
    }
}

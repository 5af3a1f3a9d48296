//! Prepares the playbook `restore-files`: finds the files that differ, and applies the guard of repairs to them.

use super::changed_hosts::{ChangedHost, note_health, variable};
use super::run::Run;
use super::undo::kept::{LISTING, layout, send};
use futures_util::future::try_join_all;
use rrecover_backup::{Content, Manifest, archive_of};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_diagnosis::chain::objections_to_files;
use rrecover_formats::snapshot_file::digests;
use rrecover_inventory::wanted::names;
use rrecover_ssh::{Command, Input, Pool, files};
use rrecover_state::kube::saved::{HostArchive, SavedFiles};
use rrecover_state::repair::REPAIR;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use rrecover_steps::saved_files_that_differ;
use std::fs::File;
use std::path::Path;

/// The playbook's name.
pub(super) const RESTORE_FILES: &str = "restore-files";
/// What `parts/replace-files.yml` never restores.
const EXCEPT: [&str; 1] = ["/etc/resolv.conf"];

impl Run {
    /// Lists the files of the backup in `directory` that differ from the hosts', and gives the playbook those hosts.
    ///
    /// # Errors
    /// A host cannot be compared with its archive, or the guard objects to a file that the operator has not named.
    pub(super) async fn prepare_file_restore(
        &mut self,
        pool: &Pool,
        (manifest, directory): (&Manifest, &Path),
        probed: Option<(&WantedCluster, &ClusterStatus)>,
    ) -> Result<(), Failure> {
        let saved = self.archives(manifest, directory)?;
        let compared = saved.hosts.iter().map(|(host, it)| self.compare(pool, host, it));
        let mut hosts: Vec<_> = try_join_all(compared).await?.into_iter().flatten().collect();
        if let Some((wanted, status)) = probed {
            let wanted = WantedCluster { saved_files: Some(saved), ..wanted.clone() };
            self.guard_files(&hosts, (&wanted, status))?;
            note_health(&mut hosts, &wanted, status);
        }
        hosts.sort_by_key(ChangedHost::rank);
        if hosts.is_empty() {
            self.notice("all files are unchanged");
        } else {
            self.remarks.push(format!("these files are restored from backup {}", manifest.id));
        }
        for host in &hosts {
            self.remarks.extend(host.files.iter().map(|file| format!("  {}: {file}", host.name)));
        }
        self.session.set_variables([variable(&hosts)]);
        Ok(())
    }

    /// Reads the archives of the inventory's hosts within `--limit`.
    fn archives(&self, manifest: &Manifest, directory: &Path) -> Result<SavedFiles, Failure> {
        let mut saved = SavedFiles { taken_at: manifest.taken(), ..SavedFiles::default() };
        let chosen = self.limit()?.map_or_else(|| self.session.inventory.select("all"), Ok)?;
        let parts = manifest.parts.iter().filter(|it| it.content == Content::Files);
        for part in parts.filter(|it| chosen.contains(&it.host)) {
            let path = directory.join(part.opened());
            // `backup fetch` may have been asked for only some hosts.
            let Ok(file) = File::open(&path) else { continue };
            let is_whole = digests(&file).is_ok_and(|it| it.whole == part.sha256);
            let archive = archive_of(&path).ok().filter(|_| is_whole).ok_or_else(|| {
                let message = format!("`{}` does not match the backup", path.display());
                Failure::new(Kind::HostFailed, message)
                    .hint("nothing was changed; fetch the backup again")
            })?;
            saved.hosts.insert(part.host.clone(), archive);
        }
        Ok(saved)
    }

    /// Returns the host with the files that differ; `None` if none does.
    async fn compare(
        &self,
        pool: &Pool,
        host: &str,
        archive: &HostArchive,
    ) -> Result<Option<ChangedHost>, Failure> {
        let failed = |kind, why| {
            Failure::new(kind, format!("cannot compare the files of {host} with the backup"))
                .cause(why)
                .hint("nothing was changed; `--limit` leaves a host out")
        };
        let unreachable = |why| failed(Kind::Unreachable, why);
        let layout = layout(pool, host, &self.session.paths(host)?).await.map_err(unreachable)?;
        let script = saved_files_that_differ(&self.listed(host, "files")?, &EXCEPT);
        let command = Command::new(script).stdin(Input::File(archive.path.clone().into()));
        let output = send(pool, host, command.deadline(LISTING)).await.map_err(unreachable)?;
        if !output.success() {
            return Err(failed(Kind::HostFailed, files::words(&output)));
        }
        Ok(ChangedHost::read(host, &layout, &output))
    }

    fn listed(&self, host: &str, variable: &str) -> Result<Vec<String>, Failure> {
        Ok(names(self.session.lookup(host, variable)?.as_ref()))
    }

    /// Refuses the files to which the guard objects, unless they are named in `files` or `rr_repair`, and can work.
    /// A directory only selects files: its name must not confirm a retired CA in it.
    fn guard_files(
        &self,
        hosts: &[ChangedHost],
        probed: (&WantedCluster, &ClusterStatus),
    ) -> Result<(), Failure> {
        let (mut causes, mut to_name) = (Vec::new(), probed.0.consent.confirmed_repairs.clone());
        for ChangedHost { name, files, .. } in hosts {
            let named =
                [self.listed(name, "files")?, probed.0.consent.confirmed_repairs.clone()].concat();
            for (path, objection) in
                objections_to_files(probed, name, &Vec::from_iter(files.clone()))
            {
                if objection.is_forbidden {
                    causes.push(format!(
                        "{name}: {path} cannot work: it would split a key pair, or start etcd with an older \
                         version, without its data, or as a new cluster"
                    ));
                } else if !named.contains(&path) {
                    causes.push(format!("{name}: {path}: {}", objection.reasons.join("; ")));
                    to_name.extend(Some(path).filter(|it| !to_name.contains(it)));
                }
            }
        }
        if causes.is_empty() {
            return Ok(());
        }
        let message =
            "refused (I-33): the backup has files that differ from what the hosts last ran";
        let mut failure = Failure { causes, ..Failure::new(Kind::Refused, message) }
            .hint("nothing was changed; name only the files that you need: `-e files=PATH,…`");
        let option = quote(&format!("{REPAIR}={}", to_name.join(",")));
        failure
            .hints
            .extend((!to_name.is_empty()).then(|| format!("to restore these too: `-e {option}`")));
        Err(failure)
    }
}

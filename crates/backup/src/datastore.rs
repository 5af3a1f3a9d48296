//! Saves a cluster's datastore, etcd or SQLite, and proves that it is the one that the API serves.

use super::console::Transfer;
use super::manifest::SQLITE;
use super::{Backup, BackupCreator, BackupError, Content, EtcdSource, Manifest, Part, Temporary};
use bytes::Bytes;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_diagnosis::chain::started_empty;
use rrecover_formats::{kube_object, sqlite};
use rrecover_probe::EtcdAccess;
use rrecover_state::backup_source::{NoBackupSource, backup_source};
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::server::{Datastore, ServerFacts};
use rrecover_state::served::api_revisions;
use rrecover_state::status::{HostStatus, Reach};
use rrecover_state::wanted::WantedCluster;
use std::io::Write as _;
use std::path::Path;
use std::time::Duration;
use tokio::sync::mpsc::{Sender, channel};

/// How long a member may take for the next piece of its snapshot. A busy disk is slow, not dead.
const SILENCE: Duration = Duration::from_secs(60);

/// How many of the newest backups are searched for one that has the cluster's UID.
const MOST_COMPARED: usize = 20;

impl BackupCreator<'_> {
    /// Refuses a cluster that was started without its data. Its backups would supersede those that have the data.
    pub(super) fn must_have_objects(&self, wanted: &WantedCluster) -> Result<(), Failure> {
        started_empty(wanted, self.status).map_or(Ok(()), |causes| Err(empty(causes)))
    }

    /// Returns the lowest revision that an API server has shown to the probe, before anything was saved.
    fn shown_revision(&self) -> Option<i64> {
        if self.is_api_down() {
            self.console.talk("warning: no API server has listed the nodes, so nothing shows that this datastore is in use");
        }
        api_revisions(self.status).map(|(_, revision)| revision).min()
    }

    /// Whether the cluster has API servers, and none has answered.
    fn is_api_down(&self) -> bool {
        let mut kubes = self.status.hosts.values().filter_map(HostStatus::kube);
        kubes.any(|it| it.api.is_some()) && api_revisions(self.status).next().is_none()
    }

    /// Returns the cluster's UID from etcd while no API server can show it. Refuses an etcd without Kubernetes objects.
    async fn stored_uid(&self, access: &EtcdAccess, url: &str) -> Result<Option<String>, Failure> {
        if !self.is_api_down() {
            return Ok(None);
        }
        match access.value_by_suffix(url, "/namespaces/kube-system").await {
            Ok(Some(namespace)) => Ok(kube_object::uid(&namespace)),
            Ok(None) => Err(empty(vec![format!("etcd at {url} has no namespace `kube-system`")])),
            Err(why) => {
                let warning =
                    format!("warning: etcd may be empty; its keys cannot be listed: {why}");
                self.console.talk(&warning);
                Ok(None)
            }
        }
    }

    /// Refuses a datastore whose `uid` is not that of the earlier backups, which its own would supersede.
    pub(super) async fn must_be_same_cluster(&self, uid: Option<&str>) -> Result<(), Failure> {
        let Some(uid) = uid.filter(|_| !self.replaces_cluster) else { return Ok(()) };
        let store = self.archive.store;
        for id in store.backups().await?.iter().rev().take(MOST_COMPARED) {
            let Ok(Backup { manifest, .. }) = Backup::read(store, id).await else { continue };
            let has_data = manifest.parts.iter().any(|it| it.content == Content::EtcdSnapshot);
            match manifest.cluster_uid.filter(|_| has_data) {
                Some(earlier) if earlier != uid => {
                    let message = "the datastore is not saved: it has another cluster's objects";
                    let option = quote(&format!("rr_other_cluster={}", store.cluster()));
                    return Err(Failure::new(Kind::Refused, message)
                        .cause(format!("its namespace `kube-system` has the UID {uid}, and that of backup {id} has {earlier}"))
                        .hint("no backup was taken; if the data was lost: `rrecover play restore-cluster-state -e backup=latest --identity FILE`")
                        .hint(format!("if the cluster was created anew on purpose, add `-e {option}` once")));
                }
                Some(_) => break,
                None => {}
            }
        }
        Ok(())
    }

    /// Tells a failure of SSH from one of etcd.
    fn no_source(&self, error: &NoBackupSource) -> Failure {
        let seen = self
            .hosts
            .iter()
            .filter(|host| host.etcd)
            .filter_map(|host| self.status.hosts.get_key_value(&host.name));
        let unreached = seen.clone().filter_map(|(name, host)| match &host.reach {
            Reach::Unreachable { reason } | Reach::Denied { reason } => {
                Some(format!("{name}: {reason}"))
            }
            Reach::Reached => None,
        });
        let causes: Vec<String> = unreached.collect();
        let mut failure = if causes.len() == seen.clone().count() && !causes.is_empty() {
            Failure::new(Kind::Refused, "etcd cannot be saved: no etcd host can be reached over SSH")
                .hint("no backup was taken; check the SSH keys, known hosts and configuration of the user who runs this command")
        } else {
            Failure::new(Kind::Refused, format!("etcd cannot be saved: {error}"))
                .hint("`rrecover diagnose` shows what is wrong with etcd; `--tags control-plane` saves only files")
        };
        failure.hints.extend(seen.filter_map(|(_, host)| host.remedy.clone()).take(1));
        Failure { causes, ..failure }
    }

    /// Saves a server's database. Refuses an external one, and a damaged one, which would become the newest backup.
    pub(super) async fn sqlite(
        &self,
        host: &str,
        datastore: &Datastore,
    ) -> Result<Option<Part>, Failure> {
        let refused = |why: &str| {
            Failure::new(Kind::Refused, format!("the datastore of {host} cannot be saved: {why}"))
                .hint("no backup was taken; `--tags control-plane,programs` saves the token, certificates and binaries")
        };
        let Datastore::Sqlite { path, .. } = datastore else {
            return Err(refused(
                "it is not the server's default database, so use that database's own tools",
            ));
        };
        if let Some(damage) = self.status.hosts[host].server().and_then(ServerFacts::damage) {
            return Err(refused(&damage));
        }
        let (content, name) = (Content::EtcdSnapshot, format!("{host}{SQLITE}"));
        let from = self.source(host, content).await?;
        let transfer = Transfer::begin(self.console, format!("{host}: the SQLite database"), None);
        let (directory, mut refusal) = (Temporary::new()?, None);
        let checked = async |into| {
            let copy = directory.path().join("copy.tar");
            keeping_copy(&copy, async |into| from.sqlite(path, into).await, into).await?;
            refusal = match sqlite::unpack(&copy, directory.path()).await {
                Ok(found) => must_be_live(host, found.revision, self.shown_revision()).err(),
                Err(sqlite::Error::Damaged(why)) => {
                    Some(refused(&format!("{path} is damaged: {why}")))
                }
                Err(error) => return Err(format!("its copy {error}")),
            };
            // A source that fails leaves no part in the store.
            refusal.as_ref().map_or(Ok(()), |it| Err(it.message.clone()))
        };
        let part = self.archive.named_part(name, host, content, checked).await;
        refusal.map_or(Ok(()), Err)?;
        Ok(part?.inspect(|part| transfer.done(part.bytes)))
    }

    /// Saves the member that can best spare it.
    pub(super) async fn etcd(
        &self,
        manifest: &mut Manifest,
    ) -> Result<(EtcdSource, Part), Failure> {
        let (name, view) = backup_source(self.status).map_err(|error| self.no_source(&error))?;
        let failed = |reason: String| BackupError::Source {
            host: name.to_owned(),
            what: Content::EtcdSnapshot.words(),
            reason,
        };
        let host = self.hosts.iter().find(|host| host.name == name);
        let host = host.ok_or_else(|| failed("the host is not in the inventory".to_owned()))?;
        let etcd = self.status.hosts.get(name).and_then(|host| host.etcd.as_ref());
        let advertised = etcd.and_then(|etcd| etcd.config.as_ref()?.client_urls.first());
        let url = advertised.unwrap_or(&host.client_url);
        let connection =
            self.pool.connect(name).await.map_err(|error| failed(error.to_string()))?;
        let run_as = self.pool.run_as(name);
        let access = EtcdAccess::open(connection, run_as, name, &host.paths, SILENCE).await;
        let access = access.map_err(|error| failed(error.to_string()))?;
        if let Some(uid) = self.stored_uid(&access, url).await? {
            self.must_be_same_cluster(Some(&uid)).await?;
            manifest.cluster_uid = Some(uid);
        }
        if let Some(shown) = self.shown_revision().filter(|shown| *shown > view.revision) {
            // The probe may have asked the member first. A linearizable read makes a follower catch up.
            let again = access.views(std::slice::from_ref(url)).await.pop();
            again.transpose().map_err(failed)?;
            let now = access.status(url).await.map_err(|error| failed(error.to_string()))?;
            must_be_live(name, now.revision, Some(shown))?;
        }
        let part = if let Some(script) = self.snapshot_script(name) {
            let from = self.source(name, Content::EtcdSnapshot).await?;
            let snapshot = async |into| from.send(script.to_owned(), into).await;
            self.part(name, Content::EtcdSnapshot, snapshot).await?
        } else {
            let snapshot = async |into| access.snapshot(url, into, SILENCE).await;
            self.part(name, Content::EtcdSnapshot, snapshot).await?
        };
        let part = part.ok_or_else(|| failed("the member sent no data".to_owned()))?;
        let source = EtcdSource {
            host: name.to_owned(),
            version: view.version.clone(),
            cluster_id: format!("{:x}", view.cluster_id),
            revision: view.revision,
            quorum: view.linearizable_read,
            members: view.members.clone().unwrap_or_default(),
        };
        Ok((source, part))
    }

    /// The script that takes a snapshot, if the host's distribution restores only its own backups.
    pub(super) fn snapshot_script(&self, name: &str) -> Option<&'static str> {
        let etcd = self.status.hosts.get(name)?.etcd.as_ref()?;
        rrecover_shell::Scripts::of(Distribution::recognized(etcd)?).snapshot
    }
}

/// The refusal of a datastore that has lost the cluster's objects.
fn empty(causes: Vec<String>) -> Failure {
    let failure = Failure::new(Kind::Refused, "the datastore is not saved: the cluster is empty");
    Failure { causes, ..failure }
        .hint("no backup was taken; `rrecover diagnose` says how to bring the data back")
}

/// Refuses a datastore at `revision` if the API has `shown` a later one before. Its backup would become the newest.
fn must_be_live(host: &str, revision: i64, shown: Option<i64>) -> Result<(), Failure> {
    let Some(shown) = shown.filter(|shown| *shown > revision) else { return Ok(()) };
    let message = format!("the datastore of {host} is not the one that the API serves");
    Err(Failure::new(Kind::Refused, message)
        .cause(format!("it is at revision {revision}, but the API has shown {shown} before"))
        .hint("no backup was taken; compare `rrecover diagnose --layout` with the API servers' datastore")
        .hint("if the datastore was restored by hand, restart the API servers: they have cached the earlier data"))
}

/// Passes what `source` sends on to `into`, and also writes it to a new file at `path`.
async fn keeping_copy(
    path: &Path,
    source: impl AsyncFnOnce(Sender<Bytes>) -> Result<(), String>,
    into: Sender<Bytes>,
) -> Result<(), String> {
    let (sender, mut pieces) = channel::<Bytes>(1);
    let copy = async move {
        let mut file = sqlite::create(path)?;
        while let Some(piece) = pieces.recv().await {
            file.write_all(&piece)?;
            into.send(piece).await.map_err(std::io::Error::other)?;
        }
        Ok::<_, std::io::Error>(())
    };
    let (sent, copied) = tokio::join!(source(sender), copy);
    copied.map_err(|error| format!("cannot write `{}`: {error}", path.display())).and(sent)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_datastore_that_is_behind_the_api_is_refused() {
        assert_eq!(must_be_live("a", 7, Some(8)).unwrap_err().kind, Kind::Refused);
        assert!([Some(7), None].into_iter().all(|shown| must_be_live("a", 7, shown).is_ok()));
    }
}

//! Checks that intact parts are also enough to bring a cluster back, for `verify` and `rehearse`.

use super::endpoint::SavedEndpoint;
use super::saved_files::list;
use super::{Backup, Content, Manifest, Point, Replay, Temporary, download, recorded};
use rrecover_base::error::{Failure, Kind};
use rrecover_state::kube::manifest::PodManifest;
use std::collections::BTreeSet;

impl Replay<'_> {
    /// Says what a total loss of Kubernetes would need, but neither `backup` nor an older one has.
    ///
    /// # Errors
    /// The store or the key fails, or an archive cannot be read.
    pub async fn lacks(&self, backup: &Manifest) -> Result<Vec<String>, Failure> {
        let mut lacks = Vec::new();
        if backup.cluster_uid.is_none() {
            return Ok(lacks);
        }
        if self.newest_with(backup, Content::EtcdSnapshot).await?.is_none() {
            lacks.push("no backup has a snapshot of etcd".to_owned());
        }
        let Some(files) = self.newest_with(backup, Content::Files).await? else {
            lacks.push(
                "no backup has the certificates and configuration of a control plane".to_owned(),
            );
            return Ok(lacks);
        };
        let directory = Temporary::new()?;
        let into = directory.path().join("opened");
        download(&files, self.identities, &into, self.console).await?;
        let (mut pods, mut endpoints) = (Vec::new(), Vec::new());
        for part in &files.manifest.parts {
            let unreadable = |error| {
                Failure::new(Kind::Unverified, format!("cannot read `{}`", part.name)).cause(error)
            };
            let archive = list(&into.join(part.opened())).map_err(unreadable)?;
            pods.extend(archive.pods().map(|pod| (part.host.as_str(), pod.clone())));
            let host = files.manifest.hosts.iter().find(|host| host.host == part.host);
            let endpoint = SavedEndpoint::of(&archive, host.and_then(|it| it.address.as_deref()));
            endpoints.extend(endpoint.map(|it| (part.host.as_str(), it)));
            let inputs: BTreeSet<String> =
                archive.pods().flat_map(PodManifest::inputs_on_host).collect();
            let lost = inputs.iter().filter(|path| !archive.has(path));
            lacks.extend(lost.map(|path| {
                format!("the backup lacks `{path}`, which the control plane on {} reads", part.host)
            }));
        }
        lacks.extend(self.lacks_images(backup, &pods).await?);
        lacks.extend(self.lacks_endpoint(backup, &endpoints).await?);
        Ok(lacks)
    }

    /// Returns `backup` or the newest older one that has such parts, with only those parts.
    pub(super) async fn newest_with(
        &self,
        backup: &Manifest,
        content: Content,
    ) -> Result<Option<Backup<'_>>, Failure> {
        for id in self.store.backups().await?.iter().rev().filter(|id| **id <= backup.id) {
            let Ok(mut found) = Backup::trusted(self.store, id, self.trusted).await else {
                continue;
            };
            found.manifest.parts.retain(|part| part.content == content);
            if !found.manifest.parts.is_empty() {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Replays the recorded changes up to the last restorable one, and returns that moment in milliseconds since
    /// 1970. `None` if there is none, or if the operator asks about one backup by its ID.
    ///
    /// # Errors
    /// [`Kind::Unverified`], for every reason why a restore to that moment would fail.
    pub async fn trial(&self) -> Result<Option<i64>, Failure> {
        let Some(period) = recorded(self.store)
            .await?
            .into_iter()
            .rfind(|it| it.from.is_some() && self.base.is_none())
        else {
            return Ok(None);
        };
        let directory = Temporary::new()?;
        let replay =
            Replay { at: Point::Time(period.until()), contents: &[Content::EtcdSnapshot], ..*self };
        let replayed = Box::pin(replay.fetch(&directory.path().join("opened"))).await;
        replayed
            .map(|_| Some(period.until()))
            .map_err(|failure| Failure { kind: Kind::Unverified, ..failure })
    }
}

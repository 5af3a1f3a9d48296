//! Takes etcd's binaries out of a backup: from its binaries, or from etcd's image.

use super::Replay;
use crate::console::fetch;
use crate::{Backup, Content, Part};
use rrecover_base::error::{Failure, Kind};
use rrecover_clients::etcd_binaries::unpack;
use std::fs::File;
use std::path::Path;

impl Replay<'_> {
    /// Puts the binaries of this etcd version into `directory`, from the newest backup that has binaries, if any. The
    /// parts of `fetched` are next to `directory` already.
    pub(super) async fn fetch_etcd(
        &self,
        directory: &Path,
        version: &str,
        fetched: &[Part],
    ) -> Result<(), Failure> {
        let failed =
            |error| Failure::new(Kind::Refused, "cannot unpack etcd's binaries").cause(error);
        for id in self.store.backups().await?.iter().rev() {
            let Ok(backup) = Backup::trusted(self.store, id, self.trusted).await else { continue };
            let Some(etcd) = backup.manifest.etcd.as_ref().filter(|it| it.version == version)
            else {
                continue;
            };
            let mut parts = backup.manifest.parts.clone();
            parts.retain(|part| matches!(part.content, Content::Programs | Content::Images));
            // All are large. kubeadm runs the image, and names its members after their nodes.
            let is_pod = etcd.members.iter().any(|member| member.name == etcd.host);
            let is_member = |part: &Part| etcd.members.iter().any(|it| it.name == part.host);
            parts.sort_by_key(|it| (!is_member(it), (it.content == Content::Images) != is_pod));
            for part in &parts {
                let file = if fetched.contains(part) {
                    File::open(directory.with_file_name(part.opened())).map_err(failed)?
                } else {
                    let mut file =
                        tokio::fs::File::from(tempfile::tempfile_in(directory).map_err(failed)?);
                    fetch(&backup, part, self.identities, &mut file, self.console).await?;
                    file.into_std().await
                };
                unpack(file, directory, version).map_err(failed)?;
                if directory.join("etcd").exists() {
                    return Ok(());
                }
            }
            if !parts.is_empty() {
                break;
            }
        }
        Ok(())
    }
}

//! Checks that a backup is one of this cluster, before anything is restored from it.

use super::run::Run;
use super::session::Session;
use super::wanted::OTHER_CLUSTER;
use rrecover_backup::{Content, Manifest, manifest_in, manifest_of};
use rrecover_base::error::{Failure, Kind};
use rrecover_probe::certificate;
use rrecover_state::kube::adapt::is_authority;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;

impl Session {
    /// Whether the operator has given this name as `rr_other_cluster`.
    pub fn names_other_cluster(&self, name: &str) -> bool {
        let asked = self.inventory.extra_vars().get(OTHER_CLUSTER).map(|it| &it.value);
        asked.is_some_and(|it| {
            it.as_str().map_or_else(|| Value::to_string(it), str::to_owned) == name
        })
    }
}

impl Run {
    /// Checks the backup that the snapshot is from, and names it as the snapshot's origin if it is this cluster's.
    pub(super) fn check_origin(
        &self,
        wanted: &mut WantedCluster,
        status: &ClusterStatus,
    ) -> Result<(), Failure> {
        let database = wanted.backup.as_ref().and_then(|it| it.database.as_ref());
        let database = database.filter(|_| self.session.kept_database.is_none());
        if let Some(directory) = database.and_then(|it| Path::new(it).parent()) {
            self.is_own(&manifest_in(directory)?, directory, status)?;
        }
        let Some(file) = &wanted.snapshot else { return Ok(()) };
        let Some((manifest, directory)) = manifest_of(file).zip(Path::new(&file.path).parent())
        else {
            return Ok(());
        };
        let is_rebuilt_from = wanted.backup.as_ref().is_some_and(|backup| backup.id == manifest.id);
        if self.is_own(&manifest, directory, status)? || is_rebuilt_from {
            wanted.snapshot_origin.get_or_insert(format!("backup {}", manifest.id));
        }
        Ok(())
    }

    /// Whether the backup shares a CA or the UID of `kube-system` with the hosts. A cluster may have replaced its CA.
    ///
    /// # Errors
    /// Both are known to differ, and the operator has not asked for another cluster's backup.
    pub(super) fn is_own(
        &self,
        manifest: &Manifest,
        directory: &Path,
        status: &ClusterStatus,
    ) -> Result<bool, Failure> {
        let of_etcd =
            status.hosts.values().flat_map(|host| &host.etcd).flat_map(|etcd| &etcd.certificates);
        let of_nodes = status
            .hosts
            .values()
            .filter_map(|host| host.kube())
            .flat_map(|kube| &kube.certificates);
        let ours: BTreeSet<String> =
            of_etcd.chain(of_nodes).filter_map(|it| it.authority.clone()).collect();
        let archives = manifest.parts.iter().filter(|part| part.content == Content::Files);
        let theirs: BTreeSet<String> = archives
            .filter_map(|part| authorities(&directory.join(part.opened())))
            .flatten()
            .collect();
        let same_ca = (!ours.is_empty() && !theirs.is_empty()).then(|| !ours.is_disjoint(&theirs));
        let same_uid =
            status.cluster_uid().zip(manifest.cluster_uid.as_ref()).map(|(a, b)| a == *b);
        let Some(is_own) = same_ca.max(same_uid) else { return Ok(false) };
        let name = &manifest.cluster;
        if is_own || self.session.names_other_cluster(name) {
            return Ok(is_own);
        }
        let differs = if same_ca.is_some() {
            "no host has one of its CAs"
        } else {
            "its namespace `kube-system` has another UID"
        };
        let message = format!(
            "refused (I-34): backup {} of `{name}` is from another cluster: {differs}",
            manifest.id
        );
        let option = rrecover_base::quote(&format!("{OTHER_CLUSTER}={name}"));
        Err(Failure::new(Kind::Refused, message)
            .hint(format!(
                "nothing was changed; check that `{}` is the inventory of that cluster",
                self.session.sources.join(" ")
            ))
            .hint(format!("if the hosts were reinstalled with new CAs, or to restore another cluster's data: `-e {option}`")))
    }
}

/// Identifies the CAs in a host's archive of files.
fn authorities(archive: &Path) -> Option<Vec<String>> {
    let mut archive = tar::Archive::new(std::fs::File::open(archive).ok()?);
    let authority = |entry: tar::Entry<'_, _>| {
        let path =
            Some(entry.path().ok()?.display().to_string()).filter(|path| is_authority(path))?;
        let text = std::io::read_to_string(entry).ok()?;
        certificate(&path, &text)?.authority
    };
    Some(archive.entries_with_seek().ok()?.flatten().filter_map(authority).collect())
}

//! Models damaged files, the salvage of them, and facts that a probe fails to read.

use super::etcd::{Data, Etcd, Host, Writes};
use super::probe::{listening, members, named};
use crate::salvage::{candidates, note};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_state::status::{ClusterStatus, DataContent, EtcdHost, Holes, Salvage, Salvaged};

/// The state of a data directory's files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Files {
    pub(super) is_database_torn: bool,
    pub(super) is_log_torn: bool,
    /// The index at which the log begins, and the writes before it, which only the database has.
    pub(super) purged: (u64, Writes),
}

/// What a probe fails to read on a host that is otherwise as it was.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fact {
    Database,
    /// The copy of the files that a salvage needs.
    Log,
    /// The member list of a member that answers.
    Members,
    /// All answers of a member that runs.
    Status,
    /// The other members in etcd's configuration. That of kubeadm's first control plane never lists them.
    Peers,
}

impl Data {
    /// Whether etcd exits on these files.
    pub(super) fn is_torn(&self) -> bool {
        self.files.is_database_torn || self.files.is_log_torn
    }

    /// Whether the database or the log shows the members.
    pub(super) fn shows_members(&self) -> bool {
        !self.files.is_database_torn || !self.files.is_log_torn
    }

    /// The writes that can be read from these files alone.
    pub(super) fn readable(&self) -> Writes {
        match (self.files.is_database_torn, self.files.is_log_torn) {
            (false, _) => self.writes,
            (true, false) => self.writes & !self.files.purged.1,
            (true, true) => 0,
        }
    }
}

impl Etcd {
    /// Whether the inventory's hosts show a member outside it: their data lists it as started, or they have no data at
    /// all, and it runs. Nothing shows a `force-new-cluster` there that has yet to take effect.
    pub(super) fn is_traceable(&self, host: usize) -> bool {
        let own = &self.hosts[host];
        if own.is_forced() && own.data.as_ref().is_none_or(|it| it.members.len() > 1) {
            return false;
        }
        let mut probed = self.hosts.iter().filter(|it| it.is_probed());
        let data = probed.clone().flat_map(|it| &it.data);
        let mut lists = data.filter(|it| it.shows_members()).peekable();
        if lists.peek().is_none() {
            return probed.all(|it| it.aside.is_empty()) && listening(self).any(|it| it == host);
        }
        lists.any(|it| it.members.iter().any(|peer| peer.host == host && peer.started))
    }

    /// Whether the salvage of a host's files has all of their writes, if need be on another member's database.
    pub(super) fn is_exact(&self, own: &Data) -> bool {
        let is_base = |data: &Data| {
            !data.files.is_database_torn
                && data.cluster == own.cluster
                && (own.files.purged.0..=own.index).contains(&data.index)
                && data.writes & !own.writes == 0
        };
        let mut others = self.hosts.iter().filter(|it| it.is_probed());
        !own.files.is_log_torn
            && (!own.files.is_database_torn
                || own.files.purged.0 == 0
                || others.any(|it| it.data.as_ref().is_some_and(is_base)))
    }

    /// The data that a salvage of these files restores.
    pub(super) fn salvaged(&self, own: &Data) -> Data {
        let writes = if self.is_exact(own) { own.writes } else { own.readable() };
        Data { writes, files: Files::default(), ..own.clone() }
    }
}

/// Takes from a host's probe what its files do not show, and what the probe fails to read.
pub(super) fn hide(host: &Host, found: &mut EtcdHost) {
    let files = host.data.as_ref().map_or_default(|data| data.files);
    if files.is_database_torn || host.unread == Some(Fact::Database) {
        (found.stored.progress, found.stored.members) = (None, None);
        if let DataContent::Present { revision, .. } = &mut found.data.content {
            *revision = None;
        }
    }
    found.stored.database_damaged = files.is_database_torn;
    found.log.crash = files.is_log_torn.then(|| "panic: walpb: crc mismatch".to_owned());
    if let (Ok(view), Some(Fact::Members)) = (&mut found.own_view, host.unread) {
        view.members = None;
    }
    if let (Some(config), Some(Fact::Peers)) = (&mut found.config, host.unread) {
        config.initial_cluster.retain(|(name, _)| *name == config.name);
    }
}

/// Adds the examination of the files that the real probe would copy.
pub(super) fn examine(etcd: &Etcd, status: &mut ClusterStatus) {
    for (name, _) in candidates(status) {
        let host = &etcd.hosts[named(&name).next().unwrap()];
        let Some(data) = &host.data else { continue };
        let salvage = if host.unread == Some(Fact::Log) {
            Salvage { unexamined: Some("the copy failed".into()), ..Salvage::default() }
        } else {
            salvage(etcd, data)
        };
        note(&mut status.hosts[&name], salvage, data.files.is_database_torn);
    }
}

fn salvage(etcd: &Etcd, data: &Data) -> Salvage {
    let Files { is_database_torn, is_log_torn, .. } = data.files;
    let is_exact = etcd.is_exact(data);
    let snapshot = SnapshotFile {
        path: "SALVAGE".into(),
        sha256: format!("{:x}-{}", data.id, data.index),
        has_digest: true,
        revision: data.revision,
        cluster_version: Some("3.6.0".into()),
        ..SnapshotFile::default()
    };
    let found = Salvaged {
        snapshot,
        // With holes, it is the highest one on the database's pages.
        revision: if is_exact || !is_database_torn { data.revision } else { 0 },
        // A torn log has lost its last entry.
        last_entry: (data.term, data.index.saturating_sub(u64::from(is_log_torn))),
        holes: (!is_exact).then(|| Holes { doubtful: 1, ..Holes::default() }),
        ..Salvaged::default()
    };
    Salvage {
        damage: Vec::from_iter(data.is_torn().then(|| "the files are torn".to_owned())),
        unexamined: None,
        found: (etcd.salvaged(data).writes != 0).then_some(found),
        members: (!is_log_torn).then(|| members(data)),
    }
}

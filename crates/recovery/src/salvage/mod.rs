//! Examines a copy of a datastore's damaged files, and builds the database that a recovery can restore from them.
//!
//! This is part of the probe, and changes nothing on a host. The copy is taken before anything else, because each
//! failing start may overwrite what is left. `check` lets Kubernetes read a salvage with holes before it is restored.

mod build;
mod check;
mod copy;
mod stopped;

pub use self::stopped::{logged_members, write_snapshot};

use super::session::Session;
use copy::Files;
use rrecover_backup::{RepairSource, Temporary};
use rrecover_base::units::mebibytes;
use rrecover_probe::{ProbeLimits, blames_data};
use rrecover_ssh::Pool;
use rrecover_state::kube::server::{Datastore, ServerFacts};
use rrecover_state::paths::Deployment;
use rrecover_state::quorum::needed;
use rrecover_state::repair::RepairAction;
use rrecover_state::status::{
    ClusterStatus, DataContent, EtcdHost, HostStatus, LeftoverKind, LogSign, Salvage, Unit,
};
use rrecover_state::wanted::WantedCluster;
use std::sync::{Arc, PoisonError};

/// A server's etcd usually answers within so many seconds of its start.
const OPENS_WITHIN: u64 = 5;

/// One examination. Its database lasts as long as the session.
#[derive(Debug)]
pub(crate) struct Examined {
    /// The host, and what the session had done to it by then.
    of: (String, String),
    salvage: Salvage,
    is_database_damaged: bool,
    _directory: Option<Temporary>,
}

impl Session {
    /// Examines the files again with the backup of `source` as an older copy, if a salvage has holes without it.
    pub async fn salvage_with(
        &mut self,
        source: RepairSource,
        pool: &Pool,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
    ) {
        self.repair_source = Some(Arc::new(source));
        let all = self.examined.get_mut().unwrap_or_else(PoisonError::into_inner);
        let before = all.len();
        all.retain(|it| it.salvage.found.as_ref().is_none_or(|found| found.holes.is_none()));
        if all.len() < before {
            self.examine(pool, wanted, status, ProbeLimits::default().hash_bytes).await;
        }
    }

    /// Examines the hosts whose files may be damaged, unless enough others are intact for a quorum. Copies no database
    /// of more than `most_bytes`.
    pub(super) async fn examine(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
        most_bytes: u64,
    ) {
        if wanted.snapshot.is_some() || wanted.backup.is_some() {
            return;
        }
        for (name, files) in candidates(status) {
            let Some(etcd) = status.hosts.get(&name).and_then(|it| it.etcd.as_ref()) else {
                continue;
            };
            let replaced = wanted
                .progress
                .repaired
                .iter()
                .filter(|it| matches!(it.fix, RepairAction::Database { .. }));
            let done = (
                &etcd.marks.restored,
                etcd.marks.salvage_marks.is_pending,
                wanted.progress.started.len(),
                replaced.count(),
            );
            let of = (name.clone(), format!("{done:?}"));
            let all = || self.examined.lock().unwrap_or_else(PoisonError::into_inner);
            let find = || {
                all()
                    .iter()
                    .find(|it| it.of == of)
                    .map(|it| (it.salvage.clone(), it.is_database_damaged))
            };
            if find().is_none() && files.bytes <= most_bytes {
                let examined = self.build(pool, status, &files, of.clone()).await;
                all().push(examined);
            }
            let too_large = || Salvage {
                unexamined: Some(format!(
                    "a diagnosis copies no database of {}",
                    mebibytes(files.bytes)
                )),
                ..Salvage::default()
            };
            let (salvage, is_database_damaged) = find().unwrap_or_else(|| (too_large(), false));
            note(&mut status.hosts[&name], salvage, is_database_damaged);
        }
    }
}

/// Adds the result of an examination to its host. The files also count as damaged if only the datastore says so.
pub(crate) fn note(host: &mut HostStatus, mut salvage: Salvage, is_database_damaged: bool) {
    let of_server = host.server().and_then(ServerFacts::damage);
    let Some(etcd) = &mut host.etcd else { return };
    if salvage.damage.is_empty() {
        let of_etcd = match &etcd.data.content {
            DataContent::Damaged { reason } => Some(reason.clone()),
            _ if etcd.stored.database_damaged => {
                Some("etcd fails on the pages of its database".to_owned())
            }
            _ => etcd
                .log
                .crash
                .as_ref()
                .filter(|it| blames_data(it))
                .map(|it| format!("etcd fails on its files: {it}")),
        };
        salvage.damage.extend(of_server.or(of_etcd));
    }
    etcd.stored.database_damaged |= is_database_damaged;
    etcd.stored.salvage = Some(Box::new(salvage));
}

/// Returns the files to examine. Intact members that do not answer are among them, because their logs may have more.
pub(crate) fn candidates(status: &ClusterStatus) -> Vec<(String, Files)> {
    if let Some((name, Datastore::Sqlite { path, .. })) = status.other_datastore() {
        let is_damaged = status.hosts[name].server().is_some_and(|it| it.damage().is_some());
        return Vec::from_iter(is_damaged.then(|| (name.to_owned(), Files::of_sqlite(name, path))));
    }
    let all = || status.hosts.iter().filter_map(|(name, host)| Some((name, host.etcd.as_ref()?)));
    let has_quorum =
        all().any(|(_, it)| it.own_view.as_ref().is_ok_and(|view| view.linearizable_read));
    let intact = all().filter(|(_, it)| it.own_view.is_ok() || (it.has_data() && !is_suspect(it)));
    // Data from before a restore forms no quorum with the restored data.
    let alike =
        |own: &EtcdHost| intact.clone().filter(|(_, it)| it.lineage() == own.lineage()).count();
    // Members that are unreachable, or outside the inventory, count towards the size of a quorum too.
    let listed = |it: &EtcdHost| match &it.own_view {
        Ok(view) => view.members.iter().flatten().filter(|it| !it.learner).count(),
        Err(_) => it.stored.members.iter().flatten().filter(|it| !it.learner).count(),
    };
    let voters = all().map(|(_, it)| listed(it)).fold(all().count(), usize::max);
    let suffice = all().any(|(_, it)| is_suspect(it) && alike(it) >= needed(voters));
    if has_quorum || suffice || !all().any(|(_, it)| is_suspect(it)) {
        return Vec::new();
    }
    let silent = all().filter(|(_, etcd)| etcd.own_view.is_err());
    silent
        .filter_map(|(name, etcd)| {
            Some((name.clone(), Files::of_etcd(name, etcd, directory(etcd)?)))
        })
        .collect()
}

/// Whether a member's files may be damaged. Any exit counts, because etcd and bbolt have many messages.
fn is_suspect(etcd: &EtcdHost) -> bool {
    // k3s hangs instead of exiting when its etcd panics, and logs no error.
    let hangs = matches!(etcd.deployment, Some(Deployment::Embedded | Deployment::Server))
        && etcd.unit == Unit::Activating
        && etcd.has_data()
        && etcd.running_for.is_some_and(|seconds| seconds >= OPENS_WITHIN);
    etcd.own_view.is_err()
        && (hangs
            || etcd.stored.database_damaged
            || etcd.marks.salvage_marks.is_pending
            || etcd.log.signs.contains(&LogSign::DiskBroken)
            || (etcd.log.crash.is_some() && etcd.has_data())
            || matches!(etcd.data.content, DataContent::Damaged { .. }))
}

/// Returns the directory with a member's files. An interrupted salvage may have moved them aside.
fn directory(etcd: &EtcdHost) -> Option<&str> {
    match etcd.cut_off_run().filter(|_| etcd.marks.salvage_marks.is_pending) {
        Some(run) => {
            let mut all = etcd.marks.leftovers.iter();
            all.find(|it| it.kind == LeftoverKind::Aside && it.run == run).map(|it| &*it.path)
        }
        None if matches!(etcd.data.content, DataContent::Missing | DataContent::Empty) => None,
        None => Some(&etcd.data.path),
    }
}

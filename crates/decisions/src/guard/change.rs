//! Defines the effect of a plan on etcd's data.

use crate::decision::{Decision, EtcdDecision};

/// The effect of a plan on etcd's data.
#[derive(Debug, Clone, Default)]
pub struct Change {
    /// Hosts whose etcd is started with its existing data.
    pub(crate) starts: Vec<String>,
    /// Hosts whose data is moved aside. A restore discards all data except its source, regardless of this list.
    pub(crate) gives_up: Vec<String>,
    /// The host that a new cluster is restored on.
    pub(crate) restores_on: Option<String>,
    /// Whether the restore uses the operator's snapshot rather than the host's data.
    pub(crate) from_snapshot: bool,
}

impl From<&EtcdDecision> for Change {
    fn from(etcd: &EtcdDecision) -> Self {
        let (restore, installer, embedded) = (&etcd.restore, &etcd.by_installer, &etcd.embedded);
        // Restored data that is already in place only has to be started.
        let restore = restore
            .iter()
            .map(|one| (&one.host, one.snapshot.is_some() && one.in_place.is_empty()));
        let installer = installer.iter().map(|one| (&one.host, one.snapshot.is_some()));
        let reset =
            embedded.iter().filter_map(|one| Some((one.reset.as_ref()?, one.snapshot.is_some())));
        // The snapshot of a salvage is the host's own data.
        let restore = restore.chain(installer).chain(reset).next();
        let restore =
            restore.map(|(host, is_snapshot)| (host, is_snapshot && etcd.salvage.is_none()));
        let joining = etcd.joining.iter().map(|member| &member.host);
        let joining = joining.chain(embedded.iter().flat_map(|one| &one.join));
        Self {
            starts: etcd.start.clone(),
            gives_up: etcd.retire.iter().chain(joining).cloned().collect(),
            restores_on: restore.map(|(host, _)| host.clone()),
            from_snapshot: restore.is_some_and(|(_, snapshot)| snapshot),
        }
    }
}

impl Change {
    /// Returns the effect of a decision, including the members that its repairs let start.
    pub fn of(decision: &Decision) -> Self {
        let mut change = Self::from(&decision.etcd);
        change
            .starts
            .extend(decision.repairs.iter().filter(|it| it.starts_etcd).map(|it| it.host.clone()));
        change
    }

    pub(super) fn gives_up(&self, host: &str) -> bool {
        match &self.restores_on {
            Some(source) => self.from_snapshot || source != host,
            None => self.gives_up.iter().any(|one| one == host),
        }
    }
}

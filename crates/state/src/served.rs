//! Shows that the datastore which rrecover has saved or restored is the one that the API serves.

use super::status::{ClusterStatus, HostStatus};
use crate::repair::RepairAction;
use crate::wanted::WantedCluster;

/// Returns each API server's host, with the revision that it has shown.
pub fn api_revisions(status: &ClusterStatus) -> impl Iterator<Item = (&String, i64)> {
    status.hosts.iter().filter_map(|(name, host)| {
        let kube = host.kube()?;
        let is_elsewhere = kube.manifests.values().any(|it| it.etcd_overrides.contains("/nodes#"));
        Some((name, kube.facts.api.revision.filter(|_| !is_elsewhere)?))
    })
}

fn etcd_revision(status: &ClusterStatus) -> Option<i64> {
    status.hosts.values().filter_map(HostStatus::own).map(|view| view.revision).max()
}

/// Describes each API server that does not serve the probed etcd. Revisions only grow, so those of an `earlier` probe
/// cannot exceed those of a `later` one, whichever side has shown them.
pub fn other_than_etcd(earlier: &ClusterStatus, later: &ClusterStatus) -> Vec<String> {
    let Some((first, last)) = etcd_revision(earlier).zip(etcd_revision(later)) else {
        return Vec::new();
    };
    let ahead = api_revisions(earlier).filter(|(_, shown)| *shown > last);
    let behind = api_revisions(later).filter(|(_, shown)| *shown < first);
    let describe = |(host, shown)| {
        format!(
            "the API server of {host} is at revision {shown}, but the restored etcd at {last}: it uses another datastore"
        )
    };
    ahead.chain(behind).map(describe).collect()
}

/// Describes why the API does not serve the SQLite database that the run has restored. That restore raises the revision
/// to its time in milliseconds, which no other database of the cluster has reached.
pub fn other_than_sqlite(wanted: &WantedCluster, status: &ClusterStatus) -> Option<String> {
    wanted.progress.repaired.iter().find(|it| matches!(it.fix, RepairAction::Database { .. }))?;
    let Some((host, shown)) = api_revisions(status).next() else {
        return Some("no API server has shown that it serves the restored database".to_owned());
    };
    (shown < wanted.progress.baseline.as_ref()?.at * 1000).then(|| {
        format!("the API server of {host} is at revision {shown}, so it does not serve the restored database")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::repair::HostRepair;
    use crate::status::{EtcdHost, MemberView};
    use crate::testing::whole;
    use crate::wanted::Baseline;
    use crate::wanted::RunProgress;

    fn probe(etcd: i64, api: i64) -> ClusterStatus {
        let mut status = whole().host("w1", |kube| kube.facts.api.revision = Some(api)).status;
        let own_view = Ok(MemberView { revision: etcd, ..MemberView::default() });
        status.hosts[0].etcd = Some(EtcdHost { own_view, ..EtcdHost::default() });
        status
    }

    #[test]
    fn only_the_restored_sqlite_database_has_a_revision_from_after_the_start_of_the_run() {
        let fix =
            RepairAction::Database { path: "a".into(), archive: "b".into(), unit: "c".into() };
        let wanted = WantedCluster {
            progress: RunProgress {
                repaired: vec![HostRepair::new("w1", String::new(), fix)],
                baseline: Some(Baseline { at: 7, ..Baseline::default() }),
                ..RunProgress::default()
            },
            ..WantedCluster::default()
        };
        let differs = |api| other_than_sqlite(&wanted, &probe(0, api)).is_some();
        assert!(differs(6999) && !differs(7001));
    }

    #[test]
    fn an_api_server_on_another_datastore_is_found_whichever_is_ahead() {
        let differs = |first, second| !other_than_etcd(&first, &second).is_empty();
        assert!(!differs(probe(100, 103), probe(110, 108)));
        assert!(differs(probe(1_000_100, 103), probe(1_000_100, 108)));
        assert!(differs(probe(100, 503), probe(100, 508)));
    }
}

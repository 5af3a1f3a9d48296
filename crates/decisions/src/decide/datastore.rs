//! Diagnoses and recovers servers whose datastore is not etcd. SQLite is salvaged, or restored from a backup; any other database is
//! left alone.

use super::draft::{DecisionBuilder, Outcome, RefusalBuilder};
use super::{host_repairs, no_data, rebuild, salvage};
use crate::decision::Action;
use rrecover_diagnosis::chain::conclude;
use rrecover_diagnosis::etcd_diagnosis::diagnosis;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::severity::Severity;
use rrecover_diagnosis::verdict::{Diagnosis, Verdict};
use rrecover_state::goal::Goal;
use rrecover_state::kube::server::{Datastore, ServerFacts};
use rrecover_state::repair::{HostRepair, RepairAction};
use rrecover_state::status::{EtcdHost, HostStatus, Unit};
use rrecover_state::wanted::OpenedBackup;

/// Only names the datastore: the chain has the verdict.
pub(super) fn diagnose(view: &EtcdView<'_>) -> Diagnosis {
    let sentence = match view.status.other_datastore() {
        Some((_, Datastore::External(name))) => {
            format!("the datastore is {name}, which rrecover leaves alone")
        }
        _ => "the datastore is SQLite".to_owned(),
    };
    Diagnosis {
        verdict: Verdict::Ok,
        severity: Severity::Ok,
        sentence,
        ..diagnosis(view, salvage::of_server(view).map_or_default(|it| salvage::ways(view, it)))
    }
}

pub(super) fn decide(view: &EtcdView<'_>) -> Outcome {
    let wanted = view.wanted;
    no_data::all_mounted(view)?;
    let servers = || view.status.hosts.values().filter_map(HostStatus::server);
    let next = || conclude(wanted, view.status, &diagnose(view)).next.into_iter().map(Remedy::from);
    if servers().any(|it| it.deleted.is_some()) {
        let reason = "the SQLite database was deleted, and only the running server still has it";
        let refusal = Err(RefusalBuilder::new("P12", reason).ways(next()));
        return if wanted.goal == Goal::Recover {
            host_repairs::first(view, refusal)
        } else {
            refusal
        };
    }
    let backup = wanted.backup.as_ref().filter(|it| it.database.is_some());
    if let Some(draft) = backup.map(|it| from_backup(view, it)).transpose()?.flatten() {
        return Ok(draft);
    }
    if wanted.snapshot.is_some() || (backup.is_none() && wanted.goal != Goal::Recover) {
        return Err(unsupported(view));
    }
    if let Some(damage) = servers().find_map(ServerFacts::damage) {
        let refusal = RefusalBuilder::new("P12", "the SQLite database is lost or damaged");
        let refusal = refusal.seen([damage]).ways(next());
        return salvaged(view)?.ok_or(refusal);
    }
    if let Some(suspicion) = servers().find_map(ServerFacts::suspicion) {
        let refusal = RefusalBuilder::new("P12", "the SQLite database may be damaged");
        return Err(refusal.seen([suspicion]).remedy(roll_back(view)));
    }
    host_repairs::first(view, Ok(DecisionBuilder::new(Action::Nothing)))
}

/// Plans to replace a damaged database with what can be salvaged from it; `None` if nothing can.
fn salvaged(view: &EtcdView<'_>) -> Result<Option<DecisionBuilder>, RefusalBuilder> {
    let Some((_, found)) = salvage::of_server(view) else { return Ok(None) };
    let (host, server) = only_server(view)?;
    let ([path, _], unit) = (found.paths.clone(), server.unit.clone());
    let what = format!("replace {path} with what is salvaged from {}", found.source);
    let fix =
        RepairAction::Database { path, archive: found.snapshot.path.clone(), unit: unit.clone() };
    if view
        .wanted
        .progress
        .repaired
        .iter()
        .any(|it| matches!(it.fix, RepairAction::Database { .. }))
    {
        return Ok(None);
    }
    salvage::must_be_confirmed(view, host, found)?;
    let caveat = "the damaged database is kept next to it".to_owned();
    let repair = HostRepair { caveat, units: vec![unit], ..HostRepair::new(host, what, fix) };
    let mut draft = host_repairs::planned(vec![repair]);
    salvage::complete(view, (host, found), &mut draft);
    Ok(Some(draft))
}

fn roll_back(view: &EtcdView<'_>) -> Remedy {
    Remedy::from("to restore a backup of the database")
        .by(format!("rrecover play restore-cluster-state {}", view.status.newest_stored()))
}

fn unsupported(view: &EtcdView<'_>) -> RefusalBuilder {
    let way = match (&view.wanted.goal, view.status.other_datastore()) {
        (Goal::Renew { .. }, _) => "restart the servers, which renews their certificates".into(),
        (_, Some((_, Datastore::Sqlite { .. }))) => roll_back(view),
        _ => "use the tools of that database".into(),
    };
    RefusalBuilder::new(
        "P07",
        format!("this operation needs etcd, but {}", diagnose(view).sentence),
    )
    .remedy(way)
}

/// Plans to rebuild the host, or to restore its database; `None` if neither is due.
fn from_backup(
    view: &EtcdView<'_>,
    backup: &OpenedBackup,
) -> Result<Option<DecisionBuilder>, RefusalBuilder> {
    let (wanted, (host, server)) = (view.wanted, only_server(view)?);
    let seen = &view.status.hosts[host];
    let is_new = server.born.is_none() && server.datastore == Datastore::Etcd;
    let is_half_built = seen.kube().is_some_and(|it| it.rebuilding);
    let has_member = seen.etcd.as_ref().is_some_and(EtcdHost::has_data);
    if wanted.goal == Goal::Bootstrap && (is_new || is_half_built) && !has_member {
        return rebuild::server(view, backup, host, server.state != Unit::Absent).map(Some);
    }
    let (Datastore::Sqlite { path, .. }, Some(archive)) = (&server.datastore, &backup.database)
    else {
        let reason =
            format!("the backup has a SQLite database, but {host} has no server that uses one");
        return Err(RefusalBuilder::new("P12", reason)
            .remedy("on an empty host, use `bootstrap-from-backup`"));
    };
    let fix = RepairAction::Database {
        path: path.clone(),
        archive: archive.clone(),
        unit: server.unit.clone(),
    };
    if wanted.progress.repaired.iter().any(|it| it.fix == fix) {
        return Ok(None);
    }
    if wanted.goal != Goal::RollBack && server.damage().is_none() {
        return is_kept(view, backup).map(|()| None);
    }
    let origin = format!("backup {} of {}", backup.id, rebuild::taken_at(backup));
    let what =
        format!("restore {path} from {}", wanted.snapshot_origin.as_ref().unwrap_or(&origin));
    let repair = HostRepair {
        caveat: "everything written since then is lost, also new CAs and keys; the present database is kept next to it"
            .to_owned(),
        units: vec![server.unit.clone()],
        ..HostRepair::new(host, what, fix)
    };
    Ok(Some(host_repairs::planned(vec![repair])))
}

/// Returns the inventory's one server. Refuses if there are more, or if it cannot be probed or changed.
fn only_server<'a>(view: &EtcdView<'a>) -> Result<(&'a str, &'a ServerFacts), RefusalBuilder> {
    let [only] = &view.wanted.servers[..] else {
        return Err(RefusalBuilder::new("P12", "a SQLite database serves exactly one server")
            .remedy("use an inventory with only that server"));
    };
    let host = only.host.as_str();
    let seen = view.status.hosts.get(host).filter(|_| rebuild::may_change(view, host));
    seen.and_then(|it| Some((host, it.server()?))).ok_or_else(|| {
        RefusalBuilder::new("I-02", format!("{host} can't be probed, or is outside `--limit`"))
            .remedy("`rrecover diagnose` shows why a probe fails")
    })
}

/// An intact database may be newer than the backup, so it stays. Refuses if it is of another cluster.
fn is_kept(view: &EtcdView<'_>, backup: &OpenedBackup) -> Result<(), RefusalBuilder> {
    if view
        .status
        .cluster_uid()
        .zip(backup.cluster_uid.as_ref())
        .is_none_or(|(now, then)| now == *then)
    {
        return Ok(());
    }
    Err(RefusalBuilder::new("P12", "the cluster on this host is not the cluster in the backup")
        .remedy("to replace its database, run `restore-cluster-state` with the same options"))
}

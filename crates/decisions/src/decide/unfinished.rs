//! Handles unfinished runs: advises how to finish them, and completes a restore whose data is already installed.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::grow::{self, Base};
use super::{dead_members, survivor};
use crate::decision::{Action, JoiningMember, Restore};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::goal::Goal;
use rrecover_state::replica::{Replica, newest_restore};
use rrecover_state::status::{ClusterStatus, Leftover, LeftoverKind, RestoreRecord, RunState};
use rrecover_state::url::same_url;
use rrecover_state::wanted::WantedCluster;
use rrecover_state::words::PLAY;

/// A multi-member restore whose data is installed on some hosts, but has never served clients.
struct InPlace<'a> {
    run: &'a str,
    record: &'a RestoreRecord,
    /// The hosts that have the restored data, in the order in which they received it.
    replicas: Vec<Replica<'a>>,
    members: Vec<JoiningMember>,
}

impl<'a> InPlace<'a> {
    /// Finds an interrupted restore; `None` unless all members can get the same snapshot and the same revision bump.
    fn of(view: &EtcdView<'a>) -> Option<Self> {
        let recovers = matches!(view.wanted.goal, Goal::Recover | Goal::RollBack | Goal::Bootstrap);
        let run = newest_restore(view.status).filter(|_| recovers && !view.quorum.present)?;
        let mut replicas: Vec<Replica<'a>> = Replica::all(view.status).collect();
        replicas.retain(|one| one.etcd.lineage() == Some(run));
        replicas.sort_by_key(|one| one.etcd.marks.restored.as_ref().map(|record| record.at));
        let record = replicas.first()?.unused_restore()?;
        let is_untouched = |node: &EtcdNode<'_>| {
            let Some(etcd) = node.etcd() else { return true };
            let restored =
                etcd.marks.restored.as_ref().is_some_and(|own| own.token == record.token);
            // A run can move a host's data aside only once. Data that etcd created afterwards blocks the restore.
            let aside = |left: &Leftover| left.kind == LeftoverKind::Aside && left.run == run;
            let renewed = etcd.has_data() && !restored && etcd.marks.leftovers.iter().any(aside);
            etcd.marks.undone_by.as_deref() != Some(run)
                && (etcd.has_data() || !restored)
                && !renewed
        };
        let member = |(name, url): &(String, String)| {
            let host =
                view.wanted.hosts.iter().find(|one| one.in_etcd && same_url(&one.peer_url, url))?;
            view.status.hosts.get(&host.host)?.etcd.as_ref()?;
            let (host, client_url) = (host.host.clone(), host.client_url.clone());
            Some(JoiningMember {
                host,
                name: name.clone(),
                peer_url: url.clone(),
                client_url,
                learner: false,
            })
        };
        let members = record.members.iter().map(member).collect::<Option<_>>()?;
        let given = view.wanted.snapshot.as_ref().map(|snapshot| &snapshot.sha256);
        let named =
            view.wanted.consent.restore_from.as_ref().is_some_and(|host| host != replicas[0].host);
        let same = replicas.iter().all(|one| one.unused_restore().is_some())
            && view.nodes.iter().all(is_untouched)
            && record.snapshot.as_ref() == given
            && record.bump_revision.is_some();
        (same && !record.alone && !named).then_some(Self { run, record, replicas, members })
    }
}

/// Returns the ID of the run whose interrupted restore can be completed. The current run adopts that ID.
pub fn run_of_restore(wanted: &WantedCluster, status: &ClusterStatus) -> Option<String> {
    InPlace::of(&EtcdView::new(wanted, status)).map(|restore| restore.run.to_owned())
}

/// Returns whether there is an interrupted restore to complete.
pub(super) fn is_in_place(view: &EtcdView<'_>) -> bool {
    InPlace::of(view).is_some()
}

/// Plans to complete an interrupted restore: copies the data to the members that lack it, and starts all members.
pub(super) fn restore(view: &EtcdView<'_>) -> Option<Result<DecisionBuilder, RefusalBuilder>> {
    let InPlace { run, record, replicas, members } = InPlace::of(view)?;
    let source = replicas[0];
    let first = members.iter().find(|member| member.host == source.host)?.clone();
    let in_place: Vec<String> = replicas.iter().map(|one| one.host.to_owned()).collect();
    let initial_cluster = record.members.iter().map(|(name, url)| format!("{name}={url}"));
    let mut draft = DecisionBuilder::new(Action::Restore);
    draft.etcd.coordinator = Some(first.host.clone());
    draft.etcd.survivor = record.snapshot.is_none().then(|| first.host.clone());
    draft.etcd.retire = dead_members::retire(view, &[]);
    draft.etcd.retire.retain(|host| !in_place.contains(host));
    let base = Base { kept: vec![first.clone()], version: None, db_bytes: 0 };
    if let Err(refusal) = grow::grow(view, &base, &mut draft) {
        return Some(Err(refusal));
    }
    // Hosts that came back after the interrupted restore join in a later run.
    draft.etcd.joining = members.iter().filter(|member| **member != first).cloned().collect();
    draft.etcd.converge = members.iter().map(|member| member.host.clone()).collect();
    draft.etcd.promised = members;
    draft.warnings.clear();
    draft.confirm.push(format!("complete the interrupted restore of run {run} on {}", first.host));
    draft.etcd.restore = Some(Restore {
        host: first.host,
        name: first.name,
        peer_url: first.peer_url,
        client_url: first.client_url,
        data_dir: source.etcd.data.path.clone(),
        source_dir: source.etcd.data.path.clone(),
        token: record.token.clone(),
        snapshot: view.wanted.snapshot.clone(),
        tool: survivor::tool(source.etcd).ok()?.0.to_owned(),
        bump_revision: record.bump_revision?,
        revision_before: source.revision()?,
        at_once: true,
        initial_cluster: initial_cluster.collect::<Vec<_>>().join(","),
        expected_loss: format!("nothing beyond the loss reported by run {run}"),
        in_place,
        ..Restore::default()
    });
    super::restore_consent::warn_of_caches(view, source.etcd, &mut draft);
    Some(Ok(draft))
}

/// If the last run is unfinished, inserts the remediation that finishes it at the front of `ways`.
pub(super) fn advise(view: &EtcdView<'_>, ways: &mut Vec<Remedy>) {
    let Some(mark) = view.status.unfinished_run() else { return };
    let (run, goal) = (&mark.run, mark.goal.as_str());
    let recovers = matches!(goal, "" | "recover-control-plane");
    let way = if mark.resumable {
        // Do not suggest resuming if the cluster has changed so that a recovery would now be refused.
        if !ways.is_empty()
            && recovers
            && !is_in_place(view)
            && !ways.iter().any(|way| way.command == PLAY)
        {
            return;
        }
        Remedy::from("finish that run").by(format!("rrecover resume {run}"))
    } else if mark.state == RunState::Locked {
        let what = "wait until that run has finished; only if its process is definitely dead, repeat its command \
                    with `--take-over`";
        Remedy::from(what).by(if recovers { format!("{PLAY} --take-over") } else { String::new() })
    } else if !recovers && ways.is_empty() {
        format!("finish that run: `rrecover play {goal}` again, with the same options").into()
    } else if ways.is_empty() {
        Remedy::from("finish that run").by(PLAY)
    } else {
        return;
    };
    for other in ways.iter_mut() {
        if other.what.is_empty() {
            "only if that can't be done".clone_into(&mut other.what);
        } else if other.command == PLAY && way.command.starts_with("rrecover resume") {
            other.what.insert_str(0, "or ");
        }
    }
    ways.insert(0, way);
}

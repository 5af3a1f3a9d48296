//! Checks every plan for data loss, independently of the code that made the decision.
//!
//! The guard takes only three facts from a decision: which hosts' data is started, restored and discarded. Data that is
//! known to be newer than the kept data is discarded only if the operator named its host, chose the restore source,
//! or gave up its cluster. Any other loss needs confirmation. A [`Guard`] also remembers the probes and confirmations of earlier rounds.

mod abandoned;
mod change;
mod compare;
mod loss;

use super::decision::EtcdDecision;
pub use change::Change;
use compare::{Relation, Remaining};
use indexmap::IndexMap;
pub use loss::Loss;
use rrecover_base::units::local_time;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::goal::Goal;
use rrecover_state::quorum::needed;
use rrecover_state::replica::Replica;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use rrecover_state::words::{PLAY, listed};
use std::collections::{BTreeMap, BTreeSet};

/// The guard's approval of a plan, which may proceed once the operator confirms the losses.
#[derive(Debug, Default)]
pub struct Allowed {
    pub losses: Vec<Loss>,
    /// Each host's revision at the time of the check. A host's data is not moved aside if its revision is now higher.
    pub revision_limits: IndexMap<String, i64>,
}

/// The guard's rejection of a plan, which no confirmation can override.
#[derive(Debug)]
pub struct Veto {
    pub reason: String,
    pub evidence: Vec<String>,
    pub ways: Vec<Remedy>,
}

/// The observations and confirmed losses of a run so far.
#[derive(Debug, Default)]
pub struct Guard {
    /// The cluster ID and voter IDs of each cluster that had quorum during this run.
    quorums: BTreeSet<(u64, Vec<u64>)>,
    /// For each host, the highest revision of its data, and whether its member ever served clients.
    revisions: BTreeMap<String, (i64, bool)>,
    agreed: Vec<Loss>,
    /// The hosts whose cluster the operator had given up before this run.
    abandoned: BTreeSet<String>,
}

impl Guard {
    /// Returns the guard of a run whose first probe is `status`.
    pub fn new(wanted: &WantedCluster, status: &ClusterStatus) -> Self {
        Self { abandoned: abandoned::hosts(wanted, status), ..Self::default() }
    }

    /// Records the clusters that have quorum, and each host's highest revision. A host that has become a second
    /// cluster is given up only by name.
    pub fn observe(&mut self, status: &ClusterStatus) {
        for replica in Replica::all(status).filter(|it| !status.is_second_cluster(it.host)) {
            if let Some(view) = replica.serving().filter(|view| view.members.is_some()) {
                self.quorums.insert((view.cluster_id, replica.members(false)));
            }
            // A restore that has never served may still be reverted, so its revision is not recorded.
            if let Some(revision) =
                replica.revision().filter(|_| replica.unused_restore().is_none())
            {
                let known = self.revisions.entry(replica.host.to_owned()).or_default();
                *known = (known.0.max(revision), known.1 || replica.serving().is_some());
            }
        }
    }

    /// Computes the writes that a plan may lose. Has no side effects.
    ///
    /// # Errors
    /// Fails if the plan discards or starts newer data that the operator did not name, or discards an earlier quorum.
    pub fn check(
        &self,
        wanted: &WantedCluster,
        status: &ClusterStatus,
        change: &Change,
    ) -> Result<Allowed, Veto> {
        let remaining = Remaining::of(wanted, status, change);
        let restores = change.restores_on.is_some();
        let of_backup = wanted.backup.as_ref().is_some_and(|backup| backup.snapshot.is_some());
        let named_snapshot = change.from_snapshot && !of_backup;
        let named_source =
            named_snapshot || (restores && wanted.consent.restore_from == change.restores_on);
        let mut allowed = Allowed::default();
        let salvages_all = |one: Replica<'_>| {
            one.etcd.damaged().is_some() && one.salvages_all(status, wanted.hosts.len())
        };
        if restores && remaining.may_lack_writes() && !remaining.replica.is_some_and(salvages_all) {
            allowed.losses.push(Loss { host: None, after: remaining.revision, up_to: None });
        }
        let mut newer = Vec::new();
        // By naming a snapshot, the operator accepts losing all later writes, including those made until etcd stops.
        for replica in Replica::all(status).filter(|_| !named_snapshot) {
            let host = replica.host.to_owned();
            let (gives_up, starts) = (change.gives_up(&host), change.starts.contains(&host));
            if !(restores || gives_up || starts) {
                continue;
            }
            let relation = remaining.relation(replica);
            let is_abandoned = !restores && self.abandoned.contains(&host);
            let named = named_source || (gives_up && (is_named(wanted, &host) || is_abandoned));
            let may_split = starts && remaining.may_be_left_by(replica);
            if (relation == Relation::Newer || may_split) && !named {
                newer.push(replica);
            }
            if gives_up && relation != Relation::Contained {
                allowed.losses.push(loss(&remaining, replica));
            }
            let may_advance = replica.view().is_some_and(|view| view.leader.is_some())
                || (relation == Relation::Contained && !restores)
                || (relation == Relation::Unknown && remaining.may_be_followed_by(replica));
            if let Some(revision) = replica.revision().filter(|_| !may_advance && !starts) {
                let kept = remaining.revision.filter(|_| relation == Relation::Contained);
                allowed.revision_limits.insert(host, revision.max(kept.unwrap_or(revision)));
            }
        }
        if !newer.is_empty() {
            return Err(newer_data(&remaining, &newer));
        }
        if restores && !change.from_snapshot && !named_source {
            keeps_stored(&remaining, status)?;
        }
        let gives_up = restores || !change.gives_up.is_empty();
        if gives_up && wanted.goal != Goal::RollBack && !named_source {
            self.keeps_quorums(status)?;
        }
        Ok(allowed)
    }

    /// Returns the possible losses if the most up-to-date cluster is kept and all other data is moved aside.
    pub fn outsiders(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<Loss> {
        let remaining = Remaining::of(wanted, status, &Change::default());
        let outside =
            Replica::all(status).filter(|one| remaining.relation(*one) != Relation::Contained);
        outside.map(|one| loss(&remaining, one)).collect()
    }

    /// Checks that every cluster that had quorum earlier in this run still has it, with a majority of the same voters.
    fn keeps_quorums(&self, status: &ClusterStatus) -> Result<(), Veto> {
        for (cluster, voters) in &self.quorums {
            let goes_on = |replica: Replica<'_>| {
                let kept = replica.members(false).into_iter().filter(|id| voters.contains(id));
                replica.serving().is_some_and(|view| view.cluster_id == *cluster)
                    && kept.count() >= needed(voters.len())
            };
            if !Replica::all(status).any(goes_on) {
                return Err(Veto {
                    reason: "the plan would discard a cluster that had quorum earlier in this run"
                        .to_owned(),
                    evidence: vec![format!(
                        "cluster {cluster:x} had quorum with {} voters",
                        voters.len()
                    )],
                    ways: vec![
                        Remedy::from("find out why quorum was lost").by("rrecover diagnose"),
                    ],
                });
            }
        }
        Ok(())
    }

    /// Records losses that the operator has seen and confirmed.
    pub fn agree(&mut self, losses: impl IntoIterator<Item = Loss>) {
        self.agreed.extend(losses);
    }

    pub fn not_agreed<'l>(&self, losses: &'l [Loss]) -> Vec<&'l Loss> {
        losses.iter().filter(|loss| !self.agreed.iter().any(|agreed| agreed.covers(loss))).collect()
    }

    /// Reports lost writes: etcd's revision is now lower than one that this run saw on a host whose data was kept.
    pub fn missing_writes(&self, etcd: &EtcdDecision, after: &ClusterStatus) -> Option<String> {
        let change = Change::from(etcd);
        let after =
            Replica::all(after).filter_map(Replica::serving).map(|view| view.revision).max()?;
        let counts = |(host, (_, served)): &(&String, &(i64, bool))| {
            !change.gives_up(host)
                && (*served || etcd.promised.iter().any(|one| one.host == **host))
        };
        let (host, (seen, _)) =
            self.revisions.iter().filter(counts).max_by_key(|(_, seen)| seen.0)?;
        (after < *seen).then(|| {
            format!("acknowledged writes are missing: etcd is at revision {after}, and {host} was at {seen}")
        })
    }
}

/// Returns whether the operator explicitly declared this host lost, by marking it broken or asking to remove it.
fn is_named(wanted: &WantedCluster, host: &str) -> bool {
    let removed = match &wanted.goal {
        Goal::Remove(removal) | Goal::Replace(removal) => {
            removal.hosts.iter().any(|one| one == host)
        }
        _ => false,
    };
    removed || wanted.hosts.iter().any(|one| one.host == host && one.declared_broken)
}

fn loss(remaining: &Remaining<'_>, replica: Replica<'_>) -> Loss {
    let newer = remaining.relation(replica) == Relation::Newer;
    Loss {
        host: Some(replica.host.to_owned()),
        after: remaining.kept_of(replica).filter(|_| newer),
        // A member that follows a leader keeps advancing, so its loss has no upper bound.
        up_to: replica.revision().filter(|_| {
            replica.serving().is_none() && (newer || !remaining.may_be_followed_by(replica))
        }),
    }
}

/// Rejects a restore from a host's data that lags behind what the backup store has of the same cluster.
fn keeps_stored(remaining: &Remaining<'_>, status: &ClusterStatus) -> Result<(), Veto> {
    let (Some(stored), Some(own), Some(revision)) =
        (status.stored, remaining.replica, remaining.revision)
    else {
        return Ok(());
    };
    let is_other = own.view().is_some_and(|view| view.cluster_id != stored.cluster_id);
    if stored.revision <= revision || is_other {
        return Ok(());
    }
    let (host, until, count) = (own.host, local_time(stored.at), stored.revision - revision);
    Err(Veto {
        reason: format!("the backup store has acknowledged writes that the data on {host} lacks"),
        evidence: vec![
            format!("the store: revision {}, from {until}", stored.revision),
            format!("{host}: revision {revision}"),
        ],
        ways: vec![
            Remedy::from("restore the newest moment of the backup store")
                .by(format!("{PLAY} {}", status.newest_stored()))
                .losing(format!("writes after {until}, if any")),
            Remedy::from(format!("to keep the data of {host}"))
                .by(format!("{PLAY} -e rr_restore_from={host}"))
                .losing(format!("at least {count} revisions")),
        ],
    })
}

/// Rejects a plan because hosts have writes that the kept data lacks. The remedy with the higher revision comes first.
fn newer_data(remaining: &Remaining<'_>, newer: &[Replica<'_>]) -> Veto {
    let hosts: Vec<String> = newer.iter().map(|one| one.host.to_owned()).collect();
    let list = listed(&hosts, "and");
    let at = |revision: Option<i64>| revision.map_or("unknown".to_owned(), |at| at.to_string());
    let kept = remaining.replica.map_or("the data to restore", |one| one.host);
    let seen = newer.iter().map(|one| format!("{}: revision {}", one.host, at(one.revision())));
    let restore = |host: &str, loses: &str| {
        let way = Remedy::from(format!("to keep the data of {host}"));
        let way = way.by(format!("{PLAY} -e rr_restore_from={host}"));
        way.losing(format!("writes that only {loses} has, if any"))
    };
    let readable = newer.iter().filter(|one| {
        !one.etcd.stored.database_damaged || one.etcd.damaged().is_some_and(|it| it.found.is_some())
    });
    let best = readable.max_by_key(|one| one.revision());
    let mut ways: Vec<Remedy> = best.iter().map(|one| restore(one.host, kept)).collect();
    let marks = hosts.iter().map(|host| format!("`rrecover inventory mark-broken {host}`"));
    let marks = marks.collect::<Vec<_>>().join(", ");
    ways.push(match remaining.replica.filter(|_| remaining.serving.is_none()) {
        Some(own) => restore(own.host, &format!("the data on {list}")),
        None => Remedy::from(format!("to keep {kept}: {marks}, then `{PLAY}`"))
            .losing(format!("writes that only the data on {list} has")),
    });
    if best.is_some_and(|one| remaining.kept_of(*one).is_none() && !remaining.is_behind(*one)) {
        ways.reverse();
    }
    Veto {
        reason: format!("the data on {list} may have acknowledged writes that {kept} lacks"),
        evidence: seen.chain([format!("{kept}: revision {}", at(remaining.revision))]).collect(),
        ways,
    }
}

//! Reads the journals to determine the changes that past runs made.
//!
//! An interrupted run and the runs that continue it under new IDs form one [`Operation`], and are undone together.

use indexmap::IndexSet;
use rrecover_base::error::Kind;
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_decisions::decision::{Action, Decision, SalvagePlan};
use rrecover_playbook::event::Status;
use rrecover_playbook::journal::{Invocation, Record, Run, State, Step, StepState};
use rrecover_state::distribution::Distribution;
use rrecover_state::repair::HostRepair;
use serde_json::Value;
use std::path::{Path, PathBuf};

/// The prefix of the playbook name that an undo records in its journal. The ID of the undone run follows the prefix.
pub(super) const UNDO: &str = "undo ";

/// The modules that save a copy of each file before they replace it.
const KEEP_FILES: [&str; 11] = [
    "api_clients",
    "api_proxy",
    "certificate_renewal",
    "etcd_config",
    "host_addresses",
    "host_repair",
    "kept_files",
    "kube_certificates",
    "pki",
    "restore_files",
    "static_pod",
];

/// The kind of change that a run made, in increasing order of impact. The highest-impact change classifies the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Change {
    /// The run replaced and removed nothing.
    Nothing,
    /// The run replaced files, and the hosts keep copies of the originals.
    Files,
    /// The run changed members, nodes, addresses or a CA, or used the distribution's own tools to change files.
    Permanent,
    /// The run replaced etcd's data.
    Data,
}

/// One run within an [`Operation`]: either the original run or a run that continued it.
#[derive(Debug)]
pub(super) struct Attempt {
    pub run: Run,
    pub call: Invocation,
    /// The decision behind the run's most significant change, as selected by `main_round`.
    pub decision: Option<Decision>,
    pub change: Change,
    /// The hosts on which the run may have replaced files.
    pub hosts: IndexSet<String>,
    /// The repairs of hosts that the run started.
    pub repairs: Vec<HostRepair>,
    /// The last salvage that the run started.
    pub salvage: Option<Box<SalvagePlan>>,
    /// The hosts whose etcd members the run started to add.
    pub joined: Vec<String>,
}

impl Attempt {
    /// Reads an attempt from a run's journal; `None` if the journal or the command line cannot be read.
    fn read(run: Run) -> Option<Self> {
        let (call, state) = (run.invocation.clone()?, run.state.as_ref().ok()?);
        let names = run.task_names();
        let changed = state.steps.iter().filter(|(_, state)| {
            !matches!(state, StepState::Finished { status: Status::Ok | Status::Skipped, .. })
        });
        let hosts: IndexSet<String> = changed
            .filter(|(step, _)| names.module(step).is_some_and(|name| KEEP_FILES.contains(&name)))
            .map(|(step, _)| step.host.clone())
            .collect();
        let files = if hosts.is_empty() { Change::Nothing } else { Change::Files };
        let rounds = state.decision.as_ref().and_then(|_| rounds(&run)).unwrap_or_default();
        let repairs = rounds.iter().flat_map(|round| round.decision.repairs.clone()).collect();
        let salvage = rounds.iter().rev().find_map(|round| round.decision.etcd.salvage.clone());
        let joined = rounds.iter().map(|round| &round.decision.etcd).flat_map(|etcd| {
            let servers = etcd.embedded.iter().flat_map(|it| &it.join);
            etcd.joining.iter().map(|it| &it.host).chain(servers).cloned()
        });
        let joined = joined.collect();
        let (decision, change) = match main_round(rounds) {
            Some(round) => {
                let change = round.change(&run).unwrap_or(files);
                (Some(round.decision), change)
            }
            None => (None, files),
        };
        Some(Self { run, call, decision, change, hosts, repairs, salvage, joined })
    }

    fn exit_code(&self) -> Option<u8> {
        self.run.state.as_ref().ok()?.finished.as_ref().map(|(_, code)| *code)
    }

    pub(super) fn succeeded(&self) -> bool {
        self.exit_code() == Some(0)
    }

    /// Whether the run is still in progress or was interrupted.
    pub(super) fn is_open(&self) -> bool {
        self.exit_code().is_none_or(|code| code == Kind::Interrupted.exit_code())
    }

    fn stopped_early(&self) -> bool {
        !self.succeeded() && self.exit_code() != Some(Kind::Unverified.exit_code())
    }

    /// Returns the snapshot file that the run was asked to restore.
    pub(super) fn snapshot(&self) -> Option<&SnapshotFile> {
        self.decision.as_ref()?.etcd.restore.as_ref()?.snapshot.as_ref()
    }

    /// If this run is an undo, returns the ID of the run that it undoes.
    pub(super) fn undoes(&self) -> Option<&str> {
        self.call.playbooks.first()?.strip_prefix(UNDO)
    }

    /// Returns the highest etcd revision recorded in the run's journal.
    pub(super) fn highest_revision(&self) -> Option<i64> {
        self.decision.as_ref()?.diagnosis.revision.max(self.restored_revision())
    }

    /// Returns the revision at which the restored cluster started, if the restore bumped the revision.
    pub(super) fn restored_revision(&self) -> Option<i64> {
        let etcd = &self.decision.as_ref()?.etcd;
        let Some(restore) = &etcd.restore else { return etcd.embedded.as_ref()?.revision };
        let from = self.snapshot().map_or(restore.revision_before, |file| file.revision);
        (restore.bump_revision > 0).then(|| from.saturating_add_unsigned(restore.bump_revision))
    }

    /// Whether this run and `other` used the same inventory.
    pub(super) fn shares_cluster(&self, other: &Self) -> bool {
        self.inventory() == other.inventory()
    }

    /// Whether this run used the first of these inventory sources.
    pub(super) fn used(&self, sources: &[String]) -> bool {
        self.inventory() == sources.first().map(|it| real_path(it.into()))
    }

    fn inventory(&self) -> Option<PathBuf> {
        Some(real_path(Path::new(&self.call.directory).join(self.call.inventories.first()?)))
    }

    /// Whether this run completes `earlier` although it was not started by `resume`. That is the case if the same
    /// command was run again, or if a recovery picked up an unfinished restore.
    fn finishes(&self, earlier: &Operation) -> bool {
        let (first, last) = (earlier.main(), earlier.last());
        let digest = |attempt: &Self| attempt.snapshot().map(|file| file.sha256.clone());
        let same_data = digest(self).is_none_or(|own| Some(own) == digest(first));
        let action = self.decision.as_ref().map(|decision| decision.action);
        let recovers = matches!(action, Some(Action::Restore | Action::Repair));
        let same_work = self.call.playbooks == last.call.playbooks;
        last.stopped_early() && same_data && (same_work || first.change == Change::Data && recovers)
    }
}

fn real_path(path: PathBuf) -> PathBuf {
    path.canonicalize().unwrap_or(path)
}

/// One round of a run: a recovery decision and the steps that were started for it.
struct Round {
    decision: Decision,
    steps: Vec<Step>,
    /// Whether another round followed this one.
    followed: bool,
}

/// Returns the rounds in which a step was started.
fn rounds(run: &Run) -> Option<Vec<Round>> {
    let mut rounds: Vec<Round> = Vec::new();
    let read = State::read_with(&run.directory, |line| match (&line.record, rounds.last_mut()) {
        (Record::Decided { decision }, last) => {
            if let Some(round) = last {
                round.followed = true;
            }
            let decision = serde_json::from_value(decision.clone()).ok();
            rounds.extend(decision.map(|decision| Round {
                decision,
                steps: Vec::new(),
                followed: false,
            }));
        }
        (Record::StepStarted { step }, Some(round)) => round.steps.push(step.clone()),
        _ => {}
    });
    read.ok()?;
    rounds.retain(|round| !round.steps.is_empty());
    Some(rounds)
}

/// Returns the first round that restored data, or else the last round that did more than start etcd or repair hosts.
fn main_round(mut rounds: Vec<Round>) -> Option<Round> {
    rounds.retain(|round| round.decision.action != Action::Start);
    let restores = rounds.iter().position(|round| round.decision.action == Action::Restore);
    Some(rounds.swap_remove(restores.or(rounds.len().checked_sub(1))?))
}

impl Round {
    /// Classifies the round's change; `None` if the round changed only files, or nothing.
    fn change(&self, run: &Run) -> Option<Change> {
        let Decision { action, etcd, kube, .. } = &self.decision;
        let kube = kube.clone().unwrap_or_default();
        let same_hosts = etcd.dead.is_empty()
            && etcd.joining.is_empty()
            && etcd.retire.is_empty()
            && etcd.readdress.is_empty()
            && kube.joining.is_empty()
            && kube.forget.is_empty()
            && kube.moved.hosts.is_empty();
        // The services of other distributions would not read the files that an undo puts back.
        let is_kubeadms =
            kube.renew.again.is_empty() || self.decision.distribution == Distribution::Kubespray;
        match action {
            Action::Restore if !self.followed && !self.began_to_destroy(run) => {
                Some(Change::Nothing)
            }
            // Events are not worth a rollback, and a snapshot of their etcd must never be restored to the main etcd.
            Action::Restore if etcd.promised.iter().any(|one| one.name.ends_with("-events")) => {
                Some(Change::Permanent)
            }
            Action::Restore => Some(Change::Data),
            Action::Renew if etcd.embedded.is_none() && is_kubeadms => None,
            Action::Repair | Action::Follow | Action::Join if same_hosts => None,
            Action::Nothing | Action::Approve | Action::Tidy => Some(Change::Nothing),
            _ => Some(Change::Permanent),
        }
    }

    /// Whether the round started a destructive task. Valid only for a run's last round, whose plan is stored.
    fn began_to_destroy(&self, run: &Run) -> bool {
        let plan = std::fs::read(run.directory.join("plan.json")).unwrap_or_default();
        let Ok(plan) = serde_json::from_slice(&plan) else { return true };
        let task = |step: &Step| step.id.split('+').next().unwrap_or_default().to_owned();
        has_destructive(&plan, &self.steps.iter().map(task).collect())
    }
}

/// Whether any of `tasks` is marked destructive in `plan`, which is a stored plan or a subtree of one.
fn has_destructive(plan: &Value, tasks: &IndexSet<String>) -> bool {
    let below = |part| has_destructive(part, tasks);
    match plan {
        Value::Array(items) => items.iter().any(below),
        Value::Object(map) => {
            let named = plan["id"].as_str().is_some_and(|id| tasks.contains(id));
            named && plan["destructive"] == true || map.values().any(below)
        }
        _ => false,
    }
}

/// A run, and the runs that continued it.
#[derive(Debug)]
pub(super) struct Operation {
    first: Attempt,
    continued: Vec<Attempt>,
}

impl Operation {
    pub(super) fn attempts(&self) -> impl DoubleEndedIterator<Item = &Attempt> {
        std::iter::once(&self.first).chain(&self.continued)
    }

    /// Returns the attempt with the highest-impact [`Change`]. If several are equal, returns the earliest.
    pub(super) fn main(&self) -> &Attempt {
        self.attempts().rev().max_by_key(|attempt| attempt.change).unwrap_or(&self.first)
    }

    pub(super) fn last(&self) -> &Attempt {
        self.continued.last().unwrap_or(&self.first)
    }

    /// Returns the run ID that identifies this operation to the operator.
    pub(super) fn id(&self) -> &str {
        &self.main().run.id
    }

    pub(super) fn has(&self, run: &str) -> bool {
        self.attempts().any(|attempt| attempt.run.id == run)
    }

    /// Returns a label such as `run 01M… (restore-cluster-state)`.
    pub(super) fn label(&self) -> String {
        format!("run {} ({})", self.id(), self.main().call.playbooks.join(" "))
    }
}

/// All operations that have journals on this machine, oldest first.
#[derive(Debug)]
pub struct History(pub(super) Vec<Operation>);

impl History {
    /// Groups runs into operations. `runs` must be ordered newest first. Skips runs that cannot be read.
    pub fn of(runs: Vec<Run>) -> Self {
        let mut operations: Vec<Operation> = Vec::new();
        for attempt in runs.into_iter().rev().filter_map(Attempt::read) {
            let resumed = attempt.call.resumes.as_deref();
            let resumed = operations.iter().position(|one| resumed.is_some_and(|id| one.has(id)));
            let previous = || {
                let at = operations.iter().rposition(|one| {
                    one.main().change != Change::Nothing && one.last().shares_cluster(&attempt)
                });
                at.filter(|at| attempt.finishes(&operations[*at]))
            };
            match resumed.or_else(previous) {
                Some(at) => operations[at].continued.push(attempt),
                None => operations.push(Operation { first: attempt, continued: Vec::new() }),
            }
        }
        Self(operations)
    }

    pub(super) fn find(&self, run: &str) -> Option<&Operation> {
        self.0.iter().find(|operation| operation.has(run))
    }

    /// Returns the operations that changed the same cluster after `earlier`.
    pub(super) fn after<'h>(
        &'h self,
        earlier: &'h Operation,
    ) -> impl Iterator<Item = &'h Operation> + Clone {
        self.0.iter().filter(move |later| {
            later.id() > earlier.id()
                && later.main().change != Change::Nothing
                && later.main().shares_cluster(earlier.main())
        })
    }

    /// Returns the run IDs of running or interrupted operations, except those that a later recovery made obsolete.
    pub(super) fn unfinished(&self) -> Vec<&str> {
        let recovered =
            |later: &Operation| later.last().succeeded() && later.main().decision.is_some();
        let open =
            self.0.iter().filter(|one| one.last().is_open() && !self.after(one).any(recovered));
        open.flat_map(Operation::attempts).map(|attempt| attempt.run.id.as_str()).collect()
    }
}

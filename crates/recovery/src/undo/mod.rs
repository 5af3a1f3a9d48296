//! Undoes a run. Also cleans up the data and files that runs save on hosts for a later undo.
//!
//! An undo is an ordinary run, with a plan, a prompt, a journal and the lock, so it can be resumed and undone in turn.
//! The modules `data` and `database` restore etcd and SQLite with the playbook `restore-cluster-state`. The module
//! `files` restores files with `playbooks/parts/undo-files.yml`. The module `salvage` puts damaged
//! files back. The module `permanent` explains what cannot be undone.

mod clean;
mod data;
mod database;
mod erase;
mod files;
mod history;
pub(crate) mod kept;
mod local;
mod permanent;
mod salvage;
#[cfg(test)]
mod tests;

pub use clean::Cleaning;
pub(crate) use erase::erase;
pub use history::History;

use super::operator::Operator;
use super::run::{Run, RunOptions};
use super::selection::Selection;
use super::session::Session;
use super::shared::SharedState;
use history::{Change, Operation, UNDO};
use rrecover_base::error::{Failure, Kind};
use rrecover_decisions::decision::Decision;
use rrecover_playbook::event::Event;
use rrecover_playbook::journal::{self, Invocation};
use rrecover_playbook::playbook::{Means, Playbook};
use rrecover_ssh::Pool;
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;

pub struct Undo<'h> {
    history: &'h History,
    operation: &'h Operation,
}

/// The prepared inputs of the run that undoes an operation.
struct Prepared {
    playbook: Playbook,
    /// Extra variables, which override those from the command line.
    variables: Vec<(&'static str, Value)>,
    /// Lines that describe what is restored and what is lost. They are shown above the confirmation prompt.
    remarks: Vec<String>,
    /// A temporary file with the data to restore. It is removed after the run.
    temporary: Option<tempfile::NamedTempFile>,
}

struct Preparation<'p> {
    session: &'p Session,
    pool: &'p Pool,
    means: Means,
    /// Check mode: nothing may be written on this machine or on the hosts.
    check: bool,
    operator: &'p dyn Operator,
}

impl Preparation<'_> {
    fn notice(&self, message: String) {
        self.operator.send(Event::Notice { message });
    }
}

impl History {
    /// Returns the undo of `run`. The default is the latest run that replaced or removed something. Fails if there is
    /// no such run, or if the run is still in progress or cannot be undone.
    pub fn undo(&self, run: Option<&str>) -> Result<Undo<'_>, Failure> {
        let changed = |operation: &&Operation| operation.main().change != Change::Nothing;
        let operation = match run {
            Some(run) => self.find(run).ok_or_else(|| {
                Failure::new(Kind::Usage, format!("the journal of run {run} cannot be read"))
                    .hint(format!("`rrecover runs show {run}` says why"))
            }),
            None => self.0.iter().rfind(changed).ok_or_else(|| {
                Failure::new(
                    Kind::Usage,
                    "there is no run to undo: no run has replaced data or files",
                )
                .hint("`rrecover runs` lists every run")
            }),
        }?;
        if operation.last().run.is_running() {
            return Err(refused(format!("{} is still running", operation.label()))
                .hint("wait for the run to end, or press Ctrl-C in the run's terminal"));
        }
        let Some(mut failure) = permanent::refusal(operation) else {
            return Ok(Undo { history: self, operation });
        };
        let possible = |earlier: &&Operation| {
            earlier.id() < operation.id() && permanent::refusal(earlier).is_none()
        };
        failure.hints.extend(self.0.iter().rfind(possible).map(|earlier| {
            format!(
                "the earlier {} can be undone: `rrecover undo {}`",
                earlier.label(),
                earlier.id()
            )
        }));
        Err(failure)
    }

    /// Returns the hint with the command that undoes a run; `None` if the run cannot be undone.
    pub fn advice(&self, run: &str) -> Option<String> {
        let operation = self.find(run).filter(|one| permanent::refusal(one).is_none())?;
        Some(format!("to undo this run: rrecover undo {}", operation.id()))
    }
}

/// Returns the undo hint for the end of a run's output. `None` unless the run, or one it continued, replaced etcd data.
pub(super) fn last_line(directory: &Path) -> Option<String> {
    let (root, run) = (directory.parent()?, directory.file_name()?.to_str()?);
    // Most runs make no recovery decision. Returns early for them, to avoid reading every journal.
    let own = journal::Run::read(directory);
    if own.state.ok()?.decision.is_none() && own.invocation?.resumes.is_none() {
        return None;
    }
    let history = History::of(journal::list(root).ok()?);
    let main = history.find(run).map(Operation::main).filter(|main| main.change == Change::Data)?;
    // A restore on empty hosts has replaced nothing.
    let Decision { etcd, diagnosis, .. } = main.decision.as_ref()?;
    let had_data = etcd.survivor.is_some() || etcd.salvage.is_some() || !etcd.retire.is_empty();
    (had_data || (etcd.embedded.is_some() && diagnosis.revision.is_some())).then_some(())?;
    history.advice(run)
}

impl Undo<'_> {
    pub fn id(&self) -> &str {
        self.operation.id()
    }

    /// Returns the command line of the run being undone, or of the last run that continued it.
    pub fn invocation(&self) -> &Invocation {
        &self.operation.last().call
    }

    /// Finds the saved data or files, shows the plan, asks for confirmation, and restores them. Returns the exit code.
    /// Fails if nothing is left to restore, if a safety rule or the operator refuses, or if the playbook run fails.
    pub async fn run(
        &self,
        (mut session, means): (Session, Means),
        options: RunOptions,
        operator: Arc<dyn Operator>,
        state: Option<SharedState>,
    ) -> Result<u8, Failure> {
        session.for_its_cluster()?;
        let pool = Arc::new(session.pool()?);
        let check = options.check;
        let with =
            Preparation { session: &session, pool: &pool, means, check, operator: &*operator };
        let salvaged = salvage::of(self.operation);
        let database = database::replaced(self.operation).filter(|_| salvaged.is_none());
        let prepared = match (self.operation.main().change, database, salvaged) {
            (.., Some(salvaged)) => salvage::prepare(self, &with, salvaged).await.map(Some),
            (Change::Data, ..) => data::prepare(self, &with).await,
            (_, Some(replaced), _) => database::prepare(self, &with, replaced).await.map(Some),
            _ => files::prepare(self, &with).await.map(Some),
        };
        let Ok(Some(Prepared { playbook, variables, remarks, temporary })) = prepared else {
            pool.close().await;
            return prepared.map(|_| 0);
        };
        session.set_variables(variables);
        session.snapshot_origin = Some(format!("the data from before run {}", self.id()));
        session.kept_database =
            database.and(temporary.as_ref()).map(|it| it.path().display().to_string());
        let playbooks = vec![format!("{UNDO}{}", self.id())];
        let selection = Selection { playbooks, ..Selection::default() };
        let mut run = Run::new(session, vec![playbook], selection, options, operator)?;
        (run.state, run.remarks) = (state, remarks);
        run.brings_fault_back =
            self.operation.attempts().any(|it| !it.repairs.is_empty() || it.salvage.is_some());
        run.play_on(pool).await
    }

    /// Returns warnings about earlier undos of the same run, and about later runs whose changes would be lost too.
    fn overtaken(&self, change: Change) -> Vec<String> {
        let own = self.operation.main().undoes().map(|run| {
            format!("run {} is itself an undo: this restores the result of run {run}", self.id())
        });
        let later = self.history.after(self.operation).filter(|one| one.main().change == change);
        let later = later.filter_map(|later| match later.main().undoes() {
            // No warning for an unfinished undo of the same run: this run continues it.
            Some(run) if self.operation.has(run) && !later.last().succeeded() => None,
            Some(run) if self.operation.has(run) => Some(format!(
                "run {} has undone this run already; all changes since then will be lost",
                later.id()
            )),
            _ => Some(format!("{} came later; its changes are lost too", later.label())),
        });
        own.into_iter().chain(later).map(|text| format!("warning: {text}")).collect()
    }
}

fn refused(message: String) -> Failure {
    Failure::new(Kind::Refused, message).hint("nothing was changed")
}

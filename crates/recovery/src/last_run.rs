//! Writes the last-run mark: a file on the hosts that tells rrecover, on any machine, whether the last run finished.

use super::journal::directory;
use futures_util::future::join_all;
use rrecover_base::error::Kind;
use rrecover_base::quote;
use rrecover_playbook::exec::lock::Lock;
use rrecover_playbook::journal::Run;
use rrecover_ssh::{Command, Pool, RunAs};
use rrecover_state::status::{ClusterStatus, RunMark, RunState};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

const PATH: &str = "/var/lib/rrecover/last-run";
const VERSION: u32 = 1;
/// The deadline for writing the last-run mark. Writing takes only two file operations.
const DEADLINE: Duration = Duration::from_secs(20);

/// Writes the last-run mark on the hosts that a run has locked.
pub(super) struct Marker {
    pool: Arc<Pool>,
    hosts: Vec<String>,
    mark: RunMark,
    /// A shell condition that is true while the run holds the lock.
    is_holder: String,
    started: bool,
}

impl Marker {
    /// Creates a marker for the run that holds `lock`. Nothing is written yet.
    pub(super) fn new(pool: &Arc<Pool>, lock: &Lock, goal: &str) -> Self {
        let holder = lock.holder().clone();
        let is_holder = format!(
            "grep -qF {} {}",
            quote(&json!(holder).to_string()),
            rrecover_playbook::exec::lock::PATH
        );
        let (run, owner, machine, since) = (holder.run, holder.owner, holder.machine, holder.since);
        let mark =
            RunMark { run, goal: goal.to_owned(), owner, machine, since, ..RunMark::default() };
        Self {
            pool: Arc::clone(pool),
            hosts: lock.hosts().to_vec(),
            mark,
            is_holder,
            started: false,
        }
    }

    /// Marks the run as interrupted before its first step. `end` overwrites that mark.
    pub(super) async fn start(&mut self) {
        if !std::mem::replace(&mut self.started, true) {
            self.write(RunState::Interrupted).await;
        }
    }

    /// Records the run's result. A run that failed before its first step leaves the previous run's mark in place.
    pub(super) async fn end(&mut self, exit_code: u8) {
        if exit_code == 0 {
            self.write(RunState::Finished).await;
        } else if self.started && exit_code != Kind::Interrupted.exit_code() {
            self.write(RunState::Failed).await;
        }
    }

    /// Writes the mark on all locked hosts. Ignores errors, so that a full disk does not block a recovery.
    async fn write(&mut self, state: RunState) {
        self.mark.state = state;
        let mut mark = json!(self.mark);
        mark["version"] = json!(VERSION);
        let (is_holder, mark) = (&self.is_holder, quote(&mark.to_string()));
        let script = format!(
            "umask 077; {is_holder} && printf '%s\\n' {mark} >{PATH}.new && mv {PATH}.new {PATH}"
        );
        let send = async |host: &String| {
            let run_as = self.pool.run_as(host).or_else(|| Some(RunAs::default()));
            let command = Command::new(script.clone()).run_as(run_as).deadline(DEADLINE);
            self.pool.connect(host).await?.run(command).await
        };
        join_all(self.hosts.iter().map(send)).await;
    }
}

/// Flags the last-run mark as resumable if the run was interrupted and its journal is on this machine.
pub(super) fn note_resumable(status: &mut ClusterStatus) {
    let (Some(id), Ok(journals)) =
        (status.unfinished_run().map(|mark| mark.run.clone()), directory())
    else {
        return;
    };
    let run = Run::read(&journals.join(&id));
    let Ok(state) = &run.state else { return };
    let interrupted = match &state.finished {
        Some((_, exit_code)) => *exit_code == Kind::Interrupted.exit_code(),
        None => !run.is_running(),
    };
    let marks = status
        .hosts
        .values_mut()
        .flat_map(|host| &mut host.etcd)
        .flat_map(|etcd| &mut etcd.marks.last_run);
    for mark in marks.filter(|mark| interrupted && mark.run == id) {
        (mark.state, mark.resumable) = (RunState::Interrupted, true);
    }
}

//! `rrecover runs show --timeline`: shows how a run spent its time.

use super::progress::{Progress, Span};
use jiff::Timestamp;
use rrecover_playbook::event::Status;
use rrecover_playbook::journal::{JournalError, Line, Record, Run, State, Step, TaskNames};
use rrecover_report::table;
use std::collections::BTreeSet;

/// Tasks that took less, in seconds, are only counted.
const SHORT: f64 = 0.1;

/// How many characters a host's bar has. With a host's name, it fits into 80 columns.
const CELLS: u32 = 56;

/// What a task of a run spends its time on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Spent {
    /// etcd elects, catches up or starts.
    Etcd,
    /// Files and images travel.
    Copying,
    /// Anything else on the hosts.
    Hosts,
}

impl Spent {
    fn on(module: &str) -> Self {
        match module {
            "etcd_address" | "etcd_health" | "etcd_member" | "wait_for" => Self::Etcd,
            "container_images" | "copy" | "etcd_snapshot" | "fetch" | "kube_install"
            | "peer_copy" | "synchronize" | "template" | "unarchive" => Self::Copying,
            _ => Self::Hosts,
        }
    }
}

/// A task on all its hosts.
struct Task {
    first: Step,
    hosts: BTreeSet<String>,
    begun: Timestamp,
    ended: Timestamp,
}

impl Task {
    fn seconds(&self) -> f64 {
        (self.ended - self.begun).as_secs_f64()
    }
}

/// Each task with its beginning, its length and its hosts, then the sums.
pub(super) fn timeline(run: &Run) -> Result<String, JournalError> {
    let mut lines = Vec::new();
    State::read_with(&run.directory, |line| lines.push(line.clone()))?;
    Ok(told(&lines, &run.task_names()))
}

fn told(lines: &[Line], names: &TaskNames) -> String {
    let (mut tasks, mut times) = (Vec::new(), Vec::new());
    for line in lines {
        if let Ok(at) = line.at.parse::<Timestamp>() {
            times.push(at);
            note(&mut tasks, line, at);
        }
    }
    let (Some(begun), Some(ended)) = (times.first(), times.last()) else { return String::new() };
    let since = |at: Timestamp| (at - *begun).as_secs_f64();
    let mut rows = vec![["START", "TOOK", "TASK", "HOSTS"].map(str::to_owned).to_vec()];
    for task in tasks.iter().filter(|task| task.seconds() >= SHORT) {
        let hosts = task.hosts.iter().cloned().collect::<Vec<_>>().join(", ");
        let (start, took) = (since(task.begun), task.seconds());
        rows.push(vec![
            format!("{start:.1}s"),
            format!("{took:.1}s"),
            names.of(&task.first),
            hosts,
        ]);
    }
    let spent = |on: Spent| -> f64 {
        let of = |task: &&Task| Spent::on(names.module(&task.first).unwrap_or_default()) == on;
        // The sum of nothing is -0.0.
        tasks.iter().filter(of).map(Task::seconds).sum::<f64>().abs()
    };
    let (etcd, copying, hosts) = (spent(Spent::Etcd), spent(Spent::Copying), spent(Spent::Hosts));
    let all = since(*ended);
    let rest = (all - etcd - copying - hosts).max(0.0);
    format!(
        "{}\n{}\n{all:.1}s in all: {etcd:.1}s for etcd, {copying:.1}s for transfers, {hosts:.1}s for other work on \
         hosts, {rest:.1}s between tasks (probing, deciding, writing the journal)",
        table(&rows),
        bars(&Progress::of(lines))
    )
}

/// A bar for each host over the whole run, with a legend; empty if no step ran.
fn bars(progress: &Progress) -> String {
    // Of several steps in one cell, the most notable is shown.
    const MARKS: [char; 4] = ['·', '░', '█', 'X'];
    let rank = |span: &&Span| match span.status {
        Status::Ok | Status::Skipped => 1,
        Status::Changed => 2,
        Status::Failed | Status::Unreachable | Status::Unknown => 3,
    };
    if progress.spans.is_empty() {
        return String::new();
    }
    let at = |cell: u32| progress.seconds * f64::from(cell) / f64::from(CELLS);
    let end = format!("{:.1}s", progress.seconds);
    let mut rows =
        vec![vec![String::new(), format!("0s{end:>width$}", width = CELLS as usize - 2)]];
    for (host, spans) in progress.lanes() {
        let mark = |cell: u32| {
            let during = spans.iter().filter(|it| it.start <= at(cell + 1) && it.end >= at(cell));
            MARKS[during.map(rank).max().unwrap_or(0)]
        };
        rows.push(vec![host.to_owned(), (0..CELLS).map(mark).collect()]);
    }
    rows.push(vec![
        String::new(),
        "█ changed  ░ checked or waited  X failed, or no result".to_owned(),
    ]);
    table(&rows)
}

/// Steps of one task on several hosts, and its items, are one.
fn note(tasks: &mut Vec<Task>, line: &Line, at: Timestamp) {
    match &line.record {
        Record::StepStarted { step } => match tasks.last_mut() {
            Some(task) if task.first.id == step.id => {
                task.hosts.insert(step.host.clone());
            }
            _ => tasks.push(Task {
                first: step.clone(),
                hosts: [step.host.clone()].into(),
                begun: at,
                ended: at,
            }),
        },
        Record::StepFinished { step, .. } => {
            if let Some(task) = tasks.iter_mut().rfind(|task| task.first.id == step.id) {
                task.ended = at;
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn line(second: f64, kind: &str, id: &str, host: &str) -> Line {
        let step = json!({"id": id, "host": host, "attempt": 1});
        let record = match kind {
            "step_started" => json!({"kind": kind, "step": step}),
            _ => json!({"kind": kind, "step": step, "status": "ok", "duration_ms": 1}),
        };
        let at = format!("2026-12-21T03:00:{second:09.6}Z");
        serde_json::from_value(json!({"v": 1, "n": 0, "at": at, "record": record})).unwrap()
    }

    #[test]
    fn a_task_is_one_on_all_its_hosts_and_the_rest_is_ours() {
        let (start, end) = ("step_started", "step_finished");
        let lines = [
            line(0.0, start, "01-01-copy-it", "node1"),
            line(0.2, start, "01-01-copy-it", "node2"),
            line(2.0, end, "01-01-copy-it", "node2"),
            line(2.5, end, "01-01-copy-it", "node1"),
            line(4.0, start, "01-02-look", "node1"),
            line(4.05, end, "01-02-look", "node1"),
        ];
        let told = told(&lines, &TaskNames::default());
        assert!(told.contains("0.0s   2.5s  copy it  node1, node2"), "{told}");
        assert!(!told.contains("  look  "), "a short one is only counted: {told}");
        let bar = |host| told.lines().find(|line| line.starts_with(host)).unwrap();
        assert_eq!(bar("node1"), format!("node1  {}{}░", "░".repeat(35), "·".repeat(20)));
        assert_eq!(bar("node2"), format!("node2  ··{}{}", "░".repeat(26), "·".repeat(28)));
        assert!(told.contains("4.0s in all: 0.0s for etcd"), "{told}");
        assert!(told.contains("1.5s between tasks"), "{told}");
    }
}

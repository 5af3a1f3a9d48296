//! Reads from a run's journal which steps ran on each host and when, and how long etcd was down.

use indexmap::IndexMap;
use jiff::Timestamp;
use rrecover_decisions::decision::{Action, Decision};
use rrecover_playbook::event::Status;
use rrecover_playbook::journal::{Line, Record, Step, TaskNames};
use std::collections::HashMap;

/// One step on one host. Times are seconds since the start of the run.
#[derive(Debug)]
pub(super) struct Span {
    pub(super) step: Step,
    pub(super) start: f64,
    pub(super) end: f64,
    /// [`Status::Unknown`] if the journal has no result.
    pub(super) status: Status,
}

/// When etcd did not serve. Times are seconds since the start of the run, and upper bounds of the outage.
#[derive(Debug, PartialEq)]
pub(super) struct Outage {
    /// The run's first change; `None` if etcd was down before the run.
    pub(super) start: Option<f64>,
    /// When etcd was first seen to serve again; `None` if it was not.
    pub(super) end: Option<f64>,
}

/// A journal as a sequence of events in time.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// From the first record to the last.
    pub(super) seconds: f64,
    /// The steps that were not skipped, in the order in which they started.
    pub(super) spans: Vec<Span>,
    /// The decisions that can be read, each with its time.
    pub(super) decisions: Vec<(f64, Decision)>,
    /// When a verification succeeded.
    verified: Option<f64>,
}

impl Progress {
    /// Reads the records of a journal.
    pub(super) fn of(lines: &[Line]) -> Self {
        let (mut this, mut begun, mut open) = (Self::default(), None, HashMap::new());
        for line in lines {
            let Ok(at) = line.at.parse::<Timestamp>() else { continue };
            // The clock may have been set back.
            let now = at.duration_since(*begun.get_or_insert(at)).as_secs_f64().max(this.seconds);
            match &line.record {
                Record::StepStarted { step } => {
                    open.insert(step, this.spans.len());
                    let (step, status) = (step.clone(), Status::Unknown);
                    this.spans.push(Span { step, start: now, end: now, status });
                }
                Record::StepFinished { step, status, .. } => {
                    if let Some(span) = open.remove(step).and_then(|at| this.spans.get_mut(at)) {
                        (span.end, span.status) = (now, *status);
                    }
                }
                Record::Decided { decision } => {
                    let decision = serde_json::from_value(decision.clone()).ok();
                    this.decisions.extend(decision.map(|decision| (now, decision)));
                }
                Record::Verified { holds: true, .. } => {
                    this.verified = this.verified.or(Some(now));
                }
                _ => {}
            }
            this.seconds = now;
        }
        this.spans.retain(|span| span.status != Status::Skipped);
        this
    }

    /// The steps of each host.
    pub(super) fn lanes(&self) -> IndexMap<&str, Vec<&Span>> {
        let mut lanes: IndexMap<&str, Vec<&Span>> = IndexMap::new();
        for span in &self.spans {
            lanes.entry(&span.step.host).or_default().push(span);
        }
        lanes.sort_keys();
        lanes
    }

    /// The decision that matters most: the first to restore, else the last that changes something, else the first.
    pub(super) fn main_decision(&self) -> Option<&(f64, Decision)> {
        let all = || self.decisions.iter();
        let restore = all().find(|(_, decision)| decision.action == Action::Restore);
        let changes = || all().rfind(|(_, decision)| decision.action != Action::Nothing);
        restore.or_else(changes).or(self.decisions.first())
    }

    /// The first step since `since` that may have changed more than where snapshots are.
    pub(super) fn first_change(&self, since: f64, names: &TaskNames) -> Option<&Span> {
        let changes = |span: &&Span| {
            let only_reads =
                matches!(names.module(&span.step), Some("etcd_snapshot" | "etcd_health"));
            span.start >= since && span.status != Status::Ok && !only_reads
        };
        self.spans.iter().find(changes)
    }

    /// The outage that the run found or caused; `None` if etcd had quorum and was not stopped for a restore.
    pub(super) fn outage(&self, names: &TaskNames) -> Option<Outage> {
        let (_, first) = self.decisions.first()?;
        let restore = self.main_decision().filter(|(_, it)| it.action == Action::Restore);
        let start = if first.diagnosis.quorum.present {
            Some(self.first_change(restore?.0, names)?.start)
        } else {
            None
        };
        let since = restore.map_or(0.0, |(at, _)| *at);
        // Before the first change of its round, a health check confirms that there is no quorum.
        let follows_change = |span: &Span| {
            let round = self.decisions.iter().rfind(|(at, _)| *at <= span.start);
            let change = self.first_change(round.map_or(0.0, |(at, _)| *at), names);
            change.is_some_and(|change| change.start >= since && change.start < span.start)
        };
        let healthy = |span: &&Span| {
            names.module(&span.step) == Some("etcd_health")
                && span.status == Status::Ok
                && follows_change(span)
        };
        let waited = self.spans.iter().find(healthy).map(|span| span.end);
        let has_quorum = |(at, it): &&(f64, Decision)| {
            *at > start.unwrap_or(since) && it.diagnosis.quorum.present
        };
        let observed = self.decisions.iter().find(has_quorum).map(|(at, _)| *at);
        let end = [waited, observed, self.verified].into_iter().flatten().min_by(f64::total_cmp);
        Some(Outage { start, end })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_decisions::decision::EtcdDecision;
    use rrecover_playbook::journal::Run;
    use rrecover_state::status::ClusterStatus;
    use rrecover_state::wanted::WantedCluster;
    use serde_json::{Value, json};

    fn restore() -> Decision {
        let diagnosis =
            rrecover_decisions::assess(&WantedCluster::default(), &ClusterStatus::default());
        let decision = json!({"diagnosis": diagnosis, "action": Action::Restore, "etcd": EtcdDecision::default(), "warnings": [], "confirm": []});
        serde_json::from_value(decision).unwrap()
    }

    /// The outage of a journal with a record each second. `quorum` and `lost` are decisions to restore; `MODULE=STATUS`
    /// is a step, which takes two records.
    fn outage(story: &str) -> Option<(Option<f64>, Option<f64>)> {
        let (mut records, mut plan) = (Vec::<Value>::new(), Vec::new());
        for (id, word) in story.split(' ').enumerate() {
            let Some((module, status)) = word.split_once('=') else {
                let mut decision = restore();
                decision.diagnosis.quorum.present = word == "quorum";
                records.push(json!({"kind": "decided", "decision": decision}));
                continue;
            };
            let step = json!({"id": id.to_string(), "host": "node1", "attempt": 1});
            plan.push(
                json!({"id": id.to_string(), "name": "", "module": format!("etcd_{module}")}),
            );
            records.push(json!({"kind": "step_started", "step": step}));
            records.push(
                json!({"kind": "step_finished", "step": step, "status": status, "duration_ms": 1}),
            );
        }
        let line = |(second, record): (usize, Value)| {
            let at = format!("2026-12-21T03:00:{second:02}Z");
            serde_json::from_value(json!({"v": 1, "n": 0, "at": at, "record": record})).unwrap()
        };
        let lines: Vec<Line> = records.into_iter().enumerate().map(line).collect();
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("plan.json"), json!(plan).to_string()).unwrap();
        let outage = Progress::of(&lines).outage(&Run::read(directory.path()).task_names());
        outage.map(|Outage { start, end }| (start, end))
    }

    #[test]
    fn an_outage_lasts_until_a_health_check_that_follows_the_change() {
        for (story, expected) in [
            ("lost health=ok service=changed health=ok health=ok", Some((None, Some(6.0)))),
            ("quorum snapshot=changed service=changed health=ok", Some((Some(3.0), Some(6.0)))),
            ("quorum snapshot=changed snapshot=failed", None),
            ("quorum service=changed health=failed", Some((Some(1.0), None))),
            ("lost service=changed lost health=ok", Some((None, None))),
        ] {
            assert_eq!(outage(story), expected, "{story}");
        }
    }
}

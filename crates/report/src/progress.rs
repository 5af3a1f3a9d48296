//! Prints the progress of a built-in recovery: numbered phases, one line per change, and the result.

use super::decision::losses;
use super::human::{Human, message};
use super::phases::{self, Phase};
use super::style::harmless;
use super::summary::some;
use super::{Reporter, Terminal, spoken};
use rrecover_base::error::Kind;
use rrecover_decisions::decision::{Action, Decision};
use rrecover_playbook::event::{Event, HostResult, Status};
use rrecover_playbook::plan::Plan;
use std::time::{Duration, Instant};

/// Shows the rounds of one recovery, on stderr.
#[derive(Debug)]
pub struct Progress {
    /// Shows failures, notices and waits.
    human: Human,
    phases: Vec<Phase>,
    /// The indices of the phase and of its play that run.
    at: Option<(usize, usize)>,
    /// The changes of the task that runs, which share a line. In a log, only those with the same message do.
    changes: Vec<HostResult>,
    /// Whether a task failed in this round.
    failed: bool,
    /// What the last round has decided.
    decision: Option<Decision>,
    /// When the command started.
    started: Instant,
    outage: Option<Outage>,
    /// It is held back until nothing else is left to say.
    verification: Option<(bool, Vec<String>)>,
}

/// The time for which etcd or the API did not serve during the run.
#[derive(Debug)]
struct Outage {
    /// Whether it began before the run.
    found: bool,
    since: Option<Instant>,
    /// What serves again once the batch that runs is done.
    coming: Option<String>,
    /// The last thing that came back, and after how long.
    back: Option<(String, Duration)>,
}

impl Progress {
    /// A reporter that writes to `terminal`. An outage that the command finds is counted from `started`.
    pub fn new(terminal: Terminal, started: Instant) -> Self {
        Self {
            human: Human::new(terminal, 0),
            phases: Vec::new(),
            at: None,
            changes: Vec::new(),
            failed: false,
            decision: None,
            started,
            outage: None,
            verification: None,
        }
    }

    /// Begins a round, with what it is going to do.
    pub fn round(&mut self, decision: &Decision, plan: &Plan) {
        self.end_batch();
        (self.phases, self.at, self.failed) = (phases::of(plan, decision), None, false);
        self.decision = Some(decision.clone());
        let found = !decision.diagnosis.quorum.present;
        if found || decision.action == Action::Restore {
            let since = found.then_some(self.started);
            self.outage.get_or_insert(Outage { found, since, coming: None, back: None });
        }
    }

    /// Ends the line of the task that ran last, before something else is written.
    fn flush(&mut self) {
        let changes = std::mem::take(&mut self.changes);
        let Some(first) = changes.first() else { return };
        let mut hosts: Vec<String> = changes.iter().map(|one| one.host.clone()).collect();
        hosts.sort();
        hosts.dedup();
        let items = changes.iter().filter_map(|one| Some(one.item.as_ref()?.as_str()?.to_owned()));
        let task = match some(&items.collect::<Vec<_>>()) {
            items if items.is_empty() || first.msg.contains(&items) => first.task.clone(),
            items => format!("{} [{items}]", first.task),
        };
        let Some(columns) = self.human.terminal.columns() else {
            let what = harmless(&format!("{}: {task}", hosts.join(", ")));
            return self
                .say(format!("  changed {what}: {}", message(first)).trim_end_matches(": "));
        };
        let line = format!("  {task} ({})", some(&hosts));
        let with_message = format!("{line}: {}", first.msg);
        let telling = changes.iter().all(|one| message(one) == first.msg)
            && !first.msg.is_empty()
            && !first.msg.contains('\n')
            && with_message.chars().count() <= columns;
        self.human.terminal.talk(&harmless(if telling { &with_message } else { &line }));
    }

    /// Writes a line; in a log, with the time.
    fn say(&mut self, line: &str) {
        self.flush();
        let time = jiff::ZonedDateTime::now().strftime("%H:%M:%S ").to_string();
        let time = if self.human.terminal.columns().is_some() { "" } else { &time };
        self.human.terminal.talk(&format!("{time}{line}"));
    }

    fn end_batch(&mut self) {
        self.flush();
        if let Some(outage) = &mut self.outage {
            let after = outage.since.map(|since| since.elapsed());
            outage.back = outage.coming.take().zip(after).or(outage.back.take());
        }
    }

    fn start_play(&mut self, name: &str) {
        self.end_batch();
        let plays = self.phases.iter().enumerate().flat_map(|(index, phase)| {
            phase.plays.iter().enumerate().map(move |(at, play)| ((index, at), play))
        });
        let mut ahead = plays.filter(|(at, _)| Some(*at) >= self.at);
        let Some((at, play)) = ahead.find(|(_, play)| play.name == name) else { return };
        let before = self.at.replace(at);
        if let Some(outage) = self.outage.as_mut().filter(|_| before != Some(at)) {
            outage.coming.clone_from(&play.brings_back);
        }
        if before.is_none_or(|(phase, _)| phase != at.0) {
            let title = harmless(&phases::title(&self.phases, at.0));
            self.say(&self.human.terminal.style().bold(&title));
        }
    }

    fn result(&mut self, result: &HostResult) {
        let play = self.at.map(|(phase, play)| &self.phases[phase].plays[play]);
        let is_message = play.is_some_and(|play| play.messages.contains(&result.task));
        let is_detail = play.is_some_and(|play| play.details.contains(&result.task));
        let (text, seen) = (message(result), self.human.terminal.columns().is_some());
        match result.status {
            Status::Ok if is_message => {
                text.lines().for_each(|line| self.say(&format!("  {line}")));
            }
            Status::Ok | Status::Skipped => {}
            Status::Changed if is_detail => {}
            Status::Changed => {
                let differs = |first: &HostResult| {
                    first.task != result.task || (!seen && message(first) != text)
                };
                if self.changes.first().is_some_and(differs) {
                    self.flush();
                }
                self.changes.push(result.clone());
            }
            Status::Failed | Status::Unreachable | Status::Unknown => {
                self.failed |= !result.ignored;
                if let Some(outage) = &mut self.outage {
                    outage.coming = None;
                }
                self.say(&format!("  {}", harmless(&result.task)));
                self.human.result(result);
            }
        }
    }

    /// The last lines: the outcome, the outage, the loss, and what to do next.
    fn finish(&mut self, exit_code: u8) {
        let style = self.human.terminal.style();
        let Some((holds, findings)) = self.verification.take() else {
            let interrupted = exit_code == Kind::Interrupted.exit_code();
            if let Some((phase, _)) = self.at.filter(|_| self.failed || interrupted) {
                let word = if interrupted { "INTERRUPTED" } else { "FAILED" };
                let phase = harmless(&phases::title(&self.phases, phase));
                self.human
                    .terminal
                    .talk(&format!("\n{}", style.bad(&format!("{word} in {phase}"))));
            }
            return;
        };
        let outage = self.outage.take().and_then(|outage| {
            let (what, after) = outage.back?;
            let after = spoken(after + Duration::from_secs(1));
            Some(if outage.found {
                // Not "this run": a resumed one began earlier.
                format!(
                    "outage: {what} was already down; this command brought it back within {after}"
                )
            } else {
                format!("outage: {what} was down for at most {after}")
            })
        });
        let losses = self.decision.iter().flat_map(losses).map(|loss| format!("data loss: {loss}"));
        self.human.verified(
            holds,
            &findings,
            &outage.into_iter().chain(losses).collect::<Vec<_>>(),
        );
    }
}

impl Reporter for Progress {
    fn event(&mut self, event: &Event) {
        match event {
            Event::RunStarted { run, .. } => {
                if self.human.terminal.columns().is_some() {
                    self.human.terminal.talk("");
                }
                self.say(&format!("RUN {run}"));
            }
            Event::PlayStarted { play, .. } => self.start_play(play),
            Event::TaskStarted { task, hosts, destructive, deadline_ms, .. } => {
                self.flush();
                if let Some(outage) = self.outage.as_mut().filter(|_| *destructive) {
                    outage.since.get_or_insert_with(Instant::now);
                }
                self.human.wait_for(task, hosts, *deadline_ms);
            }
            Event::HostResult(result) => {
                self.human.heard(result);
                self.result(result);
            }
            Event::Verified { holds, findings } => {
                self.verification = Some((*holds, findings.clone()));
            }
            Event::RunFinished { exit_code, .. } => {
                self.flush();
                self.human.terminal.idle();
                self.finish(*exit_code);
            }
            Event::Notice { .. } => {
                self.flush();
                self.human.event(event);
            }
            Event::Observed { .. } | Event::Decided { .. } | Event::Plan { .. } => {}
        }
    }

    fn tick(&mut self) {
        self.human.tick();
    }

    fn busy(&mut self, with: &str) {
        self.end_batch();
        self.human.busy(with);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::example_decision;
    use std::io::sink;

    #[test]
    fn an_outage_that_the_command_finds_includes_its_probes() {
        let probes = Duration::from_secs(10);
        let terminal = Terminal::plain(Box::new(sink()), Box::new(sink()));
        let mut progress = Progress::new(terminal, Instant::now().checked_sub(probes).unwrap());
        let mut decision = example_decision();
        decision.diagnosis.quorum.present = false;
        progress.round(&decision, &Plan { plays: Vec::new() });
        assert!(progress.outage.unwrap().since.unwrap().elapsed() >= probes);
    }
}

//! Prints events as human-readable text: plays, tasks, one line per host, failures with their output, and a recap.

use super::style::harmless;
use super::table::table;
use super::waiting::Waiting;
use super::{Reporter, Terminal};
use indexmap::IndexMap;
use rrecover_playbook::event::{Event, HostResult, Stats, Status};
use std::time::Instant;

/// How many lines of an output are shown with a failure: the reason stands at the end.
const TAIL: usize = 20;

/// What `command` says of any exit code but 0, as in Ansible.
const NOT_ZERO: &str = "non-zero return code";

/// What a playbook reads in place of a result that `no_log` hides, as in Ansible.
const HIDDEN: &str = "the output has been hidden";

/// Shows events to people, on stderr.
#[derive(Debug)]
pub struct Human {
    pub(super) terminal: Terminal,
    /// 0: failures with their output; from 1 on every output.
    verbosity: u8,
    /// The task that goes on.
    waiting: Option<Waiting>,
    /// Whether the run only looks.
    check: bool,
    /// Whether a task changed something all the same, as playbooks may say.
    changed: bool,
    /// Where skipped tasks are left out: the headings that wait for a result to show.
    held: Option<Headings>,
}

/// The headings of a play and a task that have shown nothing yet.
#[derive(Debug, Default)]
struct Headings {
    play: Option<String>,
    task: Option<String>,
}

impl Human {
    /// A reporter that writes to `terminal`.
    pub fn new(terminal: Terminal, verbosity: u8) -> Self {
        Self { terminal, verbosity, waiting: None, check: false, changed: false, held: None }
    }

    /// One that leaves out skipped tasks, and plays that have no others.
    pub fn without_skipped(terminal: Terminal) -> Self {
        Self { held: Some(Headings::default()), ..Self::new(terminal, 0) }
    }

    /// Notes the task that begins.
    pub(super) fn wait_for(&mut self, task: &str, hosts: &[String], deadline_ms: Option<u64>) {
        let task = harmless(task);
        self.waiting = Some(Waiting::begin(&task, hosts, deadline_ms, Instant::now()));
        self.terminal.busy(&task);
    }

    /// Notes that a result came.
    pub(super) fn heard(&mut self, result: &HostResult) {
        self.changed |= result.status == Status::Changed && !result.check;
        if let Some(waiting) = &mut self.waiting {
            waiting.heard(result, Instant::now());
        }
    }

    fn say(&mut self, line: &str) {
        self.terminal.talk(line);
    }

    fn heading(&mut self, text: &str) {
        let text = self.terminal.style().bold(&harmless(text));
        self.say(&text);
    }

    fn headings(&mut self, Headings { play, task }: Headings) {
        if let Some(play) = play {
            self.say("");
            self.heading(&play);
        }
        if let Some(task) = task {
            self.heading(&task);
        }
    }

    /// Shows a result, a failed one with its output.
    pub(super) fn result(&mut self, result: &HostResult) {
        let style = self.terminal.style();
        let status = style.status_of(result.status, result.ignored, result.check);
        let mut line = format!("  {status} {}", result.host);
        if let Some(item) = &result.item {
            let item = item.as_str().map_or_else(|| item.to_string(), str::to_owned);
            line.push_str(&format!(" [{}]", harmless(&item)));
        }
        if let Some(rc) = result.rc.filter(|rc| *rc != 0) {
            line.push_str(&format!(" (rc {rc})"));
        }
        let msg = message(result);
        let (first, rest) = msg.split_once('\n').unwrap_or((&msg, ""));
        if !first.is_empty() {
            line.push_str(&format!(": {first}"));
        }
        self.say(&line);
        self.block("", rest, usize::MAX);
        if let Some(assertion) = result.result.get("assertion") {
            let text = assertion.as_str().map_or_else(|| assertion.to_string(), str::to_owned);
            self.block("assertion", &harmless(&text), usize::MAX);
        }
        let bad = matches!(result.status, Status::Failed | Status::Unknown);
        if bad || self.verbosity > 0 {
            let most = if self.verbosity > 0 { usize::MAX } else { TAIL };
            self.block("stdout", &harmless(&result.stdout), most);
            self.block("stderr", &harmless(&result.stderr), most);
        }
        for line in harmless(&result.diff).lines().filter(|line| !line.trim().is_empty()) {
            let painted = match line.chars().next() {
                Some('-') => style.bad(line),
                Some('+') => style.good(line),
                _ => line.to_owned(),
            };
            self.say(&format!("      {painted}"));
        }
    }

    /// The last lines of a text, indented.
    fn block(&mut self, name: &str, text: &str, most: usize) {
        let lines: Vec<&str> = text.trim_end().lines().collect();
        let left_out = lines.len().saturating_sub(most);
        if !name.is_empty() && !lines.is_empty() {
            let note = match left_out {
                0 => String::new(),
                count => format!(" ({count} earlier lines omitted, `-v` shows them)"),
            };
            self.say(&format!("      {name}{note}:"));
        }
        for line in &lines[left_out..] {
            self.say(&format!("      | {line}"));
        }
    }

    fn recap(&mut self, stats: &IndexMap<String, Stats>) {
        if stats.is_empty() {
            return;
        }
        self.say("");
        self.heading(if self.check { "RECAP (check mode)" } else { "RECAP" });
        let style = self.terminal.style();
        for (line, stats) in table(&counts(stats, self.check)).lines().zip(stats.values()) {
            let line = match stats {
                Stats { failures: 0, unreachable: 0, changed: 0, .. } => style.good(line),
                Stats { failures: 0, unreachable: 0, .. } => style.notable(line),
                _ => style.bad(line),
            };
            self.say(&line);
        }
    }

    /// Prints the last line of a run in check mode.
    fn checked(&mut self) {
        if self.check {
            let text = if self.changed {
                "Check mode: tasks with `check_mode: false` did change something"
            } else {
                "Check mode: nothing was changed"
            };
            let text = self.terminal.style().bold(text);
            self.say(&text);
        }
    }

    /// Shows the outcome of a verification, its findings, these further lines, and last what to do next.
    pub(super) fn verified(&mut self, holds: bool, findings: &[String], more: &[String]) {
        let style = self.terminal.style();
        let (next, findings): (Vec<_>, Vec<_>) =
            findings.iter().partition(|finding| finding.starts_with("next: "));
        let mut findings = findings.into_iter();
        self.say("");
        self.say(&match (holds, next.is_empty()) {
            (true, true) => style.good("VERIFIED: the cluster matches the plan"),
            (true, false) => {
                style.notable("VERIFIED: the cluster matches the plan, but something is left to do")
            }
            (false, _) => {
                let first = findings.next().map_or("the cluster does not match the plan", |it| it);
                style.bad(&format!("NOT VERIFIED: {}", harmless(first)))
            }
        });
        for line in findings.chain(more).chain(next) {
            self.say(&format!("  {}", harmless(line)));
        }
    }
}

/// What a result says, fit to be shown.
pub(super) fn message(result: &HostResult) -> String {
    match &*result.msg {
        // A check that may fail says so by its exit code alone.
        NOT_ZERO if result.status == Status::Ok => String::new(),
        hidden if hidden.starts_with(HIDDEN) => "output hidden: may contain secrets".to_owned(),
        message => harmless(message),
    }
}

impl Reporter for Human {
    fn event(&mut self, event: &Event) {
        match event {
            Event::RunStarted { run, playbooks, check, .. } => {
                self.check = *check;
                let playbooks = playbooks.join(", ");
                // A check is in no journal: `runs` would not know its number.
                self.heading(&if *check {
                    format!("CHECK ({playbooks}): nothing is changed")
                } else {
                    format!("RUN {run} ({playbooks})")
                });
            }
            // The code that asks for confirmation prints these itself.
            Event::Observed { .. } | Event::Decided { .. } | Event::Plan { .. } => {}
            Event::PlayStarted { play, hosts } => {
                let play = Some(format!("PLAY {play} ({})", hosts.join(", ")));
                match &mut self.held {
                    Some(held) => held.play = play,
                    None => self.headings(Headings { play, task: None }),
                }
            }
            Event::TaskStarted { task, destructive, hosts, deadline_ms, .. } => {
                let mark = if *destructive { " [destructive]" } else { "" };
                let heading = Some(format!("TASK {task}{mark}"));
                match &mut self.held {
                    Some(held) => held.task = heading,
                    None => self.headings(Headings { play: None, task: heading }),
                }
                self.wait_for(task, hosts, *deadline_ms);
            }
            Event::HostResult(result) => {
                self.heard(result);
                if self.held.is_none() || result.status != Status::Skipped {
                    let held = self.held.as_mut().map(std::mem::take);
                    self.headings(held.unwrap_or_default());
                    self.result(result);
                }
            }
            Event::Notice { message } => {
                let text = self.terminal.style().notable(&format!("note: {}", harmless(message)));
                self.say(&text);
            }
            Event::Verified { holds, findings } => {
                self.terminal.idle();
                self.verified(*holds, findings, &[]);
            }
            Event::RunFinished { stats, .. } => {
                self.waiting = None;
                self.terminal.idle();
                self.recap(stats);
                self.checked();
            }
        }
    }

    fn tick(&mut self) {
        let Some(waiting) = &mut self.waiting else { return };
        self.terminal.rename(&waiting.status(Instant::now()));
        if let Some(text) = waiting.late(Instant::now()) {
            let text = self.terminal.style().notable(&format!("  {}", harmless(&text)));
            self.say(&text);
        }
    }

    fn busy(&mut self, with: &str) {
        self.waiting = None;
        match self.terminal.columns() {
            Some(_) => self.terminal.busy(with),
            None => {
                self.say(&format!("{} {with}", jiff::ZonedDateTime::now().strftime("%H:%M:%S")));
            }
        }
    }
}

/// The rows of the recap. What rarely happens has a column only where it did.
fn counts(stats: &IndexMap<String, Stats>, check: bool) -> Vec<Vec<String>> {
    let row = |stats: &Stats| {
        [
            ("ok", stats.ok),
            (if check { "would-change" } else { "changed" }, stats.changed),
            ("unreachable", stats.unreachable),
            ("failed", stats.failures),
            ("skipped", stats.skipped),
            ("rescued", stats.rescued),
            ("ignored", stats.ignored),
        ]
    };
    let seen = |name: &str| {
        let rare = ["rescued", "ignored"].contains(&name);
        !rare || stats.values().flat_map(row).any(|(known, count)| known == name && count > 0)
    };
    let rows = stats.iter().map(|(host, stats)| {
        let cells = row(stats).into_iter().filter(|(name, _)| seen(name));
        let cells = cells.map(|(name, count)| format!("{name}={count}"));
        std::iter::once(format!("  {host}")).chain(cells).collect()
    });
    rows.collect()
}

//! `rrecover runs`: shows past runs from their journals.

mod clean;
mod drawing;
mod page;
mod progress;
mod status;
mod timeline;
pub(super) mod times;
mod verify;

use super::Cli;
use super::state::{StateOption, unknown};
use crate::cli::options::OutputForm;
use crate::cli::typed;
use clap::{Args, CommandFactory as _, Subcommand};
use rrecover_base::error::{Failure, Kind};
use rrecover_playbook::event::Status;
use rrecover_playbook::journal::{Invocation, JournalError, Record, Run, State, Step, TaskNames};
use rrecover_recovery::undo::History;
use rrecover_report::table;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

pub(crate) use status::Standing;

/// How many characters of a run's ID a terminal shows at least: those that hold its time in milliseconds.
const SHORT_ID: usize = 10;

/// The arguments of `rrecover runs`.
#[derive(Debug, Args)]
pub(crate) struct RunsArgs {
    #[command(subcommand)]
    what: Option<RunsCommand>,
    #[command(flatten)]
    list: ListArgs,
    #[command(flatten)]
    shared: StateOption,
}

/// The arguments of `rrecover runs list`; it is the default subcommand.
#[derive(Debug, Args)]
struct ListArgs {
    /// Output format of the list.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
}

impl RunsArgs {
    /// Whether the result is JSON, which must not be wrapped.
    pub(super) fn is_json(&self) -> bool {
        let json = |list: &ListArgs| list.output == OutputForm::Json;
        match &self.what {
            None => json(&self.list),
            Some(RunsCommand::List(list)) => json(list) || json(&self.list),
            Some(_) => false,
        }
    }
}

#[derive(Debug, Subcommand)]
enum RunsCommand {
    /// List all runs, newest first.
    List(ListArgs),
    /// Show the steps of a run.
    Show {
        /// The run's ID, or its first characters [default: the latest run].
        run: Option<String>,
        /// Show when each task started and how long it took, with a bar for each host.
        #[arg(long)]
        timeline: bool,
    },
    /// Check the integrity of a run's journal: no record was changed, truncated or moved.
    Verify(Box<verify::VerifyArgs>),
    /// Remove the files that runs left on hosts (data set aside, snapshots, replaced files), after confirmation.
    Clean(Box<clean::CleanArgs>),
    /// Write a post-mortem of a run: outage, data loss, cause, members before and after, and timeline.
    Report {
        /// The run's ID, or its first characters [default: the latest run].
        run: Option<String>,
        /// The HTML file to write.
        #[arg(long, value_name = "FILE")]
        html: PathBuf,
    },
}

/// Gives what goes to stdout.
pub(crate) async fn run(args: &RunsArgs) -> Result<String, Failure> {
    let known = args.shared.runs().await?;
    match &args.what {
        None | Some(RunsCommand::List(_)) => {
            let runs = known.list()?;
            if args.is_json() {
                let lines: Vec<String> = runs.iter().map(|run| event(run).to_string()).collect();
                return Ok(lines.join("\n"));
            }
            if runs.is_empty() {
                return Ok(format!("there are no runs in `{}`", known.root.display()));
            }
            Ok(listed(&runs))
        }
        Some(RunsCommand::Show { run, timeline }) => {
            let run = known.latest(run.as_deref())?;
            let show = if *timeline { timeline::timeline } else { steps };
            let steps = show(&run).map_err(|error| unknown(&error))?;
            let undo = History::of(known.list()?).advice(&run.id).unwrap_or_default();
            Ok(format!("{}\n{steps}\n{undo}", listed(&[run])).trim_end().to_owned())
        }
        Some(RunsCommand::Verify(args)) => verify::run(args, &known).await,
        Some(RunsCommand::Clean(args)) => Box::pin(clean::run(args, &known)).await,
        Some(RunsCommand::Report { run, html }) => {
            let run = known.latest(run.as_deref())?;
            let undo = History::of(known.list()?).advice(&run.id);
            std::fs::write(html, page::page(&run, undo.as_deref())?).map_err(|error| {
                Failure::new(Kind::Usage, format!("cannot write `{}`", html.display())).cause(error)
            })?;
            Ok(format!("wrote the report of run {} to `{}`", run.id, html.display()))
        }
    }
}

/// The runs as a table.
fn listed(runs: &[Run]) -> String {
    if std::io::stdout().is_terminal() {
        return compact(runs);
    }
    let header = ["RUN", "START", "DURATION", "STATE", "PLAYBOOK", "INVENTORY"];
    let mut rows = vec![header.map(str::to_owned).to_vec()];
    rows.extend(runs.iter().map(row));
    table(&rows)
}

/// The same for 80 columns: IDs are shortened, times have no seconds, and the inventory is a heading.
fn compact(runs: &[Run]) -> String {
    let inventory = |run: &Run| run.invocation.as_ref().map_or_default(inventories);
    let shared = |pair: &[Run]| {
        pair[0].id.bytes().zip(pair[1].id.bytes()).take_while(|(a, b)| a == b).count()
    };
    let length = runs.windows(2).map(|pair| shared(pair) + 1).fold(SHORT_ID, usize::max);
    let short = |run: &Run| {
        let mut row = row(run);
        row[0].truncate(length);
        row[1].truncate("2026-12-21 04:09".len());
        Standing::of(run).word().clone_into(&mut row[3]);
        row.truncate(5);
        row
    };
    let section = |runs: &[Run]| {
        let header = ["RUN", "START", "DURATION", "STATE", "PLAYBOOK"].map(str::to_owned).to_vec();
        let rows: Vec<_> = std::iter::once(header).chain(runs.iter().map(short)).collect();
        format!("inventory {}\n{}", inventory(&runs[0]).join(" "), table(&rows))
    };
    runs.chunk_by(|a, b| inventory(a) == inventory(b)).map(section).collect::<Vec<_>>().join("\n")
}

/// One run in a line.
fn row(run: &Run) -> Vec<String> {
    let call = run.invocation.as_ref();
    let playbooks = call.map_or_default(|call| call.playbooks.join(" "));
    let start = run.state.as_ref().ok().and_then(|state| state.started_at.as_deref());
    let last = run.state.as_ref().ok().and_then(|state| state.last_at.as_deref());
    let last = last.filter(|_| Standing::of(run) != Standing::Running);
    let duration = start.and_then(|start| times::between(start, last));
    vec![
        run.id.clone(),
        start.map_or_default(times::whole),
        duration.unwrap_or_default(),
        Standing::of(run).to_string(),
        playbooks,
        call.map_or_default(|call| inventories(call).join(" ")),
    ]
}

/// One run as `--output json` prints it.
fn event(run: &Run) -> Value {
    let (call, state) = (run.invocation.as_ref(), run.state.as_ref().ok());
    let exit_code = state.and_then(|state| state.finished.as_ref()).map(|(_, code)| code);
    json!({
        "event": "run",
        "version": rrecover_playbook::event::VERSION,
        "run": run.id,
        "state": Standing::of(run).word(),
        "exit_code": exit_code,
        "started_at": state.map(|state| &state.started_at),
        "finished_at": exit_code.and(state).map(|state| &state.last_at),
        "playbooks": call.map(|call| &call.playbooks),
        "inventories": call.map(inventories),
        "user": call.map(|call| &call.user),
        "directory": run.directory.to_string_lossy(),
    })
}

/// Which cluster a run was on: the inventories that were named, or else the one that was found.
fn inventories(call: &Invocation) -> Vec<String> {
    let typed = typed::inventories(&Cli::command(), &call.arguments);
    let known =
        if typed.is_empty() { call.inventories.iter().take(1).cloned().collect() } else { typed };
    // A list of hosts has a comma, and is no path.
    let whole = |name: &String| {
        let path = Path::new(&call.directory).join(name).display().to_string();
        if name.contains(',') { name.clone() } else { path }
    };
    known.iter().map(whole).collect()
}

/// Each step in a line, in the order in which they were started. A resumed run has the steps of each of its parts.
fn steps(run: &Run) -> Result<String, JournalError> {
    let names = run.task_names();
    let line =
        |how: &str, step: &Step| format!("  {how:11}  {}: {}", step.host, task(&names, step));
    let earlier = run.invocation.as_ref().and_then(|call| call.resumes.as_ref());
    let earlier = earlier.filter(|earlier| **earlier != run.id);
    let mut lines: Vec<String> = earlier.iter().map(|id| format!("resumes run {id}")).collect();
    // The line of each step that has no result yet.
    let mut open = HashMap::new();
    let mut notices = Vec::new();
    State::read_with(&run.directory, |entry| match &entry.record {
        Record::StepStarted { step } => {
            open.insert(step.clone(), lines.len());
            lines.push(line("unknown", step));
        }
        Record::StepFinished { step, status, .. } => match open.remove(step) {
            Some(at) => lines[at] = line(word(*status), step),
            None => lines.push(line(word(*status), step)),
        },
        Record::Resumed { .. } => {
            open.clear();
            lines.push(format!("interrupted, and resumed at {}", times::whole(&entry.at)));
        }
        Record::Notice { message } => notices.push(format!("  {message}")),
        _ => {}
    })?;
    // A command that runs no playbook records its plan and its result as notices.
    if run.state.as_ref().is_ok_and(|state| state.steps.is_empty()) {
        lines.extend(notices);
    }
    if run.is_running() {
        for (step, at) in open {
            lines[at] = line("running", &step);
        }
    }
    Ok(lines.join("\n"))
}

/// The name of a step's task, with its item and attempt.
fn task(names: &TaskNames, step: &Step) -> String {
    let mut text = names.of(step);
    if let Some(item) = step.item {
        text.push_str(&format!(", item {}", item + 1));
    }
    if step.attempt > 1 {
        text.push_str(&format!(", attempt {}", step.attempt));
    }
    text
}

fn word(status: Status) -> &'static str {
    match status {
        Status::Ok => "ok",
        Status::Changed => "changed",
        Status::Skipped => "skipped",
        Status::Failed => "failed",
        Status::Unreachable => "unreachable",
        Status::Unknown => "unknown",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_playbook::journal::Journal;

    #[test]
    fn on_a_terminal_a_row_fits_80_columns_and_its_id_is_unique() {
        let root = tempfile::tempdir().unwrap();
        for run in ["01MACACMH22T9XFWFPD64BAW6W", "01MACACMH23T9XFWFPD64BAW6W"] {
            let playbooks = vec!["recover-control-plane".to_owned()];
            let inventories = vec!["/srv/kubespray/inventory/production".to_owned()];
            let call =
                Invocation { run: run.to_owned(), playbooks, inventories, ..Invocation::default() };
            Journal::create(root.path(), &call, std::sync::Arc::default()).unwrap();
        }
        let text = compact(&rrecover_playbook::journal::list(root.path()).unwrap());
        assert!(text.lines().all(|line| line.len() <= 80) && text.lines().count() == 4, "{text}");
        assert!(text.contains("\n01MACACMH23  ") && text.contains("/production\n"), "{text}");
    }
}

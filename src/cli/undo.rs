//! `rrecover undo`: restores what a run replaced.
//!
//! Like `resume`, `undo` starts again in the run's directory, with the run's inventory and options. So the undo's
//! journal has a complete command line, which can be resumed and undone.

use super::Cli;
use super::resume::replace_process;
use super::state::StateOption;
use crate::cli::configuration::Configuration;
use crate::cli::opening::Opening;
use crate::cli::options::{OutputForm, TargetOptions};
use crate::cli::screen::Screen;
use crate::cli::typed;
use clap::{Args, CommandFactory as _};
use rrecover_base::error::{Failure, Kind};
use rrecover_playbook::journal::STRUCK_OUT;
use rrecover_recovery::RunOptions;
use rrecover_recovery::journal::RESUMES;
use rrecover_recovery::undo::{History, Undo};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

/// The environment variable that says that the command line has the run's options already.
const UNDOES: &str = "RRECOVER_UNDOES";

/// The arguments of `rrecover undo`.
#[derive(Debug, Args)]
pub(super) struct UndoArgs {
    /// The run's ID, or its first characters [default: the latest run that replaced or removed something].
    run: Option<String>,
    /// Carry out the plan without asking for confirmation.
    #[arg(long)]
    yes: bool,
    /// Show what would change, and change nothing.
    #[arg(short = 'C', long)]
    check: bool,
    /// Resolve paths in this directory [default: where the run was started; with another `-i`, the current one].
    #[arg(long, value_name = "DIRECTORY")]
    directory: Option<String>,
    /// Take over the cluster's lock from a run that is definitely dead.
    #[arg(long)]
    take_over: bool,
    /// Options that are added to those of the run, and win over them.
    #[command(flatten)]
    target: TargetOptions,
    #[command(flatten)]
    shared: StateOption,
    /// Show every step and warning, and the output of every task.
    #[arg(short, long, action = clap::ArgAction::Count)]
    verbose: u8,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
}

/// Undoes a run, and exits as a play would.
pub(super) async fn run(args: UndoArgs) -> Result<ExitCode, Failure> {
    let runs = args.shared.runs().await?;
    let named = args.run.as_deref().map(|id| runs.latest(Some(id))).transpose()?;
    let history = History::of(runs.list()?);
    let undo = history.undo(named.as_ref().map(|run| run.id.as_str()))?;
    if [UNDOES, RESUMES].iter().all(|name| std::env::var_os(name).is_none()) {
        match start_again(&args, &undo)? {}
    }
    let opening = Opening::of(&args.target)?;
    let means = opening.means();
    let session = opening.session(&args.target, Vec::new())?;
    let UndoArgs { check, yes, take_over, verbose, .. } = args;
    let options = RunOptions { check, yes, take_over, verbosity: verbose, diff: false };
    let screen = Arc::new(Screen::new(args.output, verbose));
    let state = args.shared.open().await?;
    undo.run((session, means), options, screen, state).await.map(ExitCode::from)
}

/// Replaces this process by one with the run's options. Returns only on failure.
fn start_again(args: &UndoArgs, undo: &Undo<'_>) -> Result<std::convert::Infallible, Failure> {
    let (id, call) = (undo.id(), undo.invocation());
    let mut arguments = typed::undoing(id, call).ok_or_else(|| {
        Failure::new(Kind::Usage, format!("the command of run {id} cannot be read"))
    })?;
    if let Some(secret) = arguments.iter().find(|word| word.contains(STRUCK_OUT)) {
        let message =
            format!("run {id} was given secrets on its command line, and secrets are not stored");
        return Err(Failure::new(Kind::Usage, message)
            .hint(format!("add the secrets again in place of `{STRUCK_OUT}`: `-e {secret}`")));
    }
    // A command that was printed in a hint names the run's inventory, relative to the run's directory.
    let typed = &args.target.sources.inventory;
    let same = *typed == typed::inventories(&Cli::command(), &call.arguments)
        && Path::new(&call.directory).is_dir();
    let own = if typed.is_empty() || same { &call.directory } else { "." };
    let directory = args.directory.as_deref().unwrap_or(own);
    std::env::set_current_dir(directory).map_err(|error| {
        Failure::new(Kind::Usage, format!("cannot undo run {id} in `{directory}`"))
            .cause(error)
            .hint("name a local directory with the run's inventory: `--directory DIRECTORY`")
    })?;
    // The run may have found its inventory through an environment variable that is different now.
    if let Some(file) =
        call.inventories.first().filter(|_| !arguments.iter().any(|word| word == "-i"))
    {
        let usual = Configuration::of_process()?.inventory().unwrap_or_default();
        if !usual.iter().any(|source| Path::new(file).starts_with(source)) {
            arguments.extend(["-i".to_owned(), file.clone()]);
        }
    }
    let error = replace_process(&arguments, ".", Some((UNDOES, id)));
    Err(Failure::new(Kind::Usage, format!("cannot start the undo of run {id}")).cause(error))
}

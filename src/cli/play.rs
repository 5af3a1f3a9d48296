//! `rrecover play`: probes, decides, plans, acts and verifies.

use super::backup::StoredArgs;
use super::resume::pin_time;
use super::state::StateOption;
use crate::cli::opening::Opening;
use crate::cli::options::{OutputForm, Selection, TargetOptions};
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::Point;
use rrecover_base::error::Failure;
use rrecover_recovery::RunOptions;
use std::process::ExitCode;
use std::sync::Arc;

/// The arguments of `rrecover play`.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of the command line")]
pub(crate) struct PlayArgs {
    /// Which hosts, and how they are reached.
    #[command(flatten)]
    pub target: TargetOptions,
    /// What is run.
    #[command(flatten)]
    pub selection: Selection,
    /// Show what would change, and change nothing.
    #[arg(short = 'C', long)]
    pub check: bool,
    /// Show changes line by line.
    #[arg(short = 'D', long)]
    pub diff: bool,
    /// Carry out the plan without asking for confirmation.
    #[arg(long)]
    pub yes: bool,
    /// Take over the cluster's lock from a run that is definitely dead.
    #[arg(long)]
    pub take_over: bool,
    /// Where the run is shared.
    #[command(flatten)]
    pub shared: StateOption,
    /// The backup that is restored.
    #[command(flatten)]
    pub backup: StoredArgs,
    /// List the hosts of each play and exit.
    #[arg(long, group = "only")]
    pub list_hosts: bool,
    /// List the tasks of each play and exit.
    #[arg(long, group = "only")]
    pub list_tasks: bool,
    /// List the tags of each play and exit.
    #[arg(long, group = "only")]
    pub list_tags: bool,
    /// Check playbooks and inventory for mistakes and exit; no host is contacted.
    #[arg(long, group = "only")]
    pub syntax_check: bool,
    /// Show every step and warning, and the output of every task.
    #[arg(short, long, action = clap::ArgAction::Count)]
    pub verbose: u8,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    pub output: OutputForm,
}

/// Runs playbooks.
pub(crate) async fn run(mut args: PlayArgs) -> Result<ExitCode, Failure> {
    let options = RunOptions {
        check: args.check,
        diff: args.diff,
        yes: args.yes,
        take_over: args.take_over,
        verbosity: args.verbose,
    };
    let screen = Arc::new(Screen::new(args.output, args.verbose));
    if args.list_hosts || args.list_tasks || args.list_tags || args.syntax_check {
        let mut run = Opening::of(&args.target)?.load(
            &args.target,
            &args.selection,
            options,
            Arc::clone(&screen),
        )?;
        run.ask_nothing();
        let plan = run.compile(None)?;
        let text = match () {
            () if args.list_hosts => rrecover_playbook::plan::list_hosts(&plan),
            () if args.list_tasks => rrecover_playbook::plan::list_tasks(&plan),
            () if args.list_tags => rrecover_playbook::plan::list_tags(&plan),
            () => String::new(),
        };
        screen.result(&text);
        return Ok(ExitCode::SUCCESS);
    }
    pin_time("at", args.backup.at.and_then(Point::as_time))?;
    let (opening, target) = (Opening::of(&args.target)?, &mut args.target);
    let fetch = args.backup.fetch_for((&args.selection, !args.check), &opening, target, &screen);
    let fetched = Box::pin(fetch).await?;
    let mut run = opening.load(target, &args.selection, options, Arc::clone(&screen))?;
    run.session.repair_source = fetched.repair_source();
    run.session.use_backups(args.backup.keys.settings(&run.session.sources));
    run.decrypted = fetched.remover();
    run.state = args.shared.open().await?;
    let ended = run.play().await;
    fetched.keep_if_unfinished(
        ended.as_ref().map_or_else(|failure| failure.kind.exit_code(), |code| *code),
        &screen,
    );
    if matches!(ended, Ok(0)) && !args.check && run.session.lacks_signing_key() {
        screen.talk_to_people("to resume backups on this machine: `rrecover backup follow`");
    }
    ended.map(ExitCode::from)
}

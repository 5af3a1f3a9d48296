//! `rrecover plan`: probes, decides and prints what would be done, without changing anything.

use super::backup::StoredArgs;
use crate::cli::opening::Opening;
use crate::cli::options::{OutputForm, Selection, TargetOptions};
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_base::error::Failure;
use rrecover_recovery::RunOptions;
use std::process::ExitCode;
use std::sync::Arc;

/// The arguments of `rrecover plan`.
#[derive(Debug, Args)]
pub(crate) struct PlanArgs {
    #[command(flatten)]
    target: TargetOptions,
    #[command(flatten)]
    pub(super) selection: Selection,
    #[command(flatten)]
    backup: StoredArgs,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
}

/// Exits 0 even when there is something to do, 3 when the decision is a refusal.
pub(crate) async fn run(mut args: PlanArgs) -> Result<ExitCode, Failure> {
    let screen = Arc::new(Screen::new(args.output, 0));
    let (opening, target) = (Opening::of(&args.target)?, &mut args.target);
    let fetch = args.backup.fetch_for((&args.selection, false), &opening, target, &screen);
    let fetched = Box::pin(fetch).await?;
    let mut run = opening.load(target, &args.selection, RunOptions::default(), screen)?;
    run.session.repair_source = fetched.repair_source();
    run.session.use_backups(args.backup.keys.settings(&run.session.sources));
    run.plan().await?;
    Ok(ExitCode::SUCCESS)
}

//! `rrecover runs clean`: lists the files that runs left on hosts and on this machine, and removes them after confirmation.

use super::{inventories, times};
use crate::cli::configuration::Configuration;
use crate::cli::opening::Opening;
use crate::cli::options::{OutputForm, TargetOptions};
use crate::cli::screen::Screen;
use crate::cli::state::Runs;
use clap::Args;
use rrecover_backup::Settings;
use rrecover_base::error::Failure;
use rrecover_base::units::mebibytes;
use rrecover_recovery::Session;
use rrecover_recovery::undo::{Cleaning, History};
use rrecover_report::table;
use rrecover_ssh::Pool;
use std::sync::Arc;

/// The arguments of `rrecover runs clean`.
#[derive(Debug, Args)]
pub(super) struct CleanArgs {
    /// Remove only the files of this run: its ID, or its first characters [default: all runs].
    run: Option<String>,
    /// Remove without asking for confirmation.
    #[arg(long)]
    yes: bool,
    /// Show what would be removed, and remove nothing.
    #[arg(short = 'C', long)]
    check: bool,
    /// The cluster [default: the usual inventory, else that of the latest run].
    #[command(flatten)]
    target: TargetOptions,
}

/// Returns the last line for stdout.
pub(super) async fn run(args: &CleanArgs, runs: &Runs) -> Result<String, Failure> {
    let mut target = args.target.clone();
    if target.sources.inventory.is_empty()
        && Configuration::of_process()?.inventory().is_err()
        && let Ok(latest) = runs.latest(args.run.as_deref())
    {
        target.sources.inventory = latest.invocation.as_ref().map_or_default(inventories);
    }
    let mut session = Opening::of(&target)?.session(&target, Vec::new())?;
    session.for_its_cluster()?;
    session.use_backups(Settings::of(&session.sources).unwrap_or_default());
    let pool = Arc::new(session.pool()?);
    let cleaned = clean(args, &History::of(runs.list()?), &session, &pool).await;
    pool.close().await;
    cleaned
}

async fn clean(
    args: &CleanArgs,
    history: &History,
    session: &Session,
    pool: &Arc<Pool>,
) -> Result<String, Failure> {
    let screen = Screen::new(OutputForm::Human, 0);
    let mut cleaning = Cleaning::survey(session, pool, history, args.run.as_deref()).await?;
    for reason in &cleaning.unseen {
        screen.talk(&format!("not checked: {reason}"));
    }
    if cleaning.items.is_empty() {
        return Ok("there is nothing to remove".to_owned());
    }
    screen.page(&listed(&cleaning));
    let (count, all) = (cleaning.removable().count(), cleaning.items.len());
    let bytes = mebibytes(cleaning.removable().map(|item| item.bytes).sum::<u64>());
    let what = format!("{count} of {all} items ({bytes})");
    if args.check {
        return Ok(format!("would remove {what}"));
    }
    if let Some(obstacle) = cleaning.obstacle.take().filter(|_| count == 0) {
        return Err(obstacle);
    }
    if !args.yes {
        let loss = "Afterwards, `rrecover undo` cannot restore the data and files of those runs.";
        Cleaning::confirm(
            &screen,
            vec![session.about_cluster(&format!("Remove {what}?")), loss.to_owned()],
        )
        .await?;
    }
    cleaning.remove(session, pool).await?;
    Ok(format!("removed {what}"))
}

fn listed(cleaning: &Cleaning) -> String {
    let header = ["RUN", "START", "HOST", "WHAT", "SIZE", "PATH", "ACTION"];
    let mut rows = vec![header.map(str::to_owned).to_vec()];
    for (item, stays) in &cleaning.items {
        rows.push(vec![
            item.run.clone(),
            times::of_run(&item.run),
            item.host.clone(),
            item.kind.name().to_owned(),
            mebibytes(item.bytes),
            item.path.clone(),
            stays.map_or_else(|| "remove".to_owned(), |reason| format!("keep: {reason}")),
        ]);
    }
    table(&rows)
}

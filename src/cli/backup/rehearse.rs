//! `rrecover backup rehearse`: verifies that a backup can restore the cluster, and writes the result for alerting.

use super::place::{NO_CONTROL_PLANE, NO_SANDBOX, PlaceArgs};
use super::source::StoredArgs;
use super::store::backup;
use crate::cli::files;
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::{Point, Rehearsal, Replayed};
use rrecover_base::error::{Failure, Kind};
use std::path::PathBuf;
use std::process::ExitCode;

/// The arguments of `rrecover backup rehearse`.
#[derive(Debug, Args)]
pub(super) struct RehearseArgs {
    /// The backup's ID [default: the newest usable backup signed by a trusted key].
    id: Option<String>,
    /// Write the result to this file as JSON.
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write the result as Prometheus metrics to this `….prom` file, for the node exporter's textfile collector.
    #[arg(long, value_name = "FILE")]
    metrics: Option<PathBuf>,
    #[command(flatten)]
    stored: StoredArgs,
    #[command(flatten)]
    place: PlaceArgs,
}

/// Rehearses and keeps the result. Exits with 6 when the backup cannot restore the cluster.
pub(super) async fn run(args: RehearseArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    let (inventory, id) = (&args.place.target.sources.inventory, args.id.as_deref());
    let mut rehearsal = Rehearsal::new(&args.stored.keys.store.locate(inventory)?.cluster);
    let place = args.place.reach().await;
    let rehearsed = async {
        let unlocked = args.stored.keys.unlock(inventory, screen).await?;
        let plane = || {
            place.as_ref().map_err(|failure| Failure::new(failure.kind, failure.message.clone()))
        };
        let replay =
            unlocked.replay(args.stored.at.unwrap_or(Point::Latest), id, &args.place, screen);
        if args.stored.at.is_some() {
            let replayed = Replayed::fetch(replay).await?;
            let keys = (&unlocked.store, &unlocked.trusted, &unlocked.identities);
            let open = async { plane()?.open_replayed(&replayed, keys, false, screen).await };
            rehearsal.of(&replayed.manifest, open).await?;
            rehearsal.problems.extend(replay.lacks(&replayed.manifest).await?);
        } else {
            let backup = backup(&unlocked.store, &unlocked.trusted, id, screen).await?;
            let open =
                async { plane()?.open_backup(&backup, &unlocked.identities, false, screen).await };
            rehearsal.of(&backup.manifest, open).await?;
            rehearsal.problems.extend(replay.lacks(&backup.manifest).await?);
            replay.trial().await?;
        }
        Ok::<_, Failure>(unlocked.store)
    };
    // Every failure is a result, so that an alert sees it.
    let store =
        Box::pin(rehearsed).await.map_err(|failure| rehearsal.problems.push(failure.message));
    if let Ok(place) = &place {
        place.pool.close().await;
    }
    // That alone says nothing of the backup.
    if let [why] = &rehearsal.problems[..]
        && (why == NO_CONTROL_PLANE || why.starts_with(NO_SANDBOX))
    {
        let message = format!("backups cannot be rehearsed here: {why}");
        let hint = "`rrecover backup verify --identity FILE` tests a restore of etcd alone";
        return Err(Failure::new(Kind::Usage, message).hint(hint));
    }
    if let Some(path) = &args.report {
        files::replace(path, rehearsal.text()?.as_bytes(), files::PUBLIC)?;
    }
    if let Some(path) = &args.metrics {
        files::replace(path, rehearsal.metrics().as_bytes(), files::PUBLIC)?;
    }
    if let Ok(store) = store
        && rehearsal.problems.is_empty()
    {
        if let Err(error) = rehearsal.mark(&store).await {
            screen.talk(&format!("cannot record this rehearsal for `check-upgrade`: {error}"));
        }
        screen.result(&rehearsal.in_words());
        return Ok(ExitCode::SUCCESS);
    }
    Err(failed(&rehearsal, place.err()))
}

/// Blames the backup, unless the only problem is that no control plane was reached.
fn failed(rehearsal: &Rehearsal, unreached: Option<Failure>) -> Failure {
    if let Some(failure) = unreached.filter(|it| rehearsal.problems == [it.message.as_str()]) {
        let message = format!("the backup could not be rehearsed: {}", failure.message);
        return Failure { kind: Kind::Unverified, message, ..failure };
    }
    let backup =
        rehearsal.backup.as_ref().map_or("no backup".to_owned(), |id| format!("backup {id}"));
    let verb = if rehearsal.backup.is_some() { "cannot restore" } else { "can restore" };
    let message = format!("{backup} {verb} the cluster: {}", rehearsal.problems.join("; "));
    Failure::new(Kind::Unverified, message).hint(
        "take a backup with `rrecover backup create`, which saves etcd and the control planes' files",
    )
}

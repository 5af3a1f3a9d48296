//! `rrecover backup rehearse`: the proof that a backup would save the cluster, for a timer and its alerts.

use super::SignedArgs;
use super::place::PlaceArgs;
use crate::backup::{Identities, Rehearsal};
use crate::cli::files;
use crate::cli::screen::Screen;
use crate::error::{Failure, Kind};
use clap::Args;
use std::path::PathBuf;
use std::process::ExitCode;

/// What `rrecover backup rehearse` takes.
#[derive(Debug, Args)]
pub(super) struct RehearseArgs {
    #[command(flatten)]
    signed: SignedArgs,
    /// Decrypt with this private key file of `age`.
    #[arg(long, value_name = "FILE")]
    identity: PathBuf,
    /// Write the result to this file as JSON.
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write the result to this file for Prometheus, as its node exporter reads it: `….prom`.
    #[arg(long, value_name = "FILE")]
    metrics: Option<PathBuf>,
    #[command(flatten)]
    place: PlaceArgs,
}

/// Rehearses and keeps the result. Exits with 6 when the backup would not save the cluster.
pub(super) async fn run(args: RehearseArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    let mut rehearsal = Rehearsal::new(&args.signed.store.cluster);
    let rehearsed = async {
        let store = args.signed.store.open(screen)?;
        let identities = Identities::read(&args.identity)?;
        let backup = args.signed.backup(&store, screen).await?;
        Box::pin(rehearsal.of(&backup, &identities, args.place.reach(), screen)).await?;
        Ok::<_, Failure>(store)
    };
    // Every failure is a result, so that an alert sees it.
    let store = rehearsed.await.map_err(|failure| rehearsal.problems.push(failure.message));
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
            screen.talk(&format!("`check-upgrade` won't know of this rehearsal: {error}"));
        }
        screen.result(&rehearsal.in_words());
        return Ok(ExitCode::SUCCESS);
    }
    let backup =
        rehearsal.backup.as_ref().map_or("no backup".to_owned(), |id| format!("backup {id}"));
    let verb = if rehearsal.backup.is_some() { "would not save" } else { "would save" };
    let message = format!("{backup} {verb} the cluster: {}", rehearsal.problems.join("; "));
    Err(Failure::new(Kind::Unverified, message).hint(
        "take one with `rrecover backup create`, which saves etcd and the control planes' files",
    ))
}

//! `rrecover backup list | show | prune`: lists, shows and deletes the backups in the store.

use super::complete;
use super::store::{InventoryArg, SignerArgs, StoreArgs, named};
use crate::cli::options::OutputForm;
use crate::cli::runs::times::whole;
use crate::cli::screen::Screen;
use clap::{ArgGroup, Args};
use rrecover_backup::{
    Backup, BackupError, Content, Listed, Retention, list as list_backups, merge, newest, prune_by,
    recorded,
};
use rrecover_base::error::Failure;
use rrecover_base::units::mebibytes;
use rrecover_report::table;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::process::ExitCode;

/// The arguments of `rrecover backup list`.
#[derive(Debug, Args)]
pub(super) struct ListArgs {
    #[command(flatten)]
    of: InventoryArg,
    #[command(flatten)]
    store: StoreArgs,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
}

/// The arguments of `rrecover backup show`.
#[derive(Debug, Args)]
pub(super) struct ShowArgs {
    /// The backup's ID [default: the newest usable backup].
    id: Option<String>,
    #[command(flatten)]
    of: InventoryArg,
    #[command(flatten)]
    store: StoreArgs,
}

/// The arguments of `rrecover backup prune`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("kept").required(true).multiple(true)))]
pub(super) struct PruneArgs {
    #[command(flatten)]
    of: InventoryArg,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    signer: SignerArgs,
    /// How many complete backups signed by a trusted key to keep; damaged and unfinished ones don't count.
    #[arg(long, value_name = "N", group = "kept")]
    keep: Option<NonZeroUsize>,
    /// Also keep one backup per day (UTC), for the last N days with backups.
    #[arg(long, value_name = "N", group = "kept")]
    keep_daily: Option<NonZeroUsize>,
    /// Also keep one backup per week, for the last N weeks with backups.
    #[arg(long, value_name = "N", group = "kept")]
    keep_weekly: Option<NonZeroUsize>,
    /// Show what would be deleted, and change nothing.
    #[arg(short = 'C', long)]
    check: bool,
}

/// Prints every backup in a line. Exits with 6 if one is incomplete.
pub(super) async fn list(args: &ListArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    let store = args.store.locate(&args.of.inventory)?.open(screen)?;
    let listed = list_backups(&store).await?;
    match args.output {
        OutputForm::Json => listed.iter().for_each(|one| screen.result(&event(one).to_string())),
        OutputForm::Human if listed.is_empty() => {
            screen.page(&format!("there are no backups of {} yet", store.cluster()));
        }
        OutputForm::Human => {
            let header = ["BACKUP", "TAKEN", "SIZE", "CONTENTS"].map(str::to_owned).to_vec();
            let rows: Vec<_> = std::iter::once(header).chain(listed.iter().map(row)).collect();
            screen.page(&table(&rows));
            for line in recorded(&store).await? {
                screen.result(&line.to_string());
            }
        }
    }
    complete(listed.iter().flat_map(|one| &one.backup).map(|backup| &backup.manifest))
}

/// One backup as `--output json` prints it.
fn event(listed: &Listed<'_>) -> Value {
    let manifest = listed.backup.as_ref().map(|backup| &backup.manifest);
    let state = match manifest {
        Ok(manifest) if manifest.missing.is_empty() => "complete",
        Ok(_) => "incomplete",
        Err(_) => "unusable",
    };
    let (error, manifest) = (manifest.err().map(ToString::to_string), manifest.ok());
    let parts = manifest.iter().flat_map(|manifest| &manifest.parts);
    json!({
        "event": "backup",
        "version": rrecover_playbook::event::VERSION,
        "id": listed.id,
        "state": state,
        "error": error,
        "taken_at": manifest.map(|manifest| &manifest.taken_at),
        "stored_bytes": parts.clone().map(|part| part.stored_bytes).sum::<u64>(),
        "contents": parts.map(|part| part.content).collect::<BTreeSet<_>>(),
        "etcd": manifest.map(|manifest| &manifest.etcd),
        "missing": manifest.map(|manifest| &manifest.missing),
        "rehearsed": listed.backup.as_ref().is_ok_and(Backup::is_rehearsed),
    })
}

fn row(listed: &Listed<'_>) -> Vec<String> {
    let (taken, size, contents) = match &listed.backup {
        Ok(backup) => {
            let manifest = &backup.manifest;
            let stored = manifest.parts.iter().map(|part| part.stored_bytes).sum::<u64>();
            let etcd = match &manifest.etcd {
                Some(etcd) => format!("etcd {} from {}", etcd.version, etcd.host),
                None if manifest.parts.iter().any(rrecover_backup::Part::is_sqlite) => {
                    "SQLite".to_owned()
                }
                None => "no etcd data".to_owned(),
            };
            let has = |content| manifest.parts.iter().any(|part| part.content == content);
            let more = [(Content::Files, ", files"), (Content::Programs, ", programs")];
            let etcd = more
                .into_iter()
                .filter(|(content, _)| has(*content))
                .fold(etcd, |text, (_, word)| text + word);
            let contents = match manifest.missing.len() {
                0 => etcd,
                1 => format!("incomplete, 1 part is missing; {etcd}"),
                count => format!("incomplete, {count} parts are missing; {etcd}"),
            };
            (whole(&manifest.taken_at), mebibytes(stored), contents)
        }
        Err(BackupError::NoManifest { .. }) => (
            "-".to_owned(),
            "-".to_owned(),
            "not usable: still being taken, or interrupted".to_owned(),
        ),
        Err(error) => ("-".to_owned(), "-".to_owned(), format!("not usable: {error}")),
    };
    vec![listed.id.clone(), taken, size, contents]
}

/// The manifest of one backup, and who signed it.
pub(super) async fn show(args: &ShowArgs, screen: &Screen) -> Result<String, Failure> {
    let store = args.store.locate(&args.of.inventory)?.open(screen)?;
    let backup = match named(args.id.as_deref()) {
        Some(id) => Backup::read(&store, id).await?,
        None => newest(&store, None, screen).await?,
    };
    let text = backup.manifest.text()?;
    let (text, signer) = (String::from_utf8_lossy(&text), &backup.signer);
    Ok(format!("{text}\npublic key: {}\nsigned by {signer}", signer.public_key()))
}

/// Removes old backups and names them.
pub(super) async fn prune(args: &PruneArgs, screen: &Screen) -> Result<String, Failure> {
    let located = args.store.locate(&args.of.inventory)?;
    let [last, daily, weekly] = [args.keep, args.keep_daily, args.keep_weekly]
        .map(|count| count.map_or(0, NonZeroUsize::get));
    let store = located.open(screen)?;
    let (trusted, retention) =
        (located.trusted(&args.signer, &store).await?, Retention { last, daily, weekly });
    let (pruned, segments) = prune_by(&store, retention, &trusted, args.check).await?;
    if !args.check
        && let Err(error) = merge(&store).await
    {
        screen.talk(&format!("warning: older segments were not merged: {error}"));
    }
    let deleted = if args.check { "would delete" } else { "deleted" };
    for (id, reason) in &pruned.left {
        screen.talk(&format!("backup {id} is kept, but not counted for retention: {reason}"));
    }
    let changes = (segments > 0).then(|| {
        format!("{deleted} recorded changes that no remaining backup needs (files in the store: {segments})")
    });
    let removed: Vec<String> =
        pruned.removed.iter().map(|id| format!("{deleted} backup {id}")).chain(changes).collect();
    Ok(if removed.is_empty() {
        "no backup is old enough to be deleted".to_owned()
    } else {
        removed.join("\n")
    })
}

//! `rrecover backup restore-objects`: restores a namespace or individual objects into the live cluster.

use super::place::PlaceArgs;
use super::source::StoredArgs;
use crate::backup::{ObjectRestore, Selection};
use crate::cli::screen::Screen;
use crate::error::Failure;
use clap::{ArgGroup, Args};
use std::time::Duration;

/// The arguments of `rrecover backup restore-objects`.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of the command line")]
#[command(group(ArgGroup::new("chosen").required(true).multiple(true)))]
pub(super) struct RestoreArgs {
    /// A snapshot file, a directory created by `backup fetch`, or the ID of a backup in the store [default: the newest
    /// complete backup].
    #[arg(value_name = "SNAPSHOT|BACKUP")]
    from: Option<String>,
    /// Restore only what is in this namespace.
    #[arg(short, long, group = "chosen")]
    namespace: Option<String>,
    /// Restore only objects of this kind, such as `Deployment`.
    #[arg(long, group = "chosen")]
    kind: Option<String>,
    /// Restore only the object with this name.
    #[arg(long, requires = "kind")]
    name: Option<String>,
    /// Restore only objects with these labels, as in `kubectl get --selector`.
    #[arg(long, group = "chosen")]
    selector: Option<String>,
    /// Restore the namespace under another name, next to the original.
    #[arg(long, value_name = "NAME", requires = "namespace")]
    rename_namespace: Option<String>,
    /// Restore objects as they were just before they, or their namespace, were last deleted; needs `backup follow`.
    #[arg(long, conflicts_with = "at")]
    before_deletion: bool,
    /// Search for the deletion only from this time on, which must be before the deletion started.
    #[arg(long, value_name = "TIME", value_parser = super::log::time, requires = "before_deletion")]
    since: Option<i64>,
    /// Wait this long for volume claims to be bound and workloads to be ready; 0 skips the check.
    #[arg(long, value_name = "SECONDS", default_value = "300")]
    wait: u32,
    /// Also overwrite fields that another field manager has changed and now owns.
    #[arg(long)]
    force_conflicts: bool,
    /// Restore without asking for confirmation.
    #[arg(long)]
    yes: bool,
    /// Show what would be restored, and change nothing.
    #[arg(short = 'C', long)]
    check: bool,
    #[command(flatten)]
    stored: StoredArgs,
    #[command(flatten)]
    place: PlaceArgs,
}

/// Restores what is chosen, and says how much that was.
pub(super) async fn run(args: RestoreArgs, screen: &Screen) -> Result<String, Failure> {
    let RestoreArgs {
        from,
        namespace,
        kind,
        name,
        selector,
        rename_namespace,
        force_conflicts,
        yes,
        check,
        mut stored,
        place,
        ..
    } = args;
    let (selection, inventory) =
        (Selection { namespace, kind, name, selector }, &place.target.sources.inventory);
    if args.before_deletion {
        let unlocked = stored.keys.unlock(inventory, screen)?;
        if args.since.is_none() {
            screen.talk(
                "searching all recorded changes for the deletion; `--since TIME` shortens the search",
            );
        }
        stored.at =
            Some(unlocked.log().before_deletion(&selection, args.since.unwrap_or(0)).await?);
    }
    let source = stored.source(from.as_deref(), inventory, screen).await?;
    let place = place.reach().await?;
    let wait = Duration::from_secs(args.wait.into());
    let restore = ObjectRestore { selection, rename_namespace, force_conflicts, yes, check, wait };
    let restored = Box::pin(restore.run(&place, &source, screen)).await;
    place.pool.close().await;
    restored
}

//! `rrecover backup verify`: checks a backup, and restores it as a test.

use super::complete;
use super::place::PlaceArgs;
use super::source::Unlocked;
use super::store::{SignerArgs, StoreArgs, backup, inventories};
use crate::cli::options::TargetOptions;
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::{EtcdHosts as _, Host, KeyFile, Part, Point, Verification, check_parts};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::units::exact_time;
use rrecover_ssh::LocalConnection;
use rrecover_state::paths::EtcdPaths;
use std::process::ExitCode;
use std::sync::Arc;

/// The arguments of `rrecover backup verify`.
#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    /// The backup's ID [default: the newest usable backup signed by a trusted key].
    id: Option<String>,
    /// Test the restore on this host of the inventory [default: this machine if it has etcd, else an etcd host].
    #[arg(long, value_name = "HOST", requires = "identity")]
    on: Option<String>,
    #[command(flatten)]
    store: StoreArgs,
    #[command(flatten)]
    signer: SignerArgs,
    #[command(flatten)]
    target: TargetOptions,
}

/// Verifies a backup as far as the keys that are given allow. Exits with 6 if it is incomplete, or cannot
/// bring the cluster back.
pub(super) async fn run(args: VerifyArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    let located = args.store.locate(&args.target.sources.inventory)?;
    let store = located.open(screen)?;
    let identities = located.key.as_ref().map(KeyFile::identities).transpose()?;
    let trusted = located.trusted(&args.signer, &store).await?;
    let backup = backup(&store, &trusted, args.id.as_deref(), screen).await?;
    let id = &backup.manifest.id;
    let every = if backup.manifest.missing.is_empty() { "every part" } else { "every saved part" };
    let Some(identities) = identities else {
        check_parts(&backup, screen).await?;
        screen.result(&format!(
            "backup {id}: {every} is intact; add `--identity FILE` to decrypt the parts and test the restore"
        ));
        return complete([&backup.manifest]);
    };
    let inventory = if args.target.sources.inventory.is_empty() { " -i INVENTORY" } else { "" };
    let elsewhere = &format!(
        "test the restore on a host of the inventory that has etcd: `--on HOST{inventory}`"
    );
    let hosts = PlaceArgs { on: args.on.clone(), target: args.target.clone() };
    let lends_binaries = !is_local(&hosts);
    let verification = Verification {
        backup: &backup,
        identities: &identities,
        console: screen,
        elsewhere,
        lends_binaries,
    };
    let restored =
        verification.run(async || place(&hosts).await).await.map_err(|mut failure| {
            let gaps = backup.manifest.gaps();
            failure
                .causes
                .extend(gaps.map(|gaps| format!("the backup is also incomplete: {gaps}")));
            failure
        })?;
    let said = restored.map_or_default(|found| trial_result(&backup.manifest.parts, found));
    screen.result(&format!("backup {id}: {every} can be decrypted and is intact{said}"));
    let _ = complete([&backup.manifest])?;
    let manifest = backup.manifest;
    let unlocked = Unlocked { store, trusted, identities };
    let replay = unlocked.replay(Point::Latest, args.id.as_deref(), &hosts, screen);
    let causes = replay.lacks(&manifest).await?;
    if !causes.is_empty() {
        let failure = Failure::new(
            Kind::Unverified,
            format!("backup {} cannot bring the cluster back", manifest.id),
        );
        return Err(
            Failure { causes, ..failure }.hint("take a new backup with `rrecover backup create`")
        );
    }
    if let Some(until) = replay.trial().await? {
        screen.result(&format!("the recorded changes can be replayed up to {}", exact_time(until)));
    }
    Ok(ExitCode::SUCCESS)
}

/// Describes a successful trial restore, as the end of a sentence.
fn trial_result(parts: &[Part], (revision, keys): (i64, u64)) -> String {
    let noun = if keys == 1 { "key" } else { "keys" };
    let what = if parts.iter().any(Part::is_sqlite) {
        "SQLite finds the database intact"
    } else {
        "etcd starts on the snapshot"
    };
    format!("; {what} at revision {revision} with {keys} {noun}")
}

/// Whether the restore is tried on this machine.
fn is_local(args: &PlaceArgs) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let has_etcd = std::env::split_paths(&path).any(|directory| directory.join("etcd").is_file());
    args.on.is_none() && (has_etcd || inventories(&args.target.sources.inventory).is_empty())
}

/// Where the restore may be tried.
async fn place(args: &PlaceArgs) -> Result<Vec<(Host, EtcdPaths)>, Failure> {
    if is_local(args) {
        let connection = Arc::new(LocalConnection::new("localhost"));
        return Ok(vec![(Host { connection, run_as: None }, EtcdPaths::default())]);
    }
    let hint = |failure: Failure| failure.hint("`--on` accepts any host that has etcd's binaries");
    args.reached().await.map_err(hint)
}

//! `rrecover backup`: takes, verifies and reads the off-cluster backups that rebuild a lost control plane.

mod create;
mod diff;
mod fetch;
mod follow;
mod init;
mod kept;
mod log;
mod open;
mod place;
mod recovery;
mod rehearse;
mod remote_snapshot;
mod restore_objects;
mod source;
mod store;
mod units;
mod verify;

pub(super) use source::KeyArgs;
pub(crate) use source::StoredArgs;

use crate::cli::opening::Opening;
use crate::cli::options::{OutputForm, TargetOptions};
use crate::cli::screen::Screen;
use clap::{Args, Subcommand};
use rrecover_backup::Manifest;
use rrecover_base::error::{Failure, Kind};
use rrecover_recovery::Session;
use std::process::ExitCode;

/// The arguments of `rrecover backup`.
#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    #[command(subcommand)]
    what: BackupCommand,
}

#[derive(Debug, Subcommand)]
enum BackupCommand {
    /// Set up backups of a cluster: create the keys, test the store, and write the configuration next to the inventory.
    /// With an existing key file, continue its backups on this machine.
    Init(init::InitArgs),
    /// Take a backup; change nothing on the hosts.
    Create(Box<create::CreateArgs>),
    /// Record every change in etcd until stopped, so that the cluster can be restored to any second.
    Follow(Box<follow::FollowArgs>),
    /// Show when objects were created, changed and deleted, from the recorded changes.
    Log(log::LogArgs),
    /// Check a backup: signature, checksums, and a test restore that etcd starts from.
    Verify(Box<verify::VerifyArgs>),
    /// Download and decrypt a backup, to restore from.
    Fetch(Box<fetch::FetchArgs>),
    /// Read a snapshot or backup with `kubectl`: an isolated, read-only API server opens it on a control plane.
    Open(Box<open::OpenArgs>),
    /// Show what a restore of a snapshot or backup would bring back, and what it would lose.
    Diff(Box<diff::DiffArgs>),
    /// Restore individual objects or a namespace into the live cluster; change nothing else.
    RestoreObjects(Box<restore_objects::RestoreArgs>),
    /// Verify that a backup can restore the cluster: open it, count its objects, and measure how long that takes.
    Rehearse(Box<rehearse::RehearseArgs>),
    /// List all backups, oldest first.
    List(kept::ListArgs),
    /// Show what a backup contains and who signed it.
    Show(kept::ShowArgs),
    /// Delete old backups; the newest complete ones always stay.
    Prune(kept::PruneArgs),
}

/// Runs the subcommand.
pub(crate) async fn run(args: BackupArgs) -> Result<ExitCode, Failure> {
    let screen = Screen::new(OutputForm::Human, 0);
    let text = match args.what {
        BackupCommand::Create(args) => return Box::pin(create::run(*args, &screen)).await,
        BackupCommand::Init(args) => init::run(&args).await?,
        BackupCommand::Follow(args) => Box::pin(follow::run(*args, &screen)).await?,
        BackupCommand::Log(args) => log::run(&args, &screen).await?,
        BackupCommand::Verify(args) => return verify::run(*args, &screen).await,
        BackupCommand::Open(args) => return Box::pin(open::run(*args, &screen)).await,
        BackupCommand::Diff(args) => Box::pin(diff::run(*args, &screen)).await?,
        BackupCommand::RestoreObjects(args) => {
            Box::pin(restore_objects::run(*args, &screen)).await?
        }
        BackupCommand::Rehearse(args) => {
            return Box::pin(rehearse::run(*args, &screen)).await;
        }
        BackupCommand::Fetch(args) => fetch::run(&args, &screen).await?,
        BackupCommand::List(args) => return kept::list(&args, &screen).await,
        BackupCommand::Show(args) => kept::show(&args, &screen).await?,
        BackupCommand::Prune(args) => kept::prune(&args, &screen).await?,
    };
    screen.result(&text);
    Ok(ExitCode::SUCCESS)
}

/// Fails if one of the backups lacks a part that was asked for.
fn complete<'a>(manifests: impl IntoIterator<Item = &'a Manifest>) -> Result<ExitCode, Failure> {
    let incomplete: Vec<&Manifest> =
        manifests.into_iter().filter(|manifest| !manifest.missing.is_empty()).collect();
    let Some(newest) = incomplete.last() else { return Ok(ExitCode::SUCCESS) };
    let message = match incomplete.len() {
        1 => format!("backup {} is incomplete", newest.id),
        count => format!("{count} backups are incomplete, most recently {}", newest.id),
    };
    let mut failure = Failure::new(Kind::Unverified, message);
    failure.causes = newest.missing.iter().map(|one| one.reason.clone()).collect();
    Err(failure.hint(
        "fix the cause, then take a new backup with `rrecover backup create`; the saved parts can still be fetched",
    ))
}

/// Loads the inventory of the cluster that the command works on.
fn session(target: &TargetOptions) -> Result<Session, Failure> {
    let mut session = Opening::of(target)?.session(target, Vec::new())?;
    session.for_its_cluster()?;
    session.warn_of_unread_variables();
    crate::cli::typed::leave_out(session.unread_variables());
    Ok(session)
}

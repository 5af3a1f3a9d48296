//! `rrecover backup fetch`: downloads and decrypts a backup into files to restore from.

use super::source::StoredArgs;
use crate::cli::options::TargetOptions;
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::Remover;
use rrecover_base::error::Failure;
use std::path::PathBuf;

/// The arguments of `rrecover backup fetch`.
#[derive(Debug, Args)]
pub(super) struct FetchArgs {
    /// The backup's ID [default: the newest usable backup signed by a trusted key].
    id: Option<String>,
    /// A new directory for the files. It will contain every Secret of the cluster: delete it afterwards.
    #[arg(long, value_name = "DIRECTORY")]
    into: PathBuf,
    #[command(flatten)]
    target: TargetOptions,
    #[command(flatten)]
    stored: StoredArgs,
}

/// Decrypts each part into its own file, and returns a list of the files.
pub(super) async fn run(args: &FetchArgs, screen: &Screen) -> Result<String, Failure> {
    let unlocked = args.stored.keys.unlock(&args.target.sources.inventory, screen).await?;
    // An existing directory is refused, and must stay.
    let remover =
        args.into.symlink_metadata().is_err().then(|| Remover::of(&args.into)).transpose()?;
    let said = unlocked
        .fetch(args.id.as_deref(), args.stored.at, &args.into, &(&args.target).into(), screen)
        .await?;
    remover.iter().for_each(Remover::keep);
    Ok(said)
}

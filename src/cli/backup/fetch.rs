//! `rrecover backup fetch`: the parts of a backup as files, to restore from.

use super::SignedArgs;
use crate::backup::{Identities, download};
use crate::cli::screen::Screen;
use crate::error::Failure;
use clap::Args;
use std::path::PathBuf;

/// What `rrecover backup fetch` takes.
#[derive(Debug, Args)]
pub(super) struct FetchArgs {
    #[command(flatten)]
    signed: SignedArgs,
    /// Decrypt with this private key file of `age`.
    #[arg(long, value_name = "FILE")]
    identity: PathBuf,
    /// A new directory for the files. It will contain every Secret of the cluster: delete it afterwards.
    #[arg(long, value_name = "DIRECTORY")]
    into: PathBuf,
}

/// Opens every part into a file of its own, and names them.
pub(super) async fn run(args: &FetchArgs, screen: &Screen) -> Result<String, Failure> {
    let store = args.signed.store.open(screen)?;
    let identities = Identities::read(&args.identity)?;
    let backup = args.signed.backup(&store, screen).await?;
    download(&backup, &identities, &args.into, screen).await
}

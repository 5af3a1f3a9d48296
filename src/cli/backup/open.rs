//! `rrecover backup open`: runs `kubectl` against a snapshot or backup.

use super::place::PlaceArgs;
use super::source::StoredArgs;
use crate::cli::screen::{Log, Screen};
use bytes::Bytes;
use clap::Args;
use rrecover_backup::Twin;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_ssh::{Input, Sink};
use std::io::{IsTerminal as _, Write as _};
use std::process::ExitCode;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::sync::mpsc::channel;

/// The arguments of `rrecover backup open`.
#[derive(Debug, Args)]
pub(super) struct OpenArgs {
    /// A snapshot file, a directory created by `backup fetch`, or the ID of a backup in the store [default: the newest
    /// complete backup].
    #[arg(value_name = "SNAPSHOT|BACKUP")]
    from: Option<String>,
    /// The command, after `--`: `kubectl get …`.
    #[arg(last = true, value_name = "COMMAND", required_unless_present = "shell")]
    words: Vec<String>,
    /// Run the commands that you type, one per line, until `exit`.
    #[arg(long, conflicts_with = "words")]
    shell: bool,
    #[command(flatten)]
    stored: StoredArgs,
    #[command(flatten)]
    place: PlaceArgs,
}

/// Runs the command against the sandbox API server, and returns the command's exit code.
pub(super) async fn run(args: OpenArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    let source = args.stored.source(args.from.as_deref(), &args.place, screen).await?;
    let place = args.place.reach().await?;
    let twin = place.open(&source, screen).await?;
    let ended = if args.shell {
        shell(&twin).await
    } else {
        let words: Vec<String> = args.words.iter().map(|word| quote(word)).collect();
        pass_on(&twin, &words.join(" ")).await
    };
    let closed = twin.close().await;
    place.pool.close().await;
    let code = ended?;
    closed?;
    Ok(ExitCode::from(code))
}

/// Runs a command, and prints what it prints as it comes.
async fn pass_on(twin: &Twin, command: &str) -> Result<u8, Failure> {
    let (sender, mut pieces) = channel::<Bytes>(4);
    let print = async {
        let mut stdout = tokio::io::stdout();
        while let Some(piece) = pieces.recv().await {
            stdout.write_all(&piece).await?;
            stdout.flush().await?;
        }
        Ok::<_, std::io::Error>(())
    };
    let run = twin.run(command, Input::Empty, Sink::Pieces(sender));
    // A closed stdout pipe is not an error.
    let (output, _) = tokio::join!(run, print);
    let output = output?;
    said(&output.stderr);
    Ok(u8::try_from(output.rc).unwrap_or(Kind::HostFailed.exit_code()))
}

/// Runs what is typed, line by line; gives the last exit code.
async fn shell(twin: &Twin) -> Result<u8, Failure> {
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    let prompt = if std::io::stdin().is_terminal() { "snapshot> " } else { "" };
    let mut code = 0;
    loop {
        said(prompt.as_bytes());
        // A read error counts as the end of input.
        match lines.next_line().await.ok().flatten().as_deref().map(str::trim) {
            None | Some("exit") => return Ok(code),
            Some("") => {}
            Some(line) => code = pass_on(twin, line).await?,
        }
    }
}

/// Writes to stderr, ignoring errors: there is nowhere to report them.
fn said(text: &[u8]) {
    let _ = Log.write_all(text);
}

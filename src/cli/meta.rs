//! `rrecover completions` and `rrecover man`: generates completion scripts and manual pages from the argument parser.

use super::completion;
use super::manual::{self, Page};
use clap::Args;
use rrecover_base::error::Failure;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// The arguments of `rrecover completions`.
#[derive(Debug, Args)]
pub(crate) struct CompletionsArgs {
    /// The shell.
    shell: clap_complete::Shell,
}

/// The completion script.
pub(crate) fn completions(args: &CompletionsArgs, command: &mut clap::Command) -> String {
    if let Some(script) = completion::script(args.shell) {
        return script.to_owned();
    }
    let mut script = Vec::new();
    clap_complete::generate(args.shell, command, "rrecover", &mut script);
    String::from_utf8_lossy(&script).into_owned()
}

/// The arguments of `rrecover man`.
#[derive(Debug, Default, Args)]
pub(crate) struct ManArgs {
    /// A command or a built-in playbook, such as `backup create` or `remove-node` [default: rrecover itself].
    command: Vec<String>,
    /// Write all pages into this directory instead, such as `/usr/local/share/man/man1`.
    #[arg(long, value_name = "DIRECTORY", conflicts_with = "command")]
    install: Option<PathBuf>,
}

/// A manual page in roff.
pub(crate) fn page(args: &ManArgs, command: clap::Command) -> Result<String, Failure> {
    Page::find(command, &args.command)?.roff()
}

/// The same page as plain text, for a terminal without `man`.
pub(crate) fn help(args: &ManArgs, command: clap::Command) -> Result<String, Failure> {
    Ok(Page::find(command, &args.command)?.text())
}

/// With `--install`, writes all pages and returns a summary; otherwise `None`.
pub(super) fn install(args: &ManArgs, command: clap::Command) -> Result<Option<String>, Failure> {
    args.install.as_deref().map(|directory| manual::install(command, directory)).transpose()
}

/// Hands a page to `man`, which waits for its reader; `false` when there is no `man` that takes it.
pub(crate) fn read_with_man(page: &str) -> bool {
    let mut man = Command::new("man");
    let started = man.args(["-l", "-"]).stdin(Stdio::piped()).stderr(Stdio::null()).spawn();
    let Ok(mut man) = started else { return false };
    if let Some(mut input) = man.stdin.take() {
        // The reader may quit before the end.
        let _ = input.write_all(page.as_bytes());
    }
    man.wait().is_ok_and(|status| status.code().is_none_or(|code| code == 0))
}

//! Runs scripts on a terminal for the methods that require one: `doas` with a password, `sudo` with `requiretty`, and
//! old versions of `su`.
//!
//! A terminal has a single stream and translates bytes. So the script sets raw mode, reads exactly the length of its
//! input, and prints its standard error last, after a marker. Its output goes through a pipe, because `tar`, `gzip` and
//! `zstd` refuse to write to a terminal, and other tools add colors or a pager.

use super::quote;
use crate::{Input, TransportError};

/// A terminal for one command.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Terminal {
    /// Bytes of standard input, as a raw terminal has no end of file; `None` for a shell that reads until the hangup.
    input: Option<u64>,
}

impl Terminal {
    /// A terminal for a command that reads `input`.
    pub(crate) async fn for_input(input: &Input) -> Result<Self, TransportError> {
        let input = match input {
            Input::Empty => 0,
            Input::Bytes(bytes) => bytes.len() as u64,
            Input::File(path) => {
                let metadata = tokio::fs::metadata(path).await;
                let local = |error: std::io::Error| TransportError::Local {
                    what: format!("`{}`", path.display()),
                    reason: error.to_string(),
                };
                metadata.map_err(local)?.len()
            }
        };
        Ok(Self { input: Some(input) })
    }

    /// A terminal for a shell that reads its commands from it, and prints nothing.
    pub(crate) fn for_shell() -> Self {
        Self { input: None }
    }

    /// The script between its marks.
    pub(super) fn wrap(self, script: &str, mark: &str, end: &str) -> String {
        let quoted = quote(script);
        let run = match self.input {
            None => return format!("stty raw -echo; printf %s {mark}; {script}"),
            Some(0) => format!("sh -c {quoted} </dev/null"),
            Some(count) => format!("head -c {count} | sh -c {quoted}"),
        };
        format!(
            "stty raw -echo; printf %s {mark}; exec 3>&1\n\
             err=$({{ {{ {run}; printf x%d $? >&2; }} 3>&- | cat >&3; }} 2>&1)\n\
             printf %s%s {end} \"${{err%x*}}\"; exit \"${{err##*x}}\""
        )
    }
}

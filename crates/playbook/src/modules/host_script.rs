//! Runs a shell script file on a host: prepends its input variables, and turns its refusal exit code into an error.

use super::{Args, Context, ModuleError};
use rrecover_base::quote;
use rrecover_ssh::{Input, Output, Sink};
use std::time::Duration;

/// The exit code by which a script says that a safety rule forbids what it was asked for.
const REFUSED: i32 = 3;

/// Where runs keep what they need on a host.
const REMOTE_DIRECTORY: &str = "/var/lib/rrecover";

/// A script and the variables that it reads.
#[derive(Debug, Clone, Default)]
pub struct HostScript {
    text: String,
}

impl HostScript {
    /// Sets a variable of the script.
    #[must_use]
    pub fn set(mut self, name: &str, value: &str) -> Self {
        self.text.push_str(&format!("{name}={}\n", quote(value)));
        self
    }

    /// Adds a part of the script.
    #[must_use]
    pub fn then(mut self, part: &str) -> Self {
        self.text.push_str(part);
        if !part.ends_with('\n') {
            self.text.push('\n');
        }
        self
    }

    /// The whole text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Runs it and gives its output, whatever its exit code.
    pub async fn output(&self, context: &Context) -> Result<Output, ModuleError> {
        context.sh(self.text.clone()).await
    }

    /// The same with something to read on standard input, and a deadline of its own.
    pub async fn output_with(
        &self,
        context: &Context,
        stdin: Input,
        deadline: Duration,
    ) -> Result<Output, ModuleError> {
        let command = context.command(self.text.clone()).whole_stdin(stdin).deadline(deadline);
        Ok(context.connection.run(command).await?)
    }

    /// The same with its standard output going elsewhere.
    pub async fn output_to(&self, context: &Context, stdout: Sink) -> Result<Output, ModuleError> {
        let command = context.command(self.text.clone()).stdout(stdout);
        Ok(context.connection.run(command).await?)
    }

    /// Runs it; it has to succeed. `what` says what was to be done, `command` the essence of it.
    pub async fn run(
        &self,
        context: &Context,
        what: &str,
        command: &str,
    ) -> Result<Output, ModuleError> {
        self.run_with(context, what, command, Input::Empty).await
    }

    /// The same with something to read on standard input.
    pub async fn run_with(
        &self,
        context: &Context,
        what: &str,
        command: &str,
        stdin: Input,
    ) -> Result<Output, ModuleError> {
        let output =
            context.connection.run(context.command(self.text.clone()).whole_stdin(stdin)).await?;
        if output.success() {
            return Ok(output);
        }
        let stderr = output.stderr_text();
        if output.rc == REFUSED {
            return Err(refused(context, &stderr));
        }
        Err(ModuleError::Command {
            what: what.to_owned(),
            command: command.to_owned(),
            rc: output.rc,
            stderr,
        })
    }
}

/// A script's refusal: its last line but one is the reason, its last line the way out.
fn refused(context: &Context, stderr: &str) -> ModuleError {
    let mut lines = stderr.lines().rev().filter(|line| !line.trim().is_empty());
    let hint = lines.next().unwrap_or("inspect the host").to_owned();
    let reason = lines.next().unwrap_or("the host refused").to_owned();
    ModuleError::Refused { reason: format!("`{}`: {reason}", context.connection.host()), hint }
}

/// The directory of this run on the host, which only root may enter.
pub fn run_directory(context: &Context, args: &Args) -> Result<String, ModuleError> {
    Ok(format!("{}/{}", remote_directory(args)?, context.run_id))
}

/// The directory of all runs on a host.
pub fn remote_directory(args: &Args) -> Result<String, ModuleError> {
    let directory = text_or(args, "remote_dir", REMOTE_DIRECTORY)?;
    absolute("remote_dir", &directory)
}

/// The argument as text that is not empty, or the default.
pub fn text_or(args: &Args, name: &'static str, default: &str) -> Result<String, ModuleError> {
    Ok(given(args, name)?.unwrap_or_else(|| default.to_owned()))
}

/// A path: the argument, else what the host's variables say (already proved to be usable when the
/// host was looked at), else the default.
pub fn path_or(
    context: &Context,
    args: &Args,
    name: &'static str,
    variable: &str,
    default: &str,
) -> Result<String, ModuleError> {
    if let Some(path) = given(args, name)? {
        return absolute(name, &path);
    }
    let value = context.templates.expression(&format!("{variable} | default('')"));
    let path = value.ok().as_ref().and_then(|value| value.as_str()).unwrap_or_default().to_owned();
    absolute(name, if path.is_empty() { default } else { &path })
}

/// The argument as text; one that rendered empty is as good as none.
pub fn given(args: &Args, name: &'static str) -> Result<Option<String>, ModuleError> {
    Ok(args.text(name)?.filter(|text| !text.trim().is_empty()))
}

/// A path of one file or directory, without a trailing slash.
pub fn absolute(name: &str, path: &str) -> Result<String, ModuleError> {
    let path = path.trim_end_matches('/');
    let usable = path.starts_with('/')
        && !path.split('/').any(|part| part == "..")
        && !path.contains(|c: char| "*?[".contains(c) || c.is_control());
    if usable {
        return Ok(path.to_owned());
    }
    Err(ModuleError::Argument {
        name: name.to_owned(),
        reason: format!("must be an absolute path without wildcards, not `{path}`"),
    })
}

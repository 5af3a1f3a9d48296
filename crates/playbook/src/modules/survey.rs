//! Fetches files and command output from a host in one round trip, without interpreting them.

use super::host_script::HostScript;
use super::seen::Seen;
use super::{Context, ModuleError};
use rrecover_base::quote;

/// Shell functions that print the records of a [`Seen`].
pub(super) const RECORDS: &str = include_str!("survey.sh");

/// Makes a script find administrative tools, which may not be in a user's `PATH`.
pub(super) const SYSTEM_PATH: &str = "export PATH=\"$PATH:/sbin:/usr/sbin:/usr/local/sbin\"";

/// Makes tools print untranslated text.
pub(super) const C_LOCALE: &str = "export LC_ALL=C; unset LANGUAGE";

/// A condition for [`Survey::when`]: the command of the previous [`Survey::run`] succeeded.
pub(super) const SUCCEEDED: &str = "[ \"$code\" = 0 ]";

/// A condition for [`Survey::when`]: that command failed, or is not installed.
pub(super) const FAILED: &str = "[ \"$code\" != 0 ]";

/// A list of paths or names. In a path, `*` is a wildcard.
pub(super) trait Items: IntoIterator<Item: AsRef<str>> {}

impl<T: IntoIterator<Item: AsRef<str>>> Items for T {}

/// A batch of requests. Paths and binaries that do not exist produce no record.
#[must_use]
pub(super) struct Survey(HostScript);

impl Survey {
    pub(super) fn new() -> Self {
        Self::after("")
    }

    /// Starts with a part that runs before `PATH` and the locale are changed.
    pub(super) fn after(part: &str) -> Self {
        Self(HostScript::default().then(RECORDS).then(part).then(SYSTEM_PATH).then(C_LOCALE))
    }

    /// Sets a variable of the script.
    pub(super) fn set(self, name: &str, value: &str) -> Self {
        Self(self.0.set(name, value))
    }

    /// Adds shell code, which may call the functions of [`RECORDS`].
    pub(super) fn then(self, part: &str) -> Self {
        Self(self.0.then(part))
    }

    /// Adds requests that are skipped unless a shell condition holds.
    pub(super) fn when(self, condition: &str, add: impl FnOnce(Self) -> Self) -> Self {
        add(self.then(&format!("if {condition}; then"))).then("fi")
    }

    /// Requests which binaries are installed, for [`Seen::has_program`].
    pub(super) fn programs(self, names: impl Items) -> Self {
        self.each("programs", names)
    }

    /// Requests which paths exist, for [`Seen::exists`].
    pub(super) fn exists(self, paths: impl Items) -> Self {
        self.each("exists", paths)
    }

    /// Requests canonical paths, for [`Seen::target`].
    pub(super) fn targets(self, paths: impl Items) -> Self {
        self.each("targets", paths)
    }

    /// Requests the content of each readable file, in a record named by its path.
    pub(super) fn files(self, paths: impl Items) -> Self {
        self.each("files", paths)
    }

    /// Like [`Self::files`] for the first line only, which needs no process.
    pub(super) fn first_lines(self, paths: impl Items) -> Self {
        self.each("first_lines", paths)
    }

    /// Requests a file that must not be mistaken for empty: the survey fails if it is unreadable.
    pub(super) fn file_or_fail(self, path: &str) -> Self {
        self.then(&format!("file_or_exit {}", quote(path)))
    }

    /// Requests a command's output and exit code, in records named by the command.
    pub(super) fn run(self, command: &str) -> Self {
        self.run_named(command, command)
    }

    /// Like [`Self::run`], with another name. Standard error is dropped unless `command` redirects it.
    pub(super) fn run_named(self, name: &str, command: &str) -> Self {
        self.then(&format!("run {} 2>/dev/null {command}", quote(name)))
    }

    /// Requests a command's output. The survey fails if the command does.
    pub(super) fn run_or_fail(self, name: &str, command: &str) -> Self {
        self.then(&format!("record {}; {command} || exit", quote(name)))
    }

    /// Completes the script.
    pub(super) fn script(self) -> HostScript {
        self.0.then("exit 0")
    }

    /// Sends the requests. `what` and `command` describe them in an error.
    pub(super) async fn send(
        self,
        context: &Context,
        what: &str,
        command: &str,
    ) -> Result<Seen, ModuleError> {
        Ok(Seen::parse(&self.script().run(context, what, command).await?.stdout_text()))
    }

    fn each(self, function: &str, items: impl Items) -> Self {
        let word = |item: &str| item.split('*').map(quote).collect::<Vec<_>>().join("*");
        let words: Vec<String> = items.into_iter().map(|item| word(item.as_ref())).collect();
        self.then(&format!("{function} {}", words.join(" ")))
    }
}

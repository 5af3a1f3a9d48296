//! Defines a command that the collector runs.

use rrecover_base::quote;

/// A command that changes nothing. Unless stated otherwise, it has the collector's timeout, and no input.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Run {
    words: Vec<String>,
    filter: Filter,
    limit: Limit,
    /// A function of `collector.sh` that starts the command, with the assignments of its variables.
    starter: Option<(&'static str, String)>,
    has_errors: bool,
    pub(super) is_required: bool,
    pub(super) is_parallel: bool,
}

/// What of a command's output leaves the host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
enum Filter {
    #[default]
    None,
    Log(Log),
    Folded(&'static str),
}

/// What ends a command that does not finish.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
enum Limit {
    #[default]
    Collector,
    Seconds(u64),
    Own,
}

/// Which lines of a log leave the host. The expressions are those of `awk`, without intervals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Log {
    pub keep: &'static str,
    pub drop: &'static str,
    /// How many lines are read from the start; 0 for all.
    pub first: usize,
}

impl Log {
    /// Every line, except a kubelet's error that prints a whole container: its environment may have secrets.
    pub const ALL: Self = Self { keep: "^", drop: "&Container[{]", first: 0 };

    /// Those of [`Self::ALL`] that match.
    pub const fn matching(keep: &'static str) -> Self {
        Self { keep, ..Self::ALL }
    }
}

impl Run {
    /// Returns the command whose fixed first words are in `start`, separated by spaces.
    pub fn new(start: &str) -> Self {
        Self::default().with(start.split(' '))
    }

    /// Returns the command that runs the binary at `path`.
    pub fn of(path: &str) -> Self {
        Self::default().with([path])
    }

    /// Returns the command that prints the last lines of the files that are appended. A read that hangs on a disk cannot
    /// be ended by a timeout.
    pub(crate) fn tail(lines: usize) -> Self {
        Self::new(&format!("tail -q -n {lines} --")).untimed()
    }

    /// Appends arguments.
    #[must_use]
    pub fn with(mut self, words: impl IntoIterator<Item: Into<String>>) -> Self {
        self.words.extend(words.into_iter().map(Into::into));
        self
    }

    /// Takes the output as a log, of which at most the last MiB is fetched. The exit status is then unknown.
    #[must_use]
    pub fn log(self, log: Log) -> Self {
        Self { filter: Filter::Log(log), ..self }
    }

    /// Joins each indented line of the output to the one before, and leaves out what is indented below a line that
    /// matches `bulk`. Standard error is part of the output.
    pub(crate) fn folded(self, bulk: &'static str) -> Self {
        Self { filter: Filter::Folded(bulk), ..self }
    }

    /// Adds standard error to the output.
    #[must_use]
    pub fn with_errors(self) -> Self {
        Self { has_errors: true, ..self }
    }

    /// Makes a timeout fail the probe, because the missing output would be read as a fact.
    #[must_use]
    pub fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// Sets the timeout.
    pub(crate) fn within(self, seconds: u64) -> Self {
        Self { limit: Limit::Seconds(seconds), ..self }
    }

    /// Saves the process that enforces a timeout, for a command that has its own or cannot block.
    pub(crate) fn untimed(self) -> Self {
        Self { limit: Limit::Own, ..self }
    }

    /// Runs it alongside the other requests of its batch, because it may wait for a server. Not for a log.
    pub(crate) fn parallel(self) -> Self {
        Self { is_parallel: true, ..self }
    }

    /// Gives it a text as its input. The text must not be a secret.
    pub(crate) fn with_input(self, text: &str) -> Self {
        Self { starter: Some(("with_input", format!("input={}", quote(text)))), ..self }
    }

    /// Gives it the proxy settings of a process. They may have a password, which stays on the host.
    pub(crate) fn with_proxy_of(self, pid: u32) -> Self {
        Self { starter: Some(("with_proxy", format!("of_process={pid}"))), ..self }
    }

    /// Gives it a CA as descriptor 5, a certificate as descriptor 6, and as its input the key that the kubeconfig
    /// `key_in` embeds, unless that is empty. The key stays on the host.
    pub(crate) fn with_identity(self, ca: &str, certificate: &str, key_in: &str) -> Self {
        let [ca, certificate, key_in] = [ca, certificate, key_in].map(quote);
        let variables = format!("ca={ca} certificate={certificate} key_in={key_in}");
        Self { starter: Some(("with_identity", variables)), ..self }
    }

    /// The name of its binary.
    pub(super) fn name(&self) -> &str {
        self.words.first().map_or("", |it| it.rsplit('/').next().unwrap_or(it))
    }

    /// Whether the exit status is the last line of the answer, and not the first.
    pub(super) fn ends_with_status(&self) -> bool {
        matches!(self.filter, Filter::Folded(_))
    }

    /// Returns the shell code that runs it.
    pub(super) fn call(&self) -> String {
        let (function, argument) = match self.filter {
            Filter::None => ("run", String::new()),
            Filter::Folded(bulk) => ("run_folded", format!("argument={}", quote(bulk))),
            Filter::Log(Log { keep, drop, first }) => {
                ("run_log", format!("argument={}", quote(&format!("{keep}\n{drop}\n{first}"))))
            }
        };
        let (starter, variables) = self.starter.as_ref().map_or(("", ""), |it| (it.0, &it.1));
        // This saves a process, unless the shell has yet to print the exit status.
        let exec = if self.ends_with_status() { "" } else { "exec" };
        let limit = match self.limit {
            Limit::Collector => r#"timeout "$command_seconds""#.to_owned(),
            Limit::Seconds(seconds) => format!("timeout {seconds}"),
            Limit::Own => String::new(),
        };
        let words = self.words.iter().map(|it| quote(it)).collect::<Vec<_>>().join(" ");
        let errors = if self.has_errors { 1 } else { 8 };
        format!(
            "errors={errors} {argument} {variables}; {function} {starter} {exec} {limit} {words}"
        )
    }
}

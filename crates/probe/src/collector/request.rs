//! Defines what can be asked of a host, and writes a batch of requests as calls of the functions in `collector.sh`.

use indexmap::{IndexMap, IndexSet};
use rrecover_base::quote;

/// The properties of a unit that any reader needs.
const PROPERTIES: &str = "Id,LoadState,ActiveState,UnitFileState,MainPID,NRestarts,\
                          FragmentPath,DropInPaths,EnvironmentFiles,Environment,ExecStart,\
                          User,SocketGroup,Unit";

/// The lines of a kubeconfig that hold no secret. A line with more than one field does not match.
const PUBLIC_LINES: &str = r#"^ *(- )?"?(clusters|server|(certificate-authority|client-certificate)(-data)?|client-key)"? *: *[^ {,]*,? *(#.*)?\r?$"#;

/// What is asked about a target. Unless stated otherwise, the target is an absolute path, in which `*` is a wildcard.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    /// The output of `stat`, which follows links.
    Status,
    /// Whether the path passes `test` with this option.
    Test(&'static str),
    /// The first line of a file. This starts no process, so it suits `/proc`.
    Line,
    /// The lines of a file, without private keys in PEM.
    Text,
    /// The certificates and public keys in a file, and the public lines of a kubeconfig.
    Public,
    /// At most this many bytes of a file, unchanged.
    Bytes(usize),
    /// The SHA-256 of a file below 128 KiB.
    Digest,
    /// Whether `grep` with these arguments finds a line in the file.
    Search(Vec<String>),
    /// The real path of a directory.
    Directory,
    /// The files in `PATH` that have the target as their name.
    Binary,
    /// The properties of the systemd unit that the target names.
    Unit,
    /// The output of a command, which has no target.
    Run(Run),
}

/// A command that changes nothing. It has a timeout, and no input.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Run {
    words: Vec<String>,
    log: Option<Log>,
    has_errors: bool,
    pub(super) is_required: bool,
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
        Self::of("").with(start.split(' '))
    }

    /// Returns the command that runs the binary at `path`.
    pub fn of(path: &str) -> Self {
        let words = Some(path.to_owned()).into_iter().filter(|it| !it.is_empty()).collect();
        Self { words, log: None, has_errors: false, is_required: false }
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
        Self { log: Some(log), ..self }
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
}

/// One question to a host.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Request {
    pub(super) kind: Kind,
    pub(super) target: String,
}

/// The requests of one round trip. All targets of a kind share a section of the output, and their processes.
pub(super) struct Batch(pub(super) IndexMap<Kind, Vec<String>>);

impl Batch {
    /// Groups the requests by kind.
    pub(super) fn new(requests: IndexSet<Request>) -> Self {
        let mut kinds: IndexMap<Kind, Vec<String>> = IndexMap::new();
        for Request { kind, target } in requests {
            kinds.entry(kind).or_default().push(target);
        }
        Self(kinds)
    }

    /// Returns each kind with the name of its section.
    pub(super) fn sections(&self) -> impl Iterator<Item = (String, &Kind)> {
        self.0.keys().enumerate().map(|(at, kind)| match kind {
            Kind::Test(_) | Kind::Bytes(_) | Kind::Search(_) | Kind::Run(_) => {
                (format!("{}#{at}", kind.name().replace(' ', "_")), kind)
            }
            _ => (kind.name().to_owned(), kind),
        })
    }

    /// Returns the shell code that follows `collector.sh`.
    pub(super) fn script(&self) -> String {
        let lines = self.sections().zip(self.0.values()).map(|((section, kind), targets)| {
            let (argument, call) = kind.call();
            let words: Vec<_> = match kind {
                Kind::Run(run) => run.words.iter().map(|it| quote(it)).collect(),
                Kind::Unit | Kind::Binary => targets.iter().map(|it| quote(it)).collect(),
                _ => targets.iter().map(|it| pattern(it)).collect(),
            };
            let (section, argument) = (quote(&section), quote(&argument));
            format!("section {section}; argument={argument}; {call} {}\n", words.join(" "))
        });
        // A damaged file may name a path with a NUL, which no command line can hold.
        lines.collect::<String>().replace('\0', "") + "section end"
    }
}

/// Quotes all of a path but its wildcards.
fn pattern(path: &str) -> String {
    let part = |it: &str| if it.is_empty() { String::new() } else { quote(it) };
    path.split('*').map(part).collect::<Vec<_>>().join("*")
}

impl Kind {
    /// The name that a message about a timeout shows.
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Status => "status",
            Self::Test(_) => "test",
            Self::Line => "line",
            Self::Text => "text",
            Self::Public => "public",
            Self::Bytes(_) => "bytes",
            Self::Digest => "digest",
            Self::Search(_) => "search",
            Self::Directory => "directory",
            Self::Binary => "binary",
            Self::Unit => "units",
            Self::Run(run) => {
                run.words.first().map_or("", |it| it.rsplit('/').next().unwrap_or(it))
            }
        }
    }

    /// Whether the target is a path.
    pub(super) fn has_path(&self) -> bool {
        !matches!(self, Self::Binary | Self::Unit | Self::Run(_))
    }

    /// Returns the value of `argument`, and the call that the targets are appended to.
    fn call(&self) -> (String, String) {
        let paths = |test: &str, function: &str| format!("with_paths {test} print_{function}");
        match self {
            Self::Status => (String::new(), paths("-e", "statuses")),
            Self::Test(option) => (String::new(), paths(option, "paths")),
            Self::Line => (String::new(), paths("-f", "first_lines")),
            Self::Text => ("^".to_owned(), paths("-f", "lines")),
            Self::Public => (PUBLIC_LINES.to_owned(), paths("-f", "lines")),
            Self::Bytes(limit) => (limit.to_string(), paths("-f", "bytes")),
            Self::Digest => (String::new(), paths("-f", "digests")),
            Self::Search(arguments) => (arguments.join("\n"), paths("-f", "matching")),
            Self::Directory => (String::new(), paths("-d", "directories")),
            Self::Binary => (String::new(), "print_binaries".to_owned()),
            Self::Unit => (PROPERTIES.to_owned(), "print_units".to_owned()),
            Self::Run(Run { log: Some(Log { keep, drop, first }), .. }) => {
                (format!("{keep}\n{drop}\n{first}"), "run_log".to_owned())
            }
            Self::Run(Run { has_errors: true, .. }) => {
                (String::new(), "run_with_errors".to_owned())
            }
            Self::Run(_) => (String::new(), "run".to_owned()),
        }
    }
}

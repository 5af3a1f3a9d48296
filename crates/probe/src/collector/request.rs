//! Defines what can be asked of a host, and writes a batch of requests as calls of the functions in `collector.sh`.

use super::run::Run;
use indexmap::{IndexMap, IndexSet};
use rrecover_base::quote;

/// The properties of a unit that any reader needs.
const PROPERTIES: &str = "Id,LoadState,ActiveState,UnitFileState,MainPID,NRestarts,Job,\
                          FragmentPath,DropInPaths,EnvironmentFiles,Environment,ExecStart,\
                          User,SocketGroup,Unit";

/// The lines of a kubeconfig that hold no secret. A line with more than one field does not match.
const PUBLIC_LINES: &str = r#"^ *(- )?"?(clusters|server|tls-server-name|(certificate-authority|client-certificate)(-data)?|client-key)"? *: *[^ {,]*,? *(#.*)?\r?$"#;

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
    /// The parts of a file that match an extended regular expression. The path has no wildcards.
    Matches(&'static str),
    /// The SHA-256 of each secret that a `sed` script prints of a file.
    SecretDigests(&'static str),
    /// The `passwd` entries of root and of the user who has logged in. There is no target.
    Logins,
    /// The real path of a directory.
    Directory,
    /// The files in `PATH` that have the target as their name.
    Binary,
    /// The properties of the systemd unit that the target names.
    Unit,
    /// The output of a command, which has no target.
    Run(Run),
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

    /// Returns each kind, between the name of its section and its targets.
    pub(super) fn sections(&self) -> impl Iterator<Item = (String, &Kind, &[String])> {
        self.0.iter().enumerate().map(|(at, (kind, targets))| match kind {
            Kind::Test(_)
            | Kind::Bytes(_)
            | Kind::Search(_)
            | Kind::Matches(_)
            | Kind::SecretDigests(_)
            | Kind::Run(_) => (format!("{}#{at}", kind.name().replace(' ', "_")), kind, &**targets),
            _ => (kind.name().to_owned(), kind, &**targets),
        })
    }

    /// Returns the shell code that follows `collector.sh`.
    pub(super) fn script(&self) -> String {
        let (mut in_turn, mut stages) = (String::new(), String::new());
        for (section, kind, targets) in self.sections() {
            let line = format!("section {}; {}\n", quote(&section), kind.call(targets));
            match kind {
                Kind::Run(run) if run.is_parallel => {
                    stages += &format!(" | {{ is_parallel=yes\n{line}echo >&7; }} 7>&1 >&3");
                }
                _ => in_turn += &line,
            }
        }
        // Descriptor 7 is the pipe to the next stage, which fails unless this one has finished.
        let all = if stages.is_empty() {
            in_turn
        } else {
            format!("{{\n{in_turn}echo >&7; }} 7>&1 >&3{stages} || exit\n")
        };
        // A damaged file may name a path with a NUL, which no command line can hold.
        all.replace('\0', "") + "section end"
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
            Self::Matches(_) => "matches",
            Self::SecretDigests(_) => "secrets",
            Self::Logins => "logins",
            Self::Run(run) => run.name(),
        }
    }

    /// Whether the target is a path.
    pub(super) fn has_path(&self) -> bool {
        !matches!(self, Self::Binary | Self::Unit | Self::Logins | Self::Run(_))
    }

    /// Returns the shell code that answers for these targets.
    pub(super) fn call(&self, targets: &[String]) -> String {
        let paths = |test: &str, function: &str| format!("with_paths {test} print_{function}");
        let (argument, call) = match self {
            Self::Status => (String::new(), paths("-e", "statuses")),
            Self::Test(option) => (String::new(), paths(option, "paths")),
            Self::Line => (String::new(), paths("-f", "first_lines")),
            Self::Text => ("^".to_owned(), paths("-f", "lines")),
            Self::Public => (PUBLIC_LINES.to_owned(), paths("-f", "lines")),
            Self::Bytes(limit) => (limit.to_string(), paths("-f", "bytes")),
            Self::Digest => (String::new(), paths("-f", "digests")),
            Self::Search(arguments) => (arguments.join("\n"), paths("-f", "matching")),
            Self::Matches(regex) => ((*regex).to_owned(), paths("-f", "matches")),
            Self::SecretDigests(script) => ((*script).to_owned(), paths("-f", "secret_digests")),
            Self::Directory => (String::new(), paths("-d", "directories")),
            Self::Binary => (String::new(), "print_binaries".to_owned()),
            Self::Unit => (PROPERTIES.to_owned(), "print_units".to_owned()),
            Self::Logins => return "print_logins".to_owned(),
            Self::Run(run) => return run.call(),
        };
        let word = |it: &String| if self.has_path() { pattern(it) } else { quote(it) };
        let words: Vec<String> = targets.iter().map(word).collect();
        format!("argument={}; {call} {}", quote(&argument), words.join(" "))
    }
}

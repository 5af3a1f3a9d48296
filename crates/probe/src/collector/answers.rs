//! Holds what a host has answered, and notes what readers ask for beyond that.

use super::TIMED_OUT;
use super::request::{Batch, Kind, Request};
use super::run::Run;
use super::sections::Sections;
use super::status::Status;
use super::unit::Properties;
use crate::host::LookError;
use glob::{MatchOptions, Pattern};
use indexmap::IndexSet;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The lowest exit status with which a shell says that it could not run a tool.
const NOT_RUN: i32 = 126;

/// What each reader of [`Answers::as_last_time`] has needed, by host and topic.
type Needs = BTreeMap<(String, &'static str), IndexSet<Request>>;

fn last_time() -> MutexGuard<'static, Needs> {
    static NEEDS: Mutex<Needs> = Mutex::new(BTreeMap::new());
    NEEDS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The answer will be in the next batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pending;

/// A value that depends on a host's answers.
pub type Asked<T> = Result<T, Pending>;

/// Collects values, and goes on after one that is pending, so that all their requests share a batch.
pub fn all<T>(values: impl IntoIterator<Item = Asked<T>>) -> Asked<Vec<T>> {
    Vec::from_iter(values).into_iter().collect()
}

/// The result of a command.
#[derive(Clone, Copy)]
pub struct Output<'a> {
    pub has_succeeded: bool,
    /// The exit status.
    pub status: Option<i32>,
    /// The lines that are not empty.
    pub lines: &'a [String],
}

/// The requests of one kind that a host has answered.
#[derive(Default)]
struct Answered {
    targets: HashSet<String>,
    /// Those of `targets` that have wildcards.
    patterns: Vec<Wildcard>,
    /// The lines for each path or name that exists.
    found: BTreeMap<String, Vec<String>>,
}

/// A host's answers. They may hold secrets, so there is no `Debug`.
#[derive(Default)]
pub struct Answers {
    host: String,
    answered: HashMap<Kind, Answered>,
    pending: RefCell<IndexSet<Request>>,
    /// Every request of the running [`Self::as_last_time`].
    noted: RefCell<Option<IndexSet<Request>>>,
    is_guessing: Cell<bool>,
}

/// A path with wildcards, which matches as in a shell.
struct Wildcard(Pattern);

impl Wildcard {
    fn new(target: &str) -> Option<Self> {
        let parts: Vec<String> = target.split('*').map(Pattern::escape).collect();
        (parts.len() > 1).then(|| Pattern::new(&parts.join("*")).ok().map(Self))?
    }

    fn matches(&self, path: &str) -> bool {
        let as_in_shell = MatchOptions {
            require_literal_separator: true,
            require_literal_leading_dot: true,
            ..MatchOptions::new()
        };
        self.0.matches_with(path, as_in_shell)
    }
}

/// The requests. A `pattern` may have wildcards, and its files are sorted by path. A relative path is never found.
impl Answers {
    /// Returns the metadata of the files that match.
    pub fn statuses(&self, pattern: &str) -> Asked<Vec<(&str, Status)>> {
        let found = self.get(Kind::Status, pattern)?.into_iter();
        Ok(found.filter_map(|(path, lines)| Some((path, Status::parse(lines.first()?)?))).collect())
    }

    /// Returns the metadata of a file; `None` if it does not exist.
    pub fn status(&self, path: &str) -> Asked<Option<Status>> {
        Ok(self.one(Kind::Status, path)?.and_then(|lines| Status::parse(lines.first()?)))
    }

    /// Whether `path` exists. A link counts only if its target does.
    pub fn exists(&self, path: &str) -> Asked<bool> {
        Ok(self.status(path)?.is_some())
    }

    /// Whether `path` is a regular file, or a link to one.
    pub fn is_file(&self, path: &str) -> Asked<bool> {
        Ok(self.status(path)?.is_some_and(|it| it.is_file()))
    }

    /// Returns the paths that match, and pass `test` with this option.
    pub fn passing(&self, option: &'static str, pattern: &str) -> Asked<Vec<&str>> {
        Ok(self.get(Kind::Test(option), pattern)?.into_iter().map(|it| it.0).collect())
    }

    /// Returns the paths that a pattern stands for. Without a wildcard, that is the path itself, even if it is missing.
    pub fn expanded<'a>(&'a self, pattern: &'a str) -> Asked<Vec<&'a str>> {
        if pattern.contains('*') { self.passing("-e", pattern) } else { Ok(vec![pattern]) }
    }

    /// Whether a path passes `test` with this option.
    pub fn passes(&self, option: &'static str, path: &str) -> Asked<bool> {
        Ok(self.one(Kind::Test(option), path)?.is_some())
    }

    /// Returns the first line of each file that matches.
    pub fn first_lines(&self, pattern: &str) -> Asked<Vec<(&str, &str)>> {
        let found = self.get(Kind::Line, pattern)?.into_iter();
        Ok(found.filter_map(|(path, lines)| Some((path, lines.first()?.as_str()))).collect())
    }

    /// Returns the first line of a file; `None` if it is missing or empty.
    pub fn first_line(&self, path: &str) -> Asked<Option<&str>> {
        Ok(self.one(Kind::Line, path)?.and_then(|lines| Some(lines.first()?.as_str())))
    }

    /// Returns up to 256 KiB of each file that matches, without private keys in PEM. Each line ends with a newline.
    pub fn texts(&self, pattern: &str) -> Asked<Vec<(&str, String)>> {
        Ok(self.get(Kind::Text, pattern)?.into_iter().map(|it| (it.0, joined(it.1))).collect())
    }

    /// Like [`Self::texts`], for one file.
    pub fn text(&self, path: &str) -> Asked<Option<String>> {
        Ok(self.one(Kind::Text, path)?.map(joined))
    }

    /// Returns the certificates, the public keys and the public lines of a kubeconfig in each file that matches.
    pub fn public_texts(&self, pattern: &str) -> Asked<Vec<(&str, String)>> {
        Ok(self.get(Kind::Public, pattern)?.into_iter().map(|it| (it.0, joined(it.1))).collect())
    }

    /// Like [`Self::public_texts`], for one file.
    pub fn public_text(&self, path: &str) -> Asked<Option<String>> {
        Ok(self.one(Kind::Public, path)?.map(joined))
    }

    /// Returns the first `limit` bytes of each file that matches. Nothing is left out, so this is not for keys.
    pub fn bytes(&self, pattern: &str, limit: usize) -> Asked<Vec<(&str, Vec<u8>)>> {
        let found = self.get(Kind::Bytes(limit), pattern)?.into_iter();
        let decoded = |lines| hex::decode(status_and_lines(lines).1.concat().replace(' ', "")).ok();
        Ok(found.filter_map(|(path, lines)| Some((path, decoded(lines)?))).collect())
    }

    /// Returns the SHA-256 of a file; `None` if it is missing, or has 128 KiB or more.
    pub fn digest(&self, path: &str) -> Asked<Option<&str>> {
        Ok(self.one(Kind::Digest, path)?.and_then(|lines| Some(lines.first()?.as_str())))
    }

    /// Returns the files that match, and in which `grep` with these arguments finds a line. The line stays on the host.
    pub fn search(&self, arguments: &[&str], pattern: &str) -> Asked<Vec<&str>> {
        let kind = Kind::Search(arguments.iter().map(ToString::to_string).collect());
        Ok(self.get(kind, pattern)?.into_iter().map(|it| it.0).collect())
    }

    /// Like [`Self::search`], for one file.
    pub fn contains(&self, arguments: &[&str], path: &str) -> Asked<bool> {
        Ok(self.search(arguments, path)?.contains(&path))
    }

    /// Returns the parts of a file that match an extended regular expression. Only they leave the host. The file must be
    /// text: BusyBox's `grep` stops at a NUL.
    pub fn matches(&self, regex: &'static str, path: &str) -> Asked<&[String]> {
        Ok(self.one(Kind::Matches(regex), path)?.unwrap_or_default())
    }

    /// Returns the SHA-256 of each line that a `sed` script prints of a file. The lines stay on the host.
    pub(crate) fn secret_digests(&self, script: &'static str, path: &str) -> Asked<Vec<&str>> {
        let lines = self.one(Kind::SecretDigests(script), path)?.unwrap_or_default();
        Ok(lines.iter().filter_map(|it| it.split(' ').next()).collect())
    }

    /// Returns the home directories of root and of the user who has logged in.
    pub(crate) fn homes(&self) -> Asked<IndexSet<&str>> {
        let lines = status_and_lines(self.one(Kind::Logins, "")?.unwrap_or_default()).1;
        Ok(lines.iter().filter_map(|it| it.split(':').nth(5)).collect())
    }

    /// Returns the path of a directory without links; `None` if it is no directory.
    pub fn real_directory(&self, path: &str) -> Asked<Option<&str>> {
        Ok(self.one(Kind::Directory, path)?.and_then(|lines| Some(lines.first()?.as_str())))
    }

    /// Returns the files with this name in the directories of `PATH`, and whether each is executable.
    pub fn in_path(&self, name: &str) -> Asked<Vec<(&str, bool)>> {
        let lines = self.one(Kind::Binary, name)?.unwrap_or_default().iter();
        Ok(lines.filter_map(|it| it.split_once(' ')).map(|(is, path)| (path, is == "x")).collect())
    }

    /// Returns the properties of a systemd unit.
    pub fn unit(&self, name: &str) -> Asked<Properties<'_>> {
        Ok(Properties(self.one(Kind::Unit, name)?.unwrap_or_default()))
    }

    /// Runs a command.
    pub fn run(&self, command: Run) -> Asked<Output<'_>> {
        let ends_with_status = command.ends_with_status();
        let answer = status_and_lines(self.one(Kind::Run(command), "")?.unwrap_or_default());
        let (status, lines) = match answer.1.split_last() {
            Some((status, lines)) if ends_with_status => (status.parse().ok(), lines),
            _ => answer,
        };
        Ok(Output { has_succeeded: status == Some(0), status, lines })
    }

    /// Returns all that [`Self::texts`] has fetched so far, and the same for [`Self::public_texts`].
    pub fn fetched_texts(&self) -> [Vec<(&str, String)>; 2] {
        [Kind::Text, Kind::Public].map(|kind| {
            let found = self.answered.get(&kind).into_iter().flat_map(|it| &it.found);
            found.map(|(path, lines)| (path.as_str(), joined(lines))).collect()
        })
    }
}

/// The ways to ask early.
impl Answers {
    /// Adds what `reader` asks for to the next batch, but no command: its inputs may be wrong.
    pub fn guess<T>(&self, reader: impl FnOnce() -> Asked<T>) {
        let was_guessing = self.is_guessing.replace(true);
        drop(reader());
        self.is_guessing.set(was_guessing);
    }

    /// Whether no reader of [`Self::as_last_time`] has finished with this topic on this host.
    pub fn is_first_time(&self, topic: &'static str) -> bool {
        !last_time().contains_key(&(self.host.clone(), topic))
    }

    /// Runs `reader`, and asks at once for all that it has needed the last time on this host. So a host that has not
    /// changed takes one round trip.
    pub fn as_last_time<T, E>(
        &self,
        topic: &'static str,
        reader: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        let key = (self.host.clone(), topic);
        self.noted.replace(Some(IndexSet::new()));
        let (value, noted) = (reader(), self.noted.take().unwrap_or_default());
        if value.is_ok() {
            last_time().insert(key, noted);
        } else {
            for Request { kind, target } in last_time().get(&key).cloned().unwrap_or_default() {
                let _ = self.answered(kind, &target);
            }
        }
        value
    }
}

impl Answers {
    /// Returns the answers of a host that has not been asked yet.
    pub(super) fn of(host: &str) -> Self {
        Self { host: host.to_owned(), ..Self::default() }
    }

    /// Whether the host has not answered anything yet.
    pub(crate) fn is_empty(&self) -> bool {
        self.answered.is_empty()
    }

    /// The host's name in the inventory.
    pub fn name(&self) -> &str {
        &self.host
    }

    /// Returns the answers of a kind if they cover `target`. Otherwise, makes it a pending request.
    fn answered(&self, kind: Kind, target: &str) -> Asked<&Answered> {
        let covers = |it: &&Answered| {
            it.targets.contains(target)
                || (!target.contains('*') && it.patterns.iter().any(|it| it.matches(target)))
        };
        let answered = self.answered.get(&kind).filter(covers);
        let is_held_back = self.is_guessing.get() && matches!(kind, Kind::Run(_));
        let request = Request { kind, target: target.to_owned() };
        if let Some(noted) = &mut *self.noted.borrow_mut() {
            noted.insert(request.clone());
        }
        if answered.is_none() && !is_held_back {
            self.pending.borrow_mut().insert(request);
        }
        answered.ok_or(Pending)
    }

    fn one(&self, kind: Kind, target: &str) -> Asked<Option<&[String]>> {
        if kind.has_path() && !target.starts_with('/') {
            return Ok(None);
        }
        Ok(self.answered(kind, target)?.found.get(target).map(Vec::as_slice))
    }

    fn get(&self, kind: Kind, pattern: &str) -> Asked<Vec<(&str, &[String])>> {
        if !pattern.starts_with('/') {
            return Ok(Vec::new());
        }
        let (start, wildcard) =
            (pattern.split('*').next().unwrap_or(pattern), Wildcard::new(pattern));
        let candidates = self.answered(kind, pattern)?.found.range(start.to_owned()..);
        let found = candidates
            .take_while(|(path, _)| path.starts_with(start))
            .filter(|(path, _)| wildcard.as_ref().map_or(*path == pattern, |it| it.matches(path)));
        Ok(found.map(|(path, lines)| (path.as_str(), lines.as_slice())).collect())
    }

    /// Forgets the requests of a reader that has not finished.
    pub(super) fn forget_pending(&mut self) {
        self.pending.take();
    }

    /// Takes the pending requests.
    pub(super) fn next_batch(&mut self) -> Batch {
        Batch::new(self.pending.take())
    }

    /// Stores the output of a batch, except from the section on at which it was `cut_off`. Returns the kinds that have
    /// timed out, and without which a reader must not go on.
    ///
    /// # Errors
    /// The host lacks a usable tool, so that its files would seem to be missing.
    pub(super) fn accept<'a>(
        &mut self,
        sections: impl IntoIterator<Item = (String, &'a Kind, &'a [String])>,
        output: &Sections<'_>,
        cut_off: Option<&str>,
    ) -> Result<Vec<Kind>, LookError> {
        let mut late = Vec::new();
        for (section, kind, targets) in sections {
            let lines = owned(output.lines(&section));
            let (status, rest) = status_and_lines(&lines);
            let is_required = matches!(kind, Kind::Unit | Kind::Run(Run { is_required: true, .. }));
            let has_timed_out = is_required && status.is_some_and(|it| TIMED_OUT.contains(&it));
            if has_timed_out || cut_off == Some(&section) {
                late.push(kind.clone());
                continue;
            }
            match (kind, status) {
                _ if cut_off.is_some() && output.get(&section).is_none() => continue,
                (Kind::Status | Kind::Search(_) | Kind::Matches(_), Some(rc @ NOT_RUN..)) => {
                    let stderr = "`stat` or `grep` cannot be run".to_owned();
                    return Err(LookError::Script { rc, stderr });
                }
                (Kind::Status, Some(rc)) if rest.iter().any(|it| Status::parse(it).is_none()) => {
                    let stderr = "the output of `stat` has an unknown format".to_owned();
                    return Err(LookError::Script { rc, stderr });
                }
                _ => {}
            }
            let of_file = |(name, lines): (&str, &[&str])| {
                Some((name.strip_prefix(&section)?.strip_prefix(' ')?.to_owned(), owned(lines)))
            };
            let files: Vec<_> = output.all().filter_map(of_file).collect();
            // A file that seems empty could be overwritten with an edit of nothing.
            let mut statuses = files.iter().filter_map(|it| status_and_lines(&it.1).0);
            if let (Kind::Bytes(_), Some(rc)) = (kind, statuses.find(|it| *it >= NOT_RUN)) {
                return Err(LookError::Script { rc, stderr: "`od` cannot be run".to_owned() });
            }
            let answered = self.answered.entry(kind.clone()).or_default();
            // A reader must see the same file in each of its passes.
            for (target, lines) in by_target(kind, targets, lines).chain(files) {
                answered.found.entry(target).or_insert(lines);
            }
            answered.patterns.extend(targets.iter().filter_map(|it| Wildcard::new(it)));
            answered.targets.extend(targets.iter().cloned());
        }
        Ok(late)
    }
}

/// Splits the section that all targets of a kind share.
fn by_target(
    kind: &Kind,
    targets: &[String],
    lines: Vec<String>,
) -> impl Iterator<Item = (String, Vec<String>)> + use<> {
    let with_path = |separator: &str| {
        let pairs = status_and_lines(&lines).1.iter().filter_map(|it| it.split_once(separator));
        pairs.map(|(value, path)| (path.to_owned(), vec![value.to_owned()])).collect()
    };
    let all: Vec<_> = match kind {
        Kind::Status => with_path("\t"),
        Kind::Digest => with_path("  "),
        Kind::Test(_) | Kind::Search(_) => {
            status_and_lines(&lines).1.iter().map(|path| (path.clone(), Vec::new())).collect()
        }
        Kind::Unit => {
            let units: Vec<_> = status_and_lines(&lines).1.split(String::is_empty).collect();
            // Only its position identifies an alias, and systemctl skips a name that it rejects.
            let of = |(at, name): (usize, &String)| {
                let own = name.strip_suffix(".service").unwrap_or(name);
                let named = units.iter().find(|it| Properties(it).name() == Some(own));
                let unit = named.or(units.get(at).filter(|_| units.len() == targets.len()))?;
                Some((name.clone(), unit.to_vec()))
            };
            targets.iter().enumerate().filter_map(of).collect()
        }
        Kind::Matches(_) => {
            let of = |path: &String| {
                let own = lines.iter().filter_map(|it| it.strip_prefix(path)?.strip_prefix(':'));
                (path.clone(), own.map(str::to_owned).collect())
            };
            targets.iter().map(of).collect()
        }
        Kind::Logins | Kind::Run(_) => vec![(String::new(), lines)],
        _ => Vec::new(),
    };
    all.into_iter()
}

fn status_and_lines(lines: &[String]) -> (Option<i32>, &[String]) {
    lines.split_first().map_or_default(|(status, lines)| (status.parse().ok(), lines))
}

fn owned(lines: &[&str]) -> Vec<String> {
    lines.iter().map(ToString::to_string).collect()
}

fn joined(lines: &[String]) -> String {
    lines.iter().flat_map(|line| [line, "\n"]).collect()
}

//! Defines the errors that the operator sees, each with its location, message and hints.
//!
//! Each module has its own typed errors. They reach the operator as one [`Failure`], whose [`Kind`]
//! determines the exit code.

mod near;

use std::fmt;

pub use near::{did_you_mean, near_matches};

/// A position in one of the operator's input files. Lines and columns count from 1.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Location {
    /// The file's path, as the operator gave it.
    pub file: String,
    /// The line number, starting at 1.
    pub line: usize,
    /// The column number in characters, starting at 1.
    pub column: usize,
}

impl Location {
    /// Creates a location in `file`.
    pub fn new(file: impl Into<String>, line: usize, column: usize) -> Self {
        Self { file: file.into(), line, column }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.file, self.line, self.column)
    }
}

/// An error in the operator's input, found before any host is contacted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The location of the problem, if it is in a file.
    pub location: Option<Location>,
    /// The description of the problem, in lower case and without a final period.
    pub message: String,
    /// A suggestion for fixing the problem.
    pub hint: Option<String>,
}

impl Problem {
    /// Creates a problem at a location in a file.
    pub fn at(location: Location, message: impl Into<String>) -> Self {
        Self { location: Some(location), message: message.into(), hint: None }
    }

    /// Creates a problem without a location, for example one on the command line.
    pub fn new(message: impl Into<String>) -> Self {
        Self { location: None, message: message.into(), hint: None }
    }

    /// Sets the suggestion for fixing the problem.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Returns the location and the message without the hint, for callers that add their own hint.
    pub fn place_and_message(&self) -> String {
        match &self.location {
            Some(location) => format!("{location}: {}", self.message),
            None => self.message.clone(),
        }
    }

    /// Returns the location, message and hint on one line, for a list or a table.
    pub fn in_one_line(&self) -> String {
        let hint = self.hint.iter().map(|hint| format!("; {hint}"));
        let text = self.place_and_message() + &hint.collect::<String>();
        text.replace('\n', "; ")
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.place_and_message())?;
        if let Some(hint) = &self.hint {
            write!(f, "\n  hint: {hint}")?;
        }
        Ok(())
    }
}

/// All problems found while loading the input, so that they can be reported together.
#[derive(Debug, Clone, Default, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))]
pub struct Problems(pub Vec<Problem>);

impl Problems {
    /// Returns `Ok(value)` if there are no problems, and the problems otherwise.
    pub fn or<T>(self, value: T) -> Result<T, Self> {
        if self.0.is_empty() { Ok(value) } else { Err(self) }
    }

    /// Appends a problem.
    pub fn push(&mut self, problem: Problem) {
        self.0.push(problem);
    }

    /// Appends a problem unless it is a duplicate.
    pub fn add(&mut self, problem: &Problem) {
        if !self.0.contains(problem) {
            self.0.push(problem.clone());
        }
    }

    /// Returns the value of `part` if it is `Ok`; otherwise appends its problems and returns `None`.
    pub fn take<T>(&mut self, part: Result<T, Self>) -> Option<T> {
        part.map_err(|problems| self.0.extend(problems.0)).ok()
    }
}

impl From<Problem> for Problems {
    fn from(problem: Problem) -> Self {
        Self(vec![problem])
    }
}

/// The category of a failure, which determines the exit code. Scripts rely on these codes, so they must not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Usage or load error; nothing was contacted.
    Usage,
    /// A host failed a step.
    HostFailed,
    /// A safety check refused the operation; nothing was changed.
    Refused,
    /// A host could not be reached.
    Unreachable,
    /// The run was interrupted and can be resumed.
    Interrupted,
    /// The run made changes, but its result failed verification.
    Unverified,
}

impl Kind {
    /// Returns the process exit code for this kind of failure.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Usage => 1,
            Self::HostFailed => 2,
            Self::Refused => 3,
            Self::Unreachable => 4,
            Self::Interrupted => 5,
            Self::Unverified => 6,
        }
    }
}

/// The error report that the user sees when a command fails.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The category of the failure, which determines the exit code.
    pub kind: Kind,
    /// The main message, which says what failed and where.
    pub message: String,
    /// The underlying causes, outermost first.
    pub causes: Vec<String>,
    /// Hints that say what was or was not changed, and which command to run next.
    pub hints: Vec<String>,
    /// True if the operator chose to stop the command, which is then not displayed as an error.
    pub chosen: bool,
}

impl Failure {
    /// Creates a failure without causes or hints.
    pub fn new(kind: Kind, message: impl Into<String>) -> Self {
        let (causes, hints) = (Vec::new(), Vec::new());
        Self { kind, message: message.into(), causes, hints, chosen: false }
    }

    /// Appends a hint, such as the command to run next.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hints.push(hint.into());
        self
    }

    /// Appends an underlying cause.
    #[must_use]
    pub fn cause(mut self, cause: impl fmt::Display) -> Self {
        self.causes.push(cause.to_string());
        self
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.chosen {
            return write!(f, "{}: {}", self.message, self.hints.join("; "));
        }
        write!(f, "error: {}", self.message)?;
        for cause in &self.causes {
            write!(f, "\n  caused by: {cause}")?;
        }
        if !self.hints.is_empty() {
            f.write_str("\n")?;
        }
        for hint in &self.hints {
            write!(f, "\nhint: {hint}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Failure {}

impl From<Problems> for Failure {
    fn from(problems: Problems) -> Self {
        Self::new(Kind::Usage, problems.to_string())
            .hint("nothing was contacted and nothing was changed")
    }
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        Problems::from(problem).into()
    }
}

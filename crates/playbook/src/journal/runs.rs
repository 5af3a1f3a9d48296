//! Lists and locates the local user's runs.

use super::FILE;
use super::error::JournalError;
use super::invocation::Invocation;
use super::record::Step;
use super::state::State;
use serde_json::Value;
use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// A past or present run.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// Its id.
    pub id: String,
    /// Its directory.
    pub directory: PathBuf,
    /// How it was called; `None` when that cannot be read.
    pub invocation: Option<Invocation>,
    /// What its journal says, or why that cannot be believed.
    pub state: Result<State, JournalError>,
    /// The machine that works on it, where shared state says so.
    pub leased_by: Option<String>,
}

impl Run {
    /// Reads a run's directory.
    pub fn read(directory: &Path) -> Self {
        let invocation = std::fs::read(directory.join("invocation.json"))
            .ok()
            .and_then(|text| serde_json::from_slice(&text).ok());
        let name = directory.file_name().unwrap_or_default();
        Self {
            id: name.to_string_lossy().into_owned(),
            directory: directory.to_owned(),
            invocation,
            state: State::read(directory),
            leased_by: None,
        }
    }
}

impl Run {
    /// Whether its process works on it now.
    pub fn is_running(&self) -> bool {
        let state = self.state.as_ref().ok().filter(|state| state.finished.is_none());
        let pid = state.and_then(|state| state.pid);
        pid.is_some_and(|pid| self.leased_by.is_some() || writes(pid, &self.directory.join(FILE)))
    }

    /// The names of its tasks by their ids, as its last plan has them.
    pub fn task_names(&self) -> TaskNames {
        let plan = std::fs::read(self.directory.join("plan.json")).unwrap_or_default();
        let mut names = HashMap::new();
        collect(&serde_json::from_slice(&plan).unwrap_or_default(), &mut names);
        TaskNames(names)
    }
}

/// Whether that process has the journal open. Its number alone says nothing: numbers are given again.
fn writes(pid: u32, journal: &Path) -> bool {
    let Ok(journal) = journal.canonicalize() else { return false };
    let open = std::fs::read_dir(format!("/proc/{pid}/fd"));
    open.into_iter()
        .flatten()
        .flatten()
        .any(|file| std::fs::read_link(file.path()).is_ok_and(|path| path == journal))
}

/// What the tasks of a run are called, and which modules they run.
#[derive(Debug, Default)]
pub struct TaskNames(HashMap<String, (String, String)>);

impl TaskNames {
    /// The name of a step's task; what its id tells where the plan does not have it.
    pub fn of(&self, step: &Step) -> String {
        self.0.get(id(step)).map_or_else(
            || {
                let words = id(step).trim_start_matches(|c: char| c.is_ascii_digit() || c == '-');
                words.replace('-', " ")
            },
            |(name, _)| name.clone(),
        )
    }

    /// The module of a step's task, where the plan has it.
    pub fn module(&self, step: &Step) -> Option<&str> {
        self.0.get(id(step)).map(|(_, module)| module.as_str())
    }
}

/// The task's id in the plan. What runs again has its number behind a plus.
fn id(step: &Step) -> &str {
    step.id.split_once('+').map_or(step.id.as_str(), |(id, _)| id)
}

/// Every object with an id and a module is a task.
fn collect(plan: &Value, names: &mut HashMap<String, (String, String)>) {
    match plan {
        Value::Array(items) => items.iter().for_each(|item| collect(item, names)),
        Value::Object(map) => {
            let text = |key: &str| map.get(key).and_then(Value::as_str);
            if let (Some(id), Some(name), Some(module)) = (text("id"), text("name"), text("module"))
            {
                names.insert(id.to_owned(), (name.to_owned(), module.to_owned()));
            }
            map.values().for_each(|value| collect(value, names));
        }
        _ => {}
    }
}

/// A new run's id.
pub fn new_id() -> String {
    ulid::Ulid::generate().to_string()
}

/// Where runs are kept: `$XDG_STATE_HOME/rrecover/runs`, else `~/.local/state/rrecover/runs`.
pub fn root(variable: impl Fn(&str) -> Option<String>) -> Option<PathBuf> {
    Some(rrecover_base::state_directory(variable)?.join("runs"))
}

/// Every run under `root`, the newest first.
pub fn list(root: &Path) -> Result<Vec<Run>, JournalError> {
    let entries = match std::fs::read_dir(root) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(JournalError::read(root, &error)),
    };
    // ULIDs sort by time. Names are checked, so that nothing else is taken for a run.
    let mut directories: Vec<PathBuf> = entries
        .filter_map(Result::ok)
        .filter(|entry| {
            entry.file_name().to_str().is_some_and(|name| ulid::Ulid::from_string(name).is_ok())
        })
        .map(|entry| entry.path())
        .collect();
    directories.sort();
    Ok(directories.iter().rev().map(|directory| Run::read(directory)).collect())
}

/// The newest run, or the one whose id begins with `wanted` when only one does.
pub fn latest(root: &Path, wanted: Option<&str>) -> Result<Run, JournalError> {
    let mut runs = list(root)?;
    if let Some(wanted) = wanted {
        runs.retain(|run| run.id.starts_with(&wanted.to_ascii_uppercase()));
        if runs.len() > 1 {
            return Err(JournalError::Runs(wanted.to_owned()));
        }
    }
    let none = || wanted.map_or(JournalError::NoRuns, |name| JournalError::NoRun(name.to_owned()));
    runs.into_iter().next().ok_or_else(none)
}

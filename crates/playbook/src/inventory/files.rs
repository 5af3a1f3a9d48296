//! Reads the files that the operator named, and records which ones were read.

use crate::vault::{self, Vault};
use rrecover_base::error::{Location, Problem, Problems};
use rrecover_base::text;
use rrecover_base::yaml::{self, Node};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// More directories inside each other than any inventory has; keeps out circles of links.
const MAX_DEPTH: usize = 10;

/// Reads files and remembers which, and collects every mistake.
#[derive(Debug, Default)]
pub(super) struct Files {
    pub(super) read: Vec<PathBuf>,
    /// Those of them that were encrypted.
    pub(super) sealed: Vec<PathBuf>,
    pub(super) vault: Vault,
    /// Texts in place of what stands on disk.
    pub(super) replaced: BTreeMap<PathBuf, String>,
    pub(super) problems: Problems,
}

impl Files {
    /// The text of a file; `None` after noting why it cannot be had.
    pub(super) fn text(&mut self, path: &Path) -> Option<String> {
        if let Some(text) = self.replaced.get(path) {
            return Some(text.clone());
        }
        let name = path.display().to_string();
        let bytes = match std::fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) => {
                let problem = Problem::new(format!("cannot read `{name}`: {error}"));
                self.problems.push(problem.hint("check the path and its permissions"));
                return None;
            }
        };
        if !self.read.iter().any(|read| read == path) {
            self.read.push(path.to_owned());
        }
        let text = text::decode(&bytes).map_err(|error| error.problem(&name));
        let text = text.and_then(|text| self.opened(path, text));
        text.map_err(|problem| self.problems.push(problem)).ok()
    }

    /// The text of a file in the clear.
    fn opened(&mut self, path: &Path, text: String) -> Result<String, Problem> {
        if !vault::is_sealed(text.as_bytes()) {
            return Ok(text);
        }
        self.sealed.push(path.to_owned());
        let name = path.display().to_string();
        let plain = self.vault.open(&text, &Location::new(name.as_str(), 1, 1))?;
        text::decode(plain.as_bytes()).map_err(|error| error.problem(&name))
    }

    /// Gives what `read` finds and its own mistakes, which are not noted here.
    pub(super) fn apart<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> (T, Problems) {
        let before = std::mem::take(&mut self.problems);
        let found = read(self);
        (found, std::mem::replace(&mut self.problems, before))
    }

    /// The entries of a directory, sorted by name; none after noting why it cannot be listed.
    /// `depth` is how many directories lie above it.
    pub(super) fn directory(&mut self, path: &Path, depth: usize) -> Vec<(String, PathBuf)> {
        if depth > MAX_DEPTH {
            let problem =
                Problem::new(format!("too many nested directories in `{}`", path.display()));
            self.problems
                .push(problem.hint("look for a symbolic link that points to a parent directory"));
            return Vec::new();
        }
        let listing = std::fs::read_dir(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        match listing {
            Ok(entries) => {
                let mut entries: Vec<_> = entries
                    .iter()
                    .map(|entry| (entry.file_name().to_string_lossy().into_owned(), entry.path()))
                    .collect();
                entries.sort();
                entries
            }
            Err(error) => {
                let problem = Problem::new(format!("cannot list `{}`: {error}", path.display()));
                self.problems.push(problem.hint("check its permissions"));
                Vec::new()
            }
        }
    }
}

/// The one document of `text`; `None` when there is nothing in it.
pub(super) fn document(file: &str, text: &str) -> Result<Option<Node>, Problem> {
    let mut documents = yaml::parse(file, text)?.into_iter();
    let first = documents.next();
    match documents.next() {
        Some(second) => Err(Problem::at(second.location, "a second YAML document starts here")
            .hint("Ansible reads one document per file; remove the `---`")),
        None => Ok(first),
    }
}

//! Edits the operator's inventory files, preserving every byte outside the edited entries.
//!
//! The edited text is parsed again. If the result is not exactly the intended inventory, nothing is written.

mod expected;
mod ini_text;
mod lines;
mod steps;
#[cfg(test)]
mod tests;
mod write;
mod yaml_lines;

use super::load::{FileKind, InventoryFile};
use super::{Inventory, Sources, Variable, literal, range};
use indexmap::IndexMap;
use rrecover_base::error::{Location, Problem, Problems};
use std::collections::BTreeMap;
use std::path::PathBuf;

pub use steps::{Step, ToSteps};

/// What becomes of one file.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// The file.
    pub path: PathBuf,
    /// Its text.
    pub before: String,
    /// The text that it gets.
    pub after: String,
}

impl Inventory {
    /// The files that change; none when everything is so already. `sources` is what this inventory
    /// was read from.
    pub fn edit(&self, sources: &Sources, edit: &impl ToSteps) -> Result<Vec<Change>, Problems> {
        let steps = edit.to_steps(self)?;
        let mut editor = Editor { inventory: self, texts: IndexMap::new() };
        for step in &steps {
            editor.step(step)?;
        }
        let changes = editor.changes();
        if changes.is_empty() {
            return self.nowhere_left(&steps).map_or(Ok(changes), |problem| Err(problem.into()));
        }
        let texts: BTreeMap<PathBuf, String> =
            changes.iter().map(|change| (change.path.clone(), change.after.clone())).collect();
        let after = Self::load_with(sources, texts).map_err(unsafe_edit)?;
        expected::check(self, &steps, &after)?;
        Ok(changes)
    }

    /// A host that should have left a group, and stands in no file that can be edited.
    fn nowhere_left(&self, steps: &[Step]) -> Option<Problem> {
        let host = steps.iter().find_map(|step| match step {
            Step::OutOf { group, host, .. } if self.named_in(host, group).contains(group) => {
                Some(host)
            }
            _ => None,
        })?;
        let hint = self.scripts_hint().unwrap_or("change the inventory by hand".to_owned());
        let message = format!("`{host}` is not in any file that this command can edit");
        Some(Problem::new(message).hint(hint))
    }

    /// Where hosts come from that a script lists.
    fn scripts_hint(&self) -> Option<String> {
        let scripts = self.files.iter().filter(|file| file.kind == FileKind::Script);
        let scripts: Vec<String> =
            scripts.map(|file| format!("`{}`", file.path.display())).collect();
        let names = scripts.join(", ");
        (!scripts.is_empty()).then(|| {
            format!("hosts come from the script {names}; edit the script's data source instead")
        })
    }
}

/// The texts as they change step by step.
struct Editor<'a> {
    inventory: &'a Inventory,
    texts: IndexMap<PathBuf, (String, String)>,
}

impl Editor<'_> {
    fn step(&mut self, step: &Step) -> Result<(), Problem> {
        match step {
            Step::Into { group, behind, host, variables } => {
                self.put_in(group, behind, host, variables)
            }
            Step::OutOf { group, host, moving } => self.take_out(group, host, *moving),
        }
    }

    /// Into the first file that has the group, else behind the first group of `behind` that is there.
    fn put_in(
        &mut self,
        group: &str,
        behind: &[String],
        host: &str,
        variables: &IndexMap<String, String>,
    ) -> Result<(), Problem> {
        for place in std::iter::once(group).chain(behind.iter().map(String::as_str)) {
            for file in &self.inventory.files {
                let text = self.text(file);
                let after = match file.kind {
                    FileKind::Ini => ini_text::insert(&text, place, group, host, variables),
                    FileKind::Yaml => {
                        let name = file.path.display().to_string();
                        yaml_lines::insert(&name, &text, place, group, host, variables)?
                    }
                    FileKind::Script | FileKind::Listing => None,
                };
                if let Some(after) = after {
                    return self.set(file, after);
                }
            }
        }
        Err(self.nowhere(&format!("the group `{group}` is not defined in any editable file")))
    }

    fn take_out(&mut self, group: &str, host: &str, moving: bool) -> Result<(), Problem> {
        for file in &self.inventory.files {
            let (name, text) = (file.path.display().to_string(), self.text(file));
            let after = match file.kind {
                FileKind::Ini => ini_text::remove(&name, &text, group, host)?.map(|after| {
                    let variables = ini_text::variables(&text, group, host);
                    let given = moving.then(|| ini_text::give(&after, host, &variables)).flatten();
                    given.unwrap_or(after)
                }),
                FileKind::Yaml => yaml_lines::remove(&name, &text, group, host)?,
                FileKind::Script | FileKind::Listing => None,
            };
            if let Some(after) = after {
                self.set(file, after)?;
            }
        }
        Ok(())
    }

    fn text(&self, file: &InventoryFile) -> String {
        let changed = self.texts.get(&file.path).map(|(_, after)| after);
        changed.unwrap_or(&file.text).clone()
    }

    fn set(&mut self, file: &InventoryFile, after: String) -> Result<(), Problem> {
        if file.sealed {
            let place = Location::new(file.path.display().to_string(), 1, 1);
            return Err(Problem::at(
                place,
                "this file is encrypted, so this command cannot edit it",
            )
            .hint("use `ansible-vault edit`"));
        }
        let entry = self.texts.entry(file.path.clone());
        entry.or_insert_with(|| (file.text.clone(), String::new())).1 = after;
        Ok(())
    }

    fn nowhere(&self, message: &str) -> Problem {
        let hint = self.inventory.scripts_hint().unwrap_or_else(|| {
            "add the group to the inventory file, or give another file with `-i`".to_owned()
        });
        Problem::new(message).hint(hint)
    }

    fn changes(self) -> Vec<Change> {
        let texts = self.texts.into_iter().filter(|(_, (before, after))| before != after);
        texts.map(|(path, (before, after))| Change { path, before, after }).collect()
    }
}

/// What a change must not do was found by reading it back.
fn unsafe_edit(problems: Problems) -> Problems {
    let found = problems.0.into_iter().map(|problem| Problem {
        message: format!("the file would no longer be valid: {}", problem.message),
        hint: Some("edit the file by hand; nothing was written".to_owned()),
        ..problem
    });
    Problems(found.collect())
}

/// A host that stands in a range cannot be taken out of it.
fn in_range(location: Location, host: &str, pattern: &str) -> Problem {
    Problem::at(location, format!("`{host}` is part of the range `{pattern}` here"))
        .hint("write the hosts of the range on lines of their own, then run this again")
}

/// Whether `pattern` is a range that holds `host`.
fn is_range_with(pattern: &str, host: &str) -> bool {
    pattern.contains('[')
        && range::expand(pattern).is_ok_and(|names| names.iter().any(|n| n == host))
}

/// The value that `text` has behind `key=` in an INI file.
fn typed(text: &str) -> Variable {
    Variable::new(literal::value(text).unwrap_or_else(|_| text.into()))
}

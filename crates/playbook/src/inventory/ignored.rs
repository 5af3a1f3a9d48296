//! Decides which files in an inventory directory are ignored, as Ansible does.

use regex::Regex;

/// By the end of the name, unless `ansible.cfg` says other ends.
const ENDS: [&str; 12] =
    [".pyc", ".pyo", ".swp", ".bak", "~", ".rpm", ".md", ".txt", ".rst", ".orig", ".cfg", ".retry"];
/// By the whole name, whatever `ansible.cfg` says.
const NAMES: [&str; 3] = ["host_vars", "group_vars", "vars_plugins"];

/// What is left out of a directory of inventories.
#[derive(Debug, Clone, Default)]
pub struct Ignored {
    /// `inventory_ignore_extensions`, in place of the usual ends.
    pub ends: Option<Vec<String>>,
    /// `inventory_ignore_patterns`, searched for anywhere in the name.
    pub patterns: Vec<Regex>,
}

impl Ignored {
    /// Whether the entry `name` of a directory is left out.
    pub(super) fn contains(&self, name: &str) -> bool {
        self.end_of(name).is_some()
            || name.starts_with('.')
            || NAMES.contains(&name)
            || self.patterns.iter().any(|pattern| pattern.is_match(name))
    }

    /// The end of a name that alone has the entry left out.
    pub(super) fn end_of(&self, name: &str) -> Option<&str> {
        match &self.ends {
            Some(ends) => ends.iter().map(String::as_str).find(|end| name.ends_with(end)),
            None => ENDS.into_iter().find(|end| name.ends_with(end)),
        }
    }
}

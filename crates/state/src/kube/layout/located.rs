//! A value of a host's layout with its source, and the precedence among sources.

use crate::directory::usable;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The kinds of sources, from the lowest precedence to the highest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    #[default]
    Default,
    Inventory,
    /// Another host, for one that is not a node yet.
    Peer,
    File,
    Process,
    /// An argument of a playbook's task.
    Task,
}

/// A value and its source. An empty value is unknown, or does not apply to the host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Located {
    pub value: String,
    pub origin: Origin,
    /// The file, process, host or variable; empty for a default.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub source: String,
    /// Another value that the inventory or a file has, and its source.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) overruled: Option<(String, String)>,
}

impl Located {
    pub fn new(value: impl Into<String>, origin: Origin, source: &str) -> Self {
        Self { value: value.into(), origin, source: source.to_owned(), overruled: None }
    }

    pub fn usual(value: impl Into<String>) -> Self {
        Self::new(value, Origin::Default, "")
    }

    /// Returns another value from the same source.
    pub(super) fn with(&self, value: impl Into<String>) -> Self {
        Self::new(value, self.origin, &self.source)
    }

    /// Takes each candidate whose precedence is not lower than that of the current value. Hosts are not trusted, and
    /// values reach templates and commands, so a candidate with other characters than those of paths and URLs is ignored.
    pub(super) fn offer(&mut self, candidates: impl IntoIterator<Item = Self>) {
        let is_plain = |it: char| it.is_alphanumeric() || "/._-+@:,[]".contains(it);
        for new in candidates {
            if new.origin < self.origin || new.is_empty() || !new.chars().all(is_plain) {
                continue;
            }
            let old = std::mem::replace(self, new);
            let disagrees = old.value != self.value
                && old.origin < self.origin
                && matches!(old.origin, Origin::Inventory | Origin::File);
            self.overruled = if disagrees { Some((old.value, old.source)) } else { old.overruled };
        }
    }

    /// Like [`Self::offer`], but only for absolute paths at which files can safely be read and moved.
    pub(super) fn offer_path(&mut self, candidates: impl IntoIterator<Item = Self>) {
        self.offer(
            candidates.into_iter().filter_map(|it| Some(it.with(usable(Some(it.to_string()))?))),
        );
    }

    /// Whether the value was read on the host.
    pub fn is_found(&self) -> bool {
        self.origin >= Origin::File
    }
}

impl std::ops::Deref for Located {
    type Target = str;

    fn deref(&self) -> &str {
        &self.value
    }
}

impl fmt::Display for Located {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.value)
    }
}

//! Lists the variables that the inventory sets and those that its templates read.

use super::{Inventory, Variables};
use serde_json::Value;

impl Inventory {
    /// Whether a variable of this name is set in the inventory or beside it.
    pub fn sets(&self, name: &str) -> bool {
        self.written().any(|variables| variables.contains_key(name))
    }

    /// The names of all variables that are set in the inventory or beside it; some of them often.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.written().flat_map(|variables| variables.keys().map(String::as_str))
    }

    /// Whether the value of some variable names this one, so that it may read it. Files that could not be
    /// read may do so, too.
    pub fn may_read(&self, name: &str) -> bool {
        let unread = self.places().any(|place| !place.unread.is_empty());
        let values =
            || self.written().chain([&self.extra]).flat_map(|variables| variables.values());
        unread || values().any(|variable| value_mentions(&variable.value, name))
    }

    /// What is written of groups and hosts, in the inventory and beside it.
    pub(super) fn written(&self) -> impl Iterator<Item = &Variables> {
        let groups = self.tree.groups.values().map(|group| &group.variables);
        let hosts = self.tree.hosts.values().map(|host| &host.variables);
        let beside = self.places().flat_map(|p| p.groups.values().chain(p.hosts.values()));
        groups.chain(hosts).chain(beside)
    }
}

fn value_mentions(value: &Value, name: &str) -> bool {
    match value {
        Value::String(text) => mentions(text, name),
        Value::Array(items) => items.iter().any(|item| value_mentions(item, name)),
        Value::Object(entries) => {
            entries.iter().any(|(key, item)| mentions(key, name) || value_mentions(item, name))
        }
        _ => false,
    }
}

/// Whether `name` stands in a text as a word of its own.
pub fn mentions(text: &str, name: &str) -> bool {
    let letter = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(name).any(|(at, _)| {
        !text[..at].ends_with(letter) && !text[at + name.len()..].starts_with(letter)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_words_count() {
        assert!(mentions("{{ base }}/data", "base") && mentions("base", "base"));
        assert!(!mentions("{{ base_dir }}", "base") && !mentions("database", "base"));
        assert!(mentions("bases base", "base"));
    }
}

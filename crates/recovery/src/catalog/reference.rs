//! Describes the purpose of each built-in playbook and the variables that it reads.
//!
//! A playbook's first comment has its purpose and examples. Variables are shared between playbooks, so they are
//! declared once, in `variables.yml`.

use super::{built_in_names, built_in_text};
use serde::Deserialize;
use std::sync::LazyLock;

#[cfg(test)]
mod tests;

/// In a group's list of playbooks: every playbook that probes the cluster and decides.
const PROBING: &str = "probing";

/// The declaration. It is part of the binary, and a test checks that it parses.
static GROUPS: LazyLock<Vec<Group>> = LazyLock::new(|| parse().unwrap_or_default());

/// Variables that the same playbooks read.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Group {
    /// The heading in the reference.
    pub title: String,
    /// Whether they describe the cluster and belong in the inventory, instead of being options of one run.
    #[serde(default)]
    pub inventory: bool,
    playbooks: Vec<String>,
    /// The variables, the most important first.
    pub variables: Vec<Variable>,
}

/// A variable that built-in playbooks read. Texts are Markdown.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Variable {
    /// Its name.
    pub name: String,
    /// A placeholder for its value, such as `FILE`, or its choices, separated by `|`.
    pub value: String,
    #[serde(default)]
    required: bool,
    default: Option<String>,
    /// What it means.
    pub about: String,
}

impl Variable {
    /// The values that it takes, if there are only a few.
    pub fn choices(&self) -> Vec<&str> {
        match self.value.as_str() {
            "BOOLEAN" => vec!["true", "false"],
            choices if choices.contains('|') => choices.split('|').collect(),
            _ => Vec::new(),
        }
    }

    /// `required`, or `default: …`; `None` if it is unset by default.
    pub fn when_unset(&self) -> Option<String> {
        let default = self.default.as_ref().map(|default| format!("default: {default}"));
        self.required.then(|| "required".to_owned()).or(default)
    }

    /// The default, if it is a value and not a description of one.
    pub fn literal_default(&self) -> Option<&str> {
        self.default.as_deref().filter(|default| !default.contains([' ', '`', '\'']))
    }
}

/// The description of one built-in playbook. Texts are Markdown.
#[derive(Debug)]
pub struct Reference {
    /// Its name.
    pub name: String,
    /// What it does, in one paragraph.
    pub purpose: String,
    /// Further paragraphs.
    pub notes: Vec<String>,
    /// Command lines.
    pub examples: Vec<String>,
    /// The variables that it reads.
    pub groups: Vec<&'static Group>,
}

impl Reference {
    /// All built-in playbooks, sorted by name.
    pub fn all() -> Vec<Self> {
        built_in_names().iter().filter_map(|name| Self::of(name)).collect()
    }

    /// The built-in playbook of this name, which may have `.yml` and underscores.
    pub fn of(name: &str) -> Option<Self> {
        let text = built_in_text(name)?;
        let name = built_in_names().into_iter().find(|one| built_in_text(one) == Some(text))?;
        let comment: Vec<&str> = text.lines().map_while(|line| line.strip_prefix('#')).collect();
        let (examples, prose): (Vec<&str>, Vec<&str>) =
            comment.into_iter().partition(|line| line.starts_with("   "));
        let paragraphs = prose.split(|line| line.is_empty()).filter(|lines| !lines.is_empty());
        let mut paragraphs = paragraphs.map(|lines| lines.concat().trim().to_owned());
        let probes = probes(text);
        let reads = |group: &&Group| {
            group.playbooks.iter().any(|one| *one == name || (probes && one == PROBING))
        };
        Some(Self {
            purpose: paragraphs.next()?,
            notes: paragraphs.collect(),
            examples: examples.iter().map(|line| line.trim().to_owned()).collect(),
            groups: groups().iter().filter(reads).collect(),
            name,
        })
    }

    /// The first sentence of its purpose.
    pub fn title(&self) -> String {
        super::built_in_title(&self.name).unwrap_or_default()
    }

    /// The variables that it reads.
    pub fn variables(&self) -> impl Iterator<Item = &'static Variable> {
        self.groups.iter().copied().flat_map(|group| &group.variables)
    }
}

/// All groups of variables.
pub fn groups() -> &'static [Group] {
    &GROUPS
}

/// All variables. A name occurs once for each meaning that it has.
pub fn variables() -> impl Iterator<Item = &'static Variable> {
    groups().iter().flat_map(|group| &group.variables)
}

/// Whether a playbook, or one that it imports, starts with a decision.
fn probes(text: &str) -> bool {
    text.lines().any(|line| {
        let imported = line.strip_prefix("- import_playbook: ").and_then(built_in_text);
        line.starts_with("- decide:") || imported.is_some_and(probes)
    })
}

fn parse() -> Result<Vec<Group>, String> {
    let documents = rrecover_base::yaml::parse("variables.yml", include_str!("variables.yml"));
    let documents = documents.map_err(|problem| problem.to_string())?;
    let value = documents.first().map_or_default(rrecover_base::yaml::Node::value);
    serde_json::from_value(value).map_err(|error| error.to_string())
}

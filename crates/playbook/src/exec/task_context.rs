//! Holds the information that a task needs about its host and its play.

use super::keywords::Keyed;
use super::services::{Options, Services};
use super::variables::PlayVariables;
use crate::modules::{Args, Module, Parameter};
use crate::plan::PlannedTask;
use crate::template::Scope;
use serde_json::{Map, Value};

/// One task on one host.
pub(super) struct HostTask<'a> {
    pub(super) services: &'a Services,
    pub(super) options: &'a Options,
    pub(super) play: &'a str,
    pub(super) planned: &'a PlannedTask,
    /// The step's id, of this time.
    pub(super) id: String,
    pub(super) keyed: Keyed<'a>,
    pub(super) module: &'static dyn Module,
    pub(super) host: &'a str,
    pub(super) scope: Scope,
    /// Everybody's variables.
    pub(super) variables: &'a PlayVariables,
}

impl HostTask<'_> {
    /// The arguments under the module's own names; required ones there, choices kept.
    pub(super) fn checked(&self, args: Map<String, Value>) -> Result<Args, String> {
        let parameters = self.module.parameters();
        let known = |name: &str| -> Option<&Parameter> {
            parameters.iter().find(|p| p.name == name || p.aliases.contains(&name))
        };
        let mut checked = Map::new();
        for (name, value) in args {
            match known(&name) {
                Some(parameter) => {
                    check_choice(parameter, &value)?;
                    checked.insert(parameter.name.to_owned(), value);
                }
                None if self.module.takes_any() => {
                    checked.insert(name, value);
                }
                None => return Err(format!("`{}` has no argument `{name}`", self.module.name())),
            }
        }
        let missing = parameters.iter().find(|p| p.required && !checked.contains_key(p.name));
        if let Some(parameter) = missing {
            return Err(format!("`{}` needs `{}`", self.module.name(), parameter.name));
        }
        Ok(Args(checked))
    }
}

fn check_choice(parameter: &Parameter, value: &Value) -> Result<(), String> {
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Null => return Ok(()),
        other => other.to_string(),
    };
    if parameter.is_refused() {
        return Err(format!("`{}` is not supported", parameter.name));
    }
    if parameter.choices.is_empty() || parameter.choices.contains(&text.as_str()) {
        return Ok(());
    }
    let choices = parameter.choices.join(", ");
    let hint = parameter.hint.map_or_default(|hint| format!("; {hint}"));
    Err(format!("`{}` must be one of {choices}, not `{text}`{hint}", parameter.name))
}

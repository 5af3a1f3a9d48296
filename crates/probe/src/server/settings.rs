//! Reads the settings of a server from its flags, its configuration files and its environment.

use crate::collector::{Answers, Asked, all};
use indexmap::IndexMap;
use regex::regex;
use rrecover_state::layout::{Located, documents, unit_variables};
use serde_json::{Value, json};

/// The settings of a server. They may hold secrets, so there is no `Debug`.
pub(crate) struct Settings {
    /// The words of the unit's command.
    words: Vec<String>,
    variables: IndexMap<String, Located>,
    /// The documents of the configuration files. A later one overrides an earlier one.
    pub(crate) documents: Vec<Value>,
}

impl Settings {
    /// Reads the unit's command and environment.
    pub(crate) fn of_unit(host: &Answers, name: &str) -> Asked<Self> {
        let unit = host.unit(name)?;
        let files = all(unit.environment_files().map(|it| host.texts(it.0)))?.concat();
        let files: Vec<_> = files.into_iter().map(|(path, text)| (path.to_owned(), text)).collect();
        let variables =
            unit_variables(name, unit.get("Environment"), files.iter().map(|it| (&it.0, &it.1)));
        let expanded = |word: &str| {
            let name = word.strip_prefix('$')?.trim_matches(['{', '}']);
            Some(variables.get(name)?.value.clone())
        };
        let words = unit.command().map(|it| expanded(it).unwrap_or_else(|| it.to_owned()));
        let line = words.collect::<Vec<_>>().join(" ").replace(['"', '\''], "");
        let mut words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        // A run that starts the server once appends this flag and others, in a drop-in that the next run removes.
        let is_of_run = unit.drop_ins().any(|it| it.ends_with("/rrecover.conf"));
        let appended = words.iter().rposition(|it| is_of_run && it.starts_with("--server="));
        words.truncate(appended.unwrap_or(words.len()));
        Ok(Self { words, variables, documents: Vec::new() })
    }

    /// Adds the configuration files that match these patterns.
    pub(crate) fn with_files(self, host: &Answers, patterns: &[String]) -> Asked<Self> {
        let texts = all(patterns.iter().map(|it| host.texts(it)))?.concat();
        Ok(Self { documents: texts.iter().flat_map(|it| lenient(&it.1)).collect(), ..self })
    }

    /// Returns a flag, or else the key of the configuration, or else the environment variable. `names` are the setting's
    /// name, and then the flag's short form.
    pub(crate) fn get(&self, names: &[&str]) -> Option<String> {
        let name = *names.first()?;
        let key = |document: &Value| match document.get(name)? {
            Value::String(text) => Some(text.trim().to_owned()),
            Value::Null => None,
            other => Some(other.to_string()),
        };
        let suffix = name.to_uppercase().replace('-', "_");
        let variables = self.variables.iter().filter(|(variable, _)| {
            let prefix = variable.strip_suffix(&suffix);
            prefix.is_some_and(|it| regex!("^[A-Z]+[0-9][A-Z]?_$").is_match(it))
        });
        let values =
            variables.map(|it| it.1.value.clone()).chain(self.documents.iter().filter_map(key));
        values
            .chain((1..self.words.len()).filter_map(|at| self.flag(at, names)))
            .rfind(|it| !it.is_empty())
    }

    /// Returns the value of the word at this position, if it is a flag with one of these names.
    fn flag(&self, at: usize, names: &[&str]) -> Option<String> {
        // A shell has an option `-c` of its own.
        let word = self.words[at]
            .strip_prefix('-')
            .filter(|_| !regex!("/[a-z]*sh$").is_match(&self.words[at - 1]))?;
        let next = self.words.get(at + 1).filter(|it| !it.starts_with(['-', ';']));
        let (name, value) = word.split_once('=').unwrap_or((word, next.map_or("true", |it| it)));
        names.contains(&name.strip_prefix('-').unwrap_or(name)).then(|| value.to_owned())
    }

    /// Like [`Self::get`], with a default.
    pub(crate) fn or(&self, names: &[&str], default: &str) -> String {
        self.get(names).unwrap_or_else(|| default.to_owned())
    }

    /// Whether a setting has a value that neither YAML nor Go reads as false.
    pub(crate) fn has(&self, names: &[&str]) -> bool {
        let is_false = |it: &str| ["false", "f", "no", "n", "off", "0"].contains(&it);
        self.get(names).is_some_and(|it| !is_false(&it.to_lowercase()))
    }

    /// Whether the text is part of any setting.
    pub(crate) fn mentions(&self, text: &str) -> bool {
        let variables = self.variables.values().map(|it| it.value.clone());
        let mut all =
            self.documents.iter().map(Value::to_string).chain(variables).chain(self.words.clone());
        all.any(|it| it.contains(text))
    }
}

/// Parses a configuration file. Of a damaged one, each line with a key counts as a document.
fn lenient(text: &str) -> Vec<Value> {
    if rrecover_base::yaml::parse("", text).is_ok() {
        return documents(text);
    }
    let pairs = regex!(r#"(?m)^ *"?([A-Za-z-]+)"?: *["']?([^\s"',]+)"#).captures_iter(text);
    pairs.map(|it| json!({&it[1]: it[2]})).collect()
}

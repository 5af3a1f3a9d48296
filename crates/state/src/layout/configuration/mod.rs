//! Reads and edits etcd's effective configuration under systemd, tracking which file sets each value.
//!
//! Values are keyed by etcd's environment variable names, even if a flag or a configuration file sets them.

mod assignment;
mod command;
mod read;
#[cfg(test)]
mod tests;

use super::facts::{Facts, File};
use crate::distribution::kubespray::defaults::ETCD_CLIENT_PORT;
use crate::env_file::spelled;
use crate::paths::{EtcdPaths, env_file};
use crate::syntax::{self, Span};
use assignment::{Assignment, Syntax};
use read::{Reader, Reading};
pub use read::{start_command, variable_of_flag};

/// The default unit name. Other units are searched for etcd only if the inventory uses this default.
const USUAL_UNIT: &str = "etcd";

/// The variables that identify a member. Every member sets one or more. New variables go next to the first found.
const IDENTITY: [&str; 3] =
    ["ETCD_INITIAL_CLUSTER", "ETCD_INITIAL_ADVERTISE_PEER_URLS", "ETCD_ADVERTISE_CLIENT_URLS"];

/// The directories in which OS packages install units. A package upgrade would overwrite edits there.
const PACKAGED: [&str; 2] = ["/lib/", "/usr/lib/"];

/// The configuration of one etcd on one host. It may hold passwords, so it has no `Debug`.
#[derive(Clone)]
pub struct Configuration {
    /// The host's units and files, including the edits made so far.
    facts: Facts,
    /// The systemd unit that starts etcd; `None` if only an environment file is known.
    unit: Option<String>,
    /// An environment file that is applied even if the unit does not appear to read it.
    env_file: Option<String>,
    reading: Reading,
}

impl Configuration {
    /// Finds etcd's configuration. Tries the inventory's unit, then the only other unit that serves port 2379, then the
    /// inventory's environment file. If that file has a custom name and the unit does not read it, uses only the file.
    pub fn find(facts: &Facts, declared: &EtcdPaths) -> Self {
        let read = |unit: Option<&String>, env_file: Option<&String>| {
            Self::read(facts.clone(), unit.cloned(), env_file.cloned())
        };
        let (unit, file) = (&declared.unit, &declared.env_file);
        let own = read(Some(unit).filter(|unit| facts.units.contains_key(*unit)), None);
        let reads_file = own.reading.files.contains(file) || own.reading.missing.contains(file);
        if !reads_file && ![env_file(unit), env_file(USUAL_UNIT)].contains(file) {
            return read(None, Some(file));
        }
        if own.is_member() {
            return own;
        }
        let others = facts.units.keys().filter(|other| unit == USUAL_UNIT && *other != unit);
        let mut others: Vec<Self> = others.map(|other| read(Some(other), None)).collect();
        let missing: Vec<String> = others.iter().flat_map(|it| it.missing().cloned()).collect();
        others.retain(|other| other.is_member() && other.serves_usual_port());
        let mut found = match <[Self; 1]>::try_from(others) {
            Ok([other]) => other,
            Err(_) if own.reading.is_proxy => read(None, Some(file)),
            Err(_) => read(own.unit.as_ref(), Some(file)),
        };
        found.reading.missing.extend(missing);
        found
    }

    /// Returns the settings in the `text` of an etcd configuration file, by variable name. Of a damaged file, the intact
    /// lines count.
    pub fn of_file(text: &str) -> impl Iterator<Item = (String, String)> + use<> {
        let facts = Facts::default();
        let mut reader = Reader::new(&facts, "");
        reader.read_yaml("", text);
        if reader.found.assignments.is_empty() {
            let intact =
                regex::regex!(r"(?m)^(  )?[a-z][a-z-]*:( [\w/][[:graph:]]*)?\n").find_iter(text);
            reader.read_yaml("", &intact.map(|it| it.as_str()).collect::<String>());
        }
        reader.found.assignments.into_iter().filter_map(|(key, it)| Some((key, it.value?)))
    }

    fn read(facts: Facts, unit: Option<String>, env_file: Option<String>) -> Self {
        let mut configuration = Self { facts, unit, env_file, reading: Reading::default() };
        configuration.read_again();
        configuration
    }

    fn read_again(&mut self) {
        let mut reader = Reader::new(&self.facts, self.unit.as_deref().unwrap_or_default());
        reader.read_unit();
        if let Some(path) = &self.env_file {
            reader.read_environment_files(path);
        }
        reader.read_process();
        reader.read_configuration_file();
        self.reading = reader.found;
    }

    /// Returns the configuration that this host would have after copying the configuration files of `peer`.
    #[must_use]
    pub fn like(&self, peer: &Self) -> Self {
        let mut facts = self.facts.clone();
        facts.files.extend(peer.files().map(|(path, file)| (path.clone(), file.clone())));
        for (name, unit) in peer.facts.units.iter().filter(|it| Some(it.0) == peer.unit.as_ref()) {
            facts.units.entry(name.clone()).or_default().files.clone_from(&unit.files);
        }
        Self::read(facts, peer.unit.clone(), peer.env_file.clone())
    }

    pub fn facts(&self) -> &Facts {
        &self.facts
    }

    /// The unit that starts etcd, if one is loaded.
    pub fn unit(&self) -> Option<&str> {
        self.unit.as_deref()
    }

    /// Returns the value of the unit's `User=`.
    pub fn user(&self) -> Option<&str> {
        self.reading.user.as_deref()
    }

    /// Returns the path of the etcd binary, if the start command uses an absolute path outside a container.
    pub fn binary(&self) -> Option<&str> {
        self.reading.binary.as_deref().filter(|path| path.starts_with('/') && !self.in_container())
    }

    /// Whether etcd runs in a container, where paths may differ from those on the host.
    pub fn in_container(&self) -> bool {
        self.reading.in_container
    }

    /// Whether this is the configuration of a cluster member, rather than of a proxy or an OS package's defaults.
    pub fn is_member(&self) -> bool {
        let is_proxy =
            self.reading.is_proxy || self.get("ETCD_PROXY").is_some_and(|it| it != "off");
        let is_set = |key: &&str| {
            let assignment = self.reading.assignments.get(*key);
            // The default configuration of Red Hat's etcd package sets this client URL.
            assignment.is_some_and(|one| {
                one.value.as_ref().is_none_or(|it| {
                    !it.is_empty() && *it != format!("http://localhost:{ETCD_CLIENT_PORT}")
                })
            })
        };
        !is_proxy && IDENTITY.iter().any(is_set)
    }

    fn serves_usual_port(&self) -> bool {
        self.get("ETCD_ADVERTISE_CLIENT_URLS")
            .is_some_and(|urls| urls.contains(&format!(":{ETCD_CLIENT_PORT}")))
    }

    pub fn files(&self) -> impl Iterator<Item = (&String, &File)> {
        self.reading.files.iter().filter_map(|path| self.facts.files.get_key_value(path))
    }

    /// Returns the files that the configuration refers to, but that have not been read.
    pub fn missing(&self) -> impl Iterator<Item = &String> {
        self.reading.missing.iter()
    }

    /// Returns the names of all variables that are set, including those that etcd does not read.
    pub fn keys(&self) -> Vec<String> {
        self.reading.assignments.keys().cloned().collect()
    }

    /// Returns a value; `None` if it is unset, empty or unknown.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.reading.assignments.get(key)?.value.as_deref().filter(|value| !value.is_empty())
    }

    /// Like `get`, but resolves the value to an absolute path.
    pub fn path(&self, key: &str) -> Option<String> {
        Some(self.reading.absolute(self.get(key)?.trim_end_matches('/')))
    }

    /// Returns the data directory, falling back to etcd's default.
    pub fn data_dir(&self) -> Option<String> {
        const KEY: &str = "ETCD_DATA_DIR";
        let is_default = !self.reading.assignments.contains_key(KEY) && self.binary().is_some();
        let name = self.get("ETCD_NAME").unwrap_or("default");
        self.path(KEY)
            .or_else(|| is_default.then(|| self.reading.absolute(&format!("{name}.etcd"))))
    }

    /// Returns the file that sets the member's identity (see `IDENTITY`).
    pub fn members_file(&self) -> Option<&str> {
        IDENTITY.iter().find_map(|key| Some(self.reading.assignments.get(*key)?.file.as_str()))
    }

    /// The file and line that set a value, as `FILE:LINE`.
    pub fn source(&self, key: &str) -> Option<String> {
        let Assignment { file, span, .. } = self.reading.assignments.get(key)?;
        let line = self.facts.files.get(file)?.text[..span.start].matches('\n').count() + 1;
        Some(format!("{file}:{line}"))
    }

    /// Changes a variable in the file that sets it. An unset variable is added next to the `IDENTITY` variables.
    ///
    /// # Errors
    /// Fails if etcd would not get the value afterwards. The configuration must then be discarded.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), String> {
        let value = value.replace(['\r', '\n'], " ");
        let is_set = |this: &Self| {
            this.reading.assignments.get(key).is_some_and(|it| it.value.as_ref() == Some(&value))
        };
        if is_set(self) {
            return Ok(());
        }
        let editable = |key: &str| {
            let assignment = self.reading.assignments.get(key);
            assignment.filter(|it| !PACKAGED.iter().any(|place| it.file.starts_with(place)))
        };
        let mut anchor = IDENTITY.iter().find_map(|key| editable(key)).cloned();
        // etcd exits if a setting is both a variable and a flag, so a packaged variable is overridden by a variable.
        if anchor.as_ref().is_some_and(|it| it.syntax == Syntax::Flag)
            && self.reading.assignments.contains_key(key)
        {
            anchor = self.reading.last_environment_file.clone().and_then(|file| self.end_of(file));
        }
        let current = editable(key).or(self
            .reading
            .assignments
            .get(key)
            .filter(|it| anchor.is_none() || it.syntax == Syntax::Flag));
        let (file, span, text) =
            match (current, anchor.or_else(|| self.end_of(self.env_file.clone()?))) {
                (Some(current), _) => {
                    (current.file.clone(), current.span.clone(), self.spell(current, &value))
                }
                (None, Some(anchor)) => (
                    anchor.file.clone(),
                    anchor.insert_at..anchor.insert_at,
                    self.add(&anchor, key, &value),
                ),
                (None, None) => return Err(format!("no configuration file to set {key} in")),
            };
        if let Some(text) = text {
            self.replace(&file, span, &text);
        }
        if is_set(self) {
            Ok(())
        } else {
            Err(format!("{key}={value} cannot be written to {file}"))
        }
    }

    /// Removes a setting wherever it is set to anything but `false`.
    ///
    /// # Errors
    /// Fails if that would also remove another setting. The configuration must then be discarded.
    pub fn remove(&mut self, key: &str) -> Result<(), String> {
        while let Some(one) = self.reading.assignments.get(key).cloned() {
            if matches!(one.value.as_deref(), Some("" | "false")) {
                break;
            }
            let others = self.keys();
            self.replace(&one.file, one.whole, "");
            if others
                .iter()
                .any(|other| other != key && !self.reading.assignments.contains_key(other))
            {
                return Err(format!(
                    "{key} shares its line in {} with other settings: remove {key} by hand",
                    one.file
                ));
            }
        }
        Ok(())
    }

    /// Applies `change` to the text of every configuration file.
    pub fn rewrite(&mut self, change: impl Fn(&str) -> String) {
        for path in &self.reading.files {
            if let Some(file) = self.facts.files.get_mut(path) {
                file.text = change(&file.text);
            }
        }
        self.read_again();
    }

    fn replace(&mut self, path: &str, span: Span, text: &str) {
        if let Some(file) = self.facts.files.get_mut(path) {
            file.text.replace_range(span, text);
        }
        self.read_again();
    }

    /// Returns the end of an environment file, where variables can be added.
    fn end_of(&self, file: String) -> Option<Assignment> {
        let end = self.facts.files.get(&file)?.text.len();
        let (syntax, span) = (Syntax::EnvironmentFile, end..end);
        Some(Assignment { value: None, file, syntax, whole: span.clone(), span, insert_at: end })
    }

    /// Formats `value` to replace the value of `current`; `None` if that syntax would require quoting.
    fn spell(&self, current: &Assignment, value: &str) -> Option<String> {
        let before = &self.facts.files.get(&current.file)?.text[..current.span.start];
        match current.syntax {
            Syntax::EnvironmentFile => Some(spelled(value)),
            Syntax::Yaml => Some(format!(" {}", yaml_scalar(value))),
            Syntax::Flag if current.span.is_empty() && !before.ends_with(['=', '"', '\'']) => {
                bare(value).map(|value| format!("={value}"))
            }
            Syntax::Unit | Syntax::Shell | Syntax::Flag => bare(value).map(str::to_owned),
        }
    }

    /// Formats a new assignment to insert next to `anchor`; `None` if that syntax would require quoting.
    fn add(&self, anchor: &Assignment, key: &str, value: &str) -> Option<String> {
        let text = &self.facts.files.get(&anchor.file)?.text;
        let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
        let flag =
            key.strip_prefix("ETCD_").map(|name| name.to_ascii_lowercase().replace('_', "-"));
        Some(match anchor.syntax {
            Syntax::EnvironmentFile => {
                let end = if text.is_empty() || text.ends_with('\n') { "" } else { newline };
                format!("{end}{key}={}{newline}", spelled(value))
            }
            Syntax::Unit => format!("Environment={key}={}{newline}", bare(value)?),
            Syntax::Shell => format!("export {key}={}{newline}", bare(value)?),
            Syntax::Flag => format!("--{}={} ", flag?, bare(value)?),
            Syntax::Yaml => {
                let column = anchor.insert_at - syntax::line_start(text, anchor.insert_at);
                let next = format!("{newline}{:column$}", "");
                if text.trim_start().starts_with('{') {
                    format!("\"{}\": {},{next}", flag?, yaml_scalar(value))
                } else {
                    format!("{}: {}{next}", flag?, yaml_scalar(value))
                }
            }
        })
    }
}

/// Returns the value if it needs no quoting, so that systemd and a shell both read it literally.
fn bare(value: &str) -> Option<&str> {
    let plain = |c: char| c.is_ascii_alphanumeric() || "_.,:=/@+-[]".contains(c);
    (!value.is_empty() && value.chars().all(plain)).then_some(value)
}

/// Formats the value as a scalar that is valid in both YAML and JSON.
fn yaml_scalar(value: &str) -> String {
    let is_typed = value.parse::<i64>().is_ok() || value.parse::<bool>().is_ok();
    if is_typed { value.to_owned() } else { serde_json::Value::from(value).to_string() }
}

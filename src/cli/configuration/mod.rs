//! Reads the operator's `ansible.cfg` and `ANSIBLE_*` environment variables.
//!
//! As in Ansible, both apply where the command line sets nothing. An unsupported setting that would
//! change behaviour is refused; see `docs/reference/configuration.md`.

mod connection;
mod file;
mod inventory;
mod table;
#[cfg(test)]
mod tests;

use rrecover_base::error::{Location, Problem, Problems};
use rrecover_base::ini::Section;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use table::{Meaning, SETTINGS, Setting};

/// What is set outside of the command line, checked.
#[derive(Debug, Default)]
pub(crate) struct Configuration {
    /// By the first place of each setting in `ansible.cfg`.
    set: HashMap<(&'static str, &'static str), Set>,
    own_inventory: Option<String>,
    home: Option<PathBuf>,
    directory: PathBuf,
    /// Mistakes, and settings that would change the meaning of a run.
    refused: Problems,
}

/// A setting's value, and where it was set.
#[derive(Debug, Clone)]
struct Set {
    value: String,
    origin: Origin,
    /// What relative paths in it are relative to.
    base: PathBuf,
}

#[derive(Debug, Clone)]
enum Origin {
    File(Location),
    Environment(&'static str),
}

impl Set {
    /// What is wrong with it, at its place.
    fn wrong(&self, message: &str) -> Problem {
        match &self.origin {
            Origin::File(location) => Problem::at(location.clone(), message),
            Origin::Environment(name) => Problem::new(format!("{name}: {message}")),
        }
    }

    fn text(&self) -> &str {
        let text = self.value.trim();
        let quoted = |quote| text.strip_prefix(quote).and_then(|rest| rest.strip_suffix(quote));
        quoted('"').or_else(|| quoted('\'')).unwrap_or(text)
    }
}

impl Configuration {
    /// Reads this process's environment, and the `ansible.cfg` that counts in its directory.
    pub(crate) fn of_process() -> Result<Self, Problems> {
        let mut configuration = Self::what_can_be_read();
        let refused = configuration.refused();
        refused.or(configuration)
    }

    /// Like [`Self::of_process`], but never fails: [`Self::refused`] returns the errors. For read-only commands.
    pub(crate) fn what_can_be_read() -> Self {
        let directory = std::env::current_dir().unwrap_or_default();
        Self::load(&|name| std::env::var(name).ok(), &directory)
    }

    /// Mistakes, and settings that would change the meaning of a run and are not supported.
    pub(crate) fn refused(&mut self) -> Problems {
        std::mem::take(&mut self.refused)
    }

    /// Reads the environment and `ansible.cfg`; `directory` is the working directory.
    fn load(environment: &dyn Fn(&str) -> Option<String>, directory: &Path) -> Self {
        let found = file::find(environment, directory);
        if let Some(path) = &found.left_out {
            tracing::warn!("ignoring `{}`: its directory is writable by everyone", path.display());
        }
        let mut configuration = Self {
            home: environment("HOME").map(PathBuf::from),
            own_inventory: environment("RRECOVER_INVENTORY").filter(|path| !path.is_empty()),
            directory: directory.to_owned(),
            ..Self::default()
        };
        let (sections, mut problems) =
            found.file.as_ref().map_or_default(|path| read(path, directory));
        let base = found.file.as_deref().and_then(Path::parent).unwrap_or(directory);
        for setting in SETTINGS {
            let Some(set) = value_of(setting, &sections, base, environment, directory) else {
                continue;
            };
            match &setting.meaning {
                Meaning::Refused(harmless, way_out) => {
                    let value = set.text().to_lowercase();
                    if !harmless.contains(&value.as_str()) {
                        let message = format!("{} is not supported", named(setting, &set));
                        problems.push(set.wrong(&message).hint(*way_out));
                    }
                }
                Meaning::Works => {
                    configuration.set.extend(setting.keys.first().map(|key| (*key, set)));
                }
            }
        }
        configuration.refused = problems;
        configuration
    }

    fn get(&self, section: &'static str, key: &'static str) -> Option<&Set> {
        self.set.get(&(section, key)).filter(|set| !set.text().is_empty())
    }

    /// A setting's text.
    pub(crate) fn text(&self, section: &'static str, key: &'static str) -> Option<String> {
        self.get(section, key).map(|set| set.text().to_owned())
    }

    /// A setting that is on or off.
    pub(crate) fn truth(
        &self,
        section: &'static str,
        key: &'static str,
    ) -> Result<Option<bool>, Problem> {
        let Some(set) = self.get(section, key) else { return Ok(None) };
        match set.text().to_lowercase().as_str() {
            "yes" | "true" | "on" | "1" | "y" | "t" | "1.0" => Ok(Some(true)),
            "no" | "false" | "off" | "0" | "n" | "f" | "0.0" => Ok(Some(false)),
            other => Err(set
                .wrong(&format!("`{key}` must be true or false, not `{other}`"))
                .hint("write `True` or `False`")),
        }
    }

    /// A setting that is a whole number.
    pub(crate) fn number<T: std::str::FromStr>(
        &self,
        section: &'static str,
        key: &'static str,
    ) -> Result<Option<T>, Problem> {
        let Some(set) = self.get(section, key) else { return Ok(None) };
        let wrong = |_| {
            let message = format!("`{key}` is `{}`, which is not a valid number", set.text());
            set.wrong(&message).hint("write a whole number")
        };
        set.text().parse().map(Some).map_err(wrong)
    }

    /// A setting that is a path.
    pub(crate) fn path(&self, section: &'static str, key: &'static str) -> Option<PathBuf> {
        self.get(section, key).map(|set| self.resolve(set.text(), &set.base))
    }

    /// A setting that is a list of paths, separated by colons.
    pub(crate) fn paths(&self, section: &'static str, key: &'static str) -> Vec<PathBuf> {
        let Some(set) = self.get(section, key) else { return Vec::new() };
        let parts = set.text().split(':').map(str::trim).filter(|part| !part.is_empty());
        parts.map(|part| self.resolve(part, &set.base)).collect()
    }

    /// A setting that is a list of words, separated by commas.
    pub(crate) fn words(&self, section: &'static str, key: &'static str) -> Option<Vec<String>> {
        let set = self.get(section, key)?;
        let parts = set.text().split(',').map(str::trim).filter(|part| !part.is_empty());
        Some(parts.map(str::to_owned).collect())
    }

    /// A setting's words and what relative paths in them are relative to.
    pub(crate) fn words_and_base(
        &self,
        section: &'static str,
        key: &'static str,
    ) -> (Vec<String>, PathBuf) {
        let base = self.get(section, key).map_or_default(|set| set.base.clone());
        (self.words(section, key).unwrap_or_default(), base)
    }

    /// `~`, and a relative path below `base`.
    pub(crate) fn resolve(&self, path: &str, base: &Path) -> PathBuf {
        match (path.strip_prefix("~/"), &self.home) {
            (Some(rest), Some(home)) => home.join(rest),
            _ => base.join(path.replace("{{CWD}}", &self.directory.display().to_string())),
        }
    }
}

/// The value of a setting that counts; the environment wins.
fn value_of(
    setting: &Setting,
    sections: &[Section],
    base: &Path,
    environment: &dyn Fn(&str) -> Option<String>,
    directory: &Path,
) -> Option<Set> {
    let from_environment = setting.environment.iter().rev().find_map(|name| {
        let origin = Origin::Environment(name);
        environment(name).map(|value| Set { value, origin, base: directory.to_owned() })
    });
    let from_file = || {
        setting.keys.iter().rev().find_map(|(section, key)| {
            let named = sections.iter().filter(|it| it.name == *section);
            let entry = named.flat_map(|it| &it.entries).rfind(|it| it.key == *key)?;
            let origin = Origin::File(entry.location.clone());
            Some(Set { value: entry.value.clone(), origin, base: base.to_owned() })
        })
    };
    from_environment.or_else(from_file)
}

fn named(setting: &Setting, set: &Set) -> String {
    match (&set.origin, setting.keys.first()) {
        (Origin::File(_), Some((_, key))) => format!("`{key} = {}`", set.text()),
        _ => format!("`{}`", set.text()),
    }
}

/// The sections of a file, and its mistakes.
fn read(path: &Path, directory: &Path) -> (Vec<Section>, Problems) {
    let shown = path.strip_prefix(directory).unwrap_or(path).display().to_string();
    match rrecover_base::text::read(path) {
        Ok(text) => file::parse(&shown, &text),
        Err(error) => {
            let problem = Problem::new(format!("cannot read `{shown}`: {error}"))
                .hint("check its permissions, or set ANSIBLE_CONFIG to another file");
            (Vec::new(), problem.into())
        }
    }
}

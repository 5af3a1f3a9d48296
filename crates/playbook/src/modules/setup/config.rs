//! Parses INI files like Python's `configparser` with its default options.

use rrecover_base::ini;
use serde_json::{Map, Value};

/// Why a text cannot be read.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    /// It is not made of sections, names and values.
    Text,
    /// A value refers to what is not there.
    Reference(String),
}

/// How deep a value may refer to values, `MAX_INTERPOLATION_DEPTH` of Python.
const DEPTH: usize = 10;

type Pairs = Vec<(String, String)>;

/// The sections by name, each with the names of `DEFAULT` in it.
pub(super) fn parse(text: &str) -> Result<Map<String, Value>, Unreadable> {
    let (defaults, sections) = read(text)?;
    let mut all = Map::new();
    for (section, mut pairs) in sections {
        for (name, value) in &defaults {
            if !pairs.iter().any(|(known, _)| known == name) {
                pairs.push((name.clone(), value.clone()));
            }
        }
        let mut values = Map::new();
        for (name, value) in &pairs {
            let place = Place { section: &section, pairs: &pairs };
            let value = place.resolve(name, value, 1)?;
            values.insert(name.clone(), Value::String(value));
        }
        all.insert(section, Value::Object(values));
    }
    Ok(all)
}

fn read(text: &str) -> Result<(Pairs, Vec<(String, Pairs)>), Unreadable> {
    let (found, problems) = ini::parse("", text);
    problems.or(()).map_err(|_| Unreadable::Text)?;
    let (mut defaults, mut sections) = (Pairs::new(), Vec::<(String, Pairs)>::new());
    for ini::Section { name, entries } in found {
        let pairs = if name == "DEFAULT" {
            &mut defaults
        } else if name.is_empty() || sections.iter().any(|(known, _)| *known == name) {
            return Err(Unreadable::Text);
        } else {
            &mut sections.push_mut((name, Pairs::new())).1
        };
        for entry in entries {
            if pairs.iter().any(|(known, _)| *known == entry.key) {
                return Err(Unreadable::Text);
            }
            pairs.push((entry.key, entry.value));
        }
    }
    Ok((defaults, sections))
}

/// A value that is looked at: its section and what stands there.
struct Place<'a> {
    section: &'a str,
    pairs: &'a Pairs,
}

impl Place<'_> {
    /// Puts in what `%(name)s` refers to; `%%` is a percent sign. The messages are Python's.
    fn resolve(&self, name: &str, value: &str, depth: usize) -> Result<String, Unreadable> {
        let section = self.section;
        let raw = |key: &str| self.pairs.iter().find(|(known, _)| known == key).map(|(_, it)| it);
        let original = raw(name).map_or(value, String::as_str);
        if depth > DEPTH {
            return Err(Unreadable::Reference(format!(
                "Recursion limit exceeded in value substitution: option '{name}' in section \
                 '{section}' contains an interpolation key which cannot be substituted in {DEPTH} \
                 steps. Raw value: '{original}'"
            )));
        }
        let mut text = String::new();
        let mut rest = value;
        while let Some(at) = rest.find('%') {
            text.push_str(&rest[..at]);
            let from = &rest[at..];
            if let Some(tail) = from.strip_prefix("%%") {
                text.push('%');
                rest = tail;
                continue;
            }
            let inside = from.strip_prefix("%(").ok_or_else(|| {
                let why = "'%' must be followed by '%' or '('";
                Unreadable::Reference(format!("{why}, found: '{from}'"))
            })?;
            let (key, tail) = inside.split_once(")s").ok_or_else(|| {
                Unreadable::Reference(format!("bad interpolation variable reference '{from}'"))
            })?;
            let key = key.to_lowercase();
            let found = raw(&key).ok_or_else(|| {
                Unreadable::Reference(format!(
                    "Bad value substitution: option '{name}' in section '{section}' contains an \
                     interpolation key '{key}' which is not a valid option name. Raw value: \
                     '{original}'"
                ))
            })?;
            text.push_str(&self.resolve(name, found, depth + 1)?);
            rest = tail;
        }
        text.push_str(rest);
        Ok(text)
    }
}

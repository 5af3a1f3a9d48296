//! Reads INI files as Python's `configparser` does, without its defaults and interpolation.

use crate::error::{Location, Problem, Problems};

/// A `[header]` and the entries below it. A file may have several sections of one name.
#[derive(Debug, Clone, PartialEq)]
pub struct Section {
    /// The text between the brackets.
    pub name: String,
    /// Its entries, in order.
    pub entries: Vec<Entry>,
}

/// One `key = value` or `key: value`.
#[derive(Debug, Clone, PartialEq)]
pub struct Entry {
    /// The key, in lower case.
    pub key: String,
    /// The value. Lines that are indented deeper than the key continue it.
    pub value: String,
    /// Where the key starts.
    pub location: Location,
}

/// Returns the sections of `text` in order, and the lines that are neither a header, an entry nor a comment.
pub fn parse(file: &str, text: &str) -> (Vec<Section>, Problems) {
    let (mut sections, mut problems) = (Vec::<Section>::new(), Problems::default());
    let mut key_indent = None;
    for (line, number) in text.lines().zip(1..) {
        let (body, indent) = (line.trim(), line.len() - line.trim_start().len());
        if body.starts_with(['#', ';']) {
            continue;
        }
        if key_indent.is_some_and(|above| body.is_empty() || indent > above)
            && let Some(entry) = sections.last_mut().and_then(|it| it.entries.last_mut())
        {
            entry.value.extend(["\n", body]);
            continue;
        }
        key_indent = None;
        let location = Location::new(file, number, indent + 1);
        if let Some((name, _)) = body.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            sections.push(Section { name: name.to_owned(), entries: Vec::new() });
        } else if let Some((key, value)) = body.split_once(['=', ':']).filter(|it| !it.0.is_empty())
            && let Some(section) = sections.last_mut()
        {
            key_indent = Some(indent);
            let (key, value) = (key.trim().to_lowercase(), value.trim().to_owned());
            section.entries.push(Entry { key, value, location });
        } else if !body.is_empty() {
            let problem = Problem::at(location, format!("`{body}` is not a setting"));
            problems.push(problem.hint("write `key = value` below a `[section]` header"));
        }
    }
    for entry in sections.iter_mut().flat_map(|it| &mut it.entries) {
        entry.value.truncate(entry.value.trim_end().len());
    }
    (sections, problems)
}

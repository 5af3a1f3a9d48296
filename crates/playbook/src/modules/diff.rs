//! Computes the line-by-line difference between two texts.

use serde_json::{Map, Value, json};
use similar::{ChangeTag, TextDiff};
use std::collections::BTreeMap;
use std::time::Duration;

/// After that a diff is still right, but longer than it could be.
const LONGEST: Duration = Duration::from_millis(500);

/// The lines that go (`-`) and come (`+`); empty when nothing changes.
pub fn lines(path: &str, before: &str, after: &str) -> String {
    if before == after {
        return String::new();
    }
    let old: Vec<&str> = before.split_inclusive('\n').collect();
    let new: Vec<&str> = after.split_inclusive('\n').collect();
    let diff = TextDiff::configure().timeout(LONGEST).diff_slices(&old, &new);
    let changes = diff.iter_all_changes().filter_map(|change| match change.tag() {
        ChangeTag::Delete => Some(shown('-', change.value())),
        ChangeTag::Insert => Some(shown('+', change.value())),
        ChangeTag::Equal => None,
    });
    format!("--- {path} (before)\n+++ {path} (after)\n{}", changes.collect::<String>())
}

/// A line that goes or comes.
fn shown(sign: char, line: &str) -> String {
    match line.strip_suffix('\n') {
        Some(line) => format!("{sign}{line}\n"),
        None => format!("{sign}{line}\n\\ No newline at end of file\n"),
    }
}

/// What changes of a path's state and attributes, shown as Ansible shows it.
pub fn attributes(path: &str, before: &Map<String, Value>, after: &Map<String, Value>) -> String {
    lines(path, &sorted(before), &sorted(after))
}

/// The mapping with sorted names, one a line.
fn sorted(map: &Map<String, Value>) -> String {
    let names: BTreeMap<&String, &Value> = map.iter().collect();
    let lines: Vec<String> =
        names.iter().map(|(name, value)| format!("    \"{name}\": {value}")).collect();
    format!("{{\n{}\n}}\n", lines.join(",\n"))
}

/// The same as Ansible registers it.
pub fn value(header: &str, before: &str, after: &str) -> Value {
    json!({ "before": before, "after": after, "before_header": header, "after_header": header })
}

#[cfg(test)]
mod tests {
    use super::lines;

    #[test]
    fn only_what_changes_is_shown() {
        let diff = lines("/f", "a\nb\nc\n", "a\nx\nc\nd\n");
        assert_eq!(diff, "--- /f (before)\n+++ /f (after)\n-b\n+x\n+d\n");
        assert_eq!(lines("/f", "a\n", "a\n"), "");
        let diff = lines("/f", "a", "a\nb\n");
        assert_eq!(
            diff,
            "--- /f (before)\n+++ /f (after)\n-a\n\\ No newline at end of file\n+a\n+b\n"
        );
    }
}

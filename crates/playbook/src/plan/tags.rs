//! Selects tasks by `--tags`, `--skip-tags` and `--start-at-task`.

use crate::playbook::{Keywords, Task};
use crate::template::{Scope, is_template};
use crate::wildcard::wildcard;
use rrecover_base::error::Problem;
use serde_json::Value;

/// What `--tags` and `--skip-tags` say.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tags {
    /// Only these; empty is all.
    pub only: Vec<String>,
    /// Not these.
    pub skip: Vec<String>,
}

impl Tags {
    /// Whether a task with these tags is left.
    pub(super) fn leave(&self, tags: &[Value]) -> bool {
        chosen(tags, &self.only, &self.skip)
    }
}

/// `--tags` and `--skip-tags` as Ansible means them, with `always`, `never`, `tagged`, `untagged`
/// and `all`.
fn chosen(tags: &[Value], only: &[String], skip: &[String]) -> bool {
    let has = |list: &[String], tag: &str| list.iter().any(|known| known == tag);
    let tagged = |tag: &str| tags.iter().any(|known| known == tag);
    let common = |list: &[String]| list.iter().any(|tag| tagged(tag));
    let never = tagged("never");
    let wanted = (tagged("always") && !has(skip, "always"))
        || ((only.is_empty() || has(only, "all")) && !never)
        || common(only)
        || (has(only, "tagged") && !tags.is_empty() && !never)
        || (has(only, "untagged") && tags.is_empty());
    let skipped = common(skip)
        || (has(skip, "all") && (!tagged("always") || has(skip, "always")))
        || (has(skip, "tagged") && !tags.is_empty())
        || (has(skip, "untagged") && tags.is_empty());
    wanted && !skipped
}

/// All tags of a task, those of its play included. Templates in them are rendered with variables
/// that belong to no host: a task is chosen for all hosts alike.
pub(super) fn of_task(task: &Task, play: &Keywords, scope: &Scope) -> Result<Vec<Value>, Problem> {
    let mut tags = Vec::new();
    for tag in written(task, play) {
        if !tag.as_str().is_some_and(is_template) {
            tags.push(tag);
            continue;
        }
        match scope.render_value(&tag) {
            Ok(Value::Array(several)) => tags.extend(several),
            Ok(one) => tags.push(one),
            Err(error) => {
                let problem = error.problem(&task.location);
                let known = "tags cannot use host variables; use play, role or `-e` variables";
                return Err(if problem.hint.is_some() { problem } else { problem.hint(known) });
            }
        }
    }
    Ok(tags)
}

/// All tags of a task as they are written.
fn written(task: &Task, play: &Keywords) -> Vec<Value> {
    task.keywords.under(play).tags
}

/// Tags as they are listed.
pub(super) fn shown(tags: &[Value]) -> Vec<String> {
    let text = |tag: &Value| tag.as_str().map_or_else(|| tag.to_string(), str::to_owned);
    tags.iter().map(text).collect()
}

/// All tags of a task as they are written, to be listed.
pub(super) fn shown_as_written(task: &Task, play: &Keywords) -> Vec<String> {
    shown(&written(task, play))
}

/// Whether `--start-at-task` means this task: its name, or a wildcard pattern.
pub(super) fn starts_here(name: &str, wanted: &str) -> bool {
    name == wanted || wildcard(wanted).matches(name)
}

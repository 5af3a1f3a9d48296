//! Parses the values of playbook keywords.

use super::keys::entries;
use super::model::{Keywords, Templated, Text, never_rendered};
use crate::vault::Sealed;
use rrecover_base::error::{Location, Problem, Problems};
use rrecover_base::yaml::{Node, NodeKind};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// A value with its place.
pub(super) fn templated(node: &Node, problems: &mut Problems) -> Templated {
    Templated { value: data(node, problems), location: node.location.clone() }
}

/// A string.
pub(super) fn string(node: &Node, what: &str, problems: &mut Problems) -> Option<String> {
    match node.string(what) {
        Ok(text) => Some(text.to_owned()),
        Err(problem) => {
            problems.push(match node.kind {
                NodeKind::Scalar(Value::Bool(_)) => problem.hint(QUOTES),
                _ => problem,
            });
            None
        }
    }
}

/// What to do about `off` where a name is meant.
const QUOTES: &str = "without quotes, `yes`, `no`, `on` and `off` are booleans in YAML: \
                      put the text in quotes";

/// A title: as in Ansible `name: 2379` and `name: off` are text, and an empty one is none.
pub(super) fn title(node: &Node, problems: &mut Problems) -> Option<String> {
    let text = match &node.kind {
        NodeKind::Scalar(Value::Null) => return None,
        NodeKind::Scalar(Value::Bool(value)) => if *value { "True" } else { "False" }.to_owned(),
        NodeKind::Scalar(Value::Number(number)) => number.to_string(),
        _ => string(node, "`name`", problems)?,
    };
    Some(text).filter(|text| !text.is_empty())
}

/// The name of a variable.
pub(super) fn variable(node: &Node, what: &str, problems: &mut Problems) -> Option<String> {
    let name = string(node, what, problems)?;
    if is_name(&name) {
        return Some(name);
    }
    problems.push(Problem::at(
        node.location.clone(),
        format!("{what} must be a valid variable name, not `{name}`"),
    ));
    None
}

pub(super) fn is_name(name: &str) -> bool {
    let mut characters = name.chars();
    characters.next().is_some_and(|first| first.is_ascii_alphabetic() || first == '_')
        && characters.all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// A literal boolean.
pub(super) fn boolean(node: &Node, what: &str, problems: &mut Problems) -> Option<bool> {
    if let NodeKind::Scalar(Value::Bool(value)) = node.kind {
        return Some(value);
    }
    problems.push(node.must_be(what, "true or false"));
    None
}

/// Conditions: one or a list of them.
pub(super) fn conditions(node: &Node, what: &str, problems: &mut Problems) -> Vec<Text> {
    let nodes = match &node.kind {
        NodeKind::Sequence(items) => items.iter().collect(),
        _ => vec![node],
    };
    let mut texts = Vec::new();
    for node in nodes {
        let text = match &node.kind {
            NodeKind::Scalar(Value::Bool(value)) => value.to_string(),
            NodeKind::Scalar(Value::String(text)) if !text.trim().is_empty() => text.clone(),
            _ => {
                problems.push(node.must_be(what, "a condition"));
                continue;
            }
        };
        texts.push(Text { text, location: node.location.clone() });
    }
    texts
}

/// Tags: a list, or a string with commas. In a list numbers and booleans are tags, too, though none
/// that the command line can name: as in Ansible `--tags 5` does not mean the number.
pub(super) fn tags(node: &Node, problems: &mut Problems) -> Vec<Value> {
    let NodeKind::Sequence(items) = &node.kind else {
        let text = string(node, "`tags`", problems).unwrap_or_default();
        return text.split(',').map(|tag| Value::from(tag.trim())).collect();
    };
    let mut tags = Vec::new();
    for item in items {
        match &item.kind {
            NodeKind::Scalar(value) if !value.is_null() => tags.push(value.clone()),
            _ => drop(string(item, "a tag", problems)),
        }
    }
    tags
}

/// Variables, and where each stands.
pub(super) fn vars(
    node: &Node,
    problems: &mut Problems,
    places: &mut BTreeMap<String, Location>,
) -> Map<String, Value> {
    let mut vars = Map::new();
    if node.is_null() {
        return vars;
    }
    for (key, name, value) in entries(node, "`vars`", problems) {
        if !is_name(name) {
            problems.push(Problem::at(
                key.location.clone(),
                format!("`{name}` is not a valid variable name"),
            ));
        }
        places.insert(format!("vars.{name}"), value.location.clone());
        vars.insert(name.to_owned(), data(value, problems));
    }
    vars
}

/// What a node says: `!unsafe` and `!vault` text is kept apart until it is rendered, other tags are
/// refused.
pub(super) fn data(node: &Node, problems: &mut Problems) -> Value {
    match &node.kind {
        NodeKind::Tagged { tag, text } => tagged(tag, text, &node.location).unwrap_or_else(|| {
            problems.push(
                Problem::at(node.location.clone(), format!("unknown YAML tag `{tag}`"))
                    .hint("only `!unsafe` and `!vault` are supported here"),
            );
            Value::Null
        }),
        NodeKind::Sequence(items) => items.iter().map(|item| data(item, problems)).collect(),
        NodeKind::Mapping(pairs) => Value::Object(
            pairs.iter().map(|(key, value)| (key.key_text(), data(value, problems))).collect(),
        ),
        NodeKind::Scalar(value) => value.clone(),
    }
}

/// The text behind a tag; `None` when the tag means nothing.
fn tagged(tag: &str, text: &str, at: &Location) -> Option<Value> {
    match tag {
        "!unsafe" => Some(never_rendered(Value::from(text))),
        "!vault" | "!vault-encrypted" => {
            Some(Sealed { text: text.to_owned(), location: Some(at.clone()) }.value())
        }
        _ => None,
    }
}

/// One value or a list of them, each with its place.
pub(super) fn one_or_more(node: &Node) -> Vec<&Node> {
    match &node.kind {
        NodeKind::Sequence(items) => items.iter().collect(),
        NodeKind::Scalar(Value::Null) => Vec::new(),
        _ => vec![node],
    }
}

/// Names: a list, or a single one.
pub(super) fn names(node: &Node, what: &str, problems: &mut Problems) -> Vec<String> {
    one_or_more(node).into_iter().filter_map(|one| string(one, what, problems)).collect()
}

/// The names of handlers, or templates of them: a list, or a single one. Numbers are text.
pub(super) fn notified(node: &Node, problems: &mut Problems) -> Vec<Templated> {
    let mut names = Vec::new();
    for one in one_or_more(node) {
        let value = match &one.kind {
            NodeKind::Scalar(Value::Number(number)) => Value::from(number.to_string()),
            _ => match string(one, "the name of a handler", problems) {
                Some(name) => Value::from(name),
                None => continue,
            },
        };
        names.push(Templated { value, location: one.location.clone() });
    }
    names
}

/// One of the keywords that plays, blocks and tasks share; `false` when it is none.
pub(super) fn keyword(
    keywords: &mut Keywords,
    name: &str,
    node: &Node,
    problems: &mut Problems,
) -> bool {
    let slot = match name {
        "become" => &mut keywords.r#become,
        "become_user" => &mut keywords.become_user,
        "become_method" => &mut keywords.become_method,
        "become_flags" => &mut keywords.become_flags,
        "become_exe" => &mut keywords.become_exe,
        "remote_user" => &mut keywords.remote_user,
        "port" => &mut keywords.port,
        "connection" => &mut keywords.connection,
        "ignore_errors" => &mut keywords.ignore_errors,
        "ignore_unreachable" => &mut keywords.ignore_unreachable,
        "run_once" => &mut keywords.run_once,
        "check_mode" => &mut keywords.check_mode,
        "diff" => &mut keywords.diff,
        "no_log" => &mut keywords.no_log,
        "timeout" => &mut keywords.timeout,
        "throttle" => &mut keywords.throttle,
        "any_errors_fatal" => &mut keywords.any_errors_fatal,
        "environment" => {
            environment(keywords, node, problems);
            return true;
        }
        "tags" => {
            keywords.tags.extend(tags(node, problems));
            return true;
        }
        _ => return false,
    };
    *slot = Some(templated(node, problems));
    true
}

fn environment(keywords: &mut Keywords, node: &Node, problems: &mut Problems) {
    let parts: Vec<&Node> = match &node.kind {
        NodeKind::Sequence(items) => items.iter().collect(),
        _ => vec![node],
    };
    for part in parts {
        match &part.kind {
            NodeKind::Mapping(_) | NodeKind::Scalar(Value::String(_)) => {
                keywords.environment.push(templated(part, problems));
            }
            NodeKind::Scalar(Value::Null) => {}
            _ => problems.push(part.must_be("`environment`", "a mapping")),
        }
    }
}

//! What a node is to be, against what it is: one patch, or nothing to do.

#[cfg(test)]
mod tests;

use crate::clients::kubectl::{Node, Taint};
use crate::steps::args::wrong;
use crate::steps::{Args, ModuleError, diff};
use serde_json::{Map, Value, json};

/// The taint by which an operator says that a machine is off (Kubernetes 1.28): volumes are let go
/// at once.
pub(super) const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute";

const EFFECTS: [&str; 3] = ["NoExecute", "NoSchedule", "PreferNoSchedule"];

/// What is wanted of a node; what it does not name stays.
#[derive(Debug, Default)]
pub(super) struct WantedNode {
    /// `None` takes the label away.
    labels: Vec<(String, Option<String>)>,
    annotations: Vec<(String, Option<String>)>,
    taints: Vec<WantedTaint>,
    unschedulable: Option<bool>,
}

#[derive(Debug, PartialEq, Eq)]
enum WantedTaint {
    There(Taint),
    /// Gone with this key, and with this effect if one is named.
    Gone(String, Option<String>),
}

/// How a node becomes what it is to be.
#[derive(Debug, PartialEq)]
pub(super) struct Change {
    /// A JSON patch that replaces the list of taints, and fails if that list has changed since it was read.
    pub(super) taints: Option<Value>,
    /// A merge patch for the other fields. It has no resource version, because nodes change all the time.
    pub(super) fields: Option<Value>,
    /// What it does, for people.
    pub(super) said: String,
    /// The same line by line.
    pub(super) diff: String,
}

impl WantedNode {
    /// The labels, annotations and taints that a task names.
    pub(super) fn read(args: &Args) -> Result<Self, ModuleError> {
        let taints = args.list("taints")?;
        let taints = taints.iter().map(|text| WantedTaint::read(text));
        Ok(Self {
            labels: texts(args, "labels")?,
            annotations: texts(args, "annotations")?,
            taints: taints.collect::<Result<_, _>>()?,
            unschedulable: None,
        })
    }

    /// No new pods.
    pub(super) fn cordoned() -> Self {
        Self { unschedulable: Some(true), ..Self::default() }
    }

    /// New pods again; a machine that is in service is not out of service.
    pub(super) fn uncordoned() -> Result<Self, ModuleError> {
        let gone = WantedTaint::read(&format!("{}-", OUT_OF_SERVICE.replace("=nodeshutdown", "")))?;
        Ok(Self { unschedulable: Some(false), taints: vec![gone], ..Self::default() })
    }

    /// No new pods, and known to be off.
    pub(super) fn out_of_service() -> Result<Self, ModuleError> {
        Ok(Self { taints: vec![WantedTaint::read(OUT_OF_SERVICE)?], ..Self::cordoned() })
    }

    /// Whether nothing is wanted at all.
    pub(super) fn is_empty(&self) -> bool {
        self.labels.is_empty() && self.annotations.is_empty() && self.taints.is_empty()
    }

    /// What has to change on the node; `None` when it is already up to date.
    pub(super) fn change(&self, node: &Node) -> Option<Change> {
        let mut fields = Value::Null;
        let mut after = node.clone();
        for (name, wanted, now) in [
            ("labels", &self.labels, &mut after.labels),
            ("annotations", &self.annotations, &mut after.annotations),
        ] {
            let part = merge(wanted, now);
            if !part.is_empty() {
                fields["metadata"][name] = Value::Object(part);
            }
        }
        for taint in &self.taints {
            taint.apply(&mut after.taints);
        }
        let taints =
            (after.taints != node.taints).then(|| replace_taints(&node.taints, &after.taints));
        if let Some(wanted) = self.unschedulable.filter(|wanted| *wanted != node.unschedulable) {
            after.unschedulable = wanted;
            fields["spec"]["unschedulable"] = json!(wanted.then_some(true));
        }
        if taints.is_none() && fields.is_null() {
            return None;
        }
        let (before, after) = (picture(node), picture(&after));
        Some(Change {
            taints,
            fields: (!fields.is_null()).then_some(fields),
            said: difference(&before, &after),
            diff: diff::lines(&format!("node {}", node.name), &text(&before), &text(&after)),
        })
    }
}

/// Returns the JSON patch for [`Change::taints`].
fn replace_taints(before: &[Taint], after: &[Taint]) -> Value {
    let list = |taints: &[Taint]| taints.iter().map(Taint::entry).collect::<Value>();
    // The API omits an empty list, and a missing field passes a test for `null`.
    let before = (!before.is_empty()).then(|| list(before));
    json!([
        {"op": "test", "path": "/spec/taints", "value": before},
        {"op": "add", "path": "/spec/taints", "value": list(after)},
    ])
}

impl WantedTaint {
    /// `key=value:Effect` or `key:Effect`; with `-` behind it, or `key-`, it is to be gone.
    fn read(text: &str) -> Result<Self, ModuleError> {
        let unfit = || {
            let how = "must be `key=value:Effect`, `key:Effect`, or one of them with `-` behind it";
            let effects = EFFECTS.join("`, `");
            wrong("taints", format!("{how}, with the effect `{effects}`, not `{text}`"))
        };
        let gone = text.strip_suffix('-');
        let (what, effect) = match gone.unwrap_or(text).rsplit_once(':') {
            Some((what, effect)) => (what, Some(effect)),
            None => (gone.ok_or_else(unfit)?, None),
        };
        let (key, value) = what.split_once('=').unwrap_or((what, ""));
        if key.is_empty() || effect.is_some_and(|effect| !EFFECTS.contains(&effect)) {
            return Err(unfit());
        }
        match (gone, effect) {
            (None, Some(effect)) => Ok(Self::There(Taint {
                key: key.to_owned(),
                value: value.to_owned(),
                effect: effect.to_owned(),
                rest: Map::new(),
            })),
            (None, None) => Err(unfit()),
            (Some(_), effect) => Ok(Self::Gone(key.to_owned(), effect.map(str::to_owned))),
        }
    }

    fn apply(&self, taints: &mut Vec<Taint>) {
        match self {
            Self::There(wanted) => match taints.iter_mut().find(|one| one.same_place(wanted)) {
                Some(there) if there.value == wanted.value => {}
                Some(there) => *there = wanted.clone(),
                None => taints.push(wanted.clone()),
            },
            Self::Gone(key, effect) => taints.retain(|one| {
                one.key != *key || effect.as_ref().is_some_and(|effect| *effect != one.effect)
            }),
        }
    }
}

/// A mapping whose values are texts; an empty one (`null`) takes the name away.
fn texts(
    args: &Args,
    argument: &'static str,
) -> Result<Vec<(String, Option<String>)>, ModuleError> {
    let map = match args.0.get(argument) {
        None | Some(Value::Null) => return Ok(Vec::new()),
        Some(Value::Object(map)) => map,
        Some(other) => return Err(wrong(argument, format!("must be a mapping, not {other}"))),
    };
    map.iter()
        .map(|(name, value)| match value {
            Value::Null => Ok((name.clone(), None)),
            Value::String(text) => Ok((name.clone(), Some(text.clone()))),
            Value::Bool(_) | Value::Number(_) => Ok((name.clone(), Some(value.to_string()))),
            other => Err(wrong(argument, format!("`{name}` must be a text, not {other}"))),
        })
        .collect()
}

/// The part of a merge patch that makes `now` hold what is wanted, which `now` does afterwards.
fn merge(wanted: &[(String, Option<String>)], now: &mut Map<String, Value>) -> Map<String, Value> {
    let mut part = Map::new();
    for (name, value) in wanted {
        let value = value.as_ref().map(|value| json!(value));
        if now.get(name) == value.as_ref() {
            continue;
        }
        match &value {
            Some(value) => now.insert(name.clone(), value.clone()),
            None => now.shift_remove(name),
        };
        part.insert(name.clone(), value.unwrap_or(Value::Null));
    }
    part
}

/// What can be changed of a node, a line each.
fn picture(node: &Node) -> Vec<String> {
    let pairs = |kind: &str, map: &Map<String, Value>| -> Vec<String> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        map.iter().map(|(name, value)| format!("{kind} {name}={}", text(value))).collect()
    };
    let mut lines = pairs("label", &node.labels);
    lines.extend(pairs("annotation", &node.annotations));
    lines.extend(node.taints.iter().map(|taint| format!("taint {}", taint.text())));
    lines.push(CORDON[usize::from(node.unschedulable)].to_owned());
    lines.sort();
    lines
}

/// The line of a node that is schedulable, and of one that is not. Each replaces the other.
const CORDON: [&str; 2] = ["not cordoned", "cordoned"];

fn text(lines: &[String]) -> String {
    lines.join("\n") + "\n"
}

/// The lines that come and those that go, in a sentence.
fn difference(before: &[String], after: &[String]) -> String {
    let came = after.iter().filter(|line| !before.contains(line)).cloned();
    let went =
        before.iter().filter(|line| !after.contains(line) && !CORDON.contains(&line.as_str()));
    came.chain(went.map(|line| format!("no {line}"))).collect::<Vec<_>>().join(", ")
}

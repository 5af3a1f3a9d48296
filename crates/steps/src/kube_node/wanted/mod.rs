//! Compares a node with its desired state, and computes the patches.

#[cfg(test)]
mod tests;

use crate::args::wrong;
use crate::{Args, ModuleError, diff};
use rrecover_clients::kubectl::{Node, Taint};
use serde_json::{Map, Value, json};

/// The taint that marks a machine as powered off, so that its volumes are released at once (Kubernetes 1.28).
pub(super) const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute";

const EFFECTS: [&str; 3] = ["NoExecute", "NoSchedule", "PreferNoSchedule"];

/// The desired state of a node. Anything not listed stays unchanged.
#[derive(Debug, Default)]
pub(super) struct WantedNode {
    /// The labels to set. A value of `None` removes the label.
    labels: Vec<(String, Option<String>)>,
    annotations: Vec<(String, Option<String>)>,
    taints: Vec<WantedTaint>,
    unschedulable: Option<bool>,
}

#[derive(Debug, PartialEq, Eq)]
enum WantedTaint {
    There(Taint),
    /// Removes the taints with this key, or only the one with this effect if an effect is given.
    Gone(String, Option<String>),
}

#[derive(Debug, PartialEq)]
pub(super) struct Change {
    /// A JSON patch that replaces the list of taints, and fails if that list has changed since it was read.
    pub(super) taints: Option<Value>,
    /// A merge patch for the other fields. It has no resource version, because nodes change all the time.
    pub(super) fields: Option<Value>,
    /// A summary of the changes to the node, shown to the operator.
    pub(super) said: String,
    pub(super) diff: String,
}

impl WantedNode {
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

    pub(super) fn cordoned() -> Self {
        Self { unschedulable: Some(true), ..Self::default() }
    }

    /// Returns the state of a schedulable node without the out-of-service taint.
    pub(super) fn uncordoned() -> Result<Self, ModuleError> {
        let gone = WantedTaint::read(&format!("{}-", OUT_OF_SERVICE.replace("=nodeshutdown", "")))?;
        Ok(Self { unschedulable: Some(false), taints: vec![gone], ..Self::default() })
    }

    pub(super) fn out_of_service() -> Result<Self, ModuleError> {
        Ok(Self { taints: vec![WantedTaint::read(OUT_OF_SERVICE)?], ..Self::cordoned() })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.labels.is_empty() && self.annotations.is_empty() && self.taints.is_empty()
    }

    /// Returns the change that the node needs, or `None` if it is up to date.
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
    /// Parses `key=value:Effect` or `key:Effect`. A trailing `-`, also as in `key-`, means removal.
    fn read(text: &str) -> Result<Self, ModuleError> {
        let unfit = || {
            let how = "must be `key=value:Effect`, `key:Effect`, or either with a trailing `-`";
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

/// Reads an argument that maps names to strings. A `null` value means removal.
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
            other => Err(wrong(argument, format!("`{name}` must be a string, not {other}"))),
        })
        .collect()
}

/// Applies `wanted` to `now`, and returns the changed entries as a merge patch.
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

/// Describes the node as sorted lines: one per label, annotation and taint, and one that says whether it is cordoned.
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

/// The line that [`picture`] prints for a schedulable node and for an unschedulable node.
const CORDON: [&str; 2] = ["not cordoned", "cordoned"];

fn text(lines: &[String]) -> String {
    lines.join("\n") + "\n"
}

/// Summarizes the added and removed lines in one sentence.
fn difference(before: &[String], after: &[String]) -> String {
    let came = after.iter().filter(|line| !before.contains(line)).cloned();
    let went =
        before.iter().filter(|line| !after.contains(line) && !CORDON.contains(&line.as_str()));
    came.chain(went.map(|line| format!("no {line}"))).collect::<Vec<_>>().join(", ")
}

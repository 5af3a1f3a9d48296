//! Gives restored objects their field managers back, so that their owners' next apply works as without the restore.
//!
//! It does no I/O. The result depends only on the cluster's current state, so running a restore again completes it.

use super::chosen::owners;
use super::request::MANAGER;
use super::text;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// Fields, each as its path in `fieldsV1`.
type Fields = BTreeSet<Vec<String>>;

fn entries(object: &Value) -> impl Iterator<Item = &Value> {
    object["metadata"]["managedFields"].as_array().into_iter().flatten()
}

fn is_ours(entry: &Value) -> bool {
    text(entry, "/manager").starts_with(MANAGER)
}

/// Returns the live object with the managers of the `saved` one; `None` if no restore manages any of its fields. Fields
/// that only the live object has stay with their managers.
pub(super) fn restored(saved: &Value, live: &Value) -> Option<Value> {
    entries(live).find(|entry| is_ours(entry))?;
    let is_status = |entry: &&Value| entry["subresource"] == "status";
    let old = entries(saved).filter(|entry| !is_ours(entry) && !is_status(entry));
    let mut all: Vec<(Value, Fields)> = old
        .map(|entry| (entry.clone(), fields(&with_new_owners(&entry["fieldsV1"], saved, live))))
        .collect();
    let taken: Fields = all.iter().flat_map(|(_, fields)| fields.clone()).collect();
    for entry in entries(live).filter(|entry| !is_ours(entry)) {
        let own = fields(&entry["fieldsV1"]).into_iter().filter(|field| !taken.contains(field));
        let is_same = |other: &Value| {
            ["manager", "operation", "subresource"].iter().all(|key| other[key] == entry[key])
        };
        match all.iter_mut().find(|(other, _)| is_same(other)) {
            Some((_, fields)) => fields.extend(own),
            None => all.push((entry.clone(), own.collect())),
        }
    }
    all.retain(|(_, fields)| !fields.is_empty());
    let with_tree = |(mut entry, fields): (Value, Fields)| {
        entry["fieldsV1"] = tree(&fields);
        entry
    };
    let mut object = live.clone();
    // The API server ignores an empty list, and takes one empty entry for "none".
    object["metadata"]["managedFields"] =
        if all.is_empty() { json!([{}]) } else { all.into_iter().map(with_tree).collect() };
    Some(object)
}

/// Owner references are keyed by their owners' UIDs, which a restore changes.
fn with_new_owners(tree: &Value, saved: &Value, live: &Value) -> Value {
    let mut written = tree.to_string();
    for old in owners(saved).filter(|old| !text(old, "/uid").is_empty()) {
        if let Some(new) =
            owners(live).find(|new| new["kind"] == old["kind"] && new["name"] == old["name"])
        {
            written = written.replace(text(old, "/uid"), text(new, "/uid"));
        }
    }
    serde_json::from_str(&written).unwrap_or_default()
}

/// A field is in the set if its node is empty, or has the key `.`.
fn fields(tree: &Value) -> Fields {
    let of_child = |(key, child): (&String, &Value)| -> Fields {
        if key == "." {
            return [Vec::new()].into();
        }
        let below = Some(fields(child))
            .filter(|below| !below.is_empty())
            .unwrap_or_else(|| [Vec::new()].into());
        below.into_iter().map(|path| [vec![key.clone()], path].concat()).collect()
    };
    tree.as_object().into_iter().flatten().flat_map(of_child).collect()
}

fn tree(fields: &Fields) -> Value {
    let mut root = json!({});
    // A field sorts before those below it.
    for path in fields {
        let mut node = &mut root;
        for key in path {
            node = &mut node[key];
            if node.as_object().is_some_and(Map::is_empty) {
                node["."] = json!({});
            }
        }
        *node = json!({});
    }
    root
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(managers: &[(&str, Value)]) -> Value {
        let entry = |(name, data): &(&str, Value)| json!({"manager": name, "operation": "Apply", "fieldsV1": {"f:data": data}});
        json!({"metadata": {"managedFields": managers.iter().map(entry).collect::<Value>()}})
    }

    #[test]
    fn saved_fields_go_back_to_their_managers_and_newer_ones_stay_with_theirs() {
        let saved = object(&[("helm", json!({".": {}, "f:a": {}, "f:b": {}}))]);
        let ours = ("rrecover", json!({"f:a": {}, "f:b": {}}));
        assert_eq!(restored(&saved, &object(std::slice::from_ref(&ours))), Some(saved.clone()));
        let live = object(&[
            ("editor", json!({"f:a": {}, "f:d": {}})),
            ("helm", json!({"f:c": {}})),
            ours.clone(),
        ]);
        let expected = object(&[
            ("helm", json!({".": {}, "f:a": {}, "f:b": {}, "f:c": {}})),
            ("editor", json!({"f:d": {}})),
        ]);
        assert_eq!(restored(&saved, &live), Some(expected.clone()));
        assert_eq!(restored(&saved, &expected), None);
        assert_eq!(
            restored(&json!({}), &object(&[ours])).unwrap()["metadata"]["managedFields"],
            json!([{}])
        );
    }
}

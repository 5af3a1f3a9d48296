//! Reads whole objects and hashes their content, to tell whether a later write really changed an object.

use super::inventory::{Key, Metadata, all_of};
use super::read::Take;
use super::{Api, Kind, ReadError, Selection, text};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

/// The one that a controller puts into every namespace.
pub(super) const OF_EVERY_NAMESPACE: &str = "kube-root-ca.crt";
/// The service account that every namespace has; only the whole object shows whether somebody has changed it.
pub(super) const MAYBE_UNCHANGED: &str = "default";

/// To ask for one object takes as long as to list so many.
const ONE_COSTS: usize = 50;

/// What some objects of an API server hold.
#[derive(Debug, Default)]
pub(super) struct Contents {
    /// Digests of what matters of each; `None` for what is generated. What is gone by now is not in it.
    pub(super) digests: HashMap<Key, Option<[u8; 16]>>,
    /// Kinds that could not be read, and why.
    pub(super) unread: BTreeMap<Arc<str>, String>,
}

impl Contents {
    /// Reads the `wanted` objects: one by one, or where they are many, with all others of their kind.
    pub(super) async fn of(
        api: &Api<'_>,
        kinds: &[Kind],
        counts: &BTreeMap<Arc<str>, usize>,
        wanted: Arc<HashSet<Key>>,
        all: bool,
    ) -> Result<Self, ReadError> {
        let mut paths = BTreeMap::new();
        for (name, count) in counts {
            let Some(kind) = kinds.iter().find(|kind| *kind.name == **name) else { continue };
            let keys: Vec<&Key> = wanted.iter().filter(|(of, _)| of == name).collect();
            if keys.len() * ONE_COSTS > *count {
                paths.insert(all_of(&kind.path), Arc::clone(name));
            } else {
                paths.extend(keys.iter().map(|(_, place)| (one(kind, place), Arc::clone(name))));
            }
        }
        if paths.is_empty() {
            return Ok(Self::default());
        }
        let asked: Vec<String> = paths.keys().cloned().collect();
        let reading = Reading { all, kinds: paths, wanted, contents: Self::default() };
        Ok(api.read(&asked, reading).await?.contents)
    }
}

/// The path of a list that has one object.
fn one(kind: &Kind, place: &str) -> String {
    let (namespace, name) = place.split_once('/').unwrap_or_default();
    let namespace = Some(namespace).filter(|namespace| !namespace.is_empty()).map(str::to_owned);
    Selection { namespace, name: Some(name.to_owned()), ..Selection::default() }.path(kind)
}

struct Reading {
    all: bool,
    /// By the paths that they are asked for with.
    kinds: BTreeMap<String, Arc<str>>,
    wanted: Arc<HashSet<Key>>,
    contents: Contents,
}

impl Take for Reading {
    fn item(&mut self, path: &str, mut item: Value) {
        let Some(kind) = self.kinds.get(path) else { return };
        let place =
            format!("{}/{}", text(&item, "/metadata/namespace"), text(&item, "/metadata/name"));
        let key = (Arc::clone(kind), place.into());
        if self.wanted.contains(&key) {
            let counts = self.all || !is_generated(kind, &item);
            strip(&mut item, self.all);
            self.contents.digests.insert(key, counts.then(|| digest(&item)));
        }
    }

    fn refused(&mut self, path: &str, reason: String) {
        if let Some(kind) = self.kinds.get(path) {
            self.contents.unread.insert(Arc::clone(kind), reason);
        }
    }
}

/// Whether Kubernetes creates it again by itself.
pub(super) fn is_generated(kind: &str, item: &Value) -> bool {
    let said = ["apiVersion", "kind", "metadata"];
    let empty =
        item.as_object().is_some_and(|item| item.keys().all(|key| said.contains(&key.as_str())));
    let unchanged = kind == "ServiceAccount"
        && text(item, "/metadata/name") == MAYBE_UNCHANGED
        && empty
        && ["annotations", "labels"].iter().all(|key| item["metadata"][key].is_null());
    unchanged || Metadata::from(&item["metadata"]).is_generated(kind)
}

/// Takes out what differs between two objects that are the same to whoever wrote them.
pub(super) fn strip(item: &mut Value, all: bool) {
    let Some(item) = item.as_object_mut() else { return };
    for key in ["apiVersion", "kind"] {
        item.remove(key);
    }
    if !all {
        item.remove("status");
    }
    if let Some(metadata) = item.get_mut("metadata").and_then(Value::as_object_mut) {
        let written = [
            "creationTimestamp",
            "generation",
            "managedFields",
            "resourceVersion",
            "selfLink",
            "uid",
        ];
        for key in written {
            metadata.remove(key);
        }
        if let Some(annotations) = metadata.get_mut("annotations").and_then(Value::as_object_mut) {
            // A controller counts there how often it has changed.
            annotations.remove("deployment.kubernetes.io/revision");
            if annotations.is_empty() {
                metadata.remove("annotations");
            }
        }
    }
}

pub(super) fn digest(item: &Value) -> [u8; 16] {
    let mut hash = Sha256::new();
    add(&mut hash, item);
    let mut short = [0; 16];
    short.copy_from_slice(&hash.finalize()[..16]);
    short
}

/// The order of keys says nothing.
fn add(hash: &mut Sha256, value: &Value) {
    match value {
        Value::Object(map) => {
            let mut keys: Vec<&String> = map.keys().collect();
            keys.sort_unstable();
            hash.update(b"{");
            for key in keys {
                hash.update(key.as_bytes());
                hash.update(b"\0");
                add(hash, &map[key]);
            }
            hash.update(b"}");
        }
        Value::Array(items) => {
            hash.update(b"[");
            for item in items {
                add(hash, item);
            }
            hash.update(b"]");
        }
        one => hash.update(one.to_string().as_bytes()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn what_controllers_make_is_left_out() {
        let owned = |by: &str| {
            let owner = json!({"controller": true, "apiVersion": by});
            json!({"metadata": {"name": "x", "ownerReferences": [owner]}})
        };
        assert!(is_generated("Pod", &owned("apps/v1")));
        assert!(!is_generated("Pod", &owned("example.com/v1")));
        assert!(!is_generated("Secret", &owned("apps/v1")));
        assert!(is_generated("ServiceAccount", &json!({"metadata": {"name": "default"}})));
        let with_role = json!({"metadata": {"name": "default", "annotations": {"role": "x"}}});
        assert!(!is_generated("ServiceAccount", &with_role));
        assert!(!is_generated("ConfigMap", &json!({"metadata": {"name": "default"}})));
        let root = json!({"metadata": {"name": "kube-root-ca.crt"}, "data": {}});
        assert!(is_generated("ConfigMap", &root));
    }

    #[test]
    fn what_a_controller_notes_is_no_change() {
        let noted = json!({"annotations": {"deployment.kubernetes.io/revision": "1"}});
        let (mut old, mut new) = (json!({"metadata": {}}), json!({"metadata": noted}));
        strip(&mut old, false);
        strip(&mut new, false);
        assert_eq!(old, new);
    }

    #[test]
    fn the_order_of_keys_says_nothing() {
        assert_eq!(digest(&json!({"a": 1, "b": [2, 3]})), digest(&json!({"b": [2, 3], "a": 1})));
        assert_ne!(digest(&json!({"b": [2, 3]})), digest(&json!({"b": [3, 2]})));
    }
}

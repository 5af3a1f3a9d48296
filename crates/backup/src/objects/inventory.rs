//! Lists the objects of an API server. Only metadata is requested: it arrives much faster than whole objects, and
//! identifies the last write to each object.

use super::content::OF_EVERY_NAMESPACE;
use super::paging::FIRST_PAGE;
use super::read::{Take, json};
use super::{Api, Kind, ReadError, kinds};
use bytes::Bytes;
use jiff::Timestamp;
use prost::Message;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::io::{self, Read};
use std::sync::Arc;

/// How many objects an API server has.
#[derive(Debug, Default)]
pub struct Inventory {
    /// Of each kind.
    pub counts: BTreeMap<Arc<str>, usize>,
    /// Kinds that could not be listed, and why.
    pub unread: BTreeMap<Arc<str>, String>,
    /// How many were not counted because Kubernetes creates them itself.
    pub generated: usize,
}

/// An object's kind, and its namespace and name with a `/` between.
pub(super) type Key = (Arc<str>, Box<str>);

/// What its metadata says of an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Seen {
    /// Two with the same one are the same object, and nobody has written to it in between.
    pub(super) write: [u8; 16],
    /// When it was made, in seconds since 1970.
    pub(super) made: i64,
}

impl Inventory {
    /// Lists everything, also what is generated.
    pub async fn of(api: &Api<'_>) -> Result<Self, ReadError> {
        let kinds = kinds(api, true).await?;
        Self::list(api, &kinds, true, |_, _| ()).await
    }

    /// Lists the objects of these kinds, and hands each to `each`; what is generated only with `all`.
    pub(super) async fn list(
        api: &Api<'_>,
        kinds: &[Kind],
        all: bool,
        each: impl FnMut(Key, Seen) + Send + 'static,
    ) -> Result<Self, ReadError> {
        let kinds = by_path(kinds);
        let paths: Vec<String> = kinds.keys().cloned().collect();
        let listing = Listing { all, kinds, inventory: Self::default(), each };
        Ok(api.read(&paths, listing).await?.inventory)
    }

    /// How many objects there are.
    pub fn len(&self) -> usize {
        self.counts.values().sum()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }
}

/// Where all objects of each kind are listed. Some are listed in two groups: once is enough.
fn by_path(kinds: &[Kind]) -> BTreeMap<String, Arc<str>> {
    let names: BTreeMap<&str, &str> =
        kinds.iter().rev().map(|kind| (kind.name.as_str(), kind.path.as_str())).collect();
    names.into_iter().map(|(name, path)| (all_of(path), name.into())).collect()
}

/// The path of a list in pages.
pub(super) fn all_of(path: &str) -> String {
    format!("{path}?{FIRST_PAGE}")
}

struct Listing<F> {
    all: bool,
    /// By the paths that they are asked for with.
    kinds: BTreeMap<String, Arc<str>>,
    inventory: Inventory,
    each: F,
}

impl<F: FnMut(Key, Seen) + Send + 'static> Take for Listing<F> {
    // Kubernetes' own form takes it half of the time that JSON does, and a quarter of the space.
    const ANSWER: &str =
        "application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

    fn page(&mut self, path: &str, page: &mut dyn Read) -> io::Result<String> {
        let mut start = [0; MAGIC.len()];
        page.read_exact(&mut start)?;
        if start != *MAGIC {
            return json(path, &mut (&start[..]).chain(page), self);
        }
        let mut bytes = Vec::new();
        page.read_to_end(&mut bytes)?;
        let envelope = Envelope::decode(Bytes::from(bytes)).map_err(io::Error::other)?;
        let list = List::decode(envelope.raw).map_err(io::Error::other)?;
        for metadata in list.items.into_iter().filter_map(|item| item.metadata) {
            self.add(path, &metadata);
        }
        Ok(list.metadata.unwrap_or_default().next)
    }

    fn item(&mut self, path: &str, item: Value) {
        self.add(path, &Metadata::from(&item["metadata"]));
    }

    fn refused(&mut self, path: &str, reason: String) {
        if let Some(kind) = self.kinds.get(path) {
            self.inventory.unread.insert(Arc::clone(kind), reason);
        }
    }
}

impl<F: FnMut(Key, Seen)> Listing<F> {
    fn add(&mut self, path: &str, metadata: &Metadata) {
        let Some(kind) = self.kinds.get(path) else { return };
        if self.all || !metadata.is_generated(kind) {
            *self.inventory.counts.entry(Arc::clone(kind)).or_default() += 1;
            (self.each)(metadata.key(kind), metadata.seen());
        } else {
            self.inventory.generated += 1;
        }
    }
}

/// What Kubernetes' binary form begins with.
const MAGIC: &[u8; 4] = b"k8s\0";

/// What Kubernetes puts around everything in that form.
#[derive(Clone, PartialEq, Message)]
struct Envelope {
    #[prost(bytes = "bytes", tag = "2")]
    raw: Bytes,
}

#[derive(Clone, PartialEq, Message)]
struct ListMetadata {
    /// The token of the next page.
    #[prost(string, tag = "3")]
    next: String,
}

#[derive(Clone, PartialEq, Message)]
struct List {
    #[prost(message, optional, tag = "1")]
    metadata: Option<ListMetadata>,
    #[prost(message, repeated, tag = "2")]
    items: Vec<Listed>,
}

#[derive(Clone, PartialEq, Message)]
struct Listed {
    #[prost(message, optional, tag = "1")]
    metadata: Option<Metadata>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Metadata {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "3")]
    namespace: String,
    #[prost(string, tag = "5")]
    uid: String,
    #[prost(string, tag = "6")]
    version: String,
    #[prost(message, optional, tag = "8")]
    made: Option<Time>,
    #[prost(btree_map = "string, string", tag = "11")]
    labels: BTreeMap<String, String>,
    #[prost(message, repeated, tag = "13")]
    owners: Vec<Owner>,
    #[prost(message, repeated, tag = "17")]
    writers: Vec<Writer>,
}

/// In seconds since 1970.
#[derive(Clone, Copy, PartialEq, Message)]
struct Time {
    #[prost(int64, tag = "1")]
    seconds: i64,
}

#[derive(Clone, PartialEq, Message)]
struct Owner {
    #[prost(string, tag = "1")]
    kind: String,
    #[prost(string, tag = "5")]
    api_version: String,
    #[prost(bool, tag = "6")]
    controller: bool,
}

/// Somebody who has written to an object, and when they did so last.
#[derive(Clone, PartialEq, Message)]
struct Writer {
    #[prost(string, tag = "1")]
    manager: String,
    #[prost(message, optional, tag = "4")]
    time: Option<Time>,
}

impl From<&Value> for Metadata {
    fn from(value: &Value) -> Self {
        let text = |name: &str| value[name].as_str().unwrap_or_default().to_owned();
        let list = |name: &str| value[name].as_array().into_iter().flatten();
        let time = |value: &Value| {
            let time = value.as_str()?.parse::<Timestamp>().ok()?;
            Some(Time { seconds: time.as_second() })
        };
        Self {
            name: text("name"),
            namespace: text("namespace"),
            uid: text("uid"),
            version: text("resourceVersion"),
            made: time(&value["creationTimestamp"]),
            labels: serde_json::from_value(value["labels"].clone()).unwrap_or_default(),
            owners: list("ownerReferences")
                .map(|owner| Owner {
                    kind: super::text(owner, "/kind").to_owned(),
                    api_version: super::text(owner, "/apiVersion").to_owned(),
                    controller: owner["controller"] == true,
                })
                .collect(),
            writers: list("managedFields")
                .map(|writer| Writer {
                    manager: super::text(writer, "/manager").to_owned(),
                    time: time(&writer["time"]),
                })
                .collect(),
        }
    }
}

impl Metadata {
    /// Whether one of Kubernetes' own controllers creates it again. An operator may create something only once, or
    /// differently each time, such as a password.
    pub(super) fn is_generated(&self, kind: &str) -> bool {
        match kind {
            "ConfigMap" => self.name == OF_EVERY_NAMESPACE,
            "ControllerRevision" | "Job" | "Pod" | "ReplicaSet" | "ResourceClaim" => {
                self.owners.iter().any(|owner| owner.controller && !owner.api_version.contains('.'))
            }
            // That of an ephemeral volume. A pod does not start with one that is not its own.
            "PersistentVolumeClaim" => {
                self.owners.iter().any(|owner| owner.controller && owner.kind == "Pod")
            }
            "APIService" | "EndpointSlice" | "Endpoints" => {
                let managed = |(name, value): (&String, &String)| {
                    name == "kube-aggregator.kubernetes.io/automanaged"
                        || name.ends_with(".kubernetes.io/managed-by")
                            && (value.ends_with("-controller.k8s.io")
                                || value == "endpoint-controller")
                };
                let is_own = |writer: &Writer| {
                    ["kube-apiserver", "kube-controller-manager"].contains(&&*writer.manager)
                };
                self.labels.iter().any(managed)
                    || !self.writers.is_empty() && self.writers.iter().all(is_own)
            }
            _ => false,
        }
    }

    fn key(&self, kind: &Arc<str>) -> Key {
        (Arc::clone(kind), format!("{}/{}", self.namespace, self.name).into())
    }

    fn seen(&self) -> Seen {
        let mut hash = Sha256::new();
        for text in [&self.uid, &self.version] {
            hash.update(text.as_bytes());
            hash.update(b"\0");
        }
        // A restore turns the versions back: then the same one may mean another write, at another time.
        for time in self.writers.iter().filter_map(|writer| writer.time) {
            hash.update(time.seconds.to_be_bytes());
        }
        let mut write = [0; 16];
        write.copy_from_slice(&hash.finalize()[..16]);
        Seen { write, made: self.made.map_or(0, |made| made.seconds) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn every_write_is_seen() {
        let seen = |version: &str, day: u8| {
            let managed = json!([{"time": format!("2026-12-{day:02}T00:00:00Z")}]);
            let made = "1970-01-01T00:01:00Z";
            Metadata::from(&json!({
                "uid": "1", "resourceVersion": version, "creationTimestamp": made, "managedFields": managed,
            }))
            .seen()
        };
        assert_eq!(seen("5", 1), seen("5", 1));
        assert_ne!(seen("5", 1).write, seen("6", 1).write);
        assert_ne!(seen("5", 1).write, seen("5", 2).write);
        assert_eq!(seen("5", 1).made, 60);
    }

    #[test]
    fn only_what_the_controllers_of_kubernetes_create_is_left_out() {
        let owned = |version: &str| json!({"ownerReferences": [{"apiVersion": version, "controller": true}]});
        let written = |manager: &str| json!({"managedFields": [{"manager": manager}]});
        for (kind, metadata, generated) in [
            ("Pod", owned("apps/v1"), true),
            ("Pod", owned("example.com/v1"), false),
            ("Secret", owned("example.com/v1"), false),
            ("PersistentVolumeClaim", owned("apps/v1"), false),
            (
                "PersistentVolumeClaim",
                json!({"ownerReferences": [{"kind": "Pod", "controller": true}]}),
                true,
            ),
            ("ConfigMap", json!({"name": "kube-root-ca.crt"}), true),
            ("Endpoints", written("kube-controller-manager"), true),
            ("EndpointSlice", written("kubectl-create"), false),
        ] {
            assert_eq!(
                Metadata::from(&metadata).is_generated(kind),
                generated,
                "{kind} {metadata}"
            );
        }
    }

    /// Lists one page, and gives what was counted and seen.
    fn listed(page: &[u8]) -> (usize, Vec<Key>) {
        let (sender, keys) = std::sync::mpsc::channel();
        let kinds = BTreeMap::from([("/x".to_owned(), Arc::from("ConfigMap"))]);
        let each = move |key: Key, _: Seen| sender.send(key).unwrap();
        let mut listing = Listing { all: false, kinds, inventory: Inventory::default(), each };
        listing.page("/x", &mut &*page).unwrap();
        let count = listing.inventory.len();
        drop(listing);
        (count, keys.iter().collect())
    }

    #[test]
    fn both_forms_say_the_same() {
        let value = json!({"metadata": {"name": "a", "namespace": "n"}});
        let json = json!({"kind": "List", "items": [value]}).to_string();
        let item = Listed { metadata: Some(Metadata::from(&value["metadata"])) };
        let raw = List { metadata: None, items: vec![item] }.encode_to_vec().into();
        let binary = [MAGIC.to_vec(), Envelope { raw }.encode_to_vec()].concat();
        assert_eq!(listed(json.as_bytes()), (1, vec![("ConfigMap".into(), "n/a".into())]));
        assert_eq!(listed(&binary), listed(json.as_bytes()));
    }

    #[test]
    fn a_kind_that_two_groups_have_is_listed_once() {
        let kind = |name: &str, path: &str| Kind {
            name: name.to_owned(),
            path: path.to_owned(),
            namespaced: true,
        };
        let kinds = [
            kind("Event", "/api/v1/events"),
            kind("Event", "/apis/events.k8s.io/v1/events"),
            kind("Pod", "/api/v1/pods"),
        ];
        let paths: Vec<String> = by_path(&kinds).into_keys().collect();
        assert_eq!(paths, ["/api/v1/events?limit=500", "/api/v1/pods?limit=500"]);
    }
}

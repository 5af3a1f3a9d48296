//! Decodes Kubernetes objects from the protobuf encoding in which the API server stores them in etcd.

use indexmap::IndexMap;
use prost::Message;
use std::collections::BTreeMap;

/// What Kubernetes puts before an object.
const MAGIC: &[u8] = b"k8s\0";

/// The label and taint of control planes, under the new and the old name.
pub const CONTROL_PLANE_ROLES: [&str; 2] =
    ["node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"];

#[derive(Message)]
struct Envelope {
    #[prost(bytes, tag = "2")]
    object: Vec<u8>,
}

#[derive(Message)]
pub struct ConfigMap {
    #[prost(btree_map = "string, string", tag = "2")]
    pub data: BTreeMap<String, String>,
}

#[derive(Message)]
struct Node {
    #[prost(message, required, tag = "1")]
    metadata: Metadata,
    #[prost(message, required, tag = "2")]
    spec: Lists,
    #[prost(message, required, tag = "3")]
    status: Lists,
}

#[derive(Message)]
struct Metadata {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "5")]
    uid: String,
    #[prost(btree_map = "string, string", tag = "11")]
    labels: BTreeMap<String, String>,
}

/// A node's spec or status. The same field has the taints in one, and the addresses in the other.
#[derive(Message)]
struct Lists {
    #[prost(message, repeated, tag = "5")]
    items: Vec<Pair>,
}

/// A Node, as far as it has versions.
#[derive(Message)]
struct NodeVersions {
    #[prost(message, required, tag = "1")]
    metadata: Metadata,
    #[prost(message, required, tag = "3")]
    status: NodeStatus,
}

#[derive(Message)]
struct NodeStatus {
    #[prost(message, required, tag = "7")]
    info: NodeInfo,
}

#[derive(Message)]
struct NodeInfo {
    #[prost(string, tag = "6")]
    runtime: String,
    #[prost(string, tag = "7")]
    kubelet: String,
}

/// A taint's key and value, or an address's type and value.
#[derive(Message)]
struct Pair {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(string, tag = "2")]
    value: String,
}

/// The name, role and addresses of a Node.
pub struct StoredNode {
    /// The object's name.
    pub name: String,
    /// Whether it has the label of control planes.
    pub control_plane: bool,
    /// Whether it has their taint.
    pub tainted: bool,
    /// Its internal addresses.
    pub addresses: Vec<String>,
}

/// Any object, as far as it has metadata.
#[derive(Message)]
struct Object {
    #[prost(message, required, tag = "1")]
    metadata: Metadata,
}

/// Decodes the UID of a stored object.
pub fn uid(value: &[u8]) -> Option<String> {
    decode::<Object>(value).map(|it| it.metadata.uid).filter(|uid| !uid.is_empty())
}

/// Decodes a stored Node.
pub fn node(value: &[u8]) -> Option<StoredNode> {
    let Node { metadata, spec, status } = decode(value)?;
    let addresses = status.items.into_iter().filter(|it| it.key == "InternalIP");
    Some(StoredNode {
        control_plane: CONTROL_PLANE_ROLES.iter().any(|role| metadata.labels.contains_key(*role)),
        tainted: spec.items.iter().any(|taint| CONTROL_PLANE_ROLES.contains(&&*taint.key)),
        addresses: addresses.map(|it| it.value).collect(),
        name: metadata.name,
    })
}

/// Decodes a stored value; `None` if it is encrypted, or has another encoding.
pub fn decode<T: Message + Default>(value: &[u8]) -> Option<T> {
    T::decode(&*unwrapped(value)?).ok()
}

/// Returns the message in a stored value.
pub(super) fn unwrapped(value: &[u8]) -> Option<Vec<u8>> {
    Some(Envelope::decode(value.strip_prefix(MAGIC)?).ok()?.object)
}

/// Decodes the name of a stored Node, and its [`versions`].
pub fn node_versions(value: &[u8]) -> Option<(String, IndexMap<String, String>)> {
    let NodeVersions { metadata, status: NodeStatus { info } } = decode(value)?;
    Some((metadata.name, versions(&info.kubelet, &info.runtime)))
}

/// Converts a Node's `v1.36.3` and `containerd://2.1.4` to versions by the binary's name.
pub fn versions(kubelet: &str, runtime: &str) -> IndexMap<String, String> {
    let all = [("kubelet", kubelet)]
        .into_iter()
        .chain(runtime.split_once("://").filter(|(_, it)| *it != "Unknown"));
    all.map(|(name, version)| (name.to_owned(), version.trim_start_matches('v').to_owned()))
        .collect()
}

/// Returns the key that a stored value is encrypted with, as `PROVIDER:NAME`.
pub fn encryption_key(value: &[u8]) -> Option<String> {
    let mut parts =
        value.strip_prefix(b"k8s:enc:")?.split(|byte| *byte == b':').map(String::from_utf8_lossy);
    Some(format!("{}:{}", parts.next()?, parts.nth(1)?))
}

//! Parses a Node and its Lease, and decides whether the node is ready.

use super::Seen;
use super::json::{timestamp, typed};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// The maximum age of a running kubelet's heartbeat, in seconds. The kubelet sends one every 10 s, and the node
/// controller marks a node `Unknown` after 40 s.
pub(crate) const HEARTBEAT: i64 = 40;

/// The fields of a Node that the steps use.
#[derive(Debug, Clone)]
pub struct Node {
    pub name: String,
    pub uid: String,
    pub unschedulable: bool,
    pub labels: Map<String, Value>,
    pub annotations: Map<String, Value>,
    pub taints: Vec<Taint>,
    /// Type and address, in the API's order.
    pub addresses: Vec<(String, String)>,
    pub kubelet_version: String,
    /// The status of the `Ready` condition: `True`, `False` or `Unknown`.
    pub condition: String,
    pub reason: String,
    /// The time of the kubelet's last heartbeat, by the node's clock.
    pub heartbeat: Option<Timestamp>,
    /// The time at which the node was read, by the clock of the API server's host.
    pub seen: Timestamp,
}

/// An entry of a node's `spec.taints`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Taint {
    pub key: String,
    #[serde(default)]
    pub value: String,
    pub effect: String,
    /// The other fields, such as `timeAdded`, which are written back unchanged.
    #[serde(flatten)]
    pub rest: Map<String, Value>,
}

impl Taint {
    /// Formats the taint as kubectl does: `key=value:Effect`.
    pub fn text(&self) -> String {
        if self.value.is_empty() {
            return format!("{}:{}", self.key, self.effect);
        }
        format!("{}={}:{}", self.key, self.value, self.effect)
    }

    /// Returns the taint as an entry of `spec.taints`.
    pub fn entry(&self) -> Value {
        let mut entry = self.rest.clone();
        entry.insert("key".to_owned(), json!(self.key));
        entry.insert("effect".to_owned(), json!(self.effect));
        if !self.value.is_empty() {
            entry.insert("value".to_owned(), json!(self.value));
        }
        Value::Object(entry)
    }

    /// Returns whether both taints have the same key and effect, which must be unique on a node.
    pub fn same_place(&self, other: &Self) -> bool {
        self.key == other.key && self.effect == other.effect
    }
}

#[derive(Deserialize)]
struct Object {
    metadata: Metadata,
    #[serde(default)]
    spec: Spec,
    #[serde(default)]
    status: Status,
}

#[derive(Deserialize)]
struct Metadata {
    name: String,
    uid: String,
    #[serde(default)]
    labels: Map<String, Value>,
    #[serde(default)]
    annotations: Map<String, Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Spec {
    unschedulable: bool,
    taints: Vec<Taint>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Status {
    addresses: Vec<Address>,
    conditions: Vec<Condition>,
    node_info: NodeInfo,
}

#[derive(Deserialize)]
struct Address {
    #[serde(rename = "type")]
    kind: String,
    address: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Condition {
    #[serde(rename = "type")]
    kind: String,
    status: String,
    reason: String,
    message: String,
    last_heartbeat_time: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct NodeInfo {
    kubelet_version: String,
}

impl Node {
    /// Combines a Node with its Lease, which the kubelet renews as its heartbeat. Old kubelets have no lease.
    pub(super) fn read(seen: &Seen, lease: &Value) -> Result<Self, String> {
        let object: Object = typed("nodes", &seen.value)?;
        let ready = object.status.conditions.into_iter().find(|one| one.kind == "Ready");
        let ready = ready.unwrap_or_default();
        let renewed = lease["spec"]["renewTime"].as_str().and_then(timestamp);
        let posted = ready.last_heartbeat_time.as_deref().and_then(timestamp);
        let addresses = object.status.addresses.into_iter();
        Ok(Self {
            name: object.metadata.name,
            uid: object.metadata.uid,
            unschedulable: object.spec.unschedulable,
            labels: object.metadata.labels,
            annotations: object.metadata.annotations,
            taints: object.spec.taints,
            addresses: addresses.map(|one| (one.kind, one.address)).collect(),
            kubelet_version: object.status.node_info.kubelet_version,
            reason: joined(&ready.reason, &ready.message),
            condition: ready.status,
            heartbeat: renewed.max(posted),
            seen: seen.at,
        })
    }

    /// Returns the seconds since the kubelet's last heartbeat; negative if the node's clock is ahead.
    pub fn seconds_since_heartbeat(&self) -> Option<i64> {
        self.heartbeat.map(|heartbeat| self.seen.as_second() - heartbeat.as_second())
    }

    /// Checks that the node is `Ready` and has a recent heartbeat. The condition alone is not enough: it stays `True`
    /// on a dead node while no controller manager runs.
    pub fn ready(&self) -> Result<(), String> {
        self.called_ready()?;
        match self.seconds_since_heartbeat() {
            Some(seconds) if seconds.abs() <= HEARTBEAT => Ok(()),
            Some(seconds) if seconds < 0 => Err(format!(
                "the node's last heartbeat is {} s in the future: the node's clock is wrong",
                -seconds
            )),
            Some(seconds) => Err(format!("the last heartbeat was {seconds} s ago")),
            None => Err("the kubelet has never sent a heartbeat".to_owned()),
        }
    }

    /// Checks that the `Ready` condition is `True`, regardless of its age.
    pub fn called_ready(&self) -> Result<(), String> {
        match self.condition.as_str() {
            "True" => Ok(()),
            "" => Err("the kubelet has not reported its status yet".to_owned()),
            other => Err(format!("the Ready condition is {other}: {}", self.reason)),
        }
    }

    /// Returns the taints as `key=value:Effect`.
    pub fn taint_texts(&self) -> Vec<String> {
        self.taints.iter().map(Taint::text).collect()
    }
}

fn joined(reason: &str, message: &str) -> String {
    match (reason, message) {
        ("", "") => "no reason is given".to_owned(),
        (one, "") | ("", one) => one.to_owned(),
        (reason, message) => format!("{reason}: {message}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(at: &str, condition: &str) -> Seen {
        let value = json!({
            "kind": "Node",
            "metadata": {"name": "w1", "uid": "u", "resourceVersion": "7"},
            "spec": {"taints": [{"key": "k", "effect": "NoSchedule"}]},
            "status": {
                "addresses": [{"type": "InternalIP", "address": "10.0.0.1"}],
                "conditions": [
                    {"type": "MemoryPressure", "status": "False"},
                    {
                        "type": "Ready", "status": condition, "reason": "KubeletReady",
                        "lastHeartbeatTime": "2026-01-01T00:00:00Z",
                    },
                ],
            },
        });
        Seen { at: timestamp(at).unwrap(), value }
    }

    fn lease(at: &str) -> Value {
        json!({"spec": {"renewTime": at}})
    }

    #[test]
    fn ready_is_what_is_said_now_and_not_what_was_said_once() {
        let cases = [
            ("True", "2026-01-01T00:10:30Z", "2026-01-01T00:10:25.000000Z", Ok(())),
            ("True", "2026-01-01T00:11:05Z", "2026-01-01T00:10:25.000000Z", Ok(())),
            ("True", "2026-01-01T00:11:06Z", "2026-01-01T00:10:25.000000Z", Err("41 s ago")),
            ("True", "2026-01-01T00:00:10Z", "", Ok(())),
            ("True", "2026-01-01T00:01:10Z", "", Err("70 s ago")),
            ("True", "2026-01-01T00:00:00Z", "2026-01-01T00:10:00Z", Err("clock is wrong")),
            ("Unknown", "2026-01-01T00:00:01Z", "", Err("is Unknown: KubeletReady")),
            ("", "2026-01-01T00:00:01Z", "", Err("not reported its status")),
        ];
        for (condition, now, renewed, want) in cases {
            let node = Node::read(&seen(now, condition), &lease(renewed)).unwrap();
            match (node.ready(), want) {
                (Ok(()), Ok(())) => {}
                (Err(reason), Err(part)) if reason.contains(part) => {}
                (got, want) => panic!("{condition} {now} {renewed}: {got:?}, not {want:?}"),
            }
        }
    }

    #[test]
    fn what_the_api_leaves_out_is_empty() {
        let node = Node::read(&seen("2026-01-01T00:00:00Z", "True"), &Value::Null).unwrap();
        assert_eq!(node.taint_texts(), ["k:NoSchedule"]);
        assert!(!node.unschedulable && node.labels.is_empty() && node.kubelet_version.is_empty());
        let broken = Seen { at: node.seen, value: json!({"kind": "Status"}) };
        assert!(Node::read(&broken, &Value::Null).unwrap_err().contains("nodes"));
    }
}

//! Computes the new content of a ConfigMap or workload, without I/O.

use rrecover_state::url::host_of;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use std::collections::{BTreeMap, HashSet};

/// The annotation that marks a changed ConfigMap. Pod templates that use the ConfigMap get it too, so pods restart.
const MARK: &str = "rrecover/moved";

/// The environment variables and ConfigMap keys that give network plugins the API server's host.
const HOST_KEYS: [&str; 3] = ["KUBERNETES_SERVICE_HOST", "k8s-service-host", "K8S_SERVICE_HOST"];

/// Returns whether a namespace belongs to Kubernetes or to a network plugin, based on its name.
pub(super) fn is_of_system(namespace: &str) -> bool {
    let plugins = [
        "antrea", "calico", "cilium", "cni", "flannel", "multus", "network", "ovn", "tigera",
        "weave",
    ];
    namespace.starts_with("kube-") || namespace.split('-').any(|word| plugins.contains(&word))
}

pub(super) struct Change {
    /// Maps old addresses to new ones. An old address is replaced wherever it occurs as a whole word.
    words: BTreeMap<String, String>,
    /// Maps old API server hosts to new ones. A host is replaced only in the values of [`HOST_KEYS`].
    hosts: BTreeMap<String, String>,
    /// Whether hosts have changed their IP addresses. If so, pods on the host network must restart.
    moved: bool,
    /// The number of old addresses that are still assigned to hosts.
    assigned: usize,
    /// The value to set for the [`MARK`] annotation: a hash of `words`.
    mark: String,
    /// The ConfigMaps seen so far whose [`MARK`] annotation equals `mark`, as `namespace/name`.
    marked: HashSet<String>,
}

impl Change {
    /// Creates a `Change` that replaces every occurrence of the hosts' old IP addresses with their new ones.
    pub(super) fn moved(addresses: BTreeMap<String, String>) -> Self {
        Self::new(addresses, BTreeMap::new(), true)
    }

    /// Records that hosts still have `count` old addresses. When the count changes, pods on the host network restart
    /// again, because Flannel uses an interface's first address, and the old address stays first until it is removed.
    pub(super) fn while_assigned(self, count: usize) -> Self {
        Self { assigned: count, ..self }
    }

    /// Creates a `Change` for application namespaces. Only API server addresses are safe to replace there:
    /// a storage cluster, for example, also stores its members' addresses elsewhere and must not restart all at once.
    pub(super) fn api_servers_moved(addresses: &BTreeMap<String, String>) -> Self {
        let url = |host: &str| {
            let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
            format!("server: https://{host}")
        };
        let words = addresses.iter().map(|(old, new)| (url(old), url(new)));
        Self::new(words.collect(), addresses.clone(), false)
    }

    /// Returns whether an object's data or pod template contains an address that this change would replace.
    pub(super) fn is_named_by(&self, object: &Value) -> bool {
        let text = format!("{}{}", object["data"], object["spec"]["template"]["spec"]);
        self.words.keys().any(|old| text.contains(old)) && self.replaced(&text) != text
    }

    /// Creates a `Change` that replaces the removed API servers (`host:port`) with `successor`. An address is replaced
    /// only where it refers to an API server, and not, for example, in a list of monitoring targets.
    pub(super) fn gone(servers: &[String], successor: &str) -> Self {
        let url = |server: &str| format!("server: https://{server}");
        let words = servers.iter().map(|server| (url(server), url(successor)));
        // The port is in another variable, so a host is replaced only by one with the same port.
        let same_port =
            |server: &&String| server.rsplit(':').next() == successor.rsplit(':').next();
        let hosts = servers.iter().filter(same_port);
        let hosts = hosts.map(|server| (host_of(server).into(), host_of(successor).into()));
        Self::new(words.collect(), hosts.collect(), false)
    }

    fn new(words: BTreeMap<String, String>, hosts: BTreeMap<String, String>, moved: bool) -> Self {
        let mark = hex::encode(&Sha256::digest(format!("{words:?}"))[..8]);
        Self { words, hosts, moved, assigned: 0, mark, marked: HashSet::new() }
    }

    /// Returns the changed object, or `None` if it is up to date. Pass ConfigMaps before the workloads that read them.
    pub(super) fn apply(&mut self, object: &Value) -> Option<Value> {
        let mut new = object.clone();
        if let Some(data) = new.get_mut("data") {
            self.rewrite(data, "");
            if new != *object {
                new["metadata"]["annotations"][MARK] = self.mark.as_str().into();
            }
            if new["metadata"]["annotations"][MARK] == *self.mark && new["immutable"] != true {
                self.marked.insert(full_name(object));
            }
        } else if let Some(template) = new.pointer_mut("/spec/template") {
            self.rewrite(&mut template["spec"], "");
            let namespace = object["metadata"]["namespace"].as_str().unwrap_or_default();
            // A pod on the host network reads its host's address only when it starts.
            let on_host = self.moved && template["spec"]["hostNetwork"] == true;
            if on_host && self.assigned > 0 {
                template["metadata"]["annotations"][MARK] =
                    format!("{}-{}", self.mark, self.assigned).into();
            } else if on_host || self.reads_marked(&template["spec"], namespace) {
                template["metadata"]["annotations"][MARK] = self.mark.as_str().into();
            }
        }
        (new != *object).then_some(new)
    }

    /// Replaces addresses in `value` recursively. `name` is the value's key, or the name of its environment variable.
    fn rewrite(&self, value: &mut Value, name: &str) {
        match value {
            Value::String(text) => match self.hosts.get(text).filter(|_| HOST_KEYS.contains(&name))
            {
                Some(host) => text.clone_from(host),
                None => *text = self.replaced(text),
            },
            Value::Array(items) => items.iter_mut().for_each(|item| self.rewrite(item, name)),
            Value::Object(fields) => {
                let variable =
                    fields.get("name").and_then(Value::as_str).unwrap_or_default().to_owned();
                for (key, field) in fields {
                    self.rewrite(field, if key == "value" { &variable } else { key });
                }
            }
            _ => {}
        }
    }

    /// Replaces whole words in one pass, so that two hosts can swap addresses. `10.0.0.1` does not match `10.0.0.10`.
    fn replaced(&self, text: &str) -> String {
        let (mut new, mut rest) = (String::new(), text);
        while let Some(first) = rest.chars().next() {
            let starts_word = !new.ends_with(|c: char| c.is_ascii_hexdigit() || c == '.');
            let whole = |(old, to): (&String, &String)| {
                let after = rest.strip_prefix(old.as_str())?;
                (!after.starts_with(|c: char| c.is_ascii_hexdigit())).then(|| (after, to.clone()))
            };
            let found = self.words.iter().filter(|_| starts_word).find_map(whole);
            let (after, part) = found.unwrap_or_else(|| (&rest[first.len_utf8()..], first.into()));
            new += &part;
            rest = after;
        }
        new
    }

    fn reads_marked(&self, value: &Value, namespace: &str) -> bool {
        match value {
            Value::Array(items) => items.iter().any(|item| self.reads_marked(item, namespace)),
            Value::Object(fields) => fields.iter().any(|(key, field)| {
                let name = field["name"].as_str().filter(|_| key.starts_with("configMap"));
                name.is_some_and(|name| self.marked.contains(&format!("{namespace}/{name}")))
                    || self.reads_marked(field, namespace)
            }),
            _ => false,
        }
    }
}

pub(super) fn full_name(object: &Value) -> String {
    let field = |name: &str| object["metadata"][name].as_str().unwrap_or_default();
    format!("{}/{}", field("namespace"), field("name"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn addresses_are_replaced_as_whole_words_and_all_at_once() {
        let pairs = [("10.0.0.1", "10.0.0.2"), ("10.0.0.2", "10.0.0.1")];
        let change = Change::moved(pairs.map(|(old, new)| (old.into(), new.into())).into());
        let text = "10.0.0.1:80 10.0.0.2,110.0.0.1 10.0.0.10 ü";
        assert_eq!(change.replaced(text), "10.0.0.2:80 10.0.0.1,110.0.0.1 10.0.0.10 ü");
    }

    #[test]
    fn a_lost_host_is_replaced_only_as_an_api_server() {
        let mut change = Change::gone(&["10.0.0.1:6443".into()], "10.0.0.2:6443");
        let targets =
            json!({"data": {"targets": "10.0.0.1:9100 10.0.0.1:6443", "host": "10.0.0.1"}});
        assert_eq!(change.apply(&targets), None);
        let changed = change.apply(&json!({"data": {"k8s-service-host": "10.0.0.1"}})).unwrap();
        assert_eq!(changed["data"]["k8s-service-host"], "10.0.0.2");
        assert_eq!(change.apply(&changed), None);
    }
}

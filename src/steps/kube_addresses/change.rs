//! What becomes of one ConfigMap or workload. Pure.

use crate::cluster::url::host_of;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use std::collections::{BTreeMap, HashSet};

/// The annotation of a changed ConfigMap, and of the pod templates that were restarted for it.
const MARK: &str = "rrecover/moved";

/// The variables and keys by which network plugins are given an API server's host.
const HOST_KEYS: [&str; 3] = ["KUBERNETES_SERVICE_HOST", "k8s-service-host", "K8S_SERVICE_HOST"];

/// Whether a namespace is one of Kubernetes itself or of a network plugin, going by its name.
pub(super) fn is_of_system(namespace: &str) -> bool {
    let plugins = [
        "antrea", "calico", "cilium", "cni", "flannel", "multus", "network", "ovn", "tigera",
        "weave",
    ];
    namespace.starts_with("kube-") || namespace.split('-').any(|word| plugins.contains(&word))
}

/// Old addresses and what replaces them.
pub(super) struct Change {
    /// Replaced wherever they are a whole word.
    words: BTreeMap<String, String>,
    /// Replaced where they are the value of one of [`HOST_KEYS`].
    hosts: BTreeMap<String, String>,
    /// Whether the hosts themselves have moved, so that whatever runs on their network has to restart.
    moved: bool,
    /// How many old addresses the hosts still have.
    assigned: usize,
    /// The value of [`MARK`].
    mark: String,
    /// The ConfigMaps with that mark that were seen so far, as `namespace/name`.
    marked: HashSet<String>,
}

impl Change {
    /// Hosts have other addresses: whatever names an old one means the same host.
    pub(super) fn moved(addresses: BTreeMap<String, String>) -> Self {
        Self::new(addresses, BTreeMap::new(), true)
    }

    /// The same while hosts still have `count` old addresses. Flannel takes an interface's first address, which is the old
    /// one until that is removed, so another count restarts pods on the host network again.
    pub(super) fn while_assigned(self, count: usize) -> Self {
        Self { assigned: count, ..self }
    }

    /// The same for applications, where only the address of an API server is replaced: a storage cluster, for one, keeps
    /// its members' addresses in other places too, and must not be restarted as a whole.
    pub(super) fn api_servers_moved(addresses: &BTreeMap<String, String>) -> Self {
        let url = |host: &str| {
            let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
            format!("server: https://{host}")
        };
        let words = addresses.iter().map(|(old, new)| (url(old), url(new)));
        Self::new(words.collect(), addresses.clone(), false)
    }

    /// Whether an object's data or pods name something that would be replaced.
    pub(super) fn is_named_by(&self, object: &Value) -> bool {
        let text = format!("{}{}", object["data"], object["spec"]["template"]["spec"]);
        self.words.keys().any(|old| text.contains(old)) && self.replaced(&text) != text
    }

    /// API servers, each `host:port`, are gone. Their address is replaced only where it means an API server: a list of
    /// hosts to monitor is not ours to change.
    pub(super) fn gone(servers: &[String], successor: &str) -> Self {
        let url = |server: &str| format!("server: https://{server}");
        let words = servers.iter().map(|server| (url(server), url(successor)));
        let hosts =
            servers.iter().map(|server| (host_of(server).into(), host_of(successor).into()));
        Self::new(words.collect(), hosts.collect(), false)
    }

    fn new(words: BTreeMap<String, String>, hosts: BTreeMap<String, String>, moved: bool) -> Self {
        let mark = hex::encode(&Sha256::digest(format!("{words:?}"))[..8]);
        Self { words, hosts, moved, assigned: 0, mark, marked: HashSet::new() }
    }

    /// The object as it has to be; `None` if it is so. ConfigMaps have to come before the workloads that read them.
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
            // It reads its host's address when it starts.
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

    /// `name` is the key that holds the value, or the name of the variable.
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

    /// All words at once, so that two hosts can exchange their addresses. `10.0.0.1` is not in `10.0.0.10`.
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

/// `namespace/name`.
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

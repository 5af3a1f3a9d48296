//! Selects objects from a snapshot, and prepares them to be applied to a live cluster.

use super::content::{digest, is_generated, strip};
use super::read::Take;
use super::{Api, Kind, Object, ReadError, text};
use reqwest::Url;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

/// Which objects are meant. What is not said does not matter.
#[derive(Debug, Clone, Default)]
pub struct Selection {
    /// Only what is in this namespace.
    pub namespace: Option<String>,
    /// Only this kind: `Deployment`, or as `kubectl` takes it, `deployments`.
    pub kind: Option<String>,
    /// Only what has this name.
    pub name: Option<String>,
    /// Only what has these labels.
    pub selector: Option<String>,
}

/// Objects with their content.
#[derive(Debug, Default)]
pub struct Chosen {
    /// Ready to be applied.
    pub objects: BTreeMap<Object, Value>,
    /// What is left out, and why.
    pub left_out: Vec<(Object, &'static str)>,
    /// Kinds that could not be read, and why.
    pub unread: BTreeMap<String, String>,
    /// The definitions that these objects need, by name.
    pub definitions: BTreeSet<String>,
    /// The objects as the API server has them, with their owners and their status.
    pub originals: BTreeMap<Object, Value>,
    /// How many are left out because Kubernetes creates them again.
    pub generated: usize,
}

impl Selection {
    /// Whether objects of the kind can be meant.
    fn has(&self, kind: &Kind) -> bool {
        let wanted = self.kind.as_ref().map(|wanted| wanted.to_lowercase());
        let (name, resource) = (kind.name.to_lowercase(), kind.resource());
        let short = name.split('.').next().unwrap_or_default();
        let named = wanted.is_none_or(|wanted| [short, &name, resource].contains(&wanted.as_str()));
        named && (kind.namespaced || self.namespace.is_none())
    }

    /// Where the API server lists them.
    pub(super) fn path(&self, kind: &Kind) -> String {
        let place = match &self.namespace {
            Some(namespace) => {
                let (group, resource) = kind.path.rsplit_once('/').unwrap_or_default();
                format!("{group}/namespaces/{namespace}/{resource}")
            }
            None => kind.path.clone(),
        };
        let name = self.name.as_ref().map(|name| format!("metadata.name={name}"));
        let filters = [("fieldSelector", name.as_ref()), ("labelSelector", self.selector.as_ref())];
        let filters = filters.iter().filter_map(|(key, value)| Some((*key, (*value)?.as_str())));
        let query = std::iter::once(("limit", "500")).chain(filters);
        // The host is only there to make it a URL.
        Url::parse_with_params(&format!("http://api{place}"), query)
            .map_or(place, |url| format!("{}?{}", url.path(), url.query().unwrap_or_default()))
    }
}

impl Chosen {
    /// Reads what is selected of these kinds.
    pub async fn of(
        api: &Api<'_>,
        kinds: &[Kind],
        selection: &Selection,
    ) -> Result<Self, ReadError> {
        let meant = kinds.iter().filter(|kind| selection.has(kind));
        let kinds: BTreeMap<String, Kind> =
            meant.map(|kind| (selection.path(kind), kind.clone())).collect();
        let paths: Vec<String> = kinds.keys().cloned().collect();
        Ok(api.read(&paths, Choosing { kinds, chosen: Self::default() }).await?.chosen)
    }

    /// Moves everything into another namespace.
    pub fn move_to(&mut self, namespace: &str) {
        let objects =
            std::mem::take(&mut self.objects).into_iter().map(|(mut object, mut value)| {
                let old = std::mem::replace(&mut object.namespace, namespace.to_owned());
                value["metadata"]["namespace"] = namespace.into();
                // The original keeps its ports.
                let ports = value.pointer_mut("/spec/ports").and_then(Value::as_array_mut);
                for port in ports.into_iter().flatten().filter_map(Value::as_object_mut) {
                    port.remove("nodePort");
                }
                let subjects = value.get_mut("subjects").and_then(Value::as_array_mut);
                for subject in subjects.into_iter().flatten() {
                    if subject["namespace"] == old {
                        subject["namespace"] = namespace.into();
                    }
                }
                (object, value)
            });
        self.objects = objects.collect();
        let moved = |(object, value)| (Object { namespace: namespace.to_owned(), ..object }, value);
        self.originals = std::mem::take(&mut self.originals).into_iter().map(moved).collect();
    }

    /// Gives its namespaces another name.
    pub fn rename_namespace(&mut self, name: &str) {
        let objects =
            std::mem::take(&mut self.objects).into_iter().map(|(mut object, mut value)| {
                if object.kind == "Namespace" {
                    name.clone_into(&mut object.name);
                    value["metadata"]["name"] = name.into();
                    if let Some(labels) = value.pointer_mut("/metadata/labels") {
                        labels["kubernetes.io/metadata.name"] = name.into();
                    }
                }
                (object, value)
            });
        self.objects = objects.collect();
        let renamed = |object: Object| {
            if object.kind == "Namespace" { Object::global("Namespace", name) } else { object }
        };
        self.originals = std::mem::take(&mut self.originals)
            .into_iter()
            .map(|(object, value)| (renamed(object), value))
            .collect();
    }

    /// Takes out what the cluster has just so.
    pub fn without(&mut self, living: &Self) {
        self.objects.retain(|object, value| {
            living.objects.get(object).is_none_or(|now| digest(now) != digest(value))
        });
    }

    /// In an order in which each finds what it needs.
    pub fn in_order(&self) -> Vec<&Value> {
        self.ordered().into_iter().map(|(_, value)| value).collect()
    }

    pub(super) fn ordered(&self) -> Vec<(&Object, &Value)> {
        let mut objects: Vec<_> = self.objects.iter().collect();
        // An operator starts its work when it sees its custom resource: what that owns has to be there by then.
        let mut heights: BTreeMap<(&str, &str), u8> = BTreeMap::new();
        for _ in 0..MOST_OWNERS {
            for (object, original) in &self.originals {
                let own =
                    heights.get(&(text(original, "/kind"), &*object.name)).copied().unwrap_or(0);
                for owner in
                    owners(original).filter(|owner| text(owner, "/apiVersion").contains('.'))
                {
                    let height =
                        heights.entry((text(owner, "/kind"), text(owner, "/name"))).or_default();
                    *height = (own + 1).clamp(*height, MOST_OWNERS);
                }
            }
        }
        objects.sort_by_key(|(object, value)| {
            (heights.get(&(text(value, "/kind"), &*object.name)).copied(), rank(&object.kind))
        });
        objects
    }
}

/// How long a chain of owners is followed.
const MOST_OWNERS: u8 = 5;

/// The owner references of an object.
pub(super) fn owners(object: &Value) -> impl Iterator<Item = &Value> {
    object["metadata"]["ownerReferences"].as_array().into_iter().flatten()
}

/// First what others refer to, last what runs, and what judges new objects.
fn rank(kind: &str) -> u8 {
    match kind {
        "CustomResourceDefinition" => 0,
        "Namespace" => 1,
        "PriorityClass" | "StorageClass" | "RuntimeClass" | "IngressClass" => 2,
        "ClusterRole" | "Role" | "ServiceAccount" => 3,
        "ClusterRoleBinding" | "RoleBinding" => 4,
        "ConfigMap" | "Secret" | "LimitRange" | "PersistentVolume" => 5,
        "PersistentVolumeClaim" | "Service" => 6,
        "CronJob"
        | "DaemonSet"
        | "Deployment"
        | "Job"
        | "Pod"
        | "ReplicaSet"
        | "ReplicationController"
        | "StatefulSet" => 8,
        "ResourceQuota" | "MutatingWebhookConfiguration" | "ValidatingWebhookConfiguration" => 9,
        _ => 7,
    }
}

struct Choosing {
    kinds: BTreeMap<String, Kind>,
    chosen: Chosen,
}

impl Take for Choosing {
    fn item(&mut self, path: &str, mut item: Value) {
        let Some(kind) = self.kinds.get(path) else { return };
        let object = Object {
            kind: kind.name.clone(),
            namespace: text(&item, "/metadata/namespace").to_owned(),
            name: text(&item, "/metadata/name").to_owned(),
        };
        if is_generated(&kind.name, &item) {
            self.chosen.generated += 1;
            return;
        }
        if let Some(reason) = is_over(&kind.name, &item) {
            self.chosen.left_out.push((object, reason));
            return;
        }
        let (group, resource) = kind.path.rsplit_once('/').unwrap_or_default();
        if kind.name.contains('.') {
            let group = group.trim_start_matches("/apis/").split('/').next().unwrap_or_default();
            self.chosen.definitions.insert(format!("{resource}.{group}"));
        }
        // Lists leave both out.
        let version = group.trim_start_matches("/apis/").trim_start_matches("/api/");
        let name = |item: &mut Value| {
            item["apiVersion"] = version.into();
            item["kind"] = kind.name.split('.').next().into();
        };
        name(&mut item);
        self.chosen.originals.insert(object.clone(), item.clone());
        prepare(&kind.name, &mut item);
        name(&mut item);
        self.chosen.objects.insert(object, item);
    }

    fn refused(&mut self, path: &str, reason: String) {
        let kind = self.kinds.get(path).map_or_default(|kind| kind.name.clone());
        self.chosen.unread.insert(kind, reason);
    }
}

/// The reason for leaving out an object whose deletion has begun.
pub(super) const TERMINATING: &str = "the object was being deleted";

/// Why an object must not come back: it was about to go, or would do its work again.
fn is_over(kind: &str, item: &Value) -> Option<&'static str> {
    if !item["metadata"]["deletionTimestamp"].is_null() {
        return Some(TERMINATING);
    }
    if kind.starts_with("VolumeSnapshot.")
        && item["spec"]["source"]["persistentVolumeClaimName"].is_string()
    {
        return Some("restoring the object would take a new snapshot of the volume's current data");
    }
    let over = kind == "Pod" && ["Failed", "Succeeded"].contains(&text(item, "/status/phase"));
    over.then_some("the pod has finished, and would run again if restored")
}

/// Takes out what belonged to the object's former life, and what a new one is given by the cluster. The plan
/// puts back what of that can be kept.
fn prepare(kind: &str, item: &mut Value) {
    let remove = |value: Option<&mut Value>, keys: &[&str]| {
        let map: Option<&mut Map<String, Value>> = value.and_then(Value::as_object_mut);
        if let Some(map) = map {
            for key in keys {
                map.remove(*key);
            }
        }
    };
    // Its owners are others now: the garbage collector would delete it.
    remove(item.get_mut("metadata"), &["ownerReferences"]);
    let bound = [
        "pv.kubernetes.io/bind-completed",
        "pv.kubernetes.io/bound-by-controller",
        "volume.kubernetes.io/selected-node",
        "kubernetes.io/service-account.uid",
    ];
    remove(item.pointer_mut("/metadata/annotations"), &bound);
    strip(item, false);
    let of_spec: &[&str] = match kind {
        "Secret" if item["type"] == "kubernetes.io/service-account-token" => {
            // The tokens of an account that is gone; it gets new ones.
            remove(Some(item), &["data"]);
            &[]
        }
        "Service" if item["spec"]["clusterIP"] != "None" => &["clusterIP", "clusterIPs"],
        "Pod" => &["nodeName", "ephemeralContainers"],
        "PersistentVolumeClaim" => &["volumeName"],
        // With the UID of a claim that is gone, the volume would be released and its disk deleted.
        "PersistentVolume" => &["claimRef"],
        // The same holds for the snapshot of a volume.
        "VolumeSnapshotContent.snapshot.storage.k8s.io" => {
            remove(item.pointer_mut("/spec/volumeSnapshotRef"), &["uid", "resourceVersion"]);
            &[]
        }
        "Namespace" => &["finalizers"],
        "Job" if item["spec"]["manualSelector"] != true => {
            let labels = ["controller-uid", "batch.kubernetes.io/controller-uid"];
            remove(item.pointer_mut("/spec/template/metadata/labels"), &labels);
            remove(item.pointer_mut("/metadata/labels"), &labels);
            &["selector"]
        }
        _ => &[],
    };
    remove(item.get_mut("spec"), of_spec);
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn what_belonged_to_a_former_life_is_taken_out() {
        let mut service = json!({
            "metadata": {"name": "web", "uid": "1", "resourceVersion": "2", "ownerReferences": [{"uid": "3"}]},
            "spec": {"clusterIP": "10.0.0.1", "clusterIPs": ["10.0.0.1"], "ports": [{"port": 80}]},
            "status": {"loadBalancer": {}},
        });
        prepare("Service", &mut service);
        let left = json!({"metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}});
        assert_eq!(service, left);
        let mut headless = json!({"metadata": {}, "spec": {"clusterIP": "None"}});
        prepare("Service", &mut headless);
        assert_eq!(headless["spec"]["clusterIP"], "None");
        let mut token = json!({"metadata": {}, "type": "kubernetes.io/service-account-token", "data": {"token": "x"}});
        prepare("Secret", &mut token);
        assert_eq!(token.get("data"), None);
        let custom =
            json!({"metadata": {}, "spec": {"nodeName": "a", "volumeName": "b", "clusterIP": "c"}});
        let mut prepared = custom.clone();
        prepare("Widget.example.com", &mut prepared);
        assert_eq!(prepared, custom);
    }

    #[test]
    fn what_has_ended_stays_ended() {
        let ended = json!({"metadata": {}, "status": {"phase": "Succeeded"}});
        assert!(is_over("Pod", &ended).is_some());
        assert_eq!(is_over("Widget.example.com", &ended), None);
        let snapshot = json!({"spec": {"source": {"persistentVolumeClaimName": "data"}}});
        assert!(is_over("VolumeSnapshot.snapshot.storage.k8s.io", &snapshot).is_some());
        assert!(is_over("Secret", &json!({"metadata": {"deletionTimestamp": "now"}})).is_some());
    }

    #[test]
    fn a_selection_becomes_a_path() {
        let kind = |name: &str, path: &str, namespaced| Kind {
            name: name.to_owned(),
            path: path.to_owned(),
            namespaced,
        };
        let deployment = kind("Deployment", "/apis/apps/v1/deployments", true);
        let node = kind("Node", "/api/v1/nodes", false);
        let selection = Selection {
            namespace: Some("shop".to_owned()),
            kind: Some("deployments".to_owned()),
            name: Some("web".to_owned()),
            selector: Some("app in (a,b)".to_owned()),
        };
        assert!(selection.has(&deployment) && !selection.has(&node));
        assert_eq!(
            selection.path(&deployment),
            "/apis/apps/v1/namespaces/shop/deployments?limit=500&fieldSelector=metadata.name%3Dweb\
             &labelSelector=app+in+%28a%2Cb%29"
        );
        assert_eq!(Selection::default().path(&node), "/api/v1/nodes?limit=500");
    }
}

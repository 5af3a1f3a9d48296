//! Adapts the objects to be restored to the current state of the cluster. It does no I/O.

use super::{Chosen, Object, text};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Objects of several kinds as an API server has them.
pub(super) type Originals = BTreeMap<Object, Value>;

/// The cluster-wide kinds that the objects of a namespace refer to, each with the fields that do.
pub(super) const NEEDED: [(&str, &[&str]); 5] = [
    ("ClusterRole", &["roleRef"]),
    ("IngressClass", &["ingressClassName"]),
    ("PriorityClass", &["priorityClassName"]),
    ("RuntimeClass", &["runtimeClassName"]),
    ("StorageClass", &["storageClassName"]),
];

impl Object {
    /// A cluster-wide one.
    pub(super) fn global(kind: &str, name: &str) -> Self {
        Self { kind: kind.to_owned(), namespace: String::new(), name: name.to_owned() }
    }
}

/// The cluster-wide objects that a built-in object refers to.
pub(super) fn needs(value: &Value, found: &mut BTreeSet<Object>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| needs(item, found)),
        Value::Object(fields) => {
            for (key, field) in fields {
                if let Some((kind, _)) =
                    NEEDED.iter().find(|(_, keys)| keys.contains(&key.as_str()))
                {
                    let name = field
                        .as_str()
                        .or_else(|| field["name"].as_str().filter(|_| field["kind"] == *kind));
                    found.extend(name.map(|name| Object::global(kind, name)));
                }
                needs(field, found);
            }
        }
        _ => {}
    }
}

/// The cluster-wide kinds that refer to a namespace's accounts or Services.
pub(super) const REFERRING: [&str; 4] = [
    "APIService",
    "ClusterRoleBinding",
    "MutatingWebhookConfiguration",
    "ValidatingWebhookConfiguration",
];

/// A note for each such object of the namespace that the cluster lacks. It may have been deleted on purpose, and acts on
/// the whole cluster.
pub(super) fn missing_referrers(namespace: &str, saved: &Chosen, living: &Chosen) -> Vec<String> {
    let is_missing = |(object, value): &(&Object, &Value)| {
        let list = |key: &str| value[key].as_array().into_iter().flatten();
        let services = list("webhooks").map(|webhook| &webhook["clientConfig"]["service"]);
        let mut targets = list("subjects").chain(services).chain([&value["spec"]["service"]]);
        !living.objects.contains_key(object) && targets.any(|it| it["namespace"] == namespace)
    };
    let note = |(Object { kind, name, .. }, _): (&Object, _)| {
        format!("{kind} {name} is gone too; to restore it: `--kind {kind} --name {name}`")
    };
    saved.objects.iter().filter(is_missing).map(note).collect()
}

/// Gives each Service the cluster IPs and node ports that it had, where no other Service has them now, and returns a
/// note for each that gets others. A copy in another namespace gets none of them.
pub(super) fn keep_addresses(
    chosen: &mut Chosen,
    living: &Originals,
    is_copy: bool,
) -> Vec<String> {
    let mut notes = Vec::new();
    for (object, value) in chosen.objects.iter_mut().filter(|(object, _)| object.kind == "Service")
    {
        let others = || {
            living
                .iter()
                .filter(|(other, _)| other.kind == "Service" && *other != object)
                .map(|(_, it)| &it["spec"])
        };
        let is_taken = |number: &Value, of: &dyn Fn(&Value) -> Vec<Value>| {
            others().any(|spec| of(spec).contains(number))
        };
        let original = chosen.originals.get(object).filter(|_| !is_copy);
        // A Service that exists cannot get another.
        if let Some(spec) = living
            .get(object)
            .or(original)
            .map(|it| &it["spec"])
            .filter(|spec| spec["clusterIP"] != "None")
        {
            if addresses(spec).iter().any(|address| is_taken(address, &addresses)) {
                notes.push(format!(
                    "{} gets another cluster IP: {} is taken",
                    object.label(),
                    text(spec, "/clusterIP")
                ));
            } else {
                for key in
                    ["clusterIP", "clusterIPs"].into_iter().filter(|key| !spec[key].is_null())
                {
                    value["spec"][key] = spec[key].clone();
                }
            }
        }
        let mut free = |fields: &mut Value, key: &str| {
            if let Some(fields) = fields.as_object_mut().filter(|fields| {
                fields.get(key).is_some_and(|port| is_copy || is_taken(port, &ports))
            }) {
                let port = fields.remove(key).filter(|_| !is_copy);
                notes.extend(port.map(|port| {
                    format!("{} gets another node port: {port} is taken", object.label())
                }));
            }
        };
        free(&mut value["spec"], "healthCheckNodePort");
        value
            .pointer_mut("/spec/ports")
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten()
            .for_each(|port| free(port, "nodePort"));
    }
    notes
}

fn addresses(spec: &Value) -> Vec<Value> {
    spec["clusterIPs"]
        .as_array()
        .cloned()
        .unwrap_or_else(|| spec.get("clusterIP").cloned().into_iter().collect())
}

fn ports(spec: &Value) -> Vec<Value> {
    let ports =
        spec["ports"].as_array().into_iter().flatten().filter_map(|port| port.get("nodePort"));
    ports.chain(spec.get("healthCheckNodePort")).cloned().collect()
}

/// Whether a Job has run to its end.
pub(super) fn has_finished(job: &Value) -> bool {
    let mut conditions = job["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|one| {
        one["status"] == "True" && (one["type"] == "Complete" || one["type"] == "Failed")
    })
}

/// Prepares the objects that are created for getting their status back: a finished Job is suspended until it has it, so
/// that it does not run again.
pub(super) fn hold_status(chosen: &mut Chosen, living: &Chosen) {
    for (object, value) in
        chosen.objects.iter_mut().filter(|(object, _)| !living.objects.contains_key(object))
    {
        let Some(original) = chosen.originals.get(object) else { continue };
        if object.kind == "Job" && has_finished(original) {
            value["spec"]["suspend"] = json!(true);
        } else if let Some(status) = custom_status(object, original) {
            // The API server ignores it if the kind has a subresource for it.
            value["status"] = status;
        }
    }
}

/// The status of a custom resource, which its operator may not be able to work out again.
pub(super) fn custom_status(object: &Object, original: &Value) -> Option<Value> {
    let mut status = original["status"].as_object().filter(|_| object.kind.contains('.'))?.clone();
    // The new object counts its generations from 1.
    status.remove("observedGeneration");
    Some(status.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_keeps_the_address_and_the_ports_that_are_free() {
        let service = |name: &str, address: &str, ports: &[u16]| {
            let ports: Vec<Value> = ports.iter().map(|port| json!({"nodePort": port})).collect();
            (
                Object::global("Service", name),
                json!({"spec": {"clusterIP": address, "ports": ports}}),
            )
        };
        let originals =
            Originals::from([service("dns", "10.0.0.3", &[1, 2]), service("web", "10.0.0.9", &[])]);
        let mut chosen = Chosen { objects: originals.clone(), originals, ..Chosen::default() };
        chosen
            .objects
            .values_mut()
            .for_each(|value| drop(value["spec"].as_object_mut().unwrap().remove("clusterIP")));
        let notes = keep_addresses(&mut chosen, &[service("new", "10.0.0.9", &[2])].into(), false);
        let specs: Vec<&Value> = chosen.objects.values().map(|value| &value["spec"]).collect();
        assert_eq!(
            specs,
            [
                &json!({"clusterIP": "10.0.0.3", "ports": [{"nodePort": 1}, {}]}),
                &json!({"ports": []})
            ]
        );
        assert_eq!(notes.len(), 2, "{notes:?}");
    }
}

//! Restores the owner references and status of objects after the objects exist. References get the owners' new UIDs.
//!
//! Both are computed from the cluster's current state, so running an interrupted restore again completes it.

use super::chosen::owners;
use super::plan::{Originals, custom_status, has_finished};
use super::request::Request;
use super::{Kind, Living, Object, ReadError, text};
use serde_json::{Value, json};

/// The owner references and statuses that are still to be written.
#[derive(Debug, Default)]
pub(super) struct OwnersAndStatus {
    /// Objects with nothing but their names and their owners.
    adopted: Vec<(Object, Value)>,
    /// Objects as the cluster has them, with their old status.
    statuses: Vec<(Object, Value)>,
    /// Objects whose owners the cluster does not have.
    pub(super) orphans: Vec<String>,
}

/// The owner that a reference names, among these objects.
fn owner<'a>(all: &'a Originals, of: &Object, reference: &Value) -> Option<&'a Value> {
    let (kind, name) = (text(reference, "/kind"), text(reference, "/name"));
    let group = text(reference, "/apiVersion").split('/').next().unwrap_or_default();
    let kinds = [format!("{kind}.{group}"), kind.to_owned()];
    let places = kinds
        .iter()
        .flat_map(|kind| [of.namespace.as_str(), ""].map(|namespace| (kind, namespace)));
    places.into_iter().find_map(|(kind, namespace)| {
        all.get(&Object { namespace: namespace.to_owned(), ..Object::global(kind, name) })
    })
}

/// Whether an object has at most the default status of its definition, which no field manager owns.
fn has_default_status(object: &Value) -> bool {
    let managers = object["metadata"]["managedFields"].as_array();
    let has_none = |manager: &Value| manager["fieldsV1"]["f:status"].is_null();
    managers.into_iter().flatten().all(has_none)
}

impl OwnersAndStatus {
    /// Compares the objects of the snapshot with those of the cluster, which include their owners.
    pub(super) fn of(saved: &Originals, living: &Originals) -> Self {
        let mut pending = Self::default();
        for (object, original) in saved {
            let Some(now) = living.get(object) else { continue };
            let is_new = now["metadata"]["uid"] != original["metadata"]["uid"];
            let mut references = Vec::new();
            for reference in owners(original).filter(|_| owners(now).next().is_none()) {
                match owner(living, object, reference) {
                    // Neither was deleted, so somebody has removed the reference on purpose.
                    Some(owner) if owner["metadata"]["uid"] == reference["uid"] && !is_new => {}
                    Some(owner) => {
                        let mut reference = reference.clone();
                        reference["uid"] = owner["metadata"]["uid"].clone();
                        references.push(reference);
                    }
                    None => pending.orphans.push(format!(
                        "{} has no owner: there is no {} {}",
                        object.label(),
                        text(reference, "/kind"),
                        text(reference, "/name")
                    )),
                }
            }
            if !references.is_empty() {
                let metadata = json!({"name": object.name, "namespace": now["metadata"]["namespace"], "ownerReferences": references});
                let patch = json!({"apiVersion": now["apiVersion"], "kind": now["kind"], "metadata": metadata});
                pending.adopted.push((object.clone(), patch));
            }
            let is_held = object.kind == "Job"
                && has_finished(original)
                && now["spec"]["suspend"] == true
                && original["spec"]["suspend"] != true;
            let status = if is_held {
                Some(original["status"].clone())
            } else {
                custom_status(object, original).filter(|_| {
                    now["status"].is_null()
                        || is_new && has_default_status(now) && !has_default_status(original)
                })
            };
            if let Some(status) = status {
                let mut now = now.clone();
                now["status"] = status;
                pending.statuses.push((object.clone(), now));
            }
        }
        pending
    }

    /// Whether there is nothing to write.
    pub(super) fn is_empty(&self) -> bool {
        self.adopted.is_empty() && self.statuses.is_empty()
    }

    /// Writes it, and returns a sentence for what the cluster does not take.
    pub(super) async fn write(
        self,
        living: Living<'_>,
        kinds: &[Kind],
    ) -> Result<Vec<String>, ReadError> {
        let mut problems = Vec::new();
        for (object, mut value) in self.statuses {
            let path = object.path(kinds);
            let is_job = object.kind == "Job";
            if is_job {
                // Its controller is just recording that it is suspended.
                value["metadata"]["resourceVersion"] = Value::Null;
            }
            let mut written = living.replace(&format!("{path}/status"), &value).await?;
            if is_job && written.is_none() {
                value["spec"]["suspend"] = json!(false);
                written = living.replace(&path, &value).await?;
            }
            // After a conflict, its operator has written a status of its own.
            if let Some(words) =
                written.filter(|words| is_job || !words.contains("has been modified"))
            {
                let held = if is_job { ", and the Job stays suspended" } else { "" };
                problems.push(format!(
                    "the status of {} was not restored{held}: {}",
                    object.label(),
                    words.trim()
                ));
            }
        }
        // An apply would make kubectl take over, and then remove, the fields of an object that was applied client-side.
        let patches =
            self.adopted.iter().map(|(object, patch)| Request::merge(&object.path(kinds), patch));
        for ((object, _), reason) in
            self.adopted.iter().zip(living.send(&patches.collect::<Vec<_>>()).await?)
        {
            problems.extend(reason.map(|reason| {
                format!("the owner references of {} were not restored: {reason}", object.label())
            }));
        }
        Ok(problems)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_owner_reference_that_was_removed_on_purpose_stays_removed() {
        let (claim, set) =
            (Object::global("PersistentVolumeClaim", "a"), Object::global("StatefulSet", "b"));
        let references = json!([{"kind": "StatefulSet", "name": "b", "uid": 2}]);
        let saved =
            [(claim.clone(), json!({"metadata": {"uid": 1, "ownerReferences": references}}))]
                .into();
        for (uids, adopted) in [([1, 2], 0), ([3, 2], 1), ([1, 4], 1)] {
            let objects = uids.map(|uid| json!({"metadata": {"uid": uid}}));
            let living = [claim.clone(), set.clone()].into_iter().zip(objects).collect();
            assert_eq!(OwnersAndStatus::of(&saved, &living).adopted.len(), adopted, "{uids:?}");
        }
    }
}

//! Which volume each restored claim gets. Pure.
//!
//! Kubernetes releases a volume whose `claimRef` has the UID of a claim that is gone, and with the policy `Delete` its
//! disk is then deleted. A `claimRef` without a UID reserves the volume for the claim of that name, and for no other.

use super::plan::Originals;
use super::{Chosen, Object, text};
use serde_json::{Value, json};

const CLAIM: &str = "PersistentVolumeClaim";
/// The kind of volumes.
pub(super) const VOLUME: &str = "PersistentVolume";

/// What has to happen to volumes.
#[derive(Debug, Default)]
pub(super) struct Volumes {
    /// Volumes of the cluster, as they have to be written back to be reserved.
    pub(super) reserved: Vec<Value>,
    /// What the operator has to know.
    pub(super) notes: Vec<String>,
}

fn reservation(namespace: &str, name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": CLAIM, "namespace": namespace, "name": name})
}

fn is_deleted_with_its_claim(volume: &Value) -> bool {
    text(volume, "/spec/persistentVolumeReclaimPolicy") != "Retain"
}

/// Binds the claims of `chosen`, and adds the volumes that have to be created for them. `saved` has the snapshot's
/// volumes, and `living` the cluster's volumes and claims.
pub(super) fn bind(
    chosen: &mut Chosen,
    saved: &Chosen,
    living: &Originals,
    is_copy: bool,
) -> Volumes {
    let mut volumes = Volumes::default();
    let claims: Vec<Object> =
        chosen.objects.keys().filter(|object| object.kind == CLAIM).cloned().collect();
    for claim in claims {
        let now = living.get(&claim);
        let name = now
            .or(chosen.originals.get(&claim))
            .map_or("", |it| text(it, "/spec/volumeName"))
            .to_owned();
        if name.is_empty() {
            continue;
        }
        let volume = Object::global(VOLUME, &name);
        let empty = match (now, living.get(&volume)) {
            // A claim that exists cannot get another.
            (Some(_), _) => None,
            _ if is_copy => Some(format!("volume {name} stays with the original")),
            (None, Some(there)) => volumes.reserve(there, &claim).err(),
            (None, None) => match saved.objects.get(&volume).zip(saved.originals.get(&volume)) {
                _ if chosen.objects.contains_key(&volume) => None,
                Some((value, original)) if !is_deleted_with_its_claim(value) => {
                    chosen.objects.insert(volume.clone(), value.clone());
                    chosen.originals.insert(volume, original.clone());
                    None
                }
                _ => Some(format!(
                    "volume {name} is gone, and so is its disk unless the policy was changed; if the disk exists, first \
                     restore the volume with `--kind {VOLUME} --name {name}`"
                )),
            },
        };
        match (empty, chosen.objects.get_mut(&claim)) {
            (Some(reason), _) => {
                volumes.notes.push(format!("{} starts empty: {reason}", claim.label()));
            }
            (None, Some(value)) => value["spec"]["volumeName"] = name.into(),
            (None, None) => {}
        }
    }
    for (object, value) in chosen.objects.iter_mut().filter(|(object, _)| object.kind == VOLUME) {
        let spec = |volumes: &Originals| volumes.get(object).map(|it| it["spec"].clone());
        if let Some(now) = spec(living) {
            // The old policy would delete the disk of a volume that is released now.
            for key in ["persistentVolumeReclaimPolicy", "claimRef"]
                .into_iter()
                .filter(|key| !now[key].is_null())
            {
                value["spec"][key] = now[key].clone();
            }
        } else if let Some(claim) =
            spec(&chosen.originals).map(|spec| spec["claimRef"].clone()).filter(Value::is_object)
        {
            value["spec"]["claimRef"] =
                reservation(text(&claim, "/namespace"), text(&claim, "/name"));
        }
    }
    volumes
}

impl Volumes {
    /// Reserves a volume of the cluster for its old claim; the error is why it cannot have it.
    fn reserve(&mut self, volume: &Value, claim: &Object) -> Result<(), String> {
        let (name, holder) = (text(volume, "/metadata/name"), &volume["spec"]["claimRef"]);
        if holder.is_object()
            && (text(holder, "/namespace"), text(holder, "/name"))
                != (&claim.namespace, &claim.name)
        {
            return Err(format!(
                "volume {name} belongs to {}/{} now",
                text(holder, "/namespace"),
                text(holder, "/name")
            ));
        }
        if holder["uid"].is_string() && is_deleted_with_its_claim(volume) {
            return Err(format!(
                "volume {name} is released, and its policy deletes its disk; set the policy to Retain to use it"
            ));
        }
        let mut volume = volume.clone();
        volume["spec"]["claimRef"] = reservation(&claim.namespace, &claim.name);
        if let Some(annotations) =
            volume.pointer_mut("/metadata/annotations").and_then(Value::as_object_mut)
        {
            annotations.remove("pv.kubernetes.io/bound-by-controller");
        }
        self.reserved.push(volume);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn volume(policy: &str, claim: &str) -> (Object, Value) {
        let spec = json!({"persistentVolumeReclaimPolicy": policy, "claimRef": {"namespace": "", "name": claim, "uid": "1"}});
        (Object::global(VOLUME, "disk"), json!({"metadata": {"name": "disk"}, "spec": spec}))
    }

    #[test]
    fn a_claim_gets_its_volume_wherever_that_exists_and_no_volume_is_released() {
        for (then, now, is_copy, bound) in [
            ("Retain", Some(volume("Retain", "data")), false, true),
            ("Delete", Some(volume("Retain", "data")), false, true),
            ("Retain", None, false, true),
            ("Retain", Some(volume("Retain", "data")), true, false),
            ("Retain", Some(volume("Retain", "other")), false, false),
            ("Delete", Some(volume("Delete", "data")), false, false),
            ("Delete", None, false, false),
        ] {
            let claim = Object::global(CLAIM, "data");
            let originals = [(claim.clone(), json!({"spec": {"volumeName": "disk"}}))].into();
            let mut chosen = Chosen {
                objects: [(claim.clone(), json!({"spec": {}}))].into(),
                originals,
                ..Chosen::default()
            };
            let saved = Originals::from([volume(then, "data")]);
            let saved = Chosen { objects: saved.clone(), originals: saved, ..Chosen::default() };
            let case = format!("{then} {now:?} {is_copy}");
            let volumes = bind(&mut chosen, &saved, &now.into_iter().collect(), is_copy);
            assert_eq!(chosen.objects[&claim]["spec"]["volumeName"] == "disk", bound, "{case}");
            assert_eq!(volumes.notes.concat().contains("starts empty"), !bound, "{case}");
            let written: Vec<&Value> = volumes
                .reserved
                .iter()
                .chain(chosen.objects.get(&Object::global(VOLUME, "disk")))
                .collect();
            assert_eq!(written.len(), usize::from(bound), "{case}");
            assert!(
                written.iter().all(|volume| volume["spec"]["claimRef"] == reservation("", "data")),
                "{case}"
            );
        }
    }
}

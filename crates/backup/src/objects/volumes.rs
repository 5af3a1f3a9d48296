//! Decides which PersistentVolume each restored claim is bound to. It does no I/O.
//!
//! Kubernetes releases a volume whose `claimRef` has the UID of a deleted claim. With the reclaim policy `Delete`, the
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
    /// A sentence for each claim that was created again without its old volume, which still has the data.
    pub(super) unused: Vec<String>,
}

fn reservation(namespace: &str, name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": CLAIM, "namespace": namespace, "name": name})
}

/// The volume as it has to be written back so that only this claim can have it.
fn reserved_for(volume: &Value, namespace: &str, name: &str) -> Value {
    let mut volume = volume.clone();
    volume["spec"]["claimRef"] = reservation(namespace, name);
    if let Some(annotations) =
        volume.pointer_mut("/metadata/annotations").and_then(Value::as_object_mut)
    {
        annotations.remove("pv.kubernetes.io/bound-by-controller");
    }
    volume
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
    if !is_copy {
        let unused = |(claim, then)| unused(claim, then, saved, living);
        volumes.unused = chosen.originals.iter().filter_map(unused).collect();
    }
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
            (None, there) if is_copy => {
                // Otherwise the copy's claim could bind it.
                if let Some(free) = there.filter(|there| there["spec"]["claimRef"].is_null()) {
                    let original = chosen.originals.get(&claim);
                    let namespace = original.map_or("", |it| text(it, "/metadata/namespace"));
                    volumes.reserved.push(reserved_for(free, namespace, &claim.name));
                }
                Some(format!("volume {name} stays with the original claim"))
            }
            (None, Some(there)) => volumes.reserve(there, &claim).err(),
            (None, None) => match saved.objects.get(&volume).zip(saved.originals.get(&volume)) {
                _ if chosen.objects.contains_key(&volume) => None,
                Some((value, original)) if !is_deleted_with_its_claim(value) => {
                    chosen.objects.insert(volume.clone(), value.clone());
                    chosen.originals.insert(volume, original.clone());
                    None
                }
                _ => Some(format!(
                    "volume {name} is gone, and so is its disk unless the reclaim policy was changed; if the disk exists, first \
                     restore the volume with `--kind {VOLUME} --name {name}`"
                )),
            },
        };
        match (empty, chosen.objects.get_mut(&claim)) {
            (Some(reason), value) => {
                volumes.notes.push(format!("{} starts empty: {reason}", claim.label()));
                // Its source may be gone, and would otherwise fill it with data that is older than the backup.
                if let Some(spec) = value.and_then(|value| value["spec"].as_object_mut()) {
                    spec.retain(|key, _| !key.starts_with("dataSource"));
                }
            }
            (None, Some(value)) => value["spec"]["volumeName"] = name.into(),
            (None, None) => {}
        }
    }
    volumes.refer(chosen, living);
    volumes
}

/// Says so if the cluster has this claim with another volume than it had `then`, and the old one can still be had.
fn unused(claim: &Object, then: &Value, saved: &Chosen, living: &Originals) -> Option<String> {
    let (old, now) =
        (text(then, "/spec/volumeName"), living.get(claim).filter(|_| claim.kind == CLAIM)?);
    let volume = Object::global(VOLUME, old);
    let volume = living.get(&volume).or(saved.originals.get(&volume))?;
    let has_disk =
        !is_deleted_with_its_claim(volume) || volume["spec"]["claimRef"]["uid"].is_null();
    (text(now, "/spec/volumeName") != old && has_disk).then(|| {
        format!(
            "{} was created again, and does not have its old data, which is on volume {old}; to recover that data, \
             stop the claim's pods, delete the claim and its current data, and run this command again",
            claim.label()
        )
    })
}

/// Leaves the specification of each existing claim as it is. A claim cannot shrink, and most of its fields are immutable.
pub(super) fn keep_claims(chosen: &mut Chosen, living: &Chosen) {
    for (object, value) in chosen.objects.iter_mut().filter(|(object, _)| object.kind == CLAIM) {
        if let Some(now) = living.objects.get(object) {
            value["spec"] = now["spec"].clone();
        }
    }
}

/// Keeps the replicas of each StatefulSet that would delete claims when it is scaled down, and returns a note for each.
pub(super) fn keep_replicas(chosen: &mut Chosen, living: &Chosen) -> Vec<String> {
    let mut notes = Vec::new();
    for (object, value) in &mut chosen.objects {
        let Some(now) = living.objects.get(object).filter(|_| object.kind == "StatefulSet") else {
            continue;
        };
        let deletes = |set: &Value| {
            text(set, "/spec/persistentVolumeClaimRetentionPolicy/whenScaled") == "Delete"
        };
        let ordinals = |set: &Value| {
            let first = set["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
            first..first + set["spec"]["replicas"].as_u64().unwrap_or(1)
        };
        let (then, has) = (ordinals(value), ordinals(now));
        if (deletes(value) || deletes(now))
            && !has.is_empty()
            && (has.start < then.start || has.end > then.end)
        {
            value["spec"]["replicas"] = (has.end - has.start).into();
            if has.start != then.start {
                value["spec"]["ordinals"] = json!({"start": has.start});
            }
            notes.push(format!(
                "{} keeps its replicas: scaling down would delete PersistentVolumeClaims",
                object.label()
            ));
        }
    }
    notes
}

impl Volumes {
    /// Gives each volume of `chosen` the reference to its claim.
    fn refer(&self, chosen: &mut Chosen, living: &Originals) {
        for (object, value) in chosen.objects.iter_mut().filter(|(object, _)| object.kind == VOLUME)
        {
            let reserved =
                self.reserved.iter().find(|it| text(it, "/metadata/name") == object.name);
            if let Some(now) = reserved.or(living.get(object)).map(|it| &it["spec"]) {
                // The old policy would delete the disk of a volume that is released now.
                for key in ["persistentVolumeReclaimPolicy", "claimRef"]
                    .into_iter()
                    .filter(|key| !now[key].is_null())
                {
                    value["spec"][key] = now[key].clone();
                }
            } else if let Some(then) = chosen
                .originals
                .get(object)
                .map(|it| &it["spec"]["claimRef"])
                .filter(|it| it.is_object())
            {
                let (namespace, name) = (text(then, "/namespace"), text(then, "/name"));
                value["spec"]["claimRef"] = reservation(namespace, name);
                // A claim that has lost its volume is bound again only by its UID.
                let claim = living.get(&Object {
                    namespace: namespace.to_owned(),
                    ..Object::global(CLAIM, name)
                });
                if let Some(claim) =
                    claim.filter(|claim| text(claim, "/spec/volumeName") == object.name)
                {
                    value["spec"]["claimRef"]["uid"] = claim["metadata"]["uid"].clone();
                }
            }
        }
    }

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
                "volume {name} is released, and its reclaim policy deletes the disk; set Retain to keep the volume"
            ));
        }
        self.reserved.push(reserved_for(volume, &claim.namespace, &claim.name));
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

    fn chosen(objects: impl Into<Originals>) -> Chosen {
        let originals = objects.into();
        Chosen { objects: originals.clone(), originals, ..Chosen::default() }
    }

    fn claim(volume: &str) -> (Object, Value) {
        (
            Object::global(CLAIM, "data"),
            json!({"metadata": {"uid": "2"}, "spec": {"volumeName": volume}}),
        )
    }

    #[test]
    fn a_claim_that_was_created_again_is_named_while_its_old_volume_has_the_data() {
        for (now, policy, named) in
            [("new", "Retain", 1), ("", "Retain", 1), ("disk", "Retain", 0), ("new", "Delete", 0)]
        {
            let living = [claim(now), volume(policy, "data")].into();
            let volumes = bind(&mut chosen([claim("disk")]), &Chosen::default(), &living, false);
            assert_eq!(volumes.unused.len(), named, "{now} {policy}");
        }
    }

    #[test]
    fn a_restored_volume_refers_to_the_claim_that_can_have_it() {
        let reference = |mut chosen: Chosen, living: Originals| {
            bind(&mut chosen, &Chosen::default(), &living, false);
            chosen.objects[&Object::global(VOLUME, "disk")]["spec"]["claimRef"].clone()
        };
        assert_eq!(
            reference(chosen([volume("Delete", "data")]), [claim("disk")].into())["uid"],
            "2"
        );
        let both = chosen([claim("disk"), volume("Delete", "data")]);
        assert_eq!(reference(both, [volume("Retain", "data")].into()), reservation("", "data"));
    }

    #[test]
    fn an_empty_claim_loses_its_data_source_and_a_grown_one_keeps_its_size() {
        let (object, mut saved) = claim("gone");
        saved["spec"] = json!({"volumeName": "gone", "dataSource": {}, "dataSourceRef": {}, "resources": "1Gi"});
        let mut restored = chosen([(object.clone(), saved)]);
        bind(&mut restored, &Chosen::default(), &Originals::new(), false);
        assert_eq!(
            restored.objects[&object]["spec"],
            json!({"volumeName": "gone", "resources": "1Gi"})
        );
        keep_claims(
            &mut restored,
            &chosen([(object.clone(), json!({"spec": {"resources": "2Gi"}}))]),
        );
        assert_eq!(restored.objects[&object]["spec"]["resources"], "2Gi");
    }

    #[test]
    fn a_stateful_set_is_not_scaled_down_if_that_deletes_claims() {
        let set = |replicas: u8, policy: &str| {
            let spec = json!({"replicas": replicas, "persistentVolumeClaimRetentionPolicy": {"whenScaled": policy}});
            chosen([(Object::global("StatefulSet", "db"), json!({"spec": spec}))])
        };
        for (policy, now, expected) in
            [("Delete", 5, 5), ("Delete", 2, 3), ("Delete", 0, 3), ("Retain", 5, 3)]
        {
            let mut restored = set(3, policy);
            let notes = keep_replicas(&mut restored, &set(now, policy));
            assert_eq!(restored.objects, set(expected, policy).objects, "{policy} {now}");
            assert_eq!(notes.len(), usize::from(expected == 5));
        }
    }

    #[test]
    fn a_free_volume_is_named_if_unused_and_is_kept_from_a_copy() {
        let mut free = volume("Delete", "data");
        free.1["spec"]["claimRef"].take();
        let mut saved = claim("disk");
        saved.1["metadata"]["namespace"] = "shop".into();
        let bound = |living: Originals, is_copy| {
            bind(&mut chosen([saved.clone()]), &Chosen::default(), &living, is_copy)
        };
        assert_eq!(bound([claim("new"), free.clone()].into(), false).unused.len(), 1);
        let reserved = bound([free].into(), true).reserved;
        assert_eq!(reserved[0]["spec"]["claimRef"], reservation("shop", "data"));
    }
}

//! Reads the chosen objects from a snapshot, fits them to the running cluster, and checks the result.

use super::apply::Writing;
use super::chosen::{TERMINATING, owners};
use super::kinds::discover;
use super::owners_and_status::OwnersAndStatus;
use super::plan::{
    NEEDED, Originals, REFERRING, hold_status, keep_addresses, missing_referrers, needs,
};
use super::readiness::{KINDS, unready};
use super::request::Request;
use super::volumes::{VOLUME, Volumes, bind, keep_claims, keep_replicas};
use super::{Api, Chosen, Kind as ObjectKind, Living, Object, Selection, managers, text};
use crate::Console;
use rrecover_base::error::{Failure, Kind};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The kinds without which other objects cannot even be tried.
const GROUND: [&str; 2] = ["Namespace", "CustomResourceDefinition"];
/// How often the field managers of an object are written.
const ATTEMPTS: usize = 8;
/// Between two looks at what was restored.
pub(super) const POLL: Duration = Duration::from_secs(2);

/// Which objects to restore, and how.
pub struct ObjectRestore {
    pub selection: Selection,
    /// The namespace to restore into, instead of the selected one.
    pub rename_namespace: Option<String>,
    /// Accept a snapshot of another cluster.
    pub of_other_cluster: bool,
    /// How long claims and workloads may take to be ready; zero leaves them unchecked.
    pub wait: Duration,
}

/// What goes back.
pub(super) struct Return {
    pub(super) kinds: Vec<ObjectKind>,
    /// What is selected in the cluster, where the namespace may have another name.
    selection: Selection,
    /// Namespaces, definitions of custom resources and classes, which the others need.
    pub(super) ground: Chosen,
    pub(super) chosen: Chosen,
    /// The snapshot's cluster-wide objects that namespaces refer to.
    global: Chosen,
    /// The UID of the snapshot's namespace `kube-system`.
    cluster_uid: String,
}

impl Object {
    /// `KIND NAME`, or `KIND NAMESPACE/NAME`.
    pub fn label(&self) -> String {
        let Self { kind, namespace, name } = self;
        if namespace.is_empty() {
            format!("{kind} {name}")
        } else {
            format!("{kind} {namespace}/{name}")
        }
    }
}

/// Reduces `ground` to what the chosen objects need, and adds the cluster-wide objects that they name.
fn keep_needed(ground: &mut Chosen, chosen: &Chosen, global: &Chosen) {
    ground.objects.retain(|object, _| match object.kind.as_str() {
        "Namespace" => chosen.objects.keys().any(|one| one.namespace == object.name),
        _ => chosen.definitions.contains(&object.name),
    });
    let mut needed = BTreeSet::new();
    chosen
        .objects
        .iter()
        .filter(|(object, _)| !object.kind.contains('.'))
        .for_each(|(_, value)| needs(value, &mut needed));
    needed.retain(|object| !chosen.objects.contains_key(object));
    ground.originals.extend(
        global
            .originals
            .iter()
            .filter(|(it, _)| needed.contains(it))
            .map(|(it, value)| (it.clone(), value.clone())),
    );
    ground.objects.extend(
        needed
            .into_iter()
            .filter_map(|object| Some((object.clone(), global.objects.get(&object)?.clone()))),
    );
    ground.originals.retain(|object, _| ground.objects.contains_key(object));
}

impl Return {
    pub(super) async fn read(
        snapshot: &Api<'_>,
        request: &ObjectRestore,
        intact: bool,
        console: &dyn Console,
    ) -> Result<Option<Self>, Failure> {
        let (mut kinds, unlisted) = discover(snapshot, false).await?;
        for (path, reason) in unlisted {
            console.talk(&format!("warning: {path} is left out: {reason}"));
        }
        let mut ground =
            Chosen::of(snapshot, &only(&kinds, &GROUND), &Selection::default()).await?;
        in_stored_versions(&mut kinds, &ground);
        let mut chosen = Chosen::of(snapshot, &kinds, &request.selection).await?;
        let (cluster_uid, namespace) = (uid_of(&ground), request.selection.namespace.as_ref());
        let mut going = ground
            .left_out
            .iter()
            .filter(|(it, _)| Some(&it.name) == namespace)
            .chain(&chosen.left_out);
        if intact && going.any(|(_, reason)| *reason == TERMINATING) {
            return Ok(None);
        }
        // A built-in kind that cannot be read is encrypted, and its absence would break the others.
        let is_fatal = |kind: &&String| !kind.contains('.') || chosen.objects.is_empty();
        if let Some((kind, reason)) = chosen.unread.iter().find(|(kind, _)| is_fatal(kind)) {
            let message = format!("{kind} cannot be read from the snapshot: {reason}");
            return Err(Failure::new(Kind::Refused, message)
                .hint("nothing was changed; `--kind KIND` restores only one kind"));
        }
        if chosen.objects.is_empty() {
            let mut failure =
                Failure::new(Kind::Refused, "the snapshot has no such objects to restore");
            failure.causes = left_out(&chosen);
            return Err(failure.hint(
                "`rrecover backup open SNAPSHOT -- kubectl get …` shows what the snapshot contains",
            ));
        }
        let names: Vec<&str> =
            NEEDED.iter().map(|(kind, _)| *kind).chain([VOLUME]).chain(REFERRING).collect();
        let global = Chosen::of(snapshot, &only(&kinds, &names), &Selection::default()).await?;
        keep_needed(&mut ground, &chosen, &global);
        if let Some(name) = &request.rename_namespace {
            chosen.move_to(name);
            ground.rename_namespace(name);
        }
        let selection = Selection {
            namespace: request
                .rename_namespace
                .clone()
                .or_else(|| request.selection.namespace.clone()),
            ..request.selection.clone()
        };
        Ok(Some(Self { kinds, selection, ground, chosen, global, cluster_uid }))
    }

    pub(super) fn writing<'a>(&'a self, now: &'a Chosen, volumes: &'a Volumes) -> Writing<'a> {
        let Self { kinds, ground, chosen, .. } = self;
        Writing { kinds, reserved: &volumes.reserved, ground, chosen, live: &now.originals }
    }

    /// Writes the field managers, and returns a sentence for each object that did not take them.
    pub(super) async fn restore_managers(
        &self,
        living: Living<'_>,
    ) -> Result<Vec<String>, Failure> {
        let mut left: Vec<(&Object, &Value)> =
            self.ground.originals.iter().chain(&self.chosen.originals).collect();
        let mut problems = Vec::new();
        // Controllers write to new objects too, and each of their writes causes a conflict.
        for attempts_left in (0..ATTEMPTS).rev() {
            let names: Vec<&str> = left.iter().map(|(_, saved)| text(saved, "/kind")).collect();
            let live = self.living(living, &names).await?;
            let changed = |(object, saved): (&'_ Object, &'_ Value)| {
                managers::restored(saved, live.get(object)?)
            };
            let due: Vec<_> = std::mem::take(&mut left)
                .into_iter()
                .filter_map(|one| Some((one, changed(one)?)))
                .collect();
            let requests: Vec<_> = due
                .iter()
                .map(|((object, _), body)| Request::replace(&object.path(&self.kinds), body))
                .collect();
            for ((one, _), reason) in due.iter().zip(living.send(&requests).await?) {
                match reason {
                    Some(reason) if attempts_left > 0 && reason.contains("has been modified") => {
                        left.push(*one);
                    }
                    Some(reason) => problems.push(format!(
                        "the field managers of {} were not restored: {reason}",
                        one.0.label()
                    )),
                    None => {}
                }
            }
            if left.is_empty() {
                break;
            }
        }
        Ok(problems)
    }

    /// The summary, or a failure with these problems and all that does not work, whichever run has restored it.
    pub(super) async fn verify(
        &self,
        summary: &str,
        mut problems: Vec<String>,
        living: Living<'_>,
        wait: Option<Duration>,
        console: &dyn Console,
    ) -> Result<String, Failure> {
        if let Some(wait) = wait {
            problems
                .extend(self.chosen.unread.keys().map(|kind| format!("{kind} was not restored")));
            problems.extend(self.wait(living, wait, console).await?);
        }
        if problems.is_empty() {
            return Ok(summary.to_owned());
        }
        let failure =
            Failure::new(Kind::Unverified, format!("{summary}, but not everything works"));
        Err(Failure { causes: problems, ..failure }.hint(
            "`kubectl describe` and `kubectl get events` show why; the restored objects are kept",
        ))
    }

    /// Leaves out what the cluster has, and fits the rest to it. Returns what it has of the selection.
    pub(super) async fn compare(
        &mut self,
        living: Living<'_>,
        request: &ObjectRestore,
    ) -> Result<(Chosen, Volumes), Failure> {
        let api = Api::Living(living);
        let shared = [VOLUME, "PersistentVolumeClaim", "Service"].into_iter().chain(REFERRING);
        let names: Vec<&str> =
            NEEDED.iter().map(|(kind, _)| *kind).chain(GROUND).chain(shared).collect();
        let there = Chosen::of(&api, &only(&self.kinds, &names), &Selection::default()).await?;
        // Without them, nothing is known of which volumes are free.
        if let Some((kind, reason)) = there.unread.first_key_value() {
            let message = format!("cannot list {kind} in the cluster: {reason}");
            return Err(Failure::new(Kind::HostFailed, message).hint("nothing was changed"));
        }
        if !request.of_other_cluster
            && !self.cluster_uid.is_empty()
            && uid_of(&there) != self.cluster_uid
        {
            return Err(Failure::new(Kind::Refused, "refused (I-34): the snapshot is from another cluster: its namespace `kube-system` has another UID")
                .hint("nothing was changed; check that `-i` is the inventory of that cluster")
                .hint("only to copy objects from another cluster: `--other-cluster`"));
        }
        let claimed = self
            .chosen
            .originals
            .values()
            .map(|claim| Object::global(VOLUME, text(claim, "/spec/volumeName")));
        let needed: Vec<Object> = self
            .ground
            .objects
            .keys()
            .chain(self.chosen.objects.keys())
            .cloned()
            .chain(claimed)
            .collect();
        let now = Chosen::of(&api, &self.kinds, &self.selection).await?;
        let is_in_the_way =
            |(object, reason): &&(Object, &str)| *reason == TERMINATING && needed.contains(object);
        if let Some((object, _)) = there.left_out.iter().chain(&now.left_out).find(is_in_the_way) {
            let message = format!("{} is still being deleted", object.label());
            return Err(Failure::new(Kind::Refused, message)
                .hint("nothing was changed; run the command again once the object is gone"));
        }
        self.ground.objects.retain(|object, _| !there.objects.contains_key(object));
        let mut kept = keep_replicas(&mut self.chosen, &now);
        keep_claims(&mut self.chosen, &now);
        self.chosen.without(&now);
        // `OwnersAndStatus` decides whether they stay suspended.
        for job in now.objects.keys().filter(|object| object.kind == "Job") {
            if self.chosen.objects.remove(job).is_some() {
                kept.push(format!("{} has changed, and is not replaced", job.label()));
            }
        }
        let is_copy = request.rename_namespace.is_some();
        let mut volumes = bind(&mut self.chosen, &self.global, &there.originals, is_copy);
        volumes.notes.extend(kept);
        volumes.notes.extend(keep_addresses(&mut self.chosen, &there.originals, is_copy));
        hold_status(&mut self.chosen, &now);
        if let (Some(namespace), None) = (&self.selection.namespace, &self.selection.kind) {
            volumes.notes.extend(missing_referrers(namespace, &self.global, &there));
        }
        Ok((now, volumes))
    }

    /// What the cluster has of these kinds, in the selected namespace and outside of all.
    async fn living(&self, living: Living<'_>, names: &[&str]) -> Result<Originals, Failure> {
        let (api, kinds) = (Api::Living(living), only(&self.kinds, names));
        let (inside, outside): (Vec<_>, Vec<_>) =
            kinds.into_iter().partition(|kind| kind.namespaced);
        let selection =
            Selection { namespace: self.selection.namespace.clone(), ..Selection::default() };
        let mut all = Chosen::of(&api, &inside, &selection).await?.originals;
        all.extend(Chosen::of(&api, &outside, &Selection::default()).await?.originals);
        Ok(all)
    }

    pub(super) async fn owners_and_status(
        &self,
        living: Living<'_>,
    ) -> Result<OwnersAndStatus, Failure> {
        let originals = &self.chosen.originals;
        let has_more = |(object, value): &(&Object, &Value)| {
            owners(value).next().is_some() || object.kind == "Job" || object.kind.contains('.')
        };
        let concerned = originals.iter().filter(has_more);
        let of_owners = originals.values().flat_map(owners).map(|owner| text(owner, "/kind"));
        let names: Vec<&str> =
            concerned.map(|(_, value)| text(value, "/kind")).chain(of_owners).collect();
        if names.is_empty() {
            return Ok(OwnersAndStatus::default());
        }
        Ok(OwnersAndStatus::of(originals, &self.living(living, &names).await?))
    }

    /// Waits until what is selected is bound or ready, and returns a sentence for each object that is not.
    async fn wait(
        &self,
        living: Living<'_>,
        longest: Duration,
        console: &dyn Console,
    ) -> Result<Vec<String>, Failure> {
        let end = Instant::now() + longest;
        let mut said = false;
        while !longest.is_zero()
            && self.chosen.originals.keys().any(|object| KINDS.contains(&&*object.kind))
        {
            let now = self.living(living, &KINDS).await?;
            let line =
                |object: &Object| Some(format!("{}: {}", object.label(), unready(object, &now)?));
            let left: Vec<String> = self.chosen.originals.keys().filter_map(line).collect();
            if left.is_empty() || Instant::now() >= end {
                return Ok(left);
            }
            if !std::mem::replace(&mut said, true) {
                console.talk(&format!(
                    "waiting up to {} s for claims and workloads",
                    longest.as_secs()
                ));
            }
            tokio::time::sleep(POLL).await;
        }
        Ok(Vec::new())
    }
}

/// A sentence for everything of the selection that is not restored.
pub(super) fn left_out(chosen: &Chosen) -> Vec<String> {
    let named = chosen
        .left_out
        .iter()
        .map(|(object, reason)| format!("{} is left out: {reason}", object.label()));
    let unread = chosen.unread.iter().map(|(kind, reason)| {
        format!("warning: {kind} is left out, as it cannot be read: {reason}")
    });
    let generated = (chosen.generated > 0).then(|| {
        format!(
            "left out: {} that Kubernetes recreates itself, and all events and leases",
            objects(chosen.generated)
        )
    });
    named.chain(unread).chain(generated).collect()
}

/// Has custom resources read in the version in which they are stored. Any other may need a conversion webhook, which
/// the snapshot's API server cannot call.
fn in_stored_versions(kinds: &mut [ObjectKind], definitions: &Chosen) {
    for spec in definitions.objects.values().map(|definition| &definition["spec"]) {
        let mut versions = spec["versions"].as_array().into_iter().flatten();
        let Some(stored) =
            versions.find(|version| version["storage"] == true && version["served"] == true)
        else {
            continue;
        };
        let (group, plural) =
            (format!("/apis/{}/", text(spec, "/group")), text(spec, "/names/plural"));
        for kind in kinds
            .iter_mut()
            .filter(|kind| kind.path.starts_with(&group) && kind.resource() == plural)
        {
            kind.path = format!("{group}{}/{plural}", text(stored, "/name"));
        }
    }
}

/// The UID of the namespace `kube-system`, which identifies a cluster.
fn uid_of(namespaces: &Chosen) -> String {
    let system = namespaces.originals.get(&Object::global("Namespace", "kube-system"));
    system.map_or("", |it| text(it, "/metadata/uid")).to_owned()
}

pub(super) fn objects(count: usize) -> String {
    if count == 1 { "1 object".to_owned() } else { format!("{count} objects") }
}

/// The kinds with these names, which have no group.
fn only(kinds: &[ObjectKind], names: &[&str]) -> Vec<ObjectKind> {
    let is_named =
        |kind: &&ObjectKind| names.contains(&kind.name.split('.').next().unwrap_or_default());
    kinds.iter().filter(is_named).cloned().collect()
}

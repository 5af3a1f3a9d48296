//! Writes restored objects into the running cluster. One that is refused does not stop the others.

use super::plan::Originals;
use super::request::Request;
use super::restore::POLL;
use super::volumes::VOLUME;
use super::{Chosen, Kind as ObjectKind, Living, Object, text};
use crate::Console;
use rrecover_base::error::{Failure, Kind};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// How long a new definition or service account may take to be usable.
const SETTLING: Duration = Duration::from_secs(60);

/// What is written, in this order.
pub(super) struct Writing<'a> {
    pub(super) kinds: &'a [ObjectKind],
    /// Volumes that are reserved for their claims.
    pub(super) reserved: &'a [Value],
    /// What the others need.
    pub(super) ground: &'a Chosen,
    pub(super) chosen: &'a Chosen,
    /// The objects that exist.
    pub(super) live: &'a Originals,
}

impl Writing<'_> {
    /// Returns the existing objects that can be changed only by overriding others, with the reasons: another manager owns
    /// a field, or the object cannot be merged.
    pub(super) async fn conflicts(
        &self,
        living: Living<'_>,
    ) -> Result<BTreeMap<Object, String>, Failure> {
        let existing =
            || self.chosen.objects.iter().filter(|(object, _)| self.live.contains_key(object));
        let tries: Vec<_> = existing()
            .map(|(object, value)| Request::apply(&object.path(self.kinds), value, false).dry_run())
            .collect();
        let results = existing().zip(living.send(&tries).await?);
        let refused = results.filter_map(|((object, _), reason)| Some((object.clone(), reason?)));
        Ok(refused
            .filter(|(_, reason)| reason.contains("conflict") || has_duplicates(reason))
            .collect())
    }

    /// Writes all of it, and returns the objects that were refused, with the reasons. It overrides the `conflicts`, and
    /// waits for a restored webhook for at most `wait`.
    pub(super) async fn run(
        &self,
        living: Living<'_>,
        conflicts: &BTreeMap<Object, String>,
        wait: Duration,
        console: &dyn Console,
    ) -> Result<BTreeMap<Object, String>, Failure> {
        for volume in self.reserved {
            let object = Object::global(VOLUME, text(volume, "/metadata/name"));
            if let Some(reason) = living.replace(&object.path(self.kinds), volume).await? {
                let message = format!("cannot reserve {}: {reason}", object.label());
                return Err(Failure::new(Kind::HostFailed, message)
                    .hint("no object was restored; run the command again"));
            }
        }
        let all = self.ground.ordered().into_iter().chain(self.chosen.ordered());
        let mut left: Vec<(&Object, Value)> =
            all.map(|(object, value)| (object, self.body(object, value, conflicts))).collect();
        let (mut start, mut refused, mut said) = (None, BTreeMap::new(), false);
        let mut existing: BTreeSet<&Object> = self.live.keys().collect();
        while !left.is_empty() {
            let requests: Vec<_> = left
                .iter()
                .map(|(object, body)| self.request(object, body, conflicts, &existing))
                .collect();
            let results = living.send(&requests).await?;
            let start = *start.get_or_insert_with(Instant::now);
            for ((object, body), reason) in std::mem::take(&mut left).into_iter().zip(results) {
                let Some(reason) = reason else { continue };
                let is_webhook = self.lacks_own_webhook(&reason);
                if is_webhook && !std::mem::replace(&mut said, true) {
                    console.talk("waiting for the restored admission webhook to answer");
                }
                // A controller may be faster, as with a namespace's default service account.
                if (reason.contains("already exists") && existing.insert(object))
                    || (is_webhook && start.elapsed() < wait)
                    || (self.comes_soon(object, &reason) && start.elapsed() < SETTLING)
                {
                    left.push((object, body));
                } else {
                    refused.insert(object.clone(), reason);
                }
            }
            if !left.is_empty() {
                tokio::time::sleep(POLL).await;
            }
        }
        Ok(refused)
    }

    /// An object that cannot be merged is replaced, with the identity of the live one.
    fn body(&self, object: &Object, value: &Value, conflicts: &BTreeMap<Object, String>) -> Value {
        let mut body = value.clone();
        if let Some(live) = self
            .live
            .get(object)
            .filter(|_| conflicts.get(object).is_some_and(|it| has_duplicates(it)))
        {
            for key in ["uid", "ownerReferences", "finalizers"] {
                body["metadata"][key] = live["metadata"][key].clone();
            }
        }
        body
    }

    fn request<'b>(
        &self,
        object: &Object,
        body: &'b Value,
        conflicts: &BTreeMap<Object, String>,
        existing: &BTreeSet<&Object>,
    ) -> Request<'b> {
        let path = object.path(self.kinds);
        match conflicts.get(object) {
            Some(reason) if has_duplicates(reason) => Request::replace(&path, body),
            conflict if existing.contains(object) => {
                Request::apply(&path, body, conflict.is_some())
            }
            _ => Request::create(object, self.kinds, body),
        }
    }

    /// Whether an object waits for its restored definition to be served, or for the default service account.
    fn comes_soon(&self, object: &Object, reason: &str) -> bool {
        let has_definitions = self
            .ground
            .objects
            .keys()
            .chain(self.chosen.objects.keys())
            .any(|it| it.kind == "CustomResourceDefinition");
        let is_unknown = reason.contains("could not find the requested resource")
            || reason.contains("404 page not found");
        (has_definitions && object.kind.contains('.') && is_unknown)
            || reason.contains("serviceaccount \"default\" not found")
    }

    /// Whether a refusal is that of an admission webhook whose Service is among the restored objects.
    fn lacks_own_webhook(&self, reason: &str) -> bool {
        let mut services = self.chosen.originals.keys().filter(|object| object.kind == "Service");
        (reason.contains("failed calling webhook") || reason.contains("conversion webhook"))
            && services.any(|it| reason.contains(&format!("//{}.{}.svc", it.name, it.namespace)))
    }
}

/// Whether server-side apply refuses an object because a list has a key twice.
pub(super) fn has_duplicates(reason: &str) -> bool {
    reason.contains("duplicate entries for key")
}

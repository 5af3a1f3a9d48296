//! Derives the history of Kubernetes objects from the recorded changes of their etcd keys.

use super::deletions::Search;
use super::reader::Reader;
use super::segment::{Name, Revision};
use super::timeline::Timeline;
use crate::{Identities, Selection, Store, Trusted};
use futures_util::TryStreamExt as _;
use prost::Message;
use rrecover_base::error::{Failure, Kind};
use rrecover_etcd_api::Event;
use std::pin::pin;

/// What Kubernetes writes all the time; shown only if it is asked for.
const NOISE: [&str; 3] = ["events", "leases", "masterleases"];
/// Resources whose keys have another name.
const RENAMED: [(&str, &str); 3] =
    [("specs", "services"), ("minions", "nodes"), ("controllers", "replicationcontrollers")];

/// One change of one object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// When it was recorded, in milliseconds since 1970.
    pub at: i64,
    pub revision: i64,
    /// The `deletionTimestamp` of a terminating object, by the API server's clock.
    pub(crate) requested: Option<i64>,
    /// `created`, `changed`, `terminating` or `deleted`.
    pub what: &'static str,
    /// `deployments`, or `widgets.example.com`.
    pub resource: String,
    /// Empty if it is in none.
    pub namespace: String,
    pub name: String,
}

impl Entry {
    /// `configmaps shop/settings`, which identifies the object.
    pub fn object(&self) -> String {
        let slash = if self.namespace.is_empty() { "" } else { "/" };
        format!("{} {}{slash}{}", self.resource, self.namespace, self.name)
    }

    /// Whether this change starts, continues or completes a deletion.
    pub(super) fn deletes(&self) -> bool {
        matches!(self.what, "terminating" | "deleted")
    }
}

/// The recorded changes of a store.
pub struct Log<'a> {
    pub store: &'a Store,
    pub trusted: &'a Trusted,
    pub identities: &'a Identities,
}

impl Log<'_> {
    /// Shows each change of the selected objects and of their namespace since `since` (milliseconds since 1970), in order.
    /// `None` stands for a gap, in which anything may have happened. Labels are not looked at. Returns the number of
    /// changes to keys that are not Kubernetes objects.
    pub async fn read(
        &self,
        selection: &Selection,
        since: i64,
        mut each: impl FnMut(Option<Entry>),
    ) -> Result<usize, Failure> {
        let (mut any, mut others) = (false, 0);
        for timeline in Timeline::all(self.store).await? {
            let is_needed = |name: Name| name.closed >= since && name.has_revisions();
            let mut objects = timeline.newest(self.store, |name| name.closed >= since).await?;
            objects.retain(|object| is_needed(object.name));
            let reader = Reader::new(timeline, self.store, self.trusted);
            let (mut segments, mut reached) = (pin!(reader.forwards(objects)), 0);
            while let Some(segment) = segments.try_next().await? {
                if !is_needed(segment.0) {
                    continue;
                }
                for revision in reader.verify(&segment)?.revisions(self.identities).await? {
                    if revision.number <= reached || revision.at < since {
                        continue;
                    }
                    if std::mem::replace(&mut any, true) && revision.number != reached + 1 {
                        each(None);
                    }
                    reached = revision.number;
                    others += revision.events.iter().filter(|event| is_other(event)).count();
                    entries(&revision, selection).map(Some).for_each(&mut each);
                }
            }
        }
        Ok(others)
    }

    /// Finds where the last deletion of the selected objects, or of their namespace, began. It reads backwards from now:
    /// to `since` (milliseconds since 1970) if that is given, and otherwise until it has the whole deletion.
    ///
    /// # Errors
    /// If none was recorded, if several objects were deleted at different times, or if a gap may hide a later deletion.
    pub async fn last_deletion(
        &self,
        selection: &Selection,
        since: Option<i64>,
    ) -> Result<Entry, Failure> {
        let mut search = Search::new(selection, since);
        'timelines: for (timeline, _) in Timeline::by_end(self.store).await?.into_iter().rev() {
            let reader = Reader::new(timeline, self.store, self.trusted);
            let (mut segments, mut reached) = (pin!(reader.backwards().await?), None);
            while let Some(segment) = segments.try_next().await? {
                if !search.needs(segment.0.closed) {
                    break 'timelines;
                }
                for revision in
                    reader.verify(&segment)?.revisions(self.identities).await?.iter().rev()
                {
                    if reached.is_some_and(|reached| revision.number >= reached) {
                        continue;
                    }
                    if reached.is_some_and(|reached| revision.number + 1 < reached) {
                        search.gap = true;
                        break 'timelines;
                    }
                    reached = Some(revision.number);
                    entries(revision, selection).for_each(|entry| search.note(entry));
                }
            }
            if reached.is_some() {
                search.gap = search.needs(timeline.began())
                    && Timeline::all(self.store).await?.first() != Some(&timeline);
                break;
            }
        }
        search.last().map_err(|message| {
            Failure::new(Kind::Refused, message)
                .hint("nothing was changed; `rrecover backup log` shows what happened, and `--at REVISION` selects the moment to restore")
        })
    }
}

fn entries(revision: &Revision, selection: &Selection) -> impl Iterator<Item = Entry> {
    revision.events.iter().filter_map(|event| entry(event, revision.at, selection))
}

/// Whether the key is no object's. The API server's own keys do not count.
fn is_other(event: &Event) -> bool {
    object_of(event).is_none() && !event.kv.key.starts_with(b"compact_rev_key")
}

/// The group (with a leading dot), resource, namespace and name that a key stands for.
fn object_of(event: &Event) -> Option<(String, &str, &str, &str)> {
    let key = std::str::from_utf8(&event.kv.key).ok()?;
    // The first part is the API server's prefix.
    let (group, parts) = match key.split('/').skip(2).collect::<Vec<_>>()[..] {
        [group, ref rest @ ..] if group.contains('.') => (format!(".{group}"), rest.to_vec()),
        ["services", ref rest @ ..] => (String::new(), rest.to_vec()),
        ref parts => (String::new(), parts.to_vec()),
    };
    let (resource, namespace, name) = match parts[..] {
        [resource, name] => (resource, "", name),
        [resource, namespace, name] => (resource, namespace, name),
        _ => return None,
    };
    let resource = RENAMED
        .iter()
        .find(|(old, _)| *old == resource && group.is_empty())
        .map_or(resource, |(_, new)| new);
    Some((group, resource, namespace, name))
}

/// The change of a key, if it is that of a selected object or of its namespace.
fn entry(event: &Event, at: i64, selection: &Selection) -> Option<Entry> {
    let (group, resource, namespace, name) = object_of(event)?;
    let is =
        |wanted: &Option<String>, found: &str| wanted.as_ref().is_none_or(|wanted| wanted == found);
    let of_kind =
        selection.kind.as_ref().map_or(!NOISE.contains(&resource), |kind| is_kind(resource, kind));
    let is_namespace = resource == "namespaces" && selection.namespace.as_deref() == Some(name);
    (is_namespace || of_kind && is(&selection.namespace, namespace) && is(&selection.name, name))
        .then(|| deletion_time(&event.kv.value))
        .map(|requested| Entry {
            at,
            requested,
            revision: event.kv.mod_revision,
            what: match event.kv.version {
                _ if event.deleted => "deleted",
                1 => "created",
                _ if requested.is_some() => "terminating",
                _ => "changed",
            },
            resource: format!("{resource}{group}"),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
        })
}

/// Whether `kind`, as `Ingress` or `ingresses`, names this resource. Encrypted values and deletions do not say their kind.
fn is_kind(resource: &str, kind: &str) -> bool {
    let kind = kind.split('.').next().unwrap_or(kind).to_lowercase();
    let plurals =
        [format!("{kind}s"), format!("{kind}es"), format!("{}ies", kind.trim_end_matches('y'))];
    resource == kind
        || plurals.iter().any(|plural| plural == resource)
        || kind == format!("{resource}es")
}

/// Kubernetes' binary form, down to `metadata.deletionTimestamp`. Each level has only the field that leads there.
#[derive(Message)]
struct Envelope {
    #[prost(message, optional, tag = "2")]
    object: Option<Object>,
}

#[derive(Message)]
struct Object {
    #[prost(message, optional, tag = "1")]
    metadata: Option<Metadata>,
}

#[derive(Message)]
struct Metadata {
    #[prost(message, optional, tag = "9")]
    deletion_timestamp: Option<Time>,
}

#[derive(Message)]
struct Time {
    #[prost(int64, tag = "1")]
    seconds: i64,
}

/// When the object's deletion was requested, in milliseconds since 1970. An encrypted value does not say.
fn deletion_time(value: &[u8]) -> Option<i64> {
    if let Some(binary) = value.strip_prefix(b"k8s\0") {
        return Some(
            Envelope::decode(binary)
                .ok()?
                .object?
                .metadata?
                .deletion_timestamp?
                .seconds
                .saturating_mul(1000),
        );
    }
    let object = serde_json::from_slice::<serde_json::Value>(value).ok()?;
    object["metadata"]["deletionTimestamp"]
        .as_str()?
        .parse()
        .ok()
        .map(jiff::Timestamp::as_millisecond)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_read_as_the_objects_that_they_hold() {
        let named = |key: &str, kind: Option<&str>| {
            let mut event = Event::default();
            event.kv.key = key.into();
            let selection = Selection {
                namespace: Some("shop".into()),
                kind: kind.map(Into::into),
                ..Selection::default()
            };
            entry(&event, 0, &selection).map(|entry| format!("{} {}", entry.resource, entry.name))
        };
        for (key, kind, expected) in [
            ("/registry/namespaces/shop", Some("Secret"), Some("namespaces shop")),
            ("/registry/services/specs/shop/web", Some("Service"), Some("services web")),
            ("/registry/ingress/shop/web", Some("ingresses"), Some("ingress web")),
            ("/registry/networkpolicies/shop/a", Some("NetworkPolicy"), Some("networkpolicies a")),
            ("/registry/example.com/widgets/shop/gear", None, Some("widgets.example.com gear")),
            ("/registry/example.com/shop/gear", None, None),
            ("/registry/secrets/shopping/a", None, None),
            ("/registry/events/shop/a", None, None),
        ] {
            assert_eq!(named(key, kind).as_deref(), expected, "{key}");
        }
    }
}

//! Derives the history of Kubernetes objects from the recorded changes of their etcd keys.

use super::deletions::Deletions;
use super::point::Point;
use super::timeline::Timeline;
use crate::backup::{Identities, Selection, Store, Trusted};
use crate::error::{Failure, Kind};
use crate::etcd_api::Event;
use futures_util::{StreamExt as _, stream};
use prost::Message;

/// What Kubernetes writes all the time; shown only if it is asked for.
const NOISE: [&str; 3] = ["events", "leases", "masterleases"];
/// Resources whose keys have another name.
const RENAMED: [(&str, &str); 3] =
    [("specs", "services"), ("minions", "nodes"), ("controllers", "replicationcontrollers")];
/// How many segments are read ahead.
const AHEAD: usize = 4;

/// One change of one object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    /// When it was recorded, in milliseconds since 1970.
    pub(crate) at: i64,
    pub(crate) revision: i64,
    /// `created`, `changed`, `terminating` or `deleted`.
    pub(crate) what: &'static str,
    /// `deployments`, or `widgets.example.com`.
    pub(crate) resource: String,
    /// Empty if it is in none.
    pub(crate) namespace: String,
    pub(crate) name: String,
}

/// The recorded changes of a store.
pub(crate) struct Log<'a> {
    pub(crate) store: &'a Store,
    pub(crate) trusted: &'a Trusted,
    pub(crate) identities: &'a Identities,
}

impl Log<'_> {
    /// Shows each change of the selected objects and of their namespace since `since` (milliseconds since 1970), in order.
    /// `None` stands for a gap, in which anything may have happened. Labels are not looked at.
    pub(crate) async fn read(
        &self,
        selection: &Selection,
        since: i64,
        mut each: impl FnMut(Option<Entry>),
    ) -> Result<(), Failure> {
        let mut any = false;
        for timeline in Timeline::all(self.store).await? {
            let names = timeline
                .segments(self.store, |name| name.closed >= since && name.first <= name.last)
                .await?;
            let read = |name| timeline.read(self.store, name, self.trusted);
            let (mut segments, mut reached) = (stream::iter(names).map(read).buffered(AHEAD), 0);
            while let Some(segment) = segments.next().await {
                for revision in segment?.revisions(self.identities).await? {
                    if revision.number <= reached {
                        continue;
                    }
                    if std::mem::replace(&mut any, true) && revision.number != reached + 1 {
                        each(None);
                    }
                    reached = revision.number;
                    let entries = revision
                        .events
                        .iter()
                        .filter_map(|event| entry(event, revision.at, selection));
                    entries.filter(|entry| entry.at >= since).map(Some).for_each(&mut each);
                }
            }
        }
        Ok(())
    }

    /// The revision before the last deletion of the selected object began, or that of its namespace. `since` is as
    /// for [`Self::read`].
    ///
    /// # Errors
    /// If none was recorded, if several objects were deleted one by one, or if a gap may hide a later deletion.
    pub(crate) async fn before_deletion(
        &self,
        selection: &Selection,
        since: i64,
    ) -> Result<Point, Failure> {
        let mut deletions = Deletions::default();
        self.read(selection, since, |entry| deletions.note(entry)).await?;
        deletions.last(selection).map(|began| Point::Revision(began - 1)).map_err(|message| {
            Failure::new(Kind::Refused, message)
                .hint("nothing was changed; `rrecover backup log` shows what happened, and `--at REVISION` selects the moment to restore")
        })
    }
}

/// The change of a key, if it is that of a selected object or of its namespace.
fn entry(event: &Event, at: i64, selection: &Selection) -> Option<Entry> {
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
    let is =
        |wanted: &Option<String>, found: &str| wanted.as_ref().is_none_or(|wanted| wanted == found);
    let of_kind =
        selection.kind.as_ref().map_or(!NOISE.contains(&resource), |kind| is_kind(resource, kind));
    let is_namespace = resource == "namespaces" && selection.namespace.as_deref() == Some(name);
    (is_namespace || of_kind && is(&selection.namespace, namespace) && is(&selection.name, name))
        .then(|| Entry {
            at,
            revision: event.kv.mod_revision,
            what: match event.kv.version {
                _ if event.deleted => "deleted",
                1 => "created",
                _ if is_terminating(&event.kv.value) => "terminating",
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
    #[prost(bytes, optional, tag = "9")]
    deletion_timestamp: Option<Vec<u8>>,
}

/// Whether somebody has asked for the object's deletion. An encrypted value does not say.
fn is_terminating(value: &[u8]) -> bool {
    match value.strip_prefix(b"k8s\0") {
        Some(binary) => Envelope::decode(binary)
            .ok()
            .and_then(|it| it.object?.metadata?.deletion_timestamp)
            .is_some(),
        None => serde_json::from_slice::<serde_json::Value>(value)
            .is_ok_and(|object| object["metadata"]["deletionTimestamp"].is_string()),
    }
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

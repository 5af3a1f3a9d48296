//! Inspects a stored value. Pages have no checksums, so its own structure is the only sign of damage inside it.

use crate::is_zero;
use prost::Message;
use serde::Deserialize;
use serde::de::IgnoredAny;

/// The unit in which a disk loses a write, in bytes.
pub(crate) const SECTOR: usize = 512;
/// What Kubernetes puts before an object in its binary encoding.
const MAGIC: &[u8] = b"k8s\0";

/// How much a value shows of its own integrity, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Quality {
    /// It starts like a Kubernetes object, and does not decode.
    Malformed,
    /// It has a sector of zeros, or its page is damaged.
    Suspect,
    /// Another copy of it differs.
    Disputed,
    /// It covers a page on which outdated bytes would go unnoticed.
    Opaque,
    Good,
}

/// Kubernetes' `runtime.Unknown`.
#[derive(Message)]
struct Envelope {
    #[prost(message, required, tag = "1")]
    kind: Kind,
    #[prost(message, required, tag = "2")]
    object: Object,
    #[prost(string, optional, tag = "4")]
    content_type: Option<String>,
}

#[derive(Message)]
struct Kind {
    #[prost(string, tag = "2")]
    kind: String,
}

#[derive(Message, Deserialize)]
struct Object {
    #[prost(message, required, tag = "1")]
    #[serde(default)]
    metadata: Metadata,
}

/// The identity of an object, and of those that own it.
#[derive(Message, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Metadata {
    #[prost(string, tag = "3")]
    pub(crate) namespace: String,
    #[prost(string, tag = "5")]
    pub(crate) uid: String,
    #[prost(message, repeated, tag = "13")]
    pub(crate) owner_references: Vec<Owner>,
}

#[derive(Message, Deserialize)]
#[serde(default)]
pub(crate) struct Owner {
    #[prost(string, tag = "1")]
    pub(crate) kind: String,
    #[prost(string, tag = "3")]
    pub(crate) name: String,
    #[prost(string, tag = "4")]
    pub(crate) uid: String,
}

/// Rates a value that starts `offset` bytes into a sector. `has_blind_page` is true if one of its pages has nothing
/// else that could be checked.
pub(crate) fn quality(value: &[u8], offset: usize, has_blind_page: bool) -> Quality {
    let is_json = value.starts_with(b"{\"");
    let decodes = match value.strip_prefix(MAGIC) {
        Some(envelope) => Envelope::decode(envelope).is_ok(),
        None => !is_json || serde_json::from_slice::<IgnoredAny>(value).is_ok(),
    };
    let later_sectors = value.get(SECTOR - offset % SECTOR..).unwrap_or_default();
    if !decodes {
        Quality::Malformed
    // A Kubernetes object ends with one zero.
    } else if later_sectors.chunks(SECTOR).any(|part| part.len() > 1 && is_zero(part)) {
        Quality::Suspect
    // JSON checks itself, except inside a long string.
    } else if has_blind_page
        && !(is_json && value.as_chunks::<{ 4 * SECTOR }>().0.iter().all(|it| it.contains(&b'"')))
    {
        Quality::Opaque
    } else {
        Quality::Good
    }
}

/// Returns an object's metadata; `None` if the value is encrypted, or is no Kubernetes object.
pub(crate) fn metadata(value: &[u8]) -> Option<Metadata> {
    let object = match value.strip_prefix(MAGIC) {
        Some(envelope) => Envelope::decode(envelope).ok()?.object,
        None => serde_json::from_slice(value).ok()?,
    };
    Some(object.metadata)
}

//! Writes and reads segments: consecutive revisions of etcd, encrypted and signed.
//!
//! A stored segment is a one-line JSON header, the header's SSH signature, and the revisions as length-delimited
//! Protocol Buffers messages, compressed and encrypted like a backup's parts.

use crate::encryption::{Seal, open};
use crate::{BackupError, Identities, ManifestAuthor, Recipients, Trusted, sign};
use bytes::{Buf as _, Bytes};
use futures_util::io::AsyncReadExt as _;
use prost::Message;
use rrecover_etcd_api::Event;
use russh::keys::PrivateKey;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::fmt;

/// The version of the format.
const VERSION: u32 = 1;
/// What ends the signature.
const SIGNED: &[u8] = b"-----END SSH SIGNATURE-----\n";

/// The changes of one revision. Times are milliseconds since 1970, by the follower's clock: etcd keeps none.
#[derive(Clone, Message)]
pub(super) struct Revision {
    #[prost(int64, tag = "1")]
    pub number: i64,
    /// When it was received.
    #[prost(int64, tag = "2")]
    pub at: i64,
    /// When it had not yet been written. Long before `at` if the follower was away.
    #[prost(int64, tag = "3")]
    pub after: i64,
    #[prost(message, repeated, tag = "4")]
    pub events: Vec<Event>,
    /// The time to live, in seconds, of the leases that its keys are attached to, by their IDs.
    #[prost(btree_map = "int64, int64", tag = "5")]
    pub leases: BTreeMap<i64, i64>,
}

/// What the name of a segment says. Names sort in the order of their revisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Name {
    /// Its last revision.
    pub last: i64,
    /// When it was closed, in milliseconds since 1970.
    pub closed: i64,
    /// Its first revision; one more than `last` if nothing has changed.
    pub first: i64,
}

impl Name {
    /// `None` for an object that is no segment.
    pub(super) fn parse(text: &str) -> Option<Self> {
        Self::at_start_of(text).filter(|name| name.to_string() == text)
    }

    /// Reads the three numbers at the start of an object's name.
    pub(super) fn at_start_of(text: &str) -> Option<Self> {
        let mut numbers = text.split(['-', '.']).map(|one| one.parse().ok());
        Some(Self { first: numbers.next()??, last: numbers.next()??, closed: numbers.next()?? })
    }

    /// Whether it has any revision.
    pub(super) fn has_revisions(self) -> bool {
        self.first <= self.last
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:012}-{:012}-{}.segment", self.first, self.last, self.closed)
    }
}

/// What is signed. It can be read without a key, and says nothing of keys and values.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Header {
    version: u32,
    /// The cluster's name in the store.
    pub cluster: String,
    pub timeline: String,
    #[serde(flatten)]
    pub name: Name,
    /// Every write before this time is in this segment or an earlier one. Milliseconds since 1970.
    pub complete_until: i64,
    /// A keyed digest of the last revision, by which a follower recognizes the history that it continues.
    pub last_digest: Option<String>,
    /// Of the encrypted revisions.
    sha256: String,
}

impl Header {
    /// The header of a segment that is yet to be sealed.
    pub(super) fn new(cluster: &str, timeline: String, name: Name, complete_until: i64) -> Self {
        let cluster = cluster.to_owned();
        Self {
            version: VERSION,
            cluster,
            timeline,
            name,
            complete_until,
            last_digest: None,
            sha256: String::new(),
        }
    }

    /// The object with these length-delimited revisions.
    pub(super) async fn seal(
        mut self,
        revisions: &[u8],
        recipients: &Recipients,
        key: &PrivateKey,
    ) -> Result<Vec<u8>, BackupError> {
        let name = self.name.to_string();
        let unwritten = |error: std::io::Error| BackupError::Unwritten {
            name: name.clone(),
            reason: error.to_string(),
        };
        let mut seal = Seal::new(recipients).await.map_err(unwritten)?;
        let start = seal.add(revisions).await.map_err(unwritten)?;
        let sealed = [start, seal.finish().await.map_err(unwritten)?].concat();
        self.sha256 = hex::encode(Sha256::digest(&sealed));
        let header = serde_json::to_vec(&self).map_err(|error| unwritten(error.into()))?;
        Ok([&header[..], b"\n", sign(key, &header)?.as_bytes(), &sealed].concat())
    }
}

/// A segment whose signature and checksum hold.
pub(super) struct Segment {
    pub header: Header,
    sealed: Bytes,
}

impl Segment {
    /// Checks an object; the error says what is wrong with it.
    pub(super) fn read(object: &Bytes, trusted: &Trusted) -> Result<Self, String> {
        let line = object.iter().position(|byte| *byte == b'\n');
        let end = object.windows(SIGNED.len()).position(|window| window == SIGNED);
        let (line, end) =
            line.zip(end).filter(|(line, end)| line < end).ok_or("has no signature")?;
        let (text, end) = (&object[..line], end + SIGNED.len());
        let untrusted = |error| match error {
            BackupError::Signature { reason, .. } => format!("cannot be trusted: {reason}"),
            error => error.to_string(),
        };
        let signer = ManifestAuthor::of("", text, &object[line + 1..end]).map_err(untrusted)?;
        trusted.check("", &signer).map_err(untrusted)?;
        let header: serde_json::Value = serde_json::from_slice(text).unwrap_or_default();
        if header["version"] != VERSION {
            return Err(format!(
                "has format version {}, but this rrecover reads version {VERSION}",
                header["version"]
            ));
        }
        let header =
            Header::deserialize(header).map_err(|error| format!("cannot be read: {error}"))?;
        let sealed = object.slice(end..);
        if hex::encode(Sha256::digest(&sealed)) != header.sha256 {
            return Err("was changed after it was signed".to_owned());
        }
        Ok(Self { header, sealed })
    }

    /// Decrypts its revisions.
    pub(super) async fn revisions(
        &self,
        identities: &Identities,
    ) -> Result<Vec<Revision>, BackupError> {
        let name = self.header.name.to_string();
        let unreadable = |reason: String| BackupError::Part {
            name: name.clone(),
            reason: format!("cannot be read: {reason}"),
        };
        let mut plain = Vec::new();
        let mut opened = open(&name, &self.sealed[..], identities).await?;
        opened.read_to_end(&mut plain).await.map_err(|error| unreadable(error.to_string()))?;
        let (mut rest, mut revisions) = (&plain[..], Vec::new());
        while rest.has_remaining() {
            revisions.push(
                Revision::decode_length_delimited(&mut rest)
                    .map_err(|error| unreadable(error.to_string()))?,
            );
        }
        Ok(revisions)
    }
}

//! Reads the current values of some keys from a database, by walking all of its revisions.

use super::{BoltError, Database, WINDOW};
use prost::Message;
use std::collections::BTreeMap;

/// How many bytes of a record are read to learn its key, which comes first.
const HEAD: u64 = 512;

/// A record of etcd's bucket `key`.
#[derive(Message)]
pub(super) struct KeyValue {
    #[prost(bytes, tag = "1")]
    pub(super) key: Vec<u8>,
    #[prost(bytes, tag = "5")]
    pub(super) value: Vec<u8>,
}

impl Database<'_> {
    /// Returns the keys that contain `part` and are not deleted, each with its newest value.
    pub fn values(&mut self, part: &str) -> Result<BTreeMap<String, Vec<u8>>, BoltError> {
        let mut found = BTreeMap::new();
        self.revisions(part, |key, value| {
            match value {
                Some(value) => found.insert(key, value),
                None => found.remove(&key),
            };
        })?;
        Ok(found)
    }

    /// Calls `visit` for each stored revision of the keys that contain `part`, oldest first. A deletion has no value.
    pub fn revisions(
        &mut self,
        part: &str,
        mut visit: impl FnMut(String, Option<Vec<u8>>),
    ) -> Result<(), BoltError> {
        let keys = self.named("key")?.ok_or(BoltError::NoBucket("key"))?;
        self.walk(keys, |window, entry| {
            let (start, end) = (entry.value.start, entry.value.end);
            let head = window.get(start, HEAD.min(end - start), &entry.value, entry.page)?;
            if !head.windows(part.len()).any(|bytes| bytes == part.as_bytes()) {
                return Ok(());
            }
            let mut bytes = Vec::new();
            while let Some(left) =
                (end - start).checked_sub(bytes.len() as u64).filter(|left| *left > 0)
            {
                bytes.extend(window.get(
                    end - left,
                    left.min(WINDOW / 2),
                    &entry.value,
                    entry.page,
                )?);
            }
            let record = KeyValue::decode(&*bytes).map_err(|_| BoltError::NotARevision)?;
            let key = String::from_utf8_lossy(&record.key).into_owned();
            // The revision of a deletion has one more byte.
            if key.contains(part) {
                visit(key, (entry.key.len() <= 17).then_some(record.value));
            }
            Ok(())
        })
    }
}

//! Reads a database's revision and last applied Raft index, from only a few pages regardless of the database's size.

use super::{BoltError, DEEPEST, Database, ELEMENT, IS_BRANCH, Node, PAGE_HEADER, revision_of};
use rrecover_base::etcd_data::Progress;

impl Database<'_> {
    /// Its revision, the last raft entry that was applied to it, and the members that it has removed.
    pub fn progress(&mut self) -> Result<Progress, BoltError> {
        let keys = self.named("key")?.ok_or(BoltError::NoBucket("key"))?;
        let mut progress = Progress { revision: self.last_revision(keys)?, ..Progress::default() };
        if let Some(meta) = self.named("meta")? {
            self.walk(meta, |window, entry| {
                let mut number = || {
                    let bytes = window.array(entry.value.start, &entry.value, entry.page);
                    bytes.map(u64::from_be_bytes)
                };
                match entry.key.as_slice() {
                    b"consistent_index" => progress.index = number()?,
                    b"term" => progress.term = number()?,
                    // A compaction removes the last key if that is a deletion.
                    b"finishedCompactRev" => {
                        let compacted = i64::try_from(number()?).unwrap_or_default();
                        progress.revision = progress.revision.max(compacted);
                    }
                    _ => {}
                }
                Ok(())
            })?;
        }
        if let Some(removed) = self.named("members_removed")? {
            self.walk(removed, |_, entry| {
                let id = u64::from_str_radix(&String::from_utf8_lossy(&entry.key), 16);
                progress.removed.push(id.map_err(|_| BoltError::NotAMember)?);
                Ok(())
            })?;
        }
        Ok(progress)
    }

    /// The root node of the bucket with this name.
    pub(super) fn named(&mut self, name: &str) -> Result<Option<Node>, BoltError> {
        let (root, mut found) = (self.page(self.root)?, None);
        self.walk(root, |_, entry| {
            if entry.is_bucket && entry.key == name.as_bytes() {
                found = Some(entry);
            }
            Ok(())
        })?;
        found.map(|entry| self.bucket(&entry)).transpose()
    }

    /// The revision of the last key below `node`; 1, as in etcd, if there is none.
    fn last_revision(&mut self, mut node: Node) -> Result<i64, BoltError> {
        for _ in 0..DEEPEST {
            let within = node.offset..node.end;
            let count = self.window.u16(node.offset + 10, &within, node.page)?;
            let Some(last) = count.checked_sub(1) else { return Ok(1) };
            let element = node.offset + PAGE_HEADER + ELEMENT * u64::from(last);
            if self.window.u16(node.offset + 8, &within, node.page)? != IS_BRANCH {
                let entry = self.entry(element, &within, node.page)?;
                return revision_of(&entry.key).ok_or(BoltError::NotARevision);
            }
            let child = self.window.u64(element + 8, &within, node.page)?;
            node = self.page(child)?;
        }
        Err(BoltError::Page { page: node.page, problem: "is part of a loop" })
    }
}

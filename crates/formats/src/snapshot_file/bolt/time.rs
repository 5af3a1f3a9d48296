//! Determines from a database's content when it was last written to.
//!
//! etcd stores no timestamps, but Kubernetes renews a Lease every few seconds, so a Lease is among the newest keys.

use super::keys::KeyValue;
use super::{BoltError, Database, ELEMENT, Entry, IS_BRANCH, PAGE_HEADER};
use crate::kube_object::decode;
use prost::Message;

/// How many pages are read at the most, from the root down and from the last key back.
const MOST_PAGES: usize = 12;
/// How many renewals are compared. Each has the time of its client, whose clock may be behind.
const RENEWALS: usize = 3;
const LEASES: &[u8] = b"/registry/leases/";

#[derive(Message)]
struct Lease {
    #[prost(message, optional, tag = "2")]
    spec: Option<LeaseSpec>,
}

#[derive(Message)]
struct LeaseSpec {
    #[prost(message, optional, tag = "4")]
    renew_time: Option<Time>,
}

#[derive(Message)]
struct Time {
    #[prost(int64, tag = "1")]
    seconds: i64,
}

impl Database<'_> {
    /// When the last Lease was renewed, in Unix seconds; `None` if there is none among the last keys.
    pub fn last_renewal(&mut self) -> Result<Option<i64>, BoltError> {
        let Some(keys) = self.named("key")? else { return Ok(None) };
        let (mut next, mut pages, mut times) = (Some(keys), Vec::new(), Vec::new());
        for _ in 0..MOST_PAGES {
            let Some(node) = next else { break };
            let within = node.offset..node.end;
            let count = self.window.u16(node.offset + 10, &within, node.page)?;
            let elements = (0..count).map(|at| node.offset + PAGE_HEADER + ELEMENT * u64::from(at));
            if self.window.u16(node.offset + 8, &within, node.page)? == IS_BRANCH {
                for element in elements {
                    pages.push(self.window.u64(element + 8, &within, node.page)?);
                }
            } else {
                for element in elements.rev() {
                    let entry = self.entry(element, &within, node.page)?;
                    times.extend(self.renewal(&entry)?);
                    if times.len() == RENEWALS {
                        return Ok(times.into_iter().max());
                    }
                }
            }
            next = pages.pop().map(|page| self.page(page)).transpose()?;
        }
        Ok(times.into_iter().max())
    }

    fn renewal(&mut self, entry: &Entry) -> Result<Option<i64>, BoltError> {
        let bytes = entry.value.end - entry.value.start;
        // No Lease is that large.
        if bytes > super::WINDOW / 2 {
            return Ok(None);
        }
        Ok(renewed_at(self.window.get(entry.value.start, bytes, &entry.value, entry.page)?))
    }
}

fn renewed_at(record: &[u8]) -> Option<i64> {
    let record = KeyValue::decode(record).ok().filter(|record| record.key.starts_with(LEASES))?;
    Some(decode::<Lease>(&record.value)?.spec?.renew_time?.seconds)
}

//! Finds the key prefix ("directory") that takes the most space in a nearly full database.

use super::access::EtcdAccess;
use super::tunnel::connect;
use futures_util::stream::{self, StreamExt as _};
use rrecover_etcd_api::{Client, RangeRequest};
use rrecover_state::status::{Alarm, Directory, MemberView};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The prefix of all Kubernetes keys. It has one directory for each resource kind.
const ROOT: &str = "/registry/";
/// The number of values sampled to estimate a directory's size. A value can be 1.5 MiB; a response is limited to 4 MiB.
const SAMPLE: i64 = 2;
const KINDS: usize = 16;
/// The time limit for the scan, because the probe waits for it. On timeout, the largest directory so far is reported.
const PATIENCE: Duration = Duration::from_secs(3);

/// Whether the database has reached 80 % of its quota, or has raised the NOSPACE alarm.
fn is_nearly_full(view: &MemberView) -> bool {
    let near = view.db_size_quota > 0 && view.db_size >= view.db_size_quota / 5 * 4;
    near || view.alarms.iter().any(|(_, alarm)| *alarm == Alarm::NoSpace)
}

/// Returns the largest key prefix in a nearly full database. Scans only the leader: all members hold the same keys.
pub(super) async fn fullest(
    access: &EtcdAccess,
    urls: &[String],
    view: &MemberView,
) -> Option<Directory> {
    if !is_nearly_full(view) || view.leader != Some(view.member_id) {
        return None;
    }
    let until = Instant::now() + PATIENCE;
    let connected = connect(&*access.connection, urls.first()?, access.credentials.as_ref());
    let client = timeout_at(until, connected).await.ok()?.ok()?;
    let mut kinds: Vec<String> = Vec::new();
    loop {
        let from = kinds.last().map_or_else(|| ROOT.to_owned(), |kind| after(kind));
        let next = RangeRequest::page(from, after(ROOT), 1);
        let asked = client.range(RangeRequest { keys_only: true, serializable: true, ..next });
        let Ok(Ok(page)) = timeout_at(until, asked).await else { break };
        let Some(key) = page.kvs.first().map(|one| text(&one.key)) else { break };
        let kind = key[ROOT.len()..].find('/').map_or(key.len(), |end| ROOT.len() + end + 1);
        kinds.push(key[..kind].to_owned());
    }
    let walks = kinds.iter().map(|kind| heaviest(&client, kind, until));
    let found: Vec<_> = stream::iter(walks).buffer_unordered(KINDS).collect().await;
    found.into_iter().flatten().max_by_key(|directory| directory.bytes)
}

/// Returns the largest key directory of a resource kind. The search stops at `until`. Each directory costs one request:
/// a directory's key count is the difference between the remaining-key counts of two consecutive range requests.
async fn heaviest(client: &Client, kind: &str, until: Instant) -> Option<Directory> {
    let mut heaviest: Option<Directory> = None;
    let mut last: Option<(String, i64, u64)> = None;
    loop {
        let from = last.as_ref().map_or_else(|| kind.to_owned(), |(path, _, _)| after(path));
        let next = RangeRequest::page(from, after(kind), SAMPLE);
        let asked = client.range(RangeRequest { serializable: true, ..next });
        let Ok(Ok(page)) = timeout_at(until, asked).await else { return heaviest };
        if let Some((path, left, size)) = last {
            let keys = u64::try_from(left - page.count).unwrap_or(0);
            let seen = Directory { path, keys, bytes: keys * size };
            heaviest = heaviest.into_iter().chain([seen]).max_by_key(|one| one.bytes);
        }
        let Some(key) = page.kvs.first().map(|one| text(&one.key)) else { return heaviest };
        let path = key[..=key.rfind('/')?].to_owned();
        let inside = page.kvs.iter().filter(|one| one.key.starts_with(path.as_bytes()));
        let sizes: Vec<usize> = inside.map(|one| one.key.len() + one.value.len()).collect();
        let size = sizes.iter().sum::<usize>() / sizes.len().max(1);
        last = Some((path, page.count, size as u64));
    }
}

fn text(key: &[u8]) -> String {
    String::from_utf8_lossy(key).into_owned()
}

/// Returns the first key that sorts after all keys in a directory. In ASCII, `0` is the character after `/`.
fn after(directory: &str) -> String {
    format!("{}0", directory.strip_suffix('/').unwrap_or(directory))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_ends_before_the_next_one() {
        assert_eq!(after("/registry/"), "/registry0");
        assert!(*"/registry/zebras/z" < *after("/registry/"));
    }

    #[test]
    fn a_full_database_is_looked_into() {
        let view =
            |size: i64| MemberView { db_size: size, db_size_quota: 100, ..MemberView::default() };
        assert!(is_nearly_full(&view(80)) && !is_nearly_full(&view(79)));
        let alarms = vec![(1, Alarm::NoSpace)];
        assert!(is_nearly_full(&MemberView { alarms, ..view(0) }));
    }
}

//! Lists backups, and removes those that the retention policy no longer keeps.

use super::ca_keys::{Authorities, last_copies};
use super::changes::Timeline;
use super::{Backup, BackupError, Content, Manifest, Part, Store, Trusted};
use futures_util::{StreamExt as _, stream};
use jiff::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// How many manifests are read at once.
const AT_ONCE: usize = 8;

/// What is known of a backup without reading its parts.
#[derive(Debug)]
pub struct Listed<'a> {
    /// Its name. Names sort by time.
    pub id: String,
    /// The backup, unless it was cut off, damaged or laid there from elsewhere.
    pub backup: Result<Backup<'a>, BackupError>,
}

/// Every backup of a store, the oldest first.
pub async fn list(store: &Store) -> Result<Vec<Listed<'_>>, BackupError> {
    let read = |id: String| async move { (Backup::read(store, &id).await, id) };
    let (mut all, mut listed) =
        (stream::iter(store.backups().await?).map(read).buffered(AT_ONCE), Vec::new());
    while let Some((backup, id)) = all.next().await {
        if matches!(backup, Err(BackupError::NoManifest { .. })) && store.is_removed(&id).await? {
            continue;
        }
        let backup = backup.and_then(|backup| backup.whole().map(|()| backup));
        listed.push(Listed { id, backup });
    }
    Ok(listed)
}

/// What became of old backups.
#[derive(Debug)]
pub struct Pruned {
    /// Those that were removed.
    pub removed: Vec<String>,
    /// Those that neither count nor are removed, and why: somebody else's, or another version's.
    pub left: Vec<(String, BackupError)>,
}

/// Removes what is older than the newest `keep` whole backups that hold the same and that one of `trusted` has
/// signed. One with etcd's data alone does not stand in for one with files, nor a worker's files for a control
/// plane's. What is damaged or was cut off does not count, so the last good one always stays. Nothing is removed
/// while one cannot be read: it may be good.
pub async fn prune(store: &Store, keep: usize, trusted: &Trusted) -> Result<Pruned, BackupError> {
    Ok(prune_by(store, Retention { last: keep, daily: 0, weekly: 0 }, trusted, false).await?.0)
}

/// How many backups are kept: the newest, and one of each of the last days and weeks (UTC) that have any.
#[derive(Debug, Clone, Copy)]
pub struct Retention {
    pub last: usize,
    pub daily: usize,
    pub weekly: usize,
}

impl Retention {
    /// The backups that stand for a day or a week: the newest of those that hold the most. Each is a name, the time at
    /// which it was taken in seconds since 1970, and how much it holds.
    fn by_age<'a>(self, backups: &[(&'a str, i64, usize)]) -> BTreeSet<&'a str> {
        const DAY: i64 = 86_400;
        // Weeks begin on Monday, and 1970 began on a Thursday.
        let periods = [(self.daily, DAY, 0), (self.weekly, 7 * DAY, 3 * DAY)];
        let of_period = |(count, length, offset): (usize, i64, i64)| {
            let mut best: BTreeMap<i64, (usize, &str)> = BTreeMap::new();
            for (id, at, held) in backups {
                let known = best.entry((at + offset).div_euclid(length)).or_default();
                *known = (*known).max((*held, id));
            }
            best.into_values().rev().take(count).map(|(_, id)| id)
        };
        periods.into_iter().flat_map(of_period).collect()
    }
}

/// The same with backups kept by age, and the last that has a CA's key. Also deletes the recorded changes that no backup
/// is left for, and returns how many objects those were. A `check` deletes nothing.
pub async fn prune_by(
    store: &Store,
    retention: Retention,
    trusted: &Trusted,
    check: bool,
) -> Result<(Pruned, usize), BackupError> {
    let keep = retention.last;
    let (mut ids, mut backups, mut left) = (Vec::new(), Vec::new(), Vec::new());
    let mut authorities = Vec::new();
    for Listed { id, backup } in list(store).await? {
        let backup = match backup {
            Ok(backup) => {
                match (trusted.check(&id, &backup.signer), Authorities::read(&backup).await) {
                    (_, Err(error)) if error.is_of_store() => return Err(error),
                    (Err(error), _) | (_, Err(error)) => Err(error),
                    (Ok(()), Ok(list)) => {
                        authorities.push((backup.manifest.clone(), list));
                        Ok(Some(backup))
                    }
                }
            }
            Err(error) if error.is_of_store() => return Err(error),
            Err(error) if error.is_damage() => Ok(None),
            Err(error) => Err(error),
        };
        match backup {
            Ok(backup) => {
                ids.push(id);
                backups.push(backup.map(|backup| backup.manifest));
            }
            Err(error) => left.push((id, error)),
        }
    }
    let held = held(&backups, keep);
    let states: Vec<_> = ids.iter().map(String::as_str).zip(held).collect();
    let dated = backups.iter().zip(&states).filter_map(|(manifest, (id, held))| {
        Some((*id, manifest.as_ref()?.taken_at.parse::<Timestamp>().ok()?.as_second(), held.len()))
    });
    let by_age = retention.by_age(&dated.collect::<Vec<_>>());
    let mut old = superseded(&states, keep);
    old.retain(|id| !by_age.contains(id));
    let with_keys = last_copies(&authorities, |id| !old.contains(&id));
    old.retain(|id| !with_keys.contains(id));
    let removed: Vec<String> = old.into_iter().map(str::to_owned).collect();
    for id in removed.iter().filter(|_| !check) {
        store.remove(id).await?;
    }
    let kept: Vec<&Manifest> =
        backups.iter().flatten().filter(|one| !removed.contains(&one.id)).collect();
    let (timelines, mut segments) = (Timeline::all(store).await?, 0);
    // A backup that is not counted may need any of them.
    for timeline in timelines.iter().filter(|_| left.is_empty()) {
        segments += timeline.prune(store, &kept, timelines.last() == Some(timeline), check).await?;
    }
    Ok((Pruned { removed, left }, segments))
}

/// Merges the older segments of all timelines, and returns their number.
pub async fn merge(store: &Store) -> Result<usize, BackupError> {
    let mut merged = 0;
    for timeline in Timeline::all(store).await?.into_iter().rev() {
        merged += timeline.merge(store, Timestamp::now().as_millisecond()).await?;
    }
    Ok(merged)
}

/// What each of these backups holds: kinds of parts, and files by their host. A host that the newest `keep` no
/// longer know has left the cluster; its files keep no backup.
fn held(backups: &[Option<Manifest>], keep: usize) -> Vec<BTreeSet<(Content, Option<&str>)>> {
    let newest = backups.iter().rev().flatten().take(keep.max(1));
    let hosts: BTreeSet<&str> =
        newest.flat_map(|backup| &backup.hosts).map(|host| host.host.as_str()).collect();
    let needed = |part: &Part| match part.content {
        Content::Files => hosts.get(part.host.as_str()).map(|host| (Content::Files, Some(*host))),
        content => Some((content, None)),
    };
    let parts = |backup: &Option<Manifest>| {
        backup.iter().flat_map(|backup| &backup.parts).filter_map(needed).collect()
    };
    backups.iter().map(parts).collect()
}

/// Of (name, what it holds), the oldest first. What is not whole holds nothing, and may still be written until
/// enough whole ones are newer.
fn superseded<'a, C: Ord + Copy>(backups: &[(&'a str, BTreeSet<C>)], keep: usize) -> Vec<&'a str> {
    let mut newer: BTreeMap<C, usize> = BTreeMap::new();
    let (mut old, mut whole, keep) = (Vec::new(), 0, keep.max(1));
    for (id, contents) in backups.iter().rev() {
        let needed = |one: &C| newer.get(one).is_none_or(|count| *count < keep);
        if contents.iter().any(needed) {
            whole += 1;
            for one in contents {
                *newer.entry(*one).or_default() += 1;
            }
        } else if !contents.is_empty() || whole >= keep {
            old.push(*id);
        }
    }
    old.reverse();
    old
}

#[cfg(test)]
mod tests {
    use super::{Retention, superseded};

    #[test]
    fn a_day_and_a_week_keep_the_newest_of_their_fullest_backups() {
        // Day 4 is a Monday.
        let days = [("a", 2, 2), ("b", 3, 2), ("c", 4, 2), ("d", 4, 1), ("e", 9, 1), ("f", 9, 1)];
        let backups = days.map(|(id, day, held)| (id, day * 86_400, held));
        let kept =
            |daily, weekly| Vec::from_iter(Retention { last: 1, daily, weekly }.by_age(&backups));
        assert_eq!(kept(2, 0), ["c", "f"]);
        assert_eq!(kept(0, 2), ["b", "c"]);
    }

    /// `e` is etcd's data, `f` files; what is not whole holds nothing.
    fn old(backups: &[(&'static str, &str)], keep: usize) -> Vec<&'static str> {
        let held = backups.iter().map(|(id, held)| (*id, held.chars().collect()));
        superseded(&held.collect::<Vec<_>>(), keep)
    }

    #[test]
    fn only_what_enough_whole_backups_follow_is_superseded() {
        let backups = [("a", "e"), ("b", ""), ("c", "e"), ("d", ""), ("e", "e"), ("f", "")];
        assert_eq!(old(&backups, 1), ["a", "b", "c", "d"]);
        assert_eq!(old(&backups, 2), ["a", "b"]);
        assert!(old(&backups, 3).is_empty());
        assert!(old(&[("a", ""), ("b", "")], 1).is_empty(), "none is whole");
        assert_eq!(old(&backups, 0), ["a", "b", "c", "d"], "the last good one stays");
    }

    #[test]
    fn one_with_less_in_it_does_not_stand_in_for_one_with_more() {
        let backups = [("a", "ef"), ("b", "ef"), ("c", "e"), ("d", "e"), ("e", "f")];
        assert_eq!(old(&backups, 1), ["a", "b", "c"]);
        assert_eq!(old(&backups[..4], 1), ["a", "c"], "the last one with files stays");
    }
}

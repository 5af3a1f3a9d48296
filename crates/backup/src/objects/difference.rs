//! Compares the objects of two API servers: two clusters, or one cluster at two times.

use super::content::{Contents, MAYBE_UNCHANGED};
use super::inventory::{Inventory, Key, Seen};
use super::kinds::discover;
use super::{Api, ReadError};
use jiff::Timestamp;
use serde::Serialize;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

/// An object by its name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Object {
    /// Its kind.
    pub kind: String,
    /// Its namespace; empty when it is in none.
    pub namespace: String,
    /// Its name.
    pub name: String,
}

/// What becomes of a cluster that goes back to a snapshot.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// Only the snapshot has them.
    pub brings_back: Vec<Object>,
    /// The snapshot does not have them.
    pub loses: Vec<Object>,
    /// They are others in the snapshot.
    pub changes: Vec<Object>,
    /// When the first of those that are lost was made, RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loses_since: Option<String>,
}

/// Two API servers that were compared.
#[derive(Debug, Default)]
pub struct Comparison {
    /// How many objects the snapshot has.
    pub snapshot: Inventory,
    /// How many there are now.
    pub now: Inventory,
    /// What a restore does.
    pub difference: Difference,
}

impl Comparison {
    /// Compares what `snapshot` has with what there is `now`; what is generated, or only says how something is, only with
    /// `all`. Kinds that one of them can't read are left out.
    pub async fn of(snapshot: &Api<'_>, now: &Api<'_>, all: bool) -> Result<Self, ReadError> {
        let (saved, live) = tokio::try_join!(discover(snapshot, all), discover(now, all))?;
        let kinds = (saved.0, live.0);
        let race = Arc::new(Race::default());
        let [first, second] = [0, 1].map(|number| {
            let side = Side { number, race: Arc::clone(&race) };
            move |key, seen| side.add(key, seen)
        });
        let (mut before, mut after) = tokio::try_join!(
            Inventory::list(snapshot, &kinds.0, all, first),
            Inventory::list(now, &kinds.1, all, second)
        )?;
        let pairs = std::mem::take(&mut *race.pairs());
        let [old, new] = pairs.unclear();
        let (old, new) = tokio::try_join!(
            Contents::of(snapshot, &kinds.0, &before.counts, old, all),
            Contents::of(now, &kinds.1, &after.counts, new, all)
        )?;
        let unlisted =
            saved.1.into_iter().chain(live.1).map(|(path, reason)| (path.into(), reason));
        before.unread.extend(unlisted.chain(old.unread));
        after.unread.extend(new.unread);
        let unread =
            |kind: &Arc<str>| before.unread.contains_key(kind) || after.unread.contains_key(kind);
        let difference = pairs.difference([&old.digests, &new.digests], unread);
        Ok(Self { snapshot: before, now: after, difference })
    }
}

/// How many objects one side may be ahead: more would only fill the memory.
const AHEAD: usize = 20_000;

/// Two lists that are read at the same time.
#[derive(Debug, Default)]
struct Race {
    pairs: Mutex<Pairs>,
    moved: Condvar,
}

impl Race {
    fn pairs(&self) -> MutexGuard<'_, Pairs> {
        self.pairs.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One of the two lists: the snapshot's, or the other.
struct Side {
    number: usize,
    race: Arc<Race>,
}

impl Side {
    /// Adds an object, and waits for the other side if that is far behind.
    fn add(&self, key: Key, seen: Seen) {
        let (own, other) = (self.number, 1 - self.number);
        let mut pairs = self.race.pairs();
        pairs.add(own, key, seen);
        pairs.listed[own] += 1;
        self.race.moved.notify_one();
        let is_ahead = |pairs: &mut Pairs| {
            pairs.listed[own] > pairs.listed[other] + AHEAD && !pairs.ended[other]
        };
        drop(self.race.moved.wait_while(pairs, is_ahead));
    }
}

impl Drop for Side {
    /// However it ends, nobody waits for it any more.
    fn drop(&mut self) {
        self.race.pairs().ended[self.number] = true;
        self.race.moved.notify_one();
    }
}

/// What two API servers list at the same time, the snapshot's first. What both have just so is forgotten at once: only what
/// differs takes memory, and what one of them is ahead.
#[derive(Debug, Default)]
struct Pairs {
    /// What only one of them has listed yet.
    alone: [HashMap<Key, Seen>; 2],
    /// What both have, and somebody has written to in between.
    written: HashSet<Key>,
    /// How many objects each has listed.
    listed: [usize; 2],
    /// Whether it is done.
    ended: [bool; 2],
}

impl Pairs {
    fn add(&mut self, side: usize, key: Key, seen: Seen) {
        match self.alone[1 - side].remove(&key) {
            Some(other) if other.write == seen.write => {}
            Some(_) => drop(self.written.insert(key)),
            None => drop(self.alone[side].insert(key, seen)),
        }
    }

    /// Whether the metadata doesn't tell what has become of the object.
    fn is_unclear(&self, key: &Key) -> bool {
        let (_, name) = key.1.split_once('/').unwrap_or_default();
        name == MAYBE_UNCHANGED || self.written.contains(key)
    }

    /// Which objects have to be read on each side.
    fn unclear(&self) -> [Arc<HashSet<Key>>; 2] {
        [0, 1].map(|side| {
            let keys = self.written.iter().chain(self.alone[side].keys());
            Arc::new(keys.filter(|key| self.is_unclear(key)).cloned().collect())
        })
    }

    /// What differs, by the digests of what was unclear. Of kinds that are `unread`, nothing is known.
    fn difference(
        &self,
        digests: [&HashMap<Key, Option<[u8; 16]>>; 2],
        unread: impl Fn(&Arc<str>) -> bool,
    ) -> Difference {
        let mut difference = Difference::default();
        let mut since = i64::MAX;
        let [old, new] = &self.alone;
        let keys = old.keys().chain(new.keys()).chain(&self.written);
        for key in keys.filter(|(kind, _)| !unread(kind)) {
            let [old, new] = [0, 1].map(|side| {
                if self.is_unclear(key) {
                    return digests[side].get(key).copied().flatten();
                }
                self.alone[side].contains_key(key).then_some([0; 16])
            });
            let list = match (old, new) {
                (Some(old), Some(new)) if old != new => &mut difference.changes,
                (Some(_), None) => &mut difference.brings_back,
                (None, Some(_)) => {
                    since = self.alone[1].get(key).map_or(since, |seen| since.min(seen.made));
                    &mut difference.loses
                }
                _ => continue,
            };
            list.push(Object::named(key));
        }
        let Difference { brings_back, loses, changes, loses_since } = &mut difference;
        for list in [brings_back, loses, changes] {
            list.sort();
        }
        *loses_since = Timestamp::from_second(since).ok().map(|since| since.to_string());
        difference
    }
}

impl Object {
    fn named((kind, place): &Key) -> Self {
        let (namespace, name) = place.split_once('/').unwrap_or_default();
        Self { kind: kind.to_string(), namespace: namespace.to_owned(), name: name.to_owned() }
    }
}

impl Difference {
    /// In a sentence without its subject: `loses 14 Deployment, made since 2026-12-23 02:00 UTC; brings back 2 Secret`.
    pub fn in_short(&self) -> String {
        let since = self.since().map_or_else(String::new, |since| format!(", {since}"));
        let parts = [
            ("loses", &self.loses, since),
            ("brings back", &self.brings_back, String::new()),
            ("changes back", &self.changes, String::new()),
        ];
        let parts = parts.into_iter().filter(|(_, objects, _)| !objects.is_empty());
        let parts: Vec<String> = parts
            .map(|(verb, objects, since)| {
                let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
                for object in objects {
                    *counts.entry(&object.kind).or_default() += 1;
                }
                let counts = counts.iter().map(|(kind, count)| format!("{count} {kind}"));
                format!("{verb} {}{since}", counts.collect::<Vec<_>>().join(", "))
            })
            .collect();
        if parts.is_empty() { "changes no object".to_owned() } else { parts.join("; ") }
    }

    /// `made since 2026-12-23 02:00 UTC`: from when on everything that is lost was made.
    pub fn since(&self) -> Option<String> {
        let since: Timestamp = self.loses_since.as_ref()?.parse().ok()?;
        Some(
            since
                .to_zoned_datetime(jiff::tz::TimeZone::system())
                .strftime("made since %Y-%m-%d %H:%M %Z")
                .to_string(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(name: &str) -> Key {
        ("ConfigMap".into(), format!("n/{name}").into())
    }

    /// Lists ConfigMaps on both sides: their names, who wrote to them last, and what they hold.
    fn between(sides: [&[(&str, u8, Option<u8>)]; 2], unread: bool) -> Difference {
        let mut pairs = Pairs::default();
        for (side, objects) in sides.into_iter().enumerate() {
            for (name, write, _) in objects {
                pairs.add(
                    side,
                    key(name),
                    Seen { write: [*write; 16], made: 60 * i64::from(*write) },
                );
            }
        }
        let wanted = pairs.unclear();
        let digests = [0, 1].map(|side| {
            let objects =
                sides[side].iter().map(|(name, _, holds)| (key(name), holds.map(|one| [one; 16])));
            objects.filter(|(key, _)| wanted[side].contains(key)).collect::<HashMap<_, _>>()
        });
        pairs.difference(digests.each_ref(), |_| unread)
    }

    fn names(objects: &[Object]) -> Vec<&str> {
        objects.iter().map(|object| object.name.as_str()).collect()
    }

    const OLD: &[(&str, u8, Option<u8>)] = &[
        ("gone", 1, Some(1)),
        ("same", 1, Some(1)),
        ("other", 1, Some(1)),
        ("touched", 1, Some(1)),
    ];
    const NEW: &[(&str, u8, Option<u8>)] = &[
        ("later", 9, Some(1)),
        ("new", 8, Some(1)),
        ("same", 1, Some(1)),
        ("other", 2, Some(2)),
        ("touched", 2, Some(1)),
    ];

    #[test]
    fn a_restore_brings_back_loses_and_changes() {
        let difference = between([OLD, NEW], false);
        assert_eq!(names(&difference.brings_back), ["gone"]);
        assert_eq!(names(&difference.loses), ["later", "new"]);
        assert_eq!(names(&difference.changes), ["other"]);
        let short = "loses 2 ConfigMap, made since 1970-01-01 00:08 UTC; brings back 1 ConfigMap; \
                     changes back 1 ConfigMap";
        assert_eq!(difference.in_short(), short);
        assert_eq!(between([OLD, OLD], false).in_short(), "changes no object");
    }

    #[test]
    fn who_is_far_ahead_waits_until_the_other_has_come_or_ended() {
        let race = Arc::new(Race::default());
        let [first, second] = [0, 1].map(|number| Side { number, race: Arc::clone(&race) });
        let seen = || Seen { write: [1; 16], made: 0 };
        let ahead = std::thread::spawn(move || {
            (0..=2 * AHEAD).for_each(|number| first.add(key(&number.to_string()), seen()));
        });
        second.add(key("0"), seen());
        while race.pairs().listed[0] <= AHEAD + 1 {
            std::thread::yield_now();
        }
        assert!(!ahead.is_finished());
        drop(second);
        ahead.join().unwrap();
        assert_eq!(race.pairs().alone[0].len(), 2 * AHEAD);
    }

    #[test]
    fn what_is_alike_is_forgotten_whoever_lists_it_first() {
        let mut pairs = Pairs::default();
        for (side, name) in [(0, "a"), (1, "b"), (1, "a"), (0, "b")] {
            pairs.add(side, key(name), Seen { write: [1; 16], made: 0 });
        }
        assert!(pairs.alone.iter().all(HashMap::is_empty) && pairs.written.is_empty());
    }

    #[test]
    fn a_kind_that_one_side_cannot_read_is_no_loss() {
        assert_eq!(between([&[], NEW], true), Difference::default());
    }

    #[test]
    fn service_accounts_that_nobody_has_changed_are_left_out() {
        assert_eq!(between([&[], &[("default", 1, None)]], false), Difference::default());
        let changed = between([&[], &[("default", 1, Some(1))]], false);
        assert_eq!(names(&changed.loses), ["default"]);
    }
}

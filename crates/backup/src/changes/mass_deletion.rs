//! Groups the changes of the log, so that a mass deletion is one entry. It does no I/O.

use super::deletions::{BURST, is_routine};
use super::log::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// A deletion of at least so many objects is a mass deletion.
const MANY: usize = 10;
/// How many milliseconds a deletion may pause while one of its objects is terminating. Pods get 30 s by default.
const GRACE: i64 = 60_000;
/// How many kinds of objects a summary names.
const MOST_KINDS: usize = 4;

/// The changes from a deletion until a pause.
#[derive(Default)]
pub struct Burst {
    entries: Vec<Entry>,
    /// The objects whose deletion began in it, and has not ended.
    terminating: BTreeSet<String>,
    /// The time of its last deletion.
    last: i64,
}

/// Deletions that belong together.
pub struct MassDeletion {
    pub first: Entry,
    pub count: usize,
    /// `160 configmaps in shop, 7 secrets in shop`
    pub summary: String,
    /// All changes from the first deletion on, each with whether it is part of the deletion.
    pub entries: Vec<(Entry, bool)>,
}

/// What the log shows.
pub enum Shown {
    /// One change, and whether a deletion begins with it.
    Change(Entry, bool),
    MassDeletion(MassDeletion),
}

impl Burst {
    /// Takes the next change, and returns what can be shown now.
    pub fn add(&mut self, entry: Entry) -> Vec<Shown> {
        let pause = if self.terminating.is_empty() { BURST } else { GRACE };
        let mut shown = if entry.at - self.last > pause { self.close() } else { Vec::new() };
        let begins = entry.deletes() && !is_routine(&entry);
        if self.entries.is_empty() && !begins {
            shown.push(Shown::Change(entry, false));
            return shown;
        }
        if begins {
            self.last = entry.at;
            match entry.what {
                "terminating" => self.terminating.insert(entry.object()),
                _ => self.terminating.remove(&entry.object()),
            };
        }
        self.entries.push(entry);
        shown
    }

    /// Returns what is left to show.
    pub fn close(&mut self) -> Vec<Shown> {
        let entries = std::mem::take(self).entries;
        let deleted: BTreeMap<String, &Entry> =
            entries.iter().filter(|it| it.deletes()).map(|it| (it.object(), it)).collect();
        let Some(first) = entries.first().filter(|_| deleted.len() >= MANY).cloned() else {
            // An object that was already terminating is not intact in the revision before.
            let begins =
                |it: &Entry| it.requested.is_none_or(|requested| requested > it.at - GRACE);
            let is_new = entries.first().is_some_and(begins);
            return entries
                .into_iter()
                .enumerate()
                .map(|(at, entry)| Shown::Change(entry, at == 0 && is_new))
                .collect();
        };
        let mut kinds: BTreeMap<String, usize> = BTreeMap::new();
        for Entry { resource, namespace, .. } in deleted.values() {
            let place =
                if namespace.is_empty() { String::new() } else { format!(" in {namespace}") };
            *kinds.entry(format!("{resource}{place}")).or_default() += 1;
        }
        let mut kinds = Vec::from_iter(kinds);
        kinds.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        let mut named: Vec<String> =
            kinds.iter().take(MOST_KINDS).map(|(kind, count)| format!("{count} {kind}")).collect();
        named.extend((kinds.len() > MOST_KINDS).then(|| "and others".to_owned()));
        // What is created again meanwhile is news.
        let is_part = |it: &Entry| it.what != "created" && deleted.contains_key(&it.object());
        let marked = entries.iter().map(|it| (it.clone(), is_part(it))).collect();
        vec![Shown::MassDeletion(MassDeletion {
            first,
            count: deleted.len(),
            summary: named.join(", "),
            entries: marked,
        })]
    }
}

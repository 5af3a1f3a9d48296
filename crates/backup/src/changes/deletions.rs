//! Decides which recorded deletion `--before-deletion` refers to. It does no I/O.

use super::log::Entry;
use crate::Selection;
use std::collections::HashMap;

/// What controllers delete in the normal life of a namespace.
const ROUTINE: [&str; 6] =
    ["controllerrevisions", "endpoints", "endpointslices", "jobs", "pods", "replicasets"];
/// Deletions that begin at most so many milliseconds apart count as one.
pub(super) const BURST: i64 = 2000;
/// How far the search goes on before a deletion, in milliseconds. It covers grace periods and clock skew.
const MARGIN: i64 = 600_000;

/// Whether controllers delete such objects all the time.
pub(super) fn is_routine(entry: &Entry) -> bool {
    ROUTINE.contains(&entry.resource.as_str())
}

/// The last deletion of one object.
struct Deletion {
    /// Its earliest change that was seen.
    began: Entry,
    /// The revision at which the object was gone.
    ended: Option<i64>,
    /// Whether a change from before this deletion was seen.
    is_whole: bool,
}

/// A search that gets the changes of the selected objects and of their namespace, the newest first.
pub(super) struct Search<'a> {
    selection: &'a Selection,
    since: Option<i64>,
    objects: HashMap<String, Deletion>,
    /// When the last deletion of selected objects began, as far as is known.
    found: Option<i64>,
    /// Whether the search has ended at a gap.
    pub(super) gap: bool,
}

impl<'a> Search<'a> {
    pub(super) fn new(selection: &'a Selection, since: Option<i64>) -> Self {
        Self { selection, since, objects: HashMap::new(), found: None, gap: false }
    }

    fn namespace(&self) -> String {
        format!("namespaces {}", self.selection.namespace.as_deref().unwrap_or_default())
    }

    /// Whether changes from this time can still matter.
    pub(super) fn needs(&self, time: i64) -> bool {
        let Some(found) = self.found.filter(|_| self.since.is_none()) else {
            return time >= self.since.unwrap_or(0);
        };
        // A namespace can be terminating for days, without a change.
        let open = self.objects.get(&self.namespace()).filter(|it| !it.is_whole);
        let requested = open.map_or(found, |it| it.began.requested.unwrap_or(0));
        time >= found.min(requested) - MARGIN
    }

    /// Takes the change before those that it has.
    pub(super) fn note(&mut self, entry: Entry) {
        if self.since.is_some_and(|since| entry.at < since) {
            return;
        }
        let (object, at) = (entry.object(), entry.requested.unwrap_or(entry.at).min(entry.at));
        let counts = if self.selection.kind.is_some() {
            object != self.namespace()
        } else {
            !is_routine(&entry)
        };
        let continues = match self.objects.get_mut(&object) {
            Some(known) if entry.what == "terminating" && !known.is_whole => {
                known.began = entry;
                true
            }
            Some(known) => {
                known.is_whole = true;
                false
            }
            None if entry.deletes() => {
                let (ended, time) = ((entry.what == "deleted").then_some(entry.revision), entry.at);
                self.objects.insert(object, Deletion { began: entry, ended, is_whole: false });
                self.found.is_none_or(|found| time >= found - BURST)
            }
            None => false,
        };
        if counts && continues {
            self.found = Some(self.found.map_or(at, |found| found.min(at)));
        }
    }

    /// The change with which the selection's deletion began, or why that is not known.
    pub(super) fn last(mut self) -> Result<Entry, String> {
        let selection = self.selection;
        if selection.kind.is_none() && self.found.is_some() {
            self.objects.retain(|_, deletion| !is_routine(&deletion.began));
        }
        let whole = self.objects.remove(&self.namespace());
        // An object that is named may also have been deleted before its namespace.
        let is_separate = |entry: &Entry| {
            whole.as_ref().is_none_or(|Deletion { began, ended, .. }| {
                ended.is_some_and(|ended| {
                    entry.revision > ended
                        || entry.revision < began.revision && selection.name.is_some()
                })
            })
        };
        let mut separate: Vec<Entry> =
            self.objects.into_values().map(|it| it.began).filter(is_separate).collect();
        separate.sort_by_key(|entry| entry.revision);
        let is_one = separate.windows(2).all(|pair| pair[1].at - pair[0].at <= BURST);
        let reason = match (separate.into_iter().next(), whole) {
            (Some(first), whole)
                if is_one
                    && selection.selector.is_none()
                    && (whole.is_none() || selection.kind.is_some()) =>
            {
                return Ok(first);
            }
            // A namespace is deleted last, when it is empty.
            (_, Some(whole)) if whole.began.what == "deleted" => {
                "the start of the namespace's deletion is not recorded, or is encrypted"
            }
            (None, Some(whole)) => return Ok(whole.began),
            (_, Some(whole)) => &format!(
                "objects were deleted after the namespace was created again; for the moment before the \
                 namespace was deleted, replace `--before-deletion` with `--at {}`",
                whole.began.revision - 1
            ),
            (None, _) if self.gap => {
                "the recording has a gap, and no deletion of the selected objects is recorded after it"
            }
            (None, _) => "no deletion of the selected objects is recorded",
            _ if is_one => "`--selector` cannot match deletions, which are recorded without labels",
            _ => "several of the selected objects were deleted, at different times",
        };
        Err(reason.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `history` has a word for each revision: `gap`, what happened to the namespace, or `-RESOURCE` for a deletion in it.
    /// Revisions are a second apart, and `later` is a day.
    fn assert_chosen(history: &'static str, selection: &Selection, expected: Result<i64, &str>) {
        let selection = Selection { namespace: Some("shop".into()), ..selection.clone() };
        let (mut search, mut at) = (Search::new(&selection, None), 1 << 40);
        for (revision, word) in (0..).zip(history.split(' ')).collect::<Vec<_>>().into_iter().rev()
        {
            at -= if word == "later" { 86_400_000 } else { 1000 };
            search.gap = word == "gap";
            if search.gap || !search.needs(at) {
                break;
            }
            let (what, key) =
                word.strip_prefix('-').map_or((word, ["namespaces", "", "shop"]), |resource| {
                    ("deleted", [resource, "shop", "a"])
                });
            let ([resource, namespace, name], requested) =
                (key.map(str::to_owned), (word == "terminating").then_some(at));
            if word != "later" {
                search.note(Entry { at, revision, requested, what, resource, namespace, name });
            }
        }
        let found = search.last().map(|began| began.revision);
        match expected {
            Ok(began) => assert_eq!(found, Ok(began), "{history}"),
            Err(words) => assert!(found.unwrap_err().contains(words), "{history}"),
        }
    }

    #[test]
    fn a_deletion_is_chosen_only_if_all_of_it_is_recorded_and_no_gap_follows() {
        for (history, expected) in [
            ("created terminating deleted created", Ok(1)),
            ("terminating deleted gap created terminating deleted", Ok(4)),
            ("terminating deleted created gap", Err("the recording has a gap")),
            ("terminating gap deleted", Err("the start")),
            ("created gap", Err("no deletion")),
            ("created terminating later later deleted created later -pods", Ok(1)),
            ("-secrets later -services -pods -configmaps", Ok(2)),
            ("-secrets -pods -pods -pods -configmaps", Err("at different times")),
        ] {
            assert_chosen(history, &Selection::default(), expected);
        }
    }

    #[test]
    fn the_deletion_of_a_namespace_does_not_stand_for_a_separate_one() {
        let all = Selection::default();
        let named =
            Selection { kind: Some("Secret".into()), name: Some("a".into()), ..all.clone() };
        let labelled = Selection { selector: Some("a=b".into()), ..all.clone() };
        for (history, selection, expected) in [
            ("created terminating deleted created -secrets", &all, Err("`--at 0`")),
            ("created terminating deleted created -pods", &all, Ok(1)),
            ("created terminating deleted created -secrets", &named, Ok(4)),
            ("-secrets terminating deleted", &named, Ok(0)),
            ("-secrets terminating deleted", &all, Ok(1)),
            ("terminating -secrets deleted", &named, Ok(0)),
            ("terminating -secrets deleted", &labelled, Ok(0)),
            ("-secrets", &labelled, Err("without labels")),
        ] {
            assert_chosen(history, selection, expected);
        }
    }
}

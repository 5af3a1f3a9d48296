//! Decides which recorded deletion `--before-deletion` refers to. It does no I/O.

use super::log::Entry;
use crate::backup::Selection;
use std::collections::HashMap;

/// What controllers delete in the normal life of a namespace.
const ROUTINE: [&str; 6] =
    ["controllerrevisions", "endpoints", "endpointslices", "jobs", "pods", "replicasets"];

/// The last deletion of each object since the last gap, by resource, namespace and name: the revision at which it began,
/// and that at which it ended.
#[derive(Default)]
pub(super) struct Deletions {
    objects: HashMap<(String, String, String), (i64, Option<i64>)>,
    /// Whether a deletion was recorded before a gap.
    forgotten: bool,
}

impl Deletions {
    /// Takes the next change of the log; `None` is a gap.
    pub(super) fn note(&mut self, entry: Option<Entry>) {
        let Some(Entry { revision, what, resource, namespace, name, .. }) = entry else {
            self.forgotten |= self.objects.drain().next().is_some();
            return;
        };
        if matches!(what, "terminating" | "deleted") {
            let deletion =
                self.objects.entry((resource, namespace, name)).or_insert((revision, None));
            let began = if deletion.1.is_some() { revision } else { deletion.0 };
            *deletion = (began, (what == "deleted").then_some(revision));
        }
    }

    /// The revision at which the selection's deletion began, or why that is not known.
    pub(super) fn last(mut self, selection: &Selection) -> Result<i64, String> {
        let namespace = selection.namespace.clone().unwrap_or_default();
        let whole = self.objects.remove(&("namespaces".to_owned(), String::new(), namespace));
        if selection.kind.is_none() && whole.is_some() {
            self.objects.retain(|(resource, ..), _| !ROUTINE.contains(&resource.as_str()));
        }
        // An object that is named may also have been deleted before its namespace.
        let is_separate = |at: &i64| {
            whole.is_none_or(|(began, ended)| {
                ended.is_some_and(|ended| *at > ended || *at < began && selection.name.is_some())
            })
        };
        let separate: Vec<i64> =
            self.objects.values().map(|(began, _)| *began).filter(is_separate).collect();
        let reason = match (&separate[..], whole) {
            (&[began], _)
                if selection.selector.is_none()
                    && (whole.is_none() || selection.kind.is_some()) =>
            {
                return Ok(began);
            }
            // A namespace is deleted last, when it is empty.
            (_, Some((began, ended))) if ended == Some(began) => {
                "the start of the namespace's deletion is not recorded, or is encrypted"
            }
            ([], Some((began, _))) => return Ok(began),
            (_, Some((began, _))) => &format!(
                "objects were deleted after the namespace was created again; for the moment before the \
                 namespace was deleted, replace `--before-deletion` with `--at {}`",
                began - 1
            ),
            ([], _) if self.forgotten => {
                "the recording has a gap after the last recorded deletion, so a later deletion may be missing"
            }
            ([], _) => "no deletion of the selected objects is recorded",
            ([_], _) => "`--selector` cannot match deletions, which are recorded without labels",
            _ => "several of the selected objects were deleted, at different times",
        };
        Err(reason.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `history` has a word for each revision: `gap`, what happened to the namespace, or `-RESOURCE` for a deletion in it.
    fn assert_chosen(history: &'static str, selection: &Selection, expected: Result<i64, &str>) {
        let mut deletions = Deletions::default();
        for (revision, word) in (0..).zip(history.split(' ')) {
            let (what, key) =
                word.strip_prefix('-').map_or((word, ["namespaces", "", "shop"]), |resource| {
                    ("deleted", [resource, "shop", "a"])
                });
            let [resource, namespace, name] = key.map(str::to_owned);
            let entry = Entry { at: 0, revision, what, resource, namespace, name };
            deletions.note((word != "gap").then_some(entry));
        }
        let found =
            deletions.last(&Selection { namespace: Some("shop".into()), ..selection.clone() });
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

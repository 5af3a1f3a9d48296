//! Detects `-e` variables that have no effect: misspelt names, and inventory groups passed as variables.
//!
//! A false warning during an outage is worse than a missed one, so variables that might be used are not reported.

use super::session::Session;
use super::wanted::{MARKS, groups_as_variables};
use crate::catalog::reference;
use rrecover_base::error::{Problem, Problems, did_you_mean, near_matches};
use rrecover_playbook::inventory::{Inventory, mentions};
use rrecover_playbook::playbook::{Entry, Playbook};
use rrecover_ssh::Target;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The prefix of Ansible's own variables. rrecover ignores many of them.
const ANSIBLE: &str = "ansible_";
/// The maximum number of files to search for variable names in the operator's own playbooks.
const MOST_FILES: usize = 2_000;
const MOST_BYTES: u64 = 1 << 20;
/// Text fragments that suggest that a playbook builds variable names at run time, or reads files outside its directory.
const DYNAMIC: [&str; 6] = ["vars[", "'vars'", "\"vars\"", "varnames", "../", "collections"];

/// The variables that select the data to restore. Misspelling one is an error, because the wrong data would be
/// restored. Other misspellings are only warnings, because many Kubespray variables resemble rrecover's.
const RESTORED: [&str; 2] = ["backup", "etcd_snapshot"];

/// Checks the `-e` variables before a run, and returns the names of the unused ones. `typed` holds the playbook names
/// from the command line.
pub(super) fn check(
    session: &Session,
    playbooks: &[Playbook],
    typed: &[String],
) -> Result<Vec<String>, Problems> {
    let built_in = playbooks.iter().any(|playbook| playbook.directory.is_none());
    let mut problems = Vec::new();
    if built_in {
        problems.extend(groups_as_variables(&session.inventory));
        problems.extend(overridden(&session.inventory, playbooks));
    }
    let restored = RESTORED.map(str::to_owned).into();
    let unread = unread(session, playbooks, typed);
    for unread in &unread {
        match did_you_mean(&near(&unread.name, &restored, true)) {
            Some(hint) if built_in && !unread.shared => {
                problems.push(Problem::new(unread.message()).hint(hint));
            }
            _ => unread.warn(),
        }
    }
    Problems(problems).or(unread.into_iter().map(|variable| variable.name).collect())
}

impl Session {
    /// Warns about unused `-e` variables. Commands that run no playbook call this.
    pub fn warn_of_unread_variables(&self) {
        unread(self, &[], &[]).iter().for_each(Unread::warn);
    }

    /// Returns the names of the unused `-e` variables.
    pub fn unread_variables(&self) -> Vec<String> {
        unread(self, &[], &[]).into_iter().map(|variable| variable.name).collect()
    }
}

/// Returns an error for each `-e` variable that would override a value computed by a built-in playbook.
fn overridden(inventory: &Inventory, playbooks: &[Playbook]) -> Vec<Problem> {
    let plays = playbooks.iter().flat_map(|playbook| &playbook.entries);
    let plays = plays.filter_map(|entry| match entry {
        Entry::Play(play) => Some(play).filter(|play| play.directory.is_none()),
        Entry::Decide(_) => None,
    });
    let own: BTreeSet<&String> = plays.flat_map(|play| play.vars.keys()).collect();
    let given = inventory.extra_vars().iter().filter(|(_, variable)| variable.location.is_none());
    let given = given.map(|(name, _)| name).filter(|name| own.contains(name));
    let problem = |name: &String| {
        let longer = variables().into_iter().filter(|one| one.ends_with(&format!("_{name}")));
        let meant = did_you_mean(&longer.map(str::to_owned).collect::<Vec<_>>());
        Problem::new(format!(
            "`-e {name}=…` would override a value that the playbook computes itself"
        ))
        .hint(meant.unwrap_or_else(|| format!("remove `-e {name}=…`")))
    };
    given.map(problem).collect()
}

struct Unread {
    name: String,
    /// Similar known names, to suggest.
    near: Vec<String>,
    /// Whether the variable may be meant for another tool: it comes from a variables file or starts with `ansible_`.
    shared: bool,
}

impl Unread {
    fn message(&self) -> String {
        format!("`-e {}=…` has no effect: the variable is never used", self.name)
    }

    fn warn(&self) {
        match did_you_mean(&self.near) {
            Some(hint) => tracing::warn!("warning: {}; {hint}", self.message()),
            None if !self.shared => tracing::warn!("warning: {}", self.message()),
            None => {}
        }
    }
}

fn unread(session: &Session, playbooks: &[Playbook], typed: &[String]) -> Vec<Unread> {
    let inventory = &session.inventory;
    let given = inventory.extra_vars();
    if given.is_empty() {
        return Vec::new();
    }
    let ours = variables();
    let is_read = |name: &str| {
        ours.contains(name)
            || MARKS.contains(&name)
            || inventory.sets(name)
            || inventory.may_read(name)
    };
    let mut unread: Vec<_> = given.iter().filter(|(name, _)| !is_read(name)).collect();
    if unread.is_empty() {
        return Vec::new();
    }
    let Some(own) = own_texts(session, playbooks, typed) else { return Vec::new() };
    unread.retain(|(name, _)| !own.iter().any(|text| mentions(text, name)));
    let known = known(&ours, inventory);
    let unread = unread.into_iter().map(|(name, variable)| {
        let shared = variable.location.is_some() || name.starts_with(ANSIBLE);
        Unread { name: name.clone(), near: near(name, &known, shared), shared }
    });
    unread.collect()
}

/// Returns the known names that resemble `name`. If `strict` is set, only the last word may differ, and only slightly.
/// Set `strict` for variables that may be meant for another tool.
fn near(name: &str, known: &BTreeSet<String>, strict: bool) -> Vec<String> {
    let (prefix, tail) = match name.rfind('_') {
        Some(at) if strict => name.split_at(at + 1),
        _ => ("", name),
    };
    let tails = known.iter().filter_map(|known| known.strip_prefix(prefix));
    near_matches(tail, tails).iter().map(|tail| format!("{prefix}{tail}")).collect()
}

/// Returns the names of the variables that built-in playbooks and connections read.
fn variables() -> BTreeSet<&'static str> {
    let declared = reference::variables().map(|variable| variable.name.as_str());
    declared.chain(Target::variables()).collect()
}

/// Returns all variable names that can be suggested for a misspelt one.
fn known(ours: &BTreeSet<&str>, inventory: &Inventory) -> BTreeSet<String> {
    // Suggests the `broken_*` groups too. Passing one with `-e` then yields an error that explains how to mark hosts.
    let mut known: BTreeSet<String> = ours.iter().chain(&MARKS).map(ToString::to_string).collect();
    known.extend(inventory.names().map(str::to_owned));
    known
}

/// Returns the text of the operator's playbooks and of the files that they may read; `None` if those files are unknown.
fn own_texts(session: &Session, playbooks: &[Playbook], typed: &[String]) -> Option<Vec<String>> {
    let extra = session.inventory.extra_vars().values();
    // A variable may hold the path of a YAML file that a built-in playbook imports.
    let named = extra.filter_map(|variable| variable.value.as_str().map(Path::new));
    let named =
        named.filter(|path| path.extension().is_some_and(|end| end == "yml" || end == "yaml"));
    let mut places: BTreeSet<PathBuf> =
        named.filter_map(Path::parent).map(Path::to_owned).collect();
    if playbooks.iter().any(|playbook| playbook.directory.is_some()) {
        // An ad hoc task from the command line has no file to search.
        if typed.iter().any(|name| name.contains(' ')) {
            return None;
        }
        places.extend(playbooks.iter().filter_map(|playbook| playbook.directory.clone()));
        places.extend(session.roles_path.iter().filter(|path| path.is_dir()).cloned());
    }
    let mut texts = Vec::new();
    for place in places {
        let place = if place.as_os_str().is_empty() { Path::new(".") } else { &place };
        read_below(place, &mut texts)?;
    }
    let dynamic = |text: &String| DYNAMIC.iter().any(|what| text.contains(what));
    (!texts.iter().any(dynamic)).then_some(texts)
}

/// Reads all files below a directory; `None` if they are too many, too large or unreadable.
fn read_below(directory: &Path, texts: &mut Vec<String>) -> Option<()> {
    for entry in std::fs::read_dir(directory).ok()? {
        let entry = entry.ok()?;
        let (path, kind) = (entry.path(), entry.file_type().ok()?);
        if kind.is_dir() {
            if entry.file_name() != ".git" {
                read_below(&path, texts)?;
            }
            continue;
        }
        let metadata = std::fs::metadata(&path).ok()?;
        // A symbolic link to a directory could lead anywhere.
        if texts.len() == MOST_FILES || metadata.len() > MOST_BYTES || metadata.is_dir() {
            return None;
        }
        texts.push(String::from_utf8_lossy(&std::fs::read(&path).ok()?).into_owned());
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_playbook::inventory::Sources;

    #[test]
    fn variables_of_other_tools_are_no_misspelt_ones_of_ours() {
        let known = known(&variables(), &Inventory::load(&Sources::default()).unwrap());
        for (name, strict, found) in [
            ("etcd_snapshto", false, "etcd_snapshot"),
            ("etcd_snapshto", true, "etcd_snapshot"),
            ("broken_etdc", false, "broken_etcd"),
            ("ansible_usr", true, "ansible_user"),
            ("ansible_ssh_retries", true, ""),
            ("ansible_python_interpreter", true, ""),
            ("etcd_memory_limit", true, ""),
        ] {
            assert_eq!(
                near(name, &known, strict).first().map_or("", String::as_str),
                found,
                "{name}"
            );
        }
    }
}

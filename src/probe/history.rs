//! Reads what runs and operators have left on a host: records, marks, copies of the data, unsafe settings.

use super::sections::Sections;
use crate::cluster::goal::NAMES;
use crate::cluster::status::{DataCopy, RestoreRecord, RunMark, RunState, UnsafeSetting};
use crate::cluster::unsafe_settings::{FORCE, NEW, Source, without_force, without_new};

/// The token, the time, `given SHA-256` or `own`, `NAME=PEER_URL,…`, and by how much the revision was raised. Earlier
/// versions did not write the last two.
pub(super) fn restored(lines: &[&str]) -> Option<RestoreRecord> {
    let [token, at, from, more @ ..] = lines else { return None };
    let members = more.first().into_iter().flat_map(|members| members.split(','));
    let members = members.filter_map(|member| member.split_once('='));
    let members: Vec<_> = members.map(|(name, url)| (name.to_owned(), url.to_owned())).collect();
    Some(RestoreRecord {
        token: (*token).to_owned(),
        at: at.parse().ok()?,
        snapshot: from.strip_prefix("given ").map(str::to_owned),
        alone: more.first().is_none_or(|members| !members.contains(',')),
        members,
        bump_revision: more.get(1).and_then(|bump| bump.parse().ok()),
    })
}

/// Lines `SECONDS PATH`, each of a database file.
pub(super) fn copies(lines: &[&str]) -> Vec<DataCopy> {
    let copy = |line: &&str| {
        let (at, file) = line.split_once(' ')?;
        let directory = file.strip_suffix("/member/snap/db");
        Some(DataCopy {
            kind: directory.map_or("snapshot", |_| "directory").to_owned(),
            path: directory.unwrap_or(file).to_owned(),
            at: at.parse().ok()?,
            ..DataCopy::default()
        })
    };
    lines.iter().filter_map(copy).collect()
}

/// Each unsafe setting with its file; with `systemd` or `docker` if no file has it.
pub(super) fn unsafe_settings(sections: &Sections<'_>) -> Vec<UnsafeSetting> {
    let has_data = sections.lines("data").contains(&"member");
    let mut found: Vec<UnsafeSetting> = Vec::new();
    for source in Source::all(sections.lines("unsafe").iter().copied()) {
        let force = without_force(&source.text).map(|_| FORCE);
        let new = without_new(&source.text).filter(|_| !has_data).map(|_| NEW);
        for name in force.into_iter().chain(new) {
            if source.is_file() || found.iter().all(|setting| setting.name != name) {
                found.push(UnsafeSetting { name: name.to_owned(), source: source.name.clone() });
            }
        }
    }
    found
}

/// The holder of the lock, else the run that the mark names. Its ID and goal end up in commands that are advised, so
/// they are checked here.
pub(super) fn last_run(sections: &Sections<'_>) -> Option<RunMark> {
    let read = |name| serde_json::from_str::<RunMark>(&sections.text(name)?).ok();
    let mut mark = match (read("locked"), read("last_run")) {
        (Some(lock), Some(mark)) if lock.run == mark.run => {
            RunMark { goal: mark.goal, state: RunState::Locked, ..lock }
        }
        (lock, mark) => lock.or(mark)?,
    };
    if !NAMES.contains(&mark.goal.as_str()) {
        mark.goal.clear();
    }
    mark.resumable = false;
    ulid::Ulid::from_string(&mark.run).is_ok().then_some(mark)
}

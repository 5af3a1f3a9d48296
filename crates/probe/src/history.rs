//! Parses the traces of earlier repairs on a host: records of restores and runs, data copies, and unsafe etcd flags.

use super::sections::Sections;
use rrecover_state::goal::NAMES;
use rrecover_state::status::{
    DataCopy, RestoreRecord, RunMark, RunState, SalvageMarks, UnsafeSetting,
};
use rrecover_state::unsafe_settings::{FORCE, NEW, Source, without_force, without_new};

/// Parses a restore record. Its lines are: the cluster token, the time, the source (`given SHA-256` or `own`), the
/// members (`NAME=PEER_URL,…`) and the revision bump. Older rrecover versions did not write the last two lines.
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

/// Parses lines of `SECONDS PATH`, one for each copy of the database.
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

pub(super) fn salvage_marks(sections: &Sections<'_>) -> SalvageMarks {
    SalvageMarks {
        is_pending: sections.get("salvage_pending").is_some(),
        unconfirmed: sections.lines("salvage_report").first().map(ToString::to_string),
    }
}

/// Returns each unsafe setting with its source: a file, or `systemd` or `docker` if no file has the setting.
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

/// Returns the most recent run on the host. Reads the lock file, or else the file `last-run`. Validates
/// the run's ID and goal, because they appear in commands that rrecover suggests.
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

//! Checks the effect of a repair against what the host last ran, independently of the code that planned it.
//!
//! `--yes` covers a repair to which no rule objects. Any other needs consent by name, or is never made.

#[cfg(test)]
mod tests;

use rrecover_base::error::near_matches;
use rrecover_base::units::local_time;
use rrecover_state::kube::certificates::day;
use rrecover_state::kube::last_ran::secrets::{REDACTED, shown};
use rrecover_state::kube::last_ran::{DataDirectory, Identity};
use rrecover_state::unsafe_settings::FORCE;
use rrecover_state::version::Version;

/// What a repair would do to a host. A part that the repair does not touch is empty.
#[derive(Debug, Clone, Default)]
pub struct Effect {
    pub settings: Option<Settings>,
    /// For one half of a key pair: the other half on the host, and the other half where the copy comes from.
    pub halves: Option<(String, String)>,
    /// The certificates that the repair installs.
    pub installed: Vec<Identity>,
    /// The certificates in the host's other files.
    pub kept: Vec<Identity>,
    /// The time, in seconds since 1970.
    pub now: i64,
    /// For an encryption configuration: its keys, and the keys that stored objects need, if those are known.
    pub keys: Option<(Vec<String>, Option<Vec<String>>)>,
    pub start: Option<Start>,
    /// Each working process that the repair may restart, with a file that it has not read as it is now.
    pub unread: Vec<(String, String)>,
    /// The operator's decisions that the repair reverses: the name that confirms each, and a description.
    pub decisions: Vec<(String, String)>,
}

/// The settings of a pod, a unit's file, a certificate or a binary, one per line.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// What last ran; `None` if that is unknown.
    pub last: Option<Vec<String>>,
    /// Why `last` may be wrong.
    pub(crate) doubt: Option<&'static str>,
    /// Whether nothing can have worked after `last`. A record may predate an edit that did.
    pub(crate) is_latest: bool,
    /// What can be read of the present file.
    pub present: Vec<String>,
    /// Whether `present` has all flags, although the file is damaged.
    pub(crate) has_all_flags: bool,
    /// The error with which the process rejects the present file; `None` if the file itself is damaged.
    pub error: Option<String>,
    /// What the repair leaves; `None` if that cannot be told in advance.
    pub(crate) result: Option<Vec<String>>,
}

/// A start of etcd.
#[derive(Debug, Clone, Default)]
pub struct Start {
    /// The data directories that etcd may start on. There are several if several manifests define it.
    pub on: Vec<String>,
    /// The data directory that etcd last ran on.
    pub last: Option<String>,
    /// All data directories on the host; `None` if they are unknown.
    pub found: Option<Vec<DataDirectory>>,
}

/// Why `--yes` does not cover a repair. The texts are lines for the plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Objection {
    /// The result differs from what last ran, or may. The name of the repaired file or flag confirms it.
    Differs(Vec<String>),
    /// The repair overrules the operator, or chooses among data. Only this name confirms it.
    Choice(String, String),
    /// The result cannot work, or would split the cluster. No name confirms it.
    Forbidden,
}

type Rule = fn(&Effect) -> Option<Vec<Objection>>;

const RULES: [Rule; 12] = [
    unknown,
    differs,
    unexplained_edits,
    forces_new_cluster,
    downgrades_etcd,
    splits_key_pair,
    expired,
    other_ca,
    lacks_encryption_key,
    older_data,
    loads_unread_file,
    decisions,
];

/// Returns all objections to a repair. Pure.
pub fn objections(effect: &Effect) -> Vec<Objection> {
    RULES.iter().filter_map(|rule| rule(effect)).flatten().collect()
}

fn objection(lines: impl IntoIterator<Item = String>) -> Option<Vec<Objection>> {
    let lines = Vec::from_iter(lines);
    (!lines.is_empty()).then(|| vec![Objection::Differs(lines)])
}

fn forbid_if(condition: bool) -> Option<Vec<Objection>> {
    condition.then(|| vec![Objection::Forbidden])
}

/// Returns the lines of `all` that `other` lacks.
pub(crate) fn only_in<'a>(
    all: &'a [String],
    other: &'a [String],
) -> impl Iterator<Item = &'a str> + Clone {
    all.iter().filter(|line| !other.contains(line)).map(|line| shown(line))
}

/// Returns `- LINE` for each setting that is lost, and `+ LINE` for each that is new.
pub fn diff(before: &[String], after: &[String]) -> Vec<String> {
    let lost = only_in(before, after).map(|line| format!("- {line}"));
    let mut lines: Vec<_> =
        lost.chain(only_in(after, before).map(|line| format!("+ {line}"))).collect();
    if lines.is_empty() && before != after {
        lines.push("the settings are in another order".to_owned());
    }
    lines
}

fn unknown(effect: &Effect) -> Option<Vec<Objection>> {
    let Settings { last, doubt, result, .. } = effect.settings.as_ref()?;
    let why = match (last, result) {
        (None, _) => "what this host last ran is unknown",
        (_, None) => "the result cannot be compared with what this host last ran",
        _ => (*doubt)?,
    };
    objection([why.to_owned()])
}

fn differs(effect: &Effect) -> Option<Vec<Objection>> {
    let settings = effect.settings.as_ref()?;
    objection(diff(settings.last.as_ref()?, settings.result.as_ref()?))
}

/// An edit is reverted only if it is the cause. Otherwise it may have worked, or may work once the cause is gone.
fn unexplained_edits(effect: &Effect) -> Option<Vec<Objection>> {
    let Settings { last, is_latest, present, has_all_flags, error, result, .. } =
        effect.settings.as_ref()?;
    let result = result.as_deref()?;
    let is_blamed = |line: &str| error.as_ref().is_some_and(|error| blames(error, line));
    let (dropped, added) = (only_in(present, result), only_in(result, present));
    if error.is_some() && !dropped.clone().chain(added.clone()).any(is_blamed) {
        // The same lines may already show how the result differs from what last ran.
        if last.as_ref() == Some(present) && present != result {
            return objection(["no error of the process names these settings".to_owned()]);
        }
        let lines = diff(present, result).into_iter();
        return objection(lines.map(|line| format!("{line} (the error does not name it)")));
    }
    // The line that a blamed one has replaced has the same name. After a typo, it has a similar name or the same value.
    let replaced = dropped.clone().filter(|line| is_blamed(line)).filter_map(|line| {
        let alike = |part: usize| added.clone().find(|it| halves(it)[part] == halves(line)[part]);
        let similar = || {
            let name = near_matches(halves(line)[0], added.clone().map(|it| halves(it)[0]))
                .into_iter()
                .next()?;
            added.clone().find(|it| halves(it)[0] == name)
        };
        alike(0).or_else(|| alike(1).filter(|_| !line.contains(REDACTED))).or_else(similar)
    });
    let was_removed = |line: &&str| {
        (error.is_some() || (*has_all_flags && line.starts_with("--")))
            && !is_blamed(line)
            && replaced.clone().all(|it| it != *line)
    };
    let dropped = dropped
        .clone()
        .filter(|line| !is_blamed(line))
        .map(|it| format!("- {it} (it may have worked)"));
    let added = added
        .clone()
        .filter(was_removed)
        .map(|it| format!("+ {it} (it may have been removed on purpose)"));
    objection(dropped.chain(added).filter(|_| !is_latest))
}

/// Splits a setting into its name and its value.
fn halves(line: &str) -> [&str; 2] {
    line.split_once(['=', ':', ' ']).unwrap_or((line, "")).into()
}

/// Whether an error quotes the name or value of a setting.
pub(crate) fn blames(error: &str, setting: &str) -> bool {
    let words = setting.split([' ', '=', ',', '"']).map(|word| {
        word.trim_start_matches('-').trim_start_matches("https://").trim_end_matches(':')
    });
    let mut words =
        words.filter(|word| word.len() > 4 && !["false", "mount", "image"].contains(word));
    let flag = setting.split('=').next().and_then(|it| it.strip_prefix("--"));
    let mut quoted = error.split([' ', '"', '=', '\n']).filter_map(|it| it.strip_prefix('-'));
    words.any(|word| error.contains(word))
        || quoted.any(|it| Some(it.trim_start_matches('-')) == flag)
}

fn forces_new_cluster(effect: &Effect) -> Option<Vec<Objection>> {
    let forces = |line: &String| {
        let line = line.to_lowercase().replace('_', "-");
        let value =
            line.split_once(FORCE).map(|(_, it)| it.trim_start_matches(['=', ':', ' ', '"', '\'']));
        value.is_some_and(|value| !value.starts_with(['f', '0']))
    };
    forbid_if(effect.settings.as_ref()?.result.as_ref()?.iter().any(forces))
}

/// etcd exits if a later minor version has written its data.
fn downgrades_etcd(effect: &Effect) -> Option<Vec<Objection>> {
    let minor = |lines: &Option<Vec<String>>| {
        let is_version =
            |line: &&String| line.starts_with("image ") || line.starts_with("version ");
        let line = lines.as_ref()?.iter().find(is_version).filter(|line| line.contains("etcd"))?;
        let version = Version::parse(line.split('@').next()?.rsplit([':', ' ']).next()?)?;
        Some((version.major, version.minor))
    };
    let settings = effect.settings.as_ref()?;
    forbid_if(minor(&settings.result)? < minor(&settings.last)?)
}

fn splits_key_pair(effect: &Effect) -> Option<Vec<Objection>> {
    let (own, of_source) = effect.halves.as_ref()?;
    forbid_if(own != of_source)
}

/// A bundle may still list an expired certificate after the one that is used.
fn expired(effect: &Effect) -> Option<Vec<Objection>> {
    let end = effect.installed.first()?.not_after.filter(|end| *end < effect.now)?;
    objection([format!("the certificate expired on {}", day(end))])
}

fn other_ca(effect: &Effect) -> Option<Vec<Objection>> {
    let Effect { installed, kept, .. } = effect;
    let is_foreign = installed.first()?.is_issued_by(kept) == Some(false)
        || kept.iter().any(|it| it.is_issued_by(installed) == Some(false));
    objection(is_foreign.then(|| "its CA is not that of this host's other certificates".to_owned()))
}

fn lacks_encryption_key(effect: &Effect) -> Option<Vec<Objection>> {
    let (own, needed) = effect.keys.as_ref()?;
    let Some(needed) = needed else {
        return objection([
            "the keys that stored objects are encrypted with are unknown".to_owned()
        ]);
    };
    objection(
        only_in(needed, own)
            .map(|key| format!("- the key {key}, which stored objects are encrypted with")),
    )
}

fn older_data(effect: &Effect) -> Option<Vec<Objection>> {
    let start = effect.start.as_ref()?;
    let describe = |it: &DataDirectory| {
        let revision = it.revision.map_or("unreadable".to_owned(), |at| format!("revision {at}"));
        let time = it.written.map(|time| format!(", written {}", local_time(time.at)));
        format!("{} ({revision}{})", it.path, time.unwrap_or_default())
    };
    let check = |path: &String| {
        let Some(found) = &start.found else {
            let why =
                format!("etcd starts on {path}, and the host could not be searched for newer data");
            return Some(Objection::Choice(path.clone(), why));
        };
        let Some(own) = found.iter().find(|it| it.path == *path) else {
            return Some(Objection::Forbidden);
        };
        let ran_last = start.last.as_ref().map(|last| last == path);
        let newer = found.iter().find(|other| is_newer(other, own, ran_last))?;
        let why = format!("etcd starts on {}, but {} may be newer", describe(own), describe(newer));
        Some(Objection::Choice(path.clone(), why))
    };
    Some(start.on.iter().filter_map(check).collect())
}

/// Whether `other` may have writes that `own` lacks, and that the operator has not given up. A restore by hand leaves
/// a directory with a higher revision behind: that does not count once etcd has served from the restored one.
fn is_newer(other: &DataDirectory, own: &DataDirectory, ran_last: Option<bool>) -> bool {
    let [theirs, ours] = [other, own].map(|it| it.written.map(|time| time.at));
    // Copying a directory changes the time of its files, but not the time in its content.
    let has_served = ran_last.unwrap_or(own.written.is_some_and(|time| time.from_content));
    let was_given_up = own.revision.is_some() && theirs.is_some() && ours > theirs && has_served;
    other.revision.is_some()
        && other.revision != own.revision
        && (theirs > ours || (other.revision > own.revision && !was_given_up))
}

/// The file may be an edit that is half done, or that the process rejects.
fn loads_unread_file(effect: &Effect) -> Option<Vec<Objection>> {
    let all = effect.unread.iter().map(|(process, path)| {
        let why = format!(
            "{process} works, but {path} has changed since it started, and a restart loads that"
        );
        Objection::Choice(path.clone(), why)
    });
    (!effect.unread.is_empty()).then(|| all.collect())
}

fn decisions(effect: &Effect) -> Option<Vec<Objection>> {
    let all =
        effect.decisions.iter().map(|(name, why)| Objection::Choice(name.clone(), why.clone()));
    (!effect.decisions.is_empty()).then(|| all.collect())
}

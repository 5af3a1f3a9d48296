//! Reads what earlier runs have left on a host: marks, records of restores, and copies of etcd's data.

use crate::collector::{Answers, Asked, all};
use rrecover_state::goal::NAMES;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::status::{
    DataCopy, Leftover, LeftoverKind, RestoreRecord, RunMark, RunMarks, RunState, SalvageMarks,
    beside_data,
};

/// The directory in which runs keep their state on a host.
const STATE: &str = "/var/lib/rrecover";

/// The transient timer of an override for an etcd Operator. It disappears once it has fired.
const OVERRIDE_TIMER: &str = "/run/systemd/transient/rrecover-override.timer";

/// Returns the marks of the member whose unit is `instance`, and whose data is in `directory`, which is no link.
pub(super) fn read(host: &Answers, instance: &str, directory: &str) -> Asked<RunMarks> {
    read_in(host, STATE, instance, directory)
}

/// Like [`read`], with the runs' state in the directory `state`.
fn read_in(host: &Answers, state: &str, instance: &str, directory: &str) -> Asked<RunMarks> {
    // A host may have a second etcd.
    let suffix = if instance == "etcd" { String::new() } else { format!("-{instance}") };
    let [joined, undone, moved, lock, last] =
        [&format!("joined{suffix}"), &format!("undone{suffix}"), "moved", "lock", "last-run"]
            .map(|it| host.text(&format!("{state}/{it}")));
    let [is_locked, is_pending, is_told] =
        [&format!("{state}/lock"), &format!("{}{suffix}", SalvageMarks::PENDING), OVERRIDE_TIMER]
            .map(|it| host.passes("-e", it));
    let report = host.first_line(&format!("{}{suffix}", SalvageMarks::REPORT));
    let (leftovers, restored) = (leftovers(host, directory), restored(host, state));
    // Each line has an old and a new address.
    let moved = moved?.unwrap_or_default();
    let moved = moved.lines().filter_map(|it| it.split_once(' '));
    Ok(RunMarks {
        leftovers: leftovers?,
        restored: restored?,
        undone_by: undone?.map(|it| it.lines().next().unwrap_or_default().to_owned()),
        locked: is_locked?,
        // The run's ID is followed by the member's peer URL.
        recovered_by: joined?.and_then(|it| Some(it.split_whitespace().next()?.to_owned())),
        told_operator: is_told?,
        moved: moved.map(|(old, new)| (old.to_owned(), new.to_owned())).collect(),
        last_run: last_run(lock?.as_deref(), last?.as_deref()),
        salvage_marks: SalvageMarks {
            is_pending: is_pending?,
            unconfirmed: report?.map(str::to_owned),
        },
        ..RunMarks::default()
    })
}

/// Returns the cluster tokens that restores have given this host's members.
pub(super) fn tokens(host: &Answers) -> Asked<Vec<String>> {
    let files = host.texts(&format!("{STATE}/tokens/*"))?;
    Ok(files.iter().flat_map(|it| it.1.lines()).map(str::to_owned).collect())
}

/// Returns the patterns of a run's directories, both next to and inside the data directory: a disk may have been
/// mounted or unmounted there since the run.
fn places(directory: &str, kind: LeftoverKind) -> [String; 2] {
    [false, true].map(|is_mount_point| beside_data(directory, is_mount_point, kind.word(), "*"))
}

/// Returns the directories that runs have moved aside or have restored completely, oldest first.
fn leftovers(host: &Answers, directory: &str) -> Asked<Vec<Leftover>> {
    let kinds = [(LeftoverKind::Aside, "/"), (LeftoverKind::Restored, "/.complete")];
    let patterns = kinds
        .into_iter()
        .flat_map(|(kind, proof)| places(directory, kind).map(|it| (kind, proof, it)));
    let found = all(patterns.map(|(kind, proof, pattern)| {
        let (statuses, proven) =
            (host.statuses(&pattern), host.passing("-e", &format!("{pattern}{proof}"))?);
        let found =
            statuses?.into_iter().filter(|(path, _)| proven.contains(&&*format!("{path}{proof}")));
        Ok(Vec::from_iter(found.map(|(path, status)| (status.written, path, kind))))
    }));
    let mut found = found?.concat();
    found.sort_by_key(|(written, path, _)| (*written, *path));
    let leftover = |(_, path, kind): (i64, &str, LeftoverKind)| {
        let run = file_name(path).rsplit_once(&format!("{}-", kind.word()))?.1;
        Some(Leftover { path: path.to_owned(), kind, run: run.to_owned() })
    };
    Ok(found.into_iter().filter_map(leftover).collect())
}

/// Returns the record of the latest restore. It is named after the cluster token, which ends with the run's ID. From
/// the second on, its lines are: the source (`given SHA-256` or `own`), the members (`NAME=PEER_URL,…`) and the revision
/// bump. Older rrecover versions did not write the last two lines.
fn restored(host: &Answers, state: &str) -> Asked<Option<RestoreRecord>> {
    let pattern = format!("{state}/restored/*");
    let (records, _) = (host.statuses(&pattern), host.texts(&pattern));
    let snapshots = host.passing("-s", &format!("{state}/*/etcd-snapshot*.db"))?;
    let Some((path, status)) = records?.into_iter().max_by_key(|it| it.1.recency()) else {
        return Ok(None);
    };
    let (token, text) = (file_name(path), host.text(path)?.unwrap_or_default());
    let [_, from, more @ ..] = &text.lines().collect::<Vec<_>>()[..] else { return Ok(None) };
    let members =
        more.first().into_iter().flat_map(|it| it.split(',')).filter_map(|it| it.split_once('='));
    // The bump is meaningless without the snapshot that it applies to.
    let of_run = format!("{state}/{}/", token.rsplit("-rr-").next().unwrap_or(token));
    let bump = more.get(1).filter(|_| snapshots.iter().any(|it| it.starts_with(&of_run)));
    Ok(Some(RestoreRecord {
        token: token.to_owned(),
        at: status.written,
        snapshot: from.strip_prefix("given ").map(str::to_owned),
        alone: more.first().is_none_or(|members| !members.contains(',')),
        members: members.map(|(name, url)| (name.to_owned(), url.to_owned())).collect(),
        bump_revision: bump.and_then(|it| it.parse().ok()),
    }))
}

/// Returns the copies of the database: a server's own `snapshots`, what runs have left, and kubeadm's below `config`.
pub(super) fn copies(
    host: &Answers,
    directory: &str,
    snapshots: Option<&str>,
    config: &str,
) -> Asked<Vec<DataCopy>> {
    const DATABASE: &str = "/member/snap/db";
    let aside = places(directory, LeftoverKind::Aside).map(|it| it + DATABASE);
    let others = [
        format!("{STATE}/*/etcd-snapshot*.db"),
        format!("{config}/tmp/kubeadm-backup-etcd*/*{DATABASE}"),
    ];
    let patterns = snapshots.map(|it| format!("{it}/*")).into_iter().chain(aside).chain(others);
    let files = all(patterns.map(|it| host.statuses(&it)))?.concat().into_iter();
    let files = files.filter(|(path, it)| {
        it.is_file() && it.size > 0 && path.rsplit('.').next() != Some("part")
    });
    let copies = files.map(|(file, status)| {
        let directory = file.strip_suffix(DATABASE);
        DataCopy {
            kind: directory.map_or("snapshot", |_| "directory").to_owned(),
            path: directory.unwrap_or(file).to_owned(),
            at: status.written,
            ..DataCopy::default()
        }
    });
    Ok(copies.collect())
}

/// Returns the most recent run on the host, from the text of its lock, or else of the file `last-run`. Validates
/// the run's ID and goal, because they appear in commands that rrecover suggests.
fn last_run(lock: Option<&str>, last: Option<&str>) -> Option<RunMark> {
    let read = |text: Option<&str>| serde_json::from_str::<RunMark>(text?).ok();
    let mut mark = match (read(lock), read(last)) {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collector::tests::Directory;
    use std::time::{Duration, UNIX_EPOCH};

    fn set_written(path: &str, seconds: u64) {
        std::fs::File::open(path)
            .unwrap()
            .set_modified(UNIX_EPOCH + Duration::from_secs(seconds))
            .unwrap();
    }

    #[tokio::test]
    async fn each_member_of_a_host_has_the_mark_of_the_run_that_joined_it() {
        let place = Directory::with(&[
            ("joined", "01A https://10.0.0.1:2380\n"),
            ("joined-etcd-events", "01B https://10.0.0.1:2382\n"),
            ("joined-empty", ""),
        ]);
        for (instance, run) in
            [("etcd", Some("01A")), ("etcd-events", Some("01B")), ("empty", None), ("none", None)]
        {
            let marks =
                place.read(|host| read_in(host, place.root(), instance, &place.path("data"))).await;
            assert_eq!(marks.recovered_by.as_deref(), run, "{instance}");
        }
    }

    #[tokio::test]
    async fn the_record_of_the_latest_restore_says_what_it_was_made_from() {
        let record = async |text: &str, snapshot: &str| {
            let text = format!("first line\n{text}\n");
            let place = Directory::with(&[
                ("restored/mine-rr-01B", &text),
                ("restored/z-rr-01A", "\nown"),
                (snapshot, "data"),
            ]);
            set_written(&place.path("restored/mine-rr-01B"), 17);
            set_written(&place.path("restored/z-rr-01A"), 16);
            place.read(|host| restored(host, place.root())).await.unwrap()
        };
        let (own, other) = ("01B/etcd-snapshot.db", "01A/etcd-snapshot.db");
        let plain = RestoreRecord {
            members: Vec::new(),
            bump_revision: None,
            token: "mine-rr-01B".to_owned(),
            at: 17,
            snapshot: None,
            alone: true,
        };
        assert_eq!(record("own", own).await, plain);
        assert_eq!(record("given 00ff", own).await.snapshot.as_deref(), Some("00ff"));
        let member = |n: u8| (format!("etcd{n}"), format!("https://10.0.0.{n}:2380"));
        let one = RestoreRecord { members: vec![member(1)], ..plain.clone() };
        assert_eq!(record("own\netcd1=https://10.0.0.1:2380", own).await, one);
        let together = "own\netcd1=https://10.0.0.1:2380,etcd2=https://10.0.0.2:2380\n9";
        let two = RestoreRecord { alone: false, members: vec![member(1), member(2)], ..plain };
        assert_eq!(record(together, other).await, two);
        assert_eq!(record(together, own).await, RestoreRecord { bump_revision: Some(9), ..two });
    }

    #[tokio::test]
    async fn leftovers_are_known_by_their_run_newest_last() {
        let place = Directory::with(&[
            ("etcd/rrecover-01A/member/snap/db", "data"),
            ("etcd.rrecover-01B/member/snap/db", ""),
            ("etcd.new-01B/.complete", ""),
            ("etcd.new-01C/half", ""),
            ("etcd.rrecover-file", ""),
            ("snapshots/daily", "data"),
            ("snapshots/hourly.part", "data"),
        ]);
        for (name, seconds) in
            [("etcd/rrecover-01A", 10), ("etcd.rrecover-01B", 20), ("etcd.new-01B", 30)]
        {
            set_written(&place.path(name), seconds);
        }
        let (data, snapshots) = (place.path("etcd"), place.path("snapshots"));
        let found = place.read(|host| leftovers(host, &data)).await;
        let short: Vec<_> = found.iter().map(|one| (one.kind, one.run.as_str())).collect();
        assert_eq!(
            short,
            [
                (LeftoverKind::Aside, "01A"),
                (LeftoverKind::Aside, "01B"),
                (LeftoverKind::Restored, "01B")
            ]
        );
        let copies = place.read(|host| copies(host, &data, Some(&snapshots), place.root())).await;
        let own = copies
            .into_iter()
            .filter(|it| it.path.starts_with(place.root()))
            .map(|it| (it.kind, it.path));
        let expected = [("snapshot", "snapshots/daily"), ("directory", "etcd/rrecover-01A")];
        assert_eq!(
            Vec::from_iter(own),
            expected.map(|(kind, name)| (kind.to_owned(), place.path(name)))
        );
    }
}

//! Inspects the state that the kubelet, a server or containerd keeps for itself. Only that of a failing process is read.

use super::{quoted, shortened};
use crate::collector::{Answers, Asked, all};
use indexmap::IndexMap;
use regex::regex;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::own_state::{Kind, RuntimeDatabase, StateFile};
use std::collections::BTreeSet;

/// The patterns of the kubelet's checkpoints, below its directory.
const CHECKPOINTS: [&str; 3] =
    ["*_manager_state", "*_pods_state", "device-plugins/kubelet_internal_checkpoint"];

/// Returns the kubelet's checkpoints, and the files that match the other patterns. A file has the first kind that fits.
pub(super) fn files(
    host: &Answers,
    kubelet_root: &str,
    others: impl Iterator<Item = (Kind, String)>,
) -> Asked<IndexMap<String, StateFile>> {
    let checkpoints = CHECKPOINTS.map(|it| (Kind::Checkpoint, format!("{kubelet_root}/{it}")));
    let found = all(checkpoints.into_iter().chain(others).map(|(kind, pattern)| {
        all(host.passing("-f", &pattern)?.into_iter().map(|path| {
            // After a crash, a file may have its size but not its data. `-I` finds nothing in one with a NUL.
            let whole = match (path.rsplit('.').next(), kind) {
                (Some("crt" | "key"), _) => "^-----END .*-----",
                (_, Kind::Stored) => ".",
                _ => "^[{].*[}]$",
            };
            Ok((path, StateFile { kind, is_torn: !host.contains(&["-IE", "-e", whole], path)? }))
        }))
    }))?;
    let mut files = IndexMap::new();
    for (path, file) in found.into_iter().flatten() {
        files.entry(path.to_owned()).or_insert(file);
    }
    Ok(files)
}

/// One of containerd's databases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Database {
    Metadata,
    Snapshotter,
}

/// Returns the database that containerd's last start has failed to read. `root` and `state` are its directories.
pub(super) fn runtime_database(
    host: &Answers,
    log: &[String],
    [root, state]: [&str; 2],
) -> Asked<Option<RuntimeDatabase>> {
    let Some((database, error)) = blamed(log) else { return Ok(None) };
    let files = host.statuses(&match database {
        Database::Metadata => format!("{root}/io.containerd.metadata.v1.bolt/meta.db"),
        Database::Snapshotter => format!("{root}/io.containerd.snapshotter.*/metadata.db"),
    });
    let namespaces = [root, state]
        .map(|it| host.passing("-d", &format!("{it}/io.containerd.runtime.v2.task/*")));
    let nerdctl =
        host.passing("-d", if root == "/var/lib/containerd" { "/var/lib/nerdctl" } else { "" });
    let others = all(namespaces.into_iter().chain([nerdctl]))?.concat().into_iter().map(file_name);
    let others: BTreeSet<&str> = others.filter(|it| *it != "k8s.io").collect();
    let newest = files?.into_iter().max_by_key(|it| it.1.recency());
    Ok(newest.zip(quoted(shortened(error, 1200))).map(|((path, _), error)| RuntimeDatabase {
        path: path.to_owned(),
        root: root.to_owned(),
        state: state.to_owned(),
        error,
        others: others.into_iter().map(str::to_owned).collect(),
    }))
}

/// Returns the database that containerd's log blames, with the error. A start that has not got far yet does not count.
fn blamed(log: &[String]) -> Option<(Database, &str)> {
    let mut blamed = None;
    for start in log.split(|it| it.contains(r#"msg="starting containerd""#)) {
        let has_booted =
            start.iter().any(|it| it.contains(r#"msg="containerd successfully booted"#));
        blamed = blamed_in_one_start(start).or(blamed.filter(|_| !has_booted));
    }
    blamed
}

fn blamed_in_one_start(log: &[String]) -> Option<(Database, &str)> {
    let (mut error, mut database, mut panic, mut stacks, mut missed) =
        (None, Database::Metadata, None, 0, 0);
    for line in log.iter().map(String::as_str) {
        // An ordinary pull can miss a snapshot too. That counts only if it repeats, and no container has started since.
        if regex!("StartContainer .* returns successfully").is_match(line) {
            (error, missed) = (error.filter(|_| missed == 0), 0);
        }
        // A panic names no file, so its first stack trace has to show the database library.
        if line.starts_with("panic: ") || line.starts_with("fatal error: ") {
            (panic, stacks, database) = (Some(line), 0, Database::Metadata);
        }
        stacks += usize::from(line.starts_with("goroutine "));
        if panic.is_some() && stacks <= 1 {
            error = panic.filter(|_| line.contains("/bbolt") || line.contains("/boltdb")).or(error);
            database =
                if line.contains("/snapshots/storage") { Database::Snapshotter } else { database };
        }
        if line.contains("level=info") {
            continue;
        }
        if regex!("metadata.*(invalid database|checksum error|file size too small)").is_match(line)
        {
            (database, error) = (Database::Metadata, Some(line));
        }
        let is_unopened = regex!("failed to open database file: (invalid database|checksum error|file size too small|version mismatch)").is_match(line);
        let is_missed = !is_unopened && regex!("parent snapshot [^ ]* does not exist|missing parent .* bucket|snapshots/[0-9]*: file exists|snapshots/[0-9]+[^ ]*: no such file").is_match(line);
        missed += usize::from(is_missed);
        if is_unopened || (is_missed && missed > 2) {
            (database, error) = (Database::Snapshotter, Some(line));
        }
    }
    error.map(|error| (database, error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collector::tests::Directory;

    #[tokio::test]
    async fn a_file_is_torn_if_it_is_empty_has_a_nul_or_ends_early() {
        let place = Directory::with(&[
            ("cpu_manager_state", r#"{"a":1}"#),
            ("memory_manager_state", r#"{"a":"#),
            ("dra_manager_state", ""),
            ("actuated_pods_state", "{\"a\":\"\0\0\"}"),
            ("a.key", "a\n-----END KEY-----\n"),
            ("b.key", "a\n"),
            ("passwd", "a,b\n"),
        ]);
        let others = [(Kind::Stored, "passwd"), (Kind::Cache, "*.key"), (Kind::Cache, "*.crt")];
        let others = others.map(|(kind, name)| (kind, place.path(name)));
        let all = place.read(|host| files(host, place.root(), others.iter().cloned())).await;
        let torn: Vec<_> = all.iter().filter(|it| it.1.is_torn).map(|it| file_name(it.0)).collect();
        assert_eq!(
            torn,
            ["dra_manager_state", "memory_manager_state", "actuated_pods_state", "b.key"]
        );
        assert_eq!(all.len(), 7);
    }

    #[test]
    fn a_database_is_blamed_only_for_an_error_of_its_library_in_the_last_start() {
        let start = "time=\"1\" level=info msg=\"starting containerd\"\n";
        let booted = "time=\"1\" level=info msg=\"containerd successfully booted in 1s\"\n";
        let panic = format!("{start}panic: bad page\ngoroutine 1 [running]:\n");
        let torn = format!("{panic}go.etcd.io/bbolt.Open()\n");
        let invalid = "time=\"1\" level=warning msg=\"failed to load plugin io.containerd.metadata.v1.bolt\" error=\"invalid database\"";
        let lost = "level=error msg=\"RunPodSandbox failed\" error=\"parent snapshot sha256:1 does not exist\"\n";
        let works = "level=info msg=\"StartContainer for 1 returns successfully\"\n";
        let (metadata, snapshotter) = (Some(Database::Metadata), Some(Database::Snapshotter));
        for (log, database) in [
            (format!("{start}{booted}{}", lost.repeat(3)), snapshotter),
            (format!("{start}{booted}{lost}"), None),
            ("stat /a/snapshots/1/fs: no such file or directory\n".repeat(3), snapshotter),
            (format!("{start}{booted}{}{works}", lost.repeat(3)), None),
            (torn.clone(), metadata),
            (format!("{torn}{start}"), metadata),
            (format!("{start}{invalid}\n{booted}"), metadata),
            (format!("{torn}containerd/snapshots/storage.Open()\n"), snapshotter),
            (format!("{torn}{start}{booted}"), None),
            (format!("{panic}main.main()\ngoroutine 2 [sleep]:\ngo.etcd.io/bbolt.Open()\n"), None),
        ] {
            let lines: Vec<String> = log.lines().map(str::to_owned).collect();
            assert_eq!(blamed(&lines).map(|it| it.0), database, "{log}");
        }
    }

    #[tokio::test]
    async fn the_other_namespaces_of_containerd_are_listed_once() {
        let place = Directory::with(&[
            ("io.containerd.metadata.v1.bolt/meta.db", ""),
            ("io.containerd.runtime.v2.task/k8s.io/a", ""),
            ("io.containerd.runtime.v2.task/moby/a", ""),
            ("run/io.containerd.runtime.v2.task/moby/a", ""),
            ("run/io.containerd.runtime.v2.task/default/a", ""),
        ]);
        let (log, state) = (["metadata: invalid database".to_owned()], place.path("run"));
        let found =
            place.read(|host| runtime_database(host, &log, [place.root(), &state])).await.unwrap();
        assert_eq!(file_name(&found.path), "meta.db");
        assert_eq!(found.others, ["default", "moby"]);
    }
}

//! Backups and journals of runs.

use super::{home, released, rrecover, well};
use rrecover_formats::snapshot_file::inspect;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// The run that ended, and the one that was killed.
const FINISHED: &str = "01MACACMH22T9XFWFPD64BAW6W";
const KILLED: &str = "01MACACMW4RSJK7XDWTMDM4X30";

#[test]
fn a_backup_opens_whole() {
    let home = home();
    let path = |name: &str| released(name).display().to_string();
    let (store, signer, identity) =
        (path("backups"), path("keys/signing.pub"), path("keys/identity"));
    let backup = |arguments: &[&str]| {
        let place = ["--store", &store, "--cluster", "prod"];
        well(&mut rrecover(home.path(), &[&["backup"], arguments, &place].concat())).0
    };
    assert!(backup(&["list"]).contains("etcd 3.5.16 from node2"));
    let shown = backup(&["show"]);
    assert!(shown.contains("node1.files.tar.zst.age") && shown.contains("10.213.2.11"), "{shown}");
    backup(&["verify", "--signer", &signer]);
    backup(&["fetch", "--signer", &signer, "--identity", &identity, "--into", "opened"]);

    let opened = home.path().join("opened");
    let snapshot = inspect(&opened.join("node2.etcd.db")).unwrap();
    assert_eq!((snapshot.revision, snapshot.has_digest), (1_000_000_002, true));
    let tar = opened.join("node1.files.tar");
    let (settings, _) = well(Command::new("tar").arg("-xOf").arg(tar).arg("etc/etcd.env"));
    assert!(settings.contains("ETCD_NAME=etcd1\n"), "{settings}");
    assert_eq!(rrecover_backup::opened(&opened).unwrap().hosts[0].host, "node1");
}

/// Unpacks a release's backups into a new home, and returns that and the file `naming` the store, which is adjusted.
fn unpacked(commit: &str, naming: &str) -> (TempDir, PathBuf) {
    let home = home();
    let archive = released(&format!("../{commit}/backups.tar.gz"));
    well(Command::new("tar").arg("-xzf").arg(archive).current_dir(&home));
    let file = home.path().join(naming);
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, text.replace("/srv/recovery", home.path().to_str().unwrap())).unwrap();
    (home, file)
}

#[test]
fn merged_changes_open_with_the_key_file_and_the_endorsed_signers() {
    let (home, key) = unpacked("14365e8", "backup.key");
    let whole = std::fs::read_to_string(&key).unwrap();
    let without_signers = whole.split_inclusive('\n').filter(|line| !line.contains("SIGNERS="));
    for text in [whole.clone(), without_signers.collect()] {
        std::fs::write(&key, text).unwrap();
        let log = ["backup", "log", "--identity=backup.key", "--since=2026-12-30T00:00Z"];
        let (log, _) = well(&mut rrecover(home.path(), &log));
        assert_eq!(log.matches("created      configmaps shop/k").count(), 50, "{log}");
    }
}

#[test]
fn changes_open_before_and_after_a_merge_and_the_key_file_is_completed() {
    let (home, settings) = unpacked("78bb406", "inventory/rrecover-backup.cfg");
    let backup = |line: &str| well(rrecover(home.path(), &["backup"]).args(line.split(' '))).0;
    let log = backup("log -i inventory --identity backup.key --since 2026-12-30T00:00Z");
    assert_eq!(log.matches("created      configmaps shop/k").count(), 50, "{log}");

    backup("prune -i inventory --keep 1");
    assert!(home.path().join("store/prod/changes/merged").exists());
    backup("init -i inventory --identity backup.key");
    std::fs::remove_file(settings).unwrap();
    assert_eq!(backup("log --identity backup.key --since 2026-12-30T00:00Z"), log);
}

/// Puts the journals where this home's are; their runs were begun in it.
fn begin(home: &Path) {
    for run in [FINISHED, KILLED] {
        let into = home.join(".local/state/rrecover/runs").join(run);
        std::fs::create_dir_all(&into).unwrap();
        for entry in released("runs").join(run).read_dir().unwrap() {
            let path = entry.unwrap().path();
            let text = std::fs::read_to_string(&path).unwrap();
            let text = match path.file_name().unwrap().to_str().unwrap() {
                "invocation.json" => text.replace("/srv/recovery", home.to_str().unwrap()),
                _ => text,
            };
            std::fs::write(into.join(path.file_name().unwrap()), text).unwrap();
        }
    }
    std::fs::copy(released("site.yml"), home.join("site.yml")).unwrap();
}

#[test]
fn runs_are_listed_shown_and_resumed() {
    let home = home();
    begin(home.path());
    let runs = |arguments: &[&str]| well(&mut rrecover(home.path(), arguments)).0;
    let all = runs(&["runs", "list"]);
    let line = |run: &str| all.lines().find(|line| line.contains(run)).unwrap().to_owned();
    assert!(line(FINISHED).contains("succeeded") && line(KILLED).contains("interrupted"), "{all}");
    assert!(runs(&["runs", "show", FINISHED]).contains("localhost: End"));
    assert!(runs(&["runs", "show", KILLED]).contains("Wait for a sign"));
    runs(&["runs", "report", FINISHED, "--html", "page.html"]);
    let page = std::fs::read_to_string(home.path().join("page.html")).unwrap();
    assert!(page.contains("site.yml"), "{page}");

    // It goes on to its end as soon as it may.
    std::fs::write(home.path().join("go"), "").unwrap();
    runs(&["resume"]);
    assert!(home.path().join("ended").exists());
}

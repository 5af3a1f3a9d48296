//! What the tool advises and asks when backups are needed: it loses nothing, is true, and runs as printed.

use crate::cut_off::{rrecover, signal};
use crate::rehearsal::{ALL, Ran, Rehearsal, Running};
use crate::rolled_back::client;
use crate::site::{Site, Writer, state_of};
use rrecover_lab::Spec;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use tokio::time::sleep;

ci!(
    a_host_without_forwarding_is_followed_and_replays_the_changes,
    another_clusters_backup_is_refused
);
slow!(
    the_advice_and_the_key_file_bring_every_write_back,
    during_the_first_backup_the_advice_is_to_wait,
    a_dead_follower_is_a_warning,
    a_mass_deletion_names_the_moment_before_it,
    a_phase_names_the_member_that_is_removed,
    a_survivor_that_lags_behind_the_recording_is_not_restored_silently,
    a_total_loss_takes_what_the_newest_backup_lacks_from_an_older_one,
    an_earlier_key_file_is_completed,
    an_undo_tells_when_its_data_was_replaced,
    an_untrusted_signing_key_is_refused,
    hints_fit_the_store_and_the_command,
    the_key_file_alone_opens_the_store
);

/// A machine with only the inventory, the key file and access to the store.
struct Laptop(tempfile::TempDir);

impl Laptop {
    fn new(site: &Site) -> Self {
        let home = tempfile::tempdir().unwrap();
        let copy =
            r#"cp -r "$0" inventory && rm inventory/rrecover-backup.cfg && cp "$1" backup.key"#;
        let mut shell = Command::new("sh");
        Ran::of(
            shell
                .args(["-c", copy])
                .arg(site.lab.inventory_path())
                .arg(site.file("key"))
                .current_dir(&home),
        )
        .exits(0);
        Self(home)
    }

    fn command(&self, line: &str) -> Command {
        rrecover(self.0.path(), &line.split(' ').collect::<Vec<_>>())
    }

    fn run(&self, line: &str) -> Ran {
        Ran::of(&mut self.command(line))
    }
}

/// The first command after `label`, without `rrecover`.
fn command_after<'t>(label: &str, text: &'t str) -> &'t str {
    let (_, rest) = text.split_once(label).unwrap().1.split_once("rrecover ").unwrap();
    rest.split(['`', '\n']).next().unwrap()
}

/// Records some writes after a backup, and returns the last revision.
async fn record(site: &Site, writer: &Writer) -> i64 {
    let _follower = site.follow(&[]);
    site.stored(1).await;
    writer.during(sleep(Duration::from_secs(1))).await;
    site.stored(writer.last().0).await;
    writer.last().0
}

async fn the_advice_and_the_key_file_bring_every_write_back() {
    let mut site = Site::new("worst-day", 3, crate::NEWEST).await;
    let writer = Writer::new(&site.lab).await;
    record(&site, &writer).await;
    site.lab.lose(&ALL).await;
    site.lab.groups(&ALL, &[]);

    let laptop = Laptop::new(&site);
    let diagnosis = laptop.run("diagnose -i inventory").exits(0).stdout;
    assert!(diagnosis.contains("next: `rrecover play bootstrap-from-backup"), "{diagnosis}");
    let advice = command_after("next: ", &diagnosis);
    laptop
        .run(advice)
        .exits(3)
        .says(" (with the backups of lab): ")
        .says("new member, after the restore");
    let said = laptop.run(&format!("{advice} --yes")).exits(0).says("VERIFIED").stderr;
    assert!(state_of(&client(&site.lab, "node2").await).await == writer.last().1);
    assert!(!said.contains("to undo") && !said.contains("the hash"), "{said}");

    // The copy of the key file in the safe has to trust the backups that are taken from now on.
    let follow =
        format!("{} --metrics {}", command_after("to resume backups", &said), site.file("metrics"));
    fs::remove_file(site.file("metrics")).unwrap();
    let _follower = Running(laptop.command(&follow).spawn().unwrap());
    site.stored(1).await;
    let put = client(&site.lab, "node1").await.put("/after", "resumed", None).await.unwrap();
    let revision = put.header().unwrap().revision();
    site.stored(revision).await;
    let third = Laptop::new(&site);
    third
        .run("backup fetch --identity backup.key --at latest --into new")
        .exits(0)
        .says(&format!("at revision {revision}"));
    third
        .run(&format!("backup fetch --identity backup.key --at {} --into old", writer.last().0))
        .exits(0);
}

async fn a_total_loss_takes_what_the_newest_backup_lacks_from_an_older_one() {
    let mut site = Site::new("parts", 1, crate::NEWEST).await;
    site.lab.rrecover(&["backup", "create"]).exits(0);
    site.lab.etcdctl("node1", "put /newer write").await.unwrap();
    site.lab.rrecover(&["backup", "create", "--tags=etcd"]).exits(0);
    site.lab.lose(&["node1"]).await;
    site.lab.groups(&["node1"], &[]);
    let laptop = Laptop::new(&site);
    let diagnosis = laptop.run("diagnose -i inventory").exits(0).stdout;
    laptop
        .run(&format!("{} --yes", command_after("next: ", &diagnosis)))
        .exits(0)
        .says("lacks these parts");
    assert_eq!(site.lab.keys("node1", "/newer").await.unwrap().len(), 1);
}

async fn the_key_file_alone_opens_the_store() {
    let site = Site::new("one-file", 1, crate::NEWEST).await;
    let last = record(&site, &Writer::new(&site.lab).await).await;
    let laptop = Laptop::new(&site);
    laptop
        .run("backup fetch --identity backup.key --at latest --into all")
        .exits(0)
        .says(&format!("at revision {last}"));
    let unused = format!("{} newer changes, recorded until", last - 2);
    laptop.run("backup fetch --identity backup.key --into backup").exits(0).says(&unused);
    let diagnose = format!("diagnose -i inventory --store {}", site.file("store"));
    assert!(!laptop.run(&diagnose).exits(0).stdout.contains("--cluster"));
    let keys = crate::keys::Keys::new();
    let other = format!("--identity={}", keys.file("ours").display());
    site.lab.rrecover(&["diagnose", &other]).exits(3).says("another cluster's");
    let age = keys.programs.join("age");
    let part = "exec \"$0\" -d -i key -o /dev/null store/lab/*/node1.etcd.db.zst.age";
    Ran::of(Command::new("sh").args(["-c", part]).arg(age).current_dir(site.file(""))).exits(0);

    // Nothing decrypted stays after Ctrl-C or a kill.
    let opened = laptop.0.path().join("state/rrecover/opened");
    let count = || fs::read_dir(&opened).map_or(0, Iterator::count);
    for name in ["-INT", "-KILL"] {
        let mut run = laptop
            .command("play restore-cluster-state -i inventory --identity backup.key --at latest");
        let mut run = Running(run.stderr(Stdio::null()).spawn().unwrap());
        site.until(|| count() == 1).await;
        signal(&run.0, name);
        assert_eq!(run.0.wait().unwrap().code(), (name == "-INT").then_some(5));
        site.until(|| count() == 0).await;
    }
}

async fn an_earlier_key_file_is_completed() {
    let site = Site::new("earlier-key", 1, crate::NEWEST).await;
    let (key, text) = (site.file("key"), fs::read_to_string(site.file("key")).unwrap());
    fs::write(&key, &text[text.find("# public key").unwrap()..]).unwrap();
    site.lab.rrecover(&["backup", "create", "--tags=etcd"]).exits(0);
    let fetch = "backup fetch --identity backup.key --into opened";
    Laptop::new(&site).run(fetch).exits(1).says("the backup store is not set");
    site.lab
        .rrecover(&["backup", "init", "--identity", &key])
        .exits(0)
        .says("a restore needs only this file");
    Laptop::new(&site).run(fetch).exits(0);
}

async fn an_untrusted_signing_key_is_refused() {
    let mut site = Site::new("untrusted", 1, crate::NEWEST).await;
    let keys = crate::keys::Keys::new();
    let other = format!("--sign-with={}", keys.file("theirs.ssh").display());
    for command in ["create", "follow"] {
        site.lab
            .rrecover(&["backup", command, &other])
            .exits(3)
            .says("the signing key is not trusted");
    }
    // Changes that such a key has signed anyway are named, not passed over.
    let writer = Writer::new(&site.lab).await;
    record(&site, &writer).await;
    site.lab.environment.push((
        "RRECOVER_BACKUP_SIGNERS",
        fs::read_to_string(keys.file("theirs.ssh.pub")).unwrap(),
    ));
    let _follower = site.follow(&[&other]);
    site.stored(1).await;
    site.lab.environment.pop();
    site.fetch("latest").exits(3).says("which is not a trusted key");
}

async fn another_clusters_backup_is_refused() {
    let site = Site::new("ours", 1, crate::NEWEST).await;
    site.lab.rrecover(&["backup", "create", "--tags=etcd,control-plane"]).exits(0);
    let other =
        Rehearsal::with("theirs", Spec { etcd: 1, etcd_version: crate::NEWEST, ..Spec::new("") })
            .await;
    other.etcdctl("node1", "put /theirs kept").await.unwrap();
    let settings =
        fs::read_to_string(site.lab.inventory_path().join("rrecover-backup.cfg")).unwrap();
    fs::write(other.inventory_path().join("rrecover-backup.cfg"), settings).unwrap();
    let key = site.file("key");
    let play = |name| ["play", name, "--yes", "-e", "backup=latest", "--identity", &key];
    for name in ["restore-cluster-state", "restore-files"] {
        other
            .rrecover(&play(name))
            .exits(3)
            .says("is from another cluster")
            .says("-e rr_other_cluster=lab");
    }
    assert_eq!(other.keys("node1", "/theirs").await.unwrap().len(), 1);
    other
        .rrecover(&[&play("restore-cluster-state")[..], &["-e", "rr_other_cluster=lab"]].concat())
        .exits(0);
    assert!(other.keys("node1", "/theirs").await.unwrap().is_empty());
}

async fn a_survivor_that_lags_behind_the_recording_is_not_restored_silently() {
    let mut site = Site::new("lagging", 3, crate::NEWEST).await;
    site.lab.stop_etcd("node3").await.unwrap();
    site.lab.wait_for_quorum("node1").await;
    let writer = Writer::new(&site.lab).await;
    record(&site, &writer).await;
    site.lab.lose(&["node1", "node2"]).await;
    let refused = site
        .lab
        .recover(&[])
        .says("the backup store has acknowledged writes that the data on node3 lacks");
    assert_ne!(refused.code, 0);
    let (store, moved) = (site.file("store"), site.file("moved"));
    fs::rename(&store, &moved).unwrap();
    site.lab
        .rrecover(&["play", "recover-control-plane"])
        .says("the backup store may have newer data");
    fs::rename(&moved, &store).unwrap();
    let diagnosis = site.lab.rrecover(&["diagnose"]).exits(0).stdout;
    let advice = format!("{} --yes", command_after("next: ", &diagnosis));
    site.lab.here(&advice.split(' ').collect::<Vec<_>>()).exits(0).says("VERIFIED");
    assert!(state_of(&client(&site.lab, "node3").await).await == writer.last().1);
}

async fn a_mass_deletion_names_the_moment_before_it() {
    let mut site = Site::new("mass", 1, crate::NEWEST).await;
    site.lab.environment.push(("TZ", "CET-1".to_owned()));
    let (_follower, mut etcd) = (site.follow(&["--tags=etcd"]), client(&site.lab, "node1").await);
    site.stored(1).await;
    for number in 0..30 {
        etcd.put(format!("/registry/configmaps/shop/{number}"), "", None).await.unwrap();
    }
    site.lab.etcdctl("node1", "del --prefix /registry/").await.unwrap();
    site.stored(33).await;
    let key = site.file("key");
    let log = site
        .lab
        .rrecover(&["backup", "log", "--identity", &key, "--since", "10 minutes ago"])
        .exits(0);
    let log = log.says("30 objects (30 configmaps in shop); the state before: --at 32\n").stdout;
    let listed = site.lab.rrecover(&["backup", "list"]).exits(0).stdout;
    // A backup's ID may end in `Z` too, but has no colon.
    let in_utc = |word: &str| word.contains(':') && word.ends_with('Z');
    for text in [log, listed] {
        assert!(text.contains("+01:00") && !text.split_whitespace().any(in_utc), "{text}");
    }
    site.lab
        .rrecover(&["backup", "log", "--identity", &key, "-n", "typo"])
        .exits(0)
        .says("no changes to matching");
    site.fetch("33").exits(0).says("deletes 30 keys");
    site.lab
        .rrecover(&["play", "restore-cluster-state", "--yes", "--identity", &key, "--at", "32"])
        .exits(0);
    assert_eq!(site.lab.keys("node1", "/registry/").await.unwrap().len(), 30);
    // A command that is repeated later has to get the same moment.
    let relative =
        ["play", "restore-cluster-state", "--identity", &key, "--at", "0", "seconds", "ago"];
    let said = site.lab.rrecover(&relative).exits(3).stderr;
    assert!(said.contains("+01:00") && !said.contains("0 seconds ago"), "{said}");
}

async fn a_dead_follower_is_a_warning() {
    let site = Site::new("dead-follower", 1, crate::NEWEST).await;
    let diagnose =
        || site.lab.rrecover(&["diagnose", "--exit-code", "--metrics", &site.file("diagnosis")]);
    diagnose().exits(10).says("the backup store has no usable backup");
    let follower = site.follow(&["--tags=etcd"]);
    site.stored(1).await;
    diagnose().exits(0).says("all is well");
    let second = site.follow(&["--tags=etcd"]);
    site.until(|| site.said().contains("another follower is recording")).await;
    drop((follower, second));
    sleep(Duration::from_secs(62)).await;
    diagnose().exits(10).says("the follower has stopped").says("next: rrecover backup follow");
    crate::promtool::checked_metrics(site.file("diagnosis").as_ref());
    assert!(
        fs::read_to_string(site.file("diagnosis"))
            .unwrap()
            .contains("rrecover_recorded_changes_age_seconds")
    );
}

async fn an_undo_tells_when_its_data_was_replaced() {
    let site = Site::new("undo-time", 1, crate::NEWEST).await;
    site.lab.rrecover(&["backup", "create", "--tags=etcd"]).exits(0);
    let rollback = [
        "play",
        "restore-cluster-state",
        "--yes",
        "-e",
        "backup=latest",
        "--identity",
        &site.file("key"),
    ];
    site.lab.rrecover(&rollback).exits(0);
    // Only the data that was moved aside is left, as if it had had later writes than the run's snapshot.
    let remove = "rm \"$0\"/rrecover/runs/*/etcd-snapshot-*.db";
    Ran::of(Command::new("sh").args(["-c", remove]).arg(site.lab.state())).exits(0);
    sleep(Duration::from_secs(20)).await;
    let said = site.lab.here(&["undo"]).exits(3).stderr;
    let age = said.split_once("s ago").unwrap().0.rsplit(' ').next().unwrap();
    assert!(age.parse::<u32>().unwrap() >= 20, "{said}");
}

async fn a_phase_names_the_member_that_is_removed() {
    let mut lab = Rehearsal::three("phase", crate::NEWEST).await;
    lab.lose(&["node3"]).await;
    let said = lab.rrecover(&["play", "recover-control-plane"]).exits(3).stderr;
    let phase = said.lines().find(|line| line.contains("Remove etcd members")).unwrap();
    assert!(phase.ends_with(" node3"), "{said}");
}

async fn hints_fit_the_store_and_the_command() {
    let mut site = Site::new("hints", 3, crate::NEWEST).await;
    let (store, key) = (site.file("store"), site.file("key"));
    let mount =
        |arguments: &[&str]| Ran::of(Command::new("mount").args(arguments).arg(&store)).exits(0);
    let create = || site.lab.rrecover(&["backup", "create"]);
    mount(&["-t", "tmpfs", "-o", "size=64k", "full"]);
    let full = create();
    mount(&["-o", "remount,ro"]);
    let read_only = create();
    Ran::of(Command::new("umount").arg(&store)).exits(0);
    full.exits(1).says("hint: free up space in the store");
    read_only.exits(1).says("mounted read-write");
    create().exits(0);

    site.lab.etcdctl("node1", "put /newer write").await.unwrap();
    site.lab.lose(&["node2", "node3"]).await;
    let said = site.lab.rrecover(&[
        "plan",
        "restore-cluster-state",
        "-e",
        "backup=latest",
        "--identity",
        &key,
    ]);
    assert!(
        !said
            .says("older than the data on the hosts")
            .stderr
            .contains("leave out `-e etcd_snapshot`")
    );
    fs::rename(&store, Path::new(&store).with_file_name("moved")).unwrap();
    site.fetch("latest").exits(1).says("`--store PLACE`");
}

/// A `timeout` that fails stands in for a machine on which etcd cannot run, such as a Mac.
async fn a_host_without_forwarding_is_followed_and_replays_the_changes() {
    let mut site = Site::new("relayed", 1, crate::NEWEST).await;
    let harden =
        "echo 'DisableForwarding yes' >/etc/ssh/sshd_config.d/00.conf; systemctl reload ssh";
    site.lab.exec("node1", harden).await.unwrap();
    let follower = site.follow(&[]);
    site.stored(1).await;
    site.lab.etcdctl("node1", "put /last write").await.unwrap();
    site.stored(site.lab.revision("node1").await.cast_signed()).await;
    drop(follower);

    site.lab.replace("node1").await.unwrap();
    site.lab.exec("node1", harden).await.unwrap();
    rrecover_testing::write_script(site.file("timeout"), "#!/bin/sh\nexit 127");
    site.lab.environment = vec![("PATH", format!("{}:/usr/bin:/bin", site.file("")))];
    let bootstrap =
        ["play", "bootstrap-from-backup", "--at=latest", "--yes", "--identity", &site.file("key")];
    site.lab.rrecover(&bootstrap).exits(0).says("a temporary one starts on node1");
    assert_eq!(site.lab.keys("node1", "/last").await.unwrap()["/last"], "write");
    site.lab
        .exec("node1", "! ls -d /var/lib/rrecover-replay.* && [ $(pgrep -cx etcd) = 1 ]")
        .await
        .unwrap();
}

async fn during_the_first_backup_the_advice_is_to_wait() {
    let site = Site::new("first-backup", 1, crate::NEWEST).await;
    let hang = "printf '#!/bin/sh\\nsleep 600' >/usr/local/bin/tar; chmod +x /usr/local/bin/tar";
    site.lab.exec("node1", hang).await.unwrap();
    let _follower = site.follow(&[]);
    site.until(|| site.metric("stored_revision") > 0).await;
    for at in [site.metric("stored_revision").to_string(), "latest".to_owned()] {
        site.fetch(&at).exits(3).says("wait until `rrecover backup list");
    }
}

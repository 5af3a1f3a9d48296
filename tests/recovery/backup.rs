//! A backup of real hosts, taken and proved by the real binary.

use super::keys::Keys;
use super::planted;
use super::rehearsal::{Ran, Rehearsal};
use rrecover_lab::Spec;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

ci!(
    a_backup_is_taken_proved_and_gone_back_to_and_gives_no_secret_away,
    killed_at_any_moment_no_half_backup_is_used,
    servers_below_opt_are_saved
);
slow!(etcd_comes_back_on_new_hosts_and_files_go_back_to_where_they_were);

/// Runs a subcommand of `backup` that needs no inventory.
fn kept(lab: &Rehearsal, store: &str, arguments: &[&str]) -> Ran {
    lab.here(&[&["backup"], arguments, &["--store", store, "--cluster", "prod"]].concat())
}

async fn a_backup_is_taken_proved_and_gone_back_to_and_gives_no_secret_away() {
    let version = crate::NEWEST;
    let spec = Spec { etcd: 1, etcd_version: version, sudo_password: true, ..Spec::new("") };
    let mut lab = Rehearsal::with("backup", spec).await;
    lab.etcdctl("node1", "put /registry/secrets/planted sesame-open").await.unwrap();
    let key = lab.exec("node1", "sed -n 3p /etc/ssl/etcd/ssl/member-node1-key.pem").await.unwrap();
    planted::watch(&mut lab).await;
    let before = lab.listing(&["node1"]).await;
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let place = store.path().to_str().unwrap();
    let file = |name: &str| keys.file(name).display().to_string();
    let options = ["--store", place, "--cluster", "prod"];

    let create = ["backup", "create", "--recipient", &keys.recipient("ours")];
    let sign = ["--sign-with", &file("ours.ssh")];
    let created = lab.rrecover(&[&create[..], &sign, &options].concat()).exits(0);
    kept(&lab, place, &["list"]).exits(0).says("from node1");
    kept(&lab, place, &["show"]).exits(0).says("node1.files.tar.zst.age");

    let (signer, identity) = (file("ours.ssh.pub"), file("ours"));
    let verify =
        ["backup", "verify", "--signer", &signer, "--identity", &identity, "--on", "node1"];
    lab.rrecover(&[&verify[..], &options].concat()).exits(0).says("etcd starts on the");
    assert_eq!(lab.listing(&["node1"]).await, before, "nothing was written on the host");

    // Somebody deletes what cannot be made anew: back to the backup, exactly.
    lab.etcdctl("node1", "del --prefix /before/").await.unwrap();
    lab.etcdctl("node1", "put /after/backup gone").await.unwrap();
    let (cluster_id, revision) = (lab.cluster_id("node1").await, lab.revision("node1").await);
    let opened = store.path().join("opened");
    let into = opened.display().to_string();
    let fetch = ["fetch", "--signer", &signer, "--identity", &identity, "--into", &into];
    kept(&lab, place, &fetch).exits(0).says("etcd_snapshot=");
    let snapshot = format!("etcd_snapshot={into}/node1.etcd.db");
    lab.recover(&["-e", &snapshot]).exits(3).says("restore-cluster-state");
    lab.rrecover(&["play", "restore-cluster-state", "--yes"]).exits(3).says("no snapshot");
    lab.rrecover(&["play", "restore-cluster-state", "--yes", "-e", &snapshot]).exits(0);
    lab.assert_keys("node1").await;
    assert!(lab.keys("node1", "/after/").await.unwrap().is_empty(), "it is the backup's state");
    assert_ne!(lab.cluster_id("node1").await, cluster_id);
    assert!(lab.revision("node1").await >= revision, "watchers are told, never left silent");
    std::fs::remove_dir_all(&opened).unwrap();
    let line = |path: &Path, number| {
        std::fs::read_to_string(path).unwrap().lines().nth(number).unwrap().to_owned()
    };
    let password = line(&lab.become_password_path().unwrap(), 0);
    let (identity, signing) = (line(&keys.file("ours"), 2), line(&keys.file("ours.ssh"), 3));
    let secrets = ["sesame-open", key.trim(), &password, &identity, &signing];
    assert_eq!(planted::found(&lab, store.path(), &secrets).await, Vec::<String>::new());

    // Refused with the reason; the way to prove it does not need a private key.
    let theirs = file("theirs.ssh.pub");
    kept(&lab, place, &["verify", "--signer", &theirs]).exits(3).says("not a trusted key");
    kept(&lab, place, &["verify", "--signer", &signer]).exits(0);
    let id = created.stdout.split_whitespace().nth(1).unwrap();
    let part = store.path().join("prod").join(id).join("node1.etcd.db.zst.age");
    let mut bytes = std::fs::read(&part).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&part, bytes).unwrap();
    kept(&lab, place, &["verify", "--signer", &signer]).exits(3).says("is damaged");
    std::fs::remove_file(&part).unwrap();
    kept(&lab, place, &["verify", id, "--signer", &signer]).exits(3).says("is missing");
    kept(&lab, place, &["list"]).exits(0).says("not usable");
}

/// Somebody changes what should have stayed on node2.
async fn files_go_back(lab: &Rehearsal, opened: &str) {
    let backup = format!("backup={opened}");
    let settings = lab.exec("node2", "cat /etc/etcd.env").await.unwrap();
    lab.exec("node2", "echo ETCD_NAME=other >/etc/etcd.env").await.unwrap();
    let restore = ["play", "restore-files", "--yes", "--limit", "node2", "-e", &backup];
    let one = ["-e", "files=/etc/etcd.env"];
    let other = r#"{"run":"OTHER","owner":"ann","machine":"elsewhere","pid":1,"since":"now"}"#;
    let lock = format!("mkdir -p /var/lib/rrecover; echo '{other}' >/var/lib/rrecover/lock");
    lab.exec("node1", &lock).await.unwrap();
    let put_back = [&restore[..], &one].concat();
    lab.rrecover(&put_back).exits(3).says("`node1` is locked by run OTHER of `ann`");
    lab.rrecover(&[&put_back[..], &["--take-over"]].concat()).exits(0).says("restored 1 file");
    assert_eq!(lab.exec("node2", "cat /etc/etcd.env").await.unwrap(), settings);
    lab.wait_for_quorum("node2").await;
    lab.rrecover(&restore).exits(0).says("all files are unchanged");

    // A run was cut off between a unit's return and who reads it.
    let unread =
        "unit=/etc/systemd/system/etcd.service; touch $unit; echo $unit >/var/lib/rrecover/unread";
    let stale = "systemctl show etcd --property=NeedDaemonReload";
    lab.exec("node2", unread).await.unwrap();
    assert_eq!(lab.exec("node2", stale).await.unwrap().trim(), "NeedDaemonReload=yes");
    lab.rrecover(&restore).exits(0).says("all files are unchanged");
    assert_eq!(lab.exec("node2", stale).await.unwrap().trim(), "NeedDaemonReload=no");

    // What lies in `opened` is no longer what was saved.
    let archive = format!("{opened}/node2.files.tar");
    let saved = std::fs::read(&archive).unwrap();
    std::fs::write(&archive, &saved[1..]).unwrap();
    lab.rrecover(&restore).exits(2).says("does not match the backup");
    std::fs::write(&archive, saved).unwrap();
}

async fn etcd_comes_back_on_new_hosts_and_files_go_back_to_where_they_were() {
    let spec = Spec { etcd: 3, etcd_version: crate::NEWEST, ..Spec::new("") };
    let mut lab = Rehearsal::with("bootstrap", spec).await;
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let place = store.path().to_str().unwrap();
    let file = |name: &str| keys.file(name).display().to_string();
    let (recipient, key) = (keys.recipient("ours"), file("ours.ssh"));
    let create = ["backup", "create", "--recipient", &recipient, "--sign-with", &key];
    lab.rrecover(&[&create[..], &["--store", place, "--cluster", "prod"]].concat()).exits(0);
    let opened = store.path().join("opened").display().to_string();
    let (signer, identity) = (file("ours.ssh.pub"), file("ours"));
    let fetch = ["fetch", "--signer", &signer, "--identity", &identity, "--into", &opened];
    kept(&lab, place, &fetch).exits(0).says("backup=");
    let backup = format!("backup={opened}");

    files_go_back(&lab, &opened).await;

    // The worst day.
    let hosts = ["node1", "node2", "node3"];
    for host in hosts {
        lab.replace(host).await.unwrap();
    }
    lab.recover(&[]).exits(3);
    let bootstrap = ["play", "bootstrap-from-backup", "--yes"];
    lab.rrecover(&bootstrap).exits(1).says("no backup is given");
    let bootstrap = [&bootstrap[..], &["-e", &backup]].concat();
    lab.rrecover(&bootstrap).exits(0).says("VERIFIED");
    lab.assert_cluster(&hosts).await;
    lab.assert_keys("node3").await;
    lab.rrecover(&bootstrap).exits(0).says("no changes needed");

    // Once more, and this time the new host is elsewhere.
    assert_eq!(lab.add().await.unwrap(), "node4");
    for host in hosts {
        lab.kill(host).await.unwrap();
    }
    lab.groups(&["node1"], &[]);
    let [old, new] = ["node1", "node4"].map(|host| lab.host(host).unwrap().address.clone());
    let inventory = lab.rrecover(&["inventory", "--list", "--yaml"]).exits(0).stdout;
    let elsewhere = store.path().join("inventory.yml");
    std::fs::write(&elsewhere, inventory.replace(&old, &new)).unwrap();
    let elsewhere = elsewhere.display().to_string();
    let output = lab.command(&[&bootstrap[..], &["-i", &elsewhere]].concat()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let read = format!(
        "cd /etc/ssl/etcd/ssl && ETCDCTL_API=3 etcdctl --endpoints https://{new}:2379 --cacert ca.pem \
         --cert admin-node1.pem --key admin-node1-key.pem get --prefix /before/ --keys-only | grep -c ."
    );
    assert_eq!(lab.exec("node4", &read).await.unwrap().trim(), "20");
}

/// It dies ever later. What it leaves is never taken for a backup, neither by it nor on the hosts.
async fn killed_at_any_moment_no_half_backup_is_used() {
    let spec = Spec { etcd: 1, etcd_version: crate::NEWEST, ..Spec::new("") };
    let lab = Rehearsal::with("backup-killed", spec).await;
    let before = lab.listing(&["node1"]).await;
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let place = store.path().to_str().unwrap();
    let (recipient, key) = (keys.recipient("ours"), keys.file("ours.ssh").display().to_string());
    let inventory = lab.inventory_path().display().to_string();
    let create =
        ["backup", "create", "--recipient", &recipient, "--sign-with", &key, "-i", &inventory];
    let create = [&create[..], &["--store", place, "--cluster", "prod"]].concat();
    let signer = keys.file("ours.ssh.pub").display().to_string();
    let mut delay = Duration::ZERO;
    for killed in 0.. {
        let mut run =
            lab.command(&create).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        std::thread::sleep(delay);
        // With equal steps, a machine that is five times slower would need 25 times as long.
        delay += (delay / 10).max(Duration::from_millis(100));
        if let Some(status) = run.try_wait().unwrap() {
            assert!(
                status.success() && killed > 5,
                "after {killed} runs that were killed: {status}"
            );
            crate::say(&format!("result: {killed} runs killed"));
            break;
        }
        run.kill().unwrap();
        run.wait().unwrap();
        kept(&lab, place, &["verify", "--signer", &signer]).exits(3);
    }
    kept(&lab, place, &["verify", "--signer", &signer]).exits(0);
    assert_eq!(lab.listing(&["node1"]).await, before, "nothing is left on the host");
}

/// Their installers use these directories where /usr/local is read-only. The binaries are stand-ins.
async fn servers_below_opt_are_saved() {
    let lab = Rehearsal::with("backup-opt", Spec { etcd: 1, ..Spec::new("") }).await;
    let install = "install -D /bin/true /opt/rke2/bin/rke2 && install -D /bin/true /opt/bin/k3s";
    lab.exec("node1", install).await.unwrap();
    let store = tempfile::tempdir().unwrap();
    let archive = lab.back_up("programs", store.path()).join("node1.programs.tar");
    let listed = Ran::of(std::process::Command::new("tar").arg("-tf").arg(archive));
    listed.exits(0).says("opt/rke2/bin/rke2\n").says("opt/bin/k3s\n");
}

//! What servers of k3s and of k0s have in common, which run etcd themselves. A ConfigMap `kept` was made before.

use super::cut_off::kill_at;
use super::killed::RECOVER;
use super::rehearsal::{Ran, Rehearsal, snapshot_in};
use rrecover_lab::Fault;
use std::path::{Path, PathBuf};

/// Only a server that once joined is left, and the run that makes it a cluster is killed at `point`. The others come back
/// one after the other, each with its old data.
pub(crate) async fn one_survives(lab: &mut Rehearsal, kubectl: &str, point: &str) {
    lab.kill("node1").await.unwrap();
    lab.kill("node3").await.unwrap();
    lab.recover(&[]).exits(3).says("nothing was changed");
    assert!(kill_at(lab, &[RECOVER, "-e", "rr_fence_confirmed=node1,node3"], point));
    lab.here(&["resume", "--yes"]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node2").await.len(), 1);
    lab.assert_keys("node2").await;
    lab.exec("node2", &format!("{kubectl} get configmap kept")).await.unwrap();
    for host in ["node1", "node3"] {
        lab.inflict(host, Fault::Start).await.unwrap();
        let rest = if host == "node1" { "rr_fence_confirmed=node3" } else { "rr_fence_confirmed=" };
        lab.recover(&["-e", rest]).exits(0).says("VERIFIED");
        lab.assert_keys(host).await;
    }
    assert_eq!(lab.members("node1").await.iter().filter(|one| !one.learner).count(), 3);
}

/// Somebody deletes what cannot be made anew. Clients never see a lower revision, and the rollback can be undone.
pub(crate) async fn a_snapshot_is_restored(lab: &Rehearsal, kubectl: &str, backup: &Path) {
    let change = format!("{kubectl} delete configmap kept && {kubectl} create configmap later");
    lab.exec("node1", &change).await.unwrap();
    let restore = ["play", "restore-cluster-state", "--yes", "-e", &snapshot_in(backup)];
    for (command, name) in [(&restore[..], "kept"), (&["undo", "--yes"], "later")] {
        let before = lab.revision("node1").await;
        lab.rrecover(command).exits(0).says("VERIFIED");
        assert!(lab.revision("node1").await > before + 1_000_000);
        let list = format!("{kubectl} get configmap kept later --ignore-not-found -o name");
        assert_eq!(lab.exec("node1", &list).await.unwrap().trim(), format!("configmap/{name}"));
    }
    let saved = "find /var/lib/rancher/*/server/db/snapshots /var/lib/rrecover -name 'rrecover-*' -o -name 'k0s_backup*' | grep .";
    let hosts = lab.hosts().iter().map(|host| lab.exec(&host.name, saved));
    assert!(
        futures_util::future::join_all(hosts).await.iter().any(Result::is_ok),
        "no snapshot was saved first"
    );
}

/// What a new machine has to have in the lab, which a released program has inside or a real machine doesn't need.
pub(crate) struct Brought {
    files: Vec<(&'static str, PathBuf)>,
    _fetched: tempfile::TempDir,
}

impl Brought {
    /// Fetches the files from a host that has them.
    pub(crate) fn from(lab: &Rehearsal, host: &str, files: &[&'static str]) -> Self {
        let fetched = tempfile::tempdir().unwrap();
        let fetch = |file: &&'static str| {
            module(lab, host, "fetch", &format!("src={file} dest={}", fetched.path().display()));
            (*file, fetched.path().join(host).join(file.trim_start_matches('/')))
        };
        Self { files: files.iter().map(fetch).collect(), _fetched: fetched }
    }

    /// A new machine of the same name, with these files.
    pub(crate) async fn replace(&self, lab: &mut Rehearsal, host: &str) {
        lab.inflict(host, Fault::Replace).await.unwrap();
        for (file, from) in &self.files {
            let directory = Path::new(file).parent().unwrap().display();
            lab.exec(host, &format!("mkdir -p {directory}")).await.unwrap();
            module(lab, host, "copy", &format!("src={} dest={file} mode=0755", from.display()));
        }
    }

    /// The first new machine becomes what the backup has of it, and the others join.
    pub(crate) async fn all_are_lost(&self, lab: &mut Rehearsal, kubectl: &str, backup: &Path) {
        for host in ["node1", "node2", "node3"] {
            self.replace(lab, host).await;
        }
        let backup = format!("backup={}", backup.display());
        lab.rrecover(&["play", "bootstrap-from-backup", "--yes", "-e", &backup])
            .exits(0)
            .says("VERIFIED");
        lab.assert_keys("node3").await;
        lab.exec("node3", &format!("{kubectl} get configmap kept")).await.unwrap();
    }
}

pub(crate) fn module(lab: &Rehearsal, host: &str, module: &str, arguments: &str) {
    let inventory = lab.inventory_path().display().to_string();
    lab.here(&["exec", "-i", &inventory, "-b", host, "-m", module, "--", arguments]).exits(0);
}

/// Discovers the inventory from the first server, and returns the diagnosis with that inventory.
pub(crate) fn is_discovered(lab: &Rehearsal) -> Ran {
    let directory = lab.directory().display();
    let key = format!("--private-key={directory}/key");
    let known = format!("--ssh-common-args=-o UserKnownHostsFile={directory}/known_hosts");
    let login = format!("rrecover@{}", lab.host("node1").unwrap().address);
    lab.here(&["inventory", "discover", &login, "--into", "found.ini", &key, &known]).exits(0);
    lab.here(&["diagnose", "-i", "found.ini"]).exits(0)
}

/// Leaves 20 MB unused in the database. Freed pages count only after further commits.
const FRAGMENT: &str = r#"version; for _ in $(seq 20); do yes | head -c 1000000 | etcdctl put /big; done
    etcdctl compact --physical "$(etcdctl del /big -w fields | sed -n 's/^"Revision" : //p')"
    until etcdctl endpoint status -w json | grep -E 'InUse":[0-9]{1,7}\b'; do etcdctl put /big small; done"#;

/// An edited configuration comes back from the backup, and the only member is defragmented with an etcdctl that was installed for it.
pub(crate) async fn is_maintained(lab: &Rehearsal, configuration: &str, backup: &Path) {
    lab.exec("node1", &format!("echo '# edited' >>{configuration}")).await.unwrap();
    let variables =
        format!(r#"{{"backup": "{}", "files": ["{configuration}"]}}"#, backup.display());
    lab.rrecover(&["play", "restore-files", "--yes", "-e", &variables]).exits(0);
    lab.exec("node1", &format!("! grep edited {configuration}")).await.unwrap();

    lab.etcdctl("node1", FRAGMENT).await.unwrap();
    lab.exec("node1", "cp /opt/lab/etcdctl /usr/local/bin/").await.unwrap();
    lab.rrecover(&["play", "maintain-etcd", "--yes"]).exits(0).says("defragmented 1");
    lab.exec("node1", "rm /usr/local/bin/etcdctl").await.unwrap();
    lab.assert_keys("node1").await;
}

//! Tests backups in a directory: finding the newest, pruning, and the errors for backups that cannot be opened.

mod ca_keys;
mod images;

use super::*;
use age::secrecy::ExposeSecret as _;
use bytes::Bytes;
use rrecover_ssh::LocalConnection;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::paths::EtcdPaths;
use russh::keys::PrivateKey;
use russh::keys::ssh_key::private::Ed25519Keypair;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use tempfile::TempDir;
use tokio::sync::mpsc::{Sender, channel};

const OURS: u8 = 1;
const THEIRS: u8 = 2;

struct Site {
    directory: TempDir,
    store: Store,
    recipients: Recipients,
    identities: Identities,
}

fn signing(seed: u8) -> PrivateKey {
    PrivateKey::from(Ed25519Keypair::from_seed(&[seed; 32]))
}

impl Site {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let store = Store::open(directory.path().to_str().unwrap(), "prod").unwrap();
        let key = age::pq::Identity::generate();
        let file = directory.path().join("key");
        std::fs::write(&file, key.to_string().expose_secret()).unwrap();
        let recipients = Recipients::parse(&[key.to_public().to_string()]).unwrap();
        Self { directory, store, recipients, identities: Identities::read(&file).unwrap() }
    }

    fn path(&self, id: &str) -> PathBuf {
        self.directory.path().join("prod").join(id)
    }

    fn trusted(&self) -> Trusted {
        let file = self.directory.path().join("ours.pub");
        std::fs::write(&file, signing(OURS).public_key().to_openssh().unwrap()).unwrap();
        Trusted::read(&file).unwrap()
    }

    /// A backup of these parts, of a cluster of these hosts.
    async fn take(&self, id: &str, signer: u8, hosts: &[&str], parts: &[(&str, Content)]) {
        let parts: Vec<_> =
            parts.iter().map(|(host, content)| (*host, *content, "saved".into())).collect();
        self.take_with(id, signer, hosts, &parts, |_| ()).await;
    }

    /// The same with the bytes of each part, and a change to the manifest.
    async fn take_with(
        &self,
        id: &str,
        signer: u8,
        hosts: &[&str],
        parts: &[(&str, Content, Bytes)],
        change: impl FnOnce(&mut Manifest),
    ) {
        let archive = Archive { store: &self.store, id, recipients: &self.recipients };
        let mut saved = Vec::new();
        for (host, content, bytes) in parts {
            let source = async |into: Sender<Bytes>| into.send(bytes.clone()).await;
            saved.extend(archive.part(host, *content, source).await.unwrap());
        }
        let host = |host: &&str| SavedHost { host: (*host).to_owned(), node: None, address: None };
        let mut manifest = Manifest {
            version: VERSION,
            id: id.to_owned(),
            cluster: "prod".to_owned(),
            taken_at: "2030-01-01T00:00:00Z".to_owned(),
            tool: "test".to_owned(),
            cluster_uid: None,
            hosts: hosts.iter().map(host).collect(),
            etcd: None,
            parts: saved,
            missing: Vec::new(),
        };
        change(&mut manifest);
        archive.finish(&manifest, &signing(signer)).await.unwrap();
    }

    async fn take_etcd(&self, id: &str, signer: u8) {
        self.take(id, signer, &["node1"], &[("node1", Content::EtcdSnapshot)]).await;
    }

    async fn prune(&self, keep: usize) -> Result<Pruned, BackupError> {
        prune(&self.store, keep, &self.trusted()).await
    }

    async fn newest(&self) -> Result<String, BackupError> {
        let newest = Backup::newest(&self.store, Some(&self.trusted()), |_, _| ()).await;
        newest.map(|backup| backup.manifest.id)
    }

    /// Whoever opens the manifest is told of an error that says nothing of the backup.
    fn make_unreadable(&self, id: &str) {
        let manifest = self.path(id).join(MANIFEST);
        std::fs::rename(&manifest, self.path(id).join("aside")).unwrap();
        symlink(MANIFEST, &manifest).unwrap();
    }
}

#[tokio::test]
async fn what_cannot_be_read_is_neither_removed_nor_passed_over() {
    let site = Site::new();
    for id in ["a", "b", "c"] {
        site.take_etcd(id, OURS).await;
    }
    site.make_unreadable("a");
    assert_eq!(site.newest().await.unwrap(), "c");
    let error = site.prune(1).await.unwrap_err();
    assert!(matches!(error, BackupError::Store { .. }), "{error}");
    assert_eq!(site.store.backups().await.unwrap(), ["a", "b", "c"]);

    site.make_unreadable("c");
    let error = site.newest().await.unwrap_err();
    assert!(matches!(error, BackupError::Store { .. }), "{error}");
}

#[tokio::test]
async fn backups_of_other_signers_neither_count_nor_go() {
    let site = Site::new();
    site.take_etcd("a", OURS).await;
    site.take_etcd("b", OURS).await;
    for id in ["c", "d", "e"] {
        site.take_etcd(id, THEIRS).await;
    }
    assert_eq!(site.newest().await.unwrap(), "b");
    assert!(site.prune(2).await.unwrap().removed.is_empty());
    let pruned = site.prune(1).await.unwrap();
    assert_eq!(pruned.removed, ["a"]);
    let left: Vec<&str> = pruned.left.iter().map(|(id, _)| id.as_str()).collect();
    assert_eq!(left, ["c", "d", "e"]);
    assert_eq!(site.store.backups().await.unwrap(), ["b", "c", "d", "e"]);
}

#[tokio::test]
async fn a_workers_files_do_not_stand_in_for_a_control_planes() {
    let site = Site::new();
    let (plane, worker) = (("plane", Content::Files), ("worker", Content::Files));
    site.take("a", OURS, &["plane", "worker"], &[plane]).await;
    for id in ["b", "c"] {
        site.take(id, OURS, &["plane", "worker"], &[worker]).await;
    }
    assert_eq!(site.prune(1).await.unwrap().removed, ["b"]);
    assert_eq!(site.store.backups().await.unwrap(), ["a", "c"]);

    // It has left the cluster: its files must not keep backups for ever.
    site.take("d", OURS, &["worker"], &[worker]).await;
    assert_eq!(site.prune(1).await.unwrap().removed, ["a", "c"]);
}

#[tokio::test]
async fn what_a_killed_upload_has_left_goes_with_its_backup() {
    let site = Site::new();
    std::fs::create_dir_all(site.path("a")).unwrap();
    std::fs::write(site.path("a").join("node1.etcd.db.zst.age#1"), "half").unwrap();
    site.take_etcd("b", OURS).await;
    assert_eq!(site.prune(1).await.unwrap().removed, ["a"]);
    assert!(!site.path("a").exists());
    assert!(site.path("b").exists());
}

#[tokio::test]
async fn a_full_disk_is_no_damage_and_a_part_that_never_ends_is() {
    let site = Site::new();
    site.take_etcd("a", OURS).await;
    let mut backup = Backup::read(&site.store, "a").await.unwrap();
    let part = backup.manifest.parts[0].clone();
    let full = std::fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
    let mut full = tokio::fs::File::from_std(full);
    let error = backup.fetch(&part, &site.identities, &mut full).await.unwrap_err();
    assert!(matches!(error, BackupError::Unwritten { .. }), "{error}");

    backup.manifest.parts[0].bytes = 3;
    let mut written = Vec::new();
    let fetched = backup.fetch(&backup.manifest.parts[0], &site.identities, &mut written).await;
    let error = fetched.unwrap_err().to_string();
    assert!(error.contains("is longer than the manifest's 3 bytes"), "{error}");
    assert!(written.is_empty());
}

/// The names in a `tar`.
fn names(tar: &std::path::Path) -> Vec<String> {
    let output = Command::new("tar").arg("-tf").arg(tar).output().unwrap();
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_directory_behind_a_link_and_manifests_elsewhere_are_saved() {
    let scratch = tempfile::tempdir().unwrap();
    let (data, link) = (scratch.path().join("data"), scratch.path().join("kubernetes"));
    std::fs::create_dir_all(data.join("ssl")).unwrap();
    std::fs::write(data.join("ssl/ca.key"), "secret").unwrap();
    symlink(&data, &link).unwrap();
    let manifests = scratch.path().join("manifests");
    std::fs::create_dir(&manifests).unwrap();
    std::fs::write(manifests.join("etcd.yaml"), "kind: Pod").unwrap();
    let kube = KubePaths {
        manifest_dir: manifests.display().to_string(),
        config_dir: link.display().to_string(),
        cert_dir: link.join("ssl").display().to_string(),
        ..KubePaths::default()
    };
    let here = Host { connection: Arc::new(LocalConnection::new("here")), run_as: None };
    let (sender, mut pieces) = channel::<Bytes>(1);
    let collect = async {
        let mut tar = Vec::new();
        while let Some(piece) = pieces.recv().await {
            tar.extend_from_slice(&piece);
        }
        tar
    };
    let etcd = EtcdPaths::default();
    let (sent, tar) = tokio::join!(here.files(&etcd, &kube, sender), collect);
    sent.unwrap();
    let archive = scratch.path().join("files.tar");
    std::fs::write(&archive, tar).unwrap();
    let names = names(&archive);
    for path in [link, data.join("ssl/ca.key"), manifests.join("etcd.yaml")] {
        let path = path.display().to_string();
        assert!(names.iter().any(|name| *name == path[1..]), "{path} is not in {names:?}");
    }
}

#[test]
fn programs_for_others_have_nothing_that_names_their_host() {
    let scratch = tempfile::tempdir().unwrap();
    let path = |name: &str| scratch.path().join(name).display().to_string();
    let mut parts = rrecover_probe::parts::Parts::default();
    for kind in ["program", "file", "own"] {
        std::fs::write(path(kind), kind).unwrap();
        parts.add(kind, [path(kind)]);
    }
    let script = rrecover_shell::COMMON.to_owned()
        + &crate::host::programs_script(&parts, std::iter::empty());
    let output = Command::new("sh").args(["-c", &script]).output().unwrap();
    std::fs::write(path("tar"), output.stdout).unwrap();
    let names = names(scratch.path().join("tar").as_path());
    for (kind, saved) in [("program", true), ("file", true), ("own", false)] {
        assert_eq!(names.contains(&path(kind)[1..].to_owned()), saved, "{kind}: {names:?}");
    }
}

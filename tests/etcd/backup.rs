//! Backups of a real cluster: what is kept can be opened and restored, and nothing else is trusted.

use crate::cluster::{Cluster, Way, host};
use crate::keys::{Keys, said};
use crate::support::{Process, eventually, one_version, sent};
use rrecover_backup::{
    Archive, Backup, BackupError, Content, EtcdSource, Host, MANIFEST, Manifest, Store, VERSION,
};
use rrecover_formats::snapshot_file::inspect;
use rrecover_ssh::private_key;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::paths::EtcdPaths;
use rrecover_testing::{free_port, newest_etcd};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// A backup `id` of the third member and of a host's files, signed with the key `signer`.
async fn take(cluster: &Cluster, store: &Store, id: &str, keys: &Keys, signer: &str) -> Manifest {
    let recipients = keys.recipients("ours");
    let archive = Archive { store, id, recipients: &recipients };
    let access = cluster.access(2, Way::Tunnel).await;
    let url = &cluster.nodes[2].client_url;
    let snapshot = archive
        .part("node3", Content::EtcdSnapshot, async |into| {
            access.snapshot(url, into, Duration::from_secs(30)).await
        })
        .await
        .unwrap()
        .unwrap();
    let from = Host { connection: host("node3", Way::Tunnel), run_as: None };
    let node = &cluster.nodes[2];
    let kube = KubePaths { config_dir: "/nowhere".to_owned(), ..KubePaths::default() };
    let files = archive
        .part("node3", Content::Files, async |into| from.files(&node.paths, &kube, into).await)
        .await
        .unwrap()
        .unwrap();
    let manifest = Manifest {
        version: VERSION,
        id: id.to_owned(),
        cluster: store.cluster().to_owned(),
        taken_at: "2030-01-01T00:00:00Z".to_owned(),
        tool: "test".to_owned(),
        cluster_uid: None,
        hosts: Vec::new(),
        etcd: Some(EtcdSource {
            host: "node3".to_owned(),
            version: String::new(),
            cluster_id: String::new(),
            revision: 1,
            quorum: true,
            members: Vec::new(),
        }),
        parts: vec![snapshot, files],
        missing: Vec::new(),
    };
    let key = private_key(&keys.file(&format!("{signer}.ssh")), None).unwrap();
    archive.finish(&manifest, &key).await.unwrap();
    manifest
}

#[tokio::test]
async fn what_is_saved_opens_by_hand_and_etcd_starts_on_it() {
    let (keys, kept) = (Keys::new(), tempfile::tempdir().unwrap());
    let store = Store::open(kept.path().to_str().unwrap(), "prod").unwrap();
    for version in one_version() {
        let cluster = Cluster::start(version, "");
        cluster.ctl(0, &["put", "/registry/secrets/planted", "sesame-open"]);
        take(&cluster, &store, version, &keys, "ours").await;

        // With nothing but `age`, `zstd` and `tar`, on the worst day.
        let opened = kept.path().join(format!("opened-{version}"));
        std::fs::create_dir(&opened).unwrap();
        let open = |object: &str, command: &str| {
            let path = std::env::var("PATH").unwrap();
            said(
                Command::new("sh")
                    .args(["-c", &format!("age -d -i \"$KEY\" \"$PART\" | zstd -dq | {command}")])
                    .env("PATH", format!("{}:{path}", keys.programs.display()))
                    .env("KEY", keys.file("ours"))
                    .env("PART", kept.path().join("prod").join(version).join(object))
                    .current_dir(&opened),
            )
        };
        open("node3.etcd.db.zst.age", "cat >snapshot.db");
        let found = inspect(&opened.join("snapshot.db")).unwrap();
        assert!(found.has_digest && found.total_keys > 0, "{found:?}");
        open("node3.files.tar.zst.age", "tar -x");
        let paths = &cluster.nodes[2].paths;
        let member = format!("{}/member-node3-key.pem", paths.cert_dir);
        let saved = std::fs::read(opened.join(member.trim_start_matches('/'))).unwrap();
        assert_eq!(saved, std::fs::read(member).unwrap());

        // etcd itself says so, too, and leaves nothing behind.
        let here = Host { connection: host("here", Way::Tunnel), run_as: None };
        let programs = EtcdPaths { bin_dir: paths.bin_dir.clone(), ..EtcdPaths::default() };
        let keys_in_it = here.trial(&programs, &opened.join("snapshot.db"), None).await.unwrap();
        assert_eq!(keys_in_it, found.total_keys);
        assert!(!contains(&kept.path().join("prod"), "sesame-open"), "what is kept is encrypted");
    }
}

#[tokio::test]
async fn what_the_old_api_holds_is_saved_where_it_is_on() {
    let from = Host { connection: host("node1", Way::Tunnel), run_as: None };
    let without = Cluster::start(newest_etcd(), "");
    let paths = &without.nodes[0].paths;
    assert!(sent(async |into| from.etcd_v2(paths, into).await).await.is_empty());

    let cluster = Cluster::start("3.4", "ETCD_ENABLE_V2=true\n");
    let (node, ssl) = (&cluster.nodes[0], cluster.nodes[0].paths.cert_dir.clone());
    let etcdctl = |arguments: &[&str]| {
        let mut command = Command::new(cluster.programs.join("etcdctl"));
        command.env("ETCDCTL_API", "2").args(arguments);
        command
    };
    let (ca, certificate) = (format!("{ssl}/ca.pem"), format!("{ssl}/admin-node1.pem"));
    let key = format!("{ssl}/admin-node1-key.pem");
    let tls = ["--endpoints", &node.client_url, "--ca-file", &ca, "--cert-file", &certificate];
    // A member only knows that an entry holds when it hears of the next one.
    for name in ["/old", "/last"] {
        said(&mut etcdctl(&[&tls[..], &["--key-file", &key, "set", name, "flannel"]].concat()));
    }

    let saved = sent(async |into| from.etcd_v2(&node.paths, into).await).await;
    let opened = tempfile::tempdir().unwrap();
    std::fs::write(opened.path().join("v2.tar"), saved).unwrap();
    said(Command::new("tar").current_dir(opened.path()).args(["-xf", "v2.tar"]));
    let [client, peer] = [free_port(), free_port()].map(|port| format!("http://127.0.0.1:{port}"));
    let _etcd = Process::start(
        Command::new(cluster.programs.join("etcd"))
            .current_dir(opened.path())
            .args([
                "--force-new-cluster",
                "--enable-v2",
                "--data-dir",
                "etcd",
                "--name",
                &node.name,
            ])
            .args(["--listen-client-urls", &client, "--advertise-client-urls", &client])
            .args(["--listen-peer-urls", &peer])
            .stderr(Stdio::null()),
    );
    let read = eventually("etcd answers", || {
        let output = etcdctl(&["--endpoints", &client, "get", "/old"]).output().unwrap();
        output.status.success().then_some(output.stdout)
    });
    assert_eq!(read, b"flannel\n");
}

/// Whether a file below `directory` has this text in it.
fn contains(directory: &Path, text: &str) -> bool {
    let found = Command::new("grep")
        .args(["-raqF", text])
        .arg(directory)
        .stderr(Stdio::null())
        .status()
        .unwrap();
    found.success()
}

#[tokio::test]
async fn what_is_damaged_or_foreign_is_refused_with_the_reason() {
    let (keys, kept) = (Keys::new(), tempfile::tempdir().unwrap());
    let directory = kept.path().join("prod");
    let place = kept.path().to_str().unwrap();
    let store = Store::open(place, "prod").unwrap();
    let cluster = Cluster::start(newest_etcd(), "");
    let manifest = take(&cluster, &store, "a", &keys, "ours").await;
    let (ours, theirs) = (keys.identities("ours"), keys.identities("theirs"));
    let backup = Backup::trusted(&store, "a", &keys.trusted("ours")).await.unwrap();
    assert_eq!(backup.manifest, manifest);
    let nowhere = &mut tokio::io::sink();

    for part in &manifest.parts {
        backup.check(part).await.unwrap();
        backup.fetch(part, &ours, nowhere).await.unwrap();
        let error = backup.fetch(part, &theirs, nowhere).await.unwrap_err();
        assert!(matches!(error, BackupError::WrongKey { .. }), "{error}");

        let path = directory.join("a").join(&part.name);
        let whole = std::fs::read(&path).unwrap();
        // In the header, in the middle and at the end.
        for at in [60, whole.len() / 2, whole.len() - 1] {
            let mut flipped = whole.clone();
            flipped[at] ^= 1;
            std::fs::write(&path, flipped).unwrap();
            for error in [backup.check(part).await, backup.fetch(part, &ours, nowhere).await] {
                let error = error.unwrap_err().to_string();
                assert!(error.contains("is damaged"), "byte {at}: {error}");
            }
        }
        std::fs::write(&path, &whole[1..]).unwrap();
        let shorter = Backup::read(&store, "a").await.unwrap().whole().unwrap_err().to_string();
        assert!(shorter.contains("bytes, not"), "{shorter}");
        std::fs::remove_file(&path).unwrap();
        let missing = Backup::read(&store, "a").await.unwrap().whole().unwrap_err().to_string();
        assert!(missing.contains("is missing"), "{missing}");
        std::fs::write(&path, whole).unwrap();
    }

    let stranger = Backup::trusted(&store, "a", &keys.trusted("theirs")).await.unwrap_err();
    assert!(matches!(stranger, BackupError::Signature { .. }), "{stranger}");

    // The backup of another cluster, and of another day, laid in the place of this one.
    let elsewhere = Store::open(place, "dev").unwrap();
    take(&cluster, &elsewhere, "a", &keys, "ours").await;
    take(&cluster, &store, "b", &keys, "ours").await;
    for other in [kept.path().join("dev/a"), directory.join("b")] {
        for name in [MANIFEST, "manifest.json.sig"] {
            std::fs::copy(other.join(name), directory.join("a").join(name)).unwrap();
        }
        let error = Backup::trusted(&store, "a", &keys.trusted("ours")).await.unwrap_err();
        assert!(matches!(error, BackupError::Foreign { .. }), "{error}");
    }

    let changed = std::fs::read_to_string(directory.join("b").join(MANIFEST)).unwrap();
    std::fs::write(directory.join("b").join(MANIFEST), changed.replace("node3", "node4")).unwrap();
    let error = Backup::read(&store, "b").await.unwrap_err().to_string();
    assert!(error.contains("changed after it was signed"), "{error}");
    std::fs::remove_file(directory.join("b").join(MANIFEST)).unwrap();
    let error = Backup::read(&store, "b").await.unwrap_err();
    assert!(matches!(error, BackupError::NoManifest { .. }), "{error}");
}

#[tokio::test]
async fn a_snapshot_that_breaks_off_leaves_nothing() {
    let (keys, kept) = (Keys::new(), tempfile::tempdir().unwrap());
    let store = Store::open(kept.path().to_str().unwrap(), "prod").unwrap();
    let recipients = keys.recipients("ours");
    let archive = Archive { store: &store, id: "a", recipients: &recipients };
    let breaks = async |into: tokio::sync::mpsc::Sender<bytes::Bytes>| {
        into.send(vec![7; 100_000].into()).await.unwrap();
        Err("the member went away")
    };
    let error = archive.part("node1", Content::EtcdSnapshot, breaks).await.unwrap_err();
    assert!(error.to_string().contains("the member went away"), "{error}");
    assert!(store.objects("a").await.unwrap().is_empty());
}

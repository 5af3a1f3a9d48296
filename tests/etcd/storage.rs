//! Backups in object storages, and the wire to them that breaks.

use crate::keys::{Keys, said};
use crate::support::{Process, eventually};
use crate::wire::{Cut, Way, Wire};
use bytes::Bytes;
use rrecover_backup::{
    Access, Archive, Backup, BackupError, Content, Manifest, Part, SavedHost, Store, VERSION, list,
    prune,
};
use rrecover_ssh::private_key;
use rrecover_testing::free_port;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;
use tokio::sync::mpsc::Sender;

/// What one request carries.
const PIECE: u64 = 8 << 20;
/// What a host sends at once.
const SENT: usize = 256 << 10;

/// A server that speaks S3, with a bucket `backups`.
struct Storage {
    url: String,
    port: u16,
    _process: Process,
}

impl Storage {
    fn start() -> Self {
        Self::run("moto_server", &[])
    }

    fn run(program: &str, arguments: &[&str]) -> Self {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tools/storage.sh");
        let programs = PathBuf::from(said(Command::new("sh").arg(script)));
        let port = free_port();
        let process = Process::start(
            Command::new(programs.join(program))
                .args(arguments)
                .args(["-H", "127.0.0.1", "-p", &port.to_string()])
                .stdout(Stdio::null())
                .stderr(Stdio::null()),
        );
        let storage = Self { url: format!("http://127.0.0.1:{port}"), port, _process: process };
        eventually("the storage has a bucket", || {
            let mut made = storage.curl(&["-X", "PUT"], "/backups");
            made.status().unwrap().success().then_some(())
        });
        storage
    }

    fn curl(&self, arguments: &[&str], path: &str) -> Command {
        let mut command = Command::new("curl");
        command.args(["-sf"]).args(arguments).arg(format!("{}{path}", self.url));
        command
    }

    /// How many uploads were begun and neither finished nor aborted.
    fn uploads(&self) -> usize {
        said(&mut self.curl(&[], "/backups?uploads")).matches("<Upload>").count()
    }
}

fn access(settings: &[(&str, &str)], outage: Duration) -> Access {
    let settings =
        settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    Access { settings, outage }
}

fn s3_settings(endpoint: &str) -> [(&str, &str); 4] {
    [
        ("AWS_ENDPOINT", endpoint),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_ACCESS_KEY_ID", "us"),
        ("AWS_SECRET_ACCESS_KEY", "sesame"),
    ]
}

/// The backups of `prod`, behind this port.
fn s3(port: u16, outage: Duration) -> Store {
    let access = access(&s3_settings(&format!("http://127.0.0.1:{port}")), outage);
    Store::with("s3://backups/kept/here", "prod", &access).unwrap()
}

/// What no compression makes shorter.
fn noise(megabytes: usize) -> Vec<Bytes> {
    let piece = || {
        let mut piece = vec![0; SENT];
        getrandom::fill(&mut piece).unwrap();
        piece.into()
    };
    std::iter::repeat_with(piece).take((megabytes << 20) / SENT).collect()
}

async fn send(pieces: &[Bytes], into: Sender<Bytes>) -> Result<(), String> {
    for piece in pieces {
        into.send(piece.clone()).await.map_err(|_| "nobody listens".to_owned())?;
    }
    Ok(())
}

/// Makes a backup of these parts.
async fn finish(archive: &Archive<'_>, parts: Vec<Part>, keys: &Keys) {
    let manifest = Manifest {
        version: VERSION,
        id: archive.id.to_owned(),
        cluster: archive.store.cluster().to_owned(),
        taken_at: "2030-01-01T00:00:00Z".to_owned(),
        tool: "test".to_owned(),
        cluster_uid: None,
        hosts: vec![SavedHost { host: "node1".to_owned(), node: None, address: None }],
        etcd: None,
        parts,
        missing: Vec::new(),
    };
    let key = private_key(&keys.file("ours.ssh"), None).unwrap();
    archive.finish(&manifest, &key).await.unwrap();
}

#[tokio::test]
async fn a_connection_that_is_cut_is_picked_up_where_it_was() {
    let (keys, storage) = (Keys::new(), Storage::start());
    let wire = Wire::to(storage.port);
    let store = s3(wire.port, Duration::from_secs(60));
    let recipients = keys.recipients("ours");
    let archive = Archive { store: &store, id: "a", recipients: &recipients };
    let pieces = noise(48);

    wire.cut(Cut::After(Way::Up, 20 << 20), 3);
    let source = async |into: Sender<Bytes>| {
        for (sent, piece) in pieces.iter().enumerate() {
            into.send(piece.clone()).await.unwrap();
            let ahead = ((sent * SENT) as u64).saturating_sub(wire.carried(Way::Up));
            assert!(ahead < 4 * PIECE, "{ahead} bytes are held in memory");
        }
        Ok::<_, String>(())
    };
    let part = archive.part("node1", Content::EtcdSnapshot, source).await.unwrap().unwrap();
    assert!(wire.is_back(), "it was never cut");
    let carried = wire.carried(Way::Up);
    assert!(carried < part.stored_bytes + 3 * PIECE, "{carried} bytes: more than what was cut");

    // The storage has finished the upload, and nobody hears of it.
    wire.cut(Cut::AnswerTo("<CompleteMultipartUpload"), 3);
    let few = async |into| send(&pieces[..40], into).await;
    let other = archive.part("node1", Content::Files, few).await.unwrap().unwrap();
    assert!(wire.is_back(), "it was never cut");
    finish(&archive, vec![part.clone(), other], &keys).await;
    assert_eq!(storage.uploads(), 0);

    let backup = Backup::trusted(&store, "a", &keys.trusted("ours")).await.unwrap();
    backup.whole().unwrap();
    wire.cut(Cut::After(Way::Down, 20 << 20), 3);
    let mut fetched = Vec::new();
    backup.fetch(&part, &keys.identities("ours"), &mut fetched).await.unwrap();
    assert!(wire.is_back(), "it was never cut");
    assert!(fetched == pieces.concat());
    let carried = wire.carried(Way::Down);
    assert!(carried < part.stored_bytes + 2 * PIECE, "{carried} bytes: more than what was cut");
}

#[tokio::test]
async fn a_storage_that_stays_away_ends_the_backup_and_leaves_none() {
    let (keys, storage) = (Keys::new(), Storage::start());
    let wire = Wire::to(storage.port);
    let store = s3(wire.port, Duration::from_secs(2));
    let recipients = keys.recipients("ours");
    let archive = Archive { store: &store, id: "a", recipients: &recipients };
    let pieces = noise(24);

    wire.cut(Cut::After(Way::Up, 10 << 20), usize::MAX);
    let all = async |into| send(&pieces, into).await;
    let error = archive.part("node1", Content::EtcdSnapshot, all).await.unwrap_err();
    assert!(matches!(error, BackupError::Away { .. }), "{error}");
    let error = store.backups().await.unwrap_err();
    assert!(matches!(error, BackupError::Away { .. }), "{error}");
    wire.mend();
    assert!(store.backups().await.unwrap().is_empty());

    // A source that breaks off while the storage is there leaves not even an upload.
    let before = storage.uploads();
    let breaks = async |into| {
        send(&pieces, into).await.unwrap();
        assert_eq!(storage.uploads(), before + 1);
        Err("the member went away")
    };
    let error = archive.part("node1", Content::EtcdSnapshot, breaks).await.unwrap_err();
    assert!(error.to_string().contains("the member went away"), "{error}");
    assert_eq!(storage.uploads(), before);
    assert!(store.backups().await.unwrap().is_empty());
}

/// The server is a stand-in for AWS.
#[test]
fn a_bucket_that_demands_checksums_for_object_lock_gets_them() {
    let storage = Storage::run("python", &["tests/tools/locked_storage.py"]);
    assert!(!storage.curl(&["-X", "PUT"], "/backups/plain").status().unwrap().success());
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("hosts.ini"), "[etcd]\nnode1\n").unwrap();
    let mut init = Command::new(env!("CARGO_BIN_EXE_rrecover"));
    init.args(["backup", "init", "s3://backups", "--cluster=lab", "-i", "hosts.ini"])
        .current_dir(&home);
    init.env("XDG_CONFIG_HOME", home.path()).envs(s3_settings(&storage.url));
    assert!(said(&mut init).contains("The store `s3://backups` works"));
}

/// Google's storage takes the requests of S3, for those who come from there.
#[tokio::test]
async fn google_s_storage_keeps_backups() {
    let (keys, storage) = (Keys::new(), Storage::start());
    let settings = [
        ("GOOGLE_BASE_URL", storage.url.as_str()),
        ("GOOGLE_ALLOW_HTTP", "true"),
        ("GOOGLE_BEARER_TOKEN", "sesame"),
    ];
    let access = access(&settings, Duration::from_secs(2));
    let store = Store::with("gs://backups/kept", "prod", &access).unwrap();
    let recipients = keys.recipients("ours");
    let pieces = noise(17);
    for id in ["a", "b"] {
        let archive = Archive { store: &store, id, recipients: &recipients };
        let all = async |into| send(&pieces, into).await;
        let part = archive.part("node1", Content::Files, all).await.unwrap().unwrap();
        finish(&archive, vec![part], &keys).await;
    }
    assert_eq!(prune(&store, 1, &keys.trusted("ours")).await.unwrap().removed, ["a"]);
    let listed = list(&store).await.unwrap();
    let [only] = &listed[..] else { panic!("{listed:?}") };
    let backup = only.backup.as_ref().unwrap();
    let mut fetched = Vec::new();
    let part = &backup.manifest.parts[0];
    backup.fetch(part, &keys.identities("ours"), &mut fetched).await.unwrap();
    assert!(fetched == pieces.concat());
}

#[tokio::test]
async fn a_part_is_seen_moving_on_a_terminal_only() {
    let (keys, kept) = (Keys::new(), tempfile::tempdir().unwrap());
    let place = kept.path().to_str().unwrap();
    let store = Store::open(place, "prod").unwrap();
    let recipients = keys.recipients("ours");
    let archive = Archive { store: &store, id: "a", recipients: &recipients };
    let pieces = noise(8);
    let all = async |into| send(&pieces, into).await;
    let part = archive.part("node1", Content::Files, all).await.unwrap().unwrap();
    finish(&archive, vec![part], &keys).await;

    let signer = keys.file("ours.ssh.pub");
    let verify = format!(
        "{} backup verify --store {place} --cluster prod --signer {} 2>&1",
        env!("CARGO_BIN_EXE_rrecover"),
        signer.display()
    );
    let plain = said(Command::new("sh").args(["-c", &verify]));
    assert!(plain.starts_with("node1.files.tar.zst.age: 8.0 MiB in "), "{plain}");
    assert!(plain.lines().next().unwrap().ends_with(" MiB/s"), "{plain}");
    assert!(!plain.contains(" left") && !plain.contains('\x1b'), "{plain}");
    let seen = said(Command::new("script").args(["-qec", &verify, "/dev/null"]));
    assert!(seen.contains(" left") && seen.contains(" MiB/s"), "{seen:?}");
}

/// No server of Azure's kind is to be had for tests: what is said of its settings is all that is tried.
#[tokio::test]
async fn a_storage_that_cannot_be_used_says_why() {
    let nobody = format!("http://127.0.0.1:{}", free_port());
    let account = [("AZURE_STORAGE_ACCOUNT_NAME", "us"), ("AZURE_ALLOW_HTTP", "true")];
    let endpoint = [("AZURE_STORAGE_ENDPOINT", nobody.as_str())];
    let key = [("AZURE_STORAGE_ACCOUNT_KEY", "c2VzYW1l")];
    let open = |place: &str, settings: &[&[(&str, &str)]]| {
        Store::with(place, "prod", &access(&settings.concat(), Duration::ZERO))
    };
    let store = open("az://backups/kept", &[&account, &endpoint, &key]).unwrap();
    let error = store.backups().await.unwrap_err();
    assert!(matches!(error, BackupError::Away { .. }), "{error}");
    assert!(error.to_string().contains(&nobody), "{error}");

    let wrong = [("AZURE_STORAGE_ACCOUNT_KEY", "???")];
    for (place, settings, says) in [
        ("az://backups", &[&key[..]][..], "Account must be specified"),
        ("az://backups", &[&account, &wrong], "Invalid Access Key"),
        ("gs://backups", &[&[("GOOGLE_APPLICATION_CREDENTIALS", "/nowhere")]], "/nowhere"),
        ("memory:///", &[], "must start with `s3://`, `gs://` or `az://`"),
    ] {
        let error = open(place, settings).unwrap_err();
        assert!(matches!(error, BackupError::Store { .. }), "{error}");
        assert!(error.to_string().contains(says), "{error}");
    }
}

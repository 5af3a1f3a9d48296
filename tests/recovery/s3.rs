//! Backups in a real S3 server, set up as operators have it: a private CA, a profile, and Object Lock.

use crate::cut_off::signal;
use crate::keys::said;
use crate::rehearsal::{Ran, Rehearsal, Running, snapshot_in};
use rrecover_lab::Spec;
use rrecover_testing::free_port;
use std::process::{Command, Stdio};

slow!(backups_are_created_listed_verified_fetched_and_pruned);

/// Writes the files of the server and of its client. `$0` is the server's URL.
const CONFIGURE: &str = r#"set -e
    new='openssl req -x509 -newkey rsa:2048 -nodes -days 1'
    $new -subj /CN=private -keyout ca.key -out ca.crt
    $new -subj /CN=s3 -keyout s3.key -out s3.crt -CA ca.crt -CAkey ca.key \
        -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE
    echo '{"identities": [{"name": "us", "actions": ["Admin"],
        "credentials": [{"accessKey": "us", "secretKey": "sesame"}]}]}' >s3.json
    printf '[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\nendpoint_url = %s\n' \
        ops us sesame "$0" mistyped us barley "$0" stranger them sesame "$0" >credentials"#;
const RETENTION: &str = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>\
    <DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>";

/// SeaweedFS on loopback, with a bucket `backups` that locks its objects.
pub(crate) struct Seaweed {
    process: Option<Running>,
    directory: tempfile::TempDir,
    url: String,
    /// The arguments that set its ports.
    ports: Vec<String>,
}

impl Seaweed {
    /// A server that runs.
    pub(crate) fn new() -> Self {
        let (directory, port) = (tempfile::tempdir().unwrap(), free_port());
        let url = format!("https://127.0.0.1:{port}");
        Ran::of(Command::new("sh").args(["-c", CONFIGURE, &url]).current_dir(&directory)).exits(0);
        let mut ports = vec![format!("-s3.port.https={port}"), "-s3.port.iceberg=0".to_owned()];
        for part in ["master", "volume", "filer", "s3"] {
            ports.extend(["", ".grpc"].map(|kind| format!("-{part}.port{kind}={}", free_port())));
        }
        let mut server = Self { process: None, directory, url, ports };
        server.start();
        server.request("/backups", &["-XPUT", "-H", "x-amz-bucket-object-lock-enabled: true"]);
        server.request("/backups?object-lock=", &["-XPUT", "--data-binary", RETENTION]);
        server
    }

    /// Starts it, and waits until it answers.
    pub(crate) fn start(&mut self) {
        let mut weed = Command::new(said(Command::new("sh").arg("tests/tools/seaweedfs.sh")));
        weed.args(["-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-master.telemetry=false"])
            .args(["-master.volumeSizeLimitMB=256", "-volume.max=30", "-volume.preStopSeconds=0"])
            .args(["-s3", "-s3.config=s3.json", "-s3.cert.file=s3.crt", "-s3.key.file=s3.key"])
            .args(&self.ports);
        weed.current_dir(&self.directory).stdout(Stdio::null()).stderr(Stdio::null());
        self.process = Some(Running(weed.spawn().unwrap()));
        self.request("/", &["--retry", "120", "--retry-delay", "1", "--retry-all-errors"]);
    }

    /// Shuts it down. Its data stays.
    pub(crate) fn stop(&mut self) {
        let mut process = self.process.take().unwrap();
        signal(&process.0, "-TERM");
        process.0.wait().unwrap();
    }

    /// What a client needs.
    pub(crate) fn environment(&self) -> Vec<(&'static str, String)> {
        vec![
            ("AWS_PROFILE", "ops".to_owned()),
            ("AWS_SHARED_CREDENTIALS_FILE", self.file("credentials")),
            ("AWS_CA_BUNDLE", self.file("ca.crt")),
        ]
    }

    fn file(&self, name: &str) -> String {
        self.directory.path().join(name).display().to_string()
    }

    fn request(&self, path: &str, options: &[&str]) -> Ran {
        let mut curl = Command::new("curl");
        curl.args(["-sS", "--fail-with-body", "-m60", "--cacert", &self.file("ca.crt")])
            .args(["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "us:sesame"])
            .args(["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
        Ran::of(curl.args(options).arg(format!("{}{path}", self.url))).exits(0)
    }
}

async fn backups_are_created_listed_verified_fetched_and_pruned() {
    let mut lab = Rehearsal::with("s3", Spec { etcd: 1, ..Spec::new("") }).await;
    let server = Seaweed::new();
    lab.environment = server.environment();
    lab.environment.push(("RRECOVER_INVENTORY", lab.inventory_path().display().to_string()));
    let (key, opened) = (server.file("key"), server.file("opened"));
    let init = ["backup", "init", "s3://backups/kept", "--identity", &key];
    for (name, value, cause) in [
        ("AWS_CA_BUNDLE", "", "from an unknown CA"),
        ("AWS_PROFILE", "mistyped", "the secret key is wrong"),
        ("AWS_PROFILE", "stranger", "the access key is unknown"),
    ] {
        assert_ne!(Ran::of(lab.command(&init).env(name, value)).says(cause).code, 0);
    }
    lab.here(&init).exits(0);
    lab.here(&["backup", "create"]).exits(0);
    lab.here(&["backup", "verify", "--identity", &key]).exits(0).says("etcd starts on the");

    let ids = || {
        let listed = lab.here(&["backup", "list"]).exits(0).stdout;
        let ids = listed.split_whitespace().filter_map(|word| ulid::Ulid::from_string(word).ok());
        ids.collect::<Vec<_>>()
    };
    lab.here(&["backup", "create"]).exits(0);
    let mut both = ids();
    both.sort();
    assert_eq!(both.len(), 2);
    lab.here(&["backup", "prune", "--keep", "1"]).exits(0);
    assert_eq!(ids(), both[1..]);
    server.request("/backups?versions=", &[]).says(&format!("{}/manifest.json", both[0]));

    lab.here(&["backup", "fetch", "--identity", &key, "--into", &opened]).exits(0);
    lab.etcdctl("node1", "del --prefix /before/").await.unwrap();
    let snapshot = snapshot_in(opened.as_ref());
    lab.here(&["play", "restore-cluster-state", "--yes", "-e", &snapshot]).exits(0);
    lab.assert_keys("node1").await;
}

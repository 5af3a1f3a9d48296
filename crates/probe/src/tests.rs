//! Tests the parts of the probe that need no etcd. `tests/etcd/probe.rs` tests it on real clusters.

use super::host::{Look, LookError};
use super::log::signs;
use super::sections::{FrameError, Sections};
use super::*;
use rrecover_state::status::{DataContent, DataDir, LogSign, Unit};

fn read(text: &str, data_dir: &str, our_ms: i64) -> Result<Look, LookError> {
    let content = DataContent::Present { db_bytes: 24_576, revision: None };
    let data = Some(DataDir { content, ..DataDir::default() });
    host::read(text, data_dir, our_ms, etcd_files::Inspected { data, ..Default::default() })
}

/// A host's answer with the lines of one section put in the place of what stands there.
fn answer(section: &str, lines: &str) -> String {
    let defaults = [
        ("begin", "|1000 500000000\n"),
        ("user", "|0\n"),
        ("unit", "|LoadState=loaded\n|ActiveState=active\n|UnitFileState=enabled\n"),
        ("config", "|ETCD_NAME=etcd1\n"),
        ("tools", "|etcd 3.5.16\n"),
        ("database", ""),
        ("log", ""),
        ("end", "|1002 500000000\n"),
    ];
    defaults
        .into_iter()
        .flat_map(|(name, default)| {
            ["== ", name, "\n", if name == section { lines } else { default }]
        })
        .collect()
}

fn seen(section: &str, lines: &str) -> EtcdHost {
    read(&answer(section, lines), "/var/lib/etcd", 0).unwrap().etcd
}

#[test]
fn an_answer_that_ends_too_early_is_no_answer() {
    let whole = answer("", "");
    let cut = whole.split("== end").next().unwrap();
    assert_eq!(Sections::parse(cut).unwrap_err(), FrameError::Short);
    assert_eq!(Sections::parse("").unwrap_err(), FrameError::Short);
}

#[test]
fn a_line_that_is_not_ours_is_no_answer() {
    let greeted = format!("Welcome to host1\n{}", answer("", ""));
    assert_eq!(
        Sections::parse(&greeted).unwrap_err(),
        FrameError::Foreign("Welcome to host1".to_owned())
    );
    let inside = answer("tools", "etcd 3.5.16\n");
    assert!(matches!(Sections::parse(&inside), Err(FrameError::Foreign(_))));
}

#[test]
fn a_host_where_we_are_not_root_is_not_looked_at() {
    let error = read(&answer("user", "|1000\n"), "/var/lib/etcd", 0).unwrap_err();
    assert!(matches!(error, LookError::NotRoot(_)));
    assert!(error.to_string().contains("uid 1000"), "{error}");
}

#[test]
fn the_clock_is_compared_in_the_middle_of_the_round_trip() {
    let look = read(&answer("", ""), "/var/lib/etcd", 1_000_000).unwrap();
    assert_eq!(look.clock_offset_ms, Some(1_001_500 - 1_000_000));
    let busybox = answer("begin", "|1000 %N\n");
    assert_eq!(read(&busybox, "/x", 1_000_000).unwrap().clock_offset_ms, Some(1_250));
    let none = answer("begin", "");
    assert_eq!(read(&none, "/x", 0).unwrap().clock_offset_ms, None);
}

#[test]
fn units_are_what_systemd_says() {
    let unit = |load: &str, active: &str| {
        seen("unit", &format!("|LoadState={load}\n|ActiveState={active}\n|UnitFileState=\n")).unit
    };
    assert_eq!(unit("loaded", "active"), Unit::Active);
    assert_eq!(unit("loaded", "activating"), Unit::Activating);
    assert_eq!(unit("loaded", "deactivating"), Unit::Active);
    assert_eq!(unit("loaded", "failed"), Unit::Failed);
    assert_eq!(unit("loaded", "inactive"), Unit::Inactive);
    assert_eq!(unit("not-found", "inactive"), Unit::Absent);
    // The unit's file is gone, but its process still runs.
    assert_eq!(unit("not-found", "active"), Unit::Active);
    assert_eq!(seen("unit", "").unit, Unit::Absent);
    assert!(seen("", "").enabled);
    assert!(!seen("unit", "|ActiveState=active\n|UnitFileState=disabled\n").enabled);
    assert_eq!(seen("unit", "|ActiveState=activating\n|MainPID=42\n|age 3\n").running_for, Some(3));
    assert_eq!(seen("unit", "|ActiveState=failed\n|MainPID=0\n").running_for, None);
}

#[test]
fn data_that_nothing_runs_on_shows_its_revision() {
    let revision = |lines: &str| match seen("database", lines).data.content {
        DataContent::Present { revision, .. } => revision,
        other => panic!("{other:?}"),
    };
    let status = r#"|{"hash":1,"revision":31,"totalKey":38,"totalSize":24576}"#;
    assert_eq!(revision(&format!("{status}\n")), Some(31));
    assert_eq!(revision("|Error: not a database\n"), None);
    assert_eq!(revision(""), None);
}

#[test]
fn the_quota_is_what_the_settings_say_or_etcds_default() {
    let quota = |lines: &str| {
        let text = answer("config", lines);
        read(&text, "/var/lib/etcd", 0).unwrap().quota
    };
    assert_eq!(quota("|ETCD_NAME=etcd1\n"), 2 << 30);
    assert_eq!(quota("|ETCD_QUOTA_BACKEND_BYTES=0\n"), 2 << 30);
    assert_eq!(quota("|ETCD_QUOTA_BACKEND_BYTES=8589934592\n"), 8 << 30);
    assert_eq!(quota("|ETCD_QUOTA_BACKEND_BYTES=-1\n"), 0, "there is none");
    assert_eq!(read(&answer("", ""), "/x", 0).unwrap().quota, 2 << 30);
}

#[test]
fn log_lines_are_known_by_what_etcd_writes() {
    let lines = [
        (r#"{"msg":"request cluster ID mismatch"}"#, LogSign::ClusterIdMismatch),
        (
            r#"{"msg":"request sent was ignored by remote peer due to cluster ID mismatch"}"#,
            LogSign::ClusterIdMismatch,
        ),
        ("the member has been permanently removed from the cluster", LogSign::PermanentlyRemoved),
        ("the data-dir used by this member must be removed", LogSign::PermanentlyRemoved),
        (
            "tocommit(30) is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?",
            LogSign::RaftLogLost,
        ),
        (
            "error validating peerURLs {ClusterID:1}: member count is unequal",
            LogSign::MembershipMismatch,
        ),
        ("unmatched member while checking PeerURLs", LogSign::MembershipMismatch),
        (
            "tls: failed to verify certificate: x509: certificate has expired or is not yet valid: current time",
            LogSign::CertificateExpired,
        ),
        (
            "rejected connection on peer endpoint: remote error: tls: bad certificate",
            LogSign::CertificateRefused,
        ),
        ("x509: certificate signed by unknown authority", LogSign::CertificateRefused),
        ("x509: certificate is valid for 10.0.0.1, not 10.0.0.2", LogSign::CertificateRefused),
        ("initial corruption checking failed", LogSign::Corrupt),
        ("found data inconsistency with peers", LogSign::Corrupt),
        ("mvcc: database space exceeded", LogSign::NoSpace),
        ("write: no space left on device", LogSign::NoSpace),
        ("wal: crc mismatch", LogSign::DiskBroken),
        ("walpb: crc mismatch", LogSign::DiskBroken),
        ("failed to open database: checksum error", LogSign::DiskBroken),
        ("freepages: failed to get all reachable pages", LogSign::DiskBroken),
        ("invalid database", LogSign::DiskBroken),
        ("file already closed", LogSign::DiskBroken),
    ];
    for (line, sign) in lines {
        assert_eq!(signs(&[line]), [sign], "{line}");
    }
    for harmless in
        ["slow fdatasync", "apply request took too long", "failed to send out heartbeat"]
    {
        assert_eq!(signs(&[harmless]), []);
    }
}

#[test]
fn what_was_logged_before_etcd_came_up_is_history() {
    let bad = "wal: crc mismatch";
    let up = r#"{"msg":"ready to serve client requests"}"#;
    assert_eq!(signs(&[bad, up, "fine"]), []);
    assert_eq!(signs(&[up, bad, bad]), [LogSign::DiskBroken]);
    assert_eq!(signs(&[]), []);
}

#[test]
fn a_private_key_cannot_be_printed() {
    let pem = "|-----BEGIN RSA PRIVATE KEY-----\n|c2VjcmV0\n";
    let text = format!(
        "== user\n|0\n== client\n|/c/ca.pem\n|/c/a.pem\n|/c/a-key.pem\n== client_ca\n|A\n\
         == client_certificate\n|B\n== client_key\n{pem}== end\n"
    );
    let look = read(&text, "/var/lib/etcd", 0).unwrap();
    let key = look.credentials.as_ref().unwrap().key.expose();
    assert!(key.starts_with("-----BEGIN RSA PRIVATE KEY-----\nc2Vj"));
    assert!(!format!("{look:?}").contains("c2Vj"));
}

#[test]
fn what_no_host_answers_to_is_off_and_what_refuses_is_not() {
    let (host, address) = ("h".to_owned(), "h:22".to_owned());
    let off = TransportError::Unreachable { host: host.clone(), address, reason: "x".to_owned() };
    assert!(matches!(reach(&off), Reach::Unreachable { .. }));
    let refused = TransportError::Auth { host, user: "u".to_owned(), reason: "x".to_owned() };
    assert!(matches!(reach(&refused), Reach::Denied { .. }));
}

/// What is seen of this machine with etcd's files at these paths.
async fn look_here(paths: EtcdPaths) -> EtcdHost {
    look_at(paths, true).await.etcd
}

async fn look_at(paths: EtcdPaths, etcd: bool) -> host::Look {
    let target = ProbeHost {
        name: "node1".to_owned(),
        paths,
        client_url: String::new(),
        peers: Vec::new(),
        etcd,
        kube: None,
        api_servers: Vec::new(),
    };
    let host = rrecover_ssh::LocalConnection::new("node1");
    let limits = ProbeLimits { host: Duration::from_secs(60), ..ProbeLimits::default() };
    super::host::look(&host, None, &target, &limits).await.unwrap()
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn of_a_host_without_etcd_the_clock_is_read_and_no_key() {
    let directory = tempfile::tempdir().unwrap();
    for name in ["ca.pem", "node-node1.pem", "node-node1-key.pem"] {
        std::fs::write(directory.path().join(name), "text").unwrap();
    }
    let cert_dir = directory.path().to_str().unwrap().to_owned();
    let paths = EtcdPaths { cert_dir, ..EtcdPaths::default() };
    assert!(look_at(paths.clone(), true).await.credentials.is_some());
    let look = look_at(paths, false).await;
    assert!(look.credentials.is_none() && look.clock_offset_ms.is_some());
}

/// Looking changes nothing, so no container is started to ask it for its version.
#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn the_script_that_runs_etcd_in_docker_is_not_run() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    let script = |command: &str| {
        let text =
            format!("#!/bin/sh\n{command} ||\ntouch {}\necho etcd Version: 3.5.0\n", path("ran"));
        rrecover_testing::write_script(directory.path().join("etcd"), &text);
    };
    let paths = EtcdPaths { bin_dir: path(""), ..EtcdPaths::default() };
    script("/usr/bin/docker run --name=etcd1 etcd:v3.5.0 /usr/local/bin/etcd \"$@\"");
    let tools = look_here(paths.clone()).await.tools;
    assert_eq!((tools.etcd, tools.image.as_deref()), (None, Some("etcd:v3.5.0")));
    assert!(!directory.path().join("ran").exists());
    script("false");
    assert_eq!(look_here(paths).await.tools.etcd.as_deref(), Some("3.5.0"));
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn the_key_of_another_ca_is_no_key_to_sign_with() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    let make = |key: &str, certificate: &str| {
        let words = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=ca", "-keyout"];
        let more = [file(key), "-out".to_owned(), file(certificate)];
        let made = std::process::Command::new("openssl").args(words).args(more).output().unwrap();
        assert!(made.status.success());
    };
    let paths = EtcdPaths { cert_dir: file(""), ..EtcdPaths::default() };
    make("ca-key.pem", "ca.pem");
    assert!(look_here(paths.clone()).await.has_ca_key);
    make("ca-key.pem", "other.pem");
    assert!(!look_here(paths).await.has_ca_key);
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn data_behind_a_link_and_a_manifest_in_another_place_are_found() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    for name in ["disk/etcd", "disk/etcd.rrecover-01A", "disk/etcd/rrecover-01B", "pods"] {
        std::fs::create_dir_all(path(name)).unwrap();
    }
    std::os::unix::fs::symlink(path("disk/etcd"), path("etcd")).unwrap();
    std::fs::write(path("pods/etcd.yaml"), "").unwrap();
    let paths = EtcdPaths {
        data_dir: path("etcd"),
        manifest: path("pods/etcd.yaml"),
        ..EtcdPaths::default()
    };
    let seen = look_here(paths).await;
    assert_eq!(seen.manifest, Some(path("pods/etcd.yaml")));
    assert_eq!(seen.data.directory(), path("disk/etcd"));
    let mut left: Vec<String> = seen.marks.leftovers.into_iter().map(|one| one.path).collect();
    left.sort();
    assert_eq!(left, [path("disk/etcd.rrecover-01A"), path("disk/etcd/rrecover-01B")]);
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_write_ahead_log_in_its_own_directory_is_found_by_file_and_manifest() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    for (place, file) in [("etcd/member/snap", "db"), ("log", "0.wal")] {
        std::fs::create_dir_all(path(place)).unwrap();
        std::fs::write(path(&format!("{place}/{file}")), "data").unwrap();
    }
    let log = path("log");
    for (file, text) in [
        ("etcd.env", format!("ETCD_WAL_DIR=\"{log}\"")),
        ("etcd.yaml", format!("    - etcd\n    - --wal-dir={log}\n    # - --wal-dir=/old\n")),
        ("etcd.yaml", format!("    - --wal-dir\n    - '{log}'\n")),
    ] {
        std::fs::write(path(file), &text).unwrap();
        let (data_dir, env_file, manifest) = (path("etcd"), path("etcd.env"), path("etcd.yaml"));
        let seen =
            look_here(EtcdPaths { data_dir, env_file, manifest, ..EtcdPaths::default() }).await;
        assert!(matches!(seen.data.content, DataContent::Present { .. }), "{text}");
        assert_eq!(seen.config.unwrap().wal_dir, log);
    }
}

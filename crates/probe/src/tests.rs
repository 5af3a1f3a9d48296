//! Tests the parts of the probe that need no etcd. `tests/etcd/probe.rs` tests it on real clusters.

use super::member::log::signs;
use super::observe::reach;
use super::*;
use rrecover_ssh::TransportError;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::{DataContent, EtcdHost, LogSign, Reach};
use std::time::Duration;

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
    Box::pin(local::read((&host, None), &target, None, &limits, || ())).await.unwrap().0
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

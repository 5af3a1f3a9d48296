//! The probes through a real sshd: tunnels, tunnels forbidden, nobody there.

use crate::cluster::{Cluster, etcd};
use crate::support::{Process, eventually, one_version};
use rrecover_probe::{EtcdAccess, ProbeHost};
use rrecover_ssh::settings::{Credentials, Endpoint, Route, Trust};
use rrecover_ssh::{HostKeyPolicy, Pool, RunAs, Target};
use rrecover_state::status::Reach;
use rrecover_testing::{free_port, newest_etcd};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use tokio::sync::mpsc::channel;
use tokio::time::sleep;

/// sshd on loopback that lets root in with one key.
struct Sshd {
    port: u16,
    key: PathBuf,
    _process: Process,
}

fn sshd(directory: &Path, forwarding: &str) -> Sshd {
    let directory = directory.join(format!("sshd-{forwarding}"));
    std::fs::create_dir(&directory).unwrap();
    let path = |name: &str| directory.join(name).to_str().unwrap().to_owned();
    for name in ["host_key", "user_key"] {
        let made = Command::new("ssh-keygen")
            .args(["-q", "-t", "ed25519", "-N", "", "-f", &path(name)])
            .status()
            .unwrap();
        assert!(made.success());
    }
    let port = free_port();
    let config = format!(
        "ListenAddress 127.0.0.1\nPort {port}\nHostKey {}\nAuthorizedKeysFile {}\nPidFile none\n\
         PermitRootLogin yes\nStrictModes no\nUsePAM no\nAllowTcpForwarding {forwarding}\n\
         ClientAliveInterval 1\nClientAliveCountMax 5\n",
        path("host_key"),
        path("user_key.pub"),
    );
    std::fs::write(path("config"), config).unwrap();
    // sshd wants this directory for itself; the package makes it when its service starts.
    std::fs::create_dir_all("/run/sshd").unwrap();
    let log = std::fs::File::create(path("log")).unwrap();
    let process = Process::start(
        Command::new("/usr/sbin/sshd")
            .args(["-D", "-e", "-f", &path("config")])
            .stdin(Stdio::null())
            .stderr(log),
    );
    eventually("sshd listens", || TcpStream::connect(("127.0.0.1", port)).ok());
    Sshd { port, key: path("user_key").into(), _process: process }
}

fn target(name: &str, port: u16, key: &Path, known_hosts: &Path) -> Target {
    let endpoint = Endpoint {
        address: "127.0.0.1".to_owned(),
        port,
        user: "root".to_owned(),
        credentials: Credentials {
            keys: vec![key.to_owned()],
            configured_only: true,
            ..Credentials::default()
        },
        trust: Trust {
            policy: HostKeyPolicy::AcceptNew,
            files: vec![known_hosts.to_owned()],
            ..Trust::default()
        },
        connect_timeout: Duration::from_secs(5),
        ..Endpoint::default()
    };
    let route = Route::Ssh { endpoint: Box::new(endpoint), jump: Vec::new() };
    Target { name: name.to_owned(), route, run_as: None, become_as: RunAs::default() }
}

#[tokio::test]
async fn members_are_seen_through_sshd_whether_it_forwards_or_not() {
    for version in one_version() {
        let cluster = Cluster::start(version, "");
        let directory = cluster.directory.path();
        let (open, closed) = (sshd(directory, "yes"), sshd(directory, "no"));
        let known_hosts = directory.join("known_hosts");
        // Nobody listens on one port; on the other somebody does and never says a word.
        let off = free_port();
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let silent_port = silent.local_addr().unwrap().port();
        let pool = Pool::new(vec![
            target("node1", open.port, &open.key, &known_hosts),
            target("node2", closed.port, &closed.key, &known_hosts),
            target("node3", off, &open.key, &known_hosts),
            target("node4", silent_port, &open.key, &known_hosts),
        ]);
        let mut targets = cluster.targets();
        targets.push(ProbeHost { name: "node4".to_owned(), ..targets[0].clone() });
        let begun = Instant::now();
        let status = cluster.look(&pool, &targets).await;
        assert!(begun.elapsed() < Duration::from_secs(120), "who is silent holds nobody up");

        let unseen = &cluster.nodes[2].client_url;
        for host in ["node1", "node2"] {
            assert_eq!(status.hosts[host].reach, Reach::Reached);
            let seen = etcd(&status, host);
            let own = seen.own_view.as_ref().unwrap();
            assert!(own.linearizable_read, "{version} {host}");
            assert_eq!(own.members.as_ref().unwrap().len(), 3);
            // Its host does not answer, but its member does.
            assert!(seen.peers.views[unseen].as_ref().unwrap().linearizable_read);
        }
        for host in ["node3", "node4"] {
            let reach = &status.hosts[host].reach;
            assert!(matches!(reach, Reach::Unreachable { .. }), "{host}: {reach:?}");
            assert!(status.hosts[host].etcd.is_none());
        }
        pool.close().await;
    }
}

/// A storage that is away for a while stops whoever sends to it, longer than this sshd waits for a client.
#[tokio::test]
async fn a_snapshot_that_nobody_takes_for_a_while_keeps_its_connection() {
    let cluster = Cluster::start(newest_etcd(), "");
    let big = "x".repeat(120 << 10);
    for key in 0..70 {
        cluster.ctl(0, &["put", &format!("/{key}"), &big]);
    }
    let directory = cluster.directory.path();
    let open = sshd(directory, "yes");
    let pool = Pool::new(vec![target("node1", open.port, &open.key, &directory.join("known"))]);
    let connection = pool.connect("node1").await.unwrap();
    let node = &cluster.nodes[0];
    // A busy machine keeps a member silent for a few seconds.
    let silence = Duration::from_secs(6);
    let access = EtcdAccess::open(connection, None, "node1", &node.paths, silence).await.unwrap();
    let (into, mut pieces) = channel::<bytes::Bytes>(1);
    let taking = async {
        let mut bytes = pieces.recv().await.unwrap().len();
        sleep(Duration::from_secs(8)).await;
        while let Some(piece) = pieces.recv().await {
            bytes += piece.len();
        }
        bytes
    };
    let (sent, bytes) = tokio::join!(access.snapshot(&node.client_url, into, silence), taking);
    sent.unwrap();
    assert!(bytes > 8 << 20, "{bytes}");
}

//! Tests the sandbox with a real etcd and stand-ins for Kubernetes; `tests/kubernetes/sandbox.rs` uses the real thing.

use super::{BorrowedEtcd, Host, Material, Twin};
use rrecover_ssh::{Input, LocalConnection, Sink};
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::paths::EtcdPaths;
use rrecover_testing::etcd::Cluster;
use rrecover_testing::{newest_etcd, write_script};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::sync::Arc;

/// Like the real one, it exits unless it can write to etcd without credentials.
const API_SERVER: &str = r#"#!/bin/sh
[ "$1" != --version ] || exit 0
etcdctl put started yes && exec busybox httpd -f -p 127.0.0.1:6443
"#;

/// A stand-in that records the properties of the scope. Like the current systemd, it ignores those of cgroup v1.
const SYSTEMD_RUN: &str = r#"#!/bin/sh
: >"$0.properties"
while [ "${1#--}" != "$1" ]; do
    case $1 in *=CPUShares=* | *=MemoryLimit=*) ;; *) echo "$1" >>"$0.properties" ;; esac
    shift
done
exec "$@"
"#;

async fn opens(version: &str, authentication: bool, borrows: bool) {
    let cluster = Cluster::start(version, 1);
    let etcdctl = |line: &str| cluster.etcdctl(0, &line.split(' ').collect::<Vec<_>>()).unwrap();
    let (bin, file) = (cluster.directory.path().join("bin"), cluster.directory.path().join("db"));
    etcdctl("put key value");
    let mut save = format!("snapshot save {}", file.display());
    if authentication {
        for line in ["user add root:secret", "user grant-role root root", "auth enable"] {
            etcdctl(line);
        }
        save.push_str(" --user root:secret");
    }
    etcdctl(&save);
    std::fs::create_dir(&bin).unwrap();
    for binary in std::fs::read_dir(&cluster.bin).unwrap().map(Result::unwrap) {
        if borrows {
            // These hide the binaries of this machine.
            write_script(bin.join(binary.file_name()), "#!/bin/sh\nexit 1\n");
        } else {
            symlink(binary.path(), bin.join(binary.file_name())).unwrap();
        }
    }
    for (name, script) in
        [("kube-apiserver", API_SERVER), ("kubectl", "#!/bin/sh\n"), ("systemd-run", SYSTEMD_RUN)]
    {
        std::fs::write(bin.join(name), script).unwrap();
        std::fs::set_permissions(bin.join(name), std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    let snapshot = std::fs::read(file).unwrap();
    let material = Material { keys: 0, snapshot: snapshot.len() as u64, host_keys: false };
    let host = Host { connection: Arc::new(LocalConnection::new("here")), run_as: None };
    let etcd = EtcdPaths { bin_dir: bin.display().to_string(), ..EtcdPaths::default() };
    let member = EtcdPaths { bin_dir: cluster.bin.display().to_string(), ..EtcdPaths::default() };
    let borrowed =
        if borrows { BorrowedEtcd::from_host(&host, &member).await.unwrap() } else { None };
    let paths = (&etcd, &KubePaths::default());
    let twin = Twin::open(host, paths, borrowed.as_ref(), material, &*snapshot).await.unwrap();
    let read = twin.run(
        "PATH=/mnt/bin:$PATH etcdctl get key --print-value-only",
        Input::Empty,
        Sink::Capture,
    );
    assert_eq!(read.await.unwrap().stdout_text(), "value\n");
    let limits = std::fs::read_to_string(bin.join("systemd-run.properties")).unwrap();
    assert!(limits.contains("=MemoryMax=") && limits.contains("=CPUWeight=10\n"), "{limits}");
    twin.close().await.unwrap();
}

#[tokio::test]
async fn a_snapshot_opens_with_and_without_authentication() {
    for (version, authentication) in
        [(newest_etcd(), false), (newest_etcd(), true), ("3.5", true), ("3.4", true)]
    {
        opens(version, authentication, false).await;
    }
}

#[tokio::test]
async fn a_control_plane_without_etcd_borrows_the_binaries_of_an_etcd_host() {
    opens(newest_etcd(), false, true).await;
}

//! Three members that are well go back to a backup, many writes ago: to exactly that state, and whoever
//! watched is told.

use crate::keys::Keys;
use crate::rehearsal::Rehearsal;
use etcd_client::{Client, ConnectOptions, GetOptions, Identity, TlsOptions};
use futures_util::{StreamExt as _, TryStreamExt as _};
use std::time::Duration;

slow!(a_cluster_goes_back_five_thousand_writes_and_watchers_hear_of_it);

/// A key as etcd holds it: name, value, revisions of its making and its last change, and its version.
type Record = (Vec<u8>, Vec<u8>, i64, i64, i64);

/// A client of the member on `host`, with the certificates that the lab made.
pub(crate) async fn client(lab: &Rehearsal, host: &str) -> Client {
    let pki = |name: &str| std::fs::read(lab.directory().join("pki").join(name)).unwrap();
    let identity = Identity::from_pem(pki("admin-node1.pem"), pki("admin-node1-key.pem"));
    let authority = etcd_client::Certificate::from_pem(pki("ca.pem"));
    let tls = TlsOptions::new().identity(identity).ca_certificate(authority);
    let url = format!("https://{}:2379", lab.host(host).unwrap().address);
    let options = ConnectOptions::new().with_tls(tls).with_timeout(Duration::from_secs(60));
    Client::connect([url], Some(options)).await.unwrap()
}

/// Each of these is a revision of its own; a tenth removes a key.
async fn write(client: &Client, numbers: std::ops::Range<u32>, value: &str) {
    let writes = futures_util::stream::iter(numbers).map(|number| {
        let mut client = client.kv_client();
        async move {
            // Every second one is about a key that was there before.
            let key =
                format!("/registry/{:05}", if number % 2 == 0 { number / 10 } else { number });
            match number % 10 {
                0 => client.delete(key, None).await.map(drop),
                _ => client.put(key, format!("{value} {number}"), None).await.map(drop),
            }
        }
    });
    writes.buffer_unordered(100).try_collect::<()>().await.unwrap();
}

/// All that etcd holds.
async fn everything(lab: &Rehearsal, host: &str) -> Vec<Record> {
    let all = GetOptions::new().with_all_keys();
    let found = client(lab, host).await.kv_client().get("", Some(all)).await.unwrap();
    let record = |kv: &etcd_client::KeyValue| {
        let (key, value) = (kv.key().to_vec(), kv.value().to_vec());
        (key, value, kv.create_revision(), kv.mod_revision(), kv.version())
    };
    found.kvs().iter().map(record).collect()
}

async fn a_cluster_goes_back_five_thousand_writes_and_watchers_hear_of_it() {
    let lab = Rehearsal::three("rolled-back", crate::NEWEST).await;
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let file = |name: &str| keys.file(name).display().to_string();
    let place = ["--store", store.path().to_str().unwrap(), "--cluster", "prod"];
    let client = client(&lab, "node1").await;
    write(&client, 0..1000, "old").await;
    let saved = everything(&lab, "node1").await;
    assert!(saved.len() > 500, "{}", saved.len());

    let create = ["backup", "create", "--tags", "etcd", "--recipient", &keys.recipient("ours")];
    lab.rrecover(&[&create[..], &["--sign-with", &file("ours.ssh")], &place].concat()).exits(0);
    // By hand, for a backup that is as old as they are; etcd does not tell the difference.
    if let Ok(seconds) = std::env::var("RRECOVER_TEST_PAUSE") {
        tokio::time::sleep(Duration::from_secs(seconds.parse().unwrap())).await;
    }
    write(&client, 1000..6000, "new").await;
    assert_ne!(everything(&lab, "node1").await, saved);
    let (cluster_id, revision) = (lab.cluster_id("node1").await, lab.revision("node1").await);

    // One that follows what was written, and one where nothing has happened, each on another member.
    let watched = [("node2", "/registry/"), ("node3", "/before/")];
    for (host, prefix) in watched {
        watch(&lab, host, prefix).await;
    }

    let opened = store.path().join("opened").display().to_string();
    let (signer, identity) = (file("ours.ssh.pub"), file("ours"));
    let fetch = ["backup", "fetch", "--signer", &signer, "--identity", &identity];
    let fetch = [&fetch[..], &["--into", &opened], &place].concat();
    lab.here(&fetch).exits(0);
    let mut snapshot = std::fs::read_dir(&opened).unwrap().map(|entry| entry.unwrap().path());
    let snapshot = snapshot.find(|path| path.extension().is_some_and(|end| end == "db"));
    let snapshot = format!("etcd_snapshot={}", snapshot.unwrap().display());
    lab.rrecover(&["play", "restore-cluster-state", "--yes", "-e", &snapshot]).exits(0);

    let hosts = ["node1", "node2", "node3"];
    lab.assert_cluster(&hosts).await;
    for host in hosts {
        assert!(everything(&lab, host).await == saved, "{host} holds another state");
        assert_ne!(lab.cluster_id(host).await, cluster_id);
        assert!(lab.revision(host).await > revision, "{host} went back in time");
    }
    for (host, _) in watched {
        assert_told(&lab, host).await;
    }
}

/// Starts a watcher like those of API servers: it connects again by itself, and asks for all since the
/// last revision that it saw.
async fn watch(lab: &Rehearsal, host: &str, prefix: &str) {
    let settings = "set -a; . /etc/etcd.env; set +a; export ETCDCTL_API=3";
    let watch = format!(
        "{settings}; (etcdctl watch --prefix {prefix}; echo \"ended with $?\") >/root/watched 2>&1 &"
    );
    lab.exec(host, &watch).await.unwrap();
}

/// Fails unless the watcher has printed a change or ended with an error.
async fn assert_told(lab: &Rehearsal, host: &str) {
    let wait =
        "timeout 50 sh -c 'until [ -s /root/watched ]; do sleep 0.2; done'; cat /root/watched";
    let told = lab.exec(host, wait).await.unwrap();
    assert!(!told.is_empty(), "the watcher on {host} was left silent");
    assert!(!told.starts_with("ended with 0"), "the watcher on {host} ended as if all were well");
}

//! Reads the members of a real etcd from its files, without the database.

use super::*;

const OWN: &str = "http://localhost:2380";
const LEARNERS: [&str; 2] = ["http://127.0.0.1:1", "http://127.0.0.1:2"];

/// Returns the sorted peer URLs. `snap` is the directory below `member` in which `.snap` files are looked for.
fn peer_urls(data: &Path, snap: &str) -> Option<Vec<String>> {
    let member = Member::read(&data.join("none"), &data.join("member/wal"), Options::default());
    let members = member.unwrap().members(&data.join("member").join(snap)).unwrap()?;
    assert!(members.iter().all(|it| it.learner == (it.peer_urls != [OWN])), "{members:?}");
    let mut urls: Vec<_> = members.into_iter().flat_map(|it| it.peer_urls).collect();
    urls.sort();
    Some(urls)
}

#[test]
fn the_members_follow_from_the_log_and_the_newest_intact_snapshot() {
    let (bin, directory) = (programs(newest_etcd()), tempfile::tempdir().unwrap());
    let data = directory.path();
    let server = Server::start(&bin, data);
    let add = |url| {
        let added =
            server.call("cluster/member/add", &json!({"peerURLs": [url], "isLearner": true}));
        json!({"ID": added["member"]["ID"].as_str().unwrap()})
    };
    let write = |count| {
        for _ in 0..count {
            server.call("kv/put", &json!({"key": encoded("key")}));
        }
    };
    let first = add(LEARNERS[0]);
    write(100);
    assert_eq!(peer_urls(data, "snap").unwrap(), [LEARNERS[0], OWN]);
    server.call("cluster/member/remove", &first);
    add(LEARNERS[1]);
    write(2);
    drop(server);
    let expected = [LEARNERS[1], OWN];
    assert_eq!(peer_urls(data, "snap").unwrap(), expected);
    assert_eq!(peer_urls(data, "wal").unwrap(), expected, "the log goes back to the start");
}

#[test]
fn a_restored_members_log_needs_its_snapshot() {
    let (bin, directory) = (programs(newest_etcd()), tempfile::tempdir().unwrap());
    let data = directory.path();
    Server::start(&bin, data).call("kv/put", &json!({"key": encoded("/key")}));
    salvage(data, None).unwrap();
    restored(&bin, data);
    assert_eq!(peer_urls(&data.join("restored"), "snap").unwrap(), [OWN]);
    assert_eq!(peer_urls(&data.join("restored"), "wal"), None);
}

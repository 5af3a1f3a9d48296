//! etcd has started on the damage, and has applied entries of its log with other results than the first time.

use super::history::{State, Writer};
use super::server::{Server, encoded};
use super::{after, read, salvage};
use crate::Certainty;
use crate::testing::PAGE;
use rrecover_testing::etcd::programs;
use rrecover_testing::newest_etcd;
use serde_json::json;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Writes a key if it is at this revision, as Kubernetes does.
fn put_at(writer: &Writer, key: &str, value: &str, revision: i64) {
    let compare = json!({"key": encoded(key), "target": "MOD", "mod_revision": revision});
    let put = json!({"request_put": {"key": encoded(key), "value": encoded(value)}});
    writer.server.call("kv/txn", &json!({"compare": [compare], "success": [put]}));
}

fn is_right_or_uncertain(data: &Path) -> bool {
    let certainty = salvage(data, None).unwrap().report.certainty("/key");
    read(data).0["/key"].0 == b"right" || certainty == Certainty::Uncertain
}

/// The second member stands for an etcd that has started on a torn commit, and has applied the entries differently.
#[test]
fn a_record_of_an_entry_that_was_applied_again_is_not_certain() {
    let bin = programs(newest_etcd());
    // Each write is a value and the revision that it names; `None` is a write of another key.
    let state = |writes: &[Option<(&str, i64)>]| {
        let directory = tempfile::tempdir().unwrap();
        let mut writer = Writer::start(&bin, &directory.path().join("data"), 5);
        for (number, write) in [None; 5].iter().chain(writes).enumerate() {
            let other = format!("/other-{number}");
            let (key, (value, revision)) = write.map_or((&*other, ("", 0)), |it| ("/key", it));
            put_at(&writer, key, value, revision);
        }
        after(&mut writer, 0)
    };
    let created = Some(("wrong", 0));
    for (logged, applied) in [
        (&[created, Some(("right", 7))][..], &[None, created][..]),
        (&[Some(("right", 0)), created], &[None, created]),
        (
            &[Some(("old", 0)), Some(("right", 7)), Some(("wrong", 7))],
            &[Some(("old", 0)), None, Some(("wrong", 7))],
        ),
    ] {
        let (directory, acknowledged) = (tempfile::tempdir().unwrap(), state(logged));
        assert_eq!(acknowledged.keys["/key"].0, b"right");
        State { database: state(applied).database, ..acknowledged }.write(directory.path());
        assert!(is_right_or_uncertain(directory.path()), "{logged:?}");
    }
}

/// Gives the leaf with the record of `/key` another first revision, and that record another key.
fn outdate_the_leaf(database: &mut [u8]) {
    let record = database.windows(6).position(|it| it == b"\x0a\x04/key").unwrap();
    database[record + 5] = b'z';
    let is_first = |page: &usize| database[page * PAGE..][..8] == (*page as u64).to_le_bytes();
    let element = (0..=record / PAGE).rfind(is_first).unwrap() * PAGE + 16;
    let offset = u16::from_le_bytes([database[element + 4], database[element + 5]]);
    database[element + usize::from(offset) + 16] += 1;
}

#[test]
fn a_creation_is_not_certain_if_an_outdated_page_may_have_hidden_the_key() {
    let (bin, directory) = (programs(newest_etcd()), tempfile::tempdir().unwrap());
    let data = directory.path();
    let mut writer = Writer::start(&bin, &data.join("first"), 6);
    after(&mut writer, 25);
    put_at(&writer, "/key", "right", 0);
    after(&mut writer, 25);
    // After a restore, the log lacks the first write.
    salvage(&data.join("first"), None).unwrap();
    let mut tool = Command::new(bin.join("etcdutl"));
    tool.current_dir(data).args(["snapshot", "restore", "first/snapshot", "--data-dir=second"]);
    assert!(tool.output().unwrap().status.success());
    let mut writer = Writer::start(&bin, &data.join("second"), 7);
    let mut database = after(&mut writer, 20).database;
    put_at(&writer, "/key", "wrong", 0);
    outdate_the_leaf(&mut database);

    let damaged = data.join("damaged");
    State { database, ..after(&mut writer, 0) }.write(&damaged);
    let server = Server::start(&bin, &damaged);
    server.call("maintenance/hash", &json!({}));
    assert_eq!(server.keys()["/key"].0, b"wrong");
    drop(server);
    assert!(is_right_or_uncertain(&damaged));
}

#[test]
fn a_segment_that_was_repaired_before_the_last_purge_does_not_count() {
    let (bin, directory) = (programs(newest_etcd()), tempfile::tempdir().unwrap());
    let mut writer = Writer::start(&bin, &directory.path().join("data"), 5);
    let (name, mut torn) = after(&mut writer, 100).log;
    torn[8192..][..512].fill(0);
    writer.fill_segment();
    after(&mut writer, 100);
    let data = directory.path().join("copy");
    after(&mut writer.purge(&bin), 30).write(&data);
    fs::write(data.join("member/wal").join(name + ".broken"), torn).unwrap();
    assert_eq!(salvage(&data, None).unwrap().doubt, None);
}

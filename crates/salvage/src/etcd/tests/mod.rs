//! Damages the files of real etcd members, and compares each salvage with what etcd had acknowledged.

mod damage;
mod history;
mod members;
mod restarted;
mod server;

use self::damage::{KINDS, LAST_COMMIT, damaged, synced_nodes};
use self::history::{History, State, Writer};
use self::server::{Server, Stored, encoded};
use super::Member;
use super::scan::Scan;
use super::store::Store;
use super::tree::Tree;
use crate::testing::{self, PAGE, Rate};
use crate::{Certainty, Error, Options, Salvaged};
use fastrand::Rng;
use rrecover_testing::etcd::programs;
use rrecover_testing::newest_etcd;
use serde_json::json;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

type Keys = (BTreeMap<String, Stored>, Vec<i64>);

/// Salvages the data directory `data` into its file `snapshot`.
fn salvage(data: &Path, copy: Option<&Path>) -> Result<Salvaged, Error> {
    let options = Options::default();
    let mut member = Member::read(&data.join("member/snap/db"), &data.join("member/wal"), options)?;
    copy.iter().try_for_each(|path| member.try_copy(path, "the copy", options))?;
    let path = data.join("snapshot");
    member.write(
        &File::options().read(true).write(true).create(true).truncate(true).open(path)?,
        options,
    )
}

/// Reads the keys and leases of the snapshot.
fn read(data: &Path) -> Keys {
    let mut store = Store::default();
    let scan = Scan::of(&mut store, &data.join("snapshot"), &|_| ()).unwrap();
    let tree = Tree::of(&store, &scan, &scan.roots[0]);
    assert!(tree.holes.is_empty());
    let table = store.table(tree.records.into_iter());
    let stored = |(name, key): (&[u8], usize)| {
        let it = store.records[table[key]?];
        let numbers = [it.create_revision, it.revision.main, it.version, it.lease];
        Some((
            String::from_utf8(name.to_vec()).unwrap(),
            (store.read(it.value).unwrap().to_vec(), numbers),
        ))
    };
    let leases = scan.buckets(&store, &scan.roots[0]).unwrap().0.remove(&b"lease"[..]).unwrap();
    let leases = leases.into_keys().map(|id| i64::from_be_bytes(id.try_into().unwrap()));
    (
        store.keys.iter().map(|(name, key)| (&**name, *key)).filter_map(stored).collect(),
        leases.collect(),
    )
}

/// Restores the snapshot with etcd's own tool, and asks etcd for its keys and leases.
fn restored(bin: &Path, data: &Path) -> Keys {
    let mut tool = Command::new(bin.join("etcdutl"));
    let output = tool
        .current_dir(data)
        .args(["snapshot", "restore", "snapshot", "--data-dir=restored"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let server = Server::start(bin, &data.join("restored"));
    let keys = (server.keys(), server.leases());
    assert!(server.call("kv/deleterange", &json!({"key": encoded("/"), "range_end": encoded("0")}))["deleted"].is_string());
    keys
}

/// Whether the last commit of the database, or the one before it, has no holes.
fn has_intact_commit(data: &Path) -> bool {
    let mut store = Store::default();
    let scan = Scan::of(&mut store, &data.join("member/snap/db"), &|_| ()).unwrap();
    let mut roots = scan.committed.iter().filter_map(|page| scan.root(*page));
    roots.any(|root| Tree::of(&store, &scan, root).holes.is_empty())
}

/// Salvages one damaged state, and adds the result to `rate`.
fn try_seed(bin: &Path, state: &State, (name, crashes): (&str, bool), rate: &mut Rate) {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path();
    state.write(data);
    for _ in 0..2 * u8::from(crashes) {
        Server::try_start(bin, data, Duration::from_secs(2));
    }
    let salvaged = salvage(data, None).unwrap();
    let (keys, leases) = read(data);
    // An outdated page inside a value leaves no sign, if a commit is otherwise intact.
    let is_unseen = salvaged.doubt.is_none() && keys != state.keys && has_intact_commit(data);
    if is_unseen && name.contains(KINDS[1]) {
        let shape = |(key, (value, numbers)): (&String, &Stored)| {
            (key.clone(), value.len(), *numbers, (value.len() < PAGE / 2).then(|| value.clone()))
        };
        assert!(keys.iter().map(shape).eq(state.keys.iter().map(shape)), "{name}: not exact");
        rate.seeds += 1;
        return;
    }
    let certain = keys.keys().filter(|key| salvaged.report.certainty(key) == Certainty::Certain);
    for key in certain.clone() {
        // An etcd that has started on the damage may have numbered the last writes differently.
        let [found, right] = [&keys, &state.keys].map(|it| it.get(key).map(|it| (&it.0, it.1[3])));
        assert!(found == right, "{name}: {key} is not certain: {:?}", salvaged.doubt);
    }
    // etcd reads the first of each kind.
    if rate.seeds == 0 {
        assert!(
            restored(bin, data) == (keys.clone(), leases.clone()),
            "{name}: etcd reads other keys"
        );
    }
    rate.seeds += 1;
    if salvaged.doubt.is_none() {
        assert!(keys == state.keys && leases == state.leases, "{name}: not exact");
        rate.exact += 1;
        return;
    }
    let is_right = |(key, stored): &(&String, &Stored)| {
        state.keys.get(*key).is_some_and(|it| it.0 == stored.0)
    };
    let [all, right, sure] = rate.objects;
    rate.objects = [
        all + state.keys.len(),
        right + keys.iter().filter(is_right).count(),
        sure + certain.count(),
    ];
}

/// Tries `seeds` seeds on one history of each of `versions`. In a third of them, etcd first starts twice on the damage.
fn check(versions: &[&str], seeds: usize) {
    let mut rates = BTreeMap::<String, Rate>::new();
    for (number, version) in versions.iter().enumerate() {
        let bin = programs(version);
        let history = History::write(&bin, number as u64);
        for seed in number * seeds..(number + 1) * seeds {
            // The first two kinds are the usual ones, and have two shares each.
            let kind = seed % (KINDS.len() + 2) % KINDS.len();
            let state = damaged(&history, kind, &mut Rng::with_seed(seed as u64));
            let crashes = seed % 3 == 0;
            let row = format!(
                "{}{}",
                KINDS[kind],
                if crashes && kind == 0 { ", then a crash loop" } else { "" }
            );
            let name = format!("etcd {version}, seed {seed}, {row}");
            try_seed(&bin, &state, (&name, crashes), rates.entry(row).or_default());
        }
    }
    testing::print(&rates);
    let Rate { seeds, exact, .. } = rates[LAST_COMMIT];
    assert!(exact >= seeds * 95 / 100, "only {exact} of {seeds} torn commits are exact");
}

#[test]
fn nothing_is_called_exact_or_certain_wrongly() {
    check(&[newest_etcd()], 20);
}

mod slow {
    #[test]
    fn nothing_is_called_exact_or_certain_wrongly() {
        super::check(&["3.5", "3.6", "3.7"].repeat(2), 50);
    }
}

/// An earlier commit may be left on free pages, with no hole.
#[test]
fn an_old_value_of_several_pages_is_not_trusted_once_a_synced_write_is_lost() {
    let history = History::write(&programs(newest_etcd()), 1);
    let mut tried = 0;
    for (position, _, state) in &history.states {
        let is_old = |value: &[u8]| !state.log.1.windows(32).any(|it| it == &value[100..132]);
        let mut values = state.keys.values().map(|it| &it.0);
        let value = values.find(|it| it.len() > 3 * PAGE && is_old(it)).unwrap();
        let middle = &value[value.len() / 2..][..32];
        let mut outdated = state.database.clone();
        let copies = state.database.windows(32).enumerate().filter(|(_, it)| *it == middle);
        // Equal copies would confirm each other.
        for ((at, _), letter) in copies.zip(b'a'..) {
            outdated[at..at + 32].fill(letter);
        }
        let earlier = &history.databases[position - 1];
        for at in synced_nodes(earlier, &state.database) {
            let (mut database, directory) = (outdated.clone(), tempfile::tempdir().unwrap());
            database[at..at + PAGE]
                .copy_from_slice(earlier.get(at..at + PAGE).unwrap_or(&[0; PAGE]));
            State { database, ..state.clone() }.write(directory.path());
            if has_intact_commit(directory.path()) {
                continue;
            }
            assert!(salvage(directory.path(), None).unwrap().doubt.is_some(), "page {}", at / PAGE);
            tried += 1;
        }
    }
    assert!(tried > 0);
}

/// Returns the state of a member after `steps` more requests.
fn after(writer: &mut Writer, steps: usize) -> State {
    (0..steps).for_each(|_| writer.step());
    writer.server.call("maintenance/hash", &json!({}));
    writer.state()
}

/// Salvages a state whose database is replaced, and returns the source if the salvage is exact.
fn exact_source(state: &State, database: &[u8], copy: Option<&[u8]>) -> Option<String> {
    let directory = tempfile::tempdir().unwrap();
    let (data, path) = (directory.path(), directory.path().join("copy"));
    State { database: database.to_vec(), ..state.clone() }.write(data);
    fs::write(&path, copy.unwrap_or_default()).unwrap();
    let salvaged = salvage(data, copy.map(|_| &*path)).unwrap();
    assert_eq!(salvaged.doubt.is_none(), read(data) == (state.keys.clone(), state.leases.clone()));
    salvaged.doubt.is_none().then_some(salvaged.source)
}

#[test]
fn a_whole_log_suffices_unless_it_starts_with_a_restore_which_needs_a_copy() {
    let (bin, directory) = (programs(newest_etcd()), tempfile::tempdir().unwrap());
    let data = directory.path();
    let first = after(&mut Writer::start(&bin, &data.join("first"), 1), 130);
    for lost in [&[][..], &[7; 3 * PAGE]] {
        assert!(exact_source(&first, lost, None).unwrap().contains("goes back to the start"));
    }
    salvage(&data.join("first"), None).unwrap();
    let mut tool = Command::new(bin.join("etcdutl"));
    tool.current_dir(data).args(["snapshot", "restore", "first/snapshot", "--data-dir=second"]);
    assert!(tool.output().unwrap().status.success());
    let mut writer = Writer::start(&bin, &data.join("second"), 2);
    let (copy, last) = (after(&mut writer, 50), after(&mut writer, 100));
    assert_eq!(exact_source(&last, &[], None), None);
    assert_eq!(exact_source(&last, &[], Some(&first.database)), None);
    assert_eq!(
        exact_source(&last, &[], Some(&copy.database)).unwrap(),
        "the copy and the write-ahead log"
    );

    // A copy to which nothing was written after its compaction.
    let put = writer.server.call("kv/put", &json!({"key": encoded("/compacted")}));
    writer.server.call("kv/deleterange", &json!({"key": encoded("/compacted")}));
    let revision = put["header"]["revision"].as_str().unwrap().parse::<i64>().unwrap() + 1;
    writer.server.call("kv/compaction", &json!({"revision": revision, "physical": true}));
    let (copy, last) = (after(&mut writer, 0), after(&mut writer, 20));
    assert!(exact_source(&last, &[], Some(&copy.database)).is_some());
}

/// k3s writes some of its keys again at each start, with the same values.
#[test]
fn a_record_from_before_the_log_may_equal_a_later_put() {
    let (bin, directory) = (programs(newest_etcd()), tempfile::tempdir().unwrap());
    let put = |data: &Path, keys: [&str; 3]| {
        let server = Server::start(&bin, data);
        for key in keys {
            server.call("kv/put", &json!({"key": encoded(key)}));
        }
        // A defragmentation commits.
        server.call("maintenance/defragment", &json!({}));
        server.keys()
    };
    let data = directory.path();
    put(data, ["same", "old", "older"]);
    // Like a member that has joined, this one has a log that starts after the records in its database.
    let restore = "snapshot restore member/snap/db --skip-hash-check --data-dir=restored";
    let mut tool = Command::new(bin.join("etcdutl"));
    assert!(tool.current_dir(data).args(restore.split(' ')).output().unwrap().status.success());
    let data = data.join("restored");
    let keys = put(&data, ["new", "same", "newer"]);
    assert_eq!(salvage(&data, None).unwrap().doubt, None);
    assert_eq!(read(&data).0, keys);
}

#[test]
fn a_deletion_after_the_end_of_a_cut_log_holds() {
    let (bin, directory) = (programs(newest_etcd()), tempfile::tempdir().unwrap());
    let mut writer = Writer::start(&bin, &directory.path().join("data"), 4);
    let put = |key| json!({"key": encoded(key), "value": encoded(key)});
    writer.server.call("kv/put", &put("/revoked"));
    let earlier = after(&mut writer, 10);
    writer.server.call("kv/deleterange", &json!({"key": encoded("/revoked")}));
    writer.server.call("kv/put", &put("/later"));
    let data = directory.path().join("cut");
    State { log: earlier.log, ..after(&mut writer, 0) }.write(&data);
    assert!(salvage(&data, None).unwrap().doubt.is_some());
    let (keys, _) = read(&data);
    assert!(keys.contains_key("/later") && !keys.contains_key("/revoked"));
}

#[test]
fn writes_that_an_alarm_has_refused_are_not_replayed() {
    let (bin, directory) = (programs(newest_etcd()), tempfile::tempdir().unwrap());
    let mut writer = Writer::start(&bin, &directory.path().join("data"), 3);
    let mut states = vec![after(&mut writer, 30)];
    for action in ["ACTIVATE", "DEACTIVATE"] {
        writer.server.call(
            "maintenance/alarm",
            &json!({"action": action, "memberID": 1, "alarm": "NOSPACE"}),
        );
        states.push(after(&mut writer, 14));
    }
    assert!(states[1].keys.len() <= states[0].keys.len());
    assert!(exact_source(&states[2], &[], None).is_some());
}

#[test]
fn files_that_are_no_database_are_said_to_be_none() {
    let directory = tempfile::tempdir().unwrap();
    let state = State {
        database: vec![7; 9000],
        log: ("0-0.wal".to_owned(), vec![7; 100]),
        snapshots: BTreeMap::new(),
        keys: BTreeMap::new(),
        leases: Vec::new(),
    };
    state.write(directory.path());
    let said =
        "nothing can be salvaged: the database file has 9000 bytes, but no readable page of etcd";
    let error = salvage(directory.path(), None).unwrap_err().to_string();
    assert!(error.starts_with(said), "{error}");
}

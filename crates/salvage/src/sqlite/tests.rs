//! Damages databases that SQLite wrote with the statements of a server, and compares the salvage with what was committed.

use super::salvage;
use crate::testing::{self, PAGE, Rate, changed, lose, zero_pages};
use crate::{Certainty, Error, Options, Salvaged};
use fastrand::Rng;
use rusqlite::{Connection, params};
use std::collections::BTreeMap;
use std::path::Path;

type Objects = BTreeMap<String, Vec<u8>>;

const SCHEMA: &str = "PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF; PRAGMA wal_autocheckpoint=0;
    CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, created INTEGER, deleted INTEGER,
        create_revision INTEGER, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB);
    CREATE INDEX a ON kine (name); CREATE INDEX b ON kine (name, id); CREATE INDEX c ON kine (id, deleted);
    CREATE INDEX d ON kine (prev_revision); CREATE UNIQUE INDEX e ON kine (name, prev_revision);
    INSERT INTO kine VALUES (NULL, 'compact_rev_key', 1, 0, 0, 0, 0, x'', NULL)";

/// The files just before a checkpoint.
struct State {
    database: Vec<u8>,
    log: Vec<u8>,
    objects: Objects,
}

fn objects(database: &Connection) -> Objects {
    let current =
        "SELECT name, value FROM kine WHERE id IN (SELECT MAX(id) FROM kine GROUP BY name)
        AND deleted = 0 AND name LIKE '/%'";
    let mut query = database.prepare(current).unwrap();
    query.query_map([], |row| row.try_into()).unwrap().map(Result::unwrap).collect()
}

fn history(random: &mut Rng) -> Vec<State> {
    let directory = tempfile::tempdir().unwrap();
    let database = Connection::open(directory.path().join("state.db")).unwrap();
    database.execute_batch(SCHEMA).unwrap();
    let (mut last, mut states) = (BTreeMap::<String, (i64, bool)>::new(), Vec::new());
    for step in 1..=1500 {
        let key = testing::key(random);
        let (previous, exists) = last.get(&key).copied().unwrap_or_default();
        let deletes = exists && random.u8(..4) == 0;
        let row = params![key, !exists, deletes, previous, testing::value(&key, random)];
        database.execute("INSERT INTO kine VALUES (NULL, ?, ?, ?, 0, ?, 0, ?, x'')", row).unwrap();
        last.insert(key, (database.last_insert_rowid(), !deletes));
        if step % 200 == 0 {
            let to = database.last_insert_rowid() - 150;
            let compaction = format!(
                "DELETE FROM kine WHERE id IN (SELECT prev_revision FROM kine WHERE id <= {to} AND id > 1
                    UNION SELECT id FROM kine WHERE deleted != 0 AND id <= {to});
                UPDATE kine SET prev_revision = {to} WHERE name = 'compact_rev_key'"
            );
            database.execute_batch(&compaction).unwrap();
        }
        if step % 30 == 0 {
            let [file, log] = ["state.db", "state.db-wal"]
                .map(|it| std::fs::read(directory.path().join(it)).unwrap());
            states.extend((step > 900).then(|| State {
                database: file,
                log,
                objects: objects(&database),
            }));
            database.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(())).unwrap();
        }
    }
    states
}

fn salvaged(database: &[u8], log: &[u8], omit: &[String]) -> Result<(Salvaged, Objects), Error> {
    let directory = tempfile::tempdir().unwrap();
    let [file, log_file, into] = ["damaged", "log", "state.db"].map(|it| directory.path().join(it));
    std::fs::write(&file, database).unwrap();
    std::fs::write(&log_file, log).unwrap();
    let salvaged = salvage(&file, &log_file, &into, Options { omit, ..Options::default() })?;
    Ok((salvaged, objects(&intact(&into))))
}

fn intact(path: &Path) -> Connection {
    let database = Connection::open(path).unwrap();
    assert_eq!(
        database.query_row("PRAGMA integrity_check", [], |row| row.get(0)),
        Ok("ok".to_owned())
    );
    database
}

/// Returns the name of the damage, and the files of the last state but one.
fn damaged(states: &[State], seed: u64, random: &mut Rng) -> (&'static str, Vec<u8>, Vec<u8>) {
    let [.., now, next] = states else { panic!("too few states") };
    // After a checkpoint, the log no longer hides the pages that were written last.
    let (mut database, mut log) = if seed % 5 == 3 || random.u8(..4) == 0 {
        (now.database.clone(), now.log.clone())
    } else {
        (next.database.clone(), Vec::new())
    };
    let bytes = database.len();
    let name = match seed % 5 {
        0 => {
            zero_pages(&mut database, bytes, random);
            "zeroed pages"
        }
        1 => {
            let earlier = &states[random.usize(..states.len() - 2)].database;
            let offsets = changed(earlier, &database, PAGE);
            lose(&mut database, earlier, offsets, PAGE, random);
            "stale pages"
        }
        2 => {
            database.truncate(random.usize(bytes / 2..bytes));
            "truncation"
        }
        3 => {
            let sector = random.usize(..log.len() / 512 - 20);
            log[sector * 512..][..512].fill(0);
            "a gap in the log"
        }
        _ => {
            let indexes = (0..bytes).step_by(PAGE).filter(|at| database[*at] == 10);
            let at = random.choice(indexes.collect::<Vec<_>>()).unwrap();
            random.fill(&mut database[at..at + PAGE]);
            "a damaged index"
        }
    };
    (name, database, log)
}

fn check(histories: u64, seeds: u64) {
    let mut rates = BTreeMap::<String, Rate>::new();
    for number in 0..histories {
        let states = history(&mut Rng::with_seed(number));
        for seed in number * seeds..(number + 1) * seeds {
            let random = &mut Rng::with_seed(seed);
            let states = &states[..random.usize(3..=states.len())];
            let (damage, database, log) = damaged(states, seed, random);
            let (salvaged, found) = salvaged(&database, &log, &[]).unwrap();
            let (truth, rate) =
                (&states[states.len() - 2].objects, rates.entry(damage.to_owned()).or_default());
            let certain =
                found.keys().filter(|key| salvaged.report.certainty(key) == Certainty::Certain);
            for key in certain.clone() {
                assert!(
                    found.get(key) == truth.get(key),
                    "seed {seed}, {damage}: {key} is not certain"
                );
            }
            rate.seeds += 1;
            if salvaged.doubt.is_none() {
                assert!(found == *truth, "seed {seed}, {damage}: not exact");
                rate.exact += 1;
                continue;
            }
            let right = found.iter().filter(|(key, value)| truth.get(*key) == Some(value)).count();
            let [all, known, sure] = rate.objects;
            rate.objects = [all + truth.len(), known + right, sure + certain.count()];
        }
    }
    testing::print(&rates);
    assert_eq!(rates["a damaged index"].exact, rates["a damaged index"].seeds);
    assert!(rates["zeroed pages"].objects[2] > 0);
}

#[test]
fn nothing_is_called_exact_or_certain_wrongly() {
    check(1, 25);
}

mod slow {
    #[test]
    fn nothing_is_called_exact_or_certain_wrongly() {
        super::check(6, 50);
    }
}

#[test]
fn a_lost_page_names_its_objects_and_omitted_ones_are_missing() {
    let State { mut database, objects, .. } = history(&mut Rng::with_seed(1)).swap_remove(0);
    let (whole, before) = salvaged(&database, &[], &[]).unwrap();
    assert_eq!((whole.doubt, whole.damage), (None, crate::Damage::default()));
    let leaf =
        (PAGE..database.len()).step_by(PAGE).filter(|at| database[*at] == 13).nth(5).unwrap();
    database[leaf..leaf + PAGE].fill(0);
    let omit =
        objects.keys().filter(|key| before.contains_key(*key)).take(1).cloned().collect::<Vec<_>>();
    let (salvaged, after) = salvaged(&database, &[], &omit).unwrap();
    assert_eq!(salvaged.damage.database.unwrap(), "the table has 1 page that cannot be read");
    let lost: Vec<_> = before.keys().filter(|key| !after.contains_key(*key)).collect();
    assert!(lost.len() > 1 && lost.contains(&&omit[0]), "{lost:?}");
    assert!(lost.iter().all(|key| salvaged.report.certainty(key) == Certainty::Missing));
}

#[test]
fn a_file_that_is_no_database_is_said_to_be_none() {
    for (file, said) in
        [(&b""[..], "missing or empty"), (&[7; 9000], "9000 bytes, but no readable page")]
    {
        let error = salvaged(file, &[], &[]).unwrap_err().to_string();
        assert!(error.contains(said), "{error}");
    }
}

//! Does to a member's files what a power cut or a failing disk does.

use super::history::{History, State};
use crate::testing::{PAGE, changed, lose, zero_pages};
use fastrand::Rng;
use std::collections::BTreeSet;

/// The kinds of damage, as the manual names them.
pub(super) const KINDS: [&str; 8] = [
    LAST_COMMIT,
    "stale pages of many commits",
    "an older database",
    "zeroed pages",
    "a truncated database",
    "the last commit and the last log record torn",
    "a gap in the log",
    "the end of the log lost",
];
pub(super) const LAST_COMMIT: &str = "the last commit torn";

fn number(bytes: &[u8], at: usize, size: usize) -> usize {
    bytes[at..at + size].iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte))
}

/// Returns the offsets of the two meta pages, the older one first.
fn metas(database: &[u8]) -> [usize; 2] {
    if number(database, 64, 8) < number(database, PAGE + 64, 8) { [0, PAGE] } else { [PAGE, 0] }
}

/// Returns the pages of the commit with this meta page.
fn reachable(database: &[u8], meta: usize) -> BTreeSet<usize> {
    let (mut pages, mut pending) = (BTreeSet::new(), vec![number(database, meta + 32, 8)]);
    while let Some(page) = pending.pop() {
        let node = &database[page * PAGE..];
        pages.extend(page..=page + number(node, 12, 4));
        for at in (1..=number(node, 10, 2)).map(|it| it * 16) {
            match (node[8], node[at]) {
                (1, _) => pending.push(number(node, at + 8, 8)),
                (_, 1) => pending.push(number(
                    node,
                    at + number(node, at + 4, 4) + number(node, at + 8, 4),
                    8,
                )),
                _ => {}
            }
        }
        pending.retain(|page| *page != 0);
    }
    pages
}

/// Loses pages or sectors that the last commit has written.
fn tear_commit(database: &mut [u8], earlier: &[u8], random: &mut Rng) {
    let [old, new] = metas(database).map(|meta| reachable(database, meta));
    let size = if random.bool() { PAGE } else { 512 };
    let mut offsets = changed(earlier, database, size);
    offsets.retain(|at| new.contains(&(at / PAGE)) && !old.contains(&(at / PAGE)));
    lose(database, earlier, offsets, size, random);
}

/// Returns the offsets of the nodes that both commits reach, and that were written since `earlier`.
pub(super) fn synced_nodes(earlier: &[u8], database: &[u8]) -> Vec<usize> {
    let [old, new] = metas(database).map(|meta| reachable(database, meta));
    let mut offsets = changed(earlier, database, PAGE);
    offsets.retain(|at| {
        let page = at / PAGE;
        old.contains(&page) && new.contains(&page) && number(database, *at, 8) == page
    });
    offsets
}

/// Returns the damaged files, with the keys that were acknowledged.
pub(super) fn damaged(history: &History, kind: usize, random: &mut Rng) -> State {
    let (position, before, after) = random.choice(&history.states).unwrap();
    let earlier = &history.databases[random.usize(..*position)];
    let mut state = after.clone();
    let used = number(&state.database, metas(&state.database)[1] + 56, 8) * PAGE;
    let (database, log) = (&mut state.database, &mut state.log.1);
    match kind {
        0 => tear_commit(database, &before.database, random),
        1 => {
            let offsets =
                changed(earlier, database, PAGE).into_iter().filter(|at| *at >= 2 * PAGE).collect();
            lose(database, earlier, offsets, PAGE, random);
        }
        2 => database.clone_from(earlier),
        3 => zero_pages(database, used, random),
        4 => database.truncate(random.usize(used / 2..used)),
        // The power fails while the next request is logged, so that one is not acknowledged.
        5 => {
            let start = before.log.1.iter().rposition(|byte| *byte != 0).unwrap() + 1;
            let (cut, end) =
                (start.next_multiple_of(512), log.iter().rposition(|byte| *byte != 0).unwrap());
            log.truncate(cut);
            // A short record fits into the sector, which a disk writes as a whole.
            let log = if end < cut + 64 { before.log.clone() } else { state.log };
            state = State { log, ..before.clone() };
            tear_commit(&mut state.database, &history.databases[position - 1], random);
        }
        6 => {
            let sector = random.usize(..log.len() / 512);
            log[sector * 512..][..512].fill(0);
        }
        _ => log.truncate(log.len() - random.usize(10..60) * 512),
    }
    state
}

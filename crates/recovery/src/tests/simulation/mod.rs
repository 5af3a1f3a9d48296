//! Tests the real decision, guard and round loop with seeded histories of faults and commands on a model of etcd.
//!
//! In every history: no acknowledged write is lost unless that was announced and agreed to; no step makes a second
//! cluster serve; "nothing is lost" is true; and the advice leads to a healthy cluster within a few commands.
//!
//! `RRECOVER_HISTORIES` says how many are run, from `RRECOVER_FIRST_SEED`.
//! One that fails is shrunk and printed; add it to `found.rs`.

mod damage;
mod etcd;
mod found;
mod history;
mod operator;
mod probe;
mod replay;
mod run;
mod steps;
mod world;

use self::history::History;
use self::world::Protections;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

const ALL: Protections = Protections { unsafe_settings: true, guard: true };

/// The `seeds` whose histories break an invariant, by that invariant.
fn failing(seeds: &Range<u64>, protections: Protections) -> BTreeMap<String, Vec<u64>> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let search = |first: usize| -> Vec<(String, u64)> {
        let seeds = seeds.clone().skip(first).step_by(threads);
        seeds.filter_map(|seed| Some((History::of(seed).violation(protections)?, seed))).collect()
    };
    let mut failing: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    std::thread::scope(|scope| {
        let searches: Vec<_> =
            (0..threads).map(|first| scope.spawn(move || search(first))).collect();
        for (violation, seed) in searches.into_iter().flat_map(|search| search.join().unwrap()) {
            failing.entry(violation).or_default().push(seed);
        }
    });
    failing
}

/// A history with all that was seen, said and done in it.
fn story(history: &History, protections: Protections) -> String {
    let world = history.run(protections, true);
    let trace = world.trace.unwrap_or_default();
    format!(
        "{}\n{history:?}\n{}\n",
        world.violation.unwrap_or_default(),
        trace[..trace.len().min(40)].join("\n")
    )
}

#[test]
#[expect(clippy::print_stdout, reason = "`make reliability` records the line")]
fn no_history_breaks_an_invariant() {
    let number = |name, default: u64| std::env::var(name).map_or(default, |it| it.parse().unwrap());
    let (first, count) = (number("RRECOVER_FIRST_SEED", 0), number("RRECOVER_HISTORIES", 3000));
    let mut report = String::new();
    for (violation, seeds) in failing(&(first..first + count), ALL) {
        let mut shrunk: Vec<History> =
            seeds.iter().take(30).map(|seed| History::of(*seed).shrunk(ALL)).collect();
        shrunk.sort_by_key(|history| history.events.len());
        // The same events on other hosts are the same story.
        let mut known = BTreeSet::new();
        shrunk.retain(|history| {
            known.insert(format!("{:?}", history.events).replace(char::is_numeric, ""))
        });
        report.push_str(&format!("===== {} histories: {violation}\n", seeds.len()));
        report.extend(shrunk.iter().map(|history| format!("----- {}", story(history, ALL))));
    }
    assert!(report.is_empty(), "{report}");
    println!("result: {count} histories");
}

#[test]
fn without_the_guard_and_the_check_for_unsafe_settings_the_simulation_finds_the_loss() {
    let none = Protections { unsafe_settings: false, guard: false };
    let lost = "acknowledged writes were lost without an announcement";
    let seeds = failing(&(0..1000), none).remove(lost).unwrap();
    let mut shrunk = seeds.into_iter().map(|seed| History::of(seed).shrunk(none));
    let forced =
        |history: &History| format!("{history:?}").contains("Force") && history.events.len() <= 3;
    let history = shrunk.find(forced).unwrap();
    assert_ne!(
        history.violation(Protections { guard: true, ..none }).as_deref(),
        Some(lost),
        "{history:?}"
    );
}

//! Tests the WAL reader with random logs. A failure prints its seed.

use super::{Commit, Error, Log, NAME, STOPPED, Tail, commit_from, summary};
use fastrand::Rng;

/// A segment, with the end of each record and the index that a commit there has to name.
struct History {
    log: Log,
    ends: Vec<(usize, u64)>,
    /// Where the last write with entries starts. All before it was synced.
    synced: usize,
}

impl History {
    fn random(rng: &mut Rng) -> Self {
        let (mut log, mut index, mut commit) = (Log::new().state(15), 15, 15);
        let (mut ends, mut synced) = (vec![(log.bytes.len(), index)], 0);
        for _ in 0..rng.usize(1..12) {
            let entries = rng.usize(0..5);
            if entries > 0 || synced == 0 {
                synced = log.bytes.len();
            }
            for _ in 0..entries {
                let mut payload = vec![0; rng.usize(0..900)];
                if rng.u8(0..5) > 0 {
                    rng.fill(&mut payload);
                }
                index = if rng.u8(0..10) == 0 { rng.u64(commit..=index) } else { index } + 1;
                log = log.entry(index, &payload);
                ends.push((log.bytes.len(), index));
            }
            if rng.bool() {
                commit = rng.u64(commit..=index);
                log = log.state(commit);
                ends.push((log.bytes.len(), index));
            }
        }
        Self { log, ends, synced }
    }
}

/// Checks that the whole log and random tails of it end as expected, unless a tail is too short to tell.
fn assert_ends(log: &[u8], expected: (usize, u64), rng: &mut Rng, seed: u64) {
    assert_eq!(summary(commit_from(log, 0)), expected, "seed {seed}");
    for _ in 0..10 {
        let start = rng.usize(1..log.len() / 8) * 8;
        let found = commit_from(log, start);
        if found != Err(Error::TailTooShort) {
            assert_eq!(summary(found), expected, "seed {seed}, from {start}");
        }
    }
}

#[test]
fn the_amended_log_is_valid_and_commits_its_last_entry() {
    for seed in 0..200 {
        let rng = &mut Rng::with_seed(seed);
        let History { log, ends, .. } = History::random(rng);
        let (end, index) = *ends.last().unwrap();
        assert_ends(&log.bytes, (end, index), rng, seed);
        let Commit { offset, frame } = commit_from(&log.bytes, 0).unwrap().unwrap();
        assert_eq!([&log.bytes[..offset], &frame].concat(), log.state(index).bytes, "seed {seed}");
    }
}

#[test]
fn after_a_power_loss_the_log_ends_before_the_first_lost_byte() {
    for seed in 0..300 {
        let rng = &mut Rng::with_seed(seed);
        let History { mut log, ends, synced } = History::random(rng);
        // The power fails in the last write with entries, so nothing follows its state.
        let is_state =
            |pair: &&[(usize, u64)]| pair[0].0 >= synced && log.bytes[pair[0].0 + 9] == 3;
        let end = ends.windows(2).find(is_state).map_or(log.bytes.len(), |pair| pair[1].0);
        log.bytes.truncate(end);
        let mut on_disk = log.bytes.clone();
        for sector in (synced / 512..end.div_ceil(512)).filter(|_| rng.u8(0..3) == 0) {
            on_disk[synced.max(sector * 512)..end.min(sector * 512 + 512)].fill(0);
        }
        let intact =
            on_disk.iter().zip(&log.bytes).take_while(|(left, right)| left == right).count();
        let expected = *ends.iter().rfind(|(end, _)| *end <= intact).unwrap();
        assert_ends(&on_disk, expected, rng, seed);
    }
}

#[test]
fn a_flipped_bit_in_a_value_of_a_real_log_is_refused() {
    for (seed, log) in (0..).zip(STOPPED) {
        let rng = &mut Rng::with_seed(seed);
        let values: Vec<_> = (0..log.len()).filter(|at| log[*at..].starts_with(b"value")).collect();
        assert_eq!(values.len(), 6);
        for value in values {
            let mut log = log.to_vec();
            log[value + rng.usize(0..6)] ^= 1 << rng.u8(0..8);
            assert!(matches!(commit_from(&log, 0), Err(Error::Damaged(_))), "seed {seed}");
        }
    }
}

#[test]
fn arbitrary_damage_never_commits_an_index_that_was_not_logged() {
    for seed in 0..500 {
        let rng = &mut Rng::with_seed(seed);
        let History { log: Log { mut bytes, .. }, ends, .. } = History::random(rng);
        for _ in 0..rng.usize(1..4) {
            // Near the start of a frame, where the lengths and the type are.
            let at = (ends[rng.usize(..ends.len())].0 + rng.usize(0..24)) % bytes.len();
            bytes[at] = rng.u8(..);
        }
        let start = rng.usize(0..bytes.len() / 16) * 8 * usize::from(rng.bool());
        let found = Tail { name: NAME, size: bytes.len(), start, bytes: &bytes[start..] }.commit();
        if let Ok(Some(_)) = found {
            let (offset, index) = summary(found);
            assert!(ends.iter().any(|(end, _)| *end == offset), "seed {seed}");
            assert!(
                ends.iter().any(|(end, logged)| *end <= offset && *logged == index),
                "seed {seed}"
            );
        }
    }
}

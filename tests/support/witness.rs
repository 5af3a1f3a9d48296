//! A client that writes and reads all through a fault, and what must hold of what it was told.

#![allow(dead_code, reason = "each test binary uses its own part")]

use rrecover_lab::{Lab, Operation, Writer};
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(90);

/// A writer, and where a restore broke its history.
pub(crate) struct Witness {
    writer: Writer,
    /// How many operations came before the restore, and the last revision that it keeps.
    restore: Option<(usize, u64)>,
}

impl Witness {
    /// Comes back when the members on `hosts` have acknowledged its first writes.
    pub(crate) async fn start(lab: &Lab, hosts: &[&str]) -> Self {
        let witness =
            Self { writer: Writer::start(lab, "witness", hosts).await.unwrap(), restore: None };
        witness.writes().await;
        witness
    }

    /// Waits for a few more writes.
    pub(crate) async fn writes(&self) {
        self.writer.wait_for(3, PATIENCE).await.unwrap();
    }

    /// How many operations etcd has answered.
    pub(crate) fn so_far(&self) -> usize {
        self.writer.history().unwrap().len()
    }

    /// A restore comes after so many operations, and has announced the loss of all after this revision.
    pub(crate) fn loses_after(&mut self, operations: usize, revision: u64) {
        self.restore = Some((operations, revision));
    }

    /// Fails unless etcd takes writes, the history is linearizable, and the member on `host` lacks exactly the
    /// acknowledged keys whose loss was announced. Gives how many these are.
    #[expect(clippy::print_stdout, reason = "the result is for docs/evidence/reliability.md")]
    pub(crate) async fn check(self, lab: &Lab, host: &str) -> usize {
        self.writes().await;
        let history = self.writer.history().unwrap();
        let present = lab.keys(host, self.writer.prefix()).await.unwrap();
        self.writer.stop().await.unwrap();
        let (at, kept) = self.restore.unwrap_or_default();
        let (before, after) = history.split_at(at);
        assert!(is_linearizable(before) && is_linearizable(after), "{history:?}");
        let announced: Vec<_> = writes(before).filter(|(_, revision)| *revision > kept).collect();
        let is_there = |number: &u64| present.values().any(|value| *value == number.to_string());
        let lost: Vec<_> = writes(&history).filter(|(number, _)| !is_there(number)).collect();
        assert_eq!(lost, announced, "lost and announced, each with its revision");
        let written = writes(&history).count();
        assert!(history.len() > written, "nothing was read");
        let said = if lost.is_empty() { "" } else { ", as announced" };
        println!("result: {} of {written} writes lost{said}", lost.len());
        lost.len()
    }
}

/// Number and revision of each acknowledged write.
fn writes(history: &[Operation]) -> impl Iterator<Item = (u64, u64)> {
    history.iter().filter_map(|operation| match *operation {
        Operation::Wrote { number, revision } => Some((number, revision)),
        Operation::Read { .. } => None,
    })
}

/// Operations of one client don't overlap, and a write without an answer may take effect at any later time. So it is
/// enough that no read sees less than was written or read before, and that revisions rise.
fn is_linearizable(history: &[Operation]) -> bool {
    let number = |one: &Operation| match *one {
        Operation::Wrote { number, .. } | Operation::Read { number } => number,
    };
    history.is_sorted_by_key(number) && writes(history).is_sorted_by(|a, b| a.1 < b.1)
}

#[test]
fn a_stale_read_and_a_revision_that_repeats_are_not_linearizable() {
    let wrote = |number, revision| Operation::Wrote { number, revision };
    let read = |number| Operation::Read { number };
    assert!(is_linearizable(&[wrote(1, 5), read(1), read(2), wrote(4, 7), read(4)]));
    assert!(!is_linearizable(&[wrote(1, 5), wrote(2, 6), read(1)]));
    assert!(!is_linearizable(&[read(2), read(1)]));
    assert!(!is_linearizable(&[wrote(1, 5), wrote(2, 5)]));
}

//! Follows each key through the whole log, to find writes that its record lacks.
//!
//! This needs no revisions, so it works where a replay cannot. Kubernetes writes a key only if it is still at the
//! revision that was read, and of all writes that name the same revision, the first one wins.
//!
//! A record is no proof of its revision, nor that its write succeeded. An etcd that starts on a torn commit applies
//! entries again, with other revisions and other results.

use super::log::{Entry, Log};
use super::replay::Conditions;
use super::request::{Op, Txn};
use super::scan::Buckets;
use super::store::{KeyId, RecordId, Store, Table};
use std::collections::HashSet;
use std::io;

/// What the log says about one key.
#[derive(Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
pub(super) struct Trace {
    /// Its last record. One that was taken from the log has revision 0.
    pub(super) last: Option<RecordId>,
    /// A write that names this revision, or an earlier one, fails.
    passed: i64,
    /// The highest revision that its writes have named so far.
    named: i64,
    /// Whether its writes so far show that it exists, whichever of them succeeded.
    exists: bool,
    /// Whether an entry writes the record that the audit started with.
    pub(super) is_logged: bool,
    /// The revision that the condition of that entry names, or 0 if it names none; `None` without a condition.
    pub(super) expected: Option<i64>,
    /// While `last` is that entry's record: a revision after which it was first written.
    after: Option<i64>,
    /// Whether a later write has failed only if that record has the revision that it first had.
    pub(super) is_contested: bool,
    /// Whether the log has deleted it.
    pub(super) is_deleted: bool,
    /// Whether a write followed whose condition could not be evaluated.
    pub(super) is_unsure: bool,
    /// Whether `last` may have failed, because the key may have been deleted or leased before the log starts.
    pub(super) is_guess: bool,
}

/// When a write takes effect.
#[derive(Clone, Copy)]
enum Condition {
    Always,
    /// If its key was last written at this revision; 0 means that it does not exist.
    At(i64),
    Unknown,
}

impl Condition {
    fn expected(self) -> Option<i64> {
        match self {
            Self::Always => None,
            Self::At(revision) => Some(revision),
            Self::Unknown => Some(0),
        }
    }

    fn of(txn: &Txn, write: &Op) -> Self {
        let is_plain = |ops: &[super::request::Operation], is_success: bool| {
            ops.iter().flat_map(|it| &it.op).all(|op| match op {
                Op::Read(read) => read.revision == 0,
                Op::Put(put) => is_success && !put.ignore_value && !put.ignore_lease,
                Op::Delete(_) => is_success,
                Op::Txn(_) => false,
            })
        };
        let key = match write {
            Op::Put(put) => Some(&put.key),
            Op::Delete(range) => range.end.is_empty().then_some(&range.key),
            _ => None,
        };
        match &txn.compare[..] {
            _ if !is_plain(&txn.success, true) || !is_plain(&txn.failure, false) => Self::Unknown,
            [] => Self::Always,
            [one]
                if (one.result, one.target) == (0, 2)
                    && one.end.is_empty()
                    && key == Some(&one.key) =>
            {
                Self::At(one.mod_revision)
            }
            _ => Self::Unknown,
        }
    }
}

/// The result of following all keys through the log.
pub(super) struct Audit {
    /// By [`KeyId`].
    pub(super) traces: Vec<Trace>,
    /// The leases at the end of the log.
    pub(super) conditions: Conditions,
    revoked: HashSet<i64>,
    /// The highest revision that the writes of any key have named so far. Every later write gets a higher one.
    named: i64,
}

impl Audit {
    /// Follows the keys of `table`, whose records may be of any time.
    pub(super) fn of(
        store: &mut Store,
        log: &Log,
        buckets: &Buckets,
        table: &Table,
    ) -> io::Result<Self> {
        let traces = table.iter().map(|last| Trace::at(store, *last)).collect();
        let conditions = Conditions::of(store, buckets, table);
        let mut audit = Self { traces, conditions, revoked: HashSet::new(), named: 0 };
        for index in log.indexes() {
            let entry = log.entry(store, index)?;
            audit.apply(store, &entry, table);
        }
        Ok(audit)
    }

    fn apply(&mut self, store: &mut Store, entry: &Entry, table: &Table) {
        if let Some(grant) = entry.request.grant {
            self.revoked.remove(&grant.id);
        }
        if let Some((lease, keys)) = self.conditions.apply(&entry.request) {
            self.revoked.insert(lease);
            for key in keys {
                self.traces[key].exists = false;
                if self.traces[key].last.is_some_and(|id| store.records[id].lease == lease) {
                    self.write(key, Condition::Always, None);
                }
            }
        }
        let Some(txn) = entry.request.txn.as_ref().filter(|it| !self.conditions.refuses(it)) else {
            return;
        };
        let writes = txn.writes();
        let lacks_lease =
            writes.iter().any(|op| matches!(op, Op::Put(put) if self.revoked.contains(&put.lease)));
        let may_lack_lease = !lacks_lease
            && writes
                .iter()
                .any(|op| matches!(op, Op::Put(put) if !self.conditions.has_lease(put.lease)));
        for write in writes {
            let condition =
                if may_lack_lease { Condition::Unknown } else { Condition::of(txn, write) };
            if let Condition::At(revision) = condition {
                self.named = self.named.max(revision);
            }
            match write {
                _ if lacks_lease && !matches!(condition, Condition::Unknown) => {}
                Op::Put(put) => {
                    let record = entry.record(store, put);
                    let (key, own) = (record.key, table[record.key]);
                    let is_new = self.traces[key].last.is_none() && !self.traces[key].is_deleted;
                    self.conditions.attach(&record);
                    if self.traces[key].may_succeed(condition, record.lease == 0)
                        && !self.traces[key].is_logged
                        && own.is_some_and(|id| store.records[id].digest == record.digest)
                    {
                        let (expected, after) = (condition.expected(), Some(self.named));
                        self.traces[key] =
                            Trace { is_logged: true, expected, after, ..Trace::at(store, own) };
                    } else if self.write(key, condition, Some(store.records.len())) {
                        self.traces[key].is_guess = is_new
                            && matches!(condition, Condition::At(at) if at > 0 || record.lease != 0);
                        store.add(record);
                    }
                }
                Op::Delete(range) => {
                    for key in store.range(&range.key, &range.end) {
                        self.traces[key].may_succeed(condition, false);
                        self.write(key, condition, None);
                    }
                }
                _ => {}
            }
        }
    }

    /// Sets or deletes a key, and returns whether the condition holds.
    fn write(&mut self, key: KeyId, condition: Condition, record: Option<RecordId>) -> bool {
        let trace = &mut self.traces[key];
        match condition {
            Condition::Always => trace.is_unsure = false,
            Condition::At(0) if trace.last.is_none() => {}
            Condition::At(revision) if revision > trace.passed && !trace.is_deleted => {
                trace.passed = revision;
            }
            Condition::At(revision) => {
                trace.is_contested |= trace.after.is_some_and(|after| revision > after);
                return false;
            }
            Condition::Unknown => {
                trace.is_unsure = true;
                // The write may have created the key again.
                trace.is_deleted &= record.is_none();
                return false;
            }
        }
        trace.after = None;
        (trace.last, trace.is_deleted, trace.is_guess) = (record, record.is_none(), false);
        true
    }
}

impl Trace {
    fn at(store: &Store, last: Option<RecordId>) -> Self {
        let passed = last.map_or(0, |id| store.records[id].revision.main - 1);
        Self { last, passed, ..Self::default() }
    }

    /// Notes a write, and returns false if an earlier one has won against it. `stays` is whether it is a put without a
    /// lease.
    fn may_succeed(&mut self, condition: Condition, stays: bool) -> bool {
        let Self { named, exists, .. } = *self;
        self.exists =
            stays && (exists || matches!(condition, Condition::Always | Condition::At(0)));
        match condition {
            Condition::At(0) => !exists,
            Condition::At(revision) => {
                self.named = named.max(revision);
                revision > named
            }
            Condition::Always | Condition::Unknown => true,
        }
    }
}

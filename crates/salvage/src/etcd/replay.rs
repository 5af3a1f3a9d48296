//! Applies entries of the log to the keys, as etcd does.

use super::log::Entry;
use super::request::{Alarm, Compare, Op, Put, Request, Txn};
use super::scan::Buckets;
use super::store::{KeyId, Record, Revision, Store, Table, digest};
use prost::Message;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;

/// The TTL of a lease whose own is unknown, in seconds. It is that of Kubernetes' Events.
const USUAL_TTL: i64 = 3600;
/// The alarm with which etcd refuses every write. With the other one, `NOSPACE`, it still deletes.
const CORRUPT: i32 = 2;

/// A value of the bucket `lease`.
#[derive(Message)]
struct StoredLease {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(int64, tag = "2")]
    ttl: i64,
}

/// A value of the bucket `authUsers`.
#[derive(Message)]
struct User {
    #[prost(string, repeated, tag = "3")]
    roles: Vec<String>,
}

/// A key of the bucket `alarm`.
#[derive(Message)]
struct StoredAlarm {
    #[prost(uint64, tag = "1")]
    member: u64,
    #[prost(int32, tag = "2")]
    alarm: i32,
}

/// The leases, alarms and keys of leases at one point of the log. They decide whether a write takes effect.
#[derive(Default)]
pub(super) struct Conditions {
    /// The TTL of each lease, in seconds.
    leases: BTreeMap<i64, i64>,
    /// The keys that were ever written with each lease.
    attached: HashMap<i64, BTreeSet<KeyId>>,
    alarms: BTreeSet<(u64, i32)>,
}

impl Conditions {
    /// Takes the leases of a commit, and those that its keys name.
    pub(super) fn of(store: &Store, buckets: &Buckets, table: &Table) -> Self {
        let mut conditions = Self::default();
        table.iter().flatten().for_each(|id| conditions.attach(&store.records[*id]));
        conditions.leases.extend(conditions.attached.keys().map(|id| (*id, USUAL_TTL)));
        let stored = buckets.get(&b"lease"[..]).into_iter().flat_map(BTreeMap::values);
        let stored = stored.filter_map(|it| StoredLease::decode(&**it).ok());
        conditions.leases.extend(stored.map(|it| (it.id, it.ttl)));
        conditions
    }

    /// Raises the alarms of a commit.
    pub(super) fn raise(&mut self, buckets: &Buckets) {
        let stored = buckets.get(&b"alarm"[..]).into_iter().flat_map(BTreeMap::keys);
        let stored = stored.filter_map(|it| StoredAlarm::decode(&**it).ok());
        self.alarms.extend(stored.map(|it| (it.member, it.alarm)));
    }

    pub(super) fn attach(&mut self, record: &Record) {
        if record.lease != 0 {
            self.attached.entry(record.lease).or_default().insert(record.key);
        }
    }

    /// Applies a request to the leases and alarms. Returns a lease that ends, with the keys that may have it.
    pub(super) fn apply(&mut self, request: &Request) -> Option<(i64, BTreeSet<KeyId>)> {
        match request.alarm {
            Some(Alarm { action: 1, member, kind: kind @ 1.. }) => {
                self.alarms.insert((member, kind))
            }
            Some(Alarm { action: 2, member, kind }) => self.alarms.remove(&(member, kind)),
            _ => false,
        };
        if let Some(grant) = request.grant.filter(|_| self.alarms.is_empty()) {
            self.leases.insert(grant.id, grant.ttl);
        }
        let lease = request.revoke.filter(|_| !self.is_corrupt())?.value;
        self.leases.remove(&lease);
        Some((lease, self.attached.remove(&lease).unwrap_or_default()))
    }

    /// Whether a put may name this lease; 0 is none.
    pub(super) fn has_lease(&self, lease: i64) -> bool {
        lease == 0 || self.leases.contains_key(&lease)
    }

    fn is_corrupt(&self) -> bool {
        self.alarms.iter().any(|(_, alarm)| *alarm == CORRUPT)
    }

    /// Whether an alarm makes etcd refuse the transaction.
    pub(super) fn refuses(&self, txn: &Txn) -> bool {
        let mut ops = txn.success.iter().chain(&txn.failure);
        self.is_corrupt()
            || (!self.alarms.is_empty() && ops.any(|it| matches!(it.op, Some(Op::Put(_)))))
    }

    /// Returns the bucket `lease`. A key whose lease is unknown gets a new one, or it would never expire.
    pub(super) fn bucket(mut self, store: &Store, table: &Table) -> BTreeMap<Vec<u8>, Vec<u8>> {
        for lease in table.iter().flatten().map(|id| store.records[*id].lease).filter(|it| *it != 0)
        {
            self.leases.entry(lease).or_insert(USUAL_TTL);
        }
        let stored = |(id, ttl): (i64, i64)| {
            (id.to_be_bytes().to_vec(), StoredLease { id, ttl }.encode_to_vec())
        };
        self.leases.into_iter().map(stored).collect()
    }
}

/// Whether etcd's authentication may have refused a request, or is changed by it. Neither is replayed.
pub(super) fn depends_on_users(buckets: &Buckets, request: &Request) -> bool {
    let get = |bucket: &[u8], key: &[u8]| buckets.get(bucket)?.get(key);
    let is_on = get(b"auth", b"authEnabled").is_some_and(|it| *it == [1]);
    let is_root = || {
        let user = User::decode(&**get(b"authUsers", &request.header.user)?).ok()?;
        let revision = u64::from_be_bytes(*get(b"auth", b"authRevision")?.first_chunk()?);
        Some(user.roles.iter().any(|it| it == "root") && request.header.auth_revision >= revision)
    };
    request.auth.is_some() || (is_on && request.txn.is_some() && is_root() != Some(true))
}

/// The keys at one revision.
pub(super) struct Replay {
    pub(super) table: Table,
    pub(super) revision: i64,
    pub(super) compacted: i64,
    pub(super) conditions: Conditions,
    /// Each change so far: its revision, its key, and whether it is a deletion.
    pub(super) changes: Vec<(i64, KeyId, bool)>,
}

impl Replay {
    pub(super) fn apply(&mut self, store: &mut Store, entry: &Entry) -> io::Result<()> {
        let (request, before) = (&entry.request, self.changes.len());
        if let Some(revision) =
            request.compaction.map(|it| it.value).filter(|it| *it <= self.revision)
        {
            self.compacted = self.compacted.max(revision);
        }
        if let Some((lease, keys)) = self.conditions.apply(request) {
            for key in keys {
                if self.current(store, key).is_some_and(|it| it.lease == lease) {
                    self.delete(key);
                }
            }
        }
        let mut ops = Vec::new();
        if let Some(txn) = request.txn.as_ref().filter(|it| !self.conditions.refuses(it)) {
            self.choose(store, txn, &mut ops)?;
        }
        let is_valid = ops.iter().all(|op| self.is_valid(store, op));
        for op in ops.into_iter().filter(|_| is_valid) {
            match op {
                Op::Put(put) => self.put(store, entry, put, self.changes.len() - before)?,
                Op::Delete(it) => {
                    store.range(&it.key, &it.end).into_iter().for_each(|key| self.delete(key));
                }
                _ => {}
            }
        }
        self.revision += i64::from(self.changes.len() > before);
        Ok(())
    }

    fn current(&self, store: &Store, key: KeyId) -> Option<Record> {
        self.table[key].map(|id| store.records[id])
    }

    /// Collects the operations that a transaction runs. All its comparisons see the state before it.
    fn choose<'t>(&self, store: &Store, txn: &'t Txn, ops: &mut Vec<&'t Op>) -> io::Result<()> {
        let mut holds = true;
        for compare in &txn.compare {
            holds &= self.holds(store, compare)?;
        }
        for op in if holds { &txn.success } else { &txn.failure }.iter().flat_map(|it| &it.op) {
            match op {
                Op::Txn(inner) => self.choose(store, inner, ops)?,
                op => ops.push(op),
            }
        }
        Ok(())
    }

    fn holds(&self, store: &Store, compare: &Compare) -> io::Result<bool> {
        let keys = store.range(&compare.key, &compare.end).into_iter();
        let mut records: Vec<_> =
            keys.filter_map(|key| self.current(store, key)).map(Some).collect();
        if records.is_empty() {
            records.push(None);
        }
        for record in records {
            let field = |of: fn(Record) -> i64| record.map_or(0, of);
            let order = match (compare.target, record) {
                (0, _) => field(|it| it.version).cmp(&compare.version),
                (1, _) => field(|it| it.create_revision).cmp(&compare.create_revision),
                (2, _) => field(|it| it.revision.main).cmp(&compare.mod_revision),
                (3, Some(record)) => store.read(record.value)?.cmp(&compare.value),
                (3, None) => return Ok(false),
                _ => field(|it| it.lease).cmp(&compare.lease),
            };
            let results = [order.is_eq(), order.is_gt(), order.is_lt(), order.is_ne()];
            if usize::try_from(compare.result).ok().and_then(|it| results.get(it)) == Some(&false) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// etcd checks all operations of a transaction before it runs any.
    fn is_valid(&self, store: &Store, op: &Op) -> bool {
        match op {
            Op::Put(put) => {
                let exists =
                    || store.range(&put.key, &[]).iter().any(|key| self.table[*key].is_some());
                self.conditions.has_lease(put.lease)
                    && (!(put.ignore_value || put.ignore_lease) || exists())
            }
            Op::Read(read) => {
                read.revision == 0 || (self.compacted..=self.revision).contains(&read.revision)
            }
            _ => true,
        }
    }

    fn put(&mut self, store: &mut Store, entry: &Entry, put: &Put, sub: usize) -> io::Result<()> {
        let mut record = entry.record(store, put);
        let main = self.revision + 1;
        record.revision = Revision { main, sub: sub.try_into().unwrap_or(u32::MAX) };
        record.create_revision = main;
        if let Some(old) = self.current(store, record.key) {
            (record.create_revision, record.version) = (old.create_revision, old.version + 1);
            if put.ignore_value {
                (record.value, record.quality) = (old.value, old.quality);
            }
            record.lease = if put.ignore_lease { old.lease } else { put.lease };
            if put.ignore_value || put.ignore_lease {
                record.digest = digest(&put.key, &store.read(record.value)?, record.lease);
            }
        }
        self.conditions.attach(&record);
        self.changes.push((main, record.key, false));
        self.table[record.key] = Some(store.add(record));
        Ok(())
    }

    fn delete(&mut self, key: KeyId) {
        if self.table[key].take().is_some() {
            self.changes.push((self.revision + 1, key, true));
        }
    }
}

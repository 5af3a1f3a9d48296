//! Decodes the requests in Raft entries, with only the fields that decide what they write.
//!
//! Names and tags are those of etcd's package `etcdserverpb`.

use bytes::Bytes;
use prost::{Message, Oneof};

/// Raft's `Entry`.
#[derive(Message)]
pub(super) struct Entry {
    /// 0 unless the entry changes the members.
    #[prost(int32, tag = "1")]
    pub(super) kind: i32,
    #[prost(bytes = "bytes", tag = "4")]
    pub(super) data: Bytes,
}

/// The field that only requests of etcd's API v2 have.
#[derive(Message)]
struct Version2 {
    #[prost(bytes = "bytes", tag = "2")]
    method: Bytes,
}

/// `InternalRaftRequest`.
#[derive(Message)]
pub(super) struct Request {
    #[prost(message, required, tag = "100")]
    pub(super) header: Header,
    #[prost(message, optional, tag = "4")]
    put: Option<Put>,
    #[prost(message, optional, tag = "5")]
    delete: Option<Range>,
    /// After [`Self::parse`], it also has a single write.
    #[prost(message, optional, tag = "6")]
    pub(super) txn: Option<Txn>,
    #[prost(message, optional, tag = "7")]
    pub(super) compaction: Option<Number>,
    #[prost(message, optional, tag = "8")]
    pub(super) grant: Option<Grant>,
    #[prost(message, optional, tag = "9")]
    pub(super) revoke: Option<Number>,
    #[prost(message, optional, tag = "10")]
    pub(super) alarm: Option<Alarm>,
    /// Set if the request changes users, roles, or whether authentication is on.
    #[prost(
        oneof = "Auth",
        tags = "1000, 1011, 1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204"
    )]
    pub(super) auth: Option<Auth>,
}

#[derive(Clone, Oneof)]
pub(super) enum Auth {
    #[prost(bytes, tag = "1000")]
    Enable(Vec<u8>),
    #[prost(bytes, tag = "1011")]
    Disable(Vec<u8>),
    #[prost(bytes, tag = "1100")]
    AddUser(Vec<u8>),
    #[prost(bytes, tag = "1101")]
    DeleteUser(Vec<u8>),
    #[prost(bytes, tag = "1103")]
    ChangePassword(Vec<u8>),
    #[prost(bytes, tag = "1104")]
    GrantRole(Vec<u8>),
    #[prost(bytes, tag = "1105")]
    RevokeRole(Vec<u8>),
    #[prost(bytes, tag = "1200")]
    AddRole(Vec<u8>),
    #[prost(bytes, tag = "1201")]
    DeleteRole(Vec<u8>),
    #[prost(bytes, tag = "1203")]
    GrantPermission(Vec<u8>),
    #[prost(bytes, tag = "1204")]
    RevokePermission(Vec<u8>),
}

impl Request {
    /// Decodes an entry. One without a request for the keys yields an empty request; `None` if it is unknown.
    pub(super) fn parse(entry: Bytes) -> Option<Self> {
        let Entry { kind, data } = Entry::decode(entry).ok()?;
        if kind != 0 || !Version2::decode(data.clone()).ok()?.method.is_empty() {
            return Some(Self::default());
        }
        let mut request = Self::decode(data).ok()?;
        let single = request.put.take().map(Op::Put).or(request.delete.take().map(Op::Delete));
        if single.is_some() {
            request.txn = Some(Txn { success: vec![Operation { op: single }], ..Txn::default() });
        }
        Some(request)
    }
}

#[derive(Message)]
pub(super) struct Header {
    #[prost(bytes = "vec", tag = "2")]
    pub(super) user: Vec<u8>,
    #[prost(uint64, tag = "3")]
    pub(super) auth_revision: u64,
}

/// The revision of a compaction, or the ID of a lease.
#[derive(Clone, Copy, Message)]
pub(super) struct Number {
    #[prost(int64, tag = "1")]
    pub(super) value: i64,
}

#[derive(Clone, Copy, Message)]
pub(super) struct Grant {
    /// Seconds.
    #[prost(int64, tag = "1")]
    pub(super) ttl: i64,
    #[prost(int64, tag = "2")]
    pub(super) id: i64,
}

#[derive(Clone, Copy, Message)]
pub(super) struct Alarm {
    /// 1 raises the alarm, and 2 clears it.
    #[prost(int32, tag = "1")]
    pub(super) action: i32,
    #[prost(uint64, tag = "2")]
    pub(super) member: u64,
    #[prost(int32, tag = "3")]
    pub(super) kind: i32,
}

#[derive(Clone, Message)]
pub(super) struct Put {
    #[prost(bytes = "bytes", tag = "1")]
    pub(super) key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    pub(super) value: Bytes,
    #[prost(int64, tag = "3")]
    pub(super) lease: i64,
    #[prost(bool, tag = "5")]
    pub(super) ignore_value: bool,
    #[prost(bool, tag = "6")]
    pub(super) ignore_lease: bool,
}

/// `DeleteRangeRequest`, or `RangeRequest` with its revision.
#[derive(Clone, Message)]
pub(super) struct Range {
    #[prost(bytes = "bytes", tag = "1")]
    pub(super) key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    pub(super) end: Bytes,
    #[prost(int64, tag = "4")]
    pub(super) revision: i64,
}

#[derive(Clone, Message)]
pub(super) struct Txn {
    #[prost(message, repeated, tag = "1")]
    pub(super) compare: Vec<Compare>,
    #[prost(message, repeated, tag = "2")]
    pub(super) success: Vec<Operation>,
    #[prost(message, repeated, tag = "3")]
    pub(super) failure: Vec<Operation>,
}

impl Txn {
    /// Returns the writes of both branches, also those of nested transactions.
    pub(super) fn writes(&self) -> Vec<&Op> {
        let ops = self.success.iter().chain(&self.failure).flat_map(|it| &it.op);
        let writes = ops.flat_map(|op| match op {
            Op::Read(_) => Vec::new(),
            Op::Txn(txn) => txn.writes(),
            write => vec![write],
        });
        writes.collect()
    }
}

#[derive(Clone, Message)]
pub(super) struct Operation {
    #[prost(oneof = "Op", tags = "1, 2, 3, 4")]
    pub(super) op: Option<Op>,
}

#[derive(Clone, Oneof)]
pub(super) enum Op {
    #[prost(message, tag = "1")]
    Read(Range),
    #[prost(message, tag = "2")]
    Put(Put),
    #[prost(message, tag = "3")]
    Delete(Range),
    #[prost(message, tag = "4")]
    Txn(Txn),
}

#[derive(Clone, Message)]
pub(super) struct Compare {
    /// Equal (0), greater, less or not equal (3).
    #[prost(int32, tag = "1")]
    pub(super) result: i32,
    /// Which of the five fields after `key` is compared, from 0.
    #[prost(int32, tag = "2")]
    pub(super) target: i32,
    #[prost(bytes = "bytes", tag = "3")]
    pub(super) key: Bytes,
    #[prost(int64, tag = "4")]
    pub(super) version: i64,
    #[prost(int64, tag = "5")]
    pub(super) create_revision: i64,
    #[prost(int64, tag = "6")]
    pub(super) mod_revision: i64,
    #[prost(bytes = "bytes", tag = "7")]
    pub(super) value: Bytes,
    #[prost(int64, tag = "8")]
    pub(super) lease: i64,
    #[prost(bytes = "bytes", tag = "64")]
    pub(super) end: Bytes,
}

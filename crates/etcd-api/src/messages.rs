//! Defines the messages of etcd's gRPC API, with only the fields that rrecover uses.
//!
//! Names and tags are those of the packages `etcdserverpb` and `mvccpb`. Unknown fields are skipped, and a field that
//! an older etcd does not send has its default value.

use bytes::Bytes;
use prost::{Enumeration, Message, Oneof};

/// The member that answered, and the revision of its store.
#[derive(Clone, Copy, Message)]
pub struct ResponseHeader {
    #[prost(uint64, tag = "1")]
    pub cluster_id: u64,
    #[prost(uint64, tag = "2")]
    pub member_id: u64,
    #[prost(int64, tag = "3")]
    pub revision: i64,
}

/// A member's own state. Sizes are in bytes.
#[derive(Clone, Message)]
pub struct StatusResponse {
    #[prost(message, required, tag = "1")]
    pub header: ResponseHeader,
    #[prost(string, tag = "2")]
    pub version: String,
    #[prost(int64, tag = "3")]
    pub db_size: i64,
    /// The leader's member ID, or 0 if there is none.
    #[prost(uint64, tag = "4")]
    pub leader: u64,
    #[prost(uint64, tag = "5")]
    pub raft_index: u64,
    #[prost(uint64, tag = "6")]
    pub raft_term: u64,
    #[prost(uint64, tag = "7")]
    pub raft_applied_index: u64,
    /// Alarms and other errors, as text.
    #[prost(string, repeated, tag = "8")]
    pub errors: Vec<String>,
    #[prost(int64, tag = "9")]
    pub db_size_in_use: i64,
    #[prost(bool, tag = "10")]
    pub is_learner: bool,
    /// 0 before etcd 3.6.
    #[prost(int64, tag = "12")]
    pub db_size_quota: i64,
}

#[derive(Clone, Message)]
pub(super) struct MemberListResponse {
    #[prost(message, repeated, tag = "2")]
    pub members: Vec<Member>,
}

/// Lists the alarms (`action` 0), or clears one (2).
#[derive(Clone, Copy, Message)]
pub(super) struct AlarmRequest {
    #[prost(int32, tag = "1")]
    pub action: i32,
    #[prost(uint64, tag = "2")]
    pub member_id: u64,
    #[prost(int32, tag = "3")]
    pub alarm: i32,
}

#[derive(Clone, Message)]
pub(super) struct AlarmResponse {
    #[prost(message, repeated, tag = "2")]
    pub alarms: Vec<AlarmMember>,
}

#[derive(Clone, Copy, Message)]
pub(super) struct AlarmMember {
    #[prost(uint64, tag = "1")]
    pub member_id: u64,
    #[prost(int32, tag = "2")]
    pub alarm: i32,
}

/// An entry of the member list. A member that has never started has no name and no client URLs.
#[derive(Clone, Message)]
pub struct Member {
    #[prost(uint64, tag = "1")]
    pub id: u64,
    #[prost(string, tag = "2")]
    pub name: String,
    #[prost(string, repeated, tag = "3")]
    pub peer_urls: Vec<String>,
    #[prost(string, repeated, tag = "4")]
    pub client_urls: Vec<String>,
    #[prost(bool, tag = "5")]
    pub is_learner: bool,
}

#[derive(Clone, Message)]
pub(super) struct HashKvRequest {
    #[prost(int64, tag = "1")]
    pub revision: i64,
}

/// The hash of the revisions after `compact_revision`.
#[derive(Clone, Message)]
pub struct HashKvResponse {
    #[prost(message, required, tag = "1")]
    pub header: ResponseHeader,
    #[prost(uint32, tag = "2")]
    pub hash: u32,
    #[prost(int64, tag = "3")]
    pub compact_revision: i64,
}

/// The next chunk of a snapshot.
#[derive(Clone, Message)]
pub struct SnapshotResponse {
    #[prost(bytes = "bytes", tag = "3")]
    pub blob: Bytes,
}

/// A read of the keys from `key` up to `range_end`, or of `key` alone if `range_end` is empty.
#[derive(Clone, Message)]
pub struct RangeRequest {
    #[prost(bytes, tag = "1")]
    pub key: Vec<u8>,
    #[prost(bytes, tag = "2")]
    pub range_end: Vec<u8>,
    /// The most keys in the response; 0 is no limit.
    #[prost(int64, tag = "3")]
    pub limit: i64,
    /// 0 is the current revision.
    #[prost(int64, tag = "4")]
    pub revision: i64,
    /// Whether the member answers from its own store, without the quorum.
    #[prost(bool, tag = "7")]
    pub serializable: bool,
    #[prost(bool, tag = "8")]
    pub keys_only: bool,
}

impl RangeRequest {
    /// A linearizable read of one key.
    pub fn key(key: impl Into<Vec<u8>>) -> Self {
        Self { key: key.into(), ..Self::default() }
    }

    /// A linearizable read of at most `limit` keys, from `first` up to but not including `end`.
    pub fn page(first: impl Into<Vec<u8>>, end: String, limit: i64) -> Self {
        Self { range_end: end.into(), limit, ..Self::key(first) }
    }
}

/// The keys that were read, in order.
#[derive(Clone, Message)]
pub struct RangeResponse {
    #[prost(message, required, tag = "1")]
    pub header: ResponseHeader,
    #[prost(message, repeated, tag = "2")]
    pub kvs: Vec<KeyValue>,
    /// Whether the limit left keys out.
    #[prost(bool, tag = "3")]
    pub more: bool,
    /// The number of keys in the range, regardless of the limit.
    #[prost(int64, tag = "4")]
    pub count: i64,
}

/// A key, the revision of its last change, and its value. Segments of changes store it in this form.
#[derive(Clone, Message)]
pub struct KeyValue {
    #[prost(bytes, tag = "1")]
    pub key: Vec<u8>,
    #[prost(int64, tag = "3")]
    pub mod_revision: i64,
    /// 1 for a key that has just been created.
    #[prost(int64, tag = "4")]
    pub version: i64,
    #[prost(bytes, tag = "5")]
    pub value: Vec<u8>,
    /// 0 for none.
    #[prost(int64, tag = "6")]
    pub lease: i64,
}

/// A change of one key. Segments of changes store it in this form.
#[derive(Clone, Message)]
pub struct Event {
    /// etcd's `EventType`, whose values are `PUT` and `DELETE`.
    #[prost(bool, tag = "1")]
    pub deleted: bool,
    #[prost(message, required, tag = "2")]
    pub kv: KeyValue,
}

#[derive(Clone, Message)]
pub(super) struct WatchRequest {
    #[prost(message, required, tag = "1")]
    pub create: WatchCreateRequest,
}

#[derive(Clone, Message)]
pub(super) struct WatchCreateRequest {
    #[prost(bytes, tag = "1")]
    pub key: Vec<u8>,
    #[prost(bytes, tag = "2")]
    pub range_end: Vec<u8>,
    #[prost(int64, tag = "3")]
    pub start_revision: i64,
    /// Whether a large response may be split.
    #[prost(bool, tag = "8")]
    pub fragment: bool,
}

/// The events of one or more revisions, in order.
#[derive(Clone, Message)]
pub struct WatchResponse {
    #[prost(bool, tag = "4")]
    pub canceled: bool,
    /// Not 0 if the watch has ended because its next revision was compacted.
    #[prost(int64, tag = "5")]
    pub compact_revision: i64,
    #[prost(string, tag = "6")]
    pub cancel_reason: String,
    /// Whether the last revision may continue in the next response.
    #[prost(bool, tag = "7")]
    pub fragment: bool,
    #[prost(message, repeated, tag = "11")]
    pub events: Vec<Event>,
}

#[derive(Clone, Message)]
pub(super) struct CompactionRequest {
    #[prost(int64, tag = "1")]
    pub revision: i64,
}

/// Writes that are applied together if all comparisons hold.
#[derive(Clone, Message)]
pub struct TxnRequest {
    #[prost(message, repeated, tag = "1")]
    pub compare: Vec<Compare>,
    #[prost(message, repeated, tag = "2")]
    pub success: Vec<RequestOp>,
}

#[derive(Clone, Message)]
pub(super) struct TxnResponse {
    #[prost(message, required, tag = "1")]
    pub header: ResponseHeader,
    #[prost(bool, tag = "2")]
    pub succeeded: bool,
}

/// A condition of a transaction.
#[derive(Clone, Message)]
pub struct Compare {
    #[prost(enumeration = "CompareResult", tag = "1")]
    result: i32,
    #[prost(enumeration = "CompareTarget", tag = "2")]
    target: i32,
    #[prost(bytes, tag = "3")]
    key: Vec<u8>,
    #[prost(oneof = "Operand", tags = "6, 8")]
    operand: Option<Operand>,
}

#[derive(Debug, Clone, Copy, Enumeration)]
enum CompareResult {
    Equal = 0,
    Less = 2,
}

#[derive(Debug, Clone, Copy, Enumeration)]
enum CompareTarget {
    /// Unused, but a field with the first value is not sent, and etcd reads a missing field as 0.
    Version = 0,
    Mod = 2,
    Lease = 4,
}

#[derive(Clone, Oneof)]
enum Operand {
    #[prost(int64, tag = "6")]
    ModRevision(i64),
    #[prost(int64, tag = "8")]
    Lease(i64),
}

impl Compare {
    /// Holds if `key` does not exist, or has not changed after `revision`.
    pub fn unchanged_since(key: String, revision: i64) -> Self {
        let (result, target) = (CompareResult::Less.into(), CompareTarget::Mod.into());
        Self { result, target, key: key.into(), operand: Some(Operand::ModRevision(revision + 1)) }
    }

    /// Holds if `key` is attached to `lease`.
    pub fn has_lease(key: String, lease: i64) -> Self {
        let (result, target) = (CompareResult::Equal.into(), CompareTarget::Lease.into());
        Self { result, target, key: key.into(), operand: Some(Operand::Lease(lease)) }
    }
}

/// A write in a transaction.
#[derive(Clone, Message)]
pub struct RequestOp {
    #[prost(oneof = "Write", tags = "2, 3")]
    request: Option<Write>,
}

#[derive(Clone, Oneof)]
enum Write {
    #[prost(message, tag = "2")]
    Put(PutRequest),
    #[prost(message, tag = "3")]
    DeleteRange(DeleteRangeRequest),
}

#[derive(Clone, Message)]
struct PutRequest {
    #[prost(bytes, tag = "1")]
    key: Vec<u8>,
    #[prost(bytes, tag = "2")]
    value: Vec<u8>,
    #[prost(int64, optional, tag = "3")]
    lease: Option<i64>,
}

#[derive(Clone, Message)]
struct DeleteRangeRequest {
    #[prost(bytes, tag = "1")]
    key: Vec<u8>,
    #[prost(bytes, tag = "2")]
    range_end: Vec<u8>,
}

impl RequestOp {
    /// Sets `key`. With a `lease`, the key is deleted when the lease ends.
    pub fn put(key: String, value: impl Into<Vec<u8>>, lease: Option<i64>) -> Self {
        let put = PutRequest { key: key.into(), value: value.into(), lease };
        Self { request: Some(Write::Put(put)) }
    }

    /// The write that causes an event.
    pub fn causing(Event { deleted, kv }: Event) -> Self {
        let write = if deleted {
            Write::DeleteRange(DeleteRangeRequest { key: kv.key, range_end: Vec::new() })
        } else {
            Write::Put(PutRequest { key: kv.key, value: kv.value, lease: Some(kv.lease) })
        };
        Self { request: Some(write) }
    }

    /// Deletes the keys from `first` up to but not including `end`.
    pub fn delete(first: String, end: String) -> Self {
        let delete = DeleteRangeRequest { key: first.into(), range_end: end.into() };
        Self { request: Some(Write::DeleteRange(delete)) }
    }
}

#[derive(Clone, Message)]
pub(super) struct LeaseGrantRequest {
    /// Seconds.
    #[prost(int64, tag = "1")]
    pub ttl: i64,
    /// 0 lets etcd choose.
    #[prost(int64, tag = "2")]
    pub id: i64,
}

#[derive(Clone, Message)]
pub(super) struct LeaseTimeToLiveRequest {
    #[prost(int64, tag = "1")]
    pub id: i64,
    #[prost(bool, tag = "2")]
    pub keys: bool,
}

/// A lease as it is now.
#[derive(Clone, Message)]
pub struct Lease {
    /// Seconds; 0 if it does not exist.
    #[prost(int64, tag = "4")]
    pub granted_ttl: i64,
    /// Empty unless they were asked for.
    #[prost(bytes, repeated, tag = "5")]
    pub keys: Vec<Vec<u8>>,
}

#[derive(Clone, Message)]
pub(super) struct LeaseLeasesResponse {
    #[prost(message, repeated, tag = "2")]
    pub leases: Vec<LeaseRequest>,
}

/// `LeaseRevokeRequest` and `LeaseKeepAliveRequest`, which have the same field.
#[derive(Clone, Message)]
pub(super) struct LeaseRequest {
    #[prost(int64, tag = "1")]
    pub id: i64,
}

/// `LeaseGrantResponse` and `LeaseKeepAliveResponse`, which have the same fields.
#[derive(Clone, Message)]
pub(super) struct LeaseResponse {
    #[prost(int64, tag = "2")]
    pub id: i64,
    /// Seconds; 0 or less if the lease does not exist.
    #[prost(int64, tag = "3")]
    pub ttl: i64,
}

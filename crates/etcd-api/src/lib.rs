//! Implements a client for the few calls of etcd's gRPC API that rrecover makes.
//!
//! The crate `etcd-client` needs `protoc` to build, so only tests use it. The calls that a replay depends on return boxed
//! futures, so that they are compiled here, with full optimization, and not in the crate that awaits them.
#![expect(missing_docs, reason = "the fields are those of etcd's API")]

mod messages;

pub use messages::{
    Compare, Event, Member, RangeRequest, RequestOp, StatusResponse, TxnRequest, WatchResponse,
};

use futures_util::future::{BoxFuture, ready};
use futures_util::{StreamExt as _, stream};
use hyper_util::rt::TokioIo;
use messages::{
    AlarmMember, AlarmRequest, AlarmResponse, CompactionRequest, HashKvRequest, HashKvResponse,
    Lease, LeaseGrantRequest, LeaseLeasesResponse, LeaseRequest, LeaseResponse,
    LeaseTimeToLiveRequest, MemberListResponse, RangeResponse, SnapshotResponse, TxnResponse,
    WatchCreateRequest, WatchRequest,
};
use prost::Message;
use rrecover_ssh::BoxStream;
use tokio::sync::oneshot;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint, Error};
use tonic::{Request, Status, Streaming};
use tonic_prost::ProstCodec;

/// The size of the largest response, in bytes. etcd's own limit for a value is 1.5 MiB unless it is raised.
const LARGEST: usize = 64 << 20;

/// A client of one member. Clones share the connection.
///
/// No call has a deadline or is retried: that is up to the caller. An error is etcd's own, or says why the connection
/// failed.
#[derive(Debug, Clone)]
pub struct Client(pub Channel);

impl Client {
    /// Connects over `stream`, which is used once, so that a lost connection is never silently reopened.
    pub fn connect(to: Endpoint, stream: BoxStream) -> BoxFuture<'static, Result<Self, Error>> {
        let mut stream = Some(TokioIo::new(stream));
        let lost = || std::io::Error::other("the connection to the member was lost");
        let connector = tower::service_fn(move |_| ready(stream.take().ok_or_else(lost)));
        Box::pin(async move { to.connect_with_connector(connector).await.map(Self) })
    }

    /// The member's own state. It needs no quorum.
    pub async fn status(&self) -> Result<StatusResponse, Status> {
        self.call("/etcdserverpb.Maintenance/Status", ()).await
    }

    /// The member list as this member knows it. The request is not linearizable, so it needs no quorum.
    pub async fn members(&self) -> Result<Vec<Member>, Status> {
        let list: MemberListResponse = self.call("/etcdserverpb.Cluster/MemberList", ()).await?;
        Ok(list.members)
    }

    /// The hash of the member's keys up to `revision`, where 0 is the current one.
    pub async fn hash_kv(&self, revision: i64) -> Result<HashKvResponse, Status> {
        self.call("/etcdserverpb.Maintenance/HashKV", HashKvRequest { revision }).await
    }

    /// The member's database in chunks, followed by its SHA-256 digest.
    pub async fn snapshot(&self) -> Result<Streaming<SnapshotResponse>, Status> {
        self.open("/etcdserverpb.Maintenance/Snapshot", stream::iter([()])).await
    }

    /// Clears all alarms.
    pub async fn disarm(&self) -> Result<(), Status> {
        const ALARM: &str = "/etcdserverpb.Maintenance/Alarm";
        let raised: AlarmResponse = self.call(ALARM, AlarmRequest::default()).await?;
        for AlarmMember { member_id, alarm } in raised.alarms {
            let () = self.call(ALARM, AlarmRequest { action: 2, member_id, alarm }).await?;
        }
        Ok(())
    }

    /// Reads keys.
    pub async fn range(&self, request: RangeRequest) -> Result<RangeResponse, Status> {
        self.call("/etcdserverpb.KV/Range", request).await
    }

    /// Commits a transaction, and returns whether its comparisons held.
    pub async fn txn(&self, request: TxnRequest) -> Result<bool, Status> {
        let response: TxnResponse = self.call("/etcdserverpb.KV/Txn", request).await?;
        Ok(response.succeeded)
    }

    /// Creates a lease that expires after `ttl` seconds, and returns its ID.
    pub async fn grant_lease(&self, ttl: i64) -> Result<i64, Status> {
        self.grant_lease_as(0, ttl).await
    }

    /// The same with a given ID, where 0 lets etcd choose.
    pub async fn grant_lease_as(&self, id: i64, ttl: i64) -> Result<i64, Status> {
        let lease: LeaseResponse =
            self.call("/etcdserverpb.Lease/LeaseGrant", LeaseGrantRequest { ttl, id }).await?;
        Ok(lease.id)
    }

    /// A lease, with or without its `keys`.
    pub async fn lease(&self, id: i64, keys: bool) -> Result<Lease, Status> {
        self.call("/etcdserverpb.Lease/LeaseTimeToLive", LeaseTimeToLiveRequest { id, keys }).await
    }

    /// The IDs of all leases.
    pub async fn leases(&self) -> Result<Vec<i64>, Status> {
        let list: LeaseLeasesResponse = self.call("/etcdserverpb.Lease/LeaseLeases", ()).await?;
        Ok(list.leases.iter().map(|lease| lease.id).collect())
    }

    /// Commits writes together, and returns the revision after them.
    pub fn write(&self, success: Vec<RequestOp>) -> BoxFuture<'_, Result<i64, Status>> {
        let request = TxnRequest { compare: Vec::new(), success };
        let response = self.call::<_, TxnResponse>("/etcdserverpb.KV/Txn", request);
        Box::pin(async { Ok(response.await?.header.revision) })
    }

    /// Discards the history before `revision`.
    pub async fn compact(&self, revision: i64) -> Result<(), Status> {
        self.call("/etcdserverpb.KV/Compact", CompactionRequest { revision }).await
    }

    /// The changes of all keys, from `start_revision` on.
    pub async fn watch(&self, start_revision: i64) -> Result<Streaming<WatchResponse>, Status> {
        let create =
            WatchCreateRequest { key: vec![0], range_end: vec![0], start_revision, fragment: true };
        // etcd ends a watch whose request stream is closed.
        let requests = stream::iter([WatchRequest { create }]).chain(stream::pending());
        self.open("/etcdserverpb.Watch/Watch", requests).await
    }

    /// Renews a lease once. Fails if it has expired.
    pub async fn renew_lease(&self, id: i64) -> Result<(), Status> {
        // The request stream stays open until the response is here: a proxy may drop the requests of a closed one.
        let (_open, closed) = oneshot::channel::<()>();
        let requests =
            stream::iter([LeaseRequest { id }]).chain(stream::pending()).take_until(closed);
        let mut responses = self.open("/etcdserverpb.Lease/LeaseKeepAlive", requests).await?;
        match responses.message().await? {
            Some(LeaseResponse { ttl: 1.., .. }) => Ok(()),
            _ => Err(Status::not_found("the lease was not renewed")),
        }
    }

    /// Ends a lease, which deletes its keys.
    pub async fn revoke_lease(&self, id: i64) -> Result<(), Status> {
        self.call("/etcdserverpb.Lease/LeaseRevoke", LeaseRequest { id }).await
    }

    /// Sends one request, and waits for its response. `()` is a message without fields.
    async fn call<Q, R>(&self, method: &'static str, request: Q) -> Result<R, Status>
    where
        Q: Message + 'static,
        R: Message + Default + 'static,
    {
        let (mut grpc, path) = (self.ready().await?, PathAndQuery::from_static(method));
        let response = grpc.unary(Request::new(request), path, ProstCodec::default());
        Ok(Box::pin(response).await?.into_inner())
    }

    /// Sends a stream of requests, and returns the stream of responses.
    async fn open<Q, R>(
        &self,
        method: &'static str,
        requests: impl stream::Stream<Item = Q> + Send + 'static,
    ) -> Result<Streaming<R>, Status>
    where
        Q: Message + 'static,
        R: Message + Default + 'static,
    {
        let (mut grpc, path) = (self.ready().await?, PathAndQuery::from_static(method));
        let responses = grpc.streaming(Request::new(requests), path, ProstCodec::default());
        Ok(Box::pin(responses).await?.into_inner())
    }

    async fn ready(&self) -> Result<Grpc<Channel>, Status> {
        let mut grpc = Grpc::new(self.0.clone()).max_decoding_message_size(LARGEST);
        grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
        Ok(grpc)
    }
}

//! Streams a snapshot of a member's database through the SSH connection, without writing on the host.

use super::access::{EtcdAccess, is_denied};
use super::error::AccessError;
use super::{relay, tunnel};
use bytes::Bytes;
use rrecover_etcd_api::{Client, RangeRequest};
use rrecover_formats::snapshot_file::PassingDigest;
use std::time::Duration;
use tokio::sync::mpsc::Sender;
use tokio::time::timeout;

impl EtcdAccess {
    /// Streams a snapshot to `into`, and fails if the snapshot is incomplete. `silence` is the timeout for each chunk.
    /// There is no overall timeout, because the duration depends on the database size.
    pub async fn snapshot(
        &self,
        url: &str,
        into: Sender<Bytes>,
        silence: Duration,
    ) -> Result<(), AccessError> {
        let result = self.stream(url, &into, silence).await;
        // A retry is safe: etcd denies access before it sends any data.
        if result.as_ref().is_err_and(|error| is_denied(&error.to_string()))
            && let Some(root) = self.as_root().await
        {
            return Box::pin(root.stream(url, &into, silence)).await;
        }
        result
    }

    /// Returns a client with permission to read every key from the member at `url`. A linearizable read verifies this.
    pub async fn client(&self, url: &str) -> Result<Client, AccessError> {
        let connect = async |access: &Self| {
            let client = access.connect(url).await?;
            let all =
                RangeRequest { keys_only: true, ..RangeRequest::page([0], "\0".to_owned(), 1) };
            client.range(all).await.map_err(|error| tunnel::refused(url, &error))?;
            Ok::<_, AccessError>(client)
        };
        let client = connect(self).await;
        if client.as_ref().is_err_and(|error| is_denied(&error.to_string()))
            && let Some(root) = self.as_root().await
        {
            return connect(&root).await;
        }
        client
    }

    /// etcdctl cannot replace these streams, so a relay does where sshd forbids forwarding.
    pub(super) async fn connect(&self, url: &str) -> Result<Client, AccessError> {
        let open = |address: String, port| async move {
            relay::open(&self.connection, &address, port).await
        };
        tunnel::connect_through(open, url, self.credentials.as_ref()).await
    }

    async fn stream(
        &self,
        url: &str,
        into: &Sender<Bytes>,
        silence: Duration,
    ) -> Result<(), AccessError> {
        let late = |_| AccessError::Deadline { url: url.to_owned(), deadline: silence };
        let refused = |error| tunnel::refused(url, &error);
        let connecting = self.connect(url);
        let client = timeout(silence, connecting).await.map_err(late)??;
        let mut pieces =
            timeout(silence, client.snapshot()).await.map_err(late)?.map_err(refused)?;
        let mut digest = PassingDigest::default();
        while let Some(piece) =
            timeout(silence, pieces.message()).await.map_err(late)?.map_err(refused)?
        {
            digest.add(&piece.blob);
            if into.send(piece.blob).await.is_err() {
                // The receiver has failed, and reports its own error.
                break;
            }
        }
        if digest.holds() {
            return Ok(());
        }
        let reason = "the snapshot is incomplete or corrupt: checksum mismatch".to_owned();
        Err(AccessError::Refused { url: url.to_owned(), reason })
    }
}

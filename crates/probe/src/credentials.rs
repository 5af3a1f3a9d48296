//! Holds the TLS credentials with which a host connects to etcd, as a client or as a peer.

use rrecover_base::redact::Secret;

/// A CA certificate, a client certificate and its key. Holds their paths on the host and, only in memory, their data.
#[derive(Debug, Clone)]
pub(super) struct Credentials {
    pub(super) ca_path: String,
    pub(super) certificate_path: String,
    pub(super) key_path: String,
    pub(super) ca: String,
    pub(super) certificate: String,
    pub(super) key: Secret,
    /// The host's clock minus this machine's clock, in milliseconds.
    pub(super) clock_offset_ms: i64,
}

//! Defines the errors that occur when querying an etcd member.

use rrecover_ssh::TransportError;
use std::time::Duration;

/// Why a member did not answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AccessError {
    /// The member is unreachable: the tunnel, the SSH connection or the member's port failed.
    #[error(transparent)]
    Transport(#[from] TransportError),
    /// The URL cannot be used.
    #[error("`{url}` is not a valid client URL")]
    Url {
        /// The invalid URL.
        url: String,
    },
    /// The port accepts connections, but the TLS or HTTP/2 handshake failed.
    #[error("`{url}`: {reason}")]
    Handshake {
        /// The client URL.
        url: String,
        /// The library's error chain, outermost first.
        reason: String,
    },
    /// The member did not answer before the deadline.
    #[error("`{url}` does not answer within {deadline:?}")]
    Deadline {
        /// The client URL.
        url: String,
        /// The time that the request was allowed to take.
        deadline: Duration,
    },
    /// The member rejected the request or could not serve it.
    #[error("`{url}`: {reason}")]
    Refused {
        /// The client URL.
        url: String,
        /// The error message from the member or from etcdctl.
        reason: String,
    },
}

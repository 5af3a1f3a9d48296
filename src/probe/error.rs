//! What goes wrong on the way to a member.

use crate::transport::TransportError;
use std::time::Duration;

/// Why a member did not answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AccessError {
    /// The way to the member is not there: the tunnel, the SSH connection, or the member's port.
    #[error(transparent)]
    Transport(#[from] TransportError),
    /// The URL cannot be used.
    #[error("`{url}` is no client URL")]
    Url {
        /// The URL.
        url: String,
    },
    /// The port answers, but TLS or HTTP/2 did not come about.
    #[error("`{url}`: {reason}")]
    Handshake {
        /// The client URL.
        url: String,
        /// What the library said, outermost first.
        reason: String,
    },
    /// No answer in time.
    #[error("`{url}` does not answer within {deadline:?}")]
    Deadline {
        /// The client URL.
        url: String,
        /// The deadline.
        deadline: Duration,
    },
    /// The member answered that it cannot or will not.
    #[error("`{url}`: {reason}")]
    Refused {
        /// The client URL.
        url: String,
        /// The member's words, or etcdctl's.
        reason: String,
    },
}

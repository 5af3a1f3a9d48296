//! Defines the kind of operation that a round performs.

use serde::{Deserialize, Serialize};

/// The kind of operation that a round performs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// The cluster already matches the inventory.
    Nothing,
    /// Start stopped members or repair hosts, then probe and decide again.
    Start,
    /// Rebuild a lost host on a new machine from a backup, then probe and decide again.
    Rebuild,
    /// etcd has quorum: remove dead members and add replacements.
    Repair,
    /// Quorum is permanently lost: restore all members, or restore one and add the others.
    Restore,
    /// Permanently remove nodes and etcd members.
    Remove,
    /// Update the addresses that clients use for etcd members and API servers. No member or node is added or removed.
    Follow,
    /// Join hosts to Kubernetes, or update the clients of its API servers, without changing etcd.
    Join,
    /// Renew certificates.
    Renew,
    /// Reissue all Kubernetes certificates from a new CA.
    ReplaceAuthority,
    /// Stop trusting the old CA.
    RetireAuthority,
    /// Approve the nodes' certificate signing requests.
    Approve,
    /// Stop pods that the API server does not know, and reconcile the Node objects with the running hosts.
    Tidy,
}

impl Action {
    /// Returns whether the action is an intermediate step, after which the run probes and decides again.
    pub fn looks_again(self) -> bool {
        matches!(self, Self::Start | Self::Rebuild)
    }
}

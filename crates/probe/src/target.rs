//! Says which host is probed, and within which limits.

use rrecover_state::kube::paths::KubePaths;
use rrecover_state::paths::EtcdPaths;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A host to probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeHost {
    /// The host's name in the inventory.
    pub name: String,
    /// etcd's paths on the host.
    pub paths: EtcdPaths,
    /// The client URL of the host's member according to the inventory; empty if no address is known.
    pub client_url: String,
    /// The client URLs of all desired members. The list may include the URL of this host's member.
    pub peers: Vec<String>,
    /// Whether to probe etcd.
    pub etcd: bool,
    /// Kubernetes' paths on the host; `None` if Kubernetes is not probed.
    pub kube: Option<KubePaths>,
    /// The API servers as `host:port`.
    pub api_servers: Vec<String>,
}

/// The time and size limits of a probe. A probe connects, runs the script, queries the members in the inventory, and
/// then queries the other members. Each query may be retried once with etcdctl. In the worst case, all timeouts add up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeLimits {
    /// The fallback timeout for connecting and logging in. It must exceed the connection pool's own timeout, so that
    /// the pool times out first and records which hosts did not answer.
    pub connect: Duration,
    /// The no-output timeout of a host's probe script. The timeout doubles after the script's first output.
    pub host: Duration,
    /// Extra time for a busy host. The probe script's no-output timeout is at least `host` plus this value.
    pub busy_host: Duration,
    /// The timeout for the whole probe script. It applies even if the script still makes progress.
    pub total: Duration,
    /// The timeout for querying a member, including the time to connect.
    pub member: Duration,
    /// The size in bytes above which a database is not hashed. Hashing reads the whole file and delays etcd's writes.
    pub hash_bytes: u64,
}

impl Default for ProbeLimits {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(15),
            host: Duration::from_secs(8),
            busy_host: Duration::ZERO,
            total: Duration::from_secs(120),
            member: Duration::from_secs(3),
            hash_bytes: 512 << 20,
        }
    }
}

impl ProbeLimits {
    /// Returns limits with longer timeouts. Playbook steps use them, because a step can wait for a busy host.
    pub fn patient() -> Self {
        let usual = Self::default();
        Self { busy_host: usual.total, ..usual }
    }
}

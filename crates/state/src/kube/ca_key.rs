//! Says where the private key of a CA is.

use super::adapt::other_half;
use super::status::Certificate;
use serde::{Deserialize, Serialize};

/// Where one copy of a CA's private key is. It never holds the key itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CaKey {
    /// The CA's common name.
    pub name: String,
    /// What identifies the CA: see [`Certificate::identity`].
    pub identity: String,
    /// The host that has the key, or had it when the backup was taken.
    pub host: String,
    /// The path of the CA's certificate on that host.
    pub certificate: String,
    /// The path of the key on that host.
    pub key: String,
    /// The path of that host's archive on this machine, if the key is in a backup.
    pub archive: Option<String>,
    /// Whether a newer backup shows that the host has lost the key or left the cluster, so that it has no successor.
    #[serde(skip)]
    pub is_withdrawn: bool,
}

/// One of the cluster's CAs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authority {
    /// The CA's common name.
    pub name: String,
    /// What identifies the CA: see [`Certificate::identity`].
    pub identity: String,
    /// The hosts that have its private key.
    pub hosts_with_key: Vec<String>,
}

impl CaKey {
    /// Describes the key that is stored next to `ca` on `host`; `None` if the file is not named like a certificate.
    pub fn next_to(ca: &Certificate, host: &str) -> Option<Self> {
        Some(Self::at(other_half(&ca.path)?, ca, host))
    }

    pub fn at(key: String, ca: &Certificate, host: &str) -> Self {
        Self {
            name: ca.common_name.clone(),
            identity: ca.identity().to_owned(),
            host: host.to_owned(),
            certificate: ca.path.clone(),
            key,
            archive: None,
            is_withdrawn: false,
        }
    }
}

impl Certificate {
    /// Identifies a CA by its public key, or by its name if the probe has not read the key.
    pub fn identity(&self) -> &str {
        self.authority.as_deref().unwrap_or(&self.common_name)
    }
}

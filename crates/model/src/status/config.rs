//! Reads a member's [`EtcdConfig`] from its environment variables.

use super::EtcdConfig;
use crate::env_file::{EnvFile, parse_initial_cluster};

impl EnvFile {
    /// Extracts the configuration that a recovery needs. Unset values are empty.
    pub fn config(&self) -> EtcdConfig {
        let text = |key: &str| self.get(key).unwrap_or_default();
        EtcdConfig {
            name: text("ETCD_NAME"),
            peer_urls: urls(&text("ETCD_INITIAL_ADVERTISE_PEER_URLS")),
            client_urls: urls(&text("ETCD_ADVERTISE_CLIENT_URLS")),
            initial_cluster: parse_initial_cluster(&text("ETCD_INITIAL_CLUSTER")),
            initial_cluster_state: text("ETCD_INITIAL_CLUSTER_STATE"),
            token: text("ETCD_INITIAL_CLUSTER_TOKEN"),
            data_dir: text("ETCD_DATA_DIR"),
            wal_dir: text("ETCD_WAL_DIR"),
        }
    }
}

fn urls(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|url| !url.is_empty()).map(str::to_owned).collect()
}

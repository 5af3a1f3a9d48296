//! Reads and writes the file formats and output of etcd and other datastores. Nothing here connects to a host.

pub(crate) mod env_file;
pub(crate) mod etcd_json;
pub(crate) mod kube_object;
pub(crate) mod kube_pod;
pub(crate) mod log;
pub(crate) mod snapshot_file;
pub(crate) mod sqlite;
pub(crate) mod wal;

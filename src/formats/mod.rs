//! Reads and writes etcd's file formats and output. Nothing here connects to a host.

pub(crate) mod env_file;
pub(crate) mod etcd_json;
pub(crate) mod kube_object;
pub(crate) mod kube_pod;
pub(crate) mod log;
pub(crate) mod snapshot_file;
pub(crate) mod wal;

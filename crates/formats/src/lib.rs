//! Reads and writes the file formats and output of etcd and other datastores. Nothing here connects to a host.
#![expect(missing_docs, reason = "some older items have none")]

pub mod exposition;
pub mod kube_object;
pub mod kube_pod;
pub mod log;
pub mod snapshot_file;
pub mod sqlite;
pub mod wal;

//! Readers and writers of the files and the output of etcd. None of them reaches a host.

pub(crate) mod env_file;
pub(crate) mod etcd_json;
pub(crate) mod etcd_log;
pub(crate) mod snapshot_file;
pub(crate) mod wal;

//! Real etcd: snapshot files, and clusters as the probes see them, with the oldest and the newest version.

#[cfg(test)]
mod acceptance;
#[cfg(test)]
mod backup;
#[cfg(test)]
mod cluster;
#[cfg(test)]
mod containers;
#[cfg(test)]
#[path = "../support/backup_keys.rs"]
mod keys;
#[cfg(test)]
mod probe;
#[cfg(test)]
mod snapshot;
#[cfg(test)]
mod ssh;
#[cfg(test)]
mod storage;
#[cfg(test)]
mod support;
#[cfg(test)]
mod wire;

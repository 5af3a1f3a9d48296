//! Keeps the record of what each healthy host ran, in the state directory.

use super::journal::directory;
use rrecover_diagnosis::chain::records;
use rrecover_state::kube::last_ran::{Record, digest};
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::wanted::WantedCluster;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

/// Returns the file of a host's record. Its name depends on the machine, not on the inventory: clusters share host names,
/// and a reinstalled host has no past. The etcd for events has a record of its own.
fn path(host: &HostStatus) -> Option<PathBuf> {
    let facts = host.facts().next().filter(|facts| !facts.system.machine.is_empty())?;
    let unit = host.etcd.as_ref().and_then(|etcd| etcd.layout.as_ref()).map(|it| &*it.unit);
    let scope = (host.kube().is_some(), unit.is_some_and(|unit| unit.contains("events")));
    let name = digest(format!(
        "{} {} {} {}",
        facts.system.hostname, facts.system.machine, scope.0, scope.1
    ));
    Some(directory().ok()?.with_file_name("hosts").join(format!("{name:.32}.json")))
}

/// Adds each host's record to its evidence.
pub(super) fn load(status: &mut ClusterStatus) {
    for host in status.hosts.values_mut() {
        let record = path(host).and_then(|path| read(&path));
        if let Some(evidence) = host.evidence_mut() {
            evidence.record = record;
        }
    }
}

/// Reads a record, and rewrites its file if that has a secret which an earlier release did not mask.
fn read(path: &Path) -> Option<Record> {
    let stored = std::fs::read(path).ok()?;
    let record = Record::parse(&stored)?;
    if serde_json::from_slice(&stored).is_ok_and(|old: Record| old != record)
        && let Err(error) = write(path, &record)
    {
        tracing::warn!("cannot mask a secret in `{}`, so delete it: {error}", path.display());
    }
    Some(record)
}

/// Replaces the records of the healthy hosts. A probe works without a writable state directory, so errors are only logged.
pub(super) fn save(wanted: &WantedCluster, status: &mut ClusterStatus) {
    for (name, record) in records(wanted, status) {
        let Some(host) = status.hosts.get_mut(&name) else { continue };
        if let Some(path) = path(host)
            && let Err(error) = write(&path, &record)
        {
            tracing::debug!("cannot record what {name} runs in `{}`: {error}", path.display());
        }
        if let Some(evidence) = host.evidence_mut() {
            evidence.record = Some(record);
        }
    }
}

/// Writes atomically, and for the owner only.
fn write(path: &Path, record: &Record) -> io::Result<()> {
    let directory = path.parent().unwrap_or(path);
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    let file = tempfile::NamedTempFile::new_in(directory)?;
    std::fs::write(&file, serde_json::to_vec(record)?)?;
    file.persist(path).map(drop).map_err(|error| error.error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_of_c22c177_loses_its_secret_when_it_is_read() {
        let text = r"ExecStart=/bin/k3s \\\n***0123abcd\n\t'hunter2' \\\n";
        let stored = format!(
            r#"{{"version":1,"at":7,"pods":{{}},"files":{{"/a":{{"text":"{text}"}}}},"versions":{{}},"data_dir":null}}"#
        );
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("host.json");
        std::fs::write(&path, stored).unwrap();
        let record = read(&path).unwrap();
        let rewritten = std::fs::read_to_string(&path).unwrap();
        assert!(rewritten.contains("ExecStart") && !rewritten.contains("hunter2"), "{rewritten}");
        assert_eq!(read(&path), Some(record));
    }
}

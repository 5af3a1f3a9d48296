//! Fetches and caches etcd's binaries, which are copied to the members.

use super::spec::Origin;
use super::{EtcdVersion, LabError, cache, debian, upstream};
use std::path::{Path, PathBuf};

/// A directory that holds `etcd`, `etcdctl` and, where that version has it, `etcdutl`; nothing
/// else.
pub async fn need(version: EtcdVersion) -> Result<PathBuf, LabError> {
    match version.origin() {
        Origin::Debian(suite) => {
            let name = format!("etcd-{}", version.number());
            cache::need(&name, async |place| unpack(suite, place).await).await
        }
        Origin::Release(release) => {
            let name = format!("etcd-{release}");
            cache::need(&name, async |place| upstream::etcd(release, place).await).await
        }
    }
}

async fn unpack(suite: &str, place: &Path) -> Result<(), LabError> {
    tracing::info!("fetching etcd from Debian {suite}");
    let work = cache::workbench()?;
    let unpacked = debian::unpack(suite, &["etcd-server", "etcd-client"], work.path()).await?;
    let programs = unpacked.join("usr/bin");
    for program in ["etcd", "etcdctl"] {
        if !programs.join(program).is_file() {
            let reason = format!("the etcd packages of Debian {suite} have no `{program}`");
            return Err(LabError::invalid(reason));
        }
    }
    std::fs::rename(&programs, place).map_err(LabError::file("write", place))
}

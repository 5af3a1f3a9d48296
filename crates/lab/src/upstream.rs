//! Gets upstream releases of etcd: downloads the published archive if it is reachable, and otherwise builds from
//! the Go modules.

use super::process::Process;
use super::{LabError, cache};
use std::path::Path;
use std::time::Duration;

/// Where projects publish archives, unless `$RRECOVER_LAB_RELEASES` names another place with the same paths.
const RELEASES: &str = "https://github.com";
const FETCH: &str = include_str!("scripts/fetch-release.sh");
const BUILD_ETCD: &str = include_str!("scripts/build-etcd.sh");
const DOWNLOAD: Duration = Duration::from_secs(600);
/// A minute on two idle processors.
const BUILD: Duration = Duration::from_mins(30);

/// Puts the programs of an etcd release into the new directory `place`.
pub(super) async fn etcd(release: &str, place: &Path) -> Result<(), LabError> {
    let work = cache::workbench()?;
    let out = work.path().join("out");
    let releases = std::env::var("RRECOVER_LAB_RELEASES").unwrap_or_else(|_| RELEASES.to_owned());
    if let Err(archive) = fetch(&releases, release, &out).await {
        tracing::info!("building etcd {release} from its Go modules: {archive}");
        let build = Process::new("nice").args(["sh", "-s", release]).arg(&out).input(BUILD_ETCD);
        build.directory(work.path()).deadline(BUILD).output().await.map_err(|go| {
            LabError::invalid(format!(
                "etcd {release} is not available: {archive}; building from source failed: {go}; \
                 put its binaries into `$RRECOVER_LAB_PROGRAMS/etcd-{release}`, or use `--etcd-version 3.5`"
            ))
        })?;
    }
    std::fs::rename(&out, place).map_err(LabError::file("write", place))
}

/// Unpacks the published archive.
async fn fetch(releases: &str, release: &str, out: &Path) -> Result<(), LabError> {
    if releases.is_empty() {
        return Err(LabError::invalid("`RRECOVER_LAB_RELEASES` is empty: downloads are off"));
    }
    tracing::info!("fetching etcd {release} from {releases}");
    let page = format!("{releases}/etcd-io/etcd/releases/download/v{release}");
    let fetch = Process::new("sh").args(["-s", &page, &format!("etcd-v{release}")]).arg(out);
    fetch.input(FETCH).deadline(DOWNLOAD).output().await.map(drop)
}

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests {
    use super::*;
    use std::process::Command;

    /// Lays out a release as the project publishes it, with this digest of its archive.
    const PUBLISH: &str = r#"
set -e
platform=linux-$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
page=etcd-io/etcd/releases/download/v9.9.9
name=etcd-v9.9.9-$platform
mkdir -p "$page" "$name/Documentation"
printf '#!/bin/sh\n' | tee "$name/etcd" >"$name/etcdctl"
chmod 755 "$name/etcd" "$name/etcdctl"
echo text >"$name/README.md"
tar -czf "$page/$name.tar.gz" "$name"
(cd "$page" && sha256sum "$name.tar.gz" >SHA256SUMS)
"#;

    #[tokio::test]
    async fn programs_come_from_the_published_archive_if_it_is_whole() {
        let place = tempfile::tempdir().unwrap();
        let published = Command::new("sh").args(["-c", PUBLISH]).current_dir(&place).status();
        assert!(published.unwrap().success());
        let releases = format!("file://{}", place.path().display());
        let out = place.path().join("out");
        fetch(&releases, "9.9.9", &out).await.unwrap();
        let mut programs: Vec<_> =
            out.read_dir().unwrap().map(|entry| entry.unwrap().file_name()).collect();
        programs.sort();
        assert_eq!(programs, ["etcd", "etcdctl"]);

        let digests = place.path().join("etcd-io/etcd/releases/download/v9.9.9/SHA256SUMS");
        let wrong = std::fs::read_to_string(&digests).unwrap().replace(char::is_numeric, "0");
        std::fs::write(&digests, wrong).unwrap();
        let again = place.path().join("again");
        assert!(fetch(&releases, "9.9.9", &again).await.is_err());
        assert!(!again.exists(), "nothing of a damaged archive is kept");
    }
}

//! Installs Debian's Docker on a lab's hosts.

use super::container::unpack;
use super::process::Process;
use super::state::Host;
use super::{LabError, cache, debian, image};
use std::path::Path;

/// The release of Debian that has a Docker which today's cri-dockerd works with. It runs on the one that hosts have.
const SUITE: &str = "trixie";
const PACKAGES: [&str; 3] = ["docker.io", "docker-cli", "containerd"];

/// Puts Docker's files on a host; nothing runs yet.
pub(super) async fn install(lab: &str, host: &Host) -> Result<(), LabError> {
    let files = cache::need(&format!("docker-{SUITE}-runc-{}", image::SUITE), pack).await?;
    unpack(lab, host, &files.join("files.tar")).await
}

async fn pack(place: &Path) -> Result<(), LabError> {
    tracing::info!("fetching Docker from Debian {}", SUITE);
    let work = cache::workbench()?;
    let unpacked = debian::unpack(SUITE, &PACKAGES, &work.path().join("docker")).await?;
    // This one needs the libraries of its own release.
    let runc = debian::unpack(image::SUITE, &["runc"], &work.path().join("runc")).await?;
    let packed = work.path().join("packed");
    std::fs::create_dir(&packed).map_err(LabError::file("create", &packed))?;
    let tar = Process::new("tar").arg("-cf").arg(packed.join("files.tar"));
    let tar = tar.args(["--exclude=./usr/share", "-C"]).arg(unpacked).arg(".");
    tar.arg("-C").arg(runc).arg(".").output().await?;
    std::fs::rename(&packed, place).map_err(LabError::file("write", place))
}

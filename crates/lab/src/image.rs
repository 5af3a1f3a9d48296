//! Builds the host image: a minimal Debian with systemd, OpenSSH and sudo, and without Python.

use super::process::Process;
use super::{HostTools, LabError, cache, debian, prerequisites};
use std::path::Path;
use std::time::Duration;

pub(super) const SUITE: &str = "bookworm";
/// The last line is what a kubelet and Docker ask a package manager for; they themselves are not in here.
const PACKAGES: &str = "systemd,systemd-sysv,dbus,libpam-systemd,openssh-server,sudo,iproute2,\
                        iptables,procps,ca-certificates,openssl,curl,conntrack,socat,ebtables,\
                        ethtool,kmod,libdevmapper1.02.1";
const FINISH: &str = include_str!("scripts/finish-image.sh");
const BUILD: Duration = Duration::from_mins(15);

/// The name of the image that a lab's hosts boot from, after making sure that it is there.
pub async fn need() -> Result<String, LabError> {
    with(&[], HostTools::default()).await
}

/// The same with more packages and other tools. The name holds a hash of the recipe: a changed recipe is a new image.
pub(super) async fn with(more: &[&str], tools: HostTools) -> Result<String, LabError> {
    let packages = [&[PACKAGES], more, tools.packages()].concat().join(",");
    let (finish, binaries) = (FINISH.to_owned() + tools.setup(), tools.binaries().await?);
    let built = binaries.as_deref().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
    let name = format!("rrecover-lab:{}", cache::key(&[SUITE, &packages, &finish, &built]));
    if !exists(&name).await? {
        let _lock = cache::lock().await?;
        if !exists(&name).await? {
            build(&name, &packages, &finish, binaries.as_deref()).await?;
        }
    }
    Ok(name)
}

async fn exists(name: &str) -> Result<bool, LabError> {
    let images = Process::docker().args(["images", "--quiet", name]).output().await?;
    Ok(!images.trim().is_empty())
}

async fn build(
    name: &str,
    packages: &str,
    finish: &str,
    binaries: Option<&Path>,
) -> Result<(), LabError> {
    if !prerequisites::is_root() {
        return Err(LabError::NotRoot { what: "the lab's host image".to_owned() });
    }
    prerequisites::need_program("debootstrap", "debootstrap").await?;
    debian::need_keyring().await?;
    tracing::info!("building the host image `{name}`; this is done once and takes about a minute");
    let work = cache::workbench()?;
    let root = work.path().join("root");
    bootstrap(&root, packages).await?;
    if let Some(binaries) = binaries {
        let to = root.join("opt/host-tools");
        Process::new("cp").arg("-r").arg(binaries).arg(&to).output().await?;
        Process::new("chmod").arg("755").arg(to).output().await?;
    }
    Process::new("chroot").arg(&root).args(["sh", "-s"]).input(finish.to_owned()).output().await?;
    import(&root, &work.path().join("root.tar"), name).await
}

async fn bootstrap(root: &Path, packages: &str) -> Result<(), LabError> {
    Process::new("debootstrap")
        .args(["--variant=minbase", &format!("--keyring={}", debian::KEYRING)])
        .arg(format!("--include={packages}"))
        .arg(SUITE)
        .arg(root)
        .arg(debian::mirror().await)
        .deadline(BUILD)
        .output()
        .await
        .map(drop)
}

async fn import(root: &Path, archive: &Path, name: &str) -> Result<(), LabError> {
    let tar = Process::new("tar").arg("-C").arg(root).arg("-cf").arg(archive).arg(".");
    tar.deadline(BUILD).output().await?;
    let import = Process::docker().args(["import", "-c", "CMD [\"/sbin/init\"]"]);
    let import = import.args(["-c", "ENV container=docker"]).arg(archive).arg(name);
    import.deadline(BUILD).output().await.map(drop)
}

//! Builds and installs the stand-in for RKE2: a supervisor that is k3s's server with RKE2's names and ports, and that
//! runs the lab's etcd and Kubernetes as static pods. Its source is in `scripts/rke2/`.

use super::artefacts::{self, MAKE};
use crate::container::{container, script};
use crate::process::Process;
use crate::server::{self, K3S};
use crate::{KubernetesRelease, LabError, Spec, cache, image, programs};
use std::path::{Path, PathBuf};

/// Finishes the installation, on a host that has the files that [`copy`] gives it.
pub(crate) const INSTALL: &str = include_str!("../scripts/rke2/install.sh");
const BUILD: &str = include_str!("../scripts/rke2/build.sh");
const SOURCE: [(&str, &str); 4] = [
    ("main.go", include_str!("../scripts/rke2/main.go")),
    ("manifests.go", include_str!("../scripts/rke2/manifests.go")),
    ("pods.go", include_str!("../scripts/rke2/pods.go")),
    ("supervisor.go", include_str!("../scripts/rke2/supervisor.go")),
];
const IMAGES: &str = "/var/lib/rancher/rke2/agent/images";

/// The lab whose binaries and images the stand-in runs. Its etcd is of the release that k3s's code restores for.
fn donor() -> Spec {
    Spec { kubernetes_release: KubernetesRelease::V1_33, ..Spec::stacked("") }
}

/// Returns the files of a server, each with its directory on a host. They are built the first time.
pub(crate) async fn need() -> Result<Vec<(PathBuf, &'static str)>, LabError> {
    let spec = donor();
    let etcd = programs::need(spec.etcd_version).await?;
    let packed = artefacts::need(&spec, &etcd, &image::need().await?).await?;
    let release = spec.release();
    let versions = [K3S.version, release.version, spec.etcd_version.number(), release.pause];
    let key = cache::key(&[&versions[..], &SOURCE.map(|(_, text)| text), &[BUILD]].concat());
    let name = format!("rke2-stand-in-{key}");
    let built = cache::filled(&name, async |out| build(&versions, out).await).await?;
    let images = ["pause", "etcd", "control-plane"].map(|name| packed.image(name));
    let archives = images.into_iter().chain([packed.host()]).map(|path| (path, IMAGES));
    Ok(archives.chain([(built.join("rke2"), "/usr/local/bin")]).collect())
}

async fn build(versions: &[&str], out: &Path) -> Result<(), LabError> {
    tracing::info!("building the stand-in for RKE2; this is done once and takes up to 20 minutes");
    let work = cache::workbench()?;
    let source = work.path().join("rke2");
    std::fs::create_dir(&source).map_err(LabError::file("create", &source))?;
    for (name, text) in SOURCE {
        let path = source.join(name);
        std::fs::write(&path, text).map_err(LabError::file("write", &path))?;
    }
    server::compile(BUILD, versions, work.path(), out).await
}

/// Copies the supervisor and its archives to a host.
pub(crate) async fn copy(lab: &str, host: &str) -> Result<(), LabError> {
    script(lab, host, &format!("mkdir -p {IMAGES}")).output().await?;
    for (file, directory) in need().await? {
        let to = format!("{}:{directory}/", container(lab, host));
        Process::docker().arg("cp").arg(file).arg(to).deadline(MAKE).output().await?;
    }
    Ok(())
}

//! Builds and starts the container runtime of a lab's nodes. containerd is packed with the Kubernetes binaries; any
//! other runtime is built once and replaces containerd.

use crate::container::{container, unpack};
use crate::process::Process;
use crate::state::Host;
use crate::{
    ContainerdRelease, KubernetesRelease, LabError, Runtime, Spec, cache, debian, image,
    install_docker, prerequisites,
};
use std::path::{Path, PathBuf};
use std::time::Duration;

const BUILD_CRIO: &str = include_str!("../scripts/kube/build-crio.sh");
const BUILD_CRI_DOCKERD: &str = include_str!("../scripts/kube/build-cri-dockerd.sh");
pub(crate) const LAB_RUNC: &str = include_str!("../scripts/kube/lab-runc.sh");
const CRIO: &str = include_str!("../scripts/kube/crio.sh");
const CRI_DOCKERD: &str = include_str!("../scripts/kube/cri-dockerd.sh");
/// skopeo reads the archive once for each image that is in it.
const LOAD_CRIO: &str = r#"set -e
archive=$(mktemp -p /var/tmp)
trap 'rm "$archive"' EXIT
cat >"$archive"
tar -xOf "$archive" manifest.json | grep -o '"RepoTags":\["[^"]*' | cut -d '"' -f 4 | while read -r image; do
    skopeo --insecure-policy copy -q "docker-archive:$archive:$image" "containers-storage:$image"
done"#;
/// The release that goes with [`KubernetesRelease::V1_36`] and is a Go module, and skopeo's.
const CRIO_RELEASES: [&str; 2] = ["1.34.0", "1.19.0"];
const CRI_DOCKERD_RELEASE: &str = "0.4.3";
/// The parts of CRI-O that are not written in Go, and the tool that sets their library path.
const PACKAGES: [&str; 3] = ["conmon", "libglib2.0-0", "patchelf"];
/// Four minutes on two idle processors.
const BUILD: Duration = Duration::from_secs(3600);

impl Runtime {
    /// Where a kubelet reaches it.
    pub(super) fn socket(self) -> &'static str {
        match self {
            Self::Containerd => "unix:///var/run/containerd/containerd.sock",
            Self::Crio => "unix:///var/run/crio/crio.sock",
            Self::Docker => "unix:///var/run/cri-dockerd.sock",
        }
    }

    /// The unit that a kubelet needs.
    pub(super) fn unit(self) -> &'static str {
        match self {
            Self::Containerd => "containerd.service",
            Self::Crio => "crio.service",
            Self::Docker => "cri-dockerd.service",
        }
    }

    /// The command that loads images from an archive on standard input.
    pub(super) fn load(self) -> &'static str {
        match self {
            Self::Containerd => "ctr -n k8s.io images import -",
            Self::Crio => LOAD_CRIO,
            Self::Docker => "docker load",
        }
    }
}

/// Makes sure that a runtime can be had, and gives the archive of its files; containerd has none of its own.
pub(super) async fn need(runtime: Runtime) -> Result<Option<PathBuf>, LabError> {
    let made = match runtime {
        Runtime::Containerd => return Ok(None),
        Runtime::Crio => {
            let key = cache::key(&[BUILD_CRIO, &CRIO_RELEASES.concat()]);
            cache::need(&format!("crio-{}-{key}", CRIO_RELEASES[0]), build_crio).await?
        }
        Runtime::Docker => cri_dockerd().await?,
    };
    Ok(Some(made.join("files.tar")))
}

/// Returns the directory with cri-dockerd's archive, `files.tar`.
pub(crate) async fn cri_dockerd() -> Result<PathBuf, LabError> {
    cache::need(&format!("cri-dockerd-{CRI_DOCKERD_RELEASE}"), build_cri_dockerd).await
}

/// Returns the directory with containerd's binaries, or `None` for those of the hosts' own Debian release.
pub(super) async fn containerd(spec: &Spec) -> Result<Option<PathBuf>, LabError> {
    match spec.containerd_release() {
        ContainerdRelease::V1_6 => Ok(None),
        ContainerdRelease::V1_7 => cache::need("containerd-trixie", async |place| {
            tracing::info!("fetching containerd from Debian trixie");
            let work = cache::workbench()?;
            let unpacked = debian::unpack("trixie", &["containerd"], work.path()).await?;
            std::fs::rename(unpacked.join("usr/bin"), place).map_err(LabError::file("write", place))
        })
        .await
        .map(Some),
        ContainerdRelease::V2 => super::programs::of(KubernetesRelease::V1_36).await.map(Some),
    }
}

/// Starts the runtime on a host that has the other programs.
pub(super) async fn start(spec: &Spec, host: &Host) -> Result<(), LabError> {
    let (lab, release) = (spec.name.as_str(), spec.release());
    let start = match spec.runtime {
        Runtime::Containerd => "systemctl --quiet enable --now containerd",
        Runtime::Crio => CRIO,
        Runtime::Docker => CRI_DOCKERD,
    };
    let mut input = format!("set -eu\nPAUSE={}/pause:{}\n", release.registry, release.pause);
    if let Some(files) = need(spec.runtime).await? {
        if spec.runtime == Runtime::Docker {
            install_docker::install(lab, host).await?;
        }
        unpack(lab, host, &files).await?;
        input += LAB_RUNC;
    }
    let run = Process::docker().args(["exec", "--interactive", &container(lab, &host.name)]);
    input += "trap '[ $? = 0 ] || journalctl -u cri* -u docker -n 9 -o cat --no-pager >&2' EXIT\n";
    run.args(["sh", "-s"]).input(input + start).output().await.map(drop)
}

async fn build_crio(place: &Path) -> Result<(), LabError> {
    tracing::info!("building CRI-O from source; this is done once and takes at least 4 minutes");
    for program in ["gcc", "make"] {
        prerequisites::need_program(program, program).await?;
    }
    prerequisites::need_file("/usr/include/seccomp.h", "libseccomp-dev").await?;
    let work = cache::workbench()?;
    let packages = debian::unpack(image::SUITE, &PACKAGES, &work.path().join("debian")).await?;
    let arguments = CRIO_RELEASES.map(PathBuf::from);
    build(BUILD_CRIO, &[&arguments[..], &[packages]].concat(), work.path(), place).await
}

async fn build_cri_dockerd(place: &Path) -> Result<(), LabError> {
    tracing::info!("building cri-dockerd from its Go module");
    let work = cache::workbench()?;
    build(BUILD_CRI_DOCKERD, &[CRI_DOCKERD_RELEASE.into()], work.path(), place).await
}

/// Runs a script whose last argument is the archive to make.
async fn build(
    script: &str,
    arguments: &[PathBuf],
    work: &Path,
    place: &Path,
) -> Result<(), LabError> {
    let (sources, out) = (work.join("sources"), work.join("out"));
    for directory in [&sources, &out] {
        std::fs::create_dir(directory).map_err(LabError::file("create", directory))?;
    }
    let build = Process::new("nice").args(["sh", "-s"]).args(arguments).arg(out.join("files.tar"));
    build.directory(&sources).input(script).deadline(BUILD).output().await?;
    std::fs::rename(&out, place).map_err(LabError::file("write", place))
}

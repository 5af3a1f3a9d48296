//! Builds and caches Kubernetes' binaries: 1.20 from Debian's source package, and the current release from its
//! Go modules. The releases between them are fetched from conda-forge.

use crate::process::Process;
use crate::{KubernetesRelease, LabError, cache, debian, prerequisites};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Its source package holds [`KubernetesRelease::V1_20`].
pub(super) const SUITE: &str = "bookworm";
const SCRIPT: &str = include_str!("../scripts/kube/build-programs.sh");
const MODULES_SCRIPT: &str = include_str!("../scripts/kube/build-modules.sh");
const FETCH_SCRIPT: &str = include_str!("../scripts/kube/fetch-programs.sh");
const CRICTL_SCRIPT: &str = include_str!("../scripts/kube/build-crictl.sh");
/// containerd, runc, crictl and the CNI plugins, as Kubespray installs them with [`KubernetesRelease::V1_36`].
const BESIDE: [&str; 4] = ["2.3.4", "1.4.4", CRICTL, "1.9.1"];
const CRICTL: &str = "1.34.0";
/// About 400 MB.
const FETCH: Duration = Duration::from_mins(30);
/// Five minutes on two idle processors, and ten times that on busy ones.
const BUILD: Duration = Duration::from_secs(7200);
/// The compiler comes along, so that the machine's own version of it does not matter.
const TOOLS: [&str; 3] =
    ["golang-1.19-go", "golang-1.19-src", "golang-github-modern-go-reflect2-dev"];
const REFLECT: &str = "usr/share/gocode/src/github.com/modern-go/reflect2";
const NEEDED: [(&str, &str); 6] = [
    ("gcc", "gcc"),
    ("make", "make"),
    ("jq", "jq"),
    ("rsync", "rsync"),
    ("dpkg-source", "dpkg-dev"),
    ("xz", "xz-utils"),
];

/// A directory that holds kubeadm, kubelet, the three programs of the control plane and `pause`, all 1.20.
pub async fn need() -> Result<PathBuf, LabError> {
    of(KubernetesRelease::V1_20).await
}

/// The same of any release. 1.36 has kubectl, containerd, runc, crictl and `cni/` besides; those from conda-forge have
/// kubectl and crictl, but no container runtime.
pub(crate) async fn of(release: KubernetesRelease) -> Result<PathBuf, LabError> {
    let number = release.details().version;
    match release {
        KubernetesRelease::V1_20 => {
            let key = cache::key(&[SUITE, &TOOLS.concat(), SCRIPT]);
            cache::need(&format!("kubernetes-{number}-{key}"), build).await
        }
        KubernetesRelease::V1_36 => {
            let key = cache::key(&[&BESIDE.concat(), MODULES_SCRIPT]);
            let build = async |place: &Path| build_modules(number, place).await;
            cache::need(&format!("kubernetes-{number}-{key}"), build).await
        }
        _ => from_conda_forge(number).await,
    }
}

async fn from_conda_forge(number: &str) -> Result<PathBuf, LabError> {
    let crictl = cache::filled(&format!("crictl-{CRICTL}"), async |out| {
        tracing::info!("building crictl from its Go module");
        let build = Process::new("nice").args(["sh", "-s", CRICTL]).arg(out).directory(out);
        build.input(CRICTL_SCRIPT).deadline(BUILD).output().await.map(drop)
    })
    .await?;
    let name = format!("kubernetes-{number}-{}", cache::key(&[CRICTL, FETCH_SCRIPT]));
    cache::filled(&name, async |out| fetch(number, &crictl.join("crictl"), out).await).await
}

async fn fetch(version: &str, crictl: &Path, out: &Path) -> Result<(), LabError> {
    if !prerequisites::is_program("micromamba") {
        return Err(LabError::invalid(format!(
            "Kubernetes {version} comes from conda-forge, which needs `micromamba` in `PATH`; \
             install it, or use `--kubernetes 1.36`"
        )));
    }
    tracing::info!("fetching Kubernetes {version} from conda-forge");
    prerequisites::need_program("gcc", "gcc").await?;
    prerequisites::need_file("/usr/include/stdio.h", "libc6-dev").await?;
    let work = cache::workbench()?;
    let fetch = Process::new("sh").args(["-s", version]).args([crictl, out]).directory(work.path());
    fetch.input(FETCH_SCRIPT).deadline(FETCH).output().await.map(drop)
}

async fn build(place: &Path) -> Result<(), LabError> {
    tracing::info!("building Kubernetes; this is done once and takes at least five minutes");
    for (program, package) in NEEDED {
        prerequisites::need_program(program, package).await?;
    }
    prerequisites::need_file("/usr/include/stdio.h", "libc6-dev").await?;
    let work = cache::workbench()?;
    let source = debian::source(SUITE, "kubernetes", &work.path().join("source")).await?;
    let tools = debian::unpack(SUITE, &TOOLS, &work.path().join("tools")).await?;
    let out = work.path().join("out");
    Process::new("nice")
        .args(["sh", "-s"])
        .args([&source, &tools.join("usr/lib/go-1.19"), &tools.join(REFLECT), &out])
        .input(SCRIPT)
        .deadline(BUILD)
        .output()
        .await?;
    std::fs::rename(&out, place).map_err(LabError::file("write", place))
}

async fn build_modules(version: &str, place: &Path) -> Result<(), LabError> {
    tracing::info!(
        "building Kubernetes {version} from its Go modules; this is done once and takes at least 20 minutes"
    );
    prerequisites::need_program("gcc", "gcc").await?;
    prerequisites::need_file("/usr/include/stdio.h", "libc6-dev").await?;
    prerequisites::need_file("/usr/include/seccomp.h", "libseccomp-dev").await?;
    let work = cache::workbench()?;
    let out = work.path().join("out");
    let build = Process::new("nice").args(["sh", "-s", version]).args(BESIDE).arg(&out);
    build.directory(work.path()).input(MODULES_SCRIPT).deadline(BUILD).output().await?;
    std::fs::rename(&out, place).map_err(LabError::file("write", place))
}

//! Packs and caches the binaries and images that a Kubernetes host needs.

use super::programs::{self, SUITE};
use super::{config, packaged, runtime};
use crate::process::Process;
use crate::{LabError, Spec, cache, debian};
use std::path::{Path, PathBuf};
use std::time::Duration;

const BALANCER: &str = include_str!("../scripts/kube/pack-balancer.sh");
const PACK: &str = include_str!("../scripts/kube/pack-host.sh");
pub(crate) const IMAGE_FUNCTIONS: &str = include_str!("../scripts/kube/image-functions.sh");
pub(super) const IMAGES: &str = include_str!("../scripts/kube/make-images.sh");
/// containerd's own files besides its settings, by name.
const CONFIGURATION: [(&str, &str); 2] = [
    ("pod-network.conflist", include_str!("../scripts/kube/pod-network.conflist")),
    ("containerd.service", include_str!("../scripts/kube/containerd.service")),
];
const PACKAGES: [&str; 7] = [
    "containerd",
    "runc",
    "containernetworking-plugins",
    "kubernetes-client",
    "busybox-static",
    "nginx",
    "libnginx-mod-stream",
];
/// haproxy, and the libraries of its that a base system lacks.
const BALANCER_PACKAGES: [&str; 4] =
    ["haproxy", "liblua5.3-0", "libopentracing-c-wrapper0", "libopentracing1"];
/// How long packing may take.
pub(super) const MAKE: Duration = Duration::from_secs(600);

/// The directory of what was packed.
#[derive(Debug, Clone)]
pub(crate) struct Artefacts(PathBuf);

impl Artefacts {
    /// Where the archives are; for a packaged lab, its repository.
    pub(crate) fn directory(&self) -> &Path {
        &self.0
    }

    /// An archive of files, rooted at `/`.
    pub(super) fn host(&self) -> PathBuf {
        self.0.join("host.tar")
    }

    /// An archive of haproxy's files, rooted at `/`.
    pub(super) fn balancer(&self) -> PathBuf {
        self.0.join("balancer.tar")
    }

    /// An image in the form of `docker save`.
    pub(super) fn image(&self, name: &str) -> PathBuf {
        self.0.join(format!("{name}.tar"))
    }
}

/// Everything, with an etcd image from `etcd`'s programs. `image` is the host image: what is
/// linked against libraries takes them from there.
pub(crate) async fn need(spec: &Spec, etcd: &Path, image: &str) -> Result<Artefacts, LabError> {
    if spec.is_packaged() {
        return packaged::repository::need(spec, etcd, image).await.map(Artefacts);
    }
    let programs = programs::of(spec.kubernetes_release).await?;
    runtime::need(spec.runtime).await?;
    let runtime = runtime::containerd(spec).await?.unwrap_or_else(|| programs.clone());
    let built = format!("{}{}", programs.display(), runtime.display());
    let configuration: String = CONFIGURATION.iter().map(|(_, text)| *text).collect();
    let packages = PACKAGES.concat() + &BALANCER_PACKAGES.concat();
    let containerd = config::containerd(spec);
    let scripts = [PACK, IMAGE_FUNCTIONS, IMAGES, BALANCER].concat();
    let recipe = [&built, &scripts, &configuration, &containerd, &packages, image];
    let key = cache::key(&recipe);
    let name = format!("kubernetes-host-{key}-etcd-{}", spec.etcd_version.number());
    let making = Making { spec, etcd, programs: &programs, runtime: &runtime, image };
    cache::need(&name, async |place| making.make(place).await).await.map(Artefacts)
}

/// What everything is packed from.
struct Making<'a> {
    spec: &'a Spec,
    etcd: &'a Path,
    programs: &'a Path,
    /// Where containerd's binaries are, unless they are Debian's.
    runtime: &'a Path,
    image: &'a str,
}

impl Making<'_> {
    async fn make(&self, place: &Path) -> Result<(), LabError> {
        tracing::info!("packing Kubernetes' binaries and images");
        let work = cache::workbench()?;
        let packages = debian::unpack(SUITE, &PACKAGES, &work.path().join("debian")).await?;
        let (configuration, out) = (work.path().join("configuration"), work.path().join("out"));
        for directory in [&configuration, &out] {
            std::fs::create_dir(directory).map_err(LabError::file("create", directory))?;
        }
        let containerd = config::containerd(self.spec);
        for (name, text) in CONFIGURATION.into_iter().chain([("config.toml", &*containerd)]) {
            let path = configuration.join(name);
            std::fs::write(&path, text).map_err(LabError::file("write", &path))?;
        }
        let pack = Process::new("sh").args(["-s"]).args([&packages, self.programs, self.runtime]);
        pack.arg(&configuration)
            .arg(out.join("host.tar"))
            .input(PACK)
            .deadline(MAKE)
            .output()
            .await?;
        let haproxy = work.path().join("haproxy");
        let haproxy = debian::unpack(SUITE, &BALANCER_PACKAGES, &haproxy).await?;
        let pack = Process::new("sh").args(["-s"]).arg(haproxy).arg(out.join("balancer.tar"));
        pack.input(BALANCER).deadline(MAKE).output().await?;
        let release = self.spec.release();
        let names =
            [release.registry, release.version, release.pause, self.spec.etcd_version.number()];
        let inputs = [(self.programs, "/programs"), (self.etcd, "/etcd"), (&packages, "/packages")];
        make_images(self.image, IMAGES, &names, &inputs, &out).await?;
        std::fs::rename(&out, place).map_err(LabError::file("write", place))
    }
}

/// Runs a script that writes image archives to `out`, in a container of the host image. `inputs` are the directories
/// that it reads, each with its path in the container.
pub(crate) async fn make_images(
    host_image: &str,
    script: &str,
    arguments: &[&str],
    inputs: &[(&Path, &str)],
    out: &Path,
) -> Result<(), LabError> {
    let (user, group) = (rustix::process::geteuid(), rustix::process::getegid());
    let user = format!("{}:{}", user.as_raw(), group.as_raw());
    Process::docker()
        .args(["run", "--rm", "--interactive", "--network", "none", "--user", &user])
        .args(inputs.iter().map(|(from, to)| format!("--volume={}:{to}:ro", from.display())))
        .args([&format!("--volume={}:/images", out.display()), host_image, "sh", "-s"])
        .args(arguments)
        .input(format!("{IMAGE_FUNCTIONS}{script}"))
        .deadline(MAKE)
        .output()
        .await
        .map(drop)
}

//! Builds and caches what the hosts of a packaged lab install and pull: an apt repository in `packages/`, and the
//! storage of a registry in `registry/`.

use super::super::artefacts::{IMAGE_FUNCTIONS, IMAGES, MAKE, make_images};
use super::super::install::{KUBEADM_DROP_IN, KUBEADM_UNIT};
use super::super::{programs, runtime};
use super::{REGISTRY, endpoint};
use crate::process::Process;
use crate::{LabError, Spec, cache, debian, image};
use std::path::{Path, PathBuf};

const PACKAGES: &str = include_str!("../../scripts/kube/packaged/make-packages.sh");
const STORE: &str = include_str!("../../scripts/kube/packaged/store-functions.sh");
const STAND_INS: &str = include_str!("../../scripts/kube/packaged/stand-ins.sh");
/// The units of the lab's own packages, by name.
const UNITS: [(&str, &str); 3] = [
    ("kubelet.service", KUBEADM_UNIT),
    ("10-kubeadm.conf", KUBEADM_DROP_IN),
    ("containerd.service", include_str!("../../scripts/kube/containerd.service")),
];
/// Debian's packages that hosts can install.
const OFFERED: [&str; 5] = ["containerd", "runc", "keepalived", "haproxy", "docker-registry"];
/// Debian's packages whose files go into the lab's own packages and images.
const UNPACKED: [&str; 4] =
    ["containernetworking-plugins", "busybox-static", "nginx", "libnginx-mod-stream"];

/// Returns the directory of the repository, with an etcd image of the binaries in `etcd`.
pub(in super::super) async fn need(
    spec: &Spec,
    etcd: &Path,
    host_image: &str,
) -> Result<PathBuf, LabError> {
    let mut releases = Vec::new();
    for minor in [spec.kubernetes_release]
        .into_iter()
        .chain(spec.kubernetes_release.next().filter(|_| spec.upgradable))
    {
        releases.push((minor.details(), programs::of(minor).await?));
    }
    let containerd = runtime::containerd(spec).await?.unwrap_or_default();
    let debian = from_debian(host_image).await?;
    let kube_vip = endpoint::need_kube_vip().await?;
    let tag = etcd_tag(etcd).await?;
    let inputs =
        releases.iter().map(|(_, programs)| programs).chain([&containerd, &debian, &kube_vip]);
    let inputs: String = inputs.map(|path| path.to_string_lossy()).collect();
    let images = [STORE, IMAGES, STAND_INS].concat();
    let units: String = UNITS.iter().map(|(_, text)| *text).collect();
    let key = cache::key(&[&inputs, &tag, PACKAGES, &units, IMAGE_FUNCTIONS, &images, REGISTRY]);
    let name = format!("packaged-{}-{key}", spec.release().version);
    cache::filled(&name, async |out| {
        tracing::info!("making Kubernetes' packages and images");
        let units = cache::workbench()?;
        for (name, text) in UNITS {
            let path = units.path().join(name);
            std::fs::write(&path, text).map_err(LabError::file("write", &path))?;
        }
        let (registry, unpacked) = (out.join("registry"), debian.join("unpacked"));
        std::fs::create_dir(&registry).map_err(LabError::file("create", &registry))?;
        for (release, programs) in &releases {
            let names = [REGISTRY, release.version, release.pause, &tag];
            let inputs = [
                (&**programs, "/programs"),
                (etcd, "/etcd"),
                (&unpacked, "/packages"),
                (&kube_vip, "/kube-vip"),
            ];
            make_images(host_image, &images, &names, &inputs, &registry).await?;
        }
        let mut pack = Process::new("sh").arg("-s").args([out, &debian, units.path(), &containerd]);
        for (release, programs) in &releases {
            pack = pack.arg(release.version).arg(programs);
        }
        pack.input(PACKAGES).deadline(MAKE).output().await.map(drop)
    })
    .await
}

/// The tag of the image of the etcd binaries in `etcd`. `kubeadm upgrade` needs a full version there.
pub(in super::super) async fn etcd_tag(etcd: &Path) -> Result<String, LabError> {
    let said = Process::new(etcd.join("etcd")).arg("--version").output().await?;
    let version = said.lines().find_map(|line| line.strip_prefix("etcd Version: "));
    let version = version.ok_or_else(|| LabError::invalid("`etcd --version` names no version"))?;
    Ok(format!("{version}-0"))
}

/// A directory with [`OFFERED`] and the dependencies that the host image lacks in `offered/`, and the files of
/// [`UNPACKED`] in `unpacked/`.
async fn from_debian(host_image: &str) -> Result<PathBuf, LabError> {
    let key = cache::key(&[host_image, &OFFERED.concat(), &UNPACKED.concat()]);
    cache::filled(&format!("packages-{}-{key}", image::SUITE), async |out| {
        tracing::info!("fetching packages from Debian {}", image::SUITE);
        let status =
            ["run", "--rm", "--network", "none", host_image, "cat", "/var/lib/dpkg/status"];
        let status = Process::docker().args(status).output().await?;
        let work = cache::workbench()?;
        let (one, other) = (work.path().join("offered"), work.path().join("unpacked"));
        let offered = debian::download(image::SUITE, &OFFERED, &status, &one).await?;
        let unpacked = debian::unpack(image::SUITE, &UNPACKED, &other).await?;
        for (from, name) in [(offered, "offered"), (unpacked, "unpacked")] {
            std::fs::rename(from, out.join(name)).map_err(LabError::file("write", out))?;
        }
        Ok(())
    })
    .await
}

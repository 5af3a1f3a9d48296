//! Installs the add-ons that production clusters have: kube-proxy, Flannel, CoreDNS, metrics-server and
//! local-path-provisioner. They are built from their Go modules and installed from their projects' own manifests.

use super::artefacts::{IMAGE_FUNCTIONS, make_images};
use super::install::load_images;
use crate::container::{container, here_document, script};
use crate::process::Process;
use crate::{Lab, LabError, Spec, cache};
use futures_util::future::try_join_all;
use std::path::{Path, PathBuf};
use std::time::Duration;

const BUILD: &str = include_str!("../scripts/kube/addons/build.sh");
const IMAGES: &str = include_str!("../scripts/kube/addons/make-images.sh");
const INSTALL: &str = include_str!("../scripts/kube/addons/install.sh");
const KUSTOMIZATION: &str = include_str!("../scripts/kube/addons/kustomization.yml");
/// Of CoreDNS, Flannel, metrics-server and local-path-provisioner.
const RELEASES: [&str; 4] = ["1.13.2", "0.28.4", "0.8.1", "0.0.37"];
/// Where the first control plane keeps the manifests.
const MANIFESTS: &str = "/root/addons";
const BUILD_DEADLINE: Duration = Duration::from_secs(3600);
const INSTALL_DEADLINE: Duration = Duration::from_mins(15);

/// The add-ons in the cache.
pub(crate) struct Addons {
    /// A directory with the projects' manifests.
    manifests: PathBuf,
    /// An archive with all images.
    images: PathBuf,
}

impl Addons {
    /// Builds them unless the cache has them. Their iptables comes from `host_image`.
    pub(crate) async fn need(spec: &Spec, host_image: &str) -> Result<Self, LabError> {
        let kubernetes = spec.release().version;
        let name = format!("addons-{}", cache::key(&[kubernetes, &RELEASES.concat(), BUILD]));
        let built = cache::need(&name, async |place| build(kubernetes, place).await).await?;
        let pack = async |out: &Path| {
            make_images(host_image, IMAGES, &[], &[(&built, "/addons")], out).await
        };
        let key = cache::key(&[IMAGE_FUNCTIONS, IMAGES, host_image]);
        let packed = cache::filled(&format!("{name}-images-{key}"), pack).await?;
        Ok(Self { manifests: built.join("manifests"), images: packed.join("addons.tar") })
    }

    /// Installs them in a running cluster, and waits until all of them serve.
    pub(crate) async fn install(&self, lab: &Lab) -> Result<(), LabError> {
        tracing::info!("installing the add-ons");
        let mut nodes = lab.hosts().iter().filter(|host| host.role.is_node());
        let load =
            |host| load_images(lab.name(), lab.state.spec.runtime, host, self.images.clone());
        try_join_all(nodes.clone().map(load)).await?;
        let Some(first) = nodes.next() else { return Ok(()) };
        let target = format!("{}:{MANIFESTS}", container(lab.name(), &first.name));
        Process::docker().arg("cp").arg(&self.manifests).arg(target).output().await?;
        let changes = here_document(&format!("{MANIFESTS}/kustomization.yml"), KUSTOMIZATION);
        let install = format!("set -eu\n{changes}cd {MANIFESTS}\n{INSTALL}");
        script(lab.name(), &first.name, &install)
            .deadline(INSTALL_DEADLINE)
            .output()
            .await
            .map(drop)
    }
}

async fn build(kubernetes: &str, place: &Path) -> Result<(), LabError> {
    tracing::info!("building the add-ons from source; this is done once and takes minutes");
    let work = cache::workbench()?;
    let out = work.path().join("out");
    let build = Process::new("nice").args(["sh", "-s", kubernetes]).args(RELEASES).arg(&out);
    build.directory(work.path()).input(BUILD).deadline(BUILD_DEADLINE).output().await?;
    std::fs::rename(&out, place).map_err(LabError::file("write", place))
}

//! Builds a cluster with Kubespray itself, from a checkout and its sample inventory.
//!
//! The lab gives Kubespray empty hosts, [variables](inventory), and a local mirror of files and images. The mirror is
//! served only while a playbook runs. The installed hosts are cached as a [`snapshot`].

pub(super) mod inventory;
mod snapshot;

use super::network::Subnet;
use super::process::Process;
use super::state::write;
use super::{Kubespray, Lab, LabError, Spec, cache, kube};
use rrecover_base::quote;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Below the lab's directory: the script `play`, and what it needs.
pub(super) const DIRECTORY: &str = "kubespray";
/// What Kubespray needs on a host beyond the packages of every lab.
pub(super) const PACKAGES: &[&str] = &["python3", "python3-apt", "iputils-ping", "rsync"];
/// Runs on a host before systemd.
pub(super) const KERNEL: &str = include_str!("../scripts/kubespray/kernel.sh");
const MIRROR: &str = include_str!("../scripts/kubespray/mirror.py");
const PLAY: &str = include_str!("../scripts/kubespray/play.sh");
const DOWNLOADS: &str = include_str!("../scripts/kubespray/downloads.yml");
/// Without it, Ansible starts Python anew for every task.
const MITOGEN: &str = "mitogen==0.3.54";
const MIRROR_PORT: u16 = 5080;
/// Longer than the deadline in `play`, which also ends Ansible's workers.
const DEADLINE: Duration = Duration::from_secs(4000);

/// Kubespray, with what it needs from the cache.
pub(super) struct Installer {
    kubespray: Kubespray,
    /// The interpreter that the packages were installed for. With pyenv, `python3` depends on the directory.
    python: String,
    /// A directory of Python packages.
    ansible: PathBuf,
    /// The directory that is served.
    mirror: PathBuf,
}

impl Installer {
    /// Installs the Ansible that the checkout requires and packs the mirror, unless the cache has them.
    pub(super) async fn need(
        kubespray: &Kubespray,
        spec: &Spec,
        etcd: &Path,
        images: &kube::Artefacts,
    ) -> Result<Self, LabError> {
        let checkout = &kubespray.checkout;
        let checkout = checkout.canonicalize().map_err(LabError::file("resolve", checkout))?;
        let requirements = checkout.join("requirements.txt");
        let version = Process::new("python3").arg("--version").output().await?;
        let own = Process::new("python3").args(["-c", "import sys; print(sys.executable)"]);
        let python = own.output().await?.trim().to_owned();
        let key = cache::key(&[&read(&requirements)?, MITOGEN, &version]);
        let ansible = cache::filled(&format!("kubespray-ansible-{key}"), async |out| {
            tracing::info!("installing Ansible for Kubespray");
            let pip = Process::new("python3").args(["-m", "pip", "install", MITOGEN, "--target"]);
            pip.arg(out).arg("-r").arg(&requirements).deadline(DEADLINE).output().await.map(drop)
        })
        .await?;
        let binaries = kube::programs_of(spec.kubernetes_release).await?;
        let key = cache::key(&[MIRROR, &images.directory().to_string_lossy()]);
        let mirror = cache::filled(&format!("kubespray-mirror-{key}"), async |out| {
            let pack = Process::new("python3").args(["-", "pack"]).input(MIRROR).deadline(DEADLINE);
            pack.args([out, &binaries, etcd, images.directory()]).output().await.map(drop)
        })
        .await?;
        Ok(Self { kubespray: Kubespray { checkout, ..*kubespray }, python, ansible, mirror })
    }

    /// Makes a cluster of the lab's empty hosts, and waits until its nodes are ready.
    pub(super) async fn install(&self, lab: &Lab) -> Result<(), LabError> {
        let gateway = Subnet::parse(&lab.state.subnet, false)?.gateway();
        let address = format!("{gateway}:{MIRROR_PORT}");
        let variables = inventory::write_variables(lab, self, &address).await?;
        let play = self.write_play(lab, &address)?;
        let git = Process::new("git").directory(&self.kubespray.checkout);
        let commit = git.clone().args(["rev-parse", "HEAD"]).output().await?;
        let changes = git.args(["diff", "HEAD"]).output().await?;
        let hosts = inventory::hosts_file(&lab.state, false);
        let recipe = [&commit, &changes, &variables, &hosts, &lab.state.image];
        snapshot::restore_or(lab, &recipe.map(String::as_str), build(&play)).await?;
        let nodes = lab.hosts().iter().filter(|host| host.role.is_node());
        lab.wait_ready(&nodes.map(|host| host.name.as_str()).collect::<Vec<_>>()).await
    }

    /// Writes the script that runs a playbook with the mirror at `address`, and returns its path.
    fn write_play(&self, lab: &Lab, address: &str) -> Result<PathBuf, LabError> {
        let directory = lab.directory().join(DIRECTORY);
        std::fs::create_dir(&directory).map_err(LabError::file("create", &directory))?;
        write(&directory.join("mirror.py"), MIRROR)?;
        write(&directory.join("downloads.yml"), DOWNLOADS)?;
        let [checkout, ansible, mirror] = [&self.kubespray.checkout, &self.ansible, &self.mirror]
            .map(|path| quote(&path.to_string_lossy()));
        let python = quote(&self.python);
        let settings = format!(
            "CHECKOUT={checkout} PYTHON={python} PYTHONPATH={ansible} MIRROR={mirror} ADDRESS={address}"
        );
        let play = directory.join("play");
        write(&play, &format!("#!/bin/sh\n{settings}\n{PLAY}"))?;
        std::fs::set_permissions(&play, std::fs::Permissions::from_mode(0o755))
            .map_err(LabError::file("write", &play))?;
        Ok(play)
    }
}

/// Runs `cluster.yml`. Its output goes to the cache, because a lab that fails to start is deleted.
async fn build(play: &Path) -> Result<(), LabError> {
    let log = cache::directory()?.join("kubespray.log");
    let see = format!("its output is in {}", log.display());
    tracing::info!("running Kubespray; this is done once and takes ten minutes; {see}");
    let run = Process::new("sh").args(["-c", r#""$0" cluster.yml >"$1" 2>&1"#]).args([play, &log]);
    let status = run.deadline(DEADLINE).finish().await?.status;
    if status.success() {
        return Ok(());
    }
    Err(LabError::Command {
        command: "cluster.yml".to_owned(),
        status: status.to_string(),
        said: see,
    })
}

fn read(path: &Path) -> Result<String, LabError> {
    std::fs::read_to_string(path).map_err(LabError::file("read", path))
}

/// Copies a file or a directory into a directory.
async fn copy(source: &Path, into: &Path) -> Result<(), LabError> {
    Process::new("cp").arg("-R").args([source, into]).output().await.map(drop)
}

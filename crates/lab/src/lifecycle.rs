//! Boots a lab (image, network, hosts in parallel, keys, etcd), and removes it.

use super::inventory::write_all;
use super::network::{label, object};
use super::process::Process;
use super::server::Server;
use super::state::{Host, Role, State};
use super::{
    Flavour, Lab, LabError, Spec, container, image, install_etcd, keys, kube, kubespray, network,
    openshift3, plan, prerequisites, programs, rke1,
};
use futures_util::future::try_join_all;
use rrecover_base::redact::Secret;
use std::path::{Path, PathBuf};

/// Everything that a lab writes into its directory, besides the inventory.
const WRITTEN: [&str; 7] =
    [kubespray::DIRECTORY, "key", "key.pub", "pki", "writers", "become-password", "lab.json"];

impl Lab {
    /// Boots a lab and waits until its etcd is healthy and every node of its Kubernetes ready. When that fails, nothing of it is left.
    pub async fn up(spec: Spec) -> Result<Self, LabError> {
        spec.check()?;
        let directory = directory_of(&spec.name, spec.directory.as_deref())?;
        prerequisites::need_docker().await?;
        if spec.kubernetes.is_some() || spec.flavour == Flavour::Rke2 {
            prerequisites::need_inotify()?;
        }
        if network::directory(&spec.name).await?.is_some() {
            return Err(LabError::Exists { name: spec.name });
        }
        need_empty(&directory)?;
        let image = image::need().await?;
        let artefacts = Box::pin(Artefacts::need(&spec, &image)).await?;
        let packages = if spec.kubespray.is_some() { kubespray::PACKAGES } else { &[] };
        let image = image::with(packages, spec.host_tools).await?;
        let name = spec.name.clone();
        match boot(spec, &directory, image, &artefacts).await {
            Ok(lab) => Ok(lab),
            Err(error) => {
                // Report the first error; `lab down` will name anything that cannot be removed.
                drop(Self::remove(&name).await);
                drop(remove_files(&directory));
                Err(error)
            }
        }
    }

    /// Takes the lab away: containers, volumes, network and the files it wrote.
    pub async fn down(self) -> Result<(), LabError> {
        Self::remove(self.name()).await.map(drop)
    }

    /// Removes a lab by name, even if its files are lost or its boot was interrupted. Returns
    /// whether the lab existed.
    pub async fn remove(name: &str) -> Result<bool, LabError> {
        super::spec::check_name(name)?;
        let directory = network::directory(name).await?;
        remove_hosts(name).await?;
        let Some(directory) = directory else { return Ok(false) };
        remove_files(&directory)?;
        // Last: until then the lab can be found, and removed again.
        Process::docker().args(["network", "rm", &object(name)]).output().await?;
        Ok(true)
    }
}

/// Where a lab's files are: as given, else `./.lab/NAME`.
pub(super) fn directory_of(name: &str, given: Option<&Path>) -> Result<PathBuf, LabError> {
    let directory = given.map_or_else(|| Path::new(".lab").join(name), Path::to_owned);
    let absolute =
        std::path::absolute(&directory).map_err(LabError::file("resolve", &directory))?;
    // The path stands in OpenSSH options, YAML and Docker's `-v`, each with quoting of its own.
    let plain = |c: char| c.is_alphanumeric() || "/._-+@".contains(c);
    match absolute.to_str() {
        Some(text) if text.chars().all(plain) => Ok(absolute),
        _ => {
            let path = absolute.display();
            let rule = "use letters, digits and `/._-+@`";
            Err(LabError::invalid(format!("`{path}` is not a valid lab directory; {rule}")))
        }
    }
}

fn need_empty(directory: &Path) -> Result<(), LabError> {
    std::fs::create_dir_all(directory).map_err(LabError::file("create", directory))?;
    let mut entries = std::fs::read_dir(directory).map_err(LabError::file("read", directory))?;
    if entries.next().is_some() {
        let path = directory.display();
        return Err(LabError::invalid(format!("`{path}` is not empty; name a new `--dir`")));
    }
    Ok(())
}

/// What is built once and put on hosts.
struct Artefacts {
    etcd: PathBuf,
    kubernetes: Option<kube::Artefacts>,
    addons: Option<kube::Addons>,
    kubespray: Option<kubespray::Installer>,
}

impl Artefacts {
    async fn need(spec: &Spec, image: &str) -> Result<Self, LabError> {
        let etcd = programs::need(spec.etcd_version).await?;
        if let Some(server) = Server::of(spec) {
            server.need().await?;
        }
        if spec.flavour == Flavour::Rke2 {
            kube::rke2::need().await?;
        }
        let kubernetes = match &spec.kubernetes {
            Some(_) if spec.runs_rke() => rke1::need(spec, image).await.map(|_| None)?,
            Some(_) => Some(kube::need(spec, &etcd, image).await?),
            None => None,
        };
        let addons = if spec.addons { Some(kube::Addons::need(spec, image).await?) } else { None };
        if let (Some(wanted), Some(images)) = (&spec.kubespray, &kubernetes) {
            let kubespray = Some(kubespray::Installer::need(wanted, spec, &etcd, images).await?);
            return Ok(Self { etcd, kubernetes: None, addons, kubespray });
        }
        Ok(Self { etcd, kubernetes, addons, kubespray: None })
    }

    /// The directory that the hosts of a packaged lab mount.
    fn repository(&self, spec: &Spec) -> Option<PathBuf> {
        self.kubernetes
            .as_ref()
            .filter(|_| spec.is_packaged())
            .map(|one| one.directory().to_owned())
    }
}

async fn boot(
    spec: Spec,
    directory: &Path,
    image: String,
    artefacts: &Artefacts,
) -> Result<Lab, LabError> {
    let subnet = network::create(&spec.name, directory, spec.subnet.as_deref(), spec.ipv6).await?;
    let mut state =
        State::new(spec.clone(), subnet.to_string(), image, plan::hosts(&subnet, &spec));
    state.repository = artefacts.repository(&spec);
    // Saved first, so that a lab whose boot is interrupted can still be removed.
    state.save(directory)?;
    let names: Vec<&str> = state.hosts.iter().map(|host| host.name.as_str()).collect();
    tracing::info!("booting {} on {subnet}", names.join(", "));
    let password = spec.sudo_password.then(keys::password).transpose()?;
    // Kubespray and RKE get empty hosts, and a packaged lab sets up its own etcd.
    let has_own_etcd = spec.kubespray.is_some() || spec.runs_rke() || spec.is_packaged();
    let those = |wanted: fn(&Host) -> bool| -> Vec<Host> {
        state.hosts.iter().filter(|host| !has_own_etcd && wanted(host)).cloned().collect()
    };
    let members = those(|host| host.member);
    let clients = if spec.is_stacked() {
        Vec::new()
    } else {
        those(|host| host.role == Role::ControlPlane && !host.member)
    };
    let create = state.hosts.iter().map(|one| container::create(&state, one));
    let keys = keys::make(&spec.name, directory, &state.image, &members, &clients);
    tokio::try_join!(try_join_all(create), keys)?;
    if let Some(password) = &password {
        save_password(directory, password)?;
    }
    tracing::info!("installing etcd and SSH keys");
    let pki = directory.join("pki");
    let key = public_key(directory)?;
    let prepare = state.hosts.iter().map(|one| async {
        let keys = container::prepare(&spec, one, &key, password.as_ref()).await?;
        if spec.runs_rke() && !one.role.is_in_front() {
            rke1::prepare(&state, one).await?;
        } else if members.contains(one) {
            install_etcd::install(&spec, one, &members, &artefacts.etcd, &pki).await?;
        } else if clients.contains(one) {
            install_etcd::install_client(&spec.name, one, &pki).await?;
        }
        if let (Some(kubernetes), Some(artefacts)) = (&spec.kubernetes, &artefacts.kubernetes) {
            if spec.flavour == Flavour::Okd3 {
                openshift3::install(&spec, one, &state.hosts, artefacts, &pki).await?;
            } else {
                kube::install(&spec, kubernetes, one, &state.hosts, artefacts).await?;
            }
        }
        Ok::<_, LabError>((one.name.clone(), keys))
    });
    state.host_keys = try_join_all(prepare).await?.into_iter().collect();
    try_join_all(members.iter().map(|one| install_etcd::start(&spec, one))).await?;
    write_all(directory, &state)?;
    state.save(directory)?;
    let lab = Lab { directory: directory.to_owned(), state };
    if !members.is_empty() {
        tracing::info!("waiting for etcd to become healthy");
        lab.wait_healthy().await?;
    }
    start_kubernetes(&lab, artefacts).await?;
    Ok(lab)
}

/// Starts Kubernetes and its add-ons, if the lab has them.
async fn start_kubernetes(lab: &Lab, artefacts: &Artefacts) -> Result<(), LabError> {
    if let Some(kubespray) = &artefacts.kubespray {
        return Box::pin(kubespray.install(lab)).await;
    }
    let spec = &lab.state.spec;
    match &spec.kubernetes {
        Some(_) if spec.flavour == Flavour::Okd3 => openshift3::wait(lab).await?,
        Some(_) if spec.runs_rke() => rke1::up(lab).await?,
        Some(kubernetes) => kube::boot(lab, kubernetes).await?,
        None => {}
    }
    // These stand-ins have no API server that stores objects, and an etcd without this key is refused as empty.
    let has_no_api = spec.kubernetes.is_none()
        && matches!(spec.flavour, Flavour::Openshift4 | Flavour::Microshift);
    if has_no_api || spec.flavour == Flavour::Okd3 {
        lab.etcdctl("node1", "put /kubernetes.io/namespaces/kube-system stand-in").await?;
    }
    match &artefacts.addons {
        Some(addons) => addons.install(lab).await,
        None => Ok(()),
    }
}

/// The lab's public key.
pub(super) fn public_key(directory: &Path) -> Result<String, LabError> {
    let path = directory.join("key.pub");
    std::fs::read_to_string(&path).map_err(LabError::file("read", &path))
}

/// The sudo password of a lab that has one.
pub(super) fn saved_password(directory: &Path, spec: &Spec) -> Result<Option<Secret>, LabError> {
    if !spec.sudo_password {
        return Ok(None);
    }
    let path = directory.join("become-password");
    let text = std::fs::read_to_string(&path).map_err(LabError::file("read", &path))?;
    Ok(Some(Secret::new(text.trim())))
}

fn save_password(directory: &Path, password: &Secret) -> Result<(), LabError> {
    use std::os::unix::fs::OpenOptionsExt as _;
    let path = directory.join("become-password");
    let mut options = std::fs::OpenOptions::new();
    let file = options.write(true).create_new(true).mode(0o600).open(&path);
    file.and_then(|mut file| {
        std::io::Write::write_all(&mut file, format!("{}\n", password.expose()).as_bytes())
    })
    .map_err(LabError::file("write", &path))
}

/// Removes every container and volume that carries the lab's label.
async fn remove_hosts(lab: &str) -> Result<(), LabError> {
    container::remove_containers(&list(&["ps", "--all", "--quiet"], lab).await?).await?;
    let volumes = list(&["volume", "ls", "--quiet"], lab).await?;
    if !volumes.is_empty() {
        Process::docker().args(["volume", "rm"]).args(&volumes).output().await?;
    }
    Ok(())
}

async fn list(command: &[&str], lab: &str) -> Result<Vec<String>, LabError> {
    let filter = format!("label={}", label(lab));
    let ids = Process::docker().args(command).args(["--filter", &filter]).output().await?;
    Ok(ids.split_whitespace().map(str::to_owned).collect())
}

/// Removes only the files that the lab wrote.
fn remove_files(directory: &Path) -> Result<(), LabError> {
    for name in WRITTEN.iter().chain(&super::inventory::WRITTEN).chain(&rke1::LINKS) {
        let path = directory.join(name);
        let removed = if path.is_dir() {
            std::fs::remove_dir_all(&path)
        } else {
            std::fs::remove_file(&path)
        };
        match removed {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(LabError::File { action: "remove", path, source: error });
            }
            _ => {}
        }
    }
    // Fails if the directory has other files, which are kept.
    drop(std::fs::remove_dir(directory));
    Ok(())
}

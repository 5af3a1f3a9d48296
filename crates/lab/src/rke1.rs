//! Lets the real RKE 1 build a lab's cluster with `rke up`. The images are assembled here, and loaded in place of a pull.

use super::container::{container, unpack};
use super::process::Process;
use super::state::{Host, State};
use super::{Lab, LabError, Runtime, Spec, cache, debian, install_docker, kube};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

const RELEASE: &str = "1.6.2";
const BUILD: &str = include_str!("scripts/rke1/build.sh");
const IMAGES: &str = include_str!("scripts/rke1/make-images.sh");
const HOST: &str = include_str!("scripts/rke1/host.sh");
const SETTINGS: &str = include_str!("scripts/rke1/cluster.yml");
const PACKAGES: [&str; 4] =
    ["busybox-static", "nginx", "libnginx-mod-stream", "containernetworking-plugins"];
/// The build and `rke up` each take three minutes on two idle processors.
const DEADLINE: Duration = Duration::from_mins(30);

/// The links to binaries in the lab's directory.
pub(super) const LINKS: [&str; 2] = ["rke", "kubectl"];
/// What a script begins with to call `etcdctl` on a member. Like a real one, the host itself has none.
pub(super) const ETCDCTL: &str =
    "etcdctl() { docker exec -i etcd etcdctl --dial-timeout=20s --command-timeout=20s \"$@\"; }\n";
/// Prints the state of a host's containers, in the words of `lab status`.
pub(super) const STATUS: &str = "for name in etcd kubelet; do
        case $(docker container inspect --format '{{.State.Running}}' $name) in
        true) echo $name active ;; false) echo $name inactive ;; *) echo $name absent ;; esac
    done
    docker exec etcd etcdctl --dial-timeout=3s --command-timeout=5s endpoint health >&2 && echo healthy
    docker exec kube-apiserver kubectl --kubeconfig /etc/kubernetes/ssl/kubecfg-kube-node.yaml --request-timeout 5s \
        get --raw /readyz >&2 && echo ready";

impl Spec {
    /// Whether the real RKE builds the cluster. Without Kubernetes, the lab has a stand-in for its etcd.
    pub(super) fn runs_rke(&self) -> bool {
        self.flavour == super::Flavour::Rke1 && self.kubernetes.is_some()
    }
}

/// The names of the images for Kubernetes, etcd, pause and RKE's tools. RKE chooses flags by their tags, so etcd's is
/// the one that RKE has, and not the version of Debian's binary.
fn images(spec: &Spec) -> [String; 4] {
    [
        format!("rancher/hyperkube:v{}-rancher1", spec.release().version),
        format!("rancher/mirrored-coreos-etcd:v{}.12", spec.etcd_version.number()),
        "rancher/mirrored-pause:3.7".to_owned(),
        "rancher/rke-tools:v0.1.100".to_owned(),
    ]
}

/// Returns the directory with RKE's binary and kube-proxy.
async fn binaries(spec: &Spec) -> Result<PathBuf, LabError> {
    let kubernetes = spec.release().version;
    let name = format!("rke-{RELEASE}-{}", cache::key(&[kubernetes, BUILD]));
    cache::filled(&name, async |out| {
        tracing::info!("building RKE from its Go module; this is done once");
        let work = cache::workbench()?;
        let build = Process::new("nice").args(["sh", "-s", RELEASE, kubernetes]).arg(out);
        build.directory(work.path()).input(BUILD).deadline(DEADLINE).output().await.map(drop)
    })
    .await
}

/// Returns the directory with the archives `images.tar` and `host.tar`. `image` is the host image.
pub(super) async fn need(spec: &Spec, image: &str) -> Result<PathBuf, LabError> {
    let programs = kube::programs_of(spec.kubernetes_release).await?;
    let (rke, etcd) = (binaries(spec).await?, super::programs::need(spec.etcd_version).await?);
    let cri_dockerd = kube::cri_dockerd().await?;
    let inputs = [
        (&*programs, "/programs"),
        (&rke, "/rke"),
        (&etcd, "/etcd"),
        (&cri_dockerd, "/cri-dockerd"),
    ];
    let names = images(spec);
    let recipe =
        [&format!("{inputs:?}{names:?}{PACKAGES:?}"), kube::IMAGE_FUNCTIONS, IMAGES, image];
    cache::filled(&format!("rke-images-{}", cache::key(&recipe)), async |out| {
        tracing::info!("assembling RKE's images");
        let work = cache::workbench()?;
        let packages = debian::unpack(super::image::SUITE, &PACKAGES, work.path()).await?;
        let inputs = [&inputs[..], &[(&packages, "/packages")]].concat();
        kube::make_images(image, IMAGES, &names.each_ref().map(String::as_str), &inputs, out).await
    })
    .await
}

/// Gives a host what RKE's users give a new one: Docker, and a source of images.
pub(super) async fn prepare(state: &State, host: &Host) -> Result<(), LabError> {
    let lab = &state.spec.name;
    let archives = need(&state.spec, &state.image).await?;
    install_docker::install(lab, host).await?;
    unpack(lab, host, &archives.join("host.tar")).await?;
    let run =
        Process::docker().args(["exec", "--interactive", &container(lab, &host.name), "sh", "-s"]);
    run.input(format!("set -eu\n{}{HOST}", kube::LAB_RUNC)).output().await?;
    kube::load_images(lab, Runtime::Docker, host, archives.join("images.tar")).await
}

/// Runs `rke up`, which leaves its state file and the kubeconfig next to `cluster.yml`.
pub(super) async fn up(lab: &Lab) -> Result<(), LabError> {
    let spec = &lab.state.spec;
    let sources = [binaries(spec).await?, kube::programs_of(spec.kubernetes_release).await?];
    for (name, source) in LINKS.iter().zip(sources) {
        let link = lab.directory.join(name);
        std::os::unix::fs::symlink(source.join(name), &link)
            .map_err(LabError::file("create", &link))?;
    }
    tracing::info!("running `rke up`");
    // BusyBox's `nc` lacks the options of the port check.
    let up = Process::new(lab.directory.join("rke"))
        .args(["up", "--disable-port-check", "--config"])
        .arg(lab.inventory_path());
    up.deadline(DEADLINE).output().await.map(drop)
}

/// Returns `cluster.yml`, with the bastion in front or reaching every host directly.
pub(super) fn cluster_file(directory: &Path, state: &State, bastion: bool) -> String {
    let groups = &state.groups;
    let roles = [
        ("controlplane", &groups.kube_control_plane),
        ("etcd", &groups.etcd),
        ("worker", &groups.kube_node),
    ];
    // RKE asks the members in the order of `nodes`, so that is the order of the group.
    let others = state.hosts.iter().filter(|host| !groups.etcd.contains(&host.name));
    let members =
        groups.etcd.iter().filter_map(|name| state.hosts.iter().find(|host| host.name == *name));
    let mut text = String::from("nodes:\n");
    for Host { name, address, .. } in members.chain(others) {
        let own: Vec<_> =
            roles.iter().filter(|(_, hosts)| hosts.contains(name)).map(|it| it.0).collect();
        if !own.is_empty() {
            let own = own.join(", ");
            let _ = writeln!(
                text,
                "- address: {address}\n  hostname_override: {name}\n  user: rrecover\n  role: [{own}]"
            );
        }
    }
    let key = format!("ssh_key_path: {}/key", directory.display());
    for host in state.hosts.iter().filter(|host| bastion && host.role == super::Role::Bastion) {
        let _ =
            writeln!(text, "bastion_host:\n  address: {}\n  user: rrecover\n  {key}", host.address);
    }
    let _ = writeln!(text, "{key}");
    if state.spec.runs_rke() {
        let [kubernetes, etcd, pause, tools] = images(&state.spec);
        let _ = writeln!(
            text,
            "{SETTINGS}system_images:\n  kubernetes: {kubernetes}\n  etcd: {etcd}\n  pod_infra_container: {pause}"
        );
        for name in ["alpine", "nginx_proxy", "cert_downloader", "kubernetes_services_sidecar"] {
            let _ = writeln!(text, "  {name}: {tools}");
        }
    }
    text
}

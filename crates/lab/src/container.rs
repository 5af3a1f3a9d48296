//! Manages one host: a container that boots systemd, with the setup that all roles share.

use super::network::{Subnet, label, object};
use super::process::{Finished, Process};
use super::state::{Host, Role, State};
use super::{DataDirectory, LabError, Spec, freezer, kube, kubespray};
use rrecover_base::redact::Secret;
use std::fmt;
use std::path::Path;
use std::time::Duration;

/// A host boots in 5 s on an idle machine; many boot side by side on a busy one.
const BOOT: Duration = Duration::from_secs(120);
/// 300 MB go onto a disk that many hosts share.
const UNPACK: Duration = Duration::from_secs(600);
/// A script may wait for a service, or do much: on a busy machine, twenty calls of `etcdctl` take more than a minute.
const SCRIPT: Duration = Duration::from_secs(300);
const PREPARE: &str = include_str!("scripts/prepare-host.sh");
/// The name that stands for the load balancer, as Kubespray calls it by default.
pub(super) const BALANCER_NAME: &str = "lb-apiserver.kubernetes.local";

/// What systemd, sudo and tests of the network need in a container, as arguments of `docker run`, and
/// no more: `--privileged` fails on machines that lack a capability, and the right to set the clock
/// would be one over this machine's clock.
pub const RIGHTS: [&str; 20] = [
    "--cap-add",
    "SYS_ADMIN",
    "--cap-add",
    "NET_ADMIN",
    "--cap-add",
    "SYS_PTRACE",
    "--security-opt",
    "seccomp=unconfined",
    "--security-opt",
    "apparmor=unconfined",
    "--security-opt",
    "systempaths=unconfined",
    "--tmpfs",
    "/run",
    "--tmpfs",
    "/run/lock",
    "--tmpfs",
    "/tmp:exec",
    "--volume",
    "/sys/fs/cgroup:/sys/fs/cgroup:rw",
];

/// Whether a host runs and can be reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Power {
    /// It runs and is on the network.
    On,
    /// It runs and the network is cut.
    Partitioned,
    /// It is on the network and stands still.
    Hanging,
    /// It is off.
    Off,
    /// It does not exist: a replacement failed half-way, or somebody removed it.
    Missing,
}

impl fmt::Display for Power {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::On => "on",
            Self::Partitioned => "partitioned",
            Self::Hanging => "hanging",
            Self::Off => "off",
            Self::Missing => "missing",
        })
    }
}

/// The container's name, which is also its volume's.
pub(super) fn container(lab: &str, host: &str) -> String {
    format!("{}-{host}", object(lab))
}

/// Runs a script on a host as root, whether or not its network works.
pub(super) fn script(lab: &str, host: &str, script: &str) -> Process {
    Process::docker().args(["exec", &container(lab, host), "sh", "-c", script]).deadline(SCRIPT)
}

/// Unpacks an archive, rooted at `/`, on a host.
pub(super) async fn unpack(lab: &str, host: &Host, archive: &Path) -> Result<(), LabError> {
    // On the host `/lib` is a link.
    let unpack = ["tar", "-x", "-C", "/", "--keep-directory-symlink"];
    Process::docker()
        .args(["exec", "--interactive", &container(lab, &host.name)])
        .args(unpack)
        .input_file(archive.to_owned())
        .deadline(UNPACK)
        .output()
        .await
        .map(drop)
}

/// A line of shell and a text that write a file.
pub(super) fn here_document(path: &str, text: &str) -> String {
    let directory = path.rsplit_once('/').map_or("/", |(directory, _)| directory);
    format!("mkdir -p {directory}\ncat >{path} <<'END-OF-FILE'\n{text}END-OF-FILE\n")
}

/// A host's containers have cgroups of their own, which must not mix with those of its siblings: it
/// sees its own part of the tree alone, and may write to it. kubelet reads the kernel's log.
const CONTAINER_RIGHTS: [&str; 6] =
    ["--cgroupns", "private", "--cap-add", "SYSLOG", "--device", "/dev/kmsg"];
/// The engine mounts a private tree read-only. On cgroup v1 systemd would add the controllers that
/// the engine left out, wherever it can make a directory; those would be the machine's own, in which
/// kubelets remove each other's pods. Mounts of a host are seen in its containers.
const CONTAINER_INIT: &str = "tree=/sys/fs/cgroup
awk '$3 ~ /^cgroup2?$/ { print $2 }' /proc/mounts |
    while read -r one; do mount -o remount,bind,rw \"$one\"; done
if [ \"$(stat -f -c %T $tree)\" = tmpfs ]; then
    mkdir -p $tree/unified
    mount -o remount,bind,ro $tree
fi
mount --make-rshared /
exec /sbin/init";

/// Whether a host runs containers, or may do so later.
fn may_run_containers(spec: &Spec, host: &Host) -> bool {
    (spec.kubernetes.is_some() || spec.flavour.runs_containers()) && !host.role.is_in_front()
}

/// Powers a new host on. Its data directory is fresh.
pub(super) async fn create(state: &State, host: &Host) -> Result<(), LabError> {
    let (spec, image) = (&state.spec, state.image.as_str());
    let name = container(&spec.name, &host.name);
    let disks = disks(spec, host);
    for (volume, _) in &disks {
        create_volume(spec, host, volume, image).await?;
    }
    let mut aliases = vec![host.name.as_str()];
    if host.role == Role::Balancer {
        aliases.push(BALANCER_NAME);
    }
    if host.role == Role::Bastion && spec.is_packaged() {
        aliases.push(kube::packaged::REGISTRY_NAME);
    }
    let mount = |path: &Path| format!("--volume={}:{}:ro", path.display(), kube::packaged::MOUNT);
    let run = Process::docker()
        .args(["run", "--detach", "--name", &name, "--hostname", &host.name])
        .args(["--label", &label(&spec.name), "--network", &object(&spec.name)])
        .args([Subnet::option(&host.address), &host.address])
        .args(aliases.iter().flat_map(|alias| ["--network-alias", alias]))
        .args(["--stop-signal", "SIGRTMIN+3"])
        .args(state.repository.as_deref().map(mount))
        .args(
            disks
                .iter()
                .flat_map(|(volume, path)| ["--volume".to_owned(), format!("{volume}:{path}")]),
        );
    // The engine leaves it off but for the interface that it made.
    let ipv6 = ["--sysctl", "net.ipv6.conf.all.disable_ipv6=0", "--sysctl"];
    let ipv6 = ipv6.into_iter().chain(["net.ipv6.conf.default.disable_ipv6=0"]);
    let run = if spec.ipv6 { run.args(ipv6) } else { run };
    let run = if may_run_containers(spec, host) {
        // The last two are the machine's own cgroups.
        let (rights, _) = RIGHTS.split_at(RIGHTS.len() - 2);
        let kernel = if spec.kubespray.is_some() { kubespray::KERNEL } else { "" };
        let init = format!("{kernel}{CONTAINER_INIT}");
        run.args(rights).args(CONTAINER_RIGHTS).args([image, "sh", "-c", &init])
    } else {
        run.args(RIGHTS).arg(image)
    };
    run.output().await.map(drop)
}

/// A host's volumes and where they are. The overlay below is too slow for etcd, and containers
/// cannot be on it.
fn disks(spec: &Spec, host: &Host) -> Vec<(String, &'static str)> {
    let name = container(&spec.name, &host.name);
    match data_of(spec, host) {
        DataDirectory::Plain => vec![(name, "/var/lib")],
        DataDirectory::Mounted | DataDirectory::Sized(_) if may_run_containers(spec, host) => {
            vec![(format!("{name}-lib"), "/var/lib"), (name, "/var/lib/etcd")]
        }
        DataDirectory::Mounted | DataDirectory::Sized(_) => vec![(name, "/var/lib/etcd")],
    }
}

/// Hosts in front have no data disk.
fn data_of<'a>(spec: &'a Spec, host: &Host) -> &'a DataDirectory {
    if host.role.is_in_front() { &DataDirectory::Plain } else { &spec.data }
}

async fn create_volume(
    spec: &Spec,
    host: &Host,
    volume: &str,
    image: &str,
) -> Result<(), LabError> {
    let create = Process::docker().args(["volume", "create", "--label", &label(&spec.name)]);
    let size = match data_of(spec, host) {
        DataDirectory::Sized(size) if volume == container(&spec.name, &host.name) => size,
        _ => return create.arg(volume).output().await.map(drop),
    };
    let size = format!("o=size={size}");
    let tmpfs = ["--opt", "type=tmpfs", "--opt", "device=tmpfs", "--opt", &size];
    create.args(tmpfs).arg(volume).output().await?;
    // The engine unmounts a volume that no container uses, and memory is then gone. A disk
    // survives a power cut, so a container that does nothing keeps it mounted.
    Process::docker()
        .args(["run", "--detach", "--name", &disk(volume), "--network", "none"])
        .args(["--label", &label(&spec.name), "--volume", &format!("{volume}:/disk")])
        .args(["--init", image, "sleep", "infinity"])
        .output()
        .await
        .map(drop)
}

fn disk(container: &str) -> String {
    format!("{container}-disk")
}

/// Runs a command of Docker that may take a container off its network, never two at once. Before 20.10.27, as in
/// Debian 12, the whole engine can deadlock when two containers leave a network together (moby/moby#46661).
pub(super) async fn one_at_a_time(command: Process) -> Result<(), LabError> {
    static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _turn = TURN.lock().await;
    command.output().await.map(drop)
}

/// Kills and removes containers, with their anonymous volumes.
pub(super) async fn remove_containers(containers: &[impl AsRef<str>]) -> Result<(), LabError> {
    for container in containers {
        let remove = Process::docker().args(["rm", "--force", "--volumes", container.as_ref()]);
        match one_at_a_time(remove.clone()).await {
            Err(_) if freezer::release(container.as_ref()).await => one_at_a_time(remove).await?,
            removed => removed?,
        }
    }
    Ok(())
}

/// Permanently removes a host and its disks.
pub(super) async fn remove(spec: &Spec, host: &Host) -> Result<(), LabError> {
    let name = container(&spec.name, &host.name);
    let mut containers = vec![name.clone()];
    if matches!(data_of(spec, host), DataDirectory::Sized(_)) {
        containers.push(disk(&name));
    }
    remove_containers(&containers).await?;
    let volumes = disks(spec, host).into_iter().map(|(volume, _)| volume);
    Process::docker().args(["volume", "rm"]).args(volumes).output().await.map(drop)
}

/// Waits until a host has booted, lets the lab's key in and gives the host's public keys, one a
/// line.
pub(super) async fn prepare(
    spec: &Spec,
    host: &Host,
    public_key: &str,
    password: Option<&Secret>,
) -> Result<Vec<String>, LabError> {
    // Everything goes through standard input: the password must not be seen among processes.
    let password = password.map_or_default(Secret::expose);
    let more = kube::pod_network(spec, host) + &kube::packaged::prepare(spec, host);
    let input = format!("KEY='{}'\nPASSWORD='{password}'\n{PREPARE}{more}", public_key.trim());
    let keys = Process::docker()
        .args(["exec", "--interactive", &container(&spec.name, &host.name), "sh", "-s"])
        .input(input)
        .deadline(BOOT)
        .output()
        .await?;
    Ok(keys.lines().map(str::to_owned).collect())
}

/// Waits until a restarted host lets users in. Not until all of it has booted: etcd keeps systemd
/// waiting for as long as it has no quorum.
pub(super) async fn wait_for_login(lab: &str, host: &str) -> Result<(), LabError> {
    let wait = "until systemctl is-active --quiet ssh && systemctl is-active --quiet \
                systemd-user-sessions; do sleep 0.1; done";
    script(lab, host, wait).deadline(BOOT).output().await.map(drop)
}

/// Whether a host runs, and whether it is on the lab's network, which one that is off may be, too.
pub(super) async fn power(lab: &str, host: &str) -> Result<(Power, bool), LabError> {
    let format = "{{.State.Status}} {{len .NetworkSettings.Networks}}";
    let inspect = Process::docker().args(["inspect", "--type", "container", "--format", format]);
    let Finished { status, stdout, stderr } = inspect.arg(container(lab, host)).finish().await?;
    if !status.success() && stderr.contains("No such container") {
        return Ok((Power::Missing, false));
    }
    if !status.success() {
        return Err(LabError::Command {
            command: "docker inspect".to_owned(),
            status: status.to_string(),
            said: stderr,
        });
    }
    let (state, networks) = stdout.trim().split_once(' ').unwrap_or_default();
    let connected = networks != "0";
    let power = match state {
        "running" if connected => Power::On,
        "running" => Power::Partitioned,
        "paused" => Power::Hanging,
        _ => Power::Off,
    };
    Ok((power, connected))
}

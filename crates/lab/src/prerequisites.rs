//! Checks the lab's prerequisites on this machine. Missing ones are installed or started, which needs root.

use super::process::{Process, search_path};
use super::{LabError, cache};
use std::process::Stdio;
use std::time::{Duration, Instant};

const INSTALL: Duration = Duration::from_secs(300);
/// On a slow disk the first start takes a minute or more.
const ENGINE_START: Duration = Duration::from_secs(180);
/// Where an engine that runs or starts has its process number.
const ENGINE_PID: &str = "/var/run/docker.pid";

/// Makes sure that a Docker engine answers.
pub(super) async fn need_docker() -> Result<(), LabError> {
    need_program("docker", "docker.io").await?;
    if engine_answers().await {
        return Ok(());
    }
    let missing = |reason: &str| Err(LabError::NoDocker { reason: reason.to_owned() });
    if std::env::var_os("DOCKER_HOST").is_some() {
        return missing("the engine at `DOCKER_HOST` does not answer");
    }
    if !is_root() {
        return missing(
            "`docker info` fails, and only root can start Docker; start Docker or run as root",
        );
    }
    // The client may be there alone; and what installs the engine may start it.
    need_program("dockerd", "docker.io").await?;
    if engine_answers().await { Ok(()) } else { start_engine().await }
}

/// Makes sure that `program` is there, from the Debian package `package`.
pub(super) async fn need_program(program: &str, package: &str) -> Result<(), LabError> {
    if is_program(program) {
        return Ok(());
    }
    let missing = LabError::MissingProgram {
        program: program.to_owned(),
        install: format!("apt-get install {package}"),
    };
    if !is_root() || !is_program("apt-get") {
        return Err(missing);
    }
    install(package).await?;
    if is_program(program) { Ok(()) } else { Err(missing) }
}

/// Makes sure that a file is there, from the Debian package `package`.
pub(super) async fn need_file(path: &str, package: &str) -> Result<(), LabError> {
    let there = || std::path::Path::new(path).is_file();
    if !there() && is_root() {
        install(package).await?;
    }
    if there() {
        return Ok(());
    }
    let install = format!("apt-get install {package}");
    Err(LabError::MissingProgram { program: path.to_owned(), install })
}

/// What all of root's processes of this machine may watch files with, containers included.
const INOTIFY: &str = "/proc/sys/fs/inotify/max_user_instances";
/// A node of Kubernetes takes some 30: room for several labs.
const INSTANCES: u64 = 4096;

/// Makes sure that many kubelets side by side can watch their files: the kernel's own limit of 128
/// is for one machine, and a kubelet that meets it ends.
pub(super) fn need_inotify() -> Result<(), LabError> {
    let text = std::fs::read_to_string(INOTIFY).map_err(LabError::file("read", INOTIFY))?;
    if text.trim().parse::<u64>().is_ok_and(|limit| limit >= INSTANCES) {
        return Ok(());
    }
    if !is_root() {
        return Err(LabError::invalid(format!(
            "`{INOTIFY}` is {}, too low for many kubelets; as root, run \
             `echo {INSTANCES} >{INOTIFY}`",
            text.trim()
        )));
    }
    tracing::info!("raising this machine's limit in `{INOTIFY}` to {INSTANCES}");
    std::fs::write(INOTIFY, INSTANCES.to_string()).map_err(LabError::file("write", INOTIFY))
}

/// Installs a Debian package without asking anything.
pub(super) async fn install(package: &str) -> Result<(), LabError> {
    tracing::info!("installing `{package}`");
    Process::new("apt-get").args(["-q", "update"]).deadline(INSTALL).output().await?;
    Process::new("env")
        .args(["DEBIAN_FRONTEND=noninteractive", "apt-get", "-q", "-y"])
        .args(["install", package])
        .deadline(INSTALL)
        .output()
        .await
        .map(drop)
}

/// Whether this process may build images and start the engine.
pub(super) fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Whether `program` is in the search path.
pub(super) fn is_program(program: &str) -> bool {
    std::env::split_paths(&search_path()).any(|directory| directory.join(program).is_file())
}

async fn engine_answers() -> bool {
    let info = Process::docker().args(["info", "--format", "{{.ServerVersion}}"]);
    matches!(info.finish().await, Ok(finished) if finished.success())
}

/// Starts the engine in the background, unless somebody else is doing that. It outlives this process: it is
/// the machine's, not ours.
async fn start_engine() -> Result<(), LabError> {
    if is_engine_running() {
        return wait_for_engine("a Docker engine is starting", is_engine_running).await;
    }
    tracing::info!("starting the Docker engine");
    if std::path::Path::new("/run/systemd/system").is_dir() {
        Process::new("systemctl").args(["start", "docker"]).deadline(ENGINE_START).output().await?;
        return wait_for_engine("`systemctl start docker` succeeded", || true).await;
    }
    let log = cache::directory()?.join("dockerd.log");
    let output = std::fs::File::create(&log).map_err(LabError::file("write", &log))?;
    let errors = output.try_clone().map_err(LabError::file("write", &log))?;
    let mut engine = tokio::process::Command::new("dockerd")
        .env("PATH", search_path())
        .stdin(Stdio::null())
        .stdout(output)
        .stderr(errors)
        .process_group(0)
        .spawn()
        .map_err(LabError::file("run", "dockerd"))?;
    let started = format!("`dockerd` was started; its log is `{}`", log.display());
    // Ours ends when another one was quicker.
    wait_for_engine(&started, || matches!(engine.try_wait(), Ok(None)) || is_engine_running()).await
}

/// Whether an engine runs on this machine, be it that it does not answer yet.
fn is_engine_running() -> bool {
    let pid = std::fs::read_to_string(ENGINE_PID).unwrap_or_default();
    let name = std::fs::read_to_string(format!("/proc/{}/comm", pid.trim()));
    name.is_ok_and(|name| name.trim() == "dockerd")
}

/// Waits until the engine answers, as long as it lives.
async fn wait_for_engine(started: &str, mut lives: impl FnMut() -> bool) -> Result<(), LabError> {
    let start = Instant::now();
    loop {
        if engine_answers().await {
            return Ok(());
        }
        let end = if !lives() {
            "the engine exited during startup".to_owned()
        } else if start.elapsed() > ENGINE_START {
            format!("`docker info` still fails after {} s", start.elapsed().as_secs())
        } else {
            tokio::time::sleep(Duration::from_millis(200)).await;
            continue;
        };
        return Err(LabError::NoDocker { reason: format!("{started}, but {end}") });
    }
}

//! Runs a temporary etcd on this machine, on a copy of a snapshot. Only the operator's account can connect.

use rrecover_clients::SCRATCH_ETCD;
use rrecover_etcd_api::{Client, RangeRequest};
use rrecover_probe::relay::Piped;
use rrecover_shell::CA;
use rrecover_state::version::Version;
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::process::{Child, Command};
use tokio::time::timeout;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity};

/// For restoring and starting; large databases take their time.
pub(super) const START: Duration = Duration::from_mins(30);
/// etcd is stopped after this time, even if the script that would stop it was killed.
pub(super) const LIFETIME: Duration = Duration::from_hours(24);
/// For printing a version, and for ending.
const PROMPT: Duration = Duration::from_secs(30);
/// Defines the shell function `prepare_replay`.
pub(super) const PREPARE: &str = include_str!("prepare.sh");

/// A running etcd. It ends when this is dropped, and also when the process is killed.
pub(super) struct Scratch {
    pub client: Client,
    pub script: Script,
}

/// The script that runs etcd until its standard input ends.
pub(super) enum Script {
    Here(Child),
    OnHost(Piped),
}

/// A shell that runs `script` in `directory`, and looks for programs there first.
fn shell(directory: &Path, script: &str) -> Command {
    let mut shell = Command::new("sh");
    // Not by its name, which may have a colon.
    let path = format!(".:{}", std::env::var("PATH").unwrap_or_default());
    shell.args(["-c", script]).current_dir(directory).env("PATH", path);
    shell
}

/// Whether `directory` or `PATH` has an etcd of this minor version, which runs here.
pub(super) async fn has_etcd(directory: &Path, version: Option<Version>) -> bool {
    let output = shell(directory, "exec etcd --version").kill_on_drop(true).output();
    let Ok(Ok(output)) = timeout(PROMPT, output).await else { return false };
    let text = String::from_utf8_lossy(&output.stdout);
    let found = text.lines().next().and_then(|line| Version::parse(line.rsplit(' ').next()?));
    found.is_some_and(|found| version.is_none_or(|version| version.same_minor(found)))
}

impl Scratch {
    /// Starts etcd on `snapshot` in `directory`, which may have its binaries.
    pub(super) async fn start(directory: &Path, snapshot: &Path) -> Result<Self, String> {
        let starting = async {
            let mut shell = shell(
                directory,
                &[rrecover_shell::PREAMBLE, CA, SCRATCH_ETCD, PREPARE, include_str!("scratch.sh")]
                    .concat(),
            );
            shell.env("snapshot", snapshot).env("seconds", LIFETIME.as_secs().to_string());
            let script =
                shell.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
            let mut script =
                listening(script.map_err(|error| format!("cannot run `sh`: {error}"))?).await?;
            let directory = &directory.join("running");
            let mut client = connect(directory, None).await?;
            // With authentication on, it answers only a user.
            if client
                .range(RangeRequest::key("rrecover"))
                .await
                .is_err_and(|error| error.message().contains("user name"))
            {
                if let Some(input) = &mut script.stdin {
                    input.write_all(b"tls\n").await.map_err(|error| error.to_string())?;
                }
                script = listening(script).await?;
                let read = |name: &str| {
                    std::fs::read(directory.join(name)).map_err(|error| error.to_string())
                };
                client =
                    connect(directory, Some(tls(&read("root.crt")?, &read("root.key")?))).await?;
            }
            Ok(Self { client, script: Script::Here(script) })
        };
        timeout(START, starting)
            .await
            .map_err(|_| format!("etcd did not start within {START:?}"))?
    }

    /// Ends etcd, and waits until its directory is gone.
    pub(super) async fn stop(self) {
        // It ends by itself if it takes longer.
        match self.script {
            Script::Here(mut child) => drop(timeout(PROMPT, child.wait()).await),
            Script::OnHost(piped) => drop(timeout(PROMPT, piped.end()).await),
        }
    }
}

/// The configuration for an etcd that serves with the client's own self-signed certificate. Both are PEM.
pub(super) fn tls(certificate: &[u8], key: &[u8]) -> ClientTlsConfig {
    ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(certificate))
        .identity(Identity::from_pem(certificate, key))
}

/// Waits until the script says that etcd listens; the error is what it said instead.
async fn listening(mut script: Child) -> Result<Child, String> {
    let mut line = String::new();
    if let Some(output) = &mut script.stdout
        && BufReader::new(output).read_line(&mut line).await.is_ok_and(|count| count > 0)
    {
        return Ok(script);
    }
    let output = script.wait_with_output().await.map_err(|error| error.to_string())?;
    Err(format!("etcd did not start: {}", String::from_utf8_lossy(&output.stderr).trim()))
}

async fn connect(directory: &Path, tls: Option<ClientTlsConfig>) -> Result<Client, String> {
    // The path of a socket may have only 107 bytes.
    let opened = File::open(directory).map_err(|error| error.to_string())?;
    let socket = PathBuf::from(format!("/proc/self/fd/{}/client:1", opened.as_raw_fd()));
    let endpoint = match tls {
        Some(tls) => Endpoint::from_static("https://localhost:1").tls_config(tls),
        None => Ok(Endpoint::from_static("http://localhost:1")),
    };
    let stream = UnixStream::connect(socket).await.map_err(|error| error.to_string())?;
    let client = async { Client::connect(endpoint?, Box::new(stream)).await };
    client.await.map_err(|error| rrecover_probe::with_causes(&error))
}

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests {
    use super::*;
    use rrecover_testing::etcd::Cluster;

    #[tokio::test]
    async fn a_snapshot_with_authentication_is_served_and_nothing_is_left() {
        for cluster in
            ["3.4", rrecover_testing::newest_etcd()].map(|version| Cluster::start(version, 1))
        {
            let [directory, file] = ["etcd", "db"].map(|name| cluster.directory.path().join(name));
            let save = format!("snapshot save {} --user root:secret", file.display());
            for line in ["user add root:secret", "user grant-role root root", "auth enable", &save]
            {
                cluster.etcdctl(0, &line.split(' ').collect::<Vec<_>>()).unwrap();
            }
            let copied = Command::new("cp").arg("-Rs").args([&cluster.bin, &directory]).status();
            assert!(copied.await.unwrap().success());
            let scratch = Scratch::start(&directory, &file).await.unwrap();
            scratch.client.range(RangeRequest::key("key")).await.unwrap();
            scratch.stop().await;
            assert!(!directory.join("running").exists());
        }
    }
}

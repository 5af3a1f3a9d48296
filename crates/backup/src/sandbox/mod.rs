//! Runs a sandbox on a snapshot: etcd and an API server of the cluster's own version.
//!
//! The sandbox runs in its own Linux namespaces on a control plane, which has the API server. It has only a loopback
//! network, no controllers, and its files in memory. rrecover sends a heartbeat every second. If the heartbeats stop
//! or any process is killed, the sandbox exits, and the kernel frees all its resources.

mod api_server;
mod control_plane;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

pub use control_plane::{ControlPlane, Replayed, Source};

use super::{BorrowedEtcd, Host};
use bytes::{Bytes, BytesMut};
use rrecover_base::redact::Secret;
use rrecover_clients::SCRATCH_ETCD;
use rrecover_probe::parts::Inspector;
use rrecover_probe::relay::Piped;
use rrecover_probe::{LookError, server_with_tokens};
use rrecover_shell::{CA, IMAGE, PREAMBLE, variables};
use rrecover_ssh::files::words;
use rrecover_ssh::{Command, Input, Output, Sink, TransportError};
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::layout::Layout;
use rrecover_state::paths::EtcdPaths;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::unix::pipe::Sender;
use tokio::sync::mpsc::Receiver;
use tokio::task::{JoinError, JoinHandle};
use tokio::time::{MissedTickBehavior, interval, timeout};

const HOST: &str = include_str!("host.sh");
const START: &str = include_str!("start.sh");
const SEALED: &str = include_str!("sealed.sh");
const ENTER: &str = include_str!("enter.sh");

/// The longest time that a sandbox runs.
const LIFETIME: Duration = Duration::from_hours(12);
/// The interval of heartbeats; the sandbox waits for thirty seconds.
const BEAT: Duration = Duration::from_secs(1);
/// How long the sandbox may take to stop.
const FAREWELL: Duration = Duration::from_secs(10);
/// What is sent at once.
const PIECE: usize = 64 << 10;

/// What a sandbox is made of, in the order in which it is sent; sizes in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Material {
    /// The encryption configuration that was saved with the snapshot; 0 without one.
    pub keys: u64,
    /// The snapshot.
    pub snapshot: u64,
    /// Without one: whether the host's own keys are taken.
    pub host_keys: bool,
}

/// Why there is no sandbox, or no longer one.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TwinError {
    /// The host was not reached, or was lost.
    #[error(transparent)]
    Transport(#[from] TransportError),
    /// What it was to be made of ended early; whoever sent it knows why.
    #[error("the snapshot cannot be read: {0}")]
    Cut(String),
    /// The host cannot run it, or it ended.
    #[error("`{host}` cannot open the snapshot: {reason}")]
    Host {
        /// The inventory's name.
        host: String,
        /// Its words.
        reason: String,
    },
}

/// A sandbox that answers, until it is closed or dropped.
#[derive(Debug)]
pub struct Twin {
    host: Host,
    /// The layout's variables and the preamble.
    preamble: String,
    /// Its first process, as the host counts it.
    process: String,
    /// The path of the API server's encryption configuration, if the backup lacks it.
    pub lacks: Option<String>,
    beats: JoinHandle<()>,
    running: JoinHandle<Result<Output, TransportError>>,
}

impl Twin {
    /// Starts one on `host` from what `from` gives. A host without etcd's binaries needs `borrowed` ones.
    pub async fn open(
        host: Host,
        (etcd, kube): (&EtcdPaths, &KubePaths),
        borrowed: Option<&BorrowedEtcd>,
        material: Material,
        from: impl AsyncRead + Unpin,
    ) -> Result<Self, TwinError> {
        let name = host.connection.host();
        let (layout, of_etcd) =
            tokio::try_join!(host.kube_layout(etcd, kube), host.layout(etcd))
                .map_err(|reason| TwinError::Host { host: name.to_owned(), reason })?;
        let preamble = rrecover_shell::for_kubernetes(&layout);
        let (etcd_bytes, binaries): (_, Box<dyn AsyncRead + Send + Unpin>) = match borrowed {
            Some(borrowed) => {
                let cut = |error: std::io::Error| TwinError::Cut(error.to_string());
                borrowed
                    .open()
                    .await
                    .map(|(bytes, file)| (bytes, Box::new(file) as _))
                    .map_err(cut)?
            }
            None => (0, Box::new(tokio::io::empty())),
        };
        let read = |it: &Inspector<'_>| api_server::of_host(it, &layout, material.host_keys);
        let server = host.inspect(&layout, "sandbox", read).await;
        let server = server.map_err(|reason| TwinError::Host { host: name.to_owned(), reason })?;
        let start =
            rrecover_shell::for_etcd(&Layout { kubernetes: Some(layout), ..of_etcd }, etcd, name);
        let script = [&start, &server, &settings(etcd_bytes, material, ""), HOST, START].concat();
        let length = etcd_bytes + material.keys + material.snapshot;
        Self::start(host, (preamble, script), length, binaries.chain(from)).await
    }

    /// Starts one with the binary of the server `unit` on `host`, from the `bytes` bytes of a SQLite database. `own` is
    /// the script for a salvage of the server's distribution.
    pub async fn open_server(
        host: Host,
        (unit, own): (&str, &str),
        bytes: u64,
        from: impl AsyncRead + Unpin,
    ) -> Result<Self, TwinError> {
        let material = Material { keys: 0, snapshot: bytes, host_keys: false };
        let found = server_with_tokens(&*host.connection, host.run_as.clone(), unit).await;
        let failed = |error: LookError| TwinError::Host {
            host: host.connection.host().to_owned(),
            reason: error.to_string(),
        };
        let (server, [token, _]) = found.map_err(failed)?;
        let script = [
            PREAMBLE,
            &server.variables(),
            own,
            "prepare_sandbox\n",
            &settings(0, material, own),
            START,
        ]
        .concat();
        let line = Secret::new(format!(
            "{}\n",
            token.as_ref().map_or("", Secret::expose).replace('\n', "")
        ));
        let (line, length) = (line.expose().as_bytes(), line.expose().len() as u64);
        Self::start(host, (PREAMBLE.to_owned(), script), length + bytes, line.chain(from)).await
    }

    async fn start(
        host: Host,
        (preamble, script): (String, String),
        length: u64,
        mut from: impl AsyncRead + Unpin,
    ) -> Result<Self, TwinError> {
        let command = Command::new(script).run_as(host.run_as.clone());
        let Piped { mut input, output: mut said, running } =
            Piped::start(&host.connection, command.deadline(LIFETIME))
                .map_err(|error| TwinError::Cut(error.to_string()))?;
        let sent = send(&mut from, length, &mut input).await;
        // From here on, the end of its input ends it.
        let beats = tokio::spawn(beat(input));

        let mut twin = Self { host, preamble, process: String::new(), lacks: None, beats, running };
        sent?;
        twin.wait_ready(&mut said).await?;
        Ok(twin)
    }

    /// Takes what the sandbox says until it is ready.
    async fn wait_ready(&mut self, said: &mut Receiver<Bytes>) -> Result<(), TwinError> {
        let mut text = String::new();
        while let Some(piece) = said.recv().await {
            text.push_str(&String::from_utf8_lossy(&piece));
            let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
            if let Some(process) = whole.lines().find_map(|it| it.strip_prefix("ready ")) {
                process.clone_into(&mut self.process);
                return Ok(());
            }
        }
        let host = self.host.connection.host().to_owned();
        Err(why(host, (&mut self.running).await))
    }

    /// Runs a shell command inside the sandbox: `kubectl` there uses its API server, and may only read.
    pub async fn run(&self, inside: &str, stdin: Input, stdout: Sink) -> Result<Output, TwinError> {
        let settings = variables(&[("process", self.process.as_str()), ("inside", inside)]);
        let command = Command::new(settings + &self.preamble + ENTER)
            .run_as(self.host.run_as.clone())
            .stdin(stdin)
            .stdout(stdout)
            .deadline(LIFETIME);
        Ok(self.host.connection.run(command).await?)
    }

    /// Ends it, and waits until nothing of it is left. Says why when it had ended before.
    pub async fn close(mut self) -> Result<(), TwinError> {
        self.beats.abort();
        let host = self.host.connection.host().to_owned();
        let Ok(ended) = timeout(FAREWELL, &mut self.running).await else {
            let reason = format!("the sandbox did not stop within {FAREWELL:?}");
            return Err(TwinError::Host { host, reason });
        };
        match ended {
            Ok(Ok(output)) if output.success() => Ok(()),
            ended => Err(why(host, ended)),
        }
    }
}

/// Why a sandbox ended by itself.
fn why(host: String, ended: Result<Result<Output, TransportError>, JoinError>) -> TwinError {
    match ended {
        Ok(Ok(output)) => TwinError::Host { host, reason: words(&output) },
        Ok(Err(error)) => error.into(),
        Err(error) => TwinError::Host { host, reason: error.to_string() },
    }
}

impl Drop for Twin {
    fn drop(&mut self) {
        self.beats.abort();
        self.running.abort();
    }
}

/// Returns the variables of `start.sh`. `own` is a distribution's script that replaces etcd and the API server.
fn settings(etcd_bytes: u64, material: Material, own: &str) -> String {
    variables(&[
        // A server unpacks its binaries.
        ("more_room", if own.is_empty() { "0" } else { "409600" }.to_owned()),
        // The sandbox has a network of its own, in which clients need no options.
        ("etcd_port", defaults::ETCD_CLIENT_PORT.to_string()),
        ("server_port", defaults::API_PORT.to_string()),
        ("etcd_bytes", etcd_bytes.to_string()),
        ("keys_bytes", material.keys.to_string()),
        ("bytes", material.snapshot.to_string()),
        ("lifetime", LIFETIME.as_secs().to_string()),
        ("sealed", [PREAMBLE, CA, IMAGE, SCRATCH_ETCD, own, SEALED].concat()),
    ])
}

/// Sends exactly `length` bytes: heartbeats must never be read as data. A host that stops reading reports why itself.
async fn send(
    from: &mut (impl AsyncRead + Unpin),
    length: u64,
    into: &mut Sender,
) -> Result<(), TwinError> {
    let mut from = from.take(length);
    let mut piece = BytesMut::with_capacity(PIECE);
    while from.limit() > 0 {
        piece.clear();
        let count = from.read_buf(&mut piece).await;
        if count.map_err(|error| TwinError::Cut(error.to_string()))? == 0 {
            return Err(TwinError::Cut(format!(
                "the snapshot is {} bytes too short",
                from.limit()
            )));
        }
        if into.write_all(&piece).await.is_err() {
            break;
        }
    }
    Ok(())
}

/// Sends heartbeats until the sandbox stops reading them.
async fn beat(mut into: Sender) {
    let mut beats = interval(BEAT);
    beats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while into.write_all(b".").await.is_ok() {
        beats.tick().await;
    }
}

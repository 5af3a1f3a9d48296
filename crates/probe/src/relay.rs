//! Uses a command on a host as a stream, and so reaches a port where sshd forbids forwarding.

use bytes::Bytes;
use rrecover_base::quote;
use rrecover_ssh::files::words;
use rrecover_ssh::{BoxStream, Command, Connection, Input, Output, Sink, TransportError};
use std::io;
use std::os::fd::AsRawFd as _;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncWriteExt as _, duplex, join};
use tokio::net::unix::pipe::Sender;
use tokio::sync::mpsc::{Receiver, channel};
use tokio::task::JoinHandle;

/// For bash: connects to port `$1` of `$0`, prints one byte, and then copies both ways until either side closes.
const RELAY: &str = r#"exec 3<>"/dev/tcp/$0/$1" 4<&0 || exit
echo; { cat <&4 >&3; kill $$; } >/dev/null 2>&1 & exec cat <&3"#;
/// A follower connects again after this time.
const LIFETIME: Duration = Duration::from_hours(24);
/// The bytes that may wait for the reader.
const AHEAD: usize = 256 << 10;

/// A command that runs in the background. Its standard input ends when `input` is dropped.
pub struct Piped {
    pub input: Sender,
    pub output: Receiver<Bytes>,
    pub running: JoinHandle<Result<Output, TransportError>>,
}

impl Piped {
    /// Starts the command. Fails only if this machine cannot create a pipe.
    pub fn start(connection: &Arc<dyn Connection>, command: Command) -> io::Result<Self> {
        let ((reads, writes), (pieces, output)) = (io::pipe()?, channel(1));
        let input = Sender::from_owned_fd(writes.into())?;
        let stdin = Input::File(format!("/dev/fd/{}", reads.as_raw_fd()).into());
        let connection = Arc::clone(connection);
        let running = tokio::spawn(async move {
            let output = connection.run(command.stdin(stdin).stdout(Sink::Pieces(pieces))).await;
            // Until here it can be opened; from here on, a write fails.
            drop(reads);
            output
        });
        Ok(Self { input, output, running })
    }

    /// Ends its input, waits for its exit, and returns what it has said about that.
    pub async fn end(self) -> String {
        drop((self.input, self.output));
        match self.running.await {
            Ok(Ok(output)) => words(&output),
            Ok(Err(error)) => error.to_string(),
            Err(error) => error.to_string(),
        }
    }
}

/// Opens a TCP stream that starts on the host: by forwarding, or else through a relay that runs as the login user.
/// TLS ends on this machine either way, so the relay sees no data.
pub async fn open(
    connection: &Arc<dyn Connection>,
    address: &str,
    port: u16,
) -> Result<BoxStream, TransportError> {
    let opened = connection.open_tcp(address, port).await;
    let Err(TransportError::ForwardingRefused { host, target, reason }) = opened else {
        return opened;
    };
    relay(connection, address, port).await.map_err(|cause| {
        let reason = format!("{reason}; a relay through `bash` failed too: {cause}");
        TransportError::ForwardingRefused { host, target, reason }
    })
}

async fn relay(
    connection: &Arc<dyn Connection>,
    address: &str,
    port: u16,
) -> Result<BoxStream, String> {
    let command = Command::new(format!("exec bash -c {} {} {port}", quote(RELAY), quote(address)));
    let mut piped =
        Piped::start(connection, command.deadline(LIFETIME)).map_err(|error| error.to_string())?;
    let Some(first) = piped.output.recv().await else { return Err(piped.end().await) };
    let (Piped { input, mut output, .. }, (mut received, reads)) = (piped, duplex(AHEAD));
    tokio::spawn(async move {
        let mut piece = first.slice(first.len().min(1)..);
        while received.write_all(&piece).await.is_ok()
            && let Some(next) = output.recv().await
        {
            piece = next;
        }
    });
    Ok(Box::new(join(reads, input)))
}

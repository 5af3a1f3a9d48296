//! Decides whether a large copy between two hosts is compressed on its way through this machine.
//!
//! `gzip` handles some 50 MB a second. That shortens a copy over a VPN, but would slow down one on a local network. So
//! the speed of each connection is measured, once.

use super::{Command, Connection, Sink};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::OnceCell;
use tokio::time::Instant;

/// Sends 2 MiB, if the host has `gzip`.
const SAMPLE: &str = "command -v gzip >/dev/null && dd if=/dev/zero bs=65536 count=32 2>/dev/null";
/// A connection that takes longer for the sample is slow: this is about 110 Mbit/s.
const FAST: Duration = Duration::from_millis(150);

/// Whether the connection to each host is slow; `None` if the host cannot compress.
static IS_SLOW: Mutex<BTreeMap<String, Arc<OnceCell<Option<bool>>>>> = Mutex::new(BTreeMap::new());

/// Whether both hosts have `gzip`, and the connection to either of them is slow.
pub async fn compression_pays(from: &dyn Connection, to: &dyn Connection) -> bool {
    // One after the other, because they may share a bastion.
    let Some(slow_source) = is_slow(from).await else { return false };
    is_slow(to).await.is_some_and(|slow_target| slow_source || slow_target)
}

async fn is_slow(connection: &dyn Connection) -> Option<bool> {
    let known = {
        let mut all = IS_SLOW.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(all.entry(connection.host().to_owned()).or_default())
    };
    // A busy machine can make a fast connection look slow, but hardly twice.
    let twice = async || Some(sample(connection).await? > FAST && sample(connection).await? > FAST);
    *known.get_or_init(twice).await
}

/// Returns the time from the sample's first byte to its last.
async fn sample(connection: &dyn Connection) -> Option<Duration> {
    let (sender, mut pieces) = tokio::sync::mpsc::channel(64);
    let time = async {
        pieces.recv().await?;
        let (first, mut took) = (Instant::now(), Duration::ZERO);
        while pieces.recv().await.is_some() {
            took = first.elapsed();
        }
        Some(took)
    };
    let command = Command::new(SAMPLE).stdout(Sink::Pieces(sender));
    let (output, took) = tokio::join!(connection.run(command), time);
    took.filter(|_| output.is_ok_and(|output| output.success()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::{Place, relay};
    use crate::{BoxStream, Input, LocalConnection, Output, TransportError};
    use std::sync::atomic::{AtomicU64, Ordering};

    /// This machine, with a stand-in for the sample. It notes the size of the file that it is sent.
    #[derive(Debug)]
    struct Host(LocalConnection, &'static str, AtomicU64);

    #[async_trait::async_trait]
    impl Connection for Host {
        fn host(&self) -> &str {
            self.0.host()
        }

        async fn run(&self, command: Command) -> Result<Output, TransportError> {
            if let Input::File(path) = &command.stdin {
                self.2.store(path.metadata().unwrap().len(), Ordering::Relaxed);
            }
            let script = command.script.replace(SAMPLE, self.1);
            self.0.run(Command { script, ..command }).await
        }

        async fn open_tcp(&self, address: &str, port: u16) -> Result<BoxStream, TransportError> {
            self.0.open_tcp(address, port).await
        }
    }

    #[tokio::test]
    async fn a_file_travels_compressed_only_if_a_connection_is_slow_and_both_hosts_have_gzip() {
        let (fast, slow, without_gzip) = ("echo", "echo; sleep 2; echo", "false");
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name).display().to_string();
        let content = b"0123456789".repeat(100_000);
        std::fs::write(path("source"), &content).unwrap();
        for (samples, is_compressed) in
            [([fast, fast], false), ([fast, slow], true), ([slow, without_gzip], false)]
        {
            let [from, to] = samples.map(|it| Host(LocalConnection::new(it), it, 0.into()));
            let place = Place { path: path(samples[1]), ..Place::default() };
            let deadline = Duration::from_secs(60);
            relay((&from, None, &path("source")), (&to, None, &place), deadline).await.unwrap();
            assert_eq!(std::fs::read(&place.path).unwrap(), content);
            assert_eq!(to.2.into_inner() < 100_000, is_compressed, "{samples:?}");
        }
    }
}

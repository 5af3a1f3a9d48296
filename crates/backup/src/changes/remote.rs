//! Runs the temporary etcd of a replay on a host, if this machine cannot. It accepts only a certificate of its own.

use super::scratch::{LIFETIME, PREPARE, START, Scratch, Script, tls};
use crate::Host;
use async_trait::async_trait;
use rrecover_base::error::Failure;
use rrecover_base::quote;
use rrecover_clients::SCRATCH_ETCD;
use rrecover_etcd_api::Client;
use rrecover_probe::relay::{self, Piped};
use rrecover_probe::with_causes;
use rrecover_ssh::Command;
use rrecover_state::layout::ETCD_BINARIES;
use rrecover_state::paths::EtcdPaths;
use std::error::Error;
use std::path::Path;
use tokio::time::timeout;
use tonic::transport::Endpoint;
use zeroize::Zeroizing;

/// The hosts that may run a temporary etcd. They are contacted only when one is needed.
#[async_trait]
pub trait EtcdHosts: Sync {
    /// Connects to those that answer. Fails if none does.
    async fn reached(&self) -> Result<Vec<(Host, EtcdPaths)>, Failure>;
}

impl Scratch {
    /// Starts etcd of this `version` on a host: with the binaries in `directory` if they run there, else with its own.
    pub(super) async fn start_on(
        (host, paths): &(Host, EtcdPaths),
        directory: &Path,
        snapshot: &Path,
        version: &str,
    ) -> Result<Self, String> {
        let starting = async {
            let mut files = Vec::from(ETCD_BINARIES.map(|name| (name, directory.join(name))));
            files.retain(|(_, path)| path.exists());
            files.push(("snapshot.db", snapshot.to_owned()));
            let (mut names, mut bytes) = (String::new(), 0);
            for (name, path) in &files {
                let size = path.metadata()?.len();
                (names, bytes) = (format!("{names} {name}:{size}"), bytes + size);
            }
            let minor = quote(version.rsplit_once('.').map_or(version, |(minor, _)| minor));
            // The database grows, and etcd keeps up to six segments of its log. The disk may be that of a member.
            let (kilobytes, seconds) = (bytes * 3 / 1024 + (512 << 10), LIFETIME.as_secs());
            let script =
                rrecover_shell::for_etcd(&host.layout(paths).await?, paths, host.connection.host())
                    + &format!(
                        "\nfiles='{names}' kilobytes={kilobytes} minor={minor} seconds={seconds}\n"
                    )
                    + &[SCRATCH_ETCD, PREPARE, include_str!("remote.sh")].concat();
            let command = Command::new(script).run_as(host.run_as.clone()).deadline(LIFETIME);
            let mut script = Piped::start(&host.connection, command)?;
            for (_, path) in &files {
                let mut file = tokio::fs::File::open(path).await?;
                if tokio::io::copy(&mut file, &mut script.input).await.is_err() {
                    return Err(script.end().await.into());
                }
            }
            let mut said = Zeroizing::new(String::new());
            while !said.ends_with(".\n") {
                let Some(piece) = script.output.recv().await else {
                    return Err(script.end().await.into());
                };
                said.push_str(&String::from_utf8_lossy(&piece));
            }
            let (pem, port) =
                said.trim_end_matches(".\n").rsplit_once("listening ").ok_or("etcd has no port")?;
            let stream = relay::open(&host.connection, "127.0.0.1", port.parse()?).await?;
            let endpoint = Endpoint::from_static("https://localhost:1")
                .tls_config(tls(pem.as_bytes(), pem.as_bytes()))?;
            let client = Client::connect(endpoint, stream).await?;
            Ok::<_, Box<dyn Error + Send + Sync>>(Self { client, script: Script::OnHost(script) })
        };
        let started = timeout(START, starting)
            .await
            .map_err(|_| format!("etcd did not start within {START:?}"))?;
        started.map_err(|error| with_causes(&*error))
    }
}

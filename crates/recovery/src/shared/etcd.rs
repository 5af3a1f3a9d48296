//! Sends requests to the etcd that holds the shared state, with a deadline and failover between members.

use super::address::Address;
use rrecover_etcd_api::{Client, RangeRequest};
use rrecover_probe::with_causes;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tonic::Status;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity};

const DEADLINE: Duration = Duration::from_secs(3);
/// The number of attempts per member, with [`PAUSE`] between them. The attempts take longer than a leader election.
const ROUNDS: usize = 4;
const PAUSE: Duration = Duration::from_secs(1);
/// The maximum size of one value in bytes. etcd limits a request to 1.5 MiB.
pub(super) const PIECE: usize = 96 << 10;
/// The number of values per response. It keeps a response below gRPC's 4 MiB limit.
const PAGE: i64 = 32;

/// A connection to the shared state's etcd, with one client per member.
pub(super) struct Etcd {
    pub address: Address,
    clients: Vec<Client>,
    /// The index of the member that answered last. The next request goes to this member first.
    answered: AtomicUsize,
}

impl std::fmt::Debug for Etcd {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Etcd").field("address", &self.address).finish_non_exhaustive()
    }
}

impl Etcd {
    /// Loads the TLS certificates and creates the clients. No member is contacted yet.
    pub(super) fn connect(address: Address) -> Result<Self, String> {
        let tls = address.tls.then(tls).transpose()?;
        let mut clients = Vec::new();
        for member in &address.members {
            let endpoint = match tls.clone() {
                Some(tls) => Endpoint::from_shared(format!("https://{member}"))
                    .and_then(|endpoint| endpoint.tls_config(tls)),
                None => Endpoint::from_shared(format!("http://{member}")),
            };
            let endpoint =
                endpoint.map_err(|error| format!("{member}: {}", with_causes(&error)))?;
            clients.push(Client(endpoint.connect_lazy()));
        }
        Ok(Self { address, clients, answered: AtomicUsize::new(0) })
    }

    pub(super) fn key(&self, name: &str) -> String {
        format!("{}{name}", self.address.prefix)
    }

    /// Sends an idempotent request to each member in turn until one answers. `Err` lists each member's last error.
    pub(super) async fn ask<'a, T, F>(
        &'a self,
        request: impl Fn(&'a Client) -> F,
    ) -> Result<T, String>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let (first, count) = (self.answered.load(Ordering::Relaxed), self.clients.len());
        let mut reasons = Vec::new();
        for round in 0..ROUNDS {
            if round > 0 {
                tokio::time::sleep(PAUSE).await;
            }
            reasons.clear();
            for at in (first..count).chain(0..first) {
                let asked = tokio::time::timeout(DEADLINE, request(&self.clients[at]));
                let reason = match asked.await {
                    Ok(Ok(answer)) => {
                        self.answered.store(at, Ordering::Relaxed);
                        return Ok(answer);
                    }
                    Ok(Err(error)) => error.message().to_owned(),
                    Err(_) => format!("no answer after {} s", DEADLINE.as_secs()),
                };
                reasons.push(format!("{}: {reason}", self.address.members[at]));
            }
        }
        Err(reasons.join("; "))
    }

    /// Returns the cluster ID, using a read that requires quorum.
    pub(super) async fn cluster_id(&self) -> Result<u64, String> {
        let read = self.ask(|client| client.range(RangeRequest::key(self.key(""))));
        Ok(read.await?.header.cluster_id)
    }

    /// Returns the first key that sorts after everything in `directory`, which ends with a slash.
    pub(super) fn end_of(&self, directory: &str) -> String {
        self.key(&format!("{}0", directory.trim_end_matches('/')))
    }

    /// Returns the keys and values in `directory`, sorted and read at one revision. Keys are relative to `directory`.
    pub(super) async fn below(&self, directory: &str) -> Result<Vec<(String, Vec<u8>)>, String> {
        let prefix = self.key(directory);
        let (mut found, mut from, mut revision) = (Vec::new(), prefix.clone().into_bytes(), 0);
        loop {
            let next = RangeRequest::page(from, self.end_of(directory), PAGE);
            let page =
                self.ask(|client| client.range(RangeRequest { revision, ..next.clone() })).await?;
            for pair in &page.kvs {
                let name = pair.key.get(prefix.len()..).unwrap_or_default();
                found.push((String::from_utf8_lossy(name).into_owned(), pair.value.clone()));
            }
            let Some(last) = page.kvs.last().filter(|_| page.more) else { return Ok(found) };
            from = [last.key.as_slice(), &[0]].concat();
            if revision == 0 {
                revision = page.header.revision;
            }
        }
    }
}

/// Reads the TLS files named by environment variables. Unlike options, these are not replayed by `resume` elsewhere.
fn tls() -> Result<ClientTlsConfig, String> {
    let read = |name: &str| {
        let path = std::env::var(name).ok().filter(|path| !path.is_empty());
        let read = |path| {
            std::fs::read(&path).map_err(|error| format!("cannot read `{path}` ({name}): {error}"))
        };
        path.map(read).transpose()
    };
    let ca = read("RRECOVER_STATE_CACERT")?
        .ok_or("`etcds://` needs the path of the CA certificate in `RRECOVER_STATE_CACERT`")?;
    let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca));
    match (read("RRECOVER_STATE_CERT")?, read("RRECOVER_STATE_KEY")?) {
        (Some(certificate), Some(key)) => Ok(tls.identity(Identity::from_pem(certificate, key))),
        (None, None) => Ok(tls),
        _ => Err("set both `RRECOVER_STATE_CERT` and `RRECOVER_STATE_KEY`, or neither".to_owned()),
    }
}

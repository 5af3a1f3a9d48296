//! Manages a run's etcd lease. The journal is replicated only while the lease is valid. A step starts only after its
//! journal record is replicated. A run whose lease has expired therefore cannot start another step.

use super::address::Address;
use super::etcd::{Etcd, PIECE};
use super::{SharedState, fetch, unusable};
use async_trait::async_trait;
use rrecover_base::error::{Failure, Kind};
use rrecover_etcd_api::{Compare, RangeRequest, RequestOp, TxnRequest};
use rrecover_playbook::exec::lock::Holder;
use rrecover_playbook::journal::{FILE, Replica};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, oneshot};

/// The lease's time to live in seconds.
pub const LEASE: i64 = 15;
const RENEWAL: Duration = Duration::from_secs(2);

/// An etcd lease that gives this process the exclusive right to execute a run. It is renewed until it is dropped.
#[derive(Debug)]
pub struct Lease {
    etcd: Arc<Etcd>,
    id: i64,
    run: String,
    /// The number of journal bytes replicated so far, or the error that stopped replication.
    sent: Mutex<Result<u64, String>>,
    _renewal: oneshot::Sender<()>,
}

impl SharedState {
    /// Takes the lease for `holder.run`, and downloads that run's shared files to `root`. Refuses if another process
    /// holds the lease, unless `take_over` is set.
    pub(crate) async fn lease(
        &self,
        holder: &Holder,
        root: &Path,
        take_over: bool,
    ) -> Result<Lease, Failure> {
        let mut lease = Lease::grant(&self.etcd, &holder.run).await.map_err(unusable)?;
        if let Some(Holder { run, owner, machine, .. }) =
            lease.claim(holder, take_over).await.map_err(unusable)?
        {
            let message = format!("run {run} of `{owner}` is still running on `{machine}`");
            return Err(Failure::new(Kind::Refused, message).hint("nothing was changed").hint(
                format!("wait for that run to end; a dead run's lease expires within {LEASE} s"),
            ));
        }
        let sent = fetch::run(&self.etcd, root, &holder.run).await.map_err(unusable)?;
        // Deletes the pieces of a partly written record, which would otherwise mix with new ones.
        let end = self.etcd.end_of(&format!("runs/{}/journal/", holder.run));
        lease
            .write(RequestOp::delete(lease.piece("journal", sent), end))
            .await
            .map_err(unusable)?;
        lease.sent = Mutex::new(Ok(sent));
        Ok(lease)
    }
}

impl Lease {
    async fn grant(etcd: &Arc<Etcd>, run: &str) -> Result<Self, String> {
        let id = etcd.ask(|client| client.grant_lease(LEASE)).await?;
        let renewal = renew(etcd.address.clone(), id)
            .map_err(|error| format!("cannot renew the lease: {error}"))?;
        let (etcd, run) = (Arc::clone(etcd), run.to_owned());
        Ok(Self { etcd, id, run, sent: Mutex::new(Ok(0)), _renewal: renewal })
    }

    /// Registers this lease as the run's holder. If another process already holds the run, returns that process.
    async fn claim(&self, holder: &Holder, take_over: bool) -> Result<Option<Holder>, String> {
        let read = self.etcd.ask(|client| client.range(RangeRequest::key(self.key()))).await?;
        let known = read.kvs.first();
        let other = known.and_then(|pair| serde_json::from_slice::<Holder>(&pair.value).ok());
        if let Some(other) = other.filter(|other| !take_over && !other.has_ended_here()) {
            return Ok(Some(other));
        }
        let revision = known.map_or(0, |pair| pair.mod_revision);
        let text = json!(holder).to_string();
        let unchanged = Compare::unchanged_since(self.key(), revision);
        let claim = vec![
            RequestOp::put(self.key(), text.clone(), Some(self.id)),
            RequestOp::put(format!("{}/{}", self.key(), holder.since), text, None),
        ];
        // If another process wins the race, the first write with this lease fails.
        self.commit(unchanged, claim).await.map(|_| None)
    }

    /// Revokes the lease. If that fails, the lease expires on its own.
    pub(crate) async fn revoke(&self) {
        if self.sent.lock().await.is_ok() {
            let _ = self.etcd.ask(|client| client.revoke_lease(self.id)).await;
        }
    }

    fn key(&self) -> String {
        self.etcd.key(&format!("holders/{}", self.run))
    }

    fn piece(&self, name: &str, offset: u64) -> String {
        self.etcd.key(&format!("runs/{}/{name}/{offset:012}", self.run))
    }

    /// Applies `writes` if `condition` holds, and returns whether it did.
    async fn commit(&self, condition: Compare, writes: Vec<RequestOp>) -> Result<bool, String> {
        let txn = TxnRequest { compare: vec![condition], success: writes };
        self.etcd.ask(|client| client.txn(txn.clone())).await
    }

    /// Applies a write only if this lease is still the run's holder, and fails otherwise.
    async fn write(&self, write: RequestOp) -> Result<(), String> {
        let ours = Compare::has_lease(self.key(), self.id);
        if self.commit(ours, vec![write]).await? {
            return Ok(());
        }
        Err("this run has lost its lease, and another run may have taken over".to_owned())
    }

    async fn send(&self, name: &str, offset: u64, content: &[u8]) -> Result<(), String> {
        for (offset, piece) in (offset..).step_by(PIECE).zip(content.chunks(PIECE)) {
            self.write(RequestOp::put(self.piece(name, offset), piece, None)).await?;
        }
        Ok(())
    }

    /// Uploads the files that the journal refers to, then the journal from offset `sent`. Returns the new offset.
    async fn send_from(&self, directory: &Path, sent: u64) -> Result<u64, String> {
        let records = read(&directory.join(FILE), sent)?;
        if sent == 0 {
            self.send("invocation", 0, &read(&directory.join("invocation.json"), 0)?).await?;
        }
        if String::from_utf8_lossy(&records).contains(r#""record":{"kind":"planned""#) {
            let plan = read(&directory.join("plan.json"), 0)?;
            self.send(&format!("plan-{}", hex::encode(Sha256::digest(&plan))), 0, &plan).await?;
        }
        self.send("journal", sent, &records).await?;
        Ok(sent + records.len() as u64)
    }
}

#[async_trait]
impl Replica for Lease {
    async fn catch_up(&self, directory: &Path) -> Result<(), String> {
        let mut sent = self.sent.lock().await;
        *sent = self.send_from(directory, sent.clone()?).await;
        sent.clone().map(drop)
    }
}

/// Renews the lease until the returned sender is dropped. Uses its own thread, because the run's thread may block on a
/// passphrase prompt or on hashing a large file. A lost lease is detected at the next write.
fn renew(address: Address, id: i64) -> std::io::Result<oneshot::Sender<()>> {
    let (renewal, dropped) = oneshot::channel();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let renewing = async move {
        let Ok(etcd) = Etcd::connect(address) else { return };
        loop {
            let _ = etcd.ask(|client| client.renew_lease(id)).await;
            tokio::time::sleep(RENEWAL).await;
        }
    };
    std::thread::Builder::new().spawn(move || {
        runtime.block_on(futures_util::future::select(Box::pin(renewing), dropped));
    })?;
    Ok(renewal)
}

fn read(path: &Path, from: u64) -> Result<Vec<u8>, String> {
    let mut content = Vec::new();
    let read = std::fs::File::open(path).and_then(|mut file| {
        file.seek(SeekFrom::Start(from))?;
        file.read_to_end(&mut content)
    });
    read.map(|_| content).map_err(|error| format!("cannot read `{}`: {error}", path.display()))
}

//! A run's lease. Its journal is shared only while that holds, and no step begins before its record is shared: so a
//! run whose lease has expired does nothing more.

use super::address::Address;
use super::etcd::{Etcd, PIECE};
use super::{SharedState, fetch, unusable};
use crate::error::{Failure, Kind};
use crate::exec::lock::Holder;
use crate::journal::{FILE, Replica};
use async_trait::async_trait;
use etcd_client::{Client, Compare, CompareOp, DeleteOptions, PutOptions, Txn, TxnOp};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, oneshot};

/// Seconds after its last renewal at which a lease expires.
pub(crate) const LEASE: i64 = 15;
const RENEWAL: Duration = Duration::from_secs(2);

/// The right to work on a run. It is renewed until it is dropped.
#[derive(Debug)]
pub(crate) struct Lease {
    etcd: Arc<Etcd>,
    id: i64,
    run: String,
    /// How many bytes of the journal are shared, or why no more will be.
    sent: Mutex<Result<u64, String>>,
    _renewal: oneshot::Sender<()>,
}

impl SharedState {
    /// Takes the lease of the holder's run, and brings what others have written of it to `root`. Refused while
    /// somebody else has it, unless `take_over`.
    pub(in crate::recovery) async fn lease(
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
                format!("wait for it to end; if it is dead, its lease expires within {LEASE} s"),
            ));
        }
        let sent = fetch::run(&self.etcd, root, &holder.run).await.map_err(unusable)?;
        // Pieces of a torn record would stand between those to come.
        let end = self.etcd.end_of(&format!("runs/{}/journal/", holder.run));
        let torn = Some(DeleteOptions::new().with_range(end));
        lease.write(TxnOp::delete(lease.piece("journal", sent), torn)).await.map_err(unusable)?;
        lease.sent = Mutex::new(Ok(sent));
        Ok(lease)
    }
}

impl Lease {
    async fn grant(etcd: &Arc<Etcd>, run: &str) -> Result<Self, String> {
        let granted = etcd.ask(|mut client| async move { client.lease_grant(LEASE, None).await });
        let id = granted.await?.id();
        let renewal = renew(etcd.address.clone(), id)
            .map_err(|error| format!("cannot renew the lease: {error}"))?;
        let (etcd, run) = (Arc::clone(etcd), run.to_owned());
        Ok(Self { etcd, id, run, sent: Mutex::new(Ok(0)), _renewal: renewal })
    }

    /// Makes it the run's lease; else says who works on the run.
    async fn claim(&self, holder: &Holder, take_over: bool) -> Result<Option<Holder>, String> {
        let read = self.etcd.ask(|mut client| async move { client.get(self.key(), None).await });
        let read = read.await?;
        let known = read.kvs().first();
        let other = known.and_then(|pair| serde_json::from_slice::<Holder>(pair.value()).ok());
        if let Some(other) = other.filter(|other| !take_over && !other.has_ended_here()) {
            return Ok(Some(other));
        }
        let revision = known.map_or(0, etcd_client::KeyValue::mod_revision);
        let text = json!(holder).to_string();
        let unchanged = Compare::mod_revision(self.key(), CompareOp::Less, revision + 1);
        let claim = Txn::new().when([unchanged]).and_then([
            TxnOp::put(self.key(), text.clone(), Some(PutOptions::new().with_lease(self.id))),
            TxnOp::put(format!("{}/{}", self.key(), holder.since), text, None),
        ]);
        // Who was quicker shows at the first write.
        self.commit(&claim).await.map(|_| None)
    }

    /// Ends it now. Where that fails, it expires.
    pub(in crate::recovery) async fn revoke(&self) {
        if self.sent.lock().await.is_ok() {
            let revoke = |mut client: Client| async move { client.lease_revoke(self.id).await };
            let _ = self.etcd.ask(revoke).await;
        }
    }

    fn key(&self) -> String {
        self.etcd.key(&format!("holders/{}", self.run))
    }

    fn piece(&self, name: &str, offset: u64) -> String {
        self.etcd.key(&format!("runs/{}/{name}/{offset:012}", self.run))
    }

    async fn commit(&self, txn: &Txn) -> Result<bool, String> {
        let answer = self.etcd.ask(|mut client| async move { client.txn(txn.clone()).await });
        Ok(answer.await?.succeeded())
    }

    /// Writes, if this is still the run's lease.
    async fn write(&self, write: TxnOp) -> Result<(), String> {
        let ours = Compare::lease(self.key(), CompareOp::Equal, self.id);
        if self.commit(&Txn::new().when([ours]).and_then([write])).await? {
            return Ok(());
        }
        Err("this run has lost its lease, and another one may have taken over".to_owned())
    }

    async fn send(&self, name: &str, offset: u64, content: &[u8]) -> Result<(), String> {
        for (offset, piece) in (offset..).step_by(PIECE).zip(content.chunks(PIECE)) {
            self.write(TxnOp::put(self.piece(name, offset), piece, None)).await?;
        }
        Ok(())
    }

    /// Shares the records from byte `sent` on, after the files that they speak of; gives where they end.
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

/// Renews until what it gives is dropped. On a thread of its own: the run's may wait long for a passphrase, or for the
/// digest of a large file. A lease that is lost shows at the next write.
fn renew(address: Address, id: i64) -> std::io::Result<oneshot::Sender<()>> {
    let (renewal, dropped) = oneshot::channel();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let renewing = async move {
        let Ok(etcd) = Etcd::connect(address).await else { return };
        loop {
            let _ = etcd.ask(|mut client| async move { client.lease_keep_alive(id).await }).await;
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

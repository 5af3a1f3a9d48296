//! Reads the revisions and hashes of all voting members at the same time, so that their data can be compared.

use super::access::{EtcdAccess, is_denied};
use super::queries::own_urls;
use super::{ProbeHost, tunnel};
use futures_util::future::join_all;
use indexmap::IndexMap;
use rrecover_etcd_api::Client;
use rrecover_state::status::{DataSample, HashSample, HostStatus, MemberView, RevisionSample};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// The reason reported when a database exceeds the size limit for hashing.
const TOO_LARGE: &str = "the database is too large to be hashed in every probe";

/// The maximum number of attempts to read all revisions at the same raft index. Ongoing writes can spoil an attempt.
const REVISION_ROUNDS: usize = 8;
/// The maximum number of hash attempts. Hashes are reread after a mismatch, or if a compaction ran between requests.
const HASH_ROUNDS: usize = 3;
/// The assumed hashing speed of a member on a slow disk, in bytes per second.
const HASHED_PER_SECOND: u64 = 32 << 20;

struct Sampler<'a> {
    access: &'a EtcdAccess,
    url: String,
    /// The gRPC client; `None` if only etcdctl can reach the member.
    client: Option<Client>,
    status: MemberView,
    sample: DataSample,
}

/// Reads the raft indexes, revisions and hashes of all voters at the same time, if the cluster has quorum. Stores the
/// results in every host's view of each voter. Databases larger than `hash_bytes` are not hashed.
pub(super) async fn add(
    hosts: &mut IndexMap<String, HostStatus>,
    ways: &[(String, EtcdAccess)],
    targets: &[ProbeHost],
    hash_bytes: u64,
) {
    let mut voters = voters(hosts, ways, targets);
    if voters.len() < 2 {
        return;
    }
    join_all(voters.iter_mut().map(Sampler::connect)).await;
    if voters.iter().any(|voter| voter.bytes() > hash_bytes) {
        read_revisions(&mut voters).await;
        for voter in &mut voters {
            voter.sample.hash_skipped = Some(TOO_LARGE.to_owned());
            voter.sample.hash_postponed = true;
        }
    } else {
        read_hashes(&mut voters).await;
    }
    for etcd in hosts.values_mut().filter_map(|host| host.etcd.as_mut()) {
        for view in etcd.own_view.iter_mut().chain(etcd.peers.views.values_mut().flatten()) {
            let Some(voter) = voters.iter().find(|voter| voter.is(view)) else { continue };
            view.sample = Some(voter.sample.clone());
            // Overwrites values read at different times: under heavy writes, the first member read would seem to lag.
            view.raft_index = voter.status.raft_index;
            view.raft_applied_index = voter.status.raft_applied_index;
            view.revision = voter.status.revision;
        }
    }
}

/// Returns the voting members that have a leader. Each entry includes the host and URL that reached the member.
fn voters<'a>(
    hosts: &IndexMap<String, HostStatus>,
    ways: &'a [(String, EtcdAccess)],
    targets: &[ProbeHost],
) -> Vec<Sampler<'a>> {
    let (mut answers, mut own) = (Vec::new(), Vec::new());
    for (name, access) in ways {
        let Some(etcd) = hosts.get(name).and_then(|host| host.etcd.as_ref()) else { continue };
        for (url, view) in &etcd.peers.views {
            answers.extend(view.iter().map(|view| (access, url.clone(), view)));
        }
        let target = targets.iter().find(|target| target.name == *name);
        let url = target.and_then(|target| own_urls(target, etcd.config.as_ref()).pop());
        own.extend(url.zip(etcd.own_view.as_ref().ok()).map(|(url, view)| (access, url, view)));
    }
    // Prefers peers' views, because a host's view of its own member does not record which URL answered.
    answers.extend(own);
    let serving = answers.iter().find(|(.., view)| view.linearizable_read);
    let cluster = serving.map(|(.., view)| view.cluster_id);
    let mut voters: Vec<Sampler<'a>> = Vec::new();
    for (access, url, view) in answers {
        let votes = Some(view.cluster_id) == cluster && view.leader.is_some() && !view.learner;
        if votes && !voters.iter().any(|voter| voter.is(view)) {
            let (status, sample) = (view.clone(), DataSample::default());
            voters.push(Sampler { access, url, client: None, status, sample });
        }
    }
    voters
}

/// Reads the voters' revisions repeatedly, until all were read at the same raft index.
async fn read_revisions(voters: &mut [Sampler<'_>]) {
    let patience = voters.iter().map(|voter| voter.access.deadline).max().unwrap_or_default();
    let until = Instant::now() + patience;
    for _ in 0..REVISION_ROUNDS {
        let read = join_all(voters.iter_mut().map(Sampler::read_revision)).await;
        let applied = read.iter().flatten().map(|sample| sample.applied_index).min();
        let committed = read.iter().flatten().map(|sample| sample.committed_index).max();
        if applied == committed || Instant::now() >= until {
            return;
        }
    }
}

/// Reads the voters' revisions and hashes, and retries if the hashes differ.
async fn read_hashes(voters: &mut [Sampler<'_>]) {
    for round in 0..HASH_ROUNDS {
        read_revisions(voters).await;
        let common = voters.iter().map(|voter| voter.status.revision).min().unwrap_or(0);
        // If the store is compacted up to its current revision, etcd returns a hash only when asked for revision 0.
        let revision = if round == 1 { 0 } else { common };
        let timely = join_all(voters.iter_mut().map(|voter| voter.read_hash(revision))).await;
        let samples = || voters.iter().map(|voter| &voter.sample);
        let agree = samples().all(|one| samples().all(|other| one.same_hash(other)));
        // Does not retry after a timeout, because the member that timed out is still hashing.
        if agree || timely.contains(&false) || samples().any(|one| one.hash_skipped.is_some()) {
            return;
        }
    }
}

impl Sampler<'_> {
    fn is(&self, view: &MemberView) -> bool {
        (view.cluster_id, view.member_id) == (self.status.cluster_id, self.status.member_id)
    }

    fn bytes(&self) -> u64 {
        u64::try_from(self.status.db_size).unwrap_or(0)
    }

    async fn connect(&mut self) {
        self.connect_with(self.access).await;
    }

    async fn connect_with(&mut self, access: &EtcdAccess) {
        let client = tunnel::connect(&*access.connection, &self.url, access.credentials.as_ref());
        self.client = timeout(access.deadline, client).await.ok().and_then(Result::ok);
    }

    async fn read_revision(&mut self) -> Option<RevisionSample> {
        let status = match &self.client {
            Some(client) => {
                tunnel::view(&timeout(self.access.deadline, client.status()).await.ok()?.ok()?)
            }
            None => self.access.status(&self.url).await.ok()?,
        };
        // A load balancer may have passed the request to another member.
        if !self.is(&status) {
            return None;
        }
        let sample = RevisionSample {
            revision: status.revision,
            applied_index: self.status.raft_applied_index,
            committed_index: status.raft_index.max(status.raft_applied_index),
        };
        self.status = status;
        if self.sample.revisions.last() != Some(&sample) {
            self.sample.revisions.push(sample);
        }
        Some(sample)
    }

    /// Requests the hash up to `revision` (0 means the current revision). Returns whether the member answered in time.
    async fn read_hash(&mut self, revision: i64) -> bool {
        let deadline = self.access.deadline + Duration::from_secs(self.bytes() / HASHED_PER_SECOND);
        let mut answer = timeout(deadline, self.hash(revision, deadline)).await;
        if matches!(&answer, Ok(Err(reason)) if is_denied(reason))
            && let Some(root) = self.access.as_root().await
        {
            self.connect_with(&root).await;
            answer = timeout(deadline, self.hash(revision, deadline)).await;
        }
        let Ok(answer) = answer else { return false };
        match answer {
            // The response header has the current revision, not the one that was hashed.
            Ok(hash) if revision > 0 => self.sample.hashes.push(HashSample { revision, ..hash }),
            Ok(hash) => self.sample.hashes.push(hash),
            Err(reason) if is_denied(&reason) => {
                self.sample.hash_skipped = Some("only the etcd user `root` may read hashes".into());
            }
            Err(_) => {}
        }
        true
    }

    async fn hash(&self, revision: i64, deadline: Duration) -> Result<HashSample, String> {
        let Some(client) = &self.client else {
            let answer = self.access.etcdctl(deadline).hash(&self.url, revision).await?;
            let (revision, compact_revision) = (answer.revision, answer.compact_revision);
            return Ok(HashSample { revision, compact_revision, hash: answer.hash });
        };
        let answer = client.hash_kv(revision).await.map_err(|error| error.message().to_owned())?;
        Ok(HashSample {
            revision: answer.header.revision,
            compact_revision: answer.compact_revision,
            hash: answer.hash.into(),
        })
    }
}

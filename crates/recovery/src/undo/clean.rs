//! Removes the data and files that runs have kept on hosts, and the copies of the data on this machine.
//!
//! Only [`Item`]s are removed. The lock and the records of the last restore in `/var/lib/rrecover` always stay.

use super::history::{History, Operation};
use super::kept::{COPYING, Item, ItemKind, Kept, as_root};
use super::{local, refused};
use crate::changed_hosts::api_server_is_ready;
use crate::consent::Question;
use crate::operator::Operator;
use crate::session::Session;
use futures_util::future::join_all;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_decisions::assess;
use rrecover_diagnosis::verdict::Verdict;
use rrecover_inventory::wanted;
use rrecover_playbook::exec::lock::{Holder, Lock};
use rrecover_ssh::{Command, Pool, RunAs};
use rrecover_state::status::RunState;
use std::sync::Arc;

/// The data and files that runs have kept on a cluster's hosts, and which of them may be removed.
pub struct Cleaning {
    /// Every item, oldest run first. The second value is the reason to keep the item; `None` if it may be removed.
    pub items: Vec<(Item, Option<&'static str>)>,
    /// The errors of hosts whose items could not be listed.
    pub unseen: Vec<String>,
    /// The reason why some or all items must be kept; `None` if nothing blocks the removal.
    pub obstacle: Option<Failure>,
}

impl Cleaning {
    /// Lists the items on the hosts and probes the cluster, without changing anything. `only` filters by run ID prefix.
    /// Fails if the inventory cannot be used or no host answers.
    pub async fn survey(
        session: &Session,
        pool: &Arc<Pool>,
        history: &History,
        only: Option<&str>,
    ) -> Result<Self, Failure> {
        let hosts = wanted::hosts(&session.inventory);
        let mut kept = Kept::on(&hosts, session, pool).await?;
        if let Some(events) = session.for_events()? {
            let mut more = Kept::on(&hosts, &events, pool).await?.items;
            more.retain(|item| !kept.items.contains(item));
            kept.items.append(&mut more);
        }
        let unseen: Vec<String> = kept.unseen.values().cloned().collect();
        if unseen.len() == hosts.len() {
            let message = "cannot list the saved data on any etcd or Kubernetes host";
            return Err(Failure { causes: unseen, ..Failure::new(Kind::Unreachable, message) });
        }
        let is_own = |it: &Operation| it.main().used(&session.sources) || kept.knows(it.id());
        let here = local::items(history, is_own);
        kept.items.extend(here);
        let locked = locked(session, pool, history, &kept).await;
        let unhealthy = unhealthy(session, pool).await?;
        let unfinished = history.unfinished();
        let stays = |item: &Item| match () {
            () if locked.is_some() => Some("the cluster is locked"),
            () if unfinished.contains(&item.run.as_str()) => Some("saved by an unfinished run"),
            () if item.kind == ItemKind::Opened && !unfinished.is_empty() => {
                Some("an unfinished run may need it")
            }
            () if unhealthy.is_some() && item.kind != ItemKind::Temporary => {
                Some("the cluster is not healthy")
            }
            () => None,
        };
        let only = only.unwrap_or_default().to_ascii_uppercase();
        let chosen = kept.items.iter().filter(|item| item.run.starts_with(&only));
        let mut items: Vec<_> = chosen.map(|item| (item.clone(), stays(item))).collect();
        items.sort_by(|(one, _), (other, _)| one.run.cmp(&other.run));
        let waiting = items.iter().find(|(item, _)| unfinished.contains(&item.run.as_str()));
        let waiting = waiting.map(|(Item { run, .. }, _)| {
            refused(format!("run {run} is unfinished, and may still need its saved data"))
                .hint("to finish the run: `rrecover resume`")
        });
        Ok(Self { items, unseen, obstacle: locked.or(waiting).or(unhealthy) })
    }

    pub fn removable(&self) -> impl Iterator<Item = &Item> {
        self.items.iter().filter(|(_, stays)| stays.is_none()).map(|(item, _)| item)
    }

    /// Asks the operator to confirm the removal, and fails unless the answer is yes.
    pub async fn confirm(operator: &dyn Operator, about: Vec<String>) -> Result<(), Failure> {
        let answer = operator.ask_yes(&about).await;
        Question { about, changed: false, unattended: None }.answered(answer)
    }

    /// Removes the removable items while holding the cluster's lock. Fails if another run holds the lock, the cluster
    /// has become unhealthy, or an item cannot be removed.
    pub async fn remove(&self, session: &Session, pool: &Arc<Pool>) -> Result<(), Failure> {
        let (hosts, holder) = (session.control_plane(), Holder::this_process(&session.run_id));
        let lock =
            Lock::acquire(Arc::clone(pool) as Arc<_>, &hosts, holder, RunAs::default(), false);
        let lock = lock.await.map_err(|error| refused(error.to_string()))?;
        let removed = self.remove_locked(session, pool).await;
        let mut problems = lock.release().await;
        problems.extend(removed?);
        if problems.is_empty() {
            return Ok(());
        }
        let failure = Failure::new(Kind::HostFailed, "not everything was removed")
            .hint("`rrecover runs clean` shows what is left");
        Err(Failure { causes: problems, ..failure })
    }

    /// Removes the items, and returns an error for each host where that failed. The caller holds the lock.
    async fn remove_locked(&self, session: &Session, pool: &Pool) -> Result<Vec<String>, Failure> {
        // Checks the cluster's health again, because the operator may have taken a long time to confirm.
        if self.removable().any(|item| item.kind != ItemKind::Temporary)
            && let Some(failure) = unhealthy(session, pool).await?
        {
            return Err(failure);
        }
        let hosts = wanted::hosts(&session.inventory);
        let removals = hosts.iter().map(async |host| {
            let own: String =
                self.removable().filter(|item| item.host == *host).map(removal).collect();
            if own.is_empty() {
                return None;
            }
            let command = Command::new(format!("set -e\n{own}")).deadline(COPYING);
            as_root(pool, host, command).await.err().map(|reason| format!("{host}: {reason}"))
        });
        let here = self.removable().filter(|item| item.host == local::THIS_MACHINE);
        let here = here.filter_map(|it| Some(format!("{}: {}", it.path, local::remove(it).err()?)));
        Ok(join_all(removals).await.into_iter().flatten().chain(here).collect())
    }
}

/// Returns the shell commands that remove an item.
pub(super) fn removal(item: &Item) -> String {
    let path = quote(&item.path);
    match item.kind {
        // Gives the directory a temporary name first. Otherwise a recovery could mistake a half-deleted one for data.
        ItemKind::Aside | ItemKind::Unused => {
            let named = item.path.trim_end_matches(&item.run).trim_end_matches('-');
            let beside = named.trim_end_matches(|letter: char| letter.is_ascii_lowercase());
            let temporary = quote(&format!("{beside}scratch-{}", item.run));
            // The member's WAL may be on another disk, in a directory whose name has the same suffix.
            let ending = quote(&item.path[beside.len()..]);
            format!(
                "rm -rf {temporary}\n[ ! -e {path} ] || mv {path} {temporary}\n\
                 log=$(readlink {temporary}/member/wal) || :\n\
                 case $log in /*.{ending}) rm -rf \"$log\" ;; esac\nrm -rf {temporary}\n"
            )
        }
        ItemKind::Snapshot => {
            format!("rm -f {path} {path}.original\nrmdir \"$(dirname {path})\" 2>/dev/null || :\n")
        }
        ItemKind::Temporary | ItemKind::Files | ItemKind::Opened => format!("rm -rf {path}\n"),
    }
}

/// Returns a refusal if the cluster is locked. This includes a dead run's lock, because that run is unfinished.
async fn locked(
    session: &Session,
    pool: &Arc<Pool>,
    history: &History,
    kept: &Kept,
) -> Option<Failure> {
    let holds = |run: &&str| kept.locks.iter().any(|lock| lock.contains(run));
    let mut runs = history.0.iter().flat_map(Operation::attempts).map(|one| one.run.id.as_str());
    if let Some(run) = runs.find(holds) {
        return Some(
            refused(format!("run {run} holds the cluster's lock"))
                .hint("wait for the run to end, or finish it with `rrecover resume`"),
        );
    }
    let (hosts, own) = (session.control_plane(), Holder::this_process(&session.run_id));
    let held = Lock::held(Arc::clone(pool) as Arc<_>, &hosts, own, RunAs::default()).await?;
    Some(
        refused(held.to_string())
            .hint("wait until that run ends, or resume it on the machine that started it"),
    )
}

/// Returns a refusal if the cluster is unhealthy, because a saved copy may then hold data that exists nowhere else.
async fn unhealthy(session: &Session, pool: &Pool) -> Result<Option<Failure>, Failure> {
    let events = session.for_events()?;
    for session in [session].into_iter().chain(&events) {
        let wanted = session.wanted("recover-control-plane", None)?;
        let status = session.observe(pool, &wanted).await?;
        let diagnosis = assess(&wanted, &status);
        let down = status.hosts.iter().find(|(_, host)| api_server_is_ready(host) == Some(false));
        // Checks the run marks on the hosts, because the interrupted run's journal may be on another machine.
        let interrupted =
            status.unfinished_run().filter(|mark| mark.state == RunState::Interrupted);
        let reason = match (interrupted, down) {
            (Some(mark), _) => mark.to_string(),
            _ if diagnosis.verdict != Verdict::Ok => diagnosis.sentence,
            (_, Some((host, _))) => format!("the API server on {host} is not ready"),
            (None, None) => continue,
        };
        let failure = refused(
            "the cluster is not healthy, so saved copies may hold data that exists nowhere else"
                .to_owned(),
        );
        return Ok(Some(failure.cause(reason).hint("`rrecover diagnose` shows what to fix first")));
    }
    Ok(None)
}

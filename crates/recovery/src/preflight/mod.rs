//! Checks the plan's prerequisites on all hosts before any host is changed.

mod checks;

use super::consent::ended;
use super::run::Run;
use checks::{Known, NOTE};
use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use indexmap::IndexSet;
use rrecover_base::error::Failure;
use rrecover_decisions::decision::Decision;
use rrecover_playbook::plan::{Plan, PlannedPlay, Settled};
use rrecover_probe::parts::{Inspector, inspect};
use rrecover_probe::{ProbeLimits, kube_layout};
use rrecover_ssh::{Command, Output, Pool};
use rrecover_state::layout::{KubeLayout, Layout, parent};
use rrecover_state::status::{ClusterStatus, Reach};
use rrecover_steps::needs::{Need, needs};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const DEADLINE: Duration = Duration::from_secs(60);
const MOST_AT_ONCE: usize = 100;

/// A plan, with the decision and the cluster status that it was compiled from.
#[derive(Clone, Copy)]
pub(super) struct Planned<'a> {
    pub(super) plan: &'a Plan,
    pub(super) decision: &'a Decision,
    pub(super) status: &'a ClusterStatus,
}

impl Run {
    /// Checks the prerequisites of every step that may run. If any are missing, refuses and lists them all. `changed`
    /// is true if an earlier round has changed hosts.
    pub(super) async fn preflight(
        &self,
        pool: &Pool,
        planned: Planned<'_>,
        changed: bool,
    ) -> Result<(), Failure> {
        let reached = |host: &String| {
            planned.status.hosts.get(host).is_some_and(|it| it.reach == Reach::Reached)
        };
        let mut all = needs_of(planned.plan);
        all.retain(|host, _| reached(host));
        // Does not inspect hosts that will be rebuilt, because their current state is irrelevant.
        let is_rebuilt = |host: &str| planned.decision.rebuild.iter().any(|one| one.host == host);
        let mut surveys = Vec::new();
        for need in all.values().flatten().collect::<BTreeSet<_>>() {
            let Some(peer) = need.peer() else { continue };
            if reached(&peer.to_owned()) && !is_rebuilt(peer) {
                let declared = self.session.declared_layout(peer)?;
                surveys.push(async move {
                    let layout = match planned.status.hosts.get(peer)?.kube() {
                        Some(kube) => kube.layout.clone(),
                        // A playbook may name a peer that the inventory does not list as a node.
                        None => read_layout(pool, peer, &declared).await?,
                    };
                    let connection = pool.connect(peer).await.ok()?;
                    let host = (&*connection, pool.run_as(peer));
                    let survey = inspect(host, &layout, None, |peer| need.survey(peer));
                    Some((need, survey.await.ok()??))
                });
            }
        }
        let surveys: BTreeMap<_, _> = join_all(surveys).await.into_iter().flatten().collect();
        let mut checks = Vec::new();
        for (host, needs) in &all {
            checks.push(missing(pool, (host, self.known_of(host, planned)?), needs, &surveys));
        }
        let missing: Vec<_> = stream::iter(checks).buffered(MOST_AT_ONCE).collect().await;
        let (mut causes, mut notes) = (Vec::new(), BTreeMap::<_, Vec<&str>>::new());
        for (host, lines) in all.keys().zip(&missing) {
            for line in lines {
                match line.strip_prefix(NOTE) {
                    Some(note) => notes.entry(note).or_default().push(host),
                    None => causes.push(format!("{host}: {line}")),
                }
            }
        }
        for (note, hosts) in notes {
            self.notice(&format!("{} {note}", hosts.join(", ")));
        }
        if causes.is_empty() {
            return Ok(());
        }
        let failure = ended(changed, "refused (I-32): some hosts lack prerequisites of the plan");
        let hint = "fix the hosts, or remove a joining host from the inventory; then run the same command again";
        Err(Failure { causes, ..failure }.hint(hint))
    }

    /// Returns what a host's checks depend on.
    fn known_of(
        &self,
        host: &str,
        Planned { decision, status, .. }: Planned<'_>,
    ) -> Result<Known, Failure> {
        let declared = self.session.paths(host)?;
        let etcd = status.hosts.get(host).and_then(|host| host.etcd.as_ref());
        let layout = etcd.and_then(|etcd| etcd.layout.as_deref().cloned());
        let mut layout = layout.unwrap_or_else(|| Layout::declared(&declared));
        let kube = match status.hosts.get(host).and_then(|it| it.kube()) {
            Some(kube) => kube.layout.clone(),
            None => {
                layout.kubernetes.take().map_or_else(|| self.session.declared_layout(host), Ok)?
            }
        };
        let is_rebuilt = decision.rebuild.iter().any(|one| one.host == host);
        let joins = is_rebuilt || decision.etcd.joining.iter().any(|member| member.host == host);
        let is_restored =
            decision.etcd.restore.as_ref().is_some_and(|restore| restore.host == host);
        let moved =
            etcd.filter(|etcd| etcd.has_data() || joins || is_restored).map(|etcd| &etcd.data);
        let data_parent = moved.map(|data| {
            if data.mount_point { data.directory() } else { parent(data.directory()) }.to_owned()
        });
        Ok(Known { etcd: layout, kube, data_parent, joins })
    }
}

/// Returns the prerequisites of the tasks that may run, by host.
fn needs_of(plan: &Plan) -> BTreeMap<String, BTreeSet<Need>> {
    let mut all: BTreeMap<String, BTreeSet<Need>> = BTreeMap::new();
    for task in plan.plays.iter().flat_map(PlannedPlay::tasks) {
        for on in task.hosts.iter().filter(|on| on.condition != Settled::Now(false)) {
            let own = on.delegate.as_ref().unwrap_or(&on.host);
            for (other, need) in needs(&task.module, &on.args.clone().unwrap_or_default()) {
                all.entry(other.unwrap_or_else(|| own.clone())).or_default().insert(need);
            }
        }
    }
    all
}

/// Returns one line per missing prerequisite on a host. Empty for an unreachable host: a step reports that error later.
async fn missing(
    pool: &Pool,
    (host, known): (&str, Known),
    needs: &BTreeSet<Need>,
    surveys: &BTreeMap<&Need, String>,
) -> IndexSet<String> {
    let Ok(connection) = pool.connect(host).await else { return IndexSet::new() };
    let check = |host: &Inspector<'_>| {
        let unmet = |need| known.unmet(host, need, surveys.get(need).map_or("", String::as_str));
        needs.iter().flat_map(unmet).collect()
    };
    inspect((&*connection, pool.run_as(host)), &known.kube, None, check).await.unwrap_or_default()
}

/// Reads a host's layout of Kubernetes; `None` if the host does not answer.
async fn read_layout(pool: &Pool, host: &str, declared: &KubeLayout) -> Option<Box<KubeLayout>> {
    let (connection, limits) = (pool.connect(host).await.ok()?, ProbeLimits::patient());
    Box::pin(kube_layout(&*connection, pool.run_as(host), declared, &limits)).await.ok()
}

/// Runs a script as the same user as the steps; `None` if the host does not answer.
pub(super) async fn output(pool: &Pool, host: &str, script: String) -> Option<Output> {
    let command = Command::new(script).run_as(pool.run_as(host)).deadline(DEADLINE);
    pool.connect(host).await.ok()?.run(command).await.ok()
}

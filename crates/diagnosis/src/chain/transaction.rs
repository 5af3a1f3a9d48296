//! Notes what works before a round of repairs, and plans the rollback of those that do harm or cure nothing.

use super::finding::{Link, Pod};
use super::links::{Broken, CHAIN, Chain};
use super::messages::summaries;
use super::subject::Host;
use crate::etcd_view::EtcdView;
use crate::kube_view::KubeView;
use indexmap::{IndexMap, IndexSet};
use rrecover_state::repair::{HostRepair, RepairAction};
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::wanted::WantedCluster;
use std::cell::RefCell;

/// A round of repairs, with the state of their hosts before it.
pub struct Transaction {
    repairs: Vec<HostRepair>,
    /// The links that were seen to work, and that depended on nothing broken, each with its host.
    worked: Vec<(String, Link)>,
    /// The keys whose tokens each API server accepted, unless the operator has confirmed a change.
    token_keys: IndexMap<String, Vec<String>>,
    /// The faults that the repairs are for.
    faults: Vec<Broken>,
    /// The hosts whose API server was ready at any probe since the repairs.
    served: RefCell<IndexSet<String>>,
}

impl Transaction {
    /// Takes the state from the probe on which the repairs rest.
    pub fn new(wanted: &WantedCluster, status: &ClusterStatus, repairs: &[HostRepair]) -> Self {
        let (cluster, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
        let chain = Chain::of(&cluster, &etcd);
        let (mut worked, mut token_keys) = (Vec::new(), IndexMap::new());
        for (name, host) in &Host::all(&cluster, &etcd) {
            let own: Vec<_> = repairs.iter().filter(|it| it.host == *name).collect();
            // A reset announces that nothing on the host works afterwards.
            if own.is_empty() || own.iter().any(|it| matches!(it.fix, RepairAction::Reset { .. })) {
                continue;
            }
            let near =
                chain.broken.iter().filter(|it| it.host.as_ref().is_none_or(|it| it == name));
            let mut failing: Vec<Link> = near.map(|it| it.link).collect();
            for (link, _, needs) in CHAIN {
                if failing.contains(link) || needs.iter().any(|it| failing.contains(it)) {
                    failing.push(*link);
                } else if is_seen_to_work(host, *link) {
                    worked.push((name.clone(), *link));
                }
            }
            // A restored database brings its own keys.
            let keeps_keys = own.iter().all(|it| it.consent.is_none() && !is_restore(it));
            if !failing.contains(&Link::ApiServer) && keeps_keys {
                token_keys.insert(name.clone(), loaded_keys(status, name).to_vec());
            }
        }
        let is_repaired = |it: &Broken| {
            it.cause.is_none() && it.fault.repairs.iter().any(|it| repairs.contains(it))
        };
        let faults = chain.broken.into_iter().filter(is_repaired).collect();
        Self { repairs: repairs.to_vec(), worked, token_keys, faults, served: RefCell::default() }
    }

    /// Describes, by host, the first thing that has stopped working for a cause on that host. Every probe after the
    /// repairs has to be passed here, because any of them may show that restored data has taken writes.
    pub fn harm(&self, wanted: &WantedCluster, status: &ClusterStatus) -> IndexMap<String, String> {
        let cluster = KubeView::new(wanted, status);
        self.served.borrow_mut().extend(cluster.ready_apis().map(str::to_owned));
        let (chain, mut harm) =
            (Chain::of(&cluster, &EtcdView::new(wanted, status)), IndexMap::new());
        for broken in &chain.broken {
            let cause = broken.cause.map_or(broken, |at| &chain.broken[at]);
            let Some(host) = broken
                .host
                .clone()
                .filter(|_| cause.host == broken.host && cause.link != Link::Access)
            else {
                continue;
            };
            if self.worked.contains(&(host.clone(), broken.link)) {
                let (what, why) =
                    (summaries([broken], &cluster).concat(), cause.fault.evidence.join("; "));
                harm.entry(host).or_insert(format!("{what}: {why}"));
            }
        }
        for (host, before) in &self.token_keys {
            let now = loaded_keys(status, host);
            if !now.is_empty() && before.iter().any(|key| !now.contains(key)) {
                let what =
                    format!("the API server on {host} rejects the tokens that were issued before");
                harm.entry(host.clone()).or_insert(what);
            }
        }
        harm
    }

    /// Plans the rollback of the repairs on the `harmed` hosts, the last one first. If the cluster has had all its
    /// time to settle, also of those whose process has started again, and fails with the same error.
    pub fn rollback(
        &self,
        (wanted, status): (&WantedCluster, &ClusterStatus),
        harmed: &IndexMap<String, String>,
        has_timed_out: bool,
    ) -> Vec<HostRepair> {
        let chain = Chain::of(&KubeView::new(wanted, status), &EtcdView::new(wanted, status));
        let remains = |old: &&Broken| {
            let is_same = |it: &Broken| {
                (&it.host, it.link, &it.fault.evidence)
                    == (&old.host, old.link, &old.fault.evidence)
            };
            has_timed_out && old.fault.file.is_none() && chain.causes().any(is_same)
        };
        let is_due = |repair: &&HostRepair| {
            let has_run =
                !repair.units.is_empty() || repair.pod.is_some() || repair.leaves.is_some();
            let is_useless = has_run
                && self.faults.iter().filter(remains).any(|it| it.fault.repairs.contains(repair));
            // The datastore may have taken writes since, which the old files would leave behind.
            let has_writes = if is_restore(repair) {
                self.served.borrow().contains(&repair.host)
            } else {
                repair.starts_etcd
                    && status.hosts.get(&repair.host).and_then(HostStatus::own).is_some()
            };
            (harmed.contains_key(&repair.host) || is_useless) && !has_writes
        };
        self.repairs.iter().rev().filter(is_due).filter_map(HostRepair::reverted).collect()
    }
}

fn is_restore(repair: &HostRepair) -> bool {
    matches!(repair.fix, RepairAction::Database { .. })
}

/// Whether the probe has evidence that a link works. One that is not broken may just not have been reached.
fn is_seen_to_work(host: &Host<'_>, link: Link) -> bool {
    if host.status.is_some_and(|it| it.server().is_some()) {
        return matches!(link, Link::Server | Link::ApiServer) && host.cluster.serves(&host.name);
    }
    let Some(node) = host.node() else { return false };
    match link {
        Link::Runtime => {
            node.kube.runtime.as_ref().is_some_and(|(unit, _)| host.running(unit).is_some())
        }
        Link::Kubelet => host.running("kubelet").is_some(),
        Link::EtcdUnit | Link::EtcdPod => node.works(Pod::Etcd),
        Link::ApiServer | Link::AdminKubeconfig => node.works(Pod::ApiServer),
        Link::Controller(pod) | Link::Edge(pod) => node.works(pod),
        Link::Endpoint | Link::Node => node.object.is_some_and(|it| it.ready == "True"),
        _ => false,
    }
}

fn loaded_keys<'a>(status: &'a ClusterStatus, host: &str) -> &'a [String] {
    status.hosts.get(host).and_then(HostStatus::kube).map_or(&[], |it| &it.facts.api.token_keys)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::repairs;
    use crate::testing::{Cluster, whole};
    use rrecover_state::kube::service::Exit;
    use rrecover_state::status::Unit;

    fn exiting(host: &str, error: &str) -> Cluster {
        whole().host(host, |kube| {
            kube.kubelet = Unit::Activating;
            kube.facts.kubelet.exit = Some(Exit { status: None, error: Some(error.into()) });
        })
    }

    fn is_rolled_back(
        repairs: &[HostRepair],
        before: &Cluster,
        after: &Cluster,
        is_late: bool,
    ) -> bool {
        let transaction = Transaction::new(&before.wanted, &before.status, repairs);
        let harm = transaction.harm(&after.wanted, &after.status);
        !transaction.rollback((&after.wanted, &after.status), &harm, is_late).is_empty()
    }

    #[test]
    fn a_repair_is_rolled_back_if_something_on_its_host_stops_working() {
        let repair =
            [HostRepair::new("c1", String::new(), RepairAction::MoveAside { path: "/a".into() })];
        let with_key =
            |key: &str| whole().host("c1", |kube| kube.facts.api.token_keys = vec![key.into()]);
        let without_runtime =
            whole().host("c1", |kube| kube.runtime = Some(("containerd".into(), Unit::Inactive)));
        for (before, after, expected) in [
            (whole(), whole(), false),
            (whole(), exiting("c1", "fatal"), true),
            (whole(), exiting("c2", "fatal"), false),
            (without_runtime, exiting("c1", "the next fault"), false),
            (with_key("old"), with_key("new"), true),
        ] {
            assert_eq!(is_rolled_back(&repair, &before, &after, false), expected);
        }
    }

    #[test]
    fn a_repair_that_cures_nothing_is_rolled_back_unless_the_next_fault_shows() {
        let before = exiting("w1", "unknown flag: --old");
        let planned = repairs(&EtcdView::new(&before.wanted, &before.status));
        assert!(is_rolled_back(&planned, &before, &before, true));
        assert!(!is_rolled_back(&planned, &before, &before, false));
        assert!(!is_rolled_back(&planned, &before, &exiting("w1", "the next fault"), true));
    }
}

//! Remembers what the cluster ran before a run, and reports what the run has changed without planning it.

use crate::decision::{Action, Decision};
use crate::guard::Change;
use indexmap::{IndexMap, IndexSet};
use rrecover_diagnosis::chain::finding::Pod;
use rrecover_diagnosis::chain::repair::is_ours;
use rrecover_diagnosis::chain::subject::Host;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::repair_guard::diff;
use rrecover_state::goal::Goal;
use rrecover_state::kube::last_ran::DataDirectory;
use rrecover_state::repair::RepairAction;
use rrecover_state::replica::Replica;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

/// Parts of the names of the settings that plans other than repairs change: etcd's members, and the signing CA.
const PLANNED: [&str; 5] =
    ["initial-", "--name=", "etcd-servers", "force-new-cluster", "cluster-signing-"];

/// What a run has to preserve.
#[derive(Debug, Default)]
pub struct Before {
    /// The settings of each static pod, by host and name, with the changes that repairs have announced.
    pods: IndexMap<(String, &'static str), Vec<String>>,
    /// Whether a plan has done more than repair hosts.
    has_other_plan: bool,
    /// The IDs of etcd's members. A restore creates new ones, so they identify a history.
    members: IndexSet<u64>,
    /// The IDs of the clusters that answered. They outlast the replacement of all members.
    clusters: Vec<u64>,
    /// The newest data directory of each host on which a repair has started etcd.
    data: IndexMap<String, DataDirectory>,
}

impl Before {
    /// Takes the state of a run's first probe.
    pub fn new(wanted: &WantedCluster, status: &ClusterStatus) -> Self {
        // A change of addresses rewrites most flags, and a bootstrap replaces the hosts' files.
        if matches!(wanted.goal, Goal::Move | Goal::Bootstrap) {
            return Self::default();
        }
        let members =
            Replica::all(status).map(|it| Some(it.members(true)).filter(|ids| !ids.is_empty()));
        let members = members.collect::<Option<Vec<_>>>().unwrap_or_default().concat();
        let clusters = Replica::all(status).filter_map(|it| Some(it.view()?.cluster_id)).collect();
        let mut before =
            Self { members: members.into_iter().collect(), clusters, ..Self::default() };
        each_pod(wanted, status, |key, settings, _| drop(before.pods.insert(key, settings)));
        before
    }

    /// Accepts the changes that a decision announces. `status` is the probe that it rests on.
    pub fn planned(&mut self, decision: &Decision, status: &ClusterStatus) {
        self.has_other_plan |= decision.repairs.is_empty();
        if Change::from(&decision.etcd).restores_on.is_some() || decision.action == Action::Rebuild
        {
            (self.members, self.data) = Default::default();
        }
        let nodes = decision.kube.iter().flat_map(|kube| &kube.joining).map(|node| &node.host);
        let members = decision.etcd.joining.iter().filter(|it| !decision.etcd.is_stacked(&it.host));
        for joining in members.map(|member| &member.host).chain(nodes) {
            self.pods.retain(|(host, _), _| host != joining);
        }
        for repair in &decision.repairs {
            if matches!(repair.fix, RepairAction::Reset { .. }) {
                self.pods.retain(|(host, _), _| *host != repair.host);
            }
            match repair.leaves.clone() {
                Some((pod, Some(settings))) => {
                    self.pods.insert((repair.host.clone(), pod), settings)
                }
                Some((pod, None)) => self.pods.swap_remove(&(repair.host.clone(), pod)),
                None => None,
            };
            let evidence = status.hosts.get(&repair.host).and_then(|host| host.evidence());
            let found = evidence.and_then(|it| it.data_directories.as_deref()).unwrap_or_default();
            let chosen = found.iter().find(|it| repair.names().any(|name| name == it.path));
            if let Some(data) =
                chosen.or(DataDirectory::newest(found)).filter(|_| repair.starts_etcd)
            {
                self.data.insert(repair.host.clone(), data.clone());
                // The probe may have read the members from another directory.
                self.members.retain(|_| found.len() == 1);
            }
        }
    }

    /// Describes each change that no decision has announced.
    pub fn findings(&self, wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
        let mut findings = Vec::new();
        let unplanned = |lines: &[String]| -> Vec<String> {
            let is_planned = |line: &str| {
                PLANNED.iter().any(|it| line.to_lowercase().replace('_', "-").contains(it))
            };
            lines.iter().filter(|line| !self.has_other_plan || !is_planned(line)).cloned().collect()
        };
        each_pod(wanted, status, |key, now, is_applied| {
            let (Some(before), (host, pod)) = (self.pods.get(&key), &key) else { return };
            let changes = diff(&unplanned(before), &unplanned(&now)).join(", ");
            if !changes.is_empty() {
                findings
                    .push(format!("{pod} on {host} does not run what it ran before: {changes}"));
            } else if !is_applied
                && wanted.progress.repaired.iter().any(|repair| repair.host == *host)
            {
                findings.push(format!("{pod} on {host} does not run its manifest"));
            }
        });
        let serving = Replica::all(status).filter(|it| it.serving().is_some());
        let Some(now) = serving.max_by_key(|it| it.revision()) else { return findings };
        let (members, revision) = (now.members(true), now.revision().unwrap_or_default());
        if !self.members.is_empty()
            && now.view().is_some_and(|view| !self.clusters.contains(&view.cluster_id))
            && members.iter().map(|id| self.members.contains(id)).max() == Some(false)
        {
            findings
                .push("etcd has another history: none of its members was there before".to_owned());
        }
        for (host, data) in &self.data {
            findings.extend(data.revision.filter(|seen| *seen > revision).map(|seen| {
                format!("etcd is at revision {revision}, but {} on {host} was at {seen}", data.path)
            }));
        }
        findings
    }
}

/// Calls `visit` for each static pod that has one manifest: with its host and name, the manifest's settings, and
/// whether its container is from that manifest.
fn each_pod(
    wanted: &WantedCluster,
    status: &ClusterStatus,
    mut visit: impl FnMut((String, &'static str), Vec<String>, bool),
) {
    let (cluster, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
    let hosts = Host::all(&cluster, &etcd);
    for node in hosts.values().filter(|host| is_ours(host)).filter_map(Host::node) {
        for pod in Pod::ALL {
            if let [spec] = node.specs(pod).collect::<Vec<_>>()[..] {
                visit(
                    (node.host.name.clone(), pod.name()),
                    spec.settings(),
                    node.may_run(pod, spec),
                );
            }
        }
    }
}

//! Evaluates the health of Kubernetes on each host and as a whole.

mod components;
mod signs;
#[cfg(test)]
pub(super) mod tests;
mod words;

use self::signs::ApiSign;
use self::words::{fill, next, sentence};
use super::decision::{Baseline, Severity, WantedCluster, WantedNode};
use super::goal::Goal;
use super::kube::certificates::{Issuer, day, due};
use super::kube::status::{ApiView, Certificate, Disk, KubeHost, NodeView};
use super::paths::Deployment;
use super::status::{ClusterStatus, HostStatus, Reach, Unit};
use crate::distribution::{Distribution, Manager};
use crate::units::{RENEW_BEFORE_SECONDS, mebibytes};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};

/// The diagnosis of Kubernetes: the second part of what `diagnose` prints.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeDiagnosis {
    /// The verdict on the whole cluster.
    pub verdict: KubeVerdict,
    /// The severity of the verdict.
    #[serde(default)]
    pub severity: Severity,
    /// The verdict in one sentence.
    pub sentence: String,
    /// One finding for each inventory host, then one for each node that is missing from the inventory.
    pub findings: Vec<KubeFinding>,
    /// The UID of the namespace `kube-system`, the cluster's identity.
    pub cluster_uid: Option<String>,
    /// The hosts whose API server answers and is ready.
    pub api_servers: Vec<String>,
    /// The recommended next step; empty if everything is healthy.
    pub next: String,
}

/// The state of Kubernetes as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KubeVerdict {
    /// Every API server answers and every node is ready.
    Ok,
    /// The API answers, but a node or component is unhealthy.
    Degraded,
    /// No API server answers.
    ApiDown,
    /// No control plane host could be probed.
    Unknown,
}

/// The diagnosis of one host or node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeFinding {
    /// The host's inventory name; `None` for a node that is not in the inventory.
    pub host: Option<String>,
    /// The node's name.
    pub node: String,
    /// Whether the node is a control plane, according to the inventory or the API server.
    pub control_plane: bool,
    /// The verdict on this host.
    pub verdict: NodeVerdict,
    /// Whether the host is in the group `broken_kube_control_plane`.
    pub declared_broken: bool,
    /// The reasons for the verdict, one sentence each.
    pub reasons: Vec<String>,
}

/// The state of Kubernetes on one host. The variants are checked in order, because earlier problems cause later ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeVerdict {
    /// The host is unreachable over SSH, and its kubelet does not report to the API. It may be off or partitioned.
    HostDown,
    /// The host is unreachable over SSH, but its kubelet still reports to the API.
    ServingWithoutSsh,
    /// The host answers over SSH, but could not be probed.
    Denied,
    /// The host is not a node of any cluster.
    Fresh,
    /// A file system is full.
    DiskFull,
    /// A certificate expired.
    CertExpired,
    /// The container runtime does not run.
    RuntimeDown,
    /// The kubelet does not run.
    KubeletDown,
    /// The API server keeps crashing.
    ApiServerCrash,
    /// The API server is running or should be, but does not answer or is not ready.
    ApiServerDown,
    /// The kubelet is running, but the host cannot reach any API server.
    CutOff,
    /// The kubelet is running, but its node is not registered with the API server.
    NotJoined,
    /// The node is not ready, and no more specific verdict applies.
    NotReady,
    /// The node is ready and has no known problem.
    Healthy,
    /// The node is in the cluster, but not in the inventory.
    Unlisted,
    /// The probe returned too little information for a verdict.
    Unknown,
}

/// The free space, in bytes, below which a file system counts as full. The kubelet evicts pods much earlier.
const FULL_BYTES: u64 = 64 << 20;

/// Diagnoses Kubernetes; `None` if the inventory has no nodes. Pure: the time of the probe serves as the current time.
pub fn judge(wanted: &WantedCluster, status: &ClusterStatus) -> Option<KubeDiagnosis> {
    if wanted.nodes.is_empty() {
        return None;
    }
    let kube_view = KubeView::new(wanted, status);
    let mut findings: Vec<KubeFinding> =
        wanted.nodes.iter().map(|node| kube_view.finding(node)).collect();
    findings.extend(kube_view.unlisted());
    let verdict = kube_view.verdict(&findings);
    let next = next(&kube_view, verdict, &findings);
    Some(KubeDiagnosis {
        verdict,
        severity: match verdict {
            KubeVerdict::Ok if next.is_empty() => Severity::Ok,
            KubeVerdict::Ok | KubeVerdict::Degraded => Severity::Warning,
            KubeVerdict::ApiDown => Severity::Critical,
            KubeVerdict::Unknown => Severity::Unknown,
        },
        sentence: sentence(&kube_view, verdict, &findings),
        next,
        findings,
        cluster_uid: kube_view.cluster_uid(),
        api_servers: kube_view.ready_apis().map(str::to_owned).collect(),
    })
}

/// Returns the outages that already exist when a run starts.
pub(crate) fn baseline(wanted: &WantedCluster, status: &ClusterStatus) -> Baseline {
    KubeView::new(wanted, status).baseline()
}

/// Returns the hosts that are unreachable over SSH but still have a ready node, among those being removed or marked
/// broken. Such a host was either powered off moments ago, or is unreachable only from this machine.
pub fn maybe_off(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
    let kube_view = KubeView::new(wanted, status);
    let leaves = |host: &String| match &wanted.goal {
        Goal::Remove(removal) | Goal::Replace(removal) => removal.hosts.contains(host),
        _ => false,
    };
    let nodes = wanted.nodes.iter().filter(|node| node.declared_broken || leaves(&node.host));
    let silent = nodes.filter(|node| kube_view.judged(node).0 == NodeVerdict::ServingWithoutSsh);
    silent.map(|node| node.host.clone()).collect()
}

/// The kubelet's longest back-off before it restarts an API server, in seconds. API servers exit while etcd is down.
pub const LONGEST_PAUSE: u32 = 300;

/// Returns the control planes whose API server may still become ready: the kubelet runs, and etcd started recently.
pub fn apis_to_come(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
    let members = status.hosts.values().filter_map(|host| host.etcd.as_ref());
    let youngest = members.filter_map(|etcd| etcd.running_for).min();
    if youngest.is_none_or(|seconds| seconds >= u64::from(LONGEST_PAUSE)) {
        return Vec::new();
    }
    let kube_view = KubeView::new(wanted, status);
    let comes = |node: &&WantedNode| {
        let kube = status.hosts.get(&node.host).and_then(HostStatus::kube);
        let runs = kube.is_some_and(|kube| kube.is_node() && kube.kubelet == Unit::Active);
        runs && !kube_view.ready_apis().any(|host| host == node.host)
    };
    let planes = wanted.nodes.iter().filter(|node| node.control_plane);
    planes.filter(comes).map(|node| node.host.clone()).collect()
}

/// The combined results of all Kubernetes probes.
pub(super) struct KubeView<'a> {
    wanted: &'a WantedCluster,
    status: &'a ClusterStatus,
    /// The responding API servers, each with the name of its host.
    apis: Vec<(&'a str, &'a ApiView)>,
    /// The nodes, from the first API server that could list them.
    nodes: Option<&'a [NodeView]>,
    named: HashMap<&'a str, &'a NodeView>,
    /// The addresses of all nodes in the inventory.
    addresses: HashSet<&'a str>,
    /// When the probe started, in seconds since 1970.
    now: i64,
}

impl<'a> KubeView<'a> {
    pub(super) fn new(wanted: &'a WantedCluster, status: &'a ClusterStatus) -> Self {
        let mut apis: Vec<(&str, &ApiView)> = Vec::new();
        for (name, host) in &status.hosts {
            if let Some(Ok(api)) = host.kube().and_then(|kube| kube.api.as_ref()) {
                apis.push((name, api));
            }
        }
        // Prefer the answers of ready API servers.
        apis.sort_by_key(|(_, api)| !api.failing.is_empty());
        let nodes = apis.iter().find_map(|(_, api)| api.nodes.as_deref());
        let now =
            status.observed_at.parse::<jiff::Timestamp>().map_or(0, jiff::Timestamp::as_second);
        let named = nodes.into_iter().flatten().map(|node| (node.name.as_str(), node)).collect();
        let addresses = wanted.nodes.iter().filter_map(|node| node.address.as_deref()).collect();
        Self { wanted, status, apis, nodes, named, addresses, now }
    }

    /// Returns when the probe started, in seconds since 1970.
    pub(super) fn now(&self) -> i64 {
        self.now
    }

    pub(super) fn api(&self, host: &str) -> Option<&'a ApiView> {
        self.apis.iter().find(|(name, _)| *name == host).map(|(_, api)| *api)
    }

    /// The hosts whose API server answers and is ready.
    pub(super) fn ready_apis(&self) -> impl Iterator<Item = &'a str> {
        self.apis.iter().filter(|(_, api)| api.failing.is_empty()).map(|(host, _)| *host)
    }

    /// Returns a host's node name: from the kubelet's certificate, or else from the inventory.
    pub(super) fn name(&self, wanted: &WantedNode) -> String {
        let kube = self.status.hosts.get(&wanted.host).and_then(HostStatus::kube);
        kube.and_then(|kube| kube.node.clone()).unwrap_or_else(|| wanted.node.clone())
    }

    pub(super) fn node(&self, name: &str) -> Option<&'a NodeView> {
        self.named.get(name).copied()
    }

    pub(super) fn is_ready(&self, name: &str) -> bool {
        self.node(name).is_some_and(|node| node.ready == "True")
    }

    pub(super) fn lists_nodes(&self) -> bool {
        self.nodes.is_some()
    }

    /// The UID of the namespace `kube-system`, the cluster's identity.
    pub(super) fn cluster_uid(&self) -> Option<String> {
        self.apis.iter().find_map(|(_, api)| api.cluster_uid.clone())
    }

    fn finding(&self, wanted: &WantedNode) -> KubeFinding {
        let name = self.name(wanted);
        let (verdict, reasons) = self.judged(wanted);
        let node = self.node(&name);
        KubeFinding {
            host: Some(wanted.host.clone()),
            node: name,
            control_plane: wanted.control_plane || node.is_some_and(|one| one.control_plane),
            verdict,
            declared_broken: wanted.declared_broken,
            reasons,
        }
    }

    /// Returns the verdict on an inventory host, with the reasons.
    pub(super) fn judged(&self, wanted: &WantedNode) -> (NodeVerdict, Vec<String>) {
        let seen = self.status.hosts.get(&wanted.host);
        let node = self.node(&self.name(wanted));
        match seen.map(|seen| (&seen.reach, &seen.kube)) {
            Some((Reach::Unreachable { reason }, _)) => silent(reason, node),
            Some((Reach::Denied { reason }, _)) => (NodeVerdict::Denied, vec![reason.clone()]),
            Some((Reach::Reached, Some(Ok(kube)))) => {
                match seen.and_then(|seen| Distribution::recognized(seen.etcd.as_ref()?)) {
                    Some(other) if other.strategy().manager != Manager::Operator => {
                        let name = other.name();
                        let reason =
                            format!("rrecover probes only etcd on hosts installed by `{name}`");
                        (NodeVerdict::Unknown, vec![reason])
                    }
                    _ => self.look(wanted, kube, node),
                }
            }
            Some((Reach::Reached, Some(Err(reason)))) => {
                (NodeVerdict::Unknown, vec![reason.clone()])
            }
            None | Some((Reach::Reached, None)) => (NodeVerdict::Unknown, Vec::new()),
        }
    }

    /// Classifies a host that was probed. `node` is its Node object, if an API server lists one.
    fn look(
        &self,
        wanted: &WantedNode,
        kube: &KubeHost,
        node: Option<&NodeView>,
    ) -> (NodeVerdict, Vec<String>) {
        if kube.is_fresh() {
            return (NodeVerdict::Fresh, vec!["the host isn't a node of any cluster".to_owned()]);
        }
        let full: Vec<String> = kube.disks.iter().filter_map(full).collect();
        if !full.is_empty() {
            return (NodeVerdict::DiskFull, full);
        }
        let ended = |one: &&Certificate| one.issuer() != Issuer::Other && one.not_after < self.now;
        let expired: Vec<String> = kube.certificates.iter().filter(ended).map(expired).collect();
        if !expired.is_empty() {
            return (NodeVerdict::CertExpired, expired);
        }
        if let Some((name, unit)) = kube.runtime.as_ref().filter(|(_, unit)| *unit != Unit::Active)
        {
            return (NodeVerdict::RuntimeDown, vec![format!("`{name}` is {}", unit.word())]);
        }
        if kube.kubelet != Unit::Active {
            let word = kube.kubelet.word();
            return (NodeVerdict::KubeletDown, vec![format!("the kubelet's service is {word}")]);
        }
        if let Some(found) = api_server(kube, self.lacks_its_etcd(&wanted.host)) {
            return found;
        }
        match node {
            None if self.nodes.is_none() => (
                NodeVerdict::Unknown,
                vec!["no API server is available to report the node's state".to_owned()],
            ),
            None => {
                let reason = format!("the kubelet runs, but the API has no node `{}`", wanted.node);
                (NodeVerdict::NotJoined, vec![reason])
            }
            Some(node) if node.ready == "True" => (NodeVerdict::Healthy, self.remarks(kube, node)),
            Some(_) if cut_off(kube) => {
                let ways = kube.reaches.iter().filter_map(|(at, way)| {
                    way.as_ref().err().map(|reason| format!("cannot reach {at}: {reason}"))
                });
                (NodeVerdict::CutOff, ways.collect())
            }
            Some(node) => (NodeVerdict::NotReady, vec![not_ready(node)]),
        }
    }

    /// Whether the host has a stacked etcd member without quorum. The host's API server uses only that member.
    fn lacks_its_etcd(&self, host: &str) -> bool {
        let etcd = self.status.hosts.get(host).and_then(|seen| seen.etcd.as_ref());
        etcd.filter(|etcd| etcd.deployment == Some(Deployment::Kubeadm))
            .is_some_and(|etcd| !etcd.own_view.as_ref().is_ok_and(|own| own.leader.is_some()))
    }

    /// Returns advice for certificates that expire soon, or were renewed but are not in use yet.
    fn renewal(&self, findings: &[KubeFinding]) -> Option<String> {
        let is_due = |one: &&KubeFinding| {
            let host = one.host.as_ref().and_then(|host| self.status.hosts.get(host));
            host.and_then(HostStatus::kube).is_some_and(|kube| {
                due(&kube.certificates, self.now, RENEW_BEFORE_SECONDS).next().is_some()
                    || kube.outdated(self.now).next().is_some()
            })
        };
        let due: Vec<&KubeFinding> = findings.iter().filter(is_due).collect();
        let step = "renew the certificates on WHO: `rrecover play recover-certificates`";
        (!due.is_empty()).then(|| fill(step, &due))
    }

    /// Returns the warnings for a node that is ready.
    fn remarks(&self, kube: &KubeHost, node: &NodeView) -> Vec<String> {
        let mut remarks = self.lacks(kube);
        if node.unschedulable {
            remarks.push("the node is cordoned".to_owned());
        }
        for upstream in kube.proxy_upstreams.iter().flatten() {
            let address = upstream.rsplit_once(':').map_or("", |(address, _)| address);
            if !self.addresses.contains(address.trim_matches(['[', ']'])) {
                remarks.push(format!("the API proxy still forwards to {upstream}"));
            }
        }
        let renew = "`rrecover play recover-certificates`";
        let ending =
            due(&kube.certificates, self.now, RENEW_BEFORE_SECONDS).min_by_key(|one| one.not_after);
        if let Some(one) = ending {
            remarks.push(format!("{} expires on {}: {renew}", one.path, day(one.not_after)));
        }
        for process in kube.outdated(self.now) {
            remarks.push(format!("`{process}` still runs with its old certificate: {renew}"));
        }
        remarks
    }

    /// Returns a finding for each node that is in the cluster but not in the inventory.
    fn unlisted(&self) -> impl Iterator<Item = KubeFinding> {
        let hosts = self.status.hosts.values().filter_map(HostStatus::kube);
        let own = hosts.filter_map(|kube| kube.node.as_ref());
        let listed: HashSet<&String> =
            own.chain(self.wanted.nodes.iter().map(|one| &one.node)).collect();
        self.nodes.unwrap_or_default().iter().filter(move |node| !listed.contains(&node.name)).map(
            |node| KubeFinding {
                host: None,
                node: node.name.clone(),
                control_plane: node.control_plane,
                verdict: NodeVerdict::Unlisted,
                declared_broken: false,
                reasons: vec![format!(
                    "node `{}` ({}) is in the cluster and not in the inventory",
                    node.name,
                    if node.ready == "True" { "ready" } else { "not ready" }
                )],
            },
        )
    }

    fn verdict(&self, findings: &[KubeFinding]) -> KubeVerdict {
        if self.ready_apis().next().is_none() {
            let control_plane = self.wanted.nodes.iter().filter(|node| node.control_plane);
            let seen = control_plane.filter_map(|node| self.status.hosts.get(&node.host));
            let mut seen = seen.filter_map(HostStatus::kube);
            return if seen.next().is_some() { KubeVerdict::ApiDown } else { KubeVerdict::Unknown };
        }
        let well = |one: &KubeFinding| one.verdict == NodeVerdict::Healthy && !one.declared_broken;
        let is_well = findings.iter().all(well) && self.outages().is_empty();
        if is_well { KubeVerdict::Ok } else { KubeVerdict::Degraded }
    }
}

/// Classifies a host that is unreachable over SSH.
fn silent(reason: &str, node: Option<&NodeView>) -> (NodeVerdict, Vec<String>) {
    let reason = reason.to_owned();
    match node {
        Some(node) if node.ready == "True" => (
            NodeVerdict::ServingWithoutSsh,
            vec![reason, "the kubelet still reports to the API server".to_owned()],
        ),
        Some(node) => (NodeVerdict::HostDown, vec![reason, not_ready(node)]),
        None => (NodeVerdict::HostDown, vec![reason]),
    }
}

/// Diagnoses the host's own API server; `None` if it is healthy or the host has none.
fn api_server(kube: &KubeHost, lacks_etcd: bool) -> Option<(NodeVerdict, Vec<String>)> {
    let api = kube.api.as_ref()?;
    let log = kube.logs.get("kube-apiserver");
    match api {
        Ok(api) if api.failing.is_empty() => None,
        Ok(api) => {
            let reason = format!("the API server is not ready: {} fails", api.failing.join(", "));
            Some((NodeVerdict::ApiServerDown, vec![reason]))
        }
        Err(said) => {
            let mut reasons = vec![format!("the API server does not answer: {said}")];
            let sign = log.and_then(|log| signs::api_server(&log.tail));
            let runs = kube.processes.contains_key("kube-apiserver");
            let restarts = log.map_or(0, |log| log.restarts);
            if restarts > 0 {
                reasons.push(format!("the API server was restarted {restarts} times"));
            }
            if let Some((_, line)) = &sign {
                reasons.push(format!("API server's last log line: {line}"));
            }
            // An API server exits when etcd does not answer; that does not count as a crash.
            let of_etcd = lacks_etcd || sign.is_some_and(|(sign, _)| sign == ApiSign::EtcdAway);
            let crashed = !of_etcd && (restarts > 0 || !runs);
            let verdict =
                if crashed { NodeVerdict::ApiServerCrash } else { NodeVerdict::ApiServerDown };
            Some((verdict, reasons))
        }
    }
}

fn not_ready(node: &NodeView) -> String {
    match node.message.as_str() {
        "" => format!("node `{}` is not ready", node.name),
        message => format!("node `{}` is not ready: {message}", node.name),
    }
}

/// Whether the host reaches no API server at all. False if unknown, as when SSH forwarding is disabled.
fn cut_off(kube: &KubeHost) -> bool {
    !kube.reaches.is_empty() && kube.reaches.values().all(Result::is_err)
}

fn full(disk: &Disk) -> Option<String> {
    if disk.free_bytes < FULL_BYTES.min(disk.size_bytes / 50) {
        let free = mebibytes(disk.free_bytes);
        return Some(format!("the file system at {} has {free} left", disk.mount));
    }
    let used = disk.inodes_used_percent.filter(|used| *used >= 99)?;
    Some(format!("the file system at {} has {used} % of its inodes in use", disk.mount))
}

fn expired(certificate: &Certificate) -> String {
    format!("the certificate in {} expired on {}", certificate.path, day(certificate.not_after))
}

//! Builds healthy clusters for tests. The crates above this one include the file.

use indexmap::IndexMap;
use rrecover_state::kube::activity::Activity;
use rrecover_state::kube::facts::{ApiFacts, DryRun, NodeFacts};
use rrecover_state::kube::status::{
    ApiView, Certificate, FileSystem, KubeHost, Manifest, NodeView,
};
use rrecover_state::status::{ClusterStatus, HostStatus, Reach, Unit};
use rrecover_state::wanted::{WantedCluster, WantedNode};

pub(crate) const NOW: &str = "2026-11-21T00:00:00Z";

pub(crate) const PLANES: [&str; 3] = ["c1", "c2", "c3"];

pub(crate) const WORKERS: [&str; 2] = ["w1", "w2"];

/// Three control planes and two workers, all well.
pub(crate) struct Cluster {
    pub(crate) wanted: WantedCluster,
    pub(crate) status: ClusterStatus,
}

pub(crate) fn whole() -> Cluster {
    let mut wanted = WantedCluster::default();
    let mut status = ClusterStatus { observed_at: NOW.to_owned(), ..ClusterStatus::default() };
    for (number, host) in (1..).zip(PLANES.iter().chain(&WORKERS)) {
        let control_plane = PLANES.contains(host);
        wanted.nodes.push(WantedNode {
            host: (*host).to_owned(),
            node: (*host).to_owned(),
            address: Some(format!("10.0.0.{number}")),
            api_server: control_plane.then(|| format!("10.0.0.{number}:6443")),
            control_plane,
            worker: !control_plane,
            ..WantedNode::default()
        });
        status.hosts.insert((*host).to_owned(), reached(kube(host, control_plane)));
    }
    Cluster { wanted, status }
}

pub(crate) fn reached(kube: KubeHost) -> HostStatus {
    HostStatus {
        clock_offset_ms: Some(0),
        kube: Some(Ok(kube)),
        ..HostStatus::unseen(Reach::Reached)
    }
}

/// A host of Kubernetes on which all is well.
pub(crate) fn kube(name: &str, control_plane: bool) -> KubeHost {
    let manifest = if control_plane { "kube-apiserver" } else { "nginx-proxy" };
    let disk = FileSystem {
        mount: "/".to_owned(),
        size_bytes: 100 << 30,
        free_bytes: 50 << 30,
        inodes_used_percent: Some(10),
    };
    let certificate = Certificate {
        path: "/etc/kubernetes/ssl/apiserver.crt".to_owned(),
        common_name: "kube-apiserver".to_owned(),
        issued_by: String::new(),
        not_before: 0,
        not_after: 4_000_000_000,
        written: 1_600_000_000,
        has_key: true,
        authority: None,
    };
    let servers = (1..=3).map(|number| (format!("10.0.0.{number}:6443"), Ok(())));
    KubeHost {
        layout: rrecover_state::layout::KubeLayout::usual(),
        node: Some(name.to_owned()),
        machine: "x86_64".to_owned(),
        rebuilding: false,
        joining: false,
        kubelet: Unit::Active,
        runtime: Some(("containerd".to_owned(), Unit::Active)),
        disks: vec![disk],
        manifests: IndexMap::from([(manifest.to_owned(), Manifest::default())]),
        processes: control_plane
            .then(|| ("kube-apiserver".to_owned(), 1_700_000_000))
            .into_iter()
            .collect(),
        logs: IndexMap::new(),
        certificates: vec![certificate],
        api: control_plane.then(|| Ok(api())),
        reaches: servers.collect(),
        upstreams: None,
        proxy_upstreams: (!control_plane).then(|| vec!["10.0.0.1:6443".to_owned()]),
        kubelet_server: None,
        kubeconfigs: IndexMap::new(),
        tools: IndexMap::new(),
        binaries: IndexMap::new(),
        api_server_version: String::new(),
        runtime_clients: vec!["ctr".to_owned()],
        features: Vec::new(),
        facts: Box::new(NodeFacts {
            api: ApiFacts {
                write: control_plane.then_some(DryRun::Admitted),
                ..ApiFacts::default()
            },
            ..NodeFacts::default()
        }),
    }
}

/// A host without anything of Kubernetes.
pub(crate) fn bare() -> KubeHost {
    KubeHost {
        node: None,
        kubelet: Unit::Absent,
        runtime: None,
        manifests: IndexMap::new(),
        certificates: Vec::new(),
        proxy_upstreams: None,
        ..kube("", false)
    }
}

pub(crate) fn api() -> ApiView {
    whole_api(&[&PLANES[..], &WORKERS[..]].concat())
}

/// What an API server answers in a cluster of these nodes, all ready.
pub(crate) fn whole_api(names: &[&str]) -> ApiView {
    let node = |name: &&str| NodeView {
        tainted: false,
        name: (*name).to_owned(),
        ready: "True".to_owned(),
        control_plane: PLANES.contains(name),
        ..NodeView::default()
    };
    ApiView {
        failing: Vec::new(),
        cluster_uid: Some("uid".to_owned()),
        nodes: Some(names.iter().map(node).collect()),
        pending_csrs: Some(0),
        components: None,
        activity: Activity::undisturbed(),
    }
}

impl Cluster {
    pub(crate) fn host(mut self, name: &str, change: impl FnOnce(&mut KubeHost)) -> Self {
        change(self.status.hosts[name].kube.as_mut().unwrap().as_mut().unwrap());
        self
    }

    pub(crate) fn off(mut self, name: &str) -> Self {
        let reach = Reach::Unreachable { reason: "timed out".to_owned() };
        self.status.hosts[name] = HostStatus::unseen(reach);
        self
    }

    /// Every API server that answers says that this node is not ready.
    pub(crate) fn not_ready(mut self, name: &str) -> Self {
        for host in self.status.hosts.values_mut() {
            let Some(Ok(kube)) = &mut host.kube else { continue };
            let Some(Ok(api)) = &mut kube.api else { continue };
            for node in api.nodes.iter_mut().flatten().filter(|node| node.name == name) {
                node.ready = "Unknown".to_owned();
                node.message = "Kubelet stopped posting node status.".to_owned();
            }
        }
        self
    }

    pub(crate) fn no_api(mut self, reason: &str) -> Self {
        for name in PLANES {
            self = self.host(name, |kube| kube.api = Some(Err(reason.to_owned())));
        }
        self
    }
}

//! Chooses the hosts whose binaries and images a backup saves: one of each role. All others are like them.

use rrecover_probe::ProbeHost;
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{ClusterStatus, HostStatus, Unit};
use rrecover_state::wanted::WantedCluster;

/// What a host's binaries are saved for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    ControlPlane,
    /// An etcd host that is no control plane.
    Etcd,
    /// The same with a static pod, under a kubelet that is no node of the cluster.
    StandaloneEtcdPod,
    Balancer,
}

/// A host that stands for all of its role.
pub(super) struct Representative<'a> {
    pub(super) host: &'a ProbeHost,
    pub(super) role: Role,
    /// Whether it runs static pods, whose images are saved too.
    pub(super) with_images: bool,
}

/// The hosts that stand for their roles.
#[derive(Default)]
pub(super) struct Representatives<'a> {
    /// The control plane is the first, and the load balancer the last.
    pub(super) hosts: Vec<Representative<'a>>,
    /// For each role without such a host: a host of that role, and the reason.
    pub(super) lacking: Vec<(&'a str, &'static str)>,
}

impl<'a> Representatives<'a> {
    pub(super) fn of(
        hosts: &'a [ProbeHost],
        wanted: &'a WantedCluster,
        status: &ClusterStatus,
    ) -> Self {
        let kube = |host: &ProbeHost| status.hosts.get(&host.name).and_then(HostStatus::kube);
        let etcd = |host: &ProbeHost| status.hosts.get(&host.name).and_then(|it| it.etcd.as_ref());
        let runs = |host: &ProbeHost, pod: &str| {
            kube(host)
                .is_some_and(|it| it.kubelet == Unit::Active && it.manifests.contains_key(pod))
        };
        let mut found = Self::default();
        let of = |host, role, with_images| Representative { host, role, with_images };

        // Only a host that holds the virtual address has the binaries for that.
        let lacks_address = |host: &&ProbeHost| {
            kube(host).is_none_or(|it| it.facts.endpoint.virtual_addresses.is_empty())
        };
        let plane = hosts.iter().filter(|it| runs(it, "kube-apiserver")).min_by_key(lacks_address);
        found.hosts.extend(plane.map(|host| of(host, Role::ControlPlane, true)));
        // Control planes that the distribution installs as services have no images.
        let installs_nodes = Distribution::detect(wanted, status).strategy().installs_nodes;
        let is_master = |host: &&ProbeHost| {
            let mut masters = wanted.others.iter().filter(|node| node.control_plane);
            installs_nodes && masters.any(|node| node.host == host.name)
        };
        let master = hosts.iter().find(is_master);
        found.hosts.extend(master.map(|host| of(host, Role::ControlPlane, false)));

        if !plane.or(master).is_some_and(|plane| plane.etcd) {
            let has_etcd = |host: &&ProbeHost| {
                let embedded = Some(Deployment::Embedded);
                etcd(host).is_some_and(|it| it.tools.etcd.is_some() || it.deployment == embedded)
            };
            // A server's pods come with its binaries.
            let has_pod = |host: &ProbeHost| {
                let is_pod =
                    etcd(host).is_some_and(|it| it.deployment == Some(Deployment::Kubeadm));
                is_pod && runs(host, "etcd")
            };
            if let Some(member) = hosts.iter().filter(has_etcd).min_by_key(|it| !has_pod(it)) {
                let is_standalone = has_pod(member) && !kube(member).is_some_and(KubeHost::is_node);
                let role = if is_standalone { Role::StandaloneEtcdPod } else { Role::Etcd };
                found.hosts.push(of(member, role, has_pod(member)));
            } else if let Some(host) = hosts.iter().find(|it| it.etcd && etcd(it).is_none()) {
                found.lacking.push((&host.name, "no host with etcd's binaries is reachable"));
            }
        }
        if let (None, Some(node)) = (plane, wanted.nodes.iter().find(|node| node.control_plane)) {
            found.lacking.push((&node.host, "no control plane is running"));
        }

        let balancers = hosts.iter().filter(|host| is_balancer(host, wanted));
        let has_pods = |it: &KubeHost| it.kubelet == Unit::Active && !it.manifests.is_empty();
        let balancer = balancers.min_by_key(|host| kube(host).is_none());
        found.hosts.extend(
            balancer.map(|host| of(host, Role::Balancer, kube(host).is_some_and(has_pods))),
        );
        found
    }
}

/// Whether a host is a load balancer, and has no other role.
pub(super) fn is_balancer(host: &ProbeHost, wanted: &WantedCluster) -> bool {
    let mut nodes = wanted.nodes.iter().chain(&wanted.others);
    wanted.balancers.contains(&host.name) && !host.etcd && nodes.all(|it| it.host != host.name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_state::status::{EtcdHost, Reach, Tools};
    use serde_json::json;

    /// A host whose kubelet, if it has one, runs this static pod.
    fn seen(pod: Option<&str>) -> HostStatus {
        let manifests = pod.map_or(json!({}), |pod| json!({pod: {"etcd_servers": []}}));
        let kubelet = if pod.is_some() { Unit::Active } else { Unit::Absent };
        let kube = json!({
            "kubelet": kubelet, "manifests": manifests, "disks": [], "processes": {}, "logs": {},
            "certificates": [], "reaches": {}, "tools": {}, "runtime_clients": [],
        });
        let kube = Some(Ok(serde_json::from_value(kube).unwrap()));
        HostStatus { kube, ..HostStatus::unseen(Reach::Reached) }
    }

    #[test]
    fn one_host_of_each_role_is_saved() {
        let hosts = ["etcd1", "etcd2", "cp1", "cp2", "lb"].map(|name| ProbeHost {
            name: name.to_owned(),
            paths: rrecover_state::paths::EtcdPaths::default(),
            client_url: String::new(),
            peers: Vec::new(),
            etcd: name.starts_with("etcd"),
            kube: None,
            api_servers: Vec::new(),
        });
        let wanted = WantedCluster { balancers: vec!["lb".into()], ..WantedCluster::default() };
        for (deployment, pod, role) in [
            (Deployment::Kubeadm, Some("etcd"), Role::StandaloneEtcdPod),
            (Deployment::Host, None, Role::Etcd),
        ] {
            let tools = Tools { etcd: Some("3.5.16".into()), ..Tools::default() };
            let etcd =
                Some(EtcdHost { deployment: Some(deployment), tools, ..EtcdHost::default() });
            let (member, plane) = (HostStatus { etcd, ..seen(pod) }, seen(Some("kube-apiserver")));
            let all = [member.clone(), member, plane.clone(), plane, seen(None)];
            let all = hosts.iter().map(|it| it.name.clone()).zip(all).collect();
            let status = ClusterStatus { hosts: all, ..ClusterStatus::default() };
            let found = Representatives::of(&hosts, &wanted, &status).hosts;
            let found: Vec<_> =
                found.iter().map(|it| (&*it.host.name, it.role, it.with_images)).collect();
            assert_eq!(
                found,
                [
                    ("cp1", Role::ControlPlane, true),
                    ("etcd1", role, pod.is_some()),
                    ("lb", Role::Balancer, false)
                ]
            );
        }
    }
}

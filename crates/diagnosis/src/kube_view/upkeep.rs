//! Finds what needs attention on nodes that work: clocks, certificates, API proxies, and differences between control planes.

use super::view::KubeView;
use rrecover_base::units::RENEW_BEFORE_SECONDS;
use rrecover_state::kube::certificates::{FAR_OFF, due};
use rrecover_state::kube::edge::{BrokenEdge, OPERATOR, Stage};
use rrecover_state::kube::status::{Certificate, KubeHost};
use rrecover_state::wanted::WantedNode;
use rrecover_state::warning::Warning;
use rrecover_state::words::listed;

/// The difference between two hosts' clocks, in seconds, above which one may reject a new token of the other.
const MOST_SKEW: i64 = 60;

/// Describes the settings of a control plane that are only in its manifests.
fn dropped_by_upgrade(kube: &KubeHost) -> Option<String> {
    let added = Some(&kube.facts.kubeadm.added_by_hand)
        .filter(|all| kube.facts.kubeadm.has_kubeadm_config && !all.is_empty())?;
    Some(format!(
        "the next `kubeadm upgrade` will drop {}, unless it is given patches for that",
        listed(added, "and")
    ))
}

/// Returns the connections that fail with a kubeconfig in a home directory, which may have few permissions on purpose.
fn of_operator(kube: &KubeHost) -> impl Iterator<Item = &BrokenEdge> {
    let all = kube.facts.edges.broken_edges.iter();
    all.filter(|it| {
        it.client == OPERATOR
            && it.file != kube.layout.admin_conf()
            && it.stage != Stage::Permission
    })
}

impl KubeView<'_> {
    fn kube(&self, wanted: &WantedNode) -> Option<&KubeHost> {
        self.status.hosts.get(&wanted.host)?.kube()
    }

    /// Returns the host's certificate that is due first.
    fn ending<'k>(&self, kube: &'k KubeHost) -> Option<&'k Certificate> {
        let for_etcd =
            kube.own_etcd_client().filter(|it| it.is_due(self.now, RENEW_BEFORE_SECONDS));
        due(&kube.certificates, self.now, RENEW_BEFORE_SECONDS)
            .chain(for_etcd)
            .min_by_key(|one| one.not_after)
    }

    /// Returns the nodes outside the inventory that are not ready.
    pub(crate) fn unready_unlisted(&self) -> Vec<String> {
        self.unlisted().map(|it| it.node).filter(|node| !self.is_ready(node)).collect()
    }

    /// Returns the hosts whose clock differs from most others, and those that agree with these but not with this machine.
    fn odd_clocks(&self) -> (Vec<String>, Vec<String>) {
        let offset =
            |it: &WantedNode| Some(self.status.hosts.get(&it.host)?.clock_offset_ms? / 1000);
        let mut all: Vec<i64> = self.hosts().iter().filter_map(offset).collect();
        // This machine's clock decides between two halves.
        all.extend(all.len().is_multiple_of(2).then_some(0));
        all.sort_unstable();
        let (usual, mut odd, mut far) = (all[all.len() / 2], Vec::new(), Vec::new());
        for (node, own) in self.hosts().iter().filter_map(|it| Some((it, offset(it)?))) {
            if (own - usual).abs() > MOST_SKEW {
                odd.push(node.host.clone());
            } else if own.abs() > FAR_OFF {
                far.push(node.host.clone());
            }
        }
        (odd, far)
    }

    /// Returns the advice for a healthy cluster, each with the hosts that `WHO` stands for.
    pub(crate) fn upkeep(&self) -> Vec<(String, Vec<String>)> {
        let hosts = |test: &dyn Fn(&KubeHost) -> bool| -> Vec<String> {
            let nodes = self.wanted.nodes.iter().filter(|node| self.kube(node).is_some_and(test));
            nodes.map(|node| node.host.clone()).collect()
        };
        let differ = hosts(&|kube| !self.lacks(kube).is_empty());
        let are_due =
            hosts(&|kube| self.ending(kube).is_some() || kube.outdated(self.now).next().is_some());
        let (odd, far) = self.odd_clocks();
        // No renewal is made while a clock is far off.
        let are_due = if far.is_empty() { are_due } else { Vec::new() };
        let steps = [
            (
                Warning::CLOCK,
                "set the clock of WHO, which differs from those of the other hosts (chrony or systemd-timesyncd)",
                odd,
            ),
            (
                Warning::CLOCK,
                "the clock of WHO differs from this machine's by more than an hour: set the one that is wrong",
                far,
            ),
            (
                Warning::KUBECONFIG,
                "replace the kubeconfig that fails on WHO with a copy of admin.conf",
                hosts(&|kube| of_operator(kube).next().is_some()),
            ),
            (
                Warning::DIFFERENCES,
                "configure WHO like the other control planes, for example by running the installer again",
                differ,
            ),
            (
                Warning::UPGRADE,
                "put what was added by hand on WHO into kubeadm's configuration: `kubectl -n kube-system edit configmap kubeadm-config`",
                hosts(&|kube| dropped_by_upgrade(kube).is_some()),
            ),
            (
                Warning::CERTIFICATES,
                "renew the certificates on WHO: `rrecover play recover-certificates`",
                are_due,
            ),
            (
                Warning::UNLISTED,
                "add WHO to the inventory, or delete the node: `kubectl delete node NODES`",
                self.unready_unlisted(),
            ),
        ];
        let steps = steps.into_iter().filter(|(_, _, hosts)| !hosts.is_empty());
        steps
            .filter_map(|(warning, advice, hosts)| {
                Some((warning.raise(&self.wanted.consent.acknowledged, advice)?, hosts))
            })
            .collect()
    }

    /// Returns the warnings for a node that is ready.
    pub(crate) fn remarks(&self, wanted: &WantedNode) -> Vec<String> {
        let Some(kube) = self.kube(wanted).filter(|_| !self.has_servers()) else {
            return Vec::new();
        };
        let mut remarks = self.lacks(kube);
        remarks.extend(dropped_by_upgrade(kube));
        remarks.extend(of_operator(kube).map(BrokenEdge::describe));
        if self.node(&self.name(wanted)).is_some_and(|node| node.unschedulable) {
            remarks.push("the node is cordoned".to_owned());
        }
        for upstream in kube.proxy_upstreams.iter().flatten() {
            let address = upstream.rsplit_once(':').map_or("", |(address, _)| address);
            if !self.addresses.contains(address.trim_matches(['[', ']'])) {
                remarks.push(format!("the API proxy still forwards to {upstream}"));
            }
        }
        let renew = "`rrecover play recover-certificates`";
        if let Some(one) = self.ending(kube) {
            remarks.push(format!("{} {}: {renew}", one.path, one.expiry(self.now)));
        }
        for process in kube.outdated(self.now) {
            remarks.push(format!("`{process}` still runs with its old certificate: {renew}"));
        }
        remarks
    }
}

//! Asserts that the cluster is what the lab's groups say, and that it works. Every step ends with this.

use super::operator::Week;
use crate::from_packages::{AS_KUBELET, eventually};
use rrecover_lab::{Endpoint, Topology};
use std::collections::BTreeSet;

const ADMIN: &str = "export KUBECONFIG=/etc/kubernetes/admin.conf";
/// Replaces the pod of a Deployment, which takes the controller manager, the scheduler and the worker's kubelet.
const NEW_POD: &str = "kubectl -n shop rollout restart deployment/web";
const ROLLED_OUT: &str = "kubectl -n shop rollout status deployment/web --timeout=20s";
const SECRET: &str = "kubectl -n shop get secret till -o jsonpath={.data.code} | base64 -d";

/// The hosts in the URLs of a text that have this port.
fn addresses(text: &str, port: u16) -> BTreeSet<String> {
    let urls = regex::Regex::new(&format!(r"https://([\w.]+):{port}\b")).unwrap();
    urls.captures_iter(text).map(|found| found[1].to_owned()).collect()
}

impl Week<'_> {
    pub(super) async fn assert_working(&self) {
        self.assert_members().await;
        let planes = self.control_planes();
        for host in &planes {
            let own = format!("--server https://{}:6443", self.address(host));
            eventually(self, host, 120, &format!("{ADMIN}; kubectl {own} get --raw /readyz")).await;
        }
        self.assert_endpoint().await;
        let mut nodes = self.node_names();
        nodes.sort_unstable();
        assert_eq!(self.nodes(&planes[0]).await, nodes);
        let ready = "kubectl wait node --all --for=condition=Ready --timeout=20s";
        eventually(self, &planes[0], 180, &format!("{ADMIN}; {ready}")).await;

        assert_eq!(self.as_admin(SECRET).await, "sesame-open");
        self.as_admin(NEW_POD).await;
        eventually(self, &planes[0], 240, &format!("{ADMIN}; {ROLLED_OUT}")).await;
        self.types("diagnose").exits(0).says("Kubernetes is healthy");
    }

    /// etcd has exactly the expected voters, and whatever lists them has them all.
    async fn assert_members(&self) {
        let members = self.members();
        let expected: BTreeSet<_> = members.iter().map(|host| self.address(host)).collect();
        self.wait_healthy().await.unwrap();
        let listed = self.etcdctl(&members[0], "member list").await.unwrap();
        assert_eq!(addresses(&listed, 2380), expected, "{listed}");
        assert!(listed.lines().all(|line| line.contains(" started,") && line.ends_with("false")));
        if self.combination.topology() == Topology::Stacked {
            return;
        }
        for host in self.control_planes() {
            let running = "grep -az -e --etcd-servers= /proc/$(pidof -s kube-apiserver)/cmdline";
            eventually(self, &host, 120, running).await;
            assert_eq!(addresses(&self.on(&host, running).await, 2379), expected, "{host}");
            if !members.contains(&host) {
                let of_etcd = "! ls /etc/kubernetes/manifests/etcd.yaml && ! ls /etc/kubernetes/pki/etcd/ca.key";
                self.on(&host, of_etcd).await;
            }
        }
        let stored = "kubectl -n kube-system get configmap kubeadm-config -o yaml";
        eventually(self, &self.control_planes()[0], 120, &format!("{ADMIN}; {stored}")).await;
        assert_eq!(addresses(&self.as_admin(stored).await, 2379), expected);
    }

    /// Every node reaches the API, and every control plane takes part in the endpoint.
    async fn assert_endpoint(&self) {
        let planes = self.control_planes();
        let lists_planes = async |host: &str| {
            let servers =
                "awk '$1 == \"server\" { print \"https://\" $3 }' /etc/haproxy/haproxy.cfg";
            let expected: BTreeSet<_> = planes.iter().map(|host| self.address(host)).collect();
            assert_eq!(addresses(&self.on(host, servers).await, 6443), expected, "{host}");
        };
        match self.combination.endpoint {
            Endpoint::None => {}
            Endpoint::LoadBalancer => lists_planes("lb").await,
            Endpoint::Keepalived => {
                for host in &planes {
                    self.on(host, "systemctl is-active keepalived && systemctl is-active haproxy")
                        .await;
                    lists_planes(host).await;
                }
            }
            Endpoint::KubeVip => {
                // A candidate with an old kubeconfig runs too, but could not take over.
                let current = "pid=$(pidof -s kube-vip) &&
                    file=$(grep -o '[a-z-]*admin.conf' /etc/kubernetes/manifests/kube-vip.yaml | sort | tail -n 1) &&
                    cmp /proc/$pid/root/etc/kubernetes/admin.conf /etc/kubernetes/$file";
                for host in &planes {
                    eventually(self, host, 180, current).await;
                }
            }
        }
        for host in self.node_names() {
            eventually(self, host, 180, AS_KUBELET).await;
        }
    }
}

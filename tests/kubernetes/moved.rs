//! `change-addresses`: control planes, etcd's members and a worker get other addresses while the cluster runs.

use crate::cut_off::{Operator, kill_at};
use crate::rehearsal::{Ran, Rehearsal};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

/// What may name an address on a host, of Kubernetes and of etcd. Certificates are printed.
const NAMED: &str = r"cd /etc && grep -rIhE 'https?://|[0-9]+[.][0-9]' kubernetes etcd.env nginx /var/lib/kubelet/*.yaml \
    /var/lib/kubelet/*.env /root/.kube 2>/dev/null
find kubernetes ssl/etcd /var/lib/kubelet/pki \( -name '*.crt' -o -name '*.pem' \) | while read -r one; do
    openssl x509 -in $one -noout -text 2>/dev/null | grep 'IP Address' || true
done";

/// A stand-in for a network plugin: each pod keeps the address that its node had when it started.
const AGENT: &str = r#"kubectl -n kube-system apply -f - <<END
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      hostNetwork: true
      tolerations: [{key: node-role.kubernetes.io/control-plane}]
      nodeSelector: {kubernetes.io/hostname: $worker}
      terminationGracePeriodSeconds: 1
      containers:
      - name: agent
        image: docker.io/library/busybox:1.35.0
        imagePullPolicy: IfNotPresent
        command: [/bin/busybox, sleep, "9999"]
        env: [{name: NODE_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}]
END
kubectl -n kube-system rollout status daemonset/agent --timeout=120s"#;

/// The cluster with an inventory of its new addresses.
pub(crate) struct Moving<'a> {
    cluster: &'a Rehearsal,
    directory: tempfile::TempDir,
}

impl Operator for Moving<'_> {
    fn command(&self, arguments: &[&str]) -> Command {
        self.cluster.command(arguments)
    }

    fn state(&self) -> PathBuf {
        self.cluster.state()
    }

    fn inventory(&self) -> PathBuf {
        self.directory.path().join("inventory")
    }
}

impl<'a> Moving<'a> {
    /// Gives each host a second address, and writes all of them into a copy of the inventory.
    pub(crate) async fn new(cluster: &'a Rehearsal) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let (from, to) = (cluster.directory().display(), directory.path().display());
        let mut script = format!(
            "cp -r {from}/inventory {from}/known_hosts {to}/\n\
             sed -i 's#{from}/known_hosts#{to}/known_hosts#' {to}/inventory/group_vars/all/all.yml\n"
        );
        for host in hosts(cluster) {
            let (old, new) = addresses(cluster, host);
            cluster.on(host, &format!("ip address add {new}/24 dev eth0")).await;
            script += &format!(
                "sed -i 's/{}\\b/{new}/g' {to}/inventory/inventory.ini {to}/known_hosts\n",
                old.replace('.', "[.]")
            );
        }
        let copied = Command::new("sh").args(["-ec", &script]).status().unwrap();
        assert!(copied.success(), "{script}");
        Self { cluster, directory }
    }

    /// Runs `change-addresses` with the new inventory.
    pub(crate) fn play(&self, options: &[&str]) -> Ran {
        let inventory = self.inventory().display().to_string();
        let play = ["play", "change-addresses", "--yes", "-i", &inventory];
        self.cluster.here(&[&play, options].concat())
    }

    /// Takes the old addresses off the hosts. The kernel drops the second address of a network with the first.
    pub(crate) async fn take_off(&self) {
        for host in hosts(self.cluster) {
            let (old, new) = addresses(self.cluster, host);
            let script = format!(
                "gateway=$(ip route | sed -n 's/^default via //p')
                 ip address del {old}/24 dev eth0
                 ip address replace {new}/24 dev eth0
                 ip route replace default via $gateway"
            );
            self.cluster.on(host, &script).await;
        }
    }

    /// Fails where a host or the cluster still names an old address.
    async fn assert_moved(&self) {
        let cluster = self.cluster;
        let members = cluster.etcdctl(&cluster.members()[0], "member list").await.unwrap();
        let nodes = cluster.kubectl("node1", "get nodes -o wide").await.unwrap();
        let maps = "get configmaps,endpoints -A -o yaml";
        let maps = cluster.kubectl("node1", maps).await.unwrap();
        let agent = "-n kube-system exec daemonset/agent -- /bin/busybox env";
        let agent = cluster.kubectl("node1", agent).await.unwrap();
        let mut named = vec![members.clone(), nodes.clone(), maps, agent];
        for host in hosts(cluster) {
            named.push(cluster.on(host, NAMED).await);
        }
        for host in hosts(cluster) {
            let (old, new) = addresses(cluster, host);
            for text in &named {
                let is_old = |line: &&str| {
                    line.split(|c: char| c != '.' && !c.is_ascii_digit()).any(|word| word == old)
                };
                let lines: Vec<&str> = text.lines().filter(is_old).collect();
                assert!(lines.is_empty(), "{host} is still {old}: {lines:#?}");
            }
            assert_eq!(nodes.contains(&new), cluster.node_names().contains(&host), "{nodes}");
            let is_member = cluster.members().iter().any(|it| it == host);
            assert_eq!(members.contains(&format!("https://{new}:2380")), is_member, "{members}");
        }
    }

    /// Fails unless all are well, and a new pod reaches an API server, which reaches its kubelet.
    async fn assert_works(&self) {
        let cluster = self.cluster;
        let control_planes = &cluster.groups().kube_control_plane;
        let [middle, last] =
            [&control_planes[control_planes.len() / 2], control_planes.last().unwrap()];
        cluster.wait_ready(&cluster.node_names()).await.unwrap();
        for host in cluster.members() {
            cluster.etcdctl(&host, "endpoint health").await.unwrap();
        }
        for host in control_planes {
            cluster.on(host, "kubectl get --raw /readyz").await;
        }
        let word = "get secret kept -o jsonpath='{.data.word}'";
        assert_eq!(cluster.kubectl(middle, word).await.unwrap(), "c3dvcmRmaXNo");
        let (_, api) = addresses(cluster, middle);
        let pinned = r#"{"spec":{"nodeName":"node1"}}"#;
        let overrides = if cluster.groups().kube_node.is_empty() { pinned } else { "{}" };
        let run = format!(
            "run caller --image=docker.io/library/busybox:1.35.0 --image-pull-policy=IfNotPresent --restart=Never \
             --overrides='{overrides}' --command -- /bin/busybox sh -c 'busybox nc -w 5 {api} 6443 </dev/null && busybox echo reached'"
        );
        cluster.kubectl("node1", &run).await.unwrap();
        let wait = "wait pod/caller --for=jsonpath='{.status.phase}'=Succeeded --timeout=120s";
        cluster.kubectl("node1", wait).await.unwrap();
        assert_eq!(cluster.kubectl(last, "logs caller").await.unwrap().trim(), "reached");
    }
}

/// The nodes, and the hosts that only have etcd.
fn hosts(cluster: &Rehearsal) -> BTreeSet<&str> {
    let members = cluster.groups().etcd.iter().map(String::as_str);
    members.chain(cluster.node_names()).collect()
}

/// The address that a host has in the lab, and another one that Docker gives to nobody.
fn addresses(cluster: &Rehearsal, host: &str) -> (String, String) {
    let old = cluster.host(host).unwrap().address.clone();
    let (network, last) = old.rsplit_once('.').unwrap();
    let new = format!("{network}.1{last}");
    (old, new)
}

/// Creates what has to survive the move, and gives the hosts their new addresses.
async fn prepare(cluster: &Rehearsal) -> Moving<'_> {
    cluster
        .kubectl("node1", "create secret generic kept --from-literal=word=swordfish")
        .await
        .unwrap();
    cluster.on("node1", &format!("worker={}\n{AGENT}", cluster.worker())).await;
    Moving::new(cluster).await
}

/// Nobody was asked: the machines came up in another network, and etcd's members don't find each other.
pub(crate) async fn a_cluster_comes_back_that_was_moved_already(cluster: &Rehearsal) {
    let moving = prepare(cluster).await;
    moving.take_off().await;
    for host in cluster.node_names() {
        let restart = "systemctl --no-block restart kubelet etcd; pkill kube-apiserver; true";
        moving.cluster.on(host, restart).await;
    }
    moving.play(&[]).exits(0).says("the old addresses are gone").says("VERIFIED");
    moving.assert_moved().await;
    moving.assert_works().await;
    moving.play(&[]).exits(0).says("no changes needed");
}

/// The first run is killed when a member listens at its new address, and nobody knows.
pub(crate) async fn all_hosts_move_to_new_addresses(cluster: &Rehearsal) {
    let moving = prepare(cluster).await;
    assert!(kill_at(&moving, &["change-addresses"], "change-the-peer-url"));
    moving.play(&[]).exits(0).says("VERIFIED").says("can be taken off the hosts now");
    moving.take_off().await;
    moving.play(&[]).exits(0).says("VERIFIED");
    moving.assert_moved().await;
    moving.play(&[]).exits(0).says("no changes needed");
    moving.assert_works().await;
}

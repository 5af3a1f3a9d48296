//! etcd's members come and go by themselves, and whoever counts on them and on API servers follows.

use crate::rehearsal::{Ran, Rehearsal};
use rrecover_lab::Groups;

const NOTHING: &str = "no changes needed";
const UIDS: &str = "get nodes -o jsonpath='{.items[*].metadata.uid}'";

impl Rehearsal {
    /// Plays twice: the first run changes and verifies, the second finds nothing to do.
    fn play_twice(&self, arguments: &[&str]) -> Ran {
        let play = [&["play"], arguments, &["--yes"]].concat();
        let first = self.rrecover(&play).exits(0).says("VERIFIED");
        self.rrecover(&play).exits(0).says(NOTHING);
        first
    }

    /// The hosts in `etcd`, as an operator writes them.
    fn etcd(&mut self, hosts: &[&str]) {
        let etcd = hosts.iter().map(ToString::to_string).collect();
        let groups = Groups { etcd, ..self.groups().clone() };
        self.set_groups(groups).unwrap();
    }

    /// Fails unless etcd has exactly these members, all of them healthy, and the API servers count
    /// on them.
    async fn assert_members(&self, hosts: &[&str]) {
        let address = |host: &&str| self.host(host).unwrap().address.clone();
        let mut urls: Vec<String> =
            hosts.iter().map(|host| format!("https://{}:2379", address(host))).collect();
        urls.sort();
        let list = self.etcdctl(hosts[0], "member list").await.unwrap();
        let mut listed: Vec<&str> =
            list.lines().filter_map(|line| line.split(", ").nth(4)).collect();
        listed.sort_unstable();
        assert_eq!(listed, urls, "{list}");
        for host in hosts {
            self.etcdctl(host, "endpoint health").await.unwrap();
        }
        for host in ["node1", "node2"] {
            let manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml";
            let servers = format!("sed -n 's/.*--etcd-servers=//p' {manifest}");
            let servers = self.on(host, &servers).await;
            let mut servers: Vec<&str> = servers.trim().split(',').collect();
            servers.sort_unstable();
            assert_eq!(servers, urls, "{host}");
            self.on(host, "kubectl get --raw /readyz").await;
        }
    }
}

pub(crate) async fn whoever_counts_on_others_follows_them(cluster: &mut Rehearsal) {
    let nodes = cluster.kubectl("node1", UIDS).await.unwrap();
    cluster.rrecover(&["play", "facts"]).exits(0).says("Debian 12");

    // Somebody wrote old servers into the files of a worker and of a control plane.
    let sync = ["sync-etcd-endpoints"];
    cluster.rrecover(&["play", "sync-etcd-endpoints"]).exits(0).says(NOTHING);
    let network = cluster.host("node1").unwrap().address.clone();
    let old = format!("{}.250", network.rsplit_once('.').unwrap().0);
    let proxy = format!(
        "sed -i 's/^\\( *\\)server .*:6443;$/&\\n\\1server {old}:6443;/' /etc/nginx/nginx.conf"
    );
    cluster.on("node3", &proxy).await;
    let settings = format!(
        "sed -i 's#^ETCD_INITIAL_CLUSTER=.*#ETCD_INITIAL_CLUSTER=old=https://{old}:2380#' \
         /etc/etcd.env"
    );
    cluster.on("node2", &settings).await;
    cluster.play_twice(&sync);
    cluster.on("node3", &format!("! grep {old} /etc/nginx/nginx.conf")).await;
    cluster.on("node2", &format!("! grep {old} /etc/etcd.env")).await;

    // A proxy does not read its file again by itself.
    let restart = ["play", "restart-api-proxy", "-v"];
    cluster.rrecover(&restart).exits(0).says("changed=0");
    cluster.on("node3", "touch -d '+5 seconds' /etc/nginx/nginx.conf").await;
    cluster.rrecover(&restart).exits(0).says("changed=1");

    // A member goes, its host stays a node; then it comes back; then another takes its place.
    cluster.play_twice(&["remove-etcd", "-e", "node=node3"]);
    cluster.assert_members(&["node1", "node2"]).await;
    cluster.play_twice(&["grow-etcd"]);
    cluster.assert_members(&["node1", "node2", "node3"]).await;
    cluster.etcd(&["node1", "node2", "node3", "node4"]);
    cluster.play_twice(&["replace-etcd", "-e", "node=node3"]);
    cluster.etcd(&["node1", "node2", "node4"]);
    cluster.assert_members(&["node1", "node2", "node4"]).await;

    // A forced new cluster leaves such a URL behind.
    let list = cluster.etcdctl("node1", "member list").await.unwrap();
    let address = cluster.host("node4").unwrap().address.clone();
    let member = list.lines().find(|line| line.contains(&address)).unwrap();
    let id = member.split(',').next().unwrap();
    let update = format!("member update {id} --peer-urls=https://localhost:2380");
    cluster.etcdctl("node1", &update).await.unwrap();
    cluster.play_twice(&["repair-peer-urls"]);
    cluster.assert_members(&["node1", "node2", "node4"]).await;
    assert_eq!(cluster.kubectl("node1", UIDS).await.unwrap(), nodes);
}

pub(crate) async fn the_second_control_plane_becomes_the_first(cluster: &Rehearsal) {
    let nodes = cluster.kubectl("node1", UIDS).await.unwrap();
    let first = ["play", "promote-first-control-plane", "-v", "--yes", "-e", "node=node2"];
    cluster.rrecover(&first).exits(0).says("move node2 to the top");
    let info = "get configmap cluster-info -n kube-public -o yaml";
    let info = cluster.kubectl("node1", info).await.unwrap();
    assert!(info.contains(&cluster.host("node2").unwrap().address), "{info}");
    cluster.rrecover(&first).exits(0).says("changed=0");
    assert_eq!(cluster.kubectl("node1", UIDS).await.unwrap(), nodes);
}

/// It touches no other host.
pub(crate) async fn a_playbook_of_the_operator_installs_a_worker(cluster: &mut Rehearsal) {
    let worker = cluster.add().await.unwrap();
    let groups = cluster.groups().clone();
    let kube_node = [groups.kube_node.clone(), vec![worker.clone()]].concat();
    cluster.set_groups(Groups { kube_node, ..groups }).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let playbook = directory.path().join("bootstrap.yml");
    std::fs::write(&playbook, include_str!("bootstrap.yml")).unwrap();
    let bootstrap = format!("node_bootstrap={}", playbook.display());
    cluster.play_twice(&["scale", "-e", &bootstrap]);
    cluster.wait_ready(&[&worker]).await.unwrap();
    cluster.on("node2", "! test -e /var/tmp/images.tar").await;
}

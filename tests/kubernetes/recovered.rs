//! Three control planes lose the first, two of three, or the etcd data of two: each time
//! one command brings back three that are ready, and nothing that the cluster knew is lost.

use crate::rehearsal::Rehearsal;
use rrecover_lab::{Fault, Groups};

/// What must be the same afterwards, through the API server of `host`: namespaces, the nodes that
/// survive, pods that run, and what was written.
async fn known(cluster: &Rehearsal, host: &str, nodes: &[&str]) -> String {
    let uids = "-o jsonpath='{range .items[*]}{.metadata.name} {.metadata.uid}{\"\\n\"}{end}'";
    let namespaces = cluster.kubectl(host, &format!("get namespaces {uids}")).await.unwrap();
    let all = cluster.kubectl(host, &format!("get nodes {uids}")).await.unwrap();
    let survivors = all.lines().filter(|line| nodes.iter().any(|node| line.starts_with(node)));
    let running = "--field-selector=status.phase=Running";
    let pods = cluster.kubectl(host, &format!("get pods {running} {uids}")).await.unwrap();
    let written =
        cluster.kubectl(host, "get configmap before -o jsonpath='{.data}'").await.unwrap();
    let survivors = survivors.collect::<Vec<_>>().join("\n");
    format!("{namespaces}\n{survivors}\n{pods}\n{written}")
}

fn names(hosts: &[&str]) -> Vec<String> {
    hosts.iter().map(ToString::to_string).collect()
}

/// The inventory: who shall be a control plane with a member of etcd, and who is broken. kubeadm's own
/// etcd has no groups.
pub(crate) fn planes(cluster: &mut Rehearsal, wanted: &[&str], broken: &[&str]) {
    let groups = cluster.groups().clone();
    let external = |hosts| if groups.etcd.is_empty() { Vec::new() } else { names(hosts) };
    let groups = Groups {
        kube_control_plane: names(wanted),
        etcd: external(wanted),
        broken_kube_control_plane: names(broken),
        broken_etcd: external(broken),
        ..groups
    };
    cluster.set_groups(groups).unwrap();
}

/// The main job: two of three control planes are reinstalled, so etcd has lost its quorum.
pub(crate) async fn quorum_is_lost_and_two_control_planes_are_new(cluster: &mut Rehearsal) {
    let all = ["node1", "node2", "node3", "node4"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.kubectl("node3", "create configmap before --from-literal=a=b").await.unwrap();
    cluster.runs_pod("node3", "before", "node4").await;
    let before = known(cluster, "node3", &all[2..]).await;

    for host in &all[..2] {
        cluster.inflict(host, Fault::Replace).await.unwrap();
    }
    planes(cluster, &["node3", "node1", "node2"], &all[..2]);
    let limit = ["--limit", "etcd,kube_control_plane", "-e", "etcd_retries=10"];
    let ran = cluster.recover(&limit).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
    let said = ran.says(" ago)").says("outage: the API was already down").said;
    let (before_members, _) = said.split_once("as a learner").unwrap();
    assert!(before_members.contains("restarted kube-apiserver"), "{said}");
    assert_eq!(said.matches("restarted kube-apiserver").count(), 1, "{said}");
    // How often a step or a host is reported as slow depends on the machine.
    let is_wait =
        |line: &str| ["still running", "`--probe-timeout`"].iter().any(|it| line.contains(it));
    assert!(said.lines().filter(|line| !is_wait(line)).count() <= 50, "{said}");

    for host in &all[..3] {
        assert_eq!(known(cluster, host, &all[2..]).await, before, "{host}");
    }
    cluster.wait_ready(&all).await.unwrap();
    // The lab's binaries are one file with several names, which is sent once.
    cluster.on("node1", "test /usr/local/bin/kubelet -ef /usr/local/bin/kubeadm").await;
    cluster.runs_pod("node1", "after", "node4").await;
    cluster.recover(&limit).exits(0).says("no changes needed");
    planes(cluster, &all[..3], &[]);
    cluster.rrecover(&["play", "check-upgrade"]).exits(0);
}

pub(crate) async fn the_first_control_plane_is_lost_and_then_the_etcd_of_two(
    cluster: &mut Rehearsal,
) {
    cluster.clear().await;
    lose_the_first(cluster).await;
    lose_the_etcd_of_two(cluster, &["node2", "node3", "node4", "node5"]).await;
}

/// What holds the API servers' virtual address in Kubespray's clusters: here a pod that only waits.
async fn run_virtual_address(cluster: &Rehearsal, host: &str) {
    let script = format!(
        r"cp /etc/kubernetes/admin.conf /etc/kubernetes/super-admin.conf
image=$(ctr -n k8s.io images list -q | grep -m 1 /pause:)
cat >/etc/kubernetes/manifests/kube-vip.yml <<END
apiVersion: v1
kind: Pod
metadata:
  name: kube-vip
  namespace: kube-system
spec:
  hostNetwork: true
  containers:
  - name: kube-vip
    image: $image
    imagePullPolicy: IfNotPresent
    env:
    - name: vip_nodename
      value: {host}
    volumeMounts:
    - name: kubeconfig
      mountPath: /etc/kubernetes/admin.conf
  volumes:
  - name: kubeconfig
    hostPath:
      path: /etc/kubernetes/super-admin.conf
END"
    );
    cluster.on(host, &script).await;
}

/// Powers node1 off permanently, and replaces it with node5. node4 is the worker.
pub(crate) async fn lose_the_first(cluster: &mut Rehearsal) {
    cluster.kubectl("node2", "create configmap before --from-literal=a=b").await.unwrap();
    cluster.runs_pod("node2", "before", "node4").await;
    // With Kubespray every `kubectl` asks the first control plane.
    let first = cluster.host("node1").unwrap().address.clone();
    let lead = format!(
        "sed -i 's#server: .*#server: https://{first}:6443#' /etc/kubernetes/admin.conf /root/.kube/config"
    );
    for host in ["node2", "node3"] {
        cluster.on(host, &lead).await;
    }
    // With kubeadm alone, kubelets do too, and with an old one schedulers.
    let others = format!(
        "cd /etc/kubernetes && {lead} kubelet.conf scheduler.conf && systemctl restart kubelet"
    );
    cluster.on("node3", &others).await;

    for host in ["node1", "node2", "node3"] {
        run_virtual_address(cluster, host).await;
    }

    let before = known(cluster, "node2", &["node2", "node3", "node4"]).await;
    cluster.inflict("node1", Fault::Kill).await.unwrap();
    assert_eq!(cluster.add().await.unwrap(), "node5");
    planes(cluster, &["node2", "node3", "node5"], &["node1"]);
    let ran = cluster.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
    ran.says("next: keep node1 offline").says("rrecover inventory remove node1");
    assert_eq!(known(cluster, "node5", &["node2", "node3", "node4"]).await, before);
    for host in ["node2", "node3"] {
        cluster.on(host, "kubectl --request-timeout 10s get nodes").await;
    }
    assert_eq!(cluster.nodes("node5").await, ["node2", "node3", "node4", "node5"]);
    cluster.runs_pod("node5", "led", "node3").await;
    cluster.kubectl("node5", "delete pod led --force").await.unwrap();
    let manifest = "/etc/kubernetes/manifests/kube-vip.yml";
    cluster.on("node5", &format!("grep -x '      value: node5' {manifest}")).await;
    cluster
        .on("node5", &format!("grep -x '      path: /etc/kubernetes/admin.conf' {manifest}"))
        .await;
    let pod = "-n kube-system wait --for=condition=Ready --timeout=120s pod/kube-vip-node5";
    cluster.kubectl("node5", pod).await.unwrap();
    assert!(cluster.recover(&[]).exits(0).said.contains("no changes needed"));
}

/// After [`lose_the_first`], reinstalls the other two under their names: Kubespray's case `ha-recover-noquorum`.
pub(crate) async fn reinstall_two(cluster: &mut Rehearsal) {
    let before = known(cluster, "node5", &["node4", "node5"]).await;
    for host in ["node2", "node3"] {
        cluster.inflict(host, Fault::Replace).await.unwrap();
    }
    planes(cluster, &["node5", "node2", "node3"], &["node2", "node3"]);
    let limit = ["--limit", "etcd,kube_control_plane", "-e", "etcd_retries=10"];
    cluster.recover(&limit).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
    assert_eq!(known(cluster, "node2", &["node4", "node5"]).await, before);
    assert!(cluster.recover(&limit).exits(0).said.contains("no changes needed"));
}

/// After [`lose_the_first`], wipes etcd from two control planes. `kept` are the nodes that keep their Node object.
pub(crate) async fn lose_the_etcd_of_two(cluster: &mut Rehearsal, kept: &[&str]) {
    let before = known(cluster, "node2", kept).await;
    for host in ["node3", "node5"] {
        cluster.inflict(host, Fault::Wipe).await.unwrap();
    }
    planes(cluster, &["node2", "node3", "node5"], &["node3", "node5"]);
    cluster.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
    assert_eq!(known(cluster, "node3", kept).await, before);

    let all = ["node2", "node3", "node4", "node5"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.runs_pod("node5", "after", "node4").await;
    assert!(cluster.recover(&[]).exits(0).said.contains("no changes needed"));
}

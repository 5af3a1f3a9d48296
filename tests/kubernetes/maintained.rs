//! The upkeep of a single control plane: upgrades, files, images and etcd's quota.

use crate::rehearsal::Rehearsal;

const MANIFEST: &str = "cat /etc/kubernetes/manifests/kube-scheduler.yaml";

/// A stand-in for `kubeadm upgrade`, as this lab has no second release: what it leaves behind when it is interrupted while
/// the scheduler's new image cannot be pulled. From here on, the registry refuses connections.
const UPGRADE: &str = r"set -e; cd /etc/kubernetes
echo 127.0.0.1 $(sed -n 's,^ *image: \([^/]*\).*,\1,p' manifests/kube-scheduler.yaml) >>/etc/hosts
saved=tmp/kubeadm-backup-manifests-$(date +%F-%H-%M-%S)
mkdir -p $saved tmp/kubeadm-upgraded-manifests1
cp manifests/kube-scheduler.yaml $saved
next=$(($(kubeadm version -o short | cut -d . -f 2) + 1))
sed 's/\(image: .*\):v.*/\1:v1.'$next.0/ $saved/kube-scheduler.yaml >tmp/next; mv tmp/next manifests/kube-scheduler.yaml";

const DELETE_IMAGE: &str = r"set -e
digest=$(ctr -n k8s.io images list | awk '/kube-controller-manager/ { print $3; exit }')
ctr -n k8s.io images remove $(ctr -n k8s.io images list | grep $digest | cut -d ' ' -f 1)
pkill -9 -x kube-controller";

/// Writes 9 MB that no compaction frees, and then gives etcd a quota of 8 MiB.
const FILL: &str = r"cd /etc/kubernetes
head -c 900000 /dev/urandom >/tmp/large
for number in $(seq 10); do kubectl create secret generic large-$number --from-file /tmp/large; done
sed 's/^    - etcd$/&\n    - --quota-backend-bytes=8388608/' manifests/etcd.yaml >next; mv next manifests/etcd.yaml
until kubectl --request-timeout=5s create configmap at-$(date +%s) 2>&1 | grep 'space exceeded'; do sleep 1; done";

/// Waits until the kubelet has failed to pull an image.
async fn pull_fails(cluster: &Rehearsal, pod: &str) {
    let logged = format!("journalctl -u kubelet | grep -q '{pod}.*ErrImage'");
    cluster.on("node1", &format!("until {logged}; do sleep 1; done")).await;
}

pub(crate) async fn the_cluster_is_ready_for_an_upgrade(cluster: &Rehearsal) {
    cluster.wait_healthy().await.unwrap();
    cluster
        .rrecover(&["play", "check-upgrade"])
        .exits(0)
        .says("the cluster is ready for an upgrade");
}

pub(crate) async fn a_wait_for_the_api_server_does_not_blame_its_host(cluster: &Rehearsal) {
    let hang = "pkill -STOP -x kube-apiserver; systemd-run --quiet sh -c 'sleep 12; pkill -CONT -x kube-apiserver'";
    cluster.on("node1", hang).await;
    let said = cluster
        .rrecover(&["diagnose", "--probe-timeout=120"])
        .says("waiting for Kubernetes on node")
        .said;
    assert!(!said.contains("slow to answer"), "{said}");
    cluster.recover(&[]).exits(0);
}

pub(crate) async fn a_half_way_upgrade_is_rolled_back(cluster: &Rehearsal) {
    let before = cluster.on("node1", MANIFEST).await;
    cluster.on("node1", UPGRADE).await;
    pull_fails(cluster, "kube-scheduler").await;
    let version = cluster.on("node1", "kubeadm version -o short").await;
    let rollback = format!("roll kube-scheduler back to {}", version.trim());
    cluster.recover(&[]).exits(0).says(&rollback).says("VERIFIED");
    assert_eq!(cluster.on("node1", MANIFEST).await, before);
    cluster.on("node1", "pgrep -x kube-scheduler && rm -r /etc/kubernetes/tmp").await;
}

pub(crate) async fn a_file_and_a_missing_image_come_from_the_backup(cluster: &Rehearsal) {
    let (store, key) = (cluster.directory().join("store"), "--identity=backup.key");
    cluster.rrecover(&["backup", "init", store.to_str().unwrap(), key]).exits(0);
    cluster.rrecover(&["backup", "create"]).exits(0);

    let file = "/var/lib/kubelet/config.yaml";
    let before = cluster.on("node1", &format!("cat {file}; echo 'maxPods: 5' >>{file}")).await;
    let files = format!("-efiles={file}");
    cluster.rrecover(&["play", "restore-files", "--yes", "-ebackup=latest", key, &files]).exits(0);
    assert_eq!(cluster.on("node1", &format!("cat {file}")).await, before);

    // A pod restarts with its restored file, and another one that is missing does not revert that.
    let file = "/etc/kubernetes/controller-manager.conf";
    let edit = format!(
        "echo '# edited' >>{file}; mv /etc/kubernetes/manifests/kube-scheduler.yaml /root
        while pgrep -x kube-scheduler >/dev/null; do sleep 1; done; pgrep -x kube-controller"
    );
    let (process, files) = (cluster.on("node1", &edit).await, format!("-efiles={file}"));
    cluster.rrecover(&["play", "restore-files", "--yes", "-ebackup=latest", key, &files]).exits(0);
    let back = format!(
        "mv /root/kube-scheduler.yaml /etc/kubernetes/manifests; ! grep edited {file} && pgrep -x kube-controller"
    );
    assert_ne!(cluster.on("node1", &back).await, process);

    cluster.on("node1", DELETE_IMAGE).await;
    pull_fails(cluster, "kube-controller-manager").await;
    cluster
        .recover(&[key])
        .exits(0)
        .says("import the images that it lacks from the newest backup")
        .says("VERIFIED");
    cluster.on("node1", "pgrep -x kube-controller").await;
}

pub(crate) async fn a_raised_quota_reaches_kubeadms_configuration(cluster: &Rehearsal) {
    cluster.on("node1", FILL).await;
    let said = cluster
        .rrecover(&["play", "maintain-etcd", "--yes"])
        .exits(0)
        .says("cleared the alarm")
        .said;
    assert!(!said.contains("no host matches") && !said.contains("OpenShift"), "{said}");
    cluster.on("node1", "kubectl create configmap writable && kubectl get secret large-1").await;
    let quota = "ps -o args= -C etcd | sed 's/.*quota-backend-bytes=//; s/ .*//'";
    let quota: u64 = cluster.on("node1", quota).await.trim().parse().unwrap();
    let stored = cluster
        .kubectl("node1", "-n kube-system get configmap kubeadm-config -o yaml")
        .await
        .unwrap();
    assert!(quota > 8 << 20 && stored.contains(&quota.to_string()), "{quota}: {stored}");
}

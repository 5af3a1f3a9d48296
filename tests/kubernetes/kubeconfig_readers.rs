//! Which pods are restarted for a new kubeconfig, and which are not.

use crate::from_packages::{eventually, run};
use crate::rehearsal::Rehearsal;

/// Writes the pod `reader-$1`, which has the setting `$2`.
const READER: &str = r"image=$(ctr -n k8s.io images list -q | grep -m 1 /pause:)
cat >/etc/kubernetes/manifests/reader-$1.yaml <<END
apiVersion: v1
kind: Pod
metadata: {name: reader-$1, namespace: kube-system}
spec:
  hostNetwork: true
  $2: true
  containers:
  - {name: reader, image: '$image', imagePullPolicy: IfNotPresent, volumeMounts: [{name: file, mountPath: /reader.conf}]}
  volumes: [{name: file, hostPath: {path: /etc/kubernetes/admin.conf}}]
END";
/// Succeeds if both pods have the file as it is now.
const ARE_CURRENT: &str = "[ $(for pid in $(pidof pause); do cmp /proc/$pid/root/reader.conf /etc/kubernetes/admin.conf && echo; done | wc -l) = 2 ]";
/// Replaces the file. Start times and modification times are compared in whole seconds.
const REWRITE: &str =
    "sleep 3; cd /etc/kubernetes; cp -p admin.conf next; echo >>next; mv next admin.conf";

pub(crate) async fn pods_that_share_a_pid_namespace_get_a_new_kubeconfig(cluster: &Rehearsal) {
    for pod in ["host hostPID", "shared shareProcessNamespace"] {
        cluster.on("node1", &format!("set -- {pod}\n{READER}")).await;
    }
    eventually(cluster, "node1", 120, ARE_CURRENT).await;
    cluster.on("node1", &format!("{REWRITE}; ! {ARE_CURRENT}")).await;
    run(cluster, "play recover-certificates --yes").exits(0).says("VERIFIED");
    cluster.on("node1", ARE_CURRENT).await;
    cluster.on("node1", "rm /etc/kubernetes/manifests/reader-*").await;
}

/// Starts an application whose main process has the scheduler's name.
const NAMESAKE: &str = r##"kubectl run namesake --image=busybox:1.35.0 --overrides='{"spec": {"nodeName": "node1"}}' -- sh -c '
    printf "#!/bin/sh\ntrap exit TERM; while :; do sleep 1; done" >/kube-scheduler; chmod +x /kube-scheduler; exec /kube-scheduler'"##;

pub(crate) async fn an_application_with_the_name_of_a_component_keeps_running(cluster: &Rehearsal) {
    cluster.on("node1", NAMESAKE).await;
    eventually(cluster, "node1", 120, "[ $(pgrep -cx kube-scheduler) = 2 ]").await;
    let (oldest, newest) = ("pgrep -ox kube-scheduler", "pgrep -nx kube-scheduler");
    let application = cluster.on("node1", newest).await;
    cluster.on("node1", "sleep 3; touch /etc/kubernetes/scheduler.conf").await;
    run(cluster, "play recover-certificates --yes").exits(0).says("VERIFIED");
    assert_eq!(cluster.on("node1", oldest).await, application, "only the scheduler is new");
    cluster.on("node1", "kubectl delete pod namesake").await;
}

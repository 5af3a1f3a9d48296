//! A control plane that joins a hardened cluster is set up like its peer, and a run answers for the components that
//! applications need. The hardening, the timer and the DNS pods are stand-ins, laid out as Kubespray lays them out.

use crate::cut_off::{last_words, start_until_step};
use crate::rehearsal::Rehearsal;
use rrecover_lab::Groups;

/// The admission configuration is mounted over `/etc/kubernetes`, and names another file there.
const HARDEN: &str = r#"set -e
cd /etc/kubernetes
mkdir admission-controls patches
printf '%s\n' 'apiVersion: apiserver.config.k8s.io/v1' 'kind: AdmissionConfiguration' 'plugins:' '- name: PodSecurity' \
    '  path: /etc/kubernetes/podsecurity.yaml' >admission-controls/admission-controls.yaml
printf '%s\n' 'apiVersion: pod-security.admission.config.k8s.io/v1' 'kind: PodSecurityConfiguration' >admission-controls/podsecurity.yaml
echo '{"metadata": {"annotations": {"patched": "yes"}}}' >patches/kube-scheduler0+strategic.yaml
with_admission() {
    awk '/^apiServer:/ { print; server = 1; next }
        server && /^  extraArgs:/ {
            print "  extraVolumes:\n  - name: admission\n    hostPath: /etc/kubernetes/admission-controls\n    mountPath: /etc/kubernetes"
            print; print "  - name: admission-control-config-file\n    value: /etc/kubernetes/admission-controls.yaml"
            server = 0; next }
        { print }'
}
kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' | with_admission >/tmp/cluster.yaml
grep -q admission /tmp/cluster.yaml
kubectl -n kube-system create configmap kubeadm-config --from-file ClusterConfiguration=/tmp/cluster.yaml --dry-run=client -o yaml |
    kubectl replace -f -
kubeadm init phase control-plane apiserver --config /tmp/cluster.yaml
printf '%s\n' '#!/bin/sh' 'kubeadm certs renew all' >/usr/local/bin/k8s-certs-renew.sh
chmod 755 /usr/local/bin/k8s-certs-renew.sh
cd /etc/systemd/system
printf '%s\n' '[Service]' Type=oneshot ExecStart=/usr/local/bin/k8s-certs-renew.sh >k8s-certs-renew.service
printf '%s\n' '[Timer]' OnCalendar=yearly '[Install]' WantedBy=multi-user.target >k8s-certs-renew.timer
printf '%s\n' '[Service]' 'ExecStart=/bin/sleep infinity' '[Install]' WantedBy=multi-user.target >agent.service
systemctl enable --quiet --now k8s-certs-renew.timer agent.service
echo net.ipv4.tcp_keepalive_time=601 >/etc/sysctl.d/99-tuning.conf
useradd --system kube && chown kube /etc/kubernetes
until pgrep -af kube-apiserver | grep -q admission-control-config && kubectl get --raw /readyz; do sleep 1; done"#;

/// What has to be the same on both.
const SETUP: &str = "stat -c '%n %a %U' /etc/kubernetes /etc/kubernetes/admission-controls/*.yaml /etc/kubernetes/patches/* \
    /etc/kubernetes/kubeadm-config.yaml /root/.kube/config /usr/local/bin/k8s-certs-renew.sh
    systemctl is-active k8s-certs-renew.timer; systemctl is-enabled k8s-certs-renew.timer
    cat /etc/sysctl.d/*.conf | grep -c keepalive_time.*601";

/// A DNS pod, and a kube-proxy that names the first control plane.
const COMPONENTS: &str = r#"kubectl -n kube-system apply -f - <<'END'
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns, labels: {k8s-app: kube-dns}}
spec:
  selector: {matchLabels: {k8s-app: kube-dns}}
  template:
    metadata: {labels: {k8s-app: kube-dns}}
    spec:
      nodeName: node2
      containers:
      - name: dns
        image: docker.io/library/busybox:1.35.0
        imagePullPolicy: IfNotPresent
        command: [/bin/busybox, sleep, "9999"]
END
kubectl -n kube-system rollout status deployment/coredns --timeout=120s
kubectl -n kube-system create configmap kube-proxy --from-literal="kubeconfig.conf=    server: https://$1:6443""#;

pub(crate) async fn a_new_control_plane_is_like_its_hardened_peer_and_broken_dns_is_not_verified(
    cluster: &mut Rehearsal,
) {
    cluster.on("node1", HARDEN).await;
    let first = cluster.host("node1").unwrap().address.clone();
    cluster.on("node1", &format!("set -e -- {first}\n{COMPONENTS}")).await;

    assert_eq!(cluster.add().await.unwrap(), "node3");
    let both = vec!["node1".to_owned(), "node3".to_owned()];
    let groups =
        Groups { kube_control_plane: both.clone(), etcd: both, ..cluster.groups().clone() };
    cluster.set_groups(groups).unwrap();
    let planned = cluster.rrecover(&["plan", "add-control-plane"]).exits(0);
    let added = cluster.rrecover(&["play", "add-control-plane", "--yes"]).exits(0).says("VERIFIED");
    assert_eq!(cluster.on("node3", SETUP).await, cluster.on("node1", SETUP).await);
    planned.says("node3 will not get these files from node1: /etc/systemd/system/agent.service");
    added.says("were not copied: /etc/systemd/system/agent.service");
    cluster.on("node3", "grep patched /etc/kubernetes/manifests/kube-scheduler.yaml").await;
    cluster.rrecover(&["diagnose"]).exits(0).says("Kubernetes is healthy");
    cluster.on("node3", "systemctl disable k8s-certs-renew.timer").await;
    cluster.rrecover(&["diagnose"]).says("node3: lacks k8s-certs-renew.timer, which node1 has");

    // DNS breaks while the first control plane is removed.
    let mut run = start_until_step(cluster, &["remove-node", "-enode=node1"], "drain");
    let scale = "--namespace kube-system scale deployment/coredns --replicas=0";
    cluster.kubectl("node3", scale).await.unwrap();
    assert_eq!(run.wait().unwrap().code(), Some(6), "{}", last_words(cluster));
    let outage = "Deployment kube-system/coredns has 0 of 1 pods ready";
    assert!(last_words(cluster).contains(outage), "{}", last_words(cluster));
    let proxy = "--namespace kube-system get configmap kube-proxy -o jsonpath='{.data}'";
    let successor = format!("https://{}:6443", cluster.host("node3").unwrap().address);
    assert!(cluster.kubectl("node3", proxy).await.unwrap().contains(&successor));

    // The next run finds it broken.
    cluster.forget(&["node1"]);
    cluster.rrecover(&["diagnose"]).exits(0).says(outage);
    cluster.recover(&[]).exits(0).says("VERIFIED").says(outage);
}

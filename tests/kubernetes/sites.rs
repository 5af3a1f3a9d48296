//! A cluster that others have configured in many ways at once, with an inventory of names and addresses.

use crate::bootstrapped::back_up;
use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

const SITES: &str = "api-port certificate-directory hardened-by-kubeadm patches admission-policy data-disk \
                     runtime-socket pod-logs release-directory json-manifests manifest-directory kubelet-drop-ins";
const ALL: [&str; 3] = ["node1", "node2", "node3"];
const KUBECTL: &str = "/opt/kubernetes/current/kubectl --kubeconfig /etc/kubernetes/admin.conf \
                       --server https://127.0.0.1:8443 --tls-server-name kubernetes";
/// Fails unless the host uses the site's places, and none of kubeadm's.
const AS_CONFIGURED: &str = "set -ex; test -S /run/cri/cri.sock; pgrep -f '^kube-apiserver.*--profiling=false'
    ls -d /etc/kubelet/pods/etcd.yaml /var/lib/disk/etcd/member /var/lib/disk/logs/*etcd* /var/lib/disk/pods/pods
    for path in /etc/kubernetes/pki/ca.key /usr/local/bin/kubelet /var/lib/etcd/member; do test ! -e $path; done";

/// Every API server decrypts the old Secret, and every host is configured as the site has it.
async fn assert_intact(cluster: &Rehearsal) {
    for host in ALL {
        let secret = format!("{KUBECTL} get secret before -o jsonpath={{.data.a}} | base64 -d");
        assert_eq!(cluster.on(host, &secret).await, "kept");
        cluster.on(host, AS_CONFIGURED).await;
    }
    assert!(cluster.becomes_healthy());
    cluster.rrecover(&["diagnose", "--exit-code"]).exits(0).says("3 of 3 API servers ready");
}

pub(crate) async fn it_is_healthy(cluster: &mut Rehearsal) {
    cluster.apply_sites(&SITES.split(' ').collect::<Vec<_>>()).await.unwrap();
    assert!(cluster.becomes_healthy());
    cluster
        .on("node1", &format!("{KUBECTL} create secret generic before --from-literal=a=kept"))
        .await;
    assert_intact(cluster).await;
    cluster.rrecover(&["diagnose", "--layout"]).says("/etc/kubelet.conf.d/10-site.conf");
}

pub(crate) async fn two_control_planes_are_replaced(cluster: &mut Rehearsal) {
    for host in &ALL[1..] {
        cluster.inflict(host, Fault::Replace).await.unwrap();
    }
    cluster.recover(&[]).exits(0).says("VERIFIED");
    assert_intact(cluster).await;
}

pub(crate) async fn its_certificates_are_renewed(cluster: &Rehearsal) {
    let age = include_str!("../support/age.sh");
    let age = format!(
        "{age}cd /srv/kubernetes/pki && age apiserver.crt apiserver.key ca.crt ca.key '5 days'"
    );
    for host in &ALL[..2] {
        cluster.on(host, &age).await;
    }
    cluster.rrecover(&["diagnose", "--exit-code"]).exits(10).says("[certificates-expire]");
    cluster
        .rrecover(&["diagnose", "--exit-code", "-e", "rr_acknowledged=certificates-expire"])
        .exits(0);
    cluster.rrecover(&["play", "recover-certificates", "--yes"]).exits(0).says("VERIFIED");
    for host in ALL {
        cluster.on(host, "openssl s_client -connect 127.0.0.1:8443 </dev/null | openssl x509 -checkend 9000000").await;
    }
}

pub(crate) async fn it_comes_back_from_its_backup(cluster: &mut Rehearsal) {
    let (_store, backup) = back_up(cluster, "etcd,control-plane,programs");
    for host in ALL {
        cluster.inflict(host, Fault::Replace).await.unwrap();
    }
    cluster
        .rrecover(&["play", "bootstrap-from-backup", "--yes", "-e", &backup])
        .exits(0)
        .says("VERIFIED");
    assert_intact(cluster).await;
}

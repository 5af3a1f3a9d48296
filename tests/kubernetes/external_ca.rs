//! A control plane joins a cluster whose CA keys are on no host.

use crate::keys::said;
use crate::recovered::planes;
use crate::rehearsal::Rehearsal;
use std::process::Command;

/// The CAs below kubeadm's certificate directory.
const CAS: [&str; 3] = ["ca", "front-proxy-ca", "etcd/ca"];
const SIGN: &str = r#"set -e; for request in *.csr; do
    case $request in *etcd*) ca=etcd-ca ;; *front-proxy*) ca=front-proxy-ca ;; *) ca=ca ;; esac
    openssl x509 -req -in "$request" -CA $ca.pem -days 365 -copy_extensions copy -out "${request%.csr}.crt"; done"#;

pub(crate) async fn a_control_plane_joins_with_certificates_that_were_signed_elsewhere(
    cluster: &mut Rehearsal,
) {
    assert_eq!(cluster.add().await.unwrap(), "node2");
    let requests = tempfile::tempdir().unwrap();
    for ca in CAS {
        let pair = format!("cd /etc/kubernetes/pki; cat {ca}.crt {ca}.key; rm {ca}.key");
        let file = requests.path().join(format!("{}.pem", ca.replace('/', "-")));
        std::fs::write(file, cluster.on("node1", &pair).await).unwrap();
    }
    planes(cluster, &["node1", "node2"], &[]);
    let directory = format!("kube_signing_dir={}", requests.path().display());
    let add = ["play", "add-control-plane", "--yes", "-e", &directory];
    cluster.rrecover(&add[..3]).exits(3).says("-e kube_signing_dir=DIRECTORY");
    cluster.rrecover(&add).exits(2).says("have to be signed");
    cluster.on("node2", "! test -e /etc/kubernetes").await;

    said(Command::new("sh").args(["-c", SIGN]).current_dir(&requests));
    cluster.rrecover(&add).exits(0).says("VERIFIED").says("2 of 2 API servers ready");
    cluster.wait_ready(&["node2"]).await.unwrap();
    cluster.on("node2", "! find /etc/kubernetes -name '*ca.key' | grep .").await;
    assert_eq!(cluster.on("node1", "ls /var/lib/rrecover/pending").await, "");
}

//! Control planes behind keepalived and HAProxy, with encryption that was added by hand, are replaced one by one.

use crate::keys::said;
use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;
use std::process::Command;

const ALL: [&str; 3] = ["node1", "node2", "node3"];

pub(crate) async fn the_virtual_address_serves_the_old_secret_after_all_are_replaced(
    cluster: &mut Rehearsal,
) {
    let addresses = ALL.map(|host| cluster.host(host).unwrap().address.clone());
    let shared = format!("{}.200", addresses[0].rsplit_once('.').unwrap().0);

    let image = tempfile::NamedTempFile::new().unwrap();
    said(
        Command::new("sh")
            .arg("tests/kubernetes/balanced/image.sh")
            .stdout(image.reopen().unwrap()),
    );
    let copy = format!("src={} dest=/var/tmp/balancer.tar", image.path().display());
    let inventory = cluster.inventory_path().display().to_string();
    cluster
        .here(&["exec", "-i", &inventory, "kube_control_plane", "-m", "copy", "--", &copy])
        .exits(0);
    let endpoint = format!(
        "for map in 'kube-system kubeadm-config' 'kube-public cluster-info'; do kubectl get configmap -o yaml -n $map |
         sed -E 's#(controlPlaneEndpoint: |server: https://).*#\\1{shared}:8443#' | kubectl replace -f -; done"
    );
    cluster.on("node1", &endpoint).await;
    for ((host, own), state) in ALL.iter().zip(&addresses).zip(["MASTER", "BACKUP", "BACKUP"]) {
        let settings =
            format!("all='{}' own={own} state={state} virtual={shared}", addresses.join(" "));
        cluster
            .on(host, &format!("{settings}\n{}", include_str!("balanced/control-plane.sh")))
            .await;
    }
    cluster.kubectl("node1", "create secret generic old --from-literal=word=kept").await.unwrap();
    let stored =
        cluster.etcdctl("node1", "get /registry/secrets/default/old | grep -ac k8s:enc:aescbc");
    assert_eq!(stored.await.unwrap().trim(), "1");

    for host in ALL {
        cluster.inflict(host, Fault::Replace).await.unwrap();
        cluster.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
    }
    for server in
        addresses.iter().map(|own| format!("{own}:6443")).chain([format!("{shared}:8443")])
    {
        let read = format!("--server https://{server} get secret old -o jsonpath={{.data.word}}");
        assert_eq!(cluster.kubectl("node2", &read).await.unwrap(), "a2VwdA==", "{server}");
    }
    let mut holders = 0;
    for host in ALL {
        holders +=
            cluster.on(host, "pgrep -x keepalived && ip -o address").await.matches(&shared).count();
    }
    assert_eq!(holders, 1);
}

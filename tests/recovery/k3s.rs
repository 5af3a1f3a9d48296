//! k3s: its servers run etcd themselves, and the inventory is k3s-ansible's.

use super::cut_off::start_until_step;
use super::killed::RECOVER;
use super::rehearsal::Rehearsal;
use super::servers::{Brought, a_snapshot_is_restored, one_survives};
use rrecover_lab::{Fault, Flavour, Spec};

slow!(
    servers_of_k3s_come_back,
    all_servers_of_k3s_are_lost,
    of_two_servers_of_k3s_one_leaves,
    a_reset_that_outlives_its_run_is_waited_for
);

/// The server says that it has started once its API server is ready.
pub(crate) const KUBECTL: &str = "systemctl start k3s && k3s kubectl";

/// What a new machine has to have in the lab: a released k3s has these programs inside, and the others are the lab's.
pub(crate) const BROUGHT: [&str; 7] = [
    "/etc/cni/net.d/lab.conflist",
    "/opt/lab/k3s",
    "/opt/lab/kubectl",
    "/opt/lab/containerd",
    "/opt/lab/etcdctl",
    "/etc/etcd/etcd.conf",
    "/var/lib/rancher/k3s/agent/etc/kubelet.conf.d/99-lab.conf",
];

/// Configuration beyond `config.yaml`, with a file that it names, and S3 for snapshots.
const DROP_IN: &str = "cd /etc/rancher/k3s && mkdir config.yaml.d && echo 'mirrors: {}' >registries.yaml
    printf '%s\\n' 'apiVersion: audit.k8s.io/v1' 'kind: Policy' 'rules: [{level: None}]' >/var/lib/rancher/k3s/server/audit.yaml
    printf '%s\\n' 'node-name: node1' 'write-kubeconfig-mode: \"0640\"' 'etcd-s3: true' 'etcd-s3-endpoint: 127.0.0.1:9' \
        'kube-apiserver-arg: [audit-policy-file=/var/lib/rancher/k3s/server/audit.yaml]' >config.yaml.d/more.yaml";

/// What a node says of its member, once it has one.
const MEMBER: &str = "etcd.k3s.cattle.io/node-name:";

async fn servers_of_k3s_come_back() {
    let mut lab = Rehearsal::with("k3s", Spec { flavour: Flavour::K3s, ..Spec::new("") }).await;
    lab.rrecover(&["diagnose"]).exits(0).says("3 of 3 voters healthy");
    lab.exec("node1", &format!("until [ \"$({KUBECTL} get nodes -o yaml | grep -c '{MEMBER}')\" = 3 ]; do sleep 1; done"))
        .await
        .unwrap();
    lab.exec("node1", &format!("{KUBECTL} create configmap kept")).await.unwrap();
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane", store.path());

    // A dead member goes with its node, and joins anew once its host is back.
    lab.kill("node3").await.unwrap();
    lab.recover(&["-e", "rr_fence_confirmed=node3"]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node2").await.len(), 2);
    let nodes = lab.exec("node2", &format!("{KUBECTL} get nodes -o name")).await.unwrap();
    assert_eq!(nodes.trim(), "node/node1\nnode/node2");
    lab.inflict("node3", Fault::Start).await.unwrap();
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node3").await;

    for host in ["node1", "node2", "node3"] {
        lab.inflict(host, Fault::ExpireCerts).await.unwrap();
    }
    lab.rrecover(&["play", "recover-certificates", "--yes"]).exits(0).says("VERIFIED");
    let peer = "/var/lib/rancher/k3s/server/tls/etcd/peer-server-client.crt";
    lab.exec("node3", &format!("openssl x509 -checkend 0 -noout -in {peer}")).await.unwrap();

    // One leaves for good, and its host comes back all the same.
    lab.rrecover(&["play", "remove-node", "--yes", "-e", "node=node3"]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await.len(), 2);
    lab.exec("node3", "! systemctl is-active k3s && ! systemctl is-enabled k3s").await.unwrap();
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node3").await;

    // The survivor was told to join the first server, which is gone.
    one_survives(&mut lab, KUBECTL, "reset-its-etcd").await;
    let unit = "systemctl is-enabled k3s; ls /run/systemd/system/k3s.service.d 2>/dev/null || :";
    assert_eq!(lab.exec("node1", unit).await.unwrap().trim(), "enabled");

    a_snapshot_is_restored(&lab, KUBECTL, &backup).await;

    // All that is left of the data was set aside.
    lab.kill("node1").await.unwrap();
    lab.kill("node3").await.unwrap();
    let aside = "systemctl stop k3s; cd /var/lib/rancher/k3s/server/db && rm -r etcd.* && mv etcd etcd.rrecover-OLD";
    lab.exec("node2", aside).await.unwrap();
    lab.recover(&["-e", "rr_fence_confirmed=node1,node3"]).exits(0).says("VERIFIED");
    lab.assert_keys("node2").await;
}

/// Delays the server's start for a reset by 40 s.
const SLOW_RESET: &str = r#"mkdir -p /etc/systemd/system/k3s.service.d
cat >/etc/systemd/system/k3s.service.d/slow.conf <<'END'
[Service]
ExecStartPre=/bin/sh -c "if grep -qs cluster-reset /run/systemd/system/k3s.service.d/* && mkdir /run/delayed; then sleep 40; fi"
END"#;

async fn a_reset_that_outlives_its_run_is_waited_for() {
    let spec = Spec { etcd: 2, flavour: Flavour::K3s, ..Spec::new("") };
    let lab = Rehearsal::with("k3s-orphan", spec).await;
    lab.exec("node2", &format!("{KUBECTL} create configmap kept")).await.unwrap();
    lab.kill("node1").await.unwrap();
    lab.exec("node2", SLOW_RESET).await.unwrap();
    let play = [RECOVER, "-e", "rr_fence_confirmed=node1"];
    let mut run = start_until_step(&lab, &play, "reset-its-etcd");
    lab.exec("node2", "until [ -e /run/delayed ]; do sleep 0.2; done").await.unwrap();
    run.kill().unwrap();
    run.wait().unwrap();
    let resumed = lab.here(&["resume", "--yes"]);
    resumed.exits(0).says("reset or join of a server is still running on node2").says("VERIFIED");
    assert_eq!(lab.members("node2").await.len(), 1);
    lab.exec("node2", &format!("{KUBECTL} get configmap kept")).await.unwrap();
}

async fn all_servers_of_k3s_are_lost() {
    let mut lab =
        Rehearsal::with("k3s-lost", Spec { flavour: Flavour::K3s, ..Spec::new("") }).await;
    lab.exec("node1", &format!("{KUBECTL} create configmap kept")).await.unwrap();
    lab.exec("node1", DROP_IN).await.unwrap();
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane,programs", store.path());
    let brought = Brought::from(&lab, "node1", &BROUGHT);
    brought.all_are_lost(&mut lab, KUBECTL, &backup).await;
    let same = "cd /etc/rancher/k3s; stat -c %a k3s.yaml; cat registries.yaml /var/lib/rancher/k3s/server/audit.yaml";
    assert_eq!(lab.exec("node3", same).await.unwrap(), lab.exec("node1", same).await.unwrap());
    lab.exec("node3", "grep -x 'node-name: node3' /etc/rancher/k3s/config.yaml.d/more.yaml")
        .await
        .unwrap();
}

/// Makes the deletion of node2 take 45 s, which is time enough for its server to restart.
const SLOW_DELETION: &str = r#"k3s kubectl patch node node2 --type=json \
    -p '[{"op": "add", "path": "/metadata/finalizers/-", "value": "example.com/slow"}]'
cat >/run/finalize <<'END'
until k3s kubectl get node node2 -o yaml | grep -q deletionTimestamp; do sleep 1; done
sleep 45
k3s kubectl patch node node2 --type=merge -p '{"metadata": {"finalizers": null}}'
END
systemd-run --quiet sh /run/finalize"#;

/// Ends the server once its member is removed, as the loss of a lease does.
const EXIT: &str = "systemd-run --quiet sh -c 'until [ -e /var/lib/rancher/k3s/server/db/etcd/tombstone ]; \
                    do sleep 0.2; done; systemctl kill --kill-whom=main --signal=KILL k3s'";

/// The one that leaves counts for the quorum until it is no member any more, and must not join again.
async fn of_two_servers_of_k3s_one_leaves() {
    let spec = Spec { etcd: 2, flavour: Flavour::K3s, ..Spec::new("") };
    let lab = Rehearsal::with("k3s-leaves", spec).await;
    let members = format!(
        "until [ \"$({KUBECTL} get nodes -o yaml | grep -c '{MEMBER}')\" = 2 ]; do sleep 1; done"
    );
    lab.exec("node1", &members).await.unwrap();
    lab.exec("node1", SLOW_DELETION).await.unwrap();
    lab.exec("node2", EXIT).await.unwrap();
    let restored = "cd /var/lib/rancher/k3s/server; cp -a tls tls-1700000000; mkdir -p db/snapshots; : >db/snapshots/rrecover-old";
    lab.exec("node2", restored).await.unwrap();
    let removal = lab
        .rrecover(&["play", "remove-etcd", "--yes", "-e", "node=node2"])
        .exits(0)
        .says("VERIFIED");
    assert!(
        !removal.stderr.contains("not checked: the nodes' Leases")
            && !removal.stderr.contains("kubeconfigs")
    );
    let left = "find /var/lib/rancher/k3s/server -name '*ca.key' -o -name 'rrecover-*'";
    assert_eq!(lab.exec("node2", left).await.unwrap(), "", "{removal:?}");
    assert_eq!(lab.members("node1").await.len(), 1);
    lab.assert_keys("node1").await;
    lab.exec("node2", "! systemctl is-active k3s && ! systemctl is-enabled k3s").await.unwrap();
    lab.exec("node2", "systemctl show -p Restart k3s | grep -x Restart=always").await.unwrap();
}

//! OpenShift 4's nodes and members come and go. There are no programs of OpenShift here: kubeadm makes a cluster, which is
//! then laid out as OpenShift's installer does it, with real kubelets, static pods and API servers. What its etcd operator
//! does is in `operator.sh`.

use crate::cut_off::{Operator, kill_at};
use crate::rehearsal::{Ran, Rehearsal};
use rrecover_lab::{Fault, Spec};
use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::Command;

slow!(nodes_and_members_come_and_go);

const API: &str = include_str!("openshift/api.sh");
const NODE: &str = include_str!("openshift/node.sh");
const OPERATOR: &str = include_str!("openshift/operator.sh");

const RECOVER: &str = "recover-control-plane";

/// The administrator's client on a control plane.
const OC: &str = "KUBECONFIG=/etc/kubernetes/static-pod-resources/kube-apiserver-certs/secrets/node-kubeconfigs/\
                  localhost-recovery.kubeconfig oc";

/// The host becomes a machine that OpenShift has just installed, before its first start.
const ANEW: &str = "systemctl stop kubelet
    rm -rf /var/lib/kubelet/pki /var/lib/kubelet/kubeconfig /var/lib/etcd /etc/kubernetes/manifests/etcd-pod.yaml
    pkill -x etcd
    true";

/// A cluster of OpenShift, with its inventory.
struct Openshift(Rehearsal);

impl Openshift {
    async fn boot() -> Self {
        let mut cluster = Rehearsal::with("openshift", Spec::stacked("")).await;
        cluster.evidence.distribution = "openshift4";
        cluster.on("node1", &format!("({API}) | kubectl apply -f -")).await;
        let kinds = "for kind in Etcd KubeAPIServer KubeControllerManager KubeScheduler; do
            until printf 'apiVersion: operator.openshift.io/v1\\nkind: %s\\nmetadata: {name: cluster}\\nspec: {}\\n' $kind |
                kubectl apply -f -; do sleep 1; done
        done";
        cluster.on("node1", kinds).await;
        let token = "kubectl create token node-bootstrapper -n openshift-machine-config-operator --duration 24h";
        let token = cluster.on("node1", token).await;
        let server = &cluster.host("node2").unwrap().address;
        let input = format!("token={}\nserver=https://{server}:6443\n{NODE}", token.trim());
        for host in ["node1", "node2", "node3", "node4"] {
            cluster.on(host, &input).await;
        }
        for host in ["node1", "node2", "node3"] {
            let ready = format!("until {OC} get --raw /readyz; do sleep 1; done");
            cluster.on(host, &ready).await;
        }
        let openshift = Self(cluster);
        openshift.ready(&["node1", "node2", "node3", "node4"]).await;
        for host in ["node1", "node2", "node3"] {
            let make = format!(
                "for one in peer serving serving-metrics; do
                {OC} create secret generic -n openshift-etcd etcd-$one-{host}; done"
            );
            openshift.0.on("node1", &make).await;
        }
        openshift
    }

    /// Runs the binary with the inventory that an operator would write for this cluster.
    fn rrecover(&self, arguments: &[&str], planes: &[&str], broken: &[&str]) -> Ran {
        self.write_inventory(planes, broken);
        self.0.here(&[arguments, &["-i", self.inventory().to_str().unwrap()]].concat())
    }

    /// The same for a playbook that is killed when it sends the step `point`, and then resumed.
    fn cut_off(&self, play: &str, point: &str, planes: &[&str], broken: &[&str]) -> Ran {
        self.write_inventory(planes, broken);
        assert!(kill_at(self, &[play], point));
        self.0.here(&["resume"])
    }

    fn write_inventory(&self, planes: &[&str], broken: &[&str]) {
        let lab = self.0.directory().display().to_string();
        let mut text = String::from("[all]\n");
        for host in self.0.hosts().iter().filter(|host| host.name.starts_with("node")) {
            writeln!(text, "{} ansible_host={}", host.name, host.address).unwrap();
        }
        let (planes, broken) = (planes.join("\n"), broken.join("\n"));
        write!(
            text,
            "[all:vars]\nansible_user=rrecover\nansible_become=true\nansible_ssh_private_key_file={lab}/key\n\
             ansible_ssh_common_args=-o UserKnownHostsFile={lab}/known_hosts\n\
             [kube_control_plane]\n{planes}\n[etcd:children]\nkube_control_plane\n[kube_node]\nnode4\n\
             [broken_kube_control_plane]\n{broken}\n[broken_etcd:children]\nbroken_kube_control_plane\n"
        )
        .unwrap();
        std::fs::write(self.inventory(), text).unwrap();
    }

    async fn oc(&self, words: &str) -> String {
        self.0.on("node1", &format!("{OC} {words}")).await
    }

    async fn ready(&self, nodes: &[&str]) {
        let wait = format!(
            "until {OC} wait --for=condition=Ready --timeout=200s node {}; do sleep 1; done",
            nodes.join(" ")
        );
        self.0.on("node1", &wait).await;
    }
}

impl Operator for Openshift {
    fn command(&self, arguments: &[&str]) -> Command {
        self.0.command(arguments)
    }

    fn state(&self) -> PathBuf {
        self.0.state()
    }

    fn inventory(&self) -> PathBuf {
        self.0.directory().join("openshift.ini")
    }
}

async fn nodes_and_members_come_and_go() {
    let mut openshift = Openshift::boot().await;
    let all = ["node1", "node2", "node3"];
    let diagnosis = openshift.rrecover(&["diagnose"], &all, &[]).exits(0);
    diagnosis.says("3 of 3 voters healthy").says("3 of 3 API servers ready");

    // A machine that is lost for good goes with its member, its node and its certificates.
    openshift.0.inflict("node3", Fault::Kill).await.unwrap();
    let left = ["node1", "node2"];
    let point = "remove-the-member-and-wait";
    openshift.cut_off(RECOVER, point, &left, &["node3"]).exits(0).says("VERIFIED");
    assert_eq!(openshift.oc("get nodes -o name").await, "node/node1\nnode/node2\nnode/node4\n");
    let secrets = openshift.oc("get secrets -n openshift-etcd -o name").await;
    assert!(secrets.contains("etcd-peer-node2") && !secrets.contains("node3"), "{secrets}");

    // A new one of its name is let in, and OpenShift's operator adds its member.
    openshift.0.inflict("node3", Fault::Start).await.unwrap();
    openshift.0.on("node3", ANEW).await;
    openshift.oc("delete node node3 --ignore-not-found").await;
    openshift.0.on("node3", "systemctl start kubelet").await;
    let operator = format!(
        "cat >/root/operator <<'OPERATOR'\n{OPERATOR}\nOPERATOR\nsystemd-run sh /root/operator"
    );
    openshift.0.on("node3", &operator).await;
    let theirs = r#"{"unsupportedConfigOverrides":{"theirs":true}}"#;
    openshift.oc(&format!("patch etcd cluster --type=merge -p '{{\"spec\":{theirs}}}'")).await;
    let added = openshift.cut_off(RECOVER, "wait-until-all-are-members", &all, &[]).exits(0);
    let added = added.says("VERIFIED").says("3 of 3 voters healthy");
    openshift.ready(&["node3"]).await;
    let told = openshift.oc("get etcd cluster -o jsonpath={.spec}").await;
    assert_eq!(told, theirs, "{}", added.said);
    openshift.0.on("node1", "! systemctl is-active rrecover-override.timer").await;
    let recover = ["play", RECOVER, "--yes"];
    openshift.rrecover(&recover, &all, &[]).exits(0).says("no changes needed");

    // Somebody stopped etcd with OpenShift's own script.
    let stop = "mkdir -p /home/core/assets/manifests-stopped
        mv /etc/kubernetes/manifests/etcd-pod.yaml /home/core/assets/manifests-stopped/
        while pgrep -x etcd; do sleep 1; done";
    openshift.0.on("node2", stop).await;
    openshift.rrecover(&recover, &all, &[]).exits(0).says("3 of 3 voters healthy");

    // A worker whose certificate has ended, and one that is new.
    let authority =
        "/etc/kubernetes/static-pod-resources/kube-apiserver-certs/pki /etc/kubernetes/pki";
    openshift.0.on("node1", &format!("ln -s {authority}")).await;
    openshift.0.inflict("node4", Fault::ExpireCerts).await.unwrap();
    openshift.0.on("node1", "rm /etc/kubernetes/pki").await;
    let point = "restart-the-kubelet";
    openshift.cut_off("recover-certificates", point, &all, &[]).exits(0).says("VERIFIED");
    openshift.ready(&["node4"]).await;
    openshift.0.on("node4", ANEW).await;
    openshift.oc("delete node node4").await;
    openshift.0.on("node4", "systemctl start kubelet").await;
    openshift
        .rrecover(&["play", "approve-csrs", "--yes"], &all, &[])
        .exits(0)
        .says("client certificate of node4");
    openshift.ready(&["node4"]).await;

    // One that works leaves with its member.
    let remove = ["play", "remove-node", "--yes", "-e", "node=node3"];
    let removed = openshift.rrecover(&remove, &all, &[]).exits(0);
    removed.says("VERIFIED").says("power off node3");
    assert_eq!(openshift.oc("get nodes -o name").await, "node/node1\nnode/node2\nnode/node4\n");
    openshift.0.on("node3", "! pgrep -x etcd && ! ls /var/lib/etcd/member").await;
    let diagnosis = openshift.rrecover(&["diagnose"], &["node1", "node2"], &[]).exits(0);
    diagnosis.says("2 of 2 voters healthy");
}

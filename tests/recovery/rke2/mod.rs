//! RKE2, on the lab's stand-in: its etcd and API server are static pods that outlive the server's unit.

mod faults;
mod quorum;
mod total_loss;
mod upkeep;

use super::rehearsal::Rehearsal;
use faults::faults_of_pods_are_named_and_stopped_servers_are_started;
use quorum::{
    a_resumed_reset_restarts_the_other_hosts, hosts_outside_the_limit_are_not_restarted,
    quorum_is_lost_and_recovered,
};
use rrecover_lab::{Flavour, Spec};
use total_loss::a_lost_server_comes_back_without_a_registry;
use upkeep::certificates_are_renewed_and_a_server_leaves;

slow!(
    a_lost_server_comes_back_without_a_registry,
    a_resumed_reset_restarts_the_other_hosts,
    certificates_are_renewed_and_a_server_leaves,
    faults_of_pods_are_named_and_stopped_servers_are_started,
    hosts_outside_the_limit_are_not_restarted,
    quorum_is_lost_and_recovered
);

/// Works with any data directory. The server reports its start once its API server is ready.
const KUBECTL: &str = "systemctl start rke2-server && /var/lib/*/rke2/bin/kubectl --kubeconfig /etc/rancher/rke2/rke2.yaml";
/// Fails while a process of the control plane runs.
const NO_PODS: &str = "! pgrep -lx -r R,S,D 'etcd|kube-apiserver|kube-controller|kube-scheduler'";

/// What `diagnose` says of a healthy cluster.
const HEALTHY: &str = "Kubernetes is healthy";

/// Boots a lab, and waits until each server's node names its member.
async fn servers(tag: &str, etcd: usize, spare: usize) -> Rehearsal {
    let spec = Spec { etcd, spare, flavour: Flavour::Rke2, ..Spec::new("") };
    let lab = Rehearsal::with(tag, spec).await;
    let members = format!("{KUBECTL} get nodes -o yaml | grep -c etcd.rke2.cattle.io/node-name:");
    until(&lab, "node1", &format!("[ \"$({members})\" = {etcd} ]")).await;
    lab
}

/// Repeats a script until it succeeds, within the lab's deadline for scripts.
async fn until(lab: &Rehearsal, host: &str, script: &str) {
    lab.exec(host, &format!("until {script}; do sleep 1; done")).await.unwrap();
}

/// Waits until `diagnose` says `text`: a kubelet or a lease shows a change only after a while.
fn is_diagnosed(lab: &Rehearsal, text: &str) {
    let began = std::time::Instant::now();
    loop {
        let ran = lab.rrecover(&["diagnose"]);
        if ran.stdout.contains(text) || began.elapsed().as_secs() > 150 {
            ran.says(text);
            return;
        }
    }
}

/// Gives the server's unit more settings, or with none, takes them away again.
async fn drop_in(lab: &Rehearsal, host: &str, settings: &str) {
    let script = format!(
        "mkdir -p /etc/systemd/system/rke2-server.service.d
        printf '[Service]\\n%s\\n' '{settings}' >/etc/systemd/system/rke2-server.service.d/test.conf
        systemctl daemon-reload"
    );
    lab.exec(host, &script).await.unwrap();
}

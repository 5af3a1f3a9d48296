//! A cluster of three etcd servers, a server without etcd and an agent loses quorum, and its servers come back.

use super::{HEALTHY, KUBECTL, NO_PODS, drop_in, is_diagnosed, servers, until};
use crate::cut_off::kill_at;
use crate::killed::RECOVER;
use crate::rehearsal::{ALL, Ran, Rehearsal};
use rrecover_lab::Fault;
use std::process::Command;

/// What an offline installation puts on a host.
const INSTALLED: &str = "usr/local/bin usr/local/lib/systemd var/lib/rancher/rke2/agent/images \
                         var/lib/rancher/rke2/agent/etc/containerd/config.toml.tmpl";
const AGENT: &str = "node4";
const WITHOUT_ETCD: &str = "node5";
const FENCED: [&str; 2] = ["-e", "rr_fence_confirmed=node1,node3"];

pub(super) async fn quorum_is_lost_and_recovered() {
    let mut lab = servers("rke2-quorum", 3, 2).await;
    lab.exec("node1", &format!("{KUBECTL} create configmap kept")).await.unwrap();
    a_server_without_etcd_is_no_etcd_host(&mut lab).await;
    one_survives(&lab, |lab| lab.recover(&FENCED)).await;
    a_failed_join_founds_no_cluster(&mut lab).await;
    a_failed_join_leaves_no_pods(&mut lab).await;

    let removed = lab.rrecover(&["play", "remove-node", "--yes", "-e", "node=node5"]).exits(0);
    removed.says("node deleted");
    lab.exec(WITHOUT_ETCD, &format!("{NO_PODS} && ! systemctl is-enabled rke2-server"))
        .await
        .unwrap();
}

/// The run is killed between the reset and the start of the server without etcd, whose `server` is lost.
pub(super) async fn a_resumed_reset_restarts_the_other_hosts() {
    let mut lab = servers("rke2-resumed", 3, 2).await;
    lab.exec("node1", &format!("{KUBECTL} create configmap kept")).await.unwrap();
    a_server_without_etcd_is_no_etcd_host(&mut lab).await;
    one_survives(&lab, |lab| {
        assert!(kill_at(lab, &[&[RECOVER][..], &FENCED].concat(), "start-the-server"));
        lab.here(&["resume", "--yes"]).says("Start the servers without etcd")
    })
    .await;
}

/// Neither a renewal nor a reset restarts anything on a host that `--limit` excludes.
pub(super) async fn hosts_outside_the_limit_are_not_restarted() {
    let mut lab = servers("rke2-limit", 3, 2).await;
    a_server_without_etcd_is_no_etcd_host(&mut lab).await;
    let member = started(&lab, "node3").await;
    let others = [started(&lab, AGENT).await, started(&lab, WITHOUT_ETCD).await];

    lab.inflict("node3", Fault::ExpireCerts).await.unwrap();
    let renew = |limit| lab.rrecover(&["play", "recover-certificates", "--yes", "--limit", limit]);
    let excluded = renew("node2");
    assert_eq!(started(&lab, "node3").await, member);
    excluded.exits(6).says("`--limit` excludes node3");
    let renewed = renew("node3");
    renewed.exits(0).says("excludes node5").says("excludes node4").says("VERIFIED");
    assert_ne!(started(&lab, "node3").await, member);
    assert_eq!([started(&lab, AGENT).await, started(&lab, WITHOUT_ETCD).await], others);

    lab.kill("node1").await.unwrap();
    lab.kill("node3").await.unwrap();
    let recover = |limit| lab.recover(&[&FENCED[..], &["--limit", limit]].concat());
    recover("node1,node2,node3").exits(3).says("`--limit` excludes node5, which must change too");
    assert_eq!(started(&lab, WITHOUT_ETCD).await, others[1]);
    recover("rke2_servers").exits(0).says("`--limit` excludes node4").says("VERIFIED");
    assert_ne!(started(&lab, WITHOUT_ETCD).await, others[1]);
    assert_eq!(started(&lab, AGENT).await, others[0]);
    lab.assert_keys("node2").await;
}

/// Identifies the current start of the host's server or agent.
async fn started(lab: &Rehearsal, host: &str) -> String {
    lab.exec(host, "systemctl show -p InvocationID rke2-server rke2-agent").await.unwrap()
}

/// Installs RKE2 on an empty host, and starts `unit` to join `server`. The configuration is JSON, as Rancher writes it.
async fn install(lab: &Rehearsal, host: &str, unit: &str, server: &str) {
    let [from, to] = ["node1", host].map(|host| format!("rrecover-lab-{}-{host}", lab.name()));
    let copy = format!("docker exec {from} tar -cC / {INSTALLED} | docker exec -i {to} tar -xC /");
    assert!(Command::new("sh").args(["-c", &copy]).status().unwrap().success());
    let server = &lab.host(server).unwrap().address;
    let setting = if host == WITHOUT_ETCD { r#"  "disable-etcd": true,"# } else { "" };
    let start = format!(
        "mkdir -p /etc/rancher/rke2
        printf '%s\\n' '{{' '{setting}' '  \"token\": \"of-this-lab\",' '  \"server\": \"https://{server}:9345\"' '}}' \\
            >/etc/rancher/rke2/config.yaml
        systemctl daemon-reload && systemctl enable --now {unit}"
    );
    lab.exec(host, &start).await.unwrap();
}

async fn a_server_without_etcd_is_no_etcd_host(lab: &mut Rehearsal) {
    tokio::join!(
        install(lab, AGENT, "rke2-agent", "node2"),
        install(lab, WITHOUT_ETCD, "rke2-server", "node1")
    );
    lab.groups(&[&ALL[..], &[WITHOUT_ETCD]].concat(), &[]);
    std::fs::write(lab.inventory_path().join("more.ini"), format!("[rke2_agents]\n{AGENT}\n"))
        .unwrap();
    is_diagnosed(lab, HEALTHY);
    lab.recover(&[]).exits(0).says("no changes needed");
}

/// The reset also restarts what has watched the old cluster, and has time for the server's removal of old pods.
async fn one_survives(lab: &Rehearsal, recover: impl FnOnce(&Rehearsal) -> Ran) {
    let kubelet = lab.exec(AGENT, "pgrep -x kubelet").await.unwrap();
    let api_server = lab.exec(WITHOUT_ETCD, "pgrep -x kube-apiserver").await.unwrap();
    let record =
        r#"ExecStartPre=sh -c "systemctl show -p TimeoutStartUSec rke2-server >>/run/deadlines""#;
    drop_in(lab, "node2", record).await;
    lab.kill("node1").await.unwrap();
    lab.kill("node3").await.unwrap();
    recover(lab).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node2").await.len(), 1);
    lab.assert_keys("node2").await;
    let runs = "systemctl is-active rke2-server && systemctl is-enabled rke2-server";
    lab.exec(WITHOUT_ETCD, &format!("{runs} && {KUBECTL} get configmap kept")).await.unwrap();
    assert_ne!(lab.exec(WITHOUT_ETCD, "pgrep -x kube-apiserver").await.unwrap(), api_server);
    until(lab, AGENT, &format!("pgrep -x kubelet | grep -vx {}", kubelet.trim())).await;
    let deadline = lab.exec("node2", "head -n 1 /run/deadlines").await.unwrap();
    assert_eq!(deadline, "TimeoutStartUSec=25min\n");
}

/// The first server comes back with its old data. Its configuration names no server to join.
async fn a_failed_join_founds_no_cluster(lab: &mut Rehearsal) {
    let fenced = ["-e", "rr_fence_confirmed=node3"];
    lab.inflict("node1", Fault::Start).await.unwrap();
    until(lab, "node1", "pgrep -x etcd").await;
    drop_in(lab, "node1", "ExecStartPre=false").await;
    lab.recover(&fenced).exits(2);
    lab.exec("node1", NO_PODS).await.unwrap();

    drop_in(lab, "node1", "").await;
    lab.kill("node1").await.unwrap();
    lab.inflict("node1", Fault::Start).await.unwrap();
    let refused =
        "! systemctl start rke2-server && ! ls /var/lib/rancher/rke2/server/db/etcd/member";
    lab.exec("node1", refused).await.unwrap();

    lab.recover(&fenced).exits(0).says("VERIFIED");
    lab.assert_keys("node1").await;
    lab.exec("node1", "! systemctl cat rke2-server | grep -e Assert -e --server").await.unwrap();
}

/// This start fails once etcd and the API server run.
async fn a_failed_join_leaves_no_pods(lab: &mut Rehearsal) {
    lab.inflict("node3", Fault::Start).await.unwrap();
    // Its old member exits as soon as a peer says that it was removed, which its log shows.
    until(lab, "node3", "pgrep -x etcd || grep -qrs 'permanently removed' /var/log/pods").await;
    drop_in(lab, "node3", "ExecStartPost=false").await;
    lab.recover(&[]).exits(2);
    assert_eq!(lab.members("node1").await.len(), 3);
    lab.exec("node3", NO_PODS).await.unwrap();
    drop_in(lab, "node3", "").await;
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node3").await;
}

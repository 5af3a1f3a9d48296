//! Faults of Kubernetes, with a client that writes to its etcd all the while.

use crate::rehearsal::Rehearsal;
use crate::witness::Witness;
use rrecover_lab::Fault;

pub(crate) async fn all_certificates_expire_and_then_a_worker_goes_off(cluster: &mut Rehearsal) {
    let worker = &cluster.worker();
    let all = ["node1", worker];
    let witness = Witness::start(cluster, &["node1"]).await;
    for host in all {
        cluster.inflict(host, Fault::ExpireCerts).await.unwrap();
    }
    cluster.rrecover(&["play", "recover-certificates", "--yes"]).exits(0).says("VERIFIED");
    cluster.wait_ready(&all).await.unwrap();

    cluster.kill(worker).await.unwrap();
    cluster.remove(worker).exits(0);
    assert_eq!(cluster.nodes("node1").await, ["node1"]);
    witness.check(cluster, "node1").await;
}

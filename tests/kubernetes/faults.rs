//! Faults of Kubernetes, with a client that writes to its etcd all the while.

use crate::killed::spec;
use crate::rehearsal::Rehearsal;
use crate::witness::Witness;
use rrecover::lab::Fault;

slow!(all_certificates_expire_and_then_a_worker_goes_off);

async fn all_certificates_expire_and_then_a_worker_goes_off() {
    let mut cluster = Rehearsal::with("faults", spec(1, 1)).await;
    let all = ["node1", "node2"];
    cluster.wait_ready(&all).await.unwrap();
    let witness = Witness::start(&cluster, &["node1"]).await;
    for host in all {
        cluster.inflict(host, Fault::ExpireCerts).await.unwrap();
    }
    cluster.rrecover(&["play", "recover-certificates", "--yes"]).exits(0).says("VERIFIED");
    cluster.wait_ready(&all).await.unwrap();

    cluster.kill("node2").await.unwrap();
    cluster.remove("node2").exits(0);
    assert_eq!(cluster.nodes("node1").await, ["node1"]);
    witness.check(&cluster, "node1").await;
}

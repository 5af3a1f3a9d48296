//! A stand-in for RKE 1's etcd, which is quick enough for CI. `tests/kubernetes/rke1.rs` runs the real RKE.

use super::cut_off::kill_at;
use super::killed::RECOVER;
use super::rehearsal::Rehearsal;
use rrecover_lab::{Flavour, Spec};
use serde_json::json;

ci!(members_in_containers_of_rke_come_back);

async fn members_in_containers_of_rke_come_back() {
    let mut lab = Rehearsal::with("rke1", Spec { flavour: Flavour::Rke1, ..Spec::new("") }).await;
    lab.rrecover(&["diagnose"]).exits(0).says("3 of 3 voters healthy");

    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane", store.path());

    // Somebody stopped two of them.
    for host in ["node1", "node2"] {
        lab.exec(host, "docker update --restart=no etcd && docker stop etcd").await.unwrap();
    }
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node1").await;
    let policy = "docker inspect --format '{{.HostConfig.RestartPolicy.Name}}' etcd";
    assert_eq!(lab.exec("node1", policy).await.unwrap().trim(), "always");

    // Two lose their data, and keep what RKE has made there.
    let container = "docker inspect --format '{{.Id}}' etcd";
    let made = lab.exec("node1", container).await.unwrap();
    for host in ["node1", "node2"] {
        lab.exec(host, "docker stop etcd; rm -r /var/lib/etcd/member").await.unwrap();
    }
    lab.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 voters healthy");
    lab.assert_keys("node1").await;
    assert_eq!(lab.exec("node1", container).await.unwrap(), made);

    // What the survivor alone has acknowledged is not there yet, and nobody says that the others are gone.
    lab.etcdctl("node3", "put /late yes").await.unwrap();
    lab.kill("node1").await.unwrap();
    lab.kill("node2").await.unwrap();
    lab.recover(&[]).exits(3).says("nothing was changed");
    let gone = "rr_fence_confirmed=node1,node2";
    let file = store.path().join("cluster.rkestate");
    let mut known = ["node1", "node2", "node3"].map(|name| json!({"hostnameOverride": name}));
    known[1] =
        json!({"hostnameOverride": "renamed", "address": lab.host("node2").unwrap().address});
    std::fs::write(&file, json!({"currentState": {"rkeConfig": {"nodes": known}}}).to_string())
        .unwrap();
    let state = format!("rke_state_file={}", file.display());
    let recover = [RECOVER, "-e", gone, "-e", &state];
    assert!(kill_at(&lab, &recover, "stop-and-disable-etcd"));
    assert!(kill_at(&lab, &["resume"], "restore-the-snapshot"));
    lab.here(&["resume"]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node3").await.len(), 1);
    lab.assert_keys("node3").await;
    assert_eq!(lab.keys("node3", "/late").await.unwrap().len(), 1);
    // `rke up` adds the others as new ones. Members that it knew already would begin a cluster of their own.
    let now: serde_json::Value =
        serde_json::from_str(&std::fs::read_to_string(&file).unwrap()).unwrap();
    assert_eq!(now["currentState"]["rkeConfig"]["nodes"], json!([known[2]]));

    // All is lost but Docker, its images and a backup.
    let lose = "docker rm -f etcd; rm -rf /var/lib/etcd /etc/kubernetes /var/lib/rrecover";
    lab.exec("node3", lose).await.unwrap();
    let backup = format!("backup={}", backup.display());
    let bootstrap = ["bootstrap-from-backup", "-e", &backup, "-e", gone];
    assert!(kill_at(&lab, &bootstrap, "restore-certificates"));
    lab.here(&["resume"]).exits(0).says("VERIFIED");
    lab.assert_keys("node3").await;

    // New members are RKE's: it issues their certificates and makes their containers.
    lab.replace("node1").await.unwrap();
    lab.recover(&["-e", "rr_fence_confirmed=node2"]).exits(0).says("rke up");
    assert_eq!(lab.members("node3").await.len(), 1);
    lab.rrecover(&["diagnose"]).exits(0).says("run `rke up`");
}

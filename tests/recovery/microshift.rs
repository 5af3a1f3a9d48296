//! MicroShift: one host, whose server starts etcd and tells it its settings.

use super::rehearsal::Rehearsal;
use rrecover_lab::{Fault, Flavour, Spec, etcd_programs};

ci!(microshift_comes_back);

const RECOVER: [&str; 3] = ["play", "recover-single-node", "--yes"];

/// Starts the server although it may end, as systemd does. Only a reset forgets how often it ended before.
const START: &str = "systemctl stop microshift && systemctl reset-failed microshift && \
    systemctl start --no-block microshift && until \
    systemctl show microshift -p NRestarts | grep -q '[1-9]'; do sleep 0.1; done";

async fn microshift_comes_back() {
    let spec = Spec { etcd: 1, flavour: Flavour::Microshift, ..Spec::new("") };
    let tools = etcd_programs(spec.etcd_version).await.unwrap();
    let mut lab = Rehearsal::with("microshift", spec).await;
    let authority = "sha256sum /var/lib/microshift/certs/etcd-signer/ca.crt";
    let known = lab.exec("node1", authority).await.unwrap();
    let whole = lab.rrecover(&["diagnose"]).exits(0).says("1 of 1 voters healthy");
    whole.says("install `etcdctl` and `etcdutl` 3.6");
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane", store.path());

    // Somebody stopped it.
    lab.exec("node1", "systemctl disable --now microshift").await.unwrap();
    lab.rrecover(&["diagnose"]).exits(0).says("etcd is down on node1");
    lab.rrecover(&RECOVER).exits(0).says("warning: this operation").says("VERIFIED");
    lab.exec("node1", "systemctl is-active microshift && systemctl is-enabled microshift")
        .await
        .unwrap();

    // It refuses its settings, or it has no port to serve at: then etcd works.
    let refused = "printf 'etcd:\\n  memoryLimitMB: 64\\n' >/etc/microshift/config.yaml";
    lab.exec("node1", &format!("{refused} && {START}")).await.unwrap();
    let crash = lab.rrecover(&["diagnose"]).exits(0).says("etcd crashes on node1");
    crash.says("below the minimum allowed 128");
    lab.exec("node1", "rm /etc/microshift/config.yaml").await.unwrap();
    lab.rrecover(&RECOVER).exits(0).says("VERIFIED");
    let taken = "systemd-run --quiet --unit other openssl s_server -accept 6443 -nocert";
    lab.exec("node1", &format!("{taken} && {START}")).await.unwrap();
    lab.rrecover(&["diagnose"]).exits(0).says("address already in use");
    // By now it may have crashed so often that systemd refuses to start it.
    let freed = "systemctl stop other microshift && systemctl reset-failed microshift";
    lab.exec("node1", &format!("{freed} && systemctl start microshift")).await.unwrap();
    lab.assert_keys("node1").await;

    lab.inflict("node1", Fault::Stop).await.unwrap();
    lab.rrecover(&["diagnose"]).exits(4).says("node1 is unreachable");
    lab.inflict("node1", Fault::Start).await.unwrap();
    lab.inflict("node1", Fault::Partition).await.unwrap();
    lab.rrecover(&["diagnose"]).exits(4).says("node1 is unreachable");
    lab.inflict("node1", Fault::Heal).await.unwrap();

    // Its disk is lost.
    lab.exec("node1", "systemctl stop microshift && rm -r /var/lib/microshift").await.unwrap();
    lab.rrecover(&["diagnose"]).exits(0).says("storage lost");
    let snapshot = format!("etcd_snapshot={}", backup.join("node1.etcd.db").display());
    let restore = [&RECOVER[..], &["-e", &snapshot]].concat();
    lab.rrecover(&restore).exits(3).says("install `etcdctl` and `etcdutl` 3.6");
    for tool in ["etcdctl", "etcdutl"] {
        let copy = format!("src={} dest=/usr/local/bin/ mode=0755", tools.join(tool).display());
        let inventory = lab.inventory_path().display().to_string();
        lab.here(&["exec", "-i", &inventory, "-b", "node1", "-m", "copy", "--", &copy]).exits(0);
    }
    lab.rrecover(&restore).exits(0).says("VERIFIED");
    lab.assert_keys("node1").await;
    assert_eq!(lab.exec("node1", authority).await.unwrap(), known, "its clients know it still");
}

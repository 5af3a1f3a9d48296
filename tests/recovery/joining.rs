//! A host that cannot join takes nobody down, and joins when what was wrong is put right.

use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::{EtcdVersion, Spec};

on_one_version!(a_host_that_cannot_join_weakens_nobody);

async fn a_host_that_cannot_join_weakens_nobody(version: EtcdVersion) {
    let spec = Spec { etcd: 1, spare: 2, etcd_version: version, ..Spec::new("") };
    let mut lab = Rehearsal::with("joining", spec).await;
    let grow = ["play", "grow-etcd", "--yes"];

    // As a voter at an address that nobody has it would take the quorum of the only member.
    lab.groups(&["node1", "node2"], &[]);
    let right = lab.host("node2").unwrap().address.clone();
    let wrong = format!("{}.112", right.strip_suffix(".12").unwrap());
    let inventory = lab.inventory_path().join("inventory.ini");
    let text = std::fs::read_to_string(&inventory).unwrap();
    let mistyped = text
        .replace(&format!(" ip={right} "), &format!(" ip={wrong} "))
        .replace(&format!(" access_ip={right}"), &format!(" access_ip={wrong}"));
    assert_ne!(text, mistyped);
    std::fs::write(&inventory, mistyped).unwrap();
    lab.rrecover(&grow).exits(2).says(&format!("node2 does not have the address {wrong} (`ip`"));
    assert_eq!(lab.members("node1").await.len(), 1);
    lab.assert_keys("node1").await;

    std::fs::write(&inventory, text).unwrap();
    lab.rrecover(&grow).exits(0);
    lab.assert_cluster(&["node1", "node2"]).await;

    // One that does not start is taken back.
    let drop_in = "/etc/systemd/system/etcd.service.d";
    let spoil = format!(
        "mkdir -p {drop_in} && printf '[Service]\\nExecStartPre=/bin/false\\n' >{drop_in}/no.conf"
    );
    lab.exec("node3", &spoil).await.unwrap();
    lab.groups(&["node1", "node2", "node3"], &[]);
    lab.rrecover(&grow).exits(2).says("node3 did not join etcd").says("was removed again");
    assert_eq!(lab.members("node1").await.len(), 2);
    lab.assert_keys("node2").await;

    lab.exec("node3", &format!("rm -r {drop_in} && systemctl daemon-reload")).await.unwrap();
    lab.rrecover(&grow).exits(0);
    lab.assert_cluster(&["node1", "node2", "node3"]).await;
    lab.assert_keys("node3").await;
}

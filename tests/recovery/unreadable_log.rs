//! What only the survivor's write-ahead log held is lost with it: the operator has to agree to that.

use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::EtcdVersion;

on_one_version!(slow:
    the_last_writes_are_given_up_only_when_the_operator_agrees,
    a_terminal_does_not_make_the_log_unreadable,
);

async fn the_last_writes_are_given_up_only_when_the_operator_agrees(version: EtcdVersion) {
    let mut lab = Rehearsal::three("unread", version).await;
    lab.replace("node2").await.unwrap();
    lab.replace("node3").await.unwrap();
    lab.stop_etcd("node1").await.unwrap();
    let spoil = "for log in /var/lib/etcd/member/wal/*.wal; do \
                 head -c 4096 /dev/zero | tr '\\0' '\\377' >$log; done";
    lab.exec("node1", spoil).await.unwrap();
    lab.groups(&["node1", "node2", "node3"], &["node2", "node3"]);
    let data =
        "find /var/lib/etcd* -type f | sort | xargs sha256sum; systemctl show etcd -p ActiveState";
    let before = lab.exec("node1", data).await.unwrap();

    let stopped = lab.recover(&[]).exits(2);
    let stopped = stopped.says("may lose the last changes before etcd stopped");
    stopped.says("Nothing was restored or moved").says("-e rr_may_lack_writes=true");
    assert_eq!(lab.exec("node1", data).await.unwrap(), before);

    lab.recover(&["-e", "rr_may_lack_writes=true"]).exits(0);
    lab.assert_cluster(&["node1", "node2", "node3"]).await;
    lab.assert_keys("node2").await;
}

/// The run would exit with 2 if a byte of the log's tail changed on its way.
async fn a_terminal_does_not_make_the_log_unreadable(version: EtcdVersion) {
    let mut lab = Rehearsal::three("waltty", version).await;
    lab.kill("node2").await.unwrap();
    lab.kill("node3").await.unwrap();
    lab.stop_etcd("node1").await.unwrap();
    lab.exec("node1", "echo 'Defaults requiretty, use_pty' >/etc/sudoers.d/tty").await.unwrap();
    lab.groups(&["node1", "node2", "node3"], &["node2", "node3"]);
    lab.recover(&[]).exits(0).says("temporary etcd on a copy of the member's data");
    lab.assert_keys("node1").await;
}

//! Quorum is gone for good: one member is restored from the most advanced survivor, wherever it
//! stands in its group, and the cluster grows back on fresh hosts.

use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::{DataDirectory, EtcdVersion, Fault, Spec};

/// `make test` runs the main job on each etcd that Debian has, and `.ci/run` also on the newest.
mod two_of_three_dead_and_the_survivor_is_listed_last {
    use super::two_of_three_dead_and_the_survivor_is_listed_last as scenario;
    use crate::on_version;

    on_version!(with_the_oldest_etcd, scenario, crate::OLDEST);
    on_version!(with_etcd_3_5, scenario, super::EtcdVersion::V3_5);

    mod ci {
        super::on_version!(with_the_newest_etcd, super::scenario, crate::NEWEST);
    }
}

on_one_version!(slow:
    three_of_five_dead_and_the_survivors_differ,
    two_of_three_dead_and_the_data_is_on_a_disk_of_its_own,
    one_is_restored_alone_where_the_others_cannot_start,
);
slow!(the_survivor_has_no_tool_to_restore_with);

/// Two are off; the survivor alone is recovered first, then grown back on reinstalled hosts.
async fn two_of_three_dead_and_the_survivor_is_listed_last(version: EtcdVersion) {
    let mut lab = Rehearsal::three("lost3", version).await;
    let (id, revision) = (lab.cluster_id("node1").await, lab.revision("node1").await);
    lab.kill("node2").await.unwrap();
    lab.kill("node3").await.unwrap();
    lab.groups(&["node3", "node2", "node1"], &["node2", "node3"]);
    lab.rrecover(&["diagnose"]).exits(0).says("quorum");

    lab.recover(&[]).exits(0);
    lab.assert_cluster(&["node1"]).await;
    lab.assert_keys("node1").await;
    assert_ne!(lab.cluster_id("node1").await, id, "a restored cluster is a new one");
    assert!(lab.revision("node1").await >= revision, "the revision has not gone backwards");

    lab.replace("node2").await.unwrap();
    lab.replace("node3").await.unwrap();
    lab.recover(&[]).exits(0);
    lab.assert_cluster(&["node1", "node2", "node3"]).await;
    lab.assert_keys("node3").await;

    // Kubespray's next run finds its own token, and a member that joined later knows the restore's.
    let files = "grep -x ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd /etc/etcd.env &&
        grep k8s_etcd-rr- /var/lib/rrecover/tokens/k8s_etcd";
    assert_eq!(lab.exec("node3", files).await.unwrap(), lab.exec("node1", files).await.unwrap());

    // The old data was kept.
    let kept = lab.exec("node1", "ls -d /var/lib/etcd.rrecover-*/member/snap/db").await.unwrap();
    assert_eq!(kept.lines().count(), 1, "{kept}");
}

/// On the new hosts something else has etcd's port: nobody starts with the survivor, which is restored alone.
async fn one_is_restored_alone_where_the_others_cannot_start(version: EtcdVersion) {
    let mut lab = Rehearsal::three("alone", version).await;
    for host in ["node2", "node3"] {
        lab.replace(host).await.unwrap();
        let takes = "systemd-run --unit taken socat TCP-LISTEN:2380,fork,reuseaddr /dev/null && until grep -q ':094C ' \
                     /proc/net/tcp /proc/net/tcp6; do sleep 0.1; done";
        lab.exec(host, takes).await.unwrap();
    }
    lab.groups(&["node1", "node2", "node3"], &["node2", "node3"]);
    let ran = lab.recover(&[]).says("the run probes the cluster again");
    assert_ne!(ran.code, 0, "nobody could join");
    assert_eq!(lab.members("node1").await.len(), 1);
    lab.assert_keys("node1").await;

    for host in ["node2", "node3"] {
        lab.exec(host, "systemctl stop taken").await.unwrap();
    }
    // Earlier releases wrote the restore's token into the configuration.
    let mark = "/var/lib/rrecover/tokens/k8s_etcd";
    let earlier = format!(
        r#"sed -i "s/=k8s_etcd$/=$(cat {mark})/" /etc/etcd.env && cat {mark} && rm {mark}"#
    );
    let token = lab.exec("node1", &earlier).await.unwrap();
    lab.recover(&[]).exits(0);
    let moved = format!("! grep -e -rr- /etc/etcd.env && cat {mark}");
    assert_eq!(lab.exec("node1", &moved).await.unwrap(), token);
    lab.assert_cluster(&["node1", "node2", "node3"]).await;
    lab.assert_keys("node3").await;
}

/// An image without `etcdutl`, as Kubernetes 1.34.0 had it: it comes from a host whose data is lost.
async fn the_survivor_has_no_tool_to_restore_with() {
    let spec = Spec { etcd: 2, etcd_version: crate::NEWEST, ..Spec::new("") };
    let mut lab = Rehearsal::with("tool", spec).await;
    lab.exec("node1", "rm /usr/local/bin/etcdutl").await.unwrap();
    lab.inflict("node2", Fault::WipeData).await.unwrap();
    lab.recover(&[]).exits(0);
    lab.assert_cluster(&["node1", "node2"]).await;
    lab.assert_keys("node2").await;
}

/// One survivor missed the last writes. The other, listed last, has them.
async fn three_of_five_dead_and_the_survivors_differ(version: EtcdVersion) {
    let spec = Spec { etcd: 5, etcd_version: version, ..Spec::new("") };
    let mut lab = Rehearsal::with("lost5", spec).await;
    lab.partition("node4").await.unwrap();
    // It may have been the leader.
    lab.wait_for_quorum("node5").await;
    for number in 0..10 {
        lab.etcdctl("node5", &format!("put /late/{number} seen")).await.unwrap();
    }
    let (id, revision) = (lab.cluster_id("node5").await, lab.revision("node5").await);
    for host in ["node1", "node2", "node3"] {
        lab.kill(host).await.unwrap();
    }
    lab.heal("node4").await.unwrap();
    for host in ["node1", "node2", "node3"] {
        lab.replace(host).await.unwrap();
    }
    lab.groups(&["node1", "node2", "node3", "node4", "node5"], &["node1", "node2", "node3"]);
    lab.rrecover(&["plan", "recover-control-plane"]).exits(0).says("node5");
    lab.recover(&[]).exits(0);

    lab.assert_cluster(&["node5", "node1", "node2", "node3", "node4"]).await;
    lab.assert_keys("node1").await;
    assert_eq!(lab.keys("node1", "/late/").await.unwrap().len(), 10, "the late writes are there");
    assert_ne!(lab.cluster_id("node1").await, id);
    assert!(lab.revision("node1").await >= revision);
}

/// `/var/lib/etcd` is a mount point: it cannot be renamed, so the old data is kept inside it.
async fn two_of_three_dead_and_the_data_is_on_a_disk_of_its_own(version: EtcdVersion) {
    let spec = Spec { etcd_version: version, data: DataDirectory::Mounted, ..Spec::new("") };
    let mut lab = Rehearsal::with("mount", spec).await;
    lab.replace("node1").await.unwrap();
    lab.replace("node2").await.unwrap();
    lab.groups(&["node1", "node2", "node3"], &["node1", "node2"]);
    lab.recover(&[]).exits(0);
    lab.assert_cluster(&["node3", "node1", "node2"]).await;
    lab.assert_keys("node1").await;
    lab.exec("node3", "mountpoint -q /var/lib/etcd && ls /var/lib/etcd/rrecover-*/member/snap/db")
        .await
        .unwrap();
}

//! A host of each role is replaced by a bare one with another name and address, unless clients know these. The first of
//! each role goes: it has the keys of the CAs, and the endpoint.

use super::operator::Week;
use rrecover_lab::{Endpoint, Topology};

/// Replaces a host that has died, as the guide "One control plane is dead" does.
async fn replace_dead(week: &mut Week<'_>, old: &str, groups: &[&str]) {
    week.loses(old).await;
    week.types(&format!("inventory mark-broken {old}")).exits(0);
    week.adds_host(groups).await;
    week.plays("recover-control-plane");
    week.types(&format!("inventory remove {old}")).exits(0);
}

/// Switches off a host that a run has removed, and takes it out of the inventory.
async fn discard(week: &mut Week<'_>, host: &str) {
    week.loses(host).await;
    week.types(&format!("inventory remove {host}")).exits(0);
}

pub(super) async fn a_dead_etcd_host_is_replaced(week: &mut Week<'_>) {
    let old = week.members().remove(0);
    replace_dead(week, &old, &["etcd"]).await;
    week.assert_working().await;
}

/// The only control plane is replaced while it runs: its death is the week's last step.
pub(super) async fn a_control_plane_is_replaced(week: &mut Week<'_>) {
    let planes = week.control_planes();
    let old = &planes[0];
    let groups: &[&str] = match week.combination.topology() {
        Topology::ColocatedUnits => &["kube_control_plane", "etcd"],
        _ => &["kube_control_plane"],
    };
    let strands_worker = week.combination.endpoint == Endpoint::None && !week.lists_workers();
    if planes.len() > 1 {
        replace_dead(week, old, groups).await;
    } else {
        week.adds_host(groups).await;
        let acknowledged = if strands_worker { " -e rr_acknowledged=unlisted-node" } else { "" };
        week.plays(&format!("replace-control-plane -e node={old}{acknowledged}"));
        discard(week, old).await;
    }
    if strands_worker {
        // The manual leaves the kubeconfigs of nodes outside the inventory to the operator.
        let (from, to) = (week.address(old), week.address(&week.control_planes()[0]));
        let repoint = format!(
            "sed -i s/{from}:/{to}:/ /etc/kubernetes/kubelet.conf && systemctl restart kubelet"
        );
        week.on(&week.worker(), &repoint).await;
    }
    week.assert_working().await;
}

/// Workers that the inventory lacks are in it only while they are replaced.
pub(super) async fn the_worker_is_replaced(week: &mut Week<'_>) {
    let old = week.worker();
    if !week.lists_workers() {
        let address = week.address(&old);
        week.types(&format!("inventory add {old} --group kube_node --set ansible_host={address}"))
            .exits(0);
    }
    let new = week.adds_host(&["kube_node"]).await;
    week.plays(&format!("scale --limit {new}"));
    week.plays(&format!("remove-node -e node={old}"));
    discard(week, &old).await;
    if !week.lists_workers() {
        week.types(&format!("inventory remove {new}")).exits(0);
    }
    week.assert_working().await;
}

/// The backup is older than the present control planes, which the load balancer has to learn.
pub(super) async fn the_load_balancer_is_replaced(week: &mut Week<'_>) {
    week.as_admin("kubectl create configmap before-the-balancer").await;
    week.on("lb", "systemctl stop haproxy").await;
    let planned = week.types("plan bootstrap-from-backup -e backup=latest --identity backup.key");
    assert!(!planned.said.contains("rebuild the load balancer"), "{}", planned.said);
    week.reinstalls(&["lb".to_owned()]).await;
    week.on("lb", "! command -v haproxy").await;
    week.plays("bootstrap-from-backup -e backup=latest --identity backup.key");
    week.assert_working().await;
    week.as_admin("kubectl get configmap before-the-balancer").await;
}

/// A fourth member joins on a dedicated host, is exchanged for another, and that one leaves.
pub(super) async fn etcd_grows_and_shrinks(week: &mut Week<'_>) {
    let fourth = week.adds_host(&["etcd"]).await;
    week.plays("grow-etcd");
    week.assert_working().await;

    let successor = week.adds_host(&["etcd"]).await;
    week.plays(&format!("replace-etcd -e node={fourth}"));
    discard(week, &fourth).await;
    week.assert_working().await;

    week.plays(&format!("remove-etcd -e node={successor}"));
    discard(week, &successor).await;
    week.assert_working().await;
}

//! A virtual address with a past changes hands, on two control planes without a worker.

use crate::from_packages::{INSTALL, add_bare_host, eventually, run};
use crate::rehearsal::Rehearsal;

/// Moves HAProxy's API servers to another file, adds a backend by a name of /etc/hosts, and slows VRRP down.
const PAST: &str = r#"set -e; cd /etc/haproxy; mkdir conf.d
sed -n '/^backend/,$p' haproxy.cfg >conf.d/api.cfg; sed -i '/^backend/,$d' haproxy.cfg
printf 'backend ingress\n  server a ingress.test:30080\n' >>haproxy.cfg; echo "$(hostname -i) ingress.test" >>/etc/hosts
echo 'EXTRAOPTS="-f /etc/haproxy/conf.d"' >>/etc/default/haproxy
sed -i 's/virtual_router_id.*/&\n    advert_int 3/' /etc/keepalived/keepalived.conf
systemctl restart haproxy keepalived"#;
const THROUGH_ENDPOINT: &str = "grep -q :8443 /etc/kubernetes/admin.conf &&
    kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout=5s get --raw /readyz";
const IS_DISABLED: &str = "! systemctl is-active keepalived && ! systemctl is-enabled keepalived";

pub(crate) async fn the_only_holder_is_not_removed(cluster: &Rehearsal) {
    cluster.discover().says("2 nodes");
    for host in ["node1", "node2"] {
        cluster.on(host, PAST).await;
    }
    cluster.on("node2", "systemctl disable --now keepalived").await;
    eventually(cluster, "node2", 60, THROUGH_ENDPOINT).await;
    run(cluster, "play remove-node -e node=node1 --yes").exits(3).says("P25");
}

pub(crate) async fn a_host_behind_a_firewall_does_not_hold_the_address(cluster: &mut Rehearsal) {
    add_bare_host(cluster, "node3").await;
    let own = cluster
        .on(
            "node1",
            "sed 's/MASTER/BACKUP/; s/priority.*/priority 50/' /etc/keepalived/keepalived.conf",
        )
        .await;
    let prepare = format!(
        "set -e; apt-get -qq update; {INSTALL} --no-install-recommends keepalived; echo '{own}' >/etc/keepalived/keepalived.conf
        iptables -A INPUT -i eth0 -p tcp --dport 2380 -j DROP
        iptables -A INPUT -i eth0 -p tcp --dport 8443 -j DROP; iptables -A INPUT -p 112 -j DROP"
    );
    cluster.on("node3", &prepare).await;
    for (reason, rule) in [
        ("No member was added", "-i eth0 -p tcp --dport 2380"),
        ("cannot connect to the endpoint's port 8443", "-i eth0 -p tcp --dport 8443"),
        ("although `node1` holds it", "-p 112"),
    ] {
        run(cluster, "play add-control-plane --yes").exits(2).says(reason);
        cluster.on("node3", &format!("{IS_DISABLED} && iptables -D INPUT {rule} -j DROP")).await;
        eventually(cluster, "node2", 60, THROUGH_ENDPOINT).await;
    }
    run(cluster, "play add-control-plane --yes").exits(0).says("VERIFIED");
    assert_eq!(cluster.on("node3", "cat /etc/keepalived/keepalived.conf").await.trim(), own.trim());
}

pub(crate) async fn the_new_host_takes_over(cluster: &Rehearsal) {
    run(cluster, "play remove-node -e node=node1 --yes").exits(0).says("VERIFIED");
    // HAProxy also serves the backend `ingress`.
    cluster.on("node1", &format!("{IS_DISABLED} && systemctl is-active haproxy")).await;
    cluster.kill("node1").await.unwrap();
    cluster.on("node2", &format!("{IS_DISABLED} && {THROUGH_ENDPOINT}")).await;
    let listed = "awk '$1 == \"server\" { print $2 }' /etc/haproxy/conf.d/api.cfg | sort";
    assert_eq!(cluster.on("node3", listed).await, "node2\nnode3\n");
}

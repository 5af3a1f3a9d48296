//! The main job on clusters as kubeadm's documentation builds them: from packages, with images from a registry.

use crate::rehearsal::{Ran, Rehearsal};
use std::time::{Duration, Instant};

/// The packages that own the binaries and the unit of a node, their versions, and the holds.
const PACKAGES: &str = "set -e
dpkg -S /usr/bin/kubelet /usr/bin/kubeadm /usr/bin/containerd /usr/lib/systemd/system/kubelet.service
dpkg-query --show kubelet kubeadm kubectl containerd
apt-mark showhold";
const ENDPOINT: &str = "kubectl -n kube-system get configmap kubeadm-config -o yaml |
    sed -n 's/^ *controlPlaneEndpoint: //p'";
/// Asks the API as the kubelet of the host does.
pub(crate) const AS_KUBELET: &str =
    "kubectl --kubeconfig /etc/kubernetes/kubelet.conf --request-timeout=10s get node $(hostname)";
pub(crate) const INSTALL: &str =
    "DEBIAN_FRONTEND=noninteractive apt-get install -qq --allow-change-held-packages";
/// The kernel's configuration cannot be read in a container, and the lab has no CoreDNS.
const IN_LAB: &str =
    "--ignore-preflight-errors=SystemVerification,CoreDNSUnsupportedPlugins,CoreDNSMigration";

pub(crate) fn run(cluster: &Rehearsal, command: &str) -> Ran {
    cluster.typed(&format!("{command} -i inventory.ini"))
}

/// Waits until a script succeeds on a host.
pub(crate) async fn eventually(cluster: &Rehearsal, host: &str, seconds: u64, script: &str) {
    let deadline = Instant::now() + Duration::from_secs(seconds);
    loop {
        let finished = cluster.run(host, script).await.unwrap();
        if finished.success() {
            return;
        }
        assert!(
            Instant::now() < deadline,
            "{host}: {script}\n{}{}",
            finished.stdout,
            finished.stderr
        );
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
}

/// Boots a bare host, and adds it to the inventory as a control plane.
pub(crate) async fn add_bare_host(cluster: &mut Rehearsal, name: &str) {
    assert_eq!(cluster.add().await.unwrap(), name);
    let bare = "! command -v kubelet && ! command -v containerd && ! command -v keepalived && test ! -e /etc/cni";
    cluster.on(name, bare).await;
    let address = &cluster.host(name).unwrap().address;
    let add =
        format!("inventory add {name} --group kube_control_plane --set ansible_host={address}");
    run(cluster, &add).exits(0);
}

/// Asserts that a new control plane has the data, and the same packages and holds as `worker`.
async fn assert_like_the_old_hosts(cluster: &Rehearsal, host: &str, worker: &str) {
    let packages = cluster.on(host, PACKAGES).await;
    assert!(packages.ends_with("\nkubeadm\nkubectl\nkubelet\n"), "{host}: {packages}");
    assert_eq!(packages, cluster.on(worker, PACKAGES).await, "{host}");
    let address = &cluster.host(host).unwrap().address;
    let read = format!("--server https://{address}:6443 get configmap witness");
    cluster.kubectl(host, &read).await.unwrap();
}

/// Switches off a host that has left, so that nothing can still depend on it, and takes it out of the inventory.
async fn discard(cluster: &Rehearsal, host: &str) {
    cluster.kill(host).await.unwrap();
    run(cluster, &format!("inventory remove {host}")).exits(0);
}

pub(crate) async fn a_plain_init_is_discovered(cluster: &Rehearsal) {
    assert_eq!(cluster.on("node1", ENDPOINT).await, "");
    cluster.discover().says("2 nodes, 1 etcd member");
    cluster.kubectl("node1", "create configmap witness").await.unwrap();
    cluster.runs_pod("node1", "first", "node2").await;
    assert_like_the_old_hosts(cluster, "node1", "node2").await;
}

/// Gives the kubelet a credential provider, the runtime a socket unit, and the host a service of its own.
const PAST: &str = r#"set -e; mkdir -p /etc/provider/bin; install /bin/true /etc/provider/bin/cloud
echo '{"apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig", "providers": [{"name": "cloud",
  "matchImages": ["*.cloud.test"], "defaultCacheDuration": "1h", "apiVersion": "credentialprovider.kubelet.k8s.io/v1"}]}' >/etc/provider/config.json
sed -i 's,ARGS=",&--image-credential-provider-config=/etc/provider/config.json --image-credential-provider-bin-dir=/etc/provider/bin ,' \
    /var/lib/kubelet/kubeadm-flags.env
cd /etc/systemd/system
printf '[Socket]\nListenStream=/run/runtime.sock\n[Install]\nWantedBy=sockets.target\n' >containerd.socket
printf '[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n' >agent.service
systemctl -q enable containerd.socket agent; systemctl restart kubelet"#;

pub(crate) async fn the_only_control_plane_is_replaced(cluster: &mut Rehearsal) {
    cluster.on("node1", PAST).await;
    add_bare_host(cluster, "node3").await;
    run(cluster, "play replace-control-plane -e node=node1 --yes")
        .exits(0)
        .says("agent.service only on node1")
        .says("VERIFIED");
    let like_its_peer =
        "systemctl is-enabled containerd.socket && test -s /etc/provider/config.json &&
        grep -a provider-config=/etc/provider/config.json /proc/$(pidof kubelet)/cmdline";
    cluster.on("node3", like_its_peer).await;
    discard(cluster, "node1").await;
    assert_eq!(cluster.nodes("node3").await, ["node2", "node3"]);
    cluster.runs_pod("node3", "replaced", "node2").await;
    assert_like_the_old_hosts(cluster, "node3", "node2").await;
}

pub(crate) async fn it_grows_to_three_control_planes(cluster: &mut Rehearsal) {
    for host in ["node4", "node5"] {
        add_bare_host(cluster, host).await;
    }
    run(cluster, "play add-control-plane --yes").exits(0).says("VERIFIED");
    assert_eq!(cluster.etcdctl("node5", "member list").await.unwrap().lines().count(), 3);
    cluster.runs_pod("node5", "grown", "node2").await;
    for host in ["node4", "node5"] {
        assert_like_the_old_hosts(cluster, host, "node2").await;
    }
}

pub(crate) async fn the_first_of_the_three_is_removed(cluster: &Rehearsal) {
    run(cluster, "play remove-node -e node=node3 --yes").exits(0).says("VERIFIED");
    discard(cluster, "node3").await;
    assert_eq!(cluster.nodes("node4").await, ["node2", "node4", "node5"]);
    cluster.runs_pod("node4", "shrunk", "node2").await;
    for host in ["node2", "node4", "node5"] {
        cluster.on(host, AS_KUBELET).await;
    }
}

/// Gives the kubelet a proxy that does not answer, for all but addresses.
const CLOSED_PROXY: &str = r"set -e; mkdir -p /etc/systemd/system/kubelet.service.d
printf '[Service]\nEnvironment=HTTPS_PROXY=http://127.0.0.1:1 NO_PROXY=0.0.0.0/0\n' >/etc/systemd/system/kubelet.service.d/proxy.conf
systemctl daemon-reload; systemctl restart kubelet";

/// /etc/hosts stands in for DNS, with a record for each control plane.
pub(crate) async fn it_gets_a_shared_endpoint(cluster: &Rehearsal) {
    let [first, second] = ["node4", "node5"].map(|host| &cluster.host(host).unwrap().address);
    let records = format!("printf '%s api.test\\n' {first} {second} >>/etc/hosts");
    for host in ["node2", "node4", "node5"] {
        cluster.on(host, &records).await;
    }
    let set = "play set-endpoint -e rr_endpoint=api.test:6443 --yes";
    let unchanged = format!("! grep api.test /etc/kubernetes/kubelet.conf && {AS_KUBELET}");
    cluster.on("node2", CLOSED_PROXY).await;
    run(cluster, set).exits(2).says("add api.test to `NO_PROXY`");
    cluster.on("node2", &unchanged).await;
    let without_proxy = "rm /etc/systemd/system/kubelet.service.d/proxy.conf && systemctl daemon-reload && systemctl restart kubelet";
    cluster.on("node2", without_proxy).await;
    run(cluster, set).exits(0).says("VERIFIED");
    run(cluster, "undo --yes").exits(0);
    cluster.on("node2", &unchanged).await;
    run(cluster, set).exits(0).says("VERIFIED");
    assert_eq!(cluster.on("node4", ENDPOINT).await, "api.test:6443\n");
    let uses_it = format!("grep api.test:6443 /etc/kubernetes/kubelet.conf && {AS_KUBELET}");
    cluster.on("node2", &uses_it).await;
    cluster.runs_pod("node4", "shared", "node2").await;
}

/// Installs the next kubeadm, and runs `kubeadm upgrade`. That is a unit, because it may take longer than the lab allows
/// for a script.
async fn upgrade(cluster: &Rehearsal, host: &str, command: &str) {
    let unit = "--unit=upgrade --no-block --remain-after-exit --property=Type=oneshot";
    let start =
        format!("{INSTALL} kubeadm && systemd-run {unit} kubeadm upgrade {command} {IN_LAB}");
    cluster.on(host, &start).await;
    eventually(cluster, host, 900, "systemctl is-active upgrade || systemctl is-failed upgrade")
        .await;
    cluster.on(host, "systemctl is-active upgrade || ! journalctl -u upgrade -o cat").await;
}

/// Works on whichever control planes the earlier steps have left.
pub(crate) async fn kubeadm_upgrades_it(cluster: &Rehearsal) {
    let status = cluster.status().await.unwrap();
    let planes: Vec<_> =
        status.iter().filter(|one| one.api_answers).map(|one| &*one.name).collect();
    let first = planes[0];
    let before = cluster.on(first, "kubeadm version -o short").await;
    upgrade(cluster, first, "apply --yes $(kubeadm version -o short)").await;
    for host in planes[1..].iter().chain(&["node2"]) {
        upgrade(cluster, host, "node").await;
    }
    // Last, because a new kubelet may restart the API server that `kubeadm upgrade` needs.
    let kubelet = format!(
        "{INSTALL} kubelet kubectl && systemctl daemon-reload && systemctl restart kubelet"
    );
    for host in planes.iter().chain(&["node2"]) {
        cluster.on(host, &kubelet).await;
    }

    let after = cluster.on(first, "kubeadm version -o short").await;
    let minor = |version: &str| version.split('.').nth(1).unwrap().parse::<u32>().unwrap();
    assert_eq!(minor(&after), minor(&before) + 1);
    let after = after.trim();
    for host in &planes {
        let address = &cluster.host(host).unwrap().address;
        let version = format!(
            "kubectl --server https://{address}:6443 get --raw /version | grep -F '\"{after}\"'"
        );
        eventually(
            cluster,
            host,
            120,
            &format!("export KUBECONFIG=/etc/kubernetes/admin.conf; {version}"),
        )
        .await;
    }
    let kubelets = format!(
        "test \"$(kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes --no-headers |
            awk '{{ print $2, $5 }}' | sort -u)\" = 'Ready {after}'"
    );
    eventually(cluster, first, 180, &kubelets).await;
    let deploy = "export KUBECONFIG=/etc/kubernetes/admin.conf
        kubectl get deployment upgraded || kubectl create deployment upgraded --image=busybox:1.35.0
        kubectl rollout status deployment/upgraded --timeout=20s &&
            kubectl get pods -l app=upgraded -o wide | grep -w node2";
    eventually(cluster, first, 300, deploy).await;
}

/// Those of `hosts` that have the address of the endpoint that the worker uses.
async fn holders<'a>(cluster: &Rehearsal, hosts: &[&'a str]) -> Vec<&'a str> {
    let address =
        "sed -n 's,^ *server: https://\\(.*\\):8443$, \\1/,p' /etc/kubernetes/kubelet.conf";
    let address = cluster.on("node4", address).await;
    assert!(!address.is_empty(), "the worker does not use the virtual address");
    let mut holders = Vec::new();
    for host in hosts {
        if cluster.on(host, "ip -o address").await.contains(address.trim_end()) {
            holders.push(*host);
        }
    }
    holders
}

pub(crate) async fn a_virtual_address_is_discovered(cluster: &Rehearsal) {
    assert!(cluster.on("node1", ENDPOINT).await.ends_with(":8443\n"));
    assert_eq!(holders(cluster, &["node1", "node2", "node3"]).await.len(), 1);
    cluster.discover().says("4 nodes, 3 etcd members");
    cluster.kubectl("node1", "create configmap witness").await.unwrap();
    cluster.runs_pod("node1", "first", "node4").await;
}

pub(crate) async fn two_of_three_control_planes_are_recovered_on_bare_hosts(
    cluster: &mut Rehearsal,
) {
    for (lost, new) in [("node1", "node5"), ("node2", "node6")] {
        cluster.kill(lost).await.unwrap();
        run(cluster, &format!("inventory mark-broken {lost}")).exits(0);
        add_bare_host(cluster, new).await;
    }
    run(cluster, "play recover-control-plane -e rr_fence_confirmed=node1,node2 --yes")
        .exits(0)
        .says("VERIFIED");
    let services = "for unit in keepalived haproxy; do
        systemctl is-active $unit && systemctl is-enabled $unit && dpkg -S /usr/sbin/$unit || exit; done";
    for host in ["node5", "node6"] {
        cluster.on(host, services).await;
        assert_like_the_old_hosts(cluster, host, "node4").await;
    }
    assert_eq!(holders(cluster, &["node3", "node5", "node6"]).await.len(), 1);
    cluster.runs_pod("node5", "recovered", "node4").await;
}

pub(crate) async fn the_worker_reaches_the_api_without_the_last_old_host(cluster: &Rehearsal) {
    cluster.kill("node3").await.unwrap();
    eventually(cluster, "node4", 120, AS_KUBELET).await;
    assert_eq!(holders(cluster, &["node5", "node6"]).await.len(), 1);
    // etcd may still be electing a leader, and HAProxy sends every third connection to node3 until its check has failed.
    let writes = "for number in $(seq 9); do kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout=10s \
                  label --overwrite configmap witness written=$number || exit; done";
    eventually(cluster, "node5", 120, writes).await;
    cluster.runs_pod("node5", "afterwards", "node4").await;
}

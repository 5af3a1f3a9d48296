//! The lab's Kubernetes, on this machine's Docker engine: kubeadm's own clusters, really broken.
//! One cluster for each layout; each is broken in several ways, one after another.

#[macro_use]
#[path = "support/tiers.rs"]
mod tiers;

#[path = "support/docker.rs"]
mod docker;
#[path = "support/lab.rs"]
mod support;

use docker::objects;
use rrecover_lab::{Access, CaKeys, Choices, Endpoint, Flavour, Topology};
use rrecover_lab::{DataDirectory, Fault, Kubernetes, KubernetesRelease, Lab, Power, Spec};
use std::time::{Duration, Instant};
use support::boot;

slow!(
    kubernetes_over_an_external_etcd_boots_as_kubespray_lays_it_out_and_breaks,
    kubernetes_over_its_own_etcd_boots_behind_a_load_balancer_and_breaks,
    a_cluster_from_packages_has_upstreams_images_and_its_choices
);

/// kubelets and controllers look again every minute or so.
const PATIENCE: Duration = Duration::from_secs(240);

async fn wait_until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let start = Instant::now();
    while !holds().await {
        assert!(start.elapsed() < PATIENCE, "{what} does not come");
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

async fn succeeds(lab: &Lab, host: &str, script: &str) -> bool {
    lab.run(host, script).await.unwrap().success()
}

async fn need(lab: &Lab, host: &str, script: &str) {
    let finished = lab.run(host, script).await.unwrap();
    assert!(finished.success(), "{host}: {script}\n{}{}", finished.stdout, finished.stderr);
}

async fn api_answers(lab: &Lab, host: &str) -> bool {
    lab.host_status(host).await.unwrap().api_answers
}

/// Asks an API server as a client that trusts the cluster's CA; gives curl's exit status.
async fn asked(lab: &Lab, from: &str, url: &str, ca: &str) -> Option<i32> {
    let curl = format!("curl -s -o /dev/null --max-time 5 --cacert {ca} {url}/readyz");
    lab.run(from, &curl).await.unwrap().status.code()
}

/// Hosts are siblings on one machine; kubelets that saw each other's cgroups would remove each
/// other's pods.
async fn need_own_cgroups(lab: &Lab, host: &str) {
    let check = "for pod in /sys/fs/cgroup/kubepods/*/pod* /sys/fs/cgroup/*/kubepods/*/pod*; do
        test ! -d $pod || test -d /var/lib/kubelet/pods/${pod##*/pod} || echo $pod
    done";
    assert_eq!(lab.exec(host, check).await.unwrap(), "", "{host}");
}

/// Which of these certificates are over, on a control-plane host.
async fn ended(lab: &Lab, host: &str, certificates: &[&str]) -> Vec<String> {
    let mut over = Vec::new();
    for certificate in certificates {
        let check = format!("openssl x509 -in {certificate} -noout -checkend 0 >/dev/null");
        if lab.run(host, &check).await.unwrap().status.code() == Some(1) {
            over.push((*certificate).to_owned());
        }
    }
    over
}

/// curl's word for a certificate that it does not accept.
const BAD_CERTIFICATE: Option<i32> = Some(60);

const KUBESPRAYS_CA: &str = "/etc/kubernetes/ssl/ca.crt";

/// Three control planes, the worker `node4` behind nginx, and `node5`, on which nothing is.
async fn need_kubesprays_layout(lab: &Lab, all: [&str; 4]) {
    for host in all {
        need_own_cgroups(lab, host).await;
    }
    for host in &all[..3] {
        need(lab, host, "test \"$(readlink /etc/kubernetes/pki)\" = /etc/kubernetes/ssl").await;
        need(lab, host, "test -s /etc/kubernetes/ssl/ca.key").await;
        need(lab, host, "grep -q certificatesDir /etc/kubernetes/kubeadm-config.yaml").await;
        let flag = "--etcd-certfile=/etc/ssl/etcd/ssl/node-node1.pem";
        let manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml";
        need(lab, host, &format!("grep -q -e {flag} {manifest}")).await;
        need(lab, host, "! test -e /etc/kubernetes/manifests/etcd.yaml").await;
        need(lab, host, "kubectl get nodes").await;
    }
    for host in &all[..3] {
        let server = format!("server {}:6443;", lab.host(host).unwrap().address);
        need(lab, "node4", &format!("grep -q '{server}' /etc/nginx/nginx.conf")).await;
    }
    need(lab, "node4", "grep -q 'server: https://localhost:6443' /etc/kubernetes/kubelet.conf")
        .await;
    assert_eq!(asked(lab, "node4", "https://localhost:6443", KUBESPRAYS_CA).await, Some(0));
    let fresh = "ls -A /usr/local/bin /opt; ls -d /etc/kubernetes /etc/containerd /etc/cni \
                 /usr/lib/cni /var/lib/containerd /var/lib/kubelet";
    let fresh = lab.run("node5", fresh).await.unwrap().stdout;
    assert_eq!(fresh.split_whitespace().collect::<Vec<_>>(), ["/opt:", "/usr/local/bin:"]);
    need(lab, "node5", "command -v conntrack socat ebtables ethtool iptables").await;
}

async fn kubernetes_over_an_external_etcd_boots_as_kubespray_lays_it_out_and_breaks() {
    let mut lab = boot("external", Spec { spare: 1, ..Spec::kubernetes("") }).await;
    let name = lab.name().to_owned();
    let all = ["node1", "node2", "node3", "node4"];
    assert_eq!(lab.ready_nodes("node2").await.unwrap().into_iter().collect::<Vec<_>>(), all);
    let groups = lab.groups();
    assert_eq!(groups.kube_control_plane, all[..3]);
    assert_eq!(groups.etcd, all[..3]);
    assert_eq!(groups.kube_node, all[3..]);
    lab.apply_workload("node1").await.unwrap();

    need_kubesprays_layout(&lab, all).await;

    // A control plane loses power and comes back; the worker finds another meanwhile.
    lab.inflict("node1", Fault::Kill).await.unwrap();
    assert_eq!(lab.host_status("node1").await.unwrap().power, Power::Off);
    wait_until("node1 to be missed", async || {
        !lab.ready_nodes("node2").await.is_ok_and(|ready| ready.contains("node1"))
    })
    .await;
    lab.wait_ready(&all[1..]).await.unwrap();
    assert_eq!(asked(&lab, "node4", "https://localhost:6443", KUBESPRAYS_CA).await, Some(0));
    lab.inflict("node1", Fault::Start).await.unwrap();
    lab.wait_ready(&all).await.unwrap();
    wait_until("node1's API server", async || api_answers(&lab, "node1").await).await;

    lab.inflict("node4", Fault::StopKubelet).await.unwrap();
    assert_eq!(lab.host_status("node4").await.unwrap().kubelet_unit, "inactive");
    need(&lab, "node4", "pgrep -x busybox && pgrep -x nginx").await;
    lab.inflict("node4", Fault::Partition).await.unwrap();
    assert_eq!(lab.host_status("node4").await.unwrap().power, Power::Partitioned);
    wait_until("node4 to be missed", async || {
        !lab.ready_nodes("node1").await.unwrap_or_default().contains("node4")
    })
    .await;
    lab.inflict("node4", Fault::Heal).await.unwrap();
    lab.inflict("node4", Fault::Start).await.unwrap();
    lab.wait_ready(&all).await.unwrap();

    lab.inflict("node3", Fault::CrashApiserver).await.unwrap();
    wait_until("node3's API server to end", async || !api_answers(&lab, "node3").await).await;
    wait_until("the API server's complaint", async || {
        let log = "cat /var/log/pods/kube-system_kube-apiserver-*/kube-apiserver/*.log";
        succeeds(&lab, "node3", &format!("{log} | grep -q 'unknown flag'")).await
    })
    .await;

    // With external etcd the API listens, and clients refuse its certificate.
    lab.inflict("node2", Fault::ExpireCerts).await.unwrap();
    let own = format!("https://{}:6443", lab.host("node2").unwrap().address);
    wait_until("clients to refuse node2", async || {
        asked(&lab, "node1", &own, KUBESPRAYS_CA).await == BAD_CERTIFICATE
    })
    .await;
    let certificates = ["apiserver", "apiserver-kubelet-client", "front-proxy-client"]
        .map(|name| format!("/etc/kubernetes/ssl/{name}.crt"));
    let kubelet = "/var/lib/kubelet/pki/kubelet-client-current.pem";
    let issued: Vec<&str> = certificates.iter().map(String::as_str).chain([kubelet]).collect();
    assert_eq!(ended(&lab, "node2", &issued).await, issued);
    assert_eq!(ended(&lab, "node1", &issued).await, Vec::<String>::new());
    let admin = "sed -n 's/^ *client-certificate-data: //p' /etc/kubernetes/admin.conf | \
                 base64 -d | openssl x509 -noout -checkend 0";
    assert!(!succeeds(&lab, "node2", admin).await);
    need(&lab, "node1", admin).await;
    assert!(lab.host_status("node2").await.unwrap().etcd_healthy);

    lab.inflict("node3", Fault::WipeKubernetes).await.unwrap();
    let left = "ls -d /etc/kubernetes /usr/local/bin/kube* /usr/local/bin/c* /opt/cni /etc/cni \
                /var/lib/kubelet/* /var/lib/containerd/* 2>/dev/null";
    assert_eq!(lab.run("node3", left).await.unwrap().stdout, "");
    let wiped = lab.host_status("node3").await.unwrap();
    assert_eq!((wiped.kubelet_unit.as_str(), wiped.etcd_healthy), ("absent", true));

    lab.inflict("node2", Fault::Replace).await.unwrap();
    let replaced = lab.host_status("node2").await.unwrap();
    assert_eq!((replaced.kubelet_unit.as_str(), replaced.etcd_unit.as_str()), ("absent", "absent"));
    let error = lab.inflict("node5", Fault::StopKubelet).await.unwrap_err().to_string();
    assert!(error.contains("not booted as a Kubernetes node"), "{error}");
    let error = lab.inflict("node5", Fault::ExpireCerts).await.unwrap_err().to_string();
    assert!(error.contains("not booted as a Kubernetes node"), "{error}");
    lab.inflict("node4", Fault::ExpireCerts).await.unwrap();
    assert_eq!(ended(&lab, "node4", &[kubelet]).await, [kubelet]);

    drop(lab);
    assert_eq!(objects(&name), "");
}

async fn kubernetes_over_its_own_etcd_boots_behind_a_load_balancer_and_breaks() {
    let spec = Spec { data: DataDirectory::Sized("1g".to_owned()), ..Spec::stacked("") };
    let kubernetes = spec.kubernetes.clone().map(|one| Kubernetes { haproxy: true, ..one });
    let mut lab = boot("stacked", Spec { kubernetes, ..spec }).await;
    let name = lab.name().to_owned();
    let all = ["node1", "node2", "node3", "node4"];
    assert_eq!(lab.ready_nodes("node3").await.unwrap().into_iter().collect::<Vec<_>>(), all);
    assert_eq!(lab.groups().etcd, Vec::<String>::new());
    lab.wait_healthy().await.unwrap();
    let members = lab.etcdctl("node1", "member list").await.unwrap();
    assert_eq!(members.lines().filter(|line| line.contains("started")).count(), 3, "{members}");
    let inventory = lab.inventory_path().join("group_vars/all/all.yml");
    let inventory = std::fs::read_to_string(inventory).unwrap();
    let balancer = &lab.host("lb").unwrap().address;
    assert!(inventory.contains("etcd_deployment_type: kubeadm"), "{inventory}");
    let expected = format!("loadbalancer_apiserver:\n  address: {balancer}\n  port: 6443\n");
    assert!(inventory.contains(&expected), "{inventory}");
    need(&lab, "node1", "test -d /etc/kubernetes/pki && ! test -L /etc/kubernetes/pki").await;
    need(&lab, "node1", "mountpoint -q /var/lib/etcd && ! test -e /etc/etcd.env").await;
    lab.apply_workload("node1").await.unwrap();

    // The load balancer is what a worker asks, and it goes past a dead control plane.
    let front = "https://lb-apiserver.kubernetes.local:6443";
    let ca = "/etc/kubernetes/pki/ca.crt";
    need(&lab, "node4", &format!("grep -q 'server: {front}' /etc/kubernetes/kubelet.conf")).await;
    need(&lab, "node4", "! test -e /etc/kubernetes/manifests/nginx-proxy.yml").await;
    lab.inflict("node2", Fault::Kill).await.unwrap();
    wait_until("the load balancer to go past node2", async || {
        asked(&lab, "node4", front, ca).await == Some(0)
    })
    .await;
    lab.inflict("node2", Fault::Start).await.unwrap();
    lab.wait_ready(&all).await.unwrap();
    lab.wait_healthy().await.unwrap();

    lab.inflict("node2", Fault::StopEtcd).await.unwrap();
    assert_eq!(lab.host_status("node2").await.unwrap().etcd_unit, "inactive");
    lab.inflict("node2", Fault::Start).await.unwrap();
    wait_until("node2's etcd", async || lab.host_status("node2").await.unwrap().etcd_healthy).await;

    lab.inflict("node2", Fault::FillDisk).await.unwrap();
    assert!(!succeeds(&lab, "node2", "echo more >/var/lib/etcd/more").await);
    lab.inflict("node2", Fault::Heal).await.unwrap();
    need(&lab, "node2", "echo more >/var/lib/etcd/more && rm /var/lib/etcd/more").await;

    // Told to join a cluster that exists, it forgot what it had promised that cluster to remember.
    lab.inflict("node3", Fault::WipeData).await.unwrap();
    let log = "cat /var/log/pods/kube-system_etcd-*/etcd/*.log";
    wait_until("etcd's complaint on node3", async || {
        succeeds(&lab, "node3", &format!("{log} | grep -q 'tocommit.*is out of range'")).await
    })
    .await;
    assert!(!lab.host_status("node3").await.unwrap().etcd_healthy);

    // With etcd inside, expired certificates take the API down: etcd refuses its client.
    lab.inflict("node2", Fault::ExpireCerts).await.unwrap();
    wait_until("node2's API server to end", async || !api_answers(&lab, "node2").await).await;
    let certificates = [
        "apiserver",
        "apiserver-etcd-client",
        "etcd/server",
        "etcd/peer",
        "etcd/healthcheck-client",
    ]
    .map(|name| format!("/etc/kubernetes/pki/{name}.crt"));
    let issued: Vec<&str> = certificates.iter().map(String::as_str).collect();
    assert_eq!(ended(&lab, "node2", &issued).await, issued);

    lab.inflict("node1", Fault::Corrupt).await.unwrap();
    wait_until("etcd's complaint on node1", async || {
        succeeds(&lab, "node1", &format!("{log} | grep -q 'invalid database'")).await
    })
    .await;
    lab.inflict("node3", Fault::Wipe).await.unwrap();
    assert_eq!(lab.host_status("node3").await.unwrap().etcd_unit, "absent");
    need(&lab, "node3", "test -z \"$(ls -A /var/lib/etcd)\"").await;
    assert!(!succeeds(&lab, "node3", "test -e /etc/kubernetes/pki/etcd").await);

    drop(lab);
    assert_eq!(objects(&name), "");
}

async fn a_cluster_from_packages_has_upstreams_images_and_its_choices() {
    let release = KubernetesRelease::V1_33;
    let kubernetes =
        Kubernetes { control_plane: 2, workers: 0, stacked_etcd: true, haproxy: false };
    let spec = Spec {
        flavour: Flavour::Packaged,
        kubernetes: Some(kubernetes),
        kubernetes_release: release,
        etcd_version: release.etcd(),
        etcd: 2,
        ..Spec::new("")
    };
    let choices = Choices {
        topology: Topology::Pods,
        ca_keys: Some(CaKeys::First),
        endpoint: Some(Endpoint::KubeVip),
        access: Access::Proxy,
    };
    let lab = boot("choices", spec.with_choices(choices)).await;
    assert_eq!(lab.groups().etcd, ["node3", "node4"]);
    assert_eq!(lab.ready_nodes("node1").await.unwrap().len(), 2);

    let layers = "cd /var/lib/containerd/*.overlayfs/snapshots; ls -d */fs/usr/local/bin/etcd* | cut -d / -f 1 | uniq";
    assert_eq!(lab.exec("node3", layers).await.unwrap().lines().count(), 3);
    need(&lab, "node3", "cd /proc/$(pidof etcd)/root && test ! -e bin/sh && ! command -v crictl")
        .await;
    need(&lab, "node3", "ctr -n k8s.io images list | grep /etcd: | grep -E 'linux/(386|arm\\b)'")
        .await;

    let keys = "cd /etc/kubernetes/pki; find . -name '*ca.key' | sort | xargs";
    for (host, expected) in [
        ("node1", "./ca.key ./front-proxy-ca.key\n"),
        ("node2", "./ca.key\n"),
        ("node3", "./etcd/ca.key\n"),
        ("node4", "\n"),
    ] {
        assert_eq!(lab.exec(host, keys).await.unwrap(), expected, "{host}");
    }

    let proxied = "export $(grep -az _PROXY= /proc/$(pidof kubelet)/environ | xargs -0)
        curl --silent --show-error --max-time 10 https://node2:6443 2>&1 | grep 403";
    need(&lab, "node1", proxied).await;

    // The virtual address follows the Lease.
    let holder = "-n kube-system get lease plndr-cp-lock -o jsonpath={.spec.holderIdentity}";
    assert_eq!(lab.kubectl("node2", holder).await.unwrap(), "node1");
    lab.kill("node1").await.unwrap();
    wait_until("the API at the virtual address", async || {
        lab.kubectl("node2", holder).await.is_ok_and(|holder| holder == "node2")
    })
    .await;
}

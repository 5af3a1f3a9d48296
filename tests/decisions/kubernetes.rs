//! A stand-in for what the probes see of Kubernetes, on top of the recordings of etcd alone.
//!
//! Every etcd host is a control plane, and `worker1` is a worker. A host without etcd's configuration is empty, and API
//! servers are ready as long as etcd has a quorum.

use rrecover_state::status::{ClusterStatus, HostStatus, Reach};
use serde_json::{Value, json};

const NODES: [&str; 4] = ["node1", "node2", "node3", "worker1"];
const YEAR: i64 = 365 * 86_400;

/// Adds the workers, and Kubernetes to every host that answers.
pub(crate) fn add_to(status: &mut ClusterStatus, workers: &[&str], stacked: bool) {
    let worker = HostStatus { clock_offset_ms: Some(0), ..HostStatus::unseen(Reach::Reached) };
    status.hosts.extend(workers.iter().map(|name| ((*name).to_owned(), worker.clone())));
    let before = status.clone();
    for (name, host) in status.hosts.iter_mut().filter(|(_, host)| host.reach == Reach::Reached) {
        host.kube = Some(Ok(serde_json::from_value(probe(&before, name, stacked)).unwrap()));
    }
}

/// Whether the host answers and has not been reinstalled.
fn is_node(status: &ClusterStatus, name: &str) -> bool {
    name == "worker1" || status.hosts[name].etcd.as_ref().is_some_and(|etcd| etcd.config.is_some())
}

/// The addresses of the three control planes, as each host has asked their etcd.
fn addresses(status: &ClusterStatus) -> Vec<String> {
    let hosts = status.hosts.values().filter_map(|host| host.etcd.as_ref());
    let urls: std::collections::BTreeSet<_> =
        hosts.flat_map(|etcd| etcd.peers.views.keys()).collect();
    let address = |url: &String| url.replace("https://", "").replace(":2379", "");
    urls.into_iter().take(3).map(address).collect()
}

fn probe(status: &ClusterStatus, name: &str, stacked: bool) -> Value {
    let addresses = addresses(status);
    let serves = |name: &str| {
        let has_quorum = NODES[..3].iter().filter(|one| is_node(status, one)).count() > 1;
        has_quorum && is_node(status, name)
    };
    let reaches = addresses.iter().zip(NODES).map(|(address, plane)| {
        let answer = if serves(plane) { json!({"Ok": null}) } else { json!({"Err": "refused"}) };
        (format!("{address}:6443"), answer)
    });
    let mut kube = json!({
        "machine": "x86_64", "kubelet": "absent", "disks": [], "manifests": {}, "processes": {}, "logs": {},
        "certificates": [], "reaches": reaches.collect::<Value>(), "tools": {}, "runtime_clients": [],
    });
    if !is_node(status, name) {
        return kube;
    }
    let now = status.observed_at.parse::<jiff::Timestamp>().unwrap().as_second();
    let certificate = |path: &str, common_name: &str, years: i64| {
        json!({
            "path": path, "common_name": common_name, "issued_by": "kubernetes", "has_key": name != "worker1",
            "not_before": now - 600, "not_after": now + years * YEAR, "written": now - 600,
        })
    };
    let pki = if stacked { "/etc/kubernetes/pki" } else { "/etc/kubernetes/ssl" };
    let mut certificates = vec![
        certificate(&format!("{pki}/ca.crt"), "kubernetes", 10),
        certificate("/var/lib/kubelet/pki/kubelet-client-current.pem", name, 1),
    ];
    kube["node"] = json!(name);
    kube["kubelet"] = json!("active");
    kube["runtime"] = json!(["containerd", "active"]);
    kube["runtime_clients"] = json!(["ctr"]);
    if name == "worker1" {
        kube["manifests"] = json!({"nginx-proxy": {"etcd_servers": []}});
        kube["proxy_upstreams"] = addresses.iter().map(|one| format!("{one}:6443")).collect();
    } else {
        certificates.push(certificate(&format!("{pki}/apiserver.crt"), "kube-apiserver", 1));
        let members = if stacked { vec!["127.0.0.1".to_owned()] } else { addresses.clone() };
        let members: Value = members.iter().map(|one| format!("https://{one}:2379")).collect();
        kube["manifests"] = json!({"kube-apiserver": {"etcd_servers": members}});
        kube["processes"] = json!({"kube-apiserver": now - 500});
        kube["api_server_version"] = json!("v1.36.3");
        kube["api"] =
            if serves(name) { api(status, &addresses) } else { json!({"Err": "timed out"}) };
    }
    kube["certificates"] = json!(certificates);
    kube
}

/// The answer of an API server that is ready.
fn api(status: &ClusterStatus, addresses: &[String]) -> Value {
    let nodes = NODES.iter().enumerate().map(|(index, name)| {
        json!({
            "name": name, "uid": format!("uid-{name}"), "message": "", "unschedulable": false,
            "ready": if is_node(status, name) { "True" } else { "Unknown" },
            "control_plane": index < 3, "kubelet_version": "v1.36.3",
            "addresses": [addresses.get(index).map_or("10.0.0.20", String::as_str)],
        })
    });
    let nodes: Value = nodes.collect();
    json!({"Ok": {"failing": [], "cluster_uid": "uid", "nodes": nodes, "pending_csrs": 0}})
}

//! What `etcdctl` and `kubectl` show of a lab's cluster.

use futures_util::future::join_all;
use rrecover_lab::Lab;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

const ETCD_LIMITS: &str = "--dial-timeout=2s --command-timeout=4s";
/// Defines `endpoint`, which asks the server in the administrator's kubeconfig, and `own` for the host's API server.
const KUBECTL: &str = r#"endpoint() { $kubectl --request-timeout=5s "$@"; }
own() { endpoint --server=https://127.0.0.1:6443 --tls-server-name=kubernetes "$@"; }
kubectl='kubectl --kubeconfig=/etc/kubernetes/admin.conf'
[ ! -e /etc/rancher/k3s/k3s.yaml ] || kubectl='k3s kubectl'
[ -e /etc/rancher/k3s/k3s.yaml ] || [ -e /etc/kubernetes/admin.conf ] || exit 1
"#;
const LEASES: &str = r#"own get leases -n kube-node-lease -o jsonpath='{range .items[*]}{.metadata.name} {.spec.renewTime}{"\n"}{end}'"#;
/// A kubelet renews its Lease every 10 seconds.
const RENEWAL: Duration = Duration::from_secs(14);

/// A member that answers a linearizable read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) cluster: u64,
    /// The witness's keys.
    pub(crate) keys: BTreeSet<String>,
}

/// What works at one moment, by host.
#[derive(Debug, Default)]
pub(crate) struct Look {
    pub(crate) members: BTreeMap<String, Member>,
    /// The UID of `kube-system` that each ready API server serves.
    pub(crate) api_servers: BTreeMap<String, String>,
    /// The hosts whose administrator reaches the API.
    pub(crate) clients: BTreeSet<String>,
    /// The nodes that renew their Leases.
    pub(crate) nodes: BTreeSet<String>,
}

impl Look {
    pub(crate) async fn at(lab: &Lab) -> Self {
        let hosts = lab.hosts().iter().map(async |host| {
            let ready = "own get --raw /readyz >/dev/null && own get namespace kube-system -o jsonpath={.metadata.uid}";
            let name = host.name.as_str();
            let (member, api) = tokio::join!(member(lab, name), kubectl(lab, name, ready));
            // An API server without etcd still tells its version, until its liveness probe kills it.
            let client = kubectl(lab, name, "endpoint get namespace kube-system").await;
            (name.to_owned(), member, api, client)
        });
        let mut look = Self::default();
        for (host, member, api, endpoint) in join_all(hosts).await {
            look.members.extend(member.map(|it| (host.clone(), it)));
            look.api_servers.extend(api.map(|uid| (host.clone(), uid)));
            look.clients.extend(endpoint.map(|_| host));
        }
        if let Some(host) = look.api_servers.keys().next() {
            look.nodes = renewing(lab, host).await;
        }
        look
    }
}

async fn kubectl(lab: &Lab, host: &str, script: &str) -> Option<String> {
    lab.exec(host, &format!("{KUBECTL}{script}")).await.ok()
}

async fn member(lab: &Lab, host: &str) -> Option<Member> {
    let get = format!("{ETCD_LIMITS} get --prefix --keys-only /witness/ -w fields");
    let fields = lab.etcdctl(host, &get).await.ok()?;
    let keys = values(&fields, "Key").map(|it| it.trim_matches('"').to_owned()).collect();
    Some(Member { cluster: values(&fields, "ClusterID").next()?.parse().ok()?, keys })
}

/// Writes a key through a member, and returns its revision if that is acknowledged.
pub(super) async fn put(lab: &Lab, host: &str, key: &str) -> Option<u64> {
    let fields = lab.etcdctl(host, &format!("{ETCD_LIMITS} put {key} '' -w fields")).await.ok()?;
    values(&fields, "Revision").next()?.parse().ok()
}

fn values<'a>(fields: &'a str, name: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let start = format!("\"{name}\" : ");
    fields.lines().filter_map(move |line| line.strip_prefix(&start))
}

/// Watches the Leases until all have been renewed, or should have been.
async fn renewing(lab: &Lab, host: &str) -> BTreeSet<String> {
    let list = async || kubectl(lab, host, LEASES).await.unwrap_or_default();
    let (first, end) = (list().await, Instant::now() + RENEWAL);
    loop {
        tokio::time::sleep(Duration::from_secs(2)).await;
        let now = list().await;
        let renewed = now.lines().filter(|line| !first.contains(line));
        let nodes: BTreeSet<_> =
            renewed.filter_map(|it| Some(it.split_once(' ')?.0.to_owned())).collect();
        if nodes.len() == now.lines().count() || Instant::now() >= end {
            return nodes;
        }
    }
}

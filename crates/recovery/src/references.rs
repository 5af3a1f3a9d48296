//! Fetches what a suspected component is compared with, and the firewall of a host that cannot be connected to.

use futures_util::future::join_all;
use indexmap::IndexMap;
use rrecover_diagnosis::chain::Gap;
use rrecover_probe::{firewall, for_init, generated_manifests, listening, modified_files};
use rrecover_ssh::Pool;
use rrecover_state::kube::last_ran::{Objects, PodSpec};
use rrecover_state::kube::status::KubeHost;
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::url::{bracketed, host_of, url_at};
use rrecover_state::wanted::WantedCluster;

/// The ports of sshd and the kubelet.
const OTHER_PORTS: [u16; 2] = [22, 10250];

/// The references that a command has fetched, by host. No repair changes them, so each is fetched once.
#[derive(Debug, Clone, Default)]
pub(crate) struct References {
    /// Whether the cluster's API was asked for kubeadm's configurations.
    pub(super) has_configurations: bool,
    generated: IndexMap<String, Vec<PodSpec>>,
    modified: IndexMap<String, Vec<String>>,
}

impl References {
    /// Gives the hosts their references, and fetches those that they lack. Returns whether any has generated manifests.
    pub(super) async fn add(
        &mut self,
        pool: &Pool,
        open: &IndexMap<String, Gap>,
        (objects, status): (&Objects, &mut ClusterStatus),
    ) -> bool {
        let fetch = async |(name, gap): (&String, &Gap)| {
            let cluster = objects.cluster_configuration.as_ref();
            let cluster = cluster.filter(|_| gap.manifests && !self.generated.contains_key(name));
            let verifies = gap.kubelet && !self.modified.contains_key(name);
            let kube = status.hosts.get(name)?.kube().filter(|_| cluster.is_some() || verifies)?;
            let (connection, run_as) = (pool.connect(name).await.ok()?, pool.run_as(name));
            let generate = async {
                let configuration =
                    for_init(&kube.layout, cluster?, (kube.node.as_ref()?, &api_server(kube)?));
                let texts =
                    generated_manifests(&*connection, run_as.clone(), &kube.layout, configuration)
                        .await;
                let texts = texts.inspect_err(|why| {
                    tracing::debug!("kubeadm has generated no manifests on {name}: {why}");
                });
                Some(
                    texts
                        .iter()
                        .flatten()
                        .filter_map(|it| PodSpec::parse(it.1))
                        .collect::<Vec<_>>(),
                )
            };
            let verify = async {
                let fails = kube.facts.kubelet.exit.is_some();
                if verifies && fails {
                    Some(modified_files(&*connection, run_as.clone()).await)
                } else {
                    None
                }
            };
            Some((name.clone(), tokio::join!(generate, verify)))
        };
        for (name, (generated, modified)) in
            join_all(open.iter().map(fetch)).await.into_iter().flatten()
        {
            self.generated.extend(generated.map(|it| (name.clone(), it)));
            self.modified.extend(modified.map(|it| (name, it)));
        }
        for (name, host) in &mut status.hosts {
            if let Some(evidence) = host.evidence_mut() {
                evidence.generated = self.generated.get(name).cloned().unwrap_or_default();
                evidence.modified = self.modified.get(name).cloned().unwrap_or_default();
            }
        }
        !self.generated.is_empty()
    }
}

/// Returns the `host:port` that kubeadm has set the API server up with. Its flags may have been edited since.
fn api_server(kube: &KubeHost) -> Option<String> {
    let manifest = kube.facts.manifests_of("kube-apiserver").next();
    let noted = manifest.and_then(|it| {
        it.spec
            .as_ref()?
            .annotation("kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint")
    });
    let layout = &kube.layout;
    let flagged = layout
        .node_address
        .is_found()
        .then(|| format!("{}:{}", bracketed(&layout.node_address), layout.api_port));
    noted.map(str::to_owned).or(flagged)
}

/// Reads the firewalls that the gaps name, and has the clients that they may block try other ports.
pub(super) async fn add_firewalls(
    pool: &Pool,
    wanted: &WantedCluster,
    open: &IndexMap<String, Gap>,
    status: &mut ClusterStatus,
) {
    let read = async |(name, host): (&String, &mut HostStatus)| {
        let clients = open.get(name)?.firewall.as_ref()?;
        let node = wanted.nodes.iter().find(|it| it.host == *name)?;
        let urls = OTHER_PORTS
            .map(|port| url_at(host_of(node.api_server.as_deref().unwrap_or_default()), port));
        let attempts = clients.iter().map(async |it| {
            (!listening(pool, &[it], urls.to_vec()).await.is_empty()).then(|| it.clone())
        });
        let connection = pool.connect(name).await.ok()?;
        let (found, reached) =
            tokio::join!(firewall(&*connection, pool.run_as(name)), join_all(attempts));
        let mut found = found?;
        found.reached_from = reached.into_iter().flatten().collect();
        host.kube.as_mut()?.as_mut().ok()?.facts.system.firewall = Some(found);
        Some(())
    };
    join_all(status.hosts.iter_mut().map(read)).await;
}

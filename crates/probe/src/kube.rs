//! Reads Kubernetes on one host, and checks that the host reaches the API servers.

use crate::api::client::Sources;
use crate::api::{Api, Questions};
use crate::certificates::{CertificatePaths, is_key_of};
use crate::collector::{Answers, Asked, Pending, all};
use crate::edges::{self, Edges};
use crate::node::{self, Adaptation, Node, endpoint};
use crate::parts::Inspector;
use crate::server::ServerLayout;
use crate::{ProbeLimits, distributions, kube_layout};
use futures_util::future::join_all;
use indexmap::IndexMap;
use rrecover_base::url::Url;
use rrecover_ssh::{Connection, TransportError};
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::by_hand::added_by_hand;
use rrecover_state::kube::endpoint::etcd_endpoints;
use rrecover_state::kube::facts::{EdgeFacts, KubeadmFacts};
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::layout::{KubeLayout, Located};
use rrecover_state::paths::EtcdPaths;
use std::time::Duration;

/// The shortest timeout of a request to an API server, in seconds.
const LEAST_PATIENCE: u64 = 2;

/// A `sed` script that prints the keys in an encryption configuration.
const ENCRYPTION_KEYS: &str =
    r#"/^[[:space:]]*#/d; s/.*secret"\{0,1\}:[ "']*\([A-Za-z0-9+/=]\{22,\}\).*/\1/p"#;

/// The reader of Kubernetes on one host.
pub(crate) struct Kubernetes<'a> {
    declared: KubeLayout,
    etcd: &'a EtcdPaths,
    limits: &'a ProbeLimits,
    /// The API servers as `host:port`. Without them, the host connects to no other host.
    api_servers: Option<&'a [String]>,
}

impl<'a> Kubernetes<'a> {
    pub(crate) fn new(
        (kube, etcd): (&KubePaths, &'a EtcdPaths),
        limits: &'a ProbeLimits,
        api_servers: Option<&'a [String]>,
    ) -> Self {
        Self { declared: KubeLayout::declared(kube, &etcd.bin_dir), etcd, limits, api_servers }
    }

    /// Returns all that the host shows, and what its own API server answers.
    pub(crate) fn read(&self, host: &Answers) -> Asked<KubeHost> {
        let layout = host.as_last_time("kubernetes", || kube_layout::read(host, &self.declared));
        let (Ok(likely) | Err(likely)) = &layout;
        // These commands need no layout, so they join the first batch.
        let _ = node::system::read(host);
        let adaptation = distributions::adaptation(host, likely, &self.etcd.cert_dir);
        let server = ServerLayout::read(host, &self.etcd.unit);
        if let (Ok(layout), Ok(adaptation), Ok(server)) = (&layout, &adaptation, &server) {
            return self.located(host, &self.node(layout, adaptation, server));
        }
        let (adaptation, server) = (adaptation.unwrap_or_default(), server.unwrap_or_default());
        host.guess(|| self.located(host, &self.node(likely, &adaptation, &server)));
        Err(Pending)
    }

    fn node<'b>(
        &'b self,
        layout: &'b KubeLayout,
        adaptation: &'b Adaptation,
        server: &'b ServerLayout,
    ) -> Node<'b> {
        let mut certificates = CertificatePaths::new(layout, &self.etcd.cert_dir);
        certificates.kubernetes =
            server.moved.clone().map_or(certificates.kubernetes, |[it, _]| it);
        // The API server's certificate for etcd may be in one of the usual directories too.
        let for_etcd = edges::etcd_of(layout).map(|(_, [_, certificate, _])| certificate);
        let more = adaptation.certificates.iter().chain([&server.node]).cloned();
        certificates.more = for_etcd.into_iter().chain(more).collect();
        let data = layout.etcd_pod.as_ref().and_then(|pod| pod.spec.as_ref()?.data_dir());
        Node {
            layout,
            etcd_data: data.unwrap_or_else(|| self.etcd.data_dir.clone()),
            certificates,
            adaptation,
            server_unit: Distribution::of_server(&self.etcd.unit).map(|_| &*self.etcd.unit),
            server,
        }
    }

    fn located(&self, host: &Answers, node: &Node<'_>) -> Asked<KubeHost> {
        let layout = node.layout;
        let (found, api, configured) =
            (node.read(host), self.api(host, node), kubeadm_files(host, layout));
        let edges = self
            .api_servers
            .map_or(Ok(EdgeFacts::default()), |_| Edges::new(host, layout, self.limits).read());
        let encryption = layout
            .pod("kube-apiserver")
            .and_then(|it| it.on_host(it.flags.get("encryption-provider-config")?));
        let (keys, other_ca) = (
            host.secret_digests(ENCRYPTION_KEYS, &encryption.unwrap_or_default()),
            other_ca(host, node),
        );
        let (endpoint, stale) = Inspector::read(host, layout, |it| {
            (
                endpoint::read(it, self.api_servers.unwrap_or_default(), node.adaptation),
                it.stale_pods(),
            )
        })?;
        let (mut found, api, other_ca) = (found?, api?, other_ca?);
        for one in &mut found.certificates {
            one.has_key &= Some(&one.path) != other_ca.as_ref();
        }
        endpoint.add_to(&mut found, &api.objects);
        let facts = &mut found.facts;
        facts.kubeadm = KubeadmFacts {
            upgrading: facts.kubeadm.upgrading,
            ..kubeadm(layout, &api, &configured?)
        };
        facts.inputs.encryption_keys = keys?.into_iter().map(|it| format!("{it:.12}")).collect();
        facts.pods.static_pod_path.clone_from(&layout.static_pod_path);
        facts.pods.manifests = layout.read_pods().to_vec();
        facts.pods.unread_manifests.clone_from(&layout.unread_pods);
        (facts.pods.max_pods, facts.pods.eviction) = (layout.max_pods, layout.eviction.clone());
        facts.pods.stale_pods = stale.into_iter().map(|it| it.name).collect();
        if let Some(server) = &mut facts.server {
            let created = api.objects.of_system("creationTimestamp").and_then(|it| it.parse().ok());
            server.created = created.map(jiff::Timestamp::as_second);
        }
        (facts.api, facts.edges) = (api.facts, edges?);
        Ok(KubeHost { api: api.view, ..found })
    }

    /// Asks the host's own API server, if it should run one.
    fn api(&self, host: &Answers, node: &Node<'_>) -> Asked<Api> {
        let Node { layout, adaptation, .. } = *node;
        let sources = Sources { layout, adaptation, server: node.server_unit.map(|_| node.server) };
        let has_one = sources.has_api_server(host);
        if has_one == Ok(false) {
            return Ok(Api::default());
        }
        let (api, _) = (self.ask(host, sources)?, has_one?);
        let second = layout.super_admin_conf();
        let is_forbidden =
            api.facts.admin_error.as_ref().is_some_and(|it| it.contains("(Forbidden)"));
        if !is_forbidden || sources.server.is_some() || !host.is_file(&second)? {
            return Ok(api);
        }
        // Only the credential that needs no role binding can show why the other one is refused.
        let layout = &KubeLayout { kubeconfig: Located::usual(second), ..layout.clone() };
        let mut other = self.ask(host, Sources { layout, ..sources })?;
        if !matches!(other.view, Some(Ok(_))) {
            return Ok(api);
        }
        other.facts.admin_error = api.facts.admin_error;
        Ok(Api { lacks_kubeadm_config: api.lacks_kubeadm_config, ..other })
    }

    /// Asks it with the credential that the sources name.
    fn ask(&self, host: &Answers, sources: Sources<'_>) -> Asked<Api> {
        let Sources { layout, adaptation, .. } = sources;
        let client = match sources.client(host)? {
            Ok(client) => client,
            Err(lacking) => return Ok(Api::without(lacking)),
        };
        let patience = (self.limits.host.as_secs() / 2).max(LEAST_PATIENCE);
        // An API server that cannot connect to etcd accepts connections, but never answers: waiting for it is pointless.
        let etcd_error = node::static_pods::etcd_error(host, layout, adaptation.namespace_prefix);
        let patience_at_first = etcd_error.map(|it| it.map_or(patience, |_| LEAST_PATIENCE));
        let mut api =
            Questions { host, layout, client: &client, patience, patience_at_first }.ask()?;
        let path = &client.kubeconfig;
        if sources.server.is_some() {
            api.facts.server_kubectl = client.words();
        } else if path.starts_with("/root/")
            || (path.starts_with(&format!("{}/", layout.config_dir))
                && path.ends_with("admin.conf"))
        {
            api.facts.kubectl = client.words();
        }
        Ok(api)
    }
}

/// Returns the path of etcd's CA, if the key next to it is another CA's: a former stacked etcd may have left that.
fn other_ca(host: &Answers, node: &Node<'_>) -> Asked<Option<String>> {
    let (declared, usual) =
        (&node.certificates.kubernetes, &format!("{}/pki", node.layout.config_dir));
    let keys = [declared, usual].map(|it| host.passes("-f", &format!("{it}/etcd/ca.key")));
    let is_stacked = host.passes("-f", &format!("{}/etcd.yaml", node.layout.manifest_dir));
    let (directory, has_key) =
        if host.passes("-d", declared)? { (declared, keys[0]) } else { (usual, keys[1]) };
    let [certificate, key] = ["crt", "key"].map(|it| format!("{directory}/etcd/ca.{it}"));
    Ok((has_key? && !is_stacked? && !is_key_of(host, &key, &[&certificate])?)
        .then_some(certificate))
}

/// `configured` is the text of kubeadm's files on the host.
fn kubeadm(layout: &KubeLayout, api: &Api, configured: &str) -> KubeadmFacts {
    let stored = api.objects.kubeadm_config();
    let texts = [stored.unwrap_or_default(), configured].into_iter();
    let words =
        texts.flat_map(|it| it.split(|it: char| !it.is_alphanumeric() && !"-_".contains(it)));
    // A patch has whole arguments.
    let words = Vec::from_iter(words.map(|it| it.trim_start_matches('-')));
    KubeadmFacts {
        added_by_hand: added_by_hand(layout.read_pods(), &words),
        has_kubeadm_config: stored.is_some(),
        lacks_kubeadm_config: api.lacks_kubeadm_config,
        etcd_endpoints: stored.map_or_default(etcd_endpoints),
        ..KubeadmFacts::default()
    }
}

/// Returns the text of kubeadm's configuration file and of its patches.
fn kubeadm_files(host: &Answers, layout: &KubeLayout) -> Asked<String> {
    let files =
        [format!("{}/kubeadm-config.yaml", layout.config_dir), format!("{}/*", layout.patch_dir)];
    Ok(all(files.map(|it| host.texts(&it)))?.into_iter().flatten().map(|it| it.1).collect())
}

/// Returns the servers in the kubelet's and the administrator's kubeconfig that this host cannot connect to, by URL.
pub(crate) async fn unreachable(
    connection: &dyn Connection,
    host: &KubeHost,
    deadline: Duration,
) -> IndexMap<String, String> {
    let is_used =
        |path: &str| [&*host.layout.kubelet_kubeconfig, &host.layout.admin_conf()].contains(&path);
    let urls = host.kubeconfigs.iter().filter(|(path, _)| is_used(path));
    let servers: IndexMap<&String, String> = urls.map(|(_, url)| (url, address(url))).collect();
    let untried = servers.values().filter(|address| !host.reaches.contains_key(*address));
    let more = reaches(connection, &untried.cloned().collect::<Vec<_>>(), deadline).await;
    let error = |address: &String| host.reaches.get(address).or(more.get(address))?.clone().err();
    servers.into_iter().filter_map(|(url, address)| Some((url.clone(), error(&address)?))).collect()
}

/// Returns the `host:port` of an HTTPS URL.
fn address(url: &str) -> String {
    let Url { host, port, .. } = Url::split(url.trim_matches(['"', '\'']));
    format!("{host}:{}", if port.is_empty() { "443" } else { port })
}

/// Tests a TCP connection from this host to each address. The result is empty if sshd forbids forwarding.
pub(crate) async fn reaches(
    connection: &dyn Connection,
    addresses: &[String],
    deadline: Duration,
) -> IndexMap<String, Result<(), String>> {
    let tries = addresses.iter().map(|address| async move {
        let (host, port) = address.rsplit_once(':')?;
        let opened = connection.open_tcp(host.trim_matches(['[', ']']), port.parse().ok()?);
        let answer = match tokio::time::timeout(deadline, opened).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(TransportError::ForwardingRefused { .. })) => return None,
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => Err(format!("no connection after {deadline:?}")),
        };
        Some((address.clone(), answer))
    });
    join_all(tries).await.into_iter().flatten().collect()
}

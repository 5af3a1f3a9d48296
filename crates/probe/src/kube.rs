//! Probes Kubernetes on one host, and checks that the host reaches the API servers.
//!
//! The collector fetches the layout first. Then it fetches the rest, while a script asks the API server.

use super::certificates::CertificatePaths;
use super::collector::{Answers, Asked, Collector, Pending, all};
use super::host::LookError;
use super::node::{self, Adaptation, Node};
use super::sections::{Sections, value};
use super::server::{ServerLayout, server_layout};
use super::{ProbeLimits, REQUEST, components, edges, kube_answers, kube_layout, objects, script};
use futures_util::future::join_all;
use indexmap::IndexMap;
use rrecover_base::quote;
use rrecover_base::url::Url;
use rrecover_shell::{CA, adapt, variables};
use rrecover_ssh::{Connection, RunAs, TransportError};
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::layout::KubeLayout;
use rrecover_state::paths::EtcdPaths;
use std::time::Duration;
use zeroize::Zeroizing;

const SCRIPT: &str =
    concat!(include_str!("endpoint.sh"), include_str!("api.sh"), include_str!("kube.sh"));

/// The processes that may take part in the API endpoint.
const OF_ENDPOINT: [&str; 4] = ["haproxy", "keepalived", "kube-vip", "nginx"];

/// The shortest timeout of a request to an API server, in seconds.
const LEAST_PATIENCE: u64 = 2;

/// Probes Kubernetes on a host. Each entry of `api_servers` has the form `host:port`.
pub(super) async fn look(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    paths: (&KubePaths, &EtcdPaths),
    api_servers: &[String],
    limits: &ProbeLimits,
) -> Result<KubeHost, String> {
    let probe = Probe { connection, run_as, etcd: paths.1, limits };
    let (host, reaches) = tokio::join!(
        Box::pin(probe.run(paths.0, Some(api_servers))),
        reaches(connection, api_servers, limits.host / 2)
    );
    let mut host = KubeHost { reaches, ..host.map_err(|error| error.to_string())? };
    host.facts.edges.unreachable = unreachable(connection, &host, limits.host / 4).await;
    Ok(host)
}

/// Probes Kubernetes on a host without connecting from there to any other host.
pub(super) async fn local(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    (kube, etcd): (&KubePaths, &EtcdPaths),
    limits: &ProbeLimits,
) -> Result<KubeHost, LookError> {
    Box::pin(Probe { connection, run_as, etcd, limits }.run(kube, None)).await
}

/// The probe of one host.
struct Probe<'a> {
    connection: &'a dyn Connection,
    run_as: Option<RunAs>,
    etcd: &'a EtcdPaths,
    limits: &'a ProbeLimits,
}

impl Probe<'_> {
    /// With `api_servers`, also tries the connections of the host's components.
    async fn run(
        &self,
        kube: &KubePaths,
        api_servers: Option<&[String]>,
    ) -> Result<KubeHost, LookError> {
        let Self { connection, etcd, limits, .. } = *self;
        let mut collector = Collector::new(connection, self.run_as.clone(), limits, &etcd.bin_dir);
        let declared = KubeLayout::declared(kube, &etcd.bin_dir);
        let (layout, inputs) =
            collector.read(|host| self.layout_and_inputs(host, &declared)).await?;
        let expected = self.node(&layout, &Sections::default());
        let reader = |host: &Answers| {
            let configured = kubeadm_files(host, &layout);
            Ok((expected.read(host)?, configured?))
        };
        let attempt = async {
            api_servers?;
            Some(
                edges::attempt(connection, self.run_as.clone(), &layout, limits)
                    .await
                    .unwrap_or_default(),
            )
        };
        let (early, answer, attempts) = tokio::join!(
            collector.read(reader),
            self.script(&layout, &inputs, api_servers.unwrap_or_default()),
            attempt
        );
        let (answer, (early, configured)) = (answer?, early?);
        let sections = Sections::parse(&answer)?;
        let found = self.node(&layout, &sections);
        let host =
            if found == expected { early } else { collector.read(|host| found.read(host)).await? };
        let mut host = kube_answers::add(host, &sections, &configured);
        if let Some(attempts) = attempts {
            edges::read(&layout, &attempts, &mut host.facts);
        }
        Ok(host)
    }

    fn server_unit(&self) -> Option<&str> {
        Distribution::of_server(&self.etcd.unit).map(|_| &*self.etcd.unit)
    }

    /// Returns the layout, and the variables of `kube.sh` that depend on the host's state.
    fn layout_and_inputs(
        &self,
        host: &Answers,
        declared: &KubeLayout,
    ) -> Asked<(Box<KubeLayout>, String)> {
        let layout = host.as_last_time("kubernetes", || kube_layout::read(host, declared));
        let (Ok(likely) | Err(likely)) = &layout;
        // These commands need no layout, so they join the first batch.
        let _ = node::system::read(host);
        host.guess(|| self.node(likely, &Sections::default()).read(host));
        // The prefix of a distribution's namespaces is not known yet.
        let etcd_error = node::static_pods::etcd_error(host, likely, "*");
        let is_down = self.server_unit().map_or(Ok(false), |it| node::server::is_down(host, it));
        let mut running: Vec<&str> =
            node::processes::names(host)?.into_iter().map(|it| it.1).collect();
        running.retain(|it| OF_ENDPOINT.contains(it));
        // An API server that cannot connect to etcd accepts connections, but never answers: waiting for it is pointless.
        let patience = if etcd_error?.is_some() { 0 } else { self.limits.host.as_secs() / 2 };
        let inputs = variables(&[
            ("patience", patience.max(LEAST_PATIENCE).to_string()),
            ("running", format!(" {} ", running.join(" "))),
            ("server_is_down", if is_down? { "yes" } else { "" }.to_owned()),
        ]);
        Ok((layout.map_err(|_| Pending)?, inputs))
    }

    /// Returns where Kubernetes is, with what the `sections` of `kube.sh` say about the distribution.
    fn node<'a>(&'a self, layout: &'a KubeLayout, sections: &Sections<'a>) -> Node<'a> {
        let text = |name| value(sections.lines("adaptation"), name);
        let words = |name| text(name).unwrap_or_default().split_whitespace();
        let mut certificates = CertificatePaths::new(layout, &self.etcd.cert_dir);
        certificates.kubernetes = text("certs").map_or(certificates.kubernetes, str::to_owned);
        // The API server's certificate for etcd may be in one of the usual directories too.
        let for_etcd = edges::etcd_of(layout).map(|(_, [_, certificate, _])| certificate);
        certificates.more = for_etcd.into_iter().chain(words("more").map(str::to_owned)).collect();
        let data = layout.etcd_pod.as_ref().and_then(|pod| pod.spec.as_ref()?.data_dir());
        Node {
            layout,
            etcd_data: data.unwrap_or_else(|| self.etcd.data_dir.clone()),
            certificates,
            adaptation: Adaptation {
                api_server_process: text("process").unwrap_or_default(),
                namespace_prefix: text("prefix").unwrap_or_default(),
                kubelet_units: words("units").collect(),
            },
            server_unit: self.server_unit(),
            server: ServerLayout::parse(sections.lines("server")),
        }
    }

    /// Runs `kube.sh`, and then asks for the pods of the components that it has found unhealthy.
    async fn script(
        &self,
        layout: &KubeLayout,
        of_state: &str,
        api_servers: &[String],
    ) -> Result<Zeroizing<String>, LookError> {
        let (etcd_urls, [etcd_ca, etcd_certificate, etcd_key]) =
            edges::etcd_of(layout).unwrap_or_default();
        let server = layout.pod("kube-apiserver");
        let encryption =
            server.and_then(|it| it.on_host(it.flags.get("encryption-provider-config")?));
        let inputs = variables(&[
            ("etcd_urls", etcd_urls.join(" ")),
            ("etcd_ca", etcd_ca),
            ("etcd_certificate", etcd_certificate),
            ("etcd_key", etcd_key),
            ("etcd_certs", self.etcd.cert_dir.clone()),
            ("server_unit", self.server_unit().unwrap_or_default().to_owned()),
            ("encryption", encryption.unwrap_or_default()),
            ("system_path", objects::SYSTEM.to_owned()),
            ("nodes_path", objects::NODES.to_owned()),
            ("component_paths", objects::COMPONENTS.join(" ")),
            ("api_servers", api_servers.join("\n")),
            ("endpoint_name", layout.endpoint_name().unwrap_or_default().to_owned()),
        ]);
        let start = script::prelude(self.limits)
            + &rrecover_shell::for_kubernetes(layout)
            + &inputs
            + of_state
            + &super::kubeconfig_readers::script(layout)
            + &adapt::kubernetes()
            + &server_layout()
            + REQUEST
            + include_str!("api_client.sh");
        let run = |text| script::run(self.connection, self.run_as.clone(), text, self.limits);
        // With sections missing, a control plane node would be mistaken for a worker.
        let mut answer = run(format!("{start}{CA}{SCRIPT}")).await?.complete()?;
        let pods = components::pod_lists(&Sections::parse(&answer)?);
        if !pods.is_empty() {
            let gets: Vec<_> = pods.iter().map(|path| format!("get {}", quote(path))).collect();
            answer.push_str(
                &run(format!("{start}find_client && {}\nsection end", gets.join(" && ")))
                    .await?
                    .text,
            );
        }
        Ok(answer)
    }
}

/// Returns the text of kubeadm's configuration file and of its patches.
fn kubeadm_files(host: &Answers, layout: &KubeLayout) -> Asked<String> {
    let files =
        [format!("{}/kubeadm-config.yaml", layout.config_dir), format!("{}/*", layout.patch_dir)];
    Ok(all(files.map(|it| host.texts(&it)))?.into_iter().flatten().map(|it| it.1).collect())
}

/// Returns the servers in the kubelet's and the administrator's kubeconfig that this host cannot connect to, by URL.
async fn unreachable(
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
async fn reaches(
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

//! The readers of a host's units, processes, logs and files, and how they combine into the facts of Kubernetes.

pub(crate) mod binaries;
pub(crate) mod endpoint;
pub(crate) mod exits;
pub(crate) mod inputs;
mod key_pairs;
mod kubelet;
mod own_state;
pub(crate) mod processes;
pub(crate) mod runtime;
pub(crate) mod server;
pub(crate) mod service;
pub(crate) mod static_pods;
mod stops;
pub(crate) mod system;
mod with_kubelet;

use crate::certificates::{self, CertificatePaths};
use crate::collector::{Answers, Asked, Properties, all};
use crate::scrubber::redact_quote;
use crate::server::ServerLayout;
use indexmap::IndexMap;
use processes::Components;
use rrecover_formats::log;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::facts::{NodeFacts, SystemFacts};
use rrecover_state::kube::status::{FileSystem, KubeHost, Manifest};
use rrecover_state::layout::KubeLayout;
use rrecover_state::status::Unit;

/// The binaries of Kubernetes, each with the arguments that print its version, if that is needed.
const TOOLS: [(&str, &str); 3] =
    [("kubelet", "--version"), ("kubeadm", "version -o short"), ("kubectl", "")];
const RUNTIME_CLIENTS: [&str; 4] = ["crictl", "nerdctl", "ctr", "docker"];
/// The timer with which Kubespray renews certificates. It should be the same on every control plane.
const RENEWAL: &str = "k8s-certs-renew.timer";

/// What differs on the hosts of a distribution. What does not differ is empty.
#[derive(Debug, Default)]
pub(crate) struct Adaptation {
    /// The name of the API server's process.
    pub(crate) api_server_process: &'static str,
    /// The file that configures an API server without a manifest.
    pub(crate) api_server_file: String,
    /// The start of the namespace that each pod of the control plane has.
    pub(crate) namespace_prefix: &'static str,
    /// The other names of the kubelet's unit.
    pub(crate) kubelet_units: &'static [&'static str],
    /// The patterns of more certificates.
    pub(crate) certificates: Vec<String>,
    /// The kubeconfig for an API server that predates Kubernetes 1.16.
    pub(crate) old_kubeconfig: Option<String>,
    /// The kubeconfig for a host that lacks the usual one.
    pub(crate) other_kubeconfig: String,
    /// Whether its load balancers serve more than the API.
    pub(crate) has_shared_balancer: bool,
}

/// Says where Kubernetes is on a host.
pub(crate) struct Node<'a> {
    pub(crate) layout: &'a KubeLayout,
    /// etcd's data directory.
    pub(crate) etcd_data: String,
    pub(crate) certificates: CertificatePaths,
    pub(crate) adaptation: &'a Adaptation,
    /// The unit of the server that runs the control plane, if there is one.
    pub(crate) server_unit: Option<&'a str>,
    pub(crate) server: &'a ServerLayout,
}

impl Node<'_> {
    /// Returns all that the host shows of Kubernetes, without its API, its endpoint and its connections.
    pub(crate) fn read(&self, host: &Answers) -> Asked<KubeHost> {
        let (layout, prefix) = (self.layout, self.adaptation.namespace_prefix);
        let (facts, disks, logs) =
            (self.facts(host), self.disks(host), static_pods::logs(host, layout, prefix));
        let (certificates, features) =
            (certificates::read(host, &self.certificates), self.features(host));
        let components = Components::read(host, self.adaptation.api_server_process);
        let [rebuilding, joining] =
            ["rebuilding", "joining"].map(|it| host.exists(&format!("/var/lib/rrecover/{it}")));
        let (uname, kubelet, runtime) =
            (system::uname(host), self.kubelet(host), self.runtime(host));
        let clients =
            all(RUNTIME_CLIENTS
                .map(|it| Ok(binaries::find(host, layout, it)?.map(|_| it.to_owned()))));
        let tools = self.tools(host)?;
        let (certificates, kubeconfigs) = certificates?;
        let node = certificates.iter().find_map(|one| one.common_name.strip_prefix("system:node:"));
        Ok(KubeHost {
            node: node.map(str::to_owned),
            machine: uname?.1.to_owned(),
            rebuilding: rebuilding?,
            joining: joining?,
            kubelet: kubelet?,
            runtime: runtime?,
            disks: disks?,
            manifests: layout.distinct_pods().filter_map(Manifest::of).collect(),
            processes: components?.starts(),
            logs: logs?,
            certificates,
            api: None,
            reaches: IndexMap::new(),
            proxy_upstreams: None,
            upstreams: None,
            kubelet_server: kubeconfigs.get(&*layout.kubelet_kubeconfig).cloned(),
            kubeconfigs,
            tools: tools.iter().map(|[name, _, version]| (name.clone(), version.clone())).collect(),
            binaries: tools.into_iter().map(|[name, path, _]| (name, path)).collect(),
            api_server_version: layout
                .pod("kube-apiserver")
                .and_then(|it| it.version())
                .unwrap_or_default()
                .to_owned(),
            runtime_clients: clients?.into_iter().flatten().collect(),
            features: features?,
            facts: Box::new(facts?),
            layout: Box::new(layout.clone()),
        })
    }

    /// Whether the host has a kubelet of its own, or has joined a cluster.
    fn has_kubelet(&self, host: &Answers) -> Asked<bool> {
        let has_joined = host.exists(&self.layout.kubelet_kubeconfig);
        Ok(self.server_unit.is_none() && (host.unit(kubelet::UNIT)?.exists() || has_joined?))
    }

    fn facts(&self, host: &Answers) -> Asked<NodeFacts> {
        let (layout, prefix) = (self.layout, self.adaptation.namespace_prefix);
        let (versions, names) = (self.versions(host), processes::names(host));
        let etcd_error = static_pods::etcd_error(host, layout, prefix);
        let mut facts = match self.server_unit {
            Some(unit) => server::Server { host, layout, unit, found: self.server }.read()?,
            None if self.has_kubelet(host)? => with_kubelet::read(host, layout, prefix)?,
            None => NodeFacts::default(),
        };
        facts.cri.has_containers =
            names?.iter().any(|it| ["containerd-shim", "conmon"].contains(&it.1));
        (facts.system.versions, facts.pods.etcd_error) = (versions?, etcd_error?);
        Ok(facts)
    }

    fn kubelet(&self, host: &Answers) -> Asked<Unit> {
        let names = std::iter::once(&kubelet::UNIT).chain(self.adaptation.kubelet_units);
        let units = all(names.map(|it| host.unit(it)))?;
        Ok(units.into_iter().rfind(|it| it.exists()).map_or(Unit::Absent, Properties::state))
    }

    fn runtime(&self, host: &Answers) -> Asked<Option<(String, Unit)>> {
        let installed = runtime::installed(host);
        let unit =
            if self.has_kubelet(host)? { runtime::unit(host, self.layout) } else { installed }?;
        unit.map(|it| Ok((it.to_owned(), host.unit(it)?.state()))).transpose()
    }

    /// Returns the name, the path and the version of each binary of Kubernetes.
    fn tools(&self, host: &Answers) -> Asked<Vec<[String; 3]>> {
        let tools = all(TOOLS.map(|(name, arguments)| {
            let Some(path) = binaries::find(host, self.layout, name)? else { return Ok(None) };
            let version = if arguments.is_empty() {
                String::new()
            } else {
                binaries::version(host, &path, arguments)?
            };
            Ok(Some([name.to_owned(), path, version]))
        }))?;
        Ok(tools.into_iter().flatten().collect())
    }

    /// Returns the versions of the kubelet, the runtime and a server, by file name.
    fn versions(&self, host: &Answers) -> Asked<IndexMap<String, String>> {
        let find = |name| binaries::find(host, self.layout, name);
        let server = self.server_unit.filter(|_| !self.server.ca.is_empty());
        let server = server.map_or(Ok(None), |it| find(it.trim_end_matches("-server")));
        let (named, helpers) =
            (all(["kubelet", "containerd"].map(find)), binaries::helpers(host, self.layout));
        // A shim has the version of containerd.
        let helpers = helpers?.into_iter().filter(|it| !it.contains("/containerd-shim"));
        let paths = named?.into_iter().flatten().chain(helpers).chain(server?);
        let versions = all(paths.map(|it| {
            Ok((file_name(&it).to_owned(), binaries::version(host, &it, "--version")?))
        }))?;
        Ok(versions.into_iter().filter(|it| !it.1.is_empty()).collect())
    }

    fn disks(&self, host: &Answers) -> Asked<Vec<FileSystem>> {
        let layout = self.layout;
        let (kubelet, runtime, logs) =
            (&layout.kubelet_root, &layout.runtime_root, &layout.pod_log_dir);
        let paths = ["/", &self.etcd_data, kubelet, runtime, "/var/lib/docker", "/var/log", logs];
        system::disks(host, &[paths.map(str::to_owned).into(), self.server.directories()].concat())
    }

    /// Returns what should be the same on every control plane.
    fn features(&self, host: &Answers) -> Asked<Vec<String>> {
        let timers = all(["timers", "multi-user"]
            .map(|it| host.exists(&format!("/etc/systemd/system/{it}.target.wants/{RENEWAL}"))))?;
        let flags = self.layout.pod("kube-apiserver").into_iter().flat_map(|it| it.flags.keys());
        let flags = flags.map(|flag| format!("the API server argument --{flag}"));
        Ok(flags.chain(timers.contains(&true).then(|| RENEWAL.to_owned())).collect())
    }
}

/// Returns the facts about a node's operating system. Its uptime is that of its init process.
fn system_of_node(host: &Answers) -> Asked<SystemFacts> {
    let (system, uptime) = (system::read(host), processes::age(host, 1));
    Ok(SystemFacts { uptime: uptime?, ..system? })
}

/// Decodes and redacts a log line; `None` if it is only informational.
fn quoted(line: &str) -> Option<String> {
    log::message(line).map(|message| redact_quote(&message))
}

/// Returns at most so many bytes of a line.
fn shortened(line: &str, bytes: usize) -> &str {
    &line[..line.floor_char_boundary(bytes)]
}

/// Returns at most the last `count` items.
fn last<T>(items: &[T], count: usize) -> &[T] {
    &items[items.len().saturating_sub(count)..]
}

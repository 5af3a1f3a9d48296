//! Probes Kubernetes on one host with one script, and checks that the host reaches the API servers.

use super::certificates::{self, CERTIFICATES};
use super::exits::{EXITS, value};
use super::host::LookError;
use super::node::{self, NODE, SERVICE};
use super::node_state::SCRIPTS;
use super::sections::Sections;
use super::server::{SERVER, server_layout};
use super::{ProbeLimits, REQUEST, components, kube_layout, objects, script};
use futures_util::future::join_all;
use indexmap::IndexMap;
use rrecover_base::quote;
use rrecover_base::url::Url;
use rrecover_shell::{CA, adapt, variables};
use rrecover_ssh::{Connection, RunAs, TransportError};
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::kube::status::{ApiView, FileSystem, KubeHost, Manifest, PodLog, Upstreams};
use rrecover_state::layout::KubeLayout;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::Unit;
use std::collections::{BTreeMap, HashSet};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

const SCRIPT: &str =
    concat!(include_str!("endpoint.sh"), include_str!("api.sh"), include_str!("kube.sh"));

/// The container runtimes. Unless the kubelet's endpoint names one, the first that is installed counts.
const RUNTIMES: [&str; 3] = ["containerd", "crio", "docker"];

const CLIENTS: [&str; 4] = ["crictl", "nerdctl", "ctr", "docker"];

/// Caches the `versions` section of each host's last probe. The probe script checks whether the cached value is stale.
static VERSIONS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// Probes Kubernetes on a host. Each entry of `api_servers` has the form `host:port`.
pub(super) async fn look(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    paths: (&KubePaths, &EtcdPaths),
    api_servers: &[String],
    limits: &ProbeLimits,
) -> Result<KubeHost, String> {
    let (host, reaches) = tokio::join!(
        Box::pin(with_edges(connection, run_as, paths, api_servers, limits)),
        reaches(connection, api_servers, limits.host / 2)
    );
    let mut host = KubeHost { reaches, ..host.map_err(|error| error.to_string())? };
    host.facts.edges.unreachable = unreachable(connection, &host, limits.host / 4).await;
    Ok(host)
}

/// Probes a host, and meanwhile tries its connections.
async fn with_edges(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    (kube, etcd): (&KubePaths, &EtcdPaths),
    api_servers: &[String],
    limits: &ProbeLimits,
) -> Result<KubeHost, LookError> {
    let declared = Box::new(KubeLayout::declared(kube, &etcd.bin_dir));
    let layout = kube_layout(connection, run_as.clone(), &declared, limits).await?;
    let (host, edges) = tokio::join!(
        inspect(connection, run_as.clone(), (layout.clone(), etcd), api_servers, limits),
        super::edges::attempt(connection, run_as.clone(), &layout, limits)
    );
    let mut host = host?;
    super::edges::read(&layout, &edges.unwrap_or_default(), &mut host.facts);
    Ok(host)
}

/// Probes Kubernetes on a host without connecting from there to any other host.
pub(super) async fn local(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    (kube, etcd): (&KubePaths, &EtcdPaths),
    limits: &ProbeLimits,
) -> Result<KubeHost, LookError> {
    let declared = Box::new(KubeLayout::declared(kube, &etcd.bin_dir));
    let layout = kube_layout(connection, run_as.clone(), &declared, limits).await?;
    inspect(connection, run_as, (layout, etcd), &[], limits).await
}

/// Runs the probe script.
async fn inspect(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    (layout, etcd): (Box<KubeLayout>, &EtcdPaths),
    api_servers: &[String],
    limits: &ProbeLimits,
) -> Result<KubeHost, LookError> {
    let versions = || VERSIONS.lock().unwrap_or_else(PoisonError::into_inner);
    let data = layout.etcd_pod.as_ref().and_then(|pod| pod.spec.as_ref()?.data_dir());
    let (etcd_urls, [etcd_ca, etcd_certificate, etcd_key]) =
        super::edges::etcd_of(&layout).unwrap_or_default();
    let inputs = variables(&[
        ("etcd_urls", etcd_urls.join(" ")),
        ("etcd_ca", etcd_ca),
        ("more_certificates", etcd_certificate.clone()),
        ("etcd_certificate", etcd_certificate),
        ("etcd_key", etcd_key),
        ("etcd_certs", etcd.cert_dir.clone()),
        ("data", data.unwrap_or_else(|| etcd.data_dir.clone())),
        ("patience", (limits.host.as_secs() / 2).max(2).to_string()),
        ("known", versions().remove(connection.host()).unwrap_or_default()),
        ("server_unit", Distribution::of_server(&etcd.unit).map_or_default(|_| etcd.unit.clone())),
        (
            "encryption",
            layout
                .pod("kube-apiserver")
                .and_then(|it| it.on_host(it.flags.get("encryption-provider-config")?))
                .unwrap_or_default(),
        ),
        ("system_path", objects::SYSTEM.to_owned()),
        ("nodes_path", objects::NODES.to_owned()),
        ("component_paths", objects::COMPONENTS.join(" ")),
        ("pod_path", layout.static_pod_path.clone().unwrap_or_default()),
        ("of_pods", layout.paths_of_pods().join(" ")),
        ("kubelet_needs", layout.kubelet_needs().join(" ")),
        ("runtime_helpers", layout.runtime_helpers.join(" ")),
        ("pod_probes", layout.pod_probes().join("\n")),
        ("kubelet_flags", layout.kubelet_flags.join(" ")),
        ("api_servers", api_servers.join("\n")),
        ("endpoint_name", layout.endpoint_name().unwrap_or_default().to_owned()),
    ]);
    let start = script::prelude(limits)
        + &rrecover_shell::for_kubernetes(&layout)
        + &inputs
        + &super::kubeconfig_readers::script(&layout)
        + &adapt::kubernetes()
        + &server_layout()
        + REQUEST
        + include_str!("api_client.sh");
    let text = format!("{start}{CA}{CERTIFICATES}{EXITS}{SERVICE}{SCRIPTS}{NODE}{SERVER}{SCRIPT}");
    // With sections missing, a control plane node would be mistaken for a worker.
    let mut answer = script::run(connection, run_as.clone(), text, limits).await?.complete()?;
    let pods = components::pod_lists(&Sections::parse(&answer)?);
    if !pods.is_empty() {
        let gets =
            pods.iter().map(|path| format!("get {}", quote(path))).collect::<Vec<_>>().join(" && ");
        let text = format!("{start}find_client && {gets}\nsection end");
        answer.push_str(&script::run(connection, run_as, text, limits).await?.text);
    }
    let sections = Sections::parse(&answer)?;
    versions().insert(connection.host().to_owned(), sections.lines("versions").concat());
    Ok(read(&sections, layout))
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

/// Parses the script's output. Leaves `reaches` empty: connectivity is checked separately.
pub(super) fn read(sections: &Sections<'_>, layout: Box<KubeLayout>) -> KubeHost {
    let pairs = |name: &str| -> Vec<(&str, &str)> {
        sections.lines(name).iter().filter_map(|line| line.split_once(' ')).collect()
    };
    let units: IndexMap<&str, Unit> =
        pairs("units").into_iter().map(|(name, state)| (name, unit(state))).collect();
    let is = |name: &&&str| units.get(**name).is_some_and(|unit| *unit != Unit::Absent);
    let runtime = value(sections.lines("runtime"), "unit").or(RUNTIMES.iter().find(is).copied());
    let (mut certificates, kubeconfigs) = certificates::read(sections.lines("certificates"));
    // The API server's certificate for etcd may be in one of the usual directories too.
    let mut seen = HashSet::new();
    certificates.retain(|one| seen.insert((one.path.clone(), one.not_after)));
    let node = certificates.iter().find_map(|one| one.common_name.strip_prefix("system:node:"));
    let tools = pairs("tools");
    let processes = processes(&pairs("processes"));
    let kubeconfigs = IndexMap::<_, _>::from_iter(kubeconfigs);
    let server = layout.pod("kube-apiserver");
    let flags = server
        .iter()
        .flat_map(|it| it.flags.keys())
        .map(|flag| format!("the API server argument --{flag}"));
    KubeHost {
        facts: Box::new(node::with_pods(node::read(sections, &processes), sections, &layout)),
        node: node.map(str::to_owned),
        rebuilding: !sections.lines("rebuilding").is_empty(),
        joining: !sections.lines("joining").is_empty(),
        machine: sections.lines("machine").concat(),
        kubelet: units.get("kubelet").copied().unwrap_or(Unit::Absent),
        runtime: runtime.and_then(|name| Some((name.to_owned(), *units.get(name)?))),
        disks: disks(sections.lines("disks")),
        manifests: layout.distinct_pods().filter_map(Manifest::of).collect(),
        processes,
        logs: logs(sections.lines("logs")),
        certificates,
        api: sections.get("api").map(|lines| api(lines, sections, &layout)),
        reaches: IndexMap::new(),
        proxy_upstreams: upstreams(sections.lines("proxy")).map(|it| it.lists.concat()),
        upstreams: upstreams(sections.lines("proxy")),
        kubelet_server: kubeconfigs.get(&*layout.kubelet_kubeconfig).cloned(),
        kubeconfigs,
        tools: tools
            .iter()
            .filter(|(name, _)| !CLIENTS.contains(name))
            .map(|(name, version)| ((*name).to_owned(), (*version).to_owned()))
            .collect(),
        binaries: pairs("binaries")
            .into_iter()
            .map(|(name, path)| (name.into(), path.into()))
            .collect(),
        features: flags.chain(sections.lines("features").iter().map(ToString::to_string)).collect(),
        api_server_version: server.and_then(|it| it.version()).unwrap_or_default().to_owned(),
        runtime_clients: tools
            .iter()
            .filter(|(name, _)| CLIENTS.contains(name))
            .map(|(name, _)| (*name).to_owned())
            .collect(),
        layout,
    }
}

/// Parses systemd's `ActiveState`. `absent` or an empty state means that the unit does not exist.
pub(super) fn unit(state: &str) -> Unit {
    match state {
        "active" | "reloading" | "refreshing" | "deactivating" => Unit::Active,
        "activating" => Unit::Activating,
        "failed" => Unit::Failed,
        "inactive" | "maintenance" => Unit::Inactive,
        _ => Unit::Absent,
    }
}

/// Maps each process name to the start time of its oldest process.
fn processes(lines: &[(&str, &str)]) -> IndexMap<String, i64> {
    let mut processes: IndexMap<String, i64> = IndexMap::new();
    for (name, started) in lines {
        let started = started.parse().unwrap_or_default();
        let first = processes.entry((*name).to_owned()).or_insert(started);
        *first = started.min(*first);
    }
    processes
}

/// Parses lines of `df -Pk` and `df -Pi` output, separated by a tab. Returns each file system once.
fn disks(lines: &[&str]) -> Vec<FileSystem> {
    let mut disks: Vec<FileSystem> = Vec::new();
    for (space, inodes) in lines.iter().filter_map(|line| line.split_once('\t')) {
        // The file system's name may contain spaces, so columns are counted back from the one with `%`.
        let columns: Vec<&str> = space.split_whitespace().collect();
        let Some(percent) = columns.iter().position(|column| column.ends_with('%')) else {
            continue;
        };
        let kilobytes =
            |column: usize| columns.get(column).and_then(|text| text.parse::<u64>().ok());
        let (Some(size), Some(free)) = (
            percent.checked_sub(3).and_then(kilobytes),
            percent.checked_sub(1).and_then(kilobytes),
        ) else {
            continue;
        };
        let mount = columns[percent + 1..].join(" ");
        if disks.iter().any(|disk| disk.mount == mount) {
            continue;
        }
        let used = inodes.split_whitespace().find_map(|column| column.strip_suffix('%'));
        disks.push(FileSystem {
            mount,
            size_bytes: size.saturating_mul(1024),
            free_bytes: free.saturating_mul(1024),
            inodes_used_percent: used.and_then(|text| text.parse().ok()),
        });
    }
    disks
}

/// Parses pod logs: a line `POD RESTARTS`, then that pod's log lines, each prefixed with `-`.
fn logs(lines: &[&str]) -> IndexMap<String, PodLog> {
    let mut logs: IndexMap<String, PodLog> = IndexMap::new();
    for line in lines {
        if let Some(text) = line.strip_prefix('-') {
            if let Some((_, log)) = logs.last_mut() {
                log.tail.push(text.to_owned());
            }
        } else if let Some((pod, restarts)) = line.split_once(' ') {
            let log = PodLog { restarts: restarts.parse().unwrap_or_default(), tail: Vec::new() };
            logs.insert(pod.to_owned(), log);
        }
    }
    logs
}

/// Returns the upstreams of the host's API server load balancer (nginx or HAProxy); `None` if the host has none.
fn upstreams(lines: &[&str]) -> Option<Upstreams> {
    let (kind, servers) = lines.split_first()?;
    let address = |line: &&str| Some(line.rsplit(' ').next()?.trim_end_matches(';').to_owned());
    let lists =
        servers.split(|line| line.is_empty()).map(|list| list.iter().filter_map(address).collect());
    Some(Upstreams { lists: lists.collect(), is_service: *kind == "is a service" })
}

/// Parses the exit code and output of the `/readyz` request, and the results of the API queries after that request.
fn api(lines: &[&str], sections: &Sections<'_>, layout: &KubeLayout) -> Result<ApiView, String> {
    let said = lines.get(1..).unwrap_or_default();
    let checks = |mark: &str| -> Vec<String> {
        let text = said.join("\n");
        text.split(mark).skip(1).map(|rest| first_word(rest).to_owned()).collect()
    };
    if !said.iter().any(|line| line.contains("[+]")) {
        let last = said.iter().rev().find(|line| !line.trim().is_empty());
        return Err(last.map_or("no answer in time", |line| line.trim()).to_owned());
    }
    let listed = |name: &str| sections.get(name).and_then(|lines| lines.split_first());
    let nodes = objects::nodes(sections);
    let mut components = components::read(sections, nodes.as_deref());
    // A controller without leader election may have left a Lease behind.
    if let Some(all) = &mut components {
        all.outages.retain(|it| !layout.without_lease.contains(&it.name));
    }
    Ok(ApiView {
        failing: checks("[-]"),
        cluster_uid: objects::of_system(sections, "uid"),
        components,
        nodes,
        pending_csrs: listed("csrs")
            .map(|(_, lines)| lines.iter().filter(|line| **line == "pending").count()),
    })
}

fn first_word(text: &str) -> &str {
    text.split_whitespace().next().unwrap_or_default()
}

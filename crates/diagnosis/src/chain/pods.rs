//! Checks the static pods of the control plane: their manifests, the files that these name, and their containers.

use super::finding::{Fault, Pod, State, Suspect};
use super::pod_state::{log, not_started, runs, started};
use super::subject::Node;
use super::{changes, containers, kills, known_errors};
use crate::kube_view::NodeVerdict;
use crate::remedy::Remedy;
use rrecover_state::kube::facts::{MISSING, NOT_ADMITTED, PodFacts};
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::paths::Deployment;
use rrecover_state::status::Unit;
use rrecover_state::words::PLAY;

/// Parts of the API server's log that show it waiting for etcd.
const NO_ETCD: [&str; 3] = ["context deadline exceeded", "connection refused", "etcdserver:"];

/// For how many seconds after its start a controller has not yet shown that it survives becoming the leader.
const UNPROVEN: i64 = 45;

pub(super) fn manifest(node: &Node<'_>, pod: Pod) -> Option<State> {
    let (facts, name) = (&node.kube.facts, pod.name());
    is_expected(node, pod).then_some(())?;
    let Some(directory) = &facts.pods.static_pod_path else {
        let why = "the manifests, because the kubelet's configuration cannot be read";
        return (pod == Pod::ApiServer && facts.system.now > 0)
            .then(|| State::NotChecked(why.to_owned()));
    };
    let fault = match facts.manifests_of(name).collect::<Vec<_>>()[..] {
        [] => absent(node, pod, directory)?,
        [only] => unusable(node, pod, only)?,
        [first, second, ..] => Fault::new(
            format!("two manifests on WHO define {name}"),
            format!("move the copy out of {directory} on WHO: the kubelet reads every file there"),
        )
        .seen([format!("{} and {} both define the pod {name}", first.path, second.path)]),
    };
    Some(Fault { independent: true, changes: changes::of_pod(node, pod), ..fault }.into())
}

/// Whether kubeadm has set up this pod on the host.
fn is_expected(node: &Node<'_>, pod: Pod) -> bool {
    let kube = node.kube;
    let was_set_up = kube.certificates.iter().any(|one| one.path.ends_with("/apiserver.crt"))
        || kube.kubeconfigs.keys().any(|path| path.ends_with("/controller-manager.conf"))
        || Pod::ALL[1..].iter().any(|pod| kube.manifests.contains_key(pod.name()));
    let is_member =
        node.host.etcd.is_some_and(|(_, it)| it.member.is_some() && it.is_run(Deployment::Kubeadm));
    kube.tools.contains_key("kubeadm")
        && node.host.wanted.is_some_and(|wanted| wanted.control_plane)
        && if pod == Pod::Etcd { is_member } else { was_set_up }
}

/// Explains why no manifest defines a pod. A pod that runs anyway is being stopped, which can take half a minute, unless
/// the kubelet may have a manifest that the probe does not take for the pod's.
fn absent(node: &Node<'_>, pod: Pod, directory: &str) -> Option<Fault> {
    let (facts, name) = (&node.kube.facts, pod.name());
    let summary = format!("the kubelet on WHO has no manifest for {name}");
    let etcd = node.host.status?.etcd.as_ref();
    let elsewhere = match pod {
        Pod::Etcd => etcd.is_some_and(|etcd| etcd.enabled),
        _ => node.kube.manifests.contains_key(name),
    } || is_misdirected(node, pod);
    let is_running = runs(node, pod) && node.kube.kubelet == Unit::Active;
    let may_define =
        |it: &PodManifest| it.error.is_some() || it.image.contains(name) || it.name.contains(name);
    if is_running
        && (elsewhere || directory.is_empty() || facts.pods.manifests.iter().any(may_define))
    {
        return None;
    }
    let path = node.manifest_path(pod)?;
    let error =
        facts.pods.manifests.iter().find(|it| it.path == path).and_then(|it| it.error.as_ref());
    let mut fault = known_errors::damaged_file(&summary, &path, error.map_or(MISSING, |it| it));
    if error.is_none() && (elsewhere || directory.is_empty()) {
        let is = if directory.is_empty() { "not set" } else { directory };
        let remedy = "correct `staticPodPath` in the kubelet's configuration on WHO, then restart the kubelet";
        fault = Fault::new("the kubelet on WHO does not read the manifests", remedy)
            .seen([format!("the kubelet's `staticPodPath` is {is}")]);
        fault.file = Some(directory.to_owned());
        fault.suspects = vec![Suspect::named(&node.host.name, None, &["staticPodPath"])];
    } else if error.is_none()
        && pod == Pod::Etcd
        && etcd.is_some_and(|it| it.unit == Unit::Inactive)
    {
        // A run or an operator has moved the manifest aside, to a place where the recovery finds it.
        fault.remedy = Remedy::default().by(PLAY);
        fault.repaired_by_start = true;
    } else if let Some(saved) = facts.pods.saved_manifests.iter().find(|it| it.name == name) {
        fault.remedy.what += &format!("; kubeadm saved {} before its last upgrade", saved.path);
    }
    // It may have answered the probe a moment before it closed its port.
    let is_stopping = is_running && pod == Pod::ApiServer;
    Some(if is_stopping { fault.verdict(NodeVerdict::ApiServerDown) } else { fault })
}

/// Whether the usual directory, which the kubelet does not read, has this pod, and all the pods that it does read.
pub(super) fn is_misdirected(node: &Node<'_>, pod: Pod) -> bool {
    let PodFacts { manifests, unread_manifests: usual, .. } = &node.kube.facts.pods;
    let settings = |it: &PodManifest| it.spec.as_ref().map(PodSpec::settings);
    usual.iter().any(|it| it.name == pod.name())
        && manifests.iter().all(|read| usual.iter().any(|it| settings(it) == settings(read)))
}

/// Finds a path in the manifest that is not on a volume, or a file that is damaged.
fn unusable(node: &Node<'_>, pod: Pod, manifest: &PodManifest) -> Option<Fault> {
    let (name, facts) = (pod.name(), &node.kube.facts);
    let unmounted = |summary: String, flag: &str, path: &str| {
        let remedy = format!(
            "mount {path} from the host in {} on WHO, or correct `--{flag}`",
            manifest.path
        );
        Fault::new(summary, remedy)
            .seen([format!("`--{flag}={path}` is on no hostPath volume of {}", manifest.path)])
    };
    if let Some(data) =
        manifest.flags.get("data-dir").filter(|data| manifest.on_host(data).is_none())
    {
        let summary =
            "etcd on WHO keeps its data inside its container, and starts empty".to_owned();
        let suspects =
            vec![Suspect::named(&node.host.name, Some(pod), &["data-dir", "volumeMounts"])];
        return Some(Fault { suspects, ..unmounted(summary, "data-dir", data) });
    }
    let fault = manifest.inputs().find_map(|(flag, path)| match manifest.on_host(path) {
        Some(file) => {
            let summary = format!("{name} on WHO needs a damaged file");
            Some(known_errors::damaged_file(&summary, &file, facts.inputs.damaged.get(&file)?))
        }
        // The image itself may contain the file, so only the container's error is evidence.
        None if facts.pods.exits.get(name)?.error.as_ref()?.contains(path) => {
            Some(unmounted(format!("{name} on WHO cannot see a file that it needs"), flag, path))
        }
        None => None,
    })?;
    Some(Fault { suspects: vec![Suspect::named(&node.host.name, Some(pod), &[])], ..fault })
}

/// Returns the fault of a pod that does not work. It quotes the container's last exit, or the kubelet's reason for not
/// starting the container.
pub(super) fn failure(node: &Node<'_>, pod: Pod, summary: &str) -> Fault {
    let (facts, name) = (&node.kube.facts, pod.name());
    let is_unstarted = containers::unstarted(node).any(|(it, _)| it == pod);
    if let Some(fault) = kills::fault(node, pod, summary).filter(|_| !is_unstarted) {
        let independent = fault.independent && node.kube.kubelet == Unit::Active;
        return Fault { independent, changes: changes::of_pod(node, pod), ..fault };
    }
    let exit = facts.pods.exits.get(name).map(|exit| format!("{name} exited: {exit}"));
    let (quote, log) = match (not_started(facts, name).filter(|_| !runs(node, pod)), exit) {
        (None, Some(exit)) => (Some(exit), log(&node.kube.layout.pod_log_dir, pod)),
        (error, _) => {
            let error = error.map(|error| format!("the kubelet cannot start {name}: {error}"));
            (
                error,
                if runs(node, pod) {
                    log(&node.kube.layout.pod_log_dir, pod)
                } else {
                    super::unit_state::log("kubelet")
                },
            )
        }
    };
    let mut fault = known_errors::fault(summary, quote.as_deref().unwrap_or_default(), &log);
    if let Some(manifest) =
        facts.manifests_of(name).next().filter(|_| fault.remedy.command.is_empty())
    {
        fault.remedy.what += &format!("; the manifest is {}", manifest.path);
    }
    if let Some(path) = quote.as_deref().and_then(known_errors::missing_resolv_conf) {
        fault.remedy =
            format!("restore {path} on WHO, or correct the kubelet's `resolvConf`").into();
    }
    // Without a kubelet the container is not started again, so its last exit may be long past.
    fault.independent &= node.kube.kubelet == Unit::Active;
    // What keeps all containers from starting is the runtime's fault.
    fault.independent &=
        !(is_unstarted && matches!(super::services::runtime(node), Some(State::Broken(_))));
    if quote.is_none() {
        fault.remedy.what = format!("find out why {name} does not work on WHO");
    }
    Fault {
        changes: changes::of_pod(node, pod),
        suspects: suspects(node, pod),
        ..fault.seen(quote).seen(kills::suspected_limit(node, pod))
    }
}

/// Returns the suspects of a pod that does not work: its manifest, and what the error quotes of the kubelet's settings.
pub(super) fn suspects(node: &Node<'_>, pod: Pod) -> Vec<Suspect> {
    let host = &node.host.name;
    let error = error(node, pod);
    if error.as_ref().is_some_and(|it| it.contains(NOT_ADMITTED)) {
        return vec![
            Suspect::named(host, Some(pod), &["resources.requests", "nodeSelector"]),
            Suspect::named(host, None, &["Reserved", "maxPods", "podsPerCore", "evictionHard"]),
        ];
    }
    let kubelet = error.map(|_| Suspect::named(host, None, &[]));
    [Suspect::failing(host, Some(pod))].into_iter().chain(kubelet).collect()
}

/// Returns all errors of a pod that does not work: its last exit, its connection to etcd, the kubelet's, and the
/// memory limit that it has reached.
pub(super) fn error(node: &Node<'_>, pod: Pod) -> Option<String> {
    let facts = &node.kube.facts;
    let exit = facts.pods.exits.get(pod.name()).and_then(|exit| exit.error.as_ref());
    let limit = kills::blamed_limit(node, pod);
    let all = [
        exit,
        facts.pods.etcd_error.as_ref().filter(|_| pod == Pod::ApiServer),
        not_started(facts, pod.name()),
        limit.as_ref(),
    ];
    all.into_iter()
        .flatten()
        .cloned()
        .reduce(|all, next| all + "\n" + &next)
        .filter(|_| !node.works(pod))
}

/// etcd's error for a user who lacks a role.
pub(super) const DENIED: &str = "etcdserver: permission denied";

/// Whether the API server has logged that etcd denies it access.
pub(super) fn is_denied(node: &Node<'_>) -> bool {
    api_log(node).any(|line| line.contains(DENIED))
}

pub(super) fn api_server(node: &Node<'_>) -> Option<State> {
    let kube = node.kube;
    let (verdict, seen) = match kube.api.as_ref()? {
        Ok(api) if api.failing.is_empty() => return None,
        Ok(api) => (
            NodeVerdict::ApiServerDown,
            format!("the API server is not ready: {} fails", api.failing.join(", ")),
        ),
        // A server that cannot read its roles refuses every client.
        Err(_)
            if kube.facts.api.admin_error.is_some()
                && runs(node, Pod::ApiServer)
                && !is_denied(node) =>
        {
            return Some(State::NotChecked("the API server could not be queried".to_owned()));
        }
        Err(error) => {
            let verdict = if crashes(node) {
                NodeVerdict::ApiServerCrash
            } else {
                NodeVerdict::ApiServerDown
            };
            (verdict, format!("the API server does not answer: {error}"))
        }
    };
    let summary = match verdict {
        NodeVerdict::ApiServerCrash => "the API server crashes on WHO",
        _ => "the API server is not ready on WHO",
    };
    let mut fault = failure(node, Pod::ApiServer, summary).verdict(verdict);
    // Its probes also fail while it cannot connect to etcd.
    let was_killed = kube.facts.pods.etcd_error.is_none()
        && kills::fault(node, Pod::ApiServer, summary).is_some();
    if waits_for_etcd(node) && !fault.independent && !was_killed {
        let has_quorum = node.host.etcd.is_some_and(|(view, _)| view.quorum.present);
        let first = if has_quorum { "" } else { "repair etcd first; if etcd is healthy, " };
        fault.remedy =
            format!("{first}check that WHO can reach etcd at the API server's `--etcd-servers`")
                .into();
    } else if runs(node, Pod::ApiServer) && !fault.independent && cannot_reach_itself(node) {
        fault.remedy =
            Remedy::from("the API server cannot reach its own port: check the firewall of WHO")
                .by("rrecover exec -b HOSTS -- iptables -S");
    }
    if let Some(error) = &kube.facts.pods.etcd_error {
        fault.evidence.insert(0, format!("the API server cannot connect to etcd: {error}"));
    } else if fault.evidence.is_empty() || runs(node, Pod::ApiServer) {
        fault.evidence.insert(0, seen);
    }
    Some(fault.into())
}

/// Whether an API server that does not answer has crashed. One that exits because etcd does not answer has not.
fn crashes(node: &Node<'_>) -> bool {
    let restarted = node.kube.logs.get(Pod::ApiServer.name()).is_some_and(|log| log.restarts > 0);
    !waits_for_etcd(node) && (restarted || !runs(node, Pod::ApiServer))
}

/// Whether the host's stacked member has no leader, or the end of the API server's log shows that etcd does not answer.
pub(super) fn waits_for_etcd(node: &Node<'_>) -> bool {
    let etcd = node.host.status.and_then(|status| status.etcd.as_ref());
    let stacked = etcd.filter(|etcd| etcd.deployment == Some(Deployment::Kubeadm));
    let leaderless =
        stacked.is_some_and(|etcd| !etcd.own_view.as_ref().is_ok_and(|own| own.leader.is_some()));
    // etcd's client speaks gRPC, so a failed HTTP request went elsewhere.
    let logged = |text: &&str| api_log(node).any(|line| line.contains(text) && url(line).is_none());
    leaderless || (NO_ETCD.iter().any(logged) && !api_log(node).any(|line| line.contains("x509:")))
}

/// Whether the API server fails to connect to itself, as it has to while it starts.
fn cannot_reach_itself(node: &Node<'_>) -> bool {
    let is_own = |url: &str| ["localhost:", "[::1]:"].iter().any(|host| url.starts_with(host));
    api_log(node).any(|line| line.contains("dial tcp") && url(line).is_some_and(is_own))
}

/// Returns the end of the API server's log.
fn api_log<'a>(node: &'a Node<'_>) -> impl Iterator<Item = &'a String> {
    node.kube.logs.get(Pod::ApiServer.name()).into_iter().flat_map(|log| &log.tail)
}

/// Returns what follows `https://` in Go's error of an HTTP request, such as `Get "https://…": …`.
fn url(line: &str) -> Option<&str> {
    let (before, url) = line.split_once("\"https://")?;
    let method = before.trim_end_matches('\\');
    ["Get ", "Post ", "Put "].iter().any(|name| method.ends_with(name)).then_some(url)
}

/// A controller reads some of its files only after it has become the leader, so one that has just started with a damaged
/// file is about to exit. Otherwise a running controller is not checked further here: its lease shows whether it works.
pub(super) fn controller(node: &Node<'_>, pod: Pod) -> Option<State> {
    let (facts, name) = (&node.kube.facts, pod.name());
    let is_known = facts.pods.static_pod_path.is_some() && is_expected(node, pod);
    let has_damage =
        facts.manifests_of(name).any(|manifest| unusable(node, pod, manifest).is_some());
    let is_down =
        started(node, pod).is_none_or(|at| facts.system.now - at < UNPROVEN && has_damage);
    (is_known && is_down).then_some(())?;
    let mut fault = failure(node, pod, &format!("{name} is down on WHO"));
    if fault.evidence.is_empty() {
        fault.evidence.push(format!("{name} does not stay running"));
    }
    Some(fault.into())
}

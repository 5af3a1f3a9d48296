//! Builds the summary sentence and the advice of the Kubernetes diagnosis.

use super::super::words::{are, listed};
use super::components::in_short;
use super::{KubeFinding, KubeVerdict, KubeView, NodeVerdict};

/// The description and advice for each verdict, root causes first. `WHO` and `ARE` are placeholders for the hosts and
/// the verb.
const TOLD: &[(NodeVerdict, &str, &str)] = &[
    (NodeVerdict::HostDown, "WHO ARE unreachable", "bring WHO back online"),
    (NodeVerdict::DiskFull, "the disk of WHO is full", "free up disk space on WHO"),
    (
        NodeVerdict::CertExpired,
        "certificates on WHO have expired",
        "check that the clock of WHO is right, then `rrecover play recover-certificates`",
    ),
    (
        NodeVerdict::RuntimeDown,
        "the container runtime is down on WHO",
        "start the container runtime on WHO",
    ),
    (
        NodeVerdict::KubeletDown,
        "the kubelet is down on WHO",
        "start the kubelet: `rrecover exec -b HOSTS -- systemctl start kubelet`",
    ),
    (
        NodeVerdict::ApiServerCrash,
        "the API server crashes on WHO",
        "edit /etc/kubernetes/manifests/kube-apiserver.yaml on WHO to fix the API server's last logged error",
    ),
    (
        NodeVerdict::ApiServerDown,
        "the API server is not ready on WHO",
        "repair etcd first: the API server on WHO depends on etcd",
    ),
    (
        NodeVerdict::CutOff,
        "WHO cannot reach any API server over the network",
        "restore the network between WHO and the control plane",
    ),
    (
        NodeVerdict::NotJoined,
        "WHO ARE running a kubelet, but not registered as a node",
        "restart the kubelet, which registers the node: `rrecover exec -b HOSTS -- systemctl restart kubelet`",
    ),
    (NodeVerdict::NotReady, "WHO ARE not ready", "see why with `kubectl describe node NODES`"),
    (
        NodeVerdict::Denied,
        "WHO can't be probed",
        "fix the access to WHO, or retry if the probe timed out",
    ),
    (
        NodeVerdict::ServingWithoutSsh,
        "there is no SSH access to WHO, whose node is ready",
        "restore SSH access to WHO",
    ),
    (
        NodeVerdict::Unlisted,
        "WHO ARE in the cluster, but not in the inventory",
        "add WHO to the inventory, or delete the node: `kubectl delete node NODES`",
    ),
];

fn with(findings: &[KubeFinding], verdict: NodeVerdict) -> Vec<&KubeFinding> {
    findings.iter().filter(|finding| finding.verdict == verdict).collect()
}

/// Fills the placeholders of a message with the hosts and nodes of these findings.
pub(super) fn fill(text: &str, findings: &[&KubeFinding]) -> String {
    let hosts = findings.iter().map(|one| one.host.as_ref().unwrap_or(&one.node).clone());
    let hosts: Vec<String> = hosts.collect();
    let nodes: Vec<&str> = findings.iter().map(|one| one.node.as_str()).collect();
    text.replace("WHO", &listed(&hosts, "and"))
        .replace("ARE", are(hosts.len(), "is", "are"))
        .replace("HOSTS", &hosts.join(","))
        .replace("NODES", &nodes.join(" "))
}

pub(super) fn sentence(
    kube_view: &KubeView<'_>,
    verdict: KubeVerdict,
    findings: &[KubeFinding],
) -> String {
    let wanted = kube_view.wanted.nodes.iter().filter(|node| node.control_plane).count();
    let count = format!("{} of {wanted} API servers ready", kube_view.ready_apis().count());
    let fresh = (NodeVerdict::Fresh, "WHO ARE not a node yet", "");
    let told: Vec<String> = TOLD
        .iter()
        .chain([&fresh])
        .map(|(verdict, words, _)| (with(findings, *verdict), *words))
        .filter(|(hosts, _)| !hosts.is_empty())
        .map(|(hosts, words)| fill(words, &hosts))
        .chain(Some(in_short(kube_view.outages())).filter(|outages| !outages.is_empty()))
        .chain(kube_view.clients_of_lost())
        .collect();
    let told = told.join("; ");
    match verdict {
        KubeVerdict::Ok => format!("Kubernetes is healthy: {count}, every node is ready"),
        KubeVerdict::Degraded if told.is_empty() => {
            let declared: Vec<&KubeFinding> =
                findings.iter().filter(|finding| finding.declared_broken).collect();
            if declared.is_empty() {
                return format!("Kubernetes works ({count}), but some hosts can't be probed");
            }
            let but = fill("but WHO ARE still marked broken", &declared);
            format!("Kubernetes is healthy: {count}, {but}")
        }
        KubeVerdict::Degraded => format!("Kubernetes works ({count}), but is degraded: {told}"),
        KubeVerdict::ApiDown => format!("the Kubernetes API is down ({count}): {told}"),
        KubeVerdict::Unknown => {
            "the state of Kubernetes is unknown: no control-plane host can be probed".to_owned()
        }
    }
}

/// Returns the advice for all findings, root causes first.
pub(super) fn next(
    kube_view: &KubeView<'_>,
    verdict: KubeVerdict,
    findings: &[KubeFinding],
) -> String {
    let mut steps: Vec<String> = TOLD
        .iter()
        .map(|(verdict, _, step)| (with(findings, *verdict), *step))
        .filter(|(hosts, _)| !hosts.is_empty())
        .map(|(hosts, step)| fill(step, &hosts))
        .collect();
    let (planes, workers): (Vec<&KubeFinding>, Vec<&KubeFinding>) =
        with(findings, NodeVerdict::Fresh).into_iter().partition(|one| one.control_plane);
    for (hosts, playbook) in [(planes, "recover-control-plane"), (workers, "scale")] {
        if !hosts.is_empty() {
            steps.push(fill(&format!("add WHO to Kubernetes: `rrecover play {playbook}`"), &hosts));
        }
    }
    let well = |one: &&KubeFinding| one.declared_broken && one.verdict == NodeVerdict::Healthy;
    steps.extend(findings.iter().filter(well).map(|one| {
        fill("WHO is healthy, but still marked broken: `rrecover inventory unmark WHO`", &[one])
    }));
    if steps.is_empty() && !kube_view.outages().is_empty() {
        steps.push("see why with `kubectl get pods --all-namespaces -o wide`".to_owned());
    }
    if verdict == KubeVerdict::Ok {
        let differs = |one: &&KubeFinding| {
            let seen = one.host.as_ref().and_then(|host| kube_view.status.hosts.get(host)?.kube());
            seen.is_some_and(|kube| !kube_view.lacks(kube).is_empty())
        };
        let differ: Vec<&KubeFinding> = findings.iter().filter(differs).collect();
        let step = "configure WHO like the other control planes, for example by running the installer again";
        steps.extend((!differ.is_empty()).then(|| fill(step, &differ)));
        steps.extend(kube_view.renewal(findings));
    }
    steps.join("; ")
}

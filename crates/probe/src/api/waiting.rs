//! Tells the workloads and pods that wait for the cluster from those that wait for something of their own, such as an
//! image, a volume or more room than any node has.

use super::objects::{condition, each, full_name, seconds, text};
use crate::scrubber::redact_quote;
use rrecover_state::kube::activity::{Awaited, Waiting};
use rrecover_state::kube::status::NodeView;
use serde_json::Value;

/// After how many seconds a controller or the scheduler has acted on a new object.
const PATIENCE: i64 = 20;
/// The same for a kubelet, which may be starting many pods.
const PATIENCE_WITH_KUBELET: i64 = 45;
/// How many objects a controller or the scheduler handles in a second, at the least.
const RATE: usize = 10;
/// The most objects that are kept for each thing that is awaited, and the most pods whose events are read.
const MOST: usize = 5;

/// Lower-case parts of the errors with which a node fails to create any sandbox. Other errors of a network plugin may be
/// about one pod's annotations.
const OF_NODE: [&str; 11] = [
    "sandbox image",
    "cgroup",
    "resolv",
    "failed to find plugin",
    "not initialized",
    "no such file",
    "connection refused",
    "unauthorized",
    "timeout",
    "no ip addresses available",
    "already has an ip address",
];

/// Returns what a pod that does not run yet waits for, with the message of its scheduler.
pub fn awaited_by_pod(pod: &Value) -> (Awaited, Option<String>) {
    let scheduled = condition(pod, "PodScheduled");
    match (text(pod, "/spec/nodeName"), scheduled["message"].as_str()) {
        ("", None) => (Awaited::Scheduler, None),
        ("", Some(message)) => {
            let first = message.split(" preemption:").next().unwrap_or(message);
            (Awaited::Node, Some(redact_quote(first)))
        }
        _ if pod["status"]["startTime"].is_null() => (Awaited::Kubelet, None),
        _ => (Awaited::Sandbox, None),
    }
}

fn age(object: &Value, time: &str, now: i64) -> Option<i64> {
    object["metadata"]["deletionTimestamp"].is_null().then(|| Some(now - seconds(time)?))?
}

/// Keeps the objects that have waited for longer than it takes to handle all of them, the youngest first.
fn overdue<T>(mut all: Vec<T>, seconds: impl Fn(&T) -> i64, patience: i64) -> Vec<T> {
    let backlog = i64::try_from(all.len() / RATE).unwrap_or_default();
    all.retain(|it| seconds(it) >= patience + backlog);
    all.sort_by_key(seconds);
    all.truncate(MOST);
    all
}

/// Returns the workloads on which no controller has ever acted. Each comes with its kind.
pub(super) fn workloads<'a>(
    all: impl Iterator<Item = (&'a str, &'a Value)>,
    now: i64,
) -> Vec<Waiting> {
    let unseen = all.filter(|(_, it)| it["status"]["observedGeneration"].is_null());
    let waiting = unseen.filter_map(|(kind, it)| {
        Some(Waiting {
            object: format!("{kind} {}", full_name(it)),
            awaited: Awaited::Controller,
            seconds: age(it, text(it, "/metadata/creationTimestamp"), now)?,
            node: None,
            message: None,
        })
    });
    overdue(waiting.collect(), |it| it.seconds, PATIENCE)
}

/// Returns those of the pending pods that may wait for the cluster. For [`Awaited::Sandbox`], their events have to tell.
pub(super) fn pods<'a>(
    all: &'a [Value],
    nodes: &[NodeView],
    now: i64,
) -> Vec<(&'a Value, Waiting)> {
    let ready = nodes.iter().filter(|it| it.ready == "True").map(|it| it.name.as_str());
    let ready: std::collections::HashSet<&str> = ready.collect();
    let waiting = |pod: &'a Value| {
        let ((awaited, message), node) = (awaited_by_pod(pod), text(pod, "/spec/nodeName"));
        let counts = match awaited {
            Awaited::Scheduler => {
                pod["spec"]["schedulerName"] == "default-scheduler"
                    && pod["spec"]["schedulingGates"].is_null()
            }
            Awaited::Node => message.as_ref().is_some_and(|it| is_only_taints(it)),
            _ => {
                let is_static =
                    each(pod, "/metadata/ownerReferences").any(|it| it["kind"] == "Node");
                let has_sandbox = condition(pod, "PodReadyToStartContainers")["status"] == "True";
                ready.contains(node) && !is_static && !has_sandbox
            }
        };
        let scheduled = condition(pod, "PodScheduled")["lastTransitionTime"].as_str();
        let seconds = age(pod, scheduled.unwrap_or(text(pod, "/metadata/creationTimestamp")), now)?;
        let (object, node) =
            (format!("pod {}", full_name(pod)), (!node.is_empty()).then(|| node.into()));
        counts.then_some((pod, Waiting { object, awaited, seconds, node, message }))
    };
    let all: Vec<_> = all.iter().filter_map(waiting).collect();
    let stages = [
        (Awaited::Scheduler, PATIENCE),
        (Awaited::Node, PATIENCE),
        (Awaited::Kubelet, PATIENCE_WITH_KUBELET),
        (Awaited::Sandbox, PATIENCE),
    ];
    let of_stage = |(awaited, patience)| {
        let own = all.iter().filter(|it| it.1.awaited == awaited).cloned();
        overdue(own.collect(), |it| it.1.seconds, patience)
    };
    stages.into_iter().flat_map(of_stage).collect()
}

/// Whether the scheduler has ruled out every node because of a taint or a cordon.
fn is_only_taints(message: &str) -> bool {
    let reasons = message.split_once(": ").map_or("", |it| it.1);
    reasons.split(", ").all(|it| it.contains("taint") || it.contains("unschedulable"))
}

/// Returns the last warning among a pod's events, if it would be the same for any pod on that node.
pub(super) fn fault_of_node(events: &[Value]) -> Option<String> {
    let warnings = events.iter().filter(|it| it["type"] == "Warning");
    let last = warnings.max_by_key(|it| text(it, "/lastTimestamp"))?;
    let message = text(last, "/message");
    let is_of_node = match text(last, "/reason") {
        "NetworkNotReady" => true,
        "FailedMount" => message.contains("\"kube-api-access-"),
        "FailedCreatePodSandBox" => {
            let message = message.to_lowercase();
            OF_NODE.iter().any(|it| message.contains(it)) && !message.contains("network-attachment")
        }
        _ => false,
    };
    is_of_node.then(|| redact_quote(message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const BORN: &str = "1970-01-01T00:00:00Z";

    fn awaited(pod: &Value, now: i64) -> Vec<Awaited> {
        let mut pod = pod.clone();
        pod["metadata"]["creationTimestamp"] = BORN.into();
        let nodes = [NodeView { name: "up".into(), ready: "True".into(), ..NodeView::default() }];
        pods(&[pod], &nodes, now).iter().map(|it| it.1.awaited).collect()
    }

    #[test]
    fn a_pod_counts_only_if_it_has_waited_for_the_cluster() {
        let refused = |why: &str| {
            let message = format!("0/2 nodes are available: {why}. preemption: 0/2, Insufficient");
            json!({"status": {"conditions": [{"type": "PodScheduled", "message": message}]}})
        };
        let started = |has_sandbox| {
            let conditions = json!([{"type": "PodReadyToStartContainers", "status": has_sandbox}]);
            json!({"spec": {"nodeName": "up"}, "status": {"startTime": BORN, "conditions": conditions}})
        };
        for (pod, expected) in [
            (json!({"spec": {"schedulerName": "default-scheduler"}}), Some(Awaited::Scheduler)),
            (json!({"spec": {"schedulerName": "batch"}}), None),
            (json!({"spec": {"schedulerName": "default-scheduler", "schedulingGates": []}}), None),
            (
                refused("1 node(s) had untolerated taint {a: }, 1 node(s) were unschedulable"),
                Some(Awaited::Node),
            ),
            (refused("1 Insufficient cpu, 1 node(s) had untolerated taint {a: }"), None),
            (json!({"spec": {"nodeName": "up"}}), Some(Awaited::Kubelet)),
            (json!({"spec": {"nodeName": "down"}}), None),
            (started("False"), Some(Awaited::Sandbox)),
            (started("True"), None),
        ] {
            assert_eq!(awaited(&pod, 60), Vec::from_iter(expected), "{pod}");
            assert_eq!(awaited(&pod, 10), [], "{pod}");
        }
    }

    #[test]
    fn a_backlog_gets_the_time_that_it_takes() {
        let new = json!({"metadata": {"creationTimestamp": BORN}, "status": {}});
        let seen =
            json!({"metadata": {"creationTimestamp": BORN}, "status": {"observedGeneration": 1}});
        let waiting =
            |object, count| workloads(std::iter::repeat_n(("Deployment", object), count), 30);
        assert_eq!(
            [waiting(&new, 1), waiting(&new, 200), waiting(&seen, 1)].map(|it| it.len()),
            [1, 0, 0]
        );
    }

    #[test]
    fn only_the_last_warning_tells_whether_the_node_is_at_fault() {
        let event = |at: u8, reason, message| json!({"type": "Warning", "lastTimestamp": at.to_string(), "reason": reason, "message": message});
        let network =
            event(1, "FailedCreatePodSandBox", "failed to setup network: failed to find plugin");
        let own = event(
            1,
            "FailedCreatePodSandBox",
            "failed to setup network: resource is unreasonably small",
        );
        assert_eq!(fault_of_node(&[own]), None);
        assert!(fault_of_node(std::slice::from_ref(&network)).is_some());
        assert_eq!(
            fault_of_node(&[event(2, "FailedMount", "secret \"a\" not found"), network]),
            None
        );
        assert_eq!(
            fault_of_node(&[event(1, "FailedCreatePodSandBox", "no runtime for \"kata\"")]),
            None
        );
    }
}

//! Shows that a new pod runs: creates a Deployment of an image that a node has, waits for its pod, and deletes it.

use super::session::Session;
use futures_util::future::join_all;
use rrecover_base::error::Failure;
use rrecover_base::quote;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_probe::scrubber::redact_quote;
use rrecover_probe::{ApiServer, awaited_by_pod};
use rrecover_ssh::Pool;
use rrecover_state::kube::activity::{Awaited, Canary, Waiting};
use rrecover_state::kube::adapt::file_name;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The label of every canary's objects.
const LABEL: (&str, &str) = ("app.kubernetes.io/name", "rrecover-canary");
/// The label whose value tells one canary from another.
const INSTANCE: &str = "app.kubernetes.io/instance";
const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/default/deployments";
const REPLICA_SETS: &str = "/apis/apps/v1/namespaces/default/replicasets";
const PODS: &str = "/api/v1/namespaces/default/pods";
/// The pause between two looks at the pod.
const PAUSE: Duration = Duration::from_millis(500);
/// How many seconds a diagnosis waits for the pod.
const IN_DIAGNOSIS: u32 = 60;
/// After how many seconds a canary counts as left by a command that was killed. It then goes with the next.
const ABANDONED: i64 = 600;
/// How many nodes are asked for their images.
const MOST_NODES: usize = 3;

impl Session {
    /// Adds the result of a canary to a probe. If its pod does not run, probes again while that waits.
    pub async fn with_canary(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        status: ClusterStatus,
    ) -> Result<ClusterStatus, Failure> {
        let mut later = None;
        let probe = async || later = Some(Box::pin(self.observe_promptly(pool, wanted)).await);
        let (result, leftover) = run(pool, wanted, &status, IN_DIAGNOSIS, probe).await.unzip();
        leftover.flatten().inspect(|it| self.console.talk(it));
        Ok(ClusterStatus { canary: result, ..later.transpose()?.unwrap_or(status) })
    }
}

/// Returns the result, and a warning if the canary could not be deleted; `None` if the cluster has no ready API server
/// or no nodes. `on_failure` is called while the objects still exist.
pub(super) async fn run(
    pool: &Pool,
    wanted: &WantedCluster,
    status: &ClusterStatus,
    seconds: u32,
    on_failure: impl AsyncFnOnce(),
) -> Option<(Canary, Option<String>)> {
    let cluster = KubeView::new(wanted, status);
    let host = cluster.ready_apis().next().filter(|_| !cluster.nodes().is_empty())?;
    let kube = status.hosts.get(host)?.kube()?;
    let unchecked = |why: &str| Some((Canary::NotChecked(why.to_owned()), None));
    let Some(api) = ApiServer::of_any(pool.connect(host).await.ok()?, pool.run_as(host), kube)
    else {
        return unchecked("no host has an administrator's kubeconfig");
    };
    let (placed, has_network, mut names) = tokio::join!(
        placement(&api, &cluster),
        has_pod_network(&api),
        abandoned(&api, cluster.now())
    );
    let Some((image, nodes)) = placed else {
        return unchecked("no node that takes pods lists a sandbox image");
    };
    let name = format!("{}-{}", LABEL.1, &ulid::Ulid::generate().to_string().to_lowercase()[18..]);
    let object = deployment(&name, &image, &nodes, has_network);
    let result = match api.call(&format!("create --raw {DEPLOYMENTS} -f -"), Some(object)).await {
        Ok(_) => wait(&api, &name, seconds).await,
        Err(error) if is_policy(&error) => return unchecked(&error),
        Err(error) => Canary::Failed(waiting(&name, (Awaited::Controller, Some(error)), 0)),
    };
    if matches!(result, Canary::Failed(_)) {
        on_failure().await;
    }
    names.push(name);
    Some((result, delete(&api, &names).await))
}

/// Returns the names of the canaries that are too old to belong to a command that still runs.
async fn abandoned(api: &ApiServer, now: i64) -> Vec<String> {
    let list = api
        .get(&format!("{DEPLOYMENTS}?labelSelector={}={}", LABEL.0, LABEL.1))
        .await
        .unwrap_or_default();
    let name = |it: &Value| {
        let created: jiff::Timestamp =
            it["metadata"]["creationTimestamp"].as_str()?.parse().ok()?;
        let name = it["metadata"]["labels"][INSTANCE].as_str()?;
        (now - created.as_second() > ABANDONED).then(|| name.to_owned())
    };
    list["items"].as_array().into_iter().flatten().filter_map(name).collect()
}

/// Returns a sandbox image, which only sleeps, and nodes that have it. Workers are preferred, unless their hosts have a fault.
async fn placement(api: &ApiServer, cluster: &KubeView<'_>) -> Option<(String, Vec<String>)> {
    let mut nodes: Vec<_> = cluster
        .nodes()
        .iter()
        .filter(|it| {
            it.ready == "True"
                && !it.unschedulable
                && it.pressures.is_empty()
                && it.taints.is_empty()
        })
        .collect();
    let stranded = cluster.stranded_nodes();
    if nodes.iter().any(|it| !stranded.contains(&it.name)) {
        nodes.retain(|it| !stranded.contains(&it.name));
    }
    nodes.sort_by_key(|it| it.control_plane);
    // A node lists only its largest images, and a control plane has few.
    for batch in [nodes.chunks(MOST_NODES).next()?, nodes.rchunks(1).next()?] {
        let objects = join_all(
            batch.iter().map(async |it| api.get(&format!("/api/v1/nodes/{}", it.name)).await),
        )
        .await;
        let found = batch
            .iter()
            .zip(&objects)
            .filter_map(|(node, it)| Some((node, sandbox_image(it.as_ref().ok()?)?)));
        let found: Vec<_> = found.collect();
        if let Some((first, image)) = found.first() {
            let alike = found
                .iter()
                .filter(|it| it.1 == *image && it.0.control_plane == first.control_plane);
            return Some(((*image).to_owned(), alike.map(|it| it.0.name.clone()).collect()));
        }
    }
    None
}

fn sandbox_image(node: &Value) -> Option<&str> {
    let names = node["status"]["images"].as_array()?.iter().filter_map(|it| it["names"].as_array());
    let is_pause =
        |name: &&str| file_name(name).split_once(':').is_some_and(|it| it.0.ends_with("pause"));
    names.flatten().filter_map(Value::as_str).find(is_pause)
}

/// A cluster in which no pod uses the pod network is built without one. Kubernetes before 1.28 rejects the question.
async fn has_pod_network(api: &ApiServer) -> bool {
    let list = api.get("/api/v1/pods?limit=1&fieldSelector=spec.hostNetwork=false").await;
    list.ok().is_none_or(|it| it["items"].as_array().is_none_or(|all| !all.is_empty()))
}

/// Returns a Deployment that preempts no pod. With a pod network, the strictest Pod Security Standard allows it.
fn deployment(name: &str, image: &str, nodes: &[String], has_network: bool) -> Value {
    let labels = json!({LABEL.0: LABEL.1, INSTANCE: name});
    let term = |node| json!({"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]});
    let required = json!({"nodeSelectorTerms": Vec::from_iter(nodes.iter().map(term))});
    let container = json!({
        "name": "canary",
        "image": image,
        "imagePullPolicy": "IfNotPresent",
        "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}},
    });
    let pod = json!({
        "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}},
        "tolerations": [{"operator": "Exists", "effect": "NoSchedule"}],
        "securityContext": {"runAsNonRoot": true, "runAsUser": 65535, "seccompProfile": {"type": "RuntimeDefault"}},
        "hostNetwork": !has_network,
        "terminationGracePeriodSeconds": 0,
        "containers": [container],
    });
    json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "labels": labels},
        "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}},
    })
}

/// Whether an error is the verdict of a policy or a quota, and not a failure to admit the object.
fn is_policy(error: &str) -> bool {
    ["orbidden", "denied", "is invalid"].iter().any(|it| error.contains(it))
        && !["failed calling webhook", "serviceaccount"].iter().any(|it| error.contains(it))
}

fn waiting(name: &str, (awaited, message): (Awaited, Option<String>), seconds: i64) -> Waiting {
    Waiting { object: format!("the canary default/{name}"), awaited, seconds, node: None, message }
}

async fn wait(api: &ApiServer, name: &str, seconds: u32) -> Canary {
    let end = Instant::now() + Duration::from_secs(seconds.into());
    let mut last = Canary::NotChecked("the API server has not listed its pod".to_owned());
    let mut pod_name = None;
    loop {
        sleep(PAUSE).await;
        if let Ok(list) = api.get(&format!("{PODS}?labelSelector={INSTANCE}={name}")).await {
            let pod = &list["items"][0];
            let deployment = if pod.is_null() {
                match api.get(&format!("{DEPLOYMENTS}/{name}")).await {
                    Err(error) if error.contains("not found") => {
                        return Canary::NotChecked("somebody else has deleted it".to_owned());
                    }
                    found => found.ok(),
                }
            } else {
                None
            };
            last = judged(name, (pod, &deployment.unwrap_or_default()), seconds.into());
            if !matches!(last, Canary::Failed(_)) {
                return last;
            }
            pod_name = pod["metadata"]["name"].as_str().map(str::to_owned);
        }
        if Instant::now() >= end {
            if let (Canary::Failed(waiting @ Waiting { message: None, .. }), Some(pod)) =
                (&mut last, pod_name)
            {
                waiting.message = last_warning(api, &pod).await;
            }
            return last;
        }
    }
}

/// Returns the message of the last warning among a pod's events, redacted.
async fn last_warning(api: &ApiServer, pod: &str) -> Option<String> {
    let selector = format!("type=Warning,involvedObject.name={pod}");
    let list = api
        .get(&format!("/api/v1/namespaces/default/events?fieldSelector={selector}"))
        .await
        .ok()?;
    list["items"].as_array()?.last()?["message"].as_str().map(redact_quote)
}

/// Returns the result if the canary ended now, after so many seconds. Until it has a pod, its Deployment tells why.
fn judged(name: &str, (pod, deployment): (&Value, &Value), seconds: i64) -> Canary {
    if pod.is_null() {
        let mut conditions = deployment["status"]["conditions"].as_array().into_iter().flatten();
        let failure = conditions.find(|it| it["type"] == "ReplicaFailure");
        return match failure.and_then(|it| it["message"].as_str()).map(redact_quote) {
            Some(error) if is_policy(&error) => Canary::NotChecked(error),
            error => Canary::Failed(waiting(name, (Awaited::Controller, error), seconds)),
        };
    }
    let (node, (awaited, message)) = (pod["spec"]["nodeName"].as_str(), awaited_by_pod(pod));
    let statuses =
        ["initContainerStatuses", "containerStatuses"].map(|it| pod["status"][it].as_array());
    let mut reasons = statuses
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|it| it["state"]["waiting"]["reason"].as_str());
    let is_full =
        |message: &&String| ["Insufficient", "Too many pods"].iter().any(|it| message.contains(it));
    if pod["status"]["phase"] == "Running" {
        Canary::Ran(node.unwrap_or_default().to_owned())
    } else if let Some(reason) = reasons.find(|it| it.contains("Image")) {
        // A policy may have the image pulled anyway.
        Canary::NotChecked(format!("its node has not got the image: {reason}"))
    } else if let Some(message) = message.as_ref().filter(is_full) {
        Canary::NotChecked(format!("its nodes are full: {message}"))
    } else {
        Canary::Failed(Waiting {
            node: node.map(str::to_owned),
            ..waiting(name, (awaited, message), seconds)
        })
    }
}

/// Deletes these canaries, without relying on the garbage collector. Returns a warning if that fails.
async fn delete(api: &ApiServer, names: &[String]) -> Option<String> {
    let selector = format!("{}={}", LABEL.0, LABEL.1);
    for path in [DEPLOYMENTS, REPLICA_SETS, PODS] {
        let path =
            quote(&format!("{path}?labelSelector={selector},{INSTANCE}+in+({})", names.join(",")));
        if let Err(error) = api.call(&format!("delete --raw {path}"), None).await {
            let command =
                format!("kubectl delete deployments --namespace default --selector {selector}");
            return Some(format!("warning: the canary is left ({error}): `{command}`"));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state(pod: &Value, deployment: &Value) -> String {
        match judged("a", (pod, deployment), 9) {
            Canary::Ran(node) => format!("ran on {node}"),
            Canary::NotChecked(_) => "not checked".to_owned(),
            Canary::Failed(it) => format!("{:?}", it.awaited),
        }
    }

    #[test]
    fn a_policy_leaves_the_canary_unchecked_and_a_failure_of_admission_does_not() {
        for (message, expected) in [
            ("pods \"a\" is forbidden: failed quota: must specify limits.cpu", "not checked"),
            ("admission webhook \"a\" denied the request", "not checked"),
            ("Internal error occurred: failed calling webhook \"a\": refused", "Controller"),
            ("pods \"a\" is forbidden: serviceaccount \"default\" not found", "Controller"),
        ] {
            let conditions = json!([{"type": "ReplicaFailure", "message": message}]);
            assert_eq!(
                state(&Value::Null, &json!({"status": {"conditions": conditions}})),
                expected
            );
        }
    }

    #[test]
    fn a_pod_is_judged_by_what_it_waits_for() {
        let on_node = |status| json!({"spec": {"nodeName": "n"}, "status": status});
        let waits = |reason| json!({"startTime": "", "containerStatuses": [{"state": {"waiting": {"reason": reason}}}]});
        let full = json!([{"type": "PodScheduled", "message": "0/1 nodes are available: 1 Too many pods"}]);
        for (pod, expected) in [
            (json!({}), "Scheduler"),
            (json!({"status": {"conditions": full}}), "not checked"),
            (on_node(json!({})), "Kubelet"),
            (on_node(waits("ContainerCreating")), "Sandbox"),
            (on_node(waits("ErrImagePull")), "not checked"),
            (on_node(json!({"phase": "Running"})), "ran on n"),
        ] {
            assert_eq!(state(&pod, &Value::Null), expected, "{pod}");
        }
    }
}

//! Asks an API server for the evidence that its cluster does its work. No request stores anything.

use super::objects::{DAEMON_SETS, Objects, document, each, text};
use super::readiness::AT_ONCE;
use super::session::{Request, Session};
use super::{Questions, waiting};
use crate::collector::{Asked, Run, all};
use crate::scrubber::redact_quote;
use rrecover_state::kube::activity::{Activity, ApiService, Awaited, Denial, Waiting};
use rrecover_state::kube::permissions::{PERMISSIONS, Permission};
use rrecover_state::kube::status::NodeView;
use rrecover_state::url::{bracketed, host_of};
use serde_json::{Value, json};

/// These are lists, because a host without an administrator's kubeconfig asks as the controller manager, which may only list.
const ENDPOINTS: &str = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?fieldSelector=metadata.name=kubernetes";
const SERVICE: &str = "/api/v1/namespaces/default/services?fieldSelector=metadata.name=kubernetes";
const PRIORITY_LEVELS: &str = "/debug/api_priority_and_fairness/dump_priority_levels";
const BINDINGS: &str = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings";
/// The lists of workloads, by kind. In a large cluster they are samples.
const WORKLOADS: [(&str, &str); 2] = [
    ("Deployment", "/apis/apps/v1/deployments?pretty=true&limit=100"),
    ("ReplicaSet", "/apis/apps/v1/replicasets?pretty=true&limit=100"),
];
/// This list comes from the server's cache, because etcd would have to be read whole.
const PENDING: &str =
    "/api/v1/pods?pretty=true&resourceVersion=0&fieldSelector=status.phase=Pending";

/// The fields that are large, or may have an application's secrets.
const BULK: &str = r#"^ *"(managedFields|annotations|labels|template|selector|containers|initContainers|volumes|tolerations|affinity|containerStatuses)": [[{]$"#;

/// Returns the request that asks whether a permission is granted.
fn review(permission: &Permission) -> Request {
    let Permission { subject, verb, resource, .. } = permission;
    let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
    let (resource, group) = resource.split_once('.').unwrap_or((resource, ""));
    let attributes =
        json!({"verb": verb, "group": group, "resource": resource, "subresource": subresource});
    let is_group = permission.kubeadm_role.is_some();
    let groups =
        Vec::from_iter(is_group.then_some(*subject).into_iter().chain(["system:authenticated"]));
    let user = if is_group { "rrecover-probe" } else { subject };
    let spec = json!({"user": user, "groups": groups, "resourceAttributes": attributes});
    let object = json!({"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "spec": spec});
    let request =
        Request::post("/apis/authorization.k8s.io/v1/subjectaccessreviews", object.to_string());
    Request { seconds: None, ..request }
}

fn requests() -> Vec<Request> {
    let first = [ENDPOINTS, SERVICE, PRIORITY_LEVELS].map(Request::get);
    let lists = WORKLOADS.map(|it| it.1).into_iter().chain([PENDING]).map(Request::get);
    first.into_iter().chain(PERMISSIONS.iter().map(review)).chain(lists).collect()
}

fn object(session: &Session<'_>, request: &Request) -> Asked<Option<Value>> {
    Ok(session.fetch(request)?.as_deref().and_then(document))
}

/// Returns the items of a list; `None` if the answer is none.
fn items(session: &Session<'_>, path: &str) -> Asked<Option<Vec<Value>>> {
    let list = object(session, &Request::get(path))?.filter(|it| it.get("items").is_some());
    Ok(list.map(|it| each(&it, "/items").cloned().collect()))
}

impl Questions<'_> {
    /// Sends the requests alongside those for the server's readiness, but gives up unless the first is answered at once.
    pub(super) fn activity_at_once(&self) -> Asked<Session<'_>> {
        let mut requests = requests();
        requests[0].seconds = Some(AT_ONCE.to_owned());
        Session::without(BULK, self, requests)
    }

    /// Returns the evidence. `early` is from [`Self::activity_at_once`], and `now` is the host's time.
    pub(super) fn activity<'a>(
        &'a self,
        early: Session<'a>,
        objects: &Objects,
        nodes: &[NodeView],
        now: i64,
    ) -> Asked<Activity> {
        let has_begun = early.response(&Request::get(ENDPOINTS)).is_some();
        let session = if has_begun { early } else { Session::without(BULK, self, requests())? };
        let (waiting, denied) =
            (self.waiting(&session, objects, nodes, now), self.denied(&session, objects));
        let (service, levels) =
            (self.service(&session, objects, nodes), session.fetch(&Request::get(PRIORITY_LEVELS)));
        Ok(Activity {
            waiting: waiting?,
            denied: denied?,
            service: service?,
            overloaded: overloaded(&levels?.unwrap_or_default()),
        })
    }

    fn waiting(
        &self,
        session: &Session<'_>,
        objects: &Objects,
        nodes: &[NodeView],
        now: i64,
    ) -> Asked<Option<Vec<Waiting>>> {
        let (lists, pending) =
            (all(WORKLOADS.map(|it| items(session, it.1))), items(session, PENDING));
        let (Some(lists), Some(pending)) =
            (lists?.into_iter().collect::<Option<Vec<_>>>(), pending?)
        else {
            return Ok(None);
        };
        let kinds = WORKLOADS.iter().zip(&lists).map(|(it, list)| (it.0, &list[..]));
        let kinds = kinds.chain(objects.list(DAEMON_SETS).map(|it| ("DaemonSet", it)));
        let workloads = kinds.flat_map(|(kind, list)| list.iter().map(move |it| (kind, it)));
        let pods = waiting::pods(&pending, nodes, now);
        let events = |(pod, waiting): &(&Value, Waiting)| {
            let [namespace, uid] = ["/metadata/namespace", "/metadata/uid"].map(|it| text(pod, it));
            (waiting.awaited == Awaited::Sandbox).then(|| {
                format!(
                    "/api/v1/namespaces/{namespace}/events?fieldSelector=involvedObject.uid={uid}"
                )
            })
        };
        let requests = pods.iter().filter_map(events).map(|it| Request::get(&it));
        let second = Session::open(self, requests.collect())?;
        let pods = all(pods.iter().map(|pod| {
            let Some(path) = events(pod) else { return Ok(Some(pod.1.clone())) };
            let message = waiting::fault_of_node(&items(&second, &path)?.unwrap_or_default());
            Ok(message.is_some().then(|| Waiting { message, ..pod.1.clone() }))
        }))?;
        Ok(Some(
            waiting::workloads(workloads, now)
                .into_iter()
                .chain(pods.into_iter().flatten())
                .collect(),
        ))
    }

    fn denied(&self, session: &Session<'_>, objects: &Objects) -> Asked<Option<Vec<Denial>>> {
        let answers = all(PERMISSIONS.iter().map(|it| object(session, &review(it))))?;
        let allowed = answers.iter().map(|it| it.as_ref()?["status"]["allowed"].as_bool());
        let Some(allowed) = allowed.collect::<Option<Vec<_>>>() else { return Ok(None) };
        let denied = PERMISSIONS.iter().zip(allowed).filter(|it| !it.1).map(|it| it.0);
        // Only a cluster that kubeadm has built has its bindings.
        let is_of_kubeadm = objects.kubeadm_config().is_some();
        let denied: Vec<_> =
            denied.filter(|it| it.kubeadm_role.is_none() || is_of_kubeadm).collect();
        let request = |it: &Permission| {
            Request::get(&format!("{BINDINGS}?fieldSelector=metadata.name={}", it.binding))
        };
        let second = Session::open(self, denied.iter().map(|it| request(it)).collect())?;
        all(denied.into_iter().map(|it| {
            let has_binding = items(&second, &request(it).path)?.map(|all| !all.is_empty());
            Ok(Denial { request: it.describe(), has_binding })
        }))
        .map(Some)
    }

    fn service(
        &self,
        session: &Session<'_>,
        objects: &Objects,
        nodes: &[NodeView],
    ) -> Asked<Option<ApiService>> {
        let [slice, service] =
            [ENDPOINTS, SERVICE].map(|it| items(session, it).map(|all| all?.pop()));
        let (Some(slice), Some(service)) = (slice?, service?) else { return Ok(None) };
        let at = |address: &str, port: &Value| format!("{}:{port}", bracketed(address));
        let addresses = each(&slice, "/endpoints").map(|it| text(it, "/addresses/0"));
        let endpoints: Vec<_> = addresses.map(|it| at(it, &slice["ports"][0]["port"])).collect();
        // The address of a node is tried as that of its API server. Another may be a load balancer's.
        let is_foreign = |endpoint: &&String| {
            let mut known = nodes.iter().flat_map(|it| &it.addresses).chain(&self.layout.addresses);
            known.all(|it| it != host_of(endpoint))
        };
        let foreign =
            all(endpoints.iter().filter(is_foreign).map(|it| self.unconnected(it.clone())));
        let sets = objects.list(DAEMON_SETS).unwrap_or_default();
        let has_proxy = sets.iter().any(|it| it["metadata"]["name"] == "kube-proxy");
        let own = at(text(&service, "/spec/clusterIP"), &service["spec"]["ports"][0]["port"]);
        let unrouted = if has_proxy { self.unconnected(own)? } else { None };
        Ok(Some(ApiService {
            unreachable: foreign?.into_iter().flatten().collect(),
            endpoints,
            unrouted,
        }))
    }

    /// Returns an address with curl's error, if the host gets no connection to it. No credential is sent.
    fn unconnected(&self, address: String) -> Asked<Option<(String, String)>> {
        let Some((curl, _)) = &self.client.curl else { return Ok(None) };
        let options = "-q -gksS -o /dev/null --connect-timeout 2 -m 3 --url".split(' ');
        let request = Run::of(curl).with(options).with([format!("https://{address}/livez")]);
        let output = self.host.run(request.with_errors().untimed().parallel())?;
        let error = output.lines.concat();
        let has_failed =
            output.status == Some(7) || (output.status == Some(28) && error.contains("onnect"));
        Ok(has_failed.then(|| (address, redact_quote(&error))))
    }
}

/// Describes the priority levels that have requests waiting, and have turned others away.
fn overloaded(dump: &str) -> Vec<String> {
    let mut rows = dump.lines().map(|it| Vec::from_iter(it.split(',').map(str::trim)));
    let header = rows.next().unwrap_or_default();
    let describe = |row: Vec<&str>| {
        let count = |name| row.get(header.iter().position(|it| *it == name)?)?.parse::<u64>().ok();
        let waiting = count("WaitingRequests")?;
        let rejected = count("RejectedRequests")? + count("TimedoutRequests")?;
        // An episode long ago is a small share of all requests.
        (waiting > 0 && rejected * 20 > count("DispatchedRequests")?).then(|| {
            format!(
                "the priority level {} has rejected {rejected} requests, and {waiting} wait",
                row[0]
            )
        })
    };
    rows.filter_map(describe).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_priority_level_is_overloaded_while_requests_wait_and_many_were_rejected() {
        let dump = "PriorityLevelName, WaitingRequests, DispatchedRequests, RejectedRequests, TimedoutRequests\n\
                    system,    7, 100,   9, 1\nnode-high, 0, 100,   9, 1\nworkload-low, 7, 10000, 9, 1\n\
                    exempt, <none>, <none>, <none>, <none>";
        assert_eq!(
            super::overloaded(dump),
            ["the priority level system has rejected 10 requests, and 7 wait"]
        );
    }
}

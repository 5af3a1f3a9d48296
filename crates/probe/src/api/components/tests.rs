//! Judges the components with a stand-in for kubectl.

use super::*;
use crate::api::objects::{API_SERVICES, KUBE_PROXY, LEASES, NODES};
use rrecover_base::quote;
use serde_json::json;

const PODS: &str = "/api/v1/namespaces/s/pods?pretty=true&labelSelector=a=b";

/// A branch of the stand-in that answers a path with these items.
fn answer(path: &str, items: &Value) -> String {
    format!(
        "{}) printf '%s\\n' 'Warning: old' {} ;;\n",
        quote(path),
        quote(&format!("{:#}", json!({"items": items})))
    )
}

/// Probes a cluster with the nodes `up` and `down` at second 90. Other lists are empty unless a branch answers.
fn probed(branches: &str) -> Components {
    let node = |name, ready| {
        json!({
            "metadata": {"annotations": {"a": "bulk"}, "managedFields": [{"bulk": [1]}], "name": name},
            "status": {"conditions": [{"type": "Ready", "status": ready}], "images": ["bulk"]},
        })
    };
    let nodes = answer(NODES, &json!([node("up", "True"), node("down", "Unknown")]));
    let kubectl = format!(
        r#"for path; do :; done; case $path in /readyz*) echo '[+]ping ok' ;; {branches}{nodes} *) echo '{{"items":[]}}' ;; esac"#
    );
    let api =
        rrecover_testing::completed(
            async move { crate::api::tests::asked("exit 1", &kubectl).await },
        );
    assert!(!format!("{:?}", api.objects.list(NODES)).contains("bulk"));
    assert_eq!(api.objects.has(PODS), branches.contains(PODS));
    api.view.unwrap().unwrap().components.unwrap()
}

fn outages(branches: &str) -> Vec<String> {
    let found = probed(branches);
    assert_eq!(found.unchecked, None);
    found.outages.into_iter().map(|outage| outage.name).collect()
}

#[test]
fn an_outage_is_dated_only_by_pods_that_have_all_stopped() {
    let nodes = [NodeView { name: "up".into(), ready: "True".into(), ..NodeView::default() }];
    let old = |ready| Pod { node: "up", ready, since: Some(5) };
    let since = |pods: &[Pod<'_>]| workload("Deployment", "dns", (2, 0), pods, &nodes)[0].since;
    assert_eq!(since(&[old(false)]), Some(5));
    assert_eq!(since(&[old(true)]), None);
    assert_eq!(since(&[old(false), Pod { node: "", ready: false, since: None }]), None);
}

#[test]
fn a_listing_that_fails_or_times_out_has_a_reason() {
    for (branch, reason) in [
        (
            "*nodes*) echo '{\"items\": [}' ;;",
            "an answer of the API server is not a list of objects",
        ),
        ("*) exit 124 ;;", "no answer in time"),
        ("*deployments*) echo Forbidden; exit 1 ;;", "Forbidden"),
    ] {
        assert_eq!(probed(branch).unchecked.as_deref(), Some(reason));
    }
    assert_eq!(read(&Objects::default(), None, None, 0), None);
}

#[test]
fn only_what_applications_miss_is_an_outage() {
    let on = |node, ready| json!({"spec": {"nodeName": node}, "status": {"conditions": [{"type": "Ready", "status": ready}]}});
    let terms = json!({"nodeSelectorTerms": [{"matchFields": [{"values": ["up"]}]}]});
    let pinned = json!({"spec": {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}}});
    for (path, wanted, ready, pods, expected) in [
        (DAEMON_SETS, 2, 1, json!([on("up", "True"), on("down", "False")]), &[][..]),
        (
            DAEMON_SETS,
            2,
            1,
            json!([on("up", "False"), on("down", "True")]),
            &["DaemonSet s/w on up"],
        ),
        (DAEMON_SETS, 2, 1, json!([pinned, on("down", "True")]), &["DaemonSet s/w on up"]),
        (DAEMON_SETS, 2, 0, json!([on("up", "False"), on("down", "False")]), &["DaemonSet s/w"]),
        (DAEMON_SETS, 2, 1, json!([on("up", "True")]), &["DaemonSet s/w"]),
        (DEPLOYMENTS, 2, 1, json!([on("up", "True"), {}]), &[]),
        (DEPLOYMENTS, 1, 0, json!([on("down", "False")]), &["Deployment s/w"]),
    ] {
        let workload = json!([{
            "metadata": {"namespace": "s", "name": "w", "labels": {"k8s-app": "kube-dns"}},
            "spec": {"replicas": wanted, "selector": {"matchLabels": {"a": "b"}}, "template": {"spec": {"hostNetwork": true}}},
            "status": {"desiredNumberScheduled": wanted, "numberReady": ready, "readyReplicas": ready},
        }]);
        assert_eq!(outages(&(answer(path, &workload) + &answer(PODS, &pods))), expected, "{pods}");
    }
}

#[test]
fn an_expired_lease_and_an_unavailable_api_service_are_outages() {
    let lease = |name, renewed| json!({"metadata": {"name": name}, "spec": {"renewTime": renewed, "leaseDurationSeconds": 15}});
    let (recent, old) = ("1970-01-01T00:01:01.000000Z", "1970-01-01T00:00:59.000000Z");
    let leases = json!([
        lease("kube-controller-manager", recent),
        lease("kube-scheduler", old),
        lease("other", old)
    ]);
    assert_eq!(outages(&answer(LEASES, &leases)), ["kube-scheduler"]);
    let service = |name, status| json!({"metadata": {"name": name}, "status": {"conditions": [{"status": status}]}});
    let services = json!([service("v1.apps", "True"), service("v1.metrics", "False")]);
    assert_eq!(outages(&answer(API_SERVICES, &services)), ["APIService v1.metrics"]);
}

#[test]
fn objects_that_name_an_api_server_are_found() {
    let metadata = json!({"namespace": "s", "name": "w"});
    let pod = json!({"containers": [{"env": [{"name": "KUBERNETES_SERVICE_HOST", "value": "a"}]}]});
    let sets = json!([{"metadata": metadata, "spec": {"template": {"spec": pod}}}]);
    let maps = json!([{"metadata": metadata, "data": {"kubeconfig.conf": "- cluster:\n    server: https://b\n"}}]);
    assert_eq!(
        probed(&(answer(DAEMON_SETS, &sets) + &answer(KUBE_PROXY, &maps))).api_clients,
        [("DaemonSet s/w".into(), "a".into()), ("ConfigMap s/w".into(), "https://b".into())]
    );
}

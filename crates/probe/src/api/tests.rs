//! Tests the questions to an API server, with scripts that stand in for curl and kubectl.

use super::client::Sources;
use super::*;
use crate::collector::tests::Directory;
use crate::node::Adaptation;
use rrecover_base::quote;
use rrecover_state::layout::{Located, Origin};
use serde_json::json;

/// Asks at second 90.
pub(super) async fn asked(curl: &str, kubectl: &str) -> Api {
    let place = Directory::with(&[(
        "admin.conf",
        "certificate-authority: a\nclient-certificate: b\nclient-key: c\n",
    )]);
    for (name, code) in [("curl", curl), ("kubectl", kubectl), ("date", "echo 90:+0000")] {
        place.tool(name, code);
    }
    let layout = KubeLayout {
        kubeconfig: Located::new(place.path("admin.conf"), Origin::File, ""),
        ..KubeLayout::default()
    };
    let sources = Sources { layout: &layout, adaptation: &Adaptation::default(), server: None };
    let read = |host: &Answers| {
        let client = &sources.client(host)?.unwrap();
        Questions { host, layout: &layout, client, patience: 60, patience_at_first: Ok(60) }.ask()
    };
    place.read(read).await
}

/// Returns a curl that answers each URL by these branches of a `case`, and then with an empty list.
fn curl(branches: &str) -> String {
    format!(
        r#"for url; do
            code=200
            case $url in https://*) ;; *) continue ;; esac
            case $url in {branches} *readyz*) echo '[+]ping ok' ;; *) echo '{{"items":[]}}' ;; esac
            printf '\n<end> %s\n' $code
        done"#
    )
}

fn branch(pattern: &str, body: &serde_json::Value) -> String {
    format!("{pattern}) printf %s {} ;;", quote(&format!("{body:#}")))
}

#[tokio::test]
async fn a_healthy_server_answers_all_to_curl() {
    let addresses = json!([{"type": "Hostname", "address": "node2"}, {"type": "InternalIP", "address": "10.0.0.2"}]);
    let nodes = json!({"items": [
        {"metadata": {"labels": {"node-role.kubernetes.io/master": ""}}, "status": {"nodeInfo": {"kubeletVersion": "v1.19.1"}}},
        {"spec": {"unschedulable": true}, "status": {"addresses": addresses}},
    ]});
    let branches = [
        branch("*/nodes*", &nodes),
        branch("*/kube-system?pretty*", &json!({"metadata": {"uid": "u-1"}})),
        branch(
            "*signingrequests*",
            &json!({"rows": [{"cells": ["a", "Pending"]}, {"cells": ["Pending", "Approved"]}]}),
        ),
        "*/pods?dry*) code=403; echo violates a policy ;;".to_owned(),
    ];
    let api = asked(&curl(&branches.concat()), "exit 1").await;
    let view = api.view.unwrap().unwrap();
    assert_eq!(
        (view.cluster_uid.as_deref(), view.pending_csrs, api.facts.write),
        (Some("u-1"), Some(1), Some(DryRun::Admitted))
    );
    let [first, second] = &view.nodes.unwrap()[..] else { panic!("not two nodes") };
    assert!(
        first.control_plane
            && !first.unschedulable
            && !second.control_plane
            && second.unschedulable
    );
    assert_eq!((&*second.addresses.concat(), &*first.kubelet_version), ("10.0.0.2", "v1.19.1"));
}

#[tokio::test]
async fn a_server_without_etcd_is_asked_nothing_more() {
    let branches = r"*readyz*) code=500; printf '[+]ping ok\n[-]etcd failed: reason withheld\n' ;; *) printf '\n<end> 000'; exit 28 ;;";
    let view = asked(&curl(branches), "echo '[+]kubectl'").await.view.unwrap().unwrap();
    assert_eq!((view.failing, view.nodes), (vec!["etcd".to_owned()], None));
}

#[tokio::test]
async fn a_part_of_a_response_does_not_count() {
    let branches = r#"*/nodes*) printf '{"items":[]}\n<end> 200'; exit 28 ;;"#;
    let view = asked(&curl(branches), "echo timeout; exit 1").await.view.unwrap().unwrap();
    assert_eq!(
        (view.nodes, view.components.unwrap().unchecked.as_deref()),
        (None, Some("timeout"))
    );
}

#[tokio::test]
async fn a_failing_webhook_is_named() {
    let error = "Internal error occurred: failed calling webhook a";
    let kubectl =
        format!(r"case $* in *create*) echo {error}; exit 1 ;; *) printf 'a\tKind/b\n' ;; esac");
    let facts =
        asked(&curl(&format!("*/pods?dry*) code=500; echo {error} ;;")), &kubectl).await.facts;
    assert_eq!(
        (facts.write, &*facts.webhooks["a"]),
        (Some(DryRun::Failed("failed calling webhook a".into())), "kind/b")
    );
}

#[tokio::test]
async fn a_server_that_does_not_answer_says_why() {
    for (curl, kubectl, error, is_of_client) in [
        (
            "exit 7",
            "echo The connection was refused; echo; exit 1",
            "The connection was refused",
            false,
        ),
        // `timeout` ends kubectl without a word.
        ("exit 7", "exit 124", "no answer in time", false),
        ("exit 28", "echo '[+]kubectl'", "no answer in time", false),
        (
            &*curl("*) code=401 ;;"),
            "echo You must be logged in; exit 1",
            "You must be logged in",
            true,
        ),
    ] {
        let api = asked(curl, kubectl).await;
        assert_eq!(
            (api.view, api.facts.admin_error.is_some()),
            (Some(Err(error.to_owned())), is_of_client)
        );
    }
}

//! Tests key IDs against openssl, and the edits of both ConfigMaps.

use super::*;
use crate::testing::task;
use rrecover_testing::etcd::context;
use rrecover_testing::fake::FakeConnection;
use serde_json::{Value, json};
use std::sync::Arc;

/// Appends a new key to `sa.pub`, and prints the header of its tokens.
const NEW_KEY: &str = r#"url() { base64 | tr '+/' '-_' | tr -d '=\n'; }
openssl genrsa 2048 | openssl rsa -pubout >key.pub && cat key.pub >>sa.pub || exit
id=$(openssl pkey -pubin -in key.pub -outform DER | openssl dgst -sha256 -binary | url)
printf '{"alg":"RS256","kid":"%s"}' "$id" | url"#;

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn tokens_of_all_keys_but_the_first_are_identified() {
    let directory = tempfile::tempdir().unwrap();
    let context = Context { check: true, ..context("plane", directory.path()) };
    let script = format!("cd {} || exit\n{NEW_KEY}", directory.path().display());
    let mut expected = Vec::new();
    for _ in 0..3 {
        let header = context.must("making a key", &script).await.unwrap().stdout_text();
        expected.push(header[32..84].to_owned());
        let args = json!({"action": "old_keys", "directory": directory.path()});
        let outcome = task(&context, "kube_trust", args).await.unwrap();
        assert_eq!(outcome.values["patterns"], json!(expected[1..]));
    }
}

/// Runs an action on a ConfigMap with this data. Returns the data that is written back, or `null`.
async fn written(action: &str, data: Option<&Value>) -> Result<Value, ModuleError> {
    let answer = match data {
        Some(data) => FakeConnection::says(format!("1\n{}", json!({"data": data}))),
        None => FakeConnection::fails(1, "Error from server (NotFound): not found"),
    };
    let host = rrecover_testing::fake_host("plane")
        .on("cat /pki/ca.crt", FakeConnection::says("CA\n"))
        .on("cat /pki/front-proxy-ca.crt", FakeConnection::says("PROXY\n"))
        .on("get --raw", answer)
        .on("replace --raw", FakeConnection::says(""));
    let (host, directory) = (Arc::new(host), tempfile::tempdir().unwrap());
    let context = Context { connection: host.clone(), ..context("plane", directory.path()) };
    let args = json!({"action": action, "directory": "/pki"});
    let check = Context { check: true, ..context.clone() };
    assert!(task(&check, "kube_trust", args.clone()).await?.skipped && host.sent().is_empty());
    let outcome = task(&context, "kube_trust", args).await?;
    let sent: Value = serde_json::from_slice(&host.sent().pop().unwrap().stdin).unwrap_or_default();
    assert_eq!(outcome.changed, !sent.is_null());
    Ok(sent["data"].clone())
}

#[tokio::test]
async fn only_the_cas_of_a_configmap_are_replaced() {
    let info = |ca: &str| {
        let kubeconfig = format!("    certificate-authority-data: {ca}\n    server: https://a\n");
        json!({"kubeconfig": kubeconfig, "other": "kept"})
    };
    let both = |client: &str, proxy: &str| json!({"client-ca-file": client, "requestheader-client-ca-file": proxy, "other": "kept"});
    for (action, old, new) in [
        ("cluster_info", info("b2+/ZA=="), info("Q0EK")),
        ("aggregation", both("OLD\nCA\n", "OLD\nPROXY\n"), both("CA\n", "PROXY\n")),
    ] {
        assert_eq!(written(action, Some(&old)).await.unwrap(), new);
        assert_eq!(written(action, Some(&new)).await.unwrap(), Value::Null);
    }
    assert_eq!(written("cluster_info", None).await.unwrap(), Value::Null);
    assert!(written("aggregation", None).await.is_err());
}

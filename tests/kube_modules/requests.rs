//! Tests that `kube_csr` approves the certificate requests of expected kubelets, and no others.

use crate::servers::Servers;
use serde_json::{Value, json};
use std::process::Command;
use std::time::Duration;

slow!(expected_nodes_get_their_certificates_and_nobody_else_does);

const PATH: &str = "/apis/certificates.k8s.io/v1/certificatesigningrequests";

impl Servers {
    /// Asks for a certificate as that user does.
    fn ask(&self, name: &str, user: &str, node: &str, serving: Option<&str>) {
        let subject = format!("/O=system:nodes/CN=system:node:{node}");
        let mut openssl = Command::new("openssl");
        openssl.args(["req", "-new", "-nodes", "-newkey", "ec", "-pkeyopt"]);
        openssl.args(["ec_paramgen_curve:prime256v1", "-keyout", "/dev/null", "-subj", &subject]);
        if let Some(names) = serving {
            openssl.args(["-addext", &format!("subjectAltName={names}")]);
        }
        let request = openssl.output().unwrap().stdout;
        let (signer, usage) = match serving {
            Some(_) => ("kubernetes.io/kubelet-serving", "server auth"),
            None => ("kubernetes.io/kube-apiserver-client-kubelet", "client auth"),
        };
        let object = json!({
            "apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest",
            "metadata": {"name": name},
            "spec": {
                "request": base64(&request),
                "signerName": signer,
                "usages": ["digital signature", "key encipherment", usage],
            },
        });
        let group = if user.starts_with("system:node:") { "nodes" } else { "bootstrappers" };
        let group = format!("--as-group=system:{group}");
        let words = ["--as", user, &group, "--as-group=system:authenticated", "create", "-f", "-"];
        self.must(&words, &object.to_string());
    }

    /// How a request stands: its condition, and whether a certificate was issued.
    fn stands(&self, name: &str) -> (String, bool) {
        let status = self.get(&format!("{PATH}/{name}"))["status"].clone();
        let condition = status["conditions"][0]["type"].as_str().unwrap_or("Pending").to_owned();
        (condition, status["certificate"].is_string())
    }
}

/// As the API wants bytes.
fn base64(bytes: &[u8]) -> String {
    use std::io::Write as _;
    let mut base64 = Command::new("base64")
        .arg("-w0")
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    base64.stdin.take().unwrap().write_all(bytes).unwrap();
    String::from_utf8(base64.wait_with_output().unwrap().stdout).unwrap()
}

fn reasons(outcome: &rrecover_playbook::modules::Outcome) -> Vec<String> {
    let refused = outcome.values["refused"].as_array().unwrap().iter();
    let text = |one: &Value, key: &str| one[key].as_str().unwrap().to_owned();
    refused.map(|one| format!("{}: {}", text(one, "name"), text(one, "reason"))).collect()
}

async fn expected_nodes_get_their_certificates_and_nobody_else_does() {
    let servers = Servers::with_controllers();
    servers.must(
        &[
            "create",
            "clusterrolebinding",
            "bootstrap",
            "--clusterrole=system:node-bootstrapper",
            "--group=system:bootstrappers",
        ],
        "",
    );
    servers.node("w1");
    only_what_is_expected_is_approved(&servers).await;
    both_are_waited_for(&servers).await;
    what_does_not_come_is_told(&servers).await;
}

async fn only_what_is_expected_is_approved(servers: &Servers) {
    let token = "system:bootstrap:abcdef";
    servers.ask("good", token, "w1", None);
    servers.ask("foreign", token, "w2", None);
    servers.ask("stolen", "system:node:w2", "w1", None);
    servers.ask("wide", "system:node:w1", "w1", Some("DNS:w1,IP:10.0.0.1,IP:10.0.0.9"));
    let args = json!({"nodes": ["w1"]});
    let would = servers.checked("kube_csr", args.clone()).await;
    assert!(
        would.changed && would.msg.starts_with("would approve: client certificate of w1"),
        "{would:?}"
    );

    let first = servers.done("kube_csr", args.clone()).await;
    assert!(first.changed, "{first:?}");
    assert_eq!(first.values["approved"], json!([{"name": "good", "node": "w1", "kind": "client"}]));
    let reasons = reasons(&first);
    assert_eq!(reasons.len(), 3, "{reasons:?}");
    assert!(reasons[0].starts_with("foreign: `w2` is not one of"), "{reasons:?}");
    assert!(reasons[1].starts_with("stolen: `system:node:w2` may not"), "{reasons:?}");
    assert!(reasons[2].starts_with("wide: the request names `10.0.0.9`"), "{reasons:?}");
    for name in ["foreign", "stolen", "wide"] {
        assert_eq!(servers.stands(name), ("Pending".to_owned(), false));
    }
    let second = servers.done("kube_csr", args).await;
    assert!(!second.changed && servers.stands("good").0 == "Approved", "{second:?}");
}

async fn both_are_waited_for(servers: &Servers) {
    let args = json!({
        "nodes": {"w1": "10.0.0.1"}, "wait_for": ["client", "serving"], "deadline": 60,
    });
    let waiting = servers.done("kube_csr", args.clone());
    // As a kubelet does, which asks for the second with the first.
    let asking = async {
        tokio::time::sleep(Duration::from_secs(2)).await;
        servers.ask("serving", "system:node:w1", "w1", Some("DNS:w1,IP:10.0.0.1"));
    };
    let (outcome, ()) = tokio::join!(waiting, asking);
    assert!(outcome.changed, "{outcome:?}");
    assert_eq!(servers.stands("good"), ("Approved".to_owned(), true));
    assert_eq!(servers.stands("serving"), ("Approved".to_owned(), true));
    let again = servers.done("kube_csr", args).await;
    assert!(!again.changed, "{again:?}");
}

async fn what_does_not_come_is_told(servers: &Servers) {
    let wait = |more: Value| {
        let mut args = json!({"wait_for": "client", "deadline": 1});
        for (key, value) in more.as_object().unwrap() {
            args[key] = value.clone();
        }
        servers.task("kube_csr", args)
    };
    let outcome = wait(json!({"nodes": ["w1", "w3"]})).await.unwrap();
    assert!(outcome.failed && outcome.msg.contains("`w3` has not requested"), "{outcome:?}");
    assert!(!outcome.msg.contains("`w1` has not"), "{outcome:?}");
    // What an earlier try left behind is not what this one waits for.
    let outcome = wait(json!({"nodes": ["w1"], "since": "2100-01-01T00:00:00Z"})).await.unwrap();
    assert!(outcome.failed && outcome.msg.contains("`w1` has not requested"), "{outcome:?}");
    servers.must(&["certificate", "deny", "foreign"], "");
    let outcome = servers.done("kube_csr", json!({"nodes": ["w2"]})).await;
    assert!(!outcome.changed && !reasons(&outcome)[0].starts_with("foreign"), "{outcome:?}");
}

use super::arguments::WantedApproval;
use super::rules::{Csr, Nodes, Purpose};
use crate::{Args, ModuleError};
use base64::Engine as _;
use serde_json::{Value, json};
use std::process::Command;

/// A request as a kubelet makes one: base64 of PEM. `extensions` are lines of openssl's `-addext`.
fn request(subject: &str, extensions: &[&str]) -> String {
    let mut openssl = Command::new("openssl");
    openssl.args(["req", "-new", "-nodes", "-newkey", "ec", "-pkeyopt"]);
    openssl.args(["ec_paramgen_curve:prime256v1", "-keyout", "/dev/null", "-subj", subject]);
    openssl.args(extensions.iter().flat_map(|extension| ["-addext", extension]));
    let output = openssl.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    base64::engine::general_purpose::STANDARD.encode(output.stdout)
}

const W1: &str = "/O=system:nodes/CN=system:node:w1";
const NAMES: &str = "subjectAltName=DNS:W1,IP:10.0.0.1,IP:2001:db8::1";

fn client() -> Value {
    json!({
        "metadata": {"name": "csr-x7", "creationTimestamp": "2026-01-01T00:00:00Z"},
        "spec": {
            "request": request(W1, &[]),
            "signerName": "kubernetes.io/kube-apiserver-client-kubelet",
            "username": "system:bootstrap:abcdef",
            "usages": ["digital signature", "key encipherment", "client auth"],
        },
        "status": {},
    })
}

fn serving(names: &str) -> Value {
    let mut csr = client();
    csr["spec"]["request"] = json!(request(W1, &[names]));
    csr["spec"]["signerName"] = json!("kubernetes.io/kubelet-serving");
    csr["spec"]["username"] = json!("system:node:w1");
    csr["spec"]["usages"] = json!(["digital signature", "server auth", "key encipherment"]);
    csr
}

/// The same with one part of `spec` another.
fn but(mut csr: Value, key: &str, value: impl Into<Value>) -> Value {
    csr["spec"][key] = value.into();
    csr
}

fn judge_at(csr: &Value, now: &str) -> Result<Purpose, String> {
    let nodes = Nodes::from([
        ("w1".to_owned(), vec!["10.0.0.1".to_owned(), "2001:DB8:0::1".to_owned()]),
        ("w10".to_owned(), vec!["10.0.0.10".to_owned(), "w10.lan".to_owned()]),
    ]);
    let csr = Csr::read(csr).unwrap();
    csr.judge(&nodes, now.parse().unwrap()).map(|(node, purpose)| {
        assert_eq!(node, "w1");
        purpose
    })
}

fn judge(csr: &Value) -> Result<Purpose, String> {
    judge_at(csr, "2026-01-01T00:59:59Z")
}

/// Each of these is refused, and says why.
fn refused(cases: &[(&str, Value)]) {
    for (reason, csr) in cases {
        let got = judge(csr);
        assert!(got.as_ref().is_err_and(|got| got.contains(reason)), "{got:?}, not `{reason}`");
    }
}

#[test]
fn the_requests_of_kubelets_are_approved() {
    assert_eq!(judge(&client()), Ok(Purpose::Client));
    for requestor in [
        "system:node:w1",
        "system:serviceaccount:openshift-machine-config-operator:node-bootstrapper",
    ] {
        assert_eq!(judge(&but(client(), "username", requestor)), Ok(Purpose::Client));
    }
    // Since 1.27 without `key encipherment` when the key is not RSA.
    let usages = json!(["client auth", "digital signature"]);
    assert_eq!(judge(&but(client(), "usages", usages)), Ok(Purpose::Client));
    assert_eq!(judge(&serving(NAMES)), Ok(Purpose::Serving));
    assert_eq!(judge(&serving("subjectAltName=IP:10.0.0.1")), Ok(Purpose::Serving));
}

#[test]
fn whoever_asks_for_somebody_else_or_is_unknown_is_refused() {
    let asks = |username: &str| but(client(), "username", username);
    let subject = |subject: &str| but(client(), "request", request(subject, &[]));
    refused(&[
        ("may not request", asks("system:node:w10")),
        ("may not request", asks("system:bootstrap:")),
        ("may not request", asks("kubernetes-admin")),
        ("may not request", asks("")),
        ("may not request", asks("system:serviceaccount:kube-system:node-bootstrapper")),
        ("may not request", but(serving(NAMES), "username", "system:bootstrap:abcdef")),
        ("`w2` is not one of", subject("/O=system:nodes/CN=system:node:w2")),
        ("is not `system:node:NAME`", subject("/O=system:nodes/CN=system:node:")),
        ("is not `system:node:NAME`", subject("/O=system:nodes/CN=kubernetes-admin")),
        ("one common name", subject("/O=system:nodes/CN=system:node:w1/CN=system:node:w10")),
        ("one common name", subject("/O=system:nodes")),
        ("organization is `system:masters`", subject("/O=system:masters/CN=system:node:w1")),
        ("organization is", subject("/O=system:nodes/O=system:masters/CN=system:node:w1")),
        ("organization is ``", subject("/CN=system:node:w1")),
        ("2.5.4.11", subject("/O=system:nodes/OU=x/CN=system:node:w1")),
    ]);
}

#[test]
fn another_use_or_signer_is_refused() {
    let uses = |usages: Value| but(client(), "usages", usages);
    refused(&[
        ("requested usages", uses(json!(["digital signature", "client auth", "server auth"]))),
        ("requested usages", uses(json!(["client auth", "key encipherment"]))),
        ("requested usages", uses(json!([]))),
        ("requested usages", uses(json!(["any"]))),
        (
            "not a kubelet signer",
            but(client(), "signerName", "kubernetes.io/kube-apiserver-client"),
        ),
        ("not a kubelet signer", but(client(), "signerName", "kubernetes.io/legacy-unknown")),
        ("not a kubelet signer", but(client(), "signerName", "")),
        ("requested usages", but(client(), "signerName", "kubernetes.io/kubelet-serving")),
    ]);
}

#[test]
fn names_that_the_node_has_not_are_refused() {
    let names = |names: &str| serving(&format!("subjectAltName={names}"));
    refused(&[
        ("`10.0.0.10`", names("DNS:w1,IP:10.0.0.10")),
        ("`w10.lan`", names("DNS:w10.lan,IP:10.0.0.1")),
        ("`kubernetes`", names("DNS:w1,DNS:kubernetes")),
        ("`*`", names("DNS:*")),
        ("neither a DNS name", names("DNS:w1,email:a@b.c")),
        ("neither a DNS name", names("DNS:w1,URI:spiffe://x")),
        ("no DNS name or IP", but(serving(NAMES), "request", request(W1, &[]))),
        ("must not have subject", but(client(), "request", request(W1, &[NAMES]))),
        ("more than subject", but(client(), "request", request(W1, &["keyUsage=keyCertSign"]))),
        (
            "more than subject",
            but(serving(NAMES), "request", request(W1, &[NAMES, "basicConstraints=CA:TRUE"])),
        ),
    ]);
}

#[test]
fn what_is_old_or_cannot_be_read_is_refused() {
    assert!(judge_at(&client(), "2026-01-01T01:00:00Z").unwrap_err().contains("60 minutes"));
    assert!(judge_at(&client(), "2025-12-31T23:58:00Z").unwrap_err().contains("future"));
    assert_eq!(judge_at(&client(), "2025-12-31T23:59:30Z"), Ok(Purpose::Client));
    let encode = |text: &str| base64::engine::general_purpose::STANDARD.encode(text);
    refused(&[
        ("not base64", but(client(), "request", "%")),
        ("not PKCS#10", but(client(), "request", encode("hello"))),
        ("not PKCS#10", but(client(), "request", "")),
    ]);
    let mut timeless = client();
    timeless["metadata"].as_object_mut().unwrap().remove("creationTimestamp");
    refused(&[("no creation time", timeless)]);
}

/// As kubelets 1.20 made them: three when they joined, one for a serving certificate.
#[test]
fn requests_that_real_kubelets_made_are_understood() {
    let list: Value = serde_json::from_str(include_str!("recorded.json")).unwrap();
    let addresses = |last: u8| vec![format!("10.213.1.{last}")];
    let nodes: Nodes =
        (1..=3).map(|number| (format!("node{number}"), addresses(10 + number))).collect();
    let mut seen = Vec::new();
    for object in list["items"].as_array().unwrap() {
        let csr = Csr::read(object).unwrap();
        let soon = csr.created.unwrap() + jiff::SignedDuration::from_secs(20);
        seen.push(csr.judge(&nodes, soon).unwrap());
        assert!(csr.approved() && csr.issued && !csr.pending());
        let late = csr.created.unwrap() + jiff::SignedDuration::from_hours(1);
        assert!(csr.judge(&nodes, late).is_err());
        assert!(csr.judge(&Nodes::new(), soon).unwrap_err().contains("not one of the expected"));
    }
    seen.sort();
    let client = |name: &str| (name.to_owned(), Purpose::Client);
    let serving = ("node2".to_owned(), Purpose::Serving);
    assert_eq!(seen, [client("node1"), client("node2"), serving, client("node3")]);
}

#[test]
fn a_request_that_was_tampered_with_is_read_or_refused_and_never_panics() {
    let engine = base64::engine::general_purpose::STANDARD;
    let pem = engine.decode(request(W1, &[NAMES])).unwrap();
    let pem = String::from_utf8(pem).unwrap();
    let body: String = pem.lines().filter(|line| !line.starts_with('-')).collect();
    let der = engine.decode(body).unwrap();
    for place in 0..der.len() {
        for bit in 0..8 {
            let mut other = der.clone();
            other[place] ^= 1 << bit;
            let lines = engine.encode(&other);
            let lines: Vec<&str> = (0..lines.len())
                .step_by(64)
                .map(|start| &lines[start..lines.len().min(start + 64)])
                .collect();
            let text = format!(
                "-----BEGIN CERTIFICATE REQUEST-----\n{}\n-----END CERTIFICATE REQUEST-----\n",
                lines.join("\n")
            );
            let _ = super::request::Request::read(&engine.encode(text));
        }
    }
}

#[test]
fn pending_is_what_has_no_condition() {
    let with = |status: Value| {
        let mut csr = client();
        csr["status"] = status;
        Csr::read(&csr).unwrap()
    };
    let said = |kind: &str| json!({"conditions": [{"type": kind, "status": "True"}]});
    assert!(with(json!({})).pending() && with(json!({"conditions": []})).pending());
    for kind in ["Approved", "Denied", "Failed"] {
        assert!(!with(said(kind)).pending());
        assert_eq!(with(said(kind)).approved(), kind == "Approved");
    }
    assert!(with(json!({"certificate": "LS0t"})).issued && !with(json!({})).issued);
    let mut bare = client();
    bare.as_object_mut().unwrap().remove("status");
    assert!(Csr::read(&bare).unwrap().pending());
}

#[test]
fn arguments_are_read_strictly() {
    let read = |args: Value| WantedApproval::read(&Args(args.as_object().unwrap().clone()));
    let wanted = read(json!({
        "nodes": {"w1": ["10.0.0.1", "w1.lan"], "w2": "10.0.0.2, w2", "w3": null},
        "wait_for": "client,serving",
        "since": "1767225600",
    }))
    .unwrap();
    assert_eq!(wanted.nodes["w1"], ["10.0.0.1", "w1.lan"]);
    assert_eq!(wanted.nodes["w2"], ["10.0.0.2", "w2"]);
    assert!(wanted.nodes["w3"].is_empty() && wanted.waits());
    assert!(wanted.recent("2026-01-01T00:00:00Z".parse().ok()));
    assert!(!wanted.recent("2025-12-31T23:59:59Z".parse().ok()) && !wanted.recent(None));
    let wanted = read(json!({"nodes": "w1,w2", "since": "2026-01-01T00:00:00Z"})).unwrap();
    assert_eq!(wanted.nodes.len(), 2);
    assert!(!wanted.waits() && wanted.deadline.as_secs() == 600);
    for wrong in [
        json!({"nodes": []}),
        json!({"nodes": ["W1"]}),
        json!({"nodes": ["w1"], "wait_for": ["both"]}),
        json!({"nodes": ["w1"], "since": "yesterday"}),
        json!({"nodes": ["w1"], "deadline": "soon"}),
    ] {
        let got = read(wrong.clone());
        assert!(matches!(got, Err(ModuleError::Argument { .. })), "{wrong}: {got:?}");
    }
}

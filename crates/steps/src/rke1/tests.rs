use super::*;
use crate::certificate_reissue::tests::{MAKE, sh};
use crate::testing::task;
use rrecover_testing::etcd::context;
use serde_json::json;

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn what_ended_is_renewed_in_both_files_and_all_else_stays() {
    let directory = tempfile::tempdir().unwrap();
    let place = directory.path();
    sh(MAKE, place);
    let ended = sh("openssl x509 -in \"$1/admin.crt\"", place);
    let good = sh("openssl x509 -in \"$1/other.crt\"", place);
    let config = |pem: &str| format!("client-certificate-data: {}\n", STANDARD.encode(pem));
    let state = |pem: &str| {
        let entry =
            |pem: &str| json!({"certificatePEM": pem, "keyPEM": "key", "config": config(pem)});
        let bundle =
            json!({"kube-admin": entry(pem), "kube-node": entry(&good), "kube-ca": entry(pem)});
        let both = json!({"rkeConfig": {"nodes": []}, "certificatesBundle": bundle});
        serde_json::to_string_pretty(&json!({"desiredState": both, "currentState": both})).unwrap()
    };
    let (file, kubeconfig) = (place.join("prod.rkestate"), place.join("kube_config_prod.YML"));
    let args = json!({"file": file, "authorities": {"one": [place.join("ca.crt")]}});
    let run = async || task(&context("one", place), "rke_state", args.clone()).await.unwrap();
    let missing = run().await;
    assert_eq!((missing.changed, &missing.values["missing"]), (false, &json!(true)));

    std::fs::write(&file, state(&ended)).unwrap();
    std::fs::write(&kubeconfig, config(&ended)).unwrap();
    assert_eq!(run().await.msg, "renewed kube-admin");
    let now = std::fs::read_to_string(&file).unwrap();
    let read: Value = serde_json::from_str(&now).unwrap();
    let new = &read["currentState"]["certificatesBundle"]["kube-admin"]["certificatePEM"];
    let new = new.as_str().unwrap();
    assert_eq!(now, state(new));
    assert_eq!(std::fs::read_to_string(&kubeconfig).unwrap(), config(new));
    std::fs::write(place.join("new"), new).unwrap();
    sh("openssl verify -CAfile \"$1/ca.crt\" \"$1/new\"", place);
    let kept = place.join("run-here/prod.rkestate");
    assert_eq!(std::fs::read_to_string(kept).unwrap(), state(&ended));
    assert!(!run().await.changed);
}

#[tokio::test]
async fn hosts_that_rke_has_to_add_anew_are_forgotten() {
    let directory = tempfile::tempdir().unwrap();
    let node = |address: &str, name: &str| json!({"address": address, "hostnameOverride": name});
    let nodes =
        [node("192.0.2.1", "One"), node("192.0.2.2", "192.0.2.2"), node("192.0.2.3", "three")];
    let state = |current: &[Value]| {
        let state = json!({
            "desiredState": {"rkeConfig": {"nodes": nodes}},
            "currentState": {"rkeConfig": {"nodes": current, "other": "a<b"}, "encryptionConfig": ""},
        });
        serde_json::to_string_pretty(&state).unwrap()
    };
    let file = directory.path().join("cluster.rkestate");
    let args = json!({"file": file, "forget": ["one", "192.0.2.2"]});
    let run = async || {
        task(&context("three", directory.path()), "rke_nodes", args.clone()).await.unwrap()
    };
    assert_eq!(run().await.values["missing"], json!(true));
    std::fs::write(&file, state(&nodes)).unwrap();
    assert_eq!(run().await.msg, "took one, 192.0.2.2 out of the current state in RKE's state file");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), state(&nodes[2..]));
    assert!(!run().await.changed);
}

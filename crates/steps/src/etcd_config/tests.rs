use super::adapt::{Identity, adapt, relocate, split};
use crate::ModuleError;
use crate::testing::task;
use rrecover_state::layout::{Configuration, Facts, File};
use rrecover_state::paths::EtcdPaths;
use rrecover_testing::etcd::context;
use serde_json::json;

/// The configuration of a host with this environment file.
fn of(text: &str) -> Configuration {
    let mut facts = Facts::default();
    facts.files.insert("/etc/etcd.env".to_owned(), File::new(text.as_bytes(), None));
    Configuration::find(&facts, &EtcdPaths::default())
}

/// As Kubespray writes it.
const PEER: &str = "\
# Environment file for etcd 3.5
ETCD_DATA_DIR=/var/lib/etcd
ETCD_ADVERTISE_CLIENT_URLS=https://10.0.0.1:2379
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://10.0.0.1:2380
ETCD_INITIAL_CLUSTER_STATE=existing
ETCD_LISTEN_CLIENT_URLS=https://10.0.0.1:2379,https://127.0.0.1:2379
ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd
ETCD_LISTEN_PEER_URLS=https://10.0.0.1:2380
ETCD_LISTEN_CLIENT_HTTP_URLS=https://10.0.0.1:2382
ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381
ETCD_NAME=etcd1
ETCD_INITIAL_CLUSTER=etcd1=https://10.0.0.1:2380
ETCD_FORCE_NEW_CLUSTER=true
# TLS settings
ETCD_TRUSTED_CA_FILE=/etc/ssl/etcd/ssl/ca.pem
ETCD_CERT_FILE=/etc/ssl/etcd/ssl/member-node1.pem
ETCD_KEY_FILE=/etc/ssl/etcd/ssl/member-node1-key.pem
ETCD_PEER_CERT_FILE=/etc/ssl/etcd/ssl/member-node10.pem
# CLI settings
ETCDCTL_KEY=/etc/ssl/etcd/ssl/admin-node1-key.pem
";

#[test]
fn a_joining_host_takes_its_peers_settings_and_makes_them_its_own() {
    let mut identity = Identity {
        hosts: vec![("node1".into(), "node2".into())],
        name: "etcd2".into(),
        peer_url: "https://10.0.0.2:2380".into(),
        client_url: "https://10.0.0.2:2379".into(),
        listen_address: None,
    };
    let mut file = of(PEER);
    adapt(&mut file, &identity).unwrap();
    let expected = PEER
        .replace("10.0.0.1:2379", "10.0.0.2:2379")
        .replace("10.0.0.1:2382", "10.0.0.2:2382")
        .replace("LISTEN_PEER_URLS=https://10.0.0.1", "LISTEN_PEER_URLS=https://10.0.0.2")
        .replace("ADVERTISE_PEER_URLS=https://10.0.0.1", "ADVERTISE_PEER_URLS=https://10.0.0.2")
        .replace("ETCD_NAME=etcd1", "ETCD_NAME=etcd2")
        .replace("member-node1.pem", "member-node2.pem")
        .replace("-node1-key.pem", "-node2-key.pem");
    assert_eq!(
        file.facts().files["/etc/etcd.env"].text,
        expected,
        "node10's certificate is not node1's"
    );

    identity.listen_address = Some("fd00::2".into());
    let mut file = of(PEER);
    adapt(&mut file, &identity).unwrap();
    assert_eq!(file.get("ETCD_LISTEN_PEER_URLS").unwrap(), "https://[fd00::2]:2380");
}

#[test]
fn a_host_that_joins_again_listens_where_the_inventory_has_it_now() {
    let listens = |text: &str, peer_url: &str, address: Option<&str>| {
        let mut file = of(text);
        relocate(&mut file, peer_url, address).unwrap();
        ["ETCD_LISTEN_PEER_URLS", "ETCD_LISTEN_CLIENT_URLS"]
            .map(|key| file.get(key).unwrap())
            .join(" ")
    };
    let new = "https://10.0.0.7:2380";
    let moved = "https://10.0.0.7:2380 https://10.0.0.7:2379,https://127.0.0.1:2379";
    assert_eq!(listens(PEER, new, None), moved);
    assert_eq!(listens(PEER, "https://etcd.example:2380", Some("10.0.0.7")), moved);
    // Behind a translated address it goes on listening at its own.
    let translated =
        PEER.replace("ADVERTISE_PEER_URLS=https://10.0.0.1", "ADVERTISE_PEER_URLS=https://9.9.9.9");
    assert!(listens(&translated, new, None).starts_with("https://10.0.0.1:2380 "));
    // An operator's own choice of several.
    let several = PEER.replace(
        "LISTEN_PEER_URLS=https://10.0.0.1:2380",
        "LISTEN_PEER_URLS=https://10.0.0.1:2380,https://10.1.0.1:2380",
    );
    assert!(
        listens(&several, new, Some("10.0.0.7"))
            .starts_with("https://10.0.0.1:2380,https://10.1.0.1:2380 ")
    );
}

#[tokio::test]
async fn a_setting_is_changed_once_and_the_old_file_is_kept() {
    use std::os::unix::fs::PermissionsExt as _;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("etcd.env");
    std::fs::write(&path, PEER).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o604)).unwrap();
    let mut context = context("node1", directory.path());
    let state = directory.path().join("state");
    let args = json!({
        "env_file": path, "remote_dir": state,
        "set": {"ETCD_INITIAL_CLUSTER_TOKEN": "new", "ETCD_INITIAL_CLUSTER": "a=https://x:1,b=https://y:1"},
    });
    context.check = true;
    let would = task(&context, "etcd_config", args.clone()).await.unwrap();
    assert!(would.changed && would.diff.contains("+ETCD_INITIAL_CLUSTER_TOKEN=new"), "{would:?}");
    assert_eq!(std::fs::read_to_string(&path).unwrap(), PEER);
    assert!(!state.exists());

    context.check = false;
    assert!(task(&context, "etcd_config", args.clone()).await.unwrap().changed);
    let expected = PEER
        .replace("TOKEN=k8s_etcd", "TOKEN=new")
        .replace("CLUSTER=etcd1=https://10.0.0.1:2380", "CLUSTER=a=https://x:1,b=https://y:1")
        .replace("ETCD_FORCE_NEW_CLUSTER=true\n", "");
    assert_eq!(std::fs::read_to_string(&path).unwrap(), expected);
    assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o604);
    assert_eq!(std::fs::read_to_string(state.join("01RUN/etcd.env")).unwrap(), PEER);
    assert!(!task(&context, "etcd_config", args).await.unwrap().changed);

    // The copy is the one from before the run, whatever follows.
    let more = json!({"env_file": path, "remote_dir": state, "set": {"ETCD_NAME": "x"}});
    task(&context, "etcd_config", more).await.unwrap();
    assert_eq!(std::fs::read_to_string(state.join("01RUN/etcd.env")).unwrap(), PEER);
}

#[tokio::test]
async fn what_cannot_be_a_setting_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("etcd.env");
    let context = context("node1", directory.path());
    let missing = json!({"env_file": path, "set": {"ETCD_NAME": "a"}});
    let error = task(&context, "etcd_config", missing).await.unwrap_err();
    assert!(error.to_string().contains("is missing"), "{error}");
    // Under check mode the step that brings it has not really been done.
    let check = crate::Context { check: true, ..context.clone() };
    let missing = json!({"env_file": path, "set": {"ETCD_NAME": "a"}});
    let would = task(&check, "etcd_config", missing).await.unwrap();
    assert!(would.changed && would.msg.starts_with("would change"), "{would:?}");
    std::fs::write(&path, PEER).unwrap();
    for set in [json!({"A B": "x"}), json!({"ETCD_NAME": ["x"]}), json!("ETCD_NAME=x")] {
        let args = json!({"env_file": path, "set": set});
        let error = task(&context, "etcd_config", args).await.unwrap_err();
        assert!(matches!(error, ModuleError::Argument { .. }), "{error}");
    }
}

#[tokio::test]
async fn a_static_pods_settings_change_only_while_it_is_stopped() {
    const MANIFEST: &str = "spec:\n  containers:\n  - command:\n    - etcd\n    \
        - --initial-cluster=node1=https://10.0.0.1:2380\n    - --name=node1\n    \
        - --force-new-cluster=true\n    image: k8s.gcr.io/etcd:3.4.13-0\n";
    let directory = tempfile::tempdir().unwrap();
    let (running, stopped) =
        (directory.path().join("manifests/etcd.yaml"), directory.path().join("etcd.yaml.stopped"));
    std::fs::create_dir(running.parent().unwrap()).unwrap();
    std::fs::write(&running, MANIFEST).unwrap();
    let args = json!({
        "manifest_dir": running.parent(), "env_file": directory.path().join("none"),
        "remote_dir": directory.path().join("state"),
        "set": {"ETCD_INITIAL_CLUSTER_STATE": "existing", "ETCD_INITIAL_CLUSTER": "node2=https://x:1"},
    });
    let context = context("node1", directory.path());
    let refused = task(&context, "etcd_config", args.clone()).await.unwrap_err();
    assert!(refused.to_string().contains("would restart etcd"), "{refused}");
    std::fs::rename(&running, &stopped).unwrap();
    assert!(task(&context, "etcd_config", args.clone()).await.unwrap().changed);
    let expected = MANIFEST
        .replace("node1=https://10.0.0.1:2380", "node2=https://x:1")
        .replace("    - --force-new-cluster=true\n", "    - --initial-cluster-state=existing\n");
    assert_eq!(std::fs::read_to_string(&stopped).unwrap(), expected);
    assert!(!task(&context, "etcd_config", args).await.unwrap().changed);
}

#[test]
fn urls_are_taken_apart() {
    assert_eq!(split("https://10.0.0.1:2380").unwrap(), ("https", "10.0.0.1", ":2380"));
    assert_eq!(split("https://[::1]:2380/").unwrap(), ("https", "[::1]", ":2380/"));
    for wrong in ["10.0.0.1", "https://", "https://[::1", "https://:1"] {
        assert!(split(wrong).is_err(), "{wrong}");
    }
}

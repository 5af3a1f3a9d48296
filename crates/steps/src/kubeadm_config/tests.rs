//! Tests edits of configurations recorded from real clusters: 1.20 with external etcd, and later API versions.

use super::edit::{
    EditError, api_server_argument, cluster_configuration, cluster_status, kubeconfig_server,
};
use super::wanted::WantedConfig;
use crate::Args;
use serde_json::{Value, json};

const EXTERNAL: &str = include_str!("recorded/v1beta2-external.yaml");
const STACKED: &str = include_str!("recorded/v1beta3-stacked.yaml");
const LATEST: &str = include_str!("recorded/v1beta4-external.yaml");
const STATUS: &str = include_str!("recorded/cluster-status.yaml");
const CLUSTER_INFO: &str = include_str!("recorded/cluster-info.yaml");
const FILE: &str = include_str!("recorded/file.yaml");

fn urls(hosts: &[&str]) -> Vec<String> {
    hosts.iter().map(|host| format!("https://{host}:2379")).collect()
}

fn etcd(text: &str, hosts: &[&str]) -> Result<String, EditError> {
    cluster_configuration(text, Some(&urls(hosts)), None)
}

#[test]
fn endpoints_change_in_their_lines_and_every_other_byte_stays() {
    let line = |host: &str| format!("    - https://{host}:2379\n");
    let (one, two, three) = (line("10.213.0.11"), line("10.213.0.12"), line("10.213.0.13"));
    let all = format!("{one}{two}{three}");
    for text in [EXTERNAL, FILE] {
        assert!(text.contains(&all));
        for (hosts, lines) in [
            (&["10.213.0.12", "10.213.0.13"][..], format!("{two}{three}")),
            (&["10.213.0.13", "10.213.0.11"], format!("{one}{three}")),
            (&["10.213.0.12"], two.clone()),
            (
                &["10.213.0.11", "10.213.0.12", "10.213.0.14"],
                format!("{one}{two}{}", line("10.213.0.14")),
            ),
            (&["10.213.0.21", "10.213.0.22"], line("10.213.0.21") + &line("10.213.0.22")),
        ] {
            assert_eq!(etcd(text, hosts).unwrap(), text.replace(&all, &lines), "{hosts:?}");
        }
        // The order is no difference.
        let same = ["10.213.0.13", "10.213.0.11", "10.213.0.12"];
        assert_eq!(etcd(text, &same).unwrap(), text);
    }
    let text = etcd(LATEST, &["[fd00::2]", "[fd00::3]"]).unwrap();
    let expected = LATEST
        .replace("    - https://[fd00::1]:2379\n", "")
        .replace("[fd00::2]:2379\n", "[fd00::2]:2379\n    - https://[fd00::3]:2379\n");
    assert_eq!(text, expected);
}

#[test]
fn the_endpoints_for_health_checks_follow_with_their_own_port() {
    let text = |endpoints: &str, http: &str| {
        format!(
            "kind: ClusterConfiguration\netcd:\n  external:\n    endpoints:\n{endpoints}    httpEndpoints:\n{http}"
        )
    };
    let list = |urls: &[&str]| format!("    - {}\n", urls.join("\n    - "));
    let both = list(&["https://a:2379", "https://b:2379"]);
    let changed = list(&["https://b:2379", "https://c:2379"]);
    assert_eq!(etcd(&text(&both, &both), &["b", "c"]).unwrap(), text(&changed, &changed));
    let apart = text(&both, &list(&["http://a:2382", "http://b:2382"]));
    let expected = text(&changed, &list(&["http://b:2382", "http://c:2382"]));
    assert_eq!(etcd(&apart, &["b", "c"]).unwrap(), expected);
    assert_eq!(etcd(&expected, &["b", "c"]).unwrap(), expected);
}

#[test]
fn an_etcd_that_is_not_external_stays() {
    assert_eq!(etcd(STACKED, &["10.0.0.9"]).unwrap(), STACKED);
    let local = "etcd:\n  external: null\n  local:\n    dataDir: /x\nkind: ClusterConfiguration\n";
    assert_eq!(etcd(local, &["10.0.0.9"]).unwrap(), local);
    let none = "apiVersion: v\nkind: ClusterConfiguration\n";
    assert_eq!(etcd(none, &["10.0.0.9"]).unwrap(), none);
}

#[test]
fn comments_quotes_and_a_missing_last_line_end_are_kept() {
    let text = "kind: ClusterConfiguration\netcd:\n  external:\n    endpoints:\n    # first\n    \
                - \"https://a:2379\" # quoted\n\n    - https://b:2379";
    let kept = text.replace("https://b:2379", "https://c:2379\n");
    assert_eq!(etcd(text, &["a", "c"]).unwrap(), kept);
    let added = format!("{text}\n    - https://c:2379\n");
    assert_eq!(etcd(text, &["a", "b", "c"]).unwrap(), added);
}

#[test]
fn what_is_not_written_as_kubeadm_does_is_refused() {
    let shape = EditError::Shape("etcd.external.endpoints");
    let flow = "kind: ClusterConfiguration\netcd: {external: {endpoints: [https://a:2379]}}\n";
    assert_eq!(etcd(flow, &["a", "b"]), Err(shape.clone()));
    assert_eq!(etcd(flow, &["a"]).unwrap(), flow);
    let wide = "kind: ClusterConfiguration\netcd:\n  external:\n    endpoints:\n    \
                - >-\n      https://a:2379\n";
    assert_eq!(etcd(wide, &["b"]), Err(shape));
    let none = "kind: ClusterConfiguration\netcd:\n  external:\n    caFile: /x\n";
    assert_eq!(etcd(none, &["b"]), Err(EditError::Missing("etcd.external.endpoints")));
    assert!(matches!(etcd("a: [", &["b"]), Err(EditError::NotYaml(_))));
}

#[test]
fn the_control_planes_endpoint_is_replaced_or_added() {
    let set = |text: &str, to: &str| cluster_configuration(text, None, Some(to));
    let changed = set(EXTERNAL, "lb.example.org:6443").unwrap();
    let line = "controlPlaneEndpoint: 10.213.0.11:6443\n";
    assert_eq!(changed, EXTERNAL.replace(line, "controlPlaneEndpoint: lb.example.org:6443\n"));
    assert_eq!(set(EXTERNAL, "10.213.0.11:6443").unwrap(), EXTERNAL);
    let changed = set(LATEST, "[fd00::2]:6443").unwrap();
    assert_eq!(changed, LATEST.replace("'[fd00::1]:6443'", "'[fd00::2]:6443'"));
    let added = set(STACKED, "10.0.0.1:6443").unwrap();
    let version = "apiVersion: kubeadm.k8s.io/v1beta3\n";
    let expected =
        STACKED.replace(version, &format!("{version}controlPlaneEndpoint: 10.0.0.1:6443\n"));
    assert_eq!(added, expected);
    // Of a file with several documents only the cluster's is meant.
    let changed = set(FILE, "10.213.0.12:6443").unwrap();
    let expected = FILE.replace(line, "controlPlaneEndpoint: 10.213.0.12:6443\n");
    assert_eq!(changed, expected);
}

#[test]
fn exactly_the_named_nodes_are_forgotten() {
    let forget = |names: &[&str]| {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        cluster_status(STATUS, &names)
    };
    let entry = |number: u8| {
        format!("  node{number}:\n    advertiseAddress: 10.213.0.1{number}\n    bindPort: 6443\n")
    };
    assert_eq!(forget(&["node2"]).unwrap(), STATUS.replace(&entry(2), ""));
    assert_eq!(forget(&["node3"]).unwrap(), STATUS.replace(&entry(3), ""));
    let two = STATUS.replace(&entry(1), "").replace(&entry(3), "");
    assert_eq!(forget(&["node1", "node3", "node9"]).unwrap(), two);
    for stranger in ["node", "node10", "Node1"] {
        assert_eq!(forget(&[stranger]).unwrap(), STATUS);
    }
    assert_eq!(forget(&["node1", "node2", "node3"]), Err(EditError::LastNode));
    let flow = "apiEndpoints: {node1: {bindPort: 6443}, node2: {bindPort: 6443}}\n";
    let names = ["node1".to_owned()];
    assert_eq!(cluster_status(flow, &names), Err(EditError::Shape("apiEndpoints")));
    let none = "apiEndpoints: null\nkind: ClusterStatus\n";
    assert_eq!(cluster_status(none, &names).unwrap(), none);
}

#[test]
fn a_kubeconfig_gets_another_server_and_keeps_its_ca() {
    let text = kubeconfig_server(CLUSTER_INFO, "https://10.213.0.12:6443").unwrap();
    assert_eq!(text, CLUSTER_INFO.replace("10.213.0.11", "10.213.0.12"));
    assert_eq!(kubeconfig_server(&text, "https://10.213.0.12:6443").unwrap(), text);
    let none = "clusters: []\nkind: Config\n";
    assert!(matches!(kubeconfig_server(none, "https://a:1"), Err(EditError::Missing(_))));
}

fn wanted(args: Value) -> Result<WantedConfig, String> {
    let Value::Object(map) = args else { panic!("{args}") };
    WantedConfig::read(&Args(map)).map_err(|error| error.to_string())
}

#[test]
fn arguments_are_lists_of_addresses_and_names() {
    let read = wanted(json!({
        "etcd_endpoints": "https://a:2379,https://[fd00::1]:2379", "forget_nodes": [],
    }));
    let read = read.unwrap();
    assert_eq!(read.etcd_endpoints, Some(urls(&["a", "[fd00::1]"])));
    assert_eq!(read.maps().len(), 1);
    assert!(wanted(json!({"forget_nodes": []})).unwrap().maps().is_empty());
    for (args, reason) in [
        (json!({}), "`cluster_info_server` is required"),
        (json!({"etcd_endpoints": ["a:2379"]}), "must be `https://HOST:PORT`"),
        (json!({"etcd_endpoints": ["https://a"]}), "must be `https://HOST:PORT`"),
        (json!({"etcd_endpoints": ["https://a:0"]}), "must be `https://HOST:PORT`"),
        (json!({"etcd_endpoints": ["https://a:2379\nx: y"]}), "must be `https://HOST:PORT`"),
        (json!({"forget_nodes": ["a b"]}), "must be the name of a node"),
        (json!({"control_plane_endpoint": "12"}), "must be `HOST` or `HOST:PORT`"),
        (json!({"control_plane_endpoint": "a #b"}), "must be `HOST` or `HOST:PORT`"),
        (json!({"cluster_info_server": "a:6443"}), "must be `https://HOST:PORT`"),
    ] {
        let error = wanted(args).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn an_argument_of_api_servers_changes_whichever_way_it_is_written() {
    const OLD: &str = "/events#https://10.0.0.1:2383;https://10.0.0.2:2383";
    const NEW: &str = "/events#https://10.0.0.2:2383;https://10.0.0.3:2383";
    let name = "etcd-servers-overrides";
    let map =
        format!("kind: ClusterConfiguration\napiServer:\n  extraArgs:\n    {name}: \"{OLD}\"\n");
    let list = format!(
        "kind: ClusterConfiguration\napiServer:\n  extraArgs:\n  - name: {name}\n    value: {OLD}\n  - name: v\n    \
         value: \"2\"\n"
    );
    for text in [map, list] {
        let changed = api_server_argument(&text, name, NEW).unwrap();
        assert_eq!(changed, text.replace(&format!("\"{OLD}\""), NEW).replace(OLD, NEW));
        assert_eq!(api_server_argument(&changed, name, NEW).unwrap(), changed);
    }
    assert_eq!(
        api_server_argument(LATEST, name, NEW).unwrap(),
        LATEST,
        "what is not there stays away"
    );
}

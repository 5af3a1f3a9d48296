//! `cluster.layout` for tests that render playbooks without a probe.

use rrecover_state::layout::Layout;
use serde_json::{Value, json};

/// Kubespray's layout on each of these hosts.
pub(crate) fn usual<'a>(hosts: impl IntoIterator<Item = &'a str>) -> Value {
    let mut layout = Layout::default();
    for name in ["etcd", "etcdctl", "etcdutl", "kubectl"] {
        layout.binaries.insert(name.to_owned(), format!("/usr/local/bin/{name}"));
    }
    [layout.unit, layout.data_dir, layout.cert_dir, layout.members_file] =
        ["etcd", "/var/lib/etcd", "/etc/ssl/etcd/ssl", "/etc/etcd.env"].map(str::to_owned);
    layout.ca_key = Some("/etc/ssl/etcd/ssl/ca-key.pem".to_owned());
    let mut layout = json!(layout);
    layout["kubernetes"] = json!({
        "api_port": {"value": "6443"},
        "config_dir": {"value": "/etc/kubernetes"},
        "manifest_dir": {"value": "/etc/kubernetes/manifests"},
    });
    hosts.into_iter().map(|host| (host, layout.clone())).collect()
}

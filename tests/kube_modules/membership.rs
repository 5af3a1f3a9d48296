//! Tests that `kubeadm_config` updates the members in a configuration that kubeadm itself uploaded.

use crate::servers::Servers;
use rrecover_playbook::modules::{ModuleError, Outcome};
use rrecover_testing::write_script;
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

slow!(what_kubeadm_keeps_follows_the_members);

const CONFIG: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";
const INFO: &str = "/api/v1/namespaces/kube-public/configmaps/cluster-info";

const EXTERNAL: &str = "etcd:\n  external:\n    caFile: /ca\n    certFile: /cert\n    keyFile: /key\n    \
                        endpoints:\n    - https://10.0.0.1:2379\n    - https://10.0.0.2:2379\n";

fn text(object: &Value, key: &str) -> String {
    object["data"][key].as_str().unwrap_or_else(|| panic!("no `{key}`: {object}")).to_owned()
}

impl Servers {
    /// Arguments of the module, which keeps old texts below the test's directory.
    fn wanting(&self, args: &Value) -> Value {
        let mut all = json!({"remote_dir": self.path("kept")});
        for (name, value) in args.as_object().unwrap() {
            all[name] = value.clone();
        }
        all
    }

    async fn configured(&self, args: Value) -> Outcome {
        self.done("kubeadm_config", self.wanting(&args)).await
    }

    async fn not_configured(&self, args: Value) -> String {
        match self.task("kubeadm_config", self.wanting(&args)).await {
            Err(error) => error.to_string(),
            Ok(outcome) => panic!("it worked: {outcome:?}"),
        }
    }
}

async fn what_kubeadm_keeps_follows_the_members() {
    let servers = Servers::start();
    let said = servers.not_configured(json!({"forget_nodes": ["n2"]})).await;
    assert!(said.contains("cannot inspect ConfigMap kube-system/kubeadm-config"), "{said}");
    let absent = servers.configured(json!({"cluster_info_server": "https://10.0.0.2:6443"})).await;
    assert!(!absent.changed, "{absent:?}");

    servers.kubeadm_uploads("");
    a_stacked_etcd_stays(&servers).await;
    servers.kubeadm_uploads(EXTERNAL);
    endpoints_change(&servers).await;
    a_file_changes_alike(&servers).await;
    a_node_is_forgotten(&servers).await;
    new_nodes_find_another_server(&servers).await;
    somebody_else_may_write_too(&servers).await;
    nothing_is_written_when_one_text_is_strange(&servers).await;
}

async fn a_stacked_etcd_stays(servers: &Servers) {
    let before = servers.get(CONFIG);
    assert!(text(&before, "ClusterConfiguration").contains("\n  local:\n"), "{before}");
    let args = json!({"etcd_endpoints": ["https://10.0.0.9:2379"]});
    assert!(!servers.configured(args).await.changed);
    assert_eq!(servers.get(CONFIG), before);
}

async fn endpoints_change(servers: &Servers) {
    let before = servers.get(CONFIG);
    let args = json!({
        "etcd_endpoints": ["https://10.0.0.2:2379", "https://10.0.0.3:2379"],
        "control_plane_endpoint": "lb.example.org:6443",
    });
    let would = servers.checked("kubeadm_config", servers.wanting(&args)).await;
    assert!(would.changed && would.msg.starts_with("would change"), "{would:?}");
    assert_eq!(servers.get(CONFIG), before);
    assert!(!Path::new(&servers.path("kept")).exists());

    let first = servers.configured(args.clone()).await;
    assert!(first.changed && first.diff.contains("+    - https://10.0.0.3:2379"), "{first:?}");
    let after = servers.get(CONFIG);
    let old = text(&before, "ClusterConfiguration");
    let lines = |one: u8, two: u8| {
        format!("    - https://10.0.0.{one}:2379\n    - https://10.0.0.{two}:2379\n")
    };
    let expected = old.replace(&lines(1, 2), &lines(2, 3)).replace(
        "apiVersion: kubeadm.k8s.io/v1beta2\n",
        "apiVersion: kubeadm.k8s.io/v1beta2\ncontrolPlaneEndpoint: lb.example.org:6443\n",
    );
    assert_eq!(text(&after, "ClusterConfiguration"), expected);
    assert_eq!(text(&after, "ClusterStatus"), text(&before, "ClusterStatus"));

    let kept = servers.path("kept/RUN/kubeadm/configmap-ClusterConfiguration");
    assert_eq!(std::fs::read_to_string(&kept).unwrap(), old);
    assert_eq!(std::fs::metadata(&kept).unwrap().permissions().mode() & 0o777, 0o600);
    assert!(!servers.configured(args).await.changed);
    assert_eq!(servers.get(CONFIG), after);
}

async fn a_file_changes_alike(servers: &Servers) {
    let file = servers.path("kubeadm-config.yaml");
    let args = json!({"etcd_endpoints": "https://10.0.0.2:2379", "file": file});
    let absent = servers.configured(args.clone()).await;
    assert!(absent.changed && !Path::new(&file).exists(), "{absent:?}");
    let whole = format!(
        "apiVersion: kubeadm.k8s.io/v1beta2\nkind: InitConfiguration\n# of ours\n---\n\
         apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\n{EXTERNAL}"
    );
    std::fs::write(&file, &whole).unwrap();
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o640)).unwrap();
    let changed = servers.configured(args.clone()).await;
    assert_eq!(changed.values["changes"], json!([file]));
    let expected = whole.replace("    - https://10.0.0.1:2379\n", "");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), expected);
    assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o640);
    let kept = servers.path("kept/RUN/kubeadm/file-kubeadm-config.yaml");
    assert_eq!(std::fs::read_to_string(kept).unwrap(), whole);
    assert!(!servers.configured(args).await.changed);
}

async fn a_node_is_forgotten(servers: &Servers) {
    let mut object = servers.get(CONFIG);
    let status = text(&object, "ClusterStatus");
    let entry = "  n2:\n    advertiseAddress: 10.0.0.2\n    bindPort: 6443\n";
    let two = status.replace("apiEndpoints:\n", &format!("apiEndpoints:\n{entry}"));
    object["data"]["ClusterStatus"] = json!(two);
    servers.must(&["replace", "--raw", CONFIG, "-f", "-"], &object.to_string());
    assert!(!servers.configured(json!({"forget_nodes": ["n", "n20"]})).await.changed);
    assert!(servers.configured(json!({"forget_nodes": ["n2"]})).await.changed);
    assert_eq!(text(&servers.get(CONFIG), "ClusterStatus"), status);
    assert!(!servers.configured(json!({"forget_nodes": ["n2"]})).await.changed);
}

async fn new_nodes_find_another_server(servers: &Servers) {
    let kubeconfig = text(&servers.get(INFO), "kubeconfig");
    assert!(kubeconfig.contains("server: https://127.0.0.1:"), "{kubeconfig}");
    let args = json!({"cluster_info_server": "https://10.0.0.2:6443"});
    assert!(servers.configured(args.clone()).await.changed);
    let line = |text: &str| text.lines().find(|line| line.contains("server: ")).unwrap().to_owned();
    let expected = kubeconfig.replace(&line(&kubeconfig), "    server: https://10.0.0.2:6443");
    assert_eq!(text(&servers.get(INFO), "kubeconfig"), expected);
    assert!(!servers.configured(args).await.changed);
}

/// Somebody writes between our look and our change: theirs stays, and so comes ours.
async fn somebody_else_may_write_too(servers: &Servers) {
    let directory = servers.path("slow");
    std::fs::create_dir(&directory).unwrap();
    let real = servers.args(&json!({}))["bin_dir"].as_str().unwrap().to_owned();
    let theirs = r#"{"data":{"theirs":"x"}}"#;
    let script = format!(
        "#!/bin/sh\ncase $* in *' replace '*)\n\tif mkdir '{directory}/once' 2>/dev/null; then\n\t\t\
         '{real}/kubectl' --kubeconfig '{}' --server https://127.0.0.1:{} --tls-server-name \
         kubernetes -n kube-system patch configmap kubeadm-config -p '{theirs}' </dev/null \
         >&2\n\tfi ;;\nesac\nexec '{real}/kubectl' \"$@\"\n",
        servers.path("admin.conf"),
        servers.port(),
    );
    let kubectl = format!("{directory}/kubectl");
    write_script(&kubectl, &script);
    let args = json!({"etcd_endpoints": ["https://10.0.0.7:2379"], "bin_dir": directory});
    assert!(servers.configured(args).await.changed);
    assert!(Path::new(&directory).join("once").exists());
    let object = servers.get(CONFIG);
    assert_eq!(text(&object, "theirs"), "x");
    assert!(text(&object, "ClusterConfiguration").contains("    - https://10.0.0.7:2379\n"));
}

async fn nothing_is_written_when_one_text_is_strange(servers: &Servers) {
    let before = servers.get(CONFIG);
    let file = servers.path("strange.yaml");
    std::fs::write(&file, "kind: ClusterConfiguration\netcd: {external: {endpoints: [a]}}\n")
        .unwrap();
    let args = json!({"etcd_endpoints": ["https://10.0.0.8:2379"], "file": file});
    let said = servers.not_configured(args).await;
    assert!(said.contains("the value by hand") && said.contains("nothing was changed"), "{said}");
    assert_eq!(servers.get(CONFIG), before);
    let wrong = servers.task("kubeadm_config", servers.wanting(&json!({}))).await;
    assert!(matches!(wrong, Err(ModuleError::Argument { .. })), "{wrong:?}");
}

use crate::Context;
use crate::testing::task;
use async_trait::async_trait;
use rrecover_ssh::{
    BoxStream, Command, Connection, Input, LocalConnection, Output, TransportError,
};
use rrecover_testing::etcd::context;
use serde_json::json;
use std::path::Path;
use std::sync::Arc;

const MANIFEST: &str = "\
spec:
  containers:
  - command:
    - kube-apiserver
    - --etcd-servers=https://10.0.0.1:2379
";

/// A host whose files are real, and whose kubelet runs the API server with its old manifest only.
#[derive(Debug)]
struct Kubelet {
    files: LocalConnection,
    manifest: std::path::PathBuf,
    /// Whether the pod is up before anything is changed.
    up: bool,
    /// Whether the run dies before a script gets its input.
    dies: bool,
}

#[async_trait]
impl Connection for Kubelet {
    fn host(&self) -> &str {
        self.files.host()
    }

    async fn run(&self, command: Command) -> Result<Output, TransportError> {
        // Only what looks at the pod ends so.
        if !command.script.trim_end().ends_with("\napi_server_ready") {
            let stdin = if self.dies { Input::Empty } else { command.stdin };
            return self.files.run(Command { stdin, ..command }).await;
        }
        let old = std::fs::read_to_string(&self.manifest).unwrap() == MANIFEST;
        let exit = if old && self.up { "exit 0" } else { "exit 1" };
        self.files.run(Command::new(exit)).await
    }

    async fn open_tcp(&self, address: &str, port: u16) -> Result<BoxStream, TransportError> {
        self.files.open_tcp(address, port).await
    }
}

/// The step's error, and the manifest that it leaves.
async fn tried(directory: &Path, up: bool, dies: bool) -> (String, String) {
    let manifests = directory.join("manifests");
    std::fs::create_dir_all(&manifests).unwrap();
    let manifest = manifests.join("kube-apiserver.yaml");
    std::fs::write(&manifest, MANIFEST).unwrap();
    let files = LocalConnection::new("node1");
    let kubelet = Kubelet { files, manifest: manifest.clone(), up, dies };
    let context = Context { connection: Arc::new(kubelet), ..context("node1", directory) };
    let args = json!({
        "name": "kube-apiserver", "arguments": {"etcd-servers": "https://10.0.0.9:2379"},
        "kube_config_dir": directory, "remote_dir": directory.join("state"), "deadline": 1,
    });
    let error = task(&context, "static_pod", args).await.unwrap_err().to_string();
    (error, std::fs::read_to_string(manifest).unwrap())
}

async fn changed(directory: &Path, up: bool) -> String {
    let (error, now) = tried(directory, up, false).await;
    let kept = directory.join("state/01RUN/manifests/kube-apiserver.yaml");
    assert_eq!(std::fs::read_to_string(kept).unwrap(), MANIFEST);
    assert_eq!(now == MANIFEST, up, "{error}");
    error
}

#[tokio::test]
async fn an_api_server_that_was_ready_gets_its_old_manifest_back() {
    let directory = tempfile::tempdir().unwrap();
    let error = changed(directory.path(), true).await;
    assert!(error.contains("was restored, and kube-apiserver runs again"), "{error}");
}

#[tokio::test]
async fn a_run_that_dies_before_it_has_sent_the_manifest_leaves_the_old_one() {
    let directory = tempfile::tempdir().unwrap();
    assert_eq!(tried(directory.path(), false, true).await.1, MANIFEST);
}

#[tokio::test]
async fn one_that_was_down_keeps_the_new_one() {
    let directory = tempfile::tempdir().unwrap();
    let error = changed(directory.path(), false).await;
    assert!(!error.contains("put back"), "{error}");
}

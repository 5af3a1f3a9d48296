use crate::Context;
use crate::testing::task;
use async_trait::async_trait;
use rrecover_ssh::{BoxStream, Command, Connection, LocalConnection, Output, TransportError};
use rrecover_testing::etcd::context;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const OLD: &str = "\
stream {
  upstream kube_apiserver {
    least_conn;
    server 10.0.0.1:6443;
  }
}
";

/// A host whose files are real, and whose nginx stays up with its old settings only.
#[derive(Debug)]
struct Kubelet {
    files: LocalConnection,
    config: PathBuf,
    /// Whether the proxy is up before anything is changed.
    up: bool,
}

#[async_trait]
impl Connection for Kubelet {
    fn host(&self) -> &str {
        self.files.host()
    }

    async fn run(&self, command: Command) -> Result<Output, TransportError> {
        // Only what looks at the pod has it.
        if !command.script.contains("\nmains()") {
            return self.files.run(command).await;
        }
        let old = std::fs::read_to_string(&self.config).unwrap() == OLD;
        let exit = if old && self.up { "exit 0" } else { "exit 1" };
        self.files.run(Command::new(exit)).await
    }

    async fn open_tcp(&self, address: &str, port: u16) -> Result<BoxStream, TransportError> {
        self.files.open_tcp(address, port).await
    }
}

/// What is said of a change that the proxy does not like.
async fn changed(directory: &Path, up: bool) -> String {
    std::fs::write(directory.join("nginx-proxy.yml"), "").unwrap();
    let config = directory.join("nginx.conf");
    std::fs::write(&config, OLD).unwrap();
    let kubelet = Kubelet { files: LocalConnection::new("node1"), config: config.clone(), up };
    let context = Context { connection: Arc::new(kubelet), ..context("node1", directory) };
    let args = json!({
        "servers": [{"name": "node2", "address": "10.0.0.2:6443"}],
        "config": config, "manifest_dir": directory, "remote_dir": directory.join("state"),
    });
    let error = task(&context, "api_proxy", args).await.unwrap_err().to_string();
    let kept = directory.join("state/01RUN/api-proxy/nginx.conf");
    assert_eq!(std::fs::read_to_string(kept).unwrap(), OLD);
    assert_eq!(std::fs::read_to_string(&config).unwrap() == OLD, up, "{error}");
    error
}

#[tokio::test]
async fn a_proxy_that_was_up_gets_its_old_settings_back() {
    let directory = tempfile::tempdir().unwrap();
    let error = changed(directory.path(), true).await;
    assert!(error.contains("was restored, and nginx-proxy runs again"), "{error}");
}

#[tokio::test]
async fn one_that_was_down_keeps_the_new_ones() {
    let directory = tempfile::tempdir().unwrap();
    let error = changed(directory.path(), false).await;
    assert!(!error.contains("put back"), "{error}");
}

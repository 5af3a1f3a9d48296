//! Collects the parts of a backup other than the etcd snapshot from a host: files, binaries, images and packages.

use crate::clients::IMAGES;
use crate::cluster::kube::paths::KubePaths;
use crate::cluster::layout::{ETCD_BINARIES, Layout};
use crate::cluster::paths::EtcdPaths;
use crate::distribution::shell;
use crate::probe;
use crate::probe::{NODE_EXTRAS, NODE_PARTS, SYSCTLS};
use crate::transport::files::words;
use crate::transport::{Command, Connection, RunAs, Sink, quote};
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::Sender;

/// For what is a gigabyte at most. A store that takes it slowly counts as well.
const DEADLINE: Duration = Duration::from_secs(1800);

/// A host that is reached.
#[derive(Debug, Clone)]
pub struct Host {
    /// The way to it.
    pub connection: Arc<dyn Connection>,
    /// As whom: only root reads keys.
    pub run_as: Option<RunAs>,
}

impl Host {
    /// Sends the host's files as a `tar`.
    pub async fn files(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let layout = self.layout(etcd).await?;
        let named = layout.settings.iter().filter(|(key, _)| key.ends_with("_FILE"));
        let named = named.map(|(_, setting)| setting.value.as_str());
        let etcd_files: Vec<&str> = layout.files.iter().map(String::as_str).chain(named).collect();
        let settings = settings(&[
            ("config_dir", &kube.config_dir),
            ("manifest_dir", &kube.manifest_dir),
            ("kube_cert_dir", &kube.cert_dir),
            ("cert_dir", &etcd.cert_dir),
            ("etcd_cert_dir", &layout.cert_dir),
            ("env_file", &etcd.env_file),
            ("etcd_files", &etcd_files.join(" ")),
            ("bin_dir", &etcd.bin_dir),
            ("proxy", "no"),
        ]);
        let extras = format!("node_extras() (\n{SYSCTLS}{NODE_EXTRAS})\n");
        self.send(settings + &extras + &shell::backup() + include_str!("host_files.sh"), into).await
    }

    /// Sends what etcd holds for its old API, where that is on.
    pub async fn etcd_v2(&self, etcd: &EtcdPaths, into: Sender<Bytes>) -> Result<(), String> {
        let layout = self.layout(etcd).await?;
        let data = settings(&[("data", &layout.data_dir)]);
        let paths = layout.script(etcd, self.connection.host());
        self.send(data + &paths + include_str!("host_v2.sh"), into).await
    }

    /// Sends how the containers were started that no kubelet starts, as JSON.
    pub async fn containers(&self, into: Sender<Bytes>) -> Result<(), String> {
        self.send(include_str!("host_containers.sh").to_owned(), into).await
    }

    /// Sends what makes the host a node and a member, as a `tar`.
    pub async fn programs(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let layout = self.layout(etcd).await?;
        let binaries = ETCD_BINARIES.iter().filter_map(|name| layout.binaries.get(*name));
        let settings = settings(&[
            ("config_dir", &kube.config_dir),
            ("manifest_dir", &kube.manifest_dir),
            ("bin_dir", &etcd.bin_dir),
            ("etcd_binaries", &binaries.cloned().collect::<Vec<_>>().join("\n")),
            ("proxy", "no"),
        ]);
        // It ends where no kubelet runs.
        let parts = format!("node_parts() (\n{NODE_PARTS})\n");
        let path = "PATH=$bin_dir:/usr/local/bin:/usr/bin:/bin:$PATH:/opt/bin\n";
        self.send(
            settings + &parts + path + &shell::backup() + include_str!("host_programs.sh"),
            into,
        )
        .await
    }

    /// Sends the images of the host's containers, as their runtime exports them.
    pub async fn images(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let settings = settings(&[
            ("manifest_dir", &kube.manifest_dir),
            ("bin_dir", &etcd.bin_dir),
            ("client", ""),
        ]);
        self.send(settings + IMAGES + include_str!("host_images.sh"), into).await
    }

    /// Sends the list of the host's packages.
    pub async fn packages(&self, into: Sender<Bytes>) -> Result<(), String> {
        self.send(include_str!("host_packages.sh").to_owned(), into).await
    }

    /// The layout of the etcd that `declared` means.
    pub(super) async fn layout(&self, declared: &EtcdPaths) -> Result<Layout, String> {
        let layout = probe::layout(&*self.connection, self.run_as.clone(), declared).await;
        layout.map_err(|error| error.to_string())
    }

    /// Sends what a script prints.
    pub(crate) async fn send(&self, script: String, into: Sender<Bytes>) -> Result<(), String> {
        let command = Command::new(script)
            .run_as(self.run_as.clone())
            .stdout(Sink::Pieces(into))
            .deadline(DEADLINE);
        match self.connection.run(command).await {
            Ok(output) if output.success() => Ok(()),
            Ok(output) => Err(words(&output)),
            Err(error) => Err(error.to_string()),
        }
    }
}

/// Variables of a script.
fn settings(of: &[(&str, &str)]) -> String {
    of.iter().map(|(name, value)| format!("{name}={}\n", quote(value))).collect::<Vec<_>>().concat()
}

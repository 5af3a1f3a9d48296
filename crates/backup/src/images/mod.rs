//! Saves the container images of a control plane or etcd host. They share one archive, because they share layers, but an image that
//! cannot be exported affects no other.

mod contents;
mod saved;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::Host;
use bytes::Bytes;
use rrecover_base::quote;
use rrecover_clients::IMAGES;
use rrecover_clients::images::{Images, Obstacle, reason};
use rrecover_shell::variables;
use rrecover_ssh::Command;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::layout::KubeLayout;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::sync::mpsc::Sender;
use tokio::time::Instant;

/// The time limit for fetching or exporting one image.
const ONE: Duration = Duration::from_secs(300);
/// After this time no further layers are fetched, so that a registry that does not answer cannot hold up the backup.
const FETCHING: Duration = Duration::from_secs(600);
/// How much longer the script around a fetch may run.
const SPARE: Duration = Duration::from_secs(60);

/// The export of a host's images.
pub(super) struct Export<'a> {
    host: &'a Host,
    /// The start of a script that calls the functions of `images.sh`.
    script: String,
    /// The runtime's name for each image to export. This and the following have fully qualified names as keys.
    names: BTreeMap<String, String>,
    /// The reason for each image that cannot be exported.
    lost: BTreeMap<String, String>,
    /// The images without which a rebuilt control plane does not start.
    essential: BTreeSet<String>,
}

impl<'a> Export<'a> {
    /// Lists the images of the host's containers and static pods, and fetches the layers that containerd has discarded.
    pub(super) async fn prepare(host: &'a Host, layout: &KubeLayout) -> Result<Self, String> {
        let script = rrecover_shell::for_kubernetes(layout) + "client=\n" + IMAGES;
        Self::with(host, script, layout.pods.iter().any(is_of_kubeadm)).await
    }

    /// `is_rebuilt` says whether a rebuild takes the control plane's images from the backup.
    async fn with(host: &'a Host, script: String, is_rebuilt: bool) -> Result<Self, String> {
        let (names, lost, essential) = Default::default();
        let mut export = Self { host, script, names, lost, essential };
        let images = Images::read(&export.run("look").await??);
        export.script += &variables(&[("client", &images.client)]);
        let first = images.essential(true);
        let end = Instant::now() + FETCHING;
        for image in first.iter().chain(images.used.difference(&first)) {
            let name = images.spelling(image).unwrap_or(image);
            let ready = match images.exportable(image) {
                Ok(_) => Ok(()),
                Err(gone @ Obstacle::Discarded) if Instant::now() < end => {
                    let fetch = images.fetch_layers(name, ONE.as_secs());
                    let fetched = export.run(&fetch).await?.map(drop);
                    fetched.map_err(|error| format!("{gone}, and fetching them failed: {error}"))
                }
                Err(obstacle) => Err(obstacle.to_string()),
            };
            match ready {
                Ok(()) => export.names.insert(image.clone(), name.to_owned()),
                Err(why) => export.lost.insert(image.clone(), why),
            };
        }
        if is_rebuilt {
            export.essential = first;
        }
        Ok(export)
    }

    /// Sends the archive, or nothing if it would have no image.
    pub(super) async fn send(&self, into: Sender<Bytes>) -> Result<(), String> {
        if self.names.is_empty() {
            return Ok(());
        }
        let names: Vec<_> = self.names.values().map(|name| quote(name)).collect();
        self.host.send(format!("{}save {}\n", self.script, names.join(" ")), into).await
    }

    /// Tries each image alone, and gives up those that fail. Returns whether there were any.
    pub(super) async fn drop_failing(&mut self) -> Result<bool, String> {
        let before = self.names.len();
        for (image, name) in self.names.clone() {
            if let Err(why) = self.run(&format!("save {} >/dev/null", quote(&name))).await? {
                self.names.remove(&image);
                self.lost.insert(image, why);
            }
        }
        Ok(self.names.len() < before)
    }

    /// Names the images that the control plane needs and that cannot be exported, with the reasons.
    pub(super) fn lost_essentials(&self) -> Option<String> {
        self.explain(true).map(|images| format!("the control plane needs {images}"))
    }

    /// Names the other images that cannot be exported, with the reasons.
    pub(super) fn lost_others(&self) -> Option<String> {
        self.explain(false)
    }

    fn explain(&self, essential: bool) -> Option<String> {
        let mut by_reason: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (image, why) in
            self.lost.iter().filter(|(it, _)| self.essential.contains(*it) == essential)
        {
            by_reason.entry(why).or_default().push(image);
        }
        let groups = by_reason.iter().map(|(why, images)| format!("{} ({why})", images.join(", ")));
        groups.reduce(|all, next| all + ", " + &next)
    }

    /// Calls a function of `images.sh`, and returns its output. The inner `Err` is the error of the runtime's client.
    async fn run(&self, call: &str) -> Result<Result<String, String>, String> {
        let command = Command::new(format!("{}{call}\n", self.script));
        let command = command.run_as(self.host.run_as.clone()).deadline(ONE + SPARE);
        let output = self.host.connection.run(command).await.map_err(|error| error.to_string())?;
        Ok(if output.success() { Ok(output.stdout_text()) } else { Err(reason(&output)) })
    }
}

/// Whether kubeadm has written this manifest of an API server or of etcd. Other distributions bring their own images.
fn is_of_kubeadm(pod: &PodManifest) -> bool {
    ["etcd", "kube-apiserver"].contains(&&*pod.name) && pod.text.contains("kubeadm.kubernetes.io/")
}

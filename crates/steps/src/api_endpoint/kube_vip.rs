//! Lets kube-vip's static pod run on a new or rebuilt host, and checks that it does.

use super::Host;
use crate::ModuleError;
use crate::peer_copy::{look, read, write};
use rrecover_clients::kubectl::POLL;
use rrecover_probe::parts::Inspector;
use rrecover_state::kube::endpoint::{kube_vip_address, kube_vip_on_own_interface};
use std::time::Duration;
use tokio::time::Instant;

/// How long the kubelet may take to pull the image and start the pod.
const START: Duration = Duration::from_secs(120);

impl Host<'_> {
    /// Gives kube-vip an interface that this host has, and waits until it runs if it does on `peer`.
    ///
    /// # Errors
    /// It does not start, so this host could not take over the virtual address.
    pub(super) async fn run_kube_vip(&self, peer: Option<&Host<'_>>) -> Result<(), ModuleError> {
        let pod = self.layout.pods.iter().find(|it| kube_vip_address(it).is_some());
        let Some(pod) = pod.filter(|_| !self.context.check) else { return Ok(()) };
        let links = self.inspect("links", |it| it.links()).await?;
        let text = read(self.context, &pod.path).await?;
        if let Some(text) = kube_vip_on_own_interface(&text, &links, &self.layout)
            && let Some(file) = look(self.context, &pod.path).await?
        {
            write(self.context, &pod.path, text, &file).await?;
        }
        let (Some(peer), end) = (peer, Instant::now() + START) else { return Ok(()) };
        let runs = |host: &Inspector<'_>| host.runs("kube-vip");
        while !self.inspect("process", runs).await? && peer.inspect("process", runs).await? {
            if Instant::now() >= end {
                let why = if text.contains("imagePullPolicy: Always") {
                    "with `imagePullPolicy: Always`, the host needs its registry"
                } else {
                    "`journalctl -u kubelet` shows why"
                };
                return Err(ModuleError::Failed(format!(
                    "kube-vip does not start, unlike on `{}`: {why}. The host has joined, but cannot hold the virtual \
                     address until you fix that, and run the same command again",
                    peer.context.connection.host()
                )));
            }
            tokio::time::sleep(POLL).await;
        }
        Ok(())
    }
}

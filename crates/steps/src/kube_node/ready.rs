//! Waits until a node is ready.

use super::incurable::lacks_cni;
use super::{Task, describe};
use crate::{ModuleError, Outcome};
use jiff::Timestamp;
use rrecover_clients::kubectl::{Node, POLL};
use rrecover_ssh::Input;
use std::time::Duration;
use tokio::time::Instant;

/// The default deadline in seconds. Kubespray tries 24 times, 5 s apart.
const DEADLINE: u64 = 120;

/// The default deadline for the renewal of a Lease in seconds. A kubelet renews it every 10 s.
const RENEWAL: u64 = 60;

/// How many seconds a CNI configuration that was just written may take to show in the node's status. The kubelet asks
/// the runtime every 5 s, and reports every 10 s.
const CNI_NOTICED: i64 = 30;

impl Task<'_> {
    /// Waits until the node is `Ready` and has a recent heartbeat. Tolerates an unavailable API server and an
    /// unregistered node, which are normal while the control plane recovers. Fails early if waiting cannot help.
    pub(super) async fn wait_ready(&self) -> Result<Outcome, ModuleError> {
        let deadline = self.seconds("deadline", DEADLINE)?;
        let end = Instant::now() + deadline;
        let (mut first, mut without_cni) = (None, None);
        loop {
            let node = self.kubectl.node(&self.name).await?;
            let unready = matches!(&node, Ok(Some(node)) if node.called_ready().is_err());
            if let Ok(Some(node)) = &node {
                without_cni = self.watch_cni(node, without_cni).await?;
            }
            let reason = match node {
                Ok(Some(node)) => match alive(&node, first) {
                    Ok(()) => return Ok(describe(Outcome::ok("is ready"), &node)),
                    Err(reason) => {
                        first = first.or(node.heartbeat);
                        reason
                    }
                },
                Ok(None) => "there is no such node in the cluster yet".to_owned(),
                Err(answer) if answer.passes() => answer.to_string(),
                Err(answer) => {
                    return Err(answer.error(&format!("cannot inspect node `{}`", self.name)));
                }
            };
            if self.check {
                return Ok(Outcome::ok(format!("would wait: {reason}")).with("ready", false));
            }
            let next = Instant::now() + POLL;
            if next > end {
                return Err(self.not_ready(deadline, &reason));
            }
            if !(unready && self.becomes_ready().await?) {
                tokio::time::sleep_until(next).await;
            }
        }
    }

    /// Waits until the node's kubelet renews its Lease. The node stays `Ready` for a while after it has lost the API.
    pub(super) async fn wait_for_renewal(&self) -> Result<Outcome, ModuleError> {
        let deadline = self.seconds("deadline", RENEWAL)?;
        let (end, first) = (Instant::now() + deadline, self.must_node().await?.heartbeat);
        while !self.check && self.must_node().await?.heartbeat == first {
            if Instant::now() >= end {
                return Err(self.not_ready(deadline, "its kubelet has not renewed its Lease"));
            }
            tokio::time::sleep(POLL / 3).await;
        }
        Ok(Outcome::ok("renews its Lease"))
    }

    /// Returns the first heartbeat since which the node has had no CNI configuration, given the previous result. Only
    /// heartbeats count as time: the status of a kubelet that is silent may be outdated.
    ///
    /// # Errors
    /// The node has had none for [`CNI_NOTICED`], and nothing would write one.
    async fn watch_cni(
        &self,
        node: &Node,
        since: Option<Timestamp>,
    ) -> Result<Option<Timestamp>, ModuleError> {
        let Some(now) = node.heartbeat.filter(|_| lacks_cni(node)) else { return Ok(None) };
        // The heartbeat of a kubelet that has only now come back would look like a long wait.
        let is_recent = node.seconds_since_heartbeat().is_some_and(|it| it.abs() < CNI_NOTICED / 2);
        let Some(since) = since else { return Ok(is_recent.then_some(now)) };
        if now.as_second() - since.as_second() < CNI_NOTICED {
            return Ok(Some(since));
        }
        if self.may_get_cni().await? {
            return Ok(None);
        }
        Err(ModuleError::Failed(format!(
            "node `{}` cannot become ready: it has no CNI configuration, and no DaemonSet or pod on it could write one \
             ({}); the node stays in the cluster. Install the network plugin, or copy /etc/cni/net.d from a ready node \
             to that host, then run the same command again",
            self.name, node.reason
        )))
    }

    /// Waits up to one poll interval for the node to become `Ready`, and returns whether it did.
    async fn becomes_ready(&self) -> Result<bool, ModuleError> {
        let timeout = format!("--timeout={}s", POLL.as_secs());
        let watch = ["wait", "node", &self.name, "--for=condition=Ready", &timeout];
        Ok(self.kubectl.call(&watch, Input::Empty).await?.success())
    }

    fn not_ready(&self, deadline: Duration, reason: &str) -> ModuleError {
        ModuleError::Failed(format!(
            "node `{}` is not ready after {} s: {reason}; check `systemctl status kubelet` and \
             `journalctl -u kubelet` on that host",
            self.name,
            deadline.as_secs()
        ))
    }
}

/// Checks that the node is ready. A heartbeat newer than `first` counts as recent, even if the clocks disagree.
fn alive(node: &Node, first: Option<Timestamp>) -> Result<(), String> {
    let moved = first.is_some() && node.heartbeat > first;
    if moved { node.called_ready() } else { node.ready() }
}

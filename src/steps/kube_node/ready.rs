//! Waits until a node is ready.

use super::{Task, describe};
use crate::clients::kubectl::{Node, POLL};
use crate::steps::{ModuleError, Outcome};
use crate::transport::Input;
use jiff::Timestamp;
use std::time::Duration;
use tokio::time::Instant;

/// The default deadline in seconds. Kubespray tries 24 times, 5 s apart.
const DEADLINE: u64 = 120;

impl Task<'_> {
    /// Waits until the node is `Ready` and has a recent heartbeat. Tolerates an unavailable API server and an
    /// unregistered node, which are normal while the control plane recovers.
    pub(super) async fn wait_ready(&self) -> Result<Outcome, ModuleError> {
        let deadline = self.seconds("deadline", DEADLINE)?;
        let end = Instant::now() + deadline;
        let mut first = None;
        loop {
            let node = self.kubectl.node(&self.name).await?;
            let unready = matches!(&node, Ok(Some(node)) if node.called_ready().is_err());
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

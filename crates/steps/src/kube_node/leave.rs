//! Removes a node: force-deletes its pods, waits for its volumes to detach, and deletes the Node object.

use super::drain::GRACE_PERIOD;
use super::{Task, WantedNode, told};
use crate::{ModuleError, Outcome};
use rrecover_clients::kubectl::{Answer, POLL, Pod, labels};
use rrecover_ssh::Input;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::Instant;

/// The default number of retries when deleting a node, as in Kubespray's `delete_node_retries`.
const RETRIES: u64 = 10;
/// The default delay between retries in seconds, as in Kubespray's `delete_node_delay_seconds`.
const DELAY: u64 = 3;
/// The default wait for volumes to detach, in seconds: three grace periods, as in Kubespray. Without the
/// out-of-service taint, the controller waits six minutes before it force-detaches a volume.
const DETACH: u64 = 3 * GRACE_PERIOD;
/// The default wait for force-deleted pods, in seconds. Only a finalizer delays their removal.
const GONE: u64 = 60;

/// The error for a deleted node that reappears, because a kubelet registers its node when it starts.
const COMES_BACK: &str = "the deleted node registered again: stop the kubelet on that host first";

/// The Kubernetes version in which the out-of-service taint became generally available.
const OUT_OF_SERVICE_SINCE: (u64, u64) = (1, 28);

/// Deletes one pod per input line, `PATH BODY`. A pod that is already gone or replaced counts as deleted.
const DELETE_PODS: &str = "\
failed=0
while read -r path body; do
	said=$(printf '%s' \"$body\" | client delete --raw \"$path\" -f - 2>&1 >/dev/null) && continue
	case $said in
	*'(NotFound)'* | *'(Conflict)'*) ;;
	*) failed=1; printf '%s\\n' \"$said\" >&2 ;;
	esac
done
exit \"$failed\"
";

impl Task<'_> {
    /// Force-deletes the pods of a powered-off node, so that their controllers can replace them. Each is deleted by
    /// UID, so a replacement with the same name is never affected.
    pub(super) async fn evict_by_force(&self) -> Result<Outcome, ModuleError> {
        let deadline = self.seconds("deadline", GONE)?;
        self.has_to_be_off().await?;
        let pods = self.movable_pods().await?;
        let marked = self.mark_out_of_service().await?;
        let text = match (pods.is_empty(), &marked) {
            (true, None) => "no pods are left on the node".to_owned(),
            (true, Some(mark)) => mark.clone(),
            (false, None) => format!("removed {}", labels(&pods)),
            (false, Some(mark)) => format!("{mark}, removed {}", labels(&pods)),
        };
        let changed = marked.is_some() || !pods.is_empty();
        let outcome = Outcome { changed, ..Outcome::ok(text) }.with("pods", told(&pods));
        if self.check || pods.is_empty() {
            return Ok(outcome);
        }
        self.delete(&pods).await?;
        let stay = self.wait_gone(&pods, deadline).await?;
        if stay.is_empty() {
            return Ok(outcome);
        }
        let waits = |pod: &Pod| format!("{} ({})", pod.label(), pod.finalizers.join(", "));
        let waits = stay.iter().map(waits).collect::<Vec<_>>().join(", ");
        let msg = format!(
            "these pods of node `{}` still exist: {waits}; each finalizer waits for its \
             controller: restore that controller, or remove the finalizer from the pod",
            self.name
        );
        let outcome = Outcome { failed: true, ..Outcome::changed("") };
        Ok(outcome.saying(msg).with("pods", told(&stay)))
    }

    /// Refuses unless the node is fenced and no longer ready. On a running machine, a force-deleted pod would keep
    /// running alongside its replacement, and both could write to the same volume.
    async fn has_to_be_off(&self) -> Result<(), ModuleError> {
        if !self.args.boolean("fenced", false)? {
            return Err(ModuleError::Refused {
                reason: format!(
                    "pods of node `{}` may still run: an unreachable machine is not necessarily off",
                    self.name
                ),
                hint: "make sure that the machine is off, then set `fenced: true`".to_owned(),
            });
        }
        let Some(node) = self.node().await? else { return Ok(()) };
        if node.ready().is_err() {
            return Ok(());
        }
        let seconds = node.seconds_since_heartbeat().unwrap_or_default();
        Err(ModuleError::Refused {
            reason: format!(
                "node `{}` is not off: the kubelet reported Ready {seconds} s ago",
                self.name
            ),
            hint: "use `state: drained`; or turn the machine off and wait a minute".to_owned(),
        })
    }

    /// Cordons the node and, if supported, adds the out-of-service taint, which releases volumes at once. Returns a
    /// description of the change, if any.
    async fn mark_out_of_service(&self) -> Result<Option<String>, ModuleError> {
        if self.node().await?.is_none() {
            return Ok(None);
        }
        let version = self.kubectl.version().await?;
        let version =
            version.map_err(|answer| answer.error("cannot get the Kubernetes version"))?;
        let knows = version >= OUT_OF_SERVICE_SINCE;
        let wanted = if knows { WantedNode::out_of_service()? } else { WantedNode::cordoned() };
        let outcome = self.converge(&wanted).await?;
        Ok(outcome.changed.then_some(outcome.msg))
    }

    async fn delete(&self, pods: &[Pod]) -> Result<(), ModuleError> {
        let line = |pod: &Pod| {
            let path = format!("/api/v1/namespaces/{}/pods/{}", pod.namespace, pod.name);
            let body = json!({
                "kind": "DeleteOptions",
                "apiVersion": "v1",
                "gracePeriodSeconds": 0,
                "preconditions": { "uid": pod.uid },
            });
            format!("{path} {body}\n")
        };
        let lines: String = pods.iter().map(line).collect();
        let limit = Duration::from_secs(30);
        let output = self.kubectl.script(DELETE_PODS, Input::Bytes(lines.into()), limit).await?;
        if output.success() {
            return Ok(());
        }
        Err(Answer::of(&output).error(&format!("cannot remove pods of node `{}`", self.name)))
    }

    /// Waits until these pods are gone, and returns those that remain at the deadline.
    async fn wait_gone(&self, pods: &[Pod], deadline: Duration) -> Result<Vec<Pod>, ModuleError> {
        let end = Instant::now() + deadline;
        loop {
            let mut stay = self.movable_pods().await?;
            stay.retain(|pod| pods.iter().any(|one| one.uid == pod.uid));
            if stay.is_empty() || Instant::now() + POLL > end {
                return Ok(stay);
            }
            tokio::time::sleep(POLL).await;
        }
    }

    pub(super) async fn wait_detached(&self) -> Result<Outcome, ModuleError> {
        let deadline = self.seconds("deadline", DETACH)?;
        let end = Instant::now() + deadline;
        loop {
            let attached = self.attached().await?;
            let words = attached.join(", ");
            let count = attached.len();
            let outcome = Outcome::ok(match (count, self.check) {
                (0, _) => "no volume is attached".to_owned(),
                (_, true) => format!("would wait for {count} volumes: {words}"),
                (_, false) => format!(
                    "volumes are still attached to node `{}` after {} s: {words}; the storage driver's \
                     controller detaches volumes: check the driver's pods and `kubectl describe \
                     volumeattachment`",
                    self.name,
                    deadline.as_secs()
                ),
            });
            let outcome = outcome.with("volumes", attached);
            if count == 0 || self.check {
                return Ok(outcome);
            }
            if Instant::now() + POLL > end {
                let msg = outcome.msg.clone();
                return Ok(Outcome { failed: true, ..outcome }.saying(msg));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Returns the names of the node's attached volumes. Before Kubernetes 1.13, only the Node object lists them.
    async fn attached(&self) -> Result<Vec<String>, ModuleError> {
        let paths = [
            "/apis/storage.k8s.io/v1/volumeattachments".to_owned(),
            format!("/api/v1/nodes/{}", self.name),
        ];
        match self.kubectl.get_either(&paths.each_ref().map(String::as_str)).await? {
            Ok(seen) if seen.value["kind"] == "Node" => Ok(attached_by(&seen.value)),
            Ok(seen) => attached_to(&seen.value, &self.name).map_err(ModuleError::Failed),
            Err(Answer::NotFound(_)) => Ok(Vec::new()),
            Err(answer) => Err(answer.error("cannot list the attached volumes")),
        }
    }

    /// Deletes the node and verifies that it is gone. Retries if the API server is briefly unavailable.
    pub(super) async fn remove(&self) -> Result<Outcome, ModuleError> {
        let (retries, delay) = (self.retries(RETRIES)?, self.seconds("delay", DELAY)?);
        let mut asked = false;
        let mut tries = 0;
        loop {
            let answer = match self.kubectl.node(&self.name).await? {
                Ok(None) if asked => return Ok(Outcome::changed("removed from the cluster")),
                Ok(None) => return Ok(Outcome::ok("is not a node of the cluster")),
                Ok(Some(_)) if self.check => {
                    return Ok(Outcome::changed("would be removed from the cluster"));
                }
                Ok(Some(_)) => {
                    asked = true;
                    self.delete_node().await?
                }
                Err(answer) => Some(answer),
            };
            let again = answer.as_ref().is_none_or(Answer::passes);
            if !again || tries > retries {
                let answer = answer.unwrap_or_else(|| Answer::Other(COMES_BACK.to_owned()));
                return Err(answer.error(&format!("cannot delete node `{}`", self.name)));
            }
            tries += 1;
            if answer.is_some() {
                tokio::time::sleep(delay).await;
            }
        }
    }

    async fn delete_node(&self) -> Result<Option<Answer>, ModuleError> {
        let words = ["delete", "node", &self.name, "--ignore-not-found", "--timeout", "20s"];
        let output = self.kubectl.call(&words, Input::Empty).await?;
        // The node's finalizers may take longer, so the caller looks again.
        let is_pending = String::from_utf8_lossy(&output.stderr).contains("timed out waiting");
        Ok((!output.success() && !is_pending).then(|| Answer::of(&output)))
    }
}

fn attached_by(node: &Value) -> Vec<String> {
    let volumes = node["status"]["volumesAttached"].as_array().into_iter().flatten();
    volumes.filter_map(|volume| volume["name"].as_str()).map(str::to_owned).collect()
}

/// Lists the node's volumes in a VolumeAttachment list, by PersistentVolume name or else by attachment name.
fn attached_to(list: &Value, node: &str) -> Result<Vec<String>, String> {
    let items: Vec<Value> = rrecover_clients::kubectl::items("volume attachments", list)?;
    let here = items.iter().filter(|item| item["spec"]["nodeName"] == node);
    let name = |item: &Value| {
        let volume = item["spec"]["source"]["persistentVolumeName"].as_str();
        volume.or(item["metadata"]["name"].as_str()).unwrap_or("(unnamed)").to_owned()
    };
    Ok(here.map(name).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volumes_are_those_of_exactly_this_node() {
        let item = |name: &str, node: &str, source: Value| {
            json!({
                "metadata": {"name": name}, "spec": {"nodeName": node, "source": source},
            })
        };
        let list = json!({"items": [
            item("csi-1", "node1", json!({"persistentVolumeName": "pv-1"})),
            item("csi-2", "node10", json!({"persistentVolumeName": "pv-2"})),
            item("csi-3", "node1", json!({"inlineVolumeSpec": {}})),
        ]});
        assert_eq!(attached_to(&list, "node1").unwrap(), ["pv-1", "csi-3"]);
        assert!(attached_to(&json!({}), "node1").is_err());

        let volume = json!({"name": "kubernetes.io/aws-ebs/vol-1", "devicePath": "/dev/xvdba"});
        let node = json!({"kind": "Node", "status": {"volumesAttached": [volume]}});
        assert_eq!(attached_by(&node), ["kubernetes.io/aws-ebs/vol-1"]);
        assert!(attached_by(&json!({"kind": "Node", "status": {}})).is_empty());
    }
}

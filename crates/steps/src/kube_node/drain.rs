//! Drains a node with `kubectl drain`, and explains why any pods remain.

use super::{Task, WantedNode, told};
use crate::host_script::given;
use crate::{ModuleError, Outcome};
use rrecover_clients::kubectl::{Answer, Pod, labels};
use rrecover_ssh::{Input, Output};
use serde_json::{Value, json};
use std::time::Duration;

/// The cap on a pod's grace period in seconds, unless `grace_period` is set. Kubespray uses this value for every pod.
pub(super) const GRACE_PERIOD: u64 = 300;
/// The default drain timeout in seconds, as in Kubespray's `drain_timeout`.
const TIMEOUT: u64 = 360;
/// The default number of drain retries, as in Kubespray's `drain_retries`.
const RETRIES: u64 = 3;
/// The default delay between drain retries in seconds, as in Kubespray's `drain_retry_delay_seconds`.
const DELAY: u64 = 10;

/// The extra time that kubectl gets after its own timeout, before it is killed.
const SPARE: Duration = Duration::from_secs(30);

/// The first Kubernetes version that accepts `policy/v1` evictions.
const EVICTION_V1_SINCE: (u64, u64) = (1, 22);

/// Evicts one pod per input line (`PATH BODY`). If a disruption budget blocks an eviction, `kubectl drain` retries it.
const EVICT: &str = "\
while read -r path body; do
	printf '%s' \"$body\" | client create --raw \"$path\" -f - >/dev/null 2>&1 || :
done
";

/// Runs the drain. Before kubectl 1.20, `--delete-emptydir-data` was `--delete-local-data`, which was later removed.
const DRAIN: &str = "\
data=--delete-emptydir-data
case $($kubectl drain --help 2>/dev/null) in
*\"$data\"*) ;;
*) data=--delete-local-data ;;
esac
client drain \"$node\" --force --ignore-daemonsets \"$data\" \
--grace-period \"$grace\" --timeout \"${seconds}s\"
";

impl Task<'_> {
    /// Cordons the node and evicts its pods, except DaemonSet and static pods.
    pub(super) async fn drain(&self) -> Result<Outcome, ModuleError> {
        let grace = self.grace_period()?;
        let timeout = self.seconds("timeout", TIMEOUT)?.max(Duration::from_secs(1));
        let (retries, delay) = (self.retries(RETRIES)?, self.seconds("delay", DELAY)?);
        let Some(node) = self.node().await? else {
            return Ok(
                Outcome::ok("is not a node of the cluster").with("pods", Vec::<Value>::new())
            );
        };
        let pods = self.movable_pods().await?;
        if node.unschedulable && pods.is_empty() {
            return Ok(Outcome::ok("is already drained").with("pods", Vec::<Value>::new()));
        }
        let outcome = Outcome::changed(sentence("drained, moved", &pods)).with("pods", told(&pods));
        if self.check {
            return Ok(outcome.saying(sentence("would be drained, moving", &pods)));
        }
        // Cordon separately first, so that a failure to cordon gets its own error.
        self.converge(&WantedNode::cordoned()).await?;
        if grace.is_none() {
            self.evict_slow(&pods).await?;
        }
        let mut tries = 0;
        loop {
            let output = self.drain_once(grace, timeout).await?;
            let stay = match self.kubectl.pods(&self.name).await? {
                Ok(stay) => stay.into_iter().filter(Pod::moves).collect(),
                Err(answer) if tries < retries && answer.passes() => pods.clone(),
                Err(answer) => {
                    let what = format!("cannot check whether node `{}` is drained", self.name);
                    return Err(answer.error(&what));
                }
            };
            if output.success() && stay.is_empty() {
                return Ok(outcome);
            }
            if tries >= retries {
                return self.not_drained(&output, &stay).await;
            }
            tries += 1;
            tokio::time::sleep(delay).await;
        }
    }

    /// Returns the grace period for all pods, or `None` if each pod uses its own.
    fn grace_period(&self) -> Result<Option<Duration>, ModuleError> {
        match given(self.args, "grace_period")? {
            None => Ok(None),
            Some(_) => self.seconds("grace_period", GRACE_PERIOD).map(Some),
        }
    }

    /// Evicts pods whose grace period exceeds [`GRACE_PERIOD`], capping it at that value. `kubectl drain` cannot cap
    /// grace periods, but it does not extend the grace period of a pod that is already terminating.
    async fn evict_slow(&self, pods: &[Pod]) -> Result<(), ModuleError> {
        let slow: Vec<&Pod> = pods.iter().filter(|pod| pod.grace_period > GRACE_PERIOD).collect();
        if slow.is_empty() {
            return Ok(());
        }
        let version = self.kubectl.version().await?;
        let version =
            version.map_err(|answer| answer.error("cannot get the Kubernetes version"))?;
        let known = version >= EVICTION_V1_SINCE;
        let policy = if known { "policy/v1" } else { "policy/v1beta1" };
        let line = |pod: &Pod| {
            let path = format!("/api/v1/namespaces/{}/pods/{}/eviction", pod.namespace, pod.name);
            let body = json!({
                "apiVersion": policy,
                "kind": "Eviction",
                "metadata": {"namespace": pod.namespace, "name": pod.name},
                "deleteOptions": {"gracePeriodSeconds": GRACE_PERIOD},
            });
            format!("{path} {body}\n")
        };
        let lines: String = slow.into_iter().map(line).collect();
        self.kubectl.script(EVICT, Input::Bytes(lines.into()), SPARE).await?;
        Ok(())
    }

    async fn drain_once(
        &self,
        grace: Option<Duration>,
        timeout: Duration,
    ) -> Result<Output, ModuleError> {
        let grace = grace.map_or("-1".to_owned(), |grace| grace.as_secs().to_string());
        let body =
            format!("node={}\ngrace={grace}\nseconds={}\n{DRAIN}", self.name, timeout.as_secs());
        self.kubectl.script(&body, Input::Empty, timeout + SPARE).await
    }

    /// Returns a failed outcome that lists the remaining pods, each with the reason.
    async fn not_drained(&self, output: &Output, stay: &[Pod]) -> Result<Outcome, ModuleError> {
        // Ignore a failure to list disruption budgets: they only add detail to the report of the remaining pods.
        let budgets = self.kubectl.budgets().await?.unwrap_or_default();
        let mut blocking = Vec::new();
        let mut reasons = Vec::new();
        for pod in stay {
            let by = budgets.iter().find(|budget| budget.blocks(pod));
            let reason = match by {
                Some(budget) => {
                    format!("the disruption budget {} blocks its eviction", budget.label())
                }
                None => reason(pod),
            };
            blocking.extend(by.map(rrecover_clients::kubectl::Budget::label));
            reasons.push(format!("{}: {reason}", pod.label()));
        }
        blocking.dedup();
        let (said, advice) = if stay.is_empty() {
            let answer = Answer::of(output);
            (answer.to_string(), "")
        } else {
            (format!("pods left: {}", reasons.join("; ")), advice(&blocking))
        };
        let msg = format!("node `{}` is cordoned but not drained: {said}{advice}", self.name);
        let stderr = output.stderr_text();
        let outcome = Outcome { failed: true, stderr, ..Outcome::changed("") };
        Ok(outcome.saying(msg).with("pods", told(stay)).with("budgets", blocking))
    }
}

/// Explains why a pod remains although no disruption budget blocks it.
fn reason(pod: &Pod) -> String {
    if !pod.finalizers.is_empty() {
        return format!("waits for the finalizers {}", pod.finalizers.join(", "));
    }
    if pod.deleting {
        return "is terminating, but has not stopped: its kubelet may be down".to_owned();
    }
    "was not evicted".to_owned()
}

fn advice(blocking: &[String]) -> &'static str {
    if blocking.is_empty() {
        "; if you have confirmed that the machine is permanently off, use `state: evicted_by_force`"
    } else {
        "; free capacity for these pods on other nodes, add replicas or change the budget, then try \
         again"
    }
}

fn sentence(done: &str, pods: &[Pod]) -> String {
    if pods.is_empty() { format!("{done} no pods") } else { format!("{done} {}", labels(pods)) }
}

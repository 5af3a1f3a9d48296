//! Moving the pods of a node elsewhere, by kubectl's own drain.

use super::super::host_script::given;
use super::{Task, WantedNode, told};
use crate::clients::kubectl::{Answer, Pod, labels};
use crate::steps::{ModuleError, Outcome};
use crate::transport::{Input, Output};
use serde_json::{Value, json};
use std::time::Duration;

/// No pod gets longer than this to end, in seconds, unless the operator says so. Kubespray gives it to all.
pub(super) const GRACE_PERIOD: u64 = 300;
/// Kubespray's `drain_timeout`, in seconds.
const TIMEOUT: u64 = 360;
/// Kubespray's `drain_retries`.
const RETRIES: u64 = 3;
/// Kubespray's `drain_retry_delay_seconds`.
const DELAY: u64 = 10;

/// kubectl ends by itself; when it does not, it is ended this much later.
const SPARE: Duration = Duration::from_secs(30);

/// The first Kubernetes that knows evictions of `policy/v1`.
const EVICTION_V1_SINCE: (u64, u64) = (1, 22);

/// Asks for evictions, a path and what to send a line. What a disruption budget refuses is left to the drain.
const EVICT: &str = "\
while read -r path body; do
	printf '%s' \"$body\" | client create --raw \"$path\" -f - >/dev/null 2>&1 || :
done
";

/// Before 1.20 the option to lose `emptyDir` volumes had another name, which later went away.
const DRAIN: &str = "\
data=--delete-emptydir-data
case $(kubectl drain --help 2>/dev/null) in
*\"$data\"*) ;;
*) data=--delete-local-data ;;
esac
client drain \"$node\" --force --ignore-daemonsets \"$data\" \
--grace-period \"$grace\" --timeout \"${seconds}s\"
";

impl Task<'_> {
    /// Cordons the node and moves its pods. What a daemon or the host itself runs there stays.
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
        // Once in front, so that what cannot be cordoned is told as such.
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
                    let what = format!("cannot see whether node `{}` is drained", self.name);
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

    /// What each pod gets to end; `None` is its own time.
    fn grace_period(&self) -> Result<Option<Duration>, ModuleError> {
        match given(self.args, "grace_period")? {
            None => Ok(None),
            Some(_) => self.seconds("grace_period", GRACE_PERIOD).map(Some),
        }
    }

    /// A drain gives all pods the same time or each its own. Those that would take too long by their own are
    /// asked to go before; the time that they were given then stays.
    async fn evict_slow(&self, pods: &[Pod]) -> Result<(), ModuleError> {
        let slow: Vec<&Pod> = pods.iter().filter(|pod| pod.grace_period > GRACE_PERIOD).collect();
        if slow.is_empty() {
            return Ok(());
        }
        let version = self.kubectl.version().await?;
        let version = version.map_err(|answer| answer.error("cannot ask for the version"))?;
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

    /// Tells which pods are left, and why each did not go.
    async fn not_drained(&self, output: &Output, stay: &[Pod]) -> Result<Outcome, ModuleError> {
        // The budgets only explain: without them the rest is told all the same.
        let budgets = self.kubectl.budgets().await?.unwrap_or_default();
        let mut blocking = Vec::new();
        let mut reasons = Vec::new();
        for pod in stay {
            let by = budgets.iter().find(|budget| budget.blocks(pod));
            let reason = match by {
                Some(budget) => format!("the disruption budget {} keeps it", budget.label()),
                None => reason(pod),
            };
            blocking.extend(by.map(crate::clients::kubectl::Budget::label));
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

/// Why a pod that no budget keeps is still there.
fn reason(pod: &Pod) -> String {
    if !pod.finalizers.is_empty() {
        return format!("waits for {}", pod.finalizers.join(", "));
    }
    if pod.deleting {
        return "is terminating, but has not stopped: its kubelet may be down".to_owned();
    }
    "was not evicted".to_owned()
}

fn advice(blocking: &[String]) -> &'static str {
    if blocking.is_empty() {
        "; when the machine is permanently off, make sure of that and use `state: evicted_by_force`"
    } else {
        "; give the pods that a budget is about another place, raise their number or change the \
         budget, then run it again"
    }
}

/// What is done, and to which pods.
fn sentence(done: &str, pods: &[Pod]) -> String {
    if pods.is_empty() { format!("{done} no pods") } else { format!("{done} {}", labels(pods)) }
}

//! Runs `kubectl` as the administrator on a lab host, and waits for nodes and workloads.

use crate::state::{Host, Role};
use crate::{Lab, LabError};
use std::collections::BTreeSet;
use std::time::Duration;

const KUBECTL: &str = "kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout=20s";
/// A kubelet registers, is given a pod subnet and reports, on processors that all hosts share.
const READY: Duration = Duration::from_secs(300);
const WORKLOAD: &str = include_str!("../scripts/kube/workload.yml");
const NODES: &str = "get nodes -o jsonpath='{range .items[*]}{.metadata.name}{\" \"}\
                     {.status.conditions[?(@.type==\"Ready\")].status}{\"\\n\"}{end}'";

impl Lab {
    /// Runs `kubectl ARGUMENTS` on a control-plane host with its `admin.conf`.
    pub async fn kubectl(&self, host: &str, arguments: &str) -> Result<String, LabError> {
        self.exec(host, &format!("{KUBECTL} {arguments}")).await
    }

    /// The nodes that are ready, as the API server on `host` has it.
    pub async fn ready_nodes(&self, host: &str) -> Result<BTreeSet<String>, LabError> {
        let nodes = self.kubectl(host, NODES).await?;
        let ready = nodes.lines().filter_map(|line| line.strip_suffix(" True"));
        Ok(ready.map(str::to_owned).collect())
    }

    /// Waits until these nodes are ready in the eyes of any API server that answers.
    pub async fn wait_ready(&self, nodes: &[&str]) -> Result<(), LabError> {
        let ready = async {
            loop {
                for host in self.hosts().iter().filter(|host| host.role == Role::ControlPlane) {
                    // A broken host is no reason to stop asking: the next may answer.
                    let seen = self.ready_nodes(&host.name).await.unwrap_or_default();
                    if nodes.iter().all(|node| seen.contains(*node)) {
                        return;
                    }
                }
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
        };
        tokio::time::timeout(READY, ready).await.map_err(|_| LabError::Deadline {
            what: format!("waiting for {} to be ready", nodes.join(", ")),
            deadline: READY,
        })
    }

    /// Waits until the API server of each of these hosts says that it is ready.
    pub(crate) async fn wait_api_servers(&self, hosts: &[&Host]) -> Result<(), LabError> {
        for host in hosts {
            let answers = async {
                while !self.host_status(&host.name).await?.api_answers {
                    tokio::time::sleep(Duration::from_millis(500)).await;
                }
                Ok(())
            };
            tokio::time::timeout(READY, answers).await.unwrap_or_else(|_| {
                let what = format!("waiting for the API server of {}", host.name);
                Err(LabError::Deadline { what, deadline: READY })
            })?;
        }
        Ok(())
    }

    /// Makes the Deployment `workload` of two pods with a disruption budget of one, through the API
    /// server on `host`, and waits until both are available.
    pub async fn apply_workload(&self, host: &str) -> Result<(), LabError> {
        let policy = self.state.spec.release().policy;
        let workload = WORKLOAD.replace("policy/v1", policy);
        let apply = format!("{KUBECTL} apply -f - <<'END'\n{workload}END\n");
        self.exec(host, &apply).await?;
        self.wait_workload(host).await
    }

    /// Waits until both pods of the Deployment `workload` are available.
    pub async fn wait_workload(&self, host: &str) -> Result<(), LabError> {
        let wait = "kubectl --kubeconfig /etc/kubernetes/admin.conf rollout status \
                    deployment/workload --timeout=280s";
        let process = crate::container::script(self.name(), host, wait);
        process.deadline(READY).output().await.map(drop)
    }
}

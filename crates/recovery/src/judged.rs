//! Puts the checks of a recovery around a built-in playbook that makes no decision.

use super::canary;
use super::catalog::plain_name;
use super::file_restore::RESTORE_FILES;
use super::node_leases::{list_until, silent_nodes};
use super::observe::SETTLING;
use super::run::Run;
use rrecover_backup::manifest_in;
use rrecover_base::error::Failure;
use rrecover_decisions::judge::{Judge, NodeLeases};
use rrecover_diagnosis::chain::does_not_work;
use rrecover_ssh::Pool;
use rrecover_state::kube::activity::Canary;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use std::path::PathBuf;

/// The cluster before such a playbook changes it.
pub(super) struct Before {
    wanted: WantedCluster,
    status: ClusterStatus,
    judge: Judge,
}

impl Run {
    /// Probes the cluster, and checks the backup that the playbook reads. Returns `None` if the inventory has no
    /// cluster: these playbooks work on any inventory.
    pub(super) async fn look_before(&mut self, pool: &Pool) -> Result<Option<Before>, Failure> {
        let mut before = None;
        if let Ok(mut wanted) = self.session.wanted("recover-control-plane", None) {
            self.operator.busy("Probing the hosts");
            let status = self.session.observe_promptly(pool, &wanted).await?;
            wanted.adopt_schemes(&status);
            self.session.adopt_layouts(&mut wanted, &status);
            before = Some(Before { judge: Judge::new(&wanted, &status), wanted, status });
        }
        let given = self.session.inventory.extra_vars().get("backup");
        let directory = given.and_then(|it| it.value.as_str()).map(PathBuf::from);
        // The playbook reports a backup that cannot be read.
        let Some((Ok(manifest), directory)) = directory.map(|it| (manifest_in(&it), it)) else {
            return Ok(before);
        };
        if let Some(before) = &before {
            self.is_own(&manifest, &directory, &before.status)?;
        }
        if self.selection.playbooks.iter().any(|name| plain_name(name) == RESTORE_FILES) {
            let probed = before.as_ref().map(|it| (&it.wanted, &it.status));
            self.prepare_file_restore(pool, (&manifest, &directory), probed).await?;
        }
        Ok(before)
    }

    /// Runs a canary, and describes the failure if its pod has not run.
    pub(super) async fn canary(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        status: &ClusterStatus,
    ) -> Option<String> {
        let (result, leftover) = canary::run(pool, wanted, status, SETTLING, async || ()).await?;
        leftover.inspect(|it| self.notice(it));
        match result {
            Canary::Ran(node) => self.operator.detail(format!("the canary's pod ran on {node}")),
            Canary::NotChecked(why) => self.notice(&format!("not checked: the canary: {why}")),
            Canary::Failed(it) => {
                return Some(format!("a new pod does not run: {}", it.describe()));
            }
        }
        None
    }

    /// Describes what worked `before` the playbook, and no longer does once the cluster has had its time to settle.
    pub(super) async fn worse(&self, pool: &Pool, before: &Before) -> Vec<String> {
        let Before { wanted, judge, .. } = before;
        self.operator.busy("Verifying the cluster");
        let holds = |status: &ClusterStatus| judge.worse(wanted, status).is_empty();
        let after = match self.session.observe_result(pool, wanted, holds).await {
            Ok(after) if holds(&after) => after,
            Ok(after) => return judge.worse(wanted, &after),
            Err(failure) => return vec![failure.message],
        };
        let list =
            async |holds: &dyn Fn(&NodeLeases) -> bool| list_until(pool, &after, holds).await;
        // Such a playbook may be only one step of a recovery.
        let is_due = does_not_work(wanted, &after).is_none();
        let canary = async { if is_due { self.canary(pool, wanted, &after).await } else { None } };
        let (silent, canary) = tokio::join!(silent_nodes(judge, None, list), canary);
        silent.into_iter().chain(canary).collect()
    }
}

impl Before {
    /// Whether the run may end with a canary.
    pub(super) fn has_nodes(&self) -> bool {
        !self.wanted.nodes.is_empty()
    }

    /// Lists the nodes' Leases right before the first change.
    pub(super) async fn note_leases(&mut self, pool: &Pool) {
        if self.judge.watches_nodes()
            && let Some(leases) = list_until(pool, &self.status, |_| true).await
        {
            self.judge.note_leases(&leases);
        }
    }
}

//! Waits for a cluster in transition to settle, so that no decision is based on a transient state.

use super::observe::MISSED;
use super::run::Run;
use rrecover_base::error::Failure;
use rrecover_model::chain::maybe_off;
use rrecover_model::decide;
use rrecover_model::decision::WantedCluster;
use rrecover_model::kube::status::KubeHost;
use rrecover_model::kube_view::{LONGEST_PAUSE, apis_to_come};
use rrecover_model::status::ClusterStatus;
use rrecover_playbook::playbook::Playbook;
use rrecover_ssh::Pool;

/// The decision rules that refuse to act while no API server is ready.
const NEED_API: [&str; 3] = ["P19", "P20", "P22"];

/// The maximum duration of `kubeadm join` in seconds, unless a playbook sets a longer timeout.
const JOINING: u32 = 600;

impl Run {
    /// Runs the first probe. If a host is unreachable but its node is still ready, waits for Kubernetes to update the
    /// node's status, because the decision depends on whether the host is off.
    pub(super) async fn first_look(
        &self,
        pool: &Pool,
        wanted: &mut WantedCluster,
    ) -> Result<ClusterStatus, Failure> {
        self.operator.busy("Probing the hosts");
        let mut status = self.look_after_joins(pool, wanted).await?;
        wanted.adopt_schemes(&status);
        self.session.adopt_layouts(wanted, &status);
        self.check_origin(wanted, &status)?;
        if let Some(source) = &*self.session.repair_source {
            let (files, manifest) = source.files(status.lacks_programs()).await?;
            self.is_own(&manifest, source.directory.path(), &status)?;
            wanted.saved_files = Some(files);
            self.session.add_evidence(pool, wanted, &mut status, u64::MAX).await;
        }
        let mut plays = self.playbooks.iter().flat_map(Playbook::plays);
        wanted.without_repairs =
            !plays.any(|it| it.hosts.value.to_string().contains("cluster.repairs"));
        let wanted = &*wanted;
        super::wanted::warn_of_unknown(wanted, &status);
        let silent = maybe_off(wanted, &status);
        if silent.is_empty() {
            return Ok(status);
        }
        self.notice(&format!(
            "{} does not answer over SSH, but Kubernetes still reports its node as ready: waiting up to {} \
             for Kubernetes to notice whether the host is down",
            silent.join(", "),
            minutes(MISSED)
        ));
        let known = |status: &ClusterStatus| maybe_off(wanted, status).is_empty();
        self.session.observe_until(pool, wanted, MISSED, known).await
    }

    /// Waits for another run's `kubeadm join` to exit, then probes. Only then is it clear whether a node needs a reset.
    async fn look_after_joins(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
    ) -> Result<ClusterStatus, Failure> {
        let status = self.session.observe(pool, wanted).await?;
        let hosts = still_joining(&status);
        if hosts.is_empty() {
            return Ok(status);
        }
        self.notice(&format!(
            "another run's `kubeadm join` is still running on {}: waiting up to {} for it to exit",
            hosts.join(", "),
            minutes(JOINING)
        ));
        let ended = |status: &ClusterStatus| still_joining(status).is_empty();
        self.session.observe_until(pool, wanted, JOINING, ended).await?;
        // Probes again: the other hosts may have been probed just before kubeadm exited.
        self.session.observe(pool, wanted).await
    }

    /// Waits for an API server that may still be starting, if no decision is possible without one.
    pub(super) async fn wait_for_api(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
    ) -> Result<(), Failure> {
        let lacked = |status: &ClusterStatus| match decide(wanted, status) {
            Err(refusal) if NEED_API.contains(&&*refusal.rule) => apis_to_come(wanted, status),
            _ => Vec::new(),
        };
        let hosts = lacked(status);
        if hosts.is_empty() {
            return Ok(());
        }
        self.notice(&format!(
            "etcd has just recovered, and the API server of {} is not ready yet: waiting up to {}, as kubelets \
             back off before restarting a failed pod",
            hosts.join(", "),
            minutes(LONGEST_PAUSE)
        ));
        let ready = |status: &ClusterStatus| lacked(status).is_empty();
        *status = self.session.observe_until(pool, wanted, LONGEST_PAUSE, ready).await?;
        Ok(())
    }
}

fn still_joining(status: &ClusterStatus) -> Vec<&str> {
    let joins = |kube: &KubeHost| kube.joining && kube.processes.contains_key("kubeadm");
    let hosts = status.hosts.iter().filter(|(_, host)| host.kube().is_some_and(joins));
    hosts.map(|(name, _)| name.as_str()).collect()
}

fn minutes(seconds: u32) -> String {
    format!("{} minutes", seconds / 60)
}

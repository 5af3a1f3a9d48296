//! Waits for a cluster in transition to settle, so that no decision is based on a transient state.

use super::observe::MISSED;
use super::run::Run;
use rrecover_base::error::{Failure, Kind};
use rrecover_decisions::decide;
use rrecover_diagnosis::chain::maybe_off;
use rrecover_diagnosis::kube_view::{LONGEST_PAUSE, apis_to_come};
use rrecover_playbook::playbook::Playbook;
use rrecover_ssh::Pool;
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::wanted::WantedCluster;

/// The decision rules that refuse to act while no API server is ready.
const NEED_API: [&str; 3] = ["P19", "P20", "P22"];

/// A command that continues on a host when its run is killed.
struct Orphan {
    name: &'static str,
    /// Its maximum duration in seconds, unless a playbook sets a longer timeout.
    seconds: u32,
    runs_on: fn(&HostStatus) -> bool,
}

const KUBEADM_JOIN: Orphan = Orphan {
    name: "`kubeadm join`",
    seconds: 600,
    runs_on: |host| {
        host.kube().is_some_and(|kube| kube.joining && kube.processes.contains_key("kubeadm"))
    },
};

const SERVER_START: Orphan = Orphan {
    name: "reset or join of a server",
    seconds: 1800,
    runs_on: |host| host.etcd.as_ref().is_some_and(|etcd| etcd.marks.is_starting_server),
};

impl Orphan {
    fn hosts<'a>(&self, status: &'a ClusterStatus) -> Vec<&'a str> {
        let hosts = status.hosts.iter().filter(|(_, host)| (self.runs_on)(host));
        hosts.map(|(name, _)| name.as_str()).collect()
    }
}

impl Run {
    /// Runs the first probe. If a host is unreachable but its node is still ready, waits for Kubernetes to update the
    /// node's status, because the decision depends on whether the host is off.
    pub(super) async fn first_look(
        &self,
        pool: &Pool,
        wanted: &mut WantedCluster,
    ) -> Result<ClusterStatus, Failure> {
        self.operator.busy("Probing the hosts");
        let mut status = self.look_after_orphans(pool, wanted).await?;
        wanted.adopt_schemes(&status);
        self.session.adopt_layouts(wanted, &status);
        self.check_origin(wanted, &status)?;
        if let Some(source) = &self.session.repair_source {
            let (files, manifest) =
                source.files(rrecover_diagnosis::chain::lacks_programs(&status)).await?;
            self.is_own(&manifest, source.directory.path(), &status)?;
            wanted.saved_keys.clone_from(&files.ca_keys);
            wanted.saved_files = Some(files);
            self.session.add_evidence(pool, wanted, &mut status, u64::MAX).await;
        }
        let mut tasks = self.playbooks.iter().flat_map(Playbook::plays).flat_map(|it| it.tasks());
        wanted.without_repairs = !tasks.any(|task| task.module == "host_repair");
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

    /// Waits for another run's command to exit, then probes. Only then is it clear what that command has left to do.
    async fn look_after_orphans(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
    ) -> Result<ClusterStatus, Failure> {
        let status = self.session.observe(pool, wanted).await?;
        let Some(orphan) =
            [KUBEADM_JOIN, SERVER_START].into_iter().find(|it| !it.hosts(&status).is_empty())
        else {
            return Ok(status);
        };
        self.notice(&format!(
            "another run's {} is still running on {}: waiting up to {} for it to exit",
            orphan.name,
            orphan.hosts(&status).join(", "),
            minutes(orphan.seconds)
        ));
        let ended = |status: &ClusterStatus| orphan.hosts(status).is_empty();
        self.session.observe_until(pool, wanted, orphan.seconds, ended).await?;
        // Probes again: the other hosts may have been probed just before it exited.
        let status = self.session.observe(pool, wanted).await?;
        refuse_during_server_start(&status)?;
        Ok(status)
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

/// Fails while another run resets or joins a server. During a reset, etcd answers as a healthy cluster of one member,
/// and then exits.
fn refuse_during_server_start(status: &ClusterStatus) -> Result<(), Failure> {
    let hosts = SERVER_START.hosts(status).join(", ");
    if hosts.is_empty() {
        return Ok(());
    }
    let message = format!("another run's {} is still running on {hosts}", SERVER_START.name);
    Err(Failure::new(Kind::Refused, message)
        .hint("nothing was changed; run the same command again when that has finished"))
}

fn minutes(seconds: u32) -> String {
    format!("{} minutes", seconds / 60)
}

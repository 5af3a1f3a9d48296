//! Describes the hosts whose files `playbooks/parts/replace-files.yml` replaces, and what has to work on them afterwards.

use indexmap::IndexSet;
use rrecover_decisions::assess;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_ssh::Output;
use rrecover_state::layout::Layout;
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::wanted::WantedCluster;
use serde::Serialize;
use serde_json::{Value, json};

const PODS: [&str; 3] = ["kube-apiserver", "kube-controller-manager", "kube-scheduler"];

/// A host with files to replace. The playbook reads this struct as an item of `rr_changed_hosts`.
#[derive(Debug, Serialize)]
pub(crate) struct ChangedHost {
    #[serde(skip)]
    pub(crate) name: String,
    #[serde(skip)]
    pub(crate) files: IndexSet<String>,
    /// Whether etcd reads one of the files.
    #[serde(skip)]
    concerns_etcd: bool,
    /// Whether the host's etcd member is healthy; `None` if there is no member, or no etcd file is replaced.
    etcd: Option<bool>,
    /// Whether the host's API server is ready; `None` if it has none, or one that is part of a server.
    api_server: Option<bool>,
    /// The control plane's pods that run. Only those have to run afterwards.
    pods: Vec<&'static str>,
    /// Whether a repair is undone. The host's fault then returns, so it comes last and is not expected to be healthy.
    pub(crate) repaired: bool,
}

impl ChangedHost {
    /// Parses the output of a host's file check; `None` if the host has no file to replace.
    pub(crate) fn read(name: &str, layout: &Layout, survey: &Output) -> Option<Self> {
        let text = survey.stdout_text();
        let paths = text
            .lines()
            .filter_map(|line| line.strip_prefix("file ").or(line.strip_prefix("before ")));
        let files: IndexSet<String> = paths.map(str::to_owned).collect();
        (!files.is_empty()).then(|| Self {
            repaired: false,
            name: name.to_owned(),
            concerns_etcd: files
                .iter()
                .any(|file| file.contains("etcd") || layout.is_read_by_member(file)),
            files,
            etcd: None,
            api_server: None,
            pods: Vec::new(),
        })
    }

    /// Sorts unhealthy hosts first: restarting them is safe, and may be needed before a healthy member can restart.
    pub(crate) fn rank(&self) -> (bool, bool, bool) {
        (self.repaired, self.etcd != Some(false), self.api_server != Some(false))
    }
}

/// Notes what works on each host. A server is one service, whose restart waits until it is ready.
pub(crate) fn note_health(
    hosts: &mut [ChangedHost],
    wanted: &WantedCluster,
    status: &ClusterStatus,
) {
    let members = assess(wanted, status).findings;
    for host in hosts.iter_mut().filter(|host| !host.repaired) {
        let seen = status.hosts.get(&host.name).filter(|it| it.server().is_none());
        let own =
            members.iter().find(|one| seen.is_some() && one.host.as_ref() == Some(&host.name));
        let member =
            own.filter(|one| host.concerns_etcd && one.verdict != MemberVerdict::NotAMember);
        host.etcd = member.map(|one| one.verdict == MemberVerdict::Healthy);
        host.api_server = seen.and_then(api_server_is_ready);
        // The kernel truncates the name of a process.
        let names =
            || seen.and_then(HostStatus::kube).into_iter().flat_map(|it| it.processes.keys());
        host.pods = PODS.into_iter().filter(|pod| names().any(|it| pod.starts_with(it))).collect();
    }
}

/// Returns the playbook's variable for these hosts.
pub(crate) fn variable(hosts: &[ChangedHost]) -> (&'static str, Value) {
    ("rr_changed_hosts", hosts.iter().map(|host| (host.name.clone(), json!(host))).collect())
}

/// Whether the host's API server is ready; `None` if the host has no API server.
pub(crate) fn api_server_is_ready(host: &HostStatus) -> Option<bool> {
    let api = host.kube()?.api.as_ref()?;
    Some(api.as_ref().is_ok_and(|api| api.failing.is_empty()))
}

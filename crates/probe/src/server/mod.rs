//! Locates the files and the datastore of a server that runs the whole control plane.

mod open_files;
mod settings;
#[cfg(test)]
mod tests;

pub(crate) use open_files::{deleted_database, open_files};
pub(crate) use settings::Settings;

use crate::collector::{Answers, Asked, Collector, all};
use crate::node::exits::{CONTAINER_LINKS, container_id};
use crate::{LookError, ProbeLimits, distributions};
use rrecover_base::redact::Secret;
use rrecover_shell::variables;
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::server::Datastore;

/// Where a server has its files. What its distribution does not have is empty.
#[derive(Debug, Default, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent settings")]
pub struct ServerLayout {
    /// The data directory.
    pub(crate) root: String,
    /// The patterns of the configuration files.
    pub(crate) config: Vec<String>,
    /// The administrator's kubeconfig.
    pub(crate) kubeconfig: String,
    /// The command that uses it.
    pub(crate) kubectl: Vec<String>,
    /// The kubelet's certificate, if the server is a node too.
    pub(crate) node: String,
    /// A file that is as old as the cluster.
    pub(crate) born: String,
    /// The CA that its clients trust.
    pub(crate) ca: String,
    /// The directory of its own snapshots.
    pub(crate) snapshots: String,
    /// The patterns of the files that it takes from its datastore.
    pub(crate) stored: Vec<String>,
    /// The patterns of the files that it creates again.
    pub(crate) caches: Vec<String>,
    /// The root and the state directory of its own containerd.
    pub(crate) containerd: Option<[String; 2]>,
    /// The directories of its certificates and of etcd's data, only if its data directory is not the default.
    pub(crate) moved: Option<[String; 2]>,
    /// The names of its static pods.
    pub(crate) pods: &'static [&'static str],
    /// The log of the kubelet that runs them.
    pub(crate) kubelet_log: String,
    /// A SQLite database here never counts as lost.
    pub(crate) datastore: Datastore,
    /// Whether it runs no API server.
    pub(crate) without_api: bool,
    /// Whether it uses the etcd of other servers, and has no member.
    pub(crate) without_etcd: bool,
    /// Whether it has no server to join: without data, it would create a new cluster.
    pub(crate) founds: bool,
    /// Whether it would read encrypted Secrets.
    pub encrypts: bool,
    /// The token in its settings.
    pub(crate) token: Option<Secret>,
    /// The file with the token that it starts with otherwise.
    pub(crate) token_file: String,
    /// The file in which it has stored its token.
    pub(crate) stored_token_file: String,
    /// Whether it needs its SELinux policy.
    pub(crate) uses_selinux: bool,
    /// Whether it has a hardening profile.
    pub(crate) is_hardened: bool,
}

impl ServerLayout {
    /// Locates the server that `unit` runs. For any other unit, all is empty.
    pub(crate) fn read(host: &Answers, unit: &str) -> Asked<Self> {
        distributions::server(unit).map_or_else(|| Ok(Self::default()), |locate| locate(host, unit))
    }

    /// Returns the token with which it would start.
    pub(crate) fn token(&self, host: &Answers) -> Asked<Option<Secret>> {
        self.token.clone().map_or_else(|| token_in(host, &self.token_file), |it| Ok(Some(it)))
    }

    /// Returns the shell code that sets the `server_*` variables.
    pub fn variables(&self) -> String {
        let flag = |is_set: bool| if is_set { "yes" } else { "" }.to_owned();
        variables(&[
            ("server_root", self.root.clone()),
            ("server_config", self.config.join(" ")),
            ("server_state", self.containerd.clone().map_or_default(|[_, state]| state)),
            ("server_pods", self.pods.join(" ")),
            ("server_founds", flag(self.founds)),
            ("server_encrypts", self.encrypts.to_string()),
            ("server_uses_selinux", flag(self.uses_selinux)),
            ("server_is_hardened", flag(self.is_hardened)),
        ])
    }

    /// The patterns of the directories that it writes its state to.
    pub(crate) fn directories(&self) -> Vec<String> {
        let root = Some(&self.root).filter(|it| !it.is_empty());
        root.into_iter().flat_map(|it| [it.clone(), format!("{it}/*/db")]).collect()
    }

    /// The path of its SQLite database, if it has one.
    pub(crate) fn database(&self) -> Option<&str> {
        if let Datastore::Sqlite { path, .. } = &self.datastore { Some(path) } else { None }
    }

    /// Whether a container of this static pod runs. It outlives the server's runtime, so that is not asked.
    pub(crate) fn runs_pod(&self, host: &Answers, pod: &str) -> Asked<bool> {
        let Some([_, state]) = &self.containerd else { return Ok(false) };
        let pattern = format!("{CONTAINER_LINKS}/{pod}-*_kube-system_{pod}-*.log");
        let links = all(["-h", "-e"].map(|it| host.passing(it, &pattern)))?.concat();
        let runs = all(links.into_iter().map(container_id).map(|id| {
            let task = format!("{state}/io.containerd.runtime.v2.task/k8s.io/{id}");
            let Some(pid) = host.first_line(&format!("{task}/init.pid"))? else { return Ok(false) };
            // The file outlives its process, whose ID may have been given to another.
            let [groups, status] =
                ["cgroup", "status"].map(|it| host.text(&format!("/proc/{pid}/{it}")));
            Ok(groups?.is_some_and(|it| it.contains(id))
                && !status?.is_some_and(|it| it.contains("State:\tZ")))
        }))?;
        Ok(runs.contains(&true))
    }
}

fn token_in(host: &Answers, path: &str) -> Asked<Option<Secret>> {
    let text = host.text(path)?.unwrap_or_default();
    let token = text.trim_matches(|it: char| it.is_whitespace() || it == '\0');
    Ok((!token.is_empty()).then(|| Secret::new(token)))
}

/// Returns the datastore at an endpoint with this scheme. The rest of an endpoint has the database's password.
pub(crate) fn external(scheme: &str) -> Datastore {
    let name = match scheme {
        "postgres" | "postgresql" => "PostgreSQL",
        "mysql" => "MySQL",
        "nats" => "NATS",
        "sqlite" => "SQLite",
        "http" | "https" | "etcd" => "an external etcd",
        _ => "an external database",
    };
    Datastore::External(name.to_owned())
}

/// Locates the server that `unit` runs. For any other unit, the host is not asked.
///
/// # Errors
/// The host did not answer.
pub async fn server_layout(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    unit: &str,
) -> Result<ServerLayout, LookError> {
    let reader = |host: &Answers| host.as_last_time("server", || ServerLayout::read(host, unit));
    Collector::new(connection, run_as, &ProbeLimits::patient(), "").read(reader).await
}

/// Like [`server_layout`], and also fetches two tokens: the one with which it would start, and the one that it has stored.
///
/// # Errors
/// The host did not answer.
pub async fn server_with_tokens(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    unit: &str,
) -> Result<(ServerLayout, [Option<Secret>; 2]), LookError> {
    let reader = |host: &Answers| {
        let found = host.as_last_time("server", || ServerLayout::read(host, unit))?;
        let (own, stored) = (found.token(host), token_in(host, &found.stored_token_file));
        Ok((found, [own?, stored?]))
    };
    Collector::new(connection, run_as, &ProbeLimits::patient(), "").read(reader).await
}

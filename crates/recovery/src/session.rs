//! Holds the context of a run: the inventory, its variables, and the routes to the hosts.

use super::observe::Patience;
use super::overruled::Given;
use rrecover_backup::{Console, RepairSource, Settings, Silent, Survey};
use rrecover_base::error::{Problem, Problems};
use rrecover_base::redact::{Redactor, Secret};
use rrecover_inventory::{distribution, kubespray};
use rrecover_playbook::inventory::{Inventory, Variable};
use rrecover_playbook::plan::HostScopes;
use rrecover_playbook::template::Scope;
use rrecover_ssh::{Defaults, Target};
use rrecover_state::groups::{CONTROL_PLANE, ETCD};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;
use tokio::sync::OnceCell;

/// The timeout for an unresponsive host. A diagnosis must finish within ten seconds even if half of the hosts hang.
const SILENT_HOST: Duration = Duration::from_secs(7);

/// Each host with its connection target, or the reason why it has none.
pub(super) type HostTargets = Vec<(String, Result<Target, Problem>)>;

/// What the command line and `ansible.cfg` say about a session. The fields mean what they do in [`Session`].
pub struct SessionOptions {
    pub redactor: Redactor,
    pub forks: usize,
    pub roles_path: Vec<PathBuf>,
    pub defaults: Defaults,
    pub configured: Map<String, Value>,
    pub given: Given,
    pub not_read: Option<Problems>,
    pub becomes_once: bool,
    pub confirmed_repairs: Vec<String>,
    /// The value of `--probe-timeout`.
    pub probe_timeout: Option<Duration>,
    pub console: Arc<dyn Console>,
    pub ask_secret: fn(&str) -> std::io::Result<Secret>,
}

impl Default for SessionOptions {
    /// The options of a session without an operator or any configuration.
    fn default() -> Self {
        Self {
            redactor: Redactor::default(),
            forks: 5,
            roles_path: Vec::new(),
            defaults: Defaults::default(),
            configured: Map::new(),
            given: Given::default(),
            not_read: None,
            becomes_once: false,
            confirmed_repairs: Vec::new(),
            probe_timeout: None,
            console: Arc::new(Silent),
            ask_secret: |_| Err(std::io::ErrorKind::Unsupported.into()),
        }
    }
}

/// The inventory and configuration loaded for one command. Creating a session contacts no host.
pub struct Session {
    /// Groups, hosts and variables.
    pub inventory: Arc<Inventory>,
    /// The inventory sources as given on the command line.
    pub sources: Vec<String>,
    /// The run's id.
    pub run_id: String,
    /// Removes secrets from output and journals.
    pub redactor: Redactor,
    /// How many hosts a task runs on concurrently.
    pub forks: usize,
    /// Directories searched for roles, in addition to the playbook's own.
    pub(crate) roles_path: Vec<PathBuf>,
    pub(crate) scopes: HostScopes,
    pub(crate) defaults: Defaults,
    /// Defaults from `ansible.cfg` for connection variables that a host does not set.
    pub(crate) configured: Map<String, Value>,
    pub(crate) given: Given,
    /// How each host is reached, resolved on first use.
    pub(crate) routes: OnceLock<HostTargets>,
    /// The input errors that a read-only command has skipped; `None` for commands that fail on such errors.
    pub(crate) not_read: Option<Mutex<Problems>>,
    /// Shows the progress of probes and transfers.
    pub(crate) console: Arc<dyn Console>,
    /// Asks the operator for a secret, such as a key's passphrase.
    pub(crate) ask_secret: fn(&str) -> std::io::Result<Secret>,
    /// Describes where `etcd_snapshot` came from, if it is known to belong to this cluster.
    pub(crate) snapshot_origin: Option<String>,
    /// The archive of the SQLite database that an undo restores in place of a backup's.
    pub(crate) kept_database: Option<String>,
    /// Whether each host's commands share one root shell.
    pub becomes_once: bool,
    /// The cluster's name in questions; empty if the inventory is a list of hosts.
    pub(crate) cluster: String,
    /// The backup configuration.
    pub backups: Settings,
    /// The state of its store, once that has been read.
    pub(crate) survey: OnceCell<Option<Result<Survey, String>>>,
    /// The backup that repairs may use, if `--identity` was given.
    pub repair_source: Option<Arc<RepairSource>>,
    /// What the cluster's objects have shown about the past of broken hosts.
    pub(crate) past: Mutex<super::evidence::Past>,
    /// The examinations of damaged datastores, with the databases that they have built.
    pub(crate) examined: Mutex<Vec<super::salvage::Examined>>,
    /// The names of every `-e rr_repair=`. Unlike other variables, they add up.
    pub(crate) confirmed_repairs: Vec<String>,
    pub(crate) patience: Patience,
    /// The duration that counts as one second while waiting for the cluster to settle. Tests shorten it to run faster.
    pub(crate) second: Duration,
}

impl Session {
    /// Creates the session of a new run, for an inventory that was loaded from `sources`.
    pub fn new(inventory: Inventory, sources: Vec<String>, options: SessionOptions) -> Self {
        let inventory = Arc::new(distribution::understood(inventory));
        let run_id = rrecover_playbook::journal::new_id();
        // The commands that need the backup configuration say why it cannot be read.
        let backups = Settings::of(&sources).unwrap_or_default();
        Self {
            scopes: HostScopes::new(&inventory, &run_id),
            inventory,
            sources,
            run_id,
            redactor: options.redactor,
            forks: options.forks,
            roles_path: options.roles_path,
            defaults: options.defaults,
            configured: options.configured,
            given: options.given,
            routes: OnceLock::new(),
            not_read: options.not_read.map(Mutex::new),
            console: options.console,
            ask_secret: options.ask_secret,
            snapshot_origin: None,
            kept_database: None,
            becomes_once: options.becomes_once,
            cluster: backups.name(),
            backups,
            survey: OnceCell::new(),
            repair_source: None,
            past: Mutex::default(),
            examined: Mutex::default(),
            confirmed_repairs: options.confirmed_repairs,
            patience: Patience::new(options.probe_timeout),
            second: Duration::from_secs(1),
        }
    }

    /// Sets extra variables, which override those from the command line.
    pub(crate) fn set_variables(&mut self, all: impl IntoIterator<Item = (&'static str, Value)>) {
        let all = all.into_iter().map(|(name, value)| (name.to_owned(), Variable::new(value)));
        self.inventory = Arc::new(Inventory::clone(&self.inventory).with_extra_vars(all.collect()));
        self.scopes = HostScopes::new(&self.inventory, &self.run_id);
    }

    /// Sets the defaults for diagnosis and recovery: commands run as root unless configured otherwise, and silent hosts
    /// time out sooner than in ordinary playbooks.
    pub fn for_recovery(&mut self) {
        self.defaults.run_as = true;
        self.defaults.patience = SILENT_HOST;
    }

    /// Like [`Self::for_recovery`], and also adds the groups that Kubespray creates at run time.
    ///
    /// # Errors
    /// `-i` named a parent directory of the inventory, so the inventory's variables were not loaded.
    pub fn for_its_cluster(&mut self) -> Result<(), Problem> {
        self.for_recovery();
        self.inventory.without_its_variables().map_or(Ok(()), Err)?;
        kubespray::fill_dynamic_groups(Arc::make_mut(&mut self.inventory));
        self.scopes = HostScopes::new(&self.inventory, &self.run_id);
        for path in kubespray::unread_group_vars(&self.inventory, &self.sources) {
            let path = path.display();
            tracing::warn!(
                "warning: `{path}` is not read: the inventory has no group of that name"
            );
        }
        Ok(())
    }

    /// Starts a question with the cluster's name, so that nobody answers it for the wrong cluster.
    pub fn about_cluster(&self, question: &str) -> String {
        let name =
            if self.cluster.is_empty() { self.sources.join(" ") } else { self.cluster.clone() };
        if name.is_empty() {
            question.to_owned()
        } else {
            format!("Cluster {}: {question}", name.escape_debug())
        }
    }

    /// Whether the current command is read-only. Such commands skip input that they cannot read.
    pub(crate) fn only_looks(&self) -> bool {
        self.not_read.is_some()
    }

    /// Records the problem and continues if the command is read-only. Otherwise returns the problem as an error.
    pub fn go_on_without(&self, problem: Problem) -> Result<(), Problem> {
        let Some(not_read) = &self.not_read else { return Err(problem) };
        not_read.lock().unwrap_or_else(PoisonError::into_inner).add(&problem);
        Ok(())
    }

    /// Returns the problems that the command skipped, each with its location and hint.
    pub fn not_read(&self) -> Vec<String> {
        let Some(not_read) = &self.not_read else { return Vec::new() };
        let not_read = not_read.lock().unwrap_or_else(PoisonError::into_inner);
        not_read.0.iter().map(Problem::in_one_line).collect()
    }

    /// Returns the login user for hosts whose variables set none.
    pub fn user(&self) -> Option<String> {
        self.defaults.user.clone()
    }

    /// Returns the privilege escalation (`become`) password from the command line.
    pub fn become_password(&self) -> Option<Secret> {
        self.defaults.run_as_password.clone()
    }

    /// Returns the host's variables. Their templates are rendered on access.
    pub fn scope(&self, host: &str) -> Scope {
        self.scopes.of(host)
    }

    /// Renders one variable of a host; `None` if the variable is undefined.
    pub fn lookup(&self, host: &str, name: &str) -> Result<Option<Value>, Problem> {
        match rendered(&self.scope(host), host, name) {
            Ok(value) => Ok(value),
            Err(problem) => self.go_on_without(problem).map(|()| None),
        }
    }

    /// Returns all etcd and control plane hosts, regardless of `--limit`.
    pub fn control_plane(&self) -> Vec<String> {
        let groups = CONTROL_PLANE.iter().chain([&ETCD]);
        let hosts: BTreeSet<String> =
            groups.flat_map(|group| self.inventory.group_hosts(group)).collect();
        hosts.into_iter().collect()
    }
}

pub(super) fn rendered(scope: &Scope, host: &str, name: &str) -> Result<Option<Value>, Problem> {
    scope.get(name).map_err(|error| {
        let message = format!("the variable `{name}` of `{host}` cannot be rendered: {error}");
        Problem { hint: error.hint(), ..Problem::new(message) }
    })
}

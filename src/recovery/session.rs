//! What a run goes through: the inventory, its variables, and the way to the hosts.

use super::overruled::Given;
use crate::cluster::groups::{CONTROL_PLANE, ETCD};
use crate::distribution::kubespray::groups as kubespray;
use crate::error::{Problem, Problems};
use crate::inventory::Inventory;
use crate::plan::HostScopes;
use crate::redact::{Redactor, Secret};
use crate::template::Scope;
use crate::transport::{Defaults, Target};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

/// Half of the hosts may hang, and a diagnosis is to be there within ten seconds.
const SILENT_HOST: Duration = Duration::from_secs(7);

/// Each host with the way to it, or why there is none.
pub(super) type HostTargets = Vec<(String, Result<Target, Problem>)>;

/// What one command line has loaded. Nothing has been contacted yet.
pub struct Session {
    /// Groups, hosts and variables.
    pub inventory: Arc<Inventory>,
    /// The inventories as they were given.
    pub sources: Vec<String>,
    /// The run's id.
    pub run_id: String,
    /// What must not be shown or kept.
    pub redactor: Redactor,
    /// How many hosts at a time.
    pub forks: usize,
    /// Where roles are looked for beside the playbook's own.
    pub(crate) roles_path: Vec<PathBuf>,
    pub(crate) scopes: HostScopes,
    pub(crate) defaults: Defaults,
    /// What `ansible.cfg` says in place of connection variables that a host does not have.
    pub(crate) configured: Map<String, Value>,
    /// What the command line itself says of the way to the hosts.
    pub(crate) given: Given,
    /// How each host is reached, once somebody asks.
    pub(crate) routes: OnceLock<HostTargets>,
    /// What a command that changes nothing could not read and went on without; `None` where that ends it.
    pub(crate) not_read: Option<Mutex<Problems>>,
    /// Asks the operator for a secret, such as a key's passphrase.
    pub(crate) ask_secret: fn(&str) -> std::io::Result<Secret>,
    /// What `etcd_snapshot` is, if it is known to be of this cluster.
    pub(crate) snapshot_origin: Option<String>,
    /// How long probes wait for slow hosts.
    pub(crate) patience: super::Patience,
    /// How long a second of waiting for the cluster is: tests make it short.
    pub(crate) second: Duration,
}

impl Session {
    /// For looking at a broken cluster, and for recovering it: as root, unless something says
    /// otherwise, and with less patience for hosts that are off than playbooks have.
    pub fn for_recovery(&mut self) {
        self.defaults.run_as = true;
        self.defaults.patience = SILENT_HOST;
    }

    /// The same, with the groups that Kubespray creates at run time.
    ///
    /// # Errors
    /// The inventory was named by a directory above it, and so lacks its variables.
    pub(crate) fn for_its_cluster(&mut self) -> Result<(), Problem> {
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

    /// Whether this command goes on without what cannot be read.
    pub(crate) fn only_looks(&self) -> bool {
        self.not_read.is_some()
    }

    /// Notes what cannot be read, where the command goes on without it.
    pub(crate) fn go_on_without(&self, problem: Problem) -> Result<(), Problem> {
        let Some(not_read) = &self.not_read else { return Err(problem) };
        not_read.lock().unwrap_or_else(PoisonError::into_inner).add(&problem);
        Ok(())
    }

    /// What the command went on without, each with its place and what to type.
    pub fn not_read(&self) -> Vec<String> {
        let Some(not_read) = &self.not_read else { return Vec::new() };
        let not_read = not_read.lock().unwrap_or_else(PoisonError::into_inner);
        not_read.0.iter().map(Problem::in_one_line).collect()
    }

    /// Who logs in where no variable says so.
    pub fn user(&self) -> Option<String> {
        self.defaults.user.clone()
    }

    /// The password that the command line gave for becoming another user.
    pub fn become_password(&self) -> Option<Secret> {
        self.defaults.run_as_password.clone()
    }

    /// The host's variables, rendered when they are read.
    pub fn scope(&self, host: &str) -> Scope {
        self.scopes.of(host)
    }

    /// One variable of a host, rendered; `None` when it is not defined.
    pub fn lookup(&self, host: &str, name: &str) -> Result<Option<Value>, Problem> {
        match rendered(&self.scope(host), host, name) {
            Ok(value) => Ok(value),
            Err(problem) => self.go_on_without(problem).map(|()| None),
        }
    }

    /// The hosts of etcd and of the control plane, also those that a limit leaves out.
    pub fn control_plane(&self) -> Vec<String> {
        let groups = CONTROL_PLANE.iter().chain([&ETCD]);
        let hosts: BTreeSet<String> =
            groups.flat_map(|group| self.inventory.group_hosts(group)).collect();
        hosts.into_iter().collect()
    }
}

/// One variable in the scope of a host, rendered; `None` when it is not defined.
pub(super) fn rendered(scope: &Scope, host: &str, name: &str) -> Result<Option<Value>, Problem> {
    scope.get(name).map_err(|error| {
        let message = format!("the variable `{name}` of `{host}` cannot be rendered: {error}");
        Problem { hint: error.hint(), ..Problem::new(message) }
    })
}

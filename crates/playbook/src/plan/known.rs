//! Builds variable scopes from data known before execution: the inventory, the recovery decision and run metadata.

use super::precedence::Layers;
use crate::inventory::{Inventory, LOCALHOST, Variable};
use crate::playbook::Play;
use crate::template::{HostVariables, Scope};
use indexmap::IndexMap;
use serde_json::{Map, Value};
use std::path::Path;
use std::sync::{Arc, OnceLock};

/// What is known before anything runs.
#[derive(Debug, Clone)]
pub struct Known {
    /// The inventory.
    pub inventory: Arc<Inventory>,
    /// What was decided, which playbooks read as `cluster`; `None` when nothing was observed: then
    /// whatever reads it is decided later.
    pub cluster: Option<Value>,
    /// Whether the playbooks rest on a decision (`decide: NAME`). Else `cluster` and `run_id` are names
    /// like any other.
    pub decides: bool,
    /// The run's id.
    pub run_id: String,
    /// What the command line said, as playbooks read it: `ansible_check_mode` and the like.
    pub said: Map<String, Value>,
    /// The hosts that `--limit` leaves; `None` is all.
    pub limit: Option<Vec<String>>,
    /// Who logs in where neither a variable nor a keyword says so.
    pub user: Option<String>,
    /// What [`Self::top`] adds to every scope.
    pub magic: Magic,
}

/// The names that nothing may shadow, made when they are first read: every host and every group
/// stands in them, so that making them for each host would be quadratic.
#[derive(Debug, Clone, Default)]
pub struct Magic(OnceLock<Arc<Map<String, Value>>>);

impl Known {
    /// The inventory, to add to it.
    pub fn inventory_mut(&mut self) -> &mut Inventory {
        self.magic = Magic::default();
        Arc::make_mut(&mut self.inventory)
    }

    /// What playbooks read as `cluster` from now on.
    pub fn decided(&mut self, cluster: Value) {
        self.magic = Magic::default();
        self.cluster = Some(cluster);
    }

    /// The inventory's variables of a host as they are written, with those beside the first playbook;
    /// `None` when there is no such host.
    pub fn written(&self, host: &str) -> Option<Map<String, Value>> {
        self.written_beside(host, None)
    }

    /// The same with those beside the plays of a directory.
    pub fn written_beside(
        &self,
        host: &str,
        directory: Option<&Path>,
    ) -> Option<Map<String, Value>> {
        let known = self.inventory.contains(host) || is_local(host);
        known.then(|| values(self.inventory.variables_beside(host, directory)))
    }

    /// What wins over play, task and results: the extra variables, and on top of them the names
    /// that nothing may shadow.
    pub fn top(&self, scope: &Scope) -> Scope {
        let extra = self.inventory.extra_vars().clone();
        let scope = scope
            .extend(values(extra))
            .extend_shared(self.magic.0.get_or_init(|| Arc::new(self.magic())));
        let scope = scope.with_vault(self.inventory.vault());
        if !self.decides {
            let taken = scope.has("run_id");
            return if taken { scope } else { scope.with("run_id", self.run_id.as_str()) };
        }
        match self.cluster {
            Some(_) => scope,
            None => scope.later(["cluster".to_owned()]),
        }
    }

    /// The variables that belong to no host: for `hosts`, `serial` and the names of plays.
    pub fn global(&self, play: &Play) -> Scope {
        let layers = Layers { play: Some(play), ..Layers::default() };
        let scope = self.top(&layers.scope(Map::new()).extend_data(play.magic()));
        let places = play.directory.iter().cloned().collect();
        scope.searching(places, play.directory.as_deref())
    }

    /// Every host of the inventory.
    pub fn hosts(&self) -> Vec<String> {
        self.inventory.hosts().map(str::to_owned).collect()
    }

    fn magic(&self) -> Map<String, Value> {
        let groups = self.inventory.groups();
        let groups: Map<String, Value> =
            groups.into_iter().map(|(name, hosts)| (name, Value::from(hosts))).collect();
        let mut magic = self.said.clone();
        magic.insert("groups".to_owned(), Value::Object(groups));
        if self.decides {
            magic.insert("run_id".to_owned(), Value::from(self.run_id.as_str()));
        }
        if let Some(cluster) = &self.cluster {
            magic.insert("cluster".to_owned(), cluster.clone());
        }
        magic
    }
}

/// The hosts' variables outside of any play, `hostvars` included.
#[derive(Debug, Clone)]
pub struct HostScopes(Arc<Known>);

impl HostScopes {
    /// Those of an inventory.
    pub fn new(inventory: &Arc<Inventory>, run_id: &str) -> Self {
        Self(Arc::new(Known {
            inventory: Arc::clone(inventory),
            cluster: None,
            decides: false,
            run_id: run_id.to_owned(),
            said: Map::new(),
            limit: None,
            user: None,
            magic: Magic::default(),
        }))
    }

    /// The variables of one host; a host that there is not has those of no host.
    pub fn of(&self, host: &str) -> Scope {
        let written = self.0.written(host).unwrap_or_default();
        let scope = self.0.top(&Scope::new(written));
        scope.of_host(host, Arc::new(self.clone()))
    }
}

impl HostVariables for HostScopes {
    fn hosts(&self) -> Vec<String> {
        self.0.hosts()
    }

    fn scope(&self, host: &str) -> Option<Scope> {
        self.0.written(host).map(|_| self.of(host))
    }
}

/// Adds the directory of the play's file, which nothing may shadow.
pub(super) fn playbook_dir(scope: Scope, play: &Play) -> Scope {
    match play.playbook_dir() {
        Some(directory) => scope.with("playbook_dir", directory),
        None => scope,
    }
}

/// This machine is a host without being in the inventory, as in Ansible.
pub fn is_local(host: &str) -> bool {
    LOCALHOST.contains(&host)
}

fn values(variables: IndexMap<String, Variable>) -> Map<String, Value> {
    variables.into_iter().map(|(name, variable)| (name, variable.value)).collect()
}

//! Provides a run's variables to the task runner, including the current round's decision.

use super::routes::Routes;
use rrecover_playbook::exec::{NewHost, Variables};
use rrecover_playbook::plan::{HostScopes, Known, PlannedPlay, PlayHosts};
use rrecover_playbook::template::Scope;
use serde_json::{Map, Value};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The run's current variables. Each round's decision replaces the previous one.
pub(super) struct Current {
    known: Mutex<Known>,
    routes: Arc<Routes>,
}

impl Current {
    pub(super) fn new(known: Known, routes: Arc<Routes>) -> Self {
        Self { known: Mutex::new(known), routes }
    }

    /// Sets the value that playbooks read as `cluster`.
    pub(super) fn decided(&self, cluster: Value) {
        self.locked().decided(cluster);
    }

    fn known(&self) -> Known {
        self.locked().clone()
    }

    fn locked(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Variables for Current {
    fn inventory(&self, host: &str) -> Option<Map<String, Value>> {
        self.locked().written(host)
    }

    fn inventory_beside(&self, host: &str, directory: Option<&Path>) -> Option<Map<String, Value>> {
        self.locked().written_beside(host, directory)
    }

    fn hosts(&self) -> Vec<String> {
        self.locked().hosts()
    }

    fn top(&self, scope: Scope) -> Scope {
        self.locked().top(&scope)
    }

    fn hosts_of(&self, play: &PlannedPlay) -> Result<PlayHosts, String> {
        self.known().hosts_of(&play.play).map_err(|problems| problems.to_string())
    }

    fn add_host(&self, new: &NewHost) -> bool {
        let mut known = self.locked();
        let is_new = !known.inventory.contains(&new.name);
        let changed = known.inventory_mut().add_host(&new.name, &new.groups, &new.variables);
        let outside = known.limit.as_ref().is_some_and(|limit| !limit.contains(&new.name));
        if is_new && outside {
            // As in Ansible, `--limit` does not exclude hosts that are added at run time.
            known.limit.get_or_insert_default().push(new.name.clone());
        }
        let scopes = HostScopes::new(&known.inventory, &known.run_id);
        self.routes.add(&scopes, &new.name);
        changed
    }

    fn add_to_group(&self, host: &str, group: &str, parents: &[String]) -> bool {
        self.locked().inventory_mut().add_to_group(host, group, parents)
    }
}

//! Determines the host that a task runs on (the inventory host or its `delegate_to`) and how to connect to it.

use super::services::TaskRoute;
use super::task_context::HostTask;
use super::variables::explained;
use crate::plan::Reached;
use crate::template::{OMIT, Scope};
use rrecover_ssh::Target;
use serde_json::Value;

/// Where a task runs.
pub(super) struct Place {
    /// The host.
    pub(super) host: String,
    /// Whether `delegate_to` names it.
    pub(super) delegated: bool,
    /// The host's variables for the task. With `delegate_to` they are the other host's, without
    /// what a loop adds, as in Ansible.
    variables: Scope,
}

impl Place {
    /// Where the task runs: on `delegate` when it is delegated.
    pub(super) fn of(
        task: &HostTask<'_>,
        scope: &Scope,
        delegate: Option<String>,
    ) -> Result<Self, String> {
        let Some(delegate) = delegate else {
            let (host, variables) = (task.host.to_owned(), scope.clone());
            return Ok(Self { host, delegated: false, variables });
        };
        match task.variables.of_task(&delegate, task.keyed.task) {
            Some(variables) => Ok(Self { host: delegate, delegated: true, variables }),
            None => Err(format!("`{delegate}` is not in the inventory")),
        }
    }

    /// The variables of the task with what tells of the place.
    pub(super) fn seen(&self, task: &HostTask<'_>, scope: &Scope) -> Scope {
        // What a keyword cannot say fails when the route is found.
        let said = |name| Some(task.keyed.connection(scope).ok()?.get(name)?.clone());
        let user = said("ansible_user").or_else(|| task.options.user.clone().map(Value::from));
        let connection = said("ansible_connection").unwrap_or_else(|| Value::from("ssh"));
        let delegated = self.delegated.then(|| (self.host.as_str(), self.variables.clone()));
        let connection = Some(connection);
        Reached { host: task.host, delegate: delegated, user, connection }.seen(scope)
    }

    /// The route there: by the host's variables, else by what the task's keywords say, else by what
    /// holds for all hosts.
    pub(super) fn route(&self, task: &HostTask<'_>, scope: &Scope) -> Result<TaskRoute, String> {
        let mut variables = task.keyed.connection(scope)?;
        for name in Target::variables() {
            let value = self.variables.get(name).map_err(|error| explained(&error))?;
            let is_set = |value: &Value| !value.is_null() && *value != "" && *value != OMIT;
            variables.extend(value.filter(is_set).map(|value| (name.to_owned(), value)));
        }
        task.services.hosts.route(&self.host, variables)
    }
}

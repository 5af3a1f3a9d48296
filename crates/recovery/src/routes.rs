//! Tracks the SSH route to each host, including hosts added at run time and tasks that override connection variables.

use super::fence::Fence;
use super::targets::Targets;
use async_trait::async_trait;
use rrecover_base::redact::Redactor;
use rrecover_playbook::exec::{Hosts, TaskRoute};
use rrecover_playbook::plan::HostScopes;
use rrecover_ssh::{Connection, Pool, RunAs, TransportError};
use serde_json::{Map, Value};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A route and the connection variables that it was resolved from.
type Found = (Map<String, Value>, TaskRoute);

/// A run's connection pool and the known routes to its hosts.
pub(super) struct Routes {
    pool: Arc<Pool>,
    targets: Targets,
    redactor: Redactor,
    /// Caches each host's latest route and connection variables, because most tasks use the same variables.
    known: Mutex<HashMap<String, Found>>,
    /// Maps a route's name in the connection pool to the host's name, if the names differ.
    hosts: Mutex<HashMap<String, String>>,
    /// Blocks commands on a host once the run has lost that host's lock.
    fence: Option<Fence>,
    /// The errors of hosts that a playbook added with invalid connection variables.
    wrong: Mutex<HashMap<String, TransportError>>,
}

impl Routes {
    pub(super) fn new(
        pool: Arc<Pool>,
        targets: Targets,
        redactor: Redactor,
        fence: Option<Fence>,
    ) -> Self {
        let (known, hosts, wrong) = (Mutex::default(), Mutex::default(), Mutex::default());
        Self { pool, targets, redactor, known, hosts, fence, wrong }
    }

    fn fenced(&self, name: &str, connection: Arc<dyn Connection>) -> Arc<dyn Connection> {
        let Some(fence) = &self.fence else { return connection };
        let host = locked(&self.hosts).get(name).cloned();
        fence.around(host.as_deref().unwrap_or(name), connection)
    }

    /// Resolves the route to a host that a playbook added at run time.
    pub(super) fn add(&self, scopes: &HostScopes, host: &str) {
        match self.targets.target(scopes, host) {
            Ok(target) => {
                target.secrets().for_each(|secret| self.redactor.add(secret));
                self.pool.add(target);
            }
            Err(problem) => {
                let (what, reason) = (format!("host `{host}`"), problem.to_string());
                let error = TransportError::Local { what, reason };
                locked(&self.wrong).insert(host.to_owned(), error);
            }
        }
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[async_trait]
impl Hosts for Routes {
    async fn connect(&self, host: &str) -> Result<Arc<dyn Connection>, TransportError> {
        let wrong = locked(&self.wrong).get(host).cloned();
        match wrong {
            Some(error) => Err(error),
            None => Ok(self.fenced(host, self.pool.connect(host).await?)),
        }
    }

    async fn reconnect(&self, host: &str) -> Result<Arc<dyn Connection>, TransportError> {
        Ok(self.fenced(host, self.pool.reconnect(host).await?))
    }

    fn run_as(&self, host: &str) -> Option<RunAs> {
        self.pool.run_as(host)
    }

    fn route(&self, host: &str, variables: Map<String, Value>) -> Result<TaskRoute, String> {
        if let Some((known, route)) = locked(&self.known).get(host)
            && *known == variables
        {
            return Ok(route.clone());
        }
        let target = self.targets.of_variables(host, variables.clone());
        let target = target.map_err(|problem| problem.to_string())?;
        target.secrets().for_each(|secret| self.redactor.add(secret));
        let run_as = target.run_as.clone();
        let route = TaskRoute { name: self.pool.add(target), run_as };
        if route.name != host {
            locked(&self.hosts).insert(route.name.clone(), host.to_owned());
        }
        locked(&self.known).insert(host.to_owned(), (variables, route.clone()));
        Ok(route)
    }

    async fn reset(&self, host: &str) {
        let route = locked(&self.known).get(host).map(|(_, route)| route.name.clone());
        if let Some(route) = route.filter(|route| route != host) {
            self.pool.reset(&route).await;
        }
        self.pool.reset(host).await;
    }
}

//! Handles the separate etcd for Kubernetes events, which has its own members, quorum and plan.

use super::run::Run;
use super::session::Session;
use rrecover_base::error::{Failure, Problem, Problems};
use rrecover_inventory::wanted::events;
use rrecover_playbook::inventory::Inventory;
use rrecover_playbook::journal::new_id;
use rrecover_playbook::plan::HostScopes;
use rrecover_ssh::Pool;
use rrecover_state::goal::Goal;
use rrecover_state::wanted::WantedCluster;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock};

/// The output heading for the separate etcd cluster that stores Kubernetes events.
pub const EVENTS: &str = "the etcd for events (`etcd-events`)";
const MAIN: &str = "the main etcd and Kubernetes";

/// The part of a run that deals with one etcd cluster. Parts run in sequence.
pub(super) struct Part {
    /// The part's heading in the output; `None` if the run has only one part.
    pub(super) title: Option<&'static str>,
    /// The session to use for this part; `None` to use the run's session.
    pub(super) session: Option<Session>,
    pub(super) wanted: WantedCluster,
}

impl Session {
    /// Returns a copy of this session that targets the etcd for events; `None` if the cluster has no such etcd.
    pub fn for_events(&self) -> Result<Option<Self>, Problem> {
        let lookup = |host: &str, name: &str| self.lookup(host, name);
        let variables = events::variables(&self.inventory, &lookup);
        let variables = variables.or_else(|problem| self.go_on_without(problem).map(|()| None))?;
        let Some(variables) = variables else { return Ok(None) };
        let inventory = Arc::new(Inventory::clone(&self.inventory).with_extra_vars(variables));
        let run_id = new_id();
        Ok(Some(Self {
            scopes: HostScopes::new(&inventory, &run_id),
            inventory,
            run_id,
            sources: self.sources.clone(),
            redactor: self.redactor.clone(),
            forks: self.forks,
            roles_path: self.roles_path.clone(),
            defaults: self.defaults.clone(),
            configured: self.configured.clone(),
            given: self.given.clone(),
            routes: OnceLock::new(),
            not_read: self.only_looks().then(|| Mutex::new(Problems::default())),
            console: Arc::clone(&self.console),
            ask_secret: self.ask_secret,
            snapshot_origin: None,
            kept_database: None,
            becomes_once: self.becomes_once,
            cluster: self.cluster.clone(),
            // Its backups are those of the main etcd.
            backups: rrecover_backup::Settings::default(),
            survey: tokio::sync::OnceCell::new(),
            repair_source: None,
            past: std::sync::Mutex::default(),
            examined: Mutex::default(),
            confirmed_repairs: self.confirmed_repairs.clone(),
            patience: self.patience.clone(),
            second: self.second,
        }))
    }
}

/// Rewrites hints to name `etcd_events_snapshot`, the snapshot variable of the etcd for events.
fn of_events(mut failure: Failure) -> Failure {
    for hint in &mut failure.hints {
        *hint = hint.replace("etcd_snapshot=", "etcd_events_snapshot=");
    }
    failure
}

impl Run {
    /// Returns one [`Part`] per etcd cluster. The etcd for events comes first, because an API server is ready only if
    /// both etcd clusters are up. The main etcd comes first only when hosts are rebuilt from a backup.
    pub(super) fn parts(&self, goal: &str) -> Result<Vec<Part>, Failure> {
        let limit = self.selection.limit.as_deref();
        let mut main = self.session.wanted(goal, limit)?;
        let concerned = main.goal.clone().for_events(&main.hosts).is_some();
        let second = if concerned { self.session.for_events()? } else { None };
        let Some(session) = second else {
            return Ok(vec![Part { title: None, session: None, wanted: main }]);
        };
        let goal = if main.goal == Goal::Bootstrap { "recover-control-plane" } else { goal };
        let wanted = session.wanted(goal, limit)?.for_events();
        main.events = wanted.iter().flat_map(WantedCluster::staying).cloned().collect();
        let bootstrap = main.goal == Goal::Bootstrap;
        let second =
            wanted.map(|wanted| Part { title: Some(EVENTS), session: Some(session), wanted });
        let main = Part { title: second.as_ref().map(|_| MAIN), session: None, wanted: main };
        let mut parts: Vec<Part> = second.into_iter().chain([main]).collect();
        if bootstrap {
            parts.reverse();
        }
        Ok(parts)
    }

    /// Recovers each etcd cluster (main and events) in turn, and stops at the first failure.
    pub(super) async fn recover(&mut self, goal: &str, pool: &Arc<Pool>) -> Result<u8, Failure> {
        for Part { title, mut session, wanted } in self.parts(goal)? {
            if let Some(title) = title {
                self.notice(title);
            }
            // Nothing is running on the hosts now, so Ctrl-C exits immediately.
            self.begun.store(false, Ordering::Relaxed);
            self.exchange(&mut session);
            let result = self.rounds(wanted, pool).await;
            self.exchange(&mut session);
            match result {
                Ok(0) => {}
                Err(failure) if session.is_some() => return Err(of_events(failure)),
                result => return result,
            }
        }
        Ok(0)
    }

    /// Shows the plan for each etcd cluster (main and events).
    pub(super) async fn plan_parts(&mut self, goal: &str, pool: &Pool) -> Result<(), Failure> {
        for Part { title, mut session, wanted } in self.parts(goal)? {
            if let Some(title) = title {
                self.notice(title);
            }
            self.exchange(&mut session);
            let result = Box::pin(self.plan_one(wanted, pool)).await;
            self.exchange(&mut session);
            result?;
        }
        Ok(())
    }

    /// Swaps the run's session with `other`, if `other` is set. A second call restores the original session.
    fn exchange(&mut self, other: &mut Option<Session>) {
        if let Some(other) = other {
            std::mem::swap(&mut self.session, other);
        }
    }
}

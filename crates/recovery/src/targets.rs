//! Resolves how each host is reached, from its variables, the command line and `ssh_config`.
//!
//! If a host's route cannot be resolved (an undefined variable, a locked vault, an error in its part of `ssh_config`),
//! only operations that need that host fail.

use super::run::Run;
use super::session::{HostTargets, Session, rendered};
use rrecover_base::error::{Failure, Problem, Problems};
use rrecover_playbook::inventory::LOCALHOST;
use rrecover_playbook::plan::HostScopes;
use rrecover_playbook::playbook::Entry;
use rrecover_ssh::settings::Route;
use rrecover_ssh::{Defaults, Pool, Target};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::path::Path;

impl Session {
    /// Creates the connection pool for all inventory hosts. The pool connects to each host on first use. Fails only if
    /// no route to any host can be resolved.
    pub fn pool(&mut self) -> Result<Pool, Failure> {
        let (mut targets, mut without, mut problems) =
            (Vec::new(), Vec::new(), Problems::default());
        for (host, route) in self.routes() {
            match route {
                Ok(target) => targets.push(target.clone()),
                Err(problem) => {
                    problems.add(problem);
                    without.push((host.clone(), problem.in_one_line()));
                }
            }
        }
        if !targets.iter().any(|target| self.inventory.contains(&target.name)) {
            problems.or(())?;
        }
        for secret in targets.iter().flat_map(Target::secrets) {
            self.redactor.add(secret);
        }
        for sentence in self.given.overruled(&targets) {
            tracing::warn!("warning: {sentence}");
        }
        let ask_secret = self.ask_secret;
        let ask =
            move |path: &Path| ask_secret(&format!("passphrase of `{}`: ", path.display())).ok();
        let pool = Pool::new(targets).ask_passphrase(ask).become_once(self.becomes_once);
        Ok(without.iter().fold(pool, |pool, (host, reason)| pool.without_route(host, reason)))
    }

    /// Returns the route to a host that is not in the inventory, with the connection options of the command line.
    pub fn route_to(&self, address: &str) -> Result<Target, Problem> {
        self.targets().target(&self.scopes, address)
    }

    /// Fails if the variables or route of any of these hosts cannot be read. No host is contacted.
    pub(super) fn need(&self, hosts: &[String]) -> Result<(), Problems> {
        let needed: BTreeSet<&String> = hosts.iter().collect();
        let mut problems = self.inventory.unread_of(hosts.iter().map(String::as_str));
        let routes = self.routes().iter().filter(|(host, _)| needed.contains(host));
        for problem in routes.filter_map(|(_, route)| route.as_ref().err()) {
            // Reports each location once: one line of `ssh_config` or of a variables file may affect many hosts.
            let told =
                |known: &Problem| known.location.is_some() && known.location == problem.location;
            if !problems.0.iter().any(told) {
                problems.add(problem);
            }
        }
        problems.or(())
    }

    /// Returns the route to each host, and resolves the routes on first use.
    fn routes(&self) -> &HostTargets {
        self.routes.get_or_init(|| {
            let hosts = self.inventory.hosts().map(str::to_owned);
            // As in Ansible, `localhost` is a valid host even if it is not in the inventory.
            let here = LOCALHOST.iter().filter(|name| !self.inventory.contains(name));
            let known = self.targets();
            let route = |host: String| {
                let route = self.route(&known, &host);
                (host, route)
            };
            hosts.chain(here.map(ToString::to_string)).map(route).collect()
        })
    }

    fn route(&self, known: &Targets, host: &str) -> Result<Target, Problem> {
        // A read-only command continues with the variables that can be read.
        match self.inventory.unread(host).0.into_iter().next().filter(|_| !self.only_looks()) {
            Some(unread) => Err(unread),
            None => known.target(&self.scopes, host),
        }
    }

    pub(super) fn targets(&self) -> Targets {
        let mut targets = Targets {
            defaults: self.defaults.clone(),
            configured: self.configured.clone(),
            bastions: self.inventory.group_hosts("bastion"),
            closed: None,
        };
        // Without `-J`, the first host of the group `bastion` is the jump host.
        let bastion = targets.bastions.first().filter(|_| !self.given.jump).cloned();
        match bastion.map(|bastion| targets.target(&self.scopes, &bastion)) {
            Some(Ok(Target { route: Route::Ssh { endpoint, jump }, .. })) => {
                targets.defaults.bastion = jump;
                targets.defaults.bastion.push(*endpoint);
            }
            Some(Err(problem)) => targets.closed = Some(problem),
            Some(Ok(_)) | None => {}
        }
        targets
    }
}

impl Run {
    /// Fails if the variables or route of any host in a play cannot be read. For hosts that are only known at run time,
    /// such errors are reported on connection instead.
    pub(super) fn need_hosts_of_plays(&self) -> Result<(), Failure> {
        let known = self.known(None)?;
        let plays = self.playbooks.iter().flat_map(|playbook| &playbook.entries);
        let plays = plays.filter_map(|entry| match entry {
            Entry::Play(play) => Some(play),
            Entry::Decide(_) => None,
        });
        let hosts = plays.filter_map(|play| known.hosts_of(play).ok()).flat_map(|hosts| hosts.all);
        let hosts: BTreeSet<String> = hosts.collect();
        Ok(self.session.need(&hosts.into_iter().collect::<Vec<_>>())?)
    }
}

/// Resolves routes to hosts from the command line, the environment and the inventory.
pub(super) struct Targets {
    defaults: Defaults,
    /// Defaults from `ansible.cfg` for connection variables that a host does not set.
    configured: Map<String, Value>,
    /// The hosts in Kubespray's group `bastion`.
    bastions: Vec<String>,
    /// The error from resolving the route to the bastion, if there was one.
    closed: Option<Problem>,
}

impl Targets {
    /// Resolves the route to a host from its inventory variables.
    pub(super) fn target(&self, scopes: &HostScopes, host: &str) -> Result<Target, Problem> {
        let mut vars = Map::new();
        let scope = scopes.of(host);
        for name in Target::variables() {
            let value = rendered(&scope, host, name)?;
            vars.extend(value.map(|value| (name.to_owned(), value)));
        }
        self.of_variables(host, vars)
    }

    /// Resolves the route to a host from the given connection variables.
    pub(super) fn of_variables(
        &self,
        host: &str,
        variables: Map<String, Value>,
    ) -> Result<Target, Problem> {
        let mut vars = self.configured.clone();
        vars.extend(variables);
        // A bastion is reached directly, not through a bastion.
        if self.bastions.iter().any(|name| name == host) {
            let defaults = Defaults { bastion: Vec::new(), ..self.defaults.clone() };
            return Target::from_vars(host, &vars, &defaults);
        }
        let target = Target::from_vars(host, &vars, &self.defaults)?;
        match (&self.closed, &target.route) {
            (Some(problem), Route::Ssh { endpoint, jump })
                if jump.is_empty() && endpoint.line.command.is_none() =>
            {
                Err(problem.clone())
            }
            _ => Ok(target),
        }
    }
}

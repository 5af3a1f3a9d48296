//! Simulates a run by putting the lab into the state that a decision promises.

use super::{Host, Lab, Role, host};
use crate::decision::{Action, Decision};
use rrecover_state::status::LogSign;

impl Lab {
    /// The lab once the decision is carried out.
    pub(in crate::decide::tests) fn after(mut self, decision: &Decision) -> Self {
        let etcd = &decision.etcd;
        if decision.action == Action::Start {
            self.wanted.progress.started.extend(etcd.start.iter().cloned());
            for name in &etcd.start {
                let seen = self.status().hosts[name].etcd.clone().unwrap();
                // What has crashed does so again.
                let cured = |sign: &LogSign| *sign == LogSign::NoSpace && seen.data.has_free(1);
                if seen.log.signs.iter().all(cured) {
                    self = self.renewed(name, |host| host.started = true);
                }
            }
        }
        if !matches!(decision.action, Action::Repair | Action::Restore) {
            return self;
        }
        let coordinator =
            self.hosts.iter().find(|one| Some(&one.name) == etcd.coordinator.as_ref());
        let peer = coordinator.unwrap_or(&self.hosts[0]).clone();
        for name in self.names() {
            let reached = self.status().hosts.get(&name).is_some_and(|host| host.etcd.is_some());
            let promised = etcd.promised.iter().any(|one| one.host == name);
            let new = decision.action == Action::Restore
                || etcd.joining.iter().any(|one| one.host == name)
                || self.hosts.iter().any(|one| one.name == name && one.role != Role::Voter)
                || etcd.dead.iter().any(|one| one.host.as_ref() == Some(&name));
            self = match (promised, reached) {
                (true, true) if new => self.renewed(&name, |host| host.follow(&peer)).marked(&name),
                (true, _) => self,
                (false, true) => self.no_member(&name).set_aside(&name, "RUN"),
                (false, false) => self.no_member(&name).dead(&name),
            };
        }
        for host in &mut self.hosts {
            host.cluster = peer.cluster;
            if let Some(seen) = &mut host.status.etcd {
                (seen.marks.told_operator, seen.marks.locked, seen.marks.last_run) =
                    (false, false, None);
                if let Some(config) = &mut seen.config {
                    config.initial_cluster.clear();
                    "existing".clone_into(&mut config.initial_cluster_state);
                }
            }
        }
        self.alarms.clear();
        self.wanted.progress.started.clear();
        (self.read, self.listed) = (true, true);
        self
    }

    /// Runs again, as the same distribution's.
    fn renewed(self, name: &str, change: impl FnOnce(&mut Host)) -> Self {
        self.with(name, |old| {
            let (mut new, seen) = (host(name, old.role), old.status.etcd.clone().unwrap());
            if let Some(etcd) = &mut new.status.etcd {
                (etcd.deployment, etcd.distribution) = (seen.deployment, seen.distribution.clone());
            }
            (old.etcd, old.status) = (new.etcd, new.status);
            change(old);
        })
    }
}

impl Host {
    /// Becomes a voter with the data of `peer`.
    fn follow(&mut self, peer: &Self) {
        (self.role, self.started, self.old, self.hash) = (Role::Voter, true, false, peer.hash);
        (self.term, self.index, self.revision) = (peer.term, peer.index, peer.revision);
    }
}

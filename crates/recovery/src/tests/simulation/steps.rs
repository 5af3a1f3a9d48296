//! Applies the steps of `playbooks/parts/recover.yml` to the model, one at a time.

use super::etcd::{Config, Data, Host, Peer, Power, Process, hash};
use super::probe::{at, identity};
use super::run::ModelRun;
use crate::rounds::Acted;
use rrecover_decisions::decision::{EtcdDecision, JoiningMember, Restore};
use rrecover_state::status::RestoreRecord;

/// A step that is not done ends the plan.
type Step<T = ()> = Result<T, Acted>;

const FAILED: Acted = Acted::Failed(2);

fn hosts(members: &[JoiningMember]) -> Vec<usize> {
    let mut hosts: Vec<usize> = members.iter().map(|member| at(&member.host)).collect();
    hosts.sort_unstable();
    hosts
}

impl ModelRun<'_> {
    pub(super) fn play(&mut self, etcd: &EtcdDecision) -> Step {
        for host in etcd.unsafe_settings.keys() {
            self.on(at(host), remove_unsafe_settings)?;
        }
        for host in &etcd.start {
            self.start(at(host))?;
        }
        let snapshot = etcd.restore.as_ref().map(|restore| self.save(etcd, restore)).transpose()?;
        let stopped = etcd.retire.iter().chain(etcd.restore.iter().map(|restore| &restore.host));
        let stopped: Vec<usize> = stopped.map(|host| at(host)).collect();
        self.next_step()?;
        let serves = stopped.iter().any(|host| self.world.etcd.leader_of(*host).is_some());
        if etcd.restore.is_some() && !etcd.quorum.present && serves {
            return Err(FAILED);
        }
        stopped.iter().try_for_each(|host| self.stop(*host))?;
        etcd.retire.iter().try_for_each(|host| self.set_aside(etcd, host))?;
        match etcd.restore.as_ref().zip(snapshot.as_ref()) {
            Some((restore, snapshot)) if restore.at_once => {
                self.restore_together(etcd, restore, snapshot)?;
            }
            Some((restore, snapshot)) => self.restore_alone(etcd, restore, snapshot)?,
            None => self.change_members(etcd)?,
        }
        for host in etcd.converge.iter().map(|host| at(host)) {
            self.configure(host, |config| {
                (config.initial_cluster, config.state_new) = (hosts(&etcd.promised), false);
                config.token = etcd.unwritten_token.clone().unwrap_or(config.token.clone());
            })?;
            self.start(host)?;
        }
        Ok(())
    }

    /// One step on one host.
    fn on<T>(&mut self, host: usize, step: impl FnOnce(&mut Host) -> T) -> Step<T> {
        self.next_step()?;
        if self.world.etcd.hosts[host].power != Power::On {
            return Err(Acted::Failed(4));
        }
        let before = self.world.etcd.leaders().count();
        let result = step(&mut self.world.etcd.hosts[host]);
        self.world.etcd.settle();
        if self.world.etcd.leaders().count() > before.max(1) {
            self.world.violate("a step has made a second cluster serve".to_owned());
        }
        Ok(result)
    }

    fn configure(&mut self, host: usize, change: impl FnOnce(&mut Config)) -> Step {
        self.on(host, |host| host.config.as_mut().map(change))?.ok_or(FAILED)
    }

    fn start(&mut self, host: usize) -> Step {
        let removes = self.world.protections.unsafe_settings;
        self.on(host, |host| {
            if removes {
                remove_unsafe_settings(host);
            }
            host.enabled = true;
            host.start();
        })
    }

    fn stop(&mut self, host: usize) -> Step {
        self.on(host, |host| (host.process, host.enabled) = (Process::Stopped, false))
    }

    /// The snapshot that is restored.
    fn save(&mut self, etcd: &EtcdDecision, restore: &Restore) -> Step<Data> {
        let given = self
            .salvaged(etcd)
            .or_else(|| restore.snapshot.as_ref().map(|_| self.world.backup.clone()));
        let saved = |host: &mut Host| match &host.restored {
            Some((_, kept)) if !restore.in_place.is_empty() => Some(kept.clone()),
            _ if restore.source_dir == restore.data_dir => host.data.clone(),
            _ => host.data.clone().or_else(|| host.aside.last().map(|(_, data)| data.clone())),
        };
        let saved = self.on(at(&restore.host), saved)?;
        // A new machine has got its files from the backup.
        self.world.etcd.hosts[at(&restore.host)].config.get_or_insert_default();
        given.or(saved.filter(|data| !data.files.is_database_torn)).ok_or(FAILED)
    }

    /// The data of the plan's salvage.
    pub(super) fn salvaged(&self, plan: &EtcdDecision) -> Option<Data> {
        let etcd = &self.world.etcd;
        Some(etcd.salvaged(etcd.hosts[at(&plan.salvage.as_ref()?.host)].data.as_ref()?))
    }

    fn set_aside(&mut self, etcd: &EtcdDecision, host: &String) -> Step {
        if etcd.restore.as_ref().is_some_and(|restore| restore.in_place.contains(host)) {
            return Ok(());
        }
        let (limit, run) = (etcd.revision_limits.get(host).copied(), self.id.clone());
        self.on(at(host), |host| move_aside(host, &run, limit))?
    }

    fn place(
        &mut self,
        etcd: &EtcdDecision,
        restore: &Restore,
        host: &String,
        snapshot: &Data,
    ) -> Step {
        let members = if restore.at_once { hosts(&etcd.promised) } else { vec![at(host)] };
        let revision = snapshot.revision + i64::try_from(restore.bump_revision).unwrap();
        let data = Data {
            revision,
            writes: snapshot.writes,
            ..Data::new(&restore.token, &members, at(host))
        };
        let record = RestoreRecord {
            token: restore.token.clone(),
            at: i64::from(*host != restore.host),
            snapshot: restore.snapshot.as_ref().map(|file| file.sha256.clone()),
            alone: members.len() == 1,
            members: members.into_iter().map(identity).collect(),
            bump_revision: Some(restore.bump_revision),
        };
        let (limit, run) = (etcd.revision_limits.get(host).copied(), self.id.clone());
        self.on(at(host), |host| {
            if host.restored.as_ref().is_some_and(|(known, _)| known.token == record.token) {
                return host.data.as_ref().map(drop).ok_or(FAILED);
            }
            move_aside(host, &run, limit)?;
            (host.data, host.restored) = (Some(data), Some((record, snapshot.clone())));
            Ok(())
        })?
    }

    fn restore_alone(&mut self, etcd: &EtcdDecision, restore: &Restore, snapshot: &Data) -> Step {
        let host = at(&restore.host);
        self.place(etcd, restore, &restore.host, snapshot)?;
        let config = Config {
            initial_cluster: vec![host],
            token: restore.token.clone(),
            ..Config::default()
        };
        self.on(host, |host| host.config = Some(config))?;
        self.start(host)?;
        self.change_members(etcd)
    }

    fn restore_together(
        &mut self,
        etcd: &EtcdDecision,
        restore: &Restore,
        snapshot: &Data,
    ) -> Step {
        self.place(etcd, restore, &restore.host, snapshot)?;
        self.prepare(etcd)?;
        for member in &etcd.joining {
            self.place(etcd, restore, &member.host, snapshot)?;
        }
        let run = self.id.clone();
        for host in hosts(&etcd.joining) {
            self.on(host, |host| host.joined_by = Some(run.clone()))?;
        }
        let all = hosts(&etcd.promised);
        all.iter().try_for_each(|host| self.start(*host))?;
        let (alone, together): (Vec<usize>, Vec<usize>) =
            all.iter().partition(|host| self.world.etcd.leader_of(**host).is_none());
        for host in &alone {
            self.stop(*host)?;
            self.on(*host, |host| {
                let old = host.aside.pop_if(|(by, _)| *by == run);
                (host.data, host.restored) = (old.map(|(_, data)| data), None);
                (host.undone_by, host.joined_by) = (Some(run.clone()), None);
            })?;
        }
        for host in together {
            self.configure(host, |config| config.token.clone_from(&restore.token))?;
        }
        if alone.is_empty() { Ok(()) } else { Err(FAILED) }
    }

    /// Gives new members an empty directory, and a configuration like the coordinator's if they have none.
    fn prepare(&mut self, etcd: &EtcdDecision) -> Step {
        for member in &etcd.joining {
            let (host, coordinator) = (at(&member.host), at(etcd.coordinator.as_ref().unwrap()));
            if self.listed(coordinator, host).is_some_and(|peer| peer.started) {
                continue;
            }
            self.stop(host)?;
            self.set_aside(etcd, &member.host)?;
            let like = self.world.etcd.hosts[coordinator].config.clone();
            self.on(host, |host| {
                host.config = host.config.take().or(like).or(Some(Config::default()));
            })?;
        }
        Ok(())
    }

    fn listed(&self, coordinator: usize, host: usize) -> Option<Peer> {
        let data = self.world.etcd.hosts[self.world.etcd.leader_of(coordinator)?].data.as_ref()?;
        data.members.iter().find(|peer| peer.host == host).copied()
    }

    fn commit(&mut self, etcd: &EtcdDecision, change: impl Fn(&mut Data)) -> Step {
        let coordinator = at(etcd.coordinator.as_ref().unwrap());
        self.on(coordinator, |_| ())?;
        let leader = self.world.etcd.leader_of(coordinator).ok_or(FAILED)?;
        self.world.etcd.commit(leader, change);
        self.world.etcd.settle();
        Ok(())
    }

    fn remove(&mut self, etcd: &EtcdDecision, id: u64) -> Step {
        self.commit(etcd, |data| {
            data.members.retain(|peer| peer.id != id);
            data.removed.push(id);
        })
    }

    fn change_members(&mut self, etcd: &EtcdDecision) -> Step {
        for dead in &etcd.dead {
            self.remove(etcd, u64::from_str_radix(&dead.id, 16).unwrap())?;
        }
        self.prepare(etcd)?;
        for host in hosts(&etcd.joining) {
            let (coordinator, run) = (at(etcd.coordinator.as_ref().unwrap()), self.id.clone());
            // `etcd_address` finds out before a member is added.
            if [host, coordinator].iter().any(|one| self.world.etcd.hosts[*one].partitioned) {
                return Err(FAILED);
            }
            let id = self.listed(coordinator, host).map_or(hash((&run, host)), |peer| peer.id);
            self.on(host, |host| host.joined_by = Some(run))?;
            if self.listed(coordinator, host).is_none() {
                self.commit(etcd, |data| {
                    data.members.push(Peer { id, host, learner: true, started: false });
                })?;
            }
            let all = self.world.etcd.hosts[coordinator].data.iter().flat_map(|data| &data.members);
            let all: Vec<usize> = all.map(|peer| peer.host).collect();
            self.configure(host, |config| {
                (config.initial_cluster, config.state_new) = (all, false);
            })?;
            self.start(host)?;
            if self.world.etcd.leader_of(host).is_none() {
                self.remove(etcd, id)?;
                return self.stop(host).and(Err(FAILED));
            }
            self.commit(etcd, |data| {
                data.members.iter_mut().for_each(|peer| peer.learner &= peer.id != id);
            })?;
        }
        Ok(())
    }
}

fn remove_unsafe_settings(host: &mut Host) {
    if let Some(config) = &mut host.config {
        config.force = false;
        config.state_new &= host.data.is_some();
    }
}

/// Refuses, as `etcd_restore` does, if etcd runs, the data is beyond the limit, or this run has kept data here before.
fn move_aside(host: &mut Host, run: &str, limit: Option<i64>) -> Step {
    let Some(data) = &host.data else { return Ok(()) };
    let is_newer = limit.is_some_and(|limit| data.revision > limit && !data.files.is_database_torn);
    if is_newer || host.process != Process::Stopped || host.aside.iter().any(|(by, _)| by == run) {
        return Err(FAILED);
    }
    host.aside.extend(host.data.take().map(|data| (run.to_owned(), data)));
    (host.given_up, host.lost_log_in) = (false, None);
    Ok(())
}

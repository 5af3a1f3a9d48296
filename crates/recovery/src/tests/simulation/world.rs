//! Applies events to the model, and tracks the acknowledged writes.

use super::damage::Fact;
use super::etcd::{Data, Etcd, Host, Power, Process, Writes};

/// Something that happens to the cluster. Hosts are counted from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// A client writes, if a cluster serves.
    Write,
    Stop(usize),
    Restart(usize),
    PowerOff(usize),
    PowerOn(usize),
    /// The machine never comes back.
    Destroy(usize),
    /// A new machine takes its name and address.
    Reinstall(usize),
    /// etcd is stopped, and its data deleted.
    Wipe(usize),
    /// etcd is stopped, its disk copied, and etcd started.
    Image(usize),
    /// etcd is stopped, and the copy put back.
    StaleDisk(usize),
    Partition(usize),
    Heal,
    /// `force-new-cluster` is left in its configuration.
    Force(usize),
    MarkBroken(usize),
    /// The installer writes its own token into every configuration again.
    ResetTokens,
    /// The inventory loses the host.
    Omit(usize),
    /// The logs lose their beginning.
    Purge,
    /// etcd dies, and leaves its database unreadable.
    TearDatabase(usize),
    /// The same with the end of its log.
    TearLog(usize),
    /// The probes of the next command fail to read a fact.
    Hide(usize, Fact),
}

/// What a replay on real hosts has to repeat.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Did {
    Fault(Fault),
    Unmark(usize),
    /// The options of a recovery, and its exit code.
    Recover(String, u8),
}

/// Which protections the product has. Tests take them out to show that the simulation notices.
#[derive(Debug, Clone, Copy)]
pub(super) struct Protections {
    pub(super) unsafe_settings: bool,
    pub(super) guard: bool,
}

/// Everything that a history changes.
pub(super) struct World {
    pub(super) etcd: Etcd,
    pub(super) protections: Protections,
    /// The snapshot that the operator keeps.
    pub(super) backup: Data,
    /// Acknowledged writes that no fault has destroyed, and whose loss nobody has agreed to.
    pub(super) owed: Writes,
    /// Writes that a disk has forgotten, so that a quorum may lack them.
    weakened: Writes,
    written: u32,
    /// How many runs there were.
    pub(super) runs: u64,
    /// The first invariant that was broken.
    pub(super) violation: Option<String>,
    /// What happened, for whoever reads a failure; `None` while histories are only counted.
    pub(super) trace: Option<Vec<String>>,
    /// What has had an effect, each with the hosts that served afterwards.
    pub(super) did: Vec<(Did, Vec<usize>)>,
}

impl World {
    /// A healthy cluster with one write, and a backup of it.
    pub(super) fn new(size: usize, protections: Protections) -> Self {
        let (etcd, backup) = (Etcd::new(size), Data::default());
        let mut world = Self {
            etcd,
            protections,
            backup,
            owed: 0,
            weakened: 0,
            written: 0,
            runs: 0,
            violation: None,
            trace: None,
            did: Vec::new(),
        };
        world.inflict(Fault::Write);
        world.backup = world.etcd.hosts[0].data.clone().unwrap();
        world
    }

    pub(super) fn note(&mut self, text: impl FnOnce() -> String) {
        if let Some(trace) = &mut self.trace {
            trace.push(text());
        }
    }

    pub(super) fn record(&mut self, did: Did) {
        let serving =
            (0..self.etcd.hosts.len()).filter(|host| self.etcd.leader_of(*host).is_some());
        self.did.push((did, serving.collect()));
    }

    pub(super) fn violate(&mut self, what: String) {
        self.violation.get_or_insert(what);
    }

    /// The writes that are in place on the hosts that pass the test.
    pub(super) fn writes_on(&self, test: impl Fn(&Host) -> bool) -> Writes {
        self.etcd.hosts.iter().filter(|host| test(host)).fold(0, |all, host| all | host.writes())
    }

    pub(super) fn inflict(&mut self, fault: Fault) {
        if !self.is_possible(fault) {
            return;
        }
        self.note(|| format!("{fault:?}"));
        match fault {
            Fault::Write => self.write(),
            Fault::Heal => self.etcd.hosts.iter_mut().for_each(|host| host.partitioned = false),
            Fault::ResetTokens => {
                let hosts = self.etcd.hosts.iter_mut().filter(|host| host.power == Power::On);
                hosts
                    .flat_map(|host| &mut host.config)
                    .for_each(|config| config.token = "k8s_etcd".into());
            }
            Fault::MarkBroken(at) => self.etcd.hosts[at].marked_broken = true,
            Fault::Omit(at) => self.etcd.hosts[at].omitted = true,
            Fault::Hide(at, fact) => self.etcd.hosts[at].unread = Some(fact),
            Fault::Purge => {
                let hosts = self
                    .etcd
                    .hosts
                    .iter_mut()
                    .filter(|it| matches!(it.process, Process::Follows(_)));
                hosts
                    .flat_map(|it| &mut it.data)
                    .for_each(|it| it.files.purged = (it.index, it.writes));
            }
            Fault::TearDatabase(at) | Fault::TearLog(at) => self.tear(at, fault),
            Fault::PowerOn(at) => {
                let host = &mut self.etcd.hosts[at];
                host.power = Power::On;
                if host.enabled {
                    host.start();
                }
            }
            Fault::Destroy(at) | Fault::Reinstall(at) => {
                self.replace_data(at, None);
                let power = if fault == Fault::Destroy(at) { Power::Destroyed } else { Power::On };
                let Host { marked_broken, omitted, .. } = self.etcd.hosts[at];
                self.etcd.hosts[at] = Host { power, marked_broken, omitted, ..Host::default() };
            }
            Fault::Stop(at)
            | Fault::Restart(at)
            | Fault::PowerOff(at)
            | Fault::Wipe(at)
            | Fault::Image(at)
            | Fault::StaleDisk(at)
            | Fault::Partition(at)
            | Fault::Force(at) => self.strike(at, fault),
        }
        self.etcd.settle();
        self.record(Did::Fault(fault));
    }

    fn is_possible(&self, fault: Fault) -> bool {
        let host = |at: usize| &self.etcd.hosts[at];
        let is_on = |at: usize| host(at).power == Power::On;
        match fault {
            Fault::Write => self.etcd.leaders().next().is_some(),
            Fault::PowerOn(at) => self.may_return(at),
            Fault::PowerOff(at) | Fault::Partition(at) | Fault::Destroy(at) => is_on(at),
            Fault::Image(at) => is_on(at) && host(at).data.is_some() && host(at).image.is_none(),
            Fault::StaleDisk(at) => is_on(at) && host(at).image.is_some(),
            Fault::Stop(at) | Fault::Restart(at) | Fault::Wipe(at) | Fault::Force(at) => {
                is_on(at) && host(at).config.is_some()
            }
            Fault::TearDatabase(at) | Fault::TearLog(at) => is_on(at) && host(at).data.is_some(),
            Fault::Omit(at) => {
                self.etcd.hosts.iter().enumerate().any(|(it, host)| it != at && !host.omitted)
            }
            Fault::Heal
            | Fault::ResetTokens
            | Fault::MarkBroken(_)
            | Fault::Reinstall(_)
            | Fault::Purge
            | Fault::Hide(..) => true,
        }
    }

    /// A fault on a machine that is on.
    fn strike(&mut self, at: usize, fault: Fault) {
        let host = &mut self.etcd.hosts[at];
        match fault {
            Fault::Stop(_) => host.process = Process::Stopped,
            Fault::Restart(_) => {
                host.process = Process::Stopped;
                host.start();
            }
            Fault::PowerOff(_) => (host.power, host.process) = (Power::Off, Process::Stopped),
            Fault::Partition(_) => host.partitioned = true,
            Fault::Force(_) => host.config.iter_mut().for_each(|config| config.force = true),
            Fault::Image(_) => {
                host.image.clone_from(&host.data);
                self.strike(at, Fault::Restart(at));
            }
            Fault::StaleDisk(_) => {
                let image = host.image.clone();
                self.replace_data(at, image);
            }
            _ => self.replace_data(at, None),
        }
    }

    fn tear(&mut self, at: usize, fault: Fault) {
        let mut data = self.etcd.hosts[at].data.clone();
        for Data { files, .. } in &mut data.iter_mut() {
            files.is_database_torn |= fault == Fault::TearDatabase(at);
            files.is_log_torn |= fault == Fault::TearLog(at);
        }
        self.replace_data(at, data);
        self.etcd.hosts[at].start();
    }

    fn replace_data(&mut self, at: usize, data: Option<Data>) {
        let host = &mut self.etcd.hosts[at];
        let (before, old) = (host.writes(), std::mem::replace(&mut host.data, data));
        let shorter =
            old.as_ref().zip(host.data.as_ref()).filter(|(old, new)| new.index < old.index);
        host.lost_log_in = shorter.map(|(old, _)| old.term);
        host.process = Process::Stopped;
        let forgotten = before & !host.writes();
        self.weakened |= forgotten;
        self.owed &= !forgotten | self.writes_on(|_| true);
    }

    /// The operator keeps the promise that the hosts which were given up do not form their old cluster again.
    pub(super) fn may_return(&self, at: usize) -> bool {
        let host = &self.etcd.hosts[at];
        let Some(own) = host.data.as_ref().filter(|_| host.given_up) else {
            return host.power == Power::Off;
        };
        let back =
            self.etcd.hosts.iter().filter(|other| other.given_up && other.power == Power::On);
        let ids = back.flat_map(|other| &other.data).map(|data| data.id).chain([own.id]);
        host.power == Power::Off && !own.is_quorum(ids) && !host.is_forced()
    }

    fn write(&mut self) {
        let leaders: Vec<usize> = self.etcd.leaders().collect();
        for leader in leaders {
            let Some(write) = 1u64.checked_shl(self.written) else { return };
            self.written += 1;
            // A quorum of disks that have forgotten writes reuses their revisions. Nobody can tell afterwards.
            self.owed &= !self.weakened | self.etcd.hosts[leader].writes();
            self.owed |= write;
            self.etcd.commit(leader, |data| {
                (data.revision, data.writes) = (data.revision + 1, data.writes | write);
            });
        }
    }
}

//! Models a cluster in memory for tests to break: `three().dead("node2").declared("node2")`.
//!
//! Hosts are `node1`, `node2`, …, and their members `etcd1`, `etcd2`, …. All start as healthy voters. Members that are
//! running and connected elect a leader, as in etcd.

mod after;
mod seen;
mod wanted;

use rrecover_state::kube::layout::{Located, Origin};
use rrecover_state::paths::Deployment;
use rrecover_state::status::{
    Alarm, DataContent, DataDir, EtcdConfig, EtcdHost, HostStatus, Leftover, LeftoverKind, LogSign,
    Reach, RestoreRecord, Tools, Unit,
};
use rrecover_state::wanted::WantedCluster;

pub(super) const CLUSTER: u64 = 0xaaaa;
pub(super) const RESTORED: u64 = 0xbbbb;
pub(super) const GIB: u64 = 1 << 30;
const DB: u64 = 20 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Etcd {
    Running,
    CutOff,
    Down,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Voter,
    Learner,
    None,
}

#[expect(clippy::struct_excessive_bools, reason = "each is a fault of its own, freely combined")]
#[derive(Clone)]
struct Host {
    pub name: String,
    number: u64,
    in_etcd: bool,
    declared: bool,
    pub wanted: bool,
    role: Role,
    started: bool,
    pub etcd: Etcd,
    pub status: HostStatus,
    revision: i64,
    index: u64,
    term: u64,
    /// The hash of its data, if the members are sampled.
    hash: Option<u64>,
    pub cluster: u64,
    /// Still runs with the data of the cluster before.
    old: bool,
}

/// A cluster, and what the operator wants of it.
#[derive(Clone)]
pub(super) struct Lab {
    hosts: Vec<Host>,
    pub(super) wanted: WantedCluster,
    version: String,
    read: bool,
    alarms: Vec<(u64, Alarm)>,
    listed: bool,
    size: u64,
}

pub(super) fn lab(size: u64) -> Lab {
    let mut lab = Lab {
        hosts: Vec::new(),
        wanted: WantedCluster {
            run_id: "RUN".into(),
            bump_revision: 1_000_000_000,
            ..WantedCluster::default()
        },
        version: "3.4.30".into(),
        read: true,
        alarms: Vec::new(),
        listed: true,
        size,
    };
    for number in 1..=size {
        lab.hosts.push(host(&format!("node{number}"), Role::Voter));
    }
    lab
}

pub(super) fn three() -> Lab {
    lab(3)
}

pub(super) fn five() -> Lab {
    lab(5)
}

pub(super) fn peer(number: u64) -> String {
    format!("https://10.0.0.{number}:2380")
}

fn client(number: u64) -> String {
    format!("https://10.0.0.{number}:2379")
}

fn number(name: &str) -> u64 {
    name.trim_start_matches("node").parse().unwrap()
}

fn host(name: &str, role: Role) -> Host {
    let number = number(name);
    let data = DataDir {
        path: "/var/lib/etcd".into(),
        content: DataContent::Present { db_bytes: DB, revision: None },
        mount_point: false,
        read_only: false,
        free_bytes: Some(10 * GIB),
        ..DataDir::default()
    };
    let etcd = EtcdHost {
        deployment: Some(Deployment::Host),
        distribution: None,
        unit: Unit::Active,
        enabled: true,
        running_for: Some(3600),
        config: Some(EtcdConfig {
            name: format!("etcd{number}"),
            peer_urls: vec![peer(number)],
            client_urls: vec![client(number)],
            initial_cluster: Vec::new(),
            initial_cluster_state: "new".into(),
            token: "k8s_etcd".into(),
            data_dir: "/var/lib/etcd/".into(),
            wal_dir: String::new(),
        }),
        data,
        tools: Tools::default(),
        has_ca_key: true,
        own_view: Err("connection refused".into()),
        ..EtcdHost::default()
    };
    Host {
        name: name.into(),
        number,
        in_etcd: true,
        declared: false,
        wanted: true,
        role,
        started: true,
        etcd: Etcd::Running,
        status: HostStatus {
            clock_offset_ms: Some(0),
            etcd: Some(etcd),
            ..HostStatus::unseen(Reach::Reached)
        },
        revision: 1000,
        index: 2000,
        term: 5,
        hash: None,
        cluster: CLUSTER,
        old: false,
    }
}

impl Lab {
    fn with(mut self, name: &str, change: impl FnOnce(&mut Host)) -> Self {
        change(self.hosts.iter_mut().find(|host| host.name == name).unwrap());
        self
    }

    /// Changes what is found of etcd on a host.
    pub(super) fn etcd(self, name: &str, change: impl FnOnce(&mut EtcdHost)) -> Self {
        self.with(name, |host| change(host.status.etcd.as_mut().unwrap()))
    }

    pub(super) fn each(mut self, names: &[&str], change: impl Fn(Self, &str) -> Self) -> Self {
        for name in names {
            self = change(self, name);
        }
        self
    }

    /// Powered off.
    pub(super) fn dead(self, name: &str) -> Self {
        self.with(name, |host| {
            host.etcd = Etcd::Down;
            host.status = HostStatus::unseen(Reach::Unreachable { reason: "timed out".into() });
        })
    }

    /// kubeadm's own etcd on every host, beside an API server.
    pub(super) fn stacked(mut self) -> Self {
        for etcd in self.hosts.iter_mut().filter_map(|host| host.status.etcd.as_mut()) {
            let kubernetes = etcd.layout.get_or_insert_default().kubernetes.get_or_insert_default();
            kubernetes.api_manifest = Located::new("kube-apiserver.yaml", Origin::File, "");
        }
        self.laid_out(None, Deployment::Kubeadm)
    }

    /// Laid out so on every host, by another installer where one is named.
    pub(super) fn laid_out(mut self, distribution: Option<&str>, deployment: Deployment) -> Self {
        for etcd in self.hosts.iter_mut().filter_map(|host| host.status.etcd.as_mut()) {
            (etcd.distribution, etcd.deployment) = (distribution.map(Into::into), Some(deployment));
        }
        self
    }

    /// etcd is stopped, all else is fine.
    pub(super) fn stopped(self, name: &str) -> Self {
        self.with(name, |host| host.etcd = Etcd::Down)
            .etcd(name, |etcd| (etcd.unit, etcd.running_for) = (Unit::Inactive, None))
    }

    /// etcd does not stay up.
    pub(super) fn failed(self, name: &str, signs: &[LogSign]) -> Self {
        self.stopped(name).etcd(name, |etcd| {
            if signs.contains(&LogSign::NoSpace) {
                etcd.data.free_bytes = Some(0);
            }
            etcd.unit = Unit::Failed;
            etcd.log.signs = signs.to_vec();
        })
    }

    /// The process runs and does not answer.
    pub(super) fn hanging(self, name: &str, signs: &[LogSign]) -> Self {
        self.failed(name, signs)
            .etcd(name, |etcd| (etcd.unit, etcd.running_for) = (Unit::Activating, Some(3600)))
    }

    /// The process was started a moment ago and does not answer yet.
    pub(super) fn starting(self, name: &str) -> Self {
        self.hanging(name, &[]).etcd(name, |etcd| etcd.running_for = Some(20))
    }

    /// The data is gone, the host is the same.
    pub(super) fn wiped(self, name: &str) -> Self {
        self.failed(name, &[]).etcd(name, |etcd| etcd.data.content = DataContent::Missing)
    }

    /// A new system under the same name and address, with nothing of etcd.
    pub(super) fn reinstalled(self, name: &str) -> Self {
        self.wiped(name).etcd(name, |etcd| {
            etcd.unit = Unit::Absent;
            etcd.enabled = false;
            etcd.config = None;
            etcd.tools = Tools { etcd: Some("none".into()), ..Tools::default() };
            etcd.has_ca_key = false;
        })
    }

    /// A new host in `etcd` that was never a member.
    pub(super) fn fresh(mut self, name: &str) -> Self {
        self.hosts.push(host(name, Role::None));
        self.reinstalled(name)
    }

    /// Added to the member list, never started.
    pub(super) fn unstarted(self, name: &str) -> Self {
        self.fresh(name).with(name, |host| {
            host.role = Role::Voter;
            host.started = false;
        })
    }

    /// All it needs for its first start is there: its settings name the members of these numbers.
    pub(super) fn prepared(self, name: &str, members: &[u64]) -> Self {
        let config = EtcdConfig {
            peer_urls: vec![peer(number(name))],
            initial_cluster: members.iter().map(|n| (format!("etcd{n}"), peer(*n))).collect(),
            initial_cluster_state: "existing".into(),
            ..EtcdConfig::default()
        };
        self.etcd(name, |etcd| (etcd.unit, etcd.config) = (Unit::Inactive, Some(config)))
    }

    /// Added as a learner, never started.
    pub(super) fn unstarted_learner(self, name: &str) -> Self {
        self.unstarted(name).with(name, |host| host.role = Role::Learner)
    }

    /// A learner that runs.
    pub(super) fn learner(mut self, name: &str) -> Self {
        let newest = self.hosts.iter().max_by_key(|host| host.cluster).unwrap();
        let (cluster, term, index) = (newest.cluster, newest.term, newest.index);
        self.hosts.push(Host { index, term, cluster, ..host(name, Role::Learner) });
        self
    }

    /// Stands in `broken_etcd` too.
    pub(super) fn declared(self, name: &str) -> Self {
        self.with(name, |host| host.declared = true)
    }

    /// Was taken out of `broken_etcd`.
    pub(super) fn unmarked(self, name: &str) -> Self {
        self.with(name, |host| host.declared = false)
    }

    /// Was put into `etcd`.
    pub(super) fn added(self, name: &str) -> Self {
        self.with(name, |host| host.in_etcd = true)
    }

    /// Stands in `broken_etcd` only.
    pub(super) fn moved(self, name: &str) -> Self {
        self.declared(name).with(name, |host| host.in_etcd = false)
    }

    /// Is in no group any more.
    pub(super) fn unlisted(self, name: &str) -> Self {
        self.with(name, |host| host.wanted = false)
    }

    /// No SSH, but etcd runs.
    pub(super) fn serving(self, name: &str) -> Self {
        self.with(name, |host| {
            host.status.reach = Reach::Unreachable { reason: "timed out".into() };
            host.status.etcd = None;
        })
    }

    /// SSH refuses us; etcd runs on.
    pub(super) fn locked(self, name: &str) -> Self {
        self.serving(name).with(name, |host| {
            host.status.reach = Reach::Denied { reason: "the host key has changed".into() };
        })
    }

    /// SSH refuses us, and no member hears it.
    pub(super) fn locked_and_dead(self, name: &str) -> Self {
        self.locked(name).with(name, |host| host.etcd = Etcd::Down)
    }

    /// Runs, but no other member can reach it.
    pub(super) fn cut_off(self, name: &str) -> Self {
        self.with(name, |host| host.etcd = Etcd::CutOff)
    }

    /// Is no member (any more), with whatever else is on the host.
    pub(super) fn no_member(self, name: &str) -> Self {
        self.with(name, |host| host.role = Role::None)
    }

    /// A recovery restored one member as a new cluster, from the snapshot of [`Lab::snapshot`]; the others
    /// are no members of it.
    pub(super) fn restored_on(mut self, seed: &str) -> Self {
        for host in &mut self.hosts {
            if host.name == seed {
                host.cluster = RESTORED;
                host.revision += 1_000_000_000;
                host.index = 20;
                host.term = 2;
            } else if host.role == Role::Voter && host.started {
                host.role = Role::None;
            }
        }
        self.aside(seed, "OLD").etcd(seed, |etcd| {
            let token = "k8s_etcd-rr-OLD".to_owned();
            etcd.config.as_mut().unwrap().token.clone_from(&token);
            etcd.marks.restored = Some(RestoreRecord {
                token,
                at: 0,
                snapshot: Some("00".into()),
                alone: true,
                ..RestoreRecord::default()
            });
        })
    }

    /// Keeps old data aside.
    pub(super) fn aside(self, name: &str, run: &str) -> Self {
        self.left(name, run, LeftoverKind::Aside, "rrecover")
    }

    /// Keeps a restored directory that is not in place.
    pub(super) fn half_restored(self, name: &str, run: &str) -> Self {
        self.left(name, run, LeftoverKind::Restored, "new")
    }

    fn left(self, name: &str, run: &str, kind: LeftoverKind, word: &str) -> Self {
        let path = format!("/var/lib/etcd.{word}-{run}");
        self.etcd(name, |etcd| etcd.marks.leftovers.push(Leftover { path, kind, run: run.into() }))
    }

    /// Stopped, with data that was read from its file.
    pub(super) fn stopped_at(self, name: &str, revision: i64) -> Self {
        self.stopped(name).etcd(name, |etcd| {
            etcd.data.content = DataContent::Present { db_bytes: DB, revision: Some(revision) };
        })
    }

    /// Carries the mark of a run that made a member of it.
    pub(super) fn marked(self, name: &str) -> Self {
        self.etcd(name, |etcd| etcd.marks.recovered_by = Some("OLD".into()))
    }

    /// Retired by a run that was cut off: stopped, data set aside.
    pub(super) fn set_aside(self, name: &str, run: &str) -> Self {
        self.stopped(name).aside(name, run).etcd(name, |etcd| {
            etcd.enabled = false;
            etcd.data.content = DataContent::Missing;
        })
    }

    /// How far the member's data goes.
    pub(super) fn at(self, name: &str, term: u64, index: u64, revision: i64) -> Self {
        self.with(name, |host| (host.term, host.index, host.revision) = (term, index, revision))
    }

    /// The members are sampled, and have these hashes in the order of the hosts.
    pub(super) fn hashes(mut self, hashes: &[u64]) -> Self {
        for (host, hash) in self.hosts.iter_mut().zip(hashes) {
            host.hash = Some(*hash);
        }
        self
    }

    pub(super) fn clock(self, name: &str, milliseconds: i64) -> Self {
        self.with(name, |host| host.status.clock_offset_ms = Some(milliseconds))
    }

    pub(super) fn version(mut self, version: &str) -> Self {
        self.version = version.into();
        self
    }

    pub(super) fn alarm(mut self, name: &str, alarm: Alarm) -> Self {
        self.alarms.push((0xe0 + number(name), alarm));
        self
    }

    /// No linearizable read succeeds.
    pub(super) fn no_read(mut self) -> Self {
        self.read = false;
        self
    }

    /// No member tells its member list.
    pub(super) fn no_list(mut self) -> Self {
        self.listed = false;
        self
    }

    /// The hosts in another order, in the inventory and in what was seen.
    pub(super) fn turned(mut self, by: usize) -> Self {
        self.hosts.rotate_left(by);
        self
    }

    /// Still runs with the data of the cluster before.
    pub(super) fn straggler(self, name: &str) -> Self {
        self.with(name, |host| {
            host.old = true;
            host.role = Role::Voter;
            host.cluster = CLUSTER;
        })
    }

    /// Is back as it was before anything happened to it, but not taken out of any group.
    pub(super) fn up(self, name: &str) -> Self {
        self.with(name, |old| {
            let back = host(name, old.role);
            (old.etcd, old.status) = (back.etcd, back.status);
        })
    }

    /// Has joined the restored cluster.
    pub(super) fn joined(self, name: &str) -> Self {
        self.up(name)
            .with(name, |host| {
                host.role = Role::Voter;
                host.cluster = RESTORED;
                (host.term, host.index, host.revision) = (2, 20, 1_000_001_000);
            })
            .etcd(name, |etcd| etcd.config.as_mut().unwrap().token = "k8s_etcd-rr-OLD".into())
    }
}

//! Models etcd on a few hosts: data, member lists, elections and writes.
//!
//! Replication is synchronous: between two events, every member that can follow a leader has the leader's data.

use super::damage::{Fact, Files};
use rrecover_state::status::{LogSign, RestoreRecord, RunMark};
use std::hash::{DefaultHasher, Hash, Hasher};

/// A set of writes, one bit each.
pub(super) type Writes = u64;

/// An entry of a member list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Peer {
    pub(super) id: u64,
    pub(super) host: usize,
    pub(super) learner: bool,
    pub(super) started: bool,
}

/// A data directory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Data {
    pub(super) cluster: u64,
    /// Its member's ID.
    pub(super) id: u64,
    pub(super) members: Vec<Peer>,
    pub(super) removed: Vec<u64>,
    pub(super) term: u64,
    pub(super) index: u64,
    pub(super) revision: i64,
    pub(super) writes: Writes,
    pub(super) files: Files,
}

impl Data {
    /// The data that a member of a new cluster starts with. As in etcd, token and hosts make the IDs.
    pub(super) fn new(token: &str, hosts: &[usize], own: usize) -> Self {
        let id = |host: usize| hash((token, host));
        let peer =
            |host: &usize| Peer { id: id(*host), host: *host, learner: false, started: false };
        Self {
            cluster: hash((token, hosts)),
            id: id(own),
            members: hosts.iter().map(peer).collect(),
            term: 1,
            index: hosts.len() as u64,
            revision: 1,
            ..Self::default()
        }
    }

    /// Whether these members are a quorum of its member list.
    pub(super) fn is_quorum(&self, ids: impl Iterator<Item = u64>) -> bool {
        let voters = self.members.iter().filter(|peer| !peer.learner);
        ids.filter(|id| voters.clone().any(|peer| peer.id == *id)).count() * 2 > voters.count()
    }

    fn lists(&self, id: u64) -> bool {
        self.members.iter().any(|peer| peer.id == id)
    }
}

/// Never 0, which etcd does not use as an ID.
pub(super) fn hash(what: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    what.hash(&mut hasher);
    hasher.finish() >> 40 | 1
}

/// etcd's environment file.
#[derive(Debug, Clone, Default)]
pub(super) struct Config {
    pub(super) initial_cluster: Vec<usize>,
    pub(super) state_new: bool,
    pub(super) token: String,
    pub(super) force: bool,
}

/// What etcd's process does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Process {
    #[default]
    Stopped,
    /// It exits, and systemd starts it again.
    Crashing,
    /// It has had no leader since its start, and answers only its peers.
    Waiting,
    /// It has lost its leader.
    Leaderless,
    /// It follows the member on this host, which may be its own.
    Follows(usize),
}

/// Whether a machine runs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Power {
    #[default]
    On,
    Off,
    Destroyed,
}

/// One machine, and what the inventory says of it.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub(super) struct Host {
    pub(super) power: Power,
    pub(super) partitioned: bool,
    pub(super) process: Process,
    pub(super) enabled: bool,
    pub(super) signs: Vec<LogSign>,
    /// `None` on a host that was reinstalled.
    pub(super) config: Option<Config>,
    pub(super) data: Option<Data>,
    /// An earlier state of the disk, which somebody may put back.
    pub(super) image: Option<Data>,
    /// The term of a leader that knows a longer log of this member than it has now.
    pub(super) lost_log_in: Option<u64>,
    /// Directories that runs have set aside, by run.
    pub(super) aside: Vec<(String, Data)>,
    /// The last restore here, with the snapshot that it was made from.
    pub(super) restored: Option<(RestoreRecord, Data)>,
    pub(super) joined_by: Option<String>,
    pub(super) undone_by: Option<String>,
    pub(super) last_run: Option<RunMark>,
    pub(super) marked_broken: bool,
    /// Whether the inventory lacks it.
    pub(super) omitted: bool,
    /// What the probes of the next command fail to read.
    pub(super) unread: Option<Fact>,
    /// Whether the operator has promised that it stays off, and it still has its old data.
    pub(super) given_up: bool,
}

impl Host {
    /// The writes in its data directory.
    pub(super) fn writes(&self) -> Writes {
        self.data.as_ref().map_or(0, Data::readable)
    }

    /// Whether a probe reaches it.
    pub(super) fn is_probed(&self) -> bool {
        self.power == Power::On && !self.omitted
    }

    /// Starts etcd, unless it runs.
    pub(super) fn start(&mut self) {
        let Some(config) = self.config.as_ref().filter(|_| self.power == Power::On) else { return };
        if !matches!(self.process, Process::Stopped | Process::Crashing) {
            return;
        }
        if self.data.as_ref().is_some_and(Data::is_torn) {
            self.process = Process::Crashing;
            return;
        }
        self.process = Process::Waiting;
        if let Some(data) = self.data.as_mut().filter(|_| config.force) {
            let others = data.members.iter().map(|peer| peer.id).filter(|id| *id != data.id);
            data.removed.extend(others);
            data.index += data.members.len() as u64;
            data.members.retain(|peer| peer.id == data.id);
            data.members.iter_mut().for_each(|peer| peer.learner = false);
        }
    }

    /// Whether `force-new-cluster` is in its configuration.
    pub(super) fn is_forced(&self) -> bool {
        self.config.as_ref().is_some_and(|config| config.force)
    }

    fn runs(&self) -> bool {
        !matches!(self.process, Process::Stopped | Process::Crashing)
    }

    fn log(&mut self, sign: LogSign) {
        if !self.signs.contains(&sign) {
            self.signs.push(sign);
        }
    }
}

/// All machines.
#[derive(Debug, Clone)]
pub(super) struct Etcd {
    pub(super) hosts: Vec<Host>,
}

impl Etcd {
    /// A healthy cluster, as Kubespray leaves it.
    pub(super) fn new(size: usize) -> Self {
        let initial_cluster: Vec<usize> = (0..size).collect();
        let config =
            Config { initial_cluster, state_new: true, token: "k8s_etcd".into(), force: false };
        let host = Host { config: Some(config), enabled: true, ..Host::default() };
        let mut etcd = Self { hosts: vec![host; size] };
        etcd.hosts.iter_mut().for_each(Host::start);
        etcd.settle();
        etcd
    }

    /// The hosts whose members lead a quorum.
    pub(super) fn leaders(&self) -> impl Iterator<Item = usize> {
        (0..self.hosts.len()).filter(|at| self.hosts[*at].process == Process::Follows(*at))
    }

    /// The leader that the member on a host follows.
    pub(super) fn leader_of(&self, host: usize) -> Option<usize> {
        match self.hosts[host].process {
            Process::Follows(leader) => Some(leader),
            _ => None,
        }
    }

    /// Commits one raft entry.
    pub(super) fn commit(&mut self, leader: usize, change: impl Fn(&mut Data)) {
        let followers =
            self.hosts.iter_mut().filter(|host| host.process == Process::Follows(leader));
        for data in followers.filter_map(|host| host.data.as_mut()) {
            data.index += 1;
            change(data);
        }
    }

    /// Lets time pass: members start, are rejected, elect leaders and catch up.
    pub(super) fn settle(&mut self) {
        self.pass();
        // systemd starts a member again that has just exited, this time with the setting.
        if self.hosts.iter().any(|host| host.process == Process::Crashing && host.is_forced()) {
            self.pass();
        }
    }

    fn pass(&mut self) {
        let before: Vec<usize> = self.leaders().collect();
        for at in 0..self.hosts.len() {
            match self.hosts[at].process {
                Process::Follows(_) => self.hosts[at].process = Process::Leaderless,
                Process::Crashing => self.hosts[at].start(),
                _ => {}
            }
        }
        (0..self.hosts.len()).for_each(|at| self.bootstrap(at));
        (0..self.hosts.len()).for_each(|at| self.meet_peers(at));
        let mut candidates: Vec<usize> = (0..self.hosts.len()).collect();
        let log = |at: &usize| self.hosts[*at].data.as_ref().map(|data| (data.term, data.index));
        candidates.sort_by_key(|at| std::cmp::Reverse((log(at), before.contains(at))));
        for candidate in candidates {
            self.campaign(candidate, before.contains(&candidate));
        }
    }

    /// The running members that the one on this host can talk to, with their hosts.
    fn reachable(&self, from: usize) -> impl Iterator<Item = (usize, &Data)> + Clone {
        let connected = move |at: usize| {
            at == from || !(self.hosts[at].partitioned || self.hosts[from].partitioned)
        };
        let hosts =
            self.hosts.iter().enumerate().filter(move |(at, host)| host.runs() && connected(*at));
        hosts.filter_map(|(at, host)| Some((at, host.data.as_ref()?)))
    }

    /// A member without data starts a cluster, joins one, or exits.
    fn bootstrap(&mut self, at: usize) {
        let host = &self.hosts[at];
        let Some(config) = host.config.as_ref().filter(|_| host.runs() && host.data.is_none())
        else {
            return;
        };
        let mut peers =
            self.reachable(at).filter(|(peer, _)| config.initial_cluster.contains(peer));
        let listed = peers
            .find_map(|(_, data)| Some((data, data.members.iter().find(|peer| peer.host == at)?)));
        drop(peers);
        let data = match listed {
            Some((_, own)) if own.started => None,
            _ if config.state_new => Some(Data::new(&config.token, &config.initial_cluster, at)),
            Some((data, own)) => Some(Data {
                cluster: data.cluster,
                id: own.id,
                members: data.members.clone(),
                ..Data::default()
            }),
            None => None,
        };
        if data.is_none() {
            self.hosts[at].process = Process::Crashing;
        }
        self.hosts[at].data = data;
    }

    /// A member exits if a peer has removed it. Members of two clusters both log that.
    fn meet_peers(&mut self, at: usize) {
        let Some(own) = self.hosts[at].data.as_ref().filter(|_| self.hosts[at].runs()) else {
            return;
        };
        let dials = |data: &Data, host: usize| data.members.iter().any(|peer| peer.host == host);
        let removed = self.reachable(at).any(|(host, peer)| {
            peer.cluster == own.cluster && dials(own, host) && peer.removed.contains(&own.id)
        });
        let foreign = self.reachable(at).any(|(host, peer)| {
            peer.cluster != own.cluster && (dials(own, host) || dials(peer, at))
        });
        if foreign {
            self.hosts[at].log(LogSign::ClusterIdMismatch);
        }
        if removed {
            self.hosts[at].log(LogSign::PermanentlyRemoved);
            self.hosts[at].process = Process::Crashing;
        }
    }

    /// The member leads if a quorum can follow it. One that has committed other writes, or has lost its log, exits.
    fn campaign(&mut self, at: usize, led: bool) {
        let free = |host: usize| {
            matches!(self.hosts[host].process, Process::Waiting | Process::Leaderless)
        };
        let Some(mut own) = self.hosts[at].data.clone().filter(|_| free(at)) else { return };
        own.term += u64::from(!led);
        let peers = self.reachable(at).filter(|(host, data)| {
            free(*host) && data.cluster == own.cluster && own.lists(data.id)
        });
        let fits = |(host, data): &(usize, &Data)| {
            data.writes & !own.writes == 0
                && (*host == at || self.hosts[*host].lost_log_in != Some(own.term))
        };
        let votes = peers.clone().filter(fits).map(|(_, data)| data.id);
        if !own.is_quorum(votes) || own.members.iter().any(|peer| peer.id == own.id && peer.learner)
        {
            return;
        }
        let peers: Vec<(usize, u64, bool)> =
            peers.map(|peer| (peer.0, peer.1.id, fits(&peer))).collect();
        // A new leader adds an entry, and so does each member that has just started.
        let waiting = peers
            .iter()
            .filter(|(host, _, fits)| *fits && self.hosts[*host].process == Process::Waiting);
        own.index += u64::from(!led) + waiting.count() as u64;
        for member in &mut own.members {
            member.started |= peers.iter().any(|(_, id, fits)| *fits && *id == member.id);
        }
        for (host, id, fits) in peers {
            let host = &mut self.hosts[host];
            if fits {
                (host.data, host.process) =
                    (Some(Data { id, ..own.clone() }), Process::Follows(at));
                (host.lost_log_in, host.signs) = (None, Vec::new());
            } else {
                host.process = Process::Crashing;
                if host.lost_log_in == Some(own.term) {
                    host.log(LogSign::RaftLogLost);
                }
            }
        }
    }
}

//! Derives the inventory and the probe results from the model's hosts.

use super::damage::{Fact, examine, hide};
use super::etcd::{Config, Data, Etcd, Host, Peer, Power, Process};
use super::world::World;
use rrecover_decisions::decide::unlisted_members;
use rrecover_state::paths::Deployment;
use rrecover_state::status::LogFacts;
use rrecover_state::status::RunMarks;
use rrecover_state::status::{
    ClusterStatus, DataContent, DataCopy, DataDir, EtcdConfig, EtcdHost, HostStatus, Leftover,
    LeftoverKind, Member, MemberView, PeerList, Progress, Reach, StoredMember, Tools, Unit,
    UnsafeSetting,
};
use rrecover_state::unsafe_settings::{FORCE, NEW};
use rrecover_state::wanted::{WantedCluster, WantedHost};

const VERSION: &str = "3.6.14";
const DIRECTORY: &str = "/var/lib/etcd";

/// `node1` is the host at 0.
pub(super) fn name(host: usize) -> String {
    format!("node{}", host + 1)
}

/// The hosts that a text names, in its order.
pub(super) fn named(text: &str) -> impl Iterator<Item = usize> {
    text.split("node")
        .skip(1)
        .filter_map(|rest| rest.get(..1)?.parse::<usize>().ok()?.checked_sub(1))
}

/// The host with this name, or with the member of this name.
pub(super) fn at(name: &str) -> usize {
    named(&name.replace("etcd", "node")).next().unwrap()
}

/// The member's name and peer URL.
pub(super) fn identity(host: usize) -> (String, String) {
    (format!("etcd{}", host + 1), url(host, 2380))
}

fn url(host: usize, port: u16) -> String {
    format!("https://10.0.0.{}:{port}", host + 1)
}

/// The inventory.
pub(super) fn wanted(etcd: &Etcd) -> WantedCluster {
    let host = |(at, host): (usize, &Host)| WantedHost {
        host: name(at),
        in_etcd: true,
        declared_broken: host.marked_broken,
        member_name: identity(at).0,
        peer_url: url(at, 2380),
        client_url: url(at, 2379),
    };
    let hosts = listed(etcd).map(host).collect();
    WantedCluster { hosts, bump_revision: 1_000_000_000, ..WantedCluster::default() }
}

/// What the inventory's hosts show. Without `sees_settings`, the probe is one that misses unsafe settings.
fn status(etcd: &Etcd, sees_settings: bool) -> ClusterStatus {
    let seen = |(at, host): (usize, &Host)| {
        if host.power != Power::On {
            return (
                name(at),
                HostStatus::unseen(Reach::Unreachable { reason: "timed out".into() }),
            );
        }
        let mut found = EtcdHost { own_view: view(etcd, at), ..files(host, at) };
        if found.own_view.is_err() {
            read_database(host, &mut found);
        }
        hide(host, &mut found);
        // Members that the inventory lacks are asked from the host of one that lists them.
        let listed = found.own_view.iter().flat_map(|own| own.members.iter().flatten());
        let others = listed.filter(|it| it.started()).map(|it| self::at(&it.name));
        found.peers.views = others
            .filter(|other| etcd.hosts[*other].omitted)
            .filter(|other| !host.partitioned && !etcd.hosts[*other].partitioned)
            .map(|other| (url(other, 2379), view(etcd, other)))
            .collect();
        found.unsafe_settings.retain(|_| sees_settings);
        (name(at), HostStatus { etcd: Some(found), ..HostStatus::unseen(Reach::Reached) })
    };
    let mut status =
        ClusterStatus { hosts: listed(etcd).map(seen).collect(), ..ClusterStatus::default() };
    examine(etcd, &mut status);
    status
}

/// One observation, which also tries the members outside the inventory.
pub(super) fn observe(world: &World, wanted: &WantedCluster) -> ClusterStatus {
    let status = status(&world.etcd, world.protections.unsafe_settings);
    let mut unlisted_members = unlisted_members(wanted, &status);
    unlisted_members.retain(|it| listening(&world.etcd).any(|host| url(host, 2380) == *it));
    ClusterStatus { unlisted_members, ..status }
}

/// The hosts outside the inventory whose etcd accepts a connection from a host in it.
pub(super) fn listening(etcd: &Etcd) -> impl Iterator<Item = usize> {
    let is_asked = etcd.hosts.iter().any(|it| it.is_probed() && !it.partitioned);
    let listens = move |(at, host): (usize, &Host)| {
        let runs = !matches!(host.process, Process::Stopped | Process::Crashing);
        (is_asked && host.omitted && runs && !host.partitioned).then_some(at)
    };
    etcd.hosts.iter().enumerate().filter_map(listens)
}

fn listed(etcd: &Etcd) -> impl Iterator<Item = (usize, &Host)> {
    etcd.hosts.iter().enumerate().filter(|(_, host)| !host.omitted)
}

pub(super) fn members(data: &Data) -> Vec<Member> {
    let member = |peer: &Peer| Member {
        id: peer.id,
        name: if peer.started { identity(peer.host).0 } else { String::new() },
        peer_urls: vec![url(peer.host, 2380)],
        client_urls: peer.started.then(|| url(peer.host, 2379)).into_iter().collect(),
        learner: peer.learner,
    };
    data.members.iter().map(member).collect()
}

fn view(etcd: &Etcd, at: usize) -> Result<MemberView, String> {
    let host = &etcd.hosts[at];
    let answers = matches!(host.process, Process::Leaderless | Process::Follows(_))
        && host.unread != Some(Fact::Status);
    let data = host.data.as_ref().filter(|_| answers).ok_or("no answer")?;
    let leader = etcd.leader_of(at).and_then(|leader| etcd.hosts[leader].data.as_ref());
    let learner = data.members.iter().any(|peer| peer.id == data.id && peer.learner);
    Ok(MemberView {
        cluster_id: data.cluster,
        member_id: data.id,
        members: Some(members(data)),
        leader: leader.map(|leader| leader.id),
        raft_term: data.term,
        raft_index: data.index,
        raft_applied_index: data.index,
        revision: data.revision,
        db_size: 1 << 20,
        version: VERSION.into(),
        learner,
        linearizable_read: leader.is_some() && !learner,
        ..MemberView::default()
    })
}

fn read_database(host: &Host, found: &mut EtcdHost) {
    let Some(data) = &host.data else { return };
    let Data { revision, index, term, .. } = *data;
    found.data.content = DataContent::Present { db_bytes: 1 << 20, revision: Some(revision) };
    found.stored.progress = Some(Progress { revision, index, term, removed: data.removed.clone() });
    let stored = |peer: &Peer| StoredMember {
        peer_urls: vec![url(peer.host, 2380)],
        id: peer.id,
        name: identity(peer.host).0,
        learner: peer.learner,
        removed: false,
    };
    found.stored.members = Some(data.members.iter().map(stored).collect());
    let waits = host.process == Process::Waiting;
    found.peers.list = waits.then(|| PeerList { cluster_id: data.cluster, members: members(data) });
}

/// All that is seen without asking a member.
fn files(host: &Host, at: usize) -> EtcdHost {
    let (unit, running_for) = match host.process {
        Process::Stopped if host.config.is_none() => (Unit::Absent, None),
        Process::Stopped => (Unit::Inactive, None),
        Process::Crashing => (Unit::Activating, None),
        Process::Waiting => (Unit::Activating, Some(90)),
        Process::Leaderless | Process::Follows(_) => (Unit::Active, Some(90)),
    };
    let present = DataContent::Present { db_bytes: 1 << 20, revision: None };
    let content = if host.data.is_some() { present } else { DataContent::Empty };
    let aside = |run: &str| format!("{DIRECTORY}.rrecover-{run}");
    let left = |(run, _): &(String, Data)| Leftover {
        path: aside(run),
        kind: LeftoverKind::Aside,
        run: run.clone(),
    };
    let copy = |((run, data), time): (&(String, Data), i64)| DataCopy {
        kind: "directory".into(),
        host: Some(name(at)),
        path: aside(run),
        at: time,
        revision: (!data.files.is_database_torn).then_some(data.revision),
    };
    let [etcd, etcdctl, etcdutl] = [VERSION; 3].map(|it| Some(it.to_owned()));
    let tools = Tools { etcd, etcdctl, etcdutl, ..Tools::default() };
    EtcdHost {
        deployment: Some(Deployment::Host),
        unit,
        running_for,
        enabled: host.enabled,
        config: host.config.as_ref().map(|config| EtcdConfig {
            name: identity(at).0,
            peer_urls: vec![url(at, 2380)],
            initial_cluster: config.initial_cluster.iter().copied().map(identity).collect(),
            initial_cluster_state: if config.state_new { "new" } else { "existing" }.into(),
            token: config.token.clone(),
            ..EtcdConfig::default()
        }),
        data: DataDir {
            path: DIRECTORY.into(),
            content,
            free_bytes: Some(1 << 40),
            ..DataDir::default()
        },
        tools,
        has_ca_key: true,
        unsafe_settings: unsafe_settings(host),
        log: LogFacts { signs: host.signs.clone(), ..LogFacts::default() },
        marks: RunMarks {
            leftovers: host.aside.iter().map(left).collect(),
            copies: host.aside.iter().zip(1..).filter(|_| host.data.is_none()).map(copy).collect(),
            restored: host.restored.as_ref().map(|(record, _)| record.clone()),
            recovered_by: host.joined_by.clone(),
            undone_by: host.undone_by.clone(),
            last_run: host.last_run.clone(),
            ..RunMarks::default()
        },
        ..EtcdHost::default()
    }
}

fn unsafe_settings(host: &Host) -> Vec<UnsafeSetting> {
    let set =
        |config: &Config| [(FORCE, config.force), (NEW, config.state_new && host.data.is_none())];
    let names = host.config.iter().flat_map(set).filter(|(_, set)| *set);
    names
        .map(|(name, _)| UnsafeSetting { name: name.into(), source: "/etc/etcd.env".into() })
        .collect()
}

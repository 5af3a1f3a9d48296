//! Works out how quorum could return without a restore, and which members have data to restore from.

use super::etcd_view::{EtcdNode, EtcdView};
use crate::verdict::MemberVerdict;
use rrecover_state::quorum::needed;
use rrecover_state::replica::Replica;
use rrecover_state::status::{EtcdHost, LeftoverKind, LogSign, Member, Unit};
use rrecover_state::url::same_urls;
use rrecover_state::words::listed;

/// How long a member may take to answer after its start, in seconds. A second voter can need one or two more elections
/// than a probe waits for. The recovery playbook waits equally long for quorum after a start.
const START_SECONDS: u64 = 60;

/// The free space that etcd needs to start: it preallocates two WAL files of 64 MB.
const START_BYTES: u64 = 128 << 20;

/// The options for regaining quorum in a cluster that has lost it.
pub struct QuorumOptions<'p, 'a> {
    /// The number of voters that answer, with or without a leader.
    pub answering: usize,
    /// The number of running voters that have their data, but do not answer because there is no quorum.
    pub waiting: usize,
    /// Stopped members that can be started, including those marked broken.
    pub startable: Vec<&'p EtcdNode<'a>>,
    /// Voters with intact data that are not marked broken, and need a repair rather than just a start.
    pub fixable: Vec<&'p EtcdNode<'a>>,
    /// Hosts and members that could not be probed, including those that are fenced or marked broken.
    pub unseen: Vec<&'p EtcdNode<'a>>,
}

impl<'p, 'a> QuorumOptions<'p, 'a> {
    pub fn of(view: &'p EtcdView<'a>) -> Self {
        let known = view.quorum.voters > 0;
        let nodes = || view.nodes.iter().filter(move |node| node.member.is_some() || !known);
        let startable: Vec<&EtcdNode<'a>> = nodes().filter(|node| can_start(view, node)).collect();
        let fixable = nodes()
            .filter(|node| node.voter() && !node.declared() && !can_start(view, node))
            .filter(|node| can_be_fixed(node))
            .collect();
        // A host outside the member list cannot vote. If no member returned the list, any host might be a voter.
        let unseen = view
            .nodes
            .iter()
            .filter(|node| node.verdict == MemberVerdict::HostDown || not_looked_at(node))
            .filter(|node| node.member.is_some() || !view.membership_seen)
            .collect();
        let answering = view.voters().filter(|node| node.view.is_some()).count();
        let waits = |node: &&EtcdNode<'_>| !can_start(view, node) && waits_for_quorum(view, node);
        let waiting = view.voters().filter(waits).count();
        Self { answering, waiting, startable, fixable, unseen }
    }

    /// Returns how many voters would be running after `started` more are started.
    pub fn voters_with(&self, started: usize) -> usize {
        self.answering + self.waiting + started
    }

    /// Whether starting the stopped members would restore quorum.
    pub fn start_suffices(&self, view: &EtcdView<'_>) -> bool {
        let voters = self.startable.iter().filter(|node| node.voter()).count();
        voters > 0 && self.voters_with(voters) >= view.quorum.needed
    }

    /// Whether repairing the fixable voters, and starting the stopped ones, would restore quorum.
    pub fn fixing_suffices(&self, view: &EtcdView<'_>) -> bool {
        let voters = self.startable.iter().filter(|node| node.voter()).count();
        !self.fixable.is_empty()
            && self.answering + voters + self.fixable.len() >= view.quorum.needed
    }

    /// Returns the unreachable hosts whose return would restore quorum, preferring those not marked broken or fenced.
    pub fn comeback(&self, view: &EtcdView<'_>) -> Option<Comeback> {
        let label = |node: &&EtcdNode<'_>| node.label();
        let startable: Vec<String> = self.startable.iter().map(label).collect();
        let here = view.voters().filter(|node| {
            node.view.is_some() || waits_for_quorum(view, node) || startable.contains(&node.label())
        });
        let here: Vec<String> = here.map(EtcdNode::label).collect();
        let missing = view.quorum.needed.saturating_sub(here.len());
        let silent = self.unseen.iter().copied();
        let silent: Vec<&EtcdNode<'a>> =
            silent.filter(|node| node.voter() && node.verdict == MemberVerdict::HostDown).collect();
        let given_up = |node: &&&EtcdNode<'_>| node.declared() || fenced(view, node);
        let hoped: Vec<String> = silent.iter().filter(|node| !given_up(node)).map(label).collect();
        let silent: Vec<String> = silent.iter().map(label).collect();
        let silent = if hoped.len() >= missing { hoped } else { silent };
        let replicas = Replica::all(view.status);
        let removed: Vec<u64> = replicas
            .clone()
            .flat_map(|one| &one.etcd.stored.progress)
            .flat_map(|at| at.removed.clone())
            .collect();
        let mut counted = replicas.filter(|one| here.iter().any(|host| host == one.host));
        let is_alone = |one: Replica<'_>| one.members(false).len() == 1;
        let divided =
            counted.any(|one| is_alone(one) || one.ids().iter().any(|id| removed.contains(id)));
        (missing > 0 && silent.len() >= missing).then_some(Comeback {
            silent,
            missing,
            here,
            divided,
        })
    }

    /// Returns the unprobed hosts that are neither marked broken nor fenced, and so may still have data.
    pub fn unknown(&self, view: &EtcdView<'_>) -> Vec<&'p EtcdNode<'a>> {
        self.unseen.iter().copied().filter(|node| !node.declared() && !fenced(view, node)).collect()
    }
}

/// Unreachable hosts that would restore quorum if enough of them came back.
pub struct Comeback {
    silent: Vec<String>,
    /// How many of the `silent` hosts must come back.
    missing: usize,
    /// The voters that are already available.
    here: Vec<String>,
    /// Whether an available voter has left the others, or was removed by one of them. Either side may have more writes.
    divided: bool,
}

impl Comeback {
    /// Names the hosts that must come back: `node1`, `node1 or node2`, `2 of node1, node2 and node3`.
    pub(crate) fn who(&self) -> String {
        match self.missing {
            all if all == self.silent.len() => listed(&self.silent, "and"),
            1 => listed(&self.silent, "or"),
            some => format!("{some} of {}", listed(&self.silent, "and")),
        }
    }

    /// Whether one returning host is enough.
    pub(crate) fn one_host_suffices(&self) -> bool {
        self.missing == 1
    }

    /// Returns the advice to bring the hosts back, with the expected result.
    pub fn advice(&self) -> String {
        let with = match self.here.as_slice() {
            // Only the unreachable hosts have the current member list.
            [] => "if the member list has not changed, ".to_owned(),
            here => format!("with {}, ", listed(here, "and")),
        };
        let who = self.who();
        let loss = if self.divided { "" } else { ", and nothing is lost" };
        format!("bring {who} back online: {with}there are enough members for quorum{loss}")
    }
}

/// Returns the voters that were added but never started, if they are the only cause of quorum loss. They have no data.
pub fn only_unstarted<'p, 'a>(view: &'p EtcdView<'a>) -> Option<Vec<&'p EtcdNode<'a>>> {
    let has_started = |node: &&EtcdNode<'_>| node.member.as_ref().is_some_and(Member::started);
    let (started, idle): (Vec<&EtcdNode<'a>>, Vec<&EtcdNode<'a>>) =
        view.voters().partition(has_started);
    let answering = started.iter().filter(|node| node.view.is_some()).count();
    let suffice = !started.is_empty() && answering >= needed(started.len());
    (view.membership_seen && !view.quorum.present && !idle.is_empty() && suffice).then_some(idle)
}

/// Whether a member's host was reached, but its etcd could not be probed.
fn not_looked_at(node: &EtcdNode<'_>) -> bool {
    node.member.is_some() && node.view.is_none() && node.reached() && node.etcd().is_none()
}

/// Whether the operator has confirmed that the host is powered off (fenced), by host name, member name or member ID.
pub fn fenced(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let names = |text: &String| {
        *text == node.label()
            || node.member.as_ref().is_some_and(|member| {
                (member.started() && *text == member.name && node.host.is_none())
                    || *text == member.hex_id()
            })
    };
    view.wanted.consent.fenced.iter().any(names)
}

/// Whether this run should try to start the member. The member must be stopped, still starting, or failed without a
/// logged cause. A run tries each member only once.
pub fn can_start(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let (Some(host), Some(etcd)) = (node.host, node.etcd()) else { return false };
    let down = match etcd.unit {
        Unit::Inactive => true,
        Unit::Failed => nothing_in_the_way(view, node),
        // Between restart attempts the unit has no process, and systemd starts the next one itself.
        Unit::Activating if etcd.running_for.is_none() => nothing_in_the_way(view, node),
        Unit::Active | Unit::Activating => {
            node.view.is_none()
                && !node.is_refused()
                && !node.runs_unconfigured()
                && etcd.running_for.is_some_and(|age| age < START_SECONDS)
        }
        Unit::Absent => false,
    };
    let tried = view.wanted.progress.started.iter().any(|started| started == host);
    let complete =
        etcd.has_data() || node.member.as_ref().is_some_and(|it| is_prepared(view, node, it));
    // systemd keeps restarting a crashing unit until it reaches its start limit.
    let retried = etcd.unit == Unit::Activating && etcd.manifest.is_none();
    let crashes = retried && view.quorum.voters == 1 && view.crash(node).is_some();
    // A server keeps running when its etcd fails to open the database.
    let is_lost =
        view.embedded() && etcd.running_for.is_some() && node.verdict == MemberVerdict::StorageLost;
    // A failing start may write to the database, over what could be salvaged.
    let is_damaged = etcd.damaged().is_some();
    down && !tried && !crashes && !is_lost && !is_damaged && complete && !etcd.data.read_only
}

/// Whether the member's log shows no error that would block a start. A disk-full error is ignored once space is free.
fn nothing_in_the_way(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let has_room = node.etcd().is_some_and(|etcd| etcd.data.has_free(START_BYTES));
    view.log_signs(node).iter().all(|sign| *sign == LogSign::NoSpace && has_room)
}

/// Whether a member is running without errors, but does not answer clients. That is normal after a start without
/// quorum: the member answers once enough other members are running.
fn waits_for_quorum(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    node.view.is_none()
        && node.verdict == MemberVerdict::Unknown
        && node.etcd().is_some_and(|etcd| {
            let runs = matches!(etcd.unit, Unit::Active | Unit::Activating);
            runs && etcd.has_data() && view.log_signs(node).is_empty()
        })
}

/// Whether a member that never started is ready to start, because its configuration matches the member list exactly. A
/// partial data directory from an earlier attempt is harmless: etcd initializes the directory again if it has no WAL.
fn is_prepared(view: &EtcdView<'_>, node: &EtcdNode<'_>, member: &Member) -> bool {
    let (Some(cluster), Some(etcd)) = (view.authority(), node.etcd()) else { return false };
    let Some(config) = &etcd.config else { return false };
    let listed: Vec<String> =
        cluster.members.iter().flat_map(|member| member.peer_urls.clone()).collect();
    let written: Vec<String> = config.initial_cluster.iter().map(|(_, url)| url.clone()).collect();
    let own = same_urls(&config.peer_urls, &member.peer_urls);
    let joins = config.initial_cluster_state == "existing";
    !member.started()
        && view.membership_seen
        && !etcd.has_data()
        && own
        && joins
        && same_urls(&listed, &written)
}

fn can_be_fixed(node: &EtcdNode<'_>) -> bool {
    let kept = node.etcd().is_some_and(EtcdHost::has_data);
    node.view.is_none()
        && kept
        && matches!(
            node.verdict,
            MemberVerdict::NoSpace
                | MemberVerdict::CertExpired
                | MemberVerdict::CertMismatch
                | MemberVerdict::ClockSkew
                | MemberVerdict::EtcdDown
                | MemberVerdict::Unknown
        )
}

/// Whether the member's host has data to restore the cluster from. The data may be in the data directory, or in a
/// directory that an earlier run left.
pub fn is_survivor(node: &EtcdNode<'_>) -> bool {
    let fit = matches!(
        node.verdict,
        MemberVerdict::Healthy
            | MemberVerdict::NoQuorumSurvivor
            | MemberVerdict::NoSpace
            | MemberVerdict::CertExpired
            | MemberVerdict::CertMismatch
            | MemberVerdict::ClockSkew
            | MemberVerdict::EtcdDown
            | MemberVerdict::Unknown
            | MemberVerdict::NotAMember
    );
    fit && node
        .etcd()
        .filter(|etcd| !(etcd.has_data() && etcd.stored.database_damaged))
        .is_some_and(|etcd| {
            etcd.has_data()
                || (etcd.has_left(LeftoverKind::Aside) && !has_unread_copy(node))
                || etcd.has_left(LeftoverKind::Restored)
        })
}

/// Returns the members and hosts that can be restored from. If the membership is known, hosts outside it are excluded,
/// because their data is from another cluster.
pub fn survivors<'p, 'a>(view: &'p EtcdView<'a>) -> Vec<&'p EtcdNode<'a>> {
    let known = view.membership_seen;
    let belongs = |node: &&EtcdNode<'a>| node.member.is_some() || !known;
    let of = |test: fn(&EtcdNode<'_>) -> bool| -> Vec<&EtcdNode<'a>> {
        view.nodes.iter().filter(belongs).filter(|node| test(node)).collect()
    };
    let tests = [is_survivor, has_readable_database, has_unread_copy];
    tests.into_iter().map(of).find(|nodes| !nodes.is_empty()).unwrap_or_default()
}

/// Whether the host's only data is a directory that a run has moved aside, and whose database could not be read. It
/// may have been moved because it was damaged.
pub fn has_unread_copy(node: &EtcdNode<'_>) -> bool {
    node.etcd().filter(|etcd| !etcd.has_data() && etcd.cut_off_run().is_none()).is_some_and(
        |etcd| {
            let aside = etcd.marks.leftovers.iter().filter(|left| left.kind == LeftoverKind::Aside);
            let newest = aside.max_by_key(|left| &left.run).map(|left| &left.path);
            etcd.marks
                .copies
                .iter()
                .any(|copy| Some(&copy.path) == newest && copy.revision.is_none())
        },
    )
}

/// Whether etcd fails on damaged files, such as its write-ahead log, but the database can still be read.
fn has_readable_database(node: &EtcdNode<'_>) -> bool {
    node.verdict == MemberVerdict::StorageLost
        && node.etcd().is_some_and(|etcd| {
            etcd.log.signs.contains(&LogSign::DiskBroken)
                && etcd.data_revision().is_some()
                && !etcd.stored.database_damaged
        })
}

/// Returns the `survivors` whose data directory has data, or had data until a restore was interrupted. Data that
/// other runs moved aside does not count, because it is only a copy.
pub(super) fn with_data<'p, 'a>(view: &'p EtcdView<'a>) -> Vec<&'p EtcdNode<'a>> {
    let mut nodes = survivors(view);
    nodes.retain(|node| {
        node.etcd().is_some_and(|etcd| etcd.has_data() || etcd.has_left(LeftoverKind::Restored))
    });
    nodes
}

/// Whether all etcd data is lost: at least one host was probed, no member answers, and no member has data.
pub fn has_no_data(view: &EtcdView<'_>) -> bool {
    view.nodes.iter().any(EtcdNode::reached)
        && view.nodes.iter().all(|node| node.view.is_none() && node.denied().is_none())
        && with_data(view).is_empty()
}

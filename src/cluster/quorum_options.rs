//! What could bring quorum back without a restore, and what is left to restore from.

use super::decision::MemberVerdict;
use super::etcd_view::{EtcdNode, EtcdView};
use super::quorum::needed;
use super::replica::Replica;
use super::status::{EtcdHost, LeftoverKind, LogSign, Member, Unit};
use super::url::same_urls;
use super::words::listed;

/// Until then a silent member may still be starting: a second voter needs an election or two more
/// than a look waits for. As long as the recovery playbook waits for a quorum after a start.
const START_SECONDS: u64 = 60;

/// What etcd needs on its disk to start: it lays out a log of 64 MB, twice.
const START_BYTES: u64 = 128 << 20;

/// The ways back to quorum, seen from a cluster without it.
pub(super) struct QuorumOptions<'p, 'a> {
    /// Voters that answer, with a leader or without.
    pub(super) answering: usize,
    /// Voters that run with their data, and are silent only because there is no quorum.
    pub(super) waiting: usize,
    /// Stopped members that can be started, declared broken or not.
    pub(super) startable: Vec<&'p EtcdNode<'a>>,
    /// Voters with intact data that something else than a start keeps out, and that nobody
    /// declared broken.
    pub(super) fixable: Vec<&'p EtcdNode<'a>>,
    /// Hosts and members that could not be looked at, fenced and declared ones too.
    pub(super) unseen: Vec<&'p EtcdNode<'a>>,
}

impl<'p, 'a> QuorumOptions<'p, 'a> {
    pub(super) fn of(view: &'p EtcdView<'a>) -> Self {
        let known = view.quorum.voters > 0;
        let nodes = || view.nodes.iter().filter(move |node| node.member.is_some() || !known);
        let startable: Vec<&EtcdNode<'a>> = nodes().filter(|node| can_start(view, node)).collect();
        let fixable = nodes()
            .filter(|node| node.voter() && !node.declared() && !can_start(view, node))
            .filter(|node| can_be_fixed(node))
            .collect();
        // A host that the member list does not name cannot hold a vote; without a list read from
        // a member any host may.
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

    /// How many voters come together when so many are started.
    pub(super) fn voters_with(&self, started: usize) -> usize {
        self.answering + self.waiting + started
    }

    /// Whether starting what is stopped brings enough voters together.
    pub(super) fn start_suffices(&self, view: &EtcdView<'_>) -> bool {
        let voters = self.startable.iter().filter(|node| node.voter()).count();
        voters > 0 && self.voters_with(voters) >= view.quorum.needed
    }

    /// Whether fixing what keeps voters out brings enough together.
    pub(super) fn fixing_suffices(&self, view: &EtcdView<'_>) -> bool {
        let voters = self.startable.iter().filter(|node| node.voter()).count();
        !self.fixable.is_empty()
            && self.answering + voters + self.fixable.len() >= view.quorum.needed
    }

    /// The unreachable hosts that bring quorum back when they come back online; rather such that
    /// nobody has given up.
    pub(super) fn comeback(&self, view: &EtcdView<'_>) -> Option<Comeback> {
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
            .flat_map(|one| &one.etcd.progress)
            .flat_map(|at| at.removed.clone())
            .collect();
        let mut counted = replicas.filter(|one| here.iter().any(|host| host == one.host));
        let divided = counted.any(|one| one.ids().iter().any(|id| removed.contains(id)));
        (missing > 0 && silent.len() >= missing).then_some(Comeback {
            silent,
            missing,
            here,
            divided,
        })
    }

    /// The unseen that nobody declared broken or certified as off: they may still have data.
    pub(super) fn unknown(&self, view: &EtcdView<'_>) -> Vec<&'p EtcdNode<'a>> {
        self.unseen.iter().copied().filter(|node| !node.declared() && !fenced(view, node)).collect()
    }
}

/// Unreachable hosts, of which some are enough for a quorum.
pub(super) struct Comeback {
    silent: Vec<String>,
    /// How many of them it takes.
    missing: usize,
    /// The voters that are there already.
    here: Vec<String>,
    /// Whether another member has removed one of those, and may have writes of its own.
    divided: bool,
}

impl Comeback {
    /// `node1`, `node1 or node2`, `2 of node1, node2 and node3`.
    pub(super) fn who(&self) -> String {
        match self.missing {
            all if all == self.silent.len() => listed(&self.silent, "and"),
            1 => listed(&self.silent, "or"),
            some => format!("{some} of {}", listed(&self.silent, "and")),
        }
    }

    /// Whether it takes only one.
    pub(super) fn is_one(&self) -> bool {
        self.missing == 1
    }

    /// What to do, and what comes of it.
    pub(super) fn advice(&self) -> String {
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

/// The members that were added and never started, when they alone keep the others from having quorum. They
/// never had anything to lose.
pub(super) fn only_unstarted<'p, 'a>(view: &'p EtcdView<'a>) -> Option<Vec<&'p EtcdNode<'a>>> {
    let has_started = |node: &&EtcdNode<'_>| node.member.as_ref().is_some_and(Member::started);
    let (started, idle): (Vec<&EtcdNode<'a>>, Vec<&EtcdNode<'a>>) =
        view.voters().partition(has_started);
    let answering = started.iter().filter(|node| node.view.is_some()).count();
    let suffice = !started.is_empty() && answering >= needed(started.len());
    (view.membership_seen && !view.quorum.present && !idle.is_empty() && suffice).then_some(idle)
}

/// A member whose host let us in, but whose etcd could not be looked at.
fn not_looked_at(node: &EtcdNode<'_>) -> bool {
    node.member.is_some() && node.view.is_none() && node.reached() && node.etcd().is_none()
}

/// Whether the operator certifies that it is powered off, by any name it goes by.
pub(super) fn fenced(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let names = |text: &String| {
        *text == node.label()
            || node.member.as_ref().is_some_and(|member| {
                (member.started() && *text == member.name && node.host.is_none())
                    || *text == member.hex_id()
            })
    };
    view.wanted.fenced.iter().any(names)
}

/// Whether a start is worth trying: stopped, or failed without a reason in its log, or not up yet,
/// and not tried by this run yet.
pub(super) fn can_start(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let (Some(host), Some(etcd)) = (node.host, node.etcd()) else { return false };
    let down = match etcd.unit {
        Unit::Inactive => true,
        Unit::Failed => nothing_in_the_way(view, node),
        // Between two attempts systemd has no process and starts the next one by itself.
        Unit::Activating if etcd.running_for.is_none() => nothing_in_the_way(view, node),
        Unit::Active | Unit::Activating => {
            node.view.is_none()
                && !node.is_refused()
                && etcd.running_for.is_some_and(|age| age < START_SECONDS)
        }
        Unit::Absent => false,
    };
    let tried = view.wanted.started.iter().any(|started| started == host);
    let complete =
        etcd.has_data() || node.member.as_ref().is_some_and(|it| is_prepared(view, node, it));
    // systemd starts it by itself, as long as it doesn't give up.
    let crashes = etcd.unit == Unit::Activating && view.crash(node).is_some();
    down && !tried && !crashes && complete && !etcd.data.read_only
}

/// Whether its log names no reason why it ended, or only a full disk that has room again.
fn nothing_in_the_way(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let has_room = node.etcd().is_some_and(|etcd| etcd.data.free_bytes >= START_BYTES);
    view.log_signs(node).iter().all(|sign| *sign == LogSign::NoSpace && has_room)
}

/// Whether a member runs, and nothing speaks against it but that it serves no client. That is so of any
/// that was started without a quorum: it will answer when enough others run.
fn waits_for_quorum(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    node.view.is_none()
        && node.verdict == MemberVerdict::Unknown
        && node.etcd().is_some_and(|etcd| {
            let runs = matches!(etcd.unit, Unit::Active | Unit::Activating);
            runs && etcd.has_data() && view.log_signs(node).is_empty()
        })
}

/// Whether a member that was added but never started only needs its start: its configuration
/// names exactly the membership. Half a directory that a first attempt left is no hindrance:
/// without a log etcd begins anew.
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

/// Whether there is data on the member's host that a cluster could be restored from, wherever an
/// earlier run left it.
pub(super) fn is_survivor(node: &EtcdNode<'_>) -> bool {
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
    fit && node.etcd().is_some_and(|etcd| {
        etcd.has_data()
            || etcd.has_left(LeftoverKind::Aside)
            || etcd.has_left(LeftoverKind::Restored)
    })
}

/// The members and hosts that can be restored from. Once the membership is known, a host outside it holds
/// only what another cluster left.
pub(super) fn survivors<'p, 'a>(view: &'p EtcdView<'a>) -> Vec<&'p EtcdNode<'a>> {
    let known = view.membership_seen;
    let belongs = |node: &&EtcdNode<'a>| node.member.is_some() || !known;
    let of = |test: fn(&EtcdNode<'_>) -> bool| -> Vec<&EtcdNode<'a>> {
        view.nodes.iter().filter(belongs).filter(|node| test(node)).collect()
    };
    let sound = of(is_survivor);
    if sound.is_empty() { of(has_readable_database) } else { sound }
}

/// Whether etcd fails on damaged files, such as its write-ahead log, but the database can still be read.
fn has_readable_database(node: &EtcdNode<'_>) -> bool {
    node.verdict == MemberVerdict::StorageLost
        && node.etcd().is_some_and(|etcd| {
            etcd.log_signs.contains(&LogSign::DiskBroken) && etcd.data_revision().is_some()
        })
}

/// The survivors whose data is in place, or was when a restore there was interrupted. Directories that other runs have set
/// aside are copies, not a member's data.
pub(super) fn with_data<'p, 'a>(view: &'p EtcdView<'a>) -> Vec<&'p EtcdNode<'a>> {
    let mut nodes = survivors(view);
    nodes.retain(|node| {
        node.etcd().is_some_and(|etcd| etcd.has_data() || etcd.has_left(LeftoverKind::Restored))
    });
    nodes
}

/// Whether hosts were probed, and no member has data or answers.
pub(super) fn has_no_data(view: &EtcdView<'_>) -> bool {
    view.nodes.iter().any(EtcdNode::reached)
        && view.nodes.iter().all(|node| node.view.is_none() && node.denied().is_none())
        && with_data(view).is_empty()
}

//! Classifies the state of each member and each inventory host. The first matching rule wins.

use super::view::{EtcdNode, EtcdView};
use crate::verdict::MemberVerdict;
use rrecover_base::units::mebibytes;
use rrecover_state::quorum::{applied, has_alarm};
use rrecover_state::status::{
    Alarm, DataContent, EtcdHost, HostStatus, LogSign, Member, MemberView, Unit, UnsafeSetting,
};
use rrecover_state::unsafe_settings::FORCE;

type Judgement = (MemberVerdict, Vec<String>);

fn because(verdict: MemberVerdict, reason: impl Into<String>) -> Judgement {
    (verdict, vec![reason.into()])
}

/// Returns the verdict and reasons for one member or host. Ignores the verdict and reasons already stored in `node`.
pub(super) fn judge(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Judgement {
    let (verdict, mut reasons) = match (&node.member, node.view) {
        (Some(member), Some(answer)) => answering(view, node, member, answer),
        // A member without a name never started, except right after a restore: then having data counts as started.
        (Some(member), None)
            if !member.started()
                && (view.quorum.present || !node.etcd().is_some_and(EtcdHost::has_data)) =>
        {
            because(MemberVerdict::Unstarted, "is in etcd's member list, but never started")
        }
        (Some(_), None) => silent(view, node),
        (None, _) => outsider(view, node),
    };
    if verdict == MemberVerdict::Healthy && node.status.is_some_and(|host| view.clock_is_off(host))
    {
        reasons.push("the clock differs from other hosts' clocks by more than 2 s".to_owned());
    }
    if let (Some(member), None) = (&node.member, node.view) {
        let raised = view.alarms().into_iter().filter(|(id, _)| *id == member.id);
        reasons.extend(raised.map(|(_, alarm)| {
            format!("the member has the alarm {}, so etcd takes no writes", alarm.word())
        }));
    }
    reasons
        .extend(node.etcd().into_iter().flat_map(|etcd| &etcd.unsafe_settings).map(unsafe_setting));
    reasons.extend(node.etcd().and_then(|etcd| etcd.log.slow_disk.clone()));
    (verdict, reasons)
}

/// Describes the risk of an unsafe etcd setting.
fn unsafe_setting(UnsafeSetting { name, source }: &UnsafeSetting) -> String {
    let effect = if name == FORCE {
        "at its next start, this member removes all others and continues alone"
    } else {
        "if started without data, this member may bootstrap an empty cluster"
    };
    format!("`{name}` is set in {source}: {effect}")
}

/// Classifies a member that answers, either on its own host or when queried from a peer's host.
fn answering(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    member: &Member,
    answer: &MemberView,
) -> Judgement {
    let alarm =
        |alarm| view.authority().is_some_and(|cluster| has_alarm(&cluster.views, member.id, alarm));
    if alarm(Alarm::Corrupt) {
        return because(MemberVerdict::Corrupt, "the member has the alarm CORRUPT");
    }
    if member.learner {
        return because(MemberVerdict::Learner, "a learner, which doesn't vote");
    }
    let Some(leader) = answer.leader else {
        return because(
            MemberVerdict::NoQuorumSurvivor,
            format!("answers at revision {}, but has no leader", answer.revision),
        );
    };
    if alarm(Alarm::NoSpace) {
        return because(MemberVerdict::NoSpace, no_space(answer));
    }
    if !node.counted {
        let text = format!(
            "answers, but lags behind, with only {} raft log entries applied",
            applied(answer)
        );
        return because(MemberVerdict::Unknown, text);
    }
    if node.reached() {
        let text = format!("answers at revision {}, {}", answer.revision, role(answer, leader));
        return because(MemberVerdict::Healthy, text);
    }
    if let Some(why) = node.denied().filter(|_| node.slow()) {
        let text =
            format!("answers at revision {}, {}; {why}", answer.revision, role(answer, leader));
        return because(MemberVerdict::ServingWithoutSsh, text);
    }
    let how = match (node.host, node.denied()) {
        (None, _) => "not in the inventory".to_owned(),
        (_, Some(why)) => format!("SSH access is denied ({why})"),
        (_, None) => "unreachable over SSH".to_owned(),
    };
    because(
        MemberVerdict::ServingWithoutSsh,
        format!("{how}, but the member is healthy and reachable from its peers"),
    )
}

/// Describes the member as the leader or as a follower, naming the leader if its name is known.
fn role(answer: &MemberView, leader: u64) -> String {
    if leader == answer.member_id {
        return "is the leader".to_owned();
    }
    let mut members = answer.members.iter().flatten();
    let named = members.find(|member| member.id == leader && member.started());
    let name = named.map_or_else(|| format!("{leader:x}"), |member| member.name.clone());
    format!("follows leader {name}")
}

fn no_space(answer: &MemberView) -> String {
    let text = "the member has the alarm NOSPACE, so etcd takes no writes";
    if answer.db_size_quota == 0 {
        return text.to_owned();
    }
    let [size, quota, used] =
        [answer.db_size, answer.db_size_quota, answer.db_size_in_use].map(mebibytes);
    format!("{text}; the database takes up {size} of {quota}, and {used} are in use")
}

/// Classifies a member that does not answer.
fn silent(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Judgement {
    let Some(host) = node.status else {
        return because(
            MemberVerdict::HostDown,
            "not in the inventory, and unreachable from the other members",
        );
    };
    if let Some(verdict) = not_reached(host) {
        return verdict;
    }
    let Some(etcd) = node.etcd() else {
        return because(MemberVerdict::Unknown, "etcd wasn't checked");
    };
    if let Ok(own) = &etcd.own_view
        && (view.authority().is_some_and(|cluster| cluster.id != own.cluster_id)
            || view.status.is_second_cluster(&node.label()))
    {
        let text = format!("runs a member of another cluster, {:x}", own.cluster_id);
        return because(MemberVerdict::ForeignCluster, text);
    }
    let stored: Vec<u64> = etcd.stored.members.iter().flatten().map(|member| member.id).collect();
    let mut members = view.authority().into_iter().flat_map(|cluster| &cluster.members);
    if view.quorum.present
        && etcd.running_for.is_none()
        && !stored.is_empty()
        && members.all(|member| !stored.contains(&member.id))
    {
        let text = "the etcd data belongs to another cluster: it has none of the current members";
        return because(MemberVerdict::ForeignCluster, text);
    }
    let (verdict, mut reasons) = stopped(view, host, etcd, &view.log_signs(node));
    let Some(error) = view.crash(node) else { return (verdict, reasons) };
    let crash = format!("etcd exits at every start: {error}");
    if matches!(verdict, MemberVerdict::Unknown | MemberVerdict::EtcdDown) {
        return because(MemberVerdict::EtcdDown, crash);
    }
    reasons.push(crash);
    (verdict, reasons)
}

impl EtcdView<'_> {
    /// Whether the host has the data of a stopped member that this cluster has removed.
    pub(crate) fn was_removed(&self, node: &EtcdNode<'_>) -> bool {
        let signs = self.log_signs(node);
        node.member.is_none()
            && node.etcd().is_some_and(|etcd| etcd.has_data() && etcd.own_view.is_err())
            && signs.contains(&LogSign::PermanentlyRemoved)
            && !signs.contains(&LogSign::ClusterIdMismatch)
    }
}

/// Classifies an inventory host that is not a member.
fn outsider(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Judgement {
    let Some(host) = node.status else {
        return because(MemberVerdict::HostDown, "wasn't checked");
    };
    if let Some(verdict) = not_reached(host) {
        return verdict;
    }
    let Some(etcd) = node.etcd() else {
        return because(MemberVerdict::NotAMember, "in the inventory, but not an etcd member yet");
    };
    if let Ok(own) = &etcd.own_view {
        let same = view.authority().is_some_and(|cluster| cluster.id == own.cluster_id);
        let text = if same {
            "runs etcd as a member that is not in the member list".to_owned()
        } else {
            format!("runs a member of another cluster, {:x}", own.cluster_id)
        };
        return because(MemberVerdict::ForeignCluster, text);
    }
    if etcd.has_data() && view.log_signs(node).contains(&LogSign::ClusterIdMismatch) {
        let text = "the etcd data predates a restore or belongs to another cluster";
        return because(MemberVerdict::ForeignCluster, text);
    }
    if view.was_removed(node) {
        return because(
            MemberVerdict::ForeignCluster,
            "was removed from etcd, but the host still has the old data",
        );
    }
    let text = match etcd.data.content {
        DataContent::Present { .. } => "not an etcd member, but the host has etcd data",
        _ => "in the inventory, but not an etcd member yet",
    };
    because(MemberVerdict::NotAMember, text)
}

fn not_reached(host: &HostStatus) -> Option<Judgement> {
    use rrecover_state::status::Reach;
    match &host.reach {
        Reach::Reached => None,
        Reach::Denied { reason } => Some(because(MemberVerdict::Denied, reason.clone())),
        Reach::Unreachable { reason } => {
            let text =
                format!("unreachable over SSH ({reason}), and from the other etcd members too");
            Some(because(MemberVerdict::HostDown, text))
        }
    }
}

/// Classifies a member that does not answer although its host is reachable.
fn stopped(
    view: &EtcdView<'_>,
    host: &HostStatus,
    etcd: &EtcdHost,
    logged: &[LogSign],
) -> Judgement {
    let data = &etcd.data;
    if let Some(salvage) = etcd.damaged().filter(|_| !data.read_only) {
        return (MemberVerdict::StorageLost, salvage.lines());
    }
    match &data.content {
        DataContent::Damaged { reason } => {
            return because(MemberVerdict::StorageLost, format!("`{}`: {reason}", data.path));
        }
        // An interrupted run may have moved the only copy aside, so the data is not lost. If the others have quorum,
        // that copy is irrelevant, because the member cannot rejoin with it.
        DataContent::Missing | DataContent::Empty => {
            return match etcd.marks.leftovers.last() {
                Some(left) if !view.quorum.present => because(
                    MemberVerdict::EtcdDown,
                    format!(
                        "no data in `{}`; an earlier run left data at `{}`",
                        data.path, left.path
                    ),
                ),
                _ => because(MemberVerdict::StorageLost, format!("no data in `{}`", data.path)),
            };
        }
        DataContent::Present { .. } => {}
    }
    if data.read_only {
        let text = format!("`{}` is mounted read-only", data.path);
        return because(MemberVerdict::StorageLost, text);
    }
    // The log of a stopped member may be outdated; only starting it shows whether the errors persist.
    if etcd.unit != Unit::Inactive
        && let Some(judgement) = signs(logged)
    {
        return judgement;
    }
    let (verdict, mut reasons) = running_or_not(view, host, etcd);
    if let Some((MemberVerdict::Corrupt | MemberVerdict::StorageLost, history)) = signs(logged) {
        reasons.extend(history.iter().map(|sign| format!("etcd may fail to start: {sign}")));
    }
    (verdict, reasons)
}

fn running_or_not(view: &EtcdView<'_>, host: &HostStatus, etcd: &EtcdHost) -> Judgement {
    let path = &etcd.data.path;
    match etcd.unit {
        Unit::Activating if etcd.manifest.is_some() && etcd.running_for.is_none() => because(
            MemberVerdict::Unknown,
            format!("the kubelet has not started etcd; its data is still in `{path}`"),
        ),
        Unit::Active | Unit::Activating => {
            if view.clock_is_off(host) {
                let text = "etcd doesn't answer, and the clock is off by more than 2 s";
                return because(MemberVerdict::ClockSkew, text);
            }
            let why = etcd.own_view.as_ref().err().map_or("", String::as_str);
            // A member that starts without quorum does not answer clients until quorum returns.
            let hint = if view.quorum.present || view.quorum.voters == 1 {
                ""
            } else {
                ", as is normal after a start without quorum"
            };
            because(MemberVerdict::Unknown, format!("etcd runs, but doesn't answer{hint}: {why}"))
        }
        Unit::Inactive => {
            let server = host.server().map_or_default(|it| format!(" with {}.service", it.unit));
            because(
                MemberVerdict::EtcdDown,
                format!("etcd is stopped{server}; its data is still in `{path}`"),
            )
        }
        Unit::Failed => because(
            MemberVerdict::EtcdDown,
            format!("etcd exited with an error; its data is still in `{path}`"),
        ),
        Unit::Absent => because(
            MemberVerdict::EtcdDown,
            format!("there is no etcd service, but the data is still in `{path}`"),
        ),
    }
}

/// Returns the verdict for the most serious error in the log of a failing member.
fn signs(logged: &[LogSign]) -> Option<Judgement> {
    use LogSign as Sign;
    use MemberVerdict as Verdict;
    [
        (Sign::Corrupt, Verdict::Corrupt, "etcd's log reports corrupt data"),
        (Sign::RaftLogLost, Verdict::StorageLost, "etcd's log reports a lost raft log"),
        (
            Sign::DiskBroken,
            Verdict::StorageLost,
            "etcd's log reports a checksum error or an I/O error in the data",
        ),
        (
            Sign::PermanentlyRemoved,
            Verdict::ForeignCluster,
            "etcd's log says that the member was removed from the cluster",
        ),
        (
            Sign::ClusterIdMismatch,
            Verdict::ForeignCluster,
            "etcd's log reports the ID of another cluster",
        ),
        (Sign::NoSpace, Verdict::NoSpace, "etcd's log says that the disk is full"),
        (Sign::CertificateExpired, Verdict::CertExpired, "etcd logged an expired certificate"),
        (Sign::CertificateRefused, Verdict::CertMismatch, "etcd logged a refused certificate"),
    ]
    .into_iter()
    .find(|(sign, ..)| logged.contains(sign))
    .map(|(_, verdict, text)| because(verdict, text))
}

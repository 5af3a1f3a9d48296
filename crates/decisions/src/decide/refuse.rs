//! Implements the safety rules that stop a run before it changes anything. `refusal_rules` defines their order.

use super::draft::{DecisionBuilder, LastResort, RefusalBuilder};
use super::drift::unlisted;
use super::remedy::{last_resort, remedies, unmark};
use crate::decision::{Action, DeadMember};
use rrecover_diagnosis::chain::obstacles;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names, option, seen};
use rrecover_diagnosis::quorum_options::{QuorumOptions, fenced};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::distribution::Distribution;
use rrecover_state::goal::Goal;
use rrecover_state::paths::Deployment;
use rrecover_state::status::LeftoverKind;
use rrecover_state::words::are;

/// Refuses a goal that the cluster's distribution does not support.
pub(super) fn unsupported(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let why = (view.strategy().unsupported)(&view.wanted.goal);
    why.map_or(Ok(()), |(reason, way)| Err(RefusalBuilder::new("P07", reason).remedy(way)))
}

/// Refuses etcd-only changes to members that are stacked or run by an Operator: each belongs to a control plane node.
pub(super) fn etcd_alone(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let every_member = || view.roles.members().all(|host| view.roles.is_stacked(host));
    let any_of = |hosts: &[String]| hosts.iter().any(|host| view.roles.is_stacked(host));
    let (instead, are_stacked) = match &view.wanted.goal {
        Goal::GrowEtcd => ("add-control-plane", every_member()),
        Goal::Remove(removal) if removal.only_etcd => ("remove-node", any_of(&removal.hosts)),
        Goal::Replace(removal) if removal.only_etcd => {
            ("replace-control-plane", any_of(&removal.hosts))
        }
        Goal::RepairPeerUrls => ("replace-control-plane", every_member()),
        _ => return Ok(()),
    };
    let who = match (are_stacked, view.operated()) {
        (true, _) => "kubeadm runs etcd".to_owned(),
        (_, true) => format!("{}'s operator runs etcd", view.distribution.conventions().title),
        _ => return Ok(()),
    };
    let reason = format!("{who} here: its members are added and removed with their control planes");
    let way = Remedy::from("change the control plane instead");
    Err(RefusalBuilder::new("P22", reason).remedy(way.by(format!("rrecover play {instead}"))))
}

/// Builds the refusal to restore a snapshot over a cluster with quorum.
pub(super) fn rollback(view: &EtcdView<'_>) -> RefusalBuilder {
    let snapshot = view.snapshot.map_or("FILE", |snapshot| &snapshot.path);
    RefusalBuilder::new(
        "I-03",
        "etcd has quorum: restoring a snapshot now would roll the cluster back",
    )
    .seen(["quorum was verified by a linearizable read".to_owned()])
    // A single-member cluster with quorum has nothing to repair, so suggest only the rollback.
    .ways((view.quorum.voters > 1).then(|| {
        "leave out `-e etcd_snapshot`: a repair needs no snapshot, and nothing is lost".into()
    }))
    .remedy(
        Remedy::from("only if you intend to roll back")
            .by(format!("rrecover play restore-cluster-state -e etcd_snapshot={snapshot}"))
            .losing("everything written after the snapshot"),
    )
}

pub(super) fn no_snapshot(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    if view.wanted.goal != Goal::RollBack || view.wanted.snapshot.is_some() {
        return Ok(());
    }
    Err(RefusalBuilder::new("P11", "no snapshot was given to roll back to")
        .remedy(Remedy::from("specify a snapshot").by("-e etcd_snapshot=FILE"))
        .remedy(Remedy::from("or a backup from the store").by("-e backup=ID"))
        .remedy(Remedy::from("or a recorded moment").by("--at TIME")))
}

/// Refuses to roll back a cluster with quorum, unless the playbook is `restore-cluster-state`.
pub(super) fn unasked_rollback(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    if view.wanted.goal == Goal::RollBack { Ok(()) } else { Err(rollback(view)) }
}

/// Refuses if a running member cannot reach the quorum: it is partitioned, not broken.
pub(super) fn partition(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let cut: Vec<&EtcdNode<'_>> = view.cut_off().collect();
    if cut.is_empty() {
        return Ok(());
    }
    let list = names(&cut);
    Err(RefusalBuilder::new("I-05", format!("{list} can't reach the members that have quorum"))
        .seen(seen(&cut))
        .remedy("restore the network between the etcd hosts (their client and peer ports), then try again"))
}

fn no_access(denied: &[&EtcdNode<'_>]) -> RefusalBuilder {
    let reason = format!("{} can't be probed", names(denied));
    let mut refusal = RefusalBuilder::new("I-02", reason);
    for node in denied {
        let why = node.denied().unwrap_or_default();
        refusal.evidence.push(format!("{}: {why}", node.label()));
        // Hosts behind the same bastion share one remedy, so list it once.
        let way = node.access().into();
        if !refusal.way_out.contains(&way) {
            refusal.way_out.push(way);
        }
    }
    refusal
}

/// Refuses if a host responds but can't be probed: it is not dead, and must not be skipped silently.
pub(super) fn denied(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let denied: Vec<&EtcdNode<'_>> =
        view.nodes.iter().filter(|node| node.denied().is_some()).collect();
    if denied.is_empty() { Ok(()) } else { Err(no_access(&denied)) }
}

/// Refuses a repair if a host responds but can't be probed, because a repair reconfigures every responding host.
pub(super) fn denied_in_repair(
    view: &EtcdView<'_>,
    draft: &DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    if draft.action == Action::Repair { denied(view) } else { Ok(()) }
}

/// Refuses if a member can't be probed and no other member reaches it.
pub(super) fn denied_members(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let denied: Vec<&EtcdNode<'_>> = view
        .nodes
        .iter()
        .filter(|node| node.verdict == MemberVerdict::Denied)
        .filter(|node| node.member.is_some() || node.in_etcd())
        .collect();
    if denied.is_empty() { Ok(()) } else { Err(no_access(&denied)) }
}

/// Builds the refusal to change members when SSH reaches none of the healthy ones that `stay`.
pub(super) fn no_coordinator(view: &EtcdView<'_>, stay: &[&EtcdNode<'_>]) -> RefusalBuilder {
    RefusalBuilder::new("I-04", "SSH reaches no healthy etcd member that would remain")
        .ways(unlisted(view, stay))
        .remedy("restore SSH access to a healthy etcd host, then try again")
}

/// Refuses if a member is marked broken but is healthy, unless `trust_declared` is set.
pub(super) fn declared_but_healthy(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let healthy: Vec<&EtcdNode<'_>> = view
        .members()
        .filter(|node| node.declared() && node.healthy() && !is_replaced(view, node))
        .collect();
    if healthy.is_empty() || view.wanted.consent.trust_declared {
        return Ok(());
    }
    let (list, are) = (names(&healthy), are(healthy.len(), "is", "are"));
    let all_the_same = format!("only if you want to replace {list} anyway");
    Err(RefusalBuilder::new("P07", format!("{list} {are} marked broken, but healthy"))
        .seen(seen(&healthy))
        .remedy(unmark(view, &healthy))
        .remedy(Remedy::from(all_the_same).by("-e trust_declared=true")))
}

/// Returns whether a recovery has already repaired a member that is still marked broken. This is so if this run started
/// or joined the member, or if its host has records of an earlier run (ignored with `trust_declared`). The operator
/// can therefore repeat an interrupted run with the same inventory.
pub(super) fn is_replaced(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let listed = |host: &str| view.wanted.progress.started.iter().any(|name| name == host);
    let marked = node.etcd().is_some_and(|etcd| {
        etcd.marks.recovered_by.is_some()
            || etcd.marks.restored.is_some()
            || etcd.has_left(LeftoverKind::Aside)
            || etcd.config.as_ref().is_some_and(|config| config.token.contains("-rr-"))
    });
    node.host.is_some_and(listed) || (marked && !view.wanted.consent.trust_declared)
}

/// Refuses membership changes while a voter is unhealthy, unless that voter is dead or marked broken.
pub(super) fn unhealthy(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let unwell: Vec<&EtcdNode<'_>> = view
        .voters()
        .filter(|node| !node.declared() && !node.healthy() && !is_dead(node.verdict))
        .collect();
    if unwell.is_empty() {
        return Ok(());
    }
    let (list, are) = (names(&unwell), are(unwell.len(), "is", "are"));
    let reason = format!("{list} {are} not healthy, so no etcd member can be added or removed yet");
    Err(RefusalBuilder::new("I-05", reason)
        .seen(seen(&unwell))
        .ways(remedies(view, &unwell))
        .or_else(last_resort(view, &unwell)))
}

/// Returns whether a member with this verdict cannot recover by itself.
pub(super) fn is_dead(verdict: MemberVerdict) -> bool {
    matches!(
        verdict,
        MemberVerdict::HostDown
            | MemberVerdict::StorageLost
            | MemberVerdict::Corrupt
            | MemberVerdict::ForeignCluster
            | MemberVerdict::Unstarted
    )
}

/// Refuses if no etcd host could be probed.
pub(super) fn nothing_seen(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    if view.nodes.iter().any(EtcdNode::reached) {
        return Ok(());
    }
    let all: Vec<&EtcdNode<'_>> = view.nodes.iter().collect();
    if all.iter().all(|node| node.denied().is_some()) {
        return Err(no_access(&all));
    }
    Err(RefusalBuilder::new("I-02", "no etcd host can be probed, so the state of etcd is unknown")
        .seen(seen(&all))
        .remedy("bring the etcd hosts back online, or restore SSH access to them, then try again")
        .remedy(
            Remedy::from("only if all hosts are permanently gone, add new hosts to the inventory, then use a backup")
                .by(format!("rrecover play bootstrap-from-backup {}", view.status.newest_stored()))
                .losing("everything written after that backup"),
        ))
}

/// Refuses to report "no changes needed" if no etcd host could be probed.
pub(super) fn nothing_to_do_unseen(
    view: &EtcdView<'_>,
    draft: &DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    if draft.action == Action::Nothing { nothing_seen(view) } else { Ok(()) }
}

/// Refuses a restore if quorum may exist but could not be verified.
pub(super) fn led(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let options = QuorumOptions::of(view);
    let follows: Vec<&EtcdNode<'_>> =
        view.members().filter(|node| node.view.is_some_and(|view| view.leader.is_some())).collect();
    if !follows.is_empty() {
        let follow = are(follows.len(), "follows", "follow");
        let reason = format!("{} {follow} a leader, but a read from etcd fails", names(&follows));
        return Err(RefusalBuilder::new("I-03", reason)
            .seen(seen(&follows))
            .remedy("wait a minute for the election to end, then try again")
            .remedy(
                "if that doesn't help, look for slow disks and a slow network on the etcd hosts",
            ));
    }
    if view.quorum.voters > 0 && options.answering >= view.quorum.needed {
        let runs: Vec<&EtcdNode<'_>> = view.voters().filter(|node| node.view.is_some()).collect();
        let reason = "enough members are running for quorum, but they don't agree on a leader";
        return Err(RefusalBuilder::new("I-03", reason)
            .seen(seen(&runs))
            .ways(unlisted(view, &runs))
            .remedy("restore the network between the etcd hosts (port 2380), then try again")
            .remedy(
                "if the network is fine, check the certificates and clocks of the etcd hosts",
            ));
    }
    Ok(())
}

/// Refuses a restore if fixing members with intact data would bring quorum back.
pub(super) fn fixable(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let options = QuorumOptions::of(view);
    if !options.fixing_suffices(view) {
        return Ok(());
    }
    let list = names(&options.fixable);
    let they = are(options.fixable.len(), "the member", "the members");
    let reason =
        format!("the data on {list} still exists, and quorum returns once {they} can rejoin");
    let ways = remedies(view, &options.fixable);
    Err(RefusalBuilder::new("I-03", reason)
        .seen(seen(&options.fixable))
        .seen(obstacles(view, &options.fixable).evidence)
        .ways(ways)
        .or_else(last_resort(view, &options.fixable)))
}

/// Refuses a restore while a member is unreachable: it may still have its data.
pub(super) fn unseen_members(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    unseen(view, &QuorumOptions::of(view))
}

/// Refuses a restore while any etcd host is unreachable, member or not: the member list may be from a rival cluster.
pub(super) fn unseen_hosts(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let down = view.nodes.iter().filter(|node| node.verdict == MemberVerdict::HostDown).collect();
    unseen(view, &QuorumOptions { unseen: down, ..QuorumOptions::of(view) })
}

fn unseen(view: &EtcdView<'_>, options: &QuorumOptions<'_, '_>) -> Result<(), RefusalBuilder> {
    let unknown = options.unknown(view);
    if unknown.is_empty() {
        return Ok(());
    }
    let certify = options.unseen.iter().filter(|node| !node.declared()).map(|node| node.label());
    let (are, its) = (are(unknown.len(), "is", "are"), are(unknown.len(), "its", "their"));
    let reason =
        format!("{} {are} unreachable, which doesn't mean {its} data is lost", names(&unknown));
    let back = options.comeback(view).map_or_else(
        || format!("bring {} back online, so that the etcd data can be checked", names(&unknown)),
        |back| back.advice(),
    );
    Err(RefusalBuilder::new("I-02", reason)
        .seen(seen(&unknown))
        .ways(unlisted(view, &unknown))
        .remedy(back)
        .or_else(Some(LastResort::Fence(certify.collect()))))
}

/// Refuses to remove an unreachable member with `--yes` alone, because the host may only be rebooting. An interactive
/// run asks the operator; an unattended run must list the host in `rr_fence_confirmed`.
pub(super) fn removed_unseen(
    view: &EtcdView<'_>,
    draft: &DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    let unseen = silent(view, &draft.etcd.dead);
    if unseen.is_empty() || !view.wanted.consent.unattended {
        return Ok(());
    }
    let (list, are) = (names(&unseen), are(unseen.len(), "is", "are"));
    let reason = format!(
        "{list} {are} unreachable, and `--yes` alone doesn't confirm that {list} can be removed"
    );
    let refusal = RefusalBuilder { only_unattended: true, ..RefusalBuilder::new("I-02", reason) };
    Err(refusal
        .seen(seen(&unseen))
        .ways(unlisted(view, &unseen))
        .remedy(format!("bring {list} back online, or wait for a reboot to finish, then try again"))
        .remedy(
            Remedy::from(format!(
                "only if {list} {are} permanently gone, or certain to stay powered off"
            ))
            .by(format!("-e rr_fence_confirmed={}", option(&unseen))),
        ))
}

/// Returns the members of `dead` that are unreachable, but neither marked broken nor in `rr_fence_confirmed`.
pub(super) fn silent<'p, 'a>(view: &'p EtcdView<'a>, dead: &[DeadMember]) -> Vec<&'p EtcdNode<'a>> {
    let goes = |node: &&EtcdNode<'_>| {
        let id = node.member.as_ref().map(rrecover_state::status::Member::hex_id);
        dead.iter().any(|dead| Some(&dead.id) == id.as_ref())
    };
    let unreachable = view.members().filter(|node| node.verdict == MemberVerdict::HostDown);
    unreachable.filter(goes).filter(|node| !node.declared() && !fenced(view, node)).collect()
}

/// Refuses if etcd runs on a host without SSH access, or a host declared powered off responds: etcd may write there.
pub(super) fn alive_without_ssh(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let alive: Vec<&EtcdNode<'_>> =
        view.members().filter(|node| node.view.is_some() && !node.reached()).collect();
    if !alive.is_empty() {
        let list = names(&alive);
        let reason = format!(
            "etcd runs on {list}, but there is no SSH access: etcd would keep running alongside the restored cluster"
        );
        return Err(RefusalBuilder::new("I-16", reason)
            .seen(seen(&alive))
            .ways(unlisted(view, &alive))
            .remedy(format!("restore SSH access to {list}, then try again"))
            .remedy(format!("only if that can't be done, power {list} off, then try again")));
    }
    let on: Vec<&EtcdNode<'_>> =
        view.nodes.iter().filter(|node| node.reached() && fenced(view, node)).collect();
    if on.is_empty() {
        return Ok(());
    }
    let (list, answer) = (names(&on), are(on.len(), "answers", "answer"));
    Err(RefusalBuilder::new(
        "I-02",
        format!(
            "{list} {answer} over SSH, despite being listed as powered off in `rr_fence_confirmed`"
        ),
    )
    .seen(seen(&on))
    .remedy(format!("take {list} out of `rr_fence_confirmed`")))
}

/// Refuses to change etcd if an unsupported distribution installed it, because that distribution's records of the
/// members would become wrong. Starting etcd under systemd is still allowed.
pub(super) fn another_installer(
    view: &EtcdView<'_>,
    draft: Option<&DecisionBuilder>,
) -> Result<(), RefusalBuilder> {
    let action = draft.map(|draft| draft.action);
    if view.operated() || matches!(action, Some(Action::Nothing | Action::Approve | Action::Tidy)) {
        return Ok(());
    }
    for (host, status) in &view.status.hosts {
        let Some(etcd) = &status.etcd else { continue };
        let Some(other) = Distribution::recognized(etcd).map(Distribution::conventions) else {
            continue;
        };
        if action == Some(Action::Start) && etcd.deployment == Some(Deployment::Host) {
            continue;
        }
        let reason = format!(
            "etcd on {host} has the layout of `{}`, which rrecover can only diagnose",
            other.name
        );
        return Err(RefusalBuilder::new("P07", reason).remedy(other.guide));
    }
    Ok(())
}

/// Refuses if etcd's data or WAL directory is not the one that rrecover probes, saves and moves. Data in another
/// directory would be considered lost.
pub(super) fn data_elsewhere(
    view: &EtcdView<'_>,
    draft: &DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    // These actions do not touch etcd's data.
    if matches!(
        draft.action,
        Action::Nothing
            | Action::Renew
            | Action::ReplaceAuthority
            | Action::RetireAuthority
            | Action::Approve
            | Action::Tidy
    ) {
        return Ok(());
    }
    // A repair has its own guard, and may be what corrects the directory.
    if !draft.repairs.is_empty() && draft.action == Action::Start && draft.etcd.start.is_empty() {
        return Ok(());
    }
    for (host, status) in &view.status.hosts {
        let (Some(etcd), Some(config)) = (&status.etcd, status.config()) else { continue };
        let plain = |path: &str| path.trim_end_matches('/').to_owned();
        let (looked, data, wal) =
            (plain(&etcd.data.path), plain(&config.data_dir), plain(&config.wal_dir));
        if !data.is_empty() && data != looked {
            let reason = format!(
                "{host} keeps etcd's data in `{data}` (ETCD_DATA_DIR), but the inventory says `{looked}`"
            );
            return Err(RefusalBuilder::new("I-10", reason)
                .seen([format!("{host}: `ETCD_DATA_DIR={data}`")])
                .remedy(format!(
                    "set `etcd_data_dir: {data}` for {host} in the inventory, then try again"
                )));
        }
        // The WAL directory may have a different path inside a pod or container than on the host.
        let is_known = etcd.layout.as_ref().is_some_and(|layout| layout.wal_dir.is_some());
        let elsewhere = !wal.is_empty() && wal != format!("{looked}/member/wal") && !is_known;
        if elsewhere && draft.action != Action::Start {
            let reason = format!(
                "{host} keeps etcd's write-ahead log in `{wal}` (ETCD_WAL_DIR), and would keep using the \
                 old log after a restore"
            );
            return Err(RefusalBuilder::new("I-10", reason)
                .seen([format!("{host}: `ETCD_WAL_DIR={wal}`, the data is in `{looked}`")])
                .remedy(format!(
                    "stop etcd on {host}, remove ETCD_WAL_DIR or `--wal-dir` from its configuration, \
                     `mv {wal} {looked}/member/wal`, then try again"
                )));
        }
    }
    Ok(())
}

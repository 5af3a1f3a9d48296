//! Computes the remediations that a diagnosis recommends, ordered from least to most data loss.
//!
//! The advice comes from planning a real recovery, so the recommended commands are not refused.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::refusal_rules::{self, Stage};
use super::remedy::take_out;
use super::{
    drift, early_warnings, external_etcd, join, last_resort, no_data, recovery, refuse, unfinished,
    unsafe_settings,
};
use crate::decision::Action;
use crate::guard::{Change, Guard};
use rrecover_diagnosis::chain::obstacles;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::quorum_options::{QuorumOptions, has_no_data, only_unstarted};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::distribution::Topic;
use rrecover_state::goal::Goal;
use rrecover_state::wanted::{Consent, WantedCluster};
use rrecover_state::words::PLAY;

/// Returns all remediations for the probed state; empty if etcd is healthy.
pub(super) fn ways_out(view: &EtcdView<'_>) -> Vec<Remedy> {
    if let Some(way) =
        external_etcd::advice(view).or_else(|| left(view)).or_else(|| left_to_installer(view))
    {
        return vec![way];
    }
    let wanted = WantedCluster {
        goal: Goal::Recover,
        snapshot: None,
        backup: None,
        limit: None,
        // No recommended command sets `trust_declared`.
        consent: Consent {
            restore_from: None,
            unattended: false,
            trust_declared: false,
            ..view.wanted.consent.clone()
        },
        ..view.wanted.clone()
    };
    let view = EtcdView::new(&wanted, view.status);
    let mut ways = match etcd(&view) {
        Err(refusal) => last_resort::ways_out(&view, &refusal),
        Ok(draft) if draft.action == Action::Nothing => {
            [without_changes_to_etcd(&view, draft), early_warnings::soon(&view)].concat()
        }
        Ok(draft) => acting(&view, draft),
    };
    if has_no_data(&view) {
        no_data::advise(&view, &mut ways);
    }
    super::unlisted::advise_survivor(&view, &mut ways);
    unfinished::advise(&view, &mut ways);
    ways.into_iter().chain(rrecover_diagnosis::chain::disks::slow(&view)).map(whole).collect()
}

/// Returns the advice for removed hosts that the inventory still lists: a recovery would add them back.
fn left(view: &EtcdView<'_>) -> Option<Remedy> {
    let (Goal::Remove(removal) | Goal::Replace(removal)) = &view.wanted.goal else { return None };
    let has_left = |node: &&EtcdNode<'_>| {
        node.verdict == MemberVerdict::NotAMember && removal.hosts.contains(&node.label())
    };
    let left: Vec<String> = view.nodes.iter().filter(has_left).map(EtcdNode::label).collect();
    (!left.is_empty()).then(|| take_out(view, &left, removal.only_etcd))
}

/// Returns the distribution's advice for etcd hosts that are not members yet, if all current members are healthy.
/// Without quorum, the installer would build an empty cluster.
fn left_to_installer(view: &EtcdView<'_>) -> Option<Remedy> {
    let members: Vec<&EtcdNode<'_>> = view.members().collect();
    let waits = |node: &&EtcdNode<'_>| node.member.is_none() && node.in_etcd();
    let waiting: Vec<&EtcdNode<'_>> = view.nodes.iter().filter(waits).collect();
    if waiting.is_empty() || !view.quorum.present || !members.iter().all(|node| node.healthy()) {
        return None;
    }
    view.advice(Topic::Waiting { hosts: &names(&waiting) }).map(Remedy::from)
}

/// Plans the etcd part of a recovery, with the safety rules applied.
fn etcd(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    refusal_rules::before(Stage::Goal, view)?;
    refusal_rules::after(Stage::Decided, view, recovery::etcd(view))
}

/// Returns the remediations if rrecover itself would leave etcd alone. A stacked member still joins with its node.
fn without_changes_to_etcd(view: &EtcdView<'_>, draft: DecisionBuilder) -> Vec<Remedy> {
    let outside = view.nodes.iter().filter(|node| node.member.is_none() && node.in_etcd());
    let outside: Vec<&EtcdNode<'_>> = outside.collect();
    let can_join = |node: &&EtcdNode<'_>| node.reached() && view.is_stacked(node);
    let (all, waits) = (drift::of(view, &outside), outside.iter().any(can_join));
    let first = match join::control_planes(view, draft) {
        Ok(plan) if plan.action != Action::Nothing && (waits || all.is_empty()) => vec![play()],
        Err(refusal) if waits => last_resort::ways_out(view, &refusal),
        _ => return all,
    };
    let absent: Vec<&EtcdNode<'_>> = outside.into_iter().filter(|node| !can_join(node)).collect();
    [first, drift::of(view, &absent)].concat()
}

/// Returns the remediations for a cluster that needs a recovery. Bringing unreachable hosts online comes first.
fn acting(view: &EtcdView<'_>, draft: DecisionBuilder) -> Vec<Remedy> {
    let etcd = draft.etcd.clone();
    let guard = Guard::new(view.wanted, view.status);
    if let Err(veto) = guard.check(view.wanted, view.status, &Change::from(&etcd)) {
        return veto.ways;
    }
    if let Some(way) = unsafe_settings::advice(view).filter(|_| draft.action == Action::Start) {
        return vec![way];
    }
    if let Err(refusal) = join::control_planes(view, draft) {
        return last_resort::ways_out(view, &refusal);
    }
    if let Some(restore) = etcd.restore {
        if !restore.in_place.is_empty() {
            return vec![Remedy::from("complete the interrupted restore").by(PLAY)];
        }
        return restoring(view, restore.expected_loss);
    }
    let starts = |node: &&EtcdNode<'_>| etcd.start.contains(&node.label());
    let mut ways = obstacles(view, &view.nodes.iter().filter(starts).collect::<Vec<_>>()).remedies;
    if !ways.is_empty() {
        // A repair starts etcd too.
        if ways.iter().all(|way| way.command.starts_with(PLAY)) {
            return ways;
        }
        ways.push(Remedy::from("then, if etcd does not start by itself").by(PLAY));
        return ways;
    }
    let silent = refuse::silent(view, &etcd.dead);
    if silent.is_empty() {
        return vec![play()];
    }
    let list = names(&silent);
    let (are, members) = match silent.len() {
        1 => ("is", "its member is"),
        _ => ("are", "their members are"),
    };
    let alone = etcd.dead.len() == silent.len() && etcd.joining.is_empty();
    let back = if alone { "nothing else is needed" } else { "no replacement is needed then" };
    let replace = |node: &&EtcdNode<'_>| {
        let add = drift::add_in_place_of(view, node)?;
        Some(format!("`rrecover inventory mark-broken {}`, `{add}`", node.label()))
    };
    let replace: Option<Vec<String>> = silent.iter().map(replace).collect();
    let replace = replace.filter(|_| alone).map(|commands| {
        format!("if another host takes the place of {list}: {}, then `{PLAY}`", commands.join(", "))
    });
    let remove = format!("only if {list} {are} permanently gone, and {members} to be removed");
    let ways = [format!("bring {list} back online: {back}")].into_iter().chain(replace);
    ways.map(Remedy::from).chain([Remedy::from(remove).by(PLAY)]).collect()
}

/// Returns the advice when quorum is lost and a recovery would restore etcd.
fn restoring(view: &EtcdView<'_>, loss: String) -> Vec<Remedy> {
    if let Some(idle) = only_unstarted(view).filter(|_| loss.is_empty()) {
        let what =
            format!("continue without {}, which never started; nothing is lost", names(&idle));
        return vec![Remedy::from(what).by(PLAY)];
    }
    let back = QuorumOptions::of(view).comeback(view);
    let back: Option<Remedy> = back.map(|back| back.advice().into());
    let only = if back.is_some() { "only if that can't be done" } else { "" };
    back.into_iter().chain([Remedy::from(only).by(PLAY).losing(loss)]).collect()
}

fn play() -> Remedy {
    Remedy::default().by(PLAY)
}

/// Turns a bare flag into a full command, because the reader of a diagnosis has no command to add the flag to.
fn whole(way: Remedy) -> Remedy {
    if way.command.starts_with('-') {
        let command = format!("{PLAY} {}", way.command);
        return way.by(command);
    }
    way
}

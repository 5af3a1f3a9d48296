//! Summarizes the state of the whole cluster in one sentence, and picks the next step.

mod troubles;

use super::chain::health::{may_have_quorum, severity, verdict};
use super::chain::{judge, obstacles};
use super::etcd_view::{EtcdNode, EtcdView, best_salvage, may_salvage, names, not_checked};
use super::quorum_options::{QuorumOptions, has_no_data, with_data};
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::verdict::{Diagnosis, Finding, MemberVerdict, Verdict};
use rrecover_state::words::are;
use troubles::troubles;

/// Builds the diagnosis from the probed state. `ways` are the recommended remedies, best first.
pub fn diagnosis(view: &EtcdView<'_>, ways: Vec<Remedy>) -> Diagnosis {
    let options = QuorumOptions::of(view);
    let verdict = verdict(view, &options);
    let severity = severity(view, verdict, &ways);
    Diagnosis {
        verdict,
        severity,
        sentence: sentence(view, &options, verdict),
        without_etcd: !view.has_etcd(),
        quorum: view.quorum,
        findings: view.nodes.iter().map(|node| finding(view, node)).collect(),
        cluster_id: view.cluster_id(),
        leader: leader(view),
        revision: view.revision(),
        version: view.version().map(|version| version.to_string()),
        next: next(view, severity, &ways),
        ways,
        unchecked: unchecked(view),
        unfinished_run: view.status.unfinished_run().cloned(),
        copies: view
            .status
            .all_copies()
            .into_iter()
            .filter(|_| has_no_data(view))
            .cloned()
            .collect(),
    }
}

/// Describes the first remedy as the next step. A remedy without a description shows only its command, not its loss.
fn next(view: &EtcdView<'_>, severity: Severity, ways: &[Remedy]) -> String {
    match ways.first() {
        Some(way) if way.what.is_empty() => way.command.clone(),
        Some(way) => way.to_string(),
        None if judge(view.wanted, view.status).is_some_and(|it| it.severity != Severity::Ok) => {
            "nothing for etcd: fix the Kubernetes problems".to_owned()
        }
        None if severity == Severity::Ok && unchecked(view).is_empty() => {
            Diagnosis::ALL_IS_WELL.to_owned()
        }
        None => Diagnosis::PARTLY_CHECKED.to_owned(),
    }
}

/// Describes the checks that were skipped or timed out on responding members.
fn unchecked(view: &EtcdView<'_>) -> Vec<String> {
    let hashes = view.hashes_unconfirmed().map(|_| {
        let why = view.hashes_skipped().map_or_default(|why| format!(" ({why})"));
        format!("the members' hashes were not compared{why}")
    });
    let slow: Vec<&EtcdNode<'_>> = view.nodes.iter().filter(|node| node.slow()).collect();
    let slow = (!slow.is_empty()).then(|| format!("the probe of {} timed out", names(&slow)));
    [slow, not_checked(&view.nodes), hashes].into_iter().flatten().collect()
}

fn finding(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Finding {
    let name = match (&node.member, node.wanted) {
        (Some(member), Some(wanted)) if !member.started() => wanted.member_name.clone(),
        (Some(member), _) => member.name.clone(),
        (None, Some(wanted)) => wanted.member_name.clone(),
        (None, None) => String::new(),
    };
    let peer_urls = match (&node.member, node.wanted) {
        (Some(member), _) => member.peer_urls.clone(),
        (None, Some(wanted)) if !wanted.peer_url.is_empty() => vec![wanted.peer_url.clone()],
        _ => Vec::new(),
    };
    Finding {
        host: node.host.map(str::to_owned),
        id: node
            .member
            .as_ref()
            .filter(|member| member.id != 0)
            .map(rrecover_state::status::Member::hex_id),
        name,
        peer_urls,
        verdict: node.verdict,
        declared_broken: node.declared(),
        reasons: node.reasons.clone(),
        removed: view.was_removed(node),
    }
}

fn leader(view: &EtcdView<'_>) -> Option<String> {
    let leader = view.authority()?.count.leader?;
    let leads =
        |node: &&EtcdNode<'_>| node.member.as_ref().is_some_and(|member| member.id == leader);
    view.nodes.iter().find(leads).map(EtcdNode::label)
}

fn sentence(view: &EtcdView<'_>, options: &QuorumOptions<'_, '_>, verdict: Verdict) -> String {
    let quorum = view.quorum;
    let unwell: Vec<&EtcdNode<'_>> = view
        .nodes
        .iter()
        .filter(|node| !node.healthy() || node.declared())
        .filter(|node| node.member.is_some() || node.in_etcd())
        .collect();
    let full = view.full_disks();
    let full = (!full.is_empty()).then(|| format!("the disk of {} is full", names(&full)));
    let why = [Some(troubles(view, &unwell)), view.stale_alarms(), full.clone()];
    let why: Vec<String> = why.into_iter().flatten().filter(|text| !text.is_empty()).collect();
    let obstacles = obstacles(view, &unwell).summaries;
    match verdict {
        Verdict::Ok if view.is_emptied() => "etcd has quorum, but is empty".to_owned(),
        Verdict::Ok if full.is_some() => format!("etcd has quorum, but {}", why.join("; ")),
        Verdict::Ok => {
            let but = [why, unchecked(view)].concat().join("; ");
            let but = if but.is_empty() { but } else { format!(", but {but}") };
            let (healthy, voters) = (quorum.healthy, quorum.voters);
            format!("etcd is healthy: {healthy} of {voters} voters healthy{but}")
        }
        Verdict::DegradedQuorumKept => {
            format!("etcd has quorum, but is degraded: {}", why.join("; "))
        }
        Verdict::QuorumLostRecoverable if !obstacles.is_empty() => {
            format!("quorum is lost, as {}", obstacles.join("; "))
        }
        Verdict::QuorumLostRecoverable if options.start_suffices(view) => format!(
            "quorum is lost, but only because etcd is down on {}: starting etcd brings quorum back",
            names(&options.startable)
        ),
        Verdict::QuorumLostRecoverable => format!(
            "quorum is lost, but no data is lost: {}; a repair brings quorum back",
            troubles(view, &options.fixable)
        ),
        Verdict::QuorumLostSurvivor => lost(view, options),
        Verdict::QuorumLostNoData if view.nodes.iter().any(EtcdNode::has_read_only_data) => {
            "quorum is lost, and the only data is on a read-only file system".to_owned()
        }
        Verdict::QuorumLostNoData if !view.status.all_copies().is_empty() => {
            "quorum is permanently lost, and no member has data; only copies remain".to_owned()
        }
        Verdict::QuorumLostNoData => {
            "quorum is permanently lost, and there is no data on any host".to_owned()
        }
        Verdict::SplitPartition if quorum.present => format!(
            "etcd has quorum, but {} can't reach the other members: the network is split",
            names(&view.cut_off().collect::<Vec<_>>())
        ),
        Verdict::SplitPartition => unconfirmed(view),
        Verdict::SplitBrain => "two etcd clusters have quorum side by side".to_owned(),
        Verdict::Unknown => unknown(view),
    }
}

/// Describes a cluster in which enough members answer, but quorum is not confirmed.
fn unconfirmed(view: &EtcdView<'_>) -> String {
    let mut leaders: Vec<u64> = view.voters().filter_map(|node| node.view?.leader).collect();
    let enough = leaders.len() >= view.quorum.needed;
    leaders.dedup();
    let but = if enough && leaders.len() == 1 {
        "and they follow one leader, which has not confirmed quorum: an election has just ended, or disks or the \
         network are slow"
    } else {
        "but they don't agree on a leader: the network is split, or an election is in progress"
    };
    format!("enough members are running for quorum, {but}")
}

/// Describes a loss of quorum that neither starting nor repairing members would fix.
fn lost(view: &EtcdView<'_>, options: &QuorumOptions<'_, '_>) -> String {
    if let Some(idle) = super::quorum_options::only_unstarted(view) {
        let (idle, were) = (names(&idle), are(idle.len(), "was", "were"));
        return format!(
            "quorum is lost, but no data is lost: the only cause is that {idle} {were} added and never started"
        );
    }
    let damaged: Vec<&EtcdNode<'_>> =
        view.nodes.iter().filter(|node| may_salvage(node).is_some()).collect();
    if !damaged.is_empty() && with_data(view).is_empty() {
        let left = match best_salvage(view).map(|(_, it)| &it.holes) {
            Some(None) => "its writes can be salvaged",
            Some(Some(_)) => "it can be salvaged with holes",
            None => "it has not been examined yet",
        };
        return format!(
            "etcd has no quorum: the data on {} is damaged, but {left}",
            names(&damaged)
        );
    }
    let data = names(&with_data(view));
    match options.comeback(view) {
        Some(back) => {
            let come = if back.one_host_suffices() { "comes" } else { "come" };
            format!("quorum is lost unless {} {come} back; there is data on {data}", back.who())
        }
        None if view.status.unfinished_run().is_some_and(|mark| mark.run != view.wanted.run_id) => {
            format!("quorum is lost, and the last run has not finished; there is data on {data}")
        }
        None => format!("quorum is permanently lost; there is data on {data}"),
    }
}

/// Describes a cluster for which the probe returned too little to reach a verdict.
fn unknown(view: &EtcdView<'_>) -> String {
    let unseen: Vec<&EtcdNode<'_>> = view.nodes.iter().filter(|node| !node.reached()).collect();
    let why = troubles(view, &unseen);
    if !may_have_quorum(view) {
        let unwell = |node: &&EtcdNode<'_>| {
            !node.healthy()
                && node.member.is_some()
                && node.verdict != MemberVerdict::NoQuorumSurvivor
        };
        let unwell: Vec<&EtcdNode<'_>> = view.nodes.iter().filter(unwell).collect();
        return format!("etcd has no quorum: {}", troubles(view, &unwell));
    }
    format!("can't tell whether etcd has quorum: {why}")
}

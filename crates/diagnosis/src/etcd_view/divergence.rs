//! Finds voters whose data differs although they applied the same log, and decides which of them are corrupt.

use super::view::{EtcdNode, EtcdView};
use super::words::names;
use crate::verdict::MemberVerdict;
use rrecover_state::status::DataSample;
use rrecover_state::words::listed;

/// A voter's index in the list of nodes, and its data sample.
type Sampled<'a> = (usize, &'a DataSample);

/// Marks a member as corrupt if its data differs from the reference group: the majority, or else the members that are
/// not marked broken. Without a consistent reference group, all differing members get the verdict `Unknown`.
pub(super) fn judge(view: &mut EtcdView<'_>) {
    if !view.quorum.present {
        return;
    }
    let nodes = view.nodes.iter().enumerate();
    let all: Vec<Sampled<'_>> = nodes.filter_map(|(at, node)| Some((at, sample(node)?))).collect();
    let majority = majority(&all, view.quorum.needed);
    let unmarked: Vec<Sampled<'_>> =
        all.iter().copied().filter(|(at, _)| !view.nodes[*at].declared()).collect();
    let unmarked = Some(unmarked).filter(|group| is_consistent(group));
    // Hosts often stay marked broken after a recovery, so the marks overrule a majority only with `trust_declared`.
    let right = if view.wanted.consent.trust_declared {
        unmarked.or(majority)
    } else {
        majority.or(unmarked)
    };
    for (at, own) in &all {
        let others = differing(own, right.as_deref().unwrap_or(&all));
        let rivals: Vec<String> = others.iter().map(|(at, _)| view.nodes[*at].label()).collect();
        let first = others.first().zip(rivals.first());
        let Some(how) = first.and_then(|((_, other), name)| own.difference(other, name)) else {
            continue;
        };
        let node = &mut view.nodes[*at];
        let from = listed(&rivals, "and");
        node.reasons.insert(0, format!("its data differs from that of {from}: {how}"));
        node.differs_from = rivals;
        node.verdict =
            if right.is_some() { MemberVerdict::Corrupt } else { MemberVerdict::Unknown };
        // A corrupt member still votes, so it is counted if quorum depends on it.
        if right.is_some() && node.counted && view.quorum.healthy > view.quorum.needed {
            node.counted = false;
            view.quorum.healthy -= 1;
        }
    }
}

/// Returns a voter's data sample. Members with a `CORRUPT` alarm are excluded from the comparison.
fn sample<'a>(node: &EtcdNode<'a>) -> Option<&'a DataSample> {
    let compared = node.verdict != MemberVerdict::Corrupt || !node.differs_from.is_empty();
    node.view.filter(|_| node.voter() && compared)?.sample.as_ref()
}

fn differing<'a>(one: &DataSample, group: &[Sampled<'a>]) -> Vec<Sampled<'a>> {
    group.iter().copied().filter(|(_, other)| one.differs(other)).collect()
}

fn is_consistent(group: &[Sampled<'_>]) -> bool {
    !group.is_empty() && group.iter().all(|(_, one)| differing(one, group).is_empty())
}

/// Returns a group of `needed` or more matching members, if every other member differs from `needed` in that group.
fn majority<'a>(all: &[Sampled<'a>], needed: usize) -> Option<Vec<Sampled<'a>>> {
    let (group, others): (Vec<Sampled<'a>>, Vec<Sampled<'a>>) =
        all.iter().partition(|(_, one)| all.len() - differing(one, all).len() >= needed);
    let outvoted = others.iter().all(|(_, one)| differing(one, &group).len() >= needed);
    (is_consistent(&group) && outvoted).then_some(group)
}

impl<'a> EtcdView<'a> {
    /// Returns the members whose data differs from another member's, if it is unknown whose data is correct.
    pub fn disputed(&self) -> Vec<&EtcdNode<'a>> {
        let open = |node: &&EtcdNode<'_>| node.verdict == MemberVerdict::Unknown;
        self.nodes.iter().filter(|node| !node.differs_from.is_empty()).filter(open).collect()
    }

    /// Returns why the probe skipped the members' hashes; `None` if it requested them.
    pub fn hashes_skipped(&self) -> Option<&'a str> {
        self.nodes.iter().filter_map(sample).find_map(|one| one.hash_skipped.as_deref())
    }

    /// Returns the names of the sampled members; `None` if they all have the same hash at the same revision.
    pub fn hashes_unconfirmed(&self) -> Option<String> {
        let nodes: Vec<&EtcdNode<'a>> =
            self.nodes.iter().filter(|node| sample(node).is_some()).collect();
        let samples = || nodes.iter().filter_map(|node| sample(node));
        let same = samples().all(|one| samples().all(|other| one.same_hash(other)));
        (!same && nodes.len() > 1).then(|| names(&nodes))
    }
}

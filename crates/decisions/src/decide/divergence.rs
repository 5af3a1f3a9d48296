//! Handles members with diverged data. If no majority of them agrees, the operator must choose which data to keep.

use super::draft::RefusalBuilder;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names, seen};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::words::{PLAY, listed};

/// Refuses if no majority shows which members have the correct data, and lists the commands for each choice.
pub(super) fn undecided(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let disputed = view.disputed();
    if disputed.is_empty() {
        return Ok(());
    }
    let reason =
        format!("{} have different data, and no majority agrees on one copy", names(&disputed));
    let silent: Vec<&EtcdNode<'_>> = view.voters().filter(|node| node.view.is_none()).collect();
    let mut ways: Vec<Remedy> = Vec::new();
    if !silent.is_empty() {
        let list = names(&silent);
        ways.push(format!("bring etcd on {list} back, so that a majority may agree").into());
    }
    for node in &disputed {
        let way = keep(&disputed, &node.differs_from);
        if !ways.contains(&way) {
            ways.push(way);
        }
    }
    Err(RefusalBuilder::new("I-05", reason).seen(seen(&disputed)).ways(ways))
}

/// Returns the remedy that rebuilds the `wrong` members from the other disputed members.
fn keep(disputed: &[&EtcdNode<'_>], wrong: &[String]) -> Remedy {
    let right: Vec<&EtcdNode<'_>> =
        disputed.iter().copied().filter(|node| !wrong.contains(&node.label())).collect();
    let marked = right.iter().filter(|node| node.declared());
    let unmark = marked.map(|node| format!("`rrecover inventory unmark {}`", node.label()));
    let mark = wrong.iter().map(|host| format!("`rrecover inventory mark-broken {host}`"));
    let commands = unmark.chain(mark).collect::<Vec<_>>().join(", ");
    Remedy::from(format!("to keep the data of {}: {commands}, then `{PLAY}`", names(&right)))
        .losing(format!("data that exists only on {}", listed(wrong, "or")))
}

/// Returns whether to remove diverged members before stopping them, because stopping them first would lose quorum.
pub(super) fn remove_first(view: &EtcdView<'_>, voting: &[&EtcdNode<'_>]) -> bool {
    let diverged = voting.iter().all(|node| !node.differs_from.is_empty());
    let left = view.quorum.healthy.saturating_sub(voting.len());
    !voting.is_empty() && diverged && left < view.quorum.needed && !view.embedded()
}

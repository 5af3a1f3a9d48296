//! Chooses the member whose damaged files yield the most.

use super::view::{EtcdNode, EtcdView};
use rrecover_state::status::{Salvage, Salvaged};

/// Returns the examination of a member's damaged files, unless it has shown that nothing is left.
pub fn may_salvage<'a>(node: &EtcdNode<'a>) -> Option<&'a Salvage> {
    node.etcd()?.damaged().filter(|it| it.found.is_some() || it.unexamined.is_some())
}

/// Returns the host to salvage: the one that `rr_restore_from` names, or else the exact salvage with the latest log, or
/// else the highest revision and the fewest objects in doubt. Hosts that are marked broken, or predate a restore, come last.
pub fn best_salvage<'a>(view: &EtcdView<'a>) -> Option<(&'a str, &'a Salvaged)> {
    let named = view.wanted.consent.restore_from.as_deref();
    let candidates = view.nodes.iter().filter_map(|node| {
        let (host, found) = (node.host?, may_salvage(node)?.found.as_ref()?);
        let is_current = !rrecover_state::replica::Replica { host, etcd: node.etcd()? }
            .is_superseded(view.status);
        let doubtful = std::cmp::Reverse(found.holes.as_ref().map(|it| it.doubtful));
        let whole_log = found.holes.is_none().then_some(found.last_entry);
        let rank = (is_current, !node.declared(), whole_log, found.revision, doubtful);
        (node.in_etcd() && named.is_none_or(|it| it == host)).then_some((rank, host, found))
    });
    candidates.rev().max_by_key(|(rank, ..)| *rank).map(|(_, host, found)| (host, found))
}

//! Checks a plan against `--limit`, which does not narrow the hosts that a play takes from the decision.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::embedded::has_reset_to_complete;
use crate::decision::Action;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::words::listed;

/// Refuses if `--limit` excludes a host that the plan must change.
pub(super) fn outside_limit(
    view: &EtcdView<'_>,
    draft: &DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    let Some(limit) = &view.wanted.limit else { return Ok(()) };
    if draft.action == Action::Nothing {
        return Ok(());
    }
    let etcd = &draft.etcd;
    let joining = etcd.joining.iter().map(|member| &member.host);
    let seed = etcd.restore.iter().map(|restore| &restore.host);
    let embedded =
        etcd.embedded.iter().flat_map(|it| it.reset.iter().chain(&it.join).chain(&it.renew));
    // Until they restart, they serve what they have cached of the old cluster. An interrupted reset counts from the
    // first round on, because the next run would not complete it after a refusal in a later one.
    let resets = etcd.embedded.iter().any(|it| it.reset.is_some()) || has_reset_to_complete(view);
    let without_etcd = if resets { view.status.servers_without_etcd() } else { Vec::new() };
    let mut outside: Vec<&str> = Vec::new();
    for host in etcd
        .start
        .iter()
        .chain(&etcd.retire)
        .chain(seed)
        .chain(embedded)
        .chain(&without_etcd)
        .chain(joining)
        .chain(&etcd.converge)
        .chain(etcd.salvage.iter().flat_map(|it| &it.hold))
        .chain(&etcd.release)
        .chain(
            draft.kube.iter().flat_map(|it| it.endpoint.clients.iter().chain(&it.endpoint.unicast)),
        )
    {
        if !limit.contains(host) && !outside.contains(&host.as_str()) {
            outside.push(host);
        }
    }
    if outside.is_empty() {
        return Ok(());
    }
    let more: Vec<&str> = limit.iter().map(String::as_str).chain(outside.iter().copied()).collect();
    let outside: Vec<String> = outside.into_iter().map(str::to_owned).collect();
    let list = listed(&outside, "and");
    Err(RefusalBuilder::new("limit", format!("`--limit` excludes {list}, which must change too"))
        .seen([format!("`--limit` selects {}", listed(limit, "and"))])
        .remedy(
            Remedy::from("select all these hosts, or leave out `--limit`")
                .by(format!("--limit {}", more.join(","))),
        ))
}

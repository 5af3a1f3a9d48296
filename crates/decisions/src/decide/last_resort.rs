//! Builds the last-resort remediation, in which the operator declares hosts lost, and estimates its data loss.

use super::draft::{LastResort, Outcome, RefusalBuilder};
use super::{recovery, unlisted};
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::quorum_options::QuorumOptions;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::wanted::{Consent, WantedCluster};
use rrecover_state::words::{PLAY, are, listed};

/// What giving up a host may lose, if no plan says more.
const UNSHARED: &str = "writes that no other host has, if any";

/// Returns all remediations of a refusal, ending with the last resort.
pub(super) fn ways_out(view: &EtcdView<'_>, refusal: &RefusalBuilder) -> Vec<Remedy> {
    let last = refusal.last_resort.as_ref().and_then(|last| match last {
        LastResort::Fence(hosts) => Some(fence(view, hosts)),
        LastResort::Replace(hosts) => replace(view, hosts),
    });
    refusal.way_out.iter().cloned().chain(last).collect()
}

/// Returns the remediation in which the operator confirms that the unreachable hosts are powered off.
fn fence(view: &EtcdView<'_>, hosts: &[String]) -> Remedy {
    let (list, are) = (listed(hosts, "and"), are(hosts.len(), "is", "are"));
    let way = Remedy::from(format!(
        "only if {list} {are} permanently gone, or certain to stay powered off"
    ));
    let command = format!("-e rr_fence_confirmed={}", hosts.join(","));
    match what_if(view, |wanted| wanted.consent.fenced = hosts.to_vec()) {
        Ok(draft) => {
            let resets = draft.etcd.embedded.as_ref().is_some_and(|it| it.reset.is_some());
            let loss = draft.etcd.restore.map(|restore| restore.expected_loss);
            let loss = loss.or(resets.then(|| UNSHARED.to_owned()));
            way.by(command).losing(loss.unwrap_or_default())
        }
        Err(refusal) if refusal.rule == "P10" => {
            let (options, loss) = view.status.newest_snapshot();
            way.by(format!("{command} {options}")).losing(loss)
        }
        Err(_) => way.by(command).losing(UNSHARED),
    }
}

/// Returns the remediation that replaces `hosts`, by a restore if quorum is lost. If it would be refused, returns
/// only the advice to complete the inventory, if any.
fn replace(view: &EtcdView<'_>, hosts: &[String]) -> Option<Remedy> {
    let unseen = QuorumOptions::of(view).unknown(view);
    let draft = what_if(view, |wanted| {
        // Assume that unreachable hosts are fenced; the real recovery asks the operator about them separately.
        wanted.consent.fenced.extend(unseen.iter().map(|node| node.label()));
        for host in &mut wanted.hosts {
            host.declared_broken |= hosts.contains(&host.host);
        }
    });
    let marks = hosts.iter().map(|host| format!("`rrecover inventory mark-broken {host}`"));
    let (marks, list) = (marks.collect::<Vec<_>>().join(", "), listed(hosts, "and"));
    let Ok(draft) = draft else { return unlisted::add_to_inventory(view) };
    if let Some(restore) = draft.etcd.restore {
        let way = format!("only if {list} can't be repaired: {marks}, then `{PLAY}`");
        return Some(Remedy::from(way).losing(restore.expected_loss));
    }
    // The data has to come from another member.
    view.members().find(|it| !hosts.contains(&it.label()))?;
    let gets = are(hosts.len(), "the member rejoins and gets", "the members rejoin and get");
    Some(Remedy::from(format!(
        "only if that doesn't help, replace the member on {list}: {marks}, then `{PLAY}`; {gets} the cluster's data"
    )))
}

/// Simulates a recovery with a copy of the desired state that `change` has modified.
fn what_if(view: &EtcdView<'_>, change: impl FnOnce(&mut WantedCluster)) -> Outcome {
    let mut wanted = WantedCluster {
        consent: Consent { unattended: false, ..view.wanted.consent.clone() },
        ..view.wanted.clone()
    };
    change(&mut wanted);
    recovery::decide(&EtcdView::new(&wanted, view.status))
}

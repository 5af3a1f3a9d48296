//! Describes the cluster after a verified run, and says what is left to do.

use super::assess;
use super::decide::take_out;
use rrecover_diagnosis::chain::{conclude, judge};
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::{KubeVerdict, KubeView};
use rrecover_diagnosis::verdict::Verdict;
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

/// Returns a sentence on etcd, one on Kubernetes if there is one, a warning about its endpoint, and a line `next: …` if the operator has to act.
pub fn outcome(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
    let (mut wanted, mut status) = (wanted.clone(), status.clone());
    // This run completes any unfinished run.
    status
        .hosts
        .values_mut()
        .flat_map(|host| &mut host.etcd)
        .for_each(|etcd| etcd.marks.last_run = None);
    let mut removed = None;
    if let Goal::Remove(removal) | Goal::Replace(removal) = wanted.goal.clone() {
        let view = EtcdView::new(&wanted, &status);
        removed = Some(take_out(&view, &removal.hosts, removal.only_etcd));
        forget(&mut wanted, &removal);
    }
    let (etcd, kubernetes) = (assess(&wanted, &status), judge(&wanted, &status));
    // The inventory comes first, because a recovery would add the removed hosts again.
    let next = if let Some(remedy) = removed {
        remedy.to_string()
    } else if etcd.verdict != Verdict::Ok || !etcd.ways.is_empty() {
        etcd.next
    } else if kubernetes.as_ref().is_some_and(|one| one.verdict != KubeVerdict::Ok) {
        conclude(&wanted, &status, &etcd).next.join("; ")
    } else {
        String::new()
    };
    let next = (!next.is_empty()).then(|| format!("next: {next}"));
    let endpoint = KubeView::new(&wanted, &status).single_endpoint();
    let endpoint = endpoint.filter(|text| next.as_ref().is_none_or(|next| !next.contains(text)));
    let warning = endpoint.map(|text| format!("warning: {text}"));
    [Some(etcd.sentence), kubernetes.map(|one| one.sentence), warning, next]
        .into_iter()
        .flatten()
        .collect()
}

/// Leaves out the removed hosts, which the inventory still lists: their absence is no fault.
fn forget(wanted: &mut WantedCluster, removal: &Removal) {
    let stays = |host: &String| !removal.hosts.contains(host);
    wanted.hosts.retain(|one| stays(&one.host));
    // A server cannot run without its member.
    wanted.servers.retain(|one| stays(&one.host));
    for nodes in [&mut wanted.nodes, &mut wanted.others] {
        nodes.retain(|one| removal.only_etcd || stays(&one.host));
    }
}

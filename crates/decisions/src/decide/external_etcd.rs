//! Recognizes an etcd that runs on hosts which the inventory does not list.

use super::draft::RefusalBuilder;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::unlisted_etcd;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::words::listed;

/// Refuses to recover an etcd that was not probed.
pub(super) fn is_listed(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let Some(reason) = sentence(view) else { return Ok(()) };
    Err(RefusalBuilder::new("I-02", reason).ways(advice(view)))
}

/// Returns the diagnosis of such an etcd.
pub(super) fn sentence(view: &EtcdView<'_>) -> Option<String> {
    let hosts = listed(&unlisted_etcd(view)?, "and");
    Some(format!("etcd was not probed: the API servers use {hosts}, which the inventory lacks"))
}

/// Returns how to get an inventory with etcd's hosts.
pub(super) fn advice(view: &EtcdView<'_>) -> Option<Remedy> {
    let first = unlisted_etcd(view)?.into_iter().next()?;
    let what = "list etcd's hosts in the group `etcd`, without `etcd_deployment_type: kubeadm`, or write a new inventory";
    let host = rrecover_state::words::shell_word(&first);
    Some(Remedy::from(what).by(format!("rrecover inventory discover {host} --into FILE")))
}

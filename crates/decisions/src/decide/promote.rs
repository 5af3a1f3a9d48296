//! Plans to make another host the first control plane, which clients use as their API endpoint.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::{grow, remove};
use crate::decision::Action;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::goal::Removal;

/// Plans to make `host` the API endpoint of all clients that use another control plane.
pub(super) fn decide(view: &EtcdView<'_>, host: &str) -> Result<DecisionBuilder, RefusalBuilder> {
    let mut draft =
        remove::decide(view, &Removal::default(), DecisionBuilder::new(Action::Nothing))?;
    let ready = KubeView::new(view.wanted, view.status).serves(host);
    let Some(kube) = draft.kube.as_mut().filter(|_| ready) else {
        return Err(RefusalBuilder::new("P23", format!("the API server on {host} is not ready"))
            .remedy("name a host whose API server is ready: `-e node=NAME`")
            .remedy("or fix that API server first; `rrecover diagnose` shows what is wrong"));
    };
    let servers = kube.api_servers.iter();
    kube.gone = servers.filter(|one| one.name != host).map(|one| one.address.clone()).collect();
    kube.coordinator = Some(host.to_owned());
    let near = draft.etcd.coordinator.as_deref();
    draft.etcd.ca_host = grow::ca_host(view, near);
    draft.action = Action::Follow;
    Ok(draft)
}

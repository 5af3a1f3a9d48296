//! Plans the renewal of certificates that have expired, expire soon, or are not valid yet.

mod doubts;
mod ending;
mod reissue;

use super::approve_csrs;
use super::draft::{DecisionBuilder, RefusalBuilder};
use crate::decision::Action;
use crate::decision::kube::KubeDecision;
use ending::Ending;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::words::listed;

/// Plans to renew the certificates that expire within `days`.
pub(super) fn decide(view: &EtcdView<'_>, days: u32) -> Result<DecisionBuilder, RefusalBuilder> {
    let kube_view = KubeView::new(view.wanted, view.status);
    let ending = Ending { view, kube_view, seconds: i64::from(days) * 86_400 };
    let mut draft = DecisionBuilder::new(Action::Renew);
    ending.all_seen(&mut draft)?;
    ending.clocks()?;
    ending.authorities()?;
    let renew = ending.renewal(&mut draft)?;
    let restart = ending.restart(&renew);
    let ready = ending.kube_view.ready_apis().next();
    if !restart.is_empty() {
        draft.confirm.push(format!("restart the control plane on {}", listed(&restart, "and")));
    }
    if draft.confirm.is_empty() {
        draft.action = Action::Nothing;
        if ready.is_none() && !view.wanted.nodes.is_empty() {
            draft
                .warn("no API server is ready, but certificates are not the reason: see `rrecover diagnose`");
        }
    }
    draft.kube = Some(KubeDecision {
        coordinator: ready.or(restart.first().map(String::as_str)).map(str::to_owned),
        control_plane: restart.clone(),
        restart,
        nodes: approve_csrs::expected(view),
        renew,
        ..KubeDecision::default()
    });
    Ok(draft)
}

//! Tests the consent that repairs of hosts need.

use crate::decide;
use crate::testing::whole;
use rrecover_state::kube::service::Exit;
use rrecover_state::repair::RepairAction;
use rrecover_state::status::Unit;

#[test]
fn yes_alone_does_not_turn_swap_off() {
    let mut cluster = whole().host("c1", |kube| {
        kube.kubelet = Unit::Activating;
        let error = Some("running with swap on is not supported".into());
        kube.facts.kubelet.exit = Some(Exit { status: None, error });
    });
    cluster.wanted.consent.unattended = true;
    let refusal = decide(&cluster.wanted, &cluster.status).unwrap_err();
    assert!(refusal.way_out[0].contains("-e rr_repair=swap"), "{refusal:?}");
    cluster.wanted.consent.confirmed_repairs = vec!["swap".into()];
    let decision = decide(&cluster.wanted, &cluster.status).unwrap();
    assert_eq!(decision.repairs[0].fix, RepairAction::SwapOff);
}

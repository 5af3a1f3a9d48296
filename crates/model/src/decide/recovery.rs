//! Plans a recovery: first etcd, then the control planes.

use super::draft::Outcome;
use super::refusal_rules::{self, Stage};
use super::{join, quorum_kept, quorum_lost, restore, unfinished, unsafe_settings};
use crate::etcd_view::EtcdView;

pub(super) fn decide(view: &EtcdView<'_>) -> Outcome {
    join::control_planes(view, refusal_rules::after(Stage::EtcdRecovered, view, etcd(view))?)
}

pub(super) fn etcd(view: &EtcdView<'_>) -> Outcome {
    refusal_rules::before(Stage::Recovery, view)?;
    let by_quorum = if view.quorum.present { quorum_kept::decide } else { quorum_lost::decide };
    let way = unfinished::restore(view).or_else(|| restore::as_named(view));
    unsafe_settings::remove_first(view, way.unwrap_or_else(|| by_quorum(view)))
}

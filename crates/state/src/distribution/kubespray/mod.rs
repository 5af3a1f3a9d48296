//! Supports Kubespray and kubeadm, whose paths, groups and variables are the defaults for all distributions.

pub mod defaults;

use super::conventions::Conventions;
use super::strategy::{Manager, Strategy};

pub(super) const CONVENTIONS: Conventions = Conventions::DEFAULT;

pub(super) const STRATEGY: Strategy = Strategy {
    manager: Manager::Rrecover,
    installs_nodes: false,
    needs_restore_tool: true,
    unsupported: |_| None,
    advice: |_| None,
};

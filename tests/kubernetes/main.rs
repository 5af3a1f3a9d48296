//! Real Kubernetes clusters, really broken, looked at and changed by the real binary.
//!
//! `stories/` and `week/` list the tests; most other files have their steps.

#[macro_use]
#[path = "../support/tiers.rs"]
mod tiers;

#[path = "../support/lab.rs"]
mod support;

#[path = "../support/backup_keys.rs"]
mod keys;

#[path = "../support/decoys.rs"]
mod decoys;

#[path = "../support/checkout.rs"]
mod checkout;

#[path = "../support/cut_off.rs"]
mod cut_off;

#[path = "../support/escalation.rs"]
mod escalation;

#[path = "../support/evidence.rs"]
mod evidence;

#[path = "../support/crash_matrix.rs"]
mod crash_matrix;

#[path = "../support/variation.rs"]
mod variation;

#[path = "../support/witness.rs"]
mod witness;

#[macro_use]
mod story;

mod application;
mod authority;
mod balanced;
mod bootstrapped;
mod crashed;
mod diagnosed;
mod drill;
mod edited;
mod external_ca;
mod external_etcd;
mod faults;
mod followed;
mod from_packages;
mod grown;
mod handed_over;
mod killed;
mod kubeconfig_readers;
mod kubespray;
mod like_peers;
mod lone_control_plane;
mod lone_worker;
mod maintained;
mod misfit;
mod moved;
mod networked;
mod openshift;
mod other_port;
mod owners;
mod packaged;
mod recovered;
mod rehearsal;
mod removed;
mod renewed;
mod repaired;
mod rke1;
mod salvaged;
mod sandbox;
mod scaled;
mod scheduled;
mod sites;
mod stacked;
mod stories;
mod tidied;
mod undone;
mod unharmed;
mod versions;
mod week;
mod witnessed;
mod worst_day;

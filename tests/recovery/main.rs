//! Real clusters, really broken, recovered by the real binary: the product's promise.
//!
//! What is asserted is what an operator would look at afterwards: the member list, the health, the keys that
//! were acknowledged, the cluster's id, the files on the hosts.
//!
//! Scenarios in which etcd's versions behave differently run on the oldest and on the newest, the others on
//! one of the two. `make test-all` rotates that one by seed, and `make reliability` runs both.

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

#[path = "../support/promtool.rs"]
mod promtool;

#[path = "../support/variation.rs"]
mod variation;

#[path = "../support/witness.rs"]
mod witness;

mod backup;
mod cleaned;
mod crashed;
mod declared_wrongly;
mod disks;
mod disturbed;
mod faults;
mod full;
mod health;
mod hosts_as_they_are;
mod in_docker;
mod interrupted;
mod joining;
mod k0s;
mod k3s;
mod k3s_defaults;
mod k3s_salvaged;
mod k3s_single;
mod killed;
mod layouts;
mod microshift;
mod monitored;
mod newer_data;
mod openshift3;
mod openshift4;
mod other_cluster;
mod other_installers;
mod planted;
mod preflight;
mod quorum_kept;
mod quorum_lost;
mod read_only;
mod recorded;
mod rehearsal;
mod released;
mod replayed;
mod rke1;
mod rke2;
mod rolled_back;
mod s3;
mod salvaged;
mod screen;
mod second_etcd;
mod secrets;
mod selinux;
mod server_files;
mod servers;
mod shared;
mod site;
mod snapshot;
mod stopped;
mod timers;
mod tutorial;
mod undone;
mod unreadable_log;
mod updated;
mod worst_day;

use rrecover_lab::EtcdVersion;

const OLDEST: EtcdVersion = EtcdVersion::V3_4;
const NEWEST: EtcdVersion = EtcdVersion::V3_7;

/// Makes two tests of each scenario, which takes the etcd version. `.ci/run` runs the one on the scenario's usual
/// version, unless the list begins with `slow:`. Only `make reliability` runs the one on the other version.
/// The versions differ in the binaries that restore, learners, the member list without quorum, and the raised revision.
macro_rules! on_one_version {
    ($tier:ident: $($scenario:ident),+ $(,)?) => {
        $(mod $scenario {
            mod $tier {
                crate::on_one_version!(@0 with_etcd, super::super::$scenario, $scenario);
            }

            mod reliability {
                crate::on_one_version!(@1 with_the_other_etcd, super::super::$scenario, $scenario);
            }
        })+
    };
    ($($scenario:ident),+ $(,)?) => { crate::on_one_version!(ci: $($scenario),+); };
    (@$index:literal $name:ident, $function:path, $scenario:ident) => {
        crate::on_version!($name, $function, crate::versions(stringify!($scenario))[$index]);
    };
}

/// Makes the test `$name`, which calls `$function` with an etcd version.
macro_rules! on_version {
    ($name:ident, $function:path, $version:expr) => {
        #[tokio::test]
        async fn $name() {
            Box::pin($function($version)).await;
        }
    };
}

pub(crate) use {on_one_version, on_version};

/// A scenario's usual version, then the other one. Each version is the usual one for about half of the scenarios;
/// an odd seed exchanges them.
fn versions(scenario: &str) -> [EtcdVersion; 2] {
    let sum: usize = scenario.bytes().map(usize::from).sum();
    if (sum + variation::seed()).is_multiple_of(2) { [OLDEST, NEWEST] } else { [NEWEST, OLDEST] }
}

/// For whoever reads the output of a test that fails, or asks for all with `--show-output`.
#[expect(clippy::print_stdout, reason = "it is shown when the test fails")]
fn say(text: &str) {
    println!("{text}");
}

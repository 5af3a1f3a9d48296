//! An operator's week: one story for every combination of the lab's choices, with the manual's commands alone.
//!
//! The lab's own groups say what the cluster should be. The operator has another inventory, and changes it with
//! `rrecover inventory`.

mod backups;
mod combination;
mod disasters;
mod first_contact;
mod hosts;
mod operator;
mod working;

use crate::story::Story;
use crate::{grown, variation, versions};
use combination::Combination;
use operator::Week;
use rrecover_lab::Endpoint;
use rrecover_lab::KubernetesRelease::{V1_29, V1_33, V1_36};

/// Runs steps of a story, each with a [`Week`].
macro_rules! steps {
    ($story:ident, $combination:ident: $($step:path),+ $(,)?) => {
        $(Box::pin($story.step(stringify!($step), async |cluster| {
            $step(&mut Week { cluster, combination: $combination }).await;
        })).await;)+
    };
}

/// Declares the test `NAME::slow` of each fixed seed.
macro_rules! weeks {
    ($($name:ident: $seed:literal),+ $(,)?) => {
        const SEEDS: &[usize] = &[$($seed),+];
        slow!($($name),+);
        $(async fn $name() {
            Box::pin(week($seed)).await;
        })+
    };
}

weeks!(
    one_stacked_without_endpoint: 1500,
    one_stacked_with_kube_vip: 1435,
    three_stacked_with_kube_vip: 411,
    three_stacked_with_keepalived: 196,
    pods_with_load_balancer: 337,
    pods_without_endpoint: 492,
    units_with_keepalived: 618,
    units_with_kube_vip: 53,
    colocated_units_with_load_balancer: 464,
    colocated_units_without_endpoint: 69,
);

slow!(drawn);

/// The seed is `RRECOVER_WEEK_SEED`, or else the one that selects the variations of all scenarios.
async fn drawn() {
    let given = std::env::var("RRECOVER_WEEK_SEED").ok();
    Box::pin(week(given.map_or_else(variation::seed, |seed| seed.parse().unwrap()))).await;
}

#[expect(clippy::print_stdout, reason = "the log names the seed that repeats the test")]
async fn week(seed: usize) {
    let combination = Combination::of(seed);
    println!("week {seed}: {combination:?}");
    let mut story = Story::begin(versions::between(V1_29, V1_36, combination.spec())).await;
    steps!(story, combination:
        first_contact::the_cluster_is_found_and_diagnosed,
        backups::a_first_backup_is_verified_and_rehearsed,
    );
    if combination.topology().has_dedicated_hosts() {
        if combination.endpoint == Endpoint::LoadBalancer {
            steps!(story, combination: grown::the_load_balancer_forgets_an_old_server);
        }
        steps!(story, combination: hosts::a_dead_etcd_host_is_replaced);
    }
    steps!(story, combination: hosts::a_control_plane_is_replaced, hosts::the_worker_is_replaced);
    if combination.endpoint == Endpoint::LoadBalancer {
        steps!(story, combination: hosts::the_load_balancer_is_replaced);
    }
    // Each change of the members restarts every API server, one after the other.
    if combination.topology().has_dedicated_hosts() && combination.endpoint == Endpoint::None {
        steps!(story, combination: hosts::etcd_grows_and_shrinks);
    }
    steps!(story, combination:
        disasters::quorum_is_lost,
        backups::a_deleted_namespace_comes_back,
        disasters::the_certificates_expire,
        disasters::every_database_is_damaged,
        disasters::everything_is_lost,
    );
    story.end();
}

ci!(begins_on_pods);

/// The first days, on etcd as kubeadm's documentation sets it up.
async fn begins_on_pods() {
    let combination = Combination::of(337);
    let mut story = Story::begin(versions::between(V1_33, V1_33, combination.spec())).await;
    steps!(story, combination:
        first_contact::the_cluster_is_found_and_diagnosed,
        backups::a_first_backup_is_verified_and_rehearsed,
        hosts::a_dead_etcd_host_is_replaced,
        hosts::a_control_plane_is_replaced,
    );
    story.end();
}

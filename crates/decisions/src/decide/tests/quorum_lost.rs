//! Tests recovery without quorum: members are started, the run is refused, or the best data is restored.

use super::lab::{Lab, five, lab, peer, three};
use super::{cases, decision};
use rrecover_state::status::{DataContent, LogSign, Unit};

/// One survivor, node1; the others are gone for good.
fn one_of_three() -> Lab {
    three().each(&["node2", "node3"], |lab, host| lab.dead(host).declared(host))
}

/// Two survivors, node4 and node5; the others are gone for good.
fn two_of_five() -> Lab {
    five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
}

/// All are stopped. A run restored node1 and had node2 join while node3 was off, whose data and settings
/// are of the cluster before.
fn of_two_clusters() -> Lab {
    let settings = |lab: Lab, host: &str| {
        lab.etcd(host, |etcd| {
            etcd.config.as_mut().unwrap().initial_cluster =
                (1..=3).map(|number| (format!("etcd{number}"), peer(number))).collect();
        })
    };
    let lab = three().restored_on("node1").joined("node2").marked("node2");
    lab.each(&["node1", "node2", "node3"], Lab::stopped)
        .each(&["node1", "node2", "node3"], settings)
}

cases! {
    // What is only stopped is started, not restored.
    two_of_three_stopped_are_started: three().stopped("node2").stopped("node3") =>
        "QuorumLostRecoverable: start node2,node3";
    all_three_stopped: three().each(&["node1", "node2", "node3"], Lab::stopped) =>
        "QuorumLostRecoverable: start node1,node2,node3";
    stopped_and_declared_are_started_all_the_same:
        three().each(&["node2", "node3"], |lab, host| lab.stopped(host).declared(host)) =>
        "QuorumLostRecoverable: start node2,node3";
    stopped_and_moved_are_started_all_the_same:
        three().each(&["node2", "node3"], |lab, host| lab.stopped(host).moved(host)) =>
        "QuorumLostRecoverable: start node2,node3";
    the_undeclared_one_suffices: three().stopped("node2").stopped("node3").declared("node3") =>
        "QuorumLostRecoverable: start node2";
    two_stopped_one_dead_undeclared: three().stopped("node1").stopped("node2").dead("node3") =>
        "QuorumLostRecoverable: start node1,node2";
    one_stopped_one_dead: three().stopped("node2").dead("node3").declared("node3") =>
        "QuorumLostRecoverable: start node2";
    failed_without_reason: three().failed("node2", &[]).failed("node3", &[]) =>
        "QuorumLostRecoverable: start node2,node3";
    three_of_five_stopped: five().each(&["node1", "node3", "node5"], Lab::stopped) =>
        "QuorumLostRecoverable: start node1,node3,node5";
    quorum_came_back_and_the_declared_one_stays:
        three().declared("node2").declared("node3").started(&["node2", "node3"]) =>
        "Ok: nothing = node1,node2,node3";
    what_a_run_once_put_in_place_is_started_first:
        three().stopped("node1").aside("node1", "OLD").stopped("node2").dead("node3") =>
        "QuorumLostRecoverable: start node1";
    members_with_old_data_beside_their_own_start_with_the_others:
        lab(4).each(&["node1", "node2", "node3"], Lab::stopped)
            .each(&["node1", "node3"], |lab, host| lab.aside(host, "OLD").marked(host)) =>
        "QuorumLostRecoverable: start node1,node2,node3";
    after_a_restore_all_its_members_start_and_none_of_the_cluster_before:
        of_two_clusters() => "QuorumLostRecoverable: start node1,node2";
    a_member_of_the_cluster_before_never_starts:
        of_two_clusters().failed("node1", &[]).failed("node2", &[]).started(&["node1", "node2"]) =>
        "QuorumLostRecoverable: refuse I-03";
    then_the_others_although_it_is_silent_without_them:
        three().hanging("node1", &[]).aside("node1", "OLD").started(&["node1"]).stopped("node2")
            .dead("node3") => "QuorumLostRecoverable: start node2";
    one_that_runs_with_trouble_in_its_log_is_not_counted_on:
        three().hanging("node1", &[LogSign::CertificateExpired]).stopped("node2").dead("node3") =>
        "QuorumLostRecoverable: refuse I-03";
    a_single_stopped_member_is_started: lab(1).stopped("node1") =>
        "QuorumLostRecoverable: start node1";
    started_in_vain_is_given_up_only_when_declared:
        three().failed("node2", &[]).started(&["node2"]).dead("node3").declared("node3") =>
        "QuorumLostRecoverable: refuse I-03";
    started_in_vain_and_declared:
        three().failed("node2", &[]).started(&["node2"]).declared("node2").dead("node3").declared("node3")
        => "QuorumLostSurvivor: restore retire node2 on node1() +node2~ = node1,node2 ?3";
    locked_beside_a_stopped_one_that_suffices: three().stopped("node2").locked_and_dead("node3") =>
        "QuorumLostRecoverable: start node2";

    // Fixing brings it back.
    full_disks_are_freed_first:
        three().failed("node2", &[LogSign::NoSpace]).failed("node3", &[LogSign::NoSpace]) =>
        "QuorumLostRecoverable: refuse I-03";
    expired_certificates_are_renewed_first:
        three().each(&["node1", "node2", "node3"], |lab, host| {
            lab.hanging(host, &[LogSign::CertificateExpired])
        }) => "QuorumLostRecoverable: refuse I-03";
    one_stopped_and_one_with_a_full_disk_of_five:
        five().stopped("node2").failed("node3", &[LogSign::NoSpace]).dead("node4").dead("node5")
        => "QuorumLostRecoverable: refuse I-03";
    a_hanging_member_is_looked_at_first: three().hanging("node2", &[]).dead("node3").declared("node3") =>
        "QuorumLostRecoverable: refuse I-03";
    a_vanished_service_with_its_data_is_no_loss:
        three().failed("node2", &[]).etcd("node2", |etcd| etcd.unit = Unit::Absent).dead("node3")
            .declared("node3") => "QuorumLostRecoverable: refuse I-03";

    // Quorum may be there.
    enough_run_but_do_not_hear_each_other:
        three().cut_off("node1").cut_off("node2").cut_off("node3") => "SplitPartition: refuse I-03";
    two_of_three_run_apart: three().cut_off("node1").cut_off("node2").dead("node3").declared("node3") =>
        "SplitPartition: refuse I-03";
    a_leader_without_a_read_is_not_lost: three().no_read() => "SplitPartition: refuse I-03";
    a_leader_without_a_read_and_a_snapshot: three().no_read().snapshot(500) =>
        "SplitPartition: refuse I-03";

    // An unreachable host may still have its data.
    one_of_two_unseen: three().dead("node2").declared("node2").dead("node3") =>
        "Unknown: refuse I-02";
    both_unseen: three().dead("node2").dead("node3") => "Unknown: refuse I-02";
    none_seen: three().each(&["node1", "node2", "node3"], Lab::dead) =>
        "Unknown: refuse I-02";
    none_seen_and_all_declared:
        three().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host)) =>
        "Unknown: refuse I-02";
    none_seen_and_all_fenced:
        three().each(&["node1", "node2", "node3"], Lab::dead)
            .fenced(&["node1", "node2", "node3"]) => "Unknown: refuse I-02";
    one_is_fenced_one_is_not: three().dead("node2").dead("node3").fenced(&["node2"]) =>
        "Unknown: refuse I-02";
    fenced_by_another_name_is_not_fenced:
        three().dead("node2").dead("node3").fenced(&["node2", "node30"]) => "Unknown: refuse I-02";
    a_declared_survivor_is_unseen:
        five().each(&["node3", "node4"], |lab, host| lab.dead(host).declared(host)).dead("node5")
        => "Unknown: refuse I-02";
    all_unseen_are_fenced: three().dead("node2").dead("node3").fenced(&["node2", "node3"]) =>
        "QuorumLostSurvivor: restore on node1() = node1 ?1";
    one_declared_one_fenced:
        three().dead("node2").declared("node2").dead("node3").fenced(&["node3"]) =>
        "QuorumLostSurvivor: restore on node1() = node1 ?2";
    a_fenced_host_that_answers:
        three().wiped("node2").declared("node2").dead("node3").fenced(&["node2", "node3"]) =>
        "QuorumLostSurvivor: refuse I-02";
    a_member_of_no_group_is_unseen:
        three().dead("node2").declared("node2").dead("node3").unlisted("node3") =>
        "Unknown: refuse I-02";
    locked_is_never_lost: three().dead("node2").declared("node2").locked_and_dead("node3") =>
        "Unknown: refuse I-02";
    locked_and_declared: three().dead("node2").declared("node2").locked_and_dead("node3").declared("node3")
        => "Unknown: refuse I-02";
    locked_and_fenced:
        three().dead("node2").declared("node2").locked_and_dead("node3").fenced(&["node3"]) =>
        "Unknown: refuse I-02";
    without_a_member_list_every_wanted_host_counts:
        three().stopped("node1").started(&["node1"]).each(&["node2", "node3"], |lab, host| {
            lab.dead(host).declared(host)
        }).fresh("node4").dead("node4") => "Unknown: refuse I-02";
    alive_without_ssh_cannot_be_declared_away:
        five().each(&["node3", "node4", "node5"], |lab, host| lab.dead(host).declared(host))
            .serving("node2").declared("node2") => "QuorumLostSurvivor: refuse I-16";

    // Gone for good.
    two_of_three_dead_copied:
        three().each(&["node2", "node3"], |lab, host| lab.dead(host).declared(host)) =>
        "QuorumLostSurvivor: restore on node1() = node1 ?2";
    two_of_three_dead_moved:
        three().each(&["node2", "node3"], |lab, host| lab.dead(host).moved(host)) =>
        "QuorumLostSurvivor: restore on node1() = node1 ?2";
    survivor_is_last:
        three().each(&["node1", "node2"], |lab, host| lab.dead(host).declared(host)) =>
        "QuorumLostSurvivor: restore on node3() = node3 ?2";
    grown_back_on_fresh_hosts:
        three().each(&["node2", "node3"], |lab, host| lab.dead(host).moved(host))
            .fresh("node4").fresh("node5") =>
        "QuorumLostSurvivor: restore on node1() +node4~,node5~ = node1,node4,node5 ?2";
    grown_back_under_the_same_names:
        three().each(&["node2", "node3"], |lab, host| lab.reinstalled(host).declared(host)) =>
        "QuorumLostSurvivor: restore on node1() +node2~,node3~ = node1,node2,node3 ?1";
    reinstalled_and_not_declared_was_seen:
        three().each(&["node2", "node3"], Lab::reinstalled) =>
        "QuorumLostSurvivor: restore on node1() +node2~,node3~ = node1,node2,node3 ?1";
    wiped_hosts_are_retired_and_join:
        three().each(&["node1", "node2"], Lab::wiped) =>
        "QuorumLostSurvivor: restore retire node1,node2 on node3() +node1~,node2~ = \
         node3,node1,node2 ?1";
    corrupt_members_are_no_survivors:
        three().each(&["node1", "node2"], |lab, host| lab.failed(host, &[LogSign::Corrupt])) =>
        "QuorumLostSurvivor: restore retire node1,node2 on node3() +node1~,node2~ = \
         node3,node1,node2 ?1";
    one_of_two_dead: lab(2).dead("node1").declared("node1") =>
        "QuorumLostSurvivor: restore on node2() = node2 ?2";
    five_with_three_dead:
        five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host)) =>
        "QuorumLostSurvivor: restore retire node5 on node4() +node5~ = node4,node5 ?2";
    five_with_four_dead:
        five().each(&["node1", "node2", "node3", "node5"], |lab, host| lab.dead(host).moved(host)) =>
        "QuorumLostSurvivor: restore on node4() = node4 ?2";
    two_of_four_is_no_quorum:
        lab(4).each(&["node1", "node2"], |lab, host| lab.dead(host).declared(host)) =>
        "QuorumLostSurvivor: restore retire node4 on node3() +node4~ = node3,node4 ?2";
    three_of_six_is_no_quorum:
        lab(6).each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host)) =>
        "QuorumLostSurvivor: restore retire node5,node6 on node4() +node5~,node6~ = \
         node4,node5,node6 ?2";
    k_03_a_bare_first_host_is_no_sign_of_quorum:
        three().reinstalled("node1").each(&["node2"], |lab, host| lab.dead(host).declared(host)) =>
        "QuorumLostSurvivor: restore on node3() +node1~ = node3,node1 ?2";
    a_removed_member_s_old_data_is_no_survivor:
        lab(4).no_member("node4").stopped("node4").each(&["node2", "node3"], |lab, host| {
            lab.dead(host).declared(host)
        }) => "QuorumLostSurvivor: restore retire node4 on node1() +node4~ = node1,node4 ?2";

    // The most advanced data is restored, wherever it is.
    the_most_advanced_is_last:
        five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
            .at("node5", 5, 2001, 1001) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?2";
    the_revision_goes_before_the_term:
        five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
            .at("node4", 6, 1990, 990).at("node5", 5, 2001, 1001) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?2";
    the_revision_goes_before_the_index:
        five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
            .at("node4", 5, 2000, 1002).at("node5", 5, 2001, 1001) =>
        "QuorumLostSurvivor: restore retire node5 on node4() +node5~ = node4,node5 ?2";
    the_revision_decides_between_equals:
        five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
            .at("node5", 5, 2000, 1001) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?2";
    a_stopped_survivor_that_cannot_be_read_is_not_started: two_of_five().stopped("node5") =>
        "QuorumLostSurvivor: restore retire node5 on node4() +node5~ = node4,node5 ?3";
    a_stopped_survivor_that_is_behind: two_of_five().stopped_at("node4", 900) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?2";
    a_stopped_survivor_that_is_level: two_of_five().stopped_at("node4", 1000) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?2";
    a_stopped_survivor_that_is_ahead_goes_first: two_of_five().stopped_at("node5", 1001) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?3";
    a_declared_stopped_survivor_that_is_ahead_does_not:
        two_of_five().stopped_at("node5", 1001).declared("node5") =>
        "QuorumLostSurvivor: restore retire node5 on node4() +node5~ = node4,node5 ?3";
    of_two_stopped_the_one_that_is_ahead:
        two_of_five().stopped_at("node4", 900).stopped_at("node5", 901) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?2";
    of_two_stopped_the_one_that_can_be_read:
        two_of_five().stopped("node4").stopped_at("node5", 901) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?3";
    of_two_stopped_that_cannot_be_read_the_larger:
        two_of_five().stopped("node4").stopped("node5").etcd("node5", |etcd| {
            etcd.data.content = DataContent::Present { db_bytes: 21 << 20, revision: None };
        }) => "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?3";
    of_two_ahead_the_foremost:
        lab(7).each(&["node1", "node2", "node3", "node4"], |lab, host| lab.dead(host).moved(host))
            .stopped_at("node6", 1002).stopped_at("node7", 1003) =>
        "QuorumLostSurvivor: restore retire node5,node6 on node7() +node5~,node6~ = \
         node7,node5,node6 ?3";
    the_only_survivor_is_stopped: one_of_three().stopped("node1") =>
        "QuorumLostSurvivor: restore on node1() = node1 ?2";
    a_survivor_that_was_started_in_vain_is_restored_from: one_of_three().hanging("node1", &[]) =>
        "QuorumLostSurvivor: restore on node1() = node1 ?2";
    a_survivor_that_runs_in_vain_beside_one_that_answers: two_of_five().hanging("node4", &[]) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?3";
    a_survivor_that_is_corrupt_by_its_log_is_none:
        one_of_three().hanging("node1", &[LogSign::Corrupt]) => "QuorumLostNoData: refuse P10";
    an_answering_survivor_goes_before_one_that_cannot_be_read:
        five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
            .failed("node4", &[]).started(&["node4"]) =>
        "QuorumLostSurvivor: restore retire node4 on node5() +node4~ = node5,node4 ?3";
    a_declared_survivor_is_not_taken_while_there_is_another:
        five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
            .declared("node5").at("node5", 5, 2600, 1600) =>
        "QuorumLostSurvivor: restore retire node5 on node4() +node5~ = node4,node5 ?3";
    a_declared_survivor_is_taken_when_it_is_the_only_one:
        three().dead("node2").declared("node2").reinstalled("node3").declared("node1") =>
        "QuorumLostSurvivor: restore on node1() +node3~ = node1,node3 ?3";
    a_declared_stopped_survivor_is_taken_when_it_is_the_only_one:
        three().dead("node2").declared("node2").reinstalled("node3").declared("node1").stopped("node1")
        => "QuorumLostSurvivor: restore on node1() +node3~ = node1,node3 ?3";
    a_declared_stopped_one_is_not_started_beside_a_survivor:
        five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
            .declared("node5").stopped("node5") =>
        "QuorumLostSurvivor: restore retire node5 on node4() +node5~ = node4,node5 ?3";
    an_unreadable_survivor_alone_is_restored_from_its_files:
        three().each(&["node2", "node3"], |lab, host| lab.dead(host).declared(host))
            .failed("node1", &[]).started(&["node1"]) =>
        "QuorumLostSurvivor: restore on node1() = node1 ?2";

    // Nothing is left.
    no_data_on_any_host: three().each(&["node1", "node2", "node3"], Lab::wiped) =>
        "QuorumLostNoData: refuse P10";
    damaged_everywhere:
        three().each(&["node1", "node2", "node3"], |lab, host| {
            lab.failed(host, &[]).etcd(host, |etcd| {
                etcd.data.content = DataContent::Damaged { reason: "no db".into() };
            })
        }) => "QuorumLostNoData: refuse P10";
    an_empty_inventory_decides_nothing: lab(0) => "Unknown: refuse I-02";
}

#[test]
fn data_from_before_a_restore_is_the_last_to_be_restored_from() {
    let given_up = |lab: Lab, host: &str| lab.failed(host, &[]).declared(host);
    let lab = of_two_clusters().each(&["node1", "node2"], given_up).started(&["node1", "node2"]);
    assert_eq!(decision(&lab).etcd.restore.unwrap().host, "node1");
}

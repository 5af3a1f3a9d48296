//! Tests the round loop with fake hosts and a scripted operator.
//!
//! The steps themselves are tested on real hosts. These tests cover how a run reacts to their results.

mod case;
mod cluster;
mod operator;
mod simulation;

use super::Answer;
use case::{Case, recover};
use cluster::Cluster;
use operator::QUESTION;
use rrecover_base::error::Kind;
use rrecover_state::wanted::WantedHost;
use std::path::Path;

const YES: Option<Answer> = Some(Answer::Yes);
const NO: Option<Answer> = Some(Answer::No);

/// Two of three are gone for good, and the operator says so.
fn quorum_lost() -> Case {
    recover(Cluster::new().off(2).off(3)).broken(&[2, 3]).extra("rr_fence_confirmed=node2,node3")
}

/// One of three is gone for good; quorum is there.
fn one_lost() -> Case {
    recover(Cluster::new().off(3)).broken(&[3])
}

#[tokio::test]
async fn a_healthy_cluster_is_left_alone() {
    let ran = recover(Cluster::new()).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!(ran.done(), Vec::<String>::new());
    assert_eq!(ran.operator.questions(), 0);
    assert_eq!(ran.journal(), "", "nothing was done that could be written down");
    assert!(ran.operator.heard("\"holds\":true"));
}

#[tokio::test]
async fn stopped_members_are_started_without_a_question() {
    let ran = recover(Cluster::new().stopped(2).stopped(3)).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!(ran.done(), ["start on node2", "start on node3"]);
    assert_eq!(ran.operator.questions(), 0);
    assert!(ran.is_unlocked());
}

#[tokio::test]
async fn a_lost_member_is_removed_after_a_yes() {
    let ran = one_lost().says(&[YES]).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!(ran.done(), ["remove 3 on node2"]);
    assert_eq!(ran.cluster.state().members, [1, 2]);
    assert!(ran.is_unlocked());
}

#[tokio::test]
async fn a_host_may_stay_out_only_if_the_operator_has_named_it() {
    let confirmed = recover(Cluster::new().off(3)).says(&[YES]).run().await;
    assert_eq!((confirmed.code(), confirmed.done()), (0, vec!["remove 3 on node2".to_owned()]));
    let unnamed = recover(confirmed.cluster).run().await;
    assert_eq!(unnamed.code(), 6);
    assert!(unnamed.operator.heard("node3 is in the group `etcd`, but is not a voting member"));
}

#[tokio::test]
async fn a_no_changes_nothing() {
    let ran = one_lost().says(&[NO]).run().await;
    assert_eq!(ran.code(), 3);
    assert_eq!(ran.failure().to_string(), "Cancelled: nothing was changed");
    assert_eq!(ran.done(), Vec::<String>::new());
    assert!(ran.journal().is_empty() && ran.is_unlocked());
}

#[tokio::test]
async fn without_a_terminal_the_option_that_confirms_is_named() {
    let ran = one_lost().says(&[None]).run().await;
    assert_eq!(ran.code(), 3);
    assert!(ran.failure().to_string().contains("`--yes`"), "{}", ran.failure());
    assert_eq!(ran.done(), Vec::<String>::new());
}

#[tokio::test]
async fn with_yes_nobody_is_asked() {
    let ran = one_lost().extra("rr_fence_confirmed=node3").options(|it| it.yes = true).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!(ran.operator.questions(), 0);
    assert_eq!(ran.done(), ["remove 3 on node2"]);
}

#[tokio::test]
async fn ctrl_c_at_the_question_changes_nothing() {
    let ran = one_lost().says(&[Some(Answer::Interrupted)]).run().await;
    assert_eq!(ran.code(), 5);
    assert_eq!(ran.failure().to_string(), "Interrupted: nothing was changed");
    assert_eq!(ran.done(), Vec::<String>::new());
}

#[tokio::test]
async fn lost_quorum_is_restored_from_the_survivor() {
    let ran = quorum_lost().says(&[YES]).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert!(ran.done().contains(&"restore on node1".to_owned()), "{:?}", ran.done());
    assert_eq!(ran.cluster.state().members, [1]);
    // The plan is out of sight by then.
    assert!(ran.operator.heard("restart kube-apiserver"), "what is left to do");
}

#[tokio::test]
async fn lost_quorum_is_not_restored_while_others_may_live() {
    let ran = recover(Cluster::new().off(2).off(3)).run().await;
    assert_eq!(ran.code(), 3);
    assert!(ran.failure().to_string().contains("refused"), "{}", ran.failure());
    assert!(!ran.failure().hints.is_empty(), "it says what to do");
    assert_eq!((ran.done(), ran.operator.questions()), (Vec::new(), 0));
    assert_eq!(ran.operator.diagnoses(), 1, "what the refusal rests on is shown");
}

#[tokio::test]
async fn a_host_that_can_be_started_is_started_before_anything_is_restored() {
    let ran = recover(Cluster::new().stopped(2).off(3)).broken(&[3]).says(&[YES]).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!(ran.done(), ["start on node2", "remove 3 on node2"]);
}

#[tokio::test]
async fn a_no_in_the_second_round_says_what_stays() {
    let ran = recover(Cluster::new().stopped(2).off(3)).broken(&[3]).says(&[NO]).run().await;
    assert_eq!(ran.code(), 6);
    assert!(ran.failure().to_string().contains("the changes made so far remain in place"));
    assert_eq!(ran.done(), ["start on node2"]);
    assert!(ran.is_unlocked());
}

#[tokio::test]
async fn a_new_plan_under_the_lock_is_not_a_change() {
    let cluster = Cluster::new().stopped(2).off(3);
    let cluster = cluster.before_look(2, |state| state.hosts.get_mut("node2").unwrap().runs = true);
    let ran = recover(cluster).broken(&[3]).says(&[NO]).run().await;
    assert!(!ran.journal().is_empty(), "the question came after the lock");
    assert_eq!((ran.code(), ran.done()), (3, Vec::new()));
    assert_eq!(ran.failure().to_string(), "Cancelled: nothing was changed");
    assert!(ran.is_unlocked());
}

/// What another run on another machine wrote into the lock.
const HOLDER: &str = r#"{"run":"01OTHER","owner":"kim","machine":"elsewhere","pid":7,"since":"2026-01-01T00:00:00Z"}"#;

#[tokio::test]
async fn another_run_is_named_before_the_plan_is_shown() {
    let cluster = Cluster::new().off(3).host(1, |host| host.lock = HOLDER.to_owned());
    let ran = recover(cluster).broken(&[3]).says(&[YES]).run().await;
    assert_eq!(ran.code(), 3);
    assert!(ran.failure().to_string().contains("01OTHER"), "{}", ran.failure());
    assert_eq!((ran.operator.plans(), ran.operator.questions()), (0, 0));
    assert_eq!(ran.cluster.state().hosts["node1"].lock, HOLDER);
}

#[tokio::test]
async fn a_dead_runs_lock_is_taken_over_when_asked_to() {
    let cluster = Cluster::new().off(3).host(1, |host| host.lock = HOLDER.to_owned());
    let case = recover(cluster).broken(&[3]).says(&[YES]).options(|it| it.take_over = true);
    let ran = case.run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert!(ran.operator.heard("was taken over"));
    assert!(ran.is_unlocked());
}

#[tokio::test]
async fn what_changed_since_the_plan_was_shown_is_not_carried_out() {
    let mut case = one_lost().says(&[YES]);
    let hosts = case.cluster.clone();
    case.operator = case.operator.when(QUESTION, move || {
        hosts.state().hosts.get_mut("node2").unwrap().runs = false;
    });
    let ran = case.run().await;
    assert_eq!(ran.code(), 3, "{:?}", ran.result);
    assert!(ran.failure().to_string().contains("changed since the plan was shown"));
    assert_eq!(ran.done(), Vec::<String>::new());
    assert!(ran.is_unlocked());
}

#[tokio::test]
async fn a_change_that_nobody_was_asked_about_is_decided_on_anew() {
    let cluster = Cluster::new().off(3).before_look(2, |state| {
        state.hosts.get_mut("node1").unwrap().runs = false;
    });
    let ran = recover(cluster).broken(&[3]).options(|it| it.yes = true).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!(ran.done(), ["start on node1", "remove 3 on node2"]);
}

#[tokio::test]
async fn what_mended_itself_meanwhile_is_left_alone() {
    let cluster = Cluster::new().stopped(3).before_look(2, |state| {
        state.hosts.get_mut("node3").unwrap().runs = true;
    });
    let ran = recover(cluster).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!(ran.done(), Vec::<String>::new());
}

#[tokio::test]
async fn a_check_changes_nothing_and_takes_no_lock() {
    let ran = one_lost().options(|it| it.check = true).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!((ran.done(), ran.operator.questions()), (Vec::new(), 0));
    assert!(ran.journal().is_empty() && ran.is_unlocked());
    assert!(ran.operator.heard("\"check\":true"));
}

#[tokio::test]
async fn a_check_says_when_another_round_would_follow() {
    let ran = recover(Cluster::new().stopped(3)).options(|it| it.check = true).run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert!(ran.operator.heard("would then probe the cluster again"));
    assert_eq!(ran.done(), Vec::<String>::new());
}

#[tokio::test]
async fn ctrl_c_while_something_runs_ends_the_run_in_order() {
    let mut case = quorum_lost().says(&[YES]);
    case.operator = case.operator.interrupt_at("Restore etcd");
    let ran = case.run().await;
    assert_eq!(ran.code(), 5, "{:?}", ran.result);
    assert!(ran.operator.heard("stopping after the current task"));
    assert!(ran.operator.heard("rrecover resume"));
    assert!(ran.is_unlocked());
    assert!(ran.journal().contains("run_finished"), "{}", ran.journal());
}

#[tokio::test]
async fn the_same_command_finishes_what_was_interrupted() {
    let mut case = recover(Cluster::new().stopped(2).off(3)).broken(&[3]).says(&[YES]);
    case.operator = case.operator.interrupt_at("Start etcd");
    let ran = case.run().await;
    assert_eq!(ran.code(), 5, "{:?}", ran.result);
    let again = recover(ran.cluster.clone()).broken(&[3]).says(&[YES]).run().await;
    assert_eq!(again.code(), 0, "{:?}", again.result);
    assert_eq!(again.cluster.state().members, [1, 2]);
}

#[tokio::test]
async fn a_step_that_fails_ends_the_run() {
    let case = quorum_lost().says(&[YES]);
    case.cluster.state().failing.push("restore");
    let ran = case.run().await;
    assert_eq!(ran.code(), 2, "{:?}", ran.result);
    assert!(!ran.operator.heard("\"event\":\"verified\""), "nothing is verified after a failure");
    assert!(ran.is_unlocked());
}

#[tokio::test]
async fn a_host_that_goes_off_half_way_ends_the_run() {
    let mut case = one_lost().says(&[YES]);
    let hosts = case.cluster.clone();
    case.operator = case.operator.when("Remove the dead", move || {
        hosts.state().hosts.get_mut("node2").unwrap().on = false;
    });
    let ran = case.run().await;
    assert_eq!(ran.code(), 4, "{:?}", ran.result);
    assert_eq!(ran.cluster.state().members, [1, 2, 3], "it was not removed");
}

#[tokio::test]
async fn the_lock_stays_while_a_step_may_still_be_running() {
    let case = one_lost().says(&[YES]);
    case.cluster.state().losing.push("remove");
    let ran = case.run().await;
    assert_ne!(ran.code(), 0);
    assert!(ran.operator.heard("the lock stays"));
    assert!(!ran.is_unlocked());
}

#[tokio::test]
async fn success_is_what_is_seen_and_not_what_a_step_says() {
    let case = one_lost().says(&[YES]);
    case.cluster.state().idle.push("remove");
    let ran = case.run().await;
    assert_eq!(ran.code(), 6, "{:?}", ran.result);
    assert!(ran.operator.heard("is still in the member list"));
    assert!(ran.operator.heard("rrecover diagnose"), "it says what to do next");
}

#[tokio::test]
async fn what_takes_a_while_to_settle_is_waited_for() {
    // Says that it is done, but is not before some more looks.
    let cluster = Cluster::new().off(3).before_look(6, |state| state.members.retain(|it| *it != 3));
    let mut case = recover(cluster).broken(&[3]).says(&[YES]);
    // Those looks must fit into the wait, also on a busy machine.
    case.second = std::time::Duration::from_millis(500);
    case.cluster.state().idle.push("remove");
    let ran = case.run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert!(ran.cluster.state().looks >= 6);
}

#[tokio::test]
async fn members_that_keep_stopping_are_not_started_for_ever() {
    let case = recover(Cluster::new().stopped(2).stopped(3));
    case.cluster.state().idle.push("start");
    let ran = case.run().await;
    assert_ne!(ran.code(), 0);
    assert!(ran.done().len() <= 8, "{:?}", ran.done());
    assert!(ran.is_unlocked());
}

#[tokio::test]
async fn a_plan_is_shown_and_nothing_else_happens() {
    let case = one_lost();
    let pool = case.cluster.pool();
    let (mut run, case, operator) = case.load().unwrap();
    run.plan_on(pool).await.unwrap();
    assert_eq!((operator.plans(), operator.questions()), (1, 0));
    assert!(case.cluster.state().done.is_empty());
    assert!(!Path::new(&case.journals.path().join(&run.session.run_id)).exists());
}

#[tokio::test]
async fn a_plan_that_is_refused_says_why() {
    let case = recover(Cluster::new().off(2).off(3));
    let pool = case.cluster.pool();
    let (mut run, _case, operator) = case.load().unwrap();
    let failure = run.plan_on(pool).await.unwrap_err();
    assert_eq!(failure.kind, Kind::Refused);
    assert_eq!((operator.plans(), operator.diagnoses()), (0, 1));
}

#[tokio::test]
async fn a_run_that_was_killed_goes_on_under_its_own_id() {
    let id = "01JD0000000000000000000001";
    let left = vec![format!("/var/lib/etcd.rrecover-{id}"), format!("/var/lib/etcd.new-{id}")];
    let cluster = Cluster::new().off(2).off(3).host(1, |host| {
        (host.runs, host.data, host.leftovers) = (false, false, left);
    });
    let case = recover(cluster).broken(&[2, 3]).extra("rr_fence_confirmed=node2,node3");
    let ran = case.says(&[YES]).run().await;
    assert_eq!(ran.run_id, id, "{:?}", ran.result);
    assert!(ran.operator.heard("was interrupted; this run continues it"));
}

#[tokio::test]
async fn without_a_journal_nothing_is_begun() {
    let case = one_lost().says(&[YES]);
    let pool = case.cluster.pool();
    let (mut run, case, _operator) = case.load().unwrap();
    run.journals = Some(case.journals.path().join("hosts.ini"));
    let failure = run.play_on(pool).await.unwrap_err();
    assert!(failure.to_string().contains("journal cannot be written"), "{failure}");
    assert!(case.cluster.state().done.is_empty());
    assert!(case.cluster.state().hosts.values().all(|host| host.lock.is_empty()));
}

#[tokio::test]
async fn no_step_of_a_recovery_is_left_out() {
    let mut case = one_lost();
    case.selection.skip_tags = vec!["backup".to_owned()];
    let failure = case.load().err().expect("must be refused");
    assert!(failure.to_string().contains("`--skip-tags`"), "{failure}");
}

#[tokio::test]
async fn playbooks_of_two_purposes_do_not_share_a_run() {
    let mut case = one_lost();
    case.playbook.push_str("- decide: scale\n");
    let failure = case.load().err().expect("must be refused");
    assert!(failure.to_string().contains("another goal"), "{failure}");
}

#[tokio::test]
async fn nothing_is_decided_when_no_host_can_be_reached() {
    let ran = recover(Cluster::new().off(1).off(2).off(3)).run().await;
    assert!([3, 4].contains(&ran.code()), "{:?}", ran.result);
    assert_eq!((ran.done(), ran.operator.questions()), (Vec::new(), 0));
}

/// A playbook that rests on no decision.
fn plain(task: &str) -> Case {
    let mut case = recover(Cluster::new());
    case.playbook = format!("- hosts: etcd\n  gather_facts: false\n  tasks:\n    - {task}\n");
    case
}

#[tokio::test]
async fn a_plain_playbook_runs_without_lock_and_question() {
    let ran = plain("{name: Look, command: etcd-look}").run().await;
    assert_eq!(ran.code(), 0, "{:?}", ran.result);
    assert_eq!(ran.done(), ["look on node1", "look on node2", "look on node3"]);
    assert_eq!((ran.operator.questions(), ran.cluster.state().looks), (0, 0));
    assert!(ran.journal().contains("run_finished"));
}

#[tokio::test]
async fn the_events_of_a_run_come_in_their_order() {
    let ran = one_lost().says(&[YES]).run().await;
    let kinds = ran.operator.kinds();
    let at = |kind: &str| kinds.iter().position(|one| one == kind).unwrap_or(usize::MAX);
    let order = ["observed", "decided", "run_started", "task_started", "verified", "run_finished"];
    let places: Vec<usize> = order.iter().map(|kind| at(kind)).collect();
    assert!(places.is_sorted() && places[5] == kinds.len() - 1, "{kinds:?}");
}

#[test]
fn the_second_etcd_is_on_the_hosts_of_the_first_with_ports_and_files_of_its_own() {
    let case = || recover(Cluster::new().off(2)).broken(&[3]);
    assert!(case().session().for_events().unwrap().is_none());
    let first = case().extra("etcd_events_cluster_enabled=true").extra("etcd_data_dir=/data/etcd");
    let first = first.extra("etcd_env_file=/etc/etcd/etcd.env");
    let second = first.session().for_events().unwrap().unwrap();
    assert!(second.for_events().unwrap().is_none(), "there is no third one");
    let wanted = second.wanted("recover-control-plane", None).unwrap().for_events().unwrap();
    let line =
        |host: &WantedHost| format!("{} {} {}", host.member_name, host.peer_url, host.client_url);
    assert_eq!(
        wanted.hosts.iter().map(line).collect::<Vec<_>>(),
        [1, 2, 3]
            .map(|n| format!("etcd{n}-events https://10.0.0.{n}:2382 https://10.0.0.{n}:2383"))
    );
    assert_eq!(wanted.staying().count(), 2, "node3 is marked broken");
    let paths = second.paths("node1").unwrap();
    assert_eq!(paths.unit, "etcd-events");
    assert_eq!(paths.env_file, "/etc/etcd-events.env");
    assert_eq!(paths.data_dir, "/var/lib/etcd-events");
    let moved = first.extra("etcd_events_data_dir=/data/events").extra("etcd_snapshot=main.db");
    let moved = moved.session().for_events().unwrap().unwrap();
    assert_eq!(moved.paths("node1").unwrap().data_dir, "/data/events");
    let wanted = moved.wanted("recover-control-plane", None).unwrap();
    assert_eq!(wanted.snapshot, None, "what the first one is restored from");
}

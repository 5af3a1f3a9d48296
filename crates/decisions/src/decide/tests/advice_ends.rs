//! Tests that repeatedly following `next:` terminates, for every cluster of the decision tables.
//!
//! A run is simulated: the cluster takes the state that its decision promises.

use super::advice::{commands, diagnosis, every_lab, followed};
use super::decided;
use super::lab::{Lab, three};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::words::PLAY;

/// More commands than any of these clusters needs.
const MOST_STEPS: usize = 8;

/// The advice that was followed after a first recovery within `limit`, until there is none or only a person can go on.
fn follow(mut lab: Lab, limit: Option<&[&str]>) -> Result<Vec<String>, Vec<String>> {
    let run = |lab: Lab| match decided(&lab) {
        Ok(decision) => lab.after(&decision),
        Err(_) => lab,
    };
    lab = run(match limit {
        Some(hosts) => lab.limit(hosts),
        None => lab,
    });
    let mut advice = Vec::new();
    while advice.len() < MOST_STEPS {
        // A command in `next:` has the options that it names, and no limit.
        let wanted = &mut lab.wanted;
        (wanted.limit, wanted.snapshot, wanted.consent.restore_from) = (None, None, None);
        wanted.consent.trust_declared = false;
        let ways = diagnosis(&lab).ways;
        let Some(way) = ways.first() else { return Ok(advice) };
        advice.push(way.to_string());
        let way = &Remedy {
            what: way.what.replace("the etcd hosts", &lab.names().join(", ")),
            ..way.clone()
        };
        let Some(next) = followed(&lab, way) else { return Ok(advice) };
        let plays = commands(way).iter().any(|command| command.starts_with(PLAY));
        let next = if plays { run(next) } else { next };
        if (next.status(), next.wanted().hosts, &next.wanted.progress.started)
            == (lab.status(), lab.wanted().hosts, &lab.wanted.progress.started)
        {
            break;
        }
        lab = next;
    }
    Err(advice)
}

#[test]
fn following_next_ends_with_and_without_a_limit() {
    let mut endless = String::new();
    for (name, lab) in every_lab() {
        for limit in [None, Some(&["node1"][..]), Some(&["node1", "node2"])] {
            if let Err(advice) = follow(lab.clone(), limit) {
                endless += &format!("{name}, {limit:?}:\n    {}\n", advice.join("\n    "));
            }
        }
    }
    assert!(endless.is_empty(), "\n{endless}");
}

#[test]
fn a_dead_host_is_replaced_in_one_recovery_and_then_leaves_the_inventory() {
    let dead = three().dead("node3");
    assert_eq!(
        commands(&diagnosis(&dead).ways[1]),
        [
            "rrecover inventory mark-broken node3",
            "rrecover inventory add NEWHOST -g etcd --set ansible_host=ADDRESS",
            PLAY
        ]
    );
    let advice = follow(dead.declared("node3").fresh("node4"), None).unwrap();
    assert_eq!(
        advice,
        [
            "etcd has 3 members without node3, so take it out of the inventory: `rrecover inventory remove node3`"
        ]
    );
}

#[test]
fn a_stacked_member_is_replaced_by_a_control_plane() {
    let advice = commands(&diagnosis(&three().stacked().dead("node3")).ways[1]).join("\n");
    assert!(advice.contains("add NEWHOST -g kube_control_plane --set"), "{advice}");
}

#[test]
fn members_that_a_database_has_without_a_name_are_named() {
    let member =
        |id| rrecover_state::status::StoredMember { id, learner: true, ..Default::default() };
    let stored = [0xe2, 0xe3, 0x77].map(member).to_vec();
    let next = diagnosis(&three().etcd("node1", |etcd| etcd.stored.members = Some(stored))).next;
    assert!(
        next.contains("has the member 77, which was removed, and etcd2 and etcd3 as learners"),
        "{next}"
    );
}

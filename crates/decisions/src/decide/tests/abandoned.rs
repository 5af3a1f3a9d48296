//! Tests when a stopped cluster counts as given up.

use super::decision;
use super::lab::three;
use crate::guard::{Change, Guard};
use rrecover_base::etcd_data::DataTime;
use rrecover_state::status::{EtcdHost, RunMark, RunMarks, RunState, Unit};

/// Whether the guard lets a recovery give up node2 and node3. They were stopped 60 s ago, and node1 has served for 600 s.
fn is_given_up(change: fn(&mut EtcdHost)) -> bool {
    let lab = three().restored_on("node1").each(&["node2", "node3"], |lab, host| {
        lab.straggler(host).stopped_at(host, 2_000_000_000).etcd(host, |etcd| {
            (etcd.enabled, etcd.facts.system.now, etcd.facts.system.uptime) =
                (false, 1060, Some(900));
            etcd.stored.data_time = Some(DataTime { at: 1000, from_content: true });
            change(etcd);
        })
    });
    // It was restored by hand, so nothing shows that it has replaced the others.
    let lab = lab.etcd("node1", |etcd| {
        (etcd.running_for, etcd.marks) = (Some(600), RunMarks::default());
        etcd.config.as_mut().unwrap().token = "k8s_etcd".into();
    });
    let (wanted, status) = (lab.wanted(), lab.status());
    Guard::new(&wanted, &status).check(&wanted, &status, &Change::of(&decision(&lab))).is_ok()
}

#[test]
fn a_cluster_is_given_up_only_if_it_was_stopped_and_disabled_beside_the_other() {
    assert!(is_given_up(|_| ()));
    let others: [fn(&mut EtcdHost); 6] = [
        |etcd| etcd.enabled = true,
        |etcd| etcd.unit = Unit::Failed,
        |etcd| etcd.facts.system.uptime = Some(30),
        |etcd| etcd.facts.system.now = 1700,
        |etcd| etcd.stored.data_time = None,
        |etcd| {
            etcd.marks.last_run =
                Some(RunMark { state: RunState::Interrupted, ..RunMark::default() });
        },
    ];
    assert_eq!(others.map(is_given_up), [false; 6]);
    // Nothing ties node3, which was stopped long ago, to the cluster of node2.
    assert!(!is_given_up(|etcd| {
        if etcd.config.as_ref().unwrap().peer_urls.contains(&super::lab::peer(3)) {
            etcd.facts.system.now = 1700;
        }
    }));
}

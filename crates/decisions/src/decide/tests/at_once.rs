//! Tests whether all members are restored together, or one alone.

use super::decision;
use super::lab::{Lab, three};
use crate::decision::Restore;
use rrecover_state::status::EtcdHost;

fn restored(lab: &Lab) -> Restore {
    decision(lab).etcd.restore.expect("must restore")
}

#[test]
fn all_members_begin_at_once_unless_that_was_tried_in_vain() {
    let lab = || {
        let gone = |lab: Lab, host: &str| lab.reinstalled(host).declared(host);
        three().each(&["node2", "node3"], gone)
    };
    let alone = || three().each(&["node2", "node3"], |lab, host| lab.dead(host).declared(host));
    let together = restored(&lab());
    assert!(together.at_once && together.token.ends_with("-rr-RUN"), "{together:?}");
    assert_eq!(together.initial_cluster.split(',').count(), 3);
    assert!(
        restored(&lab().etcd("node1", |etcd| etcd.marks.undone_by = Some("OLD".into()))).at_once
    );

    let undone = restored(&lab().etcd("node2", |etcd| etcd.marks.undone_by = Some("RUN".into())));
    let cut_off = restored(&lab().set_aside("node1", "RUN").half_restored("node1", "RUN"));
    for alone in [undone, cut_off] {
        assert!(!alone.at_once && alone.token.ends_with("-rr-RUN-alone"), "{alone:?}");
        assert_eq!(alone.initial_cluster, format!("{}={}", alone.name, alone.peer_url));
    }
    let short = |etcd: &mut EtcdHost| etcd.data.free_bytes = Some(together.needs_free_bytes - 1);
    assert!(!restored(&lab().etcd("node3", short)).at_once, "one is short of room");
    assert!(!restored(&alone()).at_once, "nobody joins");
}

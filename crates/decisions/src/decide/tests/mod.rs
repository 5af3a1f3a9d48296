//! Tests the decision rules with tables: a cluster, the faults applied to it, and the expected decision.
//!
//! Each line of a [`cases!`] table is a separate test. An outcome is written as the verdict, then either the refusal's
//! rule, or the action with the hosts that are started, removed (by member name or id), retired, restored on and from,
//! joined (`~` as a learner) and kept, and the number of confirmations.
//!
//! Rules about how something is done are tested where it is done: one change of members at a time in
//! `etcd_member`, data that is moved and never deleted in `etcd_restore`, certificates removed by their
//! exact names in `pki`. A prefix such as `i_05_` or `s_02_` only groups tests.

mod abandoned;
mod advice;
mod advice_ends;
mod api_endpoint;
mod at_once;
mod authority;
mod embedded;
mod external;
mod follow;
mod health;
mod hold;
mod host_repairs;
mod join;
mod lab;
mod law;
mod moved;
mod openshift4;
mod quorum_kept;
mod quorum_lost;
mod rebuild;
mod remove;
mod renew;
mod restore;
mod resume;
mod salvage;
mod stacked;
mod tidy;
mod tool_sources;
mod upgrade;
mod words;

use super::decide;
use crate::decision::{Decision, JoiningMember, Refusal};
use lab::Lab;

/// One test for each line: a name, a cluster, the outcome. All clusters together are `labs`.
macro_rules! cases {
    ($($name:ident: $lab:expr => $outcome:expr;)*) => {
        pub(super) fn labs() -> Vec<(&'static str, $crate::decide::tests::lab::Lab)> {
            vec![$((stringify!($name), $lab)),*]
        }

        $(#[test]
        fn $name() {
            assert_eq!($crate::decide::tests::outcome(&$lab), $outcome);
        })*
    };
}
pub(crate) use cases;

/// Decides on a lab.
fn decided(lab: &Lab) -> Result<Decision, Box<Refusal>> {
    decide(&lab.wanted(), &lab.status())
}

/// The decision on a lab that must not be refused.
fn decision(lab: &Lab) -> Decision {
    decided(lab).expect("must not be refused")
}

/// The refusal on a lab that must be refused.
fn refusal(lab: &Lab) -> Refusal {
    *decided(lab).expect_err("must be refused")
}

/// The outcome in one line.
fn outcome(lab: &Lab) -> String {
    match decided(lab) {
        Err(refusal) => format!("{:?}: refuse {}", refusal.diagnosis.verdict, refusal.rule),
        Ok(decision) => {
            format!("{:?}: {}", decision.diagnosis.verdict, summary(&decision))
        }
    }
}

fn summary(decision: &Decision) -> String {
    let etcd = &decision.etcd;
    let member = |member: &JoiningMember| {
        format!("{}{}", member.host, if member.learner { "~" } else { "" })
    };
    let dead = etcd
        .dead
        .iter()
        .map(|dead| if dead.name.is_empty() { dead.id.clone() } else { dead.name.clone() });
    let seed = etcd.restore.iter().map(|restore| {
        let from = if restore.snapshot.is_some() { "snapshot" } else { &restore.source_dir };
        format!("{}({from})", restore.host)
    });
    let embedded = etcd.embedded.clone().unwrap_or_default();
    let mut text = format!("{:?}", decision.action).to_lowercase();
    let parts = [
        ("", etcd.start.clone()),
        ("-", dead.collect()),
        ("retire ", etcd.retire.clone()),
        ("on ", seed.chain(embedded.reset).collect()),
        ("+", etcd.joining.iter().map(member).chain(embedded.join).collect()),
        ("= ", etcd.promised.iter().map(|one| one.host.clone()).collect()),
    ];
    for (sign, names) in parts {
        if !names.is_empty() {
            text.push_str(&format!(" {sign}{}", names.join(",")));
        }
    }
    if !decision.confirm.is_empty() {
        text.push_str(&format!(" ?{}", decision.confirm.len()));
    }
    text.replace("/var/lib/etcd", "")
}

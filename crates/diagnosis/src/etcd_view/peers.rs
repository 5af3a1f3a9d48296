//! Checks whether members accept each other's certificates. Established connections keep working with a rejected
//! certificate, so this predicts what happens at a member's next restart.

use super::view::EtcdNode;
use crate::verdict::MemberVerdict;
use rrecover_state::status::PeerAnswer;
use rrecover_state::url::same_url;

/// Member `by` rejects the certificate of member `of`. Both are indexes into the list of nodes.
struct Refusal {
    by: usize,
    of: usize,
    expired: bool,
    reason: String,
}

/// Marks members that could not reconnect to their peers as unhealthy, and notes the skipped certificate checks.
pub(super) fn judge(nodes: &mut [EtcdNode<'_>]) {
    let refusals = refusals(nodes);
    let names: Vec<String> = nodes.iter().map(EtcdNode::label).collect();
    let unchecked: Vec<Vec<String>> = (0..nodes.len()).map(|at| unchecked(nodes, at)).collect();
    for (node, reasons) in nodes.iter_mut().zip(unchecked) {
        node.reasons.extend(reasons);
    }
    for (at, expired) in cut_off(&refusals, nodes) {
        let concerned = refusals.iter().filter(|one| one.by == at || one.of == at);
        let reasons = concerned.map(|one| {
            let (by, of) = (&names[one.by], &names[one.of]);
            format!("{by} does not accept the certificate of {of}: {}", one.reason)
        });
        let reasons: Vec<String> = reasons.collect();
        let node = &mut nodes[at];
        if node.healthy() {
            let text =
                "existing connections still work, but a restart will partition this etcd member";
            node.reasons = reasons;
            node.reasons.push(text.to_owned());
        } else {
            node.reasons.extend(reasons);
        }
        if node.healthy() || node.verdict == MemberVerdict::Unknown {
            node.verdict =
                if expired { MemberVerdict::CertExpired } else { MemberVerdict::CertMismatch };
        }
    }
}

/// Whether a member is running, and so connects to its peers.
fn runs(node: &EtcdNode<'_>) -> bool {
    let process = || node.etcd().is_some_and(|etcd| etcd.running_for.is_some());
    node.member.is_some() && (node.view.is_some() || process())
}

/// Returns the result of connecting from the member at index `at` to each running peer, with that peer's index.
fn answers<'s>(
    nodes: &'s [EtcdNode<'_>],
    at: usize,
) -> impl Iterator<Item = (usize, &'s PeerAnswer)> {
    let asked = nodes[at].etcd().filter(|_| runs(&nodes[at]));
    asked.into_iter().flat_map(|etcd| &etcd.peers.answers).filter_map(move |(url, answer)| {
        let is = |node: &EtcdNode<'_>| {
            let urls = node.member.iter().flat_map(|member| &member.peer_urls);
            runs(node) && urls.into_iter().any(|one| same_url(one, url))
        };
        let other = nodes.iter().position(is).filter(|other| *other != at)?;
        Some((other, answer))
    })
}

/// Returns the peer URLs that `node` cannot connect to, although their members answer on their own hosts.
pub(crate) fn unreachable_peers(nodes: &[EtcdNode<'_>], node: &EtcdNode<'_>) -> Vec<String> {
    let at = nodes.iter().position(|it| std::ptr::eq(it, node));
    let failed = at
        .into_iter()
        .flat_map(|at| answers(nodes, at))
        .filter(|(_, answer)| answer.is_unreachable());
    let listens = |it: &&EtcdNode<'_>| {
        it.etcd().is_some_and(|it| it.own_view.is_ok() || it.peers.list.is_some())
    };
    let peers = failed.map(|(other, _)| &nodes[other]).filter(listens);
    peers.filter_map(|it| it.member.as_ref()?.peer_urls.first().cloned()).collect()
}

/// Lists each certificate rejection once, preferring the more detailed reason given by the rejecting side.
fn refusals(nodes: &[EtcdNode<'_>]) -> Vec<Refusal> {
    let mut refusals = Vec::new();
    for at in 0..nodes.len() {
        refusals.extend(answers(nodes, at).filter_map(|(other, answer)| match answer {
            PeerAnswer::Distrusted { reason, expired } => {
                Some((0, Refusal { by: at, of: other, expired: *expired, reason: reason.clone() }))
            }
            PeerAnswer::Refused { reason, expired } => {
                Some((1, Refusal { by: other, of: at, expired: *expired, reason: reason.clone() }))
            }
            _ => None,
        }));
    }
    refusals.sort_by_key(|(told, one)| (one.by, one.of, *told));
    refusals.dedup_by_key(|(_, one)| (one.by, one.of));
    refusals.into_iter().map(|(_, one)| one).collect()
}

/// Returns the members that cause the rejections, each with whether its certificate has expired. Members with expired
/// certificates are picked first. Then the member with the most remaining conflicts is picked until none remain. A tie
/// goes to unhealthy members; if members are still tied, all of them are picked.
fn cut_off(refusals: &[Refusal], nodes: &[EtcdNode<'_>]) -> Vec<(usize, bool)> {
    let mut found: Vec<(usize, bool)> = Vec::new();
    for one in refusals.iter().filter(|one| one.expired) {
        if !found.contains(&(one.of, true)) {
            found.push((one.of, true));
        }
    }
    loop {
        let is_found = |at: usize| found.iter().any(|(one, _)| *one == at);
        let left = refusals.iter().filter(|one| !is_found(one.by) && !is_found(one.of));
        let mut pairs: Vec<(usize, usize)> =
            left.flat_map(|one| [(one.by, one.of), (one.of, one.by)]).collect();
        pairs.sort_unstable();
        pairs.dedup();
        let odds =
            |at: usize| (pairs.iter().filter(|(one, _)| *one == at).count(), !nodes[at].healthy());
        let Some(most) = pairs.iter().map(|(at, _)| odds(*at)).max() else { return found };
        let mut worst: Vec<usize> = pairs.iter().map(|(at, _)| *at).collect();
        worst.dedup();
        found.extend(worst.into_iter().filter(|at| odds(*at) == most).map(|at| (at, false)));
    }
}

/// Returns (peer index, reason) for each skipped certificate check between healthy member `at` and a healthy peer.
fn untried<'s>(nodes: &'s [EtcdNode<'_>], at: usize) -> impl Iterator<Item = (usize, &'s str)> {
    answers(nodes, at).filter_map(move |(other, answer)| match answer {
        PeerAnswer::NotChecked { reason } if nodes[at].healthy() && nodes[other].healthy() => {
            Some((other, reason.as_str()))
        }
        _ => None,
    })
}

/// Describes the peers that a healthy member was not checked against, in one sentence per reason.
fn unchecked(nodes: &[EtcdNode<'_>], at: usize) -> Vec<String> {
    let mut reasons: Vec<(&str, Vec<String>)> = Vec::new();
    for (other, reason) in untried(nodes, at) {
        let name = nodes[other].label();
        match reasons.iter_mut().find(|(known, _)| *known == reason) {
            Some((_, names)) => names.push(name),
            None => reasons.push((reason, vec![name])),
        }
    }
    let sentence = |(reason, names): (&str, Vec<String>)| {
        format!("certificates between this member and {} not checked: {reason}", names.join(", "))
    };
    reasons.into_iter().map(sentence).collect()
}

/// Describes the skipped certificate checks between healthy members; `None` if every pair was checked.
pub(crate) fn not_checked(nodes: &[EtcdNode<'_>]) -> Option<String> {
    let pairs = (0..nodes.len())
        .flat_map(|at| untried(nodes, at).map(move |(other, _)| (at.min(other), at.max(other))));
    let mut pairs: Vec<(usize, usize)> = pairs.collect();
    pairs.sort_unstable();
    pairs.dedup();
    let who = match pairs.as_slice() {
        [] => return None,
        [(one, other)] => format!("{} and {}", nodes[*one].label(), nodes[*other].label()),
        _ => "all members".to_owned(),
    };
    Some(format!("it was not checked whether {who} accept each other's certificates"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::etcd_diagnosis::diagnosis;
    use crate::etcd_view::EtcdView;
    use crate::verdict::{Diagnosis, Verdict};
    use rrecover_state::status::PeerFacts;
    use rrecover_state::status::{ClusterStatus, EtcdHost, HostStatus, Member, MemberView, Reach};
    use rrecover_state::wanted::WantedCluster;

    fn url(number: u64) -> String {
        format!("https://10.0.0.{number}:2380")
    }

    /// Healthy members of these numbers; `answer` is what the first is told by the second.
    fn seen(count: u64, answer: impl Fn(u64, u64) -> PeerAnswer) -> Diagnosis {
        let member = |id| Member {
            id,
            name: format!("etcd{id}"),
            peer_urls: vec![url(id)],
            ..Member::default()
        };
        let host = |id: u64| {
            let view = MemberView {
                cluster_id: 7,
                member_id: id,
                leader: Some(1),
                linearizable_read: true,
                members: Some((1..=count).map(member).collect()),
                ..MemberView::default()
            };
            let others = (1..=count).filter(|other| *other != id);
            let etcd = EtcdHost {
                own_view: Ok(view),
                peers: PeerFacts {
                    answers: others.map(|other| (url(other), answer(id, other))).collect(),
                    ..PeerFacts::default()
                },
                ..EtcdHost::default()
            };
            let reach = Reach::Reached;
            let status = HostStatus { etcd: Some(etcd), ..HostStatus::unseen(reach) };
            (format!("node{id}"), status)
        };
        let hosts = (1..=count).map(host).collect();
        let status = ClusterStatus { hosts, ..ClusterStatus::default() };
        diagnosis(&EtcdView::new(&WantedCluster::default(), &status), Vec::new())
    }

    fn distrusted(reason: &str, expired: bool) -> PeerAnswer {
        PeerAnswer::Distrusted { reason: reason.to_owned(), expired }
    }

    fn refused(reason: &str, expired: bool) -> PeerAnswer {
        PeerAnswer::Refused { reason: reason.to_owned(), expired }
    }

    fn verdicts(diagnosis: &Diagnosis) -> Vec<MemberVerdict> {
        diagnosis.findings.iter().map(|finding| finding.verdict).collect()
    }

    use MemberVerdict::{CertExpired, CertMismatch, Healthy};

    #[test]
    fn members_that_accept_each_other_are_healthy() {
        let diagnosis = seen(3, |_, _| PeerAnswer::Accepted);
        assert_eq!(verdicts(&diagnosis), [Healthy; 3]);
        assert_eq!(diagnosis.verdict, Verdict::Ok);
    }

    #[test]
    fn a_member_that_the_others_would_not_let_in_again_is_not_healthy() {
        let diagnosis = seen(3, |asks, asked| match (asks, asked) {
            (_, 3) => distrusted("another authority", false),
            (3, _) => refused("bad", false),
            _ => PeerAnswer::Accepted,
        });
        assert_eq!(verdicts(&diagnosis), [Healthy, Healthy, CertMismatch]);
        assert_ne!(diagnosis.verdict, Verdict::Ok);
        let reasons = &diagnosis.findings[2].reasons;
        let said = |by| format!("{by} does not accept the certificate of node3: another authority");
        assert_eq!(reasons[..2], [said("node1"), said("node2")]);
        assert_eq!(reasons.len(), 3, "each refusal once: {reasons:?}");
    }

    #[test]
    fn who_trusts_another_authority_than_all_others_is_at_fault() {
        let diagnosis = seen(3, |asks, _| match asks {
            1 => distrusted("another authority", false),
            _ => PeerAnswer::Accepted,
        });
        assert_eq!(verdicts(&diagnosis), [CertMismatch, Healthy, Healthy]);
    }

    #[test]
    fn an_expired_certificate_is_its_owners_fault_even_between_two() {
        let diagnosis = seen(2, |asks, _| match asks {
            1 => distrusted("it expired on 2026-01-01", true),
            _ => refused("it has expired", true),
        });
        assert_eq!(verdicts(&diagnosis), [Healthy, CertExpired]);
    }

    #[test]
    fn of_two_that_refuse_each_other_neither_is_healthy() {
        let diagnosis = seen(2, |_, _| distrusted("another authority", false));
        assert_eq!(verdicts(&diagnosis), [CertMismatch, CertMismatch]);
        let halves = seen(4, |asks, asked| match asks.abs_diff(asked) {
            2 => PeerAnswer::Accepted,
            _ => distrusted("another authority", false),
        });
        assert_eq!(verdicts(&halves), [CertMismatch; 4]);
    }

    #[test]
    fn a_pair_that_was_not_tried_is_named() {
        let diagnosis = seen(3, |asks, _| match asks {
            2 => PeerAnswer::NotChecked { reason: "sshd forbids tunnels".to_owned() },
            _ => PeerAnswer::Accepted,
        });
        let said = diagnosis.findings[1].reasons.last().unwrap();
        assert_eq!(
            said,
            "certificates between this member and node1, node3 not checked: sshd forbids tunnels"
        );
    }

    #[test]
    fn members_are_called_healthy_without_a_remark_only_when_all_pairs_answered() {
        let said = |untried: &'static [(u64, u64)]| {
            let diagnosis = seen(3, |asks, asked| {
                if untried.contains(&(asks, asked)) {
                    PeerAnswer::NotChecked { reason: "no answer".to_owned() }
                } else {
                    PeerAnswer::Accepted
                }
            });
            assert_eq!(diagnosis.verdict, Verdict::Ok);
            diagnosis.sentence
        };
        let healthy = "etcd is healthy: 3 of 3 voters healthy";
        assert_eq!(said(&[]), healthy);
        for pair in [&[(1, 2)][..], &[(2, 1)], &[(1, 2), (2, 1)]] {
            let but =
                "but it was not checked whether node1 and node2 accept each other's certificates";
            assert_eq!(said(pair), format!("{healthy}, {but}"));
        }
        let but = "but it was not checked whether all members accept each other's certificates";
        assert_eq!(said(&[(1, 2), (3, 1)]), format!("{healthy}, {but}"));
    }
}

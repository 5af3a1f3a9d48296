//! Evaluates the health of all members from one probe of their client URLs.

use rrecover_probe::etcd_json::{self, JsonError, MemberList};
use rrecover_state::quorum::{MAX_LAG, needed};
use rrecover_state::status::{Alarm, Member, MemberView};
use std::collections::BTreeSet;

/// The member list, with the status that each member reported.
#[derive(Debug, Clone)]
pub struct View {
    /// The cluster's id.
    pub cluster_id: u64,
    /// Every member of the list, learners included.
    pub members: Vec<Member>,
    /// The voters.
    pub voters: Vec<Voter>,
    /// Every alarm that is raised, by member id. They outlive their members.
    pub alarms: BTreeSet<(u64, Alarm)>,
    /// Status by client URL, of the members that answered.
    answers: Vec<(String, MemberView)>,
}

/// A voter, and whether it is healthy.
#[derive(Debug, Clone)]
pub struct Voter {
    /// Its entry in the list.
    pub member: Member,
    /// Why it is not healthy; `None` when it is.
    pub fault: Option<Fault>,
}

/// Why a voter is not healthy, as the end of a sentence that begins with its name.
#[derive(Debug, Clone)]
pub enum Fault {
    /// The database has reached its quota.
    Full(String),
    Other(String),
}

impl Voter {
    /// Its name and its fault; `None` if it is healthy.
    pub fn complaint(&self) -> Option<String> {
        let (Fault::Full(text) | Fault::Other(text)) = self.fault.as_ref()?;
        Some(format!("{} {text}", label(&self.member)))
    }
}

impl View {
    /// Puts the member list and the output of `look_script` together.
    pub(crate) fn read(list: MemberList, answers: &str) -> Result<Self, JsonError> {
        let mut healthy = Vec::new();
        let mut status = Vec::new();
        for line in answers.lines() {
            // A URL that answers nothing printed nothing: its member just does not count.
            match line.split_once('\t') {
                Some(("health", answer)) if answer.starts_with('[') => {
                    healthy.extend(etcd_json::endpoint_health(answer)?);
                }
                Some(("status", answer)) if answer.starts_with('[') => {
                    status.extend(etcd_json::endpoint_status(answer)?);
                }
                _ => {}
            }
        }
        let alarms: BTreeSet<(u64, Alarm)> =
            status.iter().flat_map(|(_, view)| view.alarms.iter().copied()).collect();
        let leader = status.iter().find_map(|(_, view)| view.leader);
        let applied = status.iter().map(|(_, view)| view.raft_applied_index).max().unwrap_or(0);
        let fault = |member: &Member| -> Option<Fault> {
            let other = |text: &str| Some(Fault::Other(text.to_owned()));
            let Some(url) = member.client_urls.first().filter(|_| member.started()) else {
                return other("has not started");
            };
            let Some((_, view)) = status.iter().find(|(endpoint, _)| endpoint == url) else {
                return other(&format!("does not answer at {url}"));
            };
            let health = healthy.iter().find(|health| &health.endpoint == url);
            if !health.is_some_and(|health| health.healthy) {
                return match health.and_then(|health| health.error.as_deref()) {
                    // etcdctl names alarms in its error.
                    Some(error) if error.contains(Alarm::NoSpace.word()) => {
                        Some(Fault::Full(error.to_owned()))
                    }
                    error => other(error.unwrap_or("failed a linearizable read")),
                };
            }
            if view.cluster_id != list.cluster_id || view.member_id != member.id {
                return other(&format!("is not the member that answers at {url}"));
            }
            if let Some((_, alarm)) = alarms.iter().find(|(id, _)| *id == member.id) {
                let fault = if *alarm == Alarm::NoSpace { Fault::Full } else { Fault::Other };
                return Some(fault(format!("has the alarm {}", alarm.word())));
            }
            if view.leader.is_none() || view.leader != leader {
                return other("does not follow the same leader as the others");
            }
            (view.raft_applied_index + MAX_LAG < applied)
                .then(|| Fault::Other("lags behind the other members".to_owned()))
        };
        let voters = list.members.iter().filter(|member| !member.learner);
        let voters =
            voters.map(|member| Voter { member: member.clone(), fault: fault(member) }).collect();
        let (cluster_id, members) = (list.cluster_id, list.members);
        Ok(Self { cluster_id, voters, members, alarms, answers: status })
    }

    /// The voters that are not healthy, each with its reason.
    pub fn faults(&self) -> Vec<String> {
        self.voters.iter().filter_map(Voter::complaint).collect()
    }

    /// Healthy voters but the one with this id.
    pub fn healthy_without(&self, id: u64) -> Vec<u64> {
        let healthy = self.voters.iter().filter(|voter| voter.fault.is_none());
        healthy.map(|voter| voter.member.id).filter(|healthy| *healthy != id).collect()
    }

    /// `Ok` when every voter is healthy.
    pub fn all_healthy(&self) -> Result<(), String> {
        let faults = self.faults();
        if self.voters.is_empty() {
            return Err("the cluster has no voting member".to_owned());
        }
        if faults.is_empty() { Ok(()) } else { Err(faults.join("; ")) }
    }

    /// `Ok` when every voter is healthy, or would be if etcd weren't full.
    pub fn all_healthy_or_full(&self) -> Result<(), String> {
        let faults = self.other_faults();
        if faults.is_empty() { Ok(()) } else { Err(faults.join("; ")) }
    }

    /// How many voters are healthy, or would be if etcd weren't full.
    pub fn healthy_or_full(&self) -> usize {
        self.voters.len() - self.other_faults().len()
    }

    /// `Ok` when there is quorum, or would be if etcd weren't full.
    pub fn quorum_or_full(&self) -> Result<(), String> {
        if self.healthy_or_full() >= needed(self.voters.len()) { Ok(()) } else { self.quorum() }
    }

    /// Faults, but not that etcd is full.
    fn other_faults(&self) -> Vec<String> {
        let others =
            self.voters.iter().filter(|voter| !matches!(voter.fault, Some(Fault::Full(_))));
        others.filter_map(Voter::complaint).collect()
    }

    /// `Ok` when there is quorum: enough voters are healthy.
    pub fn quorum(&self) -> Result<(), String> {
        let needed = needed(self.voters.len());
        let healthy = self.voters.len() - self.faults().len();
        if healthy >= needed {
            return Ok(());
        }
        Err(format!(
            "{healthy} of {} voters are healthy, {needed} are needed: {}",
            self.voters.len(),
            self.faults().join("; ")
        ))
    }

    /// The status that the member at this client URL reported.
    pub fn answer(&self, client_url: &str) -> Option<&MemberView> {
        self.answers.iter().find(|(url, _)| url == client_url).map(|(_, view)| view)
    }

    /// The leader's id.
    pub fn leader(&self) -> Option<u64> {
        self.answers.iter().find_map(|(_, view)| view.leader)
    }

    /// The leader's id and the raft term.
    pub(crate) fn reign(&self) -> Option<(u64, u64)> {
        self.answers.iter().find_map(|(_, view)| Some((view.leader?, view.raft_term)))
    }

    /// The status that the leader reported.
    pub fn leader_answer(&self) -> Option<&MemberView> {
        let leader = self.leader()?;
        self.answers.iter().map(|(_, view)| view).find(|view| view.member_id == leader)
    }

    /// The highest revision that a member showed.
    pub fn revision(&self) -> i64 {
        self.answers.iter().map(|(_, view)| view.revision).max().unwrap_or(0)
    }

    /// The member with this peer URL.
    pub fn by_peer(&self, peer_url: &str) -> Option<&Member> {
        self.members.iter().find(|member| has_peer(member, peer_url))
    }
}

/// A member's name, or its id when it never had one.
pub fn label(member: &Member) -> String {
    if member.started() { member.name.clone() } else { member.hex_id() }
}

/// Whether the member is reached by peers at this URL.
pub fn has_peer(member: &Member, peer_url: &str) -> bool {
    member.peer_urls.iter().any(|url| same_peer(url, peer_url))
}

/// Whether two URLs are the same: a trailing slash and letter case are ignored.
pub(crate) fn same_peer(one: &str, other: &str) -> bool {
    let plain = |url: &str| url.trim().trim_end_matches('/').to_ascii_lowercase();
    plain(one) == plain(other)
}

//! Adds a member and promotes it to a voter.

use super::newcomer::{Newcomer, STILL};
use super::{Change, add_words, describe, worth_another_try};
use crate::host_script::given;
use crate::{ModuleError, Outcome};
use rrecover_base::quote;
use rrecover_clients::etcdctl::{Answer, POLL, View, has_peer, label, pause};
use rrecover_probe::etcd_json;
use rrecover_state::status::Member;
use std::time::Duration;
use tokio::time::Instant;

/// A learner has caught up when it is at most this many entries behind the leader.
const IN_SYNC: u64 = 100;

/// The minimum time that a learner is given to catch up. A large database extends it.
const SYNC_FLOOR: Duration = Duration::from_secs(120);

/// The assumed transfer rate of a database, in bytes per second.
const SYNC_RATE: u64 = 5_000_000;

/// How long to wait for a started learner to serve clients, before considering a restart.
const UNHEARD: Duration = Duration::from_secs(2);

/// The size in bytes up to which a database loads quickly. A learner with a larger database is never restarted.
const QUICKLY_READ: i64 = 100_000_000;

impl Change<'_> {
    /// Adds the member. Succeeds without a change if an interrupted run already added it.
    pub(super) async fn add(&self) -> Result<Outcome, ModuleError> {
        let (name, url) = (self.member_name()?, self.peer_url()?);
        if self.context.check {
            return self.would_add(&name, &url).await;
        }
        let learner = self.args.boolean("learner", true)?;
        let mut paused = Duration::ZERO;
        loop {
            let view = self.etcdctl.view().await?;
            let view = view.map_err(|answer| answer.error("cannot read the member status"))?;
            if let Some(member) = view.by_peer(&url) {
                return Ok(describe(adopted(member), member, &view.members, &name));
            }
            nothing_pending(&view, &name, &url)?;
            let problem = match view.all_healthy() {
                Err(reason) => reason,
                Ok(()) => match self.add_to_list(learner).await? {
                    Ok(outcome) => return Ok(outcome),
                    // Another client added the member first. The retry accepts that member or refuses.
                    Err(Answer::Exists) => "another client just added this peer URL".to_owned(),
                    // A member ID is derived from the peer URL and the time in seconds, and the ID of a removed member
                    // is never reused. A retry in the next second gets a new ID.
                    Err(Answer::NotFound) => {
                        "a member with the same id was just removed".to_owned()
                    }
                    Err(answer) if worth_another_try(&answer) => answer.to_string(),
                    Err(answer) => return Err(answer.error(&format!("cannot add {name}"))),
                },
            };
            if !self.tries_again(&mut paused).await {
                let retries = self.retries;
                return Err(ModuleError::Failed(format!(
                    "cannot add {name} after {retries} retries: {problem}"
                )));
            }
        }
    }

    /// Returns the result of `add` in check mode. Earlier steps did not really run, so a current obstacle, such as lost
    /// quorum or a dead member, is reported but is not an error.
    async fn would_add(&self, name: &str, url: &str) -> Result<Outcome, ModuleError> {
        let (mut members, obstacle) = match self.etcdctl.view().await? {
            Ok(view) => match view.by_peer(url) {
                Some(member) => return Ok(describe(adopted(member), member, &view.members, name)),
                None => (view.members.clone(), view.all_healthy().err()),
            },
            Err(answer) => (Vec::new(), Some(answer.to_string())),
        };
        let own = Member { peer_urls: vec![url.to_owned()], ..Member::default() };
        members.push(own.clone());
        let text = match obstacle {
            None => format!("would add {name}"),
            Some(obstacle) => {
                format!("would add {name} after the earlier steps (now: {obstacle})")
            }
        };
        Ok(describe(Outcome::changed(text), &own, &members, name))
    }

    async fn add_to_list(&self, learner: bool) -> Result<Result<Outcome, Answer>, ModuleError> {
        let mut words = add_words(self.args, learner);
        words.extend(["-w".to_owned(), "json".to_owned()]);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let output = self.etcdctl.call(&words).await?;
        if !output.success() {
            return Ok(Err(Answer::of(&output)));
        }
        let added = etcd_json::member_add(&output.stdout_text())
            .map_err(|error| ModuleError::Failed(error.to_string()))?;
        let name = self.member_name()?;
        let kind = if learner { "learner" } else { "voter" };
        let outcome = Outcome::changed(format!("added {name} as a {kind}"));
        Ok(Ok(describe(outcome, &added.member, &added.members, &name)))
    }

    /// Waits for the learner to catch up, then promotes it. With the argument `host`, a stall fails the task early.
    pub(super) async fn promote(&self) -> Result<Outcome, ModuleError> {
        let begun = Instant::now();
        let mut end = begun + self.sync_time(0);
        let mut newcomer = match given(self.args, "host")? {
            Some(host) if !self.context.check => {
                Some(Newcomer::on(self.context, self.args, &host, STILL).await?)
            }
            _ => None,
        };
        let mut serves = true;
        loop {
            let (mut progress, mut unheard) = (String::new(), false);
            if let Some(newcomer) = &newcomer {
                serves = newcomer.serves(begun + UNHEARD).await;
            }
            let asked = |member: &Member| serves || !matches!(self.is_it(member), Ok(true));
            // Adding a voter to a one-member cluster breaks quorum until the new voter starts, so keep waiting if etcd
            // does not answer.
            let reason = match self.etcdctl.view_of(asked).await? {
                Ok(view) => {
                    let size = view.leader_answer().map_or(0, |leader| leader.db_size);
                    end = begun + self.sync_time(size);
                    if let Some(newcomer) = &mut newcomer {
                        newcomer.reads(size.unsigned_abs());
                    }
                    progress = self.progress(&view)?;
                    unheard = !serves && size <= QUICKLY_READ && self.is_unheard(&view)?;
                    match self.promote_once(&view).await? {
                        Ok(outcome) => return Ok(outcome),
                        Err(reason) => reason,
                    }
                }
                Err(answer) if self.context.check => {
                    let text = "would promote the learner once it has caught up";
                    return Ok(Outcome::changed(format!("{text}: {answer}")));
                }
                Err(answer) => answer.to_string(),
            };
            if let Some(newcomer) = &mut newcomer {
                if let Some(still) = newcomer.stands_still(&progress).await {
                    return Err(ModuleError::Failed(format!("{reason}; {still}")));
                }
                if unheard {
                    newcomer.wake().await;
                }
            }
            if Instant::now() + POLL > end {
                let waited = begun.elapsed().as_secs();
                return Err(ModuleError::Failed(format!(
                    "the learner was not promoted within {waited} s: {reason}; see `journalctl -u etcd` on the learner's host"
                )));
            }
            pause(begun).await;
        }
    }

    /// Returns whether the learner has published its name to the cluster but does not answer clients.
    fn is_unheard(&self, view: &View) -> Result<bool, ModuleError> {
        let unheard = |member: &Member| {
            let url = member.client_urls.first();
            member.learner && member.started() && url.is_some_and(|url| view.answer(url).is_none())
        };
        Ok(self.find(&view.members)?.is_some_and(unheard))
    }

    /// Returns a string that changes as the member progresses: whether it has started, and its applied index.
    fn progress(&self, view: &View) -> Result<String, ModuleError> {
        let Some(member) = self.find(&view.members)? else { return Ok(String::new()) };
        let answer = member.client_urls.first().and_then(|url| view.answer(url));
        Ok(format!("{} {:?}", member.started(), answer.map(|answer| answer.raft_applied_index)))
    }

    /// Promotes the learner if it has caught up. Otherwise the inner `Err` holds the reason to keep waiting.
    async fn promote_once(&self, view: &View) -> Result<Result<Outcome, String>, ModuleError> {
        let Some(member) = self.find(&view.members)? else {
            if self.context.check {
                return Ok(Ok(Outcome::changed("would promote the member after adding it")));
            }
            return Err(ModuleError::Failed(
                "the member to promote is not in the member list".to_owned(),
            ));
        };
        if !member.learner && member.started() {
            let outcome = Outcome::ok("the member is a voter");
            return Ok(Ok(describe(outcome, member, &view.members, &member.name)));
        }
        if self.context.check {
            return Ok(Ok(Outcome::changed(format!("would promote {}", label(member)))));
        }
        match behind(view, member) {
            Some(reason) => Ok(Err(reason)),
            None => Ok(self.promote_now(view, member).await?.map_err(|answer| answer.to_string())),
        }
    }

    /// Sends the promotion to the leader, because a follower would forward it without the client's credentials.
    async fn promote_now(
        &self,
        view: &View,
        member: &Member,
    ) -> Result<Result<Outcome, Answer>, ModuleError> {
        let leader = view.members.iter().find(|one| Some(one.id) == view.leader());
        let url =
            leader.filter(|_| view.leader_answer().is_some()).and_then(|it| it.client_urls.first());
        let at = url.map_or_default(|url| format!("ETCDCTL_ENDPOINTS={}\n", quote(url)));
        let promote = format!("{at}client member promote {}", member.hex_id());
        let output = self.etcdctl.script(&promote).output(self.context).await?;
        if !output.success() {
            let answer = Answer::of(&output);
            let later = matches!(answer, Answer::NotInSync) || worth_another_try(&answer);
            return if later {
                Ok(Err(answer))
            } else {
                Err(answer.error(&format!("cannot promote {}", label(member))))
            };
        }
        let list = self.etcdctl.must_members().await?;
        let Some(now) = list.members.iter().find(|one| one.id == member.id) else {
            return Err(ModuleError::Failed("the promoted member is no longer listed".to_owned()));
        };
        if now.learner {
            return Ok(Err(Answer::Other("the member is still listed as a learner".to_owned())));
        }
        let outcome = Outcome::changed(format!("promoted {} to a voter", label(now)));
        Ok(Ok(describe(outcome, now, &list.members, &now.name)))
    }

    /// Returns the learner's time limit to catch up: `deadline`, or else `retries` times the estimated transfer time.
    fn sync_time(&self, database_bytes: i64) -> Duration {
        if let Some(deadline) = self.deadline {
            return deadline;
        }
        let once = Duration::from_secs(database_bytes.unsigned_abs() / SYNC_RATE).max(SYNC_FLOOR);
        once * u32::try_from(self.retries.max(1)).unwrap_or(u32::MAX)
    }
}

fn adopted(member: &Member) -> Outcome {
    Outcome::ok(match (member.started(), member.learner) {
        (true, true) => "the member is already a learner",
        (true, false) => "the member is already a voter",
        (false, _) => "the member was already added but has not started yet",
    })
}

/// Refuses if another member has the same name, or is still joining: only one member may join at a time.
fn nothing_pending(view: &View, name: &str, url: &str) -> Result<(), ModuleError> {
    let others = || view.members.iter().filter(|member| !has_peer(member, url));
    let Some((other, what)) = others().find_map(|member| {
        let what = match () {
            () if !member.started() => "was added and has not started",
            () if member.learner => "is still a learner",
            () if member.name == name => "has the same name",
            () => return None,
        };
        Some((member, what))
    }) else {
        return Ok(());
    };
    Err(ModuleError::Refused {
        reason: format!(
            "{} ({}) {what}, so {name} is not added",
            other.peer_urls.join(","),
            other.hex_id()
        ),
        hint: "wait for that member to join, or remove it; see `rrecover diagnose`".to_owned(),
    })
}

/// Returns why the member cannot be promoted yet, or `None` if it can.
fn behind(view: &View, member: &Member) -> Option<String> {
    if !member.started() {
        return Some("the learner has not started".to_owned());
    }
    let Some(own) = member.client_urls.first().and_then(|url| view.answer(url)) else {
        return Some("the learner does not answer".to_owned());
    };
    let Some(leader) = view.leader_answer() else {
        return Some("the leader does not answer".to_owned());
    };
    let lag = leader.raft_applied_index.saturating_sub(own.raft_applied_index);
    (lag > IN_SYNC).then(|| format!("the learner is {lag} entries behind the leader"))
}

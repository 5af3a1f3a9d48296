//! Removes a member without endangering quorum.

use super::{Change, missing, worth_another_try};
use crate::{ModuleError, Outcome};
use rrecover_clients::etcdctl::{Answer, GOOD_POLLS, View, label};
use rrecover_state::quorum::keeps_quorum;
use std::time::Duration;

/// How long to wait for etcd to become healthy after a member was removed.
pub(super) const SETTLE: Duration = Duration::from_secs(60);

impl Change<'_> {
    /// Removes the member with exactly this ID, and waits until the remaining members are as healthy as before.
    /// Succeeds without a change if the member is not listed.
    pub(super) async fn remove(&self) -> Result<Outcome, ModuleError> {
        let id = self.id()?.ok_or_else(|| missing("id"))?;
        let list = match self.etcdctl.members().await? {
            Ok(list) => list,
            Err(answer) if self.context.check => {
                return Ok(Outcome::changed(format!("would remove member {id:x}: {answer}")));
            }
            Err(answer) => return Err(answer.error("cannot list the members")),
        };
        let Some(member) = list.members.iter().find(|member| member.id == id) else {
            return Ok(Outcome::ok("the member is not in the member list"));
        };
        let name = label(member);
        let stay = may_go(&self.others_first(id).await?, id)?;
        let outcome = Outcome::changed(format!("removed member {name} ({id:x})"));
        if self.context.check {
            return Ok(Outcome { msg: format!("would remove member {name} ({id:x})"), ..outcome });
        }
        self.remove_from_list(id).await?;
        let deadline = self.deadline.unwrap_or(SETTLE);
        self.etcdctl
            .settle(deadline, GOOD_POLLS, |view| is_gone_and_healthy(view, id, &stay))
            .await?;
        Ok(outcome)
    }

    /// Reads the members' health. The member to remove is only queried if another voter is unhealthy.
    async fn others_first(&self, id: u64) -> Result<View, ModuleError> {
        let unread = |answer: Answer| answer.error("cannot read the member status");
        let others = self.etcdctl.view_of(|member| member.id != id).await?.map_err(unread)?;
        let voters = others.voters.iter().filter(|voter| voter.member.id != id).count();
        if others.healthy_without(id).len() == voters {
            return Ok(others);
        }
        self.etcdctl.view().await?.map_err(unread)
    }

    pub(super) async fn remove_from_list(&self, id: u64) -> Result<(), ModuleError> {
        let hex = format!("{id:x}");
        let mut paused = Duration::ZERO;
        loop {
            let output = self.etcdctl.call(&["member", "remove", &hex]).await?;
            if output.success() {
                return Ok(());
            }
            let answer = Answer::of(&output);
            if answer == Answer::NotFound {
                return Ok(());
            }
            if !worth_another_try(&answer) || !self.tries_again(&mut paused).await {
                return Err(answer.error(&format!("cannot remove member {hex}")));
            }
        }
    }
}

/// Refuses a removal that would break quorum or remove the last voter. Returns the healthy members that remain.
pub(super) fn may_go(view: &View, id: u64) -> Result<Vec<u64>, ModuleError> {
    let refuse = |reason: String| {
        Err(ModuleError::Refused {
            reason,
            hint: "run `rrecover diagnose` and fix what it reports first".to_owned(),
        })
    };
    let stay = view.healthy_without(id);
    let Some(goes) = view.voters.iter().find(|voter| voter.member.id == id) else {
        // A learner has no vote, so it can always be removed.
        return Ok(stay);
    };
    let others = view.voters.len() - 1;
    if others == 0 {
        return refuse("the last voter cannot be removed (I-07)".to_owned());
    }
    if !keeps_quorum(view.voters.len(), stay.len()) {
        return refuse(format!(
            "without {} only {} of {others} voters would be healthy, which is not a quorum (I-05)",
            label(&goes.member),
            stay.len()
        ));
    }
    if goes.fault.is_none() && stay.len() < others {
        return refuse(format!(
            "cannot remove the healthy member {} while other members are unhealthy (I-05): {}",
            label(&goes.member),
            view.faults().join("; ")
        ));
    }
    Ok(stay)
}

pub(super) fn is_gone_and_healthy(view: &View, id: u64, stay: &[u64]) -> Result<(), String> {
    if view.members.iter().any(|member| member.id == id) {
        return Err(format!("member {id:x} is still in the member list"));
    }
    view.quorum()?;
    let lost = view
        .voters
        .iter()
        .filter(|voter| stay.contains(&voter.member.id) && voter.fault.is_some())
        .map(|voter| label(&voter.member));
    let lost: Vec<String> = lost.collect();
    if lost.is_empty() { Ok(()) } else { Err(format!("no longer healthy: {}", lost.join(", "))) }
}

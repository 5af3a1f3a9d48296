//! Rolls back the addition of a member that failed to join.

use super::Change;
use super::remove::{SETTLE, may_go};
use crate::{ModuleError, Outcome};
use rrecover_clients::etcdctl::{Answer, GOOD_POLLS, View, has_peer, label};
use rrecover_state::status::Member;

impl Change<'_> {
    /// Removes the member with the task's `peer_url`, unless it is healthy or needed for quorum. The result has
    /// `withdrawn` (whether the member is gone) and `msg` (why it remains). An unhealthy cluster does not fail this
    /// step, because the caller already has a failure to report.
    pub(super) async fn withdraw(&self) -> Result<Outcome, ModuleError> {
        let url = self.peer_url()?;
        let stays = |why: String| Outcome::default().saying(why).with("withdrawn", false);
        let view = match self.etcdctl.view().await? {
            Ok(view) => view,
            Err(Answer::NoQuorum) => return Ok(stays(self.no_quorum())),
            Err(answer) => {
                return Ok(stays(format!(
                    "the member list cannot be read: {answer}. See `rrecover diagnose`"
                )));
            }
        };
        let Some(member) = view.by_peer(&url) else {
            return Ok(Outcome::ok("the member was never added").with("withdrawn", true));
        };
        let (id, name) = (member.id, self.called(member));
        if is_healthy_voter(&view, &url) {
            return Ok(stays(format!("{name} is healthy, so it was not removed")));
        }
        // etcd 3.4 lists its members even without quorum.
        if view.quorum().is_err() {
            return Ok(stays(self.no_quorum()));
        }
        let others = match may_go(&view, id) {
            Ok(others) => others,
            Err(error) => return Ok(stays(format!("{name} stays in the member list: {error}"))),
        };
        let outcome = Outcome::changed(format!("removed {name}, which failed to join"));
        if self.context.check {
            return Ok(outcome.with("withdrawn", true));
        }
        self.remove_from_list(id).await?;
        let gone = |view: &View| super::remove::is_gone_and_healthy(view, id, &others);
        self.etcdctl.settle(self.deadline.unwrap_or(SETTLE), GOOD_POLLS, gone).await?;
        Ok(outcome.with("withdrawn", true))
    }

    fn no_quorum(&self) -> String {
        let name = self.member_name().unwrap_or_else(|_| "the new member".to_owned());
        format!(
            "etcd has no quorum until {name} runs, so the member list cannot change. No data is lost. Get that \
             member to start, or run `rrecover play recover-control-plane` to continue without that member"
        )
    }

    /// Returns the member's name for messages, or the task's `name` if the member never started.
    fn called(&self, member: &Member) -> String {
        let given = self.member_name().ok();
        given.filter(|_| !member.started()).unwrap_or_else(|| label(member))
    }
}

fn is_healthy_voter(view: &View, url: &str) -> bool {
    view.voters.iter().any(|voter| has_peer(&voter.member, url) && voter.fault.is_none())
}

//! Asks the operator to confirm a recovery decision, and checks that the decision has not changed since.

use super::operator::{Answer, Operator};
use super::run::Run;
use rrecover_base::error::{Failure, Kind};
use rrecover_decisions::decide::refused_unattended;
use rrecover_decisions::decision::{Action, Decision, Refusal};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_report as report;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use std::sync::atomic::{AtomicBool, Ordering};

/// Whether two decisions plan the same actions on the same hosts. Ignores revisions and sizes, which keep changing.
pub(super) fn same_way(shown: &Decision, now: &Decision) -> bool {
    let way = |decision: &Decision| {
        let etcd = decision.etcd.clone();
        let restore =
            etcd.restore.map(|one| (one.host, one.source_dir, one.snapshot, one.data_dir));
        let who = (etcd.dead, etcd.joining, etcd.readdress, etcd.promised);
        let lists = (etcd.start, etcd.retire, who);
        let kube = decision.kube.clone();
        let kube = kube.map(|kube| {
            (kube.remove, kube.reset, kube.stop, kube.joining, kube.forget, kube.renew)
        });
        (
            decision.action,
            restore,
            lists,
            (decision.rebuild.clone(), decision.repairs.clone()),
            (etcd.forget_certificates_of, etcd.salvage, etcd.release),
            kube,
        )
    };
    way(shown) == way(now)
}

/// Builds the failure for a run that stops early. `changed` is true if an earlier round may have changed hosts.
pub(super) fn ended(changed: bool, message: impl Into<String>) -> Failure {
    let (kind, so_far) = if changed {
        let stays = "the changes made so far remain in place; etcd's old data is preserved";
        (Kind::Unverified, stays)
    } else {
        (Kind::Refused, "nothing was changed")
    };
    Failure::new(kind, message).hint(so_far)
}

/// Converts a safety rule's [`Refusal`] into a [`Failure`] that also says whether the run has changed anything.
pub(super) fn refused(refusal: &Refusal, changed: bool) -> Failure {
    let mut failure = ended(changed, format!("refused ({}): {}", refusal.rule, refusal.reason));
    failure.causes.clone_from(&refusal.evidence);
    failure.hints.extend(refusal.way_out.iter().cloned());
    failure
}

/// Builds the failure for a Ctrl-C that was pressed while nothing was running on any host.
pub(super) fn interrupted(changed: bool) -> Failure {
    Failure { kind: Kind::Interrupted, chosen: true, ..ended(changed, "Interrupted") }
}

/// A confirmation prompt, and the details for the error that is reported if there is no terminal.
pub(super) struct Question {
    /// The lines that the operator confirms.
    pub(super) about: Vec<String>,
    /// Whether the run has already changed hosts.
    pub(super) changed: bool,
    /// The reason why `--yes` would be refused for this prompt, and the alternatives.
    pub(super) unattended: Option<(String, Vec<Remedy>)>,
}

impl Question {
    /// Returns `Ok` only if the operator answered yes. `answer` is `None` if there was no terminal to prompt on.
    pub(super) fn answered(self, answer: Option<Answer>) -> Result<(), Failure> {
        match answer {
            Some(Answer::Yes) => Ok(()),
            Some(Answer::No) => Err(Failure { chosen: true, ..ended(self.changed, "Cancelled") }),
            Some(Answer::Interrupted) => Err(interrupted(self.changed)),
            None => Err(self.unasked()),
        }
    }

    /// Explains how to proceed without a terminal. Never suggests a `--yes` that would be refused.
    fn unasked(self) -> Failure {
        let message = "this operation needs confirmation, and there is no terminal to ask on";
        let mut failure = ended(self.changed, message);
        failure.causes = self.about;
        let Some((reason, ways)) = self.unattended else {
            return failure.hint("to confirm the operation, use `--yes`");
        };
        failure.causes.push(reason);
        // Adds `--yes` to each suggested option. Without it, the next run would stop at the same prompt.
        let with_yes = |way: Remedy| {
            let yes = if way.command.starts_with('-') { "--yes " } else { "" };
            Remedy { command: format!("{yes}{}", way.command), ..way }
        };
        failure.hints.extend(ways.into_iter().map(|way| with_yes(way).to_string()));
        failure.hint("or run the command in a terminal, and answer the question")
    }
}

impl Run {
    /// Asks for confirmation unless `--yes` or `--check` is set. Returns whether the operator was prompted.
    pub(super) async fn confirm(&self, mut question: Question) -> Result<bool, Failure> {
        if self.options.yes || self.options.check {
            return Ok(false);
        }
        if let Some(first) = question.about.first_mut() {
            *first = self.session.about_cluster(first);
        }
        let answer = self.operator.ask_yes(&question.about).await;
        question.answered(answer)?;
        Ok(true)
    }
}

/// Whether a decision needs confirmation. A decision that only starts or adds members is harmless and needs none.
pub(super) fn needs_a_yes(decision: &Decision) -> bool {
    let harmless = matches!(decision.action, Action::Join | Action::Follow);
    let asks = decision.action != Action::Start && (!harmless || !decision.confirm.is_empty());
    asks || !decision.repairs.is_empty()
}

/// Builds the confirmation prompt for a decision. If `--yes` would be refused, the prompt includes the reason.
pub(super) fn question(
    decision: &Decision,
    wanted: &WantedCluster,
    status: &ClusterStatus,
    changed: bool,
) -> Question {
    Question {
        about: vec![report::question(decision)],
        changed,
        unattended: refused_unattended(wanted, status),
    }
}

/// Waits for a Ctrl-C that is pressed before any task has started on the hosts.
pub(super) async fn left_before(begun: &AtomicBool, operator: &dyn Operator) {
    loop {
        operator.interrupts().await;
        if !begun.load(Ordering::Relaxed) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn question(changed: bool) -> Question {
        Question { about: vec!["Remove etcd3 (node3)".to_owned()], changed, unattended: None }
    }

    #[test]
    fn only_a_run_that_has_changed_nothing_says_so() {
        for answer in [Some(Answer::No), None] {
            let first = question(false).answered(answer).unwrap_err();
            assert_eq!(first.kind.exit_code(), 3);
            assert_eq!(first.hints[0], "nothing was changed");
            // In a second round members were started already.
            let second = question(true).answered(answer).unwrap_err();
            assert_eq!(second.kind.exit_code(), 6);
            assert!(second.hints[0].starts_with("the changes made so far remain"), "{second}");
        }
        assert!(question(true).answered(Some(Answer::Yes)).is_ok());
    }

    #[test]
    fn a_no_is_no_error_and_ctrl_c_ends_with_5() {
        let no = question(false).answered(Some(Answer::No)).unwrap_err();
        assert_eq!(no.to_string(), "Cancelled: nothing was changed");
        let interrupted = question(false).answered(Some(Answer::Interrupted)).unwrap_err();
        assert_eq!(interrupted.to_string(), "Interrupted: nothing was changed");
        assert_eq!(interrupted.kind.exit_code(), 5);
    }

    #[test]
    fn y_and_yes_count_in_any_letter_case() {
        for yes in ["y\n", "Y", "yes", " YES \r\n"] {
            assert_eq!(Answer::of(yes), Answer::Yes, "{yes:?}");
        }
        for no in ["", "\n", "n", "no", "yes please", "yep"] {
            assert_eq!(Answer::of(no), Answer::No, "{no:?}");
        }
    }

    #[test]
    fn a_yes_that_would_be_refused_is_not_advised() {
        let plain = question(false).answered(None).unwrap_err();
        assert!(plain.hints.iter().any(|hint| hint.contains("`--yes`")), "{plain}");
        let way = Remedy::from("if it is off").by("-e rr_fence_confirmed=node3");
        let refused = ("node3 cannot be looked at".to_owned(), vec![way]);
        let asked = Question { unattended: Some(refused), ..question(false) };
        let failure = asked.answered(None).unwrap_err();
        assert!(!failure.to_string().contains("`--yes`"), "{failure}");
        assert!(failure.hints[1].contains("`--yes -e rr_fence_confirmed=node3`"), "{failure}");
    }
}

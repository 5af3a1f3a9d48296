//! Defines the interface through which a run talks to the person or program that started it.

use super::run::RunOptions;
use async_trait::async_trait;
use rrecover_decisions::decision::Decision;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_playbook::exec::EventSink;
use rrecover_playbook::plan::Plan;

/// Receives a run's events, displays its plan, and answers its prompts.
#[async_trait]
pub trait Operator: EventSink {
    /// Shows the steps of a plan.
    fn plan(&self, plan: &Plan);

    /// Shows the decision just before the confirmation prompt. `planned` is true if the plan was just shown.
    fn decision(&self, decision: &Decision, planned: bool);

    /// Reports, before the run starts, that all playbooks are built in. The output may then omit individual steps.
    fn built_in(&self, _options: RunOptions) {}

    /// Shows a round's plan and decision before they run. `first` is true in the run's first round.
    fn propose(&self, plan: &Plan, decision: Option<&Decision>, first: bool) {
        if first {
            self.plan(plan);
        }
        if let Some(decision) = decision {
            self.decision(decision, first);
        }
    }

    /// Shows a progress message while no task is running, for example during a probe.
    fn busy(&self, _with: &str) {}

    /// Shows the diagnosis that explains a refusal.
    fn diagnosis(&self, diagnosis: &Diagnosis);

    /// Asks the operator to confirm these lines; `None` if there is no terminal to ask on.
    async fn ask_yes(&self, about: &[String]) -> Option<Answer>;

    /// Whether a prompt is open. Ctrl-C then cancels the prompt.
    fn is_asking(&self) -> bool;

    /// Prompts for a line of text, without echo if it is secret; `None` if there is no terminal to ask on.
    fn ask_text(&self, prompt: &str, secret: bool) -> Option<String>;

    /// Waits until Ctrl-C is pressed.
    async fn interrupts(&self);

    /// Shows the last line of a run's output. Machine-readable output omits it, so that `run_finished` stays last.
    fn last_line(&self, _text: &str) {}

    /// Sends a notice that matters only for an audit.
    fn detail(&self, message: String) {
        self.send(rrecover_playbook::event::Event::Notice { message });
    }

    /// Periodically reports slow tasks until the run ends.
    async fn watch(&self) {}
}

/// The operator's answer to a confirmation prompt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// The operator confirmed.
    Yes,
    /// Any answer other than yes.
    No,
    /// The operator pressed Ctrl-C.
    Interrupted,
}

impl Answer {
    /// Parses an answer. Only `y` and `yes`, in any letter case, confirm.
    pub fn of(line: &str) -> Self {
        let word = line.trim().to_ascii_lowercase();
        if ["y", "yes"].contains(&word.as_str()) { Self::Yes } else { Self::No }
    }
}

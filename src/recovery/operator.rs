//! Who started a run and watches it.

use super::run::RunOptions;
use crate::cluster::decision::{Decision, Diagnosis};
use crate::exec::EventSink;
use crate::plan::Plan;
use async_trait::async_trait;

/// Hears what happens, is shown what is to be done, and answers questions.
#[async_trait]
pub trait Operator: EventSink {
    /// Shows the steps of a plan.
    fn plan(&self, plan: &Plan);

    /// Shows what was decided, right above the question about it; `planned` says that the plan stands above.
    fn decision(&self, decision: &Decision, planned: bool);

    /// Is told beforehand that all playbooks are built in, so that people need not be shown every step.
    fn built_in(&self, _options: RunOptions) {}

    /// Shows what a round is about to do, and the decision that it rests on; `first` is the run's first round.
    fn propose(&self, plan: &Plan, decision: Option<&Decision>, first: bool) {
        if first {
            self.plan(plan);
        }
        if let Some(decision) = decision {
            self.decision(decision, first);
        }
    }

    /// Shows people what the run is doing between its tasks.
    fn busy(&self, _with: &str) {}

    /// Shows what a refusal rests on.
    fn diagnosis(&self, diagnosis: &Diagnosis);

    /// Asks for a yes to these lines; `None` when nobody can be asked.
    async fn ask_yes(&self, about: &[String]) -> Option<Answer>;

    /// Whether Ctrl-C is an answer to a question now.
    fn is_asking(&self) -> bool;

    /// Asks for a line of text, which is not shown if it is secret; `None` when nobody can be asked.
    fn ask_text(&self, prompt: &str, secret: bool) -> Option<String>;

    /// Comes back when Ctrl-C is pressed.
    async fn interrupts(&self);

    /// Shows people the last line of a run. Programs do not get it: for them, `run_finished` is last.
    fn last_line(&self, _text: &str) {}

    /// Says now and then what takes long, for as long as the run goes on.
    async fn watch(&self) {}
}

/// What the operator said to a question.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// Go on.
    Yes,
    /// Anything else.
    No,
    /// Ctrl-C.
    Interrupted,
}

impl Answer {
    /// `y` and `yes` count, in any letter case.
    pub fn of(line: &str) -> Self {
        let word = line.trim().to_ascii_lowercase();
        if ["y", "yes"].contains(&word.as_str()) { Self::Yes } else { Self::No }
    }
}

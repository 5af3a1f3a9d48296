//! Implements `vars_prompt`, with which a playbook asks the operator for values before the run.

use super::run::Run;
use rrecover_base::error::{Failure, Problem};
use rrecover_base::redact::Secret;
use rrecover_playbook::playbook::Prompt;
use serde_json::Value;

/// The maximum number of attempts at a prompt with `confirm`. An attempt fails if the two entries differ.
const TRIES: usize = 3;

impl Run {
    /// Prompts for each `vars_prompt` variable that `-e` does not set. This happens before any host is contacted.
    pub(super) fn ask(&mut self) -> Result<(), Failure> {
        let mut playbooks = std::mem::take(&mut self.playbooks);
        for playbook in &mut playbooks {
            playbook.ask(|prompt| self.answer(prompt))?;
        }
        self.playbooks = playbooks;
        Ok(())
    }

    /// Uses every prompt's default without asking. Commands that run no tasks call this.
    pub fn ask_nothing(&mut self) {
        for playbook in &mut self.playbooks {
            // Cannot fail, because no prompt is shown.
            let _ = playbook
                .ask(|prompt| Ok::<_, Failure>(Some(prompt.default.clone().unwrap_or_default())));
        }
    }

    fn answer(&mut self, prompt: &Prompt) -> Result<Option<Value>, Failure> {
        if self.session.inventory.extra_vars().contains_key(&prompt.name) {
            return Ok(None);
        }
        for _ in 0..TRIES {
            let Some(answer) = self.read(prompt, "") else { return default(prompt) };
            if answer.is_empty() {
                return default(prompt);
            }
            let same = !prompt.confirm || self.read(prompt, "confirm ").as_ref() == Some(&answer);
            if same {
                return Ok(Some(Value::from(answer)));
            }
            self.notice("the two values do not match");
        }
        let problem = format!("the two entries for `{}` did not match", prompt.name);
        Err(Problem::at(prompt.location.clone(), problem).into())
    }

    /// Reads one answer; `None` if there is no terminal to ask on.
    fn read(&mut self, prompt: &Prompt, word: &str) -> Option<String> {
        let default = prompt.default.as_ref().map(|default| match default.as_str() {
            Some(text) => format!(" [{text}]"),
            None => format!(" [{default}]"),
        });
        let question = format!("{word}{}{}: ", prompt.prompt, default.unwrap_or_default());
        let answer = self.operator.ask_text(&question, prompt.private)?;
        if prompt.private {
            self.session.redactor.add(&Secret::new(answer.as_str()));
        }
        Some(answer)
    }
}

/// Returns the prompt's default, which replaces an empty or missing answer. Fails if the prompt has no default.
fn default(prompt: &Prompt) -> Result<Option<Value>, Failure> {
    if let Some(default) = &prompt.default {
        return Ok(Some(default.clone()));
    }
    let problem = format!("`{}` needs a value, and there is no terminal to ask on", prompt.name);
    Err(Problem::at(prompt.location.clone(), problem)
        .hint(format!("set the variable with `-e {}=VALUE`", prompt.name))
        .into())
}

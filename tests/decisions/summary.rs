//! Decisions and plans as short text, in which a reviewer can read a change.

use rrecover_decisions::decision::{Action, Decision, Refusal};
use rrecover_playbook::plan::{Plan, PlannedPlay, PlannedTask, Settled};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The text of one snapshot.
#[derive(Default)]
pub(crate) struct Summary {
    text: String,
    /// The titles of the cases so far.
    cases: Vec<String>,
    /// Each list of tasks so far, with the case that shows it.
    shown: BTreeMap<String, String>,
}

impl Summary {
    /// Starts a case, unless there was one with this title.
    pub(crate) fn case(&mut self, title: &str) -> bool {
        let is_new = !self.cases.iter().any(|known| known == title);
        if is_new {
            self.text += &format!("\n# {title}\n");
            self.cases.push(title.to_owned());
        }
        is_new
    }

    pub(crate) fn line(&mut self, label: &str, text: &str) {
        self.text += &format!("{label}: {text}\n");
    }

    pub(crate) fn refusal(&mut self, refusal: &Refusal) {
        let label = format!("{:?}, refused ({})", refusal.diagnosis.verdict, refusal.rule);
        self.line(&label, &refusal.reason);
    }

    /// Adds a decision. Returns whether it has anything to do; only then are its details shown.
    pub(crate) fn decision(&mut self, decision: &Decision) -> bool {
        self.text += &format!("{:?}, action {:?}\n", decision.diagnosis.verdict, decision.action);
        for (label, lines) in [("warning", &decision.warnings), ("confirm", &decision.confirm)] {
            for line in lines {
                self.line(label, line);
            }
        }
        if decision.action == Action::Nothing {
            return false;
        }
        let mut etcd = json!(decision.etcd);
        // Their URLs are the inventory's, and would be most of the text.
        etcd["promised"] = decision.etcd.promised.iter().map(|one| one.host.as_str()).collect();
        for (part, fields) in [("etcd", etcd), ("kube", json!(decision.kube))] {
            for (field, value) in fields.as_object().into_iter().flatten() {
                if let Some(text) = compact(value) {
                    self.line(&format!("{part}.{field}"), &text);
                }
            }
        }
        for host in &decision.rebuild {
            self.line("rebuild", &compact(&json!(host)).unwrap());
        }
        true
    }

    /// Adds the plays that have something to do. A list of tasks is shown only the first time.
    pub(crate) fn plan(&mut self, plan: &Plan) {
        for play in &plan.plays {
            let batches: Vec<String> = play.batches.iter().map(|batch| batch.join(" ")).collect();
            let hosts = play.undecided_hosts.clone().unwrap_or_else(|| batches.join(", then "));
            let tasks: String =
                play.tasks().into_iter().filter_map(|one| task(one, play)).collect();
            if hosts.is_empty() || tasks.is_empty() {
                continue;
            }
            self.text += &format!("> {} [{hosts}]", play.name);
            if let Some(case) = self.shown.get(&tasks) {
                self.text += &format!(", tasks as in `{case}`\n");
            } else {
                self.text += &format!("\n{tasks}");
                self.shown.insert(tasks, self.cases.last().unwrap().clone());
            }
        }
    }

    pub(crate) fn into_text(self) -> String {
        self.text
    }
}

/// The line of a task, unless all hosts skip it: `!` is destructive, and `?` depends on an earlier result. Hosts are
/// listed where they are not all of the play's, and `@` is the host that the task is delegated to.
fn task(task: &PlannedTask, play: &PlannedPlay) -> Option<String> {
    let runs: Vec<_> = task.hosts.iter().filter(|on| on.condition != Settled::Now(false)).collect();
    if runs.is_empty() && !task.hosts.is_empty() {
        return None;
    }
    let mut line = format!("  {} {}", if task.destructive { '!' } else { '-' }, task.name);
    if runs.iter().any(|on| on.condition != Settled::Now(true)) {
        line += " ?";
    }
    if runs.len() < play.hosts().count() {
        let hosts: Vec<&str> = runs.iter().map(|on| on.host.as_str()).collect();
        line += &format!(" [{}]", hosts.join(" "));
    }
    let mut delegates: Vec<&str> = runs.iter().filter_map(|on| on.delegate.as_deref()).collect();
    delegates.dedup();
    line.extend(delegates.iter().map(|host| format!(" @{host}")));
    // Only where it names a unit, which differs between distributions.
    let undo = task.undo.iter().filter(|undo| undo.contains("systemctl"));
    let undo = undo.map(|undo| format!("; undo: {undo}")).collect::<Vec<_>>().concat();
    Some(format!("{line} ({}){undo}\n", task.module))
}

/// JSON without quotes and without what is null, false or empty, so that a new field that is unset changes nothing.
fn compact(value: &Value) -> Option<String> {
    let joined = |parts: Vec<String>| Some(parts.join(", ")).filter(|text| !text.is_empty());
    match value {
        Value::Null | Value::Bool(false) => None,
        Value::String(text) => Some(text.clone()).filter(|text| !text.is_empty()),
        Value::Array(items) => {
            joined(items.iter().filter_map(compact).collect()).map(|text| format!("[{text}]"))
        }
        Value::Object(fields) => {
            let field = |(name, value)| Some(format!("{name}={}", compact(value)?));
            joined(fields.iter().filter_map(field).collect()).map(|text| format!("{{{text}}}"))
        }
        other => Some(other.to_string()),
    }
}

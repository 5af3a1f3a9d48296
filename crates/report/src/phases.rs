//! Groups the plays of a built-in playbook into phases: numbered stages of the output, such as `3/6 Restore etcd`.

use rrecover_decisions::decision::Decision;
use rrecover_playbook::plan::{Plan, PlannedPlay, PlannedTask, Settled};
use serde_json::{Value, json};

/// The variable of a play that names its phase. Without it, the play's name does.
const PHASE: &str = "rr_phase";
/// The variable of a play that is shown as part of the preceding phase, if there is one, and adds no hosts to it.
const SAME_PHASE: &str = "rr_same_phase";
/// The variable of a play that names what serves again once the play's first batch is done.
const BRINGS_BACK: &str = "rr_brings_back";

/// The variable of a play that runs on one host but is about others: the list in `cluster` that has them, such as
/// `etcd.dead`.
const ABOUT: &str = "rr_about";

/// The variable of a task that is a detail of its phase: the screen shows its changes only with `-v`.
const DETAIL: &str = "rr_detail";

/// Consecutive plays with one purpose.
#[derive(Debug)]
pub(super) struct Phase {
    pub(super) name: String,
    /// The hosts that its plays are about, as far as they are known beforehand.
    pub(super) hosts: Vec<String>,
    pub(super) plays: Vec<Play>,
}

/// What is needed of a play to show it while it runs.
#[derive(Debug)]
pub(super) struct Play {
    pub(super) name: String,
    /// What serves again after it, as the subject of a sentence.
    pub(super) brings_back: Option<String>,
    /// Its tasks whose purpose is their message.
    pub(super) messages: Vec<String>,
    /// Its tasks whose changes are not shown. A destructive task is never one of them.
    pub(super) details: Vec<String>,
}

/// The phases of a plan in order, without the plays that have nothing to do.
pub(super) fn of(plan: &Plan, decision: &Decision) -> Vec<Phase> {
    let mut phases: Vec<Phase> = Vec::new();
    for play in plan.plays.iter().filter(|play| has_work(play)) {
        let variable = |name| play.play.vars.get(name).and_then(Value::as_str).map(str::to_owned);
        let name = variable(PHASE).unwrap_or_else(|| play.name.clone());
        let continues = play.play.vars.contains_key(SAME_PHASE) && !phases.is_empty();
        if !continues && phases.last().is_none_or(|last| last.name != name) {
            phases.push(Phase { name, hosts: Vec::new(), plays: Vec::new() });
        }
        let Some(phase) = phases.last_mut() else { continue };
        let own = || play.hosts().map(str::to_owned).collect();
        if !continues {
            phase.hosts.extend(variable(ABOUT).map_or_else(own, |list| hosts_in(decision, &list)));
        }
        let names = |is: fn(&PlannedTask) -> bool| {
            play.tasks().into_iter().filter(|task| is(task)).map(|task| task.name.clone()).collect()
        };
        phase.plays.push(Play {
            name: play.name.clone(),
            brings_back: variable(BRINGS_BACK),
            messages: names(|task| task.module == "debug"),
            details: names(|task| task.task.vars.contains_key(DETAIL) && !task.destructive),
        });
    }
    phases
}

/// Returns the hosts in a list of the decision. A member without a host has its name or ID.
fn hosts_in(decision: &Decision, list: &str) -> Vec<String> {
    let cluster = json!({"etcd": decision.etcd, "kube": decision.kube});
    let items = cluster.pointer(&format!("/{}", list.replace('.', "/"))).and_then(Value::as_array);
    let name = |item: &Value| {
        let names = [item, &item["host"], &item["name"], &item["id"]];
        names.into_iter().filter_map(Value::as_str).find(|name| !name.is_empty()).map(str::to_owned)
    };
    items.into_iter().flatten().filter_map(name).collect()
}

fn has_work(play: &PlannedPlay) -> bool {
    play.undecided_hosts.is_some()
        || (!play.batches.is_empty() && play.tasks().into_iter().any(may_run))
}

/// Whether it is not known beforehand that every host skips the task.
pub fn may_run(task: &PlannedTask) -> bool {
    let runs = |items: &Option<Vec<Value>>| items.as_ref().is_none_or(|items| !items.is_empty());
    task.hosts.is_empty()
        || task.hosts.iter().any(|on| on.condition != Settled::Now(false) && runs(&on.items))
}

/// `3/6 Restore etcd`, for the phase with this index.
pub(super) fn title(phases: &[Phase], index: usize) -> String {
    format!("{}/{} {}", index + 1, phases.len(), phases[index].name)
}

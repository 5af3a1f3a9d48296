//! Plans the tasks that are not rendered until they run: handlers and included tasks.

use super::model::{PlannedBlock, PlannedRole, PlannedStep, PlannedTask};
use super::names::{step_id, task_name};
use super::tags::{Tags, of_task, shown, shown_as_written};
use crate::playbook::{Play, Step, Task};
use crate::template::Scope;
use rrecover_base::error::Problems;
use std::sync::Arc;

impl PlannedTask {
    /// A task of which nothing is known before it runs.
    pub fn unsettled(play: &Play, task: &Arc<Task>, id: String) -> Self {
        Self {
            id,
            name: task_name(task),
            module: task.module.clone(),
            tags: shown_as_written(task, &play.inherited),
            run_once: false,
            hosts: Vec::new(),
            included: Vec::new(),
            destructive: task.destructive,
            undo: task.undo.clone(),
            task: Arc::clone(task),
        }
    }
}

/// The steps that tags leave, to be decided on when they run. `id` is that of what includes them.
/// Templates in tags are not rendered, and leave their task in.
pub fn unsettled(play: &Play, steps: &[Step], id: &str, tags: &Tags) -> Vec<PlannedStep> {
    unsettled_in(play, steps, id, tags, &Scope::default()).0
}

/// The same with the variables that tags may read. Tags that cannot be rendered are noted, and leave
/// their task in.
pub fn unsettled_in(
    play: &Play,
    steps: &[Step],
    id: &str,
    tags: &Tags,
    scope: &Scope,
) -> (Vec<PlannedStep>, Problems) {
    let mut found = Unsettled { play, id, tags, scope, count: 0, problems: Problems::default() };
    (found.steps(steps), found.problems)
}

/// Handlers, which tags do not leave out.
pub fn unsettled_handlers(play: &Play, handlers: &[Arc<Task>], id: &str) -> Vec<PlannedTask> {
    let numbered = handlers.iter().enumerate();
    let planned = |(number, handler): (usize, &Arc<Task>)| {
        let id = format!("{id}-h{}", step_id(number + 1, 0, &task_name(handler)));
        PlannedTask::unsettled(play, handler, id)
    };
    numbered.map(planned).collect()
}

struct Unsettled<'a> {
    play: &'a Play,
    id: &'a str,
    tags: &'a Tags,
    scope: &'a Scope,
    /// Tasks so far, those that tags leave out included.
    count: usize,
    problems: Problems,
}

impl Unsettled<'_> {
    fn steps(&mut self, steps: &[Step]) -> Vec<PlannedStep> {
        steps.iter().filter_map(|step| self.step(step)).collect()
    }

    fn step(&mut self, step: &Step) -> Option<PlannedStep> {
        match step {
            Step::Task(task) => self.task(task).map(PlannedStep::Task),
            Step::Block(block) => {
                let body = self.steps(&block.body);
                let rescue = self.steps(&block.rescue);
                let always = self.steps(&block.always);
                let block = Arc::clone(block);
                let any = !(body.is_empty() && rescue.is_empty() && always.is_empty());
                any.then_some(PlannedStep::Block(PlannedBlock { block, body, rescue, always }))
            }
            Step::Role(group) => {
                let steps = self.steps(&group.steps);
                let role = Arc::clone(&group.role);
                (!steps.is_empty()).then_some(PlannedStep::Role(PlannedRole { role, steps }))
            }
        }
    }

    fn task(&mut self, task: &Arc<Task>) -> Option<PlannedTask> {
        self.count += 1;
        let id = format!("{}/{}", self.id, step_id(self.count, 0, &task_name(task)));
        let planned = PlannedTask::unsettled(self.play, task, id);
        match of_task(task, &self.play.inherited, self.scope) {
            Ok(tags) => {
                self.tags.leave(&tags).then(|| PlannedTask { tags: shown(&tags), ..planned })
            }
            Err(problem) => {
                self.problems.push(problem);
                Some(planned)
            }
        }
    }
}

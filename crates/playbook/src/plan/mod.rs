//! Compiles a playbook, an inventory and a recovery decision into ordered steps.
//!
//! Everything that can be rendered in advance is rendered strictly, and all errors are reported at once. Values that
//! depend on a future result are marked and never guessed: the planner sees such variables as
//! [`TemplateError::Later`](crate::template::TemplateError::Later).

mod check;
mod compile;
mod hosts;
mod known;
mod later;
mod loops;
mod model;
mod names;
mod precedence;
mod reached;
mod settle;
mod tags;
mod task;
mod text;
mod unsettled;
mod view;

pub use crate::playbook::{Keywords, Loop, Play, Task, Templated, Text};
pub use compile::{PlanInput, compile};
pub use hosts::PlayHosts;
pub use known::{HostScopes, Known, Magic, is_local};
pub use loops::{NoItems, loop_items};
pub use model::{
    Plan, PlannedBlock, PlannedHost, PlannedPlay, PlannedRole, PlannedStep, PlannedTask, Settled,
};
pub use names::task_name;
pub use precedence::Layers;
pub use reached::Reached;
pub use tags::Tags;
pub use text::{list_hosts, list_tags, list_tasks, text};
pub use unsettled::{unsettled, unsettled_handlers, unsettled_in};
pub use view::view;

#[cfg(test)]
mod tests;

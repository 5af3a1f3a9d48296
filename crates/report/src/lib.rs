//! Formats events, decisions and diagnoses for the operator.
//!
//! Results go to stdout, and messages to stderr. All reporters receive the same events, one at a time;
//! only [`Terminal`] writes.

mod conclusion;
mod decision;
mod diagnosis;
mod findings;
mod human;
mod json;
mod kubernetes;
mod layout;
pub mod members;
mod phases;
mod progress;
mod results;
mod style;
mod summary;
mod table;
mod terminal;
mod time;
mod waiting;
mod wrap;

pub use decision::{decision, in_short, seen};
pub use diagnosis::diagnosis;
pub use findings::Findings;
pub use human::Human;
pub use json::Json;
pub use kubernetes::kubernetes;
pub use layout::{disagreements, layouts};
pub use phases::may_run;
pub use progress::Progress;
pub use results::Results;
pub use style::Style;
pub use summary::question;
pub use summary::summary;
pub use table::table;
pub use terminal::Terminal;
pub use terminal::without_spinner;
pub use waiting::spoken;
pub use wrap::wrapped;

use rrecover_playbook::event::Event;

/// Shows events.
pub trait Reporter: Send {
    /// Shows one event.
    fn event(&mut self, event: &Event);

    /// Says what has taken long, if anything has; called every second.
    fn tick(&mut self) {}

    /// Says what the run is doing between its tasks.
    fn busy(&mut self, _with: &str) {}
}

#[cfg(test)]
mod tests;

//! The operator of a run that is only compiled.

use rrecover_decisions::decision::Decision;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_playbook::event::Event;
use rrecover_playbook::exec::EventSink;
use rrecover_playbook::plan::Plan;
use rrecover_recovery::{Answer, Operator};

/// Sees nothing, and cannot be asked.
pub(crate) struct Absent;

impl EventSink for Absent {
    fn send(&self, _: Event) {}
}

#[async_trait::async_trait]
impl Operator for Absent {
    fn plan(&self, _: &Plan) {}
    fn decision(&self, _: &Decision, _: bool) {}
    fn diagnosis(&self, _: &Diagnosis) {}
    async fn ask_yes(&self, _: &[String]) -> Option<Answer> {
        None
    }
    fn is_asking(&self) -> bool {
        false
    }
    fn ask_text(&self, _: &str, _: bool) -> Option<String> {
        None
    }
    async fn interrupts(&self) {}
}

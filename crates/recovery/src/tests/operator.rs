//! Fakes an operator that gives scripted answers and records the output.

use crate::{Answer, Operator};
use async_trait::async_trait;
use rrecover_decisions::decision::Decision;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_playbook::event::Event;
use rrecover_playbook::exec::EventSink;
use rrecover_playbook::plan::Plan;
use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::Notify;

/// In place of a task's name: while the operator reads what is asked.
pub(super) const QUESTION: &str = "a question";

/// What happens when a task with that name begins.
type Happening = (&'static str, Box<dyn Fn() + Send + Sync>);

#[derive(Default)]
pub(super) struct Watcher {
    answers: Mutex<VecDeque<Option<Answer>>>,
    events: Mutex<Vec<Event>>,
    asked: AtomicUsize,
    plans: AtomicUsize,
    diagnoses: AtomicUsize,
    interrupt: Notify,
    interrupt_at: &'static str,
    when: Option<Happening>,
}

impl Watcher {
    pub(super) fn says(mut self, answers: &[Option<Answer>]) -> Self {
        self.answers = Mutex::new(answers.iter().copied().collect());
        self
    }

    /// Presses Ctrl-C when a task begins.
    pub(super) fn interrupt_at(mut self, task: &'static str) -> Self {
        self.interrupt_at = task;
        self
    }

    pub(super) fn when(
        mut self,
        task: &'static str,
        happens: impl Fn() + Send + Sync + 'static,
    ) -> Self {
        self.when = Some((task, Box::new(happens)));
        self
    }

    fn happen(&self, now: &str) {
        if let Some((_, happens)) = self.when.as_ref().filter(|(when, _)| *when == now) {
            happens();
        }
    }

    pub(super) fn questions(&self) -> usize {
        self.asked.load(Ordering::Relaxed)
    }

    pub(super) fn plans(&self) -> usize {
        self.plans.load(Ordering::Relaxed)
    }

    pub(super) fn diagnoses(&self) -> usize {
        self.diagnoses.load(Ordering::Relaxed)
    }

    /// Whether an event, as programs read it, had this in it.
    pub(super) fn heard(&self, what: &str) -> bool {
        let events = self.events.lock().unwrap();
        events.iter().any(|event| serde_json::to_string(event).unwrap().contains(what))
    }

    /// The kinds of all events, in order.
    pub(super) fn kinds(&self) -> Vec<String> {
        let kind = |event: &Event| {
            serde_json::to_value(event).unwrap()["event"].as_str().unwrap().to_owned()
        };
        self.events.lock().unwrap().iter().map(kind).collect()
    }
}

impl EventSink for Watcher {
    fn send(&self, event: Event) {
        if let Event::TaskStarted { task, .. } = &event {
            if *task == self.interrupt_at {
                self.interrupt.notify_waiters();
            }
            self.happen(task);
        }
        self.events.lock().unwrap().push(event);
    }
}

#[async_trait]
impl Operator for Watcher {
    fn plan(&self, _: &Plan) {
        self.plans.fetch_add(1, Ordering::Relaxed);
    }

    fn decision(&self, _: &Decision, _: bool) {}

    fn diagnosis(&self, _: &Diagnosis) {
        self.diagnoses.fetch_add(1, Ordering::Relaxed);
    }

    async fn ask_yes(&self, _: &[String]) -> Option<Answer> {
        self.asked.fetch_add(1, Ordering::Relaxed);
        self.happen(QUESTION);
        self.answers.lock().unwrap().pop_front().expect("a question that the test knows nothing of")
    }

    fn is_asking(&self) -> bool {
        false
    }

    fn ask_text(&self, _: &str, _: bool) -> Option<String> {
        None
    }

    async fn interrupts(&self) {
        self.interrupt.notified().await;
    }
}

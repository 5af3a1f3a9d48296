//! Handles all output and prompts of a command, in the selected output format.

use crate::cli::options::OutputForm;
use crate::cli::options::secret::ask_secret;
use crate::cli::typed;
use async_trait::async_trait;
use rrecover_backup::{Console, Meter};
use rrecover_base::error::Failure;
use rrecover_base::redact::Redactor;
use rrecover_decisions::decision::Decision;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_playbook::event::Event;
use rrecover_playbook::exec::EventSink;
use rrecover_playbook::plan::{self, Plan};
use rrecover_recovery::{Answer, Operator, RunOptions};
use rrecover_report::{self as report, Human, Json, Progress, Reporter, Results, Style, Terminal};
use std::io::{BufRead, IsTerminal, Write};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::signal::unix::{SignalKind, signal};

/// The operator's screen, or the program that reads instead.
pub(crate) struct Screen {
    terminal: Mutex<Terminal>,
    reporter: Mutex<Box<dyn Reporter>>,
    form: OutputForm,
    /// Whether a summary and phases are shown in place of every step.
    brief: AtomicBool,
    /// What is shown the events in place of `reporter`, from the first summary until the run has finished.
    progress: Mutex<Option<Progress>>,
    /// Whether a question waits for its answer, or was left with Ctrl-C.
    asking: AtomicBool,
    /// When the command started.
    started: Instant,
}

impl std::fmt::Debug for Screen {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Screen").field("form", &self.form).finish_non_exhaustive()
    }
}

impl Screen {
    /// The process's own.
    pub(crate) fn new(form: OutputForm, verbosity: u8) -> Self {
        let reporter: Box<dyn Reporter> = match form {
            OutputForm::Human => Box::new(Human::new(process_terminal(), verbosity)),
            OutputForm::Json => Box::new(Json::new(process_terminal())),
        };
        let (terminal, reporter) = (Mutex::new(process_terminal()), Mutex::new(reporter));
        let (brief, asking) = (AtomicBool::default(), AtomicBool::default());
        let (progress, started) = (Mutex::default(), Instant::now());
        Self { terminal, reporter, form, brief, progress, asking, started }
    }

    /// The process's own, for the results of a single command: they are what stdout is for.
    pub(crate) fn of_results(form: OutputForm) -> Self {
        let screen = Self::new(form, 0);
        if form == OutputForm::Human {
            let reporter: Box<dyn Reporter> = Box::new(Results::new(process_terminal()));
            return Self { reporter: Mutex::new(reporter), ..screen };
        }
        screen
    }

    /// Whether a person reads.
    pub(crate) fn is_human(&self) -> bool {
        self.form == OutputForm::Human
    }

    /// Writes the result to stdout.
    pub(crate) fn result(&self, text: &str) {
        if !text.is_empty() {
            self.terminal().result(text.trim_end_matches('\n'));
        }
    }

    /// Writes a result that people read to stdout.
    pub(crate) fn page(&self, text: &str) {
        if !text.is_empty() {
            self.terminal().page(text.trim_end_matches('\n'));
        }
    }

    /// Writes a message to stderr, completing the commands in it so that they can be pasted.
    pub(crate) fn talk(&self, text: &str) {
        self.terminal().talk(typed::complete(text).trim_end_matches('\n'));
    }

    /// Like [`Screen::talk`], but only for human output; JSON output has events instead.
    pub(crate) fn talk_to_people(&self, text: &str) {
        if self.is_human() {
            self.talk(text);
        }
    }

    /// Shows the progress of the transfer `what` until [`Screen::idle`]; `of` is its size, if known.
    pub(crate) fn moving(&self, what: &str, of: Option<u64>) {
        self.terminal().moving(what, of);
    }

    /// Clears the progress display.
    pub(crate) fn idle(&self) {
        self.terminal().idle();
    }

    /// How text on stderr is painted.
    pub(crate) fn style(&self) -> Style {
        self.terminal().style()
    }

    /// How text on stdout is painted.
    pub(crate) fn result_style(&self) -> Style {
        self.terminal().result_style()
    }

    /// Says why the command did not end well, and gives its exit code.
    pub(crate) fn fail(&self, failure: &Failure) -> ExitCode {
        self.idle();
        self.talk(&typed::failure(failure));
        ExitCode::from(failure.kind.exit_code())
    }

    fn terminal(&self) -> MutexGuard<'_, Terminal> {
        locked(&self.terminal)
    }

    fn report(&self, what: impl FnOnce(&mut dyn Reporter)) {
        match &mut *locked(&self.progress) {
            Some(progress) => what(progress),
            None => what(&mut **locked(&self.reporter)),
        }
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl EventSink for Screen {
    fn send(&self, event: Event) {
        let event = typed::event(event);
        self.report(|reporter| reporter.event(&event));
        if matches!(event, Event::RunFinished { .. }) {
            *locked(&self.progress) = None;
        }
    }
}

#[async_trait]
impl Console for Screen {
    fn talk(&self, text: &str) {
        self.talk(text);
    }

    fn moving(&self, what: &str, of: Option<u64>) {
        self.moving(what, of);
    }

    fn meter(&self) -> Meter {
        Box::new(self.terminal().meter())
    }

    fn idle(&self) {
        self.idle();
    }

    async fn confirm(&self, question: &str) -> Option<bool> {
        let answer = Operator::ask_yes(self, &[question.to_owned()]).await;
        answer.map(|answer| answer == Answer::Yes)
    }
}

#[async_trait]
impl Operator for Screen {
    fn plan(&self, plan: &Plan) {
        self.send(Event::Plan { plan: plan::view(plan) });
        if self.is_human() {
            self.page(&plan::text(plan));
        }
    }

    fn built_in(&self, options: RunOptions) {
        if self.is_human() && options.verbosity == 0 {
            *locked(&self.reporter) = Box::new(Human::without_skipped(process_terminal()));
            self.brief.store(!options.check && !options.diff, Ordering::Relaxed);
        }
    }

    fn propose(&self, plan: &Plan, decision: Option<&Decision>, first: bool) {
        let brief = self.brief.load(Ordering::Relaxed);
        if first && !brief {
            self.plan(plan);
        }
        let Some(decision) = decision else { return };
        if !brief {
            return self.decision(decision, first);
        }
        self.idle();
        let mut progress = locked(&self.progress);
        let new = || Progress::new(process_terminal(), self.started);
        progress.get_or_insert_with(new).round(decision, plan);
        let (gap, columns) = (if first { "" } else { "\n" }, self.terminal().columns());
        self.talk(&format!("{gap}{}", report::summary(decision, plan, self.style(), columns)));
    }

    fn busy(&self, with: &str) {
        self.report(|reporter| reporter.busy(with));
    }

    fn decision(&self, decision: &Decision, planned: bool) {
        self.idle();
        if planned {
            self.talk_to_people("");
        }
        self.talk_to_people(&report::decision(decision, self.style()));
    }

    fn diagnosis(&self, diagnosis: &Diagnosis) {
        self.talk_to_people(&report::seen(diagnosis, self.style()));
    }

    async fn ask_yes(&self, about: &[String]) -> Option<Answer> {
        if !self.is_human() || !std::io::stdin().is_terminal() {
            return None;
        }
        // Listen before prompting: otherwise Ctrl-C would kill the process without a message.
        let mut interrupts = signal(SignalKind::interrupt()).ok()?;
        self.asking.store(true, Ordering::Relaxed);
        self.idle();
        self.talk("");
        for line in about {
            self.talk(&self.style().bold(line));
        }
        self.talk("Type `yes` or `y` to continue, anything else to cancel:");
        tokio::select! {
            biased;
            _ = interrupts.recv() => Some(Answer::Interrupted),
            line = typed_line() => {
                self.asking.store(false, Ordering::Relaxed);
                Some(Answer::of(&line))
            }
        }
    }

    fn is_asking(&self) -> bool {
        self.asking.load(Ordering::Relaxed)
    }

    fn ask_text(&self, prompt: &str, secret: bool) -> Option<String> {
        if secret {
            return ask_secret(prompt).ok().map(|answer| answer.expose().to_owned());
        }
        if !self.is_human() || !std::io::stdin().is_terminal() {
            return None;
        }
        self.idle();
        self.talk(prompt);
        let mut answer = String::new();
        std::io::stdin().lock().read_line(&mut answer).ok()?;
        Some(answer.trim_end_matches(['\r', '\n']).to_owned())
    }

    async fn interrupts(&self) {
        if tokio::signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    fn last_line(&self, text: &str) {
        self.talk_to_people(text);
    }

    fn detail(&self, message: String) {
        if !self.brief.load(Ordering::Relaxed) {
            self.send(Event::Notice { message });
        }
    }

    async fn watch(&self) {
        loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
            self.report(|reporter| reporter.tick());
        }
    }
}

/// What is typed next; nothing at the end of the input. On a thread of its own, which nobody waits for when
/// Ctrl-C comes instead.
async fn typed_line() -> String {
    let (sender, line) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || {
        let mut line = String::new();
        // A read error counts as no.
        let _ = std::io::stdin().lock().read_line(&mut line);
        let _ = sender.send(line);
    });
    line.await.unwrap_or_default()
}

fn process_terminal() -> Terminal {
    Terminal::process(std::env::var_os("NO_COLOR").is_some(), redactor())
}

/// What keeps the secrets of this process from being shown, wherever something is written.
pub(crate) fn redactor() -> Redactor {
    static REDACTOR: LazyLock<Redactor> = LazyLock::new(Redactor::default);
    REDACTOR.clone()
}

/// Standard error for what is logged.
pub(crate) struct Log;

impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let clean = redactor().clean(&String::from_utf8_lossy(bytes));
        report::without_spinner(|| std::io::stderr().write_all(clean.as_bytes()))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        std::io::stderr().flush()
    }
}

//! Provides a fake host for tests, which answers based on a script's content and records what was sent.

use async_trait::async_trait;
use rrecover_ssh::{BoxStream, Command, Connection, Input, Output, RunAs, Sink, TransportError};
use std::collections::VecDeque;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// What a command brought.
pub type Answer = Result<Output, TransportError>;
/// Answers the commands that it is for.
type Rule = Box<dyn Fn(&Command) -> Option<Answer> + Send + Sync>;

/// A command that a fake host was sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sent {
    /// The script.
    pub script: String,
    /// What it would have read, files included.
    pub stdin: Vec<u8>,
    /// As whom it would have run.
    pub run_as: Option<RunAs>,
}

/// A host without a machine.
pub struct FakeConnection {
    host: String,
    rules: Vec<Rule>,
    otherwise: Answer,
    sent: Mutex<Vec<Sent>>,
}

impl fmt::Debug for FakeConnection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FakeConnection({})", self.host)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl FakeConnection {
    /// A host that answers nothing it was not told to: exit code 127, and it says so.
    pub fn new(host: impl Into<String>) -> Self {
        let stderr = b"fake host: no rule matches this command\n".to_vec();
        Self {
            host: host.into(),
            rules: Vec::new(),
            otherwise: Ok(Output { rc: 127, stdout: Vec::new(), stderr }),
            sent: Mutex::default(),
        }
    }

    /// A command that went well and printed `stdout`.
    pub fn says(stdout: impl Into<Vec<u8>>) -> Output {
        Output { rc: 0, stdout: stdout.into(), stderr: Vec::new() }
    }

    /// A command that exited with `rc` and printed `stderr`.
    pub fn fails(rc: i32, stderr: impl Into<Vec<u8>>) -> Output {
        Output { rc, stdout: Vec::new(), stderr: stderr.into() }
    }

    /// Answers scripts that contain `part`. Of several rules that match, the first one counts.
    #[must_use]
    pub fn on(self, part: impl Into<String>, answer: Output) -> Self {
        let part = part.into();
        self.on_command(move |command| command.script.contains(&part), vec![Ok(answer)])
    }

    /// As [`Self::on`], with an error in place of an answer.
    #[must_use]
    pub fn on_error(self, part: impl Into<String>, error: TransportError) -> Self {
        let part = part.into();
        self.on_command(move |command| command.script.contains(&part), vec![Err(error)])
    }

    /// As [`Self::on`], with one answer after the other; the last one stays.
    #[must_use]
    pub fn on_each(self, part: impl Into<String>, answers: Vec<Output>) -> Self {
        let part = part.into();
        let answers = answers.into_iter().map(Ok).collect();
        self.on_command(move |command| command.script.contains(&part), answers)
    }

    /// Answers commands for which `matches` holds, one answer after the other; the last one stays.
    #[must_use]
    pub fn on_command(
        self,
        matches: impl Fn(&Command) -> bool + Send + Sync + 'static,
        answers: Vec<Answer>,
    ) -> Self {
        let answers = Mutex::new(VecDeque::from(answers));
        self.answering(move |command| {
            if !matches(command) {
                return None;
            }
            let mut answers = lock(&answers);
            if answers.len() > 1 { answers.pop_front() } else { answers.front().cloned() }
        })
    }

    /// Answers as `rule` says, which may remember what was sent before; `None` leaves a command to the next rule.
    #[must_use]
    pub fn answering(
        mut self,
        rule: impl Fn(&Command) -> Option<Answer> + Send + Sync + 'static,
    ) -> Self {
        self.rules.push(Box::new(rule));
        self
    }

    /// Answers whatever no rule matches.
    #[must_use]
    pub fn otherwise(mut self, answer: Answer) -> Self {
        self.otherwise = answer;
        self
    }

    /// Every command so far, in order.
    pub fn sent(&self) -> Vec<Sent> {
        lock(&self.sent).clone()
    }

    /// Whether a script with `part` in it was sent.
    pub fn was_sent(&self, part: &str) -> bool {
        lock(&self.sent).iter().any(|sent| sent.script.contains(part))
    }

    /// Holds a test to it that a script with `part` was sent.
    ///
    /// # Panics
    /// If none was; shows what was.
    #[track_caller]
    pub fn assert_sent(&self, part: &str) {
        assert!(self.was_sent(part), "{}: `{part}` was not sent, but:\n{}", self.host, self.log());
    }

    /// Holds a test to it that no script with `part` was sent.
    ///
    /// # Panics
    /// If one was.
    #[track_caller]
    pub fn assert_not_sent(&self, part: &str) {
        assert!(!self.was_sent(part), "{}: `{part}` was sent:\n{}", self.host, self.log());
    }

    fn log(&self) -> String {
        let scripts: Vec<_> = self.sent().into_iter().map(|sent| sent.script).collect();
        scripts.join("\n---\n")
    }

    fn answer(&self, command: &Command) -> Answer {
        let answer = self.rules.iter().find_map(|rule| rule(command));
        answer.unwrap_or_else(|| self.otherwise.clone())
    }
}

#[async_trait]
impl Connection for FakeConnection {
    fn host(&self) -> &str {
        &self.host
    }

    async fn run(&self, command: Command) -> Result<Output, TransportError> {
        let local = |path: &std::path::Path, error: &std::io::Error| TransportError::Local {
            what: format!("`{}`", path.display()),
            reason: error.to_string(),
        };
        let stdin = match &command.stdin {
            Input::Empty => Vec::new(),
            Input::Bytes(bytes) => bytes.to_vec(),
            Input::File(path) => std::fs::read(path).map_err(|error| local(path, &error))?,
        };
        let (script, run_as) = (command.script.clone(), command.run_as.clone());
        lock(&self.sent).push(Sent { script, stdin, run_as });
        // Others go on while a host works.
        tokio::task::yield_now().await;
        let mut output = self.answer(&command)?;
        if let Sink::File(path) = &command.stdout {
            let stdout = std::mem::take(&mut output.stdout);
            std::fs::write(path, stdout).map_err(|error| local(path, &error))?;
        }
        if let Sink::Pieces(sender) = &command.stdout {
            // Who takes no more has its own reason.
            let _ = sender.send(std::mem::take(&mut output.stdout).into()).await;
        }
        Ok(output)
    }

    async fn open_tcp(&self, address: &str, port: u16) -> Result<BoxStream, TransportError> {
        let (host, target) = (self.host.clone(), format!("{address}:{port}"));
        let reason = "the fake host forwards nothing".to_owned();
        Err(TransportError::ForwardingRefused { host, target, reason })
    }
}

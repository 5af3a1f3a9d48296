//! Fetches from a host what a reader asks for, in as few round trips as possible.
//!
//! A reader is a plain function of [`Answers`]. If it asks for something that has not been fetched, it gets [`Pending`],
//! and the request joins the next batch. The collector repeats the reader until it returns a value. So a reader asks
//! for all that is independent before it uses `?`.

mod answers;
mod request;
mod run;
mod script;
mod sections;
mod status;
mod transcript;
mod unit;

#[cfg(test)]
pub(crate) mod tests;

pub use answers::{Answers, Asked, Output, Pending, all};
pub use run::{Log, Run};
pub use script::of_any_length;
pub use sections::FrameError;
pub use status::Status;
pub(crate) use transcript::Transcript;
pub use unit::Properties;

use crate::ProbeLimits;
use crate::host::LookError;
use crate::node::processes::Clock;
use indexmap::IndexSet;
use request::Kind;
use rrecover_shell::{PREAMBLE, variables};
use rrecover_ssh::{Connection, RunAs};
use sections::Sections;

/// The most round trips for one reader. Only a chain of files that name each other takes more than five.
const MOST_ROUND_TRIPS: usize = 20;

/// The exit statuses of `timeout` for a command that it has ended. The second is BusyBox's.
const TIMED_OUT: [i32; 2] = [124, 143];

/// Asks one host, and keeps its answers.
pub struct Collector<'a> {
    connection: &'a dyn Connection,
    run_as: Option<RunAs>,
    limits: &'a ProbeLimits,
    /// The shell code that each batch starts with.
    start: String,
    answers: Answers,
    /// The commands that have timed out, and are not run again.
    late: Vec<Kind>,
    /// Whether the next batch asks for the host's time and the user.
    pub(crate) identifies: bool,
    /// How far the host's clock is ahead of this machine's, in milliseconds.
    pub(crate) clock_offset_ms: Option<i64>,
    /// Gets each batch and its output, unless it is `None`.
    pub(crate) transcript: Option<Transcript>,
}

impl<'a> Collector<'a> {
    /// Binaries are searched in `bin_dir` first, unless it is empty.
    pub fn new(
        connection: &'a dyn Connection,
        run_as: Option<RunAs>,
        limits: &'a ProbeLimits,
        bin_dir: &str,
    ) -> Self {
        let seconds = script::command_seconds(limits).to_string();
        let start = variables(&[("command_seconds", &*seconds), ("bin_dir", bin_dir)])
            + PREAMBLE
            + include_str!("collector.sh");
        let (answers, late) = (Answers::of(connection.host()), Vec::new());
        Self {
            connection,
            run_as,
            limits,
            start,
            answers,
            late,
            identifies: false,
            clock_offset_ms: None,
            transcript: None,
        }
    }

    /// Lets the first batch compare the clocks, and check that commands run as root.
    pub(crate) fn identifying(self) -> Self {
        Self { identifies: true, ..self }
    }

    /// Returns the value of `reader`, after all that it asks for has been fetched.
    ///
    /// # Errors
    /// The host did not answer, or not in time. In that case another reader may still get its answers.
    pub async fn read<T>(&mut self, reader: impl Fn(&Answers) -> Asked<T>) -> Result<T, LookError> {
        self.answers.forget_pending();
        if self.identifies {
            // As the first request, the host's time is taken at the first output.
            let _ = Clock::read(&self.answers);
        }
        for _ in 0..MOST_ROUND_TRIPS {
            if let (Ok(value), false) = (reader(&self.answers), self.identifies) {
                return Ok(value);
            }
            Box::pin(self.fetch()).await?;
        }
        Err(LookError::Endless(MOST_ROUND_TRIPS))
    }

    /// Whether a command has timed out. A reader that needs it fails without another wait.
    pub(crate) fn knows_late(&self) -> bool {
        !self.late.is_empty()
    }

    /// Sends the pending requests as one batch.
    async fn fetch(&mut self) -> Result<(), LookError> {
        let batch = self.answers.next_batch();
        let unanswered = |late: &[Kind]| {
            let names: IndexSet<String> = late.iter().map(|it| it.name().to_owned()).collect();
            Err(LookError::Unanswered(Vec::from_iter(names)))
        };
        if self.late.iter().any(|it| batch.0.contains_key(it)) {
            return unanswered(&self.late);
        }
        let begin = if self.identifies { "section user\nprint_user\n" } else { "section begin\n" };
        let text = [&self.start, begin, &batch.script()].concat();
        let answer = script::run(self.connection, self.run_as.clone(), text, self.limits).await?;
        if let Some(transcript) = &mut self.transcript {
            transcript.add(&batch, &answer.text, answer.cut_off.clone());
        }
        let sections = Sections::parse(&answer.text)?;
        let identifies = self.identifies && answer.cut_off.as_deref() != Some("user");
        let user = sections.lines("user").first().copied().unwrap_or("unknown");
        if identifies && user != "0" {
            return Err(LookError::NotRoot(user.to_owned()));
        }
        let late = self.answers.accept(batch.sections(), &sections, answer.cut_off.as_deref())?;
        if identifies {
            let theirs = Clock::read(&self.answers).ok().and_then(|it| it.now_ms);
            (self.identifies, self.clock_offset_ms) =
                (false, theirs.map(|it| it - answer.first_ms));
        }
        // Another reader may not need the path that a request has hung at.
        self.late.extend(late.iter().filter(|it| !it.has_path()).cloned());
        match answer.cut_off {
            _ if !late.is_empty() => unanswered(&late),
            Some(hung) => Err(LookError::Unanswered(vec![hung])),
            None => Ok(()),
        }
    }
}

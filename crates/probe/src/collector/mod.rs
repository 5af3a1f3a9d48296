//! Fetches from a host what a reader asks for, in as few round trips as possible.
//!
//! A reader is a plain function of [`Answers`]. If it asks for something that has not been fetched, it gets [`Pending`],
//! and the request joins the next batch. The collector repeats the reader until it returns a value. So a reader asks
//! for all that is independent before it uses `?`.

mod answers;
mod request;
mod status;
mod unit;

#[cfg(test)]
pub(crate) mod tests;

pub use answers::{Answers, Asked, Pending, all};
pub use request::{Log, Run};
pub use status::Status;
pub use unit::Properties;

use crate::host::LookError;
use crate::sections::Sections;
use crate::{ProbeLimits, script};
use rrecover_shell::{PREAMBLE, variables};
use rrecover_ssh::{Connection, RunAs};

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
}

impl<'a> Collector<'a> {
    /// Binaries are searched in `bin_dir` first, unless it is empty.
    pub fn new(
        connection: &'a dyn Connection,
        run_as: Option<RunAs>,
        limits: &'a ProbeLimits,
        bin_dir: &str,
    ) -> Self {
        let start = script::prelude(limits)
            + &variables(&[("bin_dir", bin_dir)])
            + PREAMBLE
            + include_str!("collector.sh");
        Self { connection, run_as, limits, start, answers: Answers::of(connection.host()) }
    }

    /// Returns the value of `reader`, after all that it asks for has been fetched.
    ///
    /// # Errors
    /// The host did not answer, or not in time.
    pub async fn read<T>(&mut self, reader: impl Fn(&Answers) -> Asked<T>) -> Result<T, LookError> {
        for _ in 0..MOST_ROUND_TRIPS {
            if let Ok(value) = reader(&self.answers) {
                return Ok(value);
            }
            Box::pin(self.fetch()).await?;
        }
        Err(LookError::Endless(MOST_ROUND_TRIPS))
    }

    /// Sends the pending requests as one batch.
    async fn fetch(&mut self) -> Result<(), LookError> {
        let batch = self.answers.next_batch();
        let text = self.start.clone() + &batch.script();
        let answer = script::run(self.connection, self.run_as.clone(), text, self.limits).await?;
        let without_number = |name: &String| name.split('#').next().unwrap_or(name).to_owned();
        let mut late: Vec<String> = answer.unanswered.iter().map(without_number).collect();
        if late.is_empty() {
            late = self.answers.accept(&batch, &Sections::exact(&answer.text)?)?;
        }
        if late.is_empty() { Ok(()) } else { Err(LookError::Unanswered(late)) }
    }
}

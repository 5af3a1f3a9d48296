//! Runs the script of a batch for as long as it makes progress. After a timeout, keeps the sections that are complete.

use crate::{LookError, ProbeLimits};
use rrecover_ssh::{Command, Connection, Input, Output, RunAs, Sink, TransportError};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use zeroize::Zeroizing;

/// The output limit in bytes. It is larger than the output of any probe.
const MOST_BYTES: usize = 64 << 20;
/// The longest script that is sent as an argument. Quoting makes it longer, and Linux accepts 128 KiB.
const LONGEST_ARGUMENT: usize = 64 << 10;

pub(super) struct Answer {
    /// The script's complete sections, ending with the section `end`. The text may contain a private key.
    pub(super) text: Zeroizing<String>,
    /// This machine's time at the first output, in Unix milliseconds.
    pub(super) first_ms: i64,
    /// The section at which the script was aborted. It is missing, like those after it.
    pub(super) cut_off: Option<String>,
}

/// Returns the timeout of one command. It is shorter than the script's no-output timeout, so that a hung command does
/// not end the batch.
pub(super) fn command_seconds(limits: &ProbeLimits) -> u64 {
    (silence(limits, true).min(limits.total) * 3 / 4).as_secs().max(1)
}

/// Returns a script's no-output timeout. It is longer after the first output, which shows that the host is alive.
fn silence(limits: &ProbeLimits, begun: bool) -> Duration {
    let least = if begun { limits.host * 2 } else { Duration::ZERO };
    least.max(limits.host + limits.busy_host)
}

/// Returns the command that runs a script. One that may not fit on a command line is sent over standard input.
pub fn of_any_length(script: String) -> Command {
    if script.len() <= LONGEST_ARGUMENT {
        return Command::new(script);
    }
    Command::new(r#"script=$(cat) && eval "$script""#).whole_stdin(Input::Bytes(script.into()))
}

/// Runs `script` until it exits, stays silent for too long, or exceeds `limits.total`.
///
/// # Errors
/// The connection failed, the script exited with an error, or it timed out before its first section.
pub(super) async fn run(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    script: String,
    limits: &ProbeLimits,
) -> Result<Answer, LookError> {
    let (sender, mut pieces) = tokio::sync::mpsc::channel(16);
    let command = of_any_length(script).run_as(run_as).stdout(Sink::Pieces(sender));
    let mut running = connection.run(command.deadline(limits.total));
    let begun = Instant::now();
    let mut printed = Printed::default();
    let mut heard = begun;
    let ended = loop {
        let until = (heard + silence(limits, printed.first_ms.is_some())).min(begun + limits.total);
        tokio::select! {
            biased;
            Some(piece) = pieces.recv(), if printed.bytes.len() < MOST_BYTES => {
                printed.add(&piece);
                heard = Instant::now();
            }
            ended = &mut running => break ended,
            () = sleep_until(until) => {
                let deadline = Duration::from_secs(begun.elapsed().as_secs());
                break Err(TransportError::Deadline { host: connection.host().to_owned(), deadline });
            }
        }
    };
    while let Ok(piece) = pieces.try_recv() {
        printed.add(&piece);
    }
    match ended {
        Ok(output) => printed.whole(&output),
        Err(error @ TransportError::Deadline { .. }) => printed.cut_off().ok_or(error.into()),
        Err(error) => Err(error.into()),
    }
}

/// The script's output so far, and the local time at which it began.
#[derive(Default)]
struct Printed {
    bytes: Zeroizing<Vec<u8>>,
    first_ms: Option<i64>,
}

impl Printed {
    fn add(&mut self, piece: &[u8]) {
        self.first_ms.get_or_insert_with(|| jiff::Timestamp::now().as_millisecond());
        self.bytes.extend_from_slice(piece);
    }

    fn answer(&self) -> Answer {
        let text = Zeroizing::new(String::from_utf8_lossy(&self.bytes).into_owned());
        Answer { text, first_ms: self.first_ms.unwrap_or_default(), cut_off: None }
    }

    fn whole(&self, output: &Output) -> Result<Answer, LookError> {
        if !output.success() {
            let stderr = output.stderr_text().lines().last().unwrap_or_default().to_owned();
            return Err(LookError::Script { rc: output.rc, stderr });
        }
        Ok(self.answer())
    }

    /// Returns the sections that were complete at the timeout. Those of single files belong to the one before them.
    fn cut_off(&self) -> Option<Answer> {
        let answer = self.answer();
        let hung = answer.text.rsplit_once("\n== ")?.1.split(['\n', ' ']).next()?;
        let (kept, _) = answer.text.split_once(&format!("\n== {hung}\n"))?;
        let text = Zeroizing::new(format!("{kept}\n== end\n"));
        Some(Answer { text, cut_off: Some(hung.to_owned()), ..answer })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_ssh::LocalConnection;

    async fn probe(script: &str, limits: ProbeLimits) -> Answer {
        let script = format!("{}{script}\nsection end", include_str!("collector.sh"));
        run(&LocalConnection::new("here"), None, script, &limits).await.unwrap()
    }

    fn limits(host: u64, total: u64) -> ProbeLimits {
        let [host, total] = [host, total].map(Duration::from_secs);
        ProbeLimits { host, total, ..ProbeLimits::default() }
    }

    #[tokio::test]
    async fn a_script_that_makes_progress_outlasts_the_limit_for_silence() {
        let answer =
            probe("for n in $(seq 8); do section step; sleep 1; done", limits(3, 60)).await;
        assert_eq!((answer.text.matches("== step").count(), answer.cut_off), (8, None));
    }

    #[tokio::test]
    async fn whole_sections_are_kept_when_a_script_hangs_or_reaches_the_end() {
        for (rest, limits) in
            [("sleep 60", limits(3, 60)), ("while sleep 1; do echo; done", limits(60, 5))]
        {
            let script = format!("section one; echo '|1'; section two; start_file /a; {rest}");
            let answer = probe(&script, limits).await;
            assert!(answer.text.ends_with("== one\n|1\n\n== end\n"), "{}", *answer.text);
            assert_eq!(answer.cut_off.as_deref(), Some("two"));
        }
    }
}

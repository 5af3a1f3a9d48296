//! Runs a probe script for as long as it makes progress. After a timeout, keeps the sections that are complete.

use super::ProbeLimits;
use super::host::LookError;
use rrecover_ssh::{Command, Connection, Input, Output, RunAs, Sink, TransportError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::{Instant, sleep_until};
use zeroize::Zeroizing;

/// The output sections that may time out without failing the probe. They only add a log message or a revision.
const OPTIONAL: [&str; 4] = ["crash", "database", "log", "slow"];
/// The output limit in bytes. It is larger than the output of any probe.
const MOST_BYTES: usize = 64 << 20;
/// The longest script that is sent as an argument. Quoting makes it longer, and Linux accepts 128 KiB.
const LONGEST_ARGUMENT: usize = 64 << 10;

pub(super) struct Answer {
    /// The script's complete sections, ending with the section `end`. The text may contain a private key.
    pub(super) text: Zeroizing<String>,
    /// This machine's time midway between the first and the last output, in Unix milliseconds.
    pub(super) our_ms: i64,
    /// The sections that timed out. If the script was aborted, the sections after the aborted one are missing.
    pub(super) unanswered: Vec<String>,
}

impl Answer {
    /// Returns the text, unless a section has timed out.
    pub(super) fn complete(self) -> Result<Zeroizing<String>, LookError> {
        if self.unanswered.is_empty() {
            Ok(self.text)
        } else {
            Err(LookError::Unanswered(self.unanswered))
        }
    }
}

/// Returns the shell code that every probe script starts with.
pub(super) fn prelude(limits: &ProbeLimits) -> String {
    // Each command's timeout is shorter than the script's no-output timeout, so a hung command does not end the probe.
    let seconds = (silence(limits, true).min(limits.total) * 3 / 4).as_secs().max(1);
    format!("command_seconds={seconds}\n{}", include_str!("script.sh"))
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
/// The connection failed, the script exited with an error, or it timed out before the end of the section `user`.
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

/// The script's output so far, and the local times at which its first and last chunks arrived.
#[derive(Default)]
struct Printed {
    bytes: Zeroizing<Vec<u8>>,
    first_ms: Option<i64>,
    last_ms: i64,
}

impl Printed {
    fn add(&mut self, piece: &[u8]) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.last_ms = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
        self.first_ms.get_or_insert(self.last_ms);
        self.bytes.extend_from_slice(piece);
    }

    fn answer(&self, unanswered: Vec<String>) -> Answer {
        let text = Zeroizing::new(String::from_utf8_lossy(&self.bytes).into_owned());
        let our_ms = i64::midpoint(self.first_ms.unwrap_or(self.last_ms), self.last_ms);
        Answer { text, our_ms, unanswered }
    }

    fn whole(&self, output: &Output) -> Result<Answer, LookError> {
        let stderr = output.stderr_text();
        if !output.success() {
            let stderr = stderr.lines().last().unwrap_or_default().to_owned();
            return Err(LookError::Script { rc: output.rc, stderr });
        }
        let late = stderr.lines().filter_map(|line| line.strip_prefix("unanswered "));
        let mut late: Vec<String> =
            late.filter(|name| !OPTIONAL.contains(name)).map(str::to_owned).collect();
        late.dedup();
        Ok(self.answer(late))
    }

    /// Returns the sections that were complete at the timeout; `None` if the section `user` is not among them.
    fn cut_off(&self) -> Option<Answer> {
        let mut answer = self.answer(Vec::new());
        let (kept, last) = answer.text.rsplit_once("\n== ")?;
        if !kept.contains("== user\n") {
            return None;
        }
        answer.unanswered.push(last.lines().next().unwrap_or_default().to_owned());
        answer.text = Zeroizing::new(format!("{kept}\n== end\n"));
        Some(answer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_ssh::LocalConnection;

    async fn probe(script: &str, limits: ProbeLimits) -> Answer {
        let script = format!("{}{script}\nsection end", prelude(&limits));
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
        assert_eq!((answer.text.matches("== step").count(), answer.unanswered.len()), (8, 0));
    }

    #[tokio::test]
    async fn whole_sections_are_kept_when_a_script_hangs_or_reaches_the_end() {
        for (rest, limits) in
            [("sleep 60", limits(3, 60)), ("while sleep 1; do echo; done", limits(60, 5))]
        {
            let script = format!("section one; echo '|1'; section two; echo '|half'; {rest}");
            let answer = probe(&script, limits).await;
            assert!(answer.text.ends_with("== one\n|1\n\n== end\n"), "{}", *answer.text);
            assert_eq!(answer.unanswered, ["two"]);
        }
    }

    #[tokio::test]
    async fn a_command_that_times_out_is_reported_and_the_script_goes_on() {
        let script = "section unit; state=$(timeout 1 sleep 60 2>/dev/null); section data";
        let answer = probe(script, limits(4, 60)).await;
        assert!(answer.text.contains("== data"));
        assert_eq!(answer.unanswered, ["unit"]);
    }
}

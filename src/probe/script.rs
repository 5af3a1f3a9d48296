//! Runs a probe script for as long as it makes progress, and keeps what it has answered by then.

use super::ProbeLimits;
use super::host::LookError;
use crate::transport::{Command, Connection, Output, RunAs, Sink, TransportError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::{Instant, sleep_until};
use zeroize::Zeroizing;

/// Sections that may stay empty: without them a log sign or a revision is not known, and nothing is concluded.
const OPTIONAL: [&str; 3] = ["crash", "database", "log"];
/// More bytes than any probe prints.
const MOST_BYTES: usize = 64 << 20;

/// What a script has printed.
pub(super) struct Answer {
    /// Whole sections, with `end` as the last. They may hold a private key.
    pub(super) text: Zeroizing<String>,
    /// Our clock, in milliseconds since 1970, midway between the first and the last output.
    pub(super) our_ms: i64,
    /// The sections that were not answered in time. Those after one that was cut off are absent.
    pub(super) unanswered: Vec<String>,
}

/// The shell code that a script needs in front of it.
pub(super) fn prelude(limits: &ProbeLimits) -> String {
    // Less than the silence that ends a probe, so that it goes on after a command that hangs.
    let seconds = (silence(limits, true).min(limits.total) * 3 / 4).as_secs().max(1);
    format!("command_seconds={seconds}\n{}", include_str!("script.sh"))
}

/// How long a host may print nothing. One that has begun to answer is slow rather than frozen.
fn silence(limits: &ProbeLimits, begun: bool) -> Duration {
    let least = if begun { limits.host * 2 } else { Duration::ZERO };
    least.max(limits.host + limits.busy_host)
}

/// Runs `script` until it exits, falls silent, or reaches the end that `limits` set.
///
/// # Errors
/// The connection failed, the script exited with an error, or it did not get past its first sections in time.
pub(super) async fn run(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    script: String,
    limits: &ProbeLimits,
) -> Result<Answer, LookError> {
    let (sender, mut pieces) = tokio::sync::mpsc::channel(16);
    let command = Command::new(script).run_as(run_as).stdout(Sink::Pieces(sender));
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

/// The output so far, and when it came by our clock.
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

    /// The sections before the one that was being printed; `None` unless the user is among them.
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
    use crate::transport::LocalConnection;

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

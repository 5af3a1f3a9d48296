//! Reports a slow task: how long it has run, which hosts it waits for, and when it times out.

use rrecover_base::units::mebibytes;
use rrecover_playbook::event::HostResult;
use rrecover_ssh::bytes_transferred;
use std::time::{Duration, Instant};

/// How long a task runs before it is reported; the interval doubles after each report.
const PATIENCE: Duration = Duration::from_secs(30);

/// The task that goes on.
#[derive(Debug)]
pub(super) struct Waiting {
    task: String,
    began: Instant,
    /// How many bytes the process had transferred by then.
    bytes_before: u64,
    /// When to speak next.
    next: Instant,
    /// Hosts that have no result yet.
    hosts: Vec<String>,
    deadline: Option<Duration>,
}

impl Waiting {
    /// A task that begins `now`.
    pub(super) fn begin(
        task: &str,
        hosts: &[String],
        deadline_ms: Option<u64>,
        now: Instant,
    ) -> Self {
        Self {
            task: task.to_owned(),
            began: now,
            bytes_before: bytes_transferred(),
            next: now + PATIENCE,
            hosts: hosts.to_vec(),
            deadline: deadline_ms.map(Duration::from_millis),
        }
    }

    /// The task, with bytes and rate if it transfers more than scripts and their answers.
    pub(super) fn status(&self, now: Instant) -> String {
        let bytes = bytes_transferred() - self.bytes_before;
        if bytes < 1 << 20 {
            return self.task.clone();
        }
        let millis = u64::try_from((now - self.began).as_millis()).unwrap_or(u64::MAX);
        let rate = bytes.saturating_mul(1000) / millis.max(1);
        format!("{} ({}, {}/s)", self.task, mebibytes(bytes), mebibytes(rate))
    }

    /// A result came: that is progress.
    pub(super) fn heard(&mut self, result: &HostResult, now: Instant) {
        if result.item.is_none() {
            self.hosts.retain(|host| *host != result.host);
        }
        self.next = now + PATIENCE;
    }

    /// What to say, when it is time to.
    pub(super) fn late(&mut self, now: Instant) -> Option<String> {
        if now < self.next || self.hosts.is_empty() {
            return None;
        }
        let since = now - self.began;
        self.next = now + since;
        let mut text = format!("{}: still running after {}", self.status(now), spoken(since));
        text.push_str(&format!(", waiting for {}", self.hosts.join(", ")));
        if let Some(left) = self.deadline.and_then(|most| most.checked_sub(since)) {
            let end = jiff::ZonedDateTime::now().saturating_add(left);
            text.push_str(&format!("; it times out at {} at the latest", end.strftime("%H:%M:%S")));
        }
        Some(text)
    }
}

/// `40s`, `2m 5s`.
pub fn spoken(time: Duration) -> String {
    let (minutes, seconds) = (time.as_secs() / 60, time.as_secs() % 60);
    match (minutes, seconds) {
        (0, seconds) => format!("{seconds}s"),
        (minutes, 0) => format!("{minutes}m"),
        (minutes, seconds) => format!("{minutes}m {seconds}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_playbook::event::Status;

    #[test]
    fn a_task_without_progress_says_for_whom_it_waits_and_until_when() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let hosts = ["node1".to_owned(), "node2".to_owned()];
        let mut waiting = Waiting::begin("Join", &hosts, Some(600_000), start);
        assert_eq!(waiting.late(at(29)), None);
        waiting.heard(&crate::tests::result("node1", Status::Ok), at(20));
        assert_eq!(waiting.late(at(49)), None, "a result is progress");
        let text = waiting.late(at(50)).unwrap();
        assert!(
            text.contains(": still running after 50s, waiting for node2; it times out at "),
            "{text}"
        );
        assert_eq!(waiting.late(at(99)), None, "not every second");
        assert!(waiting.late(at(100)).unwrap().contains("1m 40s"));
        waiting.heard(&crate::tests::result("node2", Status::Ok), at(100));
        assert_eq!(waiting.late(at(500)), None, "nobody is waited for");
    }
}

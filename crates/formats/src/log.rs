//! Finds the cause of a failure in the log of etcd, a Kubernetes component or a container runtime.
//!
//! It decodes JSON, klog, logfmt, the plain format of etcd 3.4, and Go panics. Any other line is taken as it is.

use serde_json::Value;

/// The severity of a log line. `Plain` is a line in no known format, such as a command's output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    Plain,
    Warning,
    Error,
    Fatal,
}

/// A decoded log line, without its time and source location.
struct Entry {
    level: Level,
    message: String,
    /// The file or pod that a structured entry is about.
    subject: Option<String>,
    /// The error field of a structured entry.
    error: Option<String>,
}

/// The log message that explains why a process exited.
pub struct ExitReason {
    pub text: String,
    /// Whether the process logged the message as fatal. Otherwise it is only the last error.
    pub fatal: bool,
}

/// Returns the error in the output of etcd or etcdctl, or a sentence that says that there is none.
pub fn reason(text: &str) -> String {
    complaint(text).unwrap_or_else(|| "no reason was logged".to_owned())
}

/// Returns the last error of the highest severity; `None` if there are only informational lines.
pub fn complaint(text: &str) -> Option<String> {
    // Go repeats the message of a logged panic, but without its error.
    let rank = |entry: &Entry| (entry.level, !entry.message.starts_with("panic: "));
    let entry = text.lines().filter_map(decode).max_by_key(rank)?;
    Some(essence(entry.error.as_ref().unwrap_or(&entry.message).trim_start_matches("Error: ")))
}

/// Decodes one line; `None` if it is informational or part of a stack trace.
pub fn message(line: &str) -> Option<String> {
    decode(line).map(|entry| entry.text())
}

/// Returns the first fatal error in the log of one run of a process, or else its last error.
pub fn exit_reason(lines: &[&str]) -> Option<ExitReason> {
    // klog continues a value that has line breaks on indented lines, between `<` and `>`.
    let text = lines.join("\n").replace("=<\n\t", "=<").replace("\n\t", " ").replace("\n >", ">");
    let entries: Vec<Entry> = text.lines().filter_map(decode).collect();
    let fatal = entries.iter().find(|entry| entry.is_fatal());
    let before_usage = entries.split(|entry| entry.message.starts_with("Usage")).next()?;
    let mut text =
        fatal.or(before_usage.iter().rfind(|entry| entry.level != Level::Warning))?.text();
    // A timeout does not say what the process was waiting for, but an earlier connection error does.
    if text.ends_with("deadline exceeded") {
        let failed = |text: &&String| text.contains("desc = ") && !text.contains("cancel");
        if let Some(error) = entries.iter().map(|entry| &entry.message).rfind(failed) {
            text = format!("{text}, after: {}", essence(error));
        }
    }
    Some(ExitReason { text, fatal: fatal.is_some() })
}

impl Entry {
    fn plain(level: Level, message: &str) -> Self {
        Self { level, message: message.to_owned(), subject: None, error: None }
    }

    /// Builds an entry from a structured line. `field` returns the value of a key.
    fn structured(level: Level, message: String, field: impl Fn(&str) -> Option<String>) -> Self {
        let first =
            |keys: &[&str]| keys.iter().find_map(|key| field(key).filter(|it| !it.is_empty()));
        let error = first(&["error", "err"]);
        let subject = first(&["path", "dir", "pod"]);
        let subject = subject.filter(|it| error.as_ref().is_none_or(|error| !error.contains(it)));
        Self { level, message, subject, error }
    }

    fn is_fatal(&self) -> bool {
        self.level == Level::Fatal
            || self.message == "command failed"
            || (self.level == Level::Plain && self.message.to_lowercase().starts_with("error: "))
    }

    fn text(&self) -> String {
        // These two messages stand in front of every startup error, whatever its cause.
        let says_nothing = ["command failed", "discovery failed"].contains(&&*self.message);
        let message = (!says_nothing || self.error.is_none()).then_some(&self.message);
        let parts = message.into_iter().chain(&self.subject).chain(&self.error);
        let text = parts.map(String::as_str).collect::<Vec<_>>().join(": ");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }
}

fn decode(line: &str) -> Option<Entry> {
    let line = without_runtime_prefix(line).trim();
    if line.starts_with('{') {
        return json(line);
    }
    if line.starts_with("time=\"") {
        let level = level(&field(line, "level")?)?;
        return Some(Entry::structured(level, field(line, "msg")?, |key| field(line, key)));
    }
    if line.starts_with("panic: ") || line.starts_with("fatal error: ") {
        return Some(Entry::plain(Level::Fatal, line));
    }
    // klog: `E0131 10:00:00.123456 17 run.go:72] "command failed" err="…"`
    if let Some((head, rest)) = line.split_once("] ")
        && let Some((letter, date)) = head.get(..1).zip(head.get(1..5))
        && date.bytes().all(|byte| byte.is_ascii_digit())
    {
        let level = level(letter)?;
        return Some(match unquote(rest) {
            Some(message) => Entry::structured(level, message, |key| field(rest, key)),
            None => Entry::plain(level, rest),
        });
    }
    // etcd 3.4: `2026-01-31 10:00:00.123456 C | etcdmain: …`
    if let [_, _, letter, "|", rest] = line.splitn(5, ' ').collect::<Vec<_>>()[..] {
        return Some(Entry::plain(level(letter)?, rest));
    }
    (!line.is_empty() && !is_stack_trace(line)).then(|| Entry::plain(Level::Plain, line))
}

/// Strips the prefix that CRI runtimes add: the time, the stream and a flag.
fn without_runtime_prefix(line: &str) -> &str {
    match line.splitn(4, ' ').collect::<Vec<_>>()[..] {
        [_, "stdout" | "stderr", "F" | "P", rest] => rest,
        [_, "stdout" | "stderr", "F" | "P"] => "",
        _ => line,
    }
}

fn json(line: &str) -> Option<Entry> {
    let entry: Value = serde_json::from_str(line).ok()?;
    let text = |key: &str| entry[key].as_str().map(str::to_owned);
    // Docker wraps each line of a container's log in JSON.
    if let Some(inner) = text("log") {
        return decode(&inner);
    }
    // The JSON format of Kubernetes has no level: only errors have `err`.
    let level = level(&text("level").or_else(|| text("err").map(|_| "error".to_owned()))?)?;
    Some(Entry::structured(level, text("msg").unwrap_or_default(), text))
}

/// Parses the name or initial of a severity; `None` for informational ones.
fn level(name: &str) -> Option<Level> {
    match name {
        "fatal" | "panic" | "dpanic" | "F" | "C" => Some(Level::Fatal),
        "error" | "E" => Some(Level::Error),
        "warn" | "warning" | "W" => Some(Level::Warning),
        _ => None,
    }
}

/// Returns the value of ` KEY=VALUE`. The value is quoted, between `<` and `>`, or one word.
fn field(line: &str, key: &str) -> Option<String> {
    let (_, rest) = line.split_once(&format!(" {key}="))?;
    let long = || Some(rest.strip_prefix('<')?.trim_end_matches('>').to_owned());
    unquote(rest).or_else(long).or_else(|| rest.split(' ').next().map(str::to_owned))
}

/// Decodes the Go string literal at the start of `text`. A truncated literal is decoded as far as it goes.
fn unquote(text: &str) -> Option<String> {
    let (mut letters, mut decoded) = (text.strip_prefix('"')?.chars(), String::new());
    while let Some(letter) = letters.next().filter(|letter| *letter != '"') {
        decoded.push(match (letter == '\\').then(|| letters.next()).flatten() {
            Some('n' | 't') => ' ',
            escaped => escaped.unwrap_or(letter),
        });
    }
    Some(decoded)
}

fn is_stack_trace(line: &str) -> bool {
    let first = line.split(' ').next().unwrap_or_default();
    line.starts_with("goroutine ")
        || line.starts_with("created by ")
        || (first.contains('(') && line.ends_with(')'))
        || (first.contains(".go:") && !first.ends_with(':'))
}

/// What is left of gRPC's nested descriptions: `dial tcp 10.0.0.2:2380: connect: connection refused`.
fn essence(words: &str) -> String {
    let inner = words.rsplit("desc = ").next().unwrap_or(words).trim_matches(['"', '\\']);
    let inner = inner.trim_start_matches("transport: ");
    let inner = inner.trim_start_matches("Error while dialing").trim_start_matches([':', ' ']);
    if inner.is_empty() { words.to_owned() } else { inner.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_for_an_exit_is_decoded_from_every_format() {
        for (log, expected) in [
            (
                "E0131 10:00:00.1 7 a.go:1] earlier\nE0131 10:00:00.1 7 run.go:72] \"command failed\" \
                 err=\"bad \\\"x\\\"\"\nE0131 10:00:00.1 7 a.go:1] later",
                "bad \"x\"",
            ),
            ("E0131 10:00:00.1 7 run.go:72] \"command failed\" err=<\n\tone\n\ttwo\n >", "one two"),
            ("T stderr F Usage:\nT stderr F Error: unknown flag: --x", "Error: unknown flag: --x"),
            (
                "flag provided but not defined: -x\nUsage:\netcd [flags]",
                "flag provided but not defined: -x",
            ),
            ("panic: bad page\n\ngoroutine 1 [running]:\nbbolt.(*DB).open(0x1)", "panic: bad page"),
            (
                "{\"level\":\"panic\",\"msg\":\"cannot open\",\"path\":\"/db\",\"error\":\"denied\"}\npanic: cannot open",
                "cannot open: /db: denied",
            ),
            (
                "time=\"T\" level=fatal msg=\"no plugin\" error=\"bad\"\ntime=\"T\" level=info msg=bye",
                "no plugin: bad",
            ),
            ("{\"log\":\"F0131 10:00:00.1 7 a.go:1] no key\\n\",\"stream\":\"stderr\"}", "no key"),
            (
                "a line in no known format\n{\"level\":\"fatal\",\"msg\":\"trunc",
                "a line in no known format",
            ),
        ] {
            let lines: Vec<&str> = log.lines().collect();
            assert_eq!(exit_reason(&lines).unwrap().text, expected);
        }
        assert!(exit_reason(&["I0131 10:00:00.1 7 a.go:1] serving"]).is_none());
    }

    #[test]
    fn the_gravest_line_says_why() {
        let refused = "{\"level\":\"warn\",\"msg\":\"retrying of unary invoker failed\",\"error\":\
            \"rpc error: code = DeadlineExceeded desc = latest balancer error: connection error: \
            desc = \\\"transport: Error while dialing: dial tcp 127.0.0.3:2380: connect: connection \
            refused\\\"\"}\nFailed to get the status of endpoint https://127.0.0.3:2380 (context \
            deadline exceeded)\n";
        assert_eq!(reason(refused), "dial tcp 127.0.0.3:2380: connect: connection refused");
        let old = "2026-12-21 04:41:37.8 I | etcdmain: etcd Version: 3.4.23\n\
            2026-12-21 04:41:37.9 C | etcdmain: listen tcp 10.0.0.9:2380: bind: cannot assign \
            requested address\n";
        assert_eq!(
            reason(old),
            "etcdmain: listen tcp 10.0.0.9:2380: bind: cannot assign requested address"
        );
        let new = "{\"level\":\"info\",\"msg\":\"closed etcd server\"}\n{\"level\":\"fatal\",\"msg\":\
            \"discovery failed\",\"error\":\"member count is unequal\"}\n{\"level\":\"warn\",\
            \"msg\":\"later\"}\n";
        assert_eq!(reason(new), "member count is unequal");
        assert_eq!(complaint("{\"level\":\"info\",\"msg\":\"all is well\"}\n"), None);
        let full =
            "{\"level\":\"panic\",\"msg\":\"no WAL\",\"error\":\"no space left\"}\npanic: no WAL";
        assert_eq!(reason(full), "no space left");
        assert_eq!(reason(""), "no reason was logged");
        assert_eq!(reason("sh: etcd: not found\n"), "sh: etcd: not found");
    }
}

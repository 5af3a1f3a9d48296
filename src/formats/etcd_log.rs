//! Extracts the cause of a failure from the output of etcd's binaries.
//!
//! Logs are JSON; etcd 3.4 also logs plain lines: `2026-01-31 10:00:00.123456 C | etcdmain: …`. Of several errors, the
//! last one with the highest severity is used.

use serde_json::Value;

/// The reason in the output of etcd or etcdctl; in plain words when there is none.
pub(crate) fn reason(text: &str) -> String {
    complaint(text).unwrap_or_else(|| "no reason was logged".to_owned())
}

/// The gravest line, without time and place; `None` when nobody complains.
pub(crate) fn complaint(text: &str) -> Option<String> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let (_, words) = lines.filter_map(read).max_by_key(|(grave, _)| *grave)?;
    Some(essence(&words))
}

/// How grave a line is, and what it says; `None` for mere information.
fn read(line: &str) -> Option<(u8, String)> {
    if line.starts_with('{')
        && let Ok(entry) = serde_json::from_str::<Value>(line)
    {
        let text = |name: &str| entry.get(name).and_then(Value::as_str);
        let grave = match text("level")? {
            "fatal" | "panic" | "dpanic" => 4,
            "error" => 3,
            "warn" => 2,
            _ => return None,
        };
        let words = match (text("msg").unwrap_or_default(), text("error")) {
            (_, Some(error)) if !error.is_empty() => error.to_owned(),
            (msg, _) => msg.to_owned(),
        };
        return Some((grave, words));
    }
    // After date and time.
    let mut parts = line.splitn(4, ' ');
    let level = parts.nth(2);
    match (level, parts.next().and_then(|rest| rest.strip_prefix("| "))) {
        (Some("C"), Some(words)) => Some((4, words.to_owned())),
        (Some("E"), Some(words)) => Some((3, words.to_owned())),
        (Some("W"), Some(words)) => Some((2, words.to_owned())),
        (Some("I" | "N" | "D"), Some(_)) => None,
        _ => Some((1, line.trim_start_matches("Error: ").to_owned())),
    }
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
        assert_eq!(reason(""), "no reason was logged");
        assert_eq!(reason("sh: etcd: not found\n"), "sh: etcd: not found");
    }
}

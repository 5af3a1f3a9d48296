//! Strictly parses the JSON that etcd's tools (`-w json`) and its HTTP gateway return.
//!
//! etcdctl can exit with 0 without doing anything (`etcdctl snapshot bogus` prints help), so a result counts only if
//! its JSON is on standard output. 64-bit values are numbers from etcdctl and strings from the gateway; both are
//! accepted, and neither is ever parsed as a float.

mod answers;
mod number;

#[cfg(test)]
mod tests;

pub use answers::{
    EndpointHash, EndpointHealth, MemberAdded, MemberList, SnapshotStatus, endpoint_hash_kv,
    endpoint_health, endpoint_status, member_add, member_list, snapshot_status,
};
pub(crate) use answers::{alarm_in_error, peer_members};

use serde::de::DeserializeOwned;
use serde_json::Value;
use std::time::Duration;

/// Why an output is not the answer that it should be.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JsonError {
    /// No JSON at all, whatever the exit code said.
    #[error("`{what}` printed no JSON: {}", excerpt(.text))]
    Missing {
        /// The command.
        what: &'static str,
        /// What it printed instead.
        text: String,
    },
    /// JSON, but not the answer to this command.
    #[error("`{what}` printed unexpected JSON: {reason}: {}", excerpt(.text))]
    Unexpected {
        /// The command.
        what: &'static str,
        /// What is missing or wrong.
        reason: String,
        /// What it printed.
        text: String,
    },
}

/// The first line of an output, short enough for a message.
fn excerpt(text: &str) -> String {
    const LONGEST: usize = 120;
    let line = text.lines().map(str::trim).find(|line| !line.is_empty()).unwrap_or("nothing");
    if line.chars().count() <= LONGEST {
        return line.to_owned();
    }
    format!("{}…", line.chars().take(LONGEST).collect::<String>())
}

/// The JSON document in an output: it begins at a line that starts with `{` or `[` and goes to the
/// end. Log and warning lines may stand before it, even ones that start with a bracket.
fn document(what: &'static str, text: &str) -> Result<Value, JsonError> {
    let mut rest = text;
    loop {
        if rest.starts_with(['{', '['])
            && let Ok(value) = serde_json::from_str(rest)
        {
            return Ok(value);
        }
        match rest.split_once('\n') {
            Some((_, after)) => rest = after,
            None => return Err(JsonError::Missing { what, text: text.to_owned() }),
        }
    }
}

/// The typed answer in an output, which is an object.
fn answer<T: DeserializeOwned>(what: &'static str, text: &str) -> Result<T, JsonError> {
    let value = document(what, text)?;
    // Without this a list would be taken as the object's fields in their order.
    if !value.is_object() {
        let reason = "expected a JSON object".to_owned();
        return Err(JsonError::Unexpected { what, reason, text: text.to_owned() });
    }
    typed(what, text, value)
}

/// The typed answers in an output, which is a list of objects, one an endpoint.
fn answers<T: DeserializeOwned>(what: &'static str, text: &str) -> Result<Vec<T>, JsonError> {
    typed(what, text, document(what, text)?)
}

fn typed<T: DeserializeOwned>(
    what: &'static str,
    text: &str,
    value: Value,
) -> Result<T, JsonError> {
    serde_json::from_value(value).map_err(|error| JsonError::Unexpected {
        what,
        reason: error.to_string(),
        text: text.to_owned(),
    })
}

/// A member id as command lines and logs have it: hexadecimal, no prefix, lower case.
pub fn parse_member_id(text: &str) -> Option<u64> {
    let digits = !text.is_empty() && text.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
    if digits { u64::from_str_radix(text, 16).ok() } else { None }
}

/// Parses a duration in Go's syntax: `5.000976924s`, `9.8ms`, `1m2s`, `0s`.
pub fn parse_go_duration(text: &str) -> Option<Duration> {
    if text == "0" {
        return Some(Duration::ZERO);
    }
    // Each part is parsed alone: Go accepts `.5h1m`, which jiff does not, and rejects `1 hour`, which jiff accepts.
    let part = regex::Regex::new(r"[\d.]+(?:[numµμ]?s|[mh])").ok()?;
    if text.is_empty() || !part.replace_all(text, "").is_empty() {
        return None;
    }
    part.find_iter(text).try_fold(Duration::ZERO, |total, part| {
        let part = format!("0{}", part.as_str().replace(['µ', 'μ'], "u"));
        total.checked_add(part.parse::<jiff::SignedDuration>().ok()?.try_into().ok()?)
    })
}

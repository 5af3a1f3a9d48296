//! Recognizes the cause of a failure in an API server's log.

use serde::{Deserialize, Serialize};

/// The reason why an API server keeps exiting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ApiSign {
    /// The API server has an unknown or invalid argument.
    BadArgument,
    /// A required file is missing or unreadable.
    MissingFile,
    /// The API server's port is already in use.
    PortTaken,
    /// A certificate expired or is refused.
    Certificate,
    /// etcd does not respond to the API server.
    EtcdAway,
}

/// Log substrings and their meanings, the most specific first.
const SIGNS: &[(&str, ApiSign)] = &[
    ("unknown flag", ApiSign::BadArgument),
    ("invalid argument", ApiSign::BadArgument),
    ("unknown command", ApiSign::BadArgument),
    ("error: [", ApiSign::BadArgument),
    ("no such file or directory", ApiSign::MissingFile),
    ("permission denied", ApiSign::MissingFile),
    ("address already in use", ApiSign::PortTaken),
    ("certificate has expired", ApiSign::Certificate),
    ("x509:", ApiSign::Certificate),
    ("context deadline exceeded", ApiSign::EtcdAway),
    ("connection refused", ApiSign::EtcdAway),
    ("etcdserver:", ApiSign::EtcdAway),
];

/// Returns the most specific known cause in an API server's log, with the last line that shows it.
pub(super) fn api_server(tail: &[String]) -> Option<(ApiSign, String)> {
    SIGNS.iter().find_map(|(text, sign)| {
        let line = tail.iter().rev().find(|line| line.to_lowercase().contains(text))?;
        Some((*sign, words(line)))
    })
}

/// Strips the container runtime's prefix (time, stream and flag) from a log line.
fn words(line: &str) -> String {
    let mut fields = line.splitn(4, ' ');
    match (fields.next(), fields.next(), fields.next(), fields.next()) {
        (Some(_), Some("stdout" | "stderr"), Some("F" | "P"), Some(rest)) => rest.to_owned(),
        _ => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sign(lines: &[&str]) -> Option<(ApiSign, String)> {
        api_server(&lines.iter().map(ToString::to_string).collect::<Vec<_>>())
    }

    #[test]
    fn a_bad_flag_is_named_without_the_runtimes_own_words() {
        let line = "2026-11-20T01:02:03.4Z stderr F Error: unknown flag: --no-such-flag";
        let found = sign(&["2026-11-20T01:02:03.4Z stderr F usage", line]);
        let words = "Error: unknown flag: --no-such-flag".to_owned();
        assert_eq!(found, Some((ApiSign::BadArgument, words)));
    }

    #[test]
    fn an_etcd_that_is_away_is_no_fault_of_the_api_server() {
        let line = "Error while dialing dial tcp 10.0.0.1:2379: connect: connection refused";
        assert_eq!(sign(&[line]).unwrap().0, ApiSign::EtcdAway);
    }

    #[test]
    fn an_expired_certificate_tells_more_than_the_etcd_behind_it() {
        let away = "context deadline exceeded";
        let expired = "x509: certificate has expired or is not yet valid";
        assert_eq!(sign(&[expired, away]).unwrap().0, ApiSign::Certificate);
    }

    #[test]
    fn lines_that_tell_nothing_are_no_sign() {
        assert_eq!(sign(&["I1120 serving securely"]), None);
    }
}

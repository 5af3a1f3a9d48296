//! Reads etcd's log, and recognizes known failure messages in it.

use crate::collector::{Answers, Asked, Log, Run};
use crate::node::exits;
use crate::node::processes::Clock;
use regex::regex;
use rrecover_state::distribution::Deployment;
use rrecover_state::layout::Installation;
use rrecover_state::status::LogSign;

/// Lower-case log fragments, each with the failure that it indicates.
const SIGNS: &[(&str, LogSign)] = &[
    ("cluster id mismatch", LogSign::ClusterIdMismatch),
    ("permanently removed from the cluster", LogSign::PermanentlyRemoved),
    ("data-dir used by this member must be removed", LogSign::PermanentlyRemoved),
    ("was the raft log corrupted, truncated, or lost", LogSign::RaftLogLost),
    ("error validating peerurls", LogSign::MembershipMismatch),
    ("member count is unequal", LogSign::MembershipMismatch),
    ("unmatched member while checking peerurls", LogSign::MembershipMismatch),
    ("certificate has expired or is not yet valid", LogSign::CertificateExpired),
    ("tls: expired certificate", LogSign::CertificateExpired),
    ("tls: bad certificate", LogSign::CertificateRefused),
    ("certificate signed by unknown authority", LogSign::CertificateRefused),
    ("x509: certificate is valid for", LogSign::CertificateRefused),
    ("doesn't contain any ip sans", LogSign::CertificateRefused),
    ("initial corruption checking failed", LogSign::Corrupt),
    ("found data inconsistency with peers", LogSign::Corrupt),
    ("alarm:corrupt", LogSign::Corrupt),
    ("mvcc: database space exceeded", LogSign::NoSpace),
    ("no space left on device", LogSign::NoSpace),
    ("alarm:nospace", LogSign::NoSpace),
    ("crc mismatch", LogSign::DiskBroken),
    ("checksum error", LogSign::DiskBroken),
    ("failed to read wal, cannot be repaired", LogSign::DiskBroken),
    ("freepages: failed to get all reachable pages", LogSign::DiskBroken),
    ("invalid database", LogSign::DiskBroken),
    ("file size too small", LogSign::DiskBroken),
    ("snapshot file doesn't exist", LogSign::DiskBroken),
    ("failed to find database snapshot file", LogSign::DiskBroken),
    ("wal: max entry size limit exceeded", LogSign::DiskBroken),
    ("wal: file not found", LogSign::DiskBroken),
    ("wal: snapshot not found", LogSign::DiskBroken),
    ("wal: slice bounds out of range", LogSign::DiskBroken),
    ("failed to unmarshal mvccpb.keyvalue", LogSign::DiskBroken),
    ("file already closed", LogSign::DiskBroken),
    ("input/output error", LogSign::DiskBroken),
];

/// The message that etcd logs after a successful start. Errors before this message are obsolete.
const CAME_UP: &str = "ready to serve client requests";

/// Returns each failure in the log once, in order of first appearance. `lines` must be ordered oldest first. Lines
/// before etcd's last successful start are ignored.
pub(crate) fn signs(lines: &[&str]) -> Vec<LogSign> {
    let since = lines.iter().rposition(|line| line.contains(CAME_UP)).map_or(0, |at| at + 1);
    let mut signs = Vec::new();
    for line in &lines[since..] {
        let line = line.to_lowercase();
        for (text, sign) in SIGNS {
            if line.contains(text) && !signs.contains(sign) {
                signs.push(*sign);
            }
        }
    }
    signs
}

/// Whether an error says that etcd's files are damaged.
pub fn blames_data(error: &str) -> bool {
    signs(&[error]).contains(&LogSign::DiskBroken)
}

/// Whether the last panic in the log was raised by bbolt, the library that reads the database file. bbolt has many
/// messages for damaged pages, so the top of the stack trace is the reliable sign.
pub(crate) fn panics_in_database(lines: &[&str]) -> bool {
    const TOP_OF_STACK: usize = 16;
    let is_panic = |line: &&str| line.contains("panic: ") || line.contains("fatal error: ");
    let Some(at) = lines.iter().rposition(is_panic) else { return false };
    lines[at..].iter().take(TOP_OF_STACK).any(|line| line.contains("/bbolt"))
}

/// Returns the path of the container's latest log. That of a container which has yet to start is empty, and would hide
/// why the last one exited.
pub(super) fn of_pod<'a>(host: &'a Answers, etcd: &Installation) -> Asked<Option<&'a str>> {
    Ok(exits::logs(host, &etcd.pod_logs)?.into_iter().find(|it| it.1.size > 0).map(|it| it.0))
}

/// Returns the last lines of the log.
pub(crate) fn last_lines<'a>(host: &'a Answers, etcd: &Installation) -> Asked<Vec<&'a str>> {
    let command = if etcd.logs_as_pod() {
        let Some(path) = of_pod(host, etcd)? else { return Ok(Vec::new()) };
        Run::tail(200).with([path])
    } else if etcd.is(Deployment::Container) {
        Run::new("docker logs --tail 200 etcd").with_errors()
    } else {
        Run::new("journalctl -n 200 --no-pager -o cat -u").with([&etcd.unit])
    };
    Ok(host.run(command)?.lines.iter().map(String::as_str).collect())
}

/// Describes a slow disk from the last 5,000 lines: of the last six hours, and of the last five minutes. A few slow syncs
/// happen on any disk.
pub(crate) fn slow_disk(host: &Answers, etcd: &Installation) -> Asked<[Option<String>; 2]> {
    const MANY: usize = 5;
    const ELECTION: &str = "elected leader";
    let clock = Clock::read(host);
    let command = if etcd.logs_as_pod() {
        Run::tail(5000).with(exits::logs(host, &etcd.pod_logs)?.into_iter().map(|it| it.0))
    } else if etcd.is(Deployment::Container) {
        Run::new("docker logs --since 6h --tail 5000 etcd").with_errors()
    } else {
        Run::new("journalctl --since=-6h -r -n 5000 --no-pager -o cat -u").with([&etcd.unit])
    };
    let lines = host
        .run(command.log(Log::matching("slow fdatasync|sync duration of|elected leader")))?
        .lines;
    let now = clock?.now;
    // The runtime starts a line with its time, and etcd's JSON has it as `ts`.
    let age = |line: &str| {
        let time =
            regex!(r#"^[0-9][^ ]*|"ts":"([^"]*)"#).captures(line)?.iter().flatten().last()?;
        Some(now - time.as_str().parse::<jiff::Timestamp>().ok()?.as_second())
    };
    let recent = lines.iter().filter(|it| age(it).map_or(!etcd.logs_as_pod(), |it| it <= 6 * 3600));
    let (elections, syncs): (Vec<_>, Vec<_>) = recent.partition(|it| it.contains(ELECTION));
    let elections = match elections.len() {
        ..2 => String::new(),
        count => format!(", and {count} leader elections,"),
    };
    let latest = syncs.iter().filter(|it| age(it).is_some_and(|it| it <= 300)).count();
    let periods = [(syncs.len(), &*elections, "six hours"), (latest, "", "five minutes")];
    Ok(periods.map(|(syncs, elections, period)| {
        (syncs >= MANY).then(|| format!("the disk is slow: etcd logged {syncs} syncs of over a second{elections} in the last {period}"))
    }))
}

//! Recognizes known failure messages in etcd's log.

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
pub(super) fn signs(lines: &[&str]) -> Vec<LogSign> {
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
pub(super) fn panics_in_database(lines: &[&str]) -> bool {
    const TOP_OF_STACK: usize = 16;
    let is_panic = |line: &&str| line.contains("panic: ") || line.contains("fatal error: ");
    let Some(at) = lines.iter().rposition(is_panic) else { return false };
    lines[at..].iter().take(TOP_OF_STACK).any(|line| line.contains("/bbolt"))
}

/// Describes a slow disk from the line `SLOW_SYNCS ELECTIONS`. A few slow syncs happen on any disk.
pub(super) fn slow_disk(line: &str) -> Option<String> {
    const MANY: u32 = 5;
    let (syncs, elections) = line.split_once(' ')?;
    let (syncs, elections): (u32, u32) = (syncs.parse().ok()?, elections.parse().ok()?);
    let elections =
        if elections > 1 { format!(", and {elections} leader elections,") } else { String::new() };
    (syncs >= MANY).then(|| format!("the disk is slow: etcd logged {syncs} syncs of over a second{elections} in the last six hours"))
}

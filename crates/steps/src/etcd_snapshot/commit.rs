//! Reads the tail of a write-ahead log on a host, so that a script can commit all entries in a copy of the log.
//!
//! etcd acknowledges a write before its commit index reaches the disk, and `--force-new-cluster` drops entries above that
//! index. The tail holds Secrets, so it stays in memory; only a new commit record is sent back to the host.

use crate::host_script::HostScript;
use rrecover_base::quote;
use rrecover_formats::wal::{self, Commit, MAX_BYTES, Tail};
use rrecover_ssh::{Output, files};

const SEGMENT: &str = include_str!("segment.sh");

/// The size in bytes of the first read from the end of the WAL: a few typical entries. Each retry quadruples the size.
const FIRST_READ: usize = 4096;

/// Returns shell code that defines `commit_all` and `commit_was_read` for the copied WAL in `directory`. If the WAL
/// cannot be read, the code sets `log_problem` to the reason.
///
/// `run` runs a script on the host as a user who may read the WAL. This function only fails if `run` fails.
pub(crate) async fn commit_script<E, F: Future<Output = Result<Output, E>>>(
    directory: &str,
    run: impl Fn(String) -> F,
) -> Result<String, E> {
    let (found, problem) = match read(directory, run).await {
        Ok(found) => (found, String::new()),
        Err(Failure::Unreadable(reason)) => (None, reason),
        Err(Failure::Host(error)) => return Err(error),
    };
    let (Commit { offset, frame }, checksum) = found.unwrap_or_default();
    let escapes: Vec<_> = frame.iter().map(|byte| format!("\\0{byte:03o}")).collect();
    let script = HostScript::default()
        .set("commit_record", &escapes.concat())
        .set("commit_offset", &offset.to_string())
        .set("segment_checksum", &checksum)
        .set("log_problem", &problem)
        .then(SEGMENT)
        .then(include_str!("commit.sh"));
    Ok(script.text().to_owned())
}

enum Failure<E> {
    /// A command could not be run on the host; the WAL itself may be intact.
    Host(E),
    Unreadable(String),
}

/// Returns the commit record to append to the WAL, if one is needed, and the `cksum` output of the target segment.
async fn read<E, F: Future<Output = Result<Output, E>>>(
    directory: &str,
    run: impl Fn(String) -> F,
) -> Result<Option<(Commit, String)>, Failure<E>> {
    let find = format!("{SEGMENT}find_segment {} || exit 0\n", quote(directory));
    let output = run(format!("{find}describe_segment")).await.map_err(Failure::Host)?;
    if !output.success() {
        return Err(Failure::Unreadable(files::words(&output)));
    }
    let description = output.stdout_text();
    let Some((checksum, size, written, name)) = parse_description(&description) else {
        return Err(Failure::Unreadable("no WAL file was found".to_owned()));
    };
    let unreadable = |reason: &str| Failure::Unreadable(format!("{name}: {reason}"));
    let (mut bytes, mut end, mut wanted) = (Vec::new(), written, FIRST_READ);
    loop {
        let start = written.saturating_sub(wanted) / 8 * 8;
        let output = run(format!("{find}slice {start} {}", end - start)).await;
        let mut earlier = output.map_err(Failure::Host)?.stdout;
        if earlier.len() != end - start {
            return Err(unreadable("a read returned the wrong number of bytes"));
        }
        earlier.append(&mut bytes);
        (bytes, end) = (earlier, start);
        match (Tail { name, size, start, bytes: &bytes }).commit() {
            Err(wal::Error::TailTooShort) if wanted < MAX_BYTES => wanted *= 4,
            Err(error) => return Err(unreadable(&error.to_string())),
            Ok(commit) => return Ok(commit.map(|commit| (commit, format!("{checksum} {size}")))),
        }
    }
}

fn parse_description(text: &str) -> Option<(&str, usize, usize, &str)> {
    let mut words = text.trim_end().splitn(4, ' ');
    Some((words.next()?, words.next()?.parse().ok()?, words.next()?.parse().ok()?, words.next()?))
}

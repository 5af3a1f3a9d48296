//! Downloads a run's journal and related files from the shared state (the etcd given with `--state`) to this machine.

use super::etcd::Etcd;
use rrecover_playbook::journal::{FILE, State, new_id};
use std::collections::HashMap;
use std::fs::DirBuilder;
use std::io::Write as _;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

/// Downloads the run's shared files to `root/RUN`, and returns the length of the shared journal in bytes.
pub(super) async fn run(etcd: &Etcd, root: &Path, run: &str) -> Result<u64, String> {
    let mut files = put_together(etcd.below(&format!("runs/{run}/")).await?);
    let mut journal = files.remove("journal").unwrap_or_default();
    // Drops an incomplete last record: the writer may have died before it uploaded all pieces of the record.
    journal.truncate(journal.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1));
    let directory = root.join(run);
    keep(&directory, &journal, &files)
        .map_err(|error| format!("cannot write `{}`: {error}", directory.display()))?;
    Ok(journal.len() as u64)
}

/// Reassembles files from pieces named `NAME/OFFSET`. Each piece replaces the file's content from its offset onwards.
fn put_together(pieces: Vec<(String, Vec<u8>)>) -> HashMap<String, Vec<u8>> {
    let mut files: HashMap<String, Vec<u8>> = HashMap::new();
    for (key, piece) in pieces {
        if let Some((name, offset)) = key.split_once('/')
            && let Ok(offset) = offset.parse()
        {
            let file = files.entry(name.to_owned()).or_default();
            file.truncate(offset);
            file.extend(piece);
        }
    }
    files
}

/// Stores the shared journal and its files locally, unless the local journal already has all shared records.
fn keep(directory: &Path, journal: &[u8], files: &HashMap<String, Vec<u8>>) -> std::io::Result<()> {
    let path = directory.join(FILE);
    let here = std::fs::read(&path).unwrap_or_default();
    if here.starts_with(journal) {
        return Ok(());
    }
    DirBuilder::new().mode(0o700).recursive(true).create(directory)?;
    let write = |name: &str, content: &[u8]| -> std::io::Result<()> {
        let mut file = tempfile::NamedTempFile::new_in(directory)?;
        file.write_all(content)?;
        file.persist(directory.join(name))?.sync_all()
    };
    if !journal.starts_with(&here) {
        // Preserves the records that a run wrote locally after it had lost its lease.
        write(&format!("superseded-{}.jsonl", new_id()), &here)?;
    }
    let plan = State::fold(&path, journal, |_| ()).ok().and_then(|state| state.plan);
    let plan = format!("plan-{}", plan.unwrap_or_default());
    for (name, shared) in [("invocation.json", "invocation"), ("plan.json", &plan)] {
        if let Some(content) = files.get(shared) {
            write(name, content)?;
        }
    }
    write(FILE, journal)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_piece_replaces_the_torn_end_of_an_earlier_one() {
        let pieces = [("journal/00", "one\ntw"), ("journal/04", "three\n")];
        let files = put_together(pieces.map(|(key, text)| (key.into(), text.into())).into());
        assert_eq!(files["journal"], b"one\nthree\n");
    }

    #[test]
    fn no_record_of_this_machine_is_lost() {
        let directory = tempfile::tempdir().unwrap();
        let after = |shared: &str| {
            keep(directory.path(), shared.as_bytes(), &HashMap::new()).unwrap();
            let mut files: Vec<_> =
                directory.path().read_dir().unwrap().map(|file| file.unwrap().path()).collect();
            files.sort();
            files.iter().map(|file| std::fs::read_to_string(file).unwrap()).collect::<Vec<_>>()
        };
        assert_eq!(after("a\n"), ["a\n"]);
        assert_eq!(after("a\nb\n"), ["a\nb\n"]);
        assert_eq!(after("a\n"), ["a\nb\n"]);
        assert_eq!(after("a\nc\n"), ["a\nc\n", "a\nb\n"]);
    }
}

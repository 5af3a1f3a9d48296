//! Finds the files of its datastore that a running server has open.

use crate::collector::{Answers, Asked, Log, Run, all};
use regex::regex;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::server::DeletedDatabase;
use rrecover_state::layout::parent;

/// A file that a process has open.
pub(crate) struct OpenFile<'a> {
    /// `/proc/PID/fd/NUMBER`.
    descriptor: String,
    /// The file's path, which the kernel may have marked as deleted.
    pub(crate) target: &'a str,
}

/// Returns the open databases of a unit's server. With a wrapper script or a log file, that is a child of the unit's main
/// process.
pub(crate) fn open_files<'a>(host: &'a Answers, unit: &str) -> Asked<Vec<OpenFile<'a>>> {
    let Some(pid) = host.unit(unit)?.pid() else { return Ok(Vec::new()) };
    let children = host.first_lines(&format!("/proc/{pid}/task/*/children"));
    let own = of_process(host, &pid.to_string())?;
    if !own.is_empty() {
        return Ok(own);
    }
    let children = children?.into_iter().flat_map(|it| it.1.split_whitespace());
    Ok(all(children.map(|it| of_process(host, it)))?.into_iter().flatten().collect())
}

fn of_process<'a>(host: &'a Answers, pid: &str) -> Asked<Vec<OpenFile<'a>>> {
    let listing = Run::new("ls -l").with([format!("/proc/{pid}/fd")]);
    let lines = host.run(listing.log(Log::matching("/state[.]db|/member/snap/db")))?.lines;
    let file = |line: &'a String| {
        let [number, target] = regex!(" ([0-9]+) -> (/.*)").captures(line)?.extract().1;
        Some(OpenFile { descriptor: format!("/proc/{pid}/fd/{number}"), target })
    };
    Ok(lines.iter().filter_map(file).collect())
}

/// Returns the descriptors of the SQLite database at `path` and of its log, if one of them is no longer at its path.
pub(crate) fn deleted_database(
    host: &Answers,
    unit: &str,
    path: &str,
) -> Asked<Option<DeletedDatabase>> {
    let (is_link, directory) = (host.passes("-h", path), host.real_directory(parent(path)));
    let mut open = open_files(host, unit)?;
    let real = if is_link? {
        host.run(Run::new("readlink -f").with([path]))?.lines.concat()
    } else {
        format!("{}/{}", directory?.unwrap_or(parent(path)), file_name(path))
    };
    let name = format!("/{}", file_name(path));
    open.retain(|it| {
        it.target.contains(&name) && !it.target.trim_end_matches(" (deleted)").ends_with("-shm")
    });
    let (logs, databases): (Vec<_>, _) =
        open.iter().partition(|it| it.target.contains(&format!("{name}-wal")));
    let (database, log) =
        (detached(host, &databases, &real), detached(host, &logs, &format!("{real}-wal"))?);
    let database = database?;
    let chosen = |detached: Option<&OpenFile<'_>>, all: &[&OpenFile<'_>]| {
        Some(detached.or(all.first().copied())?.descriptor.clone())
    };
    let found = database.or(log).and_then(|_| chosen(database, &databases));
    Ok(found.map(|database| DeletedDatabase { database, log: chosen(log, &logs) }))
}

/// Returns one of `open` that is another file than the one at `path`. Since the listing, the server may have closed a
/// descriptor and used its number again. So one that was listed with this path counts only if all differ, as below a mount.
fn detached<'a>(
    host: &Answers,
    open: &[&'a OpenFile<'a>],
    path: &str,
) -> Asked<Option<&'a OpenFile<'a>>> {
    let (file, statuses) =
        (host.status(path), all(open.iter().map(|it| host.status(&it.descriptor)))?);
    let file = file?.map(|it| it.id);
    let differs: Vec<bool> = statuses
        .into_iter()
        .map(|it| it.is_some_and(|it| it.is_file() && Some(it.id) != file))
        .collect();
    let all_differ = !differs.contains(&false);
    Ok(open
        .iter()
        .zip(differs)
        .find(|(it, differs)| *differs && (all_differ || it.target != path))
        .map(|it| *it.0))
}

//! Finds the binaries of Kubernetes and of its container runtime, and asks them for their versions.

use crate::collector::{Answers, Asked, Run, all};
use rrecover_state::layout::KubeLayout;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Where containerd also looks for its helpers.
const OF_CONTAINERD: &str = "/opt/containerd/bin";

/// The version of each binary that has been asked, by host and path, with the identity of the file that has answered.
static VERSIONS: Mutex<BTreeMap<[String; 2], [String; 2]>> = Mutex::new(BTreeMap::new());

/// Returns the files with a name, and whether each is executable, in the order in which the scripts' `PATH` has them.
fn candidates(host: &Answers, layout: &KubeLayout, name: &str) -> Asked<Vec<(String, bool)>> {
    if name.starts_with('/') {
        return Ok(Vec::from_iter(candidate(host, name.to_owned())?));
    }
    let (in_path, first) =
        (host.in_path(name), layout.binary_path.split(':').filter(|it| !it.is_empty()));
    let first = all(first.map(|directory| candidate(host, format!("{directory}/{name}"))))?;
    // Whoever finds a binary may ask for its version next.
    let in_path = in_path?
        .into_iter()
        .inspect(|it| host.guess(|| host.status(it.0)))
        .map(|(path, is_executable)| (path.to_owned(), is_executable));
    Ok(first.into_iter().flatten().chain(in_path).collect())
}

fn candidate(host: &Answers, path: String) -> Asked<Option<(String, bool)>> {
    let (is_file, is_executable) = (host.is_file(&path), host.passes("-x", &path)?);
    Ok(is_file?.then_some((path, is_executable)))
}

/// Returns the path of the binary that a script would run.
pub(crate) fn find(host: &Answers, layout: &KubeLayout, name: &str) -> Asked<Option<String>> {
    Ok(candidates(host, layout, name)?.into_iter().find(|it| it.1).map(|it| it.0))
}

/// Returns the path of the first binary with this name in `PATH`.
pub(crate) fn in_path<'a>(host: &'a Answers, name: &str) -> Asked<Option<&'a str>> {
    Ok(host.in_path(name)?.into_iter().find(|it| it.1).map(|it| it.0))
}

/// Returns the path of the first binary with this name in these directories.
pub(crate) fn in_directories<'a>(
    host: &Answers,
    directories: impl Iterator<Item = &'a str>,
    name: &str,
) -> Asked<Option<String>> {
    let found = all(directories.map(|it| candidate(host, format!("{it}/{name}"))))?;
    Ok(found.into_iter().flatten().find(|it| it.1).map(|it| it.0))
}

/// Returns the path of each binary with which the runtime starts containers, or its name if there is no such file.
pub(super) fn helpers(host: &Answers, layout: &KubeLayout) -> Asked<Vec<String>> {
    all(layout.runtime_helpers.iter().map(|name| {
        if name.starts_with('/') {
            return Ok(name.clone());
        }
        let last = candidate(host, format!("{OF_CONTAINERD}/{name}"));
        let found: Vec<_> = candidates(host, layout, name)?.into_iter().chain(last?).collect();
        Ok(found.iter().find(|it| it.1).or(found.last()).map_or(name, |it| &it.0).clone())
    }))
}

/// Returns the version of a binary; empty if it prints none.
pub(super) fn version(host: &Answers, path: &str, arguments: &str) -> Asked<String> {
    printed(host, path, arguments, |lines| lines.first().map(|it| version_in(it)))
}

/// Returns the word that a binary prints after `label`.
pub(crate) fn labelled_version(
    host: &Answers,
    path: &str,
    arguments: &str,
    label: &str,
) -> Asked<Option<String>> {
    let found = printed(host, path, arguments, |lines| {
        lines.iter().find_map(|it| it.strip_prefix(label)?.split_whitespace().next())
    })?;
    Ok(Some(found).filter(|it| !it.is_empty()))
}

/// Returns what `pick` finds in the output of a binary. These start slowly, so only a changed file is run again.
fn printed(
    host: &Answers,
    path: &str,
    arguments: &str,
    pick: impl Fn(&[String]) -> Option<&str>,
) -> Asked<String> {
    let Some(status) = host.status(path)? else { return Ok(String::new()) };
    let key = [host.name().to_owned(), path.to_owned()];
    let file = format!("{}:{}:{}", status.id, status.size, status.changed);
    let known = || VERSIONS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some([_, version]) = known().get(&key).filter(|it| it[0] == file) {
        return Ok(version.clone());
    }
    let lines = host.run(Run::of(path).with(arguments.split(' ')).required())?.lines;
    let version = pick(lines).unwrap_or_default().to_owned();
    // A recording has only the last probe, which must ask again.
    if !version.is_empty() && crate::recording::directory().is_none() {
        known().insert(key, [file, version.clone()]);
    }
    Ok(version)
}

fn version_in(line: &str) -> &str {
    let line = line.strip_prefix("containerd ").and_then(|it| it.split(' ').nth(1)).unwrap_or(line);
    let line =
        [" version ", " v"].iter().fold(line, |it, before| it.rsplit(before).next().unwrap_or(it));
    line.strip_prefix('v').unwrap_or(line).split(' ').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_version_is_found_in_the_first_line_of_each_binary() {
        for (line, version) in [
            ("Kubernetes v1.33.4", "1.33.4"),
            ("v1.33.4", "1.33.4"),
            ("containerd github.com/containerd/containerd/v2 v2.1.4 75cb2b7", "2.1.4"),
            ("containerd containerd.io 1.7.27 05044ec", "1.7.27"),
            ("runc version 1.1.5+ds1", "1.1.5+ds1"),
            ("k3s version v1.33.4+k3s1 (148243c4)", "1.33.4+k3s1"),
        ] {
            assert_eq!(super::version_in(line), version);
        }
    }
}

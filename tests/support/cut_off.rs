//! Runs of the binary that are cut off at a chosen moment, which their journals tell.

#![allow(dead_code, reason = "each test binary uses its own part")]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Who starts the binary, on a lab of its own.
pub(crate) trait Operator {
    /// The binary with arguments, ready to be started.
    fn command(&self, arguments: &[&str]) -> Command;
    /// The directory that it keeps its journals under.
    fn state(&self) -> PathBuf;
    /// The file with the lab's hosts.
    fn inventory(&self) -> PathBuf;
}

/// Ends the log of a run that exited before it could be killed.
pub(crate) const EXITED: &str = "(exited)\n";

/// The binary with arguments, for an operator who has nothing but this home: its journals are in `state` there.
pub(crate) fn rrecover(home: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rrecover"));
    command
        .args(arguments)
        .current_dir(home)
        .env("HOME", home)
        .env("XDG_STATE_HOME", home.join("state"))
        .env_remove("XDG_CONFIG_HOME")
        .env_remove("SSH_AUTH_SOCK")
        .env_remove("RRECOVER_INVENTORY")
        .env_remove("ANSIBLE_INVENTORY")
        .stdin(Stdio::null());
    command
}

/// Sends a run a signal, such as `-STOP`.
pub(crate) fn signal(run: &Child, name: &str) {
    assert!(Command::new("kill").args([name, &run.id().to_string()]).status().unwrap().success());
}

/// Starts a playbook with its arguments, or resumes it, and kills it with SIGKILL when it reaches `point`. A run that
/// has nothing left to do there ends by itself, and well; then it is not `true`.
pub(crate) fn kill_at(lab: &impl Operator, what: &[&str], point: &str) -> bool {
    let seen = count(&lab.state(), point);
    kill_when(lab, what, point, || count(&lab.state(), point) != seen)
}

/// The same as soon as `reached`, which `point` describes.
pub(crate) fn kill_when(
    lab: &impl Operator,
    what: &[&str],
    point: &str,
    reached: impl FnMut() -> bool,
) -> bool {
    let Some(mut child) = start_until(lab, what, point, reached) else { return false };
    child.kill().unwrap();
    let ended = child.wait().unwrap().code();
    assert!(ended.is_none_or(|code| code == 0), "at {point}: {ended:?}\n{}", last_words(lab));
    ended.is_none()
}

/// What the run that was started last has said.
pub(crate) fn last_words(lab: &impl Operator) -> String {
    std::fs::read_to_string(log(lab)).unwrap()
}

fn log(lab: &impl Operator) -> PathBuf {
    lab.state().with_file_name("killed.log")
}

/// Starts a playbook with its arguments, or resumes it, and gives its process when it sends the step `point`.
pub(crate) fn start_until_step(lab: &impl Operator, what: &[&str], point: &str) -> Child {
    let seen = count(&lab.state(), point);
    let reached = || count(&lab.state(), point) != seen;
    start_until(lab, what, point, reached).unwrap()
}

/// The process as soon as `reached`; none when it ended before, which it has to do well.
fn start_until(
    lab: &impl Operator,
    what: &[&str],
    point: &str,
    mut reached: impl FnMut() -> bool,
) -> Option<Child> {
    let inventory = lab.inventory().display().to_string();
    let file = std::fs::File::create(log(lab)).unwrap();
    let play = [&["play", "--yes", "-i", &inventory], what].concat();
    let mut child = lab
        .command(if what == ["resume"] { what } else { &play })
        .stdout(Stdio::null())
        .stderr(file)
        .spawn()
        .unwrap();
    let start = Instant::now();
    while !reached() {
        if let Some(status) = child.try_wait().unwrap() {
            assert!(status.success(), "before {point}: {status}\n{}", last_words(lab));
            std::fs::write(log(lab), last_words(lab) + EXITED).unwrap();
            return None;
        }
        assert!(start.elapsed() < Duration::from_secs(600), "{point} is never reached");
        std::thread::sleep(Duration::from_millis(5));
    }
    Some(child)
}

/// How many steps of that name all journals say were sent.
pub(crate) fn count(state: &Path, point: &str) -> usize {
    let sent = |text: &String| {
        text.lines().filter(|line| line.contains("step_started") && line.contains(point)).count()
    };
    journals(state).iter().map(sent).sum()
}

/// The hosts to which any journal says that a step of that name was sent.
pub(crate) fn hosts_of_step(state: &Path, point: &str) -> BTreeSet<String> {
    let host = |line: &str| {
        let entry: serde_json::Value = serde_json::from_str(line).ok()?;
        let step = &entry["record"]["step"];
        step["id"].as_str()?.contains(point).then_some(step["host"].as_str()?.to_owned())
    };
    journals(state).iter().flat_map(|text| text.lines()).filter_map(host).collect()
}

/// The journals of all runs, the newest last.
fn journals(state: &Path) -> Vec<String> {
    let journal =
        |run: &PathBuf| std::fs::read_to_string(run.join("journal.jsonl")).unwrap_or_default();
    run_directories(state).iter().map(journal).collect()
}

pub(crate) fn run_directories(state: &Path) -> Vec<PathBuf> {
    let Ok(runs) = std::fs::read_dir(state.join("rrecover/runs")) else { return Vec::new() };
    let mut runs: Vec<PathBuf> = runs.map(|run| run.unwrap().path()).collect();
    runs.sort();
    runs
}

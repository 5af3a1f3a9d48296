//! An operator who types the first advice that can be followed, with `--yes`, and says only what is true of the hosts.

use super::scenario::{Blow, Disturbance, Scenario};
use crate::cut_off::{Operator as _, count};
use crate::rehearsal::{Ran, Rehearsal};
use rrecover_lab::Fault;
use std::collections::BTreeSet;
use std::fs::File;
use std::time::Duration;

pub(super) const INVENTORY: &str = "inventory/inventory.ini";
/// What stands before the lines of the host that the inventory lacks.
pub(super) const OMITTED: &str = "#omitted ";

pub(super) struct Operator {
    pub(super) cluster: Rehearsal,
    pub(super) scenario: Scenario,
    /// The hosts without power.
    pub(super) off: BTreeSet<String>,
    /// What is yet to happen during a run.
    pub(super) disturbance: Option<Disturbance>,
    /// The last command line, to which a hint may add an option.
    pub(super) last: String,
}

/// Returns the advice in an output: the lines from `next:` on, or the hints.
pub(super) fn advice(said: &str) -> Vec<String> {
    let next = said.lines().skip_while(|line| !line.trim_start().starts_with("next:"));
    let hints = said.lines().filter(|line| line.trim_start().starts_with("hint:"));
    next.chain(hints).map(|line| line.trim().to_owned()).collect()
}

/// Returns the hosts that a text names, also by their members.
fn hosts_in(text: &str) -> Vec<String> {
    let names = regex::Regex::new(r"\b(?:node|etcd)(\d)\b").unwrap();
    names.captures_iter(text).map(|found| format!("node{}", &found[1])).collect()
}

impl Operator {
    /// Follows one line of advice. Returns the output of its last command; `None` if it cannot be followed.
    pub(super) async fn follow(&mut self, line: &str) -> Option<Option<Ran>> {
        let inventory = self.cluster.read(INVENTORY);
        let adds =
            regex::Regex::new(r"^\S*\s*(add a third|(add|put) .* (in|into|to) the inventory)");
        if adds.unwrap().is_match(line) {
            self.cluster.write(INVENTORY, &inventory.replace(OMITTED, ""));
            return inventory.contains(OMITTED).then_some(None);
        }
        if let Some((hosts, _)) =
            line.split_once(" back online").filter(|(it, _)| it.contains("bring "))
        {
            let returns = |it: &String| {
                self.off.contains(it)
                    && self.scenario.blows.contains(&(it.clone(), Blow::PoweredOff))
            };
            let host = hosts_in(hosts).into_iter().find(returns)?;
            self.cluster.inflict(&host, Fault::Start).await.unwrap();
            self.off.remove(&host);
            return Some(None);
        }
        let quoted: Vec<&str> = line.split('`').skip(1).step_by(2).collect();
        let bare = line.find("rrecover ").filter(|_| quoted.is_empty()).map(|at| &line[at..]);
        let commands: Vec<String> =
            quoted.into_iter().chain(bare).filter_map(|it| self.command(it)).collect();
        let fenced =
            line.split("rr_fence_confirmed=").skip(1).filter_map(|it| it.split([' ', '`']).next());
        // A drill has no backup.
        let has_placeholder = ["DIRECTORY", "FILE", "HOST", "NAME", "=ID", "backup.key"]
            .iter()
            .any(|it| commands.concat().contains(it));
        if has_placeholder || fenced.flat_map(hosts_in).any(|host| !self.off.contains(&host)) {
            return None;
        }
        let mut ran = None;
        for command in &commands {
            ran = Some(self.types(command).await);
        }
        ran.map(Some)
    }

    /// Returns the command line for a quoted command or option that changes something.
    fn command(&self, quoted: &str) -> Option<String> {
        if quoted.starts_with("-e ") || quoted.starts_with("--take-over") {
            return Some(format!("{} {quoted}", self.last));
        }
        let line = quoted.strip_prefix("rrecover ")?;
        let changes =
            ["play ", "resume", "inventory mark-broken", "inventory unmark", "inventory remove"];
        changes.iter().any(|it| line.starts_with(it)).then(|| line.to_owned())
    }

    /// Runs a command line, with the inventory and `--yes` where it lacks them.
    pub(super) async fn types(&mut self, line: &str) -> Ran {
        line.clone_into(&mut self.last);
        let mut words: Vec<&str> = line.split(' ').map(|it| it.trim_matches('\'')).collect();
        let is_run = ["play", "resume"].contains(&words[0]);
        if words[0] != "resume" && !words.contains(&"-i") {
            words.extend(["-i", INVENTORY]);
        }
        words.extend((is_run && !words.contains(&"--yes")).then_some("--yes"));
        match self.disturbance.clone().filter(|_| is_run) {
            Some(disturbance) => self.disturbed(&words, &disturbance).await,
            None => self.cluster.here(&words),
        }
    }

    /// Runs a command, and disturbs it if it gets that far.
    #[expect(clippy::print_stdout, reason = "the log shows what led to a failure")]
    async fn disturbed(&mut self, words: &[&str], disturbance: &Disturbance) -> Ran {
        let (Disturbance::Kill(steps) | Disturbance::Reboot(steps, _)) = disturbance;
        let (witnessed, state) = (self.cluster.witness_before(words), self.cluster.state());
        let (due, path) = (count(&state, "") + steps, state.with_file_name("disturbed.log"));
        let log = File::create(&path).unwrap();
        let mut run = self
            .cluster
            .command(words)
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        while run.try_wait().unwrap().is_none() && count(&state, "") < due {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let has_happened = run.try_wait().unwrap().is_none();
        if has_happened {
            self.disturbance = None;
            match disturbance {
                Disturbance::Reboot(_, host) if !self.off.contains(host) => {
                    self.cluster.inflict(host, Fault::Kill).await.unwrap();
                    self.cluster.inflict(host, Fault::Start).await.unwrap();
                }
                _ => run.kill().unwrap(),
            }
        } else if count(&state, "") + steps > due {
            // The run was too short, so the next one is disturbed early.
            self.disturbance = Some(Disturbance::Kill(1));
        }
        let (code, said) = (run.wait().unwrap().code(), std::fs::read_to_string(path).unwrap());
        let note = if has_happened { format!(" ({disturbance:?})") } else { String::new() };
        println!("$ rrecover {}{note}\n{said}", words.join(" "));
        // What a reboot has stopped says nothing against a run that has failed.
        self.cluster.witness_after(witnessed, code.filter(|it| *it == 0 || !has_happened), &said);
        Ran { code: code.unwrap_or(-1), said }
    }
}

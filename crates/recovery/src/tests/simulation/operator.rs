//! Simulates an operator who follows the first feasible option in `next:` or in a refusal.

use super::etcd::{Data, Host, Power};
use super::probe::{self, at, named};
use super::run::{During, recover};
use super::world::{Did, Fault, World};
use rrecover_decisions::assess;
use rrecover_diagnosis::verdict::Verdict;

const PLAY: &str = "rrecover play recover-control-plane";

/// How the operator goes about one turn.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Turn {
    /// Adds `--yes`.
    pub(super) yes: bool,
    /// Does not try to bring hosts back, or to repair the network.
    pub(super) impatient: bool,
    pub(super) during: Option<During>,
}

/// What the operator remembers.
#[derive(Default)]
pub(super) struct Operator {
    /// The options of the last command, and the ways out of its refusal.
    refused: Option<(String, Vec<String>)>,
    /// Whether hosts were brought back because nothing would be lost then.
    promised_no_loss: bool,
}

impl Operator {
    /// What the output said before a fault no longer holds.
    pub(super) fn forget(&mut self) {
        (self.refused, self.promised_no_loss) = (None, false);
    }

    /// Follows one piece of advice. `Ok(false)` if the cluster is healthy and there is none.
    ///
    /// # Errors
    /// The advice, if none of it can be followed.
    pub(super) fn take(&mut self, world: &mut World, turn: Turn) -> Result<bool, Vec<String>> {
        // Only the operator knows of a host that nothing names any more.
        for host in 0..world.etcd.hosts.len() {
            if world.etcd.hosts[host].omitted && !world.etcd.is_traceable(host) {
                world.note(|| format!("{} is added to the inventory", probe::name(host)));
                world.etcd.hosts[host].omitted = false;
                self.forget();
            }
        }
        let result = self.take_advice(world, turn);
        // Advice to fix what kept the probe from reading is taken by hand.
        let were_unread = world.etcd.hosts.iter_mut().filter_map(|it| it.unread.take()).count() > 0;
        if were_unread {
            self.forget();
            return Ok(true);
        }
        result
    }

    fn take_advice(&mut self, world: &mut World, turn: Turn) -> Result<bool, Vec<String>> {
        let (options, ways) = if let Some(refused) = self.refused.take() {
            refused
        } else {
            let wanted = probe::wanted(&world.etcd);
            let diagnosis = assess(&wanted, &probe::observe(world, &wanted));
            if diagnosis.verdict == Verdict::Ok && diagnosis.ways.is_empty() {
                return Ok(false);
            }
            world.note(|| format!("diagnose: {}", diagnosis.sentence));
            (String::new(), diagnosis.ways.iter().map(ToString::to_string).collect())
        };
        let followed = ways.iter().any(|way| self.follow(world, way, &options, turn));
        if followed { Ok(true) } else { Err(ways) }
    }

    /// Whether the way could be taken.
    fn follow(&mut self, world: &mut World, way: &str, options: &str, turn: Turn) -> bool {
        world.note(|| format!("next: {way}"));
        if way.starts_with("leave out `-e etcd_snapshot`") {
            return self.recover(world, String::new(), turn);
        }
        let adds = way.starts_with("add ") || way.contains("to the inventory");
        if adds && world.etcd.hosts.iter().any(|it| it.omitted) {
            world.etcd.hosts.iter_mut().for_each(|it| it.omitted = false);
            return true;
        }
        // The operator says that a host is off only if it is.
        let fenced =
            way.split("rr_fence_confirmed=").skip(1).filter_map(|it| it.split([' ', '`']).next());
        if fenced.flat_map(|it| it.split(',')).any(|it| world.etcd.hosts[at(it)].power == Power::On)
        {
            return false;
        }
        let by_hand = ["bring ", "restore the network", "only if all hosts are"];
        let by_hand = by_hand.iter().any(|words| way.starts_with(words));
        if by_hand && (turn.impatient || !self.by_hand(world, way)) {
            return false;
        }
        let quoted = way.split('`').skip(1).step_by(2);
        let commands: Vec<&str> =
            if way.starts_with("rrecover ") { vec![way] } else { quoted.collect() };
        let done = commands.into_iter().map(|command| self.enter(world, command, options, turn));
        done.fold(by_hand, |any, done| any | done)
    }

    fn by_hand(&mut self, world: &mut World, way: &str) -> bool {
        let mut hosts: Vec<usize> = named(way.split(" back online").next().unwrap()).collect();
        if hosts.is_empty() {
            hosts.extend(0..world.etcd.hosts.len());
        }
        let back: Vec<usize> =
            hosts.iter().copied().filter(|host| world.may_return(*host)).collect();
        let off = hosts.iter().copied().filter(|host| world.etcd.hosts[*host].power != Power::On);
        let faults: Vec<Fault> = if way.starts_with("restore the network") {
            world
                .etcd
                .hosts
                .iter()
                .any(|host| host.partitioned)
                .then_some(Fault::Heal)
                .into_iter()
                .collect()
        } else if back.is_empty() && (way.contains(" put ") || way.contains(" add new hosts ")) {
            off.map(Fault::Reinstall).collect()
        } else {
            let count = if way.contains("one at a time") { 1 } else { back.len() };
            back.iter().take(count).copied().map(Fault::PowerOn).collect()
        };
        // Nobody can know what became of a disk that is off, or which changes of the member list only it has.
        let intact = world.etcd.hosts.iter().all(|host| {
            let is_here = |other: &&Host| other.power == Power::On;
            let mut here = world.etcd.hosts.iter().filter(is_here).flat_map(|other| &other.data);
            let unchanged = host.data.as_ref().is_some_and(|own| {
                here.all(|data| own.members == data.members || own.index < data.index)
            });
            let unchanged = unchanged && host.image.is_none() && !host.is_forced();
            let unchanged = unchanged && !host.data.as_ref().is_some_and(Data::is_torn);
            !host.partitioned && !host.given_up && (host.power == Power::On || unchanged)
        });
        let promises = way.contains("nothing is lost") && !way.contains("if the member list");
        self.promised_no_loss = promises && intact && back.len() == hosts.len();
        for fault in &faults {
            world.inflict(*fault);
        }
        !faults.is_empty()
    }

    /// Whether the command is one that changes something.
    fn enter(&mut self, world: &mut World, command: &str, options: &str, turn: Turn) -> bool {
        let faults: Vec<Fault> = if command.starts_with("rrecover inventory mark-broken") {
            named(command).map(Fault::MarkBroken).collect()
        } else if command.ends_with("systemctl disable --now etcd") {
            named(command).for_each(|host| world.etcd.hosts[host].enabled = false);
            named(command).map(Fault::Stop).collect()
        } else if command.starts_with("rrecover inventory unmark") {
            named(command).for_each(|host| world.etcd.hosts[host].marked_broken = false);
            named(command).for_each(|host| world.record(Did::Unmark(host)));
            return true;
        } else if let Some(given) = command.strip_prefix(PLAY) {
            return self.recover(world, given.trim().to_owned(), turn);
        } else if command.starts_with("-e ") {
            return self.recover(world, format!("{options} {command}"), turn);
        } else {
            return command == "rrecover diagnose";
        };
        for fault in faults {
            world.inflict(fault);
        }
        true
    }

    fn recover(&mut self, world: &mut World, options: String, turn: Turn) -> bool {
        world.note(|| format!("$ play {options} {turn:?}"));
        let ended = recover(world, &options, turn.yes, turn.during);
        if std::mem::take(&mut self.promised_no_loss) && ended.lossy && turn.during.is_none() {
            world.violate(
                "`nothing is lost` was followed by a restore that may lose writes".to_owned(),
            );
        }
        let code =
            ended.result.as_ref().map_or_else(|failure| failure.kind.exit_code(), |code| *code);
        world.record(Did::Recover(options.clone(), code));
        match ended.result {
            Err(failure)
                if failure.message.starts_with("refused")
                    && !failure.message.contains("than confirmed") =>
            {
                self.refused = Some((options, failure.hints));
            }
            // A step that fails for a partition names it.
            Ok(2) if !turn.impatient && world.etcd.hosts.iter().any(|host| host.partitioned) => {
                self.by_hand(world, "restore the network");
            }
            _ => {}
        }
        true
    }
}

//! Generates histories from seeds, checks them against the invariants, and shrinks those that fail.

use super::damage::Fact;
use super::operator::{Operator, Turn};
use super::run::During;
use super::world::{Fault, Protections, World};
use fastrand::Rng;

/// The most pieces of advice that it may take to get a healthy cluster.
const MOST_TURNS: usize = 12;

/// One step of a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    Fault(Fault),
    /// The operator follows one piece of advice.
    Turn(Turn),
}

/// What happens to a healthy cluster. Afterwards, the operator follows the advice until there is none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct History {
    pub(super) size: usize,
    pub(super) events: Vec<Event>,
    /// Whether the operator adds `--yes` afterwards.
    pub(super) yes: bool,
}

fn fault(rng: &mut Rng, size: usize) -> Fault {
    let host = rng.usize(..size);
    match rng.u8(..28) {
        0..5 => Fault::Write,
        5..8 => Fault::Stop(host),
        8..10 => Fault::Restart(host),
        10..14 => Fault::PowerOff(host),
        14..16 => Fault::PowerOn(host),
        16 => Fault::Destroy(host),
        17 => Fault::Reinstall(host),
        18..20 => Fault::Wipe(host),
        20 => Fault::Image(host),
        21 => Fault::StaleDisk(host),
        22 => Fault::Partition(host),
        23 => Fault::Heal,
        24 => Fault::Force(host),
        25 | 26 => Fault::MarkBroken(host),
        _ => Fault::ResetTokens,
    }
}

/// Something that makes a fact unknown.
fn obscurity(rng: &mut Rng, size: usize) -> Fault {
    let host = rng.usize(..size);
    match rng.u8(..14) {
        0..3 => Fault::Omit(host),
        3..5 => Fault::Purge,
        5..8 => Fault::TearDatabase(host),
        8 => Fault::TearLog(host),
        fact => Fault::Hide(
            host,
            [Fact::Database, Fact::Log, Fact::Members, Fact::Status, Fact::Peers]
                [usize::from(fact - 9)],
        ),
    }
}

impl History {
    /// Two of three histories have hosts that the inventory lacks, damaged files, or facts that cannot be read.
    pub(super) fn of(seed: u64) -> Self {
        let (mut history, mut rng) = (Self::of_known_facts(seed), Rng::with_seed(!seed));
        for _ in 0..[0, rng.usize(1..3), rng.usize(3..7)][rng.usize(..3)] {
            let fault = Event::Fault(obscurity(&mut rng, history.size));
            history.events.insert(rng.usize(..=history.events.len()), fault);
        }
        history
    }

    pub(super) fn of_known_facts(seed: u64) -> Self {
        let mut rng = Rng::with_seed(seed);
        let size = [1, 3, 3, 3, 3, 3, 3, 5][rng.usize(..8)];
        let mut events = Vec::new();
        for _ in 0..rng.usize(2..14) {
            if rng.u8(..5) > 0 {
                events.push(Event::Fault(fault(&mut rng, size)));
                continue;
            }
            let step = rng.u8(1..20);
            let during = match rng.u8(..4) {
                0 => None,
                1 => Some(During::Fault(step, fault(&mut rng, size))),
                _ => Some(During::Interrupt(step)),
            };
            events.push(Event::Turn(Turn { yes: rng.bool(), impatient: rng.bool(), during }));
        }
        Self { size, events, yes: rng.bool() }
    }

    /// The world afterwards, with the invariant that was broken, if any.
    pub(super) fn run(&self, protections: Protections, traced: bool) -> World {
        let (mut world, mut operator) = (World::new(self.size, protections), Operator::default());
        world.trace = traced.then(Vec::new);
        for event in &self.events {
            match event {
                Event::Fault(fault) => {
                    world.inflict(*fault);
                    operator.forget();
                }
                // An impatient operator may find nothing to do.
                Event::Turn(turn) => drop(operator.take(&mut world, *turn)),
            }
        }
        operator.forget();
        let turn = Turn { yes: self.yes, ..Turn::default() };
        match (0..=MOST_TURNS)
            .map(|_| operator.take(&mut world, turn))
            .find(|more| *more != Ok(true))
        {
            None => world.violate("the advice leads in a circle".to_owned()),
            Some(Err(ways)) => {
                world.violate(format!("the advice is a dead end: {}", ways.join(" | ")));
            }
            Some(Ok(_)) => must_be_whole(&mut world),
        }
        world
    }

    /// The kind of the invariant that it breaks.
    pub(super) fn violation(&self, protections: Protections) -> Option<String> {
        let violation = self.run(protections, false).violation?;
        Some(violation.split(':').next().unwrap().to_owned())
    }

    /// The same history without every event and disturbance that its violation does not need.
    pub(super) fn shrunk(mut self, protections: Protections) -> Self {
        let violation = self.violation(protections);
        loop {
            let simpler = (0..self.events.len()).flat_map(|at| {
                let (mut without, mut calm) = (self.clone(), self.clone());
                without.events.remove(at);
                if let Event::Turn(turn) = &mut calm.events[at] {
                    turn.during = None;
                }
                [without, calm]
            });
            let mut simpler = simpler.filter(|one| *one != self);
            match simpler.find(|one| one.violation(protections) == violation) {
                Some(found) => self = found,
                None => return self,
            }
        }
    }
}

/// What is called healthy is one cluster of the inventory's hosts, with every write that is owed.
fn must_be_whole(world: &mut World) {
    let etcd = &world.etcd;
    let hosts: Vec<usize> = (0..etcd.hosts.len()).filter(|at| !etcd.hosts[*at].omitted).collect();
    let (leader, lost) = (etcd.leader_of(hosts[0]), world.owed & !etcd.hosts[hosts[0]].writes());
    if leader.is_none() || hosts.iter().any(|host| etcd.leader_of(*host) != leader) {
        world.violate("what is called healthy is not one cluster".to_owned());
    }
    if lost != 0 {
        world.violate(format!("acknowledged writes were lost without an announcement: {lost:b}"));
    }
}

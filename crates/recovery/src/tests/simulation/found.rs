//! Checks short histories against expected outcomes: those that the simulation found, and one for each guard rule.

use super::damage::Fact;
use super::history::{Event, History};
use super::operator::Turn;
use super::run::{During, recover};
use super::world::Fault::{self, *};
use super::world::{Protections, World};
use super::{ALL, story};

/// Three hosts after these faults.
fn after(faults: &[Fault], protections: Protections) -> World {
    let mut world = World::new(3, protections);
    world.trace = Some(Vec::new());
    for fault in faults {
        world.inflict(*fault);
    }
    world
}

/// Runs a recovery with `--yes`, and returns how it ended and all that it showed.
fn unattended(world: &mut World, options: &str, during: Option<During>) -> (String, String) {
    let ended = recover(world, options, true, during).result;
    let ended = ended.map_or_else(|failure| failure.message, |code| code.to_string());
    (ended, world.trace.iter().flatten().cloned().collect())
}

fn is_untouched(world: &World) -> bool {
    world.etcd.hosts.iter().all(|host| host.aside.is_empty())
}

#[test]
fn the_guard_alone_keeps_the_writes_that_a_forced_member_lacks() {
    let blind = Protections { unsafe_settings: false, guard: true };
    let mut world = after(&[Force(0), Stop(0), Write], blind);
    let (ended, _) = unattended(&mut world, "", None);
    assert!(ended.starts_with("refused (I-30): the data on node2 and node3"), "{ended}");
    assert!(is_untouched(&world));
    world.protections = ALL;
    assert_eq!(unattended(&mut world, "rr_restore_from=node2", None).0, "0");
    assert_eq!(world.etcd.hosts[0].writes(), 0b11);
}

#[test]
fn an_empty_cluster_with_the_same_ids_does_not_replace_the_survivor() {
    let mut world = after(&[Write, Stop(0), Wipe(1), Wipe(2), Restart(1), Restart(2)], ALL);
    let (ended, _) = unattended(&mut world, "", None);
    assert!(ended.starts_with("refused (I-30): the data on node1"), "{ended}");
}

#[test]
fn newer_data_that_is_marked_broken_is_given_up_with_its_revisions() {
    let mut world =
        after(&[Force(0), Stop(0), Write, Restart(0), MarkBroken(1), MarkBroken(2)], ALL);
    let (ended, shown) = unattended(&mut world, "", None);
    assert_eq!(ended, "0");
    assert!(
        shown.contains("data on node2 has, up to revision 3: at least those after revision 2"),
        "{shown}"
    );
}

#[test]
fn a_quorum_that_served_in_an_earlier_round_is_not_given_up() {
    let mut world = after(&[Destroy(1), MarkBroken(1)], ALL);
    let (ended, _) = unattended(&mut world, "", Some(During::Fault(1, Wipe(2))));
    assert!(ended.contains("that had quorum earlier in this run"), "{ended}");
    assert!(is_untouched(&world));
}

#[test]
fn the_first_plan_names_the_restore_that_may_follow_and_yes_covers_no_more() {
    let stopped = [Write, Stop(0), Stop(1), Destroy(2), MarkBroken(2)];
    let mut world = after(&stopped, ALL);
    let (ended, shown) = unattended(&mut world, "", Some(During::Fault(2, Wipe(1))));
    let named = "may follow: if there is still no quorum: restore from node1, which loses writes after revision 3";
    assert!(shown.contains(named), "{shown}");
    assert_eq!(ended, "0", "{shown}");

    // The host that is left has less than the one that was named.
    let mut world = after(&[&[Stop(1)], &stopped[..]].concat(), ALL);
    let (ended, shown) = unattended(&mut world, "", Some(During::Fault(2, Wipe(0))));
    assert!(ended.contains("loses more data than confirmed"), "{shown}");
    assert!(is_untouched(&world));
}

#[test]
fn a_cluster_that_is_behind_what_the_run_saw_is_not_verified() {
    let mut world = World::new(1, ALL);
    for fault in [Image(0), Write, Stop(0)] {
        world.inflict(fault);
    }
    world.trace = Some(Vec::new());
    let (ended, shown) = unattended(&mut world, "", Some(During::Fault(2, StaleDisk(0))));
    assert!(ended == "6" && shown.contains("acknowledged writes are missing"), "{shown}");
}

#[test]
fn histories_that_broke_an_invariant_no_longer_do() {
    let faults = |size, faults: &[Fault]| History {
        size,
        events: faults.iter().copied().map(Event::Fault).collect(),
        yes: true,
    };
    let with_turn = |before: &[Fault], during, after: &[Fault]| {
        let mut history = faults(3, before);
        history.events.push(Event::Turn(Turn { yes: true, impatient: true, during }));
        history.events.extend(faults(3, after).events);
        history
    };
    let unreadable_and_alone =
        [Hide(2, Fact::Database), Stop(1), Force(2), Partition(2), Restart(2), Stop(2)];
    for history in [
        // Nothing was advised for hosts that are all gone.
        faults(1, &[Destroy(0)]),
        // The only advice was to read the log of a member that is cut off.
        faults(3, &[Partition(0), Stop(0), PowerOff(1)]),
        // Two quorums with one cluster ID: the advice was to wait for an election.
        faults(3, &[Force(0), Partition(0), Restart(0)]),
        // A member that was removed long ago counted for "nothing is lost".
        with_turn(&[PowerOff(2)], None, &[Reinstall(0), MarkBroken(1), PowerOff(1)]),
        // So did a learner that was stopped.
        with_turn(
            &[Reinstall(1)],
            Some(During::Interrupt(11)),
            &[PowerOff(2), Reinstall(0), Stop(1)],
        ),
        // "Nothing is lost" was said next to a member that had gone on alone.
        faults(3, &[Stop(2), Force(1), PowerOff(0), Restart(1), Stop(1)]),
        // A silent member had a write that the quorum had lost with a disk, and was replaced with "none expected".
        faults(3, &[PowerOff(2), Write, Partition(1), Wipe(0), PowerOff(1), PowerOff(0)]),
        faults(3, &[PowerOff(1), MarkBroken(2), Write, Partition(2), Stop(2), Wipe(0), Restart(0)]),
        // An interrupted restore could not be completed on a host whose etcd had made new data, and was advised again.
        with_turn(
            &[Wipe(2), Partition(0), Stop(0), MarkBroken(0)],
            Some(During::Interrupt(17)),
            &[Restart(0)],
        ),
        // Each refusal advised a command without the option that the previous one had asked for.
        faults(3, &[Stop(0), Destroy(1), TearLog(2)]),
        // Nothing advised adding a stopped member to the inventory.
        faults(3, &[Stop(0), Omit(0)]),
        // A restore was advised again and again from a directory that had been moved aside for its damage.
        with_turn(&[TearDatabase(2)], None, &[Wipe(0), TearLog(1), Wipe(2)]),
        // And from a torn database, because data from before the last restore was counted for its quorum.
        with_turn(&[TearDatabase(2), PowerOff(0)], None, &[TearDatabase(2), PowerOff(1)]),
        // Only a learner was in the inventory, and nothing advised adding the voters.
        with_turn(
            &[Stop(1), Wipe(0)],
            Some(During::Interrupt(16)),
            &[Omit(2), Omit(1), Restart(0)],
        ),
        // A named restore started a second cluster beside the members that only its own data still listed.
        faults(5, &[Omit(0), Omit(2), Omit(3), Force(1), PowerOff(1), Write]),
        // Its peers exited as removed, and nothing advised adding the member that had gone on alone.
        faults(5, &[Omit(3), Force(3), Restart(3)]),
        // A member had gone on alone before its database was torn, and its revision was taken for the others'.
        faults(3, &[Force(0), Restart(0), Write, TearDatabase(0), Write, Reinstall(1)]),
        // "Nothing is lost" counted a stopped member that had gone on alone, while a fact was unreadable.
        faults(3, &[Force(2), Restart(2), PowerOff(0), Write, Stop(2), Hide(1, Fact::Members)]),
        // Such a member was started beside a quorum whose members were unreadable, and when its own database was.
        faults(3, &[Force(2), Hide(0, Fact::Members), Force(0), Restart(0), Stop(2)]),
        faults(3, &[Hide(2, Fact::Database), Force(2), Partition(2), Restart(2), Stop(2)]),
        faults(3, &unreadable_and_alone),
        // A refused run had removed the setting, which was the only evidence.
        faults(3, &[&[Omit(0)], &unreadable_and_alone[..]].concat()),
        // A torn database cannot serve, so it must not keep the others from being started.
        faults(3, &[MarkBroken(0), Force(1), Stop(2), PowerOff(0), TearDatabase(1)]),
        // A torn database was given up with "none expected": beside a new cluster, beside a quorum with an emptied disk,
        // and after its member had served alone.
        faults(3, &[TearDatabase(1), Wipe(0), PowerOff(0), Wipe(2), PowerOff(2)]),
        faults(3, &[PowerOff(2), Write, Wipe(1), TearDatabase(0), PowerOff(1)]),
        faults(3, &[Force(0), Restart(0), Write, TearDatabase(0)]),
        // A torn database was not examined, because the probed hosts were taken for all members.
        faults(5, &[Stop(0), MarkBroken(0), TearDatabase(4), Omit(2), PowerOff(3)]),
    ] {
        assert_eq!(history.violation(ALL), None, "{}", story(&history, ALL));
    }
}

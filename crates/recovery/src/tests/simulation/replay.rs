//! Chooses the histories that `tests/recovery/replayed.rs` replays on real hosts, and writes down what the model predicts.

use super::ALL;
use super::history::{Event, History};
use super::probe::name;
use super::world::{Did, Fault};
use serde_json::{Value, json};
use std::collections::BTreeSet;

const FILE: &str = "../../tests/recovery/histories.jsonl";

/// The history of a seed without what cannot be timed or staged on real hosts, as a line of JSON. `None` if it is not about
/// three members, or too long or too dull to be worth a lab.
fn prediction(seed: u64) -> Option<Value> {
    let mut history = History::of_known_facts(seed);
    history.yes = true;
    history.events.retain_mut(|event| match event {
        Event::Turn(turn) => {
            (turn.yes, turn.during) = (true, None);
            true
        }
        Event::Fault(fault) => {
            !matches!(fault, Fault::Partition(_) | Fault::Heal | Fault::ResetTokens)
        }
    });
    let world = history.run(ALL, true);
    let event = |(did, serving): &(Did, Vec<usize>)| {
        let (what, with, succeeds) = match did {
            Did::Recover(options, code) => ("Recover".to_owned(), options.clone(), *code == 0),
            Did::Unmark(host) => ("Unmark".to_owned(), name(*host), true),
            Did::Fault(fault) => {
                let text = format!("{fault:?}");
                let (what, host) =
                    text.trim_end_matches(')').split_once('(').unwrap_or((&text, ""));
                (what.to_owned(), host.parse().map_or_default(name), true)
            }
        };
        let serving: Vec<String> = serving.iter().copied().map(name).collect();
        json!({"what": what, "with": with, "succeeds": succeeds, "serving": serving})
    };
    // The first write is the one that every lab has.
    let events: Vec<Value> = world.did.iter().skip(1).map(event).collect();
    let writes: Vec<u32> =
        (1..64).filter(|write| world.etcd.hosts[0].writes() >> write & 1 == 1).collect();
    let has = |what: &str| events.iter().any(|event| event["what"] == what);
    // The lab's new machines have no etcd, so total loss takes a backup there.
    let rebuilds =
        has("Reinstall") && events.iter().any(|event| event["with"].to_string().contains("FILE"));
    let fits =
        history.size == 3 && events.len() <= 8 && has("Write") && has("Recover") && !rebuilds;
    fits.then(|| json!({"seed": seed, "events": events, "writes": writes}))
}

/// Twenty histories. Each has an event with an outcome that those before it lack.
fn choose() -> Vec<Value> {
    let mut known = BTreeSet::new();
    let is_new = |history: &Value| {
        let events = history["events"].as_array().unwrap().iter();
        let kind = |event: &Value| {
            let option = event["with"]
                .as_str()
                .unwrap()
                .split_once('=')
                .map(|(option, _)| option.to_owned());
            (
                event["what"].to_string(),
                option,
                event["serving"].as_array().unwrap().len(),
                event["succeeds"] == true,
            )
        };
        events.filter(|event| known.insert(kind(event))).count() > 0
    };
    (0..).filter_map(prediction).filter(is_new).take(20).collect()
}

/// `INSTA_UPDATE=always` chooses again, and writes the file.
#[test]
fn the_histories_to_replay_are_what_the_model_predicts() {
    let file = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(FILE);
    if std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always") {
        let lines: String = choose().iter().map(|line| line.to_string() + "\n").collect();
        std::fs::write(&file, lines).unwrap();
    }
    let text = std::fs::read_to_string(file).unwrap();
    assert_eq!(text.lines().count(), 20);
    for line in text.lines() {
        let written: Value = serde_json::from_str(line).unwrap();
        assert_eq!(prediction(written["seed"].as_u64().unwrap()), Some(written));
    }
}

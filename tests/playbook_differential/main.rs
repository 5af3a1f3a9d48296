//! Runs every playbook below `tests/fixtures/playbook_cases` with us and with ansible-playbook, each against
//! identical fresh hosts, and compares what was reported, registered, counted and left on the hosts.
//!
//! `cargo test -F test-hosts --test playbook_differential -- loops/` runs the cases of one folder. What is
//! compared, what is not, and how a case is written: `tests/fixtures/playbook_cases/README.md`. Most of Ansible's
//! answers are on record: see `tests/support/peers.rs`.

mod case;
mod compare;
#[path = "../support/peers.rs"]
mod peers;
mod tools;

use case::Case;
use libtest_mimic::{Arguments, Failed, Trial};
use peers::Records;
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::Arc;
use tools::{Answer, Tools};

/// There are never fewer cases than this that both tools run.
const AT_LEAST: usize = 250;

/// The scripts that make Ansible's answers.
const SCRIPTS: [&str; 4] =
    ["playbook-hosts.sh", "playbook_runs.py", "playbook_runs.cfg", "callbacks/result_lines.py"];

fn main() -> ExitCode {
    let arguments = Arguments::from_args();
    let cases = Case::all();
    let count = cases.iter().filter(|case| case.refused.is_none()).count();
    let tools = Arc::new(Tools::default());
    let records = records(&cases);
    let mut trials: Vec<Trial> = cases
        .into_iter()
        .map(|case| {
            let (tools, records) = (Arc::clone(&tools), Arc::clone(&records[case.area()]));
            Trial::test(case.name.clone(), move || run(&case, &tools, &records))
        })
        .collect();
    trials.push(Trial::test("the_cases_are_all_there", move || {
        assert!(count >= AT_LEAST, "there are only {count} cases");
        Ok(())
    }));
    libtest_mimic::run(&arguments, trials).exit_code()
}

/// Ansible's answers on record, by folder.
fn records(cases: &[Case]) -> BTreeMap<String, Arc<Records>> {
    let mut areas: BTreeMap<&str, Vec<peers::Case>> = BTreeMap::new();
    for case in cases {
        let asked = case.refused.is_none().then(|| case.recorded());
        areas.entry(case.area()).or_default().extend(asked);
    }
    let open =
        |area: &str, cases| Arc::new(Records::open(&format!("playbooks/{area}"), &SCRIPTS, cases));
    areas.into_iter().map(|(area, cases)| (area.to_owned(), open(area, cases))).collect()
}

fn run(case: &Case, tools: &Tools, records: &Records) -> Result<(), Failed> {
    let ours = tools.ours(case)?;
    let differences = match &case.refused {
        Some(text) => compare::refusal(text, &ours),
        None => differences(case, &ours, tools, records)?,
    };
    if differences.is_empty() {
        return Ok(());
    }
    let path = case.path.display();
    Err(format!("{path}\n{}\n{}", differences.join("\n"), ours.stderr).into())
}

/// Where we differ from Ansible. Its record is enough to pass; to fail, it is asked itself.
fn differences(
    case: &Case,
    ours: &Answer,
    tools: &Tools,
    records: &Records,
) -> Result<Vec<String>, Failed> {
    let recorded = case.recorded();
    if let Some(answer) = records.answer(&recorded) {
        let theirs = serde_json::from_value(answer.clone())?;
        if compare::answers(ours, &theirs).is_empty() {
            return Ok(Vec::new());
        }
    }
    let theirs = tools.ansibles(case)?;
    records.hear(&recorded, compare::recorded(&theirs));
    // At once: asking about all takes long, and may be interrupted.
    records.renew();
    Ok(compare::answers(ours, &theirs))
}

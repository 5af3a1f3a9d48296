//! Generates the support matrix, and checks that the committed one is current.

use super::evidence::{COLUMNS, Column};
use super::operation;
use crate::cluster::goal::{Goal, NAMES, Removal};
use crate::distribution::{Distribution, Manager, Topic};
use std::fs;

const PAGE: &str = "docs/distributions/README.md";
const CAVEATS: &str = "src/distribution/support/caveats.tsv";
const RESULTS: &str = "docs/versions.md";
/// The line of the page that the table follows.
const MARKER: &str = "<!-- `make matrix` writes the table below. -->\n\n";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cell {
    Real,
    StandIn,
    Untested,
    No,
}

/// What an operation needs of a distribution, in addition to a strategy that does not refuse its goal.
type Need = fn(&Column) -> bool;

const NOTHING: Need = |_| true;
const SEVERAL_HOSTS: Need = |on| !on.distribution.conventions().single_host;
/// Only the default inventory has the groups by which Kubernetes is probed and changed.
const NODES: Need = |on| on.distribution.conventions().group.is_none();
const JOINING_NODES: Need = |on| NODES(on) && manager(on) == Manager::Rrecover;
/// Members that leave without their control planes.
const MEMBERS: Need = |on| SEVERAL_HOSTS(on) && !on.stacked && manager(on) != Manager::Operator;
const JOINING_MEMBERS: Need = |on| MEMBERS(on) && manager(on) == Manager::Rrecover;
const CERTIFICATES: Need = |on| {
    let reissued = !on.distribution.conventions().certificates.is_empty();
    NODES(on) || reissued || manager(on) == Manager::Servers
};
/// A separate `kube-apiserver` binary.
const SANDBOX: Need = |on| {
    on.distribution.conventions().server.is_none() && !on.distribution.strategy().installs_nodes
};
const UNDO: Need = |on| (on.distribution.strategy().advice)(Topic::NoUndo).is_none();

fn manager(column: &Column) -> Manager {
    column.distribution.strategy().manager
}

struct Row {
    name: &'static str,
    /// `None` if the operation makes no decision, and so has no plan that could warn.
    goal: Option<Goal>,
    need: Need,
}

fn rows() -> Vec<Row> {
    let goal = |goal, need| Row { name: operation(&goal), goal: Some(goal), need };
    let other = |name, need| Row { name, goal: None, need };
    let member = Removal { only_etcd: true, ..Removal::default() };
    vec![
        other("diagnose", NOTHING),
        goal(Goal::Recover, NOTHING),
        goal(Goal::Renew { days: 30 }, CERTIFICATES),
        other("maintain-etcd", NOTHING),
        other("backup create", NOTHING),
        other("backup restore-objects", SANDBOX),
        other("backup rehearse", SANDBOX),
        goal(Goal::RollBack, NOTHING),
        goal(Goal::Bootstrap, NOTHING),
        other("restore-files", NOTHING),
        other("undo", UNDO),
        goal(Goal::Tidy, NODES),
        goal(Goal::Remove(Removal::default()), SEVERAL_HOSTS),
        goal(Goal::Scale, JOINING_NODES),
        goal(Goal::AddControlPlane, NODES),
        goal(Goal::Replace(Removal::default()), NODES),
        goal(Goal::Remove(member.clone()), MEMBERS),
        goal(Goal::GrowEtcd, JOINING_MEMBERS),
        goal(Goal::Replace(member), JOINING_MEMBERS),
        goal(Goal::ReplaceAuthority, NODES),
        goal(Goal::RetireAuthority, NODES),
        goal(Goal::Approve, NODES),
        goal(Goal::Move, NODES),
        goal(Goal::RepairPeerUrls, MEMBERS),
        goal(Goal::Follow, SEVERAL_HOSTS),
        goal(Goal::RestartProxies, NODES),
        goal(Goal::Promote(String::new()), NODES),
        goal(Goal::CheckUpgrade, NOTHING),
    ]
}

/// The results of a test in the table of test results: one for each of its etcd versions.
fn results_of<'a>(test: &'a str, table: &'a str) -> impl Iterator<Item = &'a str> {
    table.lines().filter_map(move |line| {
        let mut cells = line.strip_prefix("| ")?.strip_prefix(test)?.split(" | ");
        cells.next().filter(|variant| variant.is_empty() || variant.starts_with("::"))?;
        cells.nth(1)
    })
}

fn cell(row: &Row, column: &Column, table: &str) -> Cell {
    let refused = row.goal.as_ref().and_then(column.distribution.strategy().unsupported);
    if refused.is_some() || !(row.need)(column) {
        return Cell::No;
    }
    let passed = column.tests.iter().any(|(test, operations)| {
        operations.split(", ").any(|name| name == row.name)
            && results_of(test, table).any(|result| result == "passed")
    });
    match (passed, column.real) {
        (true, true) => Cell::Real,
        (true, false) => Cell::StandIn,
        (false, _) => Cell::Untested,
    }
}

/// The matrix in Markdown, and the lines of `caveats.tsv`.
fn generate(table: &str) -> (String, String) {
    let page = |column: &Column| column.distribution.column(column.stacked);
    let titles =
        COLUMNS.each_ref().map(|column| format!("[{}]({}.md)", column.title, page(column)));
    let rule = "---|".repeat(COLUMNS.len());
    let mut matrix = vec![format!("| operation | {} |\n|---|{rule}\n", titles.join(" | "))];
    let mut caveats = Vec::new();
    for row in rows() {
        let words = COLUMNS.each_ref().map(|column| {
            let (word, caveat) = match cell(&row, column, table) {
                Cell::Real => return "**real**",
                Cell::StandIn => ("stand-in", "has run only on a stand-in for"),
                Cell::Untested => ("untested", "is untested on"),
                Cell::No => ("no", "is not supported on"),
            };
            if row.goal.is_some() {
                let warning = format!("this operation {caveat} {}", column.title);
                caveats.push(format!("{}\t{}\t{warning}\n", page(column), row.name));
            }
            word
        });
        matrix.push(format!("| `{}` | {} |\n", row.name, words.join(" | ")));
    }
    (matrix.concat(), caveats.concat())
}

#[test]
fn the_support_matrix_is_current() {
    let (matrix, caveats) = generate(&fs::read_to_string(RESULTS).unwrap());
    let page = fs::read_to_string(PAGE).unwrap();
    let (before, rest) = page.split_once(MARKER).unwrap();
    let (_, after) = rest.split_once("\n\n").unwrap();
    for (path, text) in [(PAGE, format!("{before}{MARKER}{matrix}\n{after}")), (CAVEATS, caveats)] {
        if fs::read_to_string(path).unwrap() != text {
            assert!(std::env::var_os("RRECOVER_WRITE").is_some(), "{path}: run `make matrix`");
            fs::write(path, text).unwrap();
        }
    }
}

#[test]
fn every_goal_has_a_row_and_every_distribution_a_column() {
    for name in NAMES {
        assert!(rows().iter().any(|row| row.name == name && row.goal.is_some()), "{name}");
    }
    for distribution in Distribution::OTHERS {
        assert!(COLUMNS.iter().any(|one| one.distribution == distribution), "{distribution:?}");
    }
}

#[test]
fn evidence_names_existing_tests_and_supported_operations() {
    let table = fs::read_to_string(RESULTS).unwrap();
    for column in &COLUMNS {
        for (test, operations) in column.tests {
            assert!(results_of(test, &table).next().is_some(), "{RESULTS} has no `{test}`");
            for name in operations.split(", ") {
                let supported = |row: &Row| row.name == name && cell(row, column, "") != Cell::No;
                assert!(rows().iter().any(supported), "{}: {name}", column.title);
            }
        }
    }
}

#[test]
fn only_a_passed_test_counts() {
    let column = COLUMNS.iter().find(|one| one.distribution == Distribution::MicroShift).unwrap();
    let row = Row { name: "diagnose", goal: None, need: NOTHING };
    for (variant, result, expected) in [
        ("", "passed", Cell::StandIn),
        ("::slow", "passed", Cell::StandIn),
        ("_later", "passed", Cell::Untested),
        ("", "**failed**", Cell::Untested),
        ("", "not run", Cell::Untested),
    ] {
        let table = format!("| {}{variant} | test | {result} | | |", column.tests[0].0);
        assert_eq!(cell(&row, column, &table), expected, "{table}");
    }
}

#[test]
fn a_goal_has_a_caveat_unless_it_ran_on_the_real_distribution() {
    let table = fs::read_to_string(RESULTS).unwrap();
    for row in rows() {
        let Some(goal) = &row.goal else { continue };
        for column in &COLUMNS {
            let caveat = column.distribution.caveat(column.stacked, goal);
            let is_real = cell(&row, column, &table) == Cell::Real;
            assert_eq!(caveat.is_none(), is_real, "{} on {}", row.name, column.title);
        }
    }
}

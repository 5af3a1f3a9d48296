//! Generates the support matrix, and checks that the committed one is current.

use super::{EtcdPods, operation};
use crate::distribution::{Distribution, Manager, Topic};
use crate::goal::{Goal, NAMES, Removal};
use std::fs;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/distributions/README.md");
const CAVEATS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/distribution/support/caveats.tsv");
const RESULTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/results.tsv");
/// The line of the page that the table follows.
const MARKER: &str = "<!-- `make matrix` writes the table below. -->\n\n";

/// A distribution, as the tests run it.
struct Column {
    title: &'static str,
    distribution: Distribution,
    pods: EtcdPods,
    /// Whether the tests run the distribution's real binaries, and not a stand-in.
    real: bool,
}

const fn real(title: &'static str, distribution: Distribution) -> Column {
    Column { title, distribution, pods: EtcdPods::None, real: true }
}

const fn stand_in(title: &'static str, distribution: Distribution) -> Column {
    Column { real: false, ..real(title, distribution) }
}

const COLUMNS: [Column; 10] = [
    real("Kubespray", Distribution::Kubespray),
    Column { pods: EtcdPods::Stacked, ..real("kubeadm", Distribution::Kubespray) },
    Column { pods: EtcdPods::External, ..real("kubeadm, external etcd", Distribution::Kubespray) },
    real("k3s", Distribution::K3s),
    real("k0s", Distribution::K0s),
    stand_in("RKE2", Distribution::Rke2),
    real("RKE 1", Distribution::Rke1),
    stand_in("OpenShift 4", Distribution::OpenShift4),
    stand_in("OKD 3", Distribution::Okd3),
    stand_in("MicroShift", Distribution::MicroShift),
];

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
const MEMBERS: Need =
    |on| SEVERAL_HOSTS(on) && on.pods != EtcdPods::Stacked && manager(on) != Manager::Operator;
const JOINING_MEMBERS: Need = |on| MEMBERS(on) && manager(on) == Manager::Rrecover;
const CERTIFICATES: Need = |on| {
    let reissued = !on.distribution.conventions().certificates.is_empty();
    NODES(on) || reissued || manager(on) == Manager::Servers
};
const SANDBOX: Need = |on| on.distribution.has_sandbox();
/// etcd's binaries in `bin_dir`, under systemd.
const ETCD_BINARIES: Need =
    |on| on.distribution == Distribution::Kubespray && on.pods == EtcdPods::None;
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
        other("update-etcd", ETCD_BINARIES),
    ]
}

/// The date and the ID of the newest commit at which a passed test has run the operation.
fn evidence<'a>(row: &Row, column: &Column, results: &'a str) -> Option<(&'a str, &'a str)> {
    let name = format!("{}/{}", column.distribution.column(column.pods), row.name);
    let rows = results.lines().map(|line| line.split('\t').collect::<Vec<_>>());
    let ran = rows.filter(|cells| {
        cells[2].starts_with("passed") && cells[7].split(", ").any(|it| it == name)
    });
    ran.map(|cells| (cells[4], cells[3])).max()
}

/// The commit that the column's oldest "real" is from.
fn oldest<'a>(column: &Column, table: &'a str) -> &'a str {
    let real = rows().into_iter().filter(|row| cell(row, column, table) == Cell::Real);
    real.filter_map(|row| evidence(&row, column, table)).min().map_or("", |(_, commit)| commit)
}

fn cell(row: &Row, column: &Column, table: &str) -> Cell {
    let refused = row.goal.as_ref().and_then(column.distribution.strategy().unsupported);
    if refused.is_some() || !(row.need)(column) {
        return Cell::No;
    }
    match (evidence(row, column, table).is_some(), column.real) {
        (true, true) => Cell::Real,
        (true, false) => Cell::StandIn,
        (false, _) => Cell::Untested,
    }
}

/// The matrix in Markdown, and the lines of `caveats.tsv`.
fn generate(table: &str) -> (String, String) {
    let page = |column: &Column| column.distribution.column(column.pods);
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
    let commits = COLUMNS.each_ref().map(|column| oldest(column, table));
    matrix.push(format!("| the oldest \"real\" is from commit | {} |\n", commits.join(" | ")));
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
fn only_a_passed_test_of_that_operation_on_that_distribution_counts() {
    let column = stand_in("MicroShift", Distribution::MicroShift);
    let row = Row { name: "diagnose", goal: None, need: NOTHING };
    for (result, operations, expected) in [
        ("passed", "microshift/diagnose", Cell::StandIn),
        ("passed, 1 of 2", "k0s/undo, microshift/diagnose", Cell::StandIn),
        ("passed", "k0s/diagnose, microshift/undo", Cell::Untested),
        ("failed", "microshift/diagnose", Cell::Untested),
        ("not run", "", Cell::Untested),
    ] {
        let table = format!("a test\ttest\t{result}\t\t\t\t\t{operations}");
        assert_eq!(cell(&row, &column, &table), expected, "{table}");
    }
}

#[test]
fn a_goal_has_a_caveat_unless_it_ran_on_the_real_distribution() {
    let table = fs::read_to_string(RESULTS).unwrap();
    for row in rows() {
        let Some(goal) = &row.goal else { continue };
        for column in &COLUMNS {
            let caveat = column.distribution.caveat(column.pods, goal);
            let is_real = cell(&row, column, &table) == Cell::Real;
            assert_eq!(caveat.is_none(), is_real, "{} on {}", row.name, column.title);
        }
    }
}

#[test]
fn what_rancher_lacks_is_refused() {
    for column in COLUMNS.iter().filter(|column| column.title.starts_with("RKE")) {
        for row in rows().iter().filter(|row| cell(row, column, "") == Cell::No) {
            let refused = row.goal.as_ref().map(column.distribution.strategy().unsupported);
            assert_ne!(refused, Some(None), "{} on {}", row.name, column.title);
        }
    }
}

/// The undo of a restore is a rollback, and has that goal's caveat.
#[test]
fn a_real_undo_has_no_caveat() {
    let (table, undo) =
        (fs::read_to_string(RESULTS).unwrap(), Row { name: "undo", goal: None, need: UNDO });
    for column in COLUMNS.iter().filter(|column| cell(&undo, column, &table) == Cell::Real) {
        assert_eq!(column.distribution.caveat(column.pods, &Goal::RollBack), None);
    }
}

//! Formats the one-screen summary shown before a built-in playbook asks to confirm. `rrecover plan` shows every step.

use super::decision::{cost, in_short, quorum, seen};
use super::members::{self, Row, UNCHANGED};
use super::phases;
use super::style::{Style, harmless};
use super::table::table;
use super::time::moment;
use super::wrap::wrapped;
use rrecover_decisions::decision::{Action, Decision};
use rrecover_playbook::plan::Plan;

/// How many lines it may take on a terminal. Two more are left for commands, which get the operator's options.
const MOST_LINES: usize = 27;
/// How many lines a terminal of 24 shows above the question.
const SMALL_SCREEN: usize = 20;
/// Above this many rows, hosts that fare alike share one.
const MOST_ROWS: usize = 5;
/// Above this many lines of phases, no room is left for a blank line below them.
const MOST_SPACED: usize = 12;
/// How many hosts of a list are named.
const MOST_NAMES: usize = 3;

/// The hosts before and after, the phases, what may be lost, and the warnings; with a newline at its end.
///
/// On a terminal with this many `columns`, the last warnings are only counted if the screen is full. What may be lost
/// and what has to be confirmed is never left out.
pub fn summary(decision: &Decision, plan: &Plan, style: Style, columns: Option<usize>) -> String {
    let seen = seen(&decision.diagnosis, style);
    let phases = phases::of(plan, decision);
    let phase = |(index, phase): (usize, &phases::Phase)| {
        vec![phases::title(&phases, index), some(&phase.hosts)]
    };
    let phases: Vec<Vec<String>> = phases.iter().enumerate().map(phase).collect();
    let paragraph =
        |part: String| if part.is_empty() { part } else { format!("\n{}", harmless(&part)) };
    let (hosts, phases) = (paragraph(hosts(members::rows(decision))), paragraph(table(&phases)));
    let gap = if phases.lines().count() > MOST_SPACED { "" } else { "\n" };
    let mut text = format!("{phases}{gap}{}{}", quorum(decision, style), cost(decision, style));
    let labelled = |label: String, lines: &[String]| -> Vec<String> {
        let left = lines.iter().map(|line| decision.abridged.get(line).unwrap_or(line));
        let left = left.filter(|line| !line.is_empty());
        left.map(|line| format!("{label} {}\n", harmless(line))).collect()
    };
    text += &labelled(style.bad("confirm:"), &decision.confirm).concat();
    let alternative = decision.alternative.iter();
    let alternative = alternative.map(|way| style.good(&format!("Instead: {}", harmless(way))));
    let alternative: String = alternative.flat_map(|way| ["\n".into(), way, "\n".into()]).collect();
    let warnings = labelled(style.notable("warning:"), &decision.warnings);
    let with = |shown: usize| {
        let more = match warnings.len() - shown {
            0 => String::new(),
            1 => "1 more warning: `-v` shows it\n".to_owned(),
            more => format!("{more} more warnings: `-v` shows them\n"),
        };
        let rest = format!("{text}{}{more}", warnings[..shown].concat());
        // The table of hosts must not scroll off a small screen.
        let below = columns.map_or(0, |columns| {
            wrapped(&format!("{hosts}{rest}{alternative}"), columns).lines().count()
        });
        if below > SMALL_SCREEN {
            format!("{seen}{rest}{hosts}{alternative}")
        } else {
            format!("{seen}{hosts}{rest}{alternative}")
        }
    };
    let fits = |text: &String| {
        columns.is_none_or(|columns| wrapped(text, columns).lines().count() <= MOST_LINES)
    };
    // Where even the rest does not fit, nothing is gained by leaving warnings out.
    (0..=warnings.len()).rev().map(with).find(fits).unwrap_or_else(|| with(warnings.len()))
}

/// What is asked below the summary.
pub fn question(decision: &Decision) -> String {
    let etcd = &decision.etcd;
    let restore = etcd.restore.as_ref();
    let snapshot = restore.and_then(|restore| restore.snapshot.as_ref());
    let dead = etcd.dead.iter().map(|one| one.host.clone().unwrap_or_else(|| one.id.clone()));
    let dead: Vec<String> = dead.collect();
    let new: Vec<String> = etcd.joining.iter().map(|one| one.host.clone()).collect();
    let leaving = decision.kube.iter().flat_map(|kube| &kube.remove);
    let leaving: Vec<String> = leaving.map(|one| one.host.clone()).collect();
    let text = match (members::restore(decision), decision.action) {
        (Some((host, _)), _) if restore.is_some_and(|one| !one.in_place.is_empty()) => {
            format!("Complete the restore on {host}")
        }
        (Some((_, Some(source))), _) => format!("Restore etcd from {source}"),
        (Some(_), _) => match snapshot.filter(|_| etcd.quorum.present) {
            Some(snapshot) => match snapshot.time.filter(|time| time.from_content) {
                Some(time) => format!("Roll etcd back to {}", moment(time.at)),
                None => format!("Roll etcd back to revision {}", snapshot.revision),
            },
            None => "Restore etcd from the snapshot".to_owned(),
        },
        _ if !leaving.is_empty() => format!("Remove {} permanently", some(&leaving)),
        _ if !dead.is_empty() && dead == new => format!("Replace etcd on {}", some(&dead)),
        _ if !dead.is_empty() && !new.is_empty() => {
            format!("Replace {} with {} in etcd", some(&dead), some(&new))
        }
        _ if !dead.is_empty() => format!("Remove {} from etcd", some(&dead)),
        _ if !new.is_empty() => format!("Add {} to etcd", some(&new)),
        _ if !decision.repairs.is_empty() => "Make these repairs".to_owned(),
        (_, Action::Renew) => "Renew these certificates".to_owned(),
        (_, Action::ReplaceAuthority) => "Replace the CA".to_owned(),
        _ => in_short(decision),
    };
    harmless(&text) + "?"
}

/// The table of hosts; empty if none of them changes.
fn hosts(rows: Vec<Row>) -> String {
    if rows.iter().all(|row| row.afterwards == UNCHANGED) {
        return String::new();
    }
    let shared = rows.len() > MOST_ROWS;
    let mut groups: Vec<(Vec<String>, [String; 2])> = Vec::new();
    for Row { host, now, afterwards } in rows {
        let states = [now, afterwards];
        match groups.iter_mut().find(|(_, known)| shared && *known == states) {
            Some((hosts, _)) => hosts.push(host),
            None => groups.push((vec![host], states)),
        }
    }
    let head = ["HOST", "NOW", "AFTERWARDS"].map(str::to_owned).to_vec();
    let rows = groups.into_iter().map(|(hosts, [now, then])| vec![some(&hosts), now, then]);
    table(&std::iter::once(head).chain(rows).collect::<Vec<_>>())
}

/// The first of these hosts by name, and how many more there are.
pub(super) fn some(hosts: &[String]) -> String {
    let mut hosts = hosts.to_vec();
    hosts.sort();
    hosts.dedup();
    match hosts.split_at_checked(MOST_NAMES - 1) {
        Some((named, more)) if more.len() > 1 => {
            format!("{} and {} more", named.join(", "), more.len())
        }
        _ => hosts.join(", "),
    }
}

//! Computes the data for a report's diagrams: the members before and after, and the timeline.

use super::progress::{Outage, Progress, Span};
use rrecover_decisions::decision::{Action, Decision};
use rrecover_diagnosis::verdict::{Finding, MemberVerdict};
use rrecover_playbook::journal::TaskNames;
use rrecover_report::members::{UNCHANGED, rows};
use rrecover_state::quorum::needed;
use serde_json::{Value, json};
use std::f64::consts::TAU;

/// How many hosts the timeline has a lane for.
const MOST_LANES: usize = 40;
/// The radius of the ring of members, in the units of its SVG.
const RADIUS: f64 = 62.0;
/// The steps of a time axis to choose from, in seconds.
const TICKS: [u32; 14] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600, 21_600, 86_400];

/// How a member is drawn; the names are CSS classes.
type State = &'static str;
const HEALTHY: State = "healthy";

/// The rings of members before and after a decision, and a row for each host. `before` is the run's first decision.
pub(super) fn members(before: &Decision, decision: &Decision) -> Value {
    let find = |host: &str, of: &Decision| -> Option<State> {
        let mut findings = of.diagnosis.findings.iter();
        findings.find(|it| it.host.as_ref().unwrap_or(&it.name) == host).map(state)
    };
    let (first, promised) = (rows(before), &decision.etcd.promised);
    let (mut then, mut now, mut table) = (Vec::new(), Vec::new(), Vec::new());
    for row in rows(decision) {
        let was = first.iter().find(|it| it.host == row.host).unwrap_or(&row);
        table.push(json!({"host": row.host, "before": was.now, "after": row.afterwards}));
        let Some(state) = find(&row.host, decision) else { continue };
        let after = match () {
            () if row.afterwards == UNCHANGED => state,
            () if promised.iter().any(|it| it.host == row.host) => HEALTHY,
            () if decision.etcd.start.contains(&row.host) => HEALTHY,
            () => "absent",
        };
        then.push((row.host.clone(), find(&row.host, before).unwrap_or(state)));
        now.push((row.host, after));
    }
    let quorum = before.diagnosis.quorum;
    let voters = match promised.len() {
        0 => decision.diagnosis.quorum.voters,
        voters => voters,
    };
    let kept = if quorum.present { "Quorum" } else { "No quorum" };
    let caption = format!("{kept}: {} of {} voters healthy", quorum.healthy, quorum.voters);
    json!({
        "before": ring(&then, if quorum.voters == 0 { kept } else { &caption }),
        "after": ring(&now, &format!("Voters: {voters}, needed for quorum: {}", needed(voters))),
        "rows": table,
        "changes": decision.action != Action::Nothing,
    })
}

fn state(finding: &Finding) -> State {
    match finding.verdict {
        MemberVerdict::Healthy | MemberVerdict::ServingWithoutSsh => HEALTHY,
        MemberVerdict::NotAMember => "absent",
        MemberVerdict::HostDown
        | MemberVerdict::StorageLost
        | MemberVerdict::Corrupt
        | MemberVerdict::ForeignCluster => "lost",
        _ => "impaired",
    }
}

/// Members on a circle around the origin, with a link between each two that are healthy.
#[expect(clippy::cast_precision_loss, reason = "a cluster has few members")]
fn ring(members: &[(String, State)], caption: &str) -> Value {
    let place = |index: usize| {
        let (sine, cosine) = (TAU * index as f64 / members.len() as f64).sin_cos();
        [sine, -cosine].map(|it| if members.len() > 1 { (it * RADIUS).round() } else { 0.0 })
    };
    let node = |(index, (host, state)): (usize, &(String, State))| json!({"host": host, "state": state, "at": place(index)});
    let healthy = || (0..members.len()).filter(|index| members[*index].1 == HEALTHY);
    let links = healthy().flat_map(|a| healthy().filter(move |b| *b > a).map(move |b| [a, b]));
    json!({
        "nodes": members.iter().enumerate().map(node).collect::<Value>(),
        "links": links.map(|ends| ends.map(place)).collect::<Vec<_>>(),
        "caption": caption,
    })
}

/// A lane of bars for each host, the outage, and the marks of the axis. Positions are percentages of the run.
pub(super) fn timeline(progress: &Progress, outage: Option<&Outage>, names: &TaskNames) -> Value {
    let percent = |seconds: f64| format!("{:.2}", 100.0 * seconds / progress.seconds.max(0.001));
    let place =
        |start: f64, end: f64| json!({"left": percent(start), "width": percent(end - start)});
    let bar = |span: &&Span| {
        json!({
            "place": place(span.start, span.end),
            "status": super::word(span.status),
            "task": names.of(&span.step),
            "seconds": format!("{:.1}", span.end - span.start),
            // Narrower bars have no space for a label.
            "labelled": span.end - span.start > progress.seconds / 16.0,
        })
    };
    let lanes = progress.lanes();
    let lane = |(host, spans): (&&str, &Vec<&Span>)| json!({"host": host, "bars": spans.iter().map(bar).collect::<Value>()});
    let step = TICKS.into_iter().find(|step| f64::from(*step) * 8.0 >= progress.seconds);
    let ticks = step.into_iter().flat_map(|step| (0..8).map(move |index| index * step));
    let tick = |seconds: u32| {
        let label = rrecover_report::spoken(std::time::Duration::from_secs(seconds.into()));
        json!({"left": percent(seconds.into()), "label": label})
    };
    json!({
        "lanes": lanes.iter().take(MOST_LANES).map(lane).collect::<Value>(),
        "more": lanes.len().saturating_sub(MOST_LANES),
        "outage": outage.map(|it| place(it.start.unwrap_or(0.0), it.end.unwrap_or(progress.seconds))),
        "ticks": ticks.filter(|it| f64::from(*it) < progress.seconds * 0.95).map(tick).collect::<Value>(),
    })
}

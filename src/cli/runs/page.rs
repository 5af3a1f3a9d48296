//! `rrecover runs report`: renders the post-mortem of a run as a self-contained HTML page.

use super::progress::{Outage, Progress};
use super::{Standing, drawing, times};
use minijinja::Environment;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_decisions::decision::{Action, Decision};
use rrecover_diagnosis::verdict::{Diagnosis, MemberVerdict, Verdict};
use rrecover_playbook::event::Status;
use rrecover_playbook::journal::{Line, Record, Run, State, TaskNames};
use rrecover_report::{in_short, spoken};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// The page of a run; `undo` is the advice on how to undo it. The template escapes every text: hosts may print anything.
pub(super) fn page(run: &Run, undo: Option<&str>) -> Result<String, Failure> {
    let (mut lines, names) = (Vec::new(), run.task_names());
    let state = State::read_with(&run.directory, |line| lines.push(line.clone()));
    let state = state.map_err(|error| Failure::new(Kind::Usage, error.to_string()))?;
    let progress = Progress::of(&lines);
    let outage = progress.outage(&names);
    let call = run.invocation.clone().unwrap_or_default();
    let first = progress.decisions.first().map(|(_, decision)| decision);
    let main = progress.main_decision().map(|(_, decision)| decision);
    let (holds, findings) = state.verified.clone().unzip();
    let context = json!({
        "run": run.id,
        "playbooks": call.playbooks.join(" "),
        "command": call.arguments.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" "),
        "directory": call.directory,
        "user": call.user,
        "version": call.version,
        "resumes": call.resumes,
        "interrupted": lines.iter().any(|line| matches!(line.record, Record::Resumed { .. })),
        "began": state.started_at.as_deref().map(times::whole),
        "took": duration(progress.seconds.floor()),
        "state": Standing::of(run).word(),
        "ending": Standing::of(run).to_string(),
        "outage": first.map(|_| outage_card(outage.as_ref())),
        "loss": loss_card(&progress, &names),
        "cause": first.map(cause),
        "action": main.map(in_short),
        "warnings": main.map(|decision| &decision.warnings),
        "members": first.zip(main).map(|(first, main)| drawing::members(first, main)),
        "timeline": drawing::timeline(&progress, outage.as_ref(), &names),
        "holds": holds,
        "findings": findings,
        "undo": undo,
        "rows": lines.iter().filter_map(|line| row(line, &names)).collect::<Value>(),
        "hosts": state.finished.map(|(stats, _)| stats),
    });
    let mut templates = Environment::new();
    let page = (templates.add_template("page.html", include_str!("page.html")))
        .and_then(|()| templates.get_template("page.html")?.render(for_template(context)));
    page.map_err(|error| Failure::new(Kind::Usage, "cannot render the report").cause(error))
}

/// JSON as the template reads it: null is undefined.
fn for_template(value: Value) -> minijinja::Value {
    match value {
        Value::Null => minijinja::Value::UNDEFINED,
        Value::Bool(value) => value.into(),
        Value::Number(number) => number.as_i64().map_or_else(|| number.as_f64().into(), Into::into),
        Value::String(text) => text.into(),
        Value::Array(items) => items.into_iter().map(for_template).collect::<Vec<_>>().into(),
        Value::Object(fields) => {
            let fields = fields.into_iter().map(|(key, value)| (key, for_template(value)));
            fields.collect::<BTreeMap<_, _>>().into()
        }
    }
}

/// Rounded up, so that an upper bound stays one.
fn duration(seconds: f64) -> String {
    spoken(Duration::try_from_secs_f64(seconds.ceil()).unwrap_or_default())
}

/// A figure at the top of the page. `tone` is a CSS class.
fn card(tone: &str, headline: &str, detail: &str) -> Value {
    json!({"tone": tone, "headline": headline, "detail": detail})
}

fn outage_card(outage: Option<&Outage>) -> Value {
    const UNTIL: &str = "The outage ends when etcd was first seen serving. The run's own output may differ: it is \
        counted from the start of the command until etcd's recovery phase ended, or until the Kubernetes API served.";
    match outage {
        None => card(
            "good",
            "No etcd outage",
            "etcd had quorum, and the run did not stop it for a restore.",
        ),
        Some(Outage { end: None, .. }) => {
            card("bad", "Not resolved", "The run did not see etcd serve again.")
        }
        Some(Outage { start: None, end: Some(end) }) => card(
            "notable",
            &format!("Over after {}", duration(*end)),
            &format!("Counted from the start of the run; etcd was already down. {UNTIL}"),
        ),
        Some(Outage { start: Some(start), end: Some(end) }) => card(
            "notable",
            &format!("At most {}", duration(end - start)),
            &format!("Counted from the run's first change. {UNTIL}"),
        ),
    }
}

/// What the run has given up; `None` if it decided nothing.
fn loss_card(progress: &Progress, names: &TaskNames) -> Option<Value> {
    let (decided, decision) = progress.main_decision()?;
    let restore = decision.etcd.restore.as_ref();
    let expected = restore.map(|restore| &restore.expected_loss).filter(|loss| !loss.is_empty());
    let mut losses: Vec<String> = expected.into_iter().chain(&decision.losses).cloned().collect();
    // A distribution that restores etcd itself names the loss only in its question.
    if restore.is_none() && decision.action == Action::Restore && losses.is_empty() {
        losses.clone_from(&decision.confirm);
    }
    Some(if losses.is_empty() {
        card("good", "None", "No acknowledged write was lost.")
    } else if progress.first_change(*decided, names).is_none() {
        card("good", "None", "The run stopped before it changed etcd.")
    } else {
        let time = restore.and_then(|restore| restore.time).filter(|time| time.from_content);
        let time = time.and_then(|time| jiff::Timestamp::from_second(time.at).ok());
        losses.extend(
            time.map(|at| format!("the restored data is from {}", times::whole(&at.to_string()))),
        );
        let snapshot = restore.and_then(|restore| restore.snapshot.as_ref());
        let certain =
            snapshot.is_some_and(|file| decision.diagnosis.revision > Some(file.revision));
        card("notable", if certain { "Yes" } else { "Possible" }, &losses.join("; "))
    })
}

/// Why there was a run, with the evidence for each member that was not healthy.
fn cause(decision: &Decision) -> Value {
    let Diagnosis { verdict, sentence, findings, .. } = &decision.diagnosis;
    let unhealthy = findings.iter().filter(|finding| finding.verdict != MemberVerdict::Healthy);
    let evidence = unhealthy.flat_map(|finding| {
        let who = finding.host.as_ref().unwrap_or(&finding.name);
        finding.reasons.iter().map(move |reason| format!("{who}: {reason}"))
    });
    if *verdict == Verdict::Ok {
        return json!({"sentence": "Not a failure of etcd", "evidence": [sentence]});
    }
    json!({"sentence": sentence, "evidence": evidence.collect::<Value>()})
}

/// A record as a row of the table of steps; `None` for one that says nothing to a reader.
fn row(line: &Line, names: &TaskNames) -> Option<Value> {
    let note = |status: &str, task: &str, message: &str| {
        Some(
            json!({"at": times::clock(&line.at), "status": status, "task": task, "message": message}),
        )
    };
    match &line.record {
        Record::Decided { decision } => {
            let seen = decision["diagnosis"]["sentence"].as_str().unwrap_or_default();
            let decision = serde_json::from_value::<Decision>(decision.clone());
            note("decided", &decision.map_or_default(|it| in_short(&it)), seen)
        }
        Record::StepFinished { status: Status::Skipped, .. } => None,
        Record::StepFinished { step, status, msg, duration_ms, .. } => {
            let mut row = note(super::word(*status), &super::task(names, step), msg)?;
            row["host"] = json!(step.host);
            row["took"] =
                json!(format!("{:.1}s", Duration::from_millis(*duration_ms).as_secs_f32()));
            Some(row)
        }
        Record::Notice { message } => note("notice", "", message),
        Record::Resumed { .. } => note("notice", "", "the run continued in another process"),
        _ => None,
    }
}

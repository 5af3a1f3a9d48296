//! Implements `service_facts`, which lists a host's services and their states.

use super::seen::Seen;
use super::survey::Survey;
use super::{Args, Context, FACTS, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use serde_json::{Map, Value, json};

/// The module.
#[derive(Debug)]
pub(super) struct ServiceFacts;

/// What a unit's status is whatever else is said of it.
const BAD: &[&str] = &["not-found", "masked", "failed"];

#[async_trait]
impl Module for ServiceFacts {
    fn name(&self) -> &'static str {
        "service_facts"
    }

    fn parameters(&self) -> &'static [Parameter] {
        &[]
    }

    async fn run(&self, context: &Context, _args: &Args) -> Result<Outcome, ModuleError> {
        let list = |survey: Survey| {
            let options = "--no-pager --type service --all";
            survey
                .run_named("units", &format!("systemctl list-units {options} --plain"))
                .run_named("unit files", &format!("systemctl list-unit-files {options}"))
        };
        let systemd = Survey::new()
            .programs(["chkconfig", "rc-status", "rc-update", "initctl"])
            .when("[ -e /run/systemd/system ]", list);
        let systemd = systemd.send(context, "listing services", "systemctl list-units").await?;
        let seen = follow_up(&systemd).send(context, "listing services", "systemctl show").await?;
        let mut services = Map::new();
        of_scripts(&seen, &mut services);
        of_openrc(&seen, &mut services);
        of_upstart(&seen, &mut services);
        of_systemd(&systemd, &seen, &mut services);
        if services.is_empty() {
            let msg = "Failed to find any services. This can be due to privileges or some other \
                       configuration issue.";
            return Ok(Outcome { skipped: true, ..Outcome::ok(msg) });
        }
        Ok(Outcome::default().with(FACTS, json!({ "services": services })))
    }
}

/// Requests the lists of the other init systems that the host has, and the states of its unit files.
fn follow_up(seen: &Seen) -> Survey {
    let has = |program| seen.has_program(program);
    let mut survey = Survey::new();
    if !has("chkconfig") && !has("rc-status") {
        survey = survey.run_named("sysv", "service --status-all");
    }
    if has("initctl") && !has("chkconfig") {
        survey = survey.run_named("upstart", "initctl list");
    } else if has("rc-status") && has("rc-update") {
        survey = survey
            .run_named("openrc", "rc-status -a -s -m 2>&1")
            .run_named("runlevels", "rc-update show -v 2>&1");
    }
    let units: Vec<String> = unit_files(seen).map(quote).collect();
    if units.is_empty() {
        return survey;
    }
    survey.run_named("active states", &format!("systemctl show -p ActiveState {}", units.join(" ")))
}

/// The names of the service unit files, except templates, which have no state.
fn unit_files(seen: &Seen) -> impl Iterator<Item = &str> {
    let names = seen.lines("unit files").filter_map(|line| line.split_whitespace().next());
    names.filter(|name| name.ends_with(".service") && !name.ends_with("@.service"))
}

/// ` [ + ]  ssh`, as `service --status-all` prints it.
fn of_scripts(seen: &Seen, services: &mut Map<String, Value>) {
    for line in seen.lines("sysv") {
        let Some((sign, name)) = line.trim().strip_prefix("[ ").and_then(|l| l.split_once(" ]"))
        else {
            continue;
        };
        let state = match sign {
            "+" => "running",
            "-" => "stopped",
            _ => continue,
        };
        let name = name.trim();
        let service = json!({ "name": name, "state": state, "source": "sysv" });
        services.insert(name.to_owned(), service);
    }
}

/// ` sshd  [ started ]`, with the runlevels of `rc-update show`.
fn of_openrc(seen: &Seen, services: &mut Map<String, Value>) {
    let levels: Map<String, Value> = seen
        .lines("runlevels")
        .filter_map(|line| line.split_once('|'))
        .map(|(name, levels)| {
            let levels: Vec<&str> = levels.split_whitespace().collect();
            let levels = if levels.is_empty() { Value::Null } else { json!(levels) };
            (name.trim().to_owned(), levels)
        })
        .collect();
    for line in seen.raw("openrc").unwrap_or_default().lines().filter(|l| l.starts_with(' ')) {
        let line = line.replace(['[', ']'], "");
        let mut words = line.split_whitespace();
        if let (Some(name), Some(state)) = (words.next(), words.next())
            && let Some(levels) = levels.get(name)
        {
            let service =
                json!({ "name": name, "runlevels": levels, "state": state, "source": "openrc" });
            services.insert(name.to_owned(), service);
        }
    }
}

/// `ssh start/running, process 12`.
fn of_upstart(seen: &Seen, services: &mut Map<String, Value>) {
    for line in seen.lines("upstart") {
        let words = line.split(',').next().unwrap_or_default().rsplit_once(' ');
        let Some((name, (goal, state))) =
            words.and_then(|(name, states)| Some((name.trim(), states.split_once('/')?)))
        else {
            continue;
        };
        let service = json!({ "name": name, "state": state, "goal": goal, "source": "upstart" });
        services.insert(name.to_owned(), service);
    }
}

fn of_systemd(seen: &Seen, follow_up: &Seen, services: &mut Map<String, Value>) {
    for line in seen.lines("units").filter(|line| line.contains(".service")) {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [name, _, active, sub, ..] = fields[..] else { continue };
        let described = &fields[..fields.len() - 1];
        let bad = BAD.iter().find(|bad| described.contains(bad));
        let state = if sub == "running" { "running" } else { "stopped" };
        let status = bad.copied().unwrap_or(active);
        let service =
            json!({ "name": name, "state": state, "status": status, "source": "systemd" });
        services.insert(name.to_owned(), service);
    }
    let asked = unit_files(seen);
    let states =
        follow_up.lines("active states").filter_map(|line| line.strip_prefix("ActiveState="));
    let states: Map<String, Value> =
        asked.zip(states).map(|(name, state)| (name.to_owned(), json!(state))).collect();
    for line in seen.lines("unit files").filter(|line| line.contains(".service")) {
        let mut words = line.split_whitespace();
        let (Some(name), Some(status)) = (words.next(), words.next()) else { continue };
        match services.get_mut(name) {
            None => {
                let state = states.get(name).cloned().unwrap_or(json!("unknown"));
                let service =
                    json!({ "name": name, "state": state, "status": status, "source": "systemd" });
                services.insert(name.to_owned(), service);
            }
            Some(known) if !BAD.iter().any(|bad| known["status"] == *bad) => {
                known["status"] = json!(status);
            }
            Some(_) => {}
        }
    }
}

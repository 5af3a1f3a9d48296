//! Renders a plan as human-readable text.

use super::model::{Plan, PlannedHost, PlannedPlay, PlannedStep, PlannedTask, Settled};
use serde_json::Value;
use std::collections::BTreeSet;

/// The whole plan: plays, hosts, exact commands, what is destructive, what is decided later. Plays and
/// tasks that have nothing to do are left out.
pub fn text(plan: &Plan) -> String {
    let mut plays = Vec::new();
    for play in &plan.plays {
        let mut steps = String::new();
        if !play.batches.is_empty() || play.undecided_hosts.is_some() {
            play_text(play, &mut steps);
        }
        if !steps.is_empty() {
            let (number, hosts) = (plays.len() + 1, hosts_line(play));
            plays.push(format!("{number}. {}\n   hosts: {hosts}\n{steps}\n", play.name));
        }
    }
    if plays.is_empty() { "nothing to do\n".to_owned() } else { plays.concat() }
}

fn hosts_line(play: &PlannedPlay) -> String {
    if let Some(pattern) = &play.undecided_hosts {
        return format!("{pattern}, known when the play begins");
    }
    let batches: Vec<String> = play.batches.iter().map(|batch| batch.join(", ")).collect();
    match batches.len() {
        1 => batches.concat(),
        _ => format!("{} (one batch after another)", batches.join(" | ")),
    }
}

fn play_text(play: &PlannedPlay, out: &mut String) {
    if play.gather.is_some() {
        out.push_str("   - gather facts\n");
    }
    for steps in [&play.before, &play.main, &play.after] {
        steps_text(steps, play, "   ", out);
    }
    if !play.handlers.is_empty() && !out.is_empty() {
        out.push_str("   handlers, when they are notified:\n");
        for handler in &play.handlers {
            out.push_str(&format!("     - {} [{}]\n", handler.name, handler.module));
        }
    }
}

fn steps_text(steps: &[PlannedStep], play: &PlannedPlay, indent: &str, out: &mut String) {
    let deeper = format!("{indent}  ");
    for step in steps {
        match step {
            PlannedStep::Task(task) => {
                task_text(task, play, indent, out);
                steps_text(&task.included, play, &deeper, out);
            }
            PlannedStep::Role(group) => steps_text(&group.steps, play, indent, out),
            PlannedStep::Block(block) => {
                let name = format!("{}:", block.block.name.as_deref().unwrap_or("block"));
                for (part, steps) in [
                    (name.as_str(), &block.body),
                    ("if that fails:", &block.rescue),
                    ("in any case:", &block.always),
                ] {
                    let mut inner = String::new();
                    steps_text(steps, play, &deeper, &mut inner);
                    if !inner.is_empty() {
                        out.push_str(&format!("{indent}{part}\n{inner}"));
                    }
                }
            }
        }
    }
}

fn task_text(task: &PlannedTask, play: &PlannedPlay, indent: &str, out: &mut String) {
    let skipped = !task.hosts.is_empty()
        && task.hosts.iter().all(|host| host.condition == Settled::Now(false));
    if skipped {
        return;
    }
    let mark = if task.destructive { "!" } else { "-" };
    out.push_str(&format!("{indent}{mark} {} [{}]\n", task.name, task.module));
    let secret = task.task.keywords.under(&play.play.inherited).no_log.is_some();
    for (lines, names) in alike(&task.hosts, secret) {
        let everywhere = names.len() == play.hosts().count();
        if lines.is_empty() && everywhere {
            continue;
        }
        if !everywhere {
            out.push_str(&format!("{indent}    on {}\n", names.join(", ")));
        }
        for line in lines {
            out.push_str(&format!("{indent}    {line}\n"));
        }
    }
    if task.destructive {
        let undo = task.undo.as_deref().unwrap_or("none");
        out.push_str(&format!("{indent}    destructive; undo: {undo}\n"));
    }
}

/// What is done, and on which hosts the same is done. Skipped hosts are left out.
fn alike(hosts: &[PlannedHost], secret: bool) -> Vec<(Vec<String>, Vec<&str>)> {
    let mut groups: Vec<(Vec<String>, Vec<&str>)> = Vec::new();
    for host in hosts.iter().filter(|host| host.condition != Settled::Now(false)) {
        let lines = host_lines(host, secret);
        match groups.iter_mut().find(|(known, _)| *known == lines) {
            Some((_, names)) => names.push(&host.host),
            None => groups.push((lines, vec![&host.host])),
        }
    }
    groups
}

fn host_lines(host: &PlannedHost, secret: bool) -> Vec<String> {
    let mut lines = Vec::new();
    if matches!(host.condition, Settled::Runtime(_)) {
        lines.push("runs only if needed, depending on an earlier step".to_owned());
    }
    if let Some(delegate) = &host.delegate {
        lines.push(format!("runs on {delegate}"));
    }
    if host.commands.is_empty() {
        lines.extend(arguments(host, secret));
    }
    for command in &host.commands {
        lines.extend(command.lines().map(shown));
    }
    lines
}

/// Modules tell commands, settings in files, and copies between hosts: only the first can be typed.
fn shown(line: &str) -> String {
    match line.split_once(": ") {
        Some((file, setting)) if file.starts_with('/') && !file.contains(' ') => {
            format!("set {setting} in {file}")
        }
        _ if line.starts_with("copy ") => line.to_owned(),
        _ => format!("$ {line}"),
    }
}

/// What stands for the commands when the module cannot tell them.
fn arguments(host: &PlannedHost, secret: bool) -> Vec<String> {
    if let Some(items) = &host.items {
        return items.iter().map(|item| format!("for {}", short(item))).collect();
    }
    match &host.args {
        None if secret => vec!["arguments not shown: they contain secrets".to_owned()],
        None => vec!["arguments depend on the result of an earlier step".to_owned()],
        Some(args) if args.is_empty() => Vec::new(),
        Some(args) => {
            let parts = args.iter().map(|(name, value)| format!("{name}={}", short(value)));
            vec![parts.collect::<Vec<_>>().join(" ")]
        }
    }
}

fn short(value: &Value) -> String {
    match value {
        Value::String(text) if !text.is_empty() && !text.contains(char::is_whitespace) => {
            text.clone()
        }
        other => other.to_string(),
    }
}

/// `--list-hosts`.
pub fn list_hosts(plan: &Plan) -> String {
    let mut out = String::new();
    for (index, play) in plan.plays.iter().enumerate() {
        out.push_str(&format!("play #{}: {}\n", index + 1, play.name));
        if let Some(pattern) = &play.undecided_hosts {
            out.push_str(&format!("  hosts known when the play begins: {pattern}\n"));
            continue;
        }
        out.push_str(&format!("  hosts ({}):\n", play.hosts().count()));
        play.hosts().for_each(|host| out.push_str(&format!("    {host}\n")));
    }
    out
}

/// `--list-tasks`.
pub fn list_tasks(plan: &Plan) -> String {
    let mut out = String::new();
    for (index, play) in plan.plays.iter().enumerate() {
        out.push_str(&format!("play #{}: {}\n  tasks:\n", index + 1, play.name));
        for task in play.written_tasks() {
            out.push_str(&format!("    {}\tTAGS: [{}]\n", task.name, task.tags.join(", ")));
        }
    }
    out
}

/// `--list-tags`.
pub fn list_tags(plan: &Plan) -> String {
    let mut out = String::new();
    for (index, play) in plan.plays.iter().enumerate() {
        let tags: BTreeSet<&str> = play
            .written_tasks()
            .into_iter()
            .flat_map(|task| task.tags.iter().map(String::as_str))
            .collect();
        let tags: Vec<&str> = tags.into_iter().collect();
        out.push_str(&format!(
            "play #{}: {}\n  TASK TAGS: [{}]\n",
            index + 1,
            play.name,
            tags.join(", ")
        ));
    }
    out
}

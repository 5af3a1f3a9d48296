//! Executes `include_tasks` and `include_role` at run time.
//!
//! Each host resolves the include for each loop item. Hosts with the same target and item run it together, and targets
//! run in the order in which they were included.

use super::batch::{Batch, Left, Nesting};
use super::conditions::all_hold;
use super::keywords::{Keyed, item_names};
use super::result::{End, of_loop};
use super::search::searching;
use super::state::locked;
use super::step::loop_items_of;
use super::variables::explained;
use crate::event::{Event, HostResult, Status};
use crate::modules::Outcome;
use crate::plan::{PlannedStep, PlannedTask, unsettled_handlers, unsettled_in};
use crate::playbook::{Include, Included, RoleFiles, Target, Templated};
use crate::template::Scope;
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// The maximum include depth.
const MAX_DEPTH: usize = 50;

/// What is included, by its rendered name.
#[derive(Debug, Clone, PartialEq)]
enum Name {
    Tasks(String),
    Role(String, RoleFiles),
}

/// What a host includes, with what the loop's item adds to the variables.
type HostInclude = (Name, Map<String, Value>);

/// Hosts that include the same with the same item.
struct Group {
    name: Name,
    items: Map<String, Value>,
    hosts: Vec<String>,
}

impl Group {
    /// Where the walk is in what they include.
    fn inside(&self, around: &Nesting) -> Nesting {
        let mut items = around.items.clone();
        items.extend(self.items.clone());
        Nesting { items, depth: around.depth + 1, ..around.clone() }
    }
}

impl Batch<'_> {
    /// Puts included tasks in place and walks them.
    pub(super) async fn include(
        &self,
        planned: &PlannedTask,
        mut hosts: Vec<String>,
        nesting: &Nesting,
    ) -> Left {
        let Some(include) = &planned.task.include else { return Left::default() };
        self.announce(planned, &[], None);
        if nesting.depth >= MAX_DEPTH {
            let why = format!("includes are nested more than {MAX_DEPTH} levels deep");
            self.tell_failures(planned, &hosts, &why, nesting);
            return Left { through: Vec::new(), fallen: hosts };
        }
        let mut left = Left { through: hosts.clone(), fallen: Vec::new() };
        if self.runs_once(planned, &hosts, nesting) {
            hosts.truncate(1);
        }
        let mut groups: Vec<Group> = Vec::new();
        for host in &hosts {
            match self.wanted(planned, include, host, nesting) {
                Ok(wanted) => wanted.into_iter().for_each(|(name, items)| {
                    join(&mut groups, host, name, items);
                }),
                Err(()) => left.fallen.push(host.clone()),
            }
        }
        // As in Ansible all of it is put in place before the first of it runs: what roles bring is
        // there for each of them.
        let mut ready = Vec::new();
        for (number, group) in groups.into_iter().enumerate() {
            match self.put_in_place(planned, include, &group, number, nesting) {
                Ok(steps) => ready.push((group, steps)),
                Err(why) => {
                    self.tell_failures(planned, &group.hosts, &why, nesting);
                    left.fallen.extend(group.hosts);
                }
            }
        }
        left.through.retain(|host| !left.fallen.contains(host));
        for (group, steps) in ready {
            let here = self.in_order(group.hosts.iter().filter(|host| left.through.contains(host)));
            let here = self.present(&here);
            if here.is_empty() || self.run.is_over() {
                continue;
            }
            let inside = group.inside(nesting);
            let after = self.steps(&steps, here.clone(), &inside).await;
            left.through.retain(|host| !here.contains(host) || after.through.contains(host));
            left.fallen.extend(after.fallen);
        }
        left
    }

    /// Whether it is included for the first host only. What cannot be read is told when it runs.
    fn runs_once(&self, planned: &PlannedTask, hosts: &[String], nesting: &Nesting) -> bool {
        let keyed = Keyed { play: &self.play.play, task: &planned.task };
        let scope =
            hosts.first().and_then(|host| self.variables(nesting).of_task(host, &planned.task));
        let asked = scope.is_some_and(|scope| keyed.run_once(&scope).unwrap_or(false));
        asked && !self.play.play.free
    }

    /// Reads what a group includes: the steps that tags leave, or why there are none.
    fn put_in_place(
        &self,
        planned: &PlannedTask,
        include: &Include,
        group: &Group,
        number: usize,
        nesting: &Nesting,
    ) -> Result<Vec<PlannedStep>, String> {
        let included = match &group.name {
            Name::Tasks(name) => include.tasks(name),
            Name::Role(name, files) => include.role(name, files.clone()),
        };
        let included = included.map_err(|problems| problems.to_string())?;
        let id = if number == 0 { planned.id.clone() } else { format!("{}.{number}", planned.id) };
        self.bring(&included, &id);
        let play = &self.play;
        let scope = self.variables(&group.inside(nesting)).of_nobody(&planned.task);
        let (steps, problems) = unsettled_in(&play.play, &included.steps, &id, &play.tags, &scope);
        let steps = problems.or(steps).map_err(|problems| problems.to_string())?;
        let (Name::Tasks(shown) | Name::Role(shown, _)) = &group.name;
        self.run.notice(&format!("included `{shown}` for {}", group.hosts.join(", ")));
        for host in &group.hosts {
            self.run.outcome().stats.entry(host.clone()).or_default().ok += 1;
        }
        Ok(steps)
    }

    /// Handlers and variables that roles bring.
    fn bring(&self, included: &Included, id: &str) {
        let mut state = locked(&self.state);
        // Those of a role that was loaded before come again: of the same name the last one counts.
        let brought = unsettled_handlers(&self.play.play, &included.handlers, id);
        state.handlers.extend(brought.into_iter().map(Arc::new));
        state.included.extend(included.roles.iter().cloned());
    }

    /// What a host includes, item by item. A failure has been told.
    fn wanted(
        &self,
        planned: &PlannedTask,
        include: &Include,
        host: &str,
        nesting: &Nesting,
    ) -> Result<Vec<HostInclude>, ()> {
        let read = self.read_wanted(planned, include, host, nesting);
        let (wanted, end) = match read {
            Ok(read) => read,
            Err(why) => {
                self.tell_failure(planned, host, &why, nesting);
                return Err(());
            }
        };
        if let Some(name) = &planned.task.register {
            let value = Value::Object(end.registered.clone());
            self.run.learned.set(host, name, value);
        }
        if wanted.is_empty() {
            self.run.count(planned, host, &End::no_items(), nesting.rescuing);
            if end.registered.get("results").is_none_or(|results| *results == json!([])) {
                self.tell_skipped(planned, host, None, &end);
            }
        }
        Ok(wanted)
    }

    fn read_wanted(
        &self,
        planned: &PlannedTask,
        include: &Include,
        host: &str,
        nesting: &Nesting,
    ) -> Result<(Vec<HostInclude>, End), String> {
        let scope = self.variables(nesting).of_task(host, &planned.task);
        let scope = scope.ok_or_else(|| format!("`{host}` is not in the inventory"))?;
        let scope = searching(&scope, Keyed { play: &self.play.play, task: &planned.task });
        let Some(repeat) = &planned.task.repeat else {
            if let Err(condition) = all_hold(&scope, &planned.task.when)? {
                return Ok((Vec::new(), End::skipped(condition)));
            }
            let name = name(&scope, include)?;
            let end = included_end(&name);
            return Ok((vec![(name, Map::new())], end));
        };
        let items = match loop_items_of(&scope, repeat) {
            Ok(items) => items,
            // Items that cannot be made do not matter for an include that is left out.
            Err(_) if matches!(all_hold(&scope, &planned.task.when), Ok(Err(_))) => Vec::new(),
            Err(why) => return Err(why),
        };
        let (mut wanted, mut ends) = (Vec::new(), Vec::new());
        for (index, item) in items.iter().enumerate() {
            let names = item_names(&scope, repeat, &items, index)?;
            let scope = scope.extend_data(names.clone());
            let mut end = if let Err(condition) = all_hold(&scope, &planned.task.when)? {
                End::skipped(condition)
            } else {
                let name = name(&scope, include)?;
                let end = included_end(&name);
                wanted.push((name, names.clone()));
                end
            };
            end.registered.extend(names);
            if end.status == Status::Skipped {
                self.tell_skipped(planned, host, Some(item), &end);
            }
            ends.push(end);
        }
        let end = if ends.is_empty() { End::no_items() } else { of_loop(ends) };
        Ok((wanted, end))
    }

    /// Tells that a host, or one item of it, includes nothing. What is included tells of itself.
    fn tell_skipped(&self, planned: &PlannedTask, host: &str, item: Option<&Value>, end: &End) {
        let mut result = self.told(planned, host, Status::Skipped);
        let redactor = &self.run.services.redactor;
        result.item = item.cloned().map(|item| redactor.clean_value(item));
        result.result = redactor.clean_value(Value::Object(end.registered.clone()));
        self.run.services.events.send(Event::HostResult(Box::new(result)));
    }

    /// Tells and counts a failure that no module had.
    pub(super) fn tell_failure(
        &self,
        planned: &PlannedTask,
        host: &str,
        why: &str,
        nesting: &Nesting,
    ) {
        let end = End::failed(why);
        let mut result = self.told(planned, host, Status::Failed);
        result.msg = self.run.services.redactor.clean(why);
        result.result = json!({"failed": true, "msg": result.msg});
        self.run.services.events.send(Event::HostResult(Box::new(result)));
        self.run.count(planned, host, &end, nesting.rescuing);
        self.failed(planned, host, &end, nesting);
    }

    pub(super) fn tell_failures(
        &self,
        planned: &PlannedTask,
        hosts: &[String],
        why: &str,
        nesting: &Nesting,
    ) {
        for host in hosts {
            self.tell_failure(planned, host, why, nesting);
        }
    }

    pub(super) fn told(&self, planned: &PlannedTask, host: &str, status: Status) -> HostResult {
        HostResult {
            play: self.play.name.clone(),
            task: planned.name.clone(),
            host: host.to_owned(),
            item: None,
            status,
            rc: None,
            stdout: String::new(),
            stderr: String::new(),
            msg: String::new(),
            diff: String::new(),
            duration_ms: 0,
            ignored: false,
            check: false,
            result: Value::Null,
        }
    }
}

fn join(groups: &mut Vec<Group>, host: &str, name: Name, items: Map<String, Value>) {
    let same = |group: &&mut Group| {
        let new = !group.hosts.iter().any(|known| known == host);
        group.name == name && group.items == items && new
    };
    match groups.iter_mut().find(same) {
        Some(group) => group.hosts.push(host.to_owned()),
        None => groups.push(Group { name, items, hosts: vec![host.to_owned()] }),
    }
}

fn included_end(name: &Name) -> End {
    let (Name::Tasks(shown) | Name::Role(shown, _)) = name;
    let outcome = Outcome::ok(format!("included {shown}"));
    let registered = Map::from_iter([
        ("changed".to_owned(), json!(false)),
        ("failed".to_owned(), json!(false)),
        ("include".to_owned(), json!(shown)),
    ]);
    End::ended(outcome, registered)
}

/// What is included, rendered.
fn name(scope: &Scope, include: &Include) -> Result<Name, String> {
    match &include.target {
        Target::Tasks(file) => text(scope, file).map(Name::Tasks),
        Target::Role(role) => {
            let mut files = RoleFiles::default();
            for (key, file) in &role.from {
                files.set(key, text(scope, file)?);
            }
            Ok(Name::Role(text(scope, &role.name)?, files))
        }
    }
}

fn text(scope: &Scope, written: &Templated) -> Result<String, String> {
    let value = scope.render_value(&written.value);
    match value.map_err(|error| format!("{}: {}", written.location, explained(&error)))? {
        Value::String(text) if !text.trim().is_empty() => Ok(text),
        other => Err(format!("{}: the name must be text, not `{other}`", written.location)),
    }
}

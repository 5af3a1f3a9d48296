//! Implements `group`, which creates, renumbers or removes a user group.

use super::account_lines::{FUNCTIONS, GroupLine, account_name};
use super::args::whole_number;
use super::host_script::HostScript;
use super::seen::Seen;
use super::survey::{SYSTEM_PATH, Survey};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;

/// The module.
#[derive(Debug)]
pub(super) struct Group;

#[async_trait]
impl Module for Group {
    fn name(&self) -> &'static str {
        "group"
    }

    fn parameters(&self) -> &'static [Parameter] {
        const {
            &[
                Parameter::required("name"),
                Parameter::optional("state").one_of(&["present", "absent"]),
                Parameter::optional("gid"),
                Parameter::optional("gid_max"),
                Parameter::optional("gid_min"),
                Parameter::optional("non_unique"),
                Parameter::optional("system"),
                Parameter::optional("force"),
                Parameter::refused(
                    "local",
                    "the libuser tools are not supported; remove this argument",
                ),
            ]
        }
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let wanted = WantedGroup::read(args)?;
        let entry = format!("entries group {}", quote(&wanted.name));
        let survey =
            Survey::new().then(FUNCTIONS).programs(["groupadd"]).run_named("group", &entry);
        let seen = survey.send(context, "inspecting a group", "getent group").await?;
        let before = seen.lines("group").find_map(GroupLine::parse);
        let Some(command) = wanted.command(&seen, before.as_ref())? else {
            return Ok(wanted.finish(Outcome::default(), before.as_ref()));
        };
        let mut outcome = Outcome::changed(command.clone());
        if context.diff {
            outcome.diff = format!("{command}\n");
        }
        if context.check {
            return Ok(wanted.finish(outcome, before.as_ref()));
        }
        let script = HostScript::default().then(SYSTEM_PATH).then(FUNCTIONS);
        let script = script.then(&format!("{command} || exit\n{entry} || :"));
        let output = script.run(context, "changing a group", &command).await?;
        let after = output.stdout_text().lines().find_map(GroupLine::parse);
        if after.is_some() == wanted.absent {
            let state = if wanted.absent { "still there" } else { "not there" };
            let name = &wanted.name;
            return Err(ModuleError::Failed(format!(
                "`{command}` succeeded, but `{name}` is {state}"
            )));
        }
        Ok(wanted.finish(outcome, after.as_ref()))
    }
}

#[expect(clippy::struct_excessive_bools, reason = "each is an option of the module")]
struct WantedGroup {
    name: String,
    absent: bool,
    id: Option<u64>,
    id_max: Option<u64>,
    id_min: Option<u64>,
    shared: bool,
    system: bool,
    force: bool,
}

impl WantedGroup {
    fn read(args: &Args) -> Result<Self, ModuleError> {
        let wanted = Self {
            name: account_name(args)?,
            absent: args.text("state")?.as_deref() == Some("absent"),
            id: whole_number(args, "gid")?,
            id_max: whole_number(args, "gid_max")?,
            id_min: whole_number(args, "gid_min")?,
            shared: args.boolean("non_unique", false)?,
            system: args.boolean("system", false)?,
            force: args.boolean("force", false)?,
        };
        if wanted.shared && wanted.id.is_none() {
            return Err(ModuleError::Argument {
                name: "non_unique".to_owned(),
                reason: "needs `gid`".to_owned(),
            });
        }
        Ok(wanted)
    }

    /// What has to be done.
    fn command(
        &self,
        seen: &Seen,
        before: Option<&GroupLine>,
    ) -> Result<Option<String>, ModuleError> {
        let name = quote(&self.name);
        let change = match before {
            Some(_) if self.absent => Change::Remove,
            None if self.absent => return Ok(None),
            None => Change::Add,
            Some(group) if self.id.is_some_and(|id| id != group.id) => Change::Number,
            Some(_) => return Ok(None),
        };
        let id = self.id.map_or_default(|id| format!("-g {id} "));
        let shared = if self.shared { "-o " } else { "" };
        if !seen.has_program("groupadd") {
            return Err(ModuleError::Refused {
                reason: "`groupadd` and its related tools are not installed on the host".to_owned(),
                hint: "install `shadow` (or `passwd`) on the host first".to_owned(),
            });
        }
        let force = if self.force { "-f " } else { "" };
        let system = if self.system { "-r " } else { "" };
        let limit = |key: &str, limit: Option<u64>| {
            limit.map_or_default(|limit| format!("-K {key}={limit} "))
        };
        let limits = limit("GID_MIN", self.id_min) + &limit("GID_MAX", self.id_max);
        Ok(Some(match change {
            Change::Remove => format!("groupdel {force}{name}"),
            Change::Add => format!("groupadd {id}{shared}{system}{limits}{name}"),
            Change::Number => format!("groupmod {id}{shared}{name}"),
        }))
    }

    fn finish(&self, outcome: Outcome, group: Option<&GroupLine>) -> Outcome {
        let state = if self.absent { "absent" } else { "present" };
        let outcome = outcome.with("name", self.name.clone()).with("state", state);
        match group.filter(|_| !self.absent) {
            Some(group) => outcome.with("gid", group.id).with("system", self.system),
            None => outcome,
        }
    }
}

enum Change {
    Add,
    Number,
    Remove,
}

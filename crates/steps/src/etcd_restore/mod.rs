//! `etcd_restore`: restores one member from a snapshot, without ever deleting the old data.
//!
//! - `trial: true` verifies on the host that the restore works, before anything is stopped. With `reuse`, the
//!   restore takes its result.
//! - `state: restored` restores next to the data directory, then swaps the old data for the new. It can be resumed.
//! - `state: aside` only moves aside the old data of a retired or joining host.
//! - `state: undone` rolls back a restore that the current run made.

mod decided;
mod place;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::args::whole_number;
use super::etcd_snapshot::{SCRATCH, commit_script};
use super::host_script::{HostScript, absolute, given, path_or, remote_directory, text_or};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use place::Planned;
use rrecover_base::quote;
use rrecover_clients::data_dir::{self, is_in_place};
use rrecover_clients::etcdctl::{self, BIN_DIR};
use rrecover_ssh::files::SHA256;
use rrecover_state::distribution::{Distribution, RESTORE_TOOLS};
use rrecover_state::paths::EtcdPaths;

pub(super) struct EtcdRestore;

const TOOL: &str = include_str!("tool.sh");
const TRIAL: &str = include_str!("trial.sh");
const RESTORE: &str = include_str!("restore.sh");
const ASIDE: &str = include_str!("aside.sh");
const UNDO: &str = include_str!("undo.sh");

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("state").one_of(&["aside", "restored", "undone"]),
    Parameter::required("data_dir"),
    Parameter::optional("mount_point"),
    Parameter::optional("snapshot"),
    Parameter::optional("name"),
    Parameter::optional("peer_url"),
    Parameter::optional("initial_cluster"),
    Parameter::optional("token"),
    Parameter::optional("follows"),
    Parameter::optional("bump_revision"),
    Parameter::optional("skip_hash_check"),
    Parameter::optional("tool").one_of(RESTORE_TOOLS),
    Parameter::optional("trial"),
    Parameter::optional("reuse"),
    Parameter::optional("needs_free_bytes"),
    etcdctl::UNIT,
    Parameter::optional("remote_dir"),
    BIN_DIR,
];

#[async_trait]
impl Module for EtcdRestore {
    signature!("etcd_restore", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let planned = Planned::read(args);
        match state(args).as_deref() {
            Some("aside") => return vec![planned.aside()],
            Some("undone") => return planned.undo(),
            _ => {}
        }
        let Ok(restore) = Restore::read(args) else { return Vec::new() };
        let (scratch, new) = (planned.place("trial"), planned.new_place());
        match (args.boolean("trial", false).unwrap_or(false), restore.reuse) {
            (true, true) => vec![restore.command(&scratch)],
            (true, false) => vec![restore.command(&scratch), format!("rm -r {scratch}")],
            (false, true) => vec![format!("mv {scratch} {new}"), planned.aside(), planned.swap()],
            (false, false) => vec![restore.command(&new), planned.aside(), planned.swap()],
        }
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        match state(args).as_deref() {
            Some("aside") => return move_aside(context, args).await,
            Some("undone") => return undo(context, args).await,
            _ => {}
        }
        let restore = Restore::read(args)?;
        if args.boolean("trial", false)? {
            return restore.try_out(context, args).await;
        }
        restore.put_in_place(context, args).await
    }
}

fn state(args: &Args) -> Option<String> {
    args.text("state").ok().flatten()
}

/// Builds the script prefix for the data directory: `place.sh` and the variables that it reads.
async fn data_script(context: &Context, args: &Args) -> Result<HostScript, ModuleError> {
    let mut data_dir = absolute("data_dir", &args.required_text("data_dir")?)?;
    let layout = etcdctl::layout(context, args).await?;
    // Playbooks exported by older releases pass the inventory's data directory, even if the host uses another one.
    let usual = EtcdPaths::default().data_dir;
    let declared = path_or(context, &Args::default(), "data_dir", "etcd_data_dir", &usual)?;
    if layout.has_member() && !layout.in_container && data_dir == declared {
        data_dir.clone_from(&layout.data_dir);
    }
    let on_host = etcdctl::script_of(&layout, context, args)?;
    Ok(on_host.set("data_dir", &data_dir).set("run", &context.run_id).then(&data_dir::script()))
}

async fn move_aside(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    if is_in_place(context)? {
        return Ok(Outcome::ok("this host has the restored data, which stays in place"));
    }
    decided::must_not_be_newer(context, args).await?;
    let output = data_script(context, args)
        .await?
        .set("check", if context.check { "yes" } else { "no" })
        .then(ASIDE)
        .run(context, "moving the old data aside", "mv")
        .await?;
    let text = output.stdout_text();
    let Some((done, aside)) = text.trim().split_once(' ') else {
        return Ok(Outcome::ok("there is no data to move aside"));
    };
    let verb = if done == "moved" { "moved" } else { "would move" };
    Ok(Outcome::changed(format!("{verb} the old data to {aside}")).with("aside", aside))
}

async fn undo(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    if context.check {
        return Ok(Outcome::changed("would roll back to the old data"));
    }
    let script = undo_script(context, args).await?;
    let output = script.run(context, "rolling back to the old data", "mv").await?;
    let undone = output.stdout_text().trim().to_owned();
    Ok(Outcome::changed("rolled back to the old data").with("undone", undone))
}

async fn undo_script(context: &Context, args: &Args) -> Result<HostScript, ModuleError> {
    let script = data_script(context, args)
        .await?
        .set("remote_dir", &remote_directory(args)?)
        .set("token", &token(args)?);
    Ok(script.then(UNDO))
}

fn need(args: &Args, name: &'static str) -> Result<String, ModuleError> {
    given(args, name)?.ok_or_else(|| ModuleError::Argument {
        name: name.to_owned(),
        reason: "is missing or rendered empty".to_owned(),
    })
}

/// Validates the new cluster's token, which is also used in file names.
fn token(args: &Args) -> Result<String, ModuleError> {
    let token = need(args, "token")?;
    let plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    if token.chars().all(plain) && !token.starts_with('.') {
        return Ok(token);
    }
    Err(ModuleError::Argument {
        name: "token".to_owned(),
        reason: format!("must be letters, digits, `.`, `_` and `-`, not `{token}`"),
    })
}

struct Restore {
    snapshot: String,
    name: String,
    peer_url: String,
    initial_cluster: String,
    token: String,
    bump: u64,
    /// Whether to skip the checksum check. `None` skips it if the snapshot has no checksum, as with a copied database.
    skip_hash_check: Option<bool>,
    tool: String,
    /// Whether the trial's result becomes the restored data. A distribution's own script always runs again.
    reuse: bool,
}

impl Restore {
    fn read(args: &Args) -> Result<Self, ModuleError> {
        let (name, peer_url) = (need(args, "name")?, need(args, "peer_url")?);
        let (token, tool) = (token(args)?, text_or(args, "tool", "etcdutl")?);
        Ok(Self {
            snapshot: absolute("snapshot", &need(args, "snapshot")?)?,
            initial_cluster: text_or(args, "initial_cluster", &format!("{name}={peer_url}"))?,
            name,
            peer_url,
            token,
            bump: whole_number(args, "bump_revision")?.unwrap_or(0),
            skip_hash_check: match given(args, "skip_hash_check")? {
                None => None,
                Some(_) => Some(args.boolean("skip_hash_check", false)?),
            },
            reuse: args.boolean("reuse", false)? && Distribution::named(&tool).is_none(),
            tool,
        })
    }

    /// Returns the distribution's own restore script, if `tool` names a distribution.
    fn own_script(&self) -> Option<&'static str> {
        rrecover_shell::Scripts::of(Distribution::named(&self.tool)?).restore
    }

    /// Returns the restore command line, as shown in the plan and in errors.
    fn command(&self, data_dir: &str) -> String {
        if self.own_script().is_some() {
            let snapshot = quote(&self.snapshot);
            return format!("create a single-member cluster in {data_dir} from {snapshot}");
        }
        let mut command = format!(
            "{} snapshot restore {} --data-dir {} --name {} --initial-cluster {} \
             --initial-advertise-peer-urls {} --initial-cluster-token {}",
            self.tool,
            quote(&self.snapshot),
            quote(data_dir),
            quote(&self.name),
            quote(&self.initial_cluster),
            quote(&self.peer_url),
            self.token
        );
        if self.bump > 0 {
            command.push_str(&format!(" --bump-revision {} --mark-compacted", self.bump));
        }
        if self.skip_hash_check == Some(true) {
            command.push_str(" --skip-hash-check");
        }
        command
    }

    async fn script(&self, context: &Context, args: &Args) -> Result<HostScript, ModuleError> {
        let mut script = data_script(context, args).await?;
        if let Some(own) = self.own_script() {
            let log = format!("{}/member/wal", self.snapshot);
            script = script
                .then(&commit_script(&log, |script| context.sh(script)).await?)
                .set("seconds", &context.deadline.as_secs().max(1).to_string())
                .then(SCRATCH)
                .then(own);
        }
        Ok(script
            .set("snapshot", &self.snapshot)
            .set("name", &self.name)
            .set("peer_url", &self.peer_url)
            .set("initial_cluster", &self.initial_cluster)
            .set("token", &self.token)
            .set("bump", &self.bump.to_string())
            .set(
                "skip_hash_check",
                match self.skip_hash_check {
                    None => "auto",
                    Some(true) => "yes",
                    Some(false) => "no",
                },
            )
            .set("remote_dir", &remote_directory(args)?)
            .set("tool", &self.tool)
            .set("reuse", if self.reuse { "yes" } else { "no" })
            .then(TOOL))
    }

    /// Runs a trial restore. It leaves at most a temporary directory, so it reports no change.
    async fn try_out(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        if is_in_place(context)? {
            return Ok(Outcome::ok("the snapshot is already restored on this host"));
        }
        if context.check {
            return Ok(Outcome::ok("would test the restore in a temporary directory"));
        }
        let needs_free = whole_number(args, "needs_free_bytes")?.unwrap_or(0);
        self.script(context, args)
            .await?
            .set("needs_free", &needs_free.to_string())
            .then(TRIAL)
            .run(context, "testing the restore", &self.command("(scratch)"))
            .await
            .map_err(untried)?;
        Ok(Outcome::ok("the test restore succeeded on this host"))
    }

    async fn put_in_place(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        if context.check {
            return Ok(Outcome::changed(format!("would restore {}", self.snapshot)));
        }
        let ((), script) = tokio::try_join!(
            decided::must_not_be_newer(context, args),
            self.script(context, args)
        )?;
        let output = script
            .set("follows", if args.boolean("follows", false)? { "yes" } else { "no" })
            .then(SHA256)
            .then(RESTORE)
            .run(context, "restoring the snapshot", &self.command("(next to the data)"))
            .await?;
        let text = output.stdout_text();
        let mut words = text.split_whitespace();
        let (done, data_dir, aside) = (words.next(), words.next(), words.next());
        let outcome = match done {
            Some("restored") => Outcome::changed(format!("restored {}", self.snapshot)),
            Some("already") => Outcome::ok("this run already restored the snapshot"),
            _ => return Err(ModuleError::Failed("the restore returned no result".to_owned())),
        };
        Ok(outcome
            .with("data_dir", data_dir.unwrap_or_default())
            .with("aside", aside.unwrap_or_default()))
    }
}

/// Turns a failed trial restore into a refusal: nothing was changed, and the run stops.
fn untried(error: ModuleError) -> ModuleError {
    let ModuleError::Command { command, stderr, .. } = &error else { return error };
    let reason = stderr.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("no reason");
    ModuleError::Refused {
        reason: format!("the test restore failed (I-11): `{command}`: {reason}"),
        hint: "give another snapshot with `-e etcd_snapshot=FILE`".to_owned(),
    }
}

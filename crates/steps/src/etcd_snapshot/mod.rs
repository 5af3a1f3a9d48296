//! `etcd_snapshot`: provides a verified snapshot on the host, and a copy of it on this machine.
//!
//! The snapshot comes from the host's own member, running or stopped, or from a local file. Its checksum is always
//! recomputed, because `snapshot status` misses flipped bytes. A snapshot holds every Secret, so only root may read it.
//!
//! If the member does not answer, a temporary etcd that only root can reach is started on a copy of its data, because
//! the database file alone lacks the writes that are only in the WAL. If that fails, the database file is copied.

mod aside;
mod commit;
mod fetch;
mod raise;
mod verify;

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

pub use aside::snapshot_of_aside;
pub(super) use commit::commit_script;

use super::args::whole_number;
use super::etcd_service::SERVICE;
use super::host_script::{HostScript, given, path_or, run_directory, text_or};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::data_dir::{self, is_in_place};
use rrecover_clients::etcdctl::{self, Etcdctl, LISTENER};
use rrecover_clients::file_error;
use rrecover_formats::log;
use rrecover_ssh::files::{self, Place, SHA256};
use rrecover_ssh::{Input, Output};
use rrecover_state::distribution::kubespray::defaults;
use std::path::PathBuf;
use verify::{Verified, local_digests};

pub(super) struct EtcdSnapshot;

/// Shell functions that start a single-member etcd on a copy of a member's data.
pub(super) const SCRATCH: &str =
    concat!(include_str!("../../../clients/src/scratch_etcd.sh"), include_str!("scratch.sh"));
const TAKE: &str = include_str!("take.sh");
const SAVE: &str = include_str!("save.sh");

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("source").one_of(&["auto", "file", "live", "proved", "stopped"]),
    Parameter::optional("src"),
    Parameter::optional("sha256"),
    Parameter::optional("revision"),
    Parameter::optional("given"),
    Parameter::optional("skip_hash_check"),
    Parameter::optional("data_dir"),
    Parameter::optional("remote_dir"),
    etcdctl::UNIT,
    etcdctl::ENDPOINT,
    etcdctl::CERT_DIR,
    etcdctl::ENV_FILE,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for EtcdSnapshot {
    signature!("etcd_snapshot", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let text = |name| args.text(name).ok().flatten().unwrap_or_default();
        let is_given = text("source") == "file" || args.boolean("given", false).unwrap_or(false);
        let given = if is_given { "-given" } else { "" };
        let file = format!("/var/lib/rrecover/(run)/etcd-snapshot{given}.db");
        let status = format!("etcdutl snapshot status {file}");
        let first = match text("source").as_str() {
            "file" => format!("upload {} to {file}", quote(&text("src"))),
            "proved" => return vec![format!("upload {} to {file}", quote(&text("src")))],
            "stopped" => {
                let scratch = format!("{}.scratch-(run)", text("data_dir"));
                return vec![
                    format!("cp -a {}/member {scratch}/member", text("data_dir")),
                    format!("etcd --force-new-cluster --data-dir {scratch} (on a Unix socket)"),
                    format!("etcdctl snapshot save {file}"),
                    format!("rm -r {scratch}"),
                    status,
                ];
            }
            _ => format!("etcdctl snapshot save {file}"),
        };
        vec![first, status]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let task = Task::new(context, args)?;
        match task.source.as_str() {
            "file" => task.bring().await,
            "proved" => task.pass_on().await,
            _ => task.take().await,
        }
    }
}

struct Task<'a> {
    context: &'a Context,
    args: &'a Args,
    source: String,
    directory: String,
    /// The snapshot's path on the host, inside `directory`.
    file: String,
}

impl<'a> Task<'a> {
    fn new(context: &'a Context, args: &'a Args) -> Result<Self, ModuleError> {
        let directory = run_directory(context, args)?;
        let source = text_or(args, "source", "auto")?;
        // The operator's snapshot gets its own name, so that it does not overwrite the snapshot of this host's member.
        let is_given = source == "file" || args.boolean("given", false)?;
        let name = if is_given { "etcd-snapshot-given.db" } else { "etcd-snapshot.db" };
        Ok(Self { context, args, file: format!("{directory}/{name}"), source, directory })
    }

    async fn take(&self) -> Result<Outcome, ModuleError> {
        let context = self.context;
        // If this host was already restored, the other members need the same snapshot, not a new one.
        let kept = Taken { how: "kept".to_owned(), ..Taken::default() };
        let on_host = etcdctl::on_host(context, self.args).await?;
        let taken = if is_in_place(context)? { kept } else { self.take_there(&on_host).await? };
        if context.check {
            return Ok(self.promise(&taken.would(), &self.local_copy()));
        }
        let (fetched, status) =
            tokio::try_join!(fetch::fetch(context, &self.file), self.status(on_host))?;
        let verified = Verified::read(&self.file, &status, &fetched.digests)?;
        verified.digest_holds(matches!(taken.how.as_str(), "copied" | "kept"))?;
        let local = self.local_copy();
        fetched.keep(&local, verified.bytes)?;
        let took = if taken.how == "kept" { "reused the" } else { "took a" };
        let msg = format!("{took} snapshot{}{}", verified.at_revision(), taken.remarks());
        let outcome = verified.describe(self.promise(&msg, &local));
        let outcome = outcome.with("source", taken.source());
        Ok(outcome.with("may_lack_writes", taken.lacks().is_some()).with("reason", taken.lacks()))
    }

    /// Takes the snapshot on the host; in check mode, only finds out how it would be taken.
    async fn take_there(&self, on_host: &HostScript) -> Result<Taken, ModuleError> {
        let context = self.context;
        let data_dir =
            path_or(context, self.args, "data_dir", "etcd_data_dir", defaults::ETCD_DATA_DIR)?;
        let script = Etcdctl::located(context, self.args, on_host.clone())?
            .script("")
            .then(LISTENER)
            .set("data_dir", &data_dir)
            .set("run", &context.run_id)
            .then(&data_dir::script())
            .then(SERVICE)
            .set("seconds", &context.deadline.as_secs().max(1).to_string())
            .set("directory", &self.directory)
            .then(SCRATCH)
            .set("file", &self.file);
        let (what, command) = ("taking a snapshot", format!("etcdctl snapshot save {}", self.file));
        let take = script.clone().set("wanted", &self.source);
        let take = take.set("check", if context.check { "yes" } else { "no" }).then(TAKE);
        let taken = Taken::read(&take.run(context, what, &command).await?.stdout_text());
        let Some(copy) = &taken.copy else { return Ok(taken) };
        let commit =
            commit_script(&format!("{copy}/member/wal"), |script| context.sh(script)).await?;
        let save = script.set("restart", if taken.restarted { "yes" } else { "no" }).then(&commit);
        let saved = save.then(SAVE).run(context, what, &command).await.map_err(decoded)?;
        Ok(Taken { restarted: taken.restarted, ..Taken::read(&saved.stdout_text()) })
    }

    /// Uploads the operator's snapshot file to the host, and verifies it.
    async fn bring(&self) -> Result<Outcome, ModuleError> {
        let local = self.local_source()?;
        let digests = local_digests(&local).await?;
        let here = &digests.whole;
        if let Some(expected) = given(self.args, "sha256")?.filter(|wanted| wanted != here) {
            return Err(ModuleError::Refused {
                reason: format!("{} has digest {here}, not {expected}", local.display()),
                hint: "pass the snapshot file that has the expected digest".to_owned(),
            });
        }
        if self.context.check {
            return Ok(self.promise("would copy the snapshot to the host", &local));
        }
        let (changed, digests) = match whole_number(self.args, "revision")? {
            Some(revision) => (true, self.upload_raised(&local, here, revision).await?),
            None => (self.upload(&local, here).await?, digests),
        };
        let status = self.status(etcdctl::on_host(self.context, self.args).await?).await?;
        let verified = Verified::read(&self.file, &status, &digests)?;
        verified.digest_holds(self.args.boolean("skip_hash_check", false)?)?;
        verified.holds_keys()?;
        let msg = format!("copied a snapshot{} to the host", verified.at_revision());
        let outcome = verified.describe(self.promise(&msg, &local)).with("source", "file");
        Ok(Outcome { changed, ..outcome })
    }

    /// Uploads a snapshot that was already verified on another host. Only its SHA-256 digest is checked again.
    async fn pass_on(&self) -> Result<Outcome, ModuleError> {
        let (local, digest) = (self.local_source()?, self.args.required_text("sha256")?);
        if self.context.check {
            return Ok(self.promise("would copy the snapshot to the host", &local));
        }
        let changed = self.upload(&local, &digest).await?;
        Ok(Outcome { changed, ..self.promise("copied the snapshot to the host", &local) })
    }

    /// Uploads the snapshot unless the host already has it. Returns `true` if it was uploaded.
    async fn upload(&self, local: &std::path::Path, digest: &str) -> Result<bool, ModuleError> {
        let context = self.context;
        let look = format!(
            "{SHA256}mkdir -p {0} && chmod 0700 {0} || exit; [ ! -f {1} ] || sha256 <{1}",
            quote(&self.directory),
            quote(&self.file)
        );
        let output = context.must("creating the run's directory", look).await?;
        if output.stdout_text().split_whitespace().next() == Some(digest) {
            return Ok(false);
        }
        let place = Place {
            path: self.file.clone(),
            mode: Some("0600".to_owned()),
            owner: None,
            group: None,
        };
        files::send(
            context.connection.as_ref(),
            context.run_as.clone(),
            Input::File(local.to_owned()),
            digest,
            &place,
            context.deadline,
        )
        .await
        .map_err(file_error)?;
        Ok(true)
    }

    /// Returns the size of the file on the host and the output of `snapshot status` for it.
    async fn status(&self, on_host: HostScript) -> Result<Output, ModuleError> {
        on_host.set("file", &self.file).then(include_str!("verify.sh")).output(self.context).await
    }

    fn local_copy(&self) -> PathBuf {
        self.context.run_dir.join(format!("etcd-snapshot-{}.db", self.context.connection.host()))
    }

    /// Finds the local file `src`: at that path, or relative to a directory of the search path.
    fn local_source(&self) -> Result<PathBuf, ModuleError> {
        let src = given(self.args, "src")?.ok_or_else(|| ModuleError::Argument {
            name: "src".to_owned(),
            reason: "is missing: `source: file` needs the path of a local file".to_owned(),
        })?;
        let mut places = vec![PathBuf::from(&src)];
        places.extend(self.context.search_path.iter().map(|place| place.join(&src)));
        places.into_iter().find(|place| place.is_file()).ok_or_else(|| ModuleError::Refused {
            reason: format!("there is no file `{src}` on this machine"),
            hint: "`-e etcd_snapshot=` takes a path on this machine".to_owned(),
        })
    }

    fn promise(&self, msg: &str, local: &std::path::Path) -> Outcome {
        Outcome::changed(msg)
            .with("path", self.file.clone())
            .with("local_path", local.display().to_string())
    }
}

/// How the snapshot was taken, parsed from the script's output.
#[derive(Debug, Default)]
struct Taken {
    /// The method: `live`, `started` (etcd ran on a data copy), `copied` (database file only) or `kept` (reused).
    how: String,
    /// The directory with a copy of the member's data, if the snapshot still has to be taken from that copy.
    copy: Option<String>,
    /// Why only the database file was copied.
    reason: Option<String>,
    /// Why the snapshot may lack acknowledged writes, even though the temporary etcd started successfully.
    doubt: Option<String>,
    /// Whether etcd was stopped for the copy and started again.
    restarted: bool,
}

impl Taken {
    fn read(text: &str) -> Self {
        let value = |name: &str| {
            let line = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
            line.map(str::to_owned)
        };
        Self {
            how: value("how").unwrap_or_default(),
            copy: value("copy"),
            reason: value("reason"),
            doubt: value("doubt"),
            restarted: value("restarted").is_some(),
        }
    }

    fn source(&self) -> &'static str {
        if self.how == "live" { "live" } else { "stopped" }
    }

    /// Returns why the snapshot may lack the last acknowledged writes; `None` if it has them all.
    fn lacks(&self) -> Option<&str> {
        let copied = || self.reason.as_deref().filter(|_| self.how == "copied");
        self.doubt.as_deref().or_else(copied)
    }

    fn would(&self) -> String {
        match (self.source(), self.restarted) {
            ("live", _) => "would take a snapshot of the live member",
            (_, false) => "would take a snapshot from a copy of the stopped member's data",
            (_, true) => {
                "would take a snapshot from a copy of the data: etcd is running but not answering, and \
                 would be stopped for the copy and started again"
            }
        }
        .to_owned()
    }

    fn remarks(&self) -> String {
        let mut text = match (self.how.as_str(), &self.reason) {
            ("live" | "kept", _) => String::new(),
            (_, None) => ", using a temporary etcd on a copy of the member's data".to_owned(),
            (_, Some(reason)) => format!(
                "; the snapshot is a plain copy of the database, without the writes that are only in the \
                 write-ahead log: {reason}"
            ),
        };
        if let Some(doubt) = &self.doubt {
            text.push_str(&format!(
                "; WARNING: the last acknowledged writes may be missing from the snapshot: \
                 {doubt}"
            ));
        }
        if self.restarted {
            text.push_str(
                "; etcd was running but not answering, so etcd was stopped for the copy and started \
                 again",
            );
        }
        text
    }
}

/// Decodes the lines of etcd's JSON log in the error of a script.
fn decoded(mut error: ModuleError) -> ModuleError {
    if let ModuleError::Command { stderr, .. } = &mut error {
        let decode = |line: &str| {
            if line.starts_with('{') { log::message(line) } else { Some(line.to_owned()) }
        };
        *stderr = stderr.lines().filter_map(decode).collect::<Vec<_>>().join("\n");
    }
    error
}

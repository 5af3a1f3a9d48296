//! `rrecover backup rehearse`: the proof that a backup would save the cluster, for a timer and its alerts.

use super::SignedArgs;
use super::twin::{Place, PlaceArgs};
use crate::backup::{Api, Backup, Identities, Inventory, REHEARSED, Twin};
use crate::cli::screen::Screen;
use crate::error::{Failure, Kind};
use clap::Args;
use jiff::Timestamp;
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

/// What `rrecover backup rehearse` takes.
#[derive(Debug, Args)]
pub(super) struct RehearseArgs {
    #[command(flatten)]
    signed: SignedArgs,
    /// Decrypt with this private key file of `age`.
    #[arg(long, value_name = "FILE")]
    identity: PathBuf,
    /// Write the result to this file as JSON.
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write the result to this file for Prometheus, as its node exporter reads it: `….prom`.
    #[arg(long, value_name = "FILE")]
    metrics: Option<PathBuf>,
    #[command(flatten)]
    place: PlaceArgs,
}

/// What a rehearsal has shown.
#[derive(Debug, Default, Serialize)]
struct Rehearsal {
    /// The cluster's name in the store.
    cluster: String,
    /// The backup; `None` when none could be read.
    backup: Option<String>,
    /// When it was taken, RFC 3339.
    taken_at: Option<String>,
    /// When it was rehearsed.
    rehearsed_at: String,
    /// Why it would not save the cluster; none when it would.
    problems: Vec<String>,
    /// From the first byte until the API server answered from it.
    seconds: f64,
    /// etcd's.
    revision: Option<i64>,
    /// How many objects there are of each kind.
    objects: BTreeMap<String, usize>,
}

/// Rehearses and keeps the result. Exits with 6 when the backup would not save the cluster.
pub(super) async fn run(args: RehearseArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    let mut rehearsal = Rehearsal {
        cluster: args.signed.store.cluster.clone(),
        rehearsed_at: Timestamp::now().to_string(),
        ..Rehearsal::default()
    };
    // Whatever goes wrong is a result: an alert is to see it.
    if let Err(failure) = rehearsal.of(&args, screen).await {
        rehearsal.problems.push(failure.message);
    }
    rehearsal.keep(&args)?;
    if rehearsal.problems.is_empty() {
        if let Err(error) = rehearsal.mark(&args, screen).await {
            screen.talk(&format!("`check-upgrade` won't know of this rehearsal: {error}"));
        }
        screen.result(&rehearsal.in_words());
        return Ok(ExitCode::SUCCESS);
    }
    let backup =
        rehearsal.backup.as_ref().map_or("no backup".to_owned(), |id| format!("backup {id}"));
    let verb = if rehearsal.backup.is_some() { "would not save" } else { "would save" };
    let message = format!("{backup} {verb} the cluster: {}", rehearsal.problems.join("; "));
    Err(Failure::new(Kind::Unverified, message).hint(
        "take one with `rrecover backup create`, which saves etcd and the control planes' files",
    ))
}

impl Rehearsal {
    async fn of(&mut self, args: &RehearseArgs, screen: &Screen) -> Result<(), Failure> {
        let store = args.signed.store.open(screen)?;
        let identities = Identities::read(&args.identity)?;
        let backup = args.signed.backup(&store, screen).await?;
        self.backup = Some(backup.manifest.id.clone());
        self.taken_at = Some(backup.manifest.taken_at.clone());
        self.problems
            .extend(backup.manifest.gaps().map(|gaps| format!("it is incomplete: {gaps}")));
        let place = Place::reach(&args.place).await?;
        let begun = Instant::now();
        let twin = place.open_backup(&backup, &identities, false, screen).await?;
        self.seconds = begun.elapsed().as_secs_f64();
        let looked = self.look(&twin, &backup).await;
        let closed = twin.close().await;
        place.pool.close().await;
        looked?;
        Ok(closed?)
    }

    async fn look(&mut self, twin: &Twin, backup: &Backup<'_>) -> Result<(), Failure> {
        let inventory = Inventory::of(&Api::Twin(twin)).await?;
        let counts = inventory.counts.iter();
        self.objects = counts.map(|(kind, count)| (kind.to_string(), *count)).collect();
        self.revision = backup.manifest.etcd.as_ref().map(|etcd| etcd.revision);
        if let Some(path) = &twin.lacks {
            self.problems.push(format!("it lacks `{path}`, the keys of what is encrypted"));
        }
        for (kind, reason) in &inventory.unread {
            self.problems.push(format!("its objects of the kind {kind} cannot be read: {reason}"));
        }
        if !self.objects.contains_key("Namespace") {
            self.problems.push("it has no namespaces".to_owned());
        }
        Ok(())
    }

    /// Leaves the result beside the backup, for whoever asks whether it was rehearsed.
    async fn mark(&self, args: &RehearseArgs, screen: &Screen) -> Result<(), Failure> {
        let store = args.signed.store.open(screen)?;
        let id = self.backup.as_deref().unwrap_or_default();
        Ok(store.write(id, REHEARSED, self.text()?.into_bytes()).await?)
    }

    fn text(&self) -> Result<String, Failure> {
        let text = serde_json::to_string_pretty(self);
        text.map(|text| text + "\n").map_err(|error| Failure::new(Kind::Usage, error.to_string()))
    }

    fn in_words(&self) -> String {
        let count: usize = self.objects.values().sum();
        let (id, taken) = (self.backup.as_deref().unwrap_or_default(), self.taken_at.as_deref());
        format!(
            "backup {id}, taken at {}, would save the cluster: Kubernetes reads all its {count} objects, {:.0} seconds \
             after the restore began",
            taken.unwrap_or_default(),
            self.seconds
        )
    }

    fn keep(&self, args: &RehearseArgs) -> Result<(), Failure> {
        if let Some(path) = &args.report {
            write(path, &self.text()?)?;
        }
        args.metrics.as_ref().map_or(Ok(()), |path| write(path, &self.metrics()))
    }

    fn metrics(&self) -> String {
        let cluster = self.cluster.replace('\\', "\\\\").replace('"', "\\\"");
        let mut text = String::new();
        let mut metric = |name: &str, help: &str, value: String| {
            text.push_str(&format!(
                "# HELP rrecover_{name} {help}\n# TYPE rrecover_{name} gauge\n\
                 rrecover_{name}{{cluster=\"{cluster}\"}} {value}\n"
            ));
        };
        let seconds =
            |at: &str| at.parse::<Timestamp>().map_or(0, Timestamp::as_second).to_string();
        let success = u8::from(self.problems.is_empty()).to_string();
        metric("rehearsal_success", "Whether the newest backup would save the cluster.", success);
        let at = seconds(&self.rehearsed_at);
        metric("rehearsal_timestamp_seconds", "When that was tried.", at);
        if let Some(at) = &self.taken_at {
            metric("backup_timestamp_seconds", "When that backup was taken.", seconds(at));
        }
        if self.problems.is_empty() {
            let took = format!("{:.1}", self.seconds);
            metric("rehearsal_duration_seconds", "How long the restore took.", took);
        }
        if let Some(revision) = self.revision {
            metric(
                "backup_etcd_revision",
                "The revision of etcd in that backup.",
                revision.to_string(),
            );
        }
        if !self.objects.is_empty() {
            let name = "rrecover_backup_objects";
            text.push_str(&format!("# HELP {name} Objects in that backup.\n# TYPE {name} gauge\n"));
        }
        for (kind, count) in &self.objects {
            let labels = format!("cluster=\"{cluster}\",kind=\"{kind}\"");
            text.push_str(&format!("rrecover_backup_objects{{{labels}}} {count}\n"));
        }
        text
    }
}

/// Replaces a file as a whole: others read it at any time.
fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    let written = tempfile::NamedTempFile::new_in(directory.unwrap_or(Path::new("."))).and_then(
        |mut file| {
            file.write_all(text.as_bytes())?;
            file.as_file().set_permissions(std::fs::Permissions::from_mode(0o644))?;
            Ok(file.persist(path)?)
        },
    );
    written.map(drop).map_err(|error| {
        Failure::new(Kind::Usage, format!("cannot write `{}`: {error}", path.display()))
    })
}

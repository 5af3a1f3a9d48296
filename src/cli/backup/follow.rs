//! `rrecover backup follow`: records every change in etcd.

use super::create::{CreateArgs, wanted};
use super::session;
use crate::cli::files;
use crate::cli::screen::Screen;
use clap::Args;
use jiff::SignedDuration;
use rrecover_backup::{Follower, Tag};
use rrecover_base::error::{Failure, Kind};
use rrecover_probe::ProbeHost;
use rrecover_recovery::Session;
use rrecover_ssh::Pool;
use std::cell::Cell;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// How often the metrics are written.
const METRICS: Duration = Duration::from_secs(2);

/// The arguments of `rrecover backup follow`.
#[derive(Debug, Args)]
pub(super) struct FollowArgs {
    /// Take a new backup when the newest one is this old, such as `30m` or `6h`.
    #[arg(long, value_name = "DURATION", default_value = "6h", value_parser = duration)]
    backup_every: Duration,
    /// Take a new backup after this many MiB of changes.
    #[arg(long, value_name = "MIB", default_value = "512")]
    backup_after: NonZeroU32,
    /// Keep Prometheus metrics in this file, for the node exporter's textfile collector.
    #[arg(long, value_name = "FILE")]
    metrics: Option<PathBuf>,
    #[command(flatten)]
    create: CreateArgs,
}

fn duration(text: &str) -> Result<Duration, &'static str> {
    let parsed = text.parse::<SignedDuration>().ok().filter(SignedDuration::is_positive);
    parsed
        .map(SignedDuration::unsigned_abs)
        .ok_or("give a duration in hours, minutes or seconds, such as `24h` or `30m`")
}

fn listen(kind: SignalKind) -> Result<Signal, Failure> {
    signal(kind)
        .map_err(|error| Failure::new(Kind::Usage, "cannot listen for signals").cause(error))
}

/// Follows until SIGINT or SIGTERM.
pub(super) async fn run(args: FollowArgs, screen: &Screen) -> Result<String, Failure> {
    if !args.create.tags.contains(&Tag::Etcd) {
        let failure = Failure::new(Kind::Usage, "replaying changes needs an etcd snapshot");
        return Err(failure.hint("add `etcd` to `--tags`"));
    }
    let writer = args.create.writer(screen).await?;
    let mut session = session(&args.create.target)?;
    // No root shell stays open for weeks.
    session.becomes_once = false;
    let pool = session.pool()?;
    let hosts = members(&session, &pool).await?;
    let follower = Follower {
        store: &writer.store,
        recipients: &writer.recipients,
        key: &writer.key,
        pool: &pool,
        hosts,
        console: screen,
        backup_after: (args.backup_every, u64::from(args.backup_after.get()) << 20),
        state: Cell::default(),
    };
    let write_metrics = || {
        let text = follower.state.get().metrics(writer.store.cluster());
        args.metrics
            .iter()
            .try_for_each(|path| files::replace(path, text.as_bytes(), files::PUBLIC))
    };
    write_metrics()?;
    let (mut interrupt, mut terminate) =
        (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
    let stop = async {
        loop {
            tokio::select! {
                _ = interrupt.recv() => break,
                _ = terminate.recv() => break,
                // A failed write must not stop the recording; an alert detects stale metrics.
                () = tokio::time::sleep(METRICS) => drop(write_metrics()),
            }
        }
    };
    let back_up = async || writer.take(&mut session, screen).await.map(|(manifest, _)| manifest);
    let ended = Box::pin(follower.run(back_up, stop)).await;
    pool.close().await;
    ended?;
    if !follower.state.get().has_backup() {
        screen.talk("warning: the latest changes cannot be restored unless a backup was completed during the recording; see `rrecover backup list`");
    }
    Ok("stopped; every change that was received is in the store".to_owned())
}

/// Returns the hosts whose members can be followed.
async fn members(session: &Session, pool: &Pool) -> Result<Vec<ProbeHost>, Failure> {
    let wanted = wanted(session)?;
    let mut hosts = session.probe_hosts(&wanted)?;
    hosts.retain(|host| host.etcd);
    if hosts.is_empty() {
        return Err(Failure::new(Kind::Usage, "the inventory has no etcd host"));
    }
    // A member's certificate names the address that it advertises.
    let status = session.observe(pool, &wanted).await?;
    if status.other_datastore().is_some() {
        let failure = Failure::new(
            Kind::Refused,
            "changes can only be recorded from etcd, which this cluster does not run",
        );
        return Err(failure.hint("nothing was saved; run `rrecover backup create` from a timer"));
    }
    for host in &mut hosts {
        let advertised = status
            .hosts
            .get(&host.name)
            .and_then(|seen| seen.etcd.as_ref()?.config.as_ref()?.client_urls.first());
        host.client_url = advertised.unwrap_or(&host.client_url).clone();
    }
    Ok(hosts)
}

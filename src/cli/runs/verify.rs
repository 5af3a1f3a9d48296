//! `rrecover runs verify`: checks that a run's journal has not been altered.

use super::inventories;
use crate::cli::opening::Opening;
use crate::cli::options::TargetOptions;
use crate::cli::state::Runs;
use clap::Args;
use futures_util::future::join_all;
use rrecover_base::error::{Failure, Kind};
use rrecover_playbook::exec::lock::CHECKPOINTS;
use rrecover_playbook::journal::{Checkpoint, Run, hashes};
use rrecover_ssh::{Command, Pool, RunAs};
use sha2::{Digest, Sha256};
use std::time::Duration;

/// A few lines are read on each host.
const DEADLINE: Duration = Duration::from_secs(20);

/// The arguments of `rrecover runs verify`.
#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    /// The run's ID, or its first characters [default: the latest run].
    run: Option<String>,
    /// Compare with this hash, which the run printed, instead of asking the hosts.
    #[arg(long, value_name = "HASH")]
    hash: Option<String>,
    /// The hosts to ask [default: those of the run's inventory].
    #[command(flatten)]
    target: TargetOptions,
}

/// A checkpoint of the journal, and the host that stores it.
type Known = (String, Checkpoint);

/// Checks the journal itself, then compares it with what the hosts or the operator kept.
pub(super) async fn run(args: &VerifyArgs, runs: &Runs) -> Result<String, Failure> {
    let run = runs.latest(args.run.as_deref())?;
    let hashes = sound(&run)?;
    let whole = format!("run {}: all {} records are unaltered", run.id, hashes.len());
    if let Some(hash) = &args.hash {
        let hash = hash.trim().to_ascii_lowercase();
        return match hashes.iter().position(|known| hash.len() >= 16 && known.starts_with(&hash)) {
            Some(index) if index + 1 == hashes.len() => {
                Ok(format!("{whole}; the last record has this hash"))
            }
            Some(index) => Ok(format!("{whole}; record {} has this hash", index + 1)),
            None => Err(changed(&run, &format!("no record has the hash `{hash}`"))),
        };
    }
    let (known, silent) = ask(&run, args.target.clone()).await?;
    if let Some((host, found)) = known.iter().find(|(_, known)| !has(&hashes, known)) {
        let what = format!("`{host}` has a different hash for record {}", found.record);
        let cut = format!(
            "`{host}` has a checkpoint for {} records, but the journal has {}",
            found.record,
            hashes.len()
        );
        return Err(changed(&run, if found.record > hashes.len() as u64 { &cut } else { &what }));
    }
    let silent = silent.iter().fold(String::new(), |text, why| text + "\nnot compared: " + why);
    let Some(last) = known.iter().map(|(_, known)| known.record).max() else {
        let message = format!("{whole}, but no host has a hash to compare with{silent}");
        return Err(Failure::new(Kind::Unverified, message).hint(
            "a run stores its last hash on the hosts only if it locks hosts; plain playbooks don't",
        ));
    };
    let mut hosts: Vec<&str> = known.iter().map(|(host, _)| host.as_str()).collect();
    hosts.dedup();
    Ok(format!("{whole}\n{} confirm the journal up to record {last}{silent}", hosts.join(", ")))
}

/// The hash of each record, when every one follows from the one before, and the plan is the one that was carried out.
fn sound(run: &Run) -> Result<Vec<String>, Failure> {
    let state = run.state.as_ref().map_err(|error| changed(run, &error.to_string()))?;
    if let Some(wanted) = &state.plan {
        let path = run.directory.join("plan.json");
        let plan = std::fs::read(&path).unwrap_or_default();
        if hex::encode(Sha256::digest(plan)) != *wanted {
            let what = format!("`{}` is not the plan that was carried out", path.display());
            return Err(changed(run, &what));
        }
    }
    hashes(&run.directory).map_err(|error| changed(run, &error.to_string()))
}

fn changed(run: &Run, what: &str) -> Failure {
    Failure::new(Kind::Unverified, format!("the journal of run {} was changed: {what}", run.id))
        .hint("do not trust what `rrecover runs` shows for this run")
}

fn has(hashes: &[String], known: &Checkpoint) -> bool {
    let index = usize::try_from(known.record).ok().and_then(|record| record.checked_sub(1));
    index.and_then(|index| hashes.get(index)) == Some(&known.hash)
}

/// What the hosts keep of this run, and why others say nothing.
async fn ask(run: &Run, mut target: TargetOptions) -> Result<(Vec<Known>, Vec<String>), Failure> {
    if target.sources.inventory.is_empty() {
        target.sources.inventory = run.invocation.as_ref().map_or_default(inventories);
    }
    let mut session = Opening::for_diagnosis(&target)?.session(&target, Vec::new())?;
    session.for_its_cluster()?;
    let (pool, hosts) = (session.pool()?, session.control_plane());
    let answers = join_all(hosts.iter().map(|host| kept(&pool, host, &run.id))).await;
    pool.close().await;
    let (mut known, mut silent) = (Vec::new(), Vec::new());
    for (host, answer) in hosts.into_iter().zip(answers) {
        match answer {
            Ok(found) if found.is_empty() => {
                silent.push(format!("`{host}` has no hash of this run"));
            }
            Ok(found) => known.extend(found.into_iter().map(|found| (host.clone(), found))),
            Err(why) => silent.push(why),
        }
    }
    Ok((known, silent))
}

async fn kept(pool: &Pool, host: &str, run: &str) -> Result<Vec<Checkpoint>, String> {
    let run_as = pool.run_as(host).or_else(|| Some(RunAs::default()));
    let script = format!("[ ! -e {CHECKPOINTS} ] || grep -F {run} {CHECKPOINTS} || [ $? = 1 ]");
    let command = Command::new(script).run_as(run_as).deadline(DEADLINE);
    let connection = pool.connect(host).await.map_err(|error| error.to_string())?;
    let output = connection.run(command).await.map_err(|error| error.to_string())?;
    if !output.success() {
        return Err(format!("`{host}`: {}", output.stderr_text().trim()));
    }
    let lines = output.stdout_text();
    let read = |line| serde_json::from_str(line).ok().filter(|known: &Checkpoint| known.run == run);
    Ok(lines.lines().filter_map(read).collect())
}

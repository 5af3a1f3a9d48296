//! `rrecover diagnose --bundle`: collects the contents of the support bundle other than the diagnosis.

use super::Diagnosed;
use crate::cli::files;
use crate::cli::screen::Screen;
use crate::cli::state::Runs;
use futures_util::future::join_all;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_monitoring::Bundle;
use rrecover_playbook::journal::Run;
use rrecover_recovery::Session;
use rrecover_recovery::catalog::built_in_text;
use rrecover_report::Style;
use rrecover_ssh::{Command, Pool};
use rrecover_state::layout::Layout;
use rrecover_state::status::HostStatus;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How many runs a bundle has at most.
const RUNS: usize = 5;
/// How long a host may take to print one log.
const DEADLINE: Duration = Duration::from_secs(20);

/// Writes the bundle. A log that cannot be read is replaced by the reason.
pub(super) async fn write(
    path: &Path,
    session: &Session,
    pool: &Pool,
    diagnosed: &Diagnosed,
    screen: &Screen,
) -> Result<(), Failure> {
    let status = &diagnosed.status;
    let mut bundle =
        Bundle::new(session.redactor.clone(), &session.inventory, status).map_err(failed)?;
    let lines = [diagnosed.notes(), vec![diagnosed.findings().text(Style::Plain)]].concat();
    bundle.text("diagnosis.txt", &lines.join("\n"));
    bundle.json("diagnosis.json", diagnosed.json());

    let mut logs = Vec::new();
    for host in session.control_plane() {
        let Some(seen) = status.hosts.get(&host) else { continue };
        let scripts = log_scripts(session, &host, seen)?.into_iter();
        logs.extend(scripts.map(|(service, script)| (host.clone(), service, script)));
    }
    let texts = join_all(logs.iter().map(|(host, _, script)| output(pool, host, script))).await;
    for ((host, service, _), text) in logs.iter().zip(texts) {
        bundle.log(host, service, &text.unwrap_or_else(|reason| format!("not read: {reason}\n")));
    }

    let runs = Runs::here().and_then(|runs| runs.list()).unwrap_or_default();
    // A run that the hosts remember shows that its inventory is of this cluster too.
    let marks =
        status.hosts.values().filter_map(|host| host.etcd.as_ref()?.marks.last_run.as_ref());
    let marked = runs.iter().filter(|run| marks.clone().any(|mark| mark.run == run.id));
    let ours = session.inventory.sources().first().and_then(|file| file.canonicalize().ok());
    let inventories: Vec<PathBuf> = marked.filter_map(inventory_of).chain(ours).collect();
    let is_ours = |run: &&Run| inventory_of(run).is_some_and(|it| inventories.contains(&it));
    for run in runs.iter().filter(is_ours).filter(|run| is_recovery(run)).take(RUNS) {
        bundle.run(run);
    }
    let archive =
        bundle.archive(jiff::Timestamp::now().as_second().unsigned_abs()).map_err(failed)?;
    files::replace(path, &archive, files::PRIVATE)?;
    screen.talk(&format!(
        "wrote the bundle to `{}`; secrets are redacted, host names and addresses are not",
        path.display()
    ));
    Ok(())
}

fn failed(error: impl Display) -> Failure {
    Failure::new(Kind::Usage, format!("cannot create the bundle: {error}"))
}

/// The services of a host, each with the script that prints the end of its log.
fn log_scripts(
    session: &Session,
    host: &str,
    seen: &HostStatus,
) -> Result<Vec<(String, String)>, Failure> {
    let mut scripts = Vec::new();
    if let Some(etcd) = &seen.etcd {
        let paths = session.paths(host)?;
        let layout = etcd.layout.as_deref().cloned().unwrap_or_else(|| Layout::declared(&paths));
        let found = rrecover_shell::for_etcd(&layout, &paths, host);
        scripts.push(("etcd".to_owned(), found + "\netcd_log 15"));
    }
    if let Some(kube) = seen.kube() {
        let own = seen.server().map_or("kubelet", |it| &it.unit);
        for unit in [own].into_iter().chain(kube.runtime.as_ref().map(|(unit, _)| unit.as_str())) {
            scripts.push((
                unit.to_owned(),
                format!("journalctl -u {} -n 200 --no-pager -o cat", quote(unit)),
            ));
        }
        let failing = seen.server().into_iter().flat_map(|it| &it.failing_pods);
        scripts.extend(failing.map(|(pod, it)| {
            (format!("{pod}-failure"), format!("tail -n 200 {}", quote(&it.log)))
        }));
        // The log before the newest has the reason for a restart.
        for pod in kube.logs.keys().filter(|pod| *pod != "etcd") {
            let files = format!("{}/*_{}-*/*/*.log", quote(&kube.layout.pod_log_dir), quote(pod));
            scripts.push((pod.clone(), format!("ls -tr {files} | tail -n 2 | xargs tail -n 200")));
        }
    }
    if !scripts.is_empty() {
        scripts.push(("kernel".to_owned(), "dmesg | tail -n 200".to_owned()));
    }
    Ok(scripts)
}

async fn output(pool: &Pool, host: &str, script: &str) -> Result<String, String> {
    let command = Command::new(script).run_as(pool.run_as(host)).deadline(DEADLINE);
    let connection = pool.connect(host).await.map_err(|error| error.to_string())?;
    let output = connection.run(command).await.map_err(|error| error.to_string())?;
    Ok(format!("{}{}", output.stdout_text(), output.stderr_text()))
}

fn inventory_of(run: &Run) -> Option<PathBuf> {
    let call = run.invocation.as_ref()?;
    let path = Path::new(&call.directory).join(call.inventories.first()?);
    Some(path.canonicalize().unwrap_or(path))
}

/// Whether a run made a decision, or is one of rrecover's own. Other playbooks may have printed anything.
fn is_recovery(run: &Run) -> bool {
    let is_own = |name: &String| {
        !name.contains(['.', '/']) && (name == "restore-objects" || built_in_text(name).is_some())
    };
    run.invocation
        .as_ref()
        .is_some_and(|call| call.playbooks.iter().map(is_own).min() == Some(true))
        || run.state.as_ref().is_ok_and(|state| state.decision.is_some())
}

//! Reads the layout of Kubernetes on a host.

use super::ProbeLimits;
use super::host::LookError;
use crate::collector::{Answers, Asked, Collector, Pending, all};
use crate::node::{processes, system};
use indexmap::IndexMap;
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::interface::Interface;
use rrecover_state::layout::{KubeLayout, Sources};

/// The units of the kubelet, and of what may serve it as a container runtime.
const UNITS: [&str; 6] = ["kubelet", "containerd", "crio", "docker", "cri-docker", "cri-dockerd"];

/// Completes the `declared` layout from the host. Changes nothing.
///
/// # Errors
/// The host did not answer, or systemd did not answer in time.
pub async fn kube_layout(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &KubeLayout,
    limits: &ProbeLimits,
) -> Result<Box<KubeLayout>, LookError> {
    let reader = |host: &Answers| {
        host.as_last_time("kubernetes", || read(host, declared).map_err(|_| Pending))
    };
    Collector::new(connection, run_as, limits, "").read(reader).await
}

/// Returns the layout. While answers are pending, the error is the layout that the others suggest.
pub(super) fn read(
    host: &Answers,
    declared: &KubeLayout,
) -> Result<Box<KubeLayout>, Box<KubeLayout>> {
    let (units, addresses, hostname) =
        (all(UNITS.map(|it| host.unit(it))), system::addresses(host), system::hostname(host));
    let loaded = || units.iter().flatten().filter(|it| it.exists());
    let environment = all(loaded().flat_map(|it| it.environment_files()).map(|it| host.text(it.0)));
    let processes = command_lines(host, &loaded().filter_map(|it| it.pid()).collect::<Vec<_>>());
    let global = addresses.unwrap_or_default().iter().filter(|it| it.contains(" scope global"));
    // As every other reader of these files, the layout does not see a carriage return.
    let [files, kubeconfigs] = host.fetched_texts().map(|texts| {
        texts
            .into_iter()
            .map(|(path, text)| (path.to_owned(), text.replace("\r\n", "\n")))
            .collect()
    });
    let (layout, needed) = declared.read(&Sources {
        hostname: hostname.unwrap_or_default().to_owned(),
        interfaces: global.filter_map(|it| Interface::parse(it)).collect(),
        units: loaded()
            .filter_map(|it| Some((it.name()?.to_owned(), it.lines().to_vec())))
            .collect(),
        processes: processes.clone().unwrap_or_default(),
        files,
        kubeconfigs,
        manifest: super::manifest,
    });
    let files = all(needed.files.iter().map(|it| host.texts(it)));
    let kubeconfigs = all(needed.kubeconfigs.iter().map(|it| host.public_text(it)));
    match units
        .and(addresses)
        .and(hostname)
        .and(environment)
        .and(processes)
        .and(files)
        .and(kubeconfigs)
    {
        Ok(_) => Ok(layout),
        Err(Pending) => Err(layout),
    }
}

/// Returns the command lines of the API server and of the units' main processes, by the name of the process.
fn command_lines(host: &Answers, mains: &[u32]) -> Asked<IndexMap<String, Vec<String>>> {
    let is_server = |name: &str| name == "kube-apiserver";
    let wanted = processes::names(host)?
        .into_iter()
        .filter(|(pid, name)| is_server(name) || mains.contains(pid));
    let found = all(wanted.map(|(pid, name)| {
        let words = processes::command_line(host, pid);
        let is_foreign = is_server(name) && processes::is_isolated(host, pid)?;
        let words = words?;
        Ok((!is_foreign).then(|| (name.to_owned(), words)))
    }))?;
    Ok(found.into_iter().flatten().collect())
}

//! Finds etcd's process, and tells its state as that of a unit, whatever its deployment.

use super::installation::find_manifest;
use super::settings;
use crate::collector::{Answers, Asked, all};
use crate::node::processes;
use regex::regex;
use rrecover_state::distribution::Deployment;
use rrecover_state::layout::Installation;
use rrecover_state::status::Unit;

/// Whether etcd runs, or is about to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct State {
    /// A pod that the kubelet keeps trying to start is `Activating`.
    pub unit: Unit,
    /// Whether etcd starts at boot.
    pub is_enabled: bool,
    /// The ID of etcd's process, or of the server's that runs it.
    pub pid: Option<u32>,
}

/// Returns the state of an installation.
pub fn state(host: &Answers, etcd: &Installation) -> Asked<State> {
    match etcd.deployment {
        _ if etcd.is_pod => of_pod(host, etcd),
        Some(Deployment::Container) => of_container(host),
        Some(Deployment::Process) => {
            let pid = any(host)?;
            Ok(State { unit: pid.map_or(Unit::Absent, |_| Unit::Active), is_enabled: true, pid })
        }
        _ => of_unit(host, &etcd.unit),
    }
}

fn of_unit(host: &Answers, name: &str) -> Asked<State> {
    let shown = host.unit(name)?;
    let unit = match shown.get("ActiveState") {
        // Between two automatic restarts, a unit is inactive for as long as its start job waits for other units.
        "inactive" if !["", "0"].contains(&shown.get("Job")) => Unit::Activating,
        "inactive" => shown.state(),
        // The process may still run after the unit's file is gone.
        _ => shown.activity(),
    };
    Ok(State {
        unit,
        is_enabled: shown.get("UnitFileState").starts_with("enabled"),
        pid: shown.pid(),
    })
}

fn of_container(host: &Answers) -> Asked<State> {
    let container = settings::container(host)?;
    let (state, policy) = (&container["State"], &container["HostConfig"]["RestartPolicy"]["Name"]);
    let unit = match state {
        _ if state["Restarting"] == true => Unit::Activating,
        _ if state["Running"] == true => Unit::Active,
        serde_json::Value::Null => Unit::Absent,
        _ => Unit::Inactive,
    };
    let pid = state["Pid"].as_u64().and_then(|it| u32::try_from(it).ok()).filter(|it| *it != 0);
    Ok(State { unit, is_enabled: !state.is_null() && policy != "no", pid })
}

fn of_pod(host: &Answers, etcd: &Installation) -> Asked<State> {
    let (manifest, kubelet) = (find_manifest(host, etcd), host.unit(&etcd.kubelet_unit));
    let (pid, manifest) = (in_container(host, etcd)?, manifest?);
    let is_enabled = manifest == Some(&etcd.manifest);
    let unit = match (pid, manifest) {
        (Some(_), _) => Unit::Active,
        _ if is_enabled && kubelet?.is_active() => Unit::Activating,
        (_, Some(_)) => Unit::Inactive,
        _ => Unit::Absent,
    };
    Ok(State { unit, is_enabled, pid })
}

/// Returns the IDs of the processes named etcd, except proxies and gateways.
pub(super) fn named_etcd(host: &Answers) -> Asked<Vec<u32>> {
    let named = processes::names(host)?.into_iter().filter(|it| it.1 == "etcd");
    let found = all(named.map(|(pid, _)| {
        let _ = (processes::environment(host, pid), is_init(host, pid), processes::age(host, pid));
        let words = processes::command_line(host, pid)?;
        Ok(words.iter().all(|it| it != "grpc-proxy" && it != "gateway").then_some(pid))
    }))?;
    Ok(found.into_iter().flatten().collect())
}

/// Returns the first of them.
pub(crate) fn any(host: &Answers) -> Asked<Option<u32>> {
    Ok(named_etcd(host)?.first().copied())
}

/// Whether a process has the ID 1 in a namespace.
fn is_init(host: &Answers, pid: u32) -> Asked<bool> {
    let status = host.text(&format!("/proc/{pid}/status"))?.unwrap_or_default();
    Ok(regex!(r"(?m)^NSpid:\s*[0-9]+\s1$").is_match(&status))
}

/// Returns the process of etcd's container. It must have the configured client URLs, because an application's etcd may
/// run on the same host.
pub(super) fn in_container(host: &Answers, etcd: &Installation) -> Asked<Option<u32>> {
    if etcd.is(Deployment::Process) {
        return any(host);
    }
    let urls = etcd.setting("ETCD_ADVERTISE_CLIENT_URLS");
    let forms = ["", "--advertise-client-urls=", "ETCD_ADVERTISE_CLIENT_URLS="]
        .map(|it| format!("{it}{urls}"));
    let found = all(named_etcd(host)?.into_iter().map(|pid| {
        let words =
            [processes::command_line(host, pid)?, processes::environment(host, pid)?].concat();
        Ok((is_init(host, pid)? && words.iter().any(|it| forms.contains(it))).then_some(pid))
    }))?;
    Ok(found.into_iter().flatten().next())
}

//! Finds out why etcd, or the kubelet that should start it, has crashed.

use super::{State, log};
use crate::collector::{Answers, Asked};
use crate::node::exits::{self, Attempt, Runtime};
use crate::node::runtime::crictl;
use crate::server::ServerLayout;
use rrecover_state::distribution::Deployment;
use rrecover_state::layout::{Installation, KubeLayout};
use rrecover_state::status::Unit;

/// An exit after which the next start would probably fail too.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Crash {
    /// The error and the exit status.
    pub error: String,
    /// What tells it from the crash before: a unit's restart count, or the path of a container's log.
    pub attempt: String,
    /// The seconds since a container's last output.
    pub age: Option<u64>,
}

/// Returns the last crash of an etcd that should run, but has exited.
pub fn crash(
    host: &Answers,
    etcd: &Installation,
    kube: &KubeLayout,
    state: State,
) -> Asked<Option<Crash>> {
    // A server keeps running while its pod crashes.
    if etcd.is_pod_of_server && state.pid.is_some() {
        let server = ServerLayout::read(host, &etcd.unit)?;
        if !server.runs_pod(host, "etcd")? {
            return of_container(
                host,
                etcd,
                kube,
                server.containerd.as_ref().map_or("", |it| &it[0]),
            );
        }
    }
    match etcd.deployment {
        _ if !matches!(state.unit, Unit::Activating | Unit::Failed) => Ok(None),
        _ if etcd.is_pod => of_container(host, etcd, kube, &kube.runtime_root),
        Some(Deployment::Host | Deployment::Embedded) if state.pid.is_none() => {
            crash_of_unit(host, &etcd.unit)
        }
        // A server can stay `activating` for a long time before it exits, so its process is no sign of health.
        Some(Deployment::Server | Deployment::Embedded)
            if host.unit(&etcd.unit)?.restarts() > 0 =>
        {
            crash_of_unit(host, &etcd.unit)
        }
        _ => Ok(None),
    }
}

/// Returns the last crash in the log of a unit.
pub fn crash_of_unit(host: &Answers, name: &str) -> Asked<Option<Crash>> {
    let (exit, restarts) = (exits::of_unit(host, name), host.unit(name)?.restarts());
    let error = exit?.as_ref().and_then(exits::crash);
    Ok(error.map(|error| Crash { error, attempt: restarts.to_string(), age: None }))
}

/// `root` is the directory of the container runtime.
fn of_container(
    host: &Answers,
    etcd: &Installation,
    kube: &KubeLayout,
    root: &str,
) -> Asked<Option<Crash>> {
    let (crictl, log) = (crictl(host, kube), log::of_pod(host, etcd)?);
    let attempt = Attempt::read(host, &Runtime { root, crictl: crictl? }, log.unwrap_or_default())?;
    Ok(attempt.and_then(|it| {
        Some(Crash {
            error: exits::crash(&it.exit?)?,
            attempt: it.log,
            age: it.age.try_into().ok(),
        })
    }))
}

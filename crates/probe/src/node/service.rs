//! Reads the files and the state of the systemd unit of the kubelet, the container runtime, etcd or a server.

use super::{exits, processes};
use crate::collector::{Answers, Asked, all};
use rrecover_state::kube::service::Service;

/// Returns only the files that a unit names. They are known a round trip before the rest.
pub(crate) fn files(host: &Answers, name: &str) -> Asked<Service> {
    let unit = host.unit(name)?;
    let environment =
        |required| unit.environment_files().filter(move |it| it.1 == required).map(|it| it.0);
    let needs =
        unit.binary().into_iter().flat_map(|it| std::iter::once(it).chain(environment(true)));
    let reads = unit.fragment().into_iter().chain(unit.drop_ins());
    Ok(Service {
        needs: needs.map(str::to_owned).collect(),
        reads: reads
            .chain(environment(true))
            .chain(environment(false))
            .map(str::to_owned)
            .collect(),
        ..Service::default()
    })
}

/// Adds to the `files` of a unit whether it is enabled, when it has started, and what systemd has not loaded.
pub(crate) fn with_state(host: &Answers, name: &str, files: Service) -> Asked<Service> {
    let drop_ins = ["etc", "run"]
        .map(|it| host.passing("-s", &format!("/{it}/systemd/system/{name}.service.d/*.conf")));
    // A unit file in /etc overrides `systemctl mask --runtime`, but the operator's intent is the same.
    let is_masked = host.passes("-c", &format!("/run/systemd/system/{name}.service"));
    let unit = host.unit(name)?;
    let started = unit.pid().map_or(Ok(None), |pid| processes::started(host, pid))?;
    let is_masked = is_masked? && unit.get("ActiveState") == "inactive";
    let drop_ins = all(drop_ins)?.concat().into_iter();
    let mut service = Service {
        enabled: if is_masked { "masked-runtime" } else { unit.get("UnitFileState") }.to_owned(),
        unloaded: drop_ins
            .filter(|path| unit.drop_ins().all(|it| it != *path))
            .map(str::to_owned)
            .collect(),
        started,
        ..files
    };
    for paths in [&mut service.needs, &mut service.reads, &mut service.helpers] {
        paths.dedup();
    }
    Ok(service)
}

/// Like [`with_state`], and adds the last exit of a unit that fails.
pub(super) fn with_exit(host: &Answers, name: &str, files: Service) -> Asked<Service> {
    let (service, unit) = (with_state(host, name, files), host.unit(name)?);
    if !unit.is_failing() {
        return service;
    }
    let exit = exits::of_unit(host, name)?;
    Ok(Service { restarts: unit.restarts(), exit, ..service? })
}

//! Reads the files and the state of the systemd unit of the kubelet, the container runtime, etcd or a server.

use super::{exits, processes};
use crate::collector::{Answers, Asked, all};
use rrecover_state::kube::service::Service;

/// Returns only the files that a unit names. They are known a round trip before the rest.
pub(crate) fn files(host: &Answers, name: &str) -> Asked<Service> {
    let unit = host.unit(name)?;
    let environment = |required| {
        let patterns = unit.environment_files().filter(|it| it.1 == required);
        all(patterns.map(|it| host.expanded(it.0))).map(|it| it.concat())
    };
    let (required, optional) = (environment(true), environment(false)?);
    let required = required?;
    let needs = unit.binary().map_or_default(|it| [&[it], &required[..]].concat());
    let reads = unit.fragment().into_iter().chain(unit.drop_ins()).chain(required).chain(optional);
    Ok(Service {
        needs: needs.into_iter().map(str::to_owned).collect(),
        reads: reads.map(str::to_owned).collect(),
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

#[cfg(test)]
mod tests {
    use crate::collector::tests::Directory;

    #[tokio::test]
    async fn a_wildcard_stands_for_the_environment_files_that_it_matches() {
        let place = Directory::with(&[("a.env", ""), ("b.env", "")]);
        let files = ["*.env", "missing"]
            .map(|it| format!("'EnvironmentFiles={} (ignore_errors=no)'", place.path(it)));
        place.tool(
            "systemctl",
            &format!(r"printf '%s\n' 'ExecStart={{ path=/binary ; }}' {}", files.join(" ")),
        );
        let needs = place.read(|host| super::files(host, "any")).await.needs;
        assert_eq!(needs[0], "/binary");
        assert_eq!(needs[1..], ["a.env", "b.env", "missing"].map(|it| place.path(it)));
    }
}

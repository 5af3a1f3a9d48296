//! Reads etcd's systemd units and configuration files on a host, and follows their references to other files.

use crate::collector::{Answers, Asked, Collector, Pending, Properties, Run, all};
use crate::member::installation;
use crate::node::{binaries, system};
use crate::server::ServerLayout;
use crate::{LookError, ProbeLimits, kube_layout};
use indexmap::{IndexMap, IndexSet};
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::adapt::file_name;
use rrecover_state::layout::{
    BINARIES, Configuration, Facts, File, Layout, UnitFacts, files_needed,
};
use rrecover_state::paths::{Deployment, EtcdPaths};

/// The longest chain of files that refer to each other.
const MOST_REFERENCES: usize = 6;
/// How much of a file is fetched before it is known not to be a binary, and how much after, in bytes.
const FIRST_BYTES: usize = 8 << 10;
pub const MOST_BYTES: usize = 1 << 20;
/// The directory of the operator's own units.
const OWN_UNITS: &str = "/etc/systemd/system";

/// Reads etcd's configuration on a host. `declared` holds the inventory's unit name and paths. Changes nothing.
///
/// # Errors
/// The host did not answer, or systemd did not answer in time.
pub async fn configuration(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &EtcdPaths,
    limits: &ProbeLimits,
) -> Result<Configuration, LookError> {
    let reader = |host: &Answers| {
        // On a host that is not known yet, asking for both saves a round trip.
        if may_be_pod(declared) && host.is_first_time("configuration") {
            let _ = kube_layout::read(host, &declared.into());
        }
        host.as_last_time("configuration", || read_configuration(host, declared))
    };
    Collector::new(connection, run_as, limits, &declared.bin_dir).read(reader).await
}

/// Whether etcd may be kubeadm's static pod.
fn may_be_pod(declared: &EtcdPaths) -> bool {
    declared.unit == "etcd" && declared.deployment.is_none_or(|how| how == Deployment::Kubeadm)
}

fn read_configuration(host: &Answers, declared: &EtcdPaths) -> Asked<Configuration> {
    let kubernetes = || kube_layout::read(host, &declared.into()).map_err(|_| Pending);
    let declared_pod = (may_be_pod(declared) && declared.deployment.is_some()).then(kubernetes);
    let is_embedded = declared.deployment == Some(Deployment::Embedded);
    let server = ServerLayout::read(host, if is_embedded { &declared.unit } else { "" });
    let mut facts = unit_facts(host, declared)?;
    let is_pod = || may_be_pod(declared) && !Configuration::find(&facts, declared).is_member();
    facts.kubernetes = declared_pod.or_else(|| is_pod().then(kubernetes)).transpose()?;
    facts.of_server =
        server?.moved.map(|[certificates, data]| [data, format!("{certificates}/etcd")]);
    Ok(Configuration::find(&facts, declared))
}

/// Returns etcd's layout with its installation.
pub(crate) fn read(host: &Answers, declared: &EtcdPaths) -> Asked<Layout> {
    installed(host, Layout::of(&read_configuration(host, declared)?, declared), declared)
}

/// Returns the layout that the answers so far suggest.
pub(crate) fn likely(host: &Answers, declared: &EtcdPaths) -> Asked<Layout> {
    let (Ok(kubernetes) | Err(kubernetes)) = if may_be_pod(declared) {
        kube_layout::read(host, &declared.into()).map(Some).map_err(Some)
    } else {
        Ok(None)
    };
    let facts = Facts { kubernetes, ..unit_facts(host, declared).unwrap_or_default() };
    installed(host, Layout::of(&Configuration::find(&facts, declared), declared), declared)
}

/// Adds the installation to a layout.
pub(crate) fn installed(host: &Answers, layout: Layout, declared: &EtcdPaths) -> Asked<Layout> {
    Ok(Layout { installation: Box::new(installation::read(host, &layout, declared)?), ..layout })
}

/// Reads the machine, the units that may run etcd, and the files that they refer to.
fn unit_facts(host: &Answers, declared: &EtcdPaths) -> Asked<Facts> {
    let facts = machine(host);
    // If etcd is not a systemd service, any unit that could be found runs a Kubernetes server.
    if declared.deployment.is_some_and(|how| how != Deployment::Host) {
        return facts;
    }
    let (unit, env_file) = (&declared.unit, &declared.env_file);
    let likely = [
        format!("{OWN_UNITS}/{unit}.service"),
        drop_ins(unit),
        format!("{}/{unit}", declared.bin_dir),
        env_file.clone(),
    ];
    host.guess(|| all(likely.iter().map(|it| files(host, it))));
    let (units, mut facts) = (units(host, unit)?, facts?);
    let of_units = units.iter().flat_map(|unit| {
        let named = unit
            .fragment()
            .into_iter()
            .chain(unit.drop_ins())
            .chain(unit.environment_files().map(|it| it.0));
        unit.name().map(drop_ins).into_iter().chain(named.chain(unit.binary()).map(str::to_owned))
    });
    let mut paths: IndexSet<String> = of_units.chain([env_file.clone()]).collect();
    for _ in 0..MOST_REFERENCES {
        facts.files = all(paths.iter().map(|it| files(host, it)))?.into_iter().flatten().collect();
        let loaded = units.iter().filter(|it| it.get("LoadState") == "loaded");
        facts.units = loaded
            .filter_map(|it| Some((it.name()?.to_owned(), unit_of(*it, &facts.files)?)))
            .collect();
        let known = paths.len();
        paths.extend(files_needed(&Configuration::find(&facts, declared)));
        if paths.len() == known {
            break;
        }
    }
    Ok(facts)
}

fn machine(host: &Answers) -> Asked<Facts> {
    let (uname, id) = (system::uname(host), host.first_line("/etc/machine-id"));
    let binaries = all(BINARIES
        .map(|name| Ok(binaries::in_path(host, name)?.map(|it| (name.to_owned(), it.to_owned())))));
    // No packet is sent: these addresses are reserved for documentation, so they take the default route.
    let route = |address| host.run(Run::new("ip -o route get").with([address]).untimed());
    let routes = all(["192.0.2.1", "2001:db8::1"].map(route))?;
    let route = routes.iter().find(|it| it.has_succeeded).map_or_default(|it| it.lines.concat());
    Ok(Facts {
        hostname: uname?.0.to_owned(),
        architecture: uname?.1.to_owned(),
        machine_id: id?.unwrap_or_default().trim().to_owned(),
        address: route
            .split_whitespace()
            .skip_while(|word| *word != "src")
            .nth(1)
            .map(str::to_owned),
        binaries: binaries?.into_iter().flatten().collect(),
        ..Facts::default()
    })
}

/// Returns the unit `declared`. If that has the usual name, adds the others that may run etcd, which can have any name.
fn units<'a>(host: &'a Answers, declared: &str) -> Asked<Vec<Properties<'a>>> {
    let first = host.unit(declared);
    if declared != "etcd" {
        return Ok(vec![first?]);
    }
    let named = [OWN_UNITS, "/usr/lib/systemd/system", "/lib/systemd/system"];
    let named = named.map(|it| host.passing("-e", &format!("{it}/*etcd*.service")));
    let starts_etcd = r"^ExecStart=.*([/ ]etcd( |$)|etcd[^ /]*\.sh)";
    let starting = host.search(&["-E", starts_etcd], &format!("{OWN_UNITS}/*.service"));
    let names = all(named.into_iter().chain([starting]))?.concat().into_iter().map(file_name);
    // The etcd for events has a separate unit.
    let others = names
        .filter(|it| !it.contains('@') && !["etcd.service", "etcd-events.service"].contains(it));
    all(std::iter::once(first).chain(others.map(|it| host.unit(it))))
}

/// Returns the pattern of the drop-ins that an operator has given a unit.
pub(crate) fn drop_ins(unit: &str) -> String {
    format!("{OWN_UNITS}/{unit}.service.d/*.conf")
}

/// Returns the files that match a pattern. A binary has no content.
pub(crate) fn files(host: &Answers, pattern: &str) -> Asked<Vec<(String, File)>> {
    let (starts, statuses) = (host.bytes(pattern, FIRST_BYTES), host.statuses(pattern)?);
    all(starts?.into_iter().map(|(path, start)| {
        let bytes = match start.len() {
            _ if start.starts_with(b"\x7fELF") => Vec::new(),
            FIRST_BYTES => host.bytes(path, MOST_BYTES)?.pop().map_or(start, |it| it.1),
            _ => start,
        };
        let permissions = statuses.iter().find(|it| it.0 == path).map(|it| it.1.permissions());
        Ok((path.to_owned(), File::new(&bytes, permissions)))
    }))
}

/// Finds etcd's unit, its paths and its installation on a host.
///
/// # Errors
/// Fails in the same cases as [`configuration`].
pub async fn layout(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &EtcdPaths,
) -> Result<Layout, LookError> {
    Ok(with_layout(connection, run_as, declared, "etcd", |_, _| Ok(())).await?.0)
}

/// Like [`layout`], and also returns what `reader` finds with it. A later call with the same `topic` takes one round trip
/// if nothing has changed.
///
/// # Errors
/// Fails in the same cases as [`configuration`].
pub async fn with_layout<T>(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &EtcdPaths,
    topic: &'static str,
    reader: impl Fn(&Answers, &Layout) -> Asked<T>,
) -> Result<(Layout, T), LookError> {
    let both = |host: &Answers| {
        let found = host.as_last_time(topic, || {
            let layout = read(host, declared)?;
            reader(host, &layout).map(|value| (layout, value))
        });
        // On a host that is not known yet, this saves round trips.
        if found.is_err() && host.is_first_time(topic) {
            host.guess(|| reader(host, &likely(host, declared)?));
        }
        found
    };
    Box::pin(
        Collector::new(connection, run_as, &ProbeLimits::patient(), &declared.bin_dir).read(both),
    )
    .await
}

/// Returns a unit's files, with the drop-ins that systemd has not loaded yet: they take effect at the next start.
fn unit_of(unit: Properties<'_>, files: &IndexMap<String, File>) -> Option<UnitFacts> {
    let directory = format!("{OWN_UNITS}/{}.service.d/", unit.name()?);
    let added = files.keys().map(String::as_str).filter(|path| path.starts_with(&directory));
    let mut drop_ins: Vec<&str> = added.chain(unit.drop_ins()).collect();
    drop_ins.sort_by_key(|path| file_name(path));
    drop_ins.dedup_by_key(|path| file_name(path));
    let files = unit.fragment().into_iter().chain(drop_ins).map(str::to_owned).collect();
    Some(UnitFacts { files, pid: unit.pid() })
}

//! Reads etcd's systemd units and configuration files on a host, and follows their references to other files.

use super::host::LookError;
use super::sections::Sections;
use super::{ProbeLimits, kube_layout, script};
use crate::collector::{Answers, Asked, Collector, Pending, Properties, Run, all};
use crate::node::system;
use indexmap::{IndexMap, IndexSet};
use rrecover_shell::{PREAMBLE, variables};
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::adapt::file_name;
use rrecover_state::layout::{
    BINARIES, Configuration, Facts, File, KubeLayout, Layout, UnitFacts, files_needed,
};
use rrecover_state::paths::{Deployment, EtcdPaths};

/// The name under which the collector remembers what this layout has needed.
const TOPIC: &str = "etcd";
/// The longest chain of files that refer to each other.
const MOST_REFERENCES: usize = 6;
/// How much of a file is fetched before it is known not to be a binary, and how much after, in bytes.
const FIRST_BYTES: usize = 8 << 10;
const MOST_BYTES: usize = 1 << 20;
/// The directory of the operator's own units.
const OWN_UNITS: &str = "/etc/systemd/system";

/// Prints the directories of etcd's data and certificates, if the server `unit` has another data directory than usual.
const OF_SERVER: &str = r#"locate_server "$unit"
section server
[ -z "$server_etcd_data" ] || printf '|%s\n' "$server_etcd_data" "$server_certs/etcd"
section end"#;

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
    let mut collector = Collector::new(connection, run_as.clone(), limits, &declared.bin_dir);
    let of_pods: KubeLayout = declared.into();
    let may_be_pod =
        declared.unit == "etcd" && declared.deployment.is_none_or(|how| how == Deployment::Kubeadm);
    let reader = |host: &Answers| {
        // On a host that is not known yet, asking for both saves a round trip.
        if may_be_pod && host.is_first_time(TOPIC) {
            let _ = kube_layout::read(host, &of_pods);
        }
        host.as_last_time(TOPIC, || {
            let kubernetes = || kube_layout::read(host, &of_pods).map_err(|_| Pending);
            let declared_pod = (may_be_pod && declared.deployment.is_some()).then(kubernetes);
            let mut facts = unit_facts(host, declared)?;
            let is_pod = || may_be_pod && !Configuration::find(&facts, declared).is_member();
            facts.kubernetes = declared_pod.or_else(|| is_pod().then(kubernetes)).transpose()?;
            Ok(facts)
        })
    };
    let (facts, of_server) =
        tokio::try_join!(collector.read(reader), of_server(connection, run_as, declared, limits))?;
    Ok(Configuration::find(&Facts { of_server, ..facts }, declared))
}

/// Runs [`OF_SERVER`], if etcd is embedded in a server.
async fn of_server(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &EtcdPaths,
    limits: &ProbeLimits,
) -> Result<Option<[String; 2]>, LookError> {
    if declared.deployment != Some(Deployment::Embedded) {
        return Ok(None);
    }
    let inputs = variables(&[("unit", &declared.unit), ("bin_dir", &declared.bin_dir)]);
    let text = script::prelude(limits) + &inputs + PREAMBLE + &super::server_layout() + OF_SERVER;
    let answer = script::run(connection, run_as, text, limits).await?.complete()?;
    Ok(Sections::parse(&answer)?.owned("server").try_into().ok())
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
    let binaries = all(BINARIES.map(|name| {
        Ok(host.in_path(name)?.iter().find(|it| it.1).map(|it| (name.to_owned(), it.0.to_owned())))
    }));
    // No packet is sent: these addresses are reserved for documentation, so they take the default route.
    let routes = all(
        ["192.0.2.1", "2001:db8::1"].map(|it| host.run(Run::new("ip -o route get").with([it])))
    )?;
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
fn drop_ins(unit: &str) -> String {
    format!("{OWN_UNITS}/{unit}.service.d/*.conf")
}

/// Returns the files that match a pattern. A binary has no content.
fn files(host: &Answers, pattern: &str) -> Asked<Vec<(String, File)>> {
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

/// Finds etcd's unit and paths on a host. Uses the inventory's values if they say that Docker runs etcd, or a
/// server that does not embed it.
///
/// # Errors
/// Fails in the same cases as [`configuration`].
pub async fn layout(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &EtcdPaths,
) -> Result<Layout, LookError> {
    let is_read =
        |how| matches!(how, Deployment::Host | Deployment::Kubeadm | Deployment::Embedded);
    if !declared.deployment.is_none_or(is_read) {
        return Ok(Layout::declared(declared));
    }
    let limits = ProbeLimits::patient();
    let found = Box::pin(configuration(connection, run_as, declared, &limits)).await?;
    Ok(Layout::of(&found, declared))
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

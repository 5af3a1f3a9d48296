//! Reads etcd's systemd units and configuration files on a host, and follows their references to other files.

use super::host::LookError;
use super::sections::Sections;
use super::{ProbeLimits, kube_layout, script};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use indexmap::IndexSet;
use rrecover_shell::{PREAMBLE, variables};
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::layout::{
    BINARIES, Configuration, Facts, File, Layout, UnitFacts, files_needed,
};
use rrecover_state::paths::{Deployment, EtcdPaths};

/// The maximum number of round trips to a host. Each fetches the files that the previously fetched files refer to.
pub(super) const MOST_ROUND_TRIPS: usize = 6;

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
    let of_pods = Box::new(declared.into());
    let kubernetes = kube_layout(connection, run_as.clone(), &of_pods, limits);
    let of_units = unit_facts(connection, run_as.clone(), declared, limits);
    let may_be_pod =
        declared.unit == "etcd" && declared.deployment.is_none_or(|how| how == Deployment::Kubeadm);
    let (mut facts, kubernetes) = if may_be_pod && declared.deployment.is_some() {
        tokio::try_join!(of_units, kubernetes)?
    } else {
        let facts = of_units.await?;
        let configuration = Configuration::find(&facts, declared);
        if configuration.is_member() || !may_be_pod {
            return Ok(configuration);
        }
        (facts, kubernetes.await?)
    };
    facts.kubernetes = Some(kubernetes);
    Ok(Configuration::find(&facts, declared))
}

/// Reads the units that may run etcd, and the files that they refer to.
async fn unit_facts(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &EtcdPaths,
    limits: &ProbeLimits,
) -> Result<Facts, LookError> {
    let mut files = IndexSet::new();
    let mut round_trips = 0;
    // If etcd is not a systemd service, any unit that could be found runs a Kubernetes server.
    let is_service = declared.deployment.is_none_or(|how| how == Deployment::Host);
    let is_embedded = declared.deployment == Some(Deployment::Embedded);
    let server = if is_embedded { super::server_layout() } else { String::new() };
    loop {
        let list = files.iter().map(String::as_str).collect::<Vec<_>>().join("\n");
        let inputs = [
            ("is_service", &is_service.to_string()),
            ("unit", &declared.unit),
            ("env_file", &declared.env_file),
            ("bin_dir", &declared.bin_dir),
            ("binaries", &BINARIES.join(" ")),
            ("files", &list),
        ];
        let start = script::prelude(limits) + &variables(&inputs) + PREAMBLE;
        let text = start + &server + include_str!("layout.sh");
        let answer = script::run(connection, run_as.clone(), text, limits).await?.complete()?;
        let facts = facts(&Sections::parse(&answer)?);
        let mut needed = files_needed(&Configuration::find(&facts, declared));
        needed.retain(|path| *path != declared.env_file && !files.contains(path));
        round_trips += 1;
        if needed.is_empty() || round_trips == MOST_ROUND_TRIPS {
            return Ok(facts);
        }
        files.extend(needed);
    }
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

fn facts(sections: &Sections<'_>) -> Facts {
    let machine = |line: usize| sections.lines("machine").get(line).copied().unwrap_or_default();
    let (hostname, architecture) = machine(0).split_once(' ').unwrap_or_default();
    let mut route = machine(2).split_whitespace().skip_while(|word| *word != "src");
    let binary = |path: &&str| Some((path.rsplit_once('/')?.1.to_owned(), (*path).to_owned()));
    let file = |(name, lines): (&str, &[&str])| {
        let (permissions, content) = lines.split_first()?;
        let permissions: Vec<String> = permissions.split(' ').map(str::to_owned).collect();
        let file = File::new(&STANDARD.decode(content.concat()).ok()?, permissions.try_into().ok());
        Some((name.strip_prefix("file ")?.to_owned(), file))
    };
    let mut facts = Facts {
        hostname: hostname.to_owned(),
        architecture: architecture.to_owned(),
        machine_id: machine(1).to_owned(),
        address: route.nth(1).map(str::to_owned),
        binaries: sections.lines("binaries").iter().filter_map(binary).collect(),
        files: sections.all().filter_map(file).collect(),
        of_server: <[&str; 2]>::try_from(sections.lines("server"))
            .ok()
            .map(|it| it.map(str::to_owned)),
        ..Facts::default()
    };
    let loaded = sections.services().filter(|(_, it)| it.contains(&"LoadState=loaded"));
    facts.units = loaded.map(|(name, it)| (name.to_owned(), unit(name, it, &facts))).collect();
    facts
}

/// Parses a unit from its `systemctl show` properties.
fn unit(name: &str, properties: &[&str], facts: &Facts) -> UnitFacts {
    let property = |name| super::sections::property(properties, name);
    // Includes drop-ins that systemd has not loaded yet: they take effect at the next start.
    let directory = format!("/etc/systemd/system/{name}.service.d/");
    let added = facts.files.keys().map(String::as_str).filter(|path| path.starts_with(&directory));
    let loaded = property("DropInPaths").unwrap_or_default().split_whitespace();
    let mut drop_ins: Vec<&str> = added.chain(loaded).collect();
    drop_ins.sort_by_key(|path| path.rsplit('/').next());
    drop_ins.dedup_by_key(|path| path.rsplit('/').next());
    let files = property("FragmentPath").into_iter().chain(drop_ins).map(str::to_owned).collect();
    let pid = property("MainPID").and_then(|pid| pid.parse().ok()).filter(|pid| *pid != 0);
    UnitFacts { files, pid }
}

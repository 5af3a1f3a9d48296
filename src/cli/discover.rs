//! `rrecover inventory discover`: writes a cluster's inventory from what its hosts know, starting at one of them.

use super::files;
use crate::cli::opening::Opening;
use crate::cli::options::{OutputForm, TargetOptions};
use crate::cli::screen::Screen;
use crate::cli::typed;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_playbook::journal::clean_variables;
use rrecover_probe::{self as probe, LookError, ProbeHost};
use rrecover_recovery::{Session, logged_members};
use rrecover_ssh::Pool;
use rrecover_state::discovered::Discovered;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// The arguments of `rrecover inventory discover`.
#[derive(Debug, Clone, clap::Args)]
#[command(mut_arg("inventory", |option| option.hide(true)))]
pub(super) struct DiscoverArgs {
    /// Any host of the cluster; other hosts are read if it does not know the whole cluster
    #[arg(value_name = "[USER@]HOST")]
    host: String,
    /// Write the inventory to this new file instead of printing it
    #[arg(long, value_name = "FILE")]
    into: Option<PathBuf>,
    #[command(flatten)]
    target: TargetOptions,
}

/// Returns the inventory, or nothing if it was written to a file. What could not be found goes to stderr.
pub(super) async fn run(args: &DiscoverArgs) -> Result<String, Failure> {
    let target = args.target()?;
    let mut session = Opening::of(&target)?.session(&target, Vec::new())?;
    session.for_recovery();
    let name = session.inventory.hosts().next().unwrap_or_default().to_owned();
    let host = ProbeHost {
        paths: session.paths(&name)?,
        kube: Some(session.kube_paths(&name)?),
        etcd: true,
        client_url: String::new(),
        peers: Vec::new(),
        api_servers: Vec::new(),
        name,
    };
    let (pool, name) = (session.pool()?, &host.name);
    let mut found = read(&pool, host.clone()).await;
    if let Ok(found) = &mut found {
        follow(&session, &pool, &host, found).await;
    }
    pool.close().await;
    let mut found = found.map_err(|error| match error {
        LookError::Transport(error) => Failure {
            hints: Vec::from_iter(error.hint()),
            ..Failure::new(Kind::Unreachable, error.to_string())
        },
        other => Failure::new(Kind::HostFailed, format!("cannot probe {name}: {other}")),
    })?;
    if found.members.is_empty() && !found.nodes.iter().any(|node| node.control_plane) {
        let failure = Failure::new(
            Kind::HostFailed,
            format!("{name} is neither a control plane nor an etcd host, and leads to none"),
        );
        let failure = found.gaps.into_iter().fold(failure, Failure::hint);
        return Err(failure.hint("name a control plane or an etcd host: a host that was reinstalled does not know the cluster"));
    }
    let mut variables = login(&session, &target, name)?;
    variables.extend(found.api_port.map(|port| ("kube_apiserver_port".to_owned(), json!(port))));
    let variables = variables.iter().map(|(name, value)| format!("{name}={}\n", spelled(value)));
    let text = format!(
        "{}\n[all:vars]\n{}",
        found.inventory(name),
        variables.collect::<Vec<_>>().concat()
    );
    let screen = Screen::new(OutputForm::Human, 0);
    found.gaps.iter().for_each(|gap| screen.talk(&format!("warning: {gap}")));
    let Some(path) = &args.into else { return Ok(text) };
    files::replace(path, text.as_bytes(), files::PUBLIC)?;
    screen.talk(&format!(
        "wrote {}: {} nodes, {} etcd members",
        path.display(),
        found.nodes.len(),
        found.members.len()
    ));
    screen.talk(&typed::complete(&format!(
        "next: rrecover diagnose -i {}",
        quote(&path.display().to_string())
    )));
    Ok(String::new())
}

async fn read(pool: &Pool, host: ProbeHost) -> Result<Discovered, LookError> {
    let connection = pool.connect(&host.name).await?;
    let run_as = pool.run_as(&host.name);
    let screen = Screen::new(OutputForm::Human, 0);
    let of_log =
        async |etcd: &_| logged_members(connection.clone(), run_as.clone(), &screen, etcd).await;
    Box::pin(probe::discover(connection.clone(), run_as.clone(), &host, of_log)).await
}

/// Reads the hosts that `found` names, in parallel, for as long as one of them may know more.
async fn follow(session: &Session, pool: &Pool, first: &ProbeHost, found: &mut Discovered) {
    let visit = async |address: String| {
        let other = async {
            let name = pool.add(session.route_to(&address).map_err(|it| it.in_one_line())?);
            read(pool, ProbeHost { name, ..first.clone() }).await.map_err(|it| it.to_string())
        };
        (other.await, address)
    };
    let (mut asked, mut pending) = (BTreeSet::new(), FuturesUnordered::new());
    let mut answered = BTreeMap::new();
    while found.leads().iter().any(|lead| !answered.contains_key(lead)) {
        pending.extend(found.leads().into_iter().filter(|it| asked.insert(it.clone())).map(&visit));
        let Some((other, address)) = pending.next().await else { break };
        answered.insert(address, other.map(|other| found.merge(other)).err());
    }
    for lead in found.leads() {
        let Some(why) = answered.remove(&lead).flatten() else { continue };
        let gap = if found.foreign_endpoint().any(|it| it == lead) {
            format!(
                "the API endpoint {lead} is on no node; if it is a host with HAProxy, add it to the group `lb`: {why}"
            )
        } else {
            format!("{lead} was not read: {why}")
        };
        found.gaps.push(gap);
    }
}

impl DiscoverArgs {
    /// Returns the connection options, with an inventory of the one host.
    fn target(&self) -> Result<TargetOptions, Failure> {
        let usage = |message: String, hint| Err(Failure::new(Kind::Usage, message).hint(hint));
        if !self.target.sources.inventory.is_empty()
            || self.host.trim_end_matches(',').contains([',', '/'])
        {
            return usage(
                "`inventory discover` takes one host, and no inventory".to_owned(),
                "leave out `-i`; `--into FILE` names the file to write",
            );
        }
        if let Some(path) = self.into.as_ref().filter(|path| path.is_file()) {
            return usage(
                format!("`{}` exists", path.display()),
                "nothing was changed; name a new file",
            );
        }
        let mut target = self.target.clone();
        let (user, host) = self
            .host
            .rsplit_once('@')
            .map_or((None, &*self.host), |(user, host)| (Some(user), host));
        target.user = user.map(str::to_owned).or(target.user);
        target.sources.inventory = vec![format!("{host},")];
        Ok(target)
    }
}

/// Returns the variables with which later commands log in as this one did. Passwords are left out.
fn login(
    session: &Session,
    target: &TargetOptions,
    host: &str,
) -> Result<Map<String, Value>, Failure> {
    let key = target
        .private_key
        .as_ref()
        .map(|path| json!(std::path::absolute(path).unwrap_or_else(|_| path.clone())));
    let jump = target.jump.iter().map(|hosts| format!("-J {hosts}"));
    let extra: Vec<String> = jump.chain(target.ssh_extra_args.clone()).collect();
    let options = [
        ("ansible_user", target.user.as_ref().map(|user| json!(user))),
        ("ansible_port", session.lookup(host, "ansible_port")?),
        ("ansible_ssh_private_key_file", key),
        ("ansible_ssh_common_args", target.ssh_common_args.clone().map(Value::from)),
        ("ansible_ssh_extra_args", (!extra.is_empty()).then(|| json!(extra.join(" ")))),
        ("ansible_become", Some(json!(true))),
    ];
    let mut variables: Map<String, Value> =
        options.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    let typed = session
        .inventory
        .extra_vars()
        .iter()
        .filter(|(name, it)| it.location.is_none() && *name != "ansible_host");
    let typed: Map<String, Value> =
        typed.map(|(name, it)| (name.clone(), it.value.clone())).collect();
    let cleaned = clean_variables(&typed);
    variables.extend(typed.into_iter().filter(|(name, value)| cleaned.get(name) == Some(value)));
    Ok(variables)
}

/// Spells a value for an INI inventory.
fn spelled(value: &Value) -> String {
    match value.as_str() {
        Some(text) if quote(text) == text => text.to_owned(),
        _ => value.to_string(),
    }
}

//! `etcd_config`: changes individual values of etcd's configuration, each in the file that sets it.
//!
//! Under systemd, values are set in an environment file, a unit, a wrapper script or a configuration file. In a
//! static pod, they are arguments in the manifest. A joining host without configuration gets a copy of a peer's. RKE's
//! container is left unchanged: its arguments only matter to a member without data, and RKE recreates such members.

mod adapt;
mod pod;
mod token;
mod unit;
mod write;

#[cfg(test)]
mod tests;

use super::host_script::text_or;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
pub(super) use adapt::{renamed, split};
use async_trait::async_trait;
use rrecover_clients::etcdctl::{self, ENV_FILE, MANIFEST_DIR, STATIC_POD};
use rrecover_state::layout::File;
use rrecover_state::paths::{Deployment, env_file};
use serde_json::Value;
pub(super) use write::{Kept, write};

pub(super) struct EtcdConfig;

/// Where `service.sh` keeps the manifest while etcd is stopped.
pub(super) const STOPPED: &str = "/var/lib/rrecover/stopped/";

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("set"),
    Parameter::optional("like"),
    Parameter::optional("name"),
    Parameter::optional("peer_url"),
    Parameter::optional("client_url"),
    Parameter::optional("listen_address"),
    Parameter::optional("shown_as"),
    Parameter::optional("remote_dir"),
    ENV_FILE,
    MANIFEST_DIR,
    STATIC_POD,
];

/// Variables that make etcd bootstrap or discover another cluster. Every write removes them from the configuration.
const NEVER: &[&str] = &[
    "ETCD_DISCOVERY",
    "ETCD_DISCOVERY_ENDPOINTS",
    "ETCD_DISCOVERY_SRV",
    "ETCD_DISCOVERY_TOKEN",
    "ETCD_FORCE_NEW_CLUSTER",
];

#[async_trait]
impl Module for EtcdConfig {
    signature!("etcd_config", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let settings = settings(args).unwrap_or_default();
        let usual = text_or(args, "env_file", &env_file("etcd")).unwrap_or_default();
        let path = text_or(args, "shown_as", &usual).unwrap_or_default();
        settings.iter().map(|(key, value)| format!("{path}: {key}={value}")).collect()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let (settings, declared) = (settings(args)?, etcdctl::paths(context, args)?);
        if declared.deployment == Some(Deployment::Container) {
            return Ok(Outcome::ok("etcd's container keeps its existing arguments"));
        }
        if declared.deployment != Some(Deployment::Host)
            && let layout = etcdctl::layout(context, args).await?
            && layout.installation.is(Deployment::Kubeadm)
            && let Some(manifest) =
                pod::Manifest::find(context, etcdctl::script_of(&layout, context, args)?).await?
        {
            return manifest.change(context, args, &settings).await;
        }
        let own = unit::read(context, args).await?;
        Box::pin(unit::change(context, args, &own, &settings)).await
    }
}

struct Change<'a> {
    path: &'a str,
    before: Option<&'a File>,
    after: &'a File,
}

fn outcome(context: &Context, changes: &[Change<'_>]) -> Outcome {
    if changes.is_empty() {
        return Outcome::ok("etcd's configuration is up to date");
    }
    let paths: Vec<&str> = changes.iter().map(|change| change.path).collect();
    let verb = if context.check { "would change" } else { "changed" };
    let diff = |Change { path, before, after }: &Change<'_>| {
        super::diff::lines(path, before.map_or("", |file| &file.text), &after.text)
    };
    let diff = changes.iter().filter(|_| context.diff).map(diff).collect();
    Outcome { diff, ..Outcome::changed(format!("{verb} {}", paths.join(", "))) }
}

/// Fails because the configuration file `path` is missing, except in check mode, where an earlier step may create it.
fn missing(context: &Context, path: &str) -> Result<Outcome, ModuleError> {
    if context.check {
        return Ok(Outcome::changed(format!(
            "would change {path} after an earlier step creates it"
        )));
    }
    Err(ModuleError::Failed(format!("{path} is missing, and `like` names no host to copy it from")))
}

fn settings(args: &Args) -> Result<Vec<(String, String)>, ModuleError> {
    let wrong = |reason: String| ModuleError::Argument { name: "set".to_owned(), reason };
    let map = match args.0.get("set") {
        None | Some(Value::Null) => return Ok(Vec::new()),
        Some(Value::Object(map)) => map,
        Some(other) => return Err(wrong(format!("must be a map of etcd variables, not {other}"))),
    };
    let mut settings = Vec::new();
    for (key, value) in map {
        let name = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_';
        if key.is_empty() || !key.chars().all(name) {
            return Err(wrong(format!("has `{key}`, which is not a valid variable name")));
        }
        let value = match value {
            Value::String(text) => text.clone(),
            Value::Number(number) => number.to_string(),
            Value::Bool(value) => value.to_string(),
            other => {
                return Err(wrong(format!("has `{key}`, which must be a string, not {other}")));
            }
        };
        settings.push((key.clone(), value));
    }
    Ok(settings)
}

//! Finds the sources of etcd's configuration that may have a setting with which it would form a cluster of its own.

use super::installation::find_manifest;
use super::settings;
use crate::collector::{Answers, Asked, Run, all};
use crate::layout::{drop_ins, files};
use crate::server::ServerLayout;
use regex::regex;
use rrecover_state::distribution::Deployment;
use rrecover_state::layout::Layout;
use rrecover_state::status::UnsafeSetting;
use rrecover_state::unsafe_settings::{FORCE, NEW, Source, without_force, without_new};
use std::collections::BTreeMap;

/// Returns the files by path, and then what systemd or Docker has loaded.
pub fn unsafe_candidates(host: &Answers, layout: &Layout) -> Asked<Vec<Source>> {
    let etcd = &layout.installation;
    let (name, loaded, mut found) = match etcd.deployment {
        // An operator's restore scripts set force-new-cluster, and the operator removes it again.
        _ if etcd.has_operator || etcd.is(Deployment::Process) => return Ok(Vec::new()),
        Some(Deployment::Container) => (
            "docker",
            settings::command_of(&settings::container(host)?).concat().join(" "),
            BTreeMap::new(),
        ),
        _ if etcd.is_pod => {
            let manifest = find_manifest(host, etcd)?.unwrap_or_default();
            ("systemd", String::new(), texts(host, [manifest, &etcd.env_file])?)
        }
        _ => {
            let (loaded, found) = (loaded_by_systemd(host, &etcd.unit), of_unit(host, layout));
            ("systemd", loaded?, found?)
        }
    };
    let config_file = regex!(r#"(?:-config-file[= ]|ETCD_CONFIG_FILE *= *)["']*(/[^\s"';\\]*)"#);
    let named = found.values().chain([&loaded]).flat_map(|it| config_file.captures_iter(it));
    let more = texts(host, named.map(|it| it.extract::<1>().1[0]))?;
    found.extend(more);
    let sources = found.into_iter().chain([(name.to_owned(), loaded)]);
    Ok(sources.map(|(name, text)| Source { name, text }).collect())
}

fn texts<'a>(
    host: &Answers,
    patterns: impl IntoIterator<Item = &'a str>,
) -> Asked<BTreeMap<String, String>> {
    let found = all(patterns.into_iter().map(|it| files(host, it)))?;
    Ok(found.into_iter().flatten().map(|(path, file)| (path, file.text)).collect())
}

fn loaded_by_systemd(host: &Answers, unit: &str) -> Asked<String> {
    let global = host.run(Run::new("systemctl show-environment").required());
    let own = host
        .unit(unit)?
        .lines()
        .iter()
        .filter(|it| it.starts_with("ExecStart=") || it.starts_with("Environment="));
    Ok(own
        .chain(global?.lines.iter().filter(|it| it.starts_with("ETCD_")))
        .flat_map(|it| [it, "\n"])
        .collect())
}

/// Returns the unit, its drop-ins and environment files, the scripts that it starts, and the configuration files.
fn of_unit(host: &Answers, layout: &Layout) -> Asked<BTreeMap<String, String>> {
    let etcd = &layout.installation;
    let is_server = etcd.is(Deployment::Embedded) || etcd.is(Deployment::Server);
    let configured = if is_server {
        ServerLayout::read(host, &etcd.unit).map(|it| it.config)
    } else {
        Ok(layout.files.iter().chain([&etcd.env_file]).cloned().collect())
    };
    // Drop-ins that systemd has not loaded yet take effect at its next reload.
    let (unit, added) = (host.unit(&etcd.unit)?, drop_ins(&etcd.unit));
    let own = unit
        .fragment()
        .into_iter()
        .chain(unit.drop_ins())
        .chain(unit.environment_files().map(|it| it.0));
    // Another argument may be the path of a private key, of which no more is fetched.
    let is_script = |path| Ok(host.bytes(path, 2)?.iter().any(|it| it.1 == b"#!").then_some(path));
    let starts = all(unit.command().map(is_script));
    let scripts =
        starts.as_ref().map_or_default(|it| it.iter().flatten().copied().collect::<Vec<_>>());
    let configured_paths = configured.iter().flatten().map(String::as_str);
    let found = texts(host, own.chain([&*added]).chain(scripts).chain(configured_paths));
    starts.and(configured).and(found)
}

/// Returns each unsafe setting with its source: a file, or `systemd` or `docker` if no file has the setting. If the data
/// directory `has_data`, etcd ignores `initial-cluster-state`.
pub(super) fn among(sources: &[Source], has_data: bool) -> Vec<UnsafeSetting> {
    let mut found: Vec<UnsafeSetting> = Vec::new();
    for source in sources {
        let force = without_force(&source.text).map(|_| FORCE);
        let new = without_new(&source.text).filter(|_| !has_data).map(|_| NEW);
        for name in force.into_iter().chain(new) {
            if source.is_file() || found.iter().all(|setting| setting.name != name) {
                found.push(UnsafeSetting { name: name.to_owned(), source: source.name.clone() });
            }
        }
    }
    found
}

//! Reads etcd's settings, wherever its deployment has them.

use super::installation::find_manifest;
use super::process;
use crate::collector::{Answers, Asked, Run};
use crate::node::processes;
use regex::regex;
use rrecover_state::distribution::Deployment;
use rrecover_state::env_file::EnvFile;
use rrecover_state::kube::last_ran::flags;
use rrecover_state::layout::{Configuration, Installation, Layout, is_shown, variable_of_flag};
use serde_json::Value;

const WAL: &str = "ETCD_WAL_DIR";

/// Settings by variable name. The last value counts.
type Pairs = Vec<(String, String)>;

/// Sets the settings of an installation, and the root of their paths.
pub(super) fn add(host: &Answers, layout: &Layout, etcd: &mut Installation) -> Asked<()> {
    let pairs: Option<Pairs> = match etcd.deployment {
        Some(Deployment::Kubeadm) => Some(match Vec::from_iter(layout.pod_settings()) {
            _ if find_manifest(host, etcd)?.is_none() => Vec::new(),
            none if none.is_empty() => of_manifest(host, etcd)?,
            parsed => parsed,
        }),
        Some(Deployment::Container) => Some(of_container(&container(host)?)),
        Some(Deployment::Embedded) => {
            host.text(&etcd.env_file)?.map(|it| Configuration::of_file(&it).collect())
        }
        Some(Deployment::Server) => Some(etcd.settings.as_ref().map_or_default(EnvFile::pairs)),
        Some(Deployment::Process) => {
            let pid = process::any(host)?;
            etcd.root = format!("/proc/{}/root", pid.unwrap_or(0));
            Some(pid.map_or(Ok(Vec::new()), |it| of_process(host, it))?)
        }
        _ if layout.has_member() => Some(layout.member_settings().into_iter().collect()),
        _ => host.text(&etcd.env_file)?.map(|it| EnvFile::parse(&it).pairs()),
    };
    etcd.settings = pairs.map(|all| all.into_iter().filter(|it| is_shown(&it.0)).collect());
    Ok(())
}

/// Returns the flags of a command line by variable name.
pub(crate) fn of_flags(words: &[String]) -> impl Iterator<Item = (String, String)> + use<> {
    flags(words.iter().map(String::as_str))
        .into_iter()
        .map(|(flag, value)| (variable_of_flag(&flag), value))
}

fn of_command(environment: &[String], arguments: &[String]) -> Pairs {
    let variables = environment.iter().filter_map(|it| it.split_once('='));
    variables
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .chain(of_flags(arguments))
        .collect()
}

fn of_process(host: &Answers, pid: u32) -> Asked<Pairs> {
    let (environment, arguments) =
        (processes::environment(host, pid), processes::command_line(host, pid));
    Ok(of_command(&environment?, &arguments?))
}

/// Returns the flags on the lines of etcd's manifest, which need not be valid YAML.
fn of_manifest(host: &Answers, etcd: &Installation) -> Asked<Pairs> {
    let text = host.text(find_manifest(host, etcd)?.unwrap_or_default())?.unwrap_or_default();
    let word = |line: &str| {
        line.trim().trim_start_matches("- ").trim_matches([' ', '"', '\'', '\\']).to_owned()
    };
    Ok(of_flags(&text.lines().map(word).collect::<Vec<_>>()).collect())
}

/// Returns Docker's description of etcd's container; null if there is none.
pub(super) fn container(host: &Answers) -> Asked<Value> {
    let lines = host.run(Run::new("docker container inspect etcd").required())?.lines;
    Ok(serde_json::from_str::<Vec<Value>>(&lines.concat())
        .unwrap_or_default()
        .pop()
        .unwrap_or_default())
}

/// Returns the environment and the arguments of a container.
pub(super) fn command_of(container: &Value) -> [Vec<String>; 2] {
    [&container["Config"]["Env"], &container["Args"]]
        .map(|it| serde_json::from_value(it.clone()).unwrap_or_default())
}

/// Returns a container's settings, with the data directory translated to its path on the host.
fn of_container(container: &Value) -> Pairs {
    let [environment, arguments] = command_of(container);
    let mut pairs = of_command(&environment, &arguments);
    for (_, path) in pairs.iter_mut().filter(|it| it.0 == "ETCD_DATA_DIR") {
        let is_own = |it: &&Value| {
            it["Destination"].as_str().map(|it| it.trim_end_matches('/'))
                == Some(path.trim_end_matches('/'))
        };
        let mount = container["Mounts"].as_array().into_iter().flatten().find(is_own);
        *path = mount.and_then(|it| it["Source"].as_str()).unwrap_or_default().to_owned();
    }
    pairs
}

/// Returns the directory of the write-ahead log, if it has one of its own. Unless the layout knows etcd's configuration,
/// the pod and the process with the ID `pid` may name one too.
pub(super) fn wal_dir(host: &Answers, layout: &Layout, pid: Option<u32>) -> Asked<Option<String>> {
    let etcd = &layout.installation;
    let mut paths = vec![etcd.setting(WAL)];
    if !layout.has_member() && layout.wal_dir.is_none() {
        let [environment, arguments] = [processes::environment, processes::command_line]
            .map(|read| pid.map_or(Ok(Vec::new()), |it| read(host, it)));
        let manifest = if etcd.is_pod { find_manifest(host, etcd)? } else { None };
        let text = host.text(manifest.unwrap_or_default())?.unwrap_or_default();
        let lines = text
            .lines()
            .map(|it| it.trim().trim_start_matches("- "))
            .filter(|it| !it.starts_with('#'));
        paths.extend(
            of_command(&environment?, &[]).into_iter().filter(|it| it.0 == WAL).map(|it| it.1),
        );
        // The flag may be part of a shell's script, or of a list in one line.
        let words = lines
            .chain(arguments.iter().flatten().map(String::as_str))
            .collect::<Vec<_>>()
            .join(" ");
        let flags =
            regex!(r#"(?:^|[\s,"'])--?wal-dir[\s,="']+([^\s,"'\]]+)"#).captures_iter(&words);
        paths.extend(flags.map(|it| it[1].to_owned()).filter(|it| !it.contains('$')));
        arguments?;
    }
    Ok(paths.pop().filter(|it| !it.is_empty()))
}

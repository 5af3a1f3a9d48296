//! Generates `docker run` commands for containers that no kubelet manages, such as RKE's or an etcd under Docker.
//!
//! A backup keeps the output of `docker inspect` unchanged; the commands are generated from that output.

use rrecover_base::quote;
use serde::Deserialize;
use std::collections::BTreeMap;

/// These need each other in this order; whatever else there is comes after them.
const ORDER: [&str; 7] = [
    "service-sidekick",
    "etcd",
    "kube-apiserver",
    "kube-proxy",
    "kubelet",
    "kube-scheduler",
    "kube-controller-manager",
];

/// What a container was made with, as far as it can be said on a command line.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Container {
    name: String,
    image: String,
    config: Config,
    host_config: HostConfig,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Config {
    image: String,
    hostname: String,
    user: String,
    working_dir: String,
    env: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    entrypoint: Option<Words>,
    labels: Option<BTreeMap<String, String>>,
}

/// Podman 4 writes them as one text.
#[derive(Debug, Clone, Deserialize)]
#[serde(untagged)]
enum Words {
    One(String),
    Each(Vec<String>),
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct HostConfig {
    binds: Option<Vec<String>>,
    mounts: Option<Vec<Mount>>,
    tmpfs: Option<BTreeMap<String, String>>,
    sysctls: Option<BTreeMap<String, String>>,
    devices: Option<Vec<Device>>,
    volumes_from: Option<Vec<String>>,
    network_mode: String,
    pid_mode: String,
    ipc_mode: String,
    #[serde(rename = "UTSMode")]
    uts_mode: String,
    privileged: bool,
    readonly_rootfs: bool,
    cap_add: Option<Vec<String>>,
    cap_drop: Option<Vec<String>>,
    security_opt: Option<Vec<String>>,
    extra_hosts: Option<Vec<String>>,
    restart_policy: RestartPolicy,
    port_bindings: Option<BTreeMap<String, Option<Vec<PortBinding>>>>,
    log_config: LogConfig,
    ulimits: Option<Vec<Ulimit>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Mount {
    r#type: String,
    source: String,
    target: String,
    read_only: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Device {
    path_on_host: String,
    path_in_container: String,
    cgroup_permissions: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct RestartPolicy {
    name: String,
    maximum_retry_count: u64,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct PortBinding {
    host_ip: String,
    host_port: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct LogConfig {
    r#type: String,
    config: Option<BTreeMap<String, String>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Ulimit {
    name: String,
    soft: i64,
    hard: i64,
}

/// A script that starts the containers anew, each by one command, in the order in which they need each
/// other. `inspected` is what `docker inspect` printed.
pub fn commands(inspected: &[u8]) -> Result<String, serde_json::Error> {
    let mut containers: Vec<Container> = serde_json::from_slice(inspected)?;
    containers.sort_by_key(|container| {
        let name = container.name();
        ORDER.iter().position(|one| *one == name).unwrap_or(ORDER.len())
    });
    let mut script =
        String::from("#!/bin/sh\n# Starts the containers of this host as they were.\nset -e\n");
    for container in &containers {
        script.push_str(&format!("\n# image {}\n{}\n", container.image, container.command()));
    }
    Ok(script)
}

impl Container {
    fn name(&self) -> &str {
        self.name.trim_start_matches('/')
    }

    fn command(&self) -> String {
        let mut words =
            vec!["docker run --detach".to_owned(), format!("--name={}", quote(self.name()))];
        words.extend(
            self.options().into_iter().map(|(name, value)| format!("--{name}={}", quote(&value))),
        );
        // The first word of an entrypoint is an option, the others are arguments.
        let entrypoint = match self.config.entrypoint.clone() {
            None => Vec::new(),
            Some(Words::One(text)) => text.split_whitespace().map(str::to_owned).collect(),
            Some(Words::Each(words)) => words,
        };
        words.extend(entrypoint.first().map(|first| format!("--entrypoint={}", quote(first))));
        words.push(quote(&self.config.image));
        let arguments = entrypoint.iter().skip(1).chain(self.config.cmd.iter().flatten());
        words.extend(arguments.map(|word| quote(word)));
        words.join(" \\\n\t")
    }

    /// Every option with its value, and none that says what holds anyway.
    fn options(&self) -> Vec<(&'static str, String)> {
        let (config, host) = (&self.config, &self.host_config);
        let shares_name = host.network_mode == "host"
            || host.network_mode.starts_with("container:")
            || host.uts_mode == "host";
        let one = [
            ("hostname", if shares_name { "" } else { config.hostname.as_str() }),
            ("user", &config.user),
            ("workdir", &config.working_dir),
            ("network", if host.network_mode == "default" { "" } else { &host.network_mode }),
            ("pid", &host.pid_mode),
            ("ipc", &host.ipc_mode),
            ("uts", &host.uts_mode),
            ("privileged", if host.privileged { "true" } else { "" }),
            ("read-only", if host.readonly_rootfs { "true" } else { "" }),
            ("log-driver", &host.log_config.r#type),
        ];
        let mut options: Vec<(&str, String)> = Vec::new();
        options.extend(
            one.into_iter()
                .filter(|(_, value)| !value.is_empty())
                .map(|(name, value)| (name, value.to_owned())),
        );
        for (name, values) in [
            ("volume", &host.binds),
            ("volumes-from", &host.volumes_from),
            ("cap-add", &host.cap_add),
            ("cap-drop", &host.cap_drop),
            ("security-opt", &host.security_opt),
            ("add-host", &host.extra_hosts),
            ("env", &config.env),
        ] {
            options.extend(values.iter().flatten().map(|value| (name, value.clone())));
        }
        for (name, pairs) in [
            ("label", &config.labels),
            ("log-opt", &host.log_config.config),
            ("sysctl", &host.sysctls),
        ] {
            options.extend(
                pairs.iter().flatten().map(|(key, value)| (name, format!("{key}={value}"))),
            );
        }
        options.extend(host.mounts.iter().flatten().map(|mount| ("mount", mount.value())));
        let tmpfs = host.tmpfs.iter().flatten();
        options.extend(tmpfs.map(|(path, how)| ("tmpfs", format!("{path}:{how}"))));
        options.extend(host.devices.iter().flatten().map(|device| {
            let Device { path_on_host, path_in_container, cgroup_permissions } = device;
            ("device", format!("{path_on_host}:{path_in_container}:{cgroup_permissions}"))
        }));
        options.extend(host.restart_policy.value().map(|value| ("restart", value)));
        options.extend(
            host.ulimits
                .iter()
                .flatten()
                .map(|one| ("ulimit", format!("{}={}:{}", one.name, one.soft, one.hard))),
        );
        for (port, bindings) in host.port_bindings.iter().flatten() {
            options.extend(bindings.iter().flatten().map(|binding| ("publish", binding.to(port))));
        }
        options
    }
}

impl Mount {
    fn value(&self) -> String {
        let Self { r#type, source, target, read_only } = self;
        let source = if source.is_empty() { String::new() } else { format!(",source={source}") };
        let how = if *read_only { ",readonly" } else { "" };
        format!("type={type}{source},target={target}{how}")
    }
}

impl RestartPolicy {
    fn value(&self) -> Option<String> {
        match self.name.as_str() {
            "" | "no" => None,
            "on-failure" if self.maximum_retry_count > 0 => {
                Some(format!("on-failure:{}", self.maximum_retry_count))
            }
            name => Some(name.to_owned()),
        }
    }
}

impl PortBinding {
    fn to(&self, port: &str) -> String {
        let address = match self.host_ip.as_str() {
            "" => String::new(),
            address if address.contains(':') => format!("[{address}]:"),
            address => format!("{address}:"),
        };
        format!("{address}{}:{port}", self.host_port)
    }
}

#[cfg(test)]
mod tests {
    use super::commands;

    #[test]
    fn an_entrypoint_is_a_list_or_as_podman_writes_it_one_text() {
        let script = |entrypoint: &str| {
            let config =
                format!(r#"{{"Image": "etcd", "Entrypoint": {entrypoint}, "Cmd": ["c"]}}"#);
            let one = r#""Name": "/one", "Image": "sha256:0", "HostConfig": {}"#;
            commands(format!(r#"[{{{one}, "Config": {config}}}]"#).as_bytes()).unwrap()
        };
        assert_eq!(script(r#""a b""#), script(r#"["a", "b"]"#));
        assert!(script(r#"["a", "b"]"#).contains("--entrypoint=a"));
        assert!(!script("null").contains("--entrypoint"));
    }
}

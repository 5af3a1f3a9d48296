//! Parses the output of `service.sh` and `node.sh`, and the API checks of `api.sh` that explain a failure.

use super::exits::{self, value, values};
use super::node_state;
use super::sections::Sections;
use crate::kubeconfig_readers::stale;
use crate::scrubber::{redact_flag, redact_quote};
use indexmap::IndexMap;
use rrecover_formats::log;
use rrecover_state::kube::by_hand::added_by_hand;
use rrecover_state::kube::endpoint::{
    EndpointFacts, control_plane_endpoint, etcd_endpoints, kube_vip_address,
};
use rrecover_state::kube::facts::ApiFacts;
use rrecover_state::kube::facts::CriFacts;
use rrecover_state::kube::facts::InputFacts;
use rrecover_state::kube::facts::KubeadmFacts;
use rrecover_state::kube::facts::PodFacts;
use rrecover_state::kube::facts::SystemFacts;
use rrecover_state::kube::facts::{DryRun, EMPTY, Listener, MISSING, NOT_EXECUTABLE, NodeFacts};
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::service::{Exit, Service};
use rrecover_state::layout::KubeLayout;

pub(super) const SERVICE: &str = include_str!("service.sh");
pub(super) const NODE: &str = include_str!("node.sh");

/// How long the exit of a restarted container stays relevant, in seconds. It exceeds the kubelet's longest back-off.
const RECENT: i64 = 360;

/// The damage that `inspect_files` reports, the most specific first.
const DAMAGE: [(&str, &str); 7] = [
    ("missing", MISSING),
    ("empty", EMPTY),
    ("not_pem", "is not a complete PEM file"),
    ("not_kubeconfig", "is not a kubeconfig"),
    ("not_configuration", "is not a configuration file"),
    ("not_program", "is not a program"),
    ("not_executable", NOT_EXECUTABLE),
];

/// Parses the facts of a node. `processes` has the names of the running control plane processes.
pub(super) fn read(sections: &Sections<'_>, processes: &IndexMap<String, i64>) -> NodeFacts {
    let host = sections.lines("host");
    let webhooks = sections.lines("webhooks").iter().filter_map(|line| line.split_once('\t'));
    NodeFacts {
        runtime: service(sections.lines("runtime")),
        etcd: service(sections.lines("etcd_unit")),
        kubelet: service(sections.lines("kubelet")),
        server: super::server::read(sections),
        system: system(sections),
        cri: CriFacts {
            error: value(sections.lines("runtime"), "cri").and_then(quoted),
            unasked: value(sections.lines("runtime"), "unasked").is_some(),
            lacks_sandbox_image: value(sections.lines("runtime"), "lacks_sandbox")
                .map(str::to_owned),
            lacks_images: all(sections.lines("runtime"), "lacks_image"),
            runtime_database: node_state::runtime_database(sections),
            has_containers: !sections.lines("containers").is_empty(),
        },
        pods: pods(sections, processes),
        inputs: inputs(sections),
        kubeadm: KubeadmFacts {
            upgrading: value(host, "upgrading").is_some(),
            lacks_kubeadm_config: sections.lines("super_admin").concat().contains("(NotFound)"),
            ..KubeadmFacts::default()
        },
        api: ApiFacts {
            admin_error: admin_error(sections),
            write: sections.get("write").map(dry_run),
            webhooks: webhooks.map(|(hook, of)| (hook.to_owned(), of.to_lowercase())).collect(),
            token_keys: super::files::token_keys(&sections.lines("token_keys").concat()),
            revision: super::objects::revision(sections),
            kubectl: sections.lines("kubectl").iter().map(ToString::to_string).collect(),
            server_kubectl: sections
                .lines("server_kubectl")
                .iter()
                .map(ToString::to_string)
                .collect(),
        },
        ..NodeFacts::default()
    }
}

/// Adds the manifests that the kubelet reads, and compares them with kubeadm's configuration.
pub(super) fn with_pods(
    facts: NodeFacts,
    sections: &Sections<'_>,
    layout: &KubeLayout,
) -> NodeFacts {
    let stored = super::objects::kubeadm_config(sections);
    let words = stored
        .as_deref()
        .unwrap_or_default()
        .split(|it: char| !it.is_alphanumeric() && !"-_".contains(it));
    let configured: Vec<&str> = words.chain(sections.lines("configured").iter().copied()).collect();
    NodeFacts {
        endpoint: endpoint(sections, stored.as_deref(), layout),
        kubeadm: KubeadmFacts {
            added_by_hand: added_by_hand(layout.read_pods(), &configured),
            has_kubeadm_config: stored.is_some(),
            etcd_endpoints: stored.as_deref().map_or_default(etcd_endpoints),
            ..facts.kubeadm
        },
        pods: PodFacts {
            static_pod_path: layout.static_pod_path.clone(),
            manifests: layout.read_pods().to_vec(),
            stale_pods: stale(sections.lines("kubeconfig_readers"), facts.system.now)
                .into_iter()
                .map(|it| it.name)
                .collect(),
            ..facts.pods
        },
        ..facts
    }
}

/// Parses the host's part in the API endpoint. `stored` is kubeadm's `ClusterConfiguration`.
fn endpoint(sections: &Sections<'_>, stored: Option<&str>, layout: &KubeLayout) -> EndpointFacts {
    let lines = sections.lines("endpoint");
    // kube-vip exits while its API server is down, and returns with it.
    let can_hold =
        value(lines, "runs").is_some() || super::objects::of_system(sections, "uid").is_none();
    let of_pods = layout.read_pods().iter().filter(|_| can_hold).filter_map(kube_vip_address);
    EndpointFacts {
        configured: stored.map(|text| control_plane_endpoint(text).unwrap_or_default()),
        virtual_addresses: all(lines, "virtual").into_iter().chain(of_pods).collect(),
        unicast: value(lines, "unicast").is_some(),
        resolves_to: all(lines, "resolves"),
        has_other_balancer: value(lines, "configured").is_some(),
    }
}

/// Parses what the host says about its operating system.
fn system(sections: &Sections<'_>) -> SystemFacts {
    let host = sections.lines("host");
    let pair = |(a, b): (&str, &str)| (a.to_owned(), b.to_owned());
    let versions = sections.lines("versions").iter().flat_map(|line| line.split(' '));
    let versions = versions.filter_map(|it| Some((it.split_once(':')?.0, it.split_once('=')?.1)));
    SystemFacts {
        hostname: value(host, "name").unwrap_or_default().to_lowercase(),
        now: value(host, "now").and_then(|now| now.parse().ok()).unwrap_or_default(),
        uptime: value(host, "up").and_then(|seconds| seconds.parse().ok()),
        addresses: all(host, "address"),
        read_only: all(host, "read_only"),
        unmounted: values(host, "unmounted")
            .filter_map(|it| it.split_once(' '))
            .map(|(point, file)| (point.to_owned(), file.to_owned()))
            .collect(),
        upgrades: values(host, "package").filter_map(upgrade).collect(),
        listeners: sections.lines("listeners").iter().filter_map(|line| listener(line)).collect(),
        has_swap: value(sections.lines("host"), "swap").is_some(),
        versions: versions.filter(|(name, _)| *name != "kubeadm").map(pair).collect(),
        machine: all(sections.lines("host"), "machine").join(" "),
    }
}

/// Parses the state of the static pods' files and containers.
fn pods(sections: &Sections<'_>, processes: &IndexMap<String, i64>) -> PodFacts {
    let pair = |(a, b): (&str, &str)| (a.to_owned(), b.to_owned());
    let errors = sections.lines("kubelet_errors").iter().filter_map(|line| log::message(line));
    let times = sections
        .all()
        .filter(|(name, _)| *name == "times")
        .flat_map(|(_, lines)| lines)
        .filter_map(|line| {
            let [changed, written, path] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else {
                return None;
            };
            Some((path.to_owned(), (changed.parse().ok()?, written.parse().ok()?)))
        });
    // The newest log comes first, in /var/log/pods/NAMESPACE_POD_UID/CONTAINER/.
    let logged = sections.all().filter_map(|(name, _)| {
        let pod = name.strip_prefix("container ")?;
        let uid = value(sections.lines(name), "attempt")?.rsplit('/').nth(2)?.rsplit('_').next()?;
        Some((
            pod.to_owned(),
            (uid.to_owned(), value(sections.lines(name), "written")?.parse().ok()?),
        ))
    });
    PodFacts {
        etcd_error: sections.lines("no_etcd").first().map(|line| redact_quote(line)),
        stops: node_state::stops(sections),
        kubelet_errors: errors.map(|error| redact_quote(&error)).collect(),
        saved_manifests: manifests(sections, "copy "),
        exits: container_exits(sections, processes),
        etcd_stopped: value(sections.lines("host"), "etcd_stopped").is_some(),
        resolved: values(sections.lines("files"), "resolved")
            .filter_map(|it| it.split_once(' '))
            .map(pair)
            .collect(),
        containers: super::files::containers(sections),
        logged_pods: logged.collect(),
        moved_manifests: manifests(sections, "moved "),
        times: times.collect(),
        ..PodFacts::default()
    }
}

/// Parses the state of the files that services and static pods read.
fn inputs(sections: &Sections<'_>) -> InputFacts {
    let files = sections.lines("files");
    let mut damaged = IndexMap::new();
    for (word, damage) in DAMAGE {
        for path in values(files, word) {
            damaged.entry(path.to_owned()).or_insert_with(|| damage.to_owned());
        }
    }
    let changed = values(files, "changed").filter_map(|line| {
        let (seconds, path) = line.split_once(' ')?;
        Some((path.to_owned(), seconds.parse().ok()?))
    });
    InputFacts {
        state_files: node_state::files(sections),
        damaged,
        changed: changed.collect(),
        encryption_keys: sections
            .lines("encryption_keys")
            .iter()
            .map(ToString::to_string)
            .collect(),
        files: super::files::read(sections),
    }
}

fn all(lines: &[&str], name: &str) -> Vec<String> {
    let mut all: Vec<String> = values(lines, name).map(str::to_owned).collect();
    all.dedup();
    all
}

/// Decodes and redacts a log line; `None` if it is only informational.
pub(super) fn quoted(line: &str) -> Option<String> {
    log::message(line).map(|message| redact_quote(&message))
}

/// Parses the output of the shell function `service`.
pub(super) fn service(lines: &[&str]) -> Service {
    Service {
        enabled: value(lines, "enabled").unwrap_or_default().to_owned(),
        restarts: value(lines, "attempt").and_then(|count| count.parse().ok()).unwrap_or(0),
        exit: exits::of_unit(lines),
        needs: all(lines, "needs"),
        reads: all(lines, "reads"),
        helpers: all(lines, "helper"),
        unloaded: all(lines, "unloaded"),
        started: value(lines, "started").and_then(|at| at.parse().ok()),
        unknown_flags: all(lines, "unknown_flag"),
    }
}

fn listener(line: &str) -> Option<Listener> {
    let (socket, rest) = line.split_once(' ')?;
    let (address, port) = Listener::socket(socket)?;
    let (unit, process) = rest.split_once(' ')?;
    let unit = (unit != "-").then(|| unit.to_owned());
    Some(Listener { address, port, unit, process: process.to_owned() })
}

/// Parses a line of the log of dpkg (`DATE TIME upgrade NAME OLD NEW`) or dnf (`DATETIME LEVEL Upgrade: PACKAGE`).
/// Only the date is used, because dpkg logs no time zone.
fn upgrade(line: &str) -> Option<(i64, String)> {
    let day: jiff::Timestamp = format!("{}T00:00:00Z", line.get(..10)?).parse().ok()?;
    let words: Vec<&str> = line.split_whitespace().skip(3).collect();
    let package = match words[..] {
        [name, old, new] => format!("{} from {old} to {new}", name.split(':').next()?),
        _ => words.join(" "),
    };
    Some((day.as_second(), package))
}

/// Returns each pod's last exit. If the container is running, that exit is in the log before the newest.
///
/// `processes` was read at another moment than the logs, so the runtime's status counts where there is one: a container
/// may have exited since, or so recently that its exit is not on record yet.
fn container_exits(
    sections: &Sections<'_>,
    processes: &IndexMap<String, i64>,
) -> IndexMap<String, Exit> {
    let mut logs: IndexMap<&str, Vec<&[&str]>> = IndexMap::new();
    for (name, lines) in sections.all() {
        if let Some(pod) = name.strip_prefix("container ") {
            logs.entry(pod).or_default().push(lines);
        }
    }
    let last = |(pod, logs): (&str, Vec<&[&str]>)| {
        let was_seen = processes.contains_key(pod.trim_end_matches("-manager"));
        let runs = exits::has_exited(logs[0]).map_or(was_seen, |exited| {
            !exited && (was_seen || exits::of_container(logs[0]).is_none())
        });
        let lines = logs.get(usize::from(runs))?;
        let age: i64 = value(lines, "age")?.parse().ok()?;
        let exit = exits::of_container(lines).filter(|_| !runs || age < RECENT)?;
        // Another manifest may have another memory limit.
        let directory = |lines| Some(value(lines, "attempt")?.rsplit_once('/')?.0);
        (!exit.lacked_memory() || directory(lines) == directory(logs[0]))
            .then(|| (pod.to_owned(), exit))
    };
    logs.into_iter().filter_map(last).collect()
}

fn manifests(sections: &Sections<'_>, prefix: &str) -> Vec<PodManifest> {
    let files =
        sections.all().filter_map(|(name, lines)| Some((name.strip_prefix(prefix)?, lines)));
    files.map(|(path, lines)| manifest(path, &lines.join("\n"))).collect()
}

/// Parses a static pod manifest.
pub fn manifest(path: &str, text: &str) -> PodManifest {
    let invalid = |error| PodManifest {
        path: path.to_owned(),
        error: Some(error),
        text: text.to_owned(),
        ..PodManifest::default()
    };
    let pod = match rrecover_base::yaml::parse(path, text) {
        Ok(documents) => documents.first().map_or_default(rrecover_base::yaml::Node::value),
        Err(problem) => {
            // The parser's message may quote the manifest, so only the line is reported.
            let line = problem.location.map(|at| format!(" at line {}", at.line));
            return invalid(format!("is not valid YAML{}", line.unwrap_or_default()));
        }
    };
    let Some(spec) = PodSpec::new(pod) else {
        let empty = text.trim().is_empty();
        return invalid(if empty { EMPTY } else { "does not define a pod" }.to_owned());
    };
    let mut manifest = spec.summary();
    if !["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
        .contains(&spec.name())
    {
        (manifest.flags, manifest.env) = Default::default();
    }
    for (flag, value) in &mut manifest.flags {
        *value = redact_flag(flag, value);
    }
    for (name, value) in &mut manifest.env {
        // Only etcd's paths are needed; any other value may be a secret.
        value.take_if(|value| !name.starts_with("ETCD_") || !value.starts_with('/'));
    }
    PodManifest { path: path.to_owned(), text: text.to_owned(), spec: Some(spec), ..manifest }
}

/// Returns kubectl's error if it is about the kubeconfig, or if the API server answered another kubeconfig.
fn admin_error(sections: &Sections<'_>) -> Option<String> {
    const OF_CLIENT: [&str; 6] = [
        "(Forbidden)",
        "logged in",
        "error loading config",
        "Username",
        "invalid configuration",
        "the host has no ",
    ];
    let error = sections.lines("admin_error").concat();
    let other_works = sections.lines("super_admin").first() == Some(&"0");
    (other_works || OF_CLIENT.iter().any(|text| error.contains(text))).then(|| redact_quote(&error))
}

/// Parses kubectl's exit code and output.
fn dry_run(lines: &[&str]) -> DryRun {
    let error = lines.get(1..).unwrap_or_default().join(" ");
    let has = |texts: &[&str]| texts.iter().any(|text| error.contains(text));
    let text = || {
        let call = error.find("failed calling webhook").unwrap_or(0);
        redact_quote(error[call..].trim())
    };
    match lines.first() {
        Some(&"0") => DryRun::Admitted,
        _ if has(&["failed calling webhook"]) => DryRun::Failed(text()),
        _ if has(&["denied", "(Forbidden)", "is invalid", "dry run"]) => DryRun::Denied(text()),
        _ if error.contains("from server") && !has(&["(Timeout)"]) => DryRun::Failed(text()),
        _ => DryRun::Unanswered,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kill_is_found_whenever_it_falls_between_the_commands_of_the_probe() {
        let log = |attempt: u8, code: u8, reason: &str| {
            format!(
                "== container etcd\n|attempt /pod/{attempt}.log\n|age 1\n\
                 |status {{\"ExitCode\":{code},\"Reason\":\"{reason}\"}}\n"
            )
        };
        let exit = |logs: &[String], was_seen: bool| {
            let text = logs.concat() + "== end\n";
            let processes = was_seen.then(|| ("etcd".to_owned(), 1)).into_iter().collect();
            container_exits(&Sections::parse(&text).unwrap(), &processes).shift_remove("etcd")
        };
        for was_seen in [false, true] {
            // The kubelet has already removed the container before it.
            assert!(exit(&[log(2, 137, "OOMKilled")], was_seen).unwrap().lacked_memory());
            let unrecorded = [log(2, 0, ""), log(1, 137, "OOMKilled")];
            assert!(exit(&unrecorded, was_seen).unwrap().lacked_memory());
            assert_eq!(exit(&[log(2, 0, "Completed"), log(1, 137, "OOMKilled")], was_seen), None);
        }
    }
}

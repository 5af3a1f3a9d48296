//! Reads the containers and the logs of the static pods, and the copies of their manifests.

use super::exits::{self, Attempt, CONTAINER_LINKS, Runtime, container_id};
use super::processes::{self, Components};
use super::{runtime, shortened};
use crate::collector::{Answers, Asked, Log, Run, all};
use crate::manifest::{CONTROL_PLANE, manifest};
use crate::scrubber::redact_quote;
use indexmap::IndexMap;
use regex::regex;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::facts::PodFacts;
use rrecover_state::kube::last_ran::Container;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::service::Exit;
use rrecover_state::kube::status::PodLog;
use rrecover_state::layout::{KubeLayout, parent};

/// How long the exit of a restarted container stays relevant, in seconds. It exceeds the kubelet's longest back-off.
const RECENT: i64 = 360;

/// The pods whose last lines are kept.
const LOGGED: [&str; 6] = [
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "etcd",
    "nginx-proxy",
    "haproxy",
];

/// Where operators move a manifest to, besides the directories of Kubernetes.
const PLACES: [&str; 11] = [
    "/root",
    "/root/*",
    "/home/*",
    "/home/*/*",
    "/tmp",
    "/tmp/*",
    "/var/tmp",
    "/opt",
    "/opt/*",
    "/backup*",
    "/var/backups",
];

/// Returns the path of a pod's newest log. A distribution may give the pod a namespace of its own, with `prefix`.
fn newest_log<'a>(
    host: &'a Answers,
    layout: &KubeLayout,
    prefix: &str,
    pod: &str,
) -> Asked<Option<&'a str>> {
    let patterns = [format!("kube-system_{pod}-*/*"), format!("{prefix}{pod}_{pod}-*/{pod}")];
    let patterns = patterns.map(|it| format!("{}/{it}/*.log", layout.pod_log_dir));
    Ok(exits::logs(host, &patterns)?.first().map(|it| it.0))
}

/// Returns the restart count of each pod, and the path of its newest log, which every runtime names after that count.
pub(super) fn restarts<'a>(
    host: &'a Answers,
    layout: &KubeLayout,
    prefix: &str,
) -> Asked<Vec<(&'static str, u32, &'a str)>> {
    let logs =
        all(LOGGED.map(|pod| Ok(newest_log(host, layout, prefix, pod)?.map(|it| (pod, it)))))?;
    let count = |path: &str| file_name(path).trim_end_matches(".log").parse().unwrap_or(0);
    Ok(logs.into_iter().flatten().map(|(pod, path)| (pod, count(path), path)).collect())
}

/// Returns the restart count and the last lines of each pod.
pub(super) fn logs(
    host: &Answers,
    layout: &KubeLayout,
    prefix: &str,
) -> Asked<IndexMap<String, PodLog>> {
    let logs = all(restarts(host, layout, prefix)?.into_iter().map(|(pod, restarts, path)| {
        let lines = host.run(Run::tail(15).with([path]))?.lines;
        let tail = lines.iter().map(|it| shortened(it, 400).to_owned()).collect();
        Ok((pod.to_owned(), PodLog { restarts, tail }))
    }));
    Ok(logs?.into_iter().collect())
}

/// Returns why an API server that has not started to serve cannot connect to etcd.
pub(crate) fn etcd_error(
    host: &Answers,
    layout: &KubeLayout,
    prefix: &str,
) -> Asked<Option<String>> {
    let (components, pod) = (Components::read(host, ""), LOGGED[0]);
    let Some(log) = newest_log(host, layout, prefix, pod)? else { return Ok(None) };
    if host.contains(&["-aF", "Serving securely"], log)? || components?.is_settled(pod) {
        return Ok(None);
    }
    let errors = host.run(Run::tail(5000).with([log]).log(Log::matching("transport: ")))?.lines;
    let error =
        regex!(r#"transport: ((?:Error while dialing|authentication handshake failed)[^"]*)"#);
    let errors =
        errors.iter().flat_map(|it| error.captures_iter(it)).map(|it| it.extract::<1>().1[0]);
    Ok(errors.filter(|it| !it.contains("cancel")).last().map(redact_quote))
}

/// Returns the manifests that kubeadm saved before its last upgrade.
pub(super) fn saved_manifests(host: &Answers, layout: &KubeLayout) -> Asked<Vec<PodManifest>> {
    let directories =
        host.passing("-e", &format!("{}/tmp/kubeadm-backup-manifests*", layout.config_dir))?;
    let files =
        directories.last().map_or(Ok(Vec::new()), |it| host.texts(&format!("{it}/*.yaml")))?;
    Ok(files.iter().map(|(path, text)| manifest(path, text)).collect())
}

/// Returns the running containers, the last exits, and the manifests that were moved away.
pub(super) fn read(host: &Answers, layout: &KubeLayout) -> Asked<PodFacts> {
    let containers =
        all(CONTROL_PLANE
            .map(|pod| Ok(container(host, layout, pod)?.map(|it| (pod.to_owned(), it)))));
    let (moved, components) = (moved_manifests(host, layout), Components::read(host, ""));
    let attempts = all(CONTROL_PLANE.map(|pod| {
        let logs =
            exits::logs(host, &[format!("{}/kube-system_{pod}-*/{pod}/*.log", layout.pod_log_dir)]);
        let runtime =
            Runtime { root: &layout.runtime_root, crictl: runtime::crictl(host, layout)? };
        let count = if components.as_ref().map_err(|it| *it)?.is_settled(pod) { 0 } else { 2 };
        let attempts = all(logs?.iter().take(count).map(|it| Attempt::read(host, &runtime, it.0)))?;
        Ok((pod, attempts.into_iter().flatten().collect::<Vec<_>>()))
    }))?;
    let components = components?;
    let logged = attempts.iter().filter_map(|(pod, attempts)| {
        let newest = attempts.first()?;
        let uid = newest.log.rsplit('/').nth(2)?.rsplit('_').next()?;
        Some(((*pod).to_owned(), (uid.to_owned(), newest.written)))
    });
    let exit = |(pod, attempts): &(&str, Vec<_>)| {
        Some(((*pod).to_owned(), last_exit(attempts, components.runs(pod))?))
    };
    Ok(PodFacts {
        containers: containers?.into_iter().flatten().collect(),
        logged_pods: logged.collect(),
        exits: attempts.iter().filter_map(exit).collect(),
        ..moved?
    })
}

/// Returns a pod's last exit. If its container is running, that exit is in the attempt before the newest.
///
/// The process `was_seen` at another moment than the logs, so the runtime's status counts where there is one: a
/// container may have exited since, or so recently that its exit is not on record yet.
fn last_exit(attempts: &[Attempt], was_seen: bool) -> Option<Exit> {
    let newest = attempts.first()?;
    let runs =
        newest.has_exited.map_or(was_seen, |exited| !exited && (was_seen || newest.exit.is_none()));
    let attempt = attempts.get(usize::from(runs))?;
    let exit = attempt.exit.clone().filter(|_| !runs || attempt.age < RECENT)?;
    // Another manifest may have another memory limit.
    (!exit.lacked_memory() || parent(&attempt.log) == parent(&newest.log)).then_some(exit)
}

/// Returns the running container of a pod, from the OCI configuration that containerd, Docker or CRI-O keeps.
fn container(host: &Answers, layout: &KubeLayout, pod: &str) -> Asked<Option<Container>> {
    let links =
        host.passing("-h", &format!("{CONTAINER_LINKS}/{pod}-*_kube-system_{pod}-*.log"))?;
    let bundles = links.into_iter().map(container_id).flat_map(|id| {
        [
            (format!("io.containerd.runtime.v2.task/*/{id}"), "init.pid"),
            (format!("overlay-containers/{id}/userdata"), "pidfile"),
        ]
    });
    let running = all(bundles.map(|(bundle, pid_file)| {
        let bundle = format!("{}/{bundle}", layout.runtime_state);
        let configuration = host.texts(&format!("{bundle}/config.json"));
        let pid = host
            .first_lines(&format!("{bundle}/{pid_file}"))?
            .pop()
            .and_then(|it| it.1.trim().parse().ok());
        let runs = pid.map_or(Ok(false), |it| processes::exists(host, it))?;
        Ok(configuration?.pop().filter(|_| runs).and_then(|it| crate::files::container(&it.1)))
    }))?;
    Ok(running.into_iter().flatten().next_back())
}

/// Returns the copies of the control plane's missing manifests, and their times.
fn moved_manifests(host: &Answers, layout: &KubeLayout) -> Asked<PodFacts> {
    let (pods, config) =
        (layout.static_pod_path.as_deref().unwrap_or_default(), &*layout.config_dir);
    let present = all(CONTROL_PLANE.map(|pod| host.exists(&format!("{pods}/{pod}.yaml"))));
    if !host.exists(&format!("{config}/scheduler.conf"))? || pods.is_empty() {
        return Ok(PodFacts::default());
    }
    let places = [config.to_owned(), format!("{config}/*"), format!("{pods}/*")];
    let places: Vec<&str> = places.iter().map(String::as_str).chain(PLACES).chain([pods]).collect();
    let missing = CONTROL_PLANE.into_iter().zip(present?).filter(|it| !it.1).map(|it| it.0);
    let patterns = missing.flat_map(|pod| {
        places
            .iter()
            .flat_map(move |place| ["", "."].map(|dot| format!("{place}/{dot}{pod}.y*ml*")))
    });
    let found = all(patterns.map(|pattern| {
        let (files, links) = (host.statuses(&pattern), host.passing("-h", &pattern)?);
        // Any user can create a file in /tmp.
        let files = files?.into_iter().filter(|(path, it)| {
            it.is_file() && it.is_of_root && path.is_ascii() && !links.contains(path)
        });
        Ok(files.map(|it| it.0).collect::<Vec<_>>())
    }))?
    .concat();
    let manifests =
        all(found.iter().map(|path| Ok(host.text(path)?.map(|text| manifest(path, &text)))));
    let timed = found.iter().flat_map(|path| [path, parent(path), pods.trim_end_matches('/')]);
    let times = all(timed
        .map(|path| Ok(host.status(path)?.map(|it| (path.to_owned(), (it.changed, it.written))))));
    Ok(PodFacts {
        moved_manifests: manifests?.into_iter().flatten().collect(),
        times: times?.into_iter().flatten().collect(),
        ..PodFacts::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_state::kube::service::OUT_OF_MEMORY;

    #[test]
    fn a_kill_is_found_whenever_it_falls_between_the_requests_of_the_probe() {
        let attempt = |has_exited, status: Option<&str>| Attempt {
            has_exited: Some(has_exited),
            exit: status.map(|it| Exit { status: Some(it.to_owned()), error: None }),
            ..Attempt::default()
        };
        let killed = || attempt(true, Some(OUT_OF_MEMORY));
        for was_seen in [false, true] {
            // The kubelet has already removed the container before it.
            assert!(last_exit(&[killed()], was_seen).unwrap().lacked_memory());
            assert!(
                last_exit(&[attempt(false, None), killed()], was_seen).unwrap().lacked_memory()
            );
            assert_eq!(last_exit(&[attempt(true, None), killed()], was_seen), None);
        }
    }
}

//! Finds the control plane's containers that the kubelet keeps stopping, or is about to. By default, it logs no failed probe.

use super::processes::Components;
use super::{binaries, shortened};
use crate::collector::{Answers, Asked, Log, Run, all};
use crate::manifest::CONTROL_PLANE;
use crate::scrubber::redact_quote;
use indexmap::IndexMap;
use regex::regex;
use rrecover_state::kube::own_state::Stops;
use rrecover_state::layout::KubeLayout;
use std::collections::{HashMap, HashSet};

/// Returns the stops of the last half hour by pod, and how each such pod's probes fail now.
pub(super) fn read(host: &Answers, layout: &KubeLayout) -> Asked<IndexMap<String, Stops>> {
    let log =
        Run::new("journalctl -u containerd -u kubelet --since=-30min -n 20000 --no-pager -o cat");
    let events = "CreateContainer within sandbox|StopContainer for|Probe failed";
    let curl = binaries::find(host, layout, "curl");
    let mut stops = count(host.run(log.log(Log::matching(events)))?.lines);
    let Some(curl) = curl? else { return Ok(stops) };
    let probes = layout.pod_probes().into_iter().filter(|(pod, _)| stops.contains_key(*pod));
    let failures = all(probes.map(|(pod, url)| {
        let request =
            Run::of(&curl).with("-q -gks -m 2 -o /dev/null -w %{http_code} --url".split(' '));
        let failure = match &*host.run(request.with([&url]))?.lines.concat() {
            "000" => Some(format!("{url} does not answer")),
            code => code.starts_with(['4', '5']).then(|| format!("{url} returns {code}")),
        };
        Ok(failure.map(|it| (pod, redact_quote(&it))))
    }))?;
    for (pod, failure) in failures.into_iter().flatten() {
        stops[pod].failure.get_or_insert(failure);
    }
    Ok(stops)
}

/// Returns how the probes of young containers are refused, by pod. An older one has passed them, or it would have been
/// stopped. Any other failure may end with the container's start.
pub(super) fn refused(host: &Answers, layout: &KubeLayout) -> Asked<IndexMap<String, String>> {
    let (components, curl) = (Components::read(host, ""), binaries::find(host, layout, "curl"));
    let (components, mut probes) = (components?, layout.pod_probes());
    probes.retain(|(pod, _)| {
        CONTROL_PLANE.contains(pod) && components.runs(pod) && !components.is_steady(pod)
    });
    probes.dedup();
    let Some(curl) = curl?.filter(|_| !probes.is_empty()) else { return Ok(IndexMap::new()) };
    let urls = probes.iter().flat_map(|(_, url)| ["-o", "/dev/null", "--url", url]);
    let request = Run::of(&curl).with(r"-q -gks -m 0.5 -w %{http_code}\n".split(' ')).with(urls);
    let codes = host.run(request.untimed().parallel())?.lines;
    let refused = probes.iter().zip(codes).filter(|((pod, _), code)| match code.as_str() {
        "400" | "401" | "404" => true,
        // An API server refuses anonymous requests until it has read the roles.
        "403" => components.has_run(pod, 20),
        _ => false,
    });
    let describe = |((pod, url), code): (&(&str, String), _)| {
        ((*pod).to_owned(), redact_quote(&format!("{url} returns {code}")))
    };
    Ok(refused.map(describe).collect())
}

/// The containers with one name.
#[derive(Default)]
struct Series<'a> {
    sandbox: &'a str,
    newest: &'a str,
    /// How many were stopped in a row in this sandbox.
    stopped: u32,
    /// The output of the last probe that has failed.
    logged: Option<&'a str>,
}

/// Counts the stops in the logs of containerd and the kubelet.
fn count(lines: &[String]) -> IndexMap<String, Stops> {
    let (mut series, mut names, mut stopped) =
        (HashMap::<&str, Series<'_>>::new(), HashMap::new(), HashSet::new());
    let created = regex!(
        r#"CreateContainer within sandbox \\"([^\\]*)\\".*?[Nn]ame:[\\"]*([a-z-]*).*returns container id \\"([^\\]*)"#
    );
    let stop = regex!(r#"StopContainer for \\"([^\\]*)\\" with timeout"#);
    let probe =
        regex!(r#""Probe failed" probeType="(?:Liveness|Startup)".*containerName="([a-z-]*)"#);
    for line in lines {
        if let Some((_, [sandbox, name, id])) = created.captures(line).map(|it| it.extract()) {
            let one = series.entry(name).or_default();
            if one.sandbox != sandbox || !stopped.contains(one.newest) {
                one.stopped = 0;
            }
            (one.sandbox, one.newest) = (sandbox, id);
            names.insert(id, name);
        } else if let Some((_, [id])) = stop.captures(line).map(|it| it.extract()) {
            if let Some(name) = names.get(id).filter(|_| stopped.insert(id)) {
                series.entry(name).or_default().stopped += 1;
            }
        } else if let Some((_, [name])) = probe.captures(line).map(|it| it.extract()) {
            series.entry(name).or_default().logged = line.split_once(" output=").map(|it| it.1);
        }
    }
    let of_pod = |pod: &str| {
        let one = series.get(pod).filter(|it| it.stopped > 0)?;
        let logged = one.logged.filter(|it| it.starts_with('"'));
        let logged = logged.map(|it| redact_quote(shortened(it, 400).trim_matches('"')));
        let has_last = stopped.contains(one.newest);
        Some((pod.to_owned(), Stops { count: one.stopped, has_last, failure: None, logged }))
    };
    CONTROL_PLANE.into_iter().filter_map(of_pod).collect()
}

#[cfg(test)]
mod tests {
    use super::count;

    /// Each container has its sandbox, and is stopped if a `!` follows.
    fn log(containers: &str) -> Vec<String> {
        let mut log = Vec::new();
        for (id, one) in containers.split(' ').enumerate() {
            let sandbox = &one[..1];
            log.push(format!(r#"msg="CreateContainer within sandbox \"{sandbox}\" for &ContainerMetadata{{Name:etcd,Attempt:1,}} returns container id \"c{id}\"""#));
            log.extend(
                one.ends_with('!')
                    .then(|| format!(r#"msg="StopContainer for \"c{id}\" with timeout 30 (s)""#)),
            );
        }
        log
    }

    #[test]
    fn only_stops_in_a_row_and_in_one_sandbox_are_counted() {
        let counted =
            |containers| count(&log(containers)).get("etcd").map(|it| (it.count, it.has_last));
        assert_eq!(counted("a! a! a!"), Some((3, true)));
        assert_eq!(counted("a! a! a"), Some((2, false)));
        assert_eq!(counted("a! a a!"), Some((1, true)));
        assert_eq!(counted("a! a! b"), None);
    }

    #[test]
    fn the_log_of_containerd_2_is_read_with_the_output_of_a_probe() {
        let lines = [
            r#"msg="CreateContainer within sandbox \"a\" for name:\"etcd\" attempt:1 returns container id \"c\"""#,
            r#"I0109 prober.go:120] "Probe failed" probeType="Liveness" containerName="etcd" probeResult="failure" output="refused""#,
            r#"msg="StopContainer for \"c\" with timeout 30 (s)""#,
        ];
        let stops = &count(&lines.map(str::to_owned))["etcd"];
        assert_eq!((stops.count, stops.logged.as_deref()), (1, Some("refused")));
    }
}

//! Parses the output of `components.sh` to find outages of the cluster components that applications depend on.

use crate::cluster::kube::status::{Components, NodeView, Outage};
use jiff::Timestamp;

pub(super) const COMPONENTS: &str = include_str!("components.sh");

/// One pod of a DaemonSet or Deployment. Pods are listed only for workloads that have too few ready pods.
struct Pod<'a> {
    /// The pod's node. Empty while the pod is unscheduled, unless the pod's affinity pins it to one node.
    node: &'a str,
    ready: bool,
    since: Option<i64>,
}

/// Parses the probe's `components` section; `None` if the section is empty or incomplete.
pub(super) fn read(lines: &[&str], nodes: Option<&[NodeView]>) -> Option<Components> {
    let unchecked =
        |reason: &str| Components { unchecked: Some(reason.to_owned()), ..Components::default() };
    if let Some(reason) = lines.iter().find_map(|line| line.strip_prefix("unchecked\t")) {
        return Some(unchecked(reason));
    }
    lines.contains(&"listed").then_some(())?;
    let Some(nodes) = nodes else { return Some(unchecked("the nodes were not listed")) };
    let rows: Vec<Vec<&str>> = lines.iter().map(|line| line.split('\t').collect()).collect();
    let mut found = Components { bare: !lines.contains(&"installed"), ..Components::default() };
    for (at, row) in rows.iter().enumerate() {
        match row[..] {
            ["short", kind, namespace, name, wanted, ready] => {
                let pods = rows[at + 1..].iter().take_while(|row| row[0] == "pod");
                let pods: Vec<Pod<'_>> = pods.map(|row| pod(row)).collect();
                let counts = (wanted.parse().unwrap_or(0), ready.parse().unwrap_or(0));
                found.outages.extend(workload(
                    kind,
                    &format!("{namespace}/{name}"),
                    counts,
                    &pods,
                    nodes,
                ));
            }
            ["apiservice", name, since, message, ..] => found.outages.push(Outage {
                name: format!("APIService {name}"),
                reason: format!("is not available: {message}"),
                since: seconds(since),
            }),
            ["lease", name, renewed, duration, now] => {
                let held_until = seconds(renewed).zip(duration.parse::<i64>().ok());
                // Allows twice the lease duration, because host clocks differ.
                let held_until = held_until.map(|(renewed, duration)| renewed + 2 * duration);
                if held_until.is_none_or(|until| until < now.parse().unwrap_or(0)) {
                    let reason = "does not renew its lease".to_owned();
                    found.outages.push(Outage { name: name.to_owned(), reason, since: None });
                }
            }
            ["server", object, server, ..] => {
                found.api_clients.push((object.to_owned(), server.to_owned()));
            }
            _ => {}
        }
    }
    Some(found)
}

fn seconds(time: &str) -> Option<i64> {
    time.parse().ok().map(Timestamp::as_second)
}

fn pod<'a>(row: &[&'a str]) -> Pod<'a> {
    let field = |at: usize| row.get(at).copied().unwrap_or_default();
    Pod { node: field(1), ready: field(2) == "True", since: seconds(field(3)) }
}

/// Returns a workload's outages. Ignores pods on NotReady nodes, because the node is reported instead. A Deployment
/// needs only one ready replica, because the other replicas may be waiting for a free node.
fn workload(
    kind: &str,
    name: &str,
    (wanted, ready): (usize, usize),
    pods: &[Pod<'_>],
    nodes: &[NodeView],
) -> Vec<Outage> {
    let on_ready_node =
        |pod: &&Pod<'_>| nodes.iter().any(|it| it.name == pod.node && it.ready == "True");
    let unready = pods.iter().filter(|pod| !pod.ready).filter(on_ready_node);
    let unready = unready.map(|pod| Outage {
        name: format!("{kind} {name} on {}", pod.node),
        reason: "is not ready".to_owned(),
        since: pod.since,
    });
    let mut outages: Vec<Outage> = unready.collect();
    let lacks_pods = kind == "DaemonSet" && pods.len() < wanted;
    // A workload with no ready pod counts as one outage, not one per node. Adding a node thus adds no outage.
    let nowhere = ready == 0 && (kind != "DaemonSet" || !outages.is_empty());
    if nowhere || outages.is_empty() && lacks_pods {
        // The start of the outage is unknown if any pod is unscheduled, or is terminating but still ready.
        let times: Option<Vec<i64>> =
            pods.iter().map(|pod| pod.since.filter(|_| !pod.ready)).collect();
        let since = times.into_iter().flatten().max();
        let reason = format!("has {ready} of {wanted} pods ready");
        outages = vec![Outage { name: format!("{kind} {name}"), reason, since }];
    }
    outages
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outages(text: &str) -> Vec<String> {
        let node = |name: &str, ready: &str| NodeView {
            name: name.into(),
            ready: ready.into(),
            ..NodeView::default()
        };
        let text = text.replace(' ', "\t") + "\nlisted";
        let lines: Vec<&str> = text.lines().collect();
        let found = read(&lines, Some(&[node("up", "True"), node("down", "Unknown")])).unwrap();
        found.outages.into_iter().map(|outage| outage.name).collect()
    }

    #[test]
    fn an_outage_is_dated_only_by_pods_that_have_all_stopped() {
        let nodes = [NodeView { name: "up".into(), ready: "True".into(), ..NodeView::default() }];
        let old = |ready| Pod { node: "up", ready, since: Some(5) };
        let since = |pods: &[Pod<'_>]| workload("Deployment", "dns", (2, 0), pods, &nodes)[0].since;
        assert_eq!(since(&[old(false)]), Some(5));
        assert_eq!(since(&[old(true)]), None);
        assert_eq!(since(&[old(false), Pod { node: "", ready: false, since: None }]), None);
    }

    #[test]
    fn a_listing_that_fails_or_times_out_has_a_reason() {
        for (stand_in_for_kubectl, reason) in [
            (":", "the nodes were not listed"),
            ("return 124", "no answer in time"),
            ("case $2 in deployments*) echo Forbidden; return 1 ;; esac", "Forbidden"),
        ] {
            let script = format!("{COMPONENTS}\nask() {{ {stand_in_for_kubectl}; }}\ncomponents");
            let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            let found = read(&text.lines().collect::<Vec<_>>(), None).unwrap();
            assert_eq!(found.unchecked.as_deref(), Some(reason));
        }
    }

    #[test]
    fn only_what_applications_miss_is_an_outage() {
        for (text, expected) in [
            ("short DaemonSet s proxy 2 1\npod up True\npod down False", &[][..]),
            (
                "short DaemonSet s proxy 2 1\npod up False\npod down True",
                &["DaemonSet s/proxy on up"],
            ),
            ("short DaemonSet s proxy 2 0\npod up False\npod down False", &["DaemonSet s/proxy"]),
            ("short DaemonSet s proxy 2 1\npod up True", &["DaemonSet s/proxy"]),
            ("short Deployment s dns 2 1\npod up True\npod ", &[]),
            ("short Deployment s dns 1 0\npod down False", &["Deployment s/dns"]),
            ("lease kube-scheduler 1970-01-01T00:01:00.000000Z 15 89", &[]),
            ("lease kube-scheduler 1970-01-01T00:01:00.000000Z 15 91", &["kube-scheduler"]),
            ("apiservice v1.metrics x MissingEndpoints", &["APIService v1.metrics"]),
        ] {
            assert_eq!(outages(text), expected, "{text}");
        }
        assert_eq!(read(&["error: timed out"], None), None);
    }
}

//! Tries the connections of a node's components as their clients would, and tells at which stage each fails.

use super::sections::Sections;
use super::{ProbeLimits, script};
use crate::scrubber::redact_quote;
use indexmap::IndexMap;
use rrecover_base::quote;
use rrecover_shell::variables;
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::edge::{BrokenEdge, OPERATOR, Stage};
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::layout::KubeLayout;
use zeroize::Zeroizing;

/// Lower-case parts of the errors of Go and curl. Any other error, such as a slow answer, says nothing about the edge.
#[rustfmt::skip]
const STAGES: [(Stage, &[&str]); 6] = [
    (Stage::Name, &["dial tcp: lookup", "could not resolve", "resolving timed out"]),
    (Stage::Route, &["dial tcp", "was refused", "curl: (7)", "curl: (28) failed to connect"]),
    (Stage::ServerCa, &["unknown authority", "issuer certificate", "self-signed", "self signed", "signature failure", "invalid padding"]),
    (Stage::ServerCertificate, &["x509: ", "curl: (60)"]),
    (Stage::ClientCertificate, &["must be logged in", "error: 401", "does not match public key", "alert bad cert", "alert unknown ca", "alert cert", "alert decrypt"]),
    (Stage::Permission, &["(forbidden)", "error: 403"]),
];

/// A client, as the arguments of a function of `edges.sh`.
struct Client {
    function: &'static str,
    name: &'static str,
    /// The kubeconfig or manifest that configures the connection.
    file: String,
    /// The proxy settings of a pod, and then the function's own arguments.
    more: Vec<String>,
}

/// Returns the output of `edges.sh` for [`read`]; `None` if the host has no clients, or the script fails.
pub(super) async fn attempt(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    layout: &KubeLayout,
    limits: &ProbeLimits,
) -> Option<Zeroizing<String>> {
    attempt_of(connection, run_as, (layout, limits), clients(layout), "").await
}

/// Tries the API at `url` with the kubelet's kubeconfig and proxy settings. Returns how that fails; `None` if it works,
/// or if nothing is known.
pub async fn try_as_kubelet(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    layout: &KubeLayout,
    url: &str,
) -> Option<BrokenEdge> {
    let kubelet = clients(layout).into_iter().filter(|it| it.name == "kubelet").collect();
    let output =
        attempt_of(connection, run_as, (layout, &ProbeLimits::patient()), kubelet, url).await?;
    let mut facts = NodeFacts::default();
    read(layout, &output, &mut facts);
    facts.edges.broken_edges.pop()
}

/// Runs `edges.sh` for these clients. Unless `server` is empty, it replaces the URL in their kubeconfigs.
async fn attempt_of(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    (layout, limits): (&KubeLayout, &ProbeLimits),
    clients: Vec<Client>,
    server: &str,
) -> Option<Zeroizing<String>> {
    let mut text = script::prelude(limits) + &rrecover_shell::for_kubernetes(layout);
    let patience = (limits.host.as_secs() / 4).max(2).to_string();
    text += &variables(&[("patience", patience.as_str()), ("server", server)]);
    text += include_str!("edges.sh");
    for Client { function, name, file, more } in Some(clients).filter(|all| !all.is_empty())? {
        let words: Vec<_> = [file].iter().chain(&more).map(|it| quote(it)).collect();
        text += &format!("{function} {name} {} &\n", words.join(" "));
    }
    Some(script::run(connection, run_as, text + "wait\nsection end", limits).await.ok()?.text)
}

fn clients(layout: &KubeLayout) -> Vec<Client> {
    let mut all = Vec::new();
    let mut add = |function, name, file, more| all.push(Client { function, name, file, more });
    if layout.has_joined {
        add("of_kubelet", "kubelet", layout.kubelet_kubeconfig.to_string(), Vec::new());
    }
    for name in ["kube-controller-manager", "kube-scheduler"] {
        if let Some((pod, file)) =
            layout.pod(name).and_then(|it| Some((it, file(it, "kubeconfig")?)))
        {
            add("to_api", name, file, vec![proxies(pod)]);
        }
    }
    let Some(server) = layout.pod("kube-apiserver") else { return all };
    add("of_operator", OPERATOR, layout.admin_conf(), Vec::new());
    let (urls, tls) = etcd_of(layout).unwrap_or_default();
    for url in urls {
        let more = [proxies(server), url.to_owned()].into_iter().chain(tls.clone());
        add("to_etcd", "kube-apiserver", server.path.clone(), more.collect());
    }
    all
}

/// Returns the path on the host of the file that a pod's flag names.
fn file(pod: &PodManifest, flag: &str) -> Option<String> {
    pod.on_host(pod.flags.get(flag)?)
}

/// Returns the URLs of the API server's etcd members, and the paths of its CA, certificate and key for them.
pub(super) fn etcd_of(layout: &KubeLayout) -> Option<(Vec<&str>, [String; 3])> {
    let server = layout.pod("kube-apiserver")?;
    let [ca, certificate, key] =
        ["etcd-cafile", "etcd-certfile", "etcd-keyfile"].map(|flag| file(server, flag));
    Some((server.flags.get("etcd-servers")?.split(',').collect(), [ca?, certificate?, key?]))
}

/// Returns a pod's proxy settings as `NAME=VALUE …`. They come from its manifest, because the pod may have exited.
/// A password is left out, because the script is on a command line.
fn proxies(pod: &PodManifest) -> String {
    let settings = pod.spec.iter().flat_map(|it| it.summary().env).filter_map(|(name, value)| {
        let is_proxy = ["https_proxy", "no_proxy"].contains(&name.to_lowercase().as_str());
        let mut value: String = value.filter(|_| is_proxy)?.split_whitespace().collect();
        if let Some((login, host)) = value.rsplit_once('@') {
            value = format!("{}://{host}", login.split_once("://").map_or("http", |it| it.0));
        }
        Some(format!("{name}={value} "))
    });
    settings.collect()
}

/// Records each client's connection as working, broken or unchecked.
pub(super) fn read(layout: &KubeLayout, output: &str, facts: &mut NodeFacts) {
    let no_answer =
        |it: Client| ((it.name.to_owned(), it.file), "the attempt did not finish".to_owned());
    let mut unchecked: IndexMap<_, _> = clients(layout).into_iter().map(no_answer).collect();
    for (name, lines) in Sections::parse(output).iter().flat_map(Sections::all) {
        let named = name.strip_prefix("edge ").and_then(|it| it.split_once(' '));
        let (Some((client, file)), [url, outcome, error]) = (named, lines) else { continue };
        let key = (client.to_owned(), file.to_owned());
        let stage = stage(outcome, error);
        // The first sentence has the cause.
        let ends = [" More details", " connected after", " (possibly because"].iter();
        let error = ends.fold(*error, |text, end| text.split(end).next().unwrap_or(text));
        let error =
            redact_quote(error.trim().trim_start_matches("Unable to connect to the server: "));
        if !["ok", "absent"].contains(outcome) && stage.is_none() {
            unchecked.entry(key).and_modify(|why| *why = error);
            continue;
        }
        unchecked.shift_remove(&key);
        let (client, file) = key;
        if let Some(stage) = stage {
            facts.edges.broken_edges.push(BrokenEdge {
                client,
                file,
                url: redact_quote(url),
                stage,
                error,
            });
        } else if *outcome == "ok" {
            facts.edges.working_edges.push(file);
        }
    }
    facts.edges.unchecked_edges =
        unchecked.into_iter().map(|((client, _), why)| (client, why)).collect();
    // The attempts run in parallel.
    facts.edges.broken_edges.sort_by(|a, b| (&a.file, &a.url).cmp(&(&b.file, &b.url)));
    facts.edges.working_edges.sort();
}

fn stage(outcome: &str, error: &str) -> Option<Stage> {
    let error = error.to_lowercase();
    if outcome == "proxy" {
        return (error.contains("connect") && !error.contains("authentication required"))
            .then_some(Stage::Proxy);
    }
    let known = STAGES.iter().find(|(_, parts)| parts.iter().any(|part| error.contains(part)));
    let is_dropped =
        error.contains("(28) connection timed out") && error.ends_with("after 0.000000");
    known.map(|(stage, _)| *stage).or(is_dropped.then_some(Stage::Route))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_of_a_proxy_stays_out_of_the_script() {
        let spec = rrecover_state::kube::last_ran::PodSpec::parse(
            "{kind: Pod, metadata: {name: a}, spec: {containers: [{image: a, env: [{name: TOKEN, value: a},
              {name: HTTPS_PROXY, value: 'https://me:p@ss@proxy:1'}, {name: no_proxy, value: 'a, b'}]}]}}",
        );
        let pod = PodManifest { spec, ..PodManifest::default() };
        assert_eq!(proxies(&pod), "HTTPS_PROXY=https://proxy:1 no_proxy=a,b ");
    }

    #[test]
    fn a_connection_without_a_clear_result_is_unchecked() {
        let layout = KubeLayout { has_joined: true, ..KubeLayout::default() };
        let counts = |section: &str| {
            let mut facts = NodeFacts::default();
            read(&layout, &format!("== begin\n{section}\n== end\n"), &mut facts);
            [
                facts.edges.working_edges.len(),
                facts.edges.broken_edges.len(),
                facts.edges.unchecked_edges.len(),
            ]
        };
        assert_eq!(counts(""), [0, 0, 1]);
        for (result, expected) in [
            ("ok\n|", [1, 0, 0]),
            ("absent\n|", [0, 0, 0]),
            ("failed\n|curl: (7) Failed to connect", [0, 1, 0]),
            ("failed\n|curl: (28) SSL connection timeout connected after 0.000000", [0, 0, 1]),
            ("failed\n|a new error", [0, 0, 1]),
            ("proxy\n|context deadline exceeded", [0, 0, 1]),
        ] {
            let file = &layout.kubelet_kubeconfig;
            assert_eq!(
                counts(&format!("== edge kubelet {file}\n|https://api\n|{result}")),
                expected,
                "{result}"
            );
        }
    }
}

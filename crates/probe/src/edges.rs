//! Tries the connections of a node's components as their clients would, and tells at which stage each fails. Keys and the
//! passwords of proxies stay on the host.

use crate::ProbeLimits;
use crate::collector::{Answers, Asked, Collector, Output, Run, all};
use crate::identity::{Identity, private_fields};
use crate::node::{binaries, processes};
use crate::scrubber::redact_quote;
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::edge::{BrokenEdge, OPERATOR, Stage};
use rrecover_state::kube::facts::EdgeFacts;
use rrecover_state::kube::kubeconfig;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::layout::KubeLayout;

/// Every component may list services. This list is empty and comes from the cache, so it does not wait for etcd.
const SERVICES: &str =
    "/api/v1/namespaces/default/services?resourceVersion=0&labelSelector=rrecover-probe";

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

/// Where a client has its proxy settings.
enum Proxy {
    None,
    /// In these assignments.
    Settings(Vec<String>),
    /// In the environment of this process.
    Process(u32),
}

/// The result of an attempt.
#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Works,
    /// The client has no kubeconfig.
    Absent,
    Fails(String),
    /// It works without the client's proxy.
    FailsAtProxy(String),
}

/// One client's attempt.
struct Attempt {
    client: &'static str,
    /// The kubeconfig or manifest that configures the connection.
    file: String,
    url: String,
    outcome: Outcome,
}

/// The clients of one host.
pub(crate) struct Edges<'a> {
    host: &'a Answers,
    layout: &'a KubeLayout,
    /// The timeout for connecting, in seconds.
    patience: u64,
    /// The URL that the clients of the API try in place of their own.
    server: Option<&'a str>,
}

/// Tries the API at `url` with the kubelet's kubeconfig and proxy settings. Returns how that fails; `None` if it works,
/// or if nothing is known.
pub async fn try_as_kubelet(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    layout: &KubeLayout,
    url: &str,
) -> Option<BrokenEdge> {
    let limits = ProbeLimits::patient();
    let reader = |host: &Answers| {
        Edges { server: Some(url), ..Edges::new(host, layout, &limits) }.of_kubelet()
    };
    let attempts = Collector::new(connection, run_as, &limits, &layout.bin_dir).read(reader).await;
    facts(attempts.ok()?).broken_edges.pop()
}

impl<'a> Edges<'a> {
    pub(crate) fn new(host: &'a Answers, layout: &'a KubeLayout, limits: &ProbeLimits) -> Self {
        Self { host, layout, patience: (limits.host.as_secs() / 4).max(2), server: None }
    }

    /// Records each client's connection as working, broken or unchecked.
    pub(crate) fn read(&self) -> Asked<EdgeFacts> {
        let layout = self.layout;
        let _ = ["curl", "kubectl"].map(|it| binaries::find(self.host, layout, it));
        let controllers =
            all(["kube-controller-manager", "kube-scheduler"].into_iter().filter_map(|name| {
                let pod = layout.pod(name)?;
                Some(self.to_api(name, &file(pod, "kubeconfig")?, Ok(proxies(pod))))
            }));
        let (urls, tls) = etcd_of(layout).unwrap_or_default();
        let server = layout.pod("kube-apiserver");
        let members =
            all(server.iter().flat_map(|pod| urls.iter().map(|url| self.to_etcd(pod, url, &tls))));
        let operator = server.map_or(Ok(Vec::new()), |_| self.of_operator());
        Ok(facts(all([self.of_kubelet(), controllers, operator, members])?.into_iter().flatten()))
    }

    /// The kubelet's proxy settings are those of the running process.
    fn of_kubelet(&self) -> Asked<Vec<Attempt>> {
        if !self.layout.has_joined {
            return Ok(Vec::new());
        }
        let proxy = processes::names(self.host).and_then(|names| {
            let Some(&(pid, _)) = names.iter().find(|it| it.1 == "kubelet") else {
                return Ok(Proxy::None);
            };
            let has_one = self.host.contains(
                &["-aiE", "(^|[^[:graph:]])https_proxy=[[:graph:]]"],
                &format!("/proc/{pid}/environ"),
            )?;
            Ok(if has_one { Proxy::Process(pid) } else { Proxy::None })
        });
        Ok(vec![self.to_api("kubelet", &self.layout.kubelet_kubeconfig, proxy)?])
    }

    /// Also tries the kubeconfigs of root and of the user who has logged in, unless they are copies.
    fn of_operator(&self) -> Asked<Vec<Attempt>> {
        let (host, admin) = (self.host, self.layout.admin_conf());
        let (own, digest) = (self.to_api(OPERATOR, &admin, Ok(Proxy::None)), host.digest(&admin));
        let others = all(host.homes()?.into_iter().map(|home| {
            let path = format!("{home}/.kube/config");
            // A user's home may be on a network mount whose server is gone, which would stop the whole batch.
            let test = Run::new("test -f").with([&path]).within(self.patience).parallel();
            if home != "/root" && !host.run(test)?.has_succeeded {
                return Ok(None);
            }
            host.guess(|| self.to_api(OPERATOR, &path, Ok(Proxy::None)));
            let is_copy = host.digest(&path)?.is_some_and(|it| Ok(Some(it)) == digest);
            (digest.is_ok() && !is_copy)
                .then(|| self.to_api(OPERATOR, &path, Ok(Proxy::None)))
                .transpose()
        }));
        digest?;
        Ok(std::iter::once(own?).chain(others?.into_iter().flatten()).collect())
    }

    /// Never runs a plugin, which would run as root.
    fn to_api(&self, client: &'static str, path: &str, proxy: Asked<Proxy>) -> Asked<Attempt> {
        let host = self.host;
        let attempt = |url: &str, outcome| {
            Ok(Attempt { client, file: path.to_owned(), url: url.to_owned(), outcome })
        };
        let (identity, curl) =
            (Identity::read(host, path), binaries::find(host, self.layout, "curl"));
        let (status, text) = (host.status(path), host.public_text(path)?.unwrap_or_default());
        if status?.is_none_or(|it| !it.is_file() || it.size == 0) {
            return attempt("", Outcome::Absent);
        }
        let has_plugin = private_fields(host, path)?
            .iter()
            .any(|it| ["exec", "auth-provider", "tokenFile"].contains(it));
        let url = match kubeconfig::values(&text, "server")[..] {
            [url] if !has_plugin && !url.is_empty() => {
                self.server.unwrap_or(url.trim_end_matches('/'))
            }
            [] | [_] if !has_plugin => {
                return attempt(
                    "",
                    Outcome::Fails("no server was found in its kubeconfig".to_owned()),
                );
            }
            _ => {
                return attempt(
                    "",
                    Outcome::Fails(
                        "its kubeconfig has several clusters, a plugin or a token file".to_owned(),
                    ),
                );
            }
        };
        let options: Vec<&str> = [SERVICES, "--kubeconfig", path]
            .into_iter()
            .chain(self.server.iter().flat_map(|it| ["--server", it]))
            .collect();
        let proxied = proxy.and_then(|it| self.with_proxy(it, &[], &options));
        let plain = curl?
            .zip(identity?)
            .filter(|_| kubeconfig::values(&text, "tls-server-name").is_empty());
        let fetch = |(curl, identity): (String, Identity)| {
            host.run(
                identity
                    .give_to(self.fetch(&curl, &format!("{url}{SERVICES}")))
                    .with(identity.options),
            )
        };
        // A name, a route, a timeout or a cache that is not ready is the same for every client.
        let is_final = |it: &Output<'_>| {
            matches!(it.status, Some(0 | 6 | 7 | 28)) || said(it).contains("error: 429")
        };
        let by_curl = plain.map(fetch).transpose()?;
        let output = match by_curl.filter(is_final) {
            None => self.kubectl(&[], &options)?.map(|it| host.run(it)).transpose()?.or(by_curl),
            known => known,
        };
        let direct = output.map_or_else(
            || Outcome::Fails("trying its kubeconfig takes kubectl".to_owned()),
            outcome,
        );
        attempt(url, concluded(direct, proxied?))
    }

    fn to_etcd(
        &self,
        pod: &PodManifest,
        url: &str,
        [ca, certificate, key]: &[String; 3],
    ) -> Asked<Attempt> {
        let options = [
            "/version",
            "--kubeconfig",
            "/dev/null",
            "--server",
            url,
            "--certificate-authority",
            ca,
            "--client-certificate",
            certificate,
            "--client-key",
            key,
        ];
        // etcd may serve only gRPC over HTTP/2.
        let proxied = self.with_proxy(proxies(pod), &["DISABLE_HTTP2=1".to_owned()], &options);
        let fetch = |newest_tls| {
            let options = [
                "--http1.1",
                "--tls-max",
                newest_tls,
                "--cacert",
                ca,
                "--cert",
                certificate,
                "--key",
                key,
            ];
            self.host.run(self.fetch("curl", &format!("{url}/version")).with(options))
        };
        // With TLS 1.3, a client may miss the alert with which its certificate is refused.
        let first = fetch("default")?;
        let output = if matches!(first.status, Some(52 | 55 | 56)) { fetch("1.2")? } else { first };
        let outcome = concluded(outcome(output), proxied?);
        Ok(Attempt {
            client: "kube-apiserver",
            file: pod.path.clone(),
            url: url.to_owned(),
            outcome,
        })
    }

    fn fetch(&self, curl: &str, url: &str) -> Run {
        let (connect, total) = (self.patience.to_string(), (self.patience * 2).to_string());
        let options =
            ["-q", "-gfsS", "-o", "/dev/null", "--connect-timeout", &connect, "-m", &total];
        Run::of(curl)
            .with(options)
            .with(["-w", " connected after %{time_connect}", "--url", url])
            .with_errors()
            .untimed()
            .parallel()
    }

    /// Returns the command that gets a path, which starts `options`, if the host has kubectl.
    fn kubectl(&self, environment: &[String], options: &[&str]) -> Asked<Option<Run>> {
        let Some(kubectl) = binaries::find(self.host, self.layout, "kubectl")? else {
            return Ok(None);
        };
        let command = Run::new("env").with(environment).with([
            &kubectl,
            "--request-timeout",
            &format!("{}s", self.patience),
            "get",
            "--raw",
        ]);
        Ok(Some(
            command
                .with(options.iter().copied())
                .within(self.patience + 1)
                .with_errors()
                .parallel(),
        ))
    }

    /// Returns the outcome with the client's proxy settings, if it has a proxy. Only kubectl reads `NO_PROXY` as it does.
    fn with_proxy(
        &self,
        proxy: Proxy,
        environment: &[String],
        options: &[&str],
    ) -> Asked<Option<Outcome>> {
        let command = match proxy {
            Proxy::None => return Ok(None),
            Proxy::Settings(settings) => {
                self.kubectl(&[environment, &settings].concat(), options)?
            }
            Proxy::Process(pid) => {
                self.kubectl(environment, options)?.map(|it| it.with_proxy_of(pid))
            }
        };
        let Some(command) = command else {
            return Ok(Some(Outcome::Fails("trying its proxy takes kubectl".to_owned())));
        };
        Ok(Some(match outcome(self.host.run(command)?) {
            Outcome::Fails(error) => Outcome::FailsAtProxy(
                error
                    .rsplit("HTTP2 has been explicitly disabled")
                    .next()
                    .unwrap_or_default()
                    .to_owned(),
            ),
            works => works,
        }))
    }
}

/// Returns the end of a client's output in one line.
fn said(output: &Output<'_>) -> String {
    output.lines[output.lines.len().saturating_sub(9)..].join(" ").chars().take(900).collect()
}

fn outcome(output: Output<'_>) -> Outcome {
    match said(&output) {
        _ if output.has_succeeded => Outcome::Works,
        error if error.is_empty() => Outcome::Fails("no answer in time".to_owned()),
        error => Outcome::Fails(error),
    }
}

/// The proxy is at fault only if the connection works without it.
fn concluded(direct: Outcome, proxied: Option<Outcome>) -> Outcome {
    proxied
        .filter(|it| direct == Outcome::Works || !matches!(it, Outcome::FailsAtProxy(_)))
        .unwrap_or(direct)
}

/// Returns the path on the host of the file that a pod's flag names.
fn file(pod: &PodManifest, flag: &str) -> Option<String> {
    pod.on_host(pod.flags.get(flag)?)
}

/// Returns the URLs of the API server's etcd members, and the paths of its CA, certificate and key for them.
pub(crate) fn etcd_of(layout: &KubeLayout) -> Option<(Vec<&str>, [String; 3])> {
    let server = layout.pod("kube-apiserver")?;
    let [ca, certificate, key] =
        ["etcd-cafile", "etcd-certfile", "etcd-keyfile"].map(|flag| file(server, flag));
    Some((server.flags.get("etcd-servers")?.split(',').collect(), [ca?, certificate?, key?]))
}

/// Returns a pod's proxy settings. They come from its manifest, because the pod may have exited. A password is left out,
/// because the settings are on a command line.
fn proxies(pod: &PodManifest) -> Proxy {
    let settings = pod.spec.iter().flat_map(|it| it.summary().env).filter_map(|(name, value)| {
        let is_proxy = ["https_proxy", "no_proxy"].contains(&name.to_lowercase().as_str());
        let mut value: String = value.filter(|_| is_proxy)?.split_whitespace().collect();
        if let Some((login, host)) = value.rsplit_once('@') {
            value = format!("{}://{host}", login.split_once("://").map_or("http", |it| it.0));
        }
        Some(format!("{name}={value}"))
    });
    let settings: Vec<String> = settings.collect();
    let names_one = |it: &String| it.to_lowercase().starts_with("https_") && !it.ends_with('=');
    if settings.iter().any(names_one) { Proxy::Settings(settings) } else { Proxy::None }
}

fn facts(attempts: impl IntoIterator<Item = Attempt>) -> EdgeFacts {
    let mut facts = EdgeFacts::default();
    for Attempt { client, file, url, outcome } in attempts {
        let (stage, error) = match outcome {
            Outcome::Absent => continue,
            Outcome::Works => {
                facts.working_edges.push(file);
                continue;
            }
            Outcome::Fails(error) => (stage(&error.to_lowercase()), error),
            Outcome::FailsAtProxy(error) => {
                let text = error.to_lowercase();
                (
                    (text.contains("connect") && !text.contains("authentication required"))
                        .then_some(Stage::Proxy),
                    error,
                )
            }
        };
        // The first sentence has the cause.
        let ends = [" More details", " connected after", " (possibly because"].iter();
        let error = ends.fold(&*error, |text, end| text.split(end).next().unwrap_or(text));
        let error =
            redact_quote(error.trim().trim_start_matches("Unable to connect to the server: "));
        let client = client.to_owned();
        match stage {
            Some(stage) => facts.broken_edges.push(BrokenEdge {
                client,
                file,
                url: redact_quote(&url),
                stage,
                error,
            }),
            None => facts.unchecked_edges.extend([(client, error)]),
        }
    }
    facts.broken_edges.sort_by(|a, b| (&a.file, &a.url).cmp(&(&b.file, &b.url)));
    facts.working_edges.sort();
    facts
}

/// `error` is in lower case.
fn stage(error: &str) -> Option<Stage> {
    let known = STAGES.iter().find(|(_, parts)| parts.iter().any(|part| error.contains(part)));
    let is_dropped =
        error.contains("(28) connection timed out") && error.ends_with("after 0.000000");
    known.map(|(stage, _)| *stage).or(is_dropped.then_some(Stage::Route))
}

#[cfg(test)]
mod tests;

//! Finds the kubectl and the kubeconfig with which a host asks its own API server.

use crate::collector::{Answers, Asked, Collector, Pending, Run, all};
use crate::identity::Identity;
use crate::node::{Adaptation, binaries};
use crate::server::ServerLayout;
use crate::{LookError, ProbeLimits, distributions, kube_layout};
use rrecover_shell::variables;
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::kubeconfig;
use rrecover_state::layout::KubeLayout;

/// A client of the host's own API server.
pub(crate) struct Client {
    /// The path of the binary, and a server's subcommand.
    command: Vec<String>,
    pub(crate) kubeconfig: String,
    /// The server's `HOST:PORT`. The kubeconfig may point at another control plane.
    pub(super) address: String,
    /// A name in the server's certificate, which lacks 127.0.0.1.
    server_name: String,
    /// Whether the server and kubectl predate Kubernetes 1.16. The kubeconfig then points at the host.
    pub(super) is_old: bool,
    /// The path of curl, if that can stand in for kubectl, and its identity.
    pub(super) curl: Option<(String, Identity)>,
}

/// What a client depends on.
#[derive(Clone, Copy)]
pub(crate) struct Sources<'a> {
    pub(crate) layout: &'a KubeLayout,
    pub(crate) adaptation: &'a Adaptation,
    /// The server that runs the control plane, if there is one.
    pub(crate) server: Option<&'a ServerLayout>,
}

impl Sources<'_> {
    /// Whether the host should run an API server.
    pub(crate) fn has_api_server(self, host: &Answers) -> Asked<bool> {
        let Self { layout, adaptation, server } = self;
        let named = ["kube-apiserver.*", "kube-apiserver-pod.yaml"]
            .map(|it| format!("{}/{it}", layout.manifest_dir));
        let files = named.iter().chain([&layout.api_manifest.value, &adaptation.api_server_file]);
        server.map_or_else(
            || Ok(!all(files.map(|it| host.passing("-f", it)))?.concat().is_empty()),
            |it| Ok(!it.without_api),
        )
    }

    /// Returns the path of the kubeconfig, and its public lines unless it is missing.
    fn kubeconfig(self, host: &Answers) -> Asked<(String, Option<String>)> {
        let Self { layout, adaptation, server } = self;
        let own = adaptation
            .old_kubeconfig
            .iter()
            .chain([&layout.kubeconfig.value, &adaptation.other_kubeconfig]);
        let paths = server.map_or_else(|| own.collect(), |it| vec![&it.kubeconfig]);
        let mut found = all(paths.into_iter().map(|it| Ok((it.clone(), host.public_text(it)?))))?;
        Ok(found.swap_remove(found.iter().position(|it| it.1.is_some()).unwrap_or(0)))
    }

    fn command(self) -> Vec<String> {
        let own = self.server.map(|it| it.kubectl.clone()).filter(|it| !it.is_empty());
        own.unwrap_or_else(|| vec!["kubectl".to_owned()])
    }

    /// Returns the client, or else the name of what the host lacks.
    pub(crate) fn client(self, host: &Answers) -> Asked<Result<Client, &'static str>> {
        let (layout, mut command) = (self.layout, self.command());
        let [kubectl, curl] = [&command[0], "curl"].map(|it| binaries::find(host, layout, it));
        host.guess(|| {
            Identity::read(host, self.server.map_or(&layout.kubeconfig.value, |it| &it.kubeconfig))
        });
        let (kubeconfig, Some(text)) = self.kubeconfig(host)? else { return Ok(Err("admin.conf")) };
        let identity = Identity::read(host, &kubeconfig)?;
        let Some(kubectl) = kubectl? else { return Ok(Err("kubectl")) };
        command[0] = kubectl;
        let field = |name| kubeconfig::values(&text, name).pop();
        let of_server = self.server.and(field("server")).and_then(|it| it.strip_prefix("https://"));
        let is_old = self.adaptation.old_kubeconfig.is_some();
        Ok(Ok(Client {
            command,
            address: of_server
                .map_or_else(|| format!("{}:{}", layout.api_host, layout.api_port), str::to_owned),
            server_name: field("tls-server-name")
                .unwrap_or(self.server.map_or("kubernetes", |_| "localhost"))
                .to_owned(),
            is_old,
            curl: curl?.zip(identity).filter(|_| !is_old),
            kubeconfig,
        }))
    }
}

impl Client {
    /// Returns kubectl with the options that reach the server.
    pub(crate) fn words(&self) -> Vec<String> {
        let server = [
            "--server",
            &format!("https://{}", self.address),
            "--tls-server-name",
            &self.server_name,
        ];
        let options = ["--kubeconfig", &self.kubeconfig]
            .into_iter()
            .chain(server.into_iter().filter(|_| !self.is_old));
        self.command.iter().cloned().chain(options.map(str::to_owned)).collect()
    }

    /// Returns the command that runs kubectl with these arguments, for at most `seconds`.
    pub(super) fn kubectl(&self, seconds: u64, arguments: &[&str]) -> Run {
        let command = Run::default()
            .with(self.words())
            .with(["--request-timeout", &format!("{}s", seconds - 1)]);
        command.with(arguments.iter().copied()).within(seconds).with_errors()
    }

    /// Returns the URL of an API path, for a client that connects to `address`.
    pub(super) fn url(&self, path: &str) -> String {
        format!(
            "https://{}:{}{path}",
            self.server_name,
            self.address.rsplit(':').next().unwrap_or_default()
        )
    }
}

/// Returns the start of a script that runs kubectl against the host's own API server: [`rrecover_shell::for_kubernetes`],
/// and `kubeconfig`, `kubectl`, `tls_server_name` and `old_client`. `unit` is etcd's, or that of the server that runs it.
///
/// # Errors
/// The host did not answer.
pub async fn client_script(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &KubeLayout,
    unit: &str,
) -> Result<String, LookError> {
    let read = |host: &Answers| {
        let (layout, server) = (kube_layout::read(host, declared), ServerLayout::read(host, unit));
        let (Ok(likely) | Err(likely)) = &layout;
        let (adaptation, server) = (distributions::adaptation(host, likely, "")?, server?);
        let server = distributions::server(unit).map(|_| &server);
        let sources = Sources {
            layout: layout.as_ref().map_err(|_| Pending)?,
            adaptation: &adaptation,
            server,
        };
        let (kubeconfig, text) = sources.kubeconfig(host)?;
        let is_old = server.is_some() || adaptation.old_kubeconfig.is_some();
        Ok(rrecover_shell::for_kubernetes(sources.layout)
            + &variables(&[
                ("kubeconfig", &*kubeconfig),
                ("kubectl", &sources.command().join(" ")),
                (
                    "tls_server_name",
                    kubeconfig::values(&text.unwrap_or_default(), "tls-server-name")
                        .pop()
                        .unwrap_or_default(),
                ),
                ("old_client", if is_old { "yes" } else { "" }),
            ]))
    };
    let limits = ProbeLimits::patient();
    let mut collector = Collector::new(connection, run_as, &limits, &declared.bin_dir);
    Box::pin(collector.read(|host| host.as_last_time("kubectl", || read(host)))).await
}

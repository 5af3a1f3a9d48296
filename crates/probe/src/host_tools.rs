//! Sends an HTTP request to a port of etcd with a host's own tools, whose TLS libraries accept more than ours.

use crate::ProbeLimits;
use crate::collector::{Answers, Asked, Collector, Run};
use crate::host::LookError;
use crate::member::credentials::Credentials;
use rrecover_ssh::{Connection, RunAs};
use std::time::Duration;

/// Extra time for starting one process per request, which is slow on a loaded host.
const FOR_PROCESSES: Duration = Duration::from_secs(2);

/// The clients on a host.
pub(crate) struct HostTools<'a> {
    pub(crate) connection: &'a dyn Connection,
    pub(crate) run_as: Option<RunAs>,
    /// The directory that is searched first for them.
    pub(crate) bin_dir: &'a str,
    pub(crate) credentials: Option<&'a Credentials>,
    /// The timeout of a request.
    pub(crate) deadline: Duration,
}

impl HostTools<'_> {
    /// Returns the value of a reader that sends requests.
    pub(crate) async fn read<T>(
        &self,
        reader: impl Fn(&Answers) -> Asked<T>,
    ) -> Result<T, LookError> {
        let total = self.deadline * 2 + FOR_PROCESSES;
        let limits = ProbeLimits { host: total, total, ..ProbeLimits::default() };
        Box::pin(
            Collector::new(self.connection, self.run_as.clone(), &limits, self.bin_dir)
                .read(reader),
        )
        .await
    }

    pub(crate) fn seconds(&self) -> u64 {
        self.deadline.as_secs().max(1)
    }

    /// Returns the paths of the credentials, each after the option that has its position.
    pub(crate) fn options(&self, names: [&str; 3]) -> Vec<String> {
        let paths = self
            .credentials
            .into_iter()
            .flat_map(|it| [&it.ca_path, &it.certificate_path, &it.key_path]);
        names
            .into_iter()
            .zip(paths)
            .flat_map(|(name, path)| [name.to_owned(), path.clone()])
            .collect()
    }

    /// Returns the command that gets a path with curl, or posts `body` to it. etcd's peer port supports only HTTP/1.
    pub(crate) fn curl(&self, url: &str, path: &str, body: Option<&str>) -> Run {
        Run::new("curl -q -gsS --http1.0 --no-alpn -m")
            .with([self.seconds().to_string()])
            .with(self.options(["--cacert", "--cert", "--key"]))
            .with(body.into_iter().flat_map(|it| ["-d", it]))
            .with([format!("{}{path}", url.trim_end_matches('/'))])
            .with_errors()
            .untimed()
            .parallel()
    }

    /// The same with openssl.
    pub(crate) fn openssl(&self, url: &str, path: &str, body: Option<&str>) -> Run {
        let address = url.trim_start_matches("https://").trim_end_matches('/');
        let (method, body) = body.map_or(("GET", ""), |it| ("POST", it));
        let request = format!(
            "{method} {path} HTTP/1.0\r\nHost: {address}\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        Run::new("openssl s_client -quiet -verify_return_error -partial_chain -connect")
            .with([address])
            .with(self.options(["-CAfile", "-cert", "-key"]))
            .with_input(&request)
            .with_errors()
            .within(self.seconds())
            .parallel()
    }
}

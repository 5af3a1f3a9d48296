//! Queries members with etcdctl on hosts whose sshd forbids tunnels. One command makes all requests.

use super::credentials::Credentials;
use super::error::AccessError;
use super::sections::Sections;
use crate::etcd_json::{self, EndpointHash};
use rrecover_base::quote;
use rrecover_ssh::{Command, Connection, RunAs, TransportError};
use rrecover_state::status::MemberView;
use serde_json::Value;
use std::time::Duration;

const SCRIPT: &str =
    concat!(include_str!("../../shell/src/preamble.sh"), include_str!("etcdctl.sh"));

/// Extra time for starting one process per request, which is slow on a loaded host.
const FOR_PROCESSES: Duration = Duration::from_secs(2);

pub(super) struct Tool<'a> {
    pub(super) connection: &'a dyn Connection,
    pub(super) run_as: Option<RunAs>,
    pub(super) bin_dir: &'a str,
    pub(super) credentials: Option<&'a Credentials>,
    pub(super) deadline: Duration,
}

impl Tool<'_> {
    /// Requests the status, the member list and a linearizable read from each member, in parallel.
    pub(super) async fn ask(&self, urls: &[String]) -> Vec<Result<MemberView, AccessError>> {
        let output = match self.run(urls, &["status", "members", "read"]).await {
            Ok(output) => output,
            Err(error) => return urls.iter().map(|_| Err(error.clone().into())).collect(),
        };
        match Sections::parse(&output) {
            Ok(sections) => urls
                .iter()
                .enumerate()
                .map(|(number, url)| answer(&sections, number, url))
                .collect(),
            Err(error) => urls
                .iter()
                .map(|url| {
                    let reason = error.to_string();
                    Err(AccessError::Refused { url: url.clone(), reason })
                })
                .collect(),
        }
    }

    /// Returns the member's key-value hash up to `revision` (0 means the current revision), or etcdctl's error.
    pub(super) async fn hash(&self, url: &str, revision: i64) -> Result<EndpointHash, String> {
        let kind = format!("hash={revision}");
        let output = self.run(&[url.to_owned()], &[&kind]).await;
        let output = output.map_err(|error| error.to_string())?;
        let sections = Sections::parse(&output).map_err(|error| error.to_string())?;
        let answer = Answer::of(&sections, &format!("0 {kind}"));
        let hashes = etcd_json::endpoint_hash_kv(&answer.stdout).unwrap_or_default();
        hashes.into_iter().next().ok_or_else(|| answer.stderr.join("; "))
    }

    /// Sends each kind of request to each member, and returns the script's output.
    async fn run(&self, urls: &[String], kinds: &[&str]) -> Result<String, TransportError> {
        // Allows twice the deadline, because the script retries an unanswered member list request with another tool.
        let command = Command::new(self.script(urls, kinds))
            .run_as(self.run_as.clone())
            .deadline(self.deadline * 2 + FOR_PROCESSES);
        Ok(self.connection.run(command).await?.stdout_text())
    }

    fn script(&self, urls: &[String], kinds: &[&str]) -> String {
        let paths = match self.credentials {
            Some(files) => [&*files.ca_path, &*files.certificate_path, &*files.key_path],
            None => [""; 3],
        };
        let seconds = self.deadline.as_secs().max(1).to_string();
        let mut words = vec![quote(self.bin_dir)];
        words.extend(paths.map(quote));
        words.push(seconds);
        for (number, url) in urls.iter().enumerate() {
            for kind in kinds {
                words.extend([number.to_string(), (*kind).to_owned(), quote(url)]);
            }
        }
        format!("set -- {}\n{SCRIPT}", words.join(" "))
    }
}

fn answer(sections: &Sections<'_>, number: usize, url: &str) -> Result<MemberView, AccessError> {
    let answers = |kind: &str| Answer::of(sections, &format!("{number} {kind}"));
    let status = answers("status");
    let view = etcd_json::endpoint_status(&status.stdout)
        .ok()
        .and_then(|views| views.into_iter().find(|(endpoint, _)| endpoint == url));
    let Some((_, mut view)) = view else {
        return Err(AccessError::Refused { url: url.to_owned(), reason: status.reason() });
    };
    let members = etcd_json::member_list(&answers("members").stdout).ok();
    // The member list and the status must come from the same member, but the URL may point to a load balancer.
    let members = members.filter(|list| list.member_id == view.member_id);
    view.members = members.map(|list| list.members);
    view.linearizable_read = answers("read").is_read();
    Ok(view)
}

struct Answer {
    stdout: String,
    stderr: Vec<String>,
}

impl Answer {
    fn of(sections: &Sections<'_>, name: &str) -> Self {
        let lines = sections.lines(name);
        let stderr = lines.iter().filter_map(|line| line.strip_prefix('!')).map(str::to_owned);
        let stdout = lines.iter().filter(|line| !line.starts_with('!'));
        Self {
            stdout: stdout.flat_map(|line| [*line, "\n"]).collect(),
            stderr: stderr.filter(|line| !line.is_empty()).collect(),
        }
    }

    /// Whether standard output holds a key-value response with a header.
    fn is_read(&self) -> bool {
        let value = serde_json::from_str::<Value>(self.stdout.trim());
        value.is_ok_and(|value| value.get("header").is_some())
    }

    /// Returns the failure reason: the last line of standard error that is not a JSON log line.
    fn reason(&self) -> String {
        let last = self.stderr.iter().rev().find(|line| !line.starts_with('{'));
        last.or(self.stderr.last()).cloned().unwrap_or_else(|| "no answer from etcdctl".to_owned())
    }
}

//! Queries members with etcdctl on hosts whose sshd forbids tunnels.

use crate::collector::{Answers, Asked, Output, Run, all};
use crate::error::AccessError;
use crate::etcd_json::{self, EndpointHash};
use crate::host::LookError;
use crate::host_tools::HostTools;
use rrecover_state::status::MemberView;
use serde_json::Value;

impl HostTools<'_> {
    /// Requests the status, the member list and a linearizable read from each member, in parallel.
    pub(super) async fn ask(&self, urls: &[String]) -> Vec<Result<MemberView, AccessError>> {
        let failed = |error: &LookError, url: &String| match error {
            LookError::Transport(error) => error.clone().into(),
            other => AccessError::Refused { url: url.clone(), reason: other.to_string() },
        };
        let views = self.read(|host| all(urls.iter().map(|url| self.view(host, url)))).await;
        views.unwrap_or_else(|error| urls.iter().map(|url| Err(failed(&error, url))).collect())
    }

    /// Returns the member's key-value hash up to `revision` (0 means the current revision), or etcdctl's error.
    pub(super) async fn hash(&self, url: &str, revision: i64) -> Result<EndpointHash, String> {
        let hash = self.read(|host| {
            let output =
                host.run(self.etcdctl(url, &format!("endpoint hashkv --rev={revision}")))?;
            let hashes = etcd_json::endpoint_hash_kv(json(output)).unwrap_or_default();
            Ok(hashes.into_iter().next().ok_or_else(|| output.lines.join("; ")))
        });
        hash.await.map_err(|error| error.to_string())?
    }

    fn etcdctl(&self, url: &str, arguments: &str) -> Run {
        Run::new("etcdctl -w json --endpoints")
            .with([url])
            .with(["dial", "command"].map(|it| format!("--{it}-timeout={}s", self.seconds())))
            .with(self.options(["--cacert", "--cert", "--key"]))
            .with(arguments.split(' '))
            .with_errors()
            .untimed()
            .parallel()
    }

    fn view(&self, host: &Answers, url: &str) -> Asked<Result<MemberView, AccessError>> {
        const MEMBERS: &str = "/v3/cluster/member/list";
        // etcdctl 3.5 needs quorum for the member list and blocks without it, whereas the HTTP gateway answers from the
        // member's memory.
        let mut lists = vec![self.curl(url, MEMBERS, Some("{}"))];
        let _ = host.run(lists[0].clone());
        lists.extend(self.credentials.map(|_| self.openssl(url, MEMBERS, Some("{}"))));
        lists.push(self.etcdctl(url, "member list"));
        let [status, read] =
            ["endpoint status", "get rrecover-probe"].map(|it| host.run(self.etcdctl(url, it)));
        let (status, read) = (status?, read?);
        let views = etcd_json::endpoint_status(json(status)).unwrap_or_default();
        let Some((_, mut view)) = views.into_iter().find(|it| it.0 == url) else {
            let last = status.lines.iter().rfind(|it| !it.starts_with('{')).or(status.lines.last());
            let reason = last.map_or("no answer from etcdctl", |it| it).to_owned();
            return Ok(Err(AccessError::Refused { url: url.to_owned(), reason }));
        };
        view.linearizable_read =
            serde_json::from_str::<Value>(json(read)).is_ok_and(|it| it.get("header").is_some());
        for command in lists {
            let Ok(list) = etcd_json::member_list(json(host.run(command)?)) else { continue };
            // The member list and the status must come from the same member, but the URL may point to a load balancer.
            view.members = (list.member_id == view.member_id).then_some(list.members);
            break;
        }
        Ok(Ok(view))
    }
}

/// Returns the answer in a client's output, which may also have log lines in JSON.
fn json(output: Output<'_>) -> &str {
    let is_answer =
        |line: &&String| line.starts_with(['{', '[']) && !line.starts_with(r#"{"level""#);
    output.lines.iter().rfind(is_answer).map_or("", String::as_str)
}

//! Asks an API server for its readiness checks, without waiting for one whose etcd has no quorum.

use super::Questions;
use super::objects::SYSTEM;
use super::session::{CURL_TIMEOUT, Request, Session};
use crate::collector::{Asked, Log, Run, all};
use crate::edges::etcd_of;

/// How long a healthy server may take for its checks, and for one read, in seconds.
pub(super) const AT_ONCE: &str = "0.25";

impl Questions<'_> {
    /// Returns the checks, or else kubectl's error. If the server has answered at once, also returns its responses to
    /// the other requests.
    ///
    /// Without quorum, the check `etcd` takes two seconds or repeats an outdated result, and reads hang. So if the checks
    /// and a read are not done at once, etcd itself is asked. `etcd-readiness` only repeats that check.
    pub(super) fn readiness(&self) -> Asked<(String, Option<Session<'_>>)> {
        let path = format!(
            "/{}?verbose&exclude=etcd-readiness",
            if self.client.is_old { "healthz" } else { "readyz" }
        );
        let checks = |session: &Session<'_>, path: &str| {
            Some(session.response(&Request::get(path))?.1.clone()).filter(|it| it.contains("[+]"))
        };
        let mut requests: Vec<_> =
            [Request::get(&path)].into_iter().chain(self.requests()).collect();
        requests.iter_mut().take(2).for_each(|it| it.seconds = Some(AT_ONCE.to_owned()));
        let first = Session::open(self, requests)?;
        let has_read = first.response(&Request::get(SYSTEM)).is_some();
        if let Some(said) = checks(&first, &path).filter(|it| has_read || it.contains("[-]etcd")) {
            return Ok((said, Some(first)));
        }
        let patience = self.patience_at_first?;
        let within = |path: &str, seconds: u64| {
            Session::open(
                self,
                vec![Request { seconds: Some(seconds.to_string()), ..Request::get(path) }],
            )
        };
        if first.status == Some(CURL_TIMEOUT) {
            let without_etcd = format!("{path}&exclude=etcd");
            let (others, has_no_leader) = (within(&without_etcd, 1), self.etcd_has_no_leader()?);
            if let Some(said) = checks(&others?, &without_etcd).filter(|_| has_no_leader) {
                return Ok((format!("{said}\n[-]etcd has no leader"), None));
            }
            let patient = within(&path, patience - 1)?;
            if let Some(said) =
                checks(&patient, &path).or((patient.status == Some(CURL_TIMEOUT)).then(String::new))
            {
                return Ok((said, None));
            }
        }
        Ok((
            self.host
                .run(self.client.kubectl(patience, &["get", "--raw", &path]))?
                .lines
                .join("\n"),
            None,
        ))
    }

    /// Whether one of the API server's members says that it has no leader, and each of the others says so too, or is down.
    fn etcd_has_no_leader(&self) -> Asked<bool> {
        let (urls, [ca, certificate, key]) = etcd_of(self.layout).unwrap_or_default();
        let answers = all(urls.into_iter().map(|url| {
            let options = [
                "--cacert",
                &ca,
                "--cert",
                &certificate,
                "--key",
                &key,
                "--url",
                &format!("{url}/metrics"),
            ];
            let fetch = Run::new("curl -q -gfsS -m 1").with(options).with_errors().untimed();
            Ok(self
                .host
                .run(fetch.log(Log::matching("^etcd_server_has_leader |^curl: ")))?
                .lines
                .concat())
        }))?;
        let is_leaderless = |it: &String| it == "etcd_server_has_leader 0";
        Ok(answers.iter().any(is_leaderless)
            && answers.iter().all(|it| is_leaderless(it) || it.starts_with("curl: (7)")))
    }
}

//! Clears the alarms of members that were removed.

use super::{Answer, Change};
use crate::{ModuleError, Outcome};
use rrecover_base::quote;
use rrecover_clients::etcdctl::View;
use rrecover_probe::etcd_json::{self, EndpointHash};
use rrecover_state::status::Alarm;
use std::time::Duration;

/// How long to wait for etcd to become healthy: it may just have lost a member, or been restored.
const SETTLE: Duration = Duration::from_secs(60);

/// Gets each endpoint's data hash. The timeout is long because hashing reads every key.
const HASHES: &str = "client_for 300 --command-timeout=290s endpoint hashkv -w json\n";

impl Change<'_> {
    /// Clears the alarms of removed members. These alarms block writes, and etcd never clears them. etcdctl can only
    /// clear all alarms at once, so no current member may have an alarm.
    pub(super) async fn disarm(&self) -> Result<Outcome, ModuleError> {
        let view = if self.context.check {
            match self.etcdctl.view().await? {
                Ok(view) => view,
                Err(answer) => return Ok(Outcome::ok(format!("alarms not known yet: {answer}"))),
            }
        } else {
            let deadline = self.deadline.unwrap_or(SETTLE);
            let ready = |view: &View| match stale(view).as_slice() {
                [] => view.quorum(),
                _ => view.all_healthy(),
            };
            self.etcdctl.settle(deadline, 1, ready).await?
        };
        let stale = stale(&view);
        if stale.is_empty() {
            return Ok(Outcome::ok("no alarms of removed members"));
        }
        let words: Vec<String> =
            stale.iter().map(|(id, alarm)| format!("{} of {id:x}", alarm.word())).collect();
        let words = words.join(", ");
        if self.context.check {
            return Ok(Outcome::changed(format!("would clear {words}")));
        }
        if stale.iter().any(|(_, alarm)| *alarm == Alarm::Corrupt) {
            self.compare_data(&view).await?;
        }
        let output = self.etcdctl.call(&["alarm", "disarm"]).await?;
        if !output.success() {
            return Err(Answer::of(&output).error(&format!("cannot clear {words}")));
        }
        Ok(Outcome::changed(format!("cleared {words}")))
    }

    /// Refuses unless all voters have the same data hash. The `CORRUPT` alarm blocks writes, so the hashes are stable.
    async fn compare_data(&self, view: &View) -> Result<(), ModuleError> {
        let urls = view.voters.iter().filter_map(|voter| voter.member.client_urls.first());
        let urls: Vec<&str> = urls.map(String::as_str).collect();
        let script = format!("export ETCDCTL_ENDPOINTS={}\n{HASHES}", quote(&urls.join(",")));
        let output = self.etcdctl.script(&script).output(self.context).await?;
        let hashes = etcd_json::endpoint_hash_kv(&output.stdout_text()).unwrap_or_default();
        same_data(&urls, &hashes).map_err(|seen| ModuleError::Refused {
            reason: format!(
                "the alarm CORRUPT was not cleared, because members have different data: {seen}"
            ),
            hint: "mark the host whose data differs as broken, and run again with `-e \
                   trust_declared=true`"
                .to_owned(),
        })
    }
}

/// Returns the alarms of members that are not in the member list, including alarms with no member (ID 0).
fn stale(view: &View) -> Vec<(u64, Alarm)> {
    let listed = |id: u64| view.members.iter().any(|member| member.id == id);
    view.alarms.iter().copied().filter(|(id, _)| !listed(*id)).collect()
}

/// Checks that all `urls` reported the same data. The error lists what each reported.
fn same_data(urls: &[&str], hashes: &[EndpointHash]) -> Result<(), String> {
    let shown = |url: &str| hashes.iter().find(|hash| hash.endpoint == url);
    let data = |url: &str| shown(url).map(|one| (one.revision, one.compact_revision, one.hash));
    let first = urls.first().and_then(|url| data(url));
    if first.is_some() && urls.iter().all(|url| data(url) == first) {
        return Ok(());
    }
    let seen = urls.iter().map(|url| match shown(url) {
        Some(one) => format!("{url} has {:x} at revision {}", one.hash, one.revision),
        None => format!("{url} returned no hash"),
    });
    Err(seen.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_hold_the_same_data_when_each_has_shown_it() {
        let hash = |endpoint: &str, hash| EndpointHash {
            endpoint: endpoint.to_owned(),
            hash,
            revision: 7,
            compact_revision: -1,
        };
        assert_eq!(same_data(&["a", "b"], &[hash("a", 1), hash("b", 1)]), Ok(()));
        let differs = same_data(&["a", "b"], &[hash("a", 1), hash("b", 2)]).unwrap_err();
        assert_eq!(differs, "a has 1 at revision 7, b has 2 at revision 7");
        let silent = same_data(&["a", "b"], &[hash("a", 1)]).unwrap_err();
        assert!(silent.ends_with("b returned no hash"), "{silent}");
        assert!(same_data(&[], &[]).is_err());
    }
}

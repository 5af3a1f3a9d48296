//! Changes a member's peer URL.

use super::{Change, missing};
use crate::{ModuleError, Outcome};
use rrecover_base::url::Url;
use rrecover_clients::etcdctl::{Answer, GOOD_POLLS, View, has_peer, label};
use rrecover_state::status::Member;
use std::time::Duration;

/// How long to wait for the member to become healthy. After a long partition, it first has to catch up.
const SETTLE: Duration = Duration::from_secs(120);
/// The timeout for connecting to the new peer URL. Within one network, a connection takes milliseconds.
const CONNECT: Duration = Duration::from_secs(5);

impl Change<'_> {
    /// Sets the peer URL of the member `id`, and waits until the member is healthy. If the task has no `id`, updates
    /// this host's member to the peer URL in its configuration.
    pub(super) async fn readdress(&self) -> Result<Outcome, ModuleError> {
        let list = self.etcdctl.must_members().await?;
        let (wanted, url) = match self.id()? {
            Some(id) => (format!("{id:x}"), self.peer_url()?),
            None => self.own_settings().await?,
        };
        let is_it = |member: &&Member| match self.id() {
            Ok(Some(id)) => member.id == id,
            _ => member.name == wanted,
        };
        let Some(member) = list.members.iter().find(is_it) else {
            return Err(ModuleError::Failed(format!("{wanted} is not in the member list")));
        };
        let (id, name) = (member.id, label(member));
        if has_peer(member, &url) {
            return Ok(Outcome::ok(format!("the peer URL of {name} is already {url}")));
        }
        if member.learner {
            return Err(ModuleError::Refused {
                reason: format!(
                    "{name} is a learner, and a peer URL update would clear its learner status (I-09)"
                ),
                hint: "wait until the learner is a voter, then run again".to_owned(),
            });
        }
        self.listens(&url).await?;
        if self.context.check {
            return Ok(Outcome::changed(format!("would set the peer URL of {name} to {url}")));
        }
        let before = self.etcdctl.view().await?;
        let was_healthy = before.is_ok_and(|view| is_healthy(&view, id).is_ok());
        if let Err(answer) = self.update(id, &url).await? {
            return Err(answer.error(&format!("cannot change the peer URL of {name}")));
        }
        let deadline = self.deadline.unwrap_or(SETTLE);
        let settled = self.etcdctl.settle(deadline, GOOD_POLLS, |view| is_healthy(view, id)).await;
        if let Err(error) = settled {
            // Roll back only if the member was healthy at its old peer URL.
            if !was_healthy {
                return Err(error);
            }
            let old = member.peer_urls.join(",");
            return Err(ModuleError::Failed(match self.update(id, &old).await? {
                Ok(()) => format!("{error}; the peer URL of {name} was changed back to {old}"),
                Err(why) => format!("{error}; the peer URL of {name} is still {url}: {why}"),
            }));
        }
        Ok(Outcome::changed(format!("set the peer URL of {name} to {url}")))
    }

    /// Returns the name and peer URL in the configuration of the host's own member.
    async fn own_settings(&self) -> Result<(String, String), ModuleError> {
        let script = "setting ETCD_NAME\nsetting ETCD_INITIAL_ADVERTISE_PEER_URLS\n";
        let output = self.etcdctl.script(script).output(self.context).await?.stdout_text();
        match output.lines().collect::<Vec<_>>()[..] {
            [name, url] => Ok((name.to_owned(), url.to_owned())),
            _ => Err(missing("id")),
        }
    }

    async fn update(&self, id: u64, urls: &str) -> Result<Result<(), Answer>, ModuleError> {
        let words = ["member", "update", &format!("{id:x}"), &format!("--peer-urls={urls}")];
        let output = self.etcdctl.call(&words).await?;
        Ok(if output.success() { Ok(()) } else { Err(Answer::of(&output)) })
    }

    /// Refuses if nothing listens at `url`, because the change would partition the member. If sshd forbids port
    /// forwarding, the check is skipped and the later health wait detects the problem.
    async fn listens(&self, url: &str) -> Result<(), ModuleError> {
        let parts = Url::split(url);
        let Ok(port) = parts.port.parse() else {
            return Err(ModuleError::Argument {
                name: "peer_url".to_owned(),
                reason: format!("must be https://HOST:PORT, not `{url}`"),
            });
        };
        let opened = self.context.connection.open_tcp(parts.bare_host(), port);
        let reason = match tokio::time::timeout(CONNECT, opened).await {
            Ok(Ok(_) | Err(rrecover_ssh::TransportError::ForwardingRefused { .. })) => {
                return Ok(());
            }
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("no connection after {CONNECT:?}"),
        };
        Err(ModuleError::Refused {
            reason: format!("nothing listens at {url}: {reason}"),
            hint: "correct `ETCD_LISTEN_PEER_URLS`, or the host's address in the inventory"
                .to_owned(),
        })
    }
}

fn is_healthy(view: &View, id: u64) -> Result<(), String> {
    view.quorum()?;
    match view.voters.iter().find(|voter| voter.member.id == id) {
        None => Err(format!("{id:x} is not a voter")),
        Some(voter) => voter.complaint().map_or(Ok(()), Err),
    }
}

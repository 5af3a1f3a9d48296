//! `etcd_address`: verifies that a future member's host and the existing members can reach each other.
//!
//! An unreachable voter still counts towards quorum, so a one-member cluster would lose quorum permanently. Therefore,
//! before a member is added, a temporary etcd listens on that member's peer address with its certificates. The members
//! query this listener, and the new host queries their peer URLs. No member or configuration is changed.
//!
//! The host of a static pod has no etcd until that pod runs, so openssl listens instead of etcd.

mod blame;
mod own;

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::host_script::{HostScript, given, remote_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use futures_util::future::join_all;
use own::Own;
use rrecover_clients::etcdctl::{self, Etcdctl, has_peer, label};
use rrecover_formats::log;
use rrecover_probe::etcd_json;
use rrecover_state::status::{Member, MemberView};
use rrecover_state::url;
use serde_json::Value;

pub(super) struct EtcdAddress;

const ASK: &str = include_str!("ask.sh");
const LISTENER: &str = include_str!("listener.sh");
const STAND_IN: &str = include_str!("stand_in.sh");
const CERTIFICATE: &str = include_str!("certificate.sh");

/// The temporary etcd exits after this many seconds. Each query takes at most ten seconds.
const LISTENS: u64 = 60;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("peer_url"),
    Parameter::required("coordinator"),
    Parameter::required("members"),
    Parameter::optional("listen_address"),
    etcdctl::STATIC_POD,
    Parameter::optional("remote_dir"),
    etcdctl::ENDPOINT,
    etcdctl::CERT_DIR,
    etcdctl::ENV_FILE,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for EtcdAddress {
    signature!("etcd_address", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let url = args.text("peer_url").ok().flatten().unwrap_or_default();
        if args.boolean(etcdctl::STATIC_POD.name, false).unwrap_or(false) {
            return vec![
                "openssl s_server (temporary, on the peer port)".to_owned(),
                format!("openssl s_client, to {url} (on each member)"),
            ];
        }
        vec![
            "etcd (empty and temporary, on the peer port)".to_owned(),
            format!("etcdctl --endpoints={url} endpoint status (on each member)"),
        ]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let proof = Proof::new(context, args)?;
        let own = proof.look().await?;
        if context.check {
            let text = format!("would check that members reach {} at {}", proof.host(), proof.url);
            return Ok(Outcome::ok(text));
        }
        let members = proof.members().await?;
        let itself = proof.listen(&own).await?;
        let proved = proof.both_ways(&itself, &members).await;
        // If stopping the listener fails, it still exits after its timeout.
        let stopped = proof.stop().await;
        let outcome = proved?;
        stopped.map(|()| outcome)
    }
}

/// A check that the task's host and the existing members can reach each other.
struct Proof<'a> {
    context: &'a Context,
    args: &'a Args,
    url: String,
    /// The inventory name and peer URL of each existing member.
    hosts: Vec<(String, String)>,
    /// Whether the new member will be a static pod.
    is_pod: bool,
}

/// The temporary process that listens on the new member's peer address.
enum Listener {
    Etcd(u64),
    /// An openssl server that answers with this token.
    StandIn(String),
}

impl<'a> Proof<'a> {
    fn new(context: &'a Context, args: &'a Args) -> Result<Self, ModuleError> {
        Ok(Self {
            context,
            args,
            url: args.required_text("peer_url")?,
            hosts: hosts(args)?,
            is_pod: args.boolean(etcdctl::STATIC_POD.name, false)?,
        })
    }

    fn host(&self) -> &str {
        self.context.connection.host()
    }

    /// Reads the member's listen URLs, and refuses if the host does not have one of their addresses.
    async fn look(&self) -> Result<Own, ModuleError> {
        let script = etcdctl::on_host(self.context, self.args).await?.then(include_str!("look.sh"));
        let output = script.run(self.context, "inspecting the host's addresses", "cat").await?;
        let own = Own::read(&output.stdout_text(), &self.url, given(self.args, "listen_address")?);
        let Some(strange) = own.strange() else { return Ok(own) };
        let host = self.host();
        let named = blame::variable(self.context, &strange);
        let says = named.map_or_default(|name| format!(" (`{name}` in the inventory)"));
        let has = own.shown().map_or_default(|has| format!("; it has {has}"));
        Err(ModuleError::Refused {
            reason: format!(
                "{host} does not have the address {strange}{says}{has}. No member was added"
            ),
            hint: format!("correct {}, then run the same command again", self.named(named)),
        })
    }

    /// Returns the members that have started, from the member list on the `coordinator` host.
    async fn members(&self) -> Result<Vec<Member>, ModuleError> {
        let coordinator = self.context.on(&self.args.required_text("coordinator")?).await?;
        let list = Etcdctl::new(&coordinator, self.args).await?.must_members().await?;
        let started: Vec<Member> = list.members.into_iter().filter(Member::started).collect();
        let Some(other) = started.iter().find(|member| has_peer(member, &self.url)) else {
            return Ok(started);
        };
        let (host, url) = (self.host(), &self.url);
        Err(ModuleError::Refused {
            reason: format!(
                "{url} belongs to the member {}, not {host}. No member was added",
                label(other)
            ),
            hint: format!("correct {}, then run the same command again", self.named_by_url()),
        })
    }

    /// Names the inventory variable to correct when peers cannot reach the host.
    fn named_by_url(&self) -> String {
        // With kubeadm, the peer URL contains the host's listen address.
        let own = url::host(&self.url).filter(|_| self.is_pod);
        self.named(match own {
            Some(address) => blame::variable(self.context, &address),
            None => blame::variable_of_url(self.context, &self.url),
        })
    }

    fn named(&self, variable: Option<&str>) -> String {
        let host = self.host();
        match variable {
            Some(name) => format!("`{name}` of {host} in the inventory"),
            None => format!("the address of {host} in the inventory"),
        }
    }

    async fn listener(&self) -> Result<HostScript, ModuleError> {
        let directory = remote_directory(self.args)?;
        let script = etcdctl::on_host(self.context, self.args)
            .await?
            .set("scratch", &format!("{directory}/listener"))
            .set("seconds", &LISTENS.to_string())
            .then(ASK)
            .then(LISTENER);
        Ok(if self.is_pod { script.then(CERTIFICATE).then(STAND_IN) } else { script })
    }

    /// Starts the temporary etcd and returns its member ID. For a pod, starts openssl and returns its token.
    async fn listen(&self, own: &Own) -> Result<Listener, ModuleError> {
        let listen = own.listen.join(",");
        let token = format!("rrecover-{}", self.context.run_id);
        let output = self
            .listener()
            .await?
            .set("listen", &listen)
            .set("url", &self.url)
            .set("token", &token)
            .then("start_listener")
            .output(self.context)
            .await?;
        if output.success() {
            if self.is_pod {
                return Ok(Listener::StandIn(token));
            }
            if let Some(view) = who(&output.stdout_text()) {
                return Ok(Listener::Etcd(view.member_id));
            }
        }
        let host = self.host();
        let reason = log::reason(&output.stderr_text());
        Err(ModuleError::Refused {
            reason: format!(
                "etcd cannot listen at {listen} on {host}: {reason}. No member was added"
            ),
            hint: format!("fix that error on {host}, then run the same command again"),
        })
    }

    async fn stop(&self) -> Result<(), ModuleError> {
        let script = self.listener().await?.then("stop_listener");
        script.run(self.context, "stopping the temporary etcd", "kill").await.map(drop)
    }

    /// Checks that the members reach the new host, and that the new host reaches them.
    async fn both_ways(
        &self,
        itself: &Listener,
        members: &[Member],
    ) -> Result<Outcome, ModuleError> {
        let is_member = |url: &String| members.iter().any(|member| has_peer(member, url));
        let hosts = self.hosts.iter().filter(|(_, url)| is_member(url));
        let hosts: Vec<&str> = hosts.map(|(host, _)| host.as_str()).collect();
        let asked: Vec<_> = hosts.iter().map(|host| self.asked_by(host, itself)).collect();
        let (answers, reached) = tokio::join!(join_all(asked), self.reaches(members));
        let mut by = Vec::new();
        for (host, answer) in hosts.into_iter().zip(answers) {
            match answer {
                Ok(()) => by.push(host),
                Err(Unproved::NotAsked) => {}
                Err(Unproved::No(reason)) => return Err(self.unreached(host, &reason)),
            }
        }
        if by.is_empty() {
            return Err(ModuleError::Refused {
                reason: format!("cannot test the connection to {} from any member", self.host()),
                hint: "restore SSH access to a member's host, then run again".to_owned(),
            });
        }
        reached?;
        let text =
            format!("{} and {} reach each other at {}", by.join(", "), self.host(), self.url);
        Ok(Outcome::ok(text))
    }

    /// Checks that the member on `host` reaches the temporary listener.
    async fn asked_by(&self, host: &str, itself: &Listener) -> Result<(), Unproved> {
        let member = self.context.on(host).await.map_err(|_| Unproved::NotAsked)?;
        let script = etcdctl::on_host(&member, self.args).await.map_err(|_| Unproved::NotAsked)?;
        let script = script.then(ASK);
        let id = match itself {
            Listener::Etcd(id) => *id,
            Listener::StandIn(word) => {
                let script = script.then("command -v openssl >/dev/null || exit 127");
                return match silent(&member, script, &[&self.url], word).await {
                    Ok(None) => Ok(()),
                    Ok(Some((_, reason))) => Err(Unproved::No(reason)),
                    Err(_) => Err(Unproved::NotAsked),
                };
            }
        };
        let script = script.set("url", &self.url).then("ask \"$url\"");
        let output = script.output(&member).await.map_err(|_| Unproved::NotAsked)?;
        match who(&output.stdout_text()) {
            Some(view) if view.member_id == id => Ok(()),
            Some(_) => Err(Unproved::No("another etcd answers at that URL".to_owned())),
            None => Err(Unproved::No(log::reason(&output.stderr_text()))),
        }
    }

    fn unreached(&self, member: &str, reason: &str) -> ModuleError {
        let (host, url) = (self.host(), &self.url);
        ModuleError::Refused {
            reason: format!("{member} cannot reach {host} at {url}: {reason}. No member was added"),
            hint: format!(
                "correct {}, or open the port between the hosts, then run the same command again",
                self.named_by_url()
            ),
        }
    }

    /// Checks that the new member's host reaches the existing members.
    async fn reaches(&self, members: &[Member]) -> Result<(), ModuleError> {
        let mut urls: Vec<&str> = members.iter().filter_map(first(|it| &it.peer_urls)).collect();
        if self.is_pod {
            // kubeadm uses the client URLs to add the new member.
            urls.extend(members.iter().filter_map(first(|it| &it.client_urls)));
        }
        let silent = silent(self.context, self.listener().await?, &urls, "").await?;
        let Some((url, reason)) = silent else { return Ok(()) };
        let host = self.host();
        Err(ModuleError::Refused {
            reason: format!(
                "{host} cannot reach the member at {url}: {reason}. No member was added"
            ),
            hint: format!("allow {host} to connect to {url}, then run the same command again"),
        })
    }
}

/// Why a connection from a member to the new host was not verified.
enum Unproved {
    /// The check could not run: the member's host is unreachable over SSH, or has no etcdctl or openssl.
    NotAsked,
    No(String),
}

/// Requests etcd's version at each URL, and returns the first URL that fails, with the reason. A response that does not
/// contain the string `word` counts as a failure.
async fn silent(
    context: &Context,
    script: HostScript,
    urls: &[&str],
    word: &str,
) -> Result<Option<(String, String)>, ModuleError> {
    let script = script.set("urls", &urls.join(" ")).set("word", word);
    let script = script.then(include_str!("peers.sh"));
    let output = script.run(context, "querying the etcd members", "openssl s_client").await?;
    let text = output.stdout_text();
    let mut answers = text.lines().filter_map(|line| line.split_once(' '));
    let silent = answers.find(|(_, answer)| *answer != "answers");
    Ok(silent.map(|(url, reason)| (url.to_owned(), reason.to_owned())))
}

/// Returns a function that picks a member's first peer URL or first client URL, as selected by `list`.
fn first(list: fn(&Member) -> &Vec<String>) -> impl Fn(&Member) -> Option<&str> {
    move |member| list(member).first().map(String::as_str)
}

/// Parses the output of `endpoint status` to identify the member that answered.
fn who(stdout: &str) -> Option<MemberView> {
    etcd_json::endpoint_status(stdout).ok()?.pop().map(|(_, view)| view)
}

fn hosts(args: &Args) -> Result<Vec<(String, String)>, ModuleError> {
    let wrong = || ModuleError::Argument {
        name: "members".to_owned(),
        reason: "must be a list of maps with `host` and `peer_url`".to_owned(),
    };
    let Some(Value::Array(members)) = args.0.get("members") else { return Err(wrong()) };
    let text = |member: &Value, name: &str| Some(member.get(name)?.as_str()?.to_owned());
    let one = |member: &Value| Some((text(member, "host")?, text(member, "peer_url")?));
    members.iter().map(|member| one(member).ok_or_else(wrong)).collect()
}

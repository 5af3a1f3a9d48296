//! `etcd_member`: makes one change to etcd's membership, with a health check before and after the change.
//!
//! The module runs `etcdctl` on the task's host. Members are identified by peer URL or ID, never by position or partial
//! name. Changes are made one at a time, and all members must be healthy before the next change.

mod disarm;
mod grow;
mod newcomer;
mod readdress;
mod remove;
mod withdraw;

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

pub(super) use newcomer::complaint_of_pod;

use super::args::whole_number;
use super::host_script::given;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcdctl::{self, Answer, Etcdctl, POLL, UNHEALTHY, has_peer, label};
use rrecover_probe::etcd_json;
use rrecover_state::status::Member;
use std::time::Duration;

pub(super) struct EtcdMember;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("state").one_of(&[
        "absent",
        "disarmed",
        "looked_up",
        "present",
        "promoted",
        "readdressed",
        "withdrawn",
    ]),
    Parameter::optional("id"),
    Parameter::optional("name"),
    Parameter::optional("peer_url"),
    Parameter::optional("learner"),
    Parameter::optional("host"),
    Parameter::optional("retries"),
    Parameter::optional("deadline"),
    etcdctl::ENDPOINT,
    etcdctl::CERT_DIR,
    etcdctl::ENV_FILE,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for EtcdMember {
    signature!("etcd_member", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let text = |name| args.text(name).ok().flatten().unwrap_or_default();
        match text("state").as_str() {
            "absent" => vec![
                "etcdctl member list -w json".to_owned(),
                format!("etcdctl member remove {}", text("id")),
            ],
            "disarmed" => {
                vec![
                    "etcdctl endpoint status -w json".to_owned(),
                    "etcdctl alarm disarm".to_owned(),
                ]
            }
            "present" => {
                let learner = args.boolean("learner", true).unwrap_or(true);
                vec![
                    "etcdctl member list -w json".to_owned(),
                    format!("etcdctl {} -w json", add_words(args, learner).join(" ")),
                ]
            }
            "promoted" => vec![
                "etcdctl member list -w json".to_owned(),
                "etcdctl member promote (the member's id)".to_owned(),
            ],
            "readdressed" => vec![
                "etcdctl member list -w json".to_owned(),
                format!("etcdctl member update {} --peer-urls={}", text("id"), text("peer_url")),
            ],
            "withdrawn" => vec![
                "etcdctl member list -w json".to_owned(),
                "etcdctl member remove (the member's id)".to_owned(),
            ],
            _ => vec!["etcdctl member list -w json".to_owned()],
        }
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let change = Change::new(context, args).await?;
        match args.required_text("state")?.as_str() {
            "absent" => change.remove().await,
            "disarmed" => change.disarm().await,
            "looked_up" => change.look_up().await,
            "present" => change.add().await,
            "promoted" => change.promote().await,
            "readdressed" => change.readdress().await,
            "withdrawn" => change.withdraw().await,
            state => Err(ModuleError::Argument {
                name: "state".to_owned(),
                reason: format!("cannot be `{state}`"),
            }),
        }
    }
}

fn add_words(args: &Args, learner: bool) -> Vec<String> {
    let text = |name| args.text(name).ok().flatten().unwrap_or_default();
    let mut words = vec!["member".to_owned(), "add".to_owned(), text("name")];
    words.push(format!("--peer-urls={}", text("peer_url")));
    if learner {
        words.push("--learner".to_owned());
    }
    words
}

struct Change<'a> {
    context: &'a Context,
    args: &'a Args,
    etcdctl: Etcdctl<'a>,
    /// How long to retry while etcd reports an unhealthy cluster, in multiples of [`UNHEALTHY`].
    retries: u64,
    /// How long to wait for the cluster after a change; `None` uses the default for the requested state.
    deadline: Option<Duration>,
}

impl<'a> Change<'a> {
    async fn new(context: &'a Context, args: &'a Args) -> Result<Self, ModuleError> {
        Ok(Self {
            context,
            args,
            etcdctl: Etcdctl::new(context, args).await?,
            retries: whole_number(args, "retries")?.unwrap_or(4),
            deadline: whole_number(args, "deadline")?.map(Duration::from_secs),
        })
    }

    /// Sleeps before a retry, or returns `false` if the retry budget is spent. Only sleeps count towards the budget,
    /// because slow requests on a busy host would use most of it.
    async fn tries_again(&self, paused: &mut Duration) -> bool {
        let patience = UNHEALTHY * u32::try_from(self.retries).unwrap_or(u32::MAX);
        if *paused >= patience {
            return false;
        }
        *paused += POLL;
        tokio::time::sleep(POLL).await;
        true
    }

    /// Parses the argument `id`, which is hexadecimal without a prefix, as in etcdctl.
    fn id(&self) -> Result<Option<u64>, ModuleError> {
        let Some(text) = given(self.args, "id")? else { return Ok(None) };
        etcd_json::parse_member_id(&text).map(Some).ok_or_else(|| ModuleError::Argument {
            name: "id".to_owned(),
            reason: format!("must be a member id in lower-case hexadecimal, not `{text}`"),
        })
    }

    /// Finds the member that matches the task's `id` or `peer_url`.
    fn find<'m>(&self, members: &'m [Member]) -> Result<Option<&'m Member>, ModuleError> {
        for member in members {
            if self.is_it(member)? {
                return Ok(Some(member));
            }
        }
        Ok(None)
    }

    fn is_it(&self, member: &Member) -> Result<bool, ModuleError> {
        match self.id()? {
            Some(id) => Ok(member.id == id),
            None => Ok(has_peer(member, &self.peer_url()?)),
        }
    }

    fn peer_url(&self) -> Result<String, ModuleError> {
        given(self.args, "peer_url")?.ok_or_else(|| missing("peer_url"))
    }

    fn member_name(&self) -> Result<String, ModuleError> {
        given(self.args, "name")?.ok_or_else(|| missing("name"))
    }

    /// Reports the member's entry in the member list, and changes nothing.
    async fn look_up(&self) -> Result<Outcome, ModuleError> {
        let no_member = |text: String| {
            Outcome::ok(text).with("found", false).with("started", false).with("learner", false)
        };
        let list = match self.etcdctl.members().await? {
            Ok(list) => list,
            Err(answer) if self.context.check => {
                let text = "not known until the earlier steps have run";
                return Ok(no_member(format!("{text}: {answer}")));
            }
            Err(answer) => return Err(answer.error("cannot list the members")),
        };
        let Some(member) = self.find(&list.members)? else {
            return Ok(no_member("no such member".to_owned()));
        };
        let text = if member.started() { "the member exists" } else { "the member never started" };
        Ok(describe(Outcome::ok(text), member, &list.members, &label(member)))
    }
}

fn describe(outcome: Outcome, member: &Member, members: &[Member], name: &str) -> Outcome {
    outcome
        .with("found", true)
        .with("id", member.hex_id())
        .with("started", member.started())
        .with("learner", member.learner)
        .with("initial_cluster", initial_cluster(members, member.id, name))
}

/// Builds `ETCD_INITIAL_CLUSTER` for the member `own_id`, named `own_name`. etcdctl's JSON output omits this value.
fn initial_cluster(members: &[Member], own_id: u64, own_name: &str) -> String {
    let entries = members.iter().flat_map(|member| {
        let name = if member.id == own_id { own_name } else { &member.name };
        member.peer_urls.iter().map(move |url| format!("{name}={url}"))
    });
    entries.collect::<Vec<_>>().join(",")
}

fn missing(name: &str) -> ModuleError {
    ModuleError::Argument { name: name.to_owned(), reason: "is missing or rendered empty".into() }
}

fn worth_another_try(answer: &Answer) -> bool {
    matches!(answer, Answer::UnhealthyCluster)
}

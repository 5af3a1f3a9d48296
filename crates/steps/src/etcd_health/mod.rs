//! `etcd_health`: waits until etcd is healthy or has quorum, or verifies that it has no quorum.

mod no_quorum;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::args::whole_number;
pub use no_quorum::note_probe;

use super::host_script::given;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcdctl::{self, Etcdctl, ExitWatch, GOOD_POLLS, View, has_peer};
use std::time::Duration;

pub(super) struct EtcdHealth;

/// The default wait in seconds. An election takes up to three election timeouts; starting a member takes a bit longer.
const DEADLINE: u64 = 60;

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("state").one_of(&["healthy", "no_quorum", "quorum"]),
    Parameter::optional("members"),
    Parameter::optional("cluster_id_not"),
    Parameter::optional("min_revision"),
    Parameter::optional("write_probe"),
    Parameter::optional("allow_full"),
    Parameter::optional("fail_on_exit"),
    Parameter::optional("polls"),
    Parameter::optional("deadline"),
    etcdctl::ENDPOINT,
    etcdctl::CERT_DIR,
    etcdctl::ENV_FILE,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for EtcdHealth {
    signature!("etcd_health", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let mut commands = vec![
            "etcdctl member list -w json".to_owned(),
            "etcdctl endpoint health -w json".to_owned(),
            "etcdctl endpoint status -w json".to_owned(),
        ];
        if args.boolean("write_probe", false).unwrap_or(false) {
            commands.extend(
                ["etcdctl put rrecover/probe …", "etcdctl del rrecover/probe"].map(String::from),
            );
        }
        commands
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let on_host = etcdctl::on_host(context, args).await?;
        let etcdctl = Etcdctl::located(context, args, on_host.clone())?;
        let wanted = WantedHealth::read(args)?;
        let state = given(args, "state")?.unwrap_or_else(|| "healthy".to_owned());
        if state == "no_quorum" {
            return no_quorum::check(context, args, on_host, &etcdctl).await;
        }
        let whole = state == "healthy";
        if context.check {
            // In check mode earlier steps changed nothing, so report the current state instead of waiting.
            let seen = etcdctl.view().await?;
            return Ok(Outcome::ok(match seen.map(|view| wanted.holds(&view, whole)) {
                Ok(Ok(())) => "etcd is in the desired state".to_owned(),
                Ok(Err(reason)) => format!("would wait: {reason}"),
                Err(answer) => format!("would wait: {answer}"),
            }));
        }
        let deadline = Duration::from_secs(whole_number(args, "deadline")?.unwrap_or(DEADLINE));
        let polls = whole_number(args, "polls")?.unwrap_or(GOOD_POLLS).max(1);
        let watch = args
            .boolean("fail_on_exit", false)?
            .then_some(ExitWatch::new(etcdctl::paths(context, args)?));
        let view = etcdctl
            .settle_watching(deadline, polls, |view| wanted.holds(view, whole), watch)
            .await?;
        let mut outcome = Outcome::ok(format!(
            "{} of {} voters healthy at revision {}",
            view.voters.len() - view.faults().len(),
            view.voters.len(),
            view.revision()
        ));
        if args.boolean("write_probe", false)? {
            write_probe(context, &etcdctl).await?;
            outcome.msg.push_str(", a key was written, read and deleted");
        }
        Ok(outcome
            .with("revision", view.revision())
            .with("cluster_id", format!("{:x}", view.cluster_id))
            .with("leader", view.leader().map_or_default(|id| format!("{id:x}"))))
    }
}

struct WantedHealth {
    /// The exact set of voters, as peer URLs or names. If empty, any membership is accepted.
    members: Vec<String>,
    cluster_id_not: Option<String>,
    min_revision: i64,
    /// Whether the health check tolerates the `NOSPACE` alarm.
    allow_full: bool,
}

impl WantedHealth {
    fn read(args: &Args) -> Result<Self, ModuleError> {
        let min_revision = whole_number(args, "min_revision")?.unwrap_or(0);
        Ok(Self {
            members: args.list("members")?,
            cluster_id_not: given(args, "cluster_id_not")?,
            min_revision: i64::try_from(min_revision).unwrap_or(i64::MAX),
            allow_full: args.boolean("allow_full", false)?,
        })
    }

    fn holds(&self, view: &View, whole: bool) -> Result<(), String> {
        self.membership(view)?;
        match (whole, self.allow_full) {
            (true, true) => view.all_healthy_or_full()?,
            (true, false) => view.all_healthy()?,
            (false, true) => view.quorum_or_full()?,
            (false, false) => view.quorum()?,
        }
        if self.cluster_id_not.as_deref() == Some(format!("{:x}", view.cluster_id).as_str()) {
            return Err(format!("the cluster id is still {:x}", view.cluster_id));
        }
        if view.revision() < self.min_revision {
            return Err(format!(
                "the revision is {}, at least {} is required",
                view.revision(),
                self.min_revision
            ));
        }
        Ok(())
    }

    fn membership(&self, view: &View) -> Result<(), String> {
        if self.members.is_empty() {
            return Ok(());
        }
        let is = |wanted: &String, member| {
            if wanted.contains("://") { has_peer(member, wanted) } else { &member.name == wanted }
        };
        for wanted in &self.members {
            let found = view.members.iter().find(|member| is(wanted, member));
            match found {
                None => return Err(format!("{wanted} is not a member")),
                Some(member) if member.learner => return Err(format!("{wanted} is a learner")),
                Some(_) => {}
            }
        }
        let strange = view.members.iter().find(|one| !self.members.iter().any(|w| is(w, one)));
        strange.map_or(Ok(()), |member| Err(format!("{} is an unexpected member", member.hex_id())))
    }
}

/// Writes, reads and deletes a key outside Kubernetes' prefix.
async fn write_probe(context: &Context, etcdctl: &Etcdctl<'_>) -> Result<(), ModuleError> {
    let script = "client put \"$key\" \"$value\" >/dev/null\n\
                  read_back=$(client get \"$key\" --print-value-only)\n\
                  client del \"$key\" >/dev/null\n\
                  [ \"$read_back\" = \"$value\" ] || { echo \"read back: $read_back\" >&2; exit 1; }\n";
    let key = format!("rrecover/probe/{}", context.run_id);
    etcdctl
        .script("set -eu\n")
        .set("key", &key)
        .set("value", &context.run_id)
        .then(script)
        .run(context, "writing and reading a key", &format!("etcdctl put {key}"))
        .await?;
    Ok(())
}

//! `etcd_space`: reclaims unused space in etcd's database, and clears the `NOSPACE` alarm.
//!
//! A member serves no requests while it is defragmented, so members are defragmented one at a time, the leader last.

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_base::units::mebibytes;
use rrecover_clients::etcdctl::{self, Answer, Etcdctl, View, label};
use rrecover_ssh::Input;
use rrecover_state::status::{Alarm, MemberView};
use serde_json::json;
use std::time::Duration;

pub(super) struct EtcdSpace;

const FILLS: &str = include_str!("fills.sh");

/// The timeout for slow commands, enough for a database of 8 GiB on a slow disk.
const LONG: Duration = Duration::from_mins(15);
/// How long a member may take to become healthy after it was defragmented.
const BACK: Duration = Duration::from_secs(120);
/// Databases smaller than this many bytes are not worth defragmenting.
const SMALL: i64 = 16 << 20;
const DEFAULT_QUOTA: i64 = 2 << 30;
/// The largest quota that etcd recommends.
const LARGEST_QUOTA: i64 = 8 << 30;

const PARAMETERS: &[Parameter] =
    &[etcdctl::ENDPOINT, etcdctl::CERT_DIR, etcdctl::ENV_FILE, etcdctl::BIN_DIR];

#[async_trait]
impl Module for EtcdSpace {
    signature!("etcd_space", PARAMETERS);

    fn preview(&self, _args: &Args) -> Vec<String> {
        ["endpoint status -w json", "defrag", "alarm disarm"]
            .map(|one| format!("etcdctl {one}"))
            .into()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let space = Space { context, etcdctl: Etcdctl::new(context, args).await? };
        let view = space.look().await?;
        let full = is_full(&view);
        // A full etcd already rejects writes, so require only quorum: pausing another member does no further harm.
        let enough = if full { view.quorum_or_full() } else { view.all_healthy_or_full() };
        if let Err(reason) = enough {
            return Err(ModuleError::Refused {
                reason: format!("{reason}; nothing was changed"),
                hint: "run `rrecover play recover-control-plane` first".to_owned(),
            });
        }
        let quota = space.quota(&view).await?;
        let before = largest(&view, |view| view.db_size);
        let near = full || is_near(before, quota);
        let fills = if near { space.fills().await? } else { Vec::new() };
        let due = due(&view, full).len();
        let sizes = format!(
            "the largest database is {}, the quota is {}",
            mebibytes(before),
            mebibytes(quota)
        );
        if context.check && due > 0 {
            let text = format!("would defragment {due} of {} members: {sizes}", view.members.len());
            return Ok(Outcome::changed(told(&text, &fills)));
        }
        if context.check || (due == 0 && !near) {
            let text = format!("no member has much space to reclaim: {sizes}");
            return Ok(Outcome::ok(told(&text, &fills)));
        }
        space.make_room(&view, quota, &fills).await
    }
}

/// A key prefix, its number of keys, and their size in bytes.
type Fill = (String, u64, u64);

struct Space<'a> {
    context: &'a Context,
    etcdctl: Etcdctl<'a>,
}

impl Space<'_> {
    /// Compacts and defragments the database. If that frees too little space, the result names a larger quota to set.
    async fn make_room(
        &self,
        view: &View,
        quota: i64,
        fills: &[Fill],
    ) -> Result<Outcome, ModuleError> {
        let full = is_full(view);
        if full {
            self.drop_old_revisions(view).await?;
        }
        let done = self.defragment(full).await?;
        let after = largest(&self.look().await?, |view| view.db_size);
        let raise = if is_near(after, quota) { (quota * 2).min(LARGEST_QUOTA) } else { 0 };
        if raise > 0 && raise <= quota {
            let text = "the quota is at etcd's recommended maximum: delete unneeded objects";
            return Err(ModuleError::Failed(told(
                &format!("{} are in use, and {text}", mebibytes(after)),
                fills,
            )));
        }
        let cleared = if full && raise == 0 {
            self.clear_the_alarm().await?;
            "; cleared the alarm, so etcd accepts writes again"
        } else {
            ""
        };
        let before = largest(view, |view| view.db_size);
        let text = format!(
            "defragmented {done} members: the largest database is now {} (was {}), the quota is {}{cleared}",
            mebibytes(after),
            mebibytes(before),
            mebibytes(quota)
        );
        let outcome = if done > 0 || full {
            Outcome::changed(told(&text, fills))
        } else {
            Outcome::ok(told(&text, fills))
        };
        let has_operator = raise > 0 && self.has_operator().await?;
        Ok(outcome
            .with("has_operator", has_operator)
            .with("raise_quota", raise)
            .with("fills", json!(fills)))
    }

    async fn look(&self) -> Result<View, ModuleError> {
        self.etcdctl.view().await?.map_err(|answer| answer.error("cannot inspect etcd"))
    }

    /// Returns the storage quota in bytes. etcd before 3.6 does not report it, so it is read from the configuration.
    async fn quota(&self, view: &View) -> Result<i64, ModuleError> {
        let told = largest(view, |view| view.db_size_quota);
        if told > 0 {
            return Ok(told);
        }
        let output =
            self.etcdctl.script("setting ETCD_QUOTA_BACKEND_BYTES\n").output(self.context).await?;
        let set = output.stdout_text().trim().parse().unwrap_or(0);
        Ok(if set > 0 { set } else { DEFAULT_QUOTA })
    }

    /// Returns whether a Kubernetes operator manages etcd's configuration, including the quota.
    async fn has_operator(&self) -> Result<bool, ModuleError> {
        Ok(self.etcdctl.script("[ -n \"$has_operator\" ]\n").output(self.context).await?.success())
    }

    /// Returns the five key prefixes that use the most space, largest first.
    async fn fills(&self) -> Result<Vec<Fill>, ModuleError> {
        let output =
            self.etcdctl.script(FILLS).output_with(self.context, Input::Empty, LONG).await?;
        let read = |line: &str| {
            let mut words = line.split_whitespace();
            let (keys, bytes) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
            Some((words.next()?.to_owned(), keys, bytes))
        };
        let mut fills: Vec<Fill> = output.stdout_text().lines().filter_map(read).collect();
        fills.sort_by_key(|(_, _, bytes)| std::cmp::Reverse(*bytes));
        fills.truncate(5);
        Ok(fills)
    }

    /// Compacts old revisions, keeping every key. Kubernetes does the same every five minutes while etcd is writable.
    async fn drop_old_revisions(&self, view: &View) -> Result<(), ModuleError> {
        match self.long(&format!("compact --physical {}", view.revision()), None).await? {
            Err(Answer::Other(text)) if !text.contains("has been compacted") => {
                Err(Answer::Other(text).error("cannot compact old revisions"))
            }
            _ => Ok(()),
        }
    }

    /// Defragments the members that need it, and returns how many were defragmented.
    async fn defragment(&self, full: bool) -> Result<usize, ModuleError> {
        let view = self.look().await?;
        let (due, healthy) = (due(&view, full), view.healthy_or_full());
        let back = |now: &View| match now.all_healthy_or_full() {
            Err(why) if now.healthy_or_full() < healthy => Err(why),
            _ => Ok(()),
        };
        for (name, url) in &due {
            let done = self.long("defrag", Some(url)).await?;
            done.map_err(|answer| answer.error(&format!("cannot defragment {name}")))?;
            self.etcdctl.settle(BACK, 1, back).await?;
        }
        Ok(due.len())
    }

    async fn clear_the_alarm(&self) -> Result<(), ModuleError> {
        let output = self.etcdctl.call(&["alarm", "disarm"]).await?;
        if !output.success() {
            return Err(Answer::of(&output).error("cannot clear the alarm NOSPACE"));
        }
        let writes = |now: &View| {
            if is_full(now) { Err("etcd is full again".to_owned()) } else { now.quorum() }
        };
        self.etcdctl.settle(BACK, 1, writes).await.map(drop)
    }

    /// Runs a slow `etcdctl` command, at the endpoint `url` if given.
    async fn long(
        &self,
        words: &str,
        url: Option<&str>,
    ) -> Result<Result<(), Answer>, ModuleError> {
        let at = url.map_or_default(|url| format!("export ETCDCTL_ENDPOINTS={}\n", quote(url)));
        let script = format!("{at}client_for 890 --command-timeout=880s {words}\n");
        let output =
            self.etcdctl.script(&script).output_with(self.context, Input::Empty, LONG).await?;
        Ok(if output.success() { Ok(()) } else { Err(Answer::of(&output)) })
    }
}

fn is_full(view: &View) -> bool {
    view.alarms.iter().any(|(_, alarm)| *alarm == Alarm::NoSpace)
}

/// Returns whether `size` has reached 80% of the quota. That threshold leaves time to act before etcd is full.
fn is_near(size: i64, quota: i64) -> bool {
    size >= quota / 5 * 4
}

fn largest(view: &View, of: impl Fn(&MemberView) -> i64) -> i64 {
    let urls = view.members.iter().filter_map(|member| member.client_urls.first());
    urls.filter_map(|url| view.answer(url)).map(of).max().unwrap_or(0)
}

/// Returns the name and client URL of each member to defragment, with the leader last. If etcd is full, returns all.
fn due(view: &View, full: bool) -> Vec<(String, String)> {
    let pays = |answer: &MemberView| {
        let free = answer.db_size - answer.db_size_in_use;
        full || (answer.db_size >= SMALL && answer.db_size_in_use > 0 && free * 4 >= answer.db_size)
    };
    let mut due: Vec<_> = view
        .members
        .iter()
        .filter_map(|member| {
            let url = member.client_urls.first()?;
            view.answer(url).filter(|answer| pays(answer))?;
            Some((view.leader() == Some(member.id), label(member), url.clone()))
        })
        .collect();
    due.sort();
    due.into_iter().map(|(_, name, url)| (name, url)).collect()
}

fn told(message: &str, fills: &[Fill]) -> String {
    let fills: Vec<String> = fills
        .iter()
        .map(|(what, keys, bytes)| format!("{what} ({keys} keys, {})", mebibytes(*bytes)))
        .collect();
    if fills.is_empty() {
        return message.to_owned();
    }
    format!("{message}; largest key prefixes: {}", fills.join(", "))
}

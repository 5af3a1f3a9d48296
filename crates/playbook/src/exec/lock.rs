//! Locks the hosts of a run, so that a cluster has only one run at a time.
//!
//! The lock is a file that names its holder and is put in place with `ln`. That is atomic, and unlike a directory that
//! is filled later, the lock never exists without its holder's name.

use super::liveness::has_ended;
use super::services::Hosts;
use crate::journal::Checkpoint;
use futures_util::future::join_all;
use rrecover_base::quote;
use rrecover_ssh::{Command, Input, RunAs, TransportError};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

/// Where the lock is on each host.
pub const PATH: &str = "/var/lib/rrecover/lock";

/// Where each host keeps how the journals of runs ended, one a line.
pub const CHECKPOINTS: &str = "/var/lib/rrecover/checkpoints";

/// Locking is a few file operations: a host that takes longer is not well.
const DEADLINE: Duration = Duration::from_secs(20);

/// Who holds a lock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    /// The run's id.
    pub run: String,
    /// The operator's login name.
    pub owner: String,
    /// The machine that the run is on.
    pub machine: String,
    /// The process on that machine.
    pub pid: u32,
    /// Since when, RFC 3339, UTC.
    pub since: String,
}

impl Holder {
    /// This process, for a run that begins now.
    pub fn this_process(run: &str) -> Self {
        let read = |path| std::fs::read_to_string(path).unwrap_or_default().trim().to_owned();
        Self {
            run: run.to_owned(),
            owner: login_name(),
            // Names repeat and process numbers begin anew: the boot tells them apart.
            machine: format!(
                "{} (boot {:.8})",
                read("/proc/sys/kernel/hostname"),
                read("/proc/sys/kernel/random/boot_id")
            ),
            pid: std::process::id(),
            since: jiff::Timestamp::now().to_string(),
        }
    }

    /// Whether it was a process of this machine, and is gone.
    pub fn has_ended_here(&self) -> bool {
        self.machine == Self::this_process("").machine && has_ended(self.pid, &self.since)
    }
}

/// Whose lock may be taken, although its process is not known to be gone.
#[derive(Debug, Clone, Default)]
pub struct TakeOver {
    /// Anybody's.
    pub any: bool,
    /// That of these holders, whose leases have expired.
    pub expired: Vec<Holder>,
}

impl From<bool> for TakeOver {
    fn from(any: bool) -> Self {
        Self { any, expired: Vec::new() }
    }
}

/// Cron jobs and containers have no `USER`.
fn login_name() -> String {
    let named = ["USER", "LOGNAME"].iter().find_map(|name| std::env::var(name).ok());
    let uid = rustix::process::getuid().as_raw();
    let users = || std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let named = named.filter(|name| !name.is_empty()).or_else(|| name_of(&users(), uid));
    named.unwrap_or_else(|| format!("uid {uid}"))
}

/// The user's name in the lines of `/etc/passwd`.
fn name_of(users: &str, uid: u32) -> Option<String> {
    let fields = |line: &str| line.split(':').take(3).map(str::to_owned).collect::<Vec<_>>();
    let known = users.lines().map(fields).find(|user| user.get(2) == Some(&uid.to_string()))?;
    known.into_iter().next()
}

/// Why the cluster is not ours.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LockError {
    /// Another run holds it.
    #[error(
        "`{host}` is locked by run {} of `{}` on `{}` (process {}) since {}",
        .holder.run, .holder.owner, .holder.machine, .holder.pid, .holder.since
    )]
    Held {
        /// The host that says so.
        host: String,
        /// Who holds it.
        holder: Box<Holder>,
    },
    /// What is there cannot be read as a lock.
    #[error("`{host}`: cannot read the lock `{PATH}`: {text}")]
    Unreadable {
        /// The host.
        host: String,
        /// What stands there.
        text: String,
    },
    /// No host could be locked at all.
    #[error("no host could be locked: {0}")]
    NoHost(String),
}

/// The lock of a cluster, held. [`Lock::release`] gives it back.
#[must_use = "a lock that is not released keeps the next run out"]
pub struct Lock {
    hosts: Arc<dyn Hosts>,
    holder: Holder,
    locked: Vec<String>,
    default: RunAs,
    /// What the operator should know: hosts that could not be locked, stale locks that were taken.
    pub notices: Vec<String>,
}

impl std::fmt::Debug for Lock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lock").field("locked", &self.locked).finish_non_exhaustive()
    }
}

/// What came of one host.
enum Answer {
    Taken(Option<String>),
    Refused(LockError),
    NotThere(String),
}

impl Lock {
    /// Locks every host that can be reached, or none: when one is held by another run, what was
    /// taken is given back. A lock whose process is gone from this machine is stale and is taken
    /// with a notice; so are those of `take_over`. Hosts that are off cannot be locked and only
    /// make a notice: they are what a recovery is for.
    pub async fn acquire(
        hosts: Arc<dyn Hosts>,
        names: &[String],
        holder: Holder,
        default: RunAs,
        take_over: impl Into<TakeOver>,
    ) -> Result<Self, LockError> {
        let take_over = &take_over.into();
        let mut lock = Self { hosts, holder, locked: Vec::new(), default, notices: Vec::new() };
        let answers = join_all(names.iter().map(|host| lock.take(host, take_over))).await;
        let mut refused = None;
        for (host, answer) in names.iter().zip(answers) {
            match answer {
                Answer::Taken(notice) => {
                    lock.locked.push(host.clone());
                    lock.notices.extend(notice);
                }
                Answer::NotThere(why) => lock.notices.push(format!("not locked: {why}")),
                Answer::Refused(error) => refused = refused.or(Some(error)),
            }
        }
        if refused.is_none() && lock.locked.is_empty() {
            refused = Some(LockError::NoHost(lock.notices.join("; ")));
        }
        match refused {
            None => Ok(lock),
            Some(error) => {
                lock.release().await;
                Err(error)
            }
        }
    }

    /// Who holds one of these hosts now, when another run does; nothing is written. Hosts that do not
    /// answer say nothing: [`Lock::acquire`] tells of them.
    pub async fn held(
        hosts: Arc<dyn Hosts>,
        names: &[String],
        holder: Holder,
        default: RunAs,
    ) -> Option<LockError> {
        let nothing = Self { hosts, holder, locked: Vec::new(), default, notices: Vec::new() };
        let script = format!("if cat {PATH} 2>/dev/null; then exit {HELD}; fi");
        let look = |host: &String| {
            let (host, script) = (host.clone(), script.clone());
            let sent = nothing.send_to(host.clone(), script, Input::Empty);
            async move { (host, sent.await) }
        };
        let looks = join_all(names.iter().map(look)).await;
        looks.into_iter().find_map(|(host, said)| match said {
            Ok((HELD, text)) => nothing.may_take(&host, &text, &TakeOver::default()).err(),
            _ => None,
        })
    }

    /// The hosts that are locked.
    pub fn hosts(&self) -> &[String] {
        &self.locked
    }

    /// Who holds it, as it stands on the hosts. A run that continues another one has that one's id, so the id alone
    /// does not tell them apart.
    pub fn holder(&self) -> &Holder {
        &self.holder
    }

    /// Gives the lock back and tells which hosts still have it, with the reason.
    pub async fn release(self) -> Vec<String> {
        self.release_with(None).await
    }

    /// The same, and each host that was locked keeps how the run's journal ended. A full disk there is no reason to
    /// stay locked.
    pub async fn release_with(self, end: Option<&Checkpoint>) -> Vec<String> {
        let keep = end.map_or_else(String::new, |end| {
            let line = quote(&json!(end).to_string());
            format!("(umask 077; printf '%s\\n' {line} >>{CHECKPOINTS}) 2>/dev/null\n")
        });
        let script = format!(
            "if grep -Fq {} {PATH} 2>/dev/null; then\n{keep}rm -f {PATH}\nfi",
            quote(&json!(self.holder).to_string())
        );
        let give = |host: &String| {
            let (host, script) = (host.clone(), script.clone());
            let sent = self.send_to(host.clone(), script, Input::Empty);
            async move {
                match sent.await {
                    Ok((0, _)) => None,
                    Ok((rc, text)) => Some(format!("`{host}` stays locked: rc {rc}: {text}")),
                    Err(error) => Some(format!("`{host}` stays locked: {error}")),
                }
            }
        };
        join_all(self.locked.iter().map(give)).await.into_iter().flatten().collect()
    }

    async fn take(&self, host: &str, take_over: &TakeOver) -> Answer {
        let mut notice = None;
        // Twice: once to see who holds it, once more when that lock may be taken.
        let mut expected: Option<String> = None;
        for _ in 0..3 {
            let text = match self.try_once(host, expected.as_deref()).await {
                Ok(None) => return Answer::Taken(notice),
                Ok(Some(text)) => text,
                Err(why) => return Answer::NotThere(why),
            };
            match self.may_take(host, &text, take_over) {
                Err(error) => return Answer::Refused(error),
                Ok(message) => notice = message,
            }
            expected = Some(text);
        }
        let text = "the lock holder keeps changing".to_owned();
        Answer::Refused(LockError::Unreadable { host: host.to_owned(), text })
    }

    /// Whether a lock that is there may be taken, and what to say about it.
    fn may_take(
        &self,
        host: &str,
        text: &str,
        take_over: &TakeOver,
    ) -> Result<Option<String>, LockError> {
        let Ok(holder) = serde_json::from_str::<Holder>(text) else {
            let text = if text.is_empty() { "the lock file is empty" } else { text };
            let (host, text) = (host.to_owned(), text.to_owned());
            if take_over.any {
                return Ok(Some(format!("`{host}`: an unreadable lock was taken over")));
            }
            return Err(LockError::Unreadable { host, text });
        };
        if holder == self.holder {
            return Ok(None);
        }
        let of = format!("run {} of `{}` since {}", holder.run, holder.owner, holder.since);
        if holder.machine == self.holder.machine && has_ended(holder.pid, &holder.since) {
            return Ok(Some(format!("`{host}`: the lock of {of} was stale: that run has exited")));
        }
        if take_over.expired.contains(&holder) {
            return Ok(Some(format!(
                "`{host}`: the lock of {of} was stale: its lease has expired"
            )));
        }
        if take_over.any {
            return Ok(Some(format!("`{host}`: the lock of {of} was taken over")));
        }
        Err(LockError::Held { host: host.to_owned(), holder: Box::new(holder) })
    }

    /// `None` when the lock is ours now, else what stands in the one that is there. One that
    /// reads `expected` is put aside first.
    async fn try_once(&self, host: &str, expected: Option<&str>) -> Result<Option<String>, String> {
        let info = serde_json::to_string(&self.holder).map_err(|error| error.to_string())?;
        let script = script(&self.holder.run, expected);
        let sent = self.send_to(host.to_owned(), script, Input::Bytes(info.into())).await;
        match sent {
            Ok((0, _)) => Ok(None),
            Ok((HELD, text)) => Ok(Some(text)),
            Ok((rc, text)) => Err(format!("`{host}`: rc {rc}: {text}")),
            Err(error) => Err(error.to_string()),
        }
    }

    /// The exit code, and what was said.
    async fn send_to(
        &self,
        host: String,
        script: String,
        stdin: Input,
    ) -> Result<(i32, String), TransportError> {
        let connection = self.hosts.connect(&host).await?;
        let run_as = self.hosts.run_as(&host).or_else(|| Some(self.default.clone()));
        let command = Command::new(script).whole_stdin(stdin).run_as(run_as).deadline(DEADLINE);
        let output = connection.run(command).await?;
        let text = if output.rc == HELD { output.stdout_text() } else { output.stderr_text() };
        Ok((output.rc, text.trim().to_owned()))
    }
}

/// The script's exit code when another lock is there.
const HELD: i32 = 75;

/// Writes the holder beside the lock and links it in. A stale lock is moved aside first, and moved
/// back when it turns out to be another one than was judged.
///
/// The file is named after the shell, as a killed run's script may still be at work beside that of the run which
/// resumes it. The link is tried again, as a lock may be given back before it is read.
fn script(run: &str, expected: Option<&str>) -> String {
    let directory = PATH.trim_end_matches("/lock");
    let mut script = format!(
        "umask 077\nmkdir -p {directory} || exit\nmine={PATH}.{run}.$$\n\
         trap 'rm -f \"$mine\" \"$mine.old\"' EXIT\ncat > \"$mine\" || exit\n\
         sync \"$mine\" 2>/dev/null || sync\n\
         if [ -d {PATH} ]; then echo 'the path is a directory'; exit {HELD}; fi\n"
    );
    if let Some(expected) = expected {
        script.push_str(&format!(
            "if [ \"$(cat {PATH} 2>/dev/null)\" = {0} ] && mv {PATH} \"$mine.old\"; then\n\
             if [ \"$(cat \"$mine.old\")\" != {0} ]; then ln \"$mine.old\" {PATH}; fi\nfi\n",
            quote(expected)
        ));
    }
    script.push_str(&format!(
        "for try in 1 2 3; do\nln \"$mine\" {PATH} && exit 0\ncat {PATH} 2>/dev/null && break\ndone\nexit {HELD}\n"
    ));
    script
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_owner_has_a_name_also_without_an_environment() {
        let users = "root:x:0:0:root:/root:/bin/sh\nann:x:1000:1000::/home/ann:/bin/sh\n";
        assert_eq!(name_of(users, 0).unwrap(), "root");
        assert_eq!(name_of(users, 1000).unwrap(), "ann");
        assert_eq!(name_of(users, 100), None);
    }
}

//! Becomes root once for a connection, and starts commands from that shell.
//!
//! Each command still has its own channel and process. A relay runs on the channel as the login user, and the root shell
//! starts the command on the relay's pipes, which it opens in `/proc`. So sshd keeps the streams and exit codes of
//! commands apart, and nothing is written to the host. The shell reads its requests from its own channel, and ends with it.

mod relay;

use super::SshConnection;
use super::exchange::{End, Exchange};
use super::exec::{Running, feed, start};
use crate::run_as::{LoginShell, Terminal, prepare};
use crate::streams::{Collected, Source};
use crate::{Command, Output, RunAs, Sink, TransportError};
use relay::Relay;
use rrecover_base::quote;
use russh::{ChannelMsg, ChannelReadHalf};
use std::sync::Arc;
use tokio::sync::Mutex;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Instant, timeout, timeout_at};

/// With its output on a terminal, `sh` would be interactive.
const SHELL: &str = "exec sh -s >/dev/null 2>&1";

/// The root shells of one connection: one for each way to become root, or `None` if the host does not allow it.
#[derive(Default)]
pub(super) struct RootShells(Mutex<Vec<(RunAs, Option<Arc<RootShell>>)>>);

impl RootShells {
    /// Runs a command; `None` if it has not run, and needs its own `sudo`.
    pub(super) async fn run(
        &self,
        connection: &SshConnection,
        command: &Command,
    ) -> Result<Option<Output>, TransportError> {
        let Some(run_as) =
            command.run_as.as_ref().filter(|it| it.user == "root" && connection.user != "root")
        else {
            return Ok(None);
        };
        let shell = timeout(command.deadline, self.get(connection, run_as)).await;
        let Some(shell) = shell.map_err(|_| connection.late(command))?? else { return Ok(None) };
        shell.run(connection, command).await
    }

    /// Returns the shell, which is started if it does not run.
    async fn get(
        &self,
        connection: &SshConnection,
        run_as: &RunAs,
    ) -> Result<Option<Arc<RootShell>>, TransportError> {
        let mut all = self.0.lock().await;
        all.retain(|(_, shell)| shell.as_ref().is_none_or(|shell| !shell.requests.is_closed()));
        if let Some((_, shell)) = all.iter().find(|(known, _)| known == run_as) {
            return Ok(shell.clone());
        }
        // Another command may have found the password wrong meanwhile.
        connection.quirks.known_refusal(Some(run_as)).map_or(Ok(()), Err)?;
        let opened = RootShell::open(connection, run_as).await;
        let shell =
            opened.inspect_err(|error| connection.quirks.note_refusal(Some(run_as), error))?;
        // If the trial is cancelled, it is not repeated.
        all.push((run_as.clone(), None));
        let Some(shell) = shell else { return Ok(None) };
        // Root may not be allowed to open other users' pipes. The next relay proves that two commands can run at once.
        let trial = shell.run(connection, &Command::new("").deadline(connection.patience)).await;
        let works = matches!(trial, Ok(Some(_))) && shell.next.lock().await.is_some();
        let shell = works.then(|| Arc::new(shell));
        all.pop();
        all.push((run_as.clone(), shell.clone()));
        Ok(shell)
    }
}

/// A shell that runs as root, and reads its channel.
struct RootShell {
    /// Is started while the previous command runs, which saves a round trip.
    next: Mutex<Option<Relay>>,
    /// A task writes them, so that a command that is cancelled never leaves half a request.
    requests: UnboundedSender<String>,
}

impl RootShell {
    /// Becomes root. `None` if the server closed the channel, or channels are too scarce to keep one open.
    async fn open(
        connection: &SshConnection,
        run_as: &RunAs,
    ) -> Result<Option<Self>, TransportError> {
        while !connection.sessions.is_scarce() {
            let on_terminal = connection.quirks.wants_terminal(Some(run_as));
            let terminal = on_terminal.then_some(Terminal::for_shell());
            let prepared = prepare(
                SHELL,
                Some(run_as),
                &connection.user,
                connection.quirks.shell(),
                terminal,
            )?;
            let until = Instant::now() + connection.patience;
            let (mut read, mut running) =
                start(connection, prepared.script, on_terminal, until).await?;
            let collected = Collected::open(&Sink::Capture).await?;
            let (mut exchange, _) =
                Exchange::new(connection, &running, prepared.talk, on_terminal, collected);
            let ended = exchange.until_started(&mut read).await?;
            connection.quirks.note(exchange.talk.login_shell());
            match ended {
                Some(End::NeverRan) => break,
                Some(_) if exchange.talk.wants_terminal() => connection.quirks.give_terminals(),
                Some(_) => return exchange.output().await.map(|_| None),
                None => {
                    // Nobody may wait for this channel to become free.
                    running.ticket = None;
                    let (requests, queue) = unbounded_channel();
                    tokio::spawn(serve(read, running, queue));
                    let shell = Self { next: Mutex::default(), requests };
                    let command = quote(include_str!("command.sh"));
                    let defined =
                        shell.request(&format!("setsid=$(command -v setsid); command={command}"));
                    return Ok(defined.map(|()| shell));
                }
            }
        }
        Ok(None)
    }

    /// Sends a line of shell; `None` if the shell has ended. The braces keep a truncated line from running.
    fn request(&self, line: &str) -> Option<()> {
        self.requests.send(format!("{{ {line}; }}\n")).ok()
    }

    /// Returns a relay that waits, with its PID.
    async fn relay(&self, connection: &SshConnection) -> Option<(Relay, u32)> {
        let next = self.next.try_lock().ok().and_then(|mut next| next.take());
        if let Some(mut relay) = next
            && let Some(pid) = relay.pid().await
        {
            relay.running.ticket = Some(connection.sessions.ticket());
            return Some((relay, pid));
        }
        let (channel, ticket) = connection.sessions.take(connection.patience).await.ok()?;
        let mut relay = Relay::start(connection, channel).await?;
        relay.running.ticket = Some(ticket);
        let pid = relay.pid().await?;
        Some((relay, pid))
    }

    async fn start_next_relay(&self, connection: &SshConnection) -> Option<()> {
        let mut next = self.next.try_lock().ok().filter(|next| next.is_none())?;
        *next =
            Relay::start(connection, connection.sessions.spare(connection.patience).await?).await;
        Some(())
    }

    async fn run(
        &self,
        connection: &SshConnection,
        command: &Command,
    ) -> Result<Option<Output>, TransportError> {
        let prepared = prepare(&command.script, None, &connection.user, LoginShell::Bourne, None)?;
        let source = Source::open(&command.stdin).await?;
        let collected = Collected::open(&command.stdout).await?;
        let Ok(Some((Relay { mut read, running, token }, pid))) =
            timeout(command.deadline, self.relay(connection)).await
        else {
            return Ok(None);
        };
        let deadline = Instant::now() + command.deadline;
        let line = quote(&prepared.script);
        let request =
            format!("$setsid sh -c \"$command\" rrecover {pid} {token} {line} </dev/null & :");
        if self.request(&request).is_none() {
            return Ok(None);
        }
        let (mut exchange, gate) =
            Exchange::new(connection, &running, prepared.talk, false, collected);
        exchange.accepted = true;
        let exchanged = async {
            let ended = tokio::select! {
                biased;
                ended = exchange.until_started(&mut read) => ended?,
                () = self.requests.closed() => return Err(connection.lost()),
            };
            match ended {
                Some(end) => Ok(end),
                None => exchange.drive(read, feed(&running.write, source, gate, true)).await,
            }
        };
        let (ended, _) =
            tokio::join!(timeout_at(deadline, exchanged), self.start_next_relay(connection));
        let end = ended.map_err(|_| connection.late(command))??;
        if matches!(end, End::Closed) {
            running.over();
        }
        if !exchange.talk.started() {
            return Ok(None);
        }
        exchange.output().await.map(Some)
    }
}

/// Writes requests until the shell exits or is dropped.
async fn serve(mut read: ChannelReadHalf, running: Running, mut queue: UnboundedReceiver<String>) {
    let exited = async {
        while let Some(message) = read.wait().await
            && !matches!(
                message,
                ChannelMsg::ExitStatus { .. } | ChannelMsg::ExitSignal { .. } | ChannelMsg::Close
            )
        {}
    };
    let written = async {
        while let Some(request) = queue.recv().await
            && running.write.data_bytes(request.into_bytes()).await.is_ok()
        {}
    };
    tokio::select! {
        () = exited => {}
        () = written => {}
    }
}

//! Runs one command on one channel, with a single deadline.

use super::SshConnection;
use super::exchange::{End, Exchange, Write};
use super::sessions::Ticket;
use crate::run_as::{Terminal, prepare};
use crate::streams::{Collected, Source};
use crate::{Command, Output, TransportError};
use russh::client::Msg;
use russh::{Channel, ChannelReadHalf, Pty, Sig};
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

/// One, one more for a channel that was gone, one more on a terminal.
const ATTEMPTS: usize = 3;

pub(super) async fn run(
    connection: &SshConnection,
    command: Command,
) -> Result<Output, TransportError> {
    if let Some(error) = connection.quirks.known_refusal(command.run_as.as_ref()) {
        return Err(error);
    }
    if let Some(shells) = connection.root_shells.get()
        && let Some(output) = shells.run(connection, &command).await?
    {
        return Ok(output);
    }
    // Whatever makes it go round again happened before anything ran.
    for _ in 0..ATTEMPTS {
        let terminal = connection.quirks.wants_terminal(command.run_as.as_ref());
        match attempt(connection, &command, terminal).await? {
            Attempt::Ran(output) => return Ok(output),
            Attempt::WantsTerminal => connection.quirks.give_terminals(),
            Attempt::ChannelWasGone => connection.sessions.open_none_ahead(),
        }
    }
    Err(connection.refused("closes every channel before a command runs"))
}

enum Attempt {
    Ran(Output),
    /// `sudo` or `su` refused to run without one.
    WantsTerminal,
    /// The server had closed the channel, which waited for a command, before it took this one.
    ChannelWasGone,
}

async fn attempt(
    connection: &SshConnection,
    command: &Command,
    on_terminal: bool,
) -> Result<Attempt, TransportError> {
    let terminal =
        if on_terminal { Some(Terminal::for_input(&command.stdin).await?) } else { None };
    let shell = connection.quirks.shell();
    let run_as = command.run_as.as_ref();
    let prepared = prepare(&command.script, run_as, &connection.user, shell, terminal)?;
    let source = Source::open(&command.stdin).await?;
    let collected = Collected::open(&command.stdout).await?;
    // Waiting for a channel takes nothing of the command's own time.
    let wait = Instant::now() + command.deadline;
    let (read, running) = start(connection, prepared.script, on_terminal, wait).await?;
    let deadline = Instant::now() + command.deadline;
    let (mut exchange, gate) =
        Exchange::new(connection, &running, prepared.talk, on_terminal, collected);
    if !exchange.talk.holds_input() {
        exchange.open_gate();
    }
    let feed = feed(&running.write, source, gate, !on_terminal);
    let ended = timeout_at(deadline, exchange.drive(read, feed)).await;
    let closed = ended.map_err(|_| connection.late(command))?;
    connection.quirks.note(exchange.talk.login_shell());
    if let Err(error) = &closed {
        connection.quirks.note_refusal(run_as, error);
    }
    match closed? {
        End::Closed => running.over(),
        End::StillOpen => {}
        End::NeverRan => {
            running.over();
            return Ok(Attempt::ChannelWasGone);
        }
    }
    if exchange.talk.wants_terminal() {
        return Ok(Attempt::WantsTerminal);
    }
    let output = exchange.output().await;
    if let Err(error) = &output {
        connection.quirks.note_refusal(run_as, error);
    }
    output.map(Attempt::Ran)
}

/// Sends the command on a channel of its own. Until here nothing has run.
pub(super) async fn start(
    connection: &SshConnection,
    script: String,
    on_terminal: bool,
    until: Instant,
) -> Result<(ChannelReadHalf, Running), TransportError> {
    let taken = timeout_at(until, connection.sessions.take(connection.patience)).await;
    let (channel, ticket) = match taken {
        Ok(Ok(taken)) => taken,
        Ok(Err(russh::Error::ChannelOpenFailure(failure))) => {
            let why = super::refusal(&failure);
            return Err(connection.refused(&format!("refuses to open a channel: {why}")));
        }
        Ok(Err(russh::Error::ConnectionTimeout)) | Err(_) if !connection.is_closed() => {
            return Err(connection.refused("does not open another channel (`MaxSessions`?)"));
        }
        Ok(Err(_)) | Err(_) => return Err(connection.gone()),
    };
    let (read, mut running) = send(connection, channel, script, on_terminal).await?;
    running.ticket = Some(ticket);
    Ok((read, running))
}

/// Sends the command on this channel.
pub(super) async fn send(
    connection: &SshConnection,
    channel: Channel<Msg>,
    script: String,
    on_terminal: bool,
) -> Result<(ChannelReadHalf, Running), TransportError> {
    let (read, write) = channel.split();
    if connection.forwards_agent && write.agent_forward(false).await.is_err() {
        return Err(connection.gone());
    }
    if on_terminal {
        // No echo of the password, no carriage returns; the script makes it raw.
        let modes = [(Pty::ECHO, 0), (Pty::OPOST, 0)];
        if write.request_pty(false, "dumb", 80, 24, 0, 0, &modes).await.is_err() {
            return Err(connection.gone());
        }
    }
    // The reply is awaited among the output, so asking for it costs nothing.
    if write.exec(true, script).await.is_err() {
        return Err(connection.gone());
    }
    connection.sessions.open_ahead();
    Ok((read, Running { write: Arc::new(write), over: false, ticket: None }))
}

/// A command that was sent. When it is dropped before its end (deadline, error, cancelled), the
/// command is asked to stop, which sshd passes on for every login user but root, and its channel is
/// closed, so that it sees the end of its input.
pub(super) struct Running {
    pub(super) write: Arc<Write>,
    over: bool,
    /// Counts the channel as one that will become free.
    pub(super) ticket: Option<Ticket>,
}

impl Running {
    pub(super) fn over(mut self) {
        self.over = true;
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if self.over {
            return;
        }
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let write = Arc::clone(&self.write);
            runtime.spawn(async move {
                // The connection may be gone; then there is nothing left to stop.
                let _ = write.signal(Sig::TERM).await;
                let _ = write.close().await;
            });
        }
    }
}

/// Sends standard input once the gate is open, then its end.
pub(super) async fn feed(
    write: &Write,
    mut source: Source,
    gate: oneshot::Receiver<()>,
    say_end: bool,
) -> Result<(), TransportError> {
    if gate.await.is_err() {
        return Ok(());
    }
    while let Some(piece) = source.next().await? {
        crate::traffic::count(piece.len());
        // The command may end without reading everything: its exit code says how it went.
        if write.data_bytes(piece).await.is_err() {
            return Ok(());
        }
    }
    if say_end {
        let _ = write.eof().await;
    }
    Ok(())
}

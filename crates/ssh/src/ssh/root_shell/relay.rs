//! Starts the process that lends a channel's streams to the root shell.

use super::super::SshConnection;
use super::super::exec::{Running, send};
use crate::files::random_name;
use crate::run_as::prepare;
use russh::client::Msg;
use russh::{Channel, ChannelMsg, ChannelReadHalf};

/// A channel on which `relay.sh` waits for a command.
pub(super) struct Relay {
    pub(super) read: ChannelReadHalf,
    pub(super) running: Running,
    /// Identifies its process.
    pub(super) token: String,
}

impl Relay {
    /// Starts it without waiting for an answer; `None` if the connection is gone.
    pub(super) async fn start(connection: &SshConnection, channel: Channel<Msg>) -> Option<Self> {
        let token = format!("rrecover-relay-{}", random_name().ok()?);
        let script = format!("token={token}\n{}", include_str!("relay.sh"));
        let prepared =
            prepare(&script, None, &connection.user, connection.quirks.shell(), None).ok()?;
        // dash would wait for it in a process of its own.
        let line = format!("exec {}", prepared.script);
        let (read, running) = send(connection, channel, line, false).await.ok()?;
        Some(Self { read, running, token })
    }

    /// Waits for its PID; `None` if it has ended, as on a server that closes idle channels.
    pub(super) async fn pid(&mut self) -> Option<u32> {
        let (mut said, mut pid) = (String::new(), None);
        loop {
            let message = tokio::select! {
                biased;
                message = self.read.wait() => message,
                () = std::future::ready(()), if pid.is_some() => return pid,
            };
            match message? {
                ChannelMsg::Data { data } => said += &String::from_utf8_lossy(&data),
                ChannelMsg::Failure | ChannelMsg::Eof | ChannelMsg::Close => return None,
                _ => {}
            }
            let line = said.rsplit_once(&self.token).and_then(|(_, rest)| rest.split_once('\n'));
            pid = line.and_then(|(number, _)| number.trim().parse().ok());
        }
    }
}

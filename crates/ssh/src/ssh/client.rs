//! Implements the callbacks of an SSH session, which verify the host key and handle channels.

use super::Ended;
use super::algorithms::{allows, kind};
use crate::known_hosts::{Distrust, HostKey, KnownHost};
use crate::settings::Endpoint;
use russh::client::{self, DisconnectReason};
use russh::keys::PublicKeyOrCertificate;
use russh::{Channel, Names};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::net::UnixStream;

/// Why the handshake failed: the host's key, or anything else.
#[derive(Debug)]
pub(crate) enum HandshakeError {
    HostKey(Distrust),
    Ssh(russh::Error),
}

impl From<russh::Error> for HandshakeError {
    fn from(error: russh::Error) -> Self {
        Self::Ssh(error)
    }
}

/// What the SSH session asks us.
pub(crate) struct Client {
    known: KnownHost,
    /// `CASignatureAlgorithms`.
    authorities: Option<String>,
    /// The agent that commands on the host may use.
    agent: Option<PathBuf>,
    /// Set for dropbear: when a command ends it closes the channels that wait for one, and falls
    /// over a command that crosses the closing.
    drops_idle: Arc<AtomicBool>,
    ended: Ended,
}

impl Client {
    /// Checks on a thread of its own: writing a new key down waits for a file lock.
    async fn check(
        &self,
        check: impl FnOnce(KnownHost) -> Result<(), Distrust> + Send + 'static,
    ) -> Result<bool, HandshakeError> {
        let known = self.known.clone();
        let checked = tokio::task::spawn_blocking(move || check(known)).await;
        checked
            .map_err(|error| russh::Error::IO(io::Error::other(error)))?
            .map_err(HandshakeError::HostKey)?;
        Ok(true)
    }

    pub(super) fn new(
        endpoint: &Endpoint,
        known: &KnownHost,
        drops_idle: &Arc<AtomicBool>,
        ended: &Ended,
    ) -> Self {
        Self {
            known: known.clone(),
            authorities: endpoint.algorithms.authorities.clone(),
            agent: endpoint.credentials.agent.clone().filter(|_| endpoint.forward_agent),
            drops_idle: Arc::clone(drops_idle),
            ended: Arc::clone(ended),
        }
    }
}

impl client::Handler for Client {
    type Error = HandshakeError;

    async fn check_server_key(
        &mut self,
        shown: &PublicKeyOrCertificate,
    ) -> Result<bool, Self::Error> {
        match shown {
            PublicKeyOrCertificate::PublicKey { key, .. } => {
                let blob = key.to_bytes().map_err(|error| HandshakeError::Ssh(error.into()))?;
                let key = HostKey { kind: kind(&key.algorithm()).to_owned(), blob };
                self.check(move |known| known.check(&key)).await
            }
            PublicKeyOrCertificate::Certificate(certificate) => {
                let signed_with = certificate.signature().algorithm();
                if !allows(self.authorities.as_ref(), signed_with.as_str()) {
                    return Err(HandshakeError::HostKey(Distrust {
                        reason: format!(
                            "the host certificate is signed with `{signed_with}`, which is not trusted"
                        ),
                        hint: "have the certificate reissued, or set `CASignatureAlgorithms`"
                            .into(),
                    }));
                }
                let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
                let now = since.map_or(0, |since| since.as_secs());
                let certificate = certificate.clone();
                self.check(move |known| known.check_certificate(&certificate, now)).await
            }
        }
    }

    async fn kex_done(
        &mut self,
        _secret: Option<&[u8]>,
        _names: &Names,
        session: &mut client::Session,
    ) -> Result<(), Self::Error> {
        let dropbear = session.remote_sshid().starts_with(b"SSH-2.0-dropbear");
        self.drops_idle.store(dropbear, Ordering::Release);
        Ok(())
    }

    async fn server_channel_open_agent_forward(
        &mut self,
        channel: Channel<client::Msg>,
        reply: client::ChannelOpenHandle,
        _session: &mut client::Session,
    ) -> Result<(), Self::Error> {
        // Without `ForwardAgent` no host gets near the agent; dropping the reply refuses.
        let Some(agent) = self.agent.clone() else { return Ok(()) };
        let Ok(mut agent) = UnixStream::connect(agent).await else { return Ok(()) };
        reply.accept().await;
        tokio::spawn(async move {
            let mut channel = channel.into_stream();
            // It ends when either side has had enough.
            let _ = tokio::io::copy_bidirectional(&mut channel, &mut agent).await;
        });
        Ok(())
    }

    async fn disconnected(
        &mut self,
        reason: DisconnectReason<Self::Error>,
    ) -> Result<(), Self::Error> {
        let (text, result) = match reason {
            DisconnectReason::ReceivedDisconnect(info) => {
                (format!("the server disconnected: {}", info.message), Ok(()))
            }
            DisconnectReason::Error(HandshakeError::Ssh(error)) => {
                let text = match &error {
                    russh::Error::KeepaliveTimeout => "no answer to keepalives".to_owned(),
                    russh::Error::HUP => "the server closed the connection".to_owned(),
                    russh::Error::IO(error) => plain(error),
                    other => other.to_string(),
                };
                (text, Err(HandshakeError::Ssh(error)))
            }
            DisconnectReason::Error(other) => ("the host's key changed".to_owned(), Err(other)),
        };
        // Only the first reason counts.
        let _ = self.ended.set(text);
        result
    }
}

/// `connection refused` without the error number behind it.
pub(super) fn plain(error: &io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or(&text).to_lowercase()
}

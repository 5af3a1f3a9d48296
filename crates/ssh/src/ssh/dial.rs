//! Establishes an SSH session: connects, exchanges keys, verifies the host key and authenticates.

use super::algorithms::{self, NoOffer};
use super::bastion_tunnel::Carried;
use super::client::{Client, HandshakeError, plain};
use super::host_quirks::HostQuirks;
use super::keys::KeyRing;
use super::link::{Link, Wire};
use super::proxy::{self, Child};
use super::sessions::Sessions;
use super::{Ended, SshConnection, auth};
use crate::TransportError;
use crate::known_hosts::{Distrust, KnownHost};
use crate::settings::Endpoint;
use russh::client::{self, Config, Handle};
use russh::{AlgorithmKind, SshId};
use std::borrow::Cow;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::net::{TcpSocket, TcpStream, lookup_host};
use tokio::time::{Instant, timeout_at};

/// Bytes under way on one channel: at 100 ms round trip, 40 MB/s.
const WINDOW: u32 = 4 << 20;

/// Connects and logs in. `host` is the name for messages; `via` is the bastion in front.
pub(crate) async fn dial(
    host: &str,
    endpoint: &Endpoint,
    via: Option<Arc<SshConnection>>,
    keys: &KeyRing,
) -> Result<SshConnection, TransportError> {
    let place = endpoint.place();
    let distrusted = |distrust: Distrust| TransportError::HostKey {
        host: host.to_owned(),
        address: place.clone(),
        reason: distrust.reason,
        hint: distrust.hint,
    };
    let known =
        KnownHost::load(&endpoint.address, endpoint.port, &endpoint.trust).map_err(distrusted)?;
    let ended: Ended = Arc::new(OnceLock::new());
    let config = Arc::new(config(&known, endpoint).map_err(|none| match none {
        NoOffer::HostKey(distrust) => distrusted(distrust),
        NoOffer::Option { name, list } => TransportError::Local {
            what: format!("`{host}`: `{name} {list}`"),
            reason: "this option leaves no algorithm that is supported".into(),
        },
    })?);
    let drops_idle = Arc::new(AtomicBool::new(false));
    let client = Client::new(endpoint, &known, &drops_idle, &ended);
    let deadline = Instant::now() + endpoint.connect_timeout;
    let unreachable = |reason: String| TransportError::Unreachable {
        host: host.to_owned(),
        address: place.clone(),
        reason,
    };
    let (wire, child) = wire(host, endpoint, via.as_deref(), deadline).await?;
    let mut handle = match handshake(config, wire, client, deadline, endpoint.connect_timeout).await
    {
        Ok(Ok(handle)) => handle,
        Ok(Err(HandshakeError::HostKey(distrust))) => return Err(distrusted(distrust)),
        Ok(Err(HandshakeError::Ssh(error))) => {
            let theirs = no_common_key(&error);
            return Err(match theirs.and_then(|theirs| known.no_known_kind(&theirs)) {
                Some(distrust) => distrusted(distrust),
                // Whoever accepts a connection is up, and closes it for a reason of its own: `MaxStartups`.
                None if child.is_none() && is_closed(&error) => TransportError::Auth {
                    host: host.to_owned(),
                    user: endpoint.user.clone(),
                    reason: describe(&error),
                },
                None => unreachable(with_last_words(describe(&error), child).await),
            });
        }
        Err(waited) => {
            let reason = format!("no SSH key exchange within {} s", waited.as_secs_f32());
            return Err(unreachable(with_last_words(reason, child).await));
        }
    };
    auth::log_in(&mut handle, host, endpoint, keys).await?;
    let connection = connection(host, endpoint, handle, ended, via);
    if drops_idle.load(Ordering::Acquire) {
        connection.sessions.one_at_a_time();
    }
    Ok(connection)
}

/// Exchanges keys until `deadline`. A server that has answered by then is up, and it or this machine is only busy, so
/// it gets the connection's `timeout` once more.
///
/// # Errors
/// The total time that was allowed, if it has run out.
async fn handshake(
    config: Arc<Config>,
    wire: Wire,
    client: Client,
    deadline: Instant,
    timeout: Duration,
) -> Result<Result<Handle<Client>, HandshakeError>, Duration> {
    let answered = Arc::new(AtomicBool::new(false));
    let mut handshake = pin!(client::connect_stream(config, Link::new(wire, &answered), client));
    match timeout_at(deadline, &mut handshake).await {
        Err(_) if answered.load(Ordering::Acquire) => {
            timeout_at(deadline + timeout, handshake).await.map_err(|_| timeout * 2)
        }
        result => result.map_err(|_| timeout),
    }
}

/// The reason, and what a `ProxyCommand` said before it ended.
async fn with_last_words(reason: String, child: Option<Child>) -> String {
    match child {
        Some(child) => reason + &child.last_words().await,
        None => reason,
    }
}

fn connection(
    host: &str,
    endpoint: &Endpoint,
    handle: Handle<Client>,
    ended: Ended,
    via: Option<Arc<SshConnection>>,
) -> SshConnection {
    let handle = Arc::new(handle);
    SshConnection {
        host: host.to_owned(),
        place: endpoint.place(),
        user: endpoint.user.clone(),
        sessions: Sessions::new(Arc::clone(&handle)),
        handle,
        ended,
        patience: endpoint.connect_timeout,
        quirks: HostQuirks::default(),
        root_shells: std::sync::OnceLock::new(),
        forwards_agent: endpoint.forward_agent,
        _via: via,
    }
}

async fn wire(
    host: &str,
    endpoint: &Endpoint,
    via: Option<&SshConnection>,
    deadline: Instant,
) -> Result<(Wire, Option<Child>), TransportError> {
    let unreachable = |reason: String| TransportError::Unreachable {
        host: host.to_owned(),
        address: endpoint.place(),
        reason,
    };
    let Some(via) = via else {
        if let Some(command) = &endpoint.line.command {
            let (wire, child) = proxy::start(command)
                .map_err(|error| unreachable(format!("`ProxyCommand {command}`: {error}")))?;
            return Ok((wire, Some(child)));
        }
        let stream = tcp(endpoint, deadline).await.map_err(|error| unreachable(plain(&error)))?;
        return Ok((Wire::Tcp(stream), None));
    };
    let open = via.open_channel(&endpoint.address, endpoint.port);
    match timeout_at(deadline, open).await {
        Ok(Ok(channel)) => Ok((Wire::Channel(Carried::new(channel.into_stream())), None)),
        Ok(Err(TransportError::Unreachable { reason, .. })) => {
            Err(unreachable(format!("through jump host {}: {reason}", via.place)))
        }
        Ok(Err(other)) => Err(other),
        Err(_) => Err(unreachable(format!("no answer in time through jump host {}", via.place))),
    }
}

/// Tries every address of the name, each with its share of the time that is left.
async fn tcp(endpoint: &Endpoint, deadline: Instant) -> io::Result<TcpStream> {
    let late = || io::Error::new(io::ErrorKind::TimedOut, "no answer in time");
    let found = timeout_at(deadline, lookup_host((endpoint.address.as_str(), endpoint.port)));
    let found = found.await.map_err(|_| late())??;
    let wanted = |address: &SocketAddr| {
        endpoint.line.only_ipv6.is_none_or(|ipv6| ipv6 == address.is_ipv6())
            && endpoint.line.from.is_none_or(|from| from.is_ipv6() == address.is_ipv6())
    };
    let addresses: Vec<_> = found.filter(wanted).collect();
    let mut last = io::Error::new(io::ErrorKind::NotFound, "the host name resolves to no address");
    for (index, address) in addresses.iter().enumerate() {
        let now = Instant::now();
        let left = u32::try_from(addresses.len() - index).unwrap_or(1);
        let until = now + deadline.saturating_duration_since(now) / left;
        match timeout_at(until, connect(*address, endpoint.line.from)).await {
            Ok(Ok(stream)) => {
                stream.set_nodelay(true)?;
                return Ok(stream);
            }
            Ok(Err(error)) => last = error,
            Err(_) => last = late(),
        }
    }
    Err(last)
}

async fn connect(address: SocketAddr, from: Option<IpAddr>) -> io::Result<TcpStream> {
    let Some(from) = from else { return TcpStream::connect(address).await };
    let socket = if from.is_ipv6() { TcpSocket::new_v6() } else { TcpSocket::new_v4() }?;
    socket.bind(SocketAddr::new(from, 0))?;
    socket.connect(address).await
}

/// The client's settings for one host.
fn config(known: &KnownHost, endpoint: &Endpoint) -> Result<Config, NoOffer> {
    let mut config = Config::default();
    let id = concat!("SSH-2.0-rrecover_", env!("CARGO_PKG_VERSION"));
    config.client_id = SshId::Standard(Cow::Borrowed(id));
    config.window_size = WINDOW;
    config.keepalive_interval = Some(endpoint.keepalive.0);
    config.keepalive_max = endpoint.keepalive.1;
    config.nodelay = true;
    config.preferred = algorithms::preferred(known, &endpoint.algorithms)?;
    Ok(config)
}

fn no_common_key(error: &russh::Error) -> Option<String> {
    match error {
        russh::Error::NoCommonAlgo { kind: AlgorithmKind::Key, theirs, .. } => {
            Some(theirs.join(", "))
        }
        _ => None,
    }
}

/// Whether the other side ended the connection that it had accepted.
fn is_closed(error: &russh::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    match error {
        russh::Error::IO(error) => {
            matches!(error.kind(), BrokenPipe | ConnectionReset | UnexpectedEof)
        }
        russh::Error::HUP | russh::Error::Disconnect => true,
        _ => false,
    }
}

fn describe(error: &russh::Error) -> String {
    match error {
        closed if is_closed(closed) => {
            "the server closed the connection during the SSH handshake".into()
        }
        russh::Error::IO(error) => plain(error),
        russh::Error::NoCommonAlgo { kind, theirs, .. } => {
            let what = format!("{kind:?}").to_lowercase();
            format!("no {what} algorithm in common, the server offers {}", theirs.join(", "))
        }
        other => other.to_string(),
    }
}

//! Sends an HTTP request to a member's peer port, over a new connection tunnelled through SSH.

use super::error::AccessError;
use crate::member::credentials::Credentials;
use rrecover_ssh::{Connection, TransportError};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::time_provider::TimeProvider;
use tokio_rustls::rustls::{self, ClientConfig, RootCertStore};
use tonic::transport::Uri;

/// The response size limit in bytes. It is larger than any member list.
const MOST_BYTES: u64 = 1 << 20;

#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub(super) enum PeerError {
    #[error(transparent)]
    Transport(#[from] TransportError),
    #[error("the peer URL is not valid")]
    Url,
    #[error("the member's peer certificate cannot be used: {0}")]
    Credentials(String),
    /// One side aborted the handshake, or closed the connection right after it.
    #[error("{0}")]
    Tls(rustls::Error),
    #[error("{0}")]
    Lost(String),
}

impl PeerError {
    pub(super) fn of(self, url: &str) -> AccessError {
        let url = url.to_owned();
        match self {
            Self::Transport(error) => error.into(),
            Self::Url => AccessError::Url { url },
            error => AccessError::Handshake { url, reason: error.to_string() },
        }
    }
}

impl From<std::io::Error> for PeerError {
    fn from(error: std::io::Error) -> Self {
        let of_tls = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
        of_tls.cloned().map_or_else(|| Self::Lost(error.to_string()), Self::Tls)
    }
}

/// Returns the complete HTTP response to `GET path`; empty if the member closes the connection without one.
pub(super) async fn get(
    connection: &dyn Connection,
    url: &str,
    path: &str,
    credentials: Option<&Credentials>,
) -> Result<String, PeerError> {
    let uri: Uri = url.parse().map_err(|_| PeerError::Url)?;
    let address = uri.host().ok_or(PeerError::Url)?.trim_matches(['[', ']']).to_owned();
    let port = uri.port_u16().ok_or(PeerError::Url)?;
    // etcd's peer port supports no newer HTTP version.
    let request = format!("GET {path} HTTP/1.0\r\nHost: {address}:{port}\r\n\r\n");
    if uri.scheme_str() != Some("https") {
        return exchange(connection.open_tcp(&address, port).await?, &request).await;
    }
    let missing = || PeerError::Credentials("a certificate or key file is missing".to_owned());
    let config = client(credentials.ok_or_else(missing)?).map_err(PeerError::Credentials)?;
    let name = ServerName::try_from(address.clone()).map_err(|_| PeerError::Url)?;
    let stream = connection.open_tcp(&address, port).await?;
    exchange(TlsConnector::from(Arc::new(config)).connect(name, stream).await?, &request).await
}

async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    request: &str,
) -> Result<String, PeerError> {
    // The write may fail if the member rejected our certificate and disconnected. Its TLS alert is still readable.
    let mut sent = stream.write_all(request.as_bytes()).await;
    if sent.is_ok() {
        // TLS buffers data that the tunnel does not accept at once, and reading does not flush that buffer.
        sent = stream.flush().await;
    }
    let (mut stream, mut answer) = (stream.take(MOST_BYTES), Vec::new());
    let read = loop {
        match stream.read_buf(&mut answer).await {
            Ok(0) => break Ok(()),
            Ok(_) if is_whole(&answer) => break Ok(()),
            Ok(_) => {}
            Err(error) => break Err(error),
        }
    };
    // Ignores an error after data was received: the member may close the connection without a TLS shutdown.
    match read.and(sent) {
        Err(error) if answer.is_empty() => Err(error.into()),
        _ => Ok(String::from_utf8_lossy(&answer).into_owned()),
    }
}

/// Whether the HTTP response is complete. etcd may wait five seconds before it closes the connection.
fn is_whole(answer: &[u8]) -> bool {
    let Some(head) = answer.windows(4).position(|end| end == b"\r\n\r\n") else { return false };
    let lines = String::from_utf8_lossy(&answer[..head]);
    let length = lines.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        let is_length = name.eq_ignore_ascii_case("Content-Length");
        value.trim().parse::<usize>().ok().filter(|_| is_length)
    });
    length.is_some_and(|length| answer.len() - head - 4 >= length)
}

/// Returns the TLS configuration for these credentials. Fails if they cannot be parsed, or the key is not the
/// certificate's.
pub(super) fn client(credentials: &Credentials) -> Result<ClientConfig, String> {
    let key = PrivateKeyDer::from_pem_slice(credentials.key.expose().as_bytes())
        .map_err(|error| error.to_string())?;
    ClientConfig::builder_with_details(provider(), Arc::new(clock(credentials)))
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .with_root_certificates(roots(credentials)?)
        .with_client_auth_cert(certificates(&credentials.certificate)?, key)
        .map_err(|error| error.to_string())
}

#[expect(deprecated, reason = "`ring` has no post-quantum algorithms, but builds without cmake")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

fn certificates(pem: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    all.map_err(|error| error.to_string())
}

fn roots(credentials: &Credentials) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates(&credentials.ca)?);
    Ok(roots)
}

/// Returns the error from verifying a member's certificate against its CA; `None` if it is valid or cannot be checked.
pub(super) fn own_fault(credentials: &Credentials) -> Option<rustls::Error> {
    let chain = certificates(&credentials.certificate).ok()?;
    let (own, others) = chain.split_first()?;
    let roots = Arc::new(roots(credentials).ok()?);
    let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider()).build().ok()?;
    verifier.verify_client_cert(own, others, clock(credentials).current_time()?).err()
}

fn clock(credentials: &Credentials) -> HostClock {
    HostClock { offset_ms: credentials.clock_offset_ms }
}

/// The remote host's clock. Members check certificate expiry against their own clock, not this machine's.
#[derive(Debug)]
struct HostClock {
    offset_ms: i64,
}

impl TimeProvider for HostClock {
    fn current_time(&self) -> Option<UnixTime> {
        let ours = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
        let offset = Duration::from_millis(self.offset_ms.unsigned_abs());
        let there = if self.offset_ms < 0 { ours.checked_sub(offset)? } else { ours + offset };
        Some(UnixTime::since_unix_epoch(there))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{BufStream, duplex};

    #[tokio::test]
    async fn a_question_is_sent_before_the_answer_is_waited_for() {
        let (ours, mut theirs) = duplex(1024);
        let member = async move {
            let mut asked = [0; 3];
            theirs.read_exact(&mut asked).await.unwrap();
            theirs.write_all(b"HTTP/1.0 200 OK").await.unwrap();
            asked
        };
        // Holds back what is written until it is told to send it, as TLS does.
        let asked = async { tokio::join!(exchange(BufStream::new(ours), "GET"), member) };
        let (answer, asked) = tokio::time::timeout(Duration::from_secs(5), asked).await.unwrap();
        assert_eq!((answer, &asked), (Ok("HTTP/1.0 200 OK".to_owned()), b"GET"));
    }
    #[tokio::test]
    async fn an_answer_ends_with_its_last_byte_not_with_the_connection() {
        let (ours, mut theirs) = duplex(1024);
        let whole = "HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n{}";
        theirs.write_all(whole.as_bytes()).await.unwrap();
        let asked = tokio::time::timeout(Duration::from_secs(5), exchange(ours, "GET"));
        assert_eq!(asked.await.unwrap(), Ok(whole.to_owned()));
        assert!(!is_whole(&whole.as_bytes()[..whole.len() - 1]));
    }
}

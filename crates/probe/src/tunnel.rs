//! Calls etcd's gRPC API through the SSH connection, without starting a process or opening a port on the host.

use super::error::AccessError;
use crate::etcd_json::alarm_in_error;
use crate::member::credentials::Credentials;
use rrecover_etcd_api::{Client, RangeRequest, StatusResponse};
use rrecover_ssh::{BoxStream, Connection, TransportError};
use rrecover_state::status::{Member, MemberView};
use rrecover_state::url::local_last;
use std::error::Error;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity, Uri};

/// The requests to send to a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Questions {
    /// Only the member's status.
    Status,
    /// The member's status and member list.
    Members,
    /// The status, the member list, and a linearizable read, which verifies quorum.
    All,
}

/// A key that is never written. Reading it only verifies that there is quorum.
const READ_KEY: &str = "rrecover-probe";

/// Queries the member at `url`. `deadline` covers connecting and all requests together.
pub(super) async fn ask(
    connection: &dyn Connection,
    url: &str,
    credentials: Option<&Credentials>,
    questions: Questions,
    deadline: Duration,
) -> Result<MemberView, AccessError> {
    let until = Instant::now() + deadline;
    let late = |_| AccessError::Deadline { url: url.to_owned(), deadline };
    let client = timeout_at(until, connect(connection, url, credentials)).await.map_err(late)??;
    let (status, members) = tokio::join!(
        timeout_at(until, client.status()),
        members(&client, questions != Questions::Status, until),
    );
    let status = status.map_err(late)?.map_err(|error| refused(url, &error))?;
    // Skips the read if there is no leader, because it would block until the deadline. Callers probe again later.
    let reads = questions == Questions::All && status.leader != 0;
    let read = reads && linearizable_read(&client, until).await;
    Ok(MemberView { members, linearizable_read: read, ..view(&status) })
}

/// Fetches the member list without quorum: with `linearizable: false`, etcd answers from its own memory.
async fn members(client: &Client, wanted: bool, until: Instant) -> Option<Vec<Member>> {
    if !wanted {
        return None;
    }
    let list = timeout_at(until, client.members()).await.ok()?.ok()?;
    Some(list.into_iter().map(member).collect())
}

async fn linearizable_read(client: &Client, until: Instant) -> bool {
    match timeout_at(until, client.range(RangeRequest::key(READ_KEY))).await {
        Ok(Ok(_)) => true,
        // etcd checks permissions only after a quorum has answered, so a denial proves quorum, as in etcdctl.
        Ok(Err(status)) => status.code() == tonic::Code::PermissionDenied,
        Err(_) => false,
    }
}

pub(super) fn view(status: &StatusResponse) -> MemberView {
    MemberView {
        cluster_id: status.header.cluster_id,
        member_id: status.header.member_id,
        members: None,
        leader: Some(status.leader).filter(|leader| *leader != 0),
        raft_term: status.raft_term,
        raft_index: status.raft_index,
        raft_applied_index: status.raft_applied_index,
        revision: status.header.revision,
        db_size: status.db_size,
        db_size_in_use: status.db_size_in_use,
        db_size_quota: status.db_size_quota,
        fullest: None,
        sample: None,
        version: status.version.clone(),
        learner: status.is_learner,
        linearizable_read: false,
        // Takes the alarms from the status, because `alarm list` would write to the raft log and wait for quorum.
        alarms: status.errors.iter().filter_map(|error| alarm_in_error(error)).collect(),
        errors: status.errors.clone(),
    }
}

fn member(member: rrecover_etcd_api::Member) -> Member {
    Member {
        id: member.id,
        name: member.name,
        peer_urls: member.peer_urls,
        client_urls: local_last(member.client_urls),
        learner: member.is_learner,
    }
}

/// Creates an etcd client whose only connection is an SSH tunnel from the host to the member.
pub(super) async fn connect(
    connection: &dyn Connection,
    url: &str,
    credentials: Option<&Credentials>,
) -> Result<Client, AccessError> {
    connect_through(
        |address, port| async move { connection.open_tcp(&address, port).await },
        url,
        credentials,
    )
    .await
}

/// The same over the stream that `open` returns for the member's address and port.
pub(super) async fn connect_through<Opening: Future<Output = Result<BoxStream, TransportError>>>(
    open: impl FnOnce(String, u16) -> Opening,
    url: &str,
    credentials: Option<&Credentials>,
) -> Result<Client, AccessError> {
    let no_url = || AccessError::Url { url: url.to_owned() };
    let uri: Uri = url.parse().map_err(|_| no_url())?;
    let address = uri.host().ok_or_else(no_url)?.trim_matches(['[', ']']).to_owned();
    let port = uri.port_u16().ok_or_else(no_url)?;
    let handshake = |error: &dyn Error| AccessError::Handshake {
        url: url.to_owned(),
        reason: with_causes(error),
    };
    let is_tls = uri.scheme_str() == Some("https");
    let mut endpoint = Endpoint::from(uri);
    if is_tls {
        let credentials = credentials.ok_or_else(|| AccessError::Refused {
            url: url.to_owned(),
            reason: "no usable client certificate on the host".to_owned(),
        })?;
        let tls = tls(credentials, &address);
        endpoint = endpoint.tls_config(tls).map_err(|error| handshake(&error))?;
    }
    let stream = open(address, port).await?;
    Client::connect(endpoint, stream).await.map_err(|error| handshake(&error))
}

fn tls(credentials: &Credentials, address: &str) -> ClientTlsConfig {
    ClientTlsConfig::new()
        .domain_name(address)
        .ca_certificate(Certificate::from_pem(&credentials.ca))
        .identity(Identity::from_pem(&credentials.certificate, credentials.key.expose()))
}

pub(super) fn refused(url: &str, error: &tonic::Status) -> AccessError {
    AccessError::Refused { url: url.to_owned(), reason: error.message().to_owned() }
}

/// Formats an error and its causes on one line.
pub fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let next = error.to_string();
        if !text.ends_with(&next) {
            text = format!("{text}: {next}");
        }
        cause = error.source();
    }
    text
}

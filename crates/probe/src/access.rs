//! Queries etcd members from a host: through an SSH tunnel, or with etcdctl if tunnels are forbidden.

use super::error::AccessError;
use super::tunnel::{self, Questions};
use super::{ProbeLimits, host, local, peer, peer_trust};
use crate::host_tools::HostTools;
use crate::member::credentials::Credentials;
use futures_util::future::join_all;
use indexmap::IndexMap;
use rrecover_base::quote;
use rrecover_base::redact::Secret;
use rrecover_shell::CA;
use rrecover_ssh::{Command, Connection, RunAs, TransportError};
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::{Member, MemberView, PeerAnswer, PeerList};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OnceCell;

/// A client that queries etcd members from one host. Every request has its own deadline.
#[derive(Debug, Clone)]
pub struct EtcdAccess {
    pub(super) connection: Arc<dyn Connection>,
    pub(super) run_as: Option<RunAs>,
    /// The directory of etcd's binaries on the host.
    programs: String,
    pub(super) credentials: Option<Credentials>,
    /// The peer credentials of the host's own member.
    peer_credentials: Option<Credentials>,
    /// Credentials for etcd's user `root`. They are issued only after etcd has rejected the normal client certificate.
    root: Arc<OnceCell<Option<Credentials>>>,
    pub(super) deadline: Duration,
}

/// Fragments of etcd's errors when authentication is enabled and the client is not the user `root`.
const NOT_AUTHORIZED: [&str; 3] = ["permission denied", "user name", "user not found"];
/// The timeout for issuing a client certificate for `root`.
const ISSUING: Duration = Duration::from_secs(20);

/// Whether `reason` is the error that etcd returns to a user without the role `root`.
pub(super) fn is_denied(reason: &str) -> bool {
    NOT_AUTHORIZED.iter().any(|text| reason.contains(text))
}

impl EtcdAccess {
    /// Finds the host's client certificates and returns an etcd client that uses them. `name` is the host's inventory
    /// name. Kubespray uses that name in the file names of certificates.
    pub async fn open(
        connection: Arc<dyn Connection>,
        run_as: Option<RunAs>,
        name: &str,
        paths: &EtcdPaths,
        deadline: Duration,
    ) -> Result<Self, AccessError> {
        let target = super::ProbeHost {
            name: name.to_owned(),
            paths: paths.clone(),
            client_url: String::new(),
            peers: Vec::new(),
            etcd: true,
            kube: None,
            api_servers: Vec::new(),
        };
        let limits = ProbeLimits { host: deadline, total: deadline, ..ProbeLimits::default() };
        let (look, _) =
            Box::pin(local::read((&*connection, run_as.clone()), &target, None, &limits, || ()))
                .await
                .map_err(|error| match error {
                    host::LookError::Transport(error) => AccessError::Transport(error),
                    error => {
                        AccessError::Refused { url: name.to_owned(), reason: error.to_string() }
                    }
                })?;
        Ok(Self::new(connection, run_as, paths, &look).deadline(deadline))
    }

    pub(super) fn new(
        connection: Arc<dyn Connection>,
        run_as: Option<RunAs>,
        paths: &EtcdPaths,
        look: &host::Look,
    ) -> Self {
        Self {
            connection,
            run_as,
            programs: Some(&look.programs)
                .filter(|it| !it.is_empty())
                .unwrap_or(&paths.bin_dir)
                .clone(),
            credentials: look.credentials.clone(),
            peer_credentials: look.peer_credentials.clone(),
            root: Arc::default(),
            deadline: Duration::from_secs(3),
        }
    }

    /// Sets the deadline for each request. The default is 3 s.
    #[must_use]
    pub fn deadline(mut self, deadline: Duration) -> Self {
        self.deadline = deadline;
        self
    }

    /// Returns a client that authenticates as etcd's user `root`, with a certificate that is issued on the host and
    /// kept only in memory. `None` if the host does not have the CA's key.
    pub(super) async fn as_root(&self) -> Option<Self> {
        let own = self.credentials.as_ref()?;
        let issue = async {
            let script = format!("{CA}root_identity {}", quote(&own.ca_path));
            let command = Command::new(script).run_as(self.run_as.clone());
            let output = self.connection.run(command.deadline(ISSUING)).await.ok()?;
            let identity = Secret::new(output.stdout_text());
            let at = identity.expose().find("-----BEGIN CERTIFICATE")?;
            let (key, certificate) = identity.expose().split_at(at);
            Some(Credentials {
                certificate: certificate.to_owned(),
                key: Secret::new(key),
                ..own.clone()
            })
        };
        let root = self.root.get_or_init(|| issue).await.clone()?;
        Some(Self { credentials: Some(root), ..self.clone() })
    }

    /// Queries these members in parallel. Returns each member's own view, or the reason why it did not answer.
    pub async fn views(&self, urls: &[String]) -> Vec<Result<MemberView, String>> {
        let answers = self.ask(urls, Questions::All).await;
        answers.into_iter().map(|answer| answer.map_err(|error| error.to_string())).collect()
    }

    /// Returns the member's status, which is available without quorum. Skips the member list and the linearizable read.
    pub async fn status(&self, url: &str) -> Result<MemberView, AccessError> {
        self.ask_one(url, Questions::Status).await
    }

    /// Returns the member's local copy of the member list, which is available without quorum.
    pub async fn member_list(&self, url: &str) -> Result<Vec<Member>, AccessError> {
        let view = self.ask_one(url, Questions::Members).await?;
        view.members.ok_or_else(|| AccessError::Refused {
            url: url.to_owned(),
            reason: "the member did not return its member list".to_owned(),
        })
    }

    /// Whether a linearizable read through this member succeeds, which proves quorum.
    pub async fn health(&self, url: &str) -> Result<bool, AccessError> {
        Ok(self.ask_one(url, Questions::All).await?.linearizable_read)
    }

    /// Fetches the member list from a peer URL; `None` if the request fails.
    pub(super) async fn peer_list(&self, url: &str) -> Option<PeerList> {
        let credentials = self.credentials.as_ref()?;
        peer::list(&*self.connection, url, credentials, self.deadline).await.ok()
    }

    /// Checks in parallel whether the members at these peer URLs accept this host's peer certificate.
    pub(super) async fn peer_answers(&self, urls: &[String]) -> IndexMap<String, PeerAnswer> {
        let own = self.peer_credentials.as_ref();
        let asked =
            urls.iter().map(|url| peer_trust::ask(&*self.connection, url, own, self.deadline));
        let answers = join_all(asked).await;
        let again = urls.iter().zip(&answers).filter_map(|(url, answer)| {
            let error = answer.as_ref().err()?;
            peer_trust::is_worth_a_second_way(error).then(|| url.clone())
        });
        let again: Vec<String> = again.collect();

        let answers = answers
            .into_iter()
            .map(|answer| answer.unwrap_or_else(|error| peer_trust::not_checked(&error)));
        let mut answers: IndexMap<_, _> = urls.iter().cloned().zip(answers).collect();
        if let (Some(own), false) = (own, again.is_empty()) {
            let tools = HostTools { credentials: Some(own), ..self.etcdctl(self.deadline) };
            let second = peer_trust::ask_with_programs(&tools, &again);
            answers.extend(again.iter().cloned().zip(second.await));
        }
        for answer in answers.values_mut() {
            *answer = peer_trust::explained(answer.clone(), own);
        }
        answers
    }

    async fn ask_one(&self, url: &str, questions: Questions) -> Result<MemberView, AccessError> {
        let url = [url.to_owned()];
        let mut answers = self.ask(&url, questions).await;
        let [url] = url;
        answers.pop().unwrap_or(Err(AccessError::Url { url }))
    }

    async fn ask(
        &self,
        urls: &[String],
        questions: Questions,
    ) -> Vec<Result<MemberView, AccessError>> {
        let asked = urls.iter().map(|url| async move {
            let (connection, own) = (&*self.connection, self.credentials.as_ref());
            let answer =
                Box::pin(tunnel::ask(connection, url, own, questions, self.deadline)).await;
            if answer.as_ref().is_err_and(|error| is_denied(&error.to_string()))
                && let Some(Self { credentials: root, .. }) = self.as_root().await
            {
                return Box::pin(tunnel::ask(
                    connection,
                    url,
                    root.as_ref(),
                    questions,
                    self.deadline,
                ))
                .await;
            }
            answer
        });
        let mut answers = join_all(asked).await;
        let again: Vec<usize> = (0..urls.len())
            .filter(|at| answers[*at].as_ref().is_err_and(is_worth_a_second_way))
            .collect();
        if again.is_empty() {
            return answers;
        }
        let again_urls: Vec<_> = again.iter().map(|at| urls[*at].clone()).collect();
        let second = self.etcdctl(self.deadline).ask(&again_urls).await;
        for (at, answer) in again.into_iter().zip(second) {
            // If both attempts failed, keep the TLS error: it is more informative than etcdctl's timeout.
            if answer.is_ok() || !matches!(answers[at], Err(AccessError::Handshake { .. })) {
                answers[at] = answer;
            }
        }
        answers
    }

    pub(super) fn etcdctl(&self, deadline: Duration) -> HostTools<'_> {
        HostTools {
            connection: &*self.connection,
            run_as: self.run_as.clone(),
            bin_dir: &self.programs,
            credentials: self.credentials.as_ref(),
            deadline,
        }
    }
}

/// Whether to retry with etcdctl after this error. A forbidden tunnel says nothing about the member's health. A TLS
/// failure may be specific to rustls, because etcd's TLS library accepts certificates that rustls rejects.
fn is_worth_a_second_way(error: &AccessError) -> bool {
    matches!(
        error,
        AccessError::Transport(TransportError::ForwardingRefused { .. })
            | AccessError::Handshake { .. }
    )
}

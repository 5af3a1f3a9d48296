//! Checks whether etcd members accept each other's peer certificates.
//!
//! Open connections keep working with certificates that are no longer accepted, so the member fails only at its next
//! restart. Each member's peer certificate is therefore presented to every other member over a new connection. Only a
//! response proves acceptance: in TLS 1.3 the client finishes its handshake before the server has verified the client's
//! certificate.
//!
//! If tunnels are forbidden, or TLS fails for a reason unrelated to certificates, the check is repeated with curl or
//! openssl on the host, because TLS libraries differ in what they accept.

use super::peer_port::{self, PeerError};
use crate::collector::{Answers, all};
use crate::host_tools::HostTools;
use crate::member::credentials::Credentials;
use rrecover_ssh::{Connection, TransportError};
use rrecover_state::kube::certificates::day;
use rrecover_state::status::PeerAnswer;
use std::time::Duration;
use tokio_rustls::rustls::pki_types::UnixTime;
use tokio_rustls::rustls::{AlertDescription as Alert, CertificateError, Error as TlsError};

const LATE: &str = "no answer within";
const UNKNOWN_AUTHORITY: &str = "the certificate's CA is not trusted by the verifying member";

/// Sends a version request to a peer URL with the given peer credentials. `Err` means that the check was inconclusive.
pub(super) async fn ask(
    connection: &dyn Connection,
    url: &str,
    credentials: Option<&Credentials>,
    deadline: Duration,
) -> Result<PeerAnswer, PeerError> {
    let late = |_| PeerError::Lost(format!("{LATE} {deadline:?}"));
    let answer = peer_port::get(connection, url, "/version", credentials);
    match tokio::time::timeout(deadline, answer).await.map_err(late)? {
        Ok(text) => judge(&text),
        Err(PeerError::Tls(error)) => fault(&error).ok_or(PeerError::Tls(error)),
        Err(error) => Err(error),
    }
}

/// Returns the result of an inconclusive check. A firewall rejects a connection, or drops it silently.
pub(super) fn not_checked(error: &PeerError) -> PeerAnswer {
    let reason = error.to_string();
    let is_unreachable = reason.starts_with(LATE)
        || matches!(error, PeerError::Transport(TransportError::Unreachable { .. }));
    PeerAnswer::NotChecked {
        reason: if is_unreachable { PeerAnswer::UNREACHABLE.to_owned() } else { reason },
    }
}

/// Whether the check should be retried with curl or openssl on the host after this error.
pub(super) fn is_worth_a_second_way(error: &PeerError) -> bool {
    matches!(
        error,
        PeerError::Transport(TransportError::ForwardingRefused { .. }) | PeerError::Tls(_)
    )
}

/// Like [`ask`], but runs curl or openssl on the host, for all URLs at once.
pub(super) async fn ask_with_programs(tools: &HostTools<'_>, urls: &[String]) -> Vec<PeerAnswer> {
    /// The exit status with which a shell says that a command does not exist.
    const NOT_FOUND: Option<i32> = Some(127);
    let ask = |host: &Answers, url: &str| {
        for command in [tools.curl(url, "/version", None), tools.openssl(url, "/version", None)] {
            let output = host.run(command)?;
            if output.status != NOT_FOUND {
                return Ok(said(&output.lines.iter().map(String::as_str).collect::<Vec<_>>()));
            }
        }
        Ok(PeerAnswer::NotChecked { reason: "neither curl nor openssl is on this host".to_owned() })
    };
    let answers = tools.read(|host| all(urls.iter().map(|url| ask(host, url)))).await;
    answers.unwrap_or_else(|error| {
        vec![PeerAnswer::NotChecked { reason: error.to_string() }; urls.len()]
    })
}

fn judge(text: &str) -> Result<PeerAnswer, PeerError> {
    if text.starts_with("HTTP/") {
        return Ok(PeerAnswer::Accepted);
    }
    if text.is_empty() {
        // etcd closes the connection silently if the certificate has the right CA but lacks the client's address.
        let reason = "the certificate's SANs do not include the member's source address".to_owned();
        return Ok(PeerAnswer::Refused { reason, expired: false });
    }
    Err(PeerError::Lost("the response is not from etcd".to_owned()))
}

/// Describes the certificate problem behind a TLS error; `None` if the error has another cause.
fn fault(error: &TlsError) -> Option<PeerAnswer> {
    match error {
        TlsError::InvalidCertificate(fault) => shown(fault),
        TlsError::AlertReceived(alert) => told(*alert),
        _ => None,
    }
}

/// Describes why the other member's server certificate failed verification.
fn shown(fault: &CertificateError) -> Option<PeerAnswer> {
    use CertificateError as Fault;
    let mut expired = false;
    let reason = match fault {
        Fault::ExpiredContext { not_after, .. } => {
            expired = true;
            format!("the certificate expired on {}", day(seconds(*not_after)))
        }
        Fault::NotValidYetContext { not_before, .. } => {
            format!("the certificate is not valid before {}", day(seconds(*not_before)))
        }
        // `BadSignature` occurs if the CA has the same name but a different key.
        Fault::UnknownIssuer | Fault::BadSignature => UNKNOWN_AUTHORITY.to_owned(),
        // Skips certificates without SANs: old etcd versions then accept the common name, but rustls does not.
        Fault::NotValidForNameContext { expected, presented } if !presented.is_empty() => {
            format!("the certificate is not valid for {}", expected.to_str())
        }
        Fault::InvalidPurposeContext { .. } => "the certificate lacks serverAuth".to_owned(),
        _ => return None,
    };
    Some(PeerAnswer::Distrusted { reason, expired })
}

/// Translates the TLS alert with which the other member rejected our certificate.
fn told(alert: Alert) -> Option<PeerAnswer> {
    let reason = match alert {
        Alert::CertificateExpired => "the certificate has expired",
        Alert::UnknownCA => UNKNOWN_AUTHORITY,
        Alert::CertificateRequired => "no certificate was presented",
        // An etcd built with an older Go sends a generic alert, whatever the reason.
        Alert::BadCertificate
        | Alert::UnsupportedCertificate
        | Alert::CertificateRevoked
        | Alert::CertificateUnknown
        | Alert::AccessDenied => "see the etcd log of the refusing member for the reason",
        _ => return None,
    };
    let expired = alert == Alert::CertificateExpired;
    Some(PeerAnswer::Refused { reason: reason.to_owned(), expired })
}

/// Adds the exact cause to a refusal, because etcd omits it. Verifies the refused certificate against the host's CA.
pub(super) fn explained(answer: PeerAnswer, credentials: Option<&Credentials>) -> PeerAnswer {
    if !matches!(answer, PeerAnswer::Refused { .. }) {
        return answer;
    }
    match credentials.and_then(peer_port::own_fault).and_then(|error| fault(&error)) {
        Some(PeerAnswer::Distrusted { reason, expired }) => PeerAnswer::Refused { reason, expired },
        _ => answer,
    }
}

/// Determines from the output of curl or openssl whether the member accepted the certificate.
fn said(lines: &[&str]) -> PeerAnswer {
    let text = lines.join("\n").to_lowercase();
    let has = |words: &[&str]| words.iter().any(|word| text.contains(word));
    if has(&["etcdserver"]) {
        return PeerAnswer::Accepted;
    }
    let refused = [
        ("alert certificate expired", Alert::CertificateExpired),
        ("alert unknown ca", Alert::UnknownCA),
        ("alert certificate required", Alert::CertificateRequired),
        ("alert bad certificate", Alert::BadCertificate),
        ("alert certificate unknown", Alert::CertificateUnknown),
        // The connection was closed right after the handshake, before the alert or the request got through.
        ("curl: (52)", Alert::BadCertificate),
        ("curl: (55)", Alert::BadCertificate),
    ];
    if let Some(answer) =
        refused.iter().find(|(sign, _)| has(&[*sign])).and_then(|(_, it)| told(*it))
    {
        return answer;
    }
    let distrusted =
        |reason: &str, expired| PeerAnswer::Distrusted { reason: reason.to_owned(), expired };
    if has(&["certificate has expired"]) {
        distrusted("the certificate has expired", true)
    } else if has(&["issuer certificate", "self-signed", "self signed", "signature failure"]) {
        distrusted(UNKNOWN_AUTHORITY, false)
    } else if has(&["curl: (7)", "curl: (28)", "connect:errno"]) {
        PeerAnswer::NotChecked { reason: PeerAnswer::UNREACHABLE.to_owned() }
    } else if has(&["subject name"]) {
        distrusted("the certificate's SANs do not include the member's address", false)
    } else {
        let last = lines.iter().rev().find(|line| !line.trim().is_empty());
        PeerAnswer::NotChecked { reason: last.map_or("no answer", |line| line.trim()).to_owned() }
    }
}

fn seconds(time: UnixTime) -> i64 {
    i64::try_from(time.as_secs()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(answer: Option<PeerAnswer>) -> Option<bool> {
        match answer? {
            PeerAnswer::Refused { expired, .. } => Some(expired),
            _ => None,
        }
    }

    #[test]
    fn only_an_answer_proves_that_both_accept_each_other() {
        assert_eq!(judge("HTTP/1.0 200 OK\r\n\r\n{}"), Ok(PeerAnswer::Accepted));
        assert_eq!(refused(judge("").ok()), Some(false), "a handshake alone is none");
        assert!(judge("SSH-2.0-OpenSSH").is_err());
    }

    #[test]
    fn what_each_side_says_of_a_certificate_is_told_apart() {
        let day = |day: u64| UnixTime::since_unix_epoch(Duration::from_secs(86_400 * day));
        let expired = CertificateError::ExpiredContext { time: day(3), not_after: day(1) };
        let reason = "the certificate expired on 1970-01-02".to_owned();
        assert_eq!(shown(&expired), Some(PeerAnswer::Distrusted { reason, expired: true }));
        for fault in [CertificateError::UnknownIssuer, CertificateError::BadSignature] {
            let reason = UNKNOWN_AUTHORITY.to_owned();
            assert_eq!(shown(&fault), Some(PeerAnswer::Distrusted { reason, expired: false }));
        }
        let alert = |alert| refused(fault(&TlsError::AlertReceived(alert)));
        assert_eq!(alert(Alert::BadCertificate), Some(false));
        assert_eq!(alert(Alert::CertificateExpired), Some(true));
        assert_eq!(alert(Alert::ProtocolVersion), None, "no certificate's fault");
    }

    #[test]
    fn programs_on_the_host_are_understood() {
        let said = |text| said(&[text]);
        assert_eq!(said(r#"{"etcdserver":"3.5.16","etcdcluster":"3.5.0"}"#), PeerAnswer::Accepted);
        let bad =
            "curl: (56) OpenSSL SSL_read: error:0A000412:SSL routines::sslv3 alert bad certificate";
        assert_eq!(refused(Some(said(bad))), Some(false));
        let closed =
            "curl: (55) getpeername() failed with errno 107: Transport endpoint is not connected";
        assert_eq!(refused(Some(said(closed))), Some(false));
        let old = "curl: (60) SSL certificate problem: certificate has expired";
        assert!(matches!(said(old), PeerAnswer::Distrusted { expired: true, .. }));
        for other in [
            "curl: (60) SSL certificate problem: unable to get local issuer certificate",
            "verify error:num=7:certificate signature failure",
        ] {
            assert!(
                matches!(said(other), PeerAnswer::Distrusted { expired: false, .. }),
                "{other}"
            );
        }
        let reason = "neither curl nor openssl is on this host".to_owned();
        assert_eq!(said(&reason), PeerAnswer::NotChecked { reason: reason.clone() });
    }
}

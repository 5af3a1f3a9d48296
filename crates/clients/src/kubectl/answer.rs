//! Classifies kubectl's errors, and adds advice to them.

use rrecover_playbook::modules::ModuleError;
use rrecover_ssh::Output;

/// A kubectl error by its cause, with kubectl's message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// There is no such object, or no such kind of object.
    NotFound(String),
    /// The object has changed since it was read.
    Conflict(String),
    /// The API server does not answer on this host.
    NoServer(String),
    /// The API server responds, but etcd does not.
    NoEtcd(String),
    /// The certificate of the administrator is not accepted.
    Unauthorized(String),
    /// The administrator may not do this, or an admission rule forbids it.
    Forbidden(String),
    /// The API server's certificate has expired, or is not valid yet.
    Expired(String),
    /// The API server's certificate cannot be verified.
    Untrusted(String),
    /// kubectl or its configuration is not on the host.
    NoClient(String),
    /// Any other error.
    Other(String),
}

/// The exit code of `timeout` when it kills a command.
const TIMED_OUT: i32 = 124;

/// kubectl prompts for a user name if the kubeconfig has no credentials.
const PROMPT: &str = "Please enter Username";

type Make = fn(String) -> Answer;

/// Message fragments and their causes. The first match wins: certificate errors also say "Unable to connect".
const SIGNS: &[(&str, Make)] = &[
    ("rrecover: ", Answer::NoClient),
    ("certificate has expired or is not yet valid", Answer::Expired),
    ("x509: ", Answer::Untrusted),
    ("tls: ", Answer::Untrusted),
    ("(Unauthorized)", Answer::Unauthorized),
    ("etcdserver: ", Answer::NoEtcd),
    ("(NotFound)", Answer::NotFound),
    ("(Conflict)", Answer::Conflict),
    ("(Forbidden)", Answer::Forbidden),
    ("was refused", Answer::NoServer),
    ("Unable to connect to the server", Answer::NoServer),
    ("(ServiceUnavailable)", Answer::NoServer),
    ("(Timeout)", Answer::NoEtcd),
    ("request did not complete within", Answer::NoEtcd),
    ("Client.Timeout exceeded", Answer::NoServer),
    ("context deadline exceeded", Answer::NoServer),
    ("connection reset by peer", Answer::NoServer),
    ("i/o timeout", Answer::NoServer),
    ("unexpected EOF", Answer::NoServer),
];

impl Answer {
    /// Classifies the output of a failed kubectl command.
    pub fn of(output: &Output) -> Self {
        if output.rc == TIMED_OUT {
            return Self::NoServer("kubectl timed out".to_owned());
        }
        let prompt = output.stdout_text();
        let stderr = output.stderr_text();
        if prompt.contains(PROMPT) {
            return Self::Unauthorized("the kubeconfig has no credentials".to_owned());
        }
        Self::classify(&stderr)
    }

    fn classify(stderr: &str) -> Self {
        let known = SIGNS.iter().find(|(sign, _)| stderr.contains(sign));
        known.map_or_else(
            || Self::Other(last_line(stderr)),
            |(sign, make)| {
                let line = stderr.lines().rev().find(|line| line.contains(sign));
                make(plain(line.unwrap_or(stderr)))
            },
        )
    }

    /// Returns whether the error may be transient, for example while the API server starts.
    pub fn passes(&self) -> bool {
        matches!(self, Self::NoServer(_) | Self::NoEtcd(_) | Self::Conflict(_))
    }

    /// Returns a step error that consists of `what` failed, the cause and advice.
    pub fn error(&self, what: &str) -> ModuleError {
        ModuleError::Failed(format!("{what}: {self}"))
    }

    fn advice(&self) -> &'static str {
        match self {
            Self::NotFound(_) | Self::Other(_) => "",
            Self::Conflict(_) => "another client changed the object at the same time: try again",
            Self::NoServer(_) => {
                "check `kube-apiserver` on this host (`crictl ps -a`, `crictl logs`), or delegate \
                 the task to a control-plane host whose API server answers"
            }
            Self::NoEtcd(_) => "run `rrecover diagnose`: etcd has no quorum, or is overloaded",
            Self::Unauthorized(_) => {
                "the client certificate in the kubeconfig may have expired: `kubeadm certs \
                 check-expiration` on the host shows the expiry date, `kubeadm certs renew admin.conf` renews the certificate"
            }
            Self::Forbidden(_) => {
                "set `kubeconfig` to a cluster administrator's file, or change the rule that denies the request"
            }
            Self::Expired(_) => {
                "check the host's clock, then run `kubeadm certs check-expiration`; `kubeadm certs \
                 renew apiserver` and a restart of `kube-apiserver` renew the certificate"
            }
            Self::Untrusted(_) => {
                "the kubeconfig belongs to another cluster, or the API server's certificate is not \
                 signed by this cluster's CA or not valid for `kubernetes`: inspect the certificates with \
                 `openssl x509 -noout -text`"
            }
            Self::NoClient(_) => {
                "delegate the task to a control-plane host, or set `bin_dir` or `kubeconfig`"
            }
        }
    }
}

impl std::fmt::Display for Answer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (fact, words) = match self {
            Self::NotFound(words) | Self::Other(words) => ("", words),
            Self::Conflict(words) => ("the object has changed since it was read", words),
            Self::NoServer(words) => ("the API server of this host does not answer", words),
            Self::NoEtcd(words) => ("the API server cannot reach etcd", words),
            Self::Unauthorized(words) => ("the API server rejects the credentials", words),
            Self::Forbidden(words) => ("the request is forbidden", words),
            Self::Expired(words) => {
                ("the API server's certificate has expired or is not yet valid", words)
            }
            Self::Untrusted(words) => ("the API server's certificate cannot be trusted", words),
            Self::NoClient(words) => ("kubectl cannot run on this host", words),
        };
        let said = if fact.is_empty() { words.clone() } else { format!("{fact} ({words})") };
        let advice = self.advice();
        if advice.is_empty() { f.write_str(&said) } else { write!(f, "{said}; {advice}") }
    }
}

/// Returns the last non-empty line, where kubectl prints the reason.
fn last_line(text: &str) -> String {
    let line = text.lines().rev().map(str::trim).find(|line| !line.is_empty());
    plain(line.unwrap_or("kubectl gave no reason"))
}

/// Removes the error prefix from a line.
fn plain(line: &str) -> String {
    let line = line.trim();
    ["rrecover: ", "error: ", "Error: "]
        .iter()
        .find_map(|start| line.strip_prefix(start))
        .unwrap_or(line)
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As kubectl 1.20 wrote them.
    #[test]
    fn answers_are_told_apart() {
        let cases: &[(&str, Make)] = &[
            ("Error from server (NotFound): nodes \"w9\" not found", Answer::NotFound),
            (
                "The connection to the server 127.0.0.1:1 was refused - did you specify the right \
                 host or port?",
                Answer::NoServer,
            ),
            (
                "Unable to connect to the server: net/http: request canceled (Client.Timeout \
                 exceeded while awaiting headers)",
                Answer::NoServer,
            ),
            (
                "Unable to connect to the server: x509: certificate has expired or is not yet \
                 valid: current time 2026-11-21T02:00:00Z is after 2026-11-20T00:00:00Z",
                Answer::Expired,
            ),
            (
                "Unable to connect to the server: x509: certificate signed by unknown authority",
                Answer::Untrusted,
            ),
            (
                "Unable to connect to the server: x509: certificate is valid for node1, not \
                 kubernetes",
                Answer::Untrusted,
            ),
            ("You must be logged in to the server (Unauthorized)", Answer::Unauthorized),
            ("Error from server: etcdserver: request timed out", Answer::NoEtcd),
            (
                "Error from server (Timeout): the server was unable to return a response in the \
                 time allotted, but may still be processing the request (get nodes)",
                Answer::NoEtcd,
            ),
            (
                "Error from server (Forbidden): nodes \"w1\" is forbidden: User \"x\" cannot get",
                Answer::Forbidden,
            ),
            (
                "Error from server (Conflict): Operation cannot be fulfilled on nodes \"w1\": the \
                 object has been modified",
                Answer::Conflict,
            ),
            ("boom", Answer::Other),
        ];
        for (line, make) in cases {
            for text in [format!("{line}\n"), format!("error: {line}\n\n")] {
                assert_eq!(Answer::classify(&text), make((*line).to_owned()), "{text}");
            }
        }
    }

    #[test]
    fn the_reason_may_stand_behind_other_lines_and_a_way_out_is_named() {
        let stderr = "WARNING: ignoring DaemonSet-managed Pods: a/b\n\
                      The connection to the server 127.0.0.1:6443 was refused - did you specify\n";
        let answer = Answer::classify(stderr);
        let text = answer.to_string();
        assert!(answer.passes() && text.contains("crictl") && !text.contains("WARNING"), "{text}");
        assert_eq!(Answer::classify("\n").to_string(), "kubectl gave no reason");
    }

    #[test]
    fn a_client_that_waits_for_a_name_or_forever_is_understood() {
        let output = |rc, stdout: &str| Output { rc, stdout: stdout.into(), stderr: Vec::new() };
        let asks = Answer::of(&output(1, "Please enter Username: "));
        assert!(matches!(asks, Answer::Unauthorized(_)));
        assert!(matches!(Answer::of(&output(124, "")), Answer::NoServer(_)));
    }
}

//! Creates and deletes the bootstrap token that a kubelet uses until it has its certificate.

use crate::ModuleError;
use jiff::SignedDuration;
use rrecover_clients::kubectl::{Answer, Kubectl, Seen};
use rrecover_ssh::Input;
use serde_json::{Value, json};

const SECRETS: &str = "/api/v1/namespaces/kube-system/secrets";

/// The token's lifetime. It is normally deleted right after the join; this limit covers an interrupted run.
const LIFE: SignedDuration = SignedDuration::from_hours(1);

pub(super) struct Token {
    id: String,
    secret: String,
}

impl Token {
    /// Generates a token and stores it in the cluster. `now` is the cluster's clock.
    pub(super) async fn create(
        kubectl: &Kubectl<'_>,
        now: &Seen,
        run: &str,
    ) -> Result<Self, ModuleError> {
        let token = Self { id: random::<3>()?, secret: random::<8>()? };
        let input = Input::Bytes(token.object(now, run).to_string().into());
        let output = kubectl.call(&["create", "--raw", SECRETS, "-f", "-"], input).await?;
        if output.success() {
            return Ok(token);
        }
        Err(Answer::of(&output).error("cannot create a bootstrap token"))
    }

    /// Returns the token in the form `abcdef.0123456789abcdef`.
    pub(super) fn text(&self) -> String {
        format!("{}.{}", self.id, self.secret)
    }

    /// Deletes the token. Succeeds if it is already gone.
    pub(super) async fn delete(self, kubectl: &Kubectl<'_>) -> Result<(), String> {
        let path = format!("{SECRETS}/bootstrap-token-{}", self.id);
        match kubectl.call(&["delete", "--raw", &path], Input::Empty).await {
            Ok(output) if output.success() => Ok(()),
            Ok(output) => match Answer::of(&output) {
                Answer::NotFound(_) => Ok(()),
                answer => Err(answer.to_string()),
            },
            Err(error) => Err(error.to_string()),
        }
    }

    fn object(&self, now: &Seen, run: &str) -> Value {
        json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "type": "bootstrap.kubernetes.io/token",
            "metadata": {"name": format!("bootstrap-token-{}", self.id), "namespace": "kube-system"},
            "stringData": {
                "description": format!("a host joins in run {run} of rrecover"),
                "token-id": self.id,
                "token-secret": self.secret,
                "expiration": now.at.saturating_add(LIFE).map_or_else(|_| String::new(), |at| at.to_string()),
                "usage-bootstrap-authentication": "true",
                "usage-bootstrap-signing": "true",
                "auth-extra-groups": "system:bootstrappers:kubeadm:default-node-token",
            },
        })
    }
}

/// Returns `N` random bytes in hexadecimal: a token may only contain lower-case letters and digits.
fn random<const N: usize>() -> Result<String, ModuleError> {
    let mut bytes = [0_u8; N];
    getrandom::fill(&mut bytes)
        .map_err(|error| ModuleError::Failed(format!("cannot generate random bytes: {error}")))?;
    Ok(hex::encode(bytes))
}

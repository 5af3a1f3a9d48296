//! Lets curl, which starts faster than kubectl and which workers have too, use the identity in a kubeconfig.

use crate::collector::{Answers, Asked, Run};
use crate::files::decoded;
use rrecover_state::kube::kubeconfig;
use rrecover_state::layout::parent;

/// Finds the names of a kubeconfig's fields whose values stay on the host.
const PRIVATE_FIELDS: &str =
    r#"client-key-data|exec["': ]|auth-provider|token(File)?["': ]|proxy-url|insecure-skip"#;

/// Returns the names of those fields in a kubeconfig, once for each place.
pub(crate) fn private_fields<'a>(host: &'a Answers, path: &str) -> Asked<Vec<&'a str>> {
    Ok(host
        .matches(PRIVATE_FIELDS, path)?
        .iter()
        .map(|it| it.trim_end_matches(['"', '\'', ':', ' ']))
        .collect())
}

/// The CA, the certificate and the key of a kubeconfig.
pub(crate) struct Identity {
    /// curl's options for them.
    pub(crate) options: Vec<String>,
    /// The CA and the certificate, and the kubeconfig's path, each if it embeds that.
    embedded: [String; 3],
}

impl Identity {
    /// Returns `None` unless the kubeconfig has exactly one of each, and nothing else that changes how a client connects.
    pub(crate) fn read(host: &Answers, path: &str) -> Asked<Option<Self>> {
        let (text, private) = (host.public_text(path), private_fields(host, path)?);
        let text = text?.unwrap_or_default();
        let absolute = |it: &str| {
            if it.starts_with('/') { it.to_owned() } else { format!("{}/{it}", parent(path)) }
        };
        let part = |field: &str, data: Vec<Option<String>>, descriptor: &str| match (
            &kubeconfig::values(&text, field)[..],
            &data[..],
        ) {
            ([named], []) => Some((absolute(named), String::new())),
            ([], [data]) => Some((descriptor.to_owned(), data.clone()?)),
            _ => None,
        };
        // What is embedded becomes part of a script, so a certificate that comes with its key does not count.
        let public = |data| decoded(data).filter(|it| !it.contains("PRIVATE KEY"));
        let data = |field| kubeconfig::values(&text, field).into_iter().map(public).collect();
        let keys =
            private.iter().map(|it| (*it == "client-key-data").then(|| path.to_owned())).collect();
        let parts = [
            part("certificate-authority", data("certificate-authority-data"), "/dev/fd/5"),
            part("client-certificate", data("client-certificate-data"), "/dev/fd/6"),
            part("client-key", keys, "/dev/stdin"),
        ];
        let [Some(ca), Some(certificate), Some(key)] = parts else { return Ok(None) };
        let options = ["--cacert", &ca.0, "--cert", &certificate.0, "--key", &key.0]
            .map(str::to_owned)
            .into();
        Ok(Some(Self { options, embedded: [ca.1, certificate.1, key.1] }))
    }

    /// Gives a command the descriptors that the options name.
    pub(crate) fn give_to(&self, command: Run) -> Run {
        let [ca, certificate, key_in] = &self.embedded;
        command.with_identity(ca, certificate, key_in)
    }
}

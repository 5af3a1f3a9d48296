//! Describes a file that a unit or static pod reads, so that two copies can be compared without their secrets.

use super::secrets::{digest, masked_text};
use crate::kube::adapt::is_pem;
use serde::{Deserialize, Serialize};

/// One file of a host, a backup or a record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct File {
    /// The SHA-256 of the content, hexadecimal.
    pub digest: String,
    /// The octal mode, the owner and the group.
    pub permissions: [String; 3],
    /// When the content was last written, in seconds since 1970.
    pub written: i64,
    /// The content of a configuration file, certificate or public key; never that of a private key or kubeconfig.
    pub text: Option<String>,
    /// The certificates and public keys in the file.
    pub identities: Vec<Identity>,
    /// The API server's URL, if the file is a kubeconfig.
    pub server: Option<String>,
}

/// A certificate. Of a bare public key, only `key` is set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Identity {
    /// The start of the public key's SHA-256, hexadecimal.
    pub key: String,
    pub subject: String,
    pub issuer: String,
    /// The subject key identifier, hexadecimal.
    pub key_id: Option<String>,
    /// The `key_id` of the CA that issued the certificate.
    pub issuer_key_id: Option<String>,
    /// The DNS names and IP addresses.
    pub names: Vec<String>,
    /// When the certificate expires, in seconds since 1970.
    pub not_after: Option<i64>,
}

impl Identity {
    /// Whether one of `cas` issued this certificate; `None` if none has the issuer's name, or an identifier is missing.
    pub fn is_issued_by(&self, cas: &[Self]) -> Option<bool> {
        let issuer = self.issuer_key_id.as_ref().filter(|_| self.subject != self.issuer)?;
        let named = cas.iter().filter(|ca| ca.subject == self.issuer);
        named.filter_map(|ca| Some(ca.key_id.as_ref()? == issuer)).max()
    }
}

impl File {
    /// Returns the file at `path` as a record keeps it.
    #[must_use]
    pub fn masked(&self, path: &str) -> Self {
        let Some(text) = self.text.as_deref().filter(|_| !is_pem(path)).map(masked_text) else {
            return self.clone();
        };
        // The digest of the whole file would allow guessing its one secret line.
        Self { digest: digest(&text), text: Some(text), ..self.clone() }
    }

    /// Identifies this half of a key pair. A certificate that was renewed with the same key is the same half.
    pub fn half(&self) -> &str {
        self.identities
            .first()
            .filter(|it| it.not_after.is_some())
            .map_or(&self.digest, |first| &first.key)
    }
}

/// Returns the lines of a configuration that have an effect, with secrets masked, and without differences of spacing.
pub fn settings_of(text: &str) -> Vec<String> {
    let setting = |line: &str| {
        let words = line.split_whitespace().collect::<Vec<_>>().join(" ").replace("=\" ", "=\"");
        let indentation = &line[..line.len() - line.trim_start().len()];
        (!words.is_empty() && !words.starts_with('#')).then(|| format!("{indentation}{words}"))
    };
    masked_text(text).lines().filter_map(setting).collect()
}

//! Signs and verifies manifests with SSH keys: operators already have such keys, and `ssh-keygen -Y verify` can check
//! the signature without this tool.

use super::BackupError;
use russh::keys::PrivateKey;
use russh::keys::ssh_key::{HashAlg, LineEnding, PublicKey, SshSig};
use std::path::{Path, PathBuf};

/// What keeps a signature from counting for anything else that the same key signs.
const NAMESPACE: &str = "rrecover-backup";

/// Signs a manifest.
pub fn sign(key: &PrivateKey, manifest: &[u8]) -> Result<String, BackupError> {
    let signed = key.sign(NAMESPACE, HashAlg::Sha512, manifest);
    let text = signed.and_then(|signature| signature.to_pem(LineEnding::LF));
    text.map_err(|error| BackupError::Key {
        key: key.fingerprint(HashAlg::Sha256).to_string(),
        reason: error.to_string(),
    })
}

/// The public keys whose signatures count.
#[derive(Debug)]
pub struct Trusted(Vec<PublicKey>);

impl Trusted {
    /// Reads a file of public keys, one a line as in `id_ed25519.pub`.
    pub fn read(path: &Path) -> Result<Self, BackupError> {
        let wrong = |reason: String| BackupError::Key { key: path.display().to_string(), reason };
        let text = std::fs::read_to_string(path).map_err(|error| wrong(error.to_string()))?;
        Self::parse(&text, path)
    }

    /// Whoever has this key.
    pub fn of(key: &PrivateKey) -> Self {
        Self(vec![key.public_key().clone()])
    }

    /// The keys as in `id_ed25519.pub`, without their comments.
    pub fn public_keys(&self) -> Vec<String> {
        self.0
            .iter()
            .map(|key| ManifestAuthor(key.key_data().clone().into()).public_key())
            .collect()
    }

    /// Whether the signatures of this key count.
    pub fn has(&self, key: &PrivateKey) -> bool {
        self.check("", &ManifestAuthor(key.public_key().clone())).is_ok()
    }

    /// Reads public keys from the text of the file `path`.
    pub fn parse(text: &str, path: &Path) -> Result<Self, BackupError> {
        let wrong = |reason: String| BackupError::Key { key: path.display().to_string(), reason };
        let lines =
            text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        let keys: Result<Vec<_>, _> = lines.map(PublicKey::from_openssh).collect();
        match keys {
            Ok(keys) if keys.is_empty() => Err(wrong("the file contains no public key".to_owned())),
            Ok(keys) => Ok(Self(keys)),
            Err(error) => {
                let public = PathBuf::from(format!("{}.pub", path.display()));
                let meant = if public.is_file() {
                    format!(" (did you mean `{}`?)", public.display())
                } else {
                    String::new()
                };
                Err(wrong(format!("the content is not a public key{meant}: {error}")))
            }
        }
    }

    /// Refuses the manifest of `id` unless its signer is one of these.
    pub fn check(&self, id: &str, signer: &ManifestAuthor) -> Result<(), BackupError> {
        if self.0.iter().any(|key| key.key_data() == signer.0.key_data()) {
            return Ok(());
        }
        Err(BackupError::Signature {
            id: id.to_owned(),
            reason: format!("the content is signed by {signer}, which is not a trusted key"),
        })
    }
}

/// Who signed a manifest. That somebody did proves nothing yet: see [`Trusted`].
#[derive(Debug, Clone)]
pub struct ManifestAuthor(PublicKey);

impl ManifestAuthor {
    /// The signer, if the signature is one of this manifest.
    pub fn of(id: &str, manifest: &[u8], signature: &[u8]) -> Result<Self, BackupError> {
        let wrong =
            |reason: &str| BackupError::Signature { id: id.to_owned(), reason: reason.to_owned() };
        let signature =
            SshSig::from_pem(signature).map_err(|_| wrong("the signature cannot be read"))?;
        let key = PublicKey::from(signature.public_key().clone());
        key.verify(NAMESPACE, manifest, &signature)
            .map_err(|_| wrong("the content was changed after it was signed"))?;
        Ok(Self(key))
    }
}

impl ManifestAuthor {
    /// The key as a line of `id_ed25519.pub`.
    pub fn public_key(&self) -> String {
        self.0.to_openssh().unwrap_or_default()
    }
}

impl std::fmt::Display for ManifestAuthor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fingerprint(HashAlg::Sha256).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use russh::keys::ssh_key::private::Ed25519Keypair;

    fn key(seed: u8) -> PrivateKey {
        PrivateKey::from(Ed25519Keypair::from_seed(&[seed; 32]))
    }

    #[test]
    fn only_a_trusted_signature_of_exactly_this_text_counts() {
        let signature = sign(&key(1), b"text").unwrap();
        let trusted = Trusted(vec![key(2).public_key().clone(), key(1).public_key().clone()]);
        let signer = ManifestAuthor::of("a", b"text", signature.as_bytes()).unwrap();
        trusted.check("a", &signer).unwrap();
        let changed = ManifestAuthor::of("a", b"texts", signature.as_bytes()).unwrap_err();
        assert!(changed.to_string().contains("changed after it was signed"), "{changed}");
        let stranger = Trusted(vec![key(2).public_key().clone()]);
        let refused = stranger.check("a", &signer).unwrap_err();
        assert!(refused.to_string().contains("not a trusted key"), "{refused}");
        assert!(ManifestAuthor::of("a", b"text", b"nothing").is_err());
    }
}

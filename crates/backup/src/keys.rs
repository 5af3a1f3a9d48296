//! Reads and generates the keys of backups: public `age` keys encrypt, and private ones decrypt.

use super::{BackupError, KeyFile};
use age::secrecy::ExposeSecret as _;
use age::{Identity, IdentityFile, Recipient};
use rrecover_base::redact::Secret;
use russh::keys::PrivateKey;
use russh::keys::ssh_key::LineEnding;
use russh::keys::ssh_key::private::Ed25519Keypair;
use std::path::Path;
use zeroize::Zeroizing;

/// The public keys that parts are encrypted to.
pub struct Recipients(Vec<Box<dyn Recipient + Send + Sync>>);

impl Recipients {
    /// Reads keys as `age-keygen` prints them: `age1…`, or `age1pq1…` of its newer versions.
    pub fn parse(keys: &[String]) -> Result<Self, BackupError> {
        keys.iter().map(|key| recipient(key.trim())).collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &dyn Recipient> {
        self.0.iter().map(|recipient| &**recipient as &dyn Recipient)
    }
}

// Most distributions' `age-keygen` makes no other keys than these yet.
#[expect(deprecated, reason = "operators have such keys")]
fn recipient(key: &str) -> Result<Box<dyn Recipient + Send + Sync>, BackupError> {
    if let Ok(recipient) = key.parse::<age::pq::Recipient>() {
        return Ok(Box::new(recipient));
    }
    match key.parse::<age::x25519::Recipient>() {
        Ok(recipient) => Ok(Box::new(recipient)),
        // Whoever gives a private key must not see it again in a message.
        Err(_) if key.to_ascii_uppercase().starts_with("AGE-SECRET-KEY") => Err(BackupError::Key {
            key: "AGE-SECRET-KEY-…".to_owned(),
            reason: "this is a private key; give the public key, `age1…`".to_owned(),
        }),
        Err(reason) => Err(BackupError::Key { key: key.to_owned(), reason: reason.to_owned() }),
    }
}

/// New keys for the backups of a cluster, as `age-keygen` and `ssh-keygen` write them.
pub struct NewKeys {
    /// The private key that decrypts, and its public key.
    pub identity: Secret,
    pub recipient: String,
    /// The private key that signs, and its public key.
    pub signing: Secret,
    pub signer: String,
}

impl NewKeys {
    /// # Errors
    /// If the system has no random numbers.
    #[expect(deprecated, reason = "the `age` of most distributions opens no newer kind")]
    pub fn generate() -> Result<Self, BackupError> {
        let failed = |error: &dyn std::error::Error| BackupError::Key {
            key: "a new key".to_owned(),
            reason: error.to_string(),
        };
        let mut seed = Zeroizing::new([0; 32]);
        getrandom::fill(&mut *seed)
            .map_err(|error| failed(&std::io::Error::other(error.to_string())))?;
        let (signing, identity) =
            (PrivateKey::from(Ed25519Keypair::from_seed(&seed)), age::x25519::Identity::generate());
        let recipient = identity.to_public().to_string();
        Ok(Self {
            identity: Secret::new(format!(
                "# public key: {recipient}\n{}\n",
                identity.to_string().expose_secret()
            )),
            recipient,
            signing: Secret::new(
                signing.to_openssh(LineEnding::LF).map_err(|error| failed(&error))?.as_str(),
            ),
            signer: signing.public_key().to_openssh().map_err(|error| failed(&error))?,
        })
    }
}

/// The private keys that open parts.
pub struct Identities(Vec<Box<dyn Identity + Send + Sync>>);

impl Identities {
    /// Reads a file that `age-keygen -o` wrote.
    pub fn read(path: &Path) -> Result<Self, BackupError> {
        KeyFile::read(path)?.identities()
    }

    /// Reads the text of the file `path`.
    pub(super) fn parse(text: &str, path: &Path) -> Result<Self, BackupError> {
        let wrong = |reason: String| BackupError::Key { key: path.display().to_string(), reason };
        let file =
            IdentityFile::from_buffer(text.as_bytes()).map_err(|error| wrong(error.to_string()))?;
        let identities = file.into_identities().map_err(|error| wrong(error.to_string()))?;
        if identities.is_empty() {
            return Err(wrong("the file contains no `AGE-SECRET-KEY-…`".to_owned()));
        }
        Ok(Self(identities))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &dyn Identity> {
        self.0.iter().map(|identity| &**identity as &dyn Identity)
    }
}

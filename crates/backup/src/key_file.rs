//! Reads the key file: the one file that an operator needs, besides the store, to restore on a new machine.
//!
//! It is an `age` identity file whose comments have the store, the cluster's name and the signers. Copies of it are in
//! safes, where nobody updates them. So a later signing key is *endorsed* in the store, by a key that is derived from the
//! file's secret, and every copy of the file trusts it.

use super::settings::{CLUSTER, SIGNERS, STORE};
use super::{BackupError, Identities, ManifestAuthor, Settings, Store, Trusted, sign};
use rrecover_base::redact::Secret;
use rrecover_state::env_file::EnvFile;
use russh::keys::PrivateKey;
use russh::keys::ssh_key::private::Ed25519Keypair;
use sha2::{Digest as _, Sha256};
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// The settings that a key file has.
const SETTINGS: [&str; 3] = [STORE, CLUSTER, SIGNERS];
/// No key file is longer, in bytes.
const LARGEST: u64 = 1 << 20;

/// The content of a key file. It is read once, because it may be a pipe.
#[derive(Debug, Clone)]
pub struct KeyFile {
    pub path: PathBuf,
    text: Secret,
}

impl KeyFile {
    /// Reads a file, however an editor or a password manager has saved it.
    pub fn read(path: &Path) -> Result<Self, BackupError> {
        let wrong = |reason: String| BackupError::Key { key: path.display().to_string(), reason };
        let mut bytes = Vec::new();
        let read =
            std::fs::File::open(path).and_then(|file| file.take(LARGEST).read_to_end(&mut bytes));
        read.map_err(|error| wrong(error.to_string()))?;
        let text = rrecover_base::text::decode(&bytes).map_err(|error| wrong(error.to_string()))?;
        let lines: Vec<String> = text.lines().map(as_written).collect();
        Ok(Self::new(path, Secret::new(lines.join("\n") + "\n")))
    }

    pub fn new(path: &Path, text: Secret) -> Self {
        Self { path: path.to_owned(), text }
    }

    pub fn identities(&self) -> Result<Identities, BackupError> {
        Identities::parse(self.text.expose(), &self.path)
    }

    /// The settings in its comments.
    pub(super) fn settings(&self) -> EnvFile {
        EnvFile::parse(
            &self.text.expose().lines().filter_map(setting).collect::<Vec<_>>().join("\n"),
        )
    }

    /// The cluster that it names.
    pub fn cluster(&self) -> Option<String> {
        self.settings().get(CLUSTER)
    }

    /// Its text with these settings in place of its own; `None` if it has them.
    pub fn completed(&self, settings: &Settings) -> Option<Secret> {
        let (own, mut new) = (self.settings(), EnvFile::parse(""));
        for name in SETTINGS {
            new.set(name, &settings.get(name).unwrap_or_default());
        }
        let comments = new.render().lines().map(|line| format!("# {line}")).collect::<Vec<_>>();
        let others = self.text.expose().lines().filter(|line| setting(line).is_none());
        let lines: Vec<&str> = comments.iter().map(String::as_str).chain(others).collect();
        SETTINGS
            .iter()
            .any(|name| own.get(name) != new.get(name))
            .then(|| Secret::new(lines.join("\n") + "\n"))
    }

    fn secrets(&self) -> impl Iterator<Item = &str> {
        self.text.expose().lines().filter(|line| line.starts_with("AGE-SECRET-KEY-"))
    }

    /// The public keys that backups are encrypted to, separated by spaces.
    pub fn recipients(&self) -> String {
        let keys = self.secrets().filter_map(|line| line.parse::<age::x25519::Identity>().ok());
        keys.map(|key| key.to_public().to_string()).collect::<Vec<_>>().join(" ")
    }

    /// The keys that sign endorsements.
    fn endorsers(&self) -> impl Iterator<Item = PrivateKey> {
        self.secrets().map(|secret| {
            let seed = Sha256::new_with_prefix("rrecover endorses signers\n")
                .chain_update(secret)
                .finalize();
            PrivateKey::from(Ed25519Keypair::from_seed(&seed.into()))
        })
    }

    /// Records in the store that whoever has this file can trust `signer`, a public SSH key.
    pub async fn endorse(&self, store: &Store, signer: &str) -> Result<(), BackupError> {
        let statement = statement(store, signer);
        for key in self.endorsers() {
            store
                .add_endorsement(format!("{signer}\n{}", sign(&key, statement.as_bytes())?))
                .await?;
        }
        Ok(())
    }

    /// The public SSH keys that were endorsed with this file. Other endorsements are ignored.
    pub async fn endorsed(&self, store: &Store) -> Result<Vec<String>, BackupError> {
        let endorsers: Vec<Trusted> = self.endorsers().map(|key| Trusted::of(&key)).collect();
        let verified = |text: &String| {
            let (signer, signature) = text.split_once('\n')?;
            let by =
                ManifestAuthor::of("", statement(store, signer).as_bytes(), signature.as_bytes())
                    .ok()?;
            endorsers.iter().any(|own| own.check("", &by).is_ok()).then(|| signer.to_owned())
        };
        Ok(store.endorsements().await?.iter().filter_map(verified).collect())
    }
}

/// Undoes what a document does to a line: typographic quotes and dashes, and a label before a key. Any other text, such
/// as a title, becomes a comment.
fn as_written(line: &str) -> String {
    let line = line.trim().replace(['“', '”', '„'], "\"").replace(['‘', '’', '‚'], "'");
    let line = line.replace('\u{2011}', "-").replace('\u{a0}', " ");
    if line.is_empty() || line.starts_with('#') {
        return line;
    }
    let mut words = line.split(|it: char| !it.is_alphanumeric() && it != '-');
    words.find(|word| word.starts_with("AGE-")).map_or_else(|| format!("# {line}"), str::to_owned)
}

fn setting(line: &str) -> Option<&str> {
    Some(line.strip_prefix('#')?.trim_start())
        .filter(|rest| SETTINGS.iter().any(|name| rest.starts_with(name)))
}

/// What an endorsement signs. One key file may serve several clusters.
fn statement(store: &Store, signer: &str) -> String {
    format!("signer of {}: {signer}", store.cluster())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NewKeys;

    #[tokio::test]
    async fn a_signer_is_trusted_only_with_the_key_that_endorsed_it() {
        let directory = tempfile::tempdir().unwrap();
        let store = Store::open(directory.path().to_str().unwrap(), "test").unwrap();
        let [ours, theirs] =
            [(); 2].map(|()| KeyFile::new(Path::new(""), NewKeys::generate().unwrap().identity));
        ours.endorse(&store, "new key").await.unwrap();
        theirs.endorse(&store, "forged key").await.unwrap();
        assert_eq!(ours.endorsed(&store).await.unwrap(), ["new key"]);
        assert!(store.backups().await.unwrap().is_empty());
    }

    #[test]
    fn a_file_that_windows_or_a_document_saved_has_its_settings_and_its_key() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let settings = Settings::default()
            .with(STORE, Some("s3://a b"))
            .with(CLUSTER, Some("prod"))
            .with(SIGNERS, Some("x"));
        let text = KeyFile::new(file.path(), NewKeys::generate().unwrap().identity)
            .completed(&settings)
            .unwrap();
        let text = text
            .expose()
            .replace('\n', " \r\n")
            .replace('"', "”")
            .replace('\'', "’")
            .replace("AGE-", "Key: AGE-");
        std::fs::write(&file, format!("\u{feff}Backups of prod\n{text}")).unwrap();
        let read = KeyFile::read(file.path()).unwrap();
        assert!(read.identities().is_ok() && read.completed(&settings).is_none());
        assert_eq!(Settings::default().with_key(&read).get(STORE).unwrap(), "s3://a b");
    }
}

//! Signs certificates where the CA's key is: on a host, or on this machine if a backup has it. Only requests and
//! certificates are transferred.

mod certificate;
mod saved;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

pub use certificate::{Certificate, ip_address};
pub use saved::saved_file;

use indexmap::IndexMap;
use rrecover_playbook::modules::{Context, ModuleError};
use rrecover_shell::CA;
use rrecover_ssh::{Input, LocalConnection};
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::layout::parent;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;
use tempfile::TempDir;

/// The shell functions `first_certificate` and `with_certificate`.
pub const PEM: &str = include_str!("pem.sh");

/// The CAs of one host.
pub struct Signer<'a> {
    host: Context,
    cas: Vec<String>,
    chain: &'a str,
    /// The private directory with a key from a backup, which is deleted with the signer.
    _unpacked: Option<TempDir>,
}

impl<'a> Signer<'a> {
    /// `cas` are the absolute paths of CA certificates on `host`. Each has its key next to it, and need not exist.
    pub fn new(host: &Context, cas: &[String]) -> Self {
        Self { host: host.clone(), cas: cas.to_vec(), chain: "", _unpacked: None }
    }

    /// Returns the signer for one CA, wherever its key is. `task` is that of any host.
    ///
    /// # Errors
    /// The key's host is unreachable, or the backup cannot be read.
    pub async fn of(task: &Context, key: &CaKey) -> Result<Self, ModuleError> {
        let Some(archive) = &key.archive else {
            return Ok(Self::new(
                &task.on(&key.host).await?,
                std::slice::from_ref(&key.certificate),
            ));
        };
        let failed =
            |error| ModuleError::Failed(format!("cannot unpack a CA next to `{archive}`: {error}"));
        // The decrypted backup is there already, and is deleted even if this process is killed.
        let mut builder = tempfile::Builder::new();
        let directory = builder
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent(archive))
            .map_err(failed)?;
        for (name, path) in [("ca.crt", &key.certificate), ("ca.key", &key.key)] {
            std::fs::write(directory.path().join(name), saved_file(archive, path)?)
                .map_err(failed)?;
        }
        let ca = std::path::absolute(directory.path().join("ca.crt")).map_err(failed)?;
        let connection = Arc::new(LocalConnection::new("this machine"));
        let host = Context { connection, run_as: None, ..task.clone() };
        Ok(Self {
            host,
            cas: vec![ca.display().to_string()],
            chain: "",
            _unpacked: Some(directory),
        })
    }

    /// Adds intermediate CAs, as PEM, to which the key may belong instead.
    #[must_use]
    pub fn with_chain(self, chain: &'a str) -> Self {
        Self { chain, ..self }
    }

    /// Signs a request with the first CA that exists, and returns PEM. `extensions` are lines of openssl's
    /// configuration; those that the request asks for are ignored.
    ///
    /// # Errors
    /// No CA exists, its key is missing, or openssl fails.
    pub async fn sign(
        &self,
        request: &str,
        extensions: &str,
        days: u64,
    ) -> Result<String, ModuleError> {
        self.run(("request", request), extensions, days, None).await?.ok_or_else(|| self.no_ca())
    }

    /// Signs another CA's certificate with the first CA that exists. Subject, key and extensions stay.
    ///
    /// # Errors
    /// As for [`Self::sign`].
    pub async fn cross_sign(&self, ca: &Certificate) -> Result<String, ModuleError> {
        let signed =
            self.run(("certificate", &ca.pem), &ca.extensions(), ca.lifetime(), None).await?;
        signed.ok_or_else(|| self.no_ca())
    }

    /// Reissues a certificate, which may have expired, with the same subject, key and extensions. Only its issuer
    /// signs, so that no certificate gains the trust of another CA. `None` if the issuer's key is not on this host.
    ///
    /// # Errors
    /// openssl is missing, or fails.
    pub async fn reissue(
        &self,
        old: &Certificate,
        days: u64,
    ) -> Result<Option<String>, ModuleError> {
        self.run(("certificate", &old.pem), &old.extensions(), days, Some(old.not_before() + 1))
            .await
    }

    fn no_ca(&self) -> ModuleError {
        let host = self.host.connection.host();
        ModuleError::Failed(format!("`{host}` has no CA in {}", self.cas.join(" or ")))
    }

    /// Runs `sign.sh`, which explains the arguments.
    async fn run(
        &self,
        (kind, input): (&str, &str),
        extensions: &str,
        days: u64,
        valid_at: Option<u64>,
    ) -> Result<Option<String>, ModuleError> {
        let input = Input::Bytes(input.to_owned().into());
        let output = crate::common_script()
            .set("input", kind)
            .set("cas", &self.cas.join("\n"))
            .set("chain", self.chain)
            .set("extensions", extensions)
            .set("days", &days.to_string())
            .set("valid_at", &valid_at.map_or_default(|time| time.to_string()))
            .then(CA)
            .then(include_str!("sign.sh"))
            .run_with(&self.host, "signing a certificate", "openssl x509 -req", input)
            .await?;
        Ok(Some(output.stdout_text()).filter(|certificate| !certificate.is_empty()))
    }
}

/// Certificates as PEM, by the paths of their files.
pub type Certificates = IndexMap<String, String>;

/// Reads a script's output in which each certificate follows a line `file PATH`.
pub fn listed(output: &str) -> Certificates {
    let output = format!("\n{output}");
    let files = output.split("\nfile ").skip(1).map(|it| it.split_once('\n').unwrap_or((it, "")));
    files.map(|(path, pem)| (path.to_owned(), pem.to_owned())).collect()
}

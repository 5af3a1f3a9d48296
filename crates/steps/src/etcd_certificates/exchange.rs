//! Exchanges signing requests and certificates with an external CA through a local directory.

use crate::ModuleError;
use std::io::ErrorKind;
use std::path::PathBuf;

/// The exchange directory: requests are written as `NAME.csr`, and certificates are read from `NAME.crt`.
pub(crate) struct Exchange(PathBuf, &'static str);

impl Exchange {
    /// `signer` names the CA in messages.
    pub(crate) fn new(directory: String, signer: &'static str) -> Self {
        Self(directory.into(), signer)
    }

    /// Returns the signed certificate `NAME.crt` from the exchange directory, as PEM.
    ///
    /// # Errors
    /// The certificate does not exist yet. The request is written to the directory in any case.
    pub(crate) async fn signed(&self, name: &str, request: &str) -> Result<String, ModuleError> {
        let [csr, crt] = ["csr", "crt"].map(|end| self.0.join(format!("{name}.{end}")));
        let failed =
            |error| ModuleError::Failed(format!("cannot use `{}`: {error}", self.0.display()));
        tokio::fs::create_dir_all(&self.0).await.map_err(failed)?;
        tokio::fs::write(&csr, request).await.map_err(failed)?;
        match tokio::fs::read(&crt).await {
            Ok(bytes) => {
                let text = rrecover_base::text::decode(&bytes)
                    .ok()
                    .filter(|text| text.contains("-BEGIN CERTIFICATE-"));
                let text = text.ok_or_else(|| {
                    ModuleError::Failed(format!("`{}` is not a certificate in PEM", crt.display()))
                })?;
                return Ok(text.trim().replace('\r', "") + "\n");
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(failed(error)),
        }
        Err(ModuleError::Refused {
            reason: format!("the CSRs in `{}` have to be signed by {}", self.0.display(), self.1),
            hint: "sign each NAME.csr with its requested extensions, save the certificate as NAME.crt in the same directory, \
                   then run the same command again"
                .to_owned(),
        })
    }
}

//! `certificate_renewal`: certificates of another installer, signed again as they are.
//!
//! Key, subject, names and usages stay, so whoever trusts the old one trusts the new one, and the installer finds its
//! files as it left them. Only certificates travel to the hosts with the authorities' keys.

#[cfg(test)]
pub(crate) mod tests;

use super::host_script::{HostScript, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, SYNC_DISKS};
use crate::clients::RELABEL;
pub(crate) use crate::clients::signer::Certificates;
use crate::clients::signer::{Certificate, PEM, Signer, listed};
use crate::transport::Input;
use async_trait::async_trait;
use indexmap::IndexMap;

/// The module.
pub(super) struct CertificateRenewal;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("paths"),
    Parameter::required("authorities"),
    Parameter::optional("remote_dir"),
];

#[async_trait]
impl Module for CertificateRenewal {
    fn name(&self) -> &'static str {
        "certificate_renewal"
    }

    fn parameters(&self) -> &'static [Parameter] {
        PARAMETERS
    }

    fn preview(&self, args: &Args) -> Vec<String> {
        let paths = args.list("paths").unwrap_or_default();
        paths.iter().map(|path| format!("openssl x509 -req, as {path} is")).collect()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let paths = args.list("paths")?;
        let all = paths.join(", ");
        if context.check {
            return Ok(Outcome::changed(format!("would renew {all}")));
        }
        let old = HostScript::default()
            .set("paths", &paths.join("\n"))
            .then(PEM)
            .then(include_str!("read.sh"))
            .run(context, "reading certificates", "cat")
            .await?;
        let new = signed(context, args, listed(&old.stdout_text())).await?;
        HostScript::default()
            .set("directory", &run_directory(context, args)?)
            .then(RELABEL)
            .then(SYNC_DISKS)
            .then(PEM)
            .then(include_str!("place.sh"))
            .run_with(context, "putting certificates in place", "mv", written(&new))
            .await?;
        Ok(Outcome::changed(format!("renewed {all}")))
    }
}

/// Has each certificate reissued by its issuer, for as long as it was valid. The argument `authorities` has the CAs'
/// files, by the hosts that have their keys.
pub(crate) async fn signed(
    context: &Context,
    args: &Args,
    old: Certificates,
) -> Result<Certificates, ModuleError> {
    let authorities = args.0.get("authorities").cloned().unwrap_or_default();
    let authorities: IndexMap<String, Vec<String>> =
        serde_json::from_value(authorities).map_err(|_| ModuleError::Argument {
            name: "authorities".to_owned(),
            reason: "must have a list of files for each host".to_owned(),
        })?;
    let own = context.connection.host();
    let mut new = Certificates::new();
    'files: for (path, pem) in old {
        let certificate = Certificate::read(&pem).ok_or_else(|| {
            ModuleError::Failed(format!("{path} of `{own}` has no certificate that can be read"))
        })?;
        for (host, cas) in &authorities {
            let host = context.on(host).await?;
            let signer = Signer::new(&host, cas);
            if let Some(pem) = signer.reissue(&certificate, certificate.lifetime()).await? {
                new.insert(path, pem);
                continue 'files;
            }
        }
        return Err(ModuleError::Refused {
            reason: format!("no CA whose key was found has signed {path} of `{own}`"),
            hint: "put the CA's key back next to its certificate, or have the certificate's issuer renew it"
                .to_owned(),
        });
    }
    Ok(new)
}

fn written(certificates: &Certificates) -> Input {
    let lines = certificates.iter().map(|(path, pem)| format!("file {path}\n{}\n", pem.trim_end()));
    Input::Bytes(lines.collect::<Vec<_>>().concat().into())
}

//! `certificate_renewal`: reissues certificates, changing only the validity period.
//!
//! Key, subject, names and usages are kept, so clients that trust the old certificate trust the new one, and the
//! distribution needs no changes. Only certificates, never keys, are sent to the hosts that have the CA keys.

#[cfg(test)]
pub(crate) mod tests;

use super::host_script::{HostScript, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, SYNC_DISKS, ca_key};
use async_trait::async_trait;
use indexmap::IndexMap;
use rrecover_clients::RELABEL;
pub(crate) use rrecover_clients::signer::Certificates;
use rrecover_clients::signer::{Certificate, PEM, Signer, listed};
use rrecover_ssh::Input;
use rrecover_state::kube::ca_key::CaKey;

pub(super) struct CertificateRenewal;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("paths"),
    Parameter::required("authorities"),
    Parameter::optional("saved_keys"),
    Parameter::optional("remote_dir"),
];

#[async_trait]
impl Module for CertificateRenewal {
    signature!("certificate_renewal", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let paths = args.list("paths").unwrap_or_default();
        paths.iter().map(|path| format!("openssl x509 -req, to reissue {path}")).collect()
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
            .run_with(context, "installing certificates", "mv", written(&new))
            .await?;
        Ok(Outcome::changed(format!("renewed {all}")))
    }
}

/// Reissues each certificate from the same CA with the same lifetime. The task's argument `authorities` lists the CA
/// files on each host that has CA keys, and `saved_keys` the keys in a backup.
pub(crate) async fn signed(
    context: &Context,
    args: &Args,
    old: Certificates,
) -> Result<Certificates, ModuleError> {
    let authorities = args.0.get("authorities").cloned().unwrap_or_default();
    let authorities: IndexMap<String, Vec<String>> =
        serde_json::from_value(authorities).map_err(|_| ModuleError::Argument {
            name: "authorities".to_owned(),
            reason: "must map each host to a list of files".to_owned(),
        })?;
    let mut signers = Vec::new();
    for (host, cas) in &authorities {
        signers.push(Signer::new(&context.on(host).await?, cas));
    }
    for key in ca_key::argument::<Vec<CaKey>>(args, "saved_keys")? {
        signers.push(Signer::of(context, &key).await?);
    }
    let own = context.connection.host();
    let mut new = Certificates::new();
    'files: for (path, pem) in old {
        let certificate = Certificate::read(&pem).ok_or_else(|| {
            ModuleError::Failed(format!("{path} on `{own}` contains no readable certificate"))
        })?;
        for signer in &signers {
            if let Some(pem) = signer.reissue(&certificate, certificate.lifetime()).await? {
                new.insert(path, pem);
                continue 'files;
            }
        }
        return Err(ModuleError::Refused {
            reason: format!("cannot find the key of the CA that signed {path} on `{own}`"),
            hint: "restore the CA key next to the CA certificate, or have the issuer renew the certificate"
                .to_owned(),
        });
    }
    Ok(new)
}

fn written(certificates: &Certificates) -> Input {
    let lines = certificates.iter().map(|(path, pem)| format!("file {path}\n{}\n", pem.trim_end()));
    Input::Bytes(lines.collect::<Vec<_>>().concat().into())
}

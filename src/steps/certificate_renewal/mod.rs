//! `certificate_renewal`: certificates of another installer, signed again as they are.
//!
//! Key, subject, names and usages stay, so whoever trusts the old one trusts the new one, and the installer finds its
//! files as it left them. Only certificates travel to the hosts with the authorities' keys.

#[cfg(test)]
pub(crate) mod tests;

use super::host_script::{HostScript, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, SYNC_DISKS};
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
            .then(include_str!("read.sh"))
            .run(context, "reading certificates", "cat")
            .await?;
        let new = signed(context, args, read(&old.stdout_text())).await?;
        HostScript::default()
            .set("directory", &run_directory(context, args)?)
            .then(SYNC_DISKS)
            .then(include_str!("place.sh"))
            .run_with(context, "putting certificates in place", "mv", written(&new))
            .await?;
        Ok(Outcome::changed(format!("renewed {all}")))
    }
}

/// Certificates by their files.
pub(crate) type Certificates = IndexMap<String, String>;

/// Has each signed by the authority that has signed it: `authorities` are their certificates, by the hosts that have
/// their keys.
pub(crate) async fn signed(
    context: &Context,
    args: &Args,
    mut old: Certificates,
) -> Result<Certificates, ModuleError> {
    let authorities = args.0.get("authorities").cloned().unwrap_or_default();
    let authorities: IndexMap<String, Vec<String>> =
        serde_json::from_value(authorities).map_err(|_| ModuleError::Argument {
            name: "authorities".to_owned(),
            reason: "must have a list of files for each host".to_owned(),
        })?;
    let mut new = Certificates::new();
    for (host, authorities) in &authorities {
        if old.is_empty() {
            break;
        }
        let output = HostScript::default()
            .set("authorities", &authorities.join("\n"))
            .then(include_str!("sign.sh"))
            .run_with(
                &context.on(host).await?,
                "signing certificates",
                "openssl x509 -req",
                written(&old),
            )
            .await?;
        new.extend(read(&output.stdout_text()));
        old.retain(|path, _| !new.contains_key(path));
    }
    let Some(path) = old.keys().next() else { return Ok(new) };
    let host = context.connection.host();
    Err(ModuleError::Refused {
        reason: format!("no authority whose key was found has signed {path} of `{host}`"),
        hint: "put the authority's key back beside its certificate, or have the certificate's issuer renew it"
            .to_owned(),
    })
}

/// Reads certificates, each behind a line `file PATH`.
fn read(text: &str) -> Certificates {
    let parts = text.split("file ").filter_map(|part| part.split_once('\n'));
    parts.map(|(path, certificate)| (path.to_owned(), certificate.to_owned())).collect()
}

fn written(certificates: &Certificates) -> Input {
    let lines = certificates.iter().map(|(path, pem)| format!("file {path}\n{}\n", pem.trim_end()));
    Input::Bytes(lines.collect::<Vec<_>>().concat().into())
}

//! `certificate_renewal`: reissues certificates, changing only the validity period.
//!
//! Key, subject, names and usages are kept, so clients that trust the old certificate trust the new one, and the
//! distribution needs no changes. Only certificates, never keys, are sent to the hosts that have the CA keys.

#[cfg(test)]
pub(crate) mod tests;

use super::host_script::run_directory;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, ca_key};
use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use indexmap::IndexMap;
use rrecover_base::quote;
pub(crate) use rrecover_clients::signer::Certificates;
use rrecover_clients::signer::{Certificate, PEM, Signer};
use rrecover_clients::{common_script, etcdctl};
use rrecover_probe::collector::{self, Answers};
use rrecover_shell::substitution;
use rrecover_ssh::Input;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::kube::kubeconfig;

pub(super) struct CertificateRenewal;

/// Where the administrator's kubeconfig has a copy.
const ROOTS_KUBECONFIG: &str = "/root/.kube/config";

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
        let read = |host: &Answers| {
            let texts = paths.iter().map(|it| &**it).chain([ROOTS_KUBECONFIG]);
            collector::all(texts.map(|it| Ok(host.public_text(it)?.unwrap_or_default())))
        };
        let mut texts = etcdctl::read(context, args, "certificates", read).await?;
        let of_root = texts.pop().unwrap_or_default();
        let pem = |text: &String| {
            let decoded = |data| String::from_utf8(STANDARD.decode(data).unwrap_or_default());
            embedded(text).map_or_else(|| text.clone(), |it| decoded(it).unwrap_or_default())
        };
        let old: IndexMap<_, _> = paths.iter().zip(&texts).collect();
        let new =
            signed(context, args, old.iter().map(|it| ((*it.0).clone(), pem(it.1))).collect());
        let new = new.await?;
        let calls = old
            .iter()
            .zip(new.values())
            .map(|((path, text), new)| calls(path, text, new, &of_root));
        common_script()
            .set("directory", &run_directory(context, args)?)
            .then(PEM)
            .then(include_str!("place.sh"))
            .run_with(
                context,
                "installing certificates",
                "mv",
                Input::Bytes(calls.collect::<String>().into()),
            )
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

/// Returns the client certificate of a kubeconfig, in base64; `None` for the text of another file.
fn embedded(text: &str) -> Option<&str> {
    kubeconfig::values(text, "client-certificate-data").into_iter().next()
}

/// Returns the calls for `place.sh` that put a `new` certificate into a file with this public `text`. The rest of the
/// file, such as a key or a CA certificate, is kept.
fn calls(path: &str, text: &str, new: &str, of_root: &str) -> String {
    let (path, new) = (quote(path), format!("{}\n", new.trim_end()));
    let Some(old) = embedded(text) else {
        return format!("printf %s {} | replace {path} with_certificate /dev/stdin\n", quote(&new));
    };
    let script = quote(&substitution(old, &STANDARD.encode(new)));
    // Root's copy comes first: it is recognized by the original's old certificate.
    let files = of_root.contains(old).then_some(ROOTS_KUBECONFIG).into_iter().chain([&*path]);
    files.flat_map(|file| ["replace ", file, " sed ", &script, "\n"]).collect()
}

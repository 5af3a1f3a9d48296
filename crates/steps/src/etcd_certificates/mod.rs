//! `pki`: issues or removes the etcd certificates of one host.
//!
//! `action: issue` replaces missing or invalid certificates, using the old certificate or a peer's as a template. It
//! never creates a CA, because members trust the existing CA. `action: forget` removes exactly the six certificate and
//! key files of a permanently removed host.

mod exchange;
mod files;
mod issue;
mod model;
mod names;

#[cfg(test)]
mod tests;

pub(super) use exchange::Exchange;

use super::host_script::{run_directory, text_or};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, ca_key};
use async_trait::async_trait;
use rrecover_clients::etcdctl::{BIN_DIR, CERT_DIR, DEFAULT_CERT_DIR, ENV_FILE, cert_dir};
use rrecover_clients::kube_layout::kube_script;
use rrecover_state::kube::ca_key::CaKey;

pub(super) struct Pki;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("action").one_of(&["forget", "issue"]),
    Parameter::optional("ca_host"),
    Parameter::optional("ca_key"),
    Parameter::optional("like"),
    Parameter::optional("signing_dir"),
    Parameter::optional("addresses"),
    Parameter::optional("kinds"),
    Parameter::optional("alt_names"),
    Parameter::optional("days"),
    Parameter::optional("renew_before"),
    Parameter::optional("key_size"),
    Parameter::optional("owner"),
    Parameter::optional("hosts"),
    Parameter::optional("remote_dir"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("manifest_dir"),
    CERT_DIR,
    ENV_FILE,
    BIN_DIR,
];

#[async_trait]
impl Module for Pki {
    signature!("pki", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let cert_dir = text_or(args, "cert_dir", DEFAULT_CERT_DIR).unwrap_or_default();
        if args.text("action").ok().flatten().as_deref() == Some("forget") {
            let hosts = args.list("hosts").unwrap_or_default();
            return hosts
                .iter()
                .map(|host| format!("rm {cert_dir}/{{member,admin,node}}-{host}{{,-key}}.pem"))
                .collect();
        }
        if let Ok(Some(key)) = ca_key::argument::<Option<CaKey>>(args, "ca_key") {
            let (ca, source) = (&key.certificate, ca_key::source(&key));
            let sign = format!(
                "openssl x509 -req -CA {ca} -CAkey {} # with the key from {source}",
                key.key
            );
            return vec!["openssl genrsa; openssl req -new".to_owned(), sign];
        }
        let signer =
            args.text("ca_host").ok().flatten().unwrap_or_else(|| "(the CA's host)".to_owned());
        vec![
            "openssl genrsa; openssl req -new".to_owned(),
            format!(
                "openssl x509 -req -CA {cert_dir}/ca.pem -CAkey {cert_dir}/ca-key.pem # on {signer}"
            ),
            format!("copy {cert_dir}/ca.pem from `{signer}` if the files differ"),
        ]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        match args.required_text("action")?.as_str() {
            "forget" => forget(context, args).await,
            "issue" => Box::pin(issue::issue(context, args)).await,
            action => Err(ModuleError::Argument {
                name: "action".to_owned(),
                reason: format!("cannot be `{action}`"),
            }),
        }
    }
}

async fn forget(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    let hosts = args.list("hosts")?;
    if let Some(strange) = hosts.iter().find(|host| !names::is_host(host)) {
        return Err(ModuleError::Argument {
            name: "hosts".to_owned(),
            reason: format!("has `{strange}`, which is not a host name"),
        });
    }
    let cert_dir = cert_dir(context, args)?;
    let output = kube_script(context, args)
        .await?
        .set("directory", &run_directory(context, args)?)
        .set("cert_dir", &cert_dir)
        .set("hosts", &hosts.join(" "))
        .set("check", if context.check { "yes" } else { "no" })
        .then(include_str!("forget.sh"))
        .run(context, "removing certificates", "rm")
        .await?;
    let text = output.stdout_text();
    let with = |verb: &str| -> Vec<String> {
        text.lines().filter_map(|line| line.strip_prefix(verb)).map(str::to_owned).collect()
    };
    let (removed, kept) = (with("removed "), with("kept "));
    let outcome = if removed.is_empty() {
        Outcome::ok("nothing to remove")
    } else {
        let verb = if context.check { "would remove" } else { "removed" };
        Outcome::changed(format!("{verb} {}", removed.join(", ")))
    };
    Ok(outcome.with("removed", removed).with("kept", kept))
}

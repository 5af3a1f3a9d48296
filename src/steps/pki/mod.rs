//! `pki`: etcd's certificates of one host, as its installer names them.
//!
//! `action: issue` makes the keys on the host, where they stay; only the signing request travels.
//! It is signed on the host that has the CA's key; a CA is never created, as members trust the old one.
//! `action: forget` removes exactly the six files of a host that is gone for good.

mod names;

#[cfg(test)]
mod tests;

use super::args::whole_number;
use super::etcdctl::{self, BIN_DIR, CERT_DIR, DEFAULT_CERT_DIR, ENV_FILE, cert_dir};
use super::host_script::{HostScript, given, path_or, run_directory, text_or};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, SYNC_DISKS};
use crate::transport::{Input, quote};
use async_trait::async_trait;
use futures_util::future::try_join_all;
use names::{alternative_names, covers};

/// The module.
pub(super) struct Pki;

/// A certificate that expires within a month is issued anew.
const EXPIRES_SOON: u64 = 30 * 24 * 3600;

/// The kinds of certificates that a host of Kubespray has, and what it calls their subjects.
const KINDS: [&str; 3] = ["member", "admin", "node"];

/// Those of openshift-ansible, which does not name files after their host.
const OPENSHIFT_KINDS: [&str; 2] = ["server", "peer"];

/// Where the files of a host are.
#[derive(Debug, Clone, Copy)]
struct Files<'a> {
    cert_dir: &'a str,
    host: &'a str,
    openshift: bool,
}

impl Files<'_> {
    fn certificate(self, kind: &str) -> String {
        let Files { cert_dir, host, .. } = self;
        if self.openshift {
            format!("{cert_dir}/{kind}.crt")
        } else {
            format!("{cert_dir}/{kind}-{host}.pem")
        }
    }

    fn key(self, kind: &str) -> String {
        let Files { cert_dir, host, .. } = self;
        if self.openshift {
            format!("{cert_dir}/{kind}.key")
        } else {
            format!("{cert_dir}/{kind}-{host}-key.pem")
        }
    }

    fn ca(self) -> String {
        format!("{}/{}", self.cert_dir, if self.openshift { "ca.crt" } else { "ca.pem" })
    }

    fn ca_key(self) -> String {
        format!("{}/{}", self.cert_dir, if self.openshift { "ca/ca.key" } else { "ca-key.pem" })
    }
}

const PARAMETERS: &[Parameter] = &[
    Parameter::required("action").one_of(&["forget", "issue"]),
    Parameter::optional("ca_host"),
    Parameter::optional("addresses"),
    Parameter::optional("kinds"),
    Parameter::optional("alt_names"),
    Parameter::optional("days"),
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
    fn name(&self) -> &'static str {
        "pki"
    }

    fn parameters(&self) -> &'static [Parameter] {
        PARAMETERS
    }

    fn preview(&self, args: &Args) -> Vec<String> {
        let cert_dir = text_or(args, "cert_dir", DEFAULT_CERT_DIR).unwrap_or_default();
        if args.text("action").ok().flatten().as_deref() == Some("forget") {
            let hosts = args.list("hosts").unwrap_or_default();
            return hosts
                .iter()
                .map(|host| format!("rm {cert_dir}/{{member,admin,node}}-{host}{{,-key}}.pem"))
                .collect();
        }
        let signer =
            args.text("ca_host").ok().flatten().unwrap_or_else(|| "(the CA's host)".to_owned());
        vec![
            "openssl genrsa; openssl req -new".to_owned(),
            format!(
                "openssl x509 -req -CA {cert_dir}/ca.pem -CAkey {cert_dir}/ca-key.pem # on {signer}"
            ),
            format!("copy {cert_dir}/ca.pem from `{signer}` where it differs"),
        ]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        match args.required_text("action")?.as_str() {
            "forget" => forget(context, args).await,
            "issue" => Issue::new(context, args)?.run().await,
            action => Err(ModuleError::Argument {
                name: "action".to_owned(),
                reason: format!("cannot be `{action}`"),
            }),
        }
    }
}

/// What of a host's certificates is missing or not good.
struct Wanting {
    /// The kinds, in order.
    kinds: Vec<&'static str>,
    /// Whether the host has the certificate of another CA.
    other_ca: bool,
}

impl std::fmt::Display for Wanting {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.kinds.join(", "))?;
        f.write_str(if self.other_ca { ", and replaced the certificate of another CA" } else { "" })
    }
}

struct Issue<'a> {
    context: &'a Context,
    args: &'a Args,
    cert_dir: String,
    directory: String,
    /// What the certificates have to name: this host's own addresses.
    addresses: Vec<String>,
    /// Those of [`KINDS`] that this host needs, or of [`OPENSHIFT_KINDS`].
    kinds: Vec<&'static str>,
    openshift: bool,
}

impl<'a> Issue<'a> {
    fn new(context: &'a Context, args: &'a Args) -> Result<Self, ModuleError> {
        let kinds = args.words("kinds")?;
        let openshift = kinds.first().is_some_and(|kind| OPENSHIFT_KINDS.contains(&kind.as_str()));
        let known: &[&'static str] = if openshift { &OPENSHIFT_KINDS } else { &KINDS };
        if let Some(strange) = kinds.iter().find(|kind| !known.contains(&kind.as_str())) {
            return Err(ModuleError::Argument {
                name: "kinds".to_owned(),
                reason: format!("has `{strange}`, and there are {}", known.join(", ")),
            });
        }
        let needed = |kind: &&str| kinds.is_empty() || kinds.iter().any(|one| one == kind);
        Ok(Self {
            context,
            args,
            openshift,
            kinds: known.iter().copied().filter(needed).collect(),
            cert_dir: cert_dir(context, args)?,
            directory: run_directory(context, args)?,
            addresses: names::hosts_of(&args.list("addresses")?)?,
        })
    }

    fn files(&self) -> Files<'_> {
        let host = self.context.connection.host();
        Files { cert_dir: &self.cert_dir, host, openshift: self.openshift }
    }

    async fn run(&self) -> Result<Outcome, ModuleError> {
        let ca_host = given(self.args, "ca_host")?.ok_or_else(|| ModuleError::Refused {
            reason: "no reachable host has the etcd CA key (I-19)".to_owned(),
            hint: "put `ca-key.pem` back on one etcd host; a new CA is never created".to_owned(),
        })?;
        let signer = self.context.on(&ca_host).await?;
        let ca = self.ca_certificate(&signer).await?;
        let wanting = self.wanting(&ca).await?;
        if wanting.kinds.is_empty() {
            return Ok(Outcome::ok("the certificates are valid"));
        }
        if self.context.check {
            return Ok(Outcome::changed(format!("would issue {wanting}")));
        }
        // A key takes long to make, so all are made at once. One after the other is put in place, each with the CA.
        let signed = wanting.kinds.iter().map(|kind| self.signed(kind, &signer));
        let signed = try_join_all(signed).await?;
        for (kind, certificate) in wanting.kinds.iter().zip(signed) {
            self.place(kind, &certificate, &ca).await?;
        }
        // Issuing is not the goal, good certificates are.
        let still = self.wanting(&ca).await?.kinds;
        if !still.is_empty() {
            return Err(ModuleError::Failed(format!(
                "the certificates {} are not valid although they were just issued: check the clock",
                still.join(", ")
            )));
        }
        Ok(Outcome::changed(format!("issued {wanting}")).with("other_ca", wanting.other_ca))
    }

    async fn ca_certificate(&self, signer: &Context) -> Result<String, ModuleError> {
        let script = format!("cat {}", quote(&self.files().ca()));
        let output = signer.must("reading etcd's CA certificate", script).await?;
        Ok(output.stdout_text())
    }

    /// The kinds of certificates that are missing or not good, in order.
    async fn wanting(&self, ca: &str) -> Result<Wanting, ModuleError> {
        let files = self.files();
        let line =
            |kind: &&str| format!("{kind}\t{}\t{}", files.certificate(kind), files.key(kind));
        let certificates: Vec<String> = self.kinds.iter().map(line).collect();
        let output = HostScript::default()
            .set("certificates", &certificates.join("\n"))
            .set("own_ca", &files.ca())
            .set("check_seconds", &EXPIRES_SOON.to_string())
            .then(include_str!("look.sh"))
            .run_with(self.context, "looking at the certificates", "openssl x509", bytes(ca))
            .await?;
        let text = output.stdout_text();
        let value = |key: &str| {
            text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).unwrap_or("")
        };
        let good = |kind: &str| {
            value(kind) == "good" && covers(value(&format!("{kind}.names")), &self.addresses)
        };
        // The CA is put in place together with each certificate.
        let all = value("ca") != "good";
        let kinds = self.kinds.iter().copied().filter(|kind| all || !good(kind)).collect();
        Ok(Wanting { kinds, other_ca: value("ca") == "other" })
    }

    /// A new certificate, signed and accepted by etcd; its key stays on the host.
    async fn signed(&self, kind: &str, signer: &Context) -> Result<String, ModuleError> {
        let host = self.context.connection.host();
        let short = host.split('.').next().unwrap_or(host);
        let request = HostScript::default()
            .set("directory", &self.directory)
            .set("kind", kind)
            .set("host", host)
            .set("common_name", &format!("etcd-{kind}-{short}"))
            .set("bits", &whole_number(self.args, "key_size")?.unwrap_or(2048).to_string())
            .then(include_str!("request.sh"))
            .run(self.context, "making a key", "openssl genrsa")
            .await?
            .stdout_text();
        let files = self.files();
        let certificate = HostScript::default()
            .set("ca", &files.ca())
            .set("ca_key", &files.ca_key())
            .set("names", &alternative_names(host, &self.addresses, &self.alt_names()?))
            .set("days", &whole_number(self.args, "days")?.unwrap_or(36500).to_string())
            .then(include_str!("sign.sh"))
            .run_with(signer, "signing a certificate", "openssl x509 -req", bytes(&request))
            .await?
            .stdout_text();
        etcdctl::on_host(self.context, self.args)?
            .set("directory", &self.directory)
            .set("kind", kind)
            .set("signer", signer.connection.host())
            .then(include_str!("accepted.sh"))
            .run_with(self.context, "trying the certificate", "openssl", bytes(&certificate))
            .await?;
        Ok(certificate)
    }

    /// Puts a certificate in place of the old one.
    async fn place(&self, kind: &str, certificate: &str, ca: &str) -> Result<(), ModuleError> {
        let files = self.files();
        HostScript::default()
            .set("directory", &self.directory)
            .set("cert_dir", &self.cert_dir)
            .set("kind", kind)
            .set("host", self.context.connection.host())
            .set("ca", ca)
            .set("own_certificate", &files.certificate(kind))
            .set("own_key", &files.key(kind))
            .set("own_ca", &files.ca())
            .set("own_ca_key", &files.ca_key())
            .set("owner", &text_or(self.args, "owner", "etcd")?)
            .then(SYNC_DISKS)
            .then(include_str!("place.sh"))
            .run_with(self.context, "putting a certificate in place", "mv", bytes(certificate))
            .await?;
        Ok(())
    }

    fn alt_names(&self) -> Result<Vec<String>, ModuleError> {
        let names = self.args.list("alt_names")?;
        if !names.is_empty() {
            return Ok(names);
        }
        // Kubespray's `etcd_cert_alt_names`.
        let defaults = [
            "etcd.kube-system.svc.cluster.local",
            "etcd.kube-system.svc",
            "etcd.kube-system",
            "etcd",
        ];
        Ok(defaults.map(String::from).to_vec())
    }
}

fn bytes(text: &str) -> Input {
    Input::Bytes(text.to_owned().into())
}

async fn forget(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    let hosts = args.list("hosts")?;
    if let Some(strange) = hosts.iter().find(|host| !names::is_host(host)) {
        return Err(ModuleError::Argument {
            name: "hosts".to_owned(),
            reason: format!("has `{strange}`, which is no host's name"),
        });
    }
    let cert_dir = cert_dir(context, args)?;
    let config_dir =
        path_or(context, args, "kube_config_dir", "kube_config_dir", "/etc/kubernetes")?;
    let manifests = format!("{config_dir}/manifests");
    let manifest_dir = path_or(context, args, "manifest_dir", "kube_manifest_dir", &manifests)?;
    let output = HostScript::default()
        .set("directory", &run_directory(context, args)?)
        .set("cert_dir", &cert_dir)
        .set("config_dir", &config_dir)
        .set("manifest_dir", &manifest_dir)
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

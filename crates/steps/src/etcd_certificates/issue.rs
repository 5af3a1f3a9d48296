//! Implements `action: issue`: creates private keys on the host, and sends only signing requests to the CA's host.

use super::exchange::Exchange;
use super::files::{Files, KINDS, UNNAMED_KINDS};
use super::model::Model;
use super::names::{self, alternative_names, covers};
use crate::args::whole_number;
use crate::host_script::{HostScript, given, run_directory, text_or};
use crate::{Args, Context, ModuleError, Outcome, ca_key};
use futures_util::future::{join_all, try_join_all};
use indexmap::IndexMap;
use rrecover_base::quote;
use rrecover_base::units::RENEW_BEFORE_SECONDS;
use rrecover_clients::common_script;
use rrecover_clients::etcdctl;
use rrecover_clients::signer::Signer;
use rrecover_shell::CA;
use rrecover_ssh::Input;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::layout::{Layout, parent};
use rrecover_state::status::Unit;

/// The default subject alternative names, as in Kubespray's `etcd_cert_alt_names`.
const ALT_NAMES: [&str; 4] =
    ["etcd.kube-system.svc.cluster.local", "etcd.kube-system.svc", "etcd.kube-system", "etcd"];

/// Reissues each of the host's certificates that is missing or invalid.
pub(super) async fn issue(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    let (kinds, addresses) = (kinds(args)?, names::hosts_of(&args.list("addresses")?)?);
    let ca_host = given(args, "ca_host")?;
    let peer = ca_host.clone().or(given(args, "like")?).ok_or_else(no_key)?;
    let signer = context.on(&peer).await?;
    let (own, signer) =
        tokio::try_join!(Host::read(context, args, &kinds), Host::read(&signer, args, &kinds))?;
    let directory = run_directory(context, args)?;
    let key: Option<CaKey> = ca_key::argument(args, "ca_key")?;
    let can_sign = ca_host.is_some() || key.is_some();
    let exchange = given(args, "signing_dir")?
        .filter(|_| !can_sign)
        .map(|directory| Exchange::new(directory, "etcd's CA"));
    let issue = Issue { args, own, signer, directory, addresses, key, exchange };
    let found = try_join_all(issue.own.files.iter().map(|files| issue.inspect(files))).await?;
    let due: Vec<&Found<'_>> = found.iter().filter(|found| !found.is_valid).collect();
    if due.is_empty() {
        return Ok(Outcome::ok("the certificates are valid"));
    }
    if !can_sign && issue.exchange.is_none() {
        return Err(no_key());
    }
    let other_ca = due.iter().any(|found| found.has_other_ca);
    let mut list = due.iter().map(|found| found.files.kind).collect::<Vec<_>>().join(", ");
    list.push_str(if other_ca { ", and replaced the certificate of another CA" } else { "" });
    if context.check {
        return Ok(Outcome::changed(format!("would issue {list}")));
    }
    // Key generation is slow, so it runs in parallel; certificates are then installed one at a time, each with its CA.
    // With `signing_dir`, every request is written, even if the first has no certificate yet.
    let signed = join_all(due.iter().map(|found| issue.signed(found))).await;
    let signed = signed.into_iter().collect::<Result<Vec<_>, _>>()?;
    for (found, certificate) in due.iter().zip(signed) {
        issue.place(found, &certificate).await?;
    }
    Ok(Outcome::changed(format!("issued {list}")).with("other_ca", other_ca))
}

fn no_key() -> ModuleError {
    ModuleError::Refused {
        reason: "no reachable host has the etcd CA key (I-19)".to_owned(),
        hint:
            "restore the CA key on one etcd host, or sign externally: `-e etcd_signing_dir=DIRECTORY`"
                .to_owned(),
    }
}

/// Parses the `kinds` argument into a fixed order. Defaults to all of Kubespray's certificate kinds.
fn kinds(args: &Args) -> Result<Vec<&'static str>, ModuleError> {
    let kinds = args.words("kinds")?;
    let unnamed = kinds.first().is_some_and(|kind| UNNAMED_KINDS.contains(&kind.as_str()));
    let known: &[&'static str] = if unnamed { &UNNAMED_KINDS } else { &KINDS };
    if let Some(strange) = kinds.iter().find(|kind| !known.contains(&kind.as_str())) {
        return Err(ModuleError::Argument {
            name: "kinds".to_owned(),
            reason: format!("has `{strange}`, but the valid kinds are {}", known.join(", ")),
        });
    }
    let needed = |kind: &&str| kinds.is_empty() || kinds.iter().any(|one| one == kind);
    Ok(known.iter().copied().filter(needed).collect())
}

/// A host that gets certificates, or signs them.
struct Host<'a> {
    context: &'a Context,
    layout: Layout,
    /// The settings of its member, by variable name.
    settings: IndexMap<String, String>,
    files: Vec<Files>,
}

impl<'a> Host<'a> {
    async fn read(
        context: &'a Context,
        args: &Args,
        kinds: &[&'static str],
    ) -> Result<Self, ModuleError> {
        let layout = etcdctl::layout(context, args).await?;
        let files = Files::of(&layout, context.connection.host(), kinds);
        Ok(Self { context, settings: layout.member_settings(), layout, files })
    }

    fn setting(&self, key: &str) -> Option<&str> {
        self.settings.get(key).map(String::as_str)
    }

    fn name(&self) -> &str {
        self.context.connection.host()
    }

    fn names(&self) -> [String; 2] {
        [self.name(), self.setting("ETCD_NAME").unwrap_or_default()].map(str::to_owned)
    }

    /// Returns the peer and client addresses that this host's member advertises.
    fn addresses(&self) -> Vec<String> {
        let keys = ["ETCD_INITIAL_ADVERTISE_PEER_URLS", "ETCD_ADVERTISE_CLIENT_URLS"];
        let urls = keys.iter().filter_map(|key| self.setting(key));
        let urls: Vec<String> = urls.flat_map(|urls| urls.split(',')).map(str::to_owned).collect();
        names::hosts_of(&urls).unwrap_or_default()
    }
}

/// The current state of one of the host's certificates.
struct Found<'a> {
    files: &'a Files,
    /// The paths of the corresponding certificate, key and CA on the signing host.
    theirs: &'a Files,
    /// The CA certificate from the signing host, as PEM.
    ca: String,
    model: Model,
    is_valid: bool,
    has_other_ca: bool,
}

struct Issue<'a> {
    args: &'a Args,
    own: Host<'a>,
    signer: Host<'a>,
    directory: String,
    addresses: Vec<String>,
    /// The CA's key, if `signer` lacks it and only supplies certificates to use as templates.
    key: Option<CaKey>,
    /// The exchange directory for an external CA. If set, `signer` only supplies templates too.
    exchange: Option<Exchange>,
}

impl Issue<'_> {
    /// Verifies a certificate against the CA, and picks a template for reissuing: the old certificate or the signer's.
    async fn inspect<'f>(&'f self, files: &'f Files) -> Result<Found<'f>, ModuleError> {
        let same = self.signer.files.iter().find(|theirs| theirs.kind == files.kind);
        let theirs = same.or(self.signer.files.first()).unwrap_or(files);
        let (ca, peer) = (quote(&theirs.ca), quote(&theirs.certificate));
        let read =
            format!("cat {ca} && printf '\\0' && {{ sed -n '{PEM}' {peer} 2>/dev/null || :; }}");
        let read =
            self.signer.context.must("reading etcd's CA certificate", read).await?.stdout_text();
        let (ca, peer) = read.split_once('\0').unwrap_or((&read, ""));
        let days = whole_number(self.args, "renew_before")?.unwrap_or_default();
        let seconds = days.saturating_mul(86_400).max(RENEW_BEFORE_SECONDS.unsigned_abs());
        let output = common_script()
            .set("certificate", &files.certificate)
            .set("key", &files.key)
            .set("own_ca", &files.ca)
            .set("check_seconds", &seconds.to_string())
            .then(include_str!("inspect.sh"))
            .run_with(self.own.context, "checking a certificate", "openssl verify", bytes(ca))
            .await?
            .stdout_text();
        let says = |line: &str| output.lines().any(|one| one == line);
        let old = Model::read(&output);
        let covered = files.is_for_client()
            || old.as_ref().is_some_and(|old| covers(&old.names, &self.addresses));
        let names: Vec<_> = self.signer.names().into_iter().zip(self.own.names()).collect();
        let peer = || Some(Model::read(peer)?.for_other_host(&names, &self.signer.addresses()));
        let short = self.own.name().split('.').next().unwrap_or_default();
        let usual = || Model::usual(format!("etcd-{}-{short}", files.kind));
        Ok(Found {
            files,
            theirs,
            ca: ca.to_owned(),
            model: old.filter(|_| says("ca=same")).or_else(peer).unwrap_or_else(usual),
            is_valid: says("valid") && says("ca=same") && covered,
            has_other_ca: says("ca=other"),
        })
    }

    /// Creates a key and returns its signed certificate chain. Fails if a running etcd rejects a new peer certificate.
    async fn signed(&self, found: &Found<'_>) -> Result<String, ModuleError> {
        let Host { context, layout, .. } = &self.own;
        let for_peers = found.files.is_for_peers();
        let allowed = |key: &str| self.signer.setting(key).filter(|_| for_peers);
        let mut model = found.model.clone();
        if let Some(names) = allowed("ETCD_PEER_CERT_ALLOWED_CN") {
            model = model.with_common_name_of(names);
        }
        let hostnames =
            allowed("ETCD_PEER_CERT_ALLOWED_HOSTNAME").and_then(|it| it.split(',').next());
        model.names.extend(hostnames.map(str::to_owned));
        model.names.extend(self.alt_names()?);
        let key_size = whole_number(self.args, "key_size")?.map(|bits| bits.to_string());
        let names = alternative_names(self.own.name(), &self.addresses, &model.names);
        let extensions = format!("{}\nsubjectAltName = {names}", model.usages());
        let request = self
            .script(found)
            .set("subject", &model.subject())
            .set("key_type", key_size.as_ref().unwrap_or(&model.key))
            .set("extensions", &extensions)
            .then(include_str!("request.sh"))
            .run(context, "creating a key", "openssl req -new")
            .await?
            .stdout_text();
        let certificate = match &self.exchange {
            Some(exchange) => exchange.signed(&self.file_name(found), &request).await?,
            None => self.sign(found, &request, &extensions).await?,
        } + &model.chain;
        if for_peers && etcdctl::state(context, self.args, layout).await?.unit == Unit::Active {
            etcdctl::script_of(layout, context, self.args)?
                .then(self.script(found).text())
                .set("signer", self.signer.name())
                .then(include_str!("accepted.sh"))
                .run_with(context, "testing the certificate", "openssl", bytes(&certificate))
                .await?;
        }
        Ok(certificate)
    }

    async fn sign(
        &self,
        found: &Found<'_>,
        request: &str,
        extensions: &str,
    ) -> Result<String, ModuleError> {
        let extensions = format!(
            "basicConstraints = CA:FALSE\n{extensions}\n\
             subjectKeyIdentifier = hash\nauthorityKeyIdentifier = keyid, issuer"
        );
        let days = whole_number(self.args, "days")?.unwrap_or(36500);
        let signer = match &self.key {
            Some(key) => Signer::of(self.own.context, key).await?,
            None => Signer::new(self.signer.context, std::slice::from_ref(&found.theirs.ca)),
        };
        signer.with_chain(&found.model.chain).sign(request, &extensions, days).await
    }

    fn file_name(&self, found: &Found<'_>) -> String {
        format!("{}-{}", found.files.kind, self.own.name())
    }

    async fn place(&self, found: &Found<'_>, certificate: &str) -> Result<(), ModuleError> {
        let Files { certificate: path, key, ca, kind } = found.files;
        // Kubespray's certificate directory holds nothing else, so it is safe to change the directory's owner too.
        let owned = if KINDS.contains(kind) { parent(path) } else { "" };
        self.script(found)
            .set("ca", &found.ca)
            .set("own_certificate", path)
            .set("own_key", key)
            .set("own_ca", ca)
            .set("owned", owned)
            .set(
                "check_seconds",
                &self.exchange.as_ref().map_or(RENEW_BEFORE_SECONDS, |_| 0).to_string(),
            )
            .set("owner", &text_or(self.args, "owner", "etcd")?)
            .then(CA)
            .then(include_str!("place.sh"))
            .run_with(self.own.context, "installing a certificate", "mv", bytes(certificate))
            .await?;
        Ok(())
    }

    /// Returns a script with the variables that locate the new certificate's working files.
    fn script(&self, found: &Found<'_>) -> HostScript {
        // With an external CA, the certificate arrives in a later run, so the key is kept outside this run's directory.
        let pending =
            format!("{}/requests/{}-key.pem", parent(&self.directory), self.file_name(found));
        let pending = if self.exchange.is_some() { &pending } else { "" };
        let script = common_script().set("directory", &self.directory).set("pending", pending);
        script.set("kind", found.files.kind).set("host", self.own.name())
    }

    fn alt_names(&self) -> Result<Vec<String>, ModuleError> {
        let names = self.args.list("alt_names")?;
        Ok(if names.is_empty() { ALT_NAMES.map(String::from).to_vec() } else { names })
    }
}

/// A sed command that prints a file's certificates, but not any key in it.
const PEM: &str = "/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p";

fn bytes(text: &str) -> Input {
    Input::Bytes(text.to_owned().into())
}

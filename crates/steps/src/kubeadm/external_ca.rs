//! Gets the certificates of a new control plane signed by CAs whose keys its peer lacks: they are on another host, in a
//! backup, or outside the cluster.
//!
//! The new host may not have kubeadm yet, so the keys are created on its peer. They wait there until the host has joined.

use super::Join;
use super::shared::Shared;
use super::stored::Stored;
use crate::etcd_certificates::Exchange;
use crate::host_script::{given, remote_directory};
use crate::kube_csr::Request;
use crate::peer_copy::{carry, directories, look};
use crate::{Args, Context, ModuleError, Outcome, ca_key};
use indexmap::IndexMap;
use rrecover_base::quote;
use rrecover_clients::kube_layout::{kube_layout, script_of};
use rrecover_clients::signer::Signer;
use rrecover_probe::for_init;
use rrecover_ssh::Input;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::url::bracketed;

/// How many days a certificate is valid, as with kubeadm.
const DAYS: u64 = 365;

/// The keys that sign, by the path of their CA's certificate on the peer.
type Signers = IndexMap<String, CaKey>;

/// Whether the arguments say who signs for a CA whose key the peer lacks.
pub(super) fn is_signed_elsewhere(args: &Args) -> Result<bool, ModuleError> {
    Ok(given(args, "signing_dir")?.is_some()
        || !ca_key::argument::<Signers>(args, "signers")?.is_empty())
}

/// Signs kubeadm's request for `file`. A request has names but no usages, so these follow from the file's name.
async fn sign(
    api: &Context,
    key: &CaKey,
    file: &str,
    request: &str,
) -> Result<String, ModuleError> {
    let usage = match file {
        "pki/apiserver" => "serverAuth",
        "pki/etcd/server" | "pki/etcd/peer" => "serverAuth, clientAuth",
        _ => "clientAuth",
    };
    let unreadable = |reason| ModuleError::Failed(format!("cannot sign {file}: {reason}"));
    let names = Request::of_pem(request.as_bytes()).map_err(unreadable)?.names_extension();
    let extensions = format!(
        "basicConstraints = critical, CA:FALSE\nkeyUsage = critical, digitalSignature, keyEncipherment\n\
         extendedKeyUsage = {usage}\nauthorityKeyIdentifier = keyid\n{names}"
    );
    Signer::of(api, key).await?.sign(request, &extensions, DAYS).await
}

/// The signed files of a new control plane, on its peer.
pub(super) struct Signed {
    directory: String,
    /// The certificates without their extension, and the kubeconfigs, below `directory`.
    files: Vec<String>,
}

/// Writes the requests, and succeeds once all of them are signed. The new host is not changed.
pub(super) async fn request(
    join: &Join,
    context: &Context,
    args: &Args,
) -> Result<Outcome, ModuleError> {
    if context.check {
        return Ok(Outcome::ok("would write signing requests for the CAs that have no key"));
    }
    let api = context.on(&join.api_host).await?;
    let shared = Shared::of(&api, args, true).await?;
    let signed = Signed::of(join, (&api, args), &shared.cert_dir).await?;
    Ok(Outcome::ok(format!("{} certificates are signed", signed.map_or(0, |it| it.files.len()))))
}

/// Copies a new host's etcd peer certificate, with which the connections to the members are checked before it joins.
pub(super) async fn supply_peer_certificate(
    context: &Context,
    args: &Args,
) -> Result<(), ModuleError> {
    if context.check || !is_signed_elsewhere(args)? || given(args, "node")?.is_none() {
        return Ok(());
    }
    let join = Join::read(context, args).await?;
    let api = context.on(&join.api_host).await?;
    let certs = Shared::of(&api, args, true).await?.cert_dir;
    let Some(mut signed) = Signed::of(&join, (&api, args), &certs).await? else { return Ok(()) };
    signed.files.retain(|file| file == "pki/etcd/peer");
    signed.bring((&api, context), &join.layout.config_dir, &certs).await
}

impl Signed {
    /// Returns `None` without the arguments `signing_dir` and `signers`, and for a worker.
    ///
    /// # Errors
    /// A certificate is missing or does not fit. All requests are written by then.
    pub(super) async fn of(
        join: &Join,
        (api, args): (&Context, &Args),
        certs: &str,
    ) -> Result<Option<Self>, ModuleError> {
        if !join.control_plane || !is_signed_elsewhere(args)? {
            return Ok(None);
        }
        let (node, address) = (&join.node, join.address.split(',').next().unwrap_or_default());
        if address.is_empty() {
            return Err(ModuleError::Failed(format!(
                "signing requests need the address of {node}: set `ip` in the inventory"
            )));
        }
        let stored = Stored { context: api, args, database: None };
        let cluster = stored.config_map("kubeadm-config", "ClusterConfiguration").await?;
        let api_server = format!("{}:{}", bracketed(address), join.layout.api_port);
        let peer = kube_layout(api, args).await?;
        let configuration = for_init(&peer, &cluster, (node, &api_server));
        let directory = format!("{}/pending/{node}-{address}", remote_directory(args)?);
        let script = script_of(&peer).set("pending", &directory).set("certs", certs);
        let requests = script.clone().then(include_str!("requests.sh"));
        let input = Input::Bytes(configuration.into());
        let output = requests
            .run_with(api, "creating signing requests", "kubeadm certs generate-csr", input)
            .await?;

        let exchange = given(args, "signing_dir")?.map(|it| Exchange::new(it, "the cluster's CAs"));
        let signers: Signers = ca_key::argument(args, "signers")?;
        let (mut files, mut unsigned) = (Vec::new(), None);
        for part in format!("\n{}", output.stdout_text()).split("\n---- ").skip(1) {
            let (head, request) = part.split_once('\n').unwrap_or_default();
            let (file, ca) = head.split_once(' ').unwrap_or_default();
            let name = format!("{node}-{}", file.trim_start_matches("pki/").replace('/', "-"));
            let request = format!("{}\n", request.trim_end());
            let signed = match (signers.get(&format!("{certs}/{ca}")), &exchange) {
                (Some(key), _) => sign(api, key, file, &request).await,
                (None, Some(exchange)) => exchange.signed(&name, &request).await,
                // kubeadm also writes requests for a member, although etcd is external.
                (None, None) => continue,
            };
            match signed {
                Ok(certificate) => {
                    let script = script
                        .clone()
                        .set("file", file)
                        .set("ca", ca)
                        .set("name", &format!("{name}.crt"));
                    let input = Input::Bytes(certificate.into());
                    script
                        .then(include_str!("signed.sh"))
                        .run_with(api, "checking a certificate", "openssl verify", input)
                        .await?;
                }
                Err(error) => unsigned = unsigned.or(Some(error)),
            }
            files.push(file.to_owned());
        }
        unsigned.map_or(Ok(Some(Self { directory, files })), Err)
    }

    /// Copies the certificates, keys and kubeconfigs to the new host, where kubeadm uses them instead of creating its own.
    pub(super) async fn bring(
        &self,
        (api, to): (&Context, &Context),
        config: &str,
        certs: &str,
    ) -> Result<(), ModuleError> {
        for file in &self.files {
            let copies = match file.strip_prefix("pki/") {
                Some(name) => ["crt", "key"]
                    .map(|end| (format!("{file}.{end}"), format!("{certs}/{name}.{end}")))
                    .to_vec(),
                None => vec![(format!("{file}.signed"), format!("{config}/{file}"))],
            };
            for (from, path) in copies {
                let from = format!("{}/{from}", self.directory);
                let lost =
                    || ModuleError::Failed(format!("`{}` has no {from}", api.connection.host()));
                directories(api, to, &[&path]).await?;
                carry((api, &from), to, &path, &look(api, &from).await?.ok_or_else(lost)?).await?;
            }
        }
        Ok(())
    }

    /// Deletes the keys from the peer.
    pub(super) async fn delete(self, api: &Context) -> Result<(), ModuleError> {
        api.must("deleting the new host's keys", format!("rm -rf -- {}", quote(&self.directory)))
            .await
            .map(drop)
    }
}

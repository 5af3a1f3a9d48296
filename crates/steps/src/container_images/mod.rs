//! `container_images`: copies the images that a node needs from a node that has them.
//!
//! In an air-gapped cluster, other nodes are the only source. Images that the host cannot pull pass through the local
//! machine in one archive, since images share layers. A node needs the images that run on every node of its kind:
//! static pods (which the API may not list yet), DaemonSets and the pause container.

mod archive;
mod missing;
mod supply;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::background::{BACKGROUND, Work};
use super::host_script::given;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use archive::Archive;
use async_trait::async_trait;
use rrecover_clients::etcdctl;
use rrecover_clients::images::{Images, whole};
use rrecover_clients::kubectl::{self, Kubectl, node_name};
use rrecover_ssh::Input;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use supply::{Runtime, Supply};
use tempfile::NamedTempFile;

pub(super) struct ContainerImages;

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("from"),
    Parameter::optional("archive"),
    Parameter::optional("client").one_of(&["ctr", "nerdctl", "docker", "skopeo"]),
    Parameter::optional("images"),
    Parameter::optional("node"),
    Parameter::optional("api_host"),
    Parameter::optional("manifest_dir"),
    BACKGROUND,
    kubectl::KUBECONFIG,
    kubectl::PORT,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for ContainerImages {
    signature!("container_images", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let from = args.text("from").ok().flatten().unwrap_or_default();
        if from.is_empty() {
            return vec!["ctr images import".to_owned()];
        }
        vec![format!("ctr images export (on `{from}`) | ctr images import")]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        if let Some(archive) = given(args, "archive")? {
            return load(context, args, &archive).await;
        }
        let from = args.required_text("from")?;
        let work = Work::of(self.name(), context, args);
        if args.boolean("background", false)? {
            if context.check {
                return Ok(Outcome::ok("would start the export"));
            }
            work.start(export(context.clone(), args.clone()));
            return Ok(Outcome::ok("started the export"));
        }
        // While this exists, the same images are not exported again.
        let _exported: Option<Option<Archive>> = work.result().await;
        Supply::plan(context, args).await?.run(context, &from).await
    }
}

/// Exports the missing images to this machine, if there are any.
async fn export(context: Context, args: Args) -> Result<Option<Archive>, ModuleError> {
    Supply::plan(&context, &args).await?.export(&context).await
}

/// Imports a local image archive, such as one from a backup. A name that the host has stays as it is.
async fn load(context: &Context, args: &Args, archive: &str) -> Result<Outcome, ModuleError> {
    if context.check {
        return Ok(Outcome::changed(format!("would load the images in `{archive}`")));
    }
    // The right client cannot be detected on a host that has no containers.
    let client = given(args, "client")?.unwrap_or_default();
    let runtime = Runtime::of(context, args, &client).await?;
    let (from, images) = (archive.to_owned(), runtime.images);
    let reduce = move || {
        let mut copy = NamedTempFile::new()?;
        let has = |name: &str| images.has(name);
        let names = missing::copy_missing(&mut File::open(from)?, &mut copy, &has)?;
        Ok((!names.is_empty()).then_some((copy, names)))
    };
    let copy = tokio::task::spawn_blocking(reduce).await.map_err(io::Error::other).flatten();
    let failed =
        |error| ModuleError::Failed(format!("cannot copy the images in `{archive}`: {error}"));
    let Some((copy, names)) = copy.map_err(failed)? else {
        return Ok(Outcome::ok(format!("this host has all images in `{archive}`")));
    };
    let (load, input) = (
        runtime.script.then(&format!("load {}", kubectl::quoted(&names))),
        Input::File(copy.path().to_owned()),
    );
    load.run_with(context, "importing images", "images import", input).await?;
    Ok(Outcome::changed(format!("loaded the images in `{archive}`")))
}

impl Supply {
    /// Inspects both hosts, and finds out which images this one needs.
    async fn plan(context: &Context, args: &Args) -> Result<Self, ModuleError> {
        let peer = context.on(&args.required_text("from")?).await?;
        let client = given(args, "client")?.unwrap_or_default();
        let theirs = Runtime::of(&peer, args, &client).await?;
        let wanted = wanted(context, args, &theirs.images).await?;
        let joins = given(args, "node")?.is_some();
        let required = if joins {
            theirs.images.essential(!joins_as_worker(context))
        } else if client.is_empty() {
            BTreeSet::new()
        } else {
            // No kubelet would pull them later.
            wanted.clone()
        };
        let ours = match Runtime::of(context, args, &theirs.images.client).await {
            // The host's runtime may not be installed yet.
            Err(_) if context.check || args.boolean("background", false)? => Runtime::default(),
            ours => ours?,
        };
        Ok(Self { peer, theirs, ours, wanted, required, pulls_first: joins })
    }
}

/// Whether the run joins this host as a worker. Its peer may still be a control plane.
fn joins_as_worker(context: &Context) -> bool {
    let workers =
        "cluster.kube.joining | rejectattr('control_plane') | map(attribute='host') | list";
    let workers = context.templates.expression(workers).unwrap_or_default();
    workers.as_array().is_some_and(|all| all.iter().any(|it| it == context.connection.host()))
}

/// Returns the fully qualified names of the images that this host should have.
async fn wanted(
    context: &Context,
    args: &Args,
    theirs: &Images,
) -> Result<BTreeSet<String>, ModuleError> {
    let named = |names: &[String]| names.iter().map(|name| whole(name)).collect();
    if let Some(Value::Array(_)) = args.0.get("images") {
        return Ok(named(&args.list("images")?));
    }
    match given(args, "images")?.as_deref() {
        Some("all") => return Ok(named(&theirs.present)),
        None | Some("needed") => {}
        Some(_) => return Ok(named(&args.words("images")?)),
    }
    let api = match given(args, "api_host")? {
        Some(host) => context.on(&host).await?,
        None => context.clone(),
    };
    let node = node_name("node", &args.required_text("node")?)?;
    let pods = Kubectl::new(&api, args).await?.pods(&node).await?;
    let pods = pods.map_err(|answer| answer.error(&format!("cannot list the pods on `{node}`")))?;
    let stays = pods.into_iter().filter(|pod| !pod.moves());
    let images: Vec<String> =
        stays.flat_map(|pod| pod.images).chain(theirs.essential(true)).collect();
    Ok(named(&images))
}

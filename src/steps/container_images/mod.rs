//! `container_images`: copies the images that a node needs from a node that has them.
//!
//! In an air-gapped cluster, other nodes are the only source. Missing images pass through the local machine in one
//! archive, since images share layers. A node needs the images that run on every node of its kind: static pods (which
//! the API may not list yet), DaemonSets and the pause container. The kubelet pulls any that cannot be exported.

mod archive;
mod name;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::background::{BACKGROUND, Work};
use super::host_script::{HostScript, given};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use crate::clients::IMAGES;
use crate::clients::etcdctl;
use crate::clients::kube_layout::kube_script;
use crate::clients::kubectl::{self, Kubectl, node_name};
use crate::transport::Input;
use archive::Archive;
use async_trait::async_trait;
use name::whole;
use serde_json::Value;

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
    fn name(&self) -> &'static str {
        "container_images"
    }

    fn parameters(&self) -> &'static [Parameter] {
        PARAMETERS
    }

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
        let (peer, theirs, missing) = missing(context, args).await?;
        let (brought, left) = if context.check {
            (missing, Vec::new())
        } else {
            bring_all(&peer, context, &theirs, missing).await?
        };
        let count = brought.len();
        let mut msg = match (count, context.check) {
            (0, _) => format!("this host needs no more images from `{from}`"),
            (_, true) => format!("would copy {count} images from `{from}`"),
            (_, false) => format!("copied {count} images from `{from}`"),
        };
        if !left.is_empty() {
            msg = format!(
                "{msg}; these images could not be copied, so the kubelet will pull them: {}",
                left.join(", ")
            );
        }
        Ok(Outcome { changed: count > 0, ..Outcome::ok(msg) }
            .with("images", brought)
            .with("left", left))
    }
}

/// Returns the source host, its runtime, and those of its images that this host needs and lacks.
async fn missing(
    context: &Context,
    args: &Args,
) -> Result<(Context, Runtime, Vec<String>), ModuleError> {
    let peer = context.on(&args.required_text("from")?).await?;
    let client = given(args, "client")?.unwrap_or_default();
    let theirs = Runtime::of(&peer, args, &client).await?;
    let wanted = wanted(context, args, &theirs).await?;
    let ours = match Runtime::of(context, args, &theirs.client).await {
        // The host's runtime may not be installed yet.
        Err(_) if context.check || args.boolean("background", false)? => Runtime::default(),
        ours => ours?,
    };
    let missing = |image: &&String| wanted.contains(&whole(image)) && !ours.has(image);
    let missing = theirs.images.iter().filter(missing).cloned().collect();
    Ok((peer, theirs, missing))
}

/// Exports the missing images to this machine, if there are any.
async fn export(context: Context, args: Args) -> Result<Option<Archive>, ModuleError> {
    let (peer, theirs, missing) = missing(&context, &args).await?;
    if missing.is_empty() {
        return Ok(None);
    }
    Archive::export(&peer, (&theirs.client, &theirs.script), &missing).await.map(Some)
}

#[derive(Debug, Clone, Default)]
struct Runtime {
    script: HostScript,
    client: String,
    images: Vec<String>,
    /// The images of the host's static pods, and the pause image.
    needs: Vec<String>,
}

impl Runtime {
    async fn of(context: &Context, args: &Args, client: &str) -> Result<Self, ModuleError> {
        let script = kube_script(context, args).await?;
        let look = script.clone().set("client", client).then(IMAGES).then("look");
        let output = look.run(context, "inspecting images", "images list").await?;
        let text = output.stdout_text();
        let lines = |word: &str| -> Vec<String> {
            let lines = text.lines().filter_map(|line| line.split_once(' '));
            lines.filter(|(first, _)| *first == word).map(|(_, rest)| rest.to_owned()).collect()
        };
        let client = lines("client").concat();
        let script = script.set("client", &client).then(IMAGES);
        Ok(Self { script, client, images: lines("image"), needs: lines("needs") })
    }

    fn has(&self, image: &str) -> bool {
        self.images.iter().any(|one| whole(one) == whole(image))
    }
}

/// Imports a local image archive, such as one from a backup. Importing an existing image again is harmless.
async fn load(context: &Context, args: &Args, archive: &str) -> Result<Outcome, ModuleError> {
    if context.check {
        return Ok(Outcome::changed(format!("would load the images in `{archive}`")));
    }
    // The right client cannot be detected on a host that has no containers.
    let client = given(args, "client")?.unwrap_or_default();
    let runtime = Runtime::of(context, args, &client).await?;
    let load = runtime.script.then("load");
    let input = Input::File(archive.into());
    load.run_with(context, "importing images", "images import", input).await?;
    Ok(Outcome::changed(format!("loaded the images in `{archive}`")))
}

/// Returns the fully qualified names of the images that this host should have.
async fn wanted(
    context: &Context,
    args: &Args,
    theirs: &Runtime,
) -> Result<Vec<String>, ModuleError> {
    let named = |names: &[String]| names.iter().map(|name| whole(name)).collect::<Vec<_>>();
    if let Some(Value::Array(_)) = args.0.get("images") {
        return Ok(named(&args.list("images")?));
    }
    match given(args, "images")?.as_deref() {
        Some("all") => return Ok(named(&theirs.images)),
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
        stays.flat_map(|pod| pod.images).chain(theirs.needs.clone()).collect();
    Ok(named(&images))
}

/// Copies the images between two hosts. Returns the copied images, and the failed images with their errors.
async fn bring_all(
    from: &Context,
    to: &Context,
    runtime: &Runtime,
    images: Vec<String>,
) -> Result<(Vec<String>, Vec<String>), ModuleError> {
    // Try all images in one archive, then one by one: a single archive may need too much space or time.
    if images.is_empty() || bring(from, to, runtime, &images).await.is_ok() {
        return Ok((images, Vec::new()));
    }
    let (mut brought, mut left) = (Vec::new(), Vec::new());
    for image in images {
        match is_brought(bring(from, to, runtime, std::slice::from_ref(&image)).await)? {
            Ok(()) => brought.push(image),
            Err(reason) => left.push(format!("{image} ({reason})")),
        }
    }
    Ok((brought, left))
}

/// Turns a failed container runtime command into a non-fatal error that holds the last line of its stderr.
fn is_brought(result: Result<(), ModuleError>) -> Result<Result<(), String>, ModuleError> {
    match result {
        Err(ModuleError::Command { stderr, .. }) => Ok(Err(last(&stderr).to_owned())),
        result => result.map(Ok),
    }
}

async fn bring(
    from: &Context,
    to: &Context,
    runtime: &Runtime,
    images: &[String],
) -> Result<(), ModuleError> {
    let archive = Archive::export(from, (&runtime.client, &runtime.script), images).await?;
    let load = runtime.script.clone().then("load");
    let what = format!("importing {}", images.join(", "));
    load.run_with(to, &what, "images import", Input::File(archive.path())).await.map(drop)
}

fn last(text: &str) -> &str {
    text.lines().rev().map(str::trim).find(|line| !line.is_empty()).unwrap_or("no reason was given")
}

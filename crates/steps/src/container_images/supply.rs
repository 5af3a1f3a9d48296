//! Gets each missing image onto a host.
//!
//! A joining node first pulls what its peer has pulled, by the same digest, because that need not pass through this
//! machine. The rest is copied from the peer.
//!
//! An image that the control plane needs has to be there before an etcd member is added, so the step pulls it, or fails.
//! The kubelet pulls the others later, with the credentials of their pods.

use super::archive::Archive;
use crate::host_script::HostScript;
use crate::{Args, Context, ModuleError, Outcome};
use rrecover_clients::IMAGES;
use rrecover_clients::images::{Images, last_line, reason};
use rrecover_clients::kube_layout::kube_script;
use rrecover_clients::kubectl::quoted;
use rrecover_ssh::Input;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// The time limit for pulling one image.
const PULL: Duration = Duration::from_secs(300);
/// How much longer the script around a pull may run.
const SPARE: Duration = Duration::from_secs(60);

/// The container runtime of a host.
#[derive(Debug, Clone, Default)]
pub(super) struct Runtime {
    /// The start of a script that calls the functions of `images.sh`.
    pub(super) script: HostScript,
    pub(super) images: Images,
}

impl Runtime {
    /// Inspects the runtime with `client`, or with the client that it finds if that is empty.
    pub(super) async fn of(
        context: &Context,
        args: &Args,
        client: &str,
    ) -> Result<Self, ModuleError> {
        Self::read(context, kube_script(context, args).await?.set("client", client).then(IMAGES))
            .await
    }

    /// The same with a script that has the variables and functions of `images.sh`.
    pub(super) async fn read(context: &Context, script: HostScript) -> Result<Self, ModuleError> {
        let look = script.clone().then("look");
        let output = look.run(context, "inspecting images", "images list").await?;
        let images = Images::read(&output.stdout_text());
        Ok(Self { script: script.set("client", &images.client), images })
    }
}

/// The images that a host should get, by their fully qualified names.
pub(super) struct Supply {
    pub(super) peer: Context,
    pub(super) theirs: Runtime,
    pub(super) ours: Runtime,
    pub(super) wanted: BTreeSet<String>,
    /// The images without which the step fails.
    pub(super) required: BTreeSet<String>,
    /// Whether to try the registries before the peer. A repair does not: it follows a pull that has failed.
    pub(super) pulls_first: bool,
}

/// The reason for each image that is still missing.
type Left = BTreeMap<String, String>;

impl Supply {
    fn missing(&self) -> impl Iterator<Item = &String> {
        self.wanted.union(&self.required).filter(|it| !self.ours.images.has(it))
    }

    /// Returns the missing images that are tried in their registries first, each with the name and digest to ask for.
    fn pullable(&self) -> BTreeMap<String, String> {
        let origin = |image: &String| Some((image.clone(), self.theirs.images.origin(image)?));
        self.missing().filter(|_| self.pulls_first).filter_map(origin).collect()
    }

    /// Divides the missing images, except the `pulled` ones, into those that the peer can export, each with its name
    /// there, and the others.
    fn remaining(&self, pulled: &[String]) -> (BTreeMap<String, String>, Left) {
        let (mut exportable, mut left) = (BTreeMap::new(), Left::new());
        for image in self.missing().filter(|it| !pulled.contains(it)) {
            match self.theirs.images.exportable(image) {
                Ok(name) => exportable.insert(image.clone(), name.to_owned()),
                Err(obstacle) => left.insert(
                    image.clone(),
                    format!("on `{}`, {obstacle}", self.peer.connection.host()),
                ),
            };
        }
        (exportable, left)
    }

    /// Exports the images that [`Self::run`] will copy, if there are any.
    pub(super) async fn export(&self, to: &Context) -> Result<Option<Archive>, ModuleError> {
        let pulled: Vec<String> = self.pullable().into_keys().collect();
        let names: Vec<String> = self.remaining(&pulled).0.into_values().collect();
        if names.is_empty() {
            return Ok(None);
        }
        self.archive(to, &names).await.map(Some)
    }

    /// Pulls and copies what it can, and then pulls the rest of the required images by their tags. `from` is the peer's name.
    pub(super) async fn run(&self, context: &Context, from: &str) -> Result<Outcome, ModuleError> {
        let same = self.pull_same(context).await?;
        let (exportable, mut left) = self.remaining(&same);
        let copied = if context.check {
            exportable.into_values().collect()
        } else {
            self.copy_all(context, exportable, &mut left).await?
        };
        let mut pulled = Vec::new();
        for image in &self.required {
            let Some(not_copied) = left.remove(image) else { continue };
            if !context.check
                && let Err(not_pulled) = self.call(context, "pull", &[image]).await?
            {
                let msg = format!(
                    "`{0}` needs the image {image}, which could be neither copied ({not_copied}) nor pulled \
                     ({not_pulled}); {1} other images were added to that host. Let `{0}` reach the \
                     registry, or import the image there, then run the same command again",
                    context.connection.host(),
                    same.len() + copied.len() + pulled.len(),
                );
                left.insert(image.clone(), not_pulled);
                let pulled = [same, pulled].concat();
                return Ok(Outcome { failed: true, ..outcome(msg, copied, pulled, &left) });
            }
            pulled.push(image.clone());
        }
        let (copy, pull) =
            if context.check { ("would copy", "would pull") } else { ("copied", "pulled") };
        let mut said = Vec::new();
        if !same.is_empty() {
            said.push(format!("{pull} {} images by their digests on `{from}`", same.len()));
        }
        if !copied.is_empty() {
            said.push(format!("{copy} {} images from `{from}`", copied.len()));
        }
        if !pulled.is_empty() {
            said.push(format!("{pull} {}, which `{from}` cannot supply", pulled.join(", ")));
        }
        if !left.is_empty() {
            let left = explained(&left).join(", ");
            said.push(format!(
                "these images could not be copied, so the kubelet will pull them: {left}"
            ));
        }
        if said.is_empty() {
            said.push(format!("this host needs no more images from `{from}`"));
        }
        Ok(outcome(said.join("; "), copied, [same, pulled].concat(), &left))
    }

    /// Pulls the [`Self::pullable`] images, and returns those that have arrived. A registry that has failed is not asked
    /// again, because each attempt may last until its connection times out. After [`PULL`], no further pull starts,
    /// so that time is left to copy.
    async fn pull_same(&self, to: &Context) -> Result<Vec<String>, ModuleError> {
        let (mut pulled, mut failed) = (Vec::new(), BTreeSet::new());
        let end = Instant::now() + PULL;
        for (image, origin) in self.pullable() {
            let registry = origin.split('/').next().unwrap_or_default().to_owned();
            if failed.contains(&registry) || Instant::now() > end {
                continue;
            }
            if to.check || self.call(to, "pull_as", &[&origin, &image]).await?.is_ok() {
                pulled.push(image);
            } else {
                failed.insert(registry);
            }
        }
        Ok(pulled)
    }

    /// Returns the names of the images that were copied, and adds the others to `left`.
    async fn copy_all(
        &self,
        to: &Context,
        images: BTreeMap<String, String>,
        left: &mut Left,
    ) -> Result<Vec<String>, ModuleError> {
        let names: Vec<String> = images.values().cloned().collect();
        // Try all images in one archive, then one by one: one of them may be damaged, or all need too much space or time.
        if names.is_empty() || self.copy(to, &names).await.is_ok() {
            return Ok(names);
        }
        let mut copied = Vec::new();
        for (image, name) in images {
            match self.copy(to, std::slice::from_ref(&name)).await {
                Ok(()) => copied.push(name),
                Err(ModuleError::Command { stderr, .. }) => {
                    left.insert(image, last_line(&stderr).to_owned());
                }
                Err(error) => return Err(error),
            }
        }
        Ok(copied)
    }

    async fn archive(&self, to: &Context, names: &[String]) -> Result<Archive, ModuleError> {
        Archive::export((&self.peer, to), (&self.theirs.images.client, &self.theirs.script), names)
            .await
    }

    async fn copy(&self, to: &Context, names: &[String]) -> Result<(), ModuleError> {
        let archive = self.archive(to, names).await?;
        let load = self.ours.script.clone().then(&format!("{} {}", archive.load(), quoted(names)));
        let what = format!("importing {}", names.join(", "));
        load.run_with(to, &what, "images import", Input::File(archive.path())).await.map(drop)
    }

    /// Calls a function of `images.sh` that pulls. The inner `Err` is the error of the runtime's client.
    async fn call(
        &self,
        to: &Context,
        function: &str,
        names: &[&String],
    ) -> Result<Result<(), String>, ModuleError> {
        let call = format!("{function} {} {}", PULL.as_secs(), quoted(names));
        let pull = self.ours.script.clone().then(&call);
        let output = pull.output_with(to, Input::Empty, PULL + SPARE).await?;
        Ok(if output.success() { Ok(()) } else { Err(reason(&output)) })
    }
}

fn explained(left: &Left) -> Vec<String> {
    left.iter().map(|(image, why)| format!("{image} ({why})")).collect()
}

fn outcome(msg: String, copied: Vec<String>, pulled: Vec<String>, left: &Left) -> Outcome {
    Outcome { changed: !(copied.is_empty() && pulled.is_empty()), ..Outcome::ok(msg) }
        .with("images", copied)
        .with("pulled", pulled)
        .with("left", explained(left))
}

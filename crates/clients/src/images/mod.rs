//! Describes the container images of a host.

mod listing;
mod name;

pub use name::whole;

use rrecover_base::quote;
use rrecover_ssh::Output;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The exit code of `timeout` when the time is over.
const TIMED_OUT: i32 = 124;

/// The images of a host's container runtime.
#[derive(Debug, Clone, Default)]
pub struct Images {
    /// The runtime's client, such as `ctr`.
    pub client: String,
    /// The images that the host has, as its runtime spells them.
    pub present: Vec<String>,
    /// The images of the host's containers. This and the following have fully qualified names.
    pub used: BTreeSet<String>,
    /// The digests of images that are in `present` with a tag.
    aliases: BTreeSet<String>,
    /// `REPOSITORY@DIGEST` and the labels of each image in `present` that containerd has.
    references: BTreeMap<String, (String, Vec<String>)>,
    partial: BTreeSet<String>,
    static_pods: BTreeSet<String>,
    sandboxes: BTreeSet<String>,
}

/// Why an image cannot be exported from a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error("the host does not have it")]
    Absent,
    #[error("the host has neither `skopeo` for CRI-O nor `ctr` for containerd; install that")]
    NoClient,
    #[error("Docker and CRI-O cannot export an image with its digest")]
    Digest,
    #[error("containerd has discarded its layers")]
    Discarded,
}

impl Images {
    /// Whether the host has the image with this fully qualified name.
    pub fn has(&self, image: &str) -> bool {
        self.spelling(image).is_some()
    }

    /// Returns the sandbox image, and `with_static_pods` also the images of those. It leaves out an image that nothing
    /// here has ever run.
    pub fn essential(&self, with_static_pods: bool) -> BTreeSet<String> {
        let pods = self.static_pods.iter().filter(|_| with_static_pods);
        let pods = pods.filter(|image| self.has(image) || self.used.contains(*image));
        // A sandbox that has stopped may be of an earlier version, whose image is gone.
        pods.chain(self.sandboxes.iter().filter(|image| self.has(image))).cloned().collect()
    }

    /// Returns the name with which the client exports the image with this fully qualified name.
    pub fn exportable(&self, image: &str) -> Result<&str, Obstacle> {
        let name = self.spelling(image).ok_or(Obstacle::Absent)?;
        match self.client.as_str() {
            "crictl" => Err(Obstacle::NoClient),
            "docker" | "skopeo" if image.contains('@') => Err(Obstacle::Digest),
            _ if self.partial.contains(image) => Err(Obstacle::Discarded),
            _ => Ok(name),
        }
    }

    /// Returns `REPOSITORY@DIGEST` if containerd has pulled the image with this fully qualified name. An image that was
    /// imported may be in no registry, or another one may have its name there.
    pub fn origin(&self, image: &str) -> Option<String> {
        let (reference, _) = self.references.get(self.spelling(image)?)?;
        // A pull also records the image under its digest, which an import does not.
        self.references.contains_key(reference).then(|| reference.clone())
    }

    /// Returns the call of `images.sh` that gets the discarded layers of an image back. It asks for the digest, so that a
    /// tag which has moved in the registry stays as it is here. It also repeats the labels, one of which may protect the
    /// image from removal.
    pub fn fetch_layers(&self, name: &str, seconds: u64) -> String {
        let (reference, labels) = self.references.get(name).cloned().unwrap_or_default();
        let labels: String =
            labels.iter().flat_map(|it| [" --label ".to_owned(), quote(it)]).collect();
        format!("from_registry {seconds} {} content fetch{labels}", quote(&reference))
    }

    /// Returns the runtime's own name for an image.
    pub fn spelling(&self, image: &str) -> Option<&str> {
        let mut all = self.present.iter().chain(&self.aliases).map(String::as_str);
        all.clone().find(|name| *name == image).or_else(|| all.find(|name| whole(name) == image))
    }
}

/// Whether this entry of an archive is the archive of one image, as `save_each` in `images.sh` names them.
pub fn is_inner_archive(path: &Path) -> bool {
    let name = path.to_string_lossy();
    name.trim_start_matches("./").strip_suffix(".tar").is_some_and(|it| it.parse::<u32>().is_ok())
}

/// Returns why a runtime's client has failed: the last line of its standard error.
pub fn reason(output: &Output) -> String {
    if output.rc == TIMED_OUT {
        return "it timed out".to_owned();
    }
    last_line(&output.stderr_text()).to_owned()
}

/// Returns the last line that is not empty.
pub fn last_line(text: &str) -> &str {
    text.lines().rev().map(str::trim).find(|line| !line.is_empty()).unwrap_or("no reason was given")
}

//! Reads what an archive of images contains, and tells whether a host could import it.

use rrecover_clients::images::{is_inner_archive, whole};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};

/// The largest manifest that containerd accepts, in bytes. Anything larger is a layer.
const LARGEST_DOCUMENT: u64 = 4 << 20;
/// The depth up to which an index may name another index.
const DEEPEST: usize = 8;

/// The entries of an archive of containerd or Docker. For CRI-O, the outer archive has another one for each image.
#[derive(Debug, Default)]
pub(super) struct Contents {
    /// Every file by its path, with its content if that is JSON.
    files: BTreeMap<String, Value>,
    inner: Vec<Contents>,
}

impl Contents {
    /// Reads an archive in one pass, and keeps no layer.
    pub(super) fn read(archive: &mut dyn Read) -> io::Result<Self> {
        Self::read_nested(archive, true)
    }

    fn read_nested(archive: &mut dyn Read, is_outer: bool) -> io::Result<Self> {
        let mut found = Self::default();
        for entry in tar::Archive::new(archive).entries()? {
            let mut entry = entry?;
            let path = entry.path()?.into_owned();
            if is_outer && is_inner_archive(&path) {
                found.inner.push(Self::read_nested(&mut entry, false)?);
                continue;
            }
            let name = path.to_string_lossy().trim_start_matches("./").to_owned();
            let mut bytes = Vec::new();
            if entry.size() <= LARGEST_DOCUMENT {
                entry.read_to_end(&mut bytes)?;
            }
            let document = match (serde_json::from_slice(&bytes), &*name) {
                (Err(error), "index.json" | "manifest.json") => return Err(error.into()),
                (parsed, _) => parsed.unwrap_or_default(),
            };
            found.files.insert(name, document);
        }
        Ok(found)
    }

    /// Returns the fully qualified names of the images.
    pub(super) fn names(&self) -> BTreeSet<String> {
        let of_index = items(&self.file("index.json")["manifests"]).iter().filter_map(name_of);
        let tags = items(self.file("manifest.json")).iter().flat_map(|it| items(&it["RepoTags"]));
        let own = of_index.chain(tags.filter_map(Value::as_str)).map(whole);
        own.chain(self.inner.iter().flat_map(Self::names)).collect()
    }

    /// Says for each image why a host could not import it. `machine` is the host's architecture, as `uname -m` prints
    /// it; if that is unknown, any platform will do.
    pub(super) fn faults(&self, machine: Option<&str>) -> Vec<String> {
        let architecture = machine.map(|machine| match machine {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            other => other,
        });
        let fault = |name: Option<&str>, checked: Result<(), String>| {
            Some(format!("{} {}", name.unwrap_or("an image without a name"), checked.err()?))
        };
        let own: Vec<String> = if let Some(index) = self.files.get("index.json") {
            let images = items(&index["manifests"]).iter();
            images.filter_map(|it| fault(name_of(it), self.check(it, architecture, 0))).collect()
        } else {
            let of_docker = |image: &Value| {
                let layers =
                    items(&image["Layers"]).iter().map(|it| it.as_str().map(str::to_owned));
                let config = image["Config"].as_str().map(str::to_owned);
                fault(image["RepoTags"][0].as_str(), self.check_parts(config, layers, architecture))
            };
            items(self.file("manifest.json")).iter().filter_map(of_docker).collect()
        };
        own.into_iter().chain(self.inner.iter().flat_map(|it| it.faults(machine))).collect()
    }

    /// Follows a descriptor as `ctr images import --platform` does: to each manifest of exactly that platform.
    fn check(
        &self,
        descriptor: &Value,
        architecture: Option<&str>,
        depth: usize,
    ) -> Result<(), String> {
        let document = self.need(path_of(descriptor), "its manifest")?;
        let Some(children) = document["manifests"].as_array().filter(|_| depth < DEEPEST) else {
            let layers = items(&document["layers"]).iter().map(path_of);
            return self.check_parts(path_of(&document["config"]), layers, architecture);
        };
        let mut checked = children
            .iter()
            .filter(|it| is_for(&it["platform"], architecture))
            .map(|it| self.check(it, architecture, depth + 1))
            .peekable();
        match architecture {
            Some(architecture) if checked.peek().is_none() => {
                Err(format!("has no variant for {architecture}"))
            }
            Some(_) => checked.collect(),
            None => {
                checked.find(Result::is_ok).unwrap_or(Err("is complete for no platform".to_owned()))
            }
        }
    }

    /// Checks the configuration and the layers of one platform's image, given by their paths.
    fn check_parts(
        &self,
        config: Option<String>,
        mut layers: impl Iterator<Item = Option<String>>,
        architecture: Option<&str>,
    ) -> Result<(), String> {
        let own = self.need(config, "its configuration")?["architecture"].as_str();
        if let Some((own, wanted)) = own.zip(architecture).filter(|(own, wanted)| own != wanted) {
            return Err(format!("is for {own}, not {wanted}"));
        }
        layers.try_for_each(|layer| self.need(layer, "a layer").map(drop))
    }

    fn need(&self, path: Option<String>, what: &str) -> Result<&Value, String> {
        let path = path.ok_or_else(|| format!("does not name {what}"))?;
        self.files.get(&path).ok_or_else(|| format!("lacks {what}, `{path}`"))
    }

    fn file(&self, path: &str) -> &Value {
        self.files.get(path).unwrap_or(&Value::Null)
    }
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn name_of(descriptor: &Value) -> Option<&str> {
    descriptor["annotations"]["io.containerd.image.name"].as_str()
}

fn path_of(descriptor: &Value) -> Option<String> {
    Some(format!("blobs/{}", descriptor["digest"].as_str()?.replace(':', "/")))
}

/// Whether an import for Linux on this architecture follows an entry of an index. It follows one without a platform too.
fn is_for(platform: &Value, architecture: Option<&str>) -> bool {
    let Some(architecture) = architecture.filter(|_| !platform.is_null()) else {
        return platform.is_null() || platform["os"] == "linux";
    };
    let is_base = matches!(
        (architecture, platform["variant"].as_str().unwrap_or_default()),
        (_, "") | ("amd64", "v1") | ("arm64", "v8" | "8")
    );
    platform["os"] == "linux" && platform["architecture"] == architecture && is_base
}

//! Reduces an archive of images to the names that a host lacks. An import would move the tags that it has.

use rrecover_clients::images::{is_inner_archive, whole};
use serde_json::Value;
use std::io::{self, Read, Seek as _, Write};

/// Copies an archive of containerd, Docker or CRI-O without the fully qualified names for which `has` is true. Returns
/// whether an image is left.
pub(super) fn copy_missing(
    from: &mut dyn Read,
    to: &mut dyn Write,
    has: &dyn Fn(&str) -> bool,
) -> io::Result<bool> {
    let is_missing = |name: &Value| name.as_str().is_none_or(|name| !has(&whole(name)));
    let (mut copy, mut has_image) = (tar::Builder::new(to), false);
    for entry in tar::Archive::new(from).entries()? {
        let mut entry = entry?;
        let (path, mut header) = (entry.path()?.into_owned(), entry.header().clone());
        let name = path.strip_prefix(".").unwrap_or(&path).to_str();
        if is_inner_archive(&path) {
            let mut inner = tempfile::tempfile()?;
            if copy_missing(&mut entry, &mut inner, has)? {
                has_image = true;
                inner.rewind()?;
                copy.append_file(&path, &mut inner)?;
            }
        } else if let Some("index.json" | "manifest.json") = name {
            let mut list: Value = serde_json::from_reader(&mut entry)?;
            let images = if list.is_array() { &mut list } else { &mut list["manifests"] };
            if let Some(images) = images.as_array_mut() {
                images.retain_mut(|image| keep(image, &is_missing));
                has_image |= !images.is_empty();
            }
            let text = list.to_string();
            header.set_size(text.len() as u64);
            copy.append_data(&mut header, &path, text.as_bytes())?;
        } else {
            copy.append_data(&mut header, &path, &mut entry)?;
        }
    }
    copy.finish().map(|()| has_image)
}

/// Drops the tags that the host has from an entry of `manifest.json`. Returns whether an entry of either list is needed.
fn keep(image: &mut Value, is_missing: &dyn Fn(&Value) -> bool) -> bool {
    match image.get_mut("RepoTags").and_then(Value::as_array_mut).filter(|it| !it.is_empty()) {
        Some(tags) => {
            tags.retain(is_missing);
            !tags.is_empty()
        }
        None => is_missing(&image["annotations"]["io.containerd.image.name"]),
    }
}

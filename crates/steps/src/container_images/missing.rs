//! Reduces an archive of images to the names that a host lacks. An import would move the tags that it has.

use rrecover_clients::images::{is_inner_archive, whole};
use serde_json::Value;
use std::io::{self, Read, Seek as _, Write};

/// Copies an archive of containerd, Docker or CRI-O without the fully qualified names for which `has` is true. Returns
/// the first tag of each image that is left, which may be empty. CRI-O's are numbered again in that order.
pub(super) fn copy_missing(
    from: &mut dyn Read,
    to: &mut dyn Write,
    has: &dyn Fn(&str) -> bool,
) -> io::Result<Vec<String>> {
    let is_missing = |name: &Value| name.as_str().is_none_or(|name| !has(&whole(name)));
    let (mut copy, mut names) = (tar::Builder::new(to), Vec::new());
    for entry in tar::Archive::new(from).entries()? {
        let mut entry = entry?;
        let (path, mut header) = (entry.path()?.into_owned(), entry.header().clone());
        let name = path.strip_prefix(".").unwrap_or(&path).to_str();
        if is_inner_archive(&path) {
            let mut inner = tempfile::tempfile()?;
            if let Some(name) = copy_missing(&mut entry, &mut inner, has)?.into_iter().max() {
                names.push(name);
                inner.rewind()?;
                copy.append_file(format!("{}.tar", names.len()), &mut inner)?;
            }
        } else if let Some("index.json" | "manifest.json") = name {
            let mut list: Value = serde_json::from_reader(&mut entry)?;
            let images = if list.is_array() { &mut list } else { &mut list["manifests"] };
            if let Some(images) = images.as_array_mut() {
                images.retain_mut(|image| keep(image, &is_missing));
                names.extend(
                    images
                        .iter()
                        .map(|it| it["RepoTags"][0].as_str().unwrap_or_default().to_owned()),
                );
            }
            let text = list.to_string();
            header.set_size(text.len() as u64);
            copy.append_data(&mut header, &path, text.as_bytes())?;
        } else {
            copy.append_data(&mut header, &path, &mut entry)?;
        }
    }
    copy.finish().map(|()| names)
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

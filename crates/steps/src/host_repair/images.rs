//! Copies the images that a host has lost from the first peers that have them.

use super::Task;
use crate::container_images::ContainerImages;
use crate::{ModuleError, Outcome};
use serde_json::json;

/// Succeeds if the host has got an image, or lacks none: the kubelet may be able to pull the others.
pub(super) async fn copy(
    task: Task<'_>,
    images: &[String],
    peers: &[String],
) -> Result<Outcome, ModuleError> {
    let (mut said, mut changed, mut is_complete) = (Vec::new(), false, false);
    for from in peers {
        match task.delegate(&ContainerImages, json!({"from": from, "images": images})).await {
            Ok(outcome) => {
                changed |= outcome.changed;
                is_complete = outcome.values.get("left") == Some(&json!([]));
                said.push(outcome.msg);
            }
            Err(error) => said.push(format!("`{from}`: {error}")),
        }
        if is_complete {
            break;
        }
    }
    if changed || is_complete {
        return Ok(Outcome { changed, ..Outcome::ok(said.join("; ")) });
    }
    Err(ModuleError::Failed(format!(
        "no image was copied: {}. Let this host reach the registry, import the images there, or add \
         `--identity FILE` to take them from the newest backup",
        said.join("; ")
    )))
}

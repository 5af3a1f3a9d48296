//! Parses and redacts the manifest of a static pod.

use crate::scrubber::redact_flag;
use rrecover_state::kube::facts::EMPTY;
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::kube::manifest::PodManifest;

/// The static pods of a control plane.
pub(crate) const CONTROL_PLANE: [&str; 4] =
    ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];

/// Names the field for whose lack a document with a `spec` is no pod.
fn lack(pod: &serde_json::Value) -> &'static str {
    if pod["spec"].is_null() {
        ""
    } else if pod["kind"] != "Pod" {
        ": its `kind` is not `Pod`"
    } else if pod["metadata"]["name"].is_null() {
        ": it has no `name`"
    } else {
        ": its container has no `image`"
    }
}

/// Parses a static pod manifest.
pub fn manifest(path: &str, text: &str) -> PodManifest {
    let invalid = |error| PodManifest {
        path: path.to_owned(),
        error: Some(error),
        text: text.to_owned(),
        ..PodManifest::default()
    };
    let pod = match rrecover_base::yaml::parse(path, text) {
        Ok(documents) => documents.first().map_or_default(rrecover_base::yaml::Node::value),
        Err(problem) => {
            // The parser's message may quote the manifest, so only the line is reported.
            let line = problem.location.map(|at| format!(" at line {}", at.line));
            return invalid(format!("is not valid YAML{}", line.unwrap_or_default()));
        }
    };
    let lack = lack(&pod);
    let Some(spec) = PodSpec::new(pod) else {
        let empty = text.trim().is_empty();
        return invalid(if empty {
            EMPTY.to_owned()
        } else {
            format!("does not define a pod{lack}")
        });
    };
    let mut manifest = spec.summary();
    if !CONTROL_PLANE.contains(&spec.name()) {
        (manifest.flags, manifest.env) = Default::default();
    }
    for (flag, value) in &mut manifest.flags {
        *value = redact_flag(flag, value);
    }
    for (name, value) in &mut manifest.env {
        // Only etcd's paths are needed; any other value may be a secret.
        value.take_if(|value| !name.starts_with("ETCD_") || !value.starts_with('/'));
    }
    PodManifest { path: path.to_owned(), text: text.to_owned(), spec: Some(spec), ..manifest }
}

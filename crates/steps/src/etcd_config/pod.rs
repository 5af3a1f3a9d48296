//! Edits the configuration of kubeadm's etcd: the arguments in its static pod manifest.
//!
//! The manifest must first be moved out of the static pod manifest directory, because an edit there would restart etcd.

use super::{Change, Kept, NEVER, missing, outcome, write};
use crate::host_script::{HostScript, absolute};
use crate::static_pod::set_arguments;
use crate::{Args, Context, ModuleError, Outcome};
use rrecover_model::layout::File;
use std::collections::BTreeSet;

/// A script that prints the manifest's state (`in-use` or `stopped`), path and text, if kubeadm runs etcd.
const READ: &str = r#"[ "$deployment" = kubeadm ] || exit 0
found=$(find_manifest) || found=$manifest
if [ -f "$manifest" ]; then echo in-use; else echo stopped; fi
echo "$found"
[ ! -e "$found" ] || cat "$found""#;

pub(super) struct Manifest {
    path: String,
    /// The manifest's content; empty if the file does not exist.
    file: File,
    in_use: bool,
}

impl Manifest {
    /// Reads the manifest. Returns `None` unless kubeadm runs etcd on the task's host.
    pub(super) async fn find(
        context: &Context,
        on_host: HostScript,
    ) -> Result<Option<Self>, ModuleError> {
        let output = on_host.then(READ).run(context, "reading etcd's manifest", "cat").await?;
        let mut parts = output.stdout.splitn(3, |byte| *byte == b'\n');
        let (Some(state), Some(path), Some(text)) = (parts.next(), parts.next(), parts.next())
        else {
            return Ok(None);
        };
        let path = absolute("manifest_dir", &String::from_utf8_lossy(path))?;
        Ok(Some(Self { path, file: File::new(text.to_vec(), None), in_use: state == b"in-use" }))
    }

    /// Writes etcd's settings, given by their environment variable names, into the manifest as arguments.
    pub(super) async fn change(
        &self,
        context: &Context,
        args: &Args,
        settings: &[(String, String)],
    ) -> Result<Outcome, ModuleError> {
        let Self { path, file, in_use } = self;
        if file.text.is_empty() {
            return missing(context, path);
        }
        // The order of the members means nothing to etcd.
        let members = |list: &str| list.split(',').map(str::to_owned).collect::<BTreeSet<_>>();
        let listed = rrecover_probe::manifest(path, &file.text)
            .flags
            .get("initial-cluster")
            .map(|list| members(list));
        let desired = settings
            .iter()
            .filter(|(key, value)| key != "ETCD_INITIAL_CLUSTER" || listed != Some(members(value)))
            .map(|(key, value)| (argument(key), Some(value.clone())));
        let arguments: Vec<_> =
            desired.chain(NEVER.iter().map(|key| (argument(key), None))).collect();
        let mut after = file.clone();
        after.text = set_arguments(&file.text, &arguments).map_err(|error| {
            ModuleError::Failed(format!("etcd's manifest cannot be changed: {error}"))
        })?;
        if after == *file {
            return Ok(outcome(context, &[]));
        }
        if *in_use && !context.check {
            return Err(ModuleError::Refused {
                reason: format!("{path} is in use: editing the manifest would restart etcd"),
                hint: "stop etcd first, with `etcd_service`".to_owned(),
            });
        }
        if !context.check {
            write(context, args, path, &after, Kept::ByName).await?;
        }
        Ok(outcome(context, &[Change { path, before: Some(file), after: &after }]))
    }
}

/// Converts a variable name to an argument name: `ETCD_INITIAL_CLUSTER` becomes `initial-cluster`.
fn argument(key: &str) -> String {
    key.trim_start_matches("ETCD_").to_ascii_lowercase().replace('_', "-")
}

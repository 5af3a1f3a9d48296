//! What control planes share and kubeadm does not make: authorities, keys, etcd's certificates, and what
//! the operator gave them to read.

use super::super::host_script::HostScript;
use super::super::peer_copy::{carry, look};
use super::host::Host;
use crate::clients::kube_paths::kubernetes_paths;
use crate::steps::{Args, Context, ModuleError, Outcome};
use crate::transport::quote;

/// A script that lists those files on a control plane.
pub(in crate::steps) const SHARED_FILES: &str = include_str!("shared.sh");

/// The files as one control plane has them.
pub(super) struct Shared {
    /// The directory of the cluster's certificates.
    pub(super) cert_dir: String,
    paths: Vec<String>,
}

/// What a host has to have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Whole {
    /// The very same files.
    Same,
    /// Any files: those that it has may be its own.
    Any,
}

impl Shared {
    /// Looks on a control plane; for a worker no file is shared.
    pub(super) async fn of(
        api: &Context,
        paths: &HostScript,
        control_plane: bool,
    ) -> Result<Self, ModuleError> {
        let plane = if control_plane { "yes" } else { "no" };
        let script = paths.clone().set("control_plane", plane).then(SHARED_FILES);
        let output = script.run(api, "checking what control planes share", "sed").await?;
        let text = output.stdout_text();
        let mut lines = text.lines().map(str::to_owned);
        let first = lines.next().unwrap_or_default();
        let cert_dir = first.strip_prefix("certs ").unwrap_or_default().to_owned();
        Ok(Self { cert_dir, paths: lines.collect() })
    }

    /// Brings what the host lacks, and gives the paths; under check mode it only looks.
    pub(super) async fn bring(
        &self,
        from: &Context,
        to: &Context,
        whole: Whole,
    ) -> Result<Vec<String>, ModuleError> {
        let mut brought = Vec::new();
        for path in &self.paths {
            let ours = look(to, path).await?;
            if ours.is_some() && whole == Whole::Any {
                continue;
            }
            let Some(theirs) = look(from, path).await? else {
                let host = from.connection.host();
                return Err(ModuleError::Refused {
                    reason: format!("`{host}` has no {path}, which every control plane needs"),
                    hint: "bring it back from another control plane or a backup, then run again"
                        .to_owned(),
                });
            };
            if ours.is_some_and(|ours| ours.digest == theirs.digest) {
                continue;
            }
            if !to.check {
                let directory = path.rsplit_once('/').map_or("/", |(directory, _)| directory);
                let make = format!("umask 022; mkdir -p -- {}", quote(directory));
                to.must("making a directory", make).await?;
                carry((from, path), to, path, &theirs).await?;
            }
            brought.push(path.clone());
        }
        Ok(brought)
    }
}

/// A control plane gets back what it lost, and a host that is to become one what it needs.
pub(super) async fn supply(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    let api = context.on(&args.required_text("api_host")?).await?;
    let paths = kubernetes_paths(context, args)?;
    // What lies on a host that is no node is of another cluster.
    let is_node = Host::look(&paths, context).await?.is("node");
    let whole = if is_node { Whole::Any } else { Whole::Same };
    let shared = Shared::of(&api, &paths, true).await?;
    let brought = shared.bring(&api, context, whole).await?;
    if brought.is_empty() {
        return Ok(Outcome::ok("has all shared control plane files"));
    }
    let would = if context.check { "would copy" } else { "copied" };
    Ok(Outcome::changed(format!("{would} {}", brought.join(", "))))
}

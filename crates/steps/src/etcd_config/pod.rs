//! Edits the configuration of kubeadm's etcd: the arguments in its static pod manifest.
//!
//! The manifest must first be moved out of the static pod manifest directory, because an edit there would restart etcd.

use super::adapt::Identity;
use super::{Change, Kept, NEVER, STOPPED, missing, outcome, write};
use crate::host_script::{HostScript, absolute, given};
use crate::static_pod::set_arguments;
use crate::{Args, Context, ModuleError, Outcome};
use indexmap::IndexMap;
use rrecover_clients::etcdctl;
use rrecover_state::kube::adapt::adapted;
use rrecover_state::layout::File;
use rrecover_state::url::{host_of, same_url};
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
        Ok(Some(Self { path, file: File::new(text, None), in_use: state == b"in-use" }))
    }

    /// Returns the manifest of a joining member: a copy of that of `peer`, unless the host has one. Either is adapted if it
    /// has another member's address.
    async fn like(&self, context: &Context, args: &Args, peer: &str) -> Result<File, ModuleError> {
        let mut file = self.file.clone();
        if file.text.is_empty() {
            let host = context.on(peer).await?;
            let theirs = Self::find(&host, etcdctl::on_host(&host, args).await?).await?;
            let text = theirs.map(|it| it.file.bytes()).filter(|text| !text.is_empty());
            let none = || ModuleError::Failed(format!("`{peer}` has no manifest of etcd to copy"));
            file = File::new(
                &text.ok_or_else(none)?,
                Some(["600", "root", "root"].map(str::to_owned)),
            );
        }
        let identity =
            Identity::of(args, vec![(peer.to_owned(), context.connection.host().to_owned())])?;
        file.text = adapt(&file.text, &identity).map_err(unchanged)?;
        Ok(file)
    }

    /// Writes etcd's settings, given by their environment variable names, into the manifest as arguments.
    pub(super) async fn change(
        &self,
        context: &Context,
        args: &Args,
        settings: &[(String, String)],
    ) -> Result<Outcome, ModuleError> {
        let Self { path, file, in_use } = self;
        let mut after = match given(args, "like")? {
            Some(peer) => self.like(context, args, &peer).await?,
            None if file.text.is_empty() => return missing(context, path),
            None => file.clone(),
        };
        // The kubelet must not run a new manifest before its member is added.
        let path = &if file.text.is_empty() { format!("{STOPPED}etcd.yaml") } else { path.clone() };
        // The order of the members means nothing to etcd.
        let members = |list: &str| list.split(',').map(str::to_owned).collect::<BTreeSet<_>>();
        let listed = rrecover_probe::manifest(path, &after.text)
            .flags
            .get("initial-cluster")
            .map(|list| members(list));
        let desired = settings
            .iter()
            .filter(|(key, value)| key != "ETCD_INITIAL_CLUSTER" || listed != Some(members(value)))
            .map(|(key, value)| (argument(key), Some(value.clone())));
        let arguments: Vec<_> =
            desired.chain(NEVER.iter().map(|key| (argument(key), None))).collect();
        after.text = set_arguments(&after.text, &arguments).map_err(unchanged)?;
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

/// Rewrites a member's manifest for `identity`, unless it has that peer URL already.
fn adapt(text: &str, identity: &Identity) -> Result<String, String> {
    let flags = rrecover_probe::manifest("etcd.yaml", text).flags;
    let url =
        |flag: &str| flags.get(flag).and_then(|urls| urls.split(',').next()).unwrap_or_default();
    let (peer_url, client_url) = (url("initial-advertise-peer-urls"), url("advertise-client-urls"));
    if same_url(peer_url, &identity.peer_url) {
        return Ok(text.to_owned());
    }
    let variable = |flag: &str| format!("ETCD_{}", flag.to_ascii_uppercase().replace('-', "_"));
    let settings = flags.iter().map(|(flag, value)| (variable(flag), value.clone())).collect();
    let own =
        identity.values(&settings)?.into_iter().map(|(key, value)| (argument(&key), Some(value)));
    // Should the member start without data, it must not form a cluster of its own.
    let joins = ("initial-cluster-state".to_owned(), Some("existing".to_owned()));
    let arguments: Vec<_> = own.chain([joins]).collect();
    // The probes and kubeadm's annotation have the address too.
    let addresses = [(peer_url, &identity.peer_url), (client_url, &identity.client_url)];
    let addresses = IndexMap::from(
        addresses.map(|(old, new)| (host_of(old).to_owned(), host_of(new).to_owned())),
    );
    let line = |line: &str| {
        if line.contains("--initial-cluster") { line.to_owned() } else { adapted(line, &addresses) }
    };
    let text: String = text.split_inclusive('\n').map(line).collect();
    set_arguments(&text, &arguments).map_err(|error| error.to_string())
}

fn unchanged(reason: impl std::fmt::Display) -> ModuleError {
    ModuleError::Failed(format!("etcd's manifest cannot be changed: {reason}"))
}

/// Converts a variable name to an argument name: `ETCD_INITIAL_CLUSTER` becomes `initial-cluster`.
fn argument(key: &str) -> String {
    key.trim_start_matches("ETCD_").to_ascii_lowercase().replace('_', "-")
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str = "apiVersion: v1
kind: Pod
metadata:
  name: etcd
  annotations:
    kubeadm.kubernetes.io/etcd.advertise-client-urls: https://10.0.0.4:2379
spec:
  containers:
  - command:
    - etcd
    - --name=etcd1
    - --advertise-client-urls=https://10.0.0.4:2379
    - --initial-advertise-peer-urls=https://10.0.0.4:2380
    - --initial-cluster=etcd1=https://10.0.0.4:2380,etcd2=https://10.0.0.42:2380
    - --initial-cluster-state=new
    - --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.4:2379
    - --listen-peer-urls=https://10.0.0.4:2380
    image: etcd:3.6
    name: etcd
";

    fn identity(name: &str, address: &str) -> Identity {
        let args = serde_json::json!({
            "name": name,
            "peer_url": format!("https://{address}:2380"),
            "client_url": format!("https://{address}:2379"),
        });
        Identity::of(&Args(args.as_object().unwrap().clone()), Vec::new()).unwrap()
    }

    #[test]
    fn a_peers_manifest_gets_the_new_members_identity_and_cannot_found_a_cluster() {
        let text = adapt(MANIFEST, &identity("etcd3", "10.0.0.7")).unwrap();
        let flags = rrecover_probe::manifest("etcd.yaml", &text).flags;
        assert_eq!(flags["name"], "etcd3");
        assert_eq!(flags["initial-cluster-state"], "existing");
        assert_eq!(flags["listen-client-urls"], "https://127.0.0.1:2379,https://10.0.0.7:2379");
        let old: Vec<&str> = text.lines().filter(|line| line.contains("10.0.0.4:")).collect();
        assert!(old.iter().all(|line| line.contains("--initial-cluster=")), "{old:?}");
        assert_eq!(adapt(MANIFEST, &identity("etcd1", "10.0.0.4")).unwrap(), MANIFEST);
    }
}

//! Lists the parts of the reference node, and finds out which of them a host has.

use super::adapt::Identity;
use crate::host_script::{HostScript, run_directory};
use crate::peer_copy::Seen;
use crate::{Args, Context, ModuleError};
use rrecover_base::quote;
use rrecover_clients::kube_layout::inspect;
use rrecover_probe::parts::{Comparison, Inspector, Parts};
use rrecover_ssh::Input;
use rrecover_ssh::files::SHA256;
use rrecover_state::kube::adapt::places;
use rrecover_state::layout::{KubeLayout, parent};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

/// Prints a line for each path on standard input: the file's digest, or a dash.
const HASH: &str =
    r#"while IFS= read -r path; do [ -f "$path" ] && sha256 <"$path" || echo -; done"#;

/// The parts of the reference node with their origins, or its extras.
pub(super) struct Survey(pub(super) Parts);

impl Deref for Survey {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.0
    }
}

impl Survey {
    pub(super) async fn of(
        peer: &Context,
        layout: &KubeLayout,
        args: &Args,
    ) -> Result<Self, ModuleError> {
        let is = |name| args.boolean(name, false);
        let (worker, docker, extras, endpoint) =
            (is("proxy")?, is("docker")?, is("extras")?, is("endpoint")?);
        let list = |host: &Inspector<'_>| {
            let node = if docker { Some(host.runtime("docker")) } else { host.node(worker) };
            if extras {
                // The node's own binaries are large, and were compared when they were installed.
                let installed = node.map_or_default(|it| it.values("program"));
                let mut parts = host.extras(worker);
                parts.retain(|word, path| word != "file" || installed.iter().all(|it| it != path));
                return Some(parts);
            }
            Some(host.with_origins(if endpoint {
                host.with_endpoint(node?, worker)
            } else {
                node?
            }))
        };
        let topic = Some(if extras { "extras" } else { "parts" });
        inspect(peer, layout, topic, list).await?.map(Self).ok_or_else(|| {
            let host = peer.connection.host();
            ModuleError::Failed(format!(
                "cannot inspect the node software on `{host}`: the kubelet is not running on this host"
            ))
        })
    }

    /// Returns the listed files of which the host keeps its own.
    pub(super) fn kept_by(&self, here: &Looked) -> BTreeSet<String> {
        let optional = self.values("optional").into_iter().filter(|it| here.files.contains_key(it));
        optional.chain(here.read_only.iter().cloned()).collect()
    }

    /// Whether a configuration names the endpoint's virtual address or the API servers' port, outside of comments.
    pub(super) fn is_served_by(&self, text: &str) -> bool {
        let words = self.values("serves");
        let mut lines = text.lines().filter_map(|line| line.split(['#', '!']).next());
        lines.any(|line| words.iter().any(|word| !places(line, word).is_empty()))
    }

    pub(super) fn identity(&self) -> Identity {
        let first = |word| self.values(word).into_iter().next().unwrap_or_default();
        let addresses = first("address").split(',').map(str::to_owned).collect::<Vec<_>>();
        let addresses = addresses.into_iter().filter(|address| !address.is_empty()).collect();
        Identity { addresses, name: first("name") }
    }
}

/// The reference node's files that a host has, and the prerequisites that it lacks.
pub(super) struct Looked {
    pub(super) files: BTreeMap<String, Seen>,
    comparison: Comparison,
}

impl Deref for Looked {
    type Target = Comparison;

    fn deref(&self) -> &Comparison {
        &self.comparison
    }
}

impl Looked {
    /// Compares a host with the `survey`. Of the files that are copied unchanged, it hashes those that `is_compared` selects.
    pub(super) async fn of(
        context: &Context,
        layout: &KubeLayout,
        survey: &Survey,
        is_compared: impl Fn(&str) -> bool,
    ) -> Result<Self, ModuleError> {
        let mut hashed = survey.paths(&["program", "file"]);
        hashed.retain(|path| is_compared(path));
        hashed.extend(survey.paths(&["own", "adapted"]));
        // Unlike a probe, a step's command has the time to read a gigabyte from a slow disk.
        let paths =
            Input::Bytes(hashed.iter().flat_map(|it| [it, "\n"]).collect::<String>().into());
        let hash = HostScript::default().then(SHA256).then(HASH);
        let (comparison, digests) = tokio::try_join!(
            inspect(context, layout, None, |host| host.compare(survey)),
            hash.run_with(context, "comparing this host with another node", "sha256sum", paths)
        )?;
        let digests = digests.stdout_text();
        let digests = BTreeMap::from_iter(hashed.into_iter().zip(digests.lines()));
        let seen = |(path, permissions): (&String, &[String; 3])| {
            let digest = digests.get(path.as_str()).unwrap_or(&"-");
            Some((path.clone(), Seen::read(&format!("{} {digest}", permissions.join(" ")))?))
        };
        Ok(Self { files: comparison.permissions.iter().filter_map(seen).collect(), comparison })
    }

    /// Creates the missing groups, users, host names and directories, and moves the surplus files to the run's directory.
    pub(super) async fn prepare(&self, context: &Context, args: &Args) -> Result<(), ModuleError> {
        for group in self.unmatched.paths(&["group"]) {
            context
                .must("adding a group", format!("groupadd --system -- {}", quote(group)))
                .await?;
        }
        for [user, group] in BTreeSet::from_iter(self.unmatched.rows("user")) {
            let (user, group) = (quote(user), quote(group));
            let add = format!("useradd --system -M --shell /sbin/nologin --gid {group} -- {user}");
            context.must("adding a user", add).await?;
        }
        for [name, address] in BTreeSet::from_iter(self.unmatched.rows("host")) {
            let line = format!("{address} {name}");
            let add = format!("printf '\\n%s\\n' {} >>/etc/hosts", quote(&line));
            context.must("adding a name to /etc/hosts", add).await?;
        }
        for path in self.unmatched.paths(&["deleted"]) {
            keep(context, args, "mv", path).await?;
        }
        for path in self.unmatched.paths(&["directory"]) {
            context.must("creating a directory", format!("install -d -- {}", quote(path))).await?;
        }
        Ok(())
    }

    /// Refuses, before anything is copied, if the host has a problem that copying files cannot fix.
    pub(super) fn possible(&self, context: &Context, from: &str) -> Result<(), ModuleError> {
        let host = context.connection.host();
        let refuse = |reason: String, hint: &str| {
            Err(ModuleError::Refused { reason, hint: hint.to_owned() })
        };
        let tools = self.unmatched.values("tool").join("`, `");
        if !tools.is_empty() {
            return refuse(
                format!(
                    "`{host}` has no `{tools}`, required by kubelet and kubeadm and installed on `{from}`"
                ),
                "install the missing tools, then run again; nothing was changed",
            );
        }
        if !self.unmatched.values("swap").is_empty() {
            return refuse(
                format!("`{host}` has swap enabled, unlike `{from}`: the kubelet would not start"),
                "run `swapoff -a`, remove swap from /etc/fstab, and run again; nothing was changed",
            );
        }
        Ok(())
    }
}

/// Saves a file in the run's directory. `command` moves or copies it.
pub(super) async fn keep(
    context: &Context,
    args: &Args,
    command: &str,
    path: &str,
) -> Result<(), ModuleError> {
    let kept = format!("{}/replaced{path}", run_directory(context, args)?);
    let [directory, from, to] = [parent(&kept), path, &kept].map(quote);
    let save = format!("umask 077 && mkdir -p -- {directory} && {command} -- {from} {to}");
    context.must(&format!("saving {path}"), save).await.map(drop)
}

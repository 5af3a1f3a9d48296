//! Lists the parts of the reference node, and finds out which of them a host has.

use super::adapt::Identity;
use crate::host_script::{HostScript, run_directory};
use crate::peer_copy::Seen;
use crate::{Args, Context, ModuleError};
use rrecover_base::quote;
use rrecover_probe::{ENDPOINT_PARTS, NODE_EXTRAS, NODE_ORIGINS, NODE_PARTS, SYSCTLS};
use rrecover_ssh::{Input, files};
use rrecover_state::kube::adapt::places;
use rrecover_state::layout::parent;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The output of [`NODE_PARTS`] and [`NODE_ORIGINS`], or of [`NODE_EXTRAS`], on the reference node.
pub(super) struct Survey {
    pub(super) text: String,
}

impl Survey {
    pub(super) async fn of(
        peer: &Context,
        paths: &HostScript,
        args: &Args,
    ) -> Result<Self, ModuleError> {
        let mut script = paths.clone();
        for name in ["proxy", "docker"] {
            script = script.set(name, if args.boolean(name, false)? { "yes" } else { "no" });
        }
        let script = script.then(SYSCTLS).then(&if args.boolean("extras", false)? {
            format!("(\n{NODE_PARTS}) | sed -n 's/^program/installed/p'\n{NODE_EXTRAS}")
        } else {
            let endpoint = if args.boolean("endpoint", false)? { "endpoint_parts" } else { ":" };
            format!(
                "parts=$(\n{NODE_PARTS}) || exit\n{ENDPOINT_PARTS}{NODE_ORIGINS}\
                 {{ printf '%s\\n' \"$parts\" && {endpoint}; }} | with_origins"
            )
        });
        let what = format!("inspecting the node software on `{}`", peer.connection.host());
        let output = script.run(peer, &what, "systemctl show kubelet").await?;
        Ok(Self { text: output.stdout_text() }.without_installed())
    }

    /// Drops the node's own binaries from the extras. They are large, and were compared when they were installed.
    fn without_installed(self) -> Self {
        let installed = self.values("installed");
        let is_installed = |path: &str| installed.iter().any(|one| one == path);
        let lines =
            self.text.lines().filter(|line| !line.strip_prefix("file\t").is_some_and(is_installed));
        Self { text: lines.flat_map(|line| [line, "\n"]).collect() }
    }

    /// Returns the text with a mark on each file that the joining host lacks, so that nothing is hashed to compare it.
    pub(super) fn marking_missing(&self, here: &Looked) -> String {
        let end = |line: &str| match line.split_once('\t') {
            Some(("program" | "file", path)) if !here.files.contains_key(path) => "\tmissing\n",
            _ => "\n",
        };
        self.text.lines().flat_map(|line| [line, end(line)]).collect()
    }

    /// Returns the distinct values of the lines that start with `word`.
    pub(super) fn values(&self, word: &str) -> Vec<String> {
        let lines = self.text.lines().filter_map(|line| line.split_once('\t'));
        let mut found: Vec<String> = Vec::new();
        for (_, value) in lines.filter(|(name, value)| *name == word && !value.is_empty()) {
            if !found.iter().any(|known| known == value) {
                found.push(value.to_owned());
            }
        }
        found
    }

    /// Returns the `N` fields of each line that starts with `word`.
    pub(super) fn rows<const N: usize>(&self, word: &str) -> impl Iterator<Item = [&str; N]> {
        let lines =
            self.text.lines().filter_map(move |line| line.strip_prefix(word)?.strip_prefix('\t'));
        lines.filter_map(|line| line.split('\t').collect::<Vec<_>>().try_into().ok())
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

/// The parsed output of `look.sh`: the reference node's files that a host has, and the prerequisites that it lacks.
#[derive(Default)]
pub(super) struct Looked {
    pub(super) files: BTreeMap<String, Seen>,
    /// The device and inode of each binary that has several hard links.
    inodes: BTreeMap<String, String>,
    pub(super) links: Vec<String>,
    pub(super) groups: Vec<String>,
    /// Missing users, each with its group.
    pub(super) users: Vec<(String, String)>,
    /// The listed directories that are missing.
    pub(super) directories: Vec<String>,
    /// A line of /etc/hosts for each listed name that does not resolve.
    hosts: BTreeSet<String>,
    /// The configuration files of packages that the reference node has deleted.
    surplus: BTreeSet<String>,
    /// The listed files that belong to a read-only operating system.
    pub(super) read_only: Vec<String>,
    /// The listed libraries that are missing.
    pub(super) libraries: BTreeSet<String>,
    /// The listed libraries whose directory is read-only, or is missing and not relative to their binary's.
    pub(super) misplaced: BTreeSet<String>,
    /// The version of glibc; empty if the host has another C library.
    pub(super) glibc: String,
    /// Paths on the reference node that are excluded from the copy.
    pub(super) left_out: Vec<String>,
    tools: Vec<String>,
    swap: bool,
    pub(super) kernel_modules: Vec<String>,
    pub(super) sysctls: Map<String, Value>,
}

impl Looked {
    pub(super) async fn of(
        context: &Context,
        paths: &HostScript,
        survey: String,
    ) -> Result<Self, ModuleError> {
        let script = paths.clone().then(files::SHA256).then(SYSCTLS).then(include_str!("look.sh"));
        let input = Input::Bytes(survey.into_bytes().into());
        let output = script
            .run_with(context, "comparing this host with another node", "sha256sum", input)
            .await?;
        let mut looked = Self::default();
        for line in output.stdout_text().lines() {
            let mut fields = line.splitn(3, '\t');
            let (Some(word), Some(value)) = (fields.next(), fields.next()) else { continue };
            match (word, fields.next()) {
                ("file", Some(path)) => {
                    looked.files.extend(Seen::read(value).map(|seen| (path.to_owned(), seen)));
                }
                ("inode", Some(path)) => {
                    looked.inodes.insert(path.to_owned(), value.to_owned());
                }
                ("no link", _) => looked.links.push(value.to_owned()),
                ("no group", _) => looked.groups.push(value.to_owned()),
                ("no user", Some(group)) => looked.users.push((value.to_owned(), group.to_owned())),
                ("no directory", _) => looked.directories.push(value.to_owned()),
                ("no host", _) => drop(looked.hosts.insert(value.to_owned())),
                ("surplus", _) => drop(looked.surplus.insert(value.to_owned())),
                ("read-only", _) => looked.read_only.push(value.to_owned()),
                ("no library", _) => drop(looked.libraries.insert(value.to_owned())),
                ("no place", _) => drop(looked.misplaced.insert(value.to_owned())),
                ("glibc", _) => value.clone_into(&mut looked.glibc),
                ("left out", _) => looked.left_out.push(value.to_owned()),
                ("no tool", _) => looked.tools.push(value.to_owned()),
                ("no module", _) => looked.kernel_modules.push(value.to_owned()),
                ("other", _) => {
                    let (name, value) = value.split_once('=').unwrap_or((value, ""));
                    looked.sysctls.insert(name.replace('/', "."), value.into());
                }
                ("swap", _) => looked.swap = true,
                _ => {}
            }
        }
        Ok(looked)
    }

    /// Returns the first hard link to the file at `path`, unless that is `path` itself.
    pub(super) fn first_name(&self, path: &str) -> Option<&String> {
        let inode = self.inodes.get(path)?;
        self.inodes
            .iter()
            .find(|(_, it)| *it == inode)
            .map(|(first, _)| first)
            .filter(|it| *it != path)
    }

    /// Creates the missing groups, users, host names and directories, and moves the surplus files to the run's directory.
    pub(super) async fn prepare(&self, context: &Context, args: &Args) -> Result<(), ModuleError> {
        for group in self.groups.iter().collect::<BTreeSet<_>>() {
            context
                .must("adding a group", format!("groupadd --system -- {}", quote(group)))
                .await?;
        }
        for (user, group) in self.users.iter().collect::<BTreeSet<_>>() {
            let (user, group) = (quote(user), quote(group));
            let add = format!("useradd --system -M --shell /sbin/nologin --gid {group} -- {user}");
            context.must("adding a user", add).await?;
        }
        for line in &self.hosts {
            let add = format!("printf '\\n%s\\n' {} >>/etc/hosts", quote(line));
            context.must("adding a name to /etc/hosts", add).await?;
        }
        for path in &self.surplus {
            keep(context, args, "mv", path).await?;
        }
        for path in &self.directories {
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
        if !self.tools.is_empty() {
            let tools = self.tools.join("`, `");
            return refuse(
                format!(
                    "`{host}` has no `{tools}`, required by kubelet and kubeadm and installed on `{from}`"
                ),
                "install the missing tools, then run again; nothing was changed",
            );
        }
        if self.swap {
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

//! `kube_install`: installs the Kubernetes node software on a host by copying it from an existing node.
//!
//! The existing node is the reference, however it was installed: binaries, units, kubelet and container runtime
//! configuration, CNI plugins and the API proxy. Files with the same checksum are skipped. The rest pass through the
//! local machine, so neither host needs to reach the internet or the other host.

mod adapt;

use super::host_script::HostScript;
use super::peer_copy::{Seen, carry, directories, place};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use crate::clients::etcdctl;
use crate::clients::file_error;
use crate::clients::kube_layout::kube_script;
use crate::clients::kubectl::node_name;
use crate::probe::{NODE_EXTRAS, NODE_PARTS, SYSCTLS};
use crate::transport::{Input, files, quote};
use adapt::{Identity, adapted};
use async_trait::async_trait;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct KubeInstall;

/// How many files are copied in parallel: one is fetched while another is sent and a third is synced.
const FILES_AT_ONCE: usize = 3;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("from"),
    Parameter::required("node"),
    Parameter::optional("address"),
    Parameter::optional("proxy"),
    Parameter::optional("docker"),
    Parameter::optional("extras"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("manifest_dir"),
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for KubeInstall {
    fn name(&self) -> &'static str {
        "kube_install"
    }

    fn parameters(&self) -> &'static [Parameter] {
        PARAMETERS
    }

    fn preview(&self, args: &Args) -> Vec<String> {
        let from = args.text("from").ok().flatten().unwrap_or_default();
        vec![format!(
            "copy the kubelet, container runtime and CNI plugin files that differ from `{from}`"
        )]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let from = args.required_text("from")?;
        let peer = context.on(&from).await?;
        let paths = kube_script(&peer, args).await?;
        let survey = Survey::of(&peer, &paths, args).await?;
        // An etcd-only host is not a node, so its name need not be a valid node name.
        let name = match args.required_text("node")? {
            host if args.boolean("docker", false)? => host,
            node => node_name("node", &node)?,
        };
        let ours = Identity { addresses: args.words("address")?, name };
        let here = Looked::of(context, &paths, survey.text.clone()).await?;
        here.possible(context, &from)?;
        let there = Looked::of(&peer, &paths, survey.marking_missing(&here)).await?;
        let install = Install { context, peer: &peer, from: &from, ours, survey: &survey };
        let changes = install.changes(&here, &there).await?;
        let mut outcome = Outcome::ok(format!("the node software already matches `{from}`"));
        if !changes.is_empty() {
            let count = changes.len();
            let would = if context.check { "would copy" } else { "copied" };
            outcome = Outcome::changed(format!("{would} {count} files from `{from}`"));
        }
        if !context.check {
            install.accounts(&here).await?;
            install.bring(&changes).await?;
            install.libraries().await?;
        }
        let files: Vec<&str> = changes.iter().map(Change::path).collect();
        Ok(outcome
            .with("files", files)
            .with("services", survey.values("service"))
            .with("timers", survey.values("timer"))
            .with("left_out", here.left_out)
            .with("kernel_modules", here.kernel_modules)
            .with("sysctls", here.sysctls))
    }
}

/// The output of [`NODE_PARTS`] or [`NODE_EXTRAS`] on the reference node.
struct Survey {
    text: String,
}

impl Survey {
    async fn of(peer: &Context, paths: &HostScript, args: &Args) -> Result<Self, ModuleError> {
        let mut script = paths.clone();
        for name in ["proxy", "docker"] {
            script = script.set(name, if args.boolean(name, false)? { "yes" } else { "no" });
        }
        let script = script.then(SYSCTLS).then(&if args.boolean("extras", false)? {
            format!("(\n{NODE_PARTS}) | sed -n 's/^program/installed/p'\n{NODE_EXTRAS}")
        } else {
            NODE_PARTS.to_owned()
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
    fn marking_missing(&self, here: &Looked) -> String {
        let end = |line: &str| match line.split_once('\t') {
            Some(("program" | "file", path)) if !here.files.contains_key(path) => "\tmissing\n",
            _ => "\n",
        };
        self.text.lines().flat_map(|line| [line, end(line)]).collect()
    }

    /// Returns the distinct values of the lines that start with `word`.
    fn values(&self, word: &str) -> Vec<String> {
        let lines = self.text.lines().filter_map(|line| line.split_once('\t'));
        let mut found: Vec<String> = Vec::new();
        for (_, value) in lines.filter(|(name, value)| *name == word && !value.is_empty()) {
            if !found.iter().any(|known| known == value) {
                found.push(value.to_owned());
            }
        }
        found
    }

    fn identity(&self) -> Identity {
        let first = |word| self.values(word).into_iter().next().unwrap_or_default();
        let addresses = first("address").split(',').map(str::to_owned).collect::<Vec<_>>();
        let addresses = addresses.into_iter().filter(|address| !address.is_empty()).collect();
        Identity { addresses, name: first("name") }
    }
}

/// The parsed output of `look.sh`: the reference node's files that a host has, and the prerequisites that it lacks.
#[derive(Default)]
struct Looked {
    files: BTreeMap<String, Seen>,
    links: Vec<String>,
    groups: Vec<String>,
    /// Missing users, each with its group.
    users: Vec<(String, String)>,
    /// Paths on the reference node that are excluded from the copy.
    left_out: Vec<String>,
    tools: Vec<String>,
    swap: bool,
    kernel_modules: Vec<String>,
    sysctls: Map<String, Value>,
}

impl Looked {
    async fn of(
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
                ("no link", _) => looked.links.push(value.to_owned()),
                ("no group", _) => looked.groups.push(value.to_owned()),
                ("no user", Some(group)) => looked.users.push((value.to_owned(), group.to_owned())),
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

    /// Refuses, before anything is copied, if the host has a problem that copying files cannot fix.
    fn possible(&self, context: &Context, from: &str) -> Result<(), ModuleError> {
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

/// A file to write on the joining host.
enum Change {
    /// An exact copy of the other node's file.
    Copy(String, Seen),
    /// The other node's file with its text adapted to this host.
    Text(String, Seen, String),
    Link(String, String),
}

impl Change {
    fn path(&self) -> &str {
        match self {
            Self::Copy(path, _) | Self::Text(path, _, _) | Self::Link(path, _) => path,
        }
    }
}

struct Install<'a> {
    context: &'a Context,
    peer: &'a Context,
    from: &'a str,
    ours: Identity,
    survey: &'a Survey,
}

impl Install<'_> {
    async fn changes(&self, here: &Looked, there: &Looked) -> Result<Vec<Change>, ModuleError> {
        let mut changes = Vec::new();
        let theirs = self.survey.identity();
        let own = self.survey.values("own");
        for (path, seen) in &there.files {
            let ours = here.files.get(path).map(|seen| seen.digest.as_str());
            if !own.contains(path) {
                if ours != Some(&seen.digest) {
                    changes.push(Change::Copy(path.clone(), seen.clone()));
                }
                continue;
            }
            let text =
                self.peer.must("reading the configuration", format!("cat {}", quote(path))).await?;
            let text = adapted(&text.stdout_text(), &theirs, &self.ours).map_err(|reason| {
                ModuleError::Failed(format!(
                    "{path} from `{}` cannot be used here: {reason}",
                    self.from
                ))
            })?;
            if ours != Some(&hex::encode(Sha256::digest(&text))) {
                changes.push(Change::Text(path.clone(), seen.clone(), text));
            }
        }
        for link in self.survey.values("link") {
            if let Some((path, target)) = link.split_once('\t')
                && here.links.iter().any(|missing| missing == path)
            {
                changes.push(Change::Link(path.to_owned(), target.to_owned()));
            }
        }
        Ok(changes)
    }

    async fn accounts(&self, missing: &Looked) -> Result<(), ModuleError> {
        for group in missing.groups.iter().collect::<BTreeSet<_>>() {
            let add = format!("groupadd --system -- {}", quote(group));
            self.context.must("adding a group", add).await?;
        }
        for (user, group) in &missing.users {
            let (user, group) = (quote(user), quote(group));
            let add = format!("useradd --system -M --shell /sbin/nologin --gid {group} -- {user}");
            self.context.must("adding a user", add).await?;
        }
        Ok(())
    }

    async fn bring(&self, changes: &[Change]) -> Result<(), ModuleError> {
        directories(self.peer, self.context, &changes.iter().map(Change::path).collect::<Vec<_>>())
            .await?;
        let writes: Vec<_> = changes.iter().map(|change| self.write(change)).collect();
        stream::iter(writes).buffer_unordered(FILES_AT_ONCE).try_collect().await
    }

    async fn write(&self, change: &Change) -> Result<(), ModuleError> {
        match change {
            Change::Copy(path, seen) => {
                carry((self.peer, path), self.context, path, seen).await?;
            }
            Change::Text(path, seen, text) => {
                let to = self.context;
                let input = Input::Bytes(text.clone().into_bytes().into());
                let place = place(to, path, seen).await?;
                let run_as = to.run_as.clone();
                files::upload(to.connection.as_ref(), run_as, input, &place, to.deadline)
                    .await
                    .map_err(file_error)?;
            }
            Change::Link(path, target) => {
                let link = format!("ln -s -- {} {}", quote(target), quote(path));
                self.context.must("creating a symbolic link", link).await?;
            }
        }
        Ok(())
    }

    /// Fails if a copied binary needs a shared library that this host lacks.
    async fn libraries(&self) -> Result<(), ModuleError> {
        let programs = self.survey.values("program").join("\n") + "\n";
        let script = HostScript::default().then(include_str!("libraries.sh"));
        let input = Input::Bytes(programs.into_bytes().into());
        let output = script.run_with(self.context, "searching for libraries", "ldd", input).await?;
        let text = output.stdout_text();
        let missing = text.lines().filter_map(|line| line.split_once('\t'));
        let missing: Vec<String> =
            missing.map(|(program, library)| format!("{program} needs {library}")).collect();
        if missing.is_empty() {
            return Ok(());
        }
        Err(ModuleError::Failed(format!(
            "`{}` lacks libraries that the binaries of `{}` are linked with: {}; install the packages \
             that provide these libraries, then run again",
            self.context.connection.host(),
            self.from,
            missing.join(", ")
        )))
    }
}

//! `kube_install`: installs the Kubernetes node software on a host by copying it from an existing node.
//!
//! The existing node is the reference, however it was installed: binaries, units, kubelet and container runtime
//! configuration, CNI plugins and the API proxy. Files with the same checksum are skipped. The rest pass through the
//! local machine, so neither host needs to reach the internet or the other host.

mod adapt;
mod survey;

use super::background::{self, BACKGROUND};
use super::host_script::HostScript;
use super::peer_copy::{Seen, carry, directories, place};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use crate::clients::etcdctl;
use crate::clients::file_error;
use crate::clients::kube_layout::kube_script;
use crate::clients::kubectl::node_name;
use crate::transport::{Input, files, quote};
use adapt::{Identity, adapted};
use async_trait::async_trait;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use survey::{Looked, Survey};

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
    BACKGROUND,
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
        background::copy(self.name(), (context, args), |context, args| async move {
            install(&context, &args).await
        })
        .await
    }
}

/// Compares the host with the reference node, and copies what differs.
async fn install(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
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

/// A file to write on the joining host.
enum Change {
    /// An exact copy of the other node's file.
    Copy(String, Seen),
    /// Another hard link to the file at the second path, which is sent only once.
    HardLink(String, Seen, String),
    /// The other node's file with its text adapted to this host.
    Text(String, Seen, String),
    Link(String, String),
}

impl Change {
    fn path(&self) -> &str {
        match self {
            Self::Copy(path, _)
            | Self::HardLink(path, _, _)
            | Self::Text(path, _, _)
            | Self::Link(path, _) => path,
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
                    changes.push(match there.first_name(path) {
                        Some(first) => Change::HardLink(path.clone(), seen.clone(), first.clone()),
                        None => Change::Copy(path.clone(), seen.clone()),
                    });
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
        let (links, files): (Vec<_>, Vec<_>) =
            changes.iter().partition(|it| matches!(it, Change::HardLink(..)));
        for changes in [files, links] {
            let writes: Vec<_> = changes.into_iter().map(|change| self.write(change)).collect();
            stream::iter(writes).buffer_unordered(FILES_AT_ONCE).try_collect::<()>().await?;
        }
        Ok(())
    }

    async fn write(&self, change: &Change) -> Result<(), ModuleError> {
        match change {
            Change::Copy(path, seen) => {
                carry((self.peer, path), self.context, path, seen).await?;
            }
            Change::HardLink(path, seen, first) => {
                // Fails if another file is in the way, or the paths are on different file systems here.
                let link = format!("ln -LT -- {} {}", quote(first), quote(path));
                if !self.context.sh(link).await?.success() {
                    carry((self.peer, path), self.context, path, seen).await?;
                }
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

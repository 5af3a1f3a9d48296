//! `kube_install`: gives a host the Kubernetes node software of an existing node.
//!
//! The existing node is the reference, however it was installed: binaries, units, kubelet and container runtime
//! configuration, CNI plugins, the API proxy and the services of the endpoint. Packages that the host's own sources
//! have are installed. Of the other files, those with the same checksum are skipped. The rest pass through the local
//! machine, so neither host needs to reach the internet or the other host.

mod adapt;
mod packages;
mod saved;
mod survey;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

pub(super) use adapt::OF_ONE_NODE;

use super::background::{self, BACKGROUND};
use super::host_script::given;
use super::peer_copy::{FILES_AT_ONCE, Seen, carry, directories, look, read, write};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use adapt::{Identity, adapted};
use async_trait::async_trait;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use packages::Packages;
use rrecover_base::quote;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{inspect, kube_layout};
use rrecover_clients::kubectl::node_name;
use rrecover_probe::parts::Inspector;
use rrecover_state::kube::translation::Translation;
use rrecover_state::layout::KubeLayout;
use sha2::{Digest as _, Sha256};
use survey::{Looked, Survey};

pub(super) struct KubeInstall;

/// Lets the loader find libraries that were copied.
const REFRESH: &str = "/sbin/ldconfig 2>/dev/null || :";

/// A package enables keepalived. With its peer's configuration, a host that reboots before it has joined would take the
/// virtual address. `api_endpoint` enables it once the host serves.
const DISABLE_KEEPALIVED: &str =
    "! systemctl is-enabled --quiet keepalived 2>/dev/null || systemctl disable --quiet keepalived";

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("from"),
    Parameter::optional("node"),
    Parameter::optional("archive"),
    Parameter::optional("address"),
    Parameter::optional("proxy"),
    Parameter::optional("docker"),
    Parameter::optional("endpoint"),
    Parameter::optional("extras"),
    Parameter::optional("trial"),
    Parameter::optional("remote_dir"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("manifest_dir"),
    BACKGROUND,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for KubeInstall {
    signature!("kube_install", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let from = args.text("from").ok().flatten().unwrap_or_default();
        if args.boolean("trial", false).unwrap_or(false) {
            return Vec::new();
        }
        if from.is_empty() {
            return vec!["install the packages that the backup lists".to_owned()];
        }
        vec![format!("install the packages of `{from}`, and copy the other files that differ")]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        if let Some(archive) = given(args, "archive")? {
            return saved::install(context, args, &archive).await;
        }
        background::copy(self.name(), (context, args), |context, args| async move {
            install(&context, &args).await
        })
        .await
    }
}

/// Compares the host with the reference node, installs its packages, and copies what still differs.
async fn install(context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
    let from = args.required_text("from")?;
    let peer = context.on(&from).await?;
    let layout = kube_layout(&peer, args).await?;
    let survey = Survey::of(&peer, &layout, args).await?;
    // An etcd-only host is not a node, so its name need not be a valid node name.
    let name = match args.required_text("node")? {
        host if args.boolean("docker", false)? => host,
        node => node_name("node", &node)?,
    };
    let ours = Identity { addresses: args.words("address")?, name };
    let mut here = Looked::of(context, &layout, &survey, |_| true).await?;
    here.possible(context, &from)?;
    let packages = Packages::install(context, args, (&survey, &here), &from).await?;
    if args.boolean("trial", false)? {
        return Ok(Outcome::ok(format!("can run the software of `{from}`")));
    }
    if !packages.installed.is_empty() {
        here = Looked::of(context, &layout, &survey, |_| true).await?;
    }
    let there = Looked::of(&peer, &layout, &survey, |path| here.files.contains_key(path)).await?;
    let install = Install { context, args, peer: &peer, from: &from, ours, survey: &survey };
    let translation = install.translation(&layout).await?;
    let changes = install.changes(&here, &there, &translation).await?;
    if !context.check {
        here.prepare(context, args).await?;
        if survey.values("adapted").iter().any(|path| path.contains("keepalived")) {
            context.must("disabling keepalived", DISABLE_KEEPALIVED).await?;
        }
        for change in changes.iter().filter(|it| matches!(it, Change::Text(..))) {
            if here.files.contains_key(change.path()) {
                survey::keep(context, args, "cp -p", change.path()).await?;
            }
        }
        install.bring(&changes).await?;
        install.libraries(&here, &layout).await?;
    }
    let files: Vec<&str> = changes.iter().map(Change::path).collect();
    let would = if context.check { "would copy" } else { "copied" };
    let copied =
        (!files.is_empty()).then(|| format!("{would} {} files from `{from}`", files.len()));
    let done: Vec<String> = packages.done(context).into_iter().chain(copied).collect();
    let outcome = match done.as_slice() {
        [] => Outcome::ok(format!("the node software already matches `{from}`")),
        done => Outcome::changed(done.join("; ")),
    };
    let own = Some(here.read_only.join(", ")).filter(|it| !it.is_empty());
    let own = own.map(|files| format!("/usr is read-only, so the host keeps its own {files}"));
    Ok(outcome
        .with("files", files)
        .with("notes", [packages.notes, Vec::from_iter(own)].concat())
        .with("packages", packages.installed)
        .with("services", survey.values("service"))
        .with("sockets", survey.values("socket"))
        .with("balancers", survey.values("balancer"))
        .with("timers", survey.values("timer"))
        .with("left_out", here.unmatched.values("other"))
        .with("kernel_modules", here.unmatched.values("module"))
        .with("sysctls", serde_json::json!(here.sysctls)))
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
    args: &'a Args,
    peer: &'a Context,
    from: &'a str,
    ours: Identity,
    survey: &'a Survey,
}

impl Install<'_> {
    /// Returns the translation for the endpoint's files. Without such files, the host's layout is not read.
    async fn translation(&self, peer: &KubeLayout) -> Result<Translation, ModuleError> {
        if self.survey.values("adapted").is_empty() {
            return Ok(Translation::default());
        }
        let host = kube_layout(self.context, self.args).await?;
        Ok(Translation::new(peer, &host, &self.ours.name, &self.ours.addresses.join(",")))
    }

    async fn changes(
        &self,
        here: &Looked,
        there: &Looked,
        translation: &Translation,
    ) -> Result<Vec<Change>, ModuleError> {
        let mut changes = Vec::new();
        let (theirs, kept) = (self.survey.identity(), self.survey.kept_by(here));
        let [own, of_endpoint] = ["own", "adapted"].map(|word| self.survey.values(word));
        for (path, seen) in there.files.iter().filter(|(path, _)| !kept.contains(*path)) {
            let ours = here.files.get(path).map(|seen| seen.digest.as_str());
            let text = if own.contains(path) {
                let text = self
                    .peer
                    .must("reading the configuration", format!("cat {}", quote(path)))
                    .await?;
                adapted(&text.stdout_text(), &theirs, &self.ours).map_err(|reason| {
                    let from = self.from;
                    ModuleError::Failed(format!(
                        "{path} from `{from}` cannot be used here: {reason}"
                    ))
                })?
            } else if of_endpoint.contains(path) {
                // The operator has prepared this host. A clone of the peer still has the peer's own values.
                if ours.is_some_and(|it| it != seen.digest)
                    && self.survey.is_served_by(&read(self.context, path).await?)
                {
                    continue;
                }
                translation.configuration(&read(self.peer, path).await?)
            } else {
                if ours != Some(&seen.digest) {
                    changes.push(match there.first_name(path) {
                        Some(first) => Change::HardLink(path.clone(), seen.clone(), first.clone()),
                        None => Change::Copy(path.clone(), seen.clone()),
                    });
                }
                continue;
            };
            if ours != Some(&hex::encode(Sha256::digest(&text))) {
                changes.push(Change::Text(path.clone(), seen.clone(), text));
            }
        }
        // A library in a directory of binaries is listed as one of them too.
        let binaries = self.survey.values("program");
        let libraries = self.survey.missing_libraries(here).into_iter();
        for path in libraries.filter(|path| !binaries.iter().any(|it| it == path)) {
            changes.extend(
                look(self.peer, path).await?.map(|seen| Change::Copy(path.to_owned(), seen)),
            );
        }
        let links = here.unmatched.rows("link");
        changes.extend(links.map(|[path, target]| Change::Link(path.into(), target.into())));
        Ok(changes)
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
            Change::Text(path, seen, text) => write(self.context, path, text.clone(), seen).await?,
            Change::Link(path, target) => {
                let link = format!("ln -s -- {} {}", quote(target), quote(path));
                self.context.must("creating a symbolic link", link).await?;
            }
        }
        Ok(())
    }

    /// Fails if a copied binary needs a shared library that this host lacks.
    async fn libraries(&self, before: &Looked, layout: &KubeLayout) -> Result<(), ModuleError> {
        if !before.libraries.is_empty() {
            self.context.must("updating the cache of libraries", REFRESH).await?;
        }
        let search = |host: &Inspector<'_>| {
            let of = |binary| {
                let libraries = host.missing_libraries(binary).into_iter();
                libraries.map(move |library| format!("{binary} needs {library}"))
            };
            Vec::from_iter(self.survey.paths(&["program"]).into_iter().flat_map(of))
        };
        let missing = inspect(self.context, layout, None, search).await?;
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

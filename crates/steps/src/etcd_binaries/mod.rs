//! `etcd_binaries`: copies those of etcd's binaries that a host lacks from another host, or from a backup.

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

use super::host_script::{HostScript, given};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcd_binaries::{ArchiveKind, pack, unpack};
use rrecover_clients::etcdctl::{self, BIN_DIR};
use rrecover_ssh::files::words;
use rrecover_ssh::{Input, Sink};
use rrecover_state::version::Version;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

pub(super) struct EtcdBinaries;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("version"),
    Parameter::optional("from"),
    Parameter::optional("archives"),
    BIN_DIR,
];

#[async_trait]
impl Module for EtcdBinaries {
    signature!("etcd_binaries", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let from = given(args, "from").ok().flatten();
        let from = from.map_or("the backup".to_owned(), |host| format!("`{host}`"));
        vec![format!("copy etcd's binaries from {from}, unless this host or its image has them")]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let target = Target::new(context, args).await?;
        if target.can_restore().await? {
            return Ok(Outcome::ok("this host has etcd's binaries"));
        }
        if context.check {
            return Ok(Outcome::changed("would copy etcd's binaries"));
        }
        let directory =
            tempfile::tempdir().map_err(|error| unusable("a temporary directory", &error))?;
        let packed = directory.path().join("binaries.tar");
        let mut tried = Vec::new();
        if let Some(from) = given(args, "from")? {
            let peer = context.on(&from).await?;
            // The other host is only read.
            let script = etcdctl::on_host(&Context { check: true, ..peer.clone() }, args).await?;
            let sent =
                script.then("send_programs").output_to(&peer, Sink::File(packed.clone())).await?;
            if !sent.success() {
                tried.push(format!("`{from}` ({})", words(&sent)));
            } else if target.receive(&packed).await? {
                return Ok(Outcome::changed(format!("copied etcd's binaries from `{from}`")));
            } else {
                tried.push(format!("`{from}`"));
            }
        }
        for archive in args.list("archives")? {
            let found = repack(archive.clone().into(), target.version, packed.clone()).await;
            if let Some(kind) = found.map_err(|error| unusable(&archive, &error))?
                && target.receive(&packed).await?
            {
                let outcome = Outcome::changed(format!("copied etcd's binaries from `{archive}`"));
                return Ok(match kind {
                    ArchiveKind::Images => outcome.with("images", archive),
                    ArchiveKind::Files => outcome,
                });
            }
            tried.push(format!("`{archive}`"));
        }
        let (host, minor) = (context.connection.host(), target.version.short());
        Err(ModuleError::Refused {
            reason: format!(
                "{host} cannot restore a snapshot (I-11): no binaries of etcd {minor} that run there are in {}",
                if tried.is_empty() { "its image".to_owned() } else { tried.join(", ") }
            ),
            hint: format!(
                "install `etcd`, `etcdctl` and `etcdutl` {minor} on {host}, then run the same command again"
            ),
        })
    }
}

/// The host that needs the binaries.
struct Target<'a> {
    context: &'a Context,
    /// Locates etcd on the host, and sets `minor`.
    script: HostScript,
    version: Version,
}

impl<'a> Target<'a> {
    async fn new(context: &'a Context, args: &Args) -> Result<Self, ModuleError> {
        let text = args.required_text("version")?;
        let version = Version::parse(&text).ok_or_else(|| ModuleError::Argument {
            name: "version".to_owned(),
            reason: format!("must be a version such as 3.5.16, not `{text}`"),
        })?;
        let script = etcdctl::on_host(context, args).await?.set("minor", &version.short());
        Ok(Self { context, script, version })
    }

    /// Whether the host has etcd, its client, and a tool that restores a snapshot of its version.
    async fn can_restore(&self) -> Result<bool, ModuleError> {
        let mut check = r#"has_etcd_and_client || exit; is_of_minor etcdutl "$minor""#.to_owned();
        if self.version.etcdctl_restores() {
            check.push_str(r#" || is_of_minor etcdctl "$minor""#);
        }
        Ok(self.script.clone().then(&check).output(self.context).await?.success())
    }

    /// Uploads a `tar` of binaries, and returns whether the host can restore with those that fit it.
    async fn receive(&self, packed: &Path) -> Result<bool, ModuleError> {
        let script = self.script.clone().then(r#"keep_from receive_programs "$minor""#);
        let input = Input::File(packed.to_owned());
        script.run_with(self.context, "copying etcd's binaries", "tar", input).await?;
        self.can_restore().await
    }
}

/// Writes etcd's binaries in a backup's archive to the `tar` at `packed`; `None` if the archive has none.
async fn repack(
    archive: PathBuf,
    version: Version,
    packed: PathBuf,
) -> io::Result<Option<ArchiveKind>> {
    let work = move || {
        let directory = tempfile::tempdir()?;
        let kind = unpack(File::open(archive)?, directory.path(), &version.to_string())?;
        Ok(pack(directory.path(), File::create(packed)?)?.then_some(kind))
    };
    tokio::task::spawn_blocking(work).await.map_err(io::Error::other)?
}

fn unusable(what: &str, error: &io::Error) -> ModuleError {
    ModuleError::Failed(format!(
        "cannot unpack etcd's binaries on this machine ({what}): {error}; set TMPDIR to a directory with free space"
    ))
}

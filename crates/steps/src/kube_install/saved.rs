//! Prepares a host for the binaries of a backup: installs their packages, and adds the accounts, libraries and tools
//! that the host lacks. `restore_files` then writes the binaries that still differ.

use super::REFRESH;
use super::packages::Packages;
use super::survey::{Looked, Survey};
use crate::peer_copy::{Seen, place};
use crate::{Args, Context, ModuleError, Outcome};
use rrecover_base::quote;
use rrecover_clients::file_error;
use rrecover_probe::parts::{Parts, SAVED_PARTS};
use rrecover_ssh::{Input, files};
use rrecover_state::layout::KubeLayout;
use std::io::{self, Read as _};
use std::path::{Component, Path, PathBuf};

/// Installs what the list in a local archive of binaries names. An archive without a list changes nothing.
pub(super) async fn install(
    context: &Context,
    args: &Args,
    archive: &str,
) -> Result<Outcome, ModuleError> {
    let read = |name: &str| {
        entry(archive, &format!("{SAVED_PARTS}/{name}"))
            .map_err(|error| ModuleError::Failed(format!("cannot read `{archive}`: {error}")))
    };
    let list = read("list")?.map(|(bytes, _)| String::from_utf8_lossy(&bytes).into_owned());
    let survey = Survey(Parts { text: list.unwrap_or_default() });
    let layout = Box::<KubeLayout>::default();
    let look = || Looked::of(context, &layout, &survey, |_| false);
    let mut here = look().await?;
    let packages = Packages::install(context, args, (&survey, &here), "the backup").await?;
    if args.boolean("trial", false)? {
        return Ok(Outcome::ok("can run the software of the backup"));
    }
    if !packages.installed.is_empty() {
        here = look().await?;
    }
    let tools = survey.values("optional");
    let tools = tools.iter().map(String::as_str).filter(|path| !here.files.contains_key(*path));
    let mut added = Vec::new();
    let libraries = survey.missing_libraries(&here).into_iter();
    for path in tools.chain(libraries.filter(|path| !here.misplaced.contains(*path))) {
        let Some((bytes, mode)) = read(&format!("optional{path}"))? else { continue };
        added.push(path);
        if !context.check {
            add(context, path, bytes, mode).await?;
        }
    }
    if !context.check {
        here.prepare(context, args).await?;
        if !added.is_empty() {
            context.must("updating the cache of libraries", REFRESH).await?;
        }
    }
    let would = if context.check { "would add" } else { "added" };
    let files = (!added.is_empty()).then(|| format!("{would} {}", added.join(", ")));
    let done: Vec<String> = packages.done(context).into_iter().chain(files).collect();
    let outcome = match done.as_slice() {
        [] => Outcome::ok("needs no packages"),
        done => Outcome::changed(done.join("; ")),
    };
    Ok(outcome
        .with("notes", packages.notes)
        .with("packages", packages.installed)
        .with("sockets", survey.values("socket"))
        .with("holders", survey.values("holder"))
        .with("balancers", survey.values("balancer")))
}

/// Writes a file that the host lacks, with its directory.
async fn add(context: &Context, path: &str, bytes: Vec<u8>, mode: u32) -> Result<(), ModuleError> {
    context
        .must("creating a directory", format!("mkdir -p -- \"$(dirname -- {})\"", quote(path)))
        .await?;
    let place = place(context, path, &Seen::of_root(&format!("{:04o}", mode & 0o777))).await?;
    let (run_as, input) = (context.run_as.clone(), Input::Bytes(bytes.into()));
    let written = files::upload(&*context.connection, run_as, input, &place, context.deadline);
    written.await.map(drop).map_err(file_error)
}

/// Returns the content and mode of a file in a tar archive, following a hard link; `None` if there is no such file.
fn entry(archive: &str, name: &str) -> io::Result<Option<(Vec<u8>, u32)>> {
    // A library's path can contain `..`, which the names in an archive do not.
    let mut path = PathBuf::new();
    for part in Path::new(name).components() {
        match part {
            Component::ParentDir => drop(path.pop()),
            _ => path.push(part),
        }
    }
    for found in tar::Archive::new(std::fs::File::open(archive)?).entries_with_seek()? {
        let mut found = found?;
        if found.path()? != path {
            continue;
        }
        if let Some(target) = found.link_name()?.filter(|target| *target != path) {
            return entry(archive, &target.to_string_lossy());
        }
        let mut bytes = Vec::new();
        found.read_to_end(&mut bytes)?;
        return Ok(Some((bytes, found.header().mode()?)));
    }
    Ok(None)
}

//! `restore_files`: restores the files of a backup to their original paths.

mod kept;
mod own;
mod readdress;

pub(super) use kept::KeptFiles;
pub use kept::kept_files_that_differ;
pub(super) use own::HostAddresses;

use super::host_script::{HostScript, run_directory};
use super::source::Source;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use readdress::{Moves, Origin};
use rrecover_clients::common_script;
use rrecover_clients::etcdctl;
use rrecover_ssh::Input;
use rrecover_state::distribution::Distribution;
use rrecover_state::distribution::kubespray::defaults::READ_BY;
use rrecover_state::layout::Layout;
use std::path::{Path, PathBuf};

pub(super) struct RestoreFiles;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("src"),
    Parameter::optional("sha256"),
    Parameter::optional("only"),
    Parameter::optional("except"),
    Parameter::optional("addresses"),
    Parameter::optional("ca_keys"),
    Parameter::optional("remote_dir"),
];

/// Defines the shell functions that move containerd's databases and images aside, and back.
pub(crate) const RUNTIME: &str =
    concat!(include_str!("../../../shell/src/containers.sh"), include_str!("runtime.sh"));
/// Defines the shell function `archive` for [`UNPACK`] so that the archive is read from standard input.
const FROM_INPUT: &str = "archive() { cat; }";
const UNPACK: &str = include_str!("unpack.sh");
const RESTORE: &str =
    concat!(include_str!("../peer_copy/architecture.sh"), include_str!("restore.sh"));

#[async_trait]
impl Module for RestoreFiles {
    signature!("restore_files", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let src = args.text("src").ok().flatten().unwrap_or_default();
        vec![format!("tar -x, from `{src}`")]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let src = PathBuf::from(args.required_text("src")?);
        if !src.is_file() {
            let src = src.display();
            return Err(ModuleError::Failed(format!(
                "there is no archive `{src}` on this machine"
            )));
        }
        whole(&src, args)?;
        let unpack = settings(context, args)?.then(FROM_INPUT).then(UNPACK);
        let output = restore(context, args, (unpack, Input::File(src)), Origin::Backup).await?;
        // Only now: etcd's configuration may have been missing.
        let layout = etcdctl::layout(context, args).await?;
        Ok(outcome(&output, context, &layout, ["restore", "restored"]))
    }
}

/// Returns a read-only script that reads an archive from its standard input, and prints the lines of
/// [`kept_files_that_differ`] for the files that `restore_files` would restore.
pub fn saved_files_that_differ(only: &[String], except: &[&str]) -> String {
    let script = checking().set("only", &only.join("\n")).set("except", &except.join("\n"));
    script.then(FROM_INPUT).then(UNPACK).then(RESTORE).text().to_owned()
}

/// Starts a script that changes nothing.
fn checking() -> HostScript {
    common_script().set("directory", "/var/lib/rrecover/check").set("check", "yes")
}

/// Unpacks the archive, replaces any changed addresses, and installs the files. Returns the output of `restore.sh`.
async fn restore(
    context: &Context,
    args: &Args,
    unpack: (HostScript, Input),
    origin: Origin,
) -> Result<String, ModuleError> {
    let (script, input) = match Moves::of(args)? {
        Some(moves) => {
            let script = settings(context, args)?;
            (script.set("work", &moves.apply(context, unpack, origin).await?), Input::Empty)
        }
        None => unpack,
    };
    let script = script.then(RESTORE);
    Ok(script.run_with(context, "installing files", "tar -x", input).await?.stdout_text())
}

/// Builds the result from the output of `restore.sh`. `verb` holds the present and past tense for the message.
fn outcome(text: &str, context: &Context, layout: &Layout, verb: [&str; 2]) -> Outcome {
    let said = |word: &str| -> Vec<&str> {
        text.lines().filter_map(|line| line.strip_prefix(word)).collect()
    };
    let files = said("file ");
    let count =
        if files.len() == 1 { "1 file".to_owned() } else { format!("{} files", files.len()) };
    let msg = match (files.is_empty(), context.check) {
        (true, _) => "all files are unchanged".to_owned(),
        (false, true) => format!("would {} {count}", verb[0]),
        (false, false) => format!("{} {count}", verb[1]),
    };
    let msg = match said("kept ").as_slice() {
        [] => msg,
        kept => format!("{msg}; /usr is read-only, so these were left out: {}", kept.join(", ")),
    };
    let unread = [&files[..], &said("before ")].concat();
    // Not among `services`: exported playbooks restart those, and wait for quorum only if one is called `etcd`.
    let of_member = unread.iter().any(|file| layout.is_read_by_member(file));
    let etcd_units = of_member.then_some(layout.unit.as_str()).into_iter();
    let events = unread.contains(&"/etc/etcd-events.env").then_some("etcd-events");
    Outcome { changed: !files.is_empty(), ..Outcome::ok(msg) }
        .with("units", said("unit "))
        .with("services", readers(&unread))
        .with("etcd_units", etcd_units.chain(events).collect::<Vec<_>>())
        .with("unread", unread)
        .with("files", files)
}

/// Refuses an archive whose checksum differs from the argument `sha256`, if that is given.
fn whole(src: &Path, args: &Args) -> Result<(), ModuleError> {
    let Some(saved) = args.text("sha256")? else { return Ok(()) };
    if Source::File(src.to_owned()).digests()?.sha256 == saved {
        return Ok(());
    }
    Err(ModuleError::Refused {
        reason: format!("`{}` does not match the backup", src.display()),
        hint: "fetch the backup again".to_owned(),
    })
}

fn settings(context: &Context, args: &Args) -> Result<HostScript, ModuleError> {
    Ok(common_script()
        .set("directory", &run_directory(context, args)?)
        .set("check", if context.check { "yes" } else { "no" })
        .set("only", &args.words("only")?.join("\n"))
        .set("except", &args.words("except")?.join("\n")))
}

/// Returns the distinct services that read these files. Static pods are omitted, because the kubelet restarts them.
fn readers(files: &[&str]) -> Vec<String> {
    let mut services: Vec<String> = Vec::new();
    for file in files {
        let below = |place: &str| {
            file.strip_prefix(place).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let readers = READ_BY.into_iter().chain(Distribution::all(|one| one.read_by));
        let readers = readers.filter(|(place, _)| below(place)).map(|(_, one)| one);
        let unit = file.strip_prefix("/etc/systemd/system/");
        let unit = unit.and_then(|unit| unit.split_once(".service")).map(|(unit, _)| unit);
        let named = file.strip_prefix("/etc/sysconfig/");
        let named = named.filter(|file| {
            Distribution::all(|one| one.sysconfig).any(|name| file.starts_with(name))
        });
        for service in readers.chain(unit).chain(named) {
            if !services.iter().any(|known| known == service) {
                services.push(service.to_owned());
            }
        }
    }
    services
}

#[cfg(test)]
mod tests;

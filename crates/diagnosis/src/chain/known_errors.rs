//! Adds a remedy to the errors that rrecover knows. An unknown error is shown too, with the command for the whole log.

use super::clocks::RENEW;
use super::finding::{Fault, on_hosts};
use crate::remedy::Remedy;
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::facts::{Listener, NOT_ADMITTED};
use rrecover_state::kube::service::{AT_MEMORY_LIMIT, HOST_OUT_OF_MEMORY};
use std::net::IpAddr;

/// What an error says about the links before the process that logged it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// The error would occur even if all earlier links held.
    Own,
    /// A broken earlier link may explain the error.
    Any,
}

/// Part of the error with which the kubelet refuses swap.
pub(super) const SWAP: &str = "with swap on";
/// Lower-case parts of the errors with which a pod exits while the API or etcd is down.
pub(super) const NO_API: [&str; 3] = ["leader", "connection refused", "deadline exceeded"];
/// What precedes the name of a flag that a process does not know.
const UNKNOWN_FLAG: [&str; 2] = ["unknown flag", "flag provided but not defined"];
/// The kubelet's reasons for not having an image, in lower case.
const NO_IMAGE: [&str; 5] =
    ["errimagepull", "imagepullbackoff", "errimageneverpull", "invalidimagename", "failed to pull"];

/// Lower-case parts of error messages, the most specific first, each with the advice and an optional command.
#[rustfmt::skip]
const KNOWN: &[(&[&str], Origin, &str, &str)] = &[
    (&[SWAP], Origin::Own,
        "remove the swap entry from /etc/fstab on WHO, and turn swap off", "rrecover exec -b HOSTS -- swapoff -a"),
    (&["cannot assign requested address"], Origin::Any,
        "give WHO the old IP address back; or put the new address in the inventory, and move the cluster to it",
        "rrecover play change-addresses"),
    (&["address already in use"], Origin::Own,
        "find the process that uses the port on WHO, and stop it", "rrecover exec -b HOSTS -- ss -ltnp"),
    (&[UNKNOWN_FLAG[0], UNKNOWN_FLAG[1], "invalid argument \"", "invalid value \""], Origin::Own,
        "correct or remove that flag on WHO", ""),
    (&[NOT_ADMITTED], Origin::Any,
        "lower what that pod requests on WHO, or give the node room for it, and restart the kubelet", ""),
    (&["permission denied"], Origin::Any, "correct the owner and mode of that path on WHO", ""),
    (&["no space left"], Origin::Any, "free up disk space on WHO", ""),
    (&["read-only file system"], Origin::Any,
        "check the disk of WHO for errors, then remount it read-write", "rrecover exec -b HOSTS -- dmesg --level err"),
    // Go says "has expired or is not yet valid" of both.
    (&[" is before 2"], Origin::Any,
        "a certificate is not valid yet: check the clock of WHO; if that is right, issue the certificate again", RENEW),
    (&["certificate has expired"], Origin::Any, "renew the certificates", RENEW),
    (&NO_IMAGE, Origin::Own,
        "correct the name of that image, or make the image available on WHO", ""),
    (&[AT_MEMORY_LIMIT], Origin::Own, "raise or remove the memory limit of that process on WHO", ""),
    (&[HOST_OUT_OF_MEMORY], Origin::Any,
        "give WHO more memory, or stop what uses it", "rrecover exec -b HOSTS -- ps -eo rss,pid,comm --sort=-rss"),
    (&["(out of memory)"], Origin::Own, "free up memory on WHO, or raise the memory limit of the process", ""),
    (&["dial unix"], Origin::Any, "check that the container runtime on WHO listens on that socket", ""),
    (&["no such file"], Origin::Any, "restore that file on WHO from a backup, or correct its path", ""),
    (&["(signal kill)"], Origin::Any,
        "find out what kills it on WHO: neither the kernel nor the kubelet has recorded a reason",
        "rrecover exec -b HOSTS -- journalctl -n 100 --no-pager"),
];

/// Returns the fault of a process that fails with `error`. `log` is the command that shows its log on the host.
pub(super) fn fault(summary: &str, error: &str, log: &str) -> Fault {
    let error = error.to_lowercase();
    let known = KNOWN.iter().find(|(parts, ..)| parts.iter().any(|part| error.contains(part)));
    let mut of_servers = Distribution::all(|it| it.server.as_ref().map_or(&[], |it| it.errors));
    if let Some((_, advice)) = of_servers.find(|(part, _)| error.contains(part)) {
        return Fault { independent: true, ..Fault::new(summary, advice) };
    }
    let remedy = match known {
        Some((_, _, what, command)) => Remedy::from(*what).by(*command),
        None => on_hosts("fix that error on WHO; this shows the log", log),
    };
    let independent = known.is_some_and(|(_, origin, ..)| *origin == Origin::Own);
    Fault { independent, socket: taken_socket(&error), ..Fault::new(summary, remedy) }
}

/// Whether the kubelet cannot get the image of a container. The sandbox's image is the runtime's own.
pub(super) fn is_missing_image(error: &str) -> bool {
    NO_IMAGE[..4].iter().any(|reason| error.to_lowercase().contains(reason))
}

/// Returns the name of the flag that `error` calls unknown, without dashes.
pub(super) fn rejected_flag(error: &str) -> Option<&str> {
    let (_, rest) = UNKNOWN_FLAG.iter().find_map(|part| error.split_once(part))?;
    let mut names = rest
        .trim_start_matches([':', ' ', '-'])
        .split(|it: char| !it.is_ascii_alphanumeric() && it != '-');
    names.next().filter(|name| !name.is_empty())
}

/// Returns the address and port that `error` calls in use. See [`Listener::socket`].
fn taken_socket(error: &str) -> Option<(Option<IpAddr>, u16)> {
    Listener::socket(error.split_once(": bind: address already in use")?.0.rsplit(' ').next()?)
}

/// Returns the path of the file that keeps a process from creating a directory.
pub(super) fn file_in_the_way(error: &str) -> Option<&str> {
    Some(error.split_once(": not a directory")?.0.rsplit_once("mkdir ")?.1)
}

/// Returns the kubelet's `resolvConf` if `error` calls it missing. The kubelet opens no other file to configure a sandbox.
pub(super) fn missing_resolv_conf(error: &str) -> Option<&str> {
    // The second wording is that for a pod whose sandbox exists.
    let words = ["generate sandbox config", "GeneratePodSandboxConfig"];
    let (_, cause) = words.into_iter().find_map(|it| error.split_once(it))?;
    Some(cause.split_once(": no such file")?.0.rsplit_once("open ")?.1)
}

/// Returns the fault of a process that needs the file at `path`, which has `damage`, such as `is missing`.
pub(super) fn damaged_file(summary: &str, path: &str, damage: &str) -> Fault {
    let remedy = format!("restore {path} on WHO from a backup");
    let fault = Fault::new(summary, remedy).seen([format!("{path} {damage}")]);
    Fault { independent: true, file: Some(path.to_owned()), ..fault }
}

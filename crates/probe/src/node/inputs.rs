//! Inspects the files that services and static pods read. The content of a key never leaves the host.

use crate::collector::{Answers, Asked, Status, all};
use crate::files::describe;
use indexmap::IndexMap;
use regex::{Regex, regex};
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::facts::{EMPTY, InputFacts, MISSING, NOT_EXECUTABLE};
use rrecover_state::kube::last_ran::File;
use rrecover_state::kube::service::Service;
use std::collections::BTreeSet;

const NOT_PEM: &str = "is not a complete PEM file";
const NOT_KUBECONFIG: &str = "is not a kubeconfig";
const NOT_CONFIGURATION: &str = "is not a configuration file";
const NOT_PROGRAM: &str = "is not a program";
/// The kinds of damage, in the order in which they are reported.
const DAMAGE: [&str; 7] =
    [MISSING, EMPTY, NOT_PEM, NOT_KUBECONFIG, NOT_CONFIGURATION, NOT_PROGRAM, NOT_EXECUTABLE];

/// What a file should hold, as its name or its use shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Format {
    Pem,
    Kubeconfig,
    Object,
    Assignments,
    Mapping,
    Program,
}

impl Format {
    /// Returns a regular expression, also for `grep`, that some line of an intact file matches, and the damage if none does.
    fn check(self) -> (&'static Regex, &'static str) {
        match self {
            Self::Pem => (regex!("^-----END "), NOT_PEM),
            Self::Kubeconfig => (regex!("clusters"), NOT_KUBECONFIG),
            Self::Object => (regex!(r#""?kind"? *:"#), NOT_CONFIGURATION),
            Self::Assignments => {
                (regex!(r#"^[[:space:]]*(\[|#|(export +)?[A-Za-z0-9_."-]+ *=)"#), NOT_CONFIGURATION)
            }
            Self::Mapping => (regex!(":|^[{][}]|^#"), NOT_CONFIGURATION),
            Self::Program => (regex!("^(.ELF|#!)"), NOT_PROGRAM),
        }
    }
}

/// The files to inspect.
#[derive(Default)]
pub(crate) struct Inputs<'a> {
    pub(crate) services: Vec<&'a Service>,
    /// The files that no service reads. Their text stays on the host.
    pub(crate) others: Vec<String>,
    pub(crate) kubelet_kubeconfig: &'a str,
    pub(crate) kubelet_config: &'a str,
}

/// Returns the absolute paths in a text.
pub(crate) fn paths_in(text: &str) -> impl Iterator<Item = String> {
    let path = regex!(r#"(?m)(?:^|[=:, "'])(/[A-Za-z0-9_][A-Za-z0-9_./+@-]*)"#);
    path.captures_iter(text).map(|it| it[1].to_owned())
}

fn extension(path: &str) -> &str {
    file_name(path).rsplit_once('.').map_or("", |it| it.1)
}

/// Returns the path of the private key that belongs to a certificate or a public key.
fn key_of(path: &str) -> Option<String> {
    match path.rsplit_once('.')? {
        (stem, "crt" | "pub") => Some(format!("{stem}.key")),
        (stem, "pem") => Some(format!("{stem}-key.pem")),
        _ => None,
    }
}

impl Inputs<'_> {
    fn of_services(&self) -> impl Iterator<Item = &String> {
        self.services.iter().flat_map(|it| it.needs.iter().chain(&it.reads))
    }

    fn paths(&self) -> BTreeSet<&str> {
        let helpers = self.services.iter().flat_map(|it| &it.helpers);
        let all = self.of_services().chain(helpers).chain(&self.others);
        all.map(String::as_str).filter(|it| it.starts_with('/')).collect()
    }

    fn format(&self, path: &str) -> Option<Format> {
        let kubeconfigs = ["admin.conf", "controller-manager.conf", "scheduler.conf"];
        let mut binaries =
            self.services.iter().flat_map(|it| it.needs.iter().take(1).chain(&it.helpers));
        Some(match extension(path) {
            "crt" | "key" | "pem" | "pub" => Format::Pem,
            _ if path == self.kubelet_kubeconfig || kubeconfigs.contains(&file_name(path)) => {
                Format::Kubeconfig
            }
            _ if path == self.kubelet_config => Format::Object,
            "service" | "toml" | "env" => Format::Assignments,
            "conf" if path.contains(".service.d/") => Format::Assignments,
            "yaml" | "yml" => Format::Mapping,
            _ if binaries.any(|it| it == path) => Format::Program,
            _ => return None,
        })
    }

    /// Returns the damage, the time of change and the description of each file.
    pub(crate) fn inspect(&self, host: &Answers) -> Asked<InputFacts> {
        let paths = self.paths();
        let keys: Vec<String> = paths.iter().filter_map(|it| key_of(it)).collect();
        let described: BTreeSet<&str> =
            paths.iter().copied().chain(keys.iter().map(String::as_str)).collect();
        let files = all(described
            .into_iter()
            .map(|path| Ok(self.describe(host, path)?.map(|it| (path.to_owned(), it)))));
        let damaged =
            all(paths.iter().map(|path| Ok(self.damage(host, path)?.map(|it| (*path, it)))));
        let changed = all(paths.iter().map(|path| {
            Ok(host
                .status(path)?
                .filter(Status::is_file)
                .map(|it| ((*path).to_owned(), it.changed)))
        }));
        let mut damaged: Vec<_> = damaged?.into_iter().flatten().collect();
        damaged.sort_by_key(|(_, damage)| DAMAGE.iter().position(|it| it == damage));
        Ok(InputFacts {
            damaged: damaged
                .into_iter()
                .map(|(path, it)| (path.to_owned(), it.to_owned()))
                .collect(),
            changed: changed?.into_iter().flatten().collect(),
            files: files?.into_iter().flatten().collect(),
            ..InputFacts::default()
        })
    }

    /// Returns the real path of each directory among the files.
    pub(crate) fn directories(&self, host: &Answers) -> Asked<IndexMap<String, String>> {
        let real =
            |path: &str| Ok(host.real_directory(path)?.map(|it| (path.to_owned(), it.to_owned())));
        Ok(all(self.paths().into_iter().map(real))?.into_iter().flatten().collect())
    }

    fn damage(&self, host: &Answers, path: &str) -> Asked<Option<&'static str>> {
        let format = self.format(path);
        let wrong = format.map_or(Ok(None), |format| {
            // A text that is fetched anyway saves the search on the host, unless the file seems damaged.
            let is_key = extension(path) == "key" || path.ends_with("-key.pem");
            let text = if is_key { None } else { self.text(host, path)? };
            let (regex, damage) = format.check();
            let is_intact = text.is_some_and(|it| it.lines().any(|line| regex.is_match(line)))
                || host.contains(&["-aE", "-e", regex.as_str()], path)?;
            Ok((!is_intact).then_some(damage))
        });
        let is_usable =
            if format == Some(Format::Program) { host.passes("-x", path) } else { Ok(true) };
        Ok(match host.status(path)? {
            None => Some(MISSING),
            Some(status) if !status.is_file() => None,
            Some(status) if status.size == 0 => Some(EMPTY),
            Some(_) => wrong?.or((!is_usable?).then_some(NOT_EXECUTABLE)),
        })
    }

    /// Returns the text of a unit's configuration, and of other files only the public parts.
    fn text(&self, host: &Answers, path: &str) -> Asked<Option<String>> {
        match self.format(path) {
            Some(Format::Pem | Format::Kubeconfig) => host.public_text(path),
            format
                if format != Some(Format::Program) && self.of_services().any(|it| it == path) =>
            {
                host.text(path)
            }
            _ => Ok(None),
        }
    }

    /// Describes a small file.
    fn describe(&self, host: &Answers, path: &str) -> Asked<Option<File>> {
        let (text, status, digest) = (self.text(host, path), host.status(path), host.digest(path));
        let (Some(status), Some(digest)) = (status?, digest?) else { return Ok(None) };
        let text = text?.unwrap_or_default();
        let file = describe(digest.to_owned(), text.strip_suffix('\n').unwrap_or(&text));
        Ok(Some(File { written: status.written, permissions: status.permissions(), ..file }))
    }
}

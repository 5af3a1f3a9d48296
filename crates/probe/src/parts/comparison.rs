//! Finds out which parts of a reference node a host has, and which prerequisites it lacks.

use super::{Inspector, Parts};
use crate::collector::Status;
use indexmap::IndexMap;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::layout::parent;
use std::collections::{BTreeMap, BTreeSet};

/// How a host differs from a list of [`Parts`].
#[derive(Debug, Default)]
pub struct Comparison {
    /// The octal mode, the owner and the group of each listed file that the host has.
    pub permissions: BTreeMap<String, [String; 3]>,
    /// The device and inode of each binary that has several hard links.
    inodes: BTreeMap<String, String>,
    /// The listed files that belong to a read-only operating system.
    pub read_only: Vec<String>,
    /// The listed libraries that are missing.
    pub libraries: BTreeSet<String>,
    /// The listed libraries whose directory is read-only, or is missing and not relative to their binary's.
    pub misplaced: BTreeSet<String>,
    /// The version of glibc; empty if the host has another C library.
    pub glibc: String,
    /// The lines of the list that the host does not match: the `link`, `group`, `user`, `directory`, `host`, `tool`,
    /// `module` and `other` that it lacks, the `deleted` files that it has, and `swap` if that is on.
    pub unmatched: Parts,
    /// The settings that the host lacks, by their names with dots.
    pub sysctls: IndexMap<String, String>,
}

impl Comparison {
    /// Returns the first hard link to the file at `path`, unless that is `path` itself.
    pub fn first_name(&self, path: &str) -> Option<&String> {
        let inode = self.inodes.get(path)?;
        self.inodes.iter().find(|it| it.1 == inode).map(|it| it.0).filter(|it| *it != path)
    }
}

impl Inspector<'_> {
    /// Compares this host with the `parts` of another.
    pub fn compare(&self, parts: &Parts) -> Comparison {
        let glibc = self.output("getconf GNU_LIBC_VERSION").concat();
        let glibc = glibc.strip_prefix("glibc ").unwrap_or_default().to_owned();
        let mut found = Comparison { glibc, unmatched: parts.clone(), ..Comparison::default() };
        found.unmatched.retain(|word, fields| self.differs(word, fields));
        let linked =
            self.find("-L", &Vec::from_iter(parts.paths(&["program"])), "-prune -links +1");
        for path in parts.paths(&["program", "file", "own", "adapted"]) {
            // Where /usr is an image of the operating system, as on Flatcar, the host keeps its own files.
            let is_read_only = path.starts_with("/usr/") && !self.is("-w", parent(path));
            let Some(file) = self.get(self.host.status(path)).filter(Status::is_file) else {
                continue;
            };
            found.read_only.extend(is_read_only.then(|| path.to_owned()));
            found.permissions.insert(path.to_owned(), file.permissions());
            found.inodes.extend(linked.contains(&path).then(|| (path.to_owned(), file.id)));
        }
        for [path, binary] in parts.rows("library") {
            let cached = format!("\t{} (", file_name(path));
            let (exists, has_place) = (self.is("-e", path), self.has_place(path, binary));
            if !self.output("ldconfig -p").iter().any(|it| it.starts_with(&cached)) {
                found.libraries.extend((!exists).then(|| path.to_owned()));
                found.misplaced.extend((!has_place).then(|| path.to_owned()));
            }
        }
        for (word, setting) in parts.lines() {
            let Some((name, value)) = setting.split_once('=') else { continue };
            let is_lacking = match word {
                "sysctl" => self.sysctl(name).unwrap_or_default() != value,
                // A setting that is persistent on the other node must be persistent here too.
                "configured" => {
                    let exists = self.is("-e", &format!("/proc/sys/{name}"));
                    self.configured_sysctls().iter().all(|it| it != setting)
                        && (exists || name.starts_with("net/bridge/"))
                }
                _ => false,
            };
            found.sysctls.extend(is_lacking.then(|| (name.replace('/', "."), value.to_owned())));
        }
        found
    }

    /// Whether a line belongs in [`Comparison::unmatched`].
    fn differs(&self, word: &str, fields: &str) -> bool {
        let (value, more) = fields.split_once('\t').unwrap_or((fields, ""));
        let fails = |command| !value.is_empty() && !self.run(command, [value]).1;
        match word {
            "deleted" => self.is("-e", value),
            "directory" => !self.is("-d", value),
            "other" => !self.is("-e", value),
            "module" => !self.is("-d", &format!("/sys/module/{value}")),
            "link" => (self.link(value) != more) & !self.is("-e", value),
            "host" => fails("timeout 2 getent hosts"),
            "group" => fails("getent group"),
            "user" => fails("id -u"),
            "tool" => self.binary(value).is_none(),
            "swap" => self.has_swap(),
            _ => false,
        }
    }

    /// Whether a library can be written. A path that starts with its binary's directory, as bin/../lib does, is found
    /// wherever that binary is. Its directory is then created.
    fn has_place(&self, library: &str, binary: &str) -> bool {
        let is_relative = library.starts_with(&format!("{}/", parent(binary)));
        let above = library.rmatch_indices('/').map(|(at, _)| &library[..=at]);
        let above = above.take(if is_relative { usize::MAX } else { 1 });
        let above = Vec::from_iter(above.map(|it| (self.is("-d", it), self.is("-w", it))));
        above.into_iter().find(|it| it.0).is_some_and(|it| it.1)
    }
}

//! Finds what a node consists of, and the services of the API endpoint, for the steps and backups that copy them.

mod comparison;
mod description;
mod endpoint;
mod endpoint_parts;
mod extras;
mod inspector;
mod node;
mod origins;
mod remains;
mod saved_files;
mod shared_files;

#[cfg(test)]
mod tests;

pub use comparison::Comparison;
pub use endpoint::{HOLDER, endpoint_ports, upstreams};
pub use inspector::{Inspector, inspect};
pub use remains::{OWN_RULES, PINNED_LINKS, Remain};
pub use saved_files::SavedFiles;
pub(crate) use saved_files::{is_of_system, mentioned};

use indexmap::IndexSet;

/// The directory in a backup's archive of binaries with the [`Parts`] as `list`. Below `optional`, it has the libraries
/// and tools that only a host that lacks them gets.
pub const SAVED_PARTS: &str = "var/lib/rrecover/parts";

/// A list of properties of a host, as backups store it. Each line has a keyword and its fields, separated by tabs.
///
/// | keyword | fields |
/// |---|---|
/// | `program`, `file` | a path that another node needs unchanged |
/// | `own` | a file whose content names this host |
/// | `adapted` | a file of the endpoint that may name this host's addresses and interfaces |
/// | `optional` | a listed path that is copied only to a host that lacks it, because it may belong to the system |
/// | `other` | a file that no package has installed, and that does not seem to belong to the cluster |
/// | `deleted` | a configuration file of a package that this host does not have |
/// | `directory`; `link` | a directory that has to exist; a symbolic link and its target |
/// | `service`, `socket`, `timer` | a unit of the runtime, or a timer that runs kubeadm |
/// | `holder`, `balancer` | a unit that holds the virtual address, or forwards to the API servers |
/// | `serves` | a virtual address or the API servers' port: a file that names one is set up for the endpoint |
/// | `host` | a name in the endpoint's configuration, and its address in `/etc/hosts` |
/// | `group`; `user` | a name; a name and its group |
/// | `tool`, `module`, `swap` | a binary from an OS package, a loaded kernel module, or `off` |
/// | `sysctl`, `configured` | `net/ipv4/ip_forward=1`, in the kernel or in the host's own files |
/// | `address`, `name` | the kubelet's `--node-ip` and `--hostname-override` |
/// | `manager` | `apt` or `dnf` |
/// | `package` | its name, its version, `held` or `free`, and a binary that belongs to it |
/// | `library` | a shared library that is not part of glibc, and a binary that needs it |
/// | `glibc` | the newest version that a binary or library needs, and its path |
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Parts {
    /// The lines, each with a newline.
    pub text: String,
}

impl Parts {
    /// Adds a line for each value.
    pub fn add(&mut self, word: &str, values: impl IntoIterator<Item: AsRef<str>>) {
        self.text.extend(values.into_iter().map(|it| format!("{word}\t{}\n", it.as_ref())));
    }

    /// Returns the keyword and the rest of each line.
    pub fn lines(&self) -> impl Iterator<Item = (&str, &str)> {
        self.text.lines().filter_map(|line| line.split_once('\t'))
    }

    /// Keeps only the lines whose keyword and rest satisfy `is_kept`.
    pub fn retain(&mut self, is_kept: impl Fn(&str, &str) -> bool) {
        let kept = self.lines().filter(|(word, rest)| is_kept(word, rest));
        self.text = kept.flat_map(|(word, rest)| [word, "\t", rest, "\n"]).collect();
    }

    /// Returns the distinct values of the lines that start with `word`.
    pub fn values(&self, word: &str) -> Vec<String> {
        let lines = self.lines().filter(|(name, value)| *name == word && !value.is_empty());
        lines.map(|it| it.1.to_owned()).collect::<IndexSet<_>>().into_iter().collect()
    }

    /// Returns the `N` fields of each line that starts with `word`.
    pub fn rows<const N: usize>(&self, word: &str) -> impl Iterator<Item = [&str; N]> {
        let lines = self.lines().filter(move |it| it.0 == word);
        lines.filter_map(|it| it.1.split('\t').collect::<Vec<_>>().try_into().ok())
    }

    /// Returns the first field of each line that starts with one of the `words`.
    pub fn paths(&self, words: &[&str]) -> IndexSet<&str> {
        let lines = self.lines().filter(|it| words.contains(&it.0));
        lines.filter_map(|it| it.1.split('\t').next()).collect()
    }
}

/// Whether a text matches one of the shell's `case` patterns in `patterns`, which are separated by spaces.
pub(crate) fn matches_any(text: &str, patterns: &str) -> bool {
    let matches = |pattern| glob::Pattern::new(pattern).is_ok_and(|it| it.matches(text));
    patterns.split_whitespace().any(matches)
}

/// Returns a line without its comment.
fn uncommented(line: &str) -> &str {
    line.split('#').next().unwrap_or_default()
}

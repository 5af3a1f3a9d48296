//! Lets a long reader ask for all that it can in each pass, without waiting at the first pending answer.

use crate::collector::{Answers, Asked, Collector, Pending, Properties, Run};
use crate::files::decoded;
use crate::node::{binaries, processes};
use crate::{LookError, ProbeLimits};
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::kubeconfig;
use rrecover_state::kube::last_ran::flags;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::layout::KubeLayout;
use std::cell::Cell;
use std::path::Path;

/// The size from which [`Answers::text`] may have truncated a file.
const TRUNCATED: usize = 240 << 10;

/// Returns the value of `reader` on a host. A later call with the same `topic` takes one round trip if nothing has changed.
///
/// # Errors
/// The host did not answer, or not in time.
pub async fn inspect<T>(
    (connection, run_as): (&dyn Connection, Option<RunAs>),
    layout: &KubeLayout,
    topic: Option<&'static str>,
    reader: impl Fn(&Inspector<'_>) -> T,
) -> Result<T, LookError> {
    let limits = ProbeLimits::patient();
    let reader = |host: &Answers| {
        let read = || Inspector::read(host, layout, &reader);
        topic.map_or_else(read, |topic| host.as_last_time(topic, read))
    };
    Box::pin(Collector::new(connection, run_as, &limits, &layout.bin_dir).read(reader)).await
}

/// A host's answers and its layout. A pending answer reads as empty or false, and the result of that pass is discarded.
pub struct Inspector<'a> {
    pub(crate) host: &'a Answers,
    pub(crate) layout: &'a KubeLayout,
    is_pending: Cell<bool>,
}

impl<'a> Inspector<'a> {
    /// Returns the value of `reader`, unless it has used a pending answer.
    pub fn read<T>(
        host: &'a Answers,
        layout: &'a KubeLayout,
        reader: impl FnOnce(&Self) -> T,
    ) -> Asked<T> {
        let inspector = Self { host, layout, is_pending: Cell::new(false) };
        let value = reader(&inspector);
        if inspector.is_pending.get() { Err(Pending) } else { Ok(value) }
    }

    /// Returns an answer, or its default for now.
    pub(crate) fn get<T: Default>(&self, answer: Asked<T>) -> T {
        answer.inspect_err(|_| self.is_pending.set(true)).unwrap_or_default()
    }

    /// Whether a path passes `test` with this option.
    pub fn is(&self, option: &'static str, path: &str) -> bool {
        self.get(self.host.passes(option, path))
    }

    /// Returns the paths that match, and pass `test` with this option.
    pub fn passing(&self, option: &'static str, pattern: &str) -> Vec<&'a str> {
        self.get(self.host.passing(option, pattern))
    }

    /// Returns a file's text without private keys; empty if it is missing. A large file lacks all lines that look like base64.
    pub fn text(&self, path: &str) -> String {
        let text = self.get(self.host.text(path)).unwrap_or_default();
        if text.len() < TRUNCATED {
            return text;
        }
        self.lines("grep -avE ^[A-Za-z0-9+/=]*[[:cntrl:]]?$", [path]).join("\n")
    }

    /// Returns only the certificates and public keys in a file, and the public lines of a kubeconfig.
    pub fn public_text(&self, path: &str) -> Option<String> {
        self.get(self.host.public_text(path))
    }

    /// Returns each text in PEM that a `field` of the kubelet's kubeconfig names or embeds, such as `client-certificate`.
    pub fn kubelet_certificates(&self, field: &str) -> Vec<String> {
        let text = self.public_text(&self.layout.kubelet_kubeconfig).unwrap_or_default();
        let named = kubeconfig::values(&text, field).into_iter().filter_map(|path| {
            self.public_text(Path::new(&*self.layout.config_dir).join(path).to_str()?)
        });
        let embedded = kubeconfig::values(&text, &format!("{field}-data"));
        named.chain(embedded.into_iter().filter_map(decoded)).collect()
    }

    /// Whether a word from a configuration starts with a name in the root directory. Any other is no path. It may be a key
    /// in base64, which must not become an argument of a command.
    pub(crate) fn may_be_path(&self, word: &str) -> bool {
        let first = word.strip_prefix('/').and_then(|it| it.split('/').next());
        self.output("ls -A /").iter().any(|name| Some(name.as_str()) == first)
    }

    /// Whether a file has text, and no binary data.
    pub(super) fn has_text(&self, path: &str) -> bool {
        self.contains(&["-I", "."], path)
    }

    /// Whether `grep` with these arguments finds a line in a file. The line stays on the host.
    pub fn contains(&self, arguments: &[&str], path: &str) -> bool {
        self.get(self.host.contains(arguments, path))
    }

    /// Returns the properties of a systemd unit.
    pub fn unit(&self, name: &str) -> Properties<'a> {
        self.get(self.host.unit(name))
    }

    /// Whether systemd has a usable unit of this name.
    pub fn is_loaded(&self, name: &str) -> bool {
        self.unit(name).get("LoadState") == "loaded"
    }

    /// Whether a process has this name.
    pub fn runs(&self, name: &str) -> bool {
        self.named(name).next().is_some()
    }

    /// Returns the ID and the name of each process.
    pub(super) fn processes(&self) -> Vec<(u32, &'a str)> {
        self.get(processes::names(self.host))
    }

    /// Returns the IDs of the processes with this name.
    pub fn named(&self, name: &str) -> impl Iterator<Item = u32> {
        self.processes().into_iter().filter(move |it| it.1 == name).map(|it| it.0)
    }

    /// Returns the name and value of each flag of a process, including those that are repeated.
    pub fn flags(&self, pid: u32) -> Vec<(String, String)> {
        let mut words = self.get(processes::command_line(self.host, pid));
        for word in words.iter_mut().filter(|it| it.starts_with('-') && !it.starts_with("--")) {
            word.insert(0, '-');
        }
        let each = words.chunk_by(|_, next| !next.starts_with('-'));
        each.flat_map(|words| flags(words.iter().map(String::as_str))).collect()
    }

    /// Returns the path of the binary that a script would run.
    pub fn binary(&self, name: &str) -> Option<String> {
        self.get(binaries::find(self.host, self.layout, name))
    }

    /// Returns the output of a command, and whether it has succeeded. Only one that starts with `timeout` may time out.
    pub fn run(
        &self,
        start: &str,
        arguments: impl IntoIterator<Item: Into<String>>,
    ) -> (&'a [String], bool) {
        let command = Run::new(start).with(arguments);
        let command = if start.starts_with("timeout ") { command } else { command.required() };
        self.get(self.host.run(command).map(|it| (it.lines, it.has_succeeded)))
    }

    /// Returns the lines that a command prints. Spaces separate the words of `start`.
    pub fn lines(
        &self,
        start: &str,
        arguments: impl IntoIterator<Item: Into<String>>,
    ) -> &'a [String] {
        self.run(start, arguments).0
    }

    /// The same for a command without further arguments.
    pub(super) fn output(&self, command: &str) -> &'a [String] {
        self.lines(command, None::<&str>)
    }

    /// Returns the paths that `find` prints. Spaces separate the `options`, and the words of the `expression`.
    pub(super) fn find(&self, options: &str, roots: &[&str], expression: &str) -> Vec<&'a str> {
        let roots = Vec::from_iter(roots.iter().copied().filter(|it| it.starts_with('/')));
        if roots.is_empty() {
            return Vec::new();
        }
        let words = options.split_whitespace().chain(roots).chain(expression.split_whitespace());
        self.lines("find", words).iter().map(String::as_str).collect()
    }

    /// Returns the regular files at and below these paths, through links.
    pub(crate) fn files(&self, roots: &[&str]) -> Vec<&'a str> {
        self.find("-L", roots, "-type f")
    }

    /// Returns the target of a symbolic link; empty for another file.
    pub fn link(&self, path: &str) -> String {
        self.lines("readlink --", [path]).concat()
    }

    /// Returns a path without links, or the path itself if its directory is missing.
    pub fn real_path(&self, path: &str) -> String {
        self.lines("readlink -f --", [path]).first().map_or(path, |it| it).to_owned()
    }

    /// Returns the path of each mount.
    pub fn mount_points(&self) -> Vec<String> {
        let points = self.lines("cut -f 5 -d", [" ", "/proc/self/mountinfo"]).iter();
        let escapes = [(r"\040", " "), (r"\011", "\t"), (r"\012", "\n"), (r"\134", r"\")];
        points
            .map(|it| escapes.iter().fold(it.clone(), |it, (from, to)| it.replace(from, to)))
            .collect()
    }

    /// Returns the arguments of a unit's main process.
    pub(super) fn command_line(&self, unit: &str) -> Vec<String> {
        let pid = self.unit(unit).pid();
        pid.map_or_default(|pid| self.get(processes::command_line(self.host, pid)))
    }

    /// Returns the [`Self::flags`] of the running kubelet.
    pub(super) fn kubelet_flags(&self) -> Vec<(String, String)> {
        self.unit("kubelet").pid().map_or_default(|pid| self.flags(pid))
    }

    /// Returns the effective value of one of those flags; empty if it is not set.
    pub(super) fn kubelet_flag(&self, name: &str) -> String {
        self.kubelet_flags().into_iter().rfind(|it| it.0 == name).map_or_default(|it| it.1)
    }

    /// Returns the static pods. Unlike in the layout, a path that looks like a secret is not redacted.
    pub(super) fn pods(&self) -> impl Iterator<Item = PodManifest> {
        self.layout.distinct_pods().filter_map(|pod| Some(pod.spec.as_ref()?.summary()))
    }

    /// Returns the name of a static pod and a path on the host, for each that it mounts.
    pub(super) fn mounts(&self) -> Vec<(String, String)> {
        let of_pod = |pod: PodManifest| {
            let paths = pod.mounts.keys().filter_map(|it| pod.on_host(it.trim_end_matches('/')));
            Vec::from_iter(paths.map(|path| (pod.name.clone(), path)))
        };
        self.pods().flat_map(of_pod).collect()
    }

    /// Whether any swap is on.
    pub fn has_swap(&self) -> bool {
        self.text("/proc/swaps").lines().count() > 1
    }

    /// Returns the kernel's value of a setting such as `net/ipv4/ip_forward`.
    pub(super) fn sysctl(&self, name: &str) -> Option<String> {
        let text = self.get(self.host.text(&format!("/proc/sys/{name}")))?;
        text.lines().next().map(str::to_owned)
    }
}

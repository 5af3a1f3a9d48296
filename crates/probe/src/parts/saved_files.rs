//! Finds the files that the static pods, the kubelet and the runtime are configured to read, wherever they are: those that
//! a manifest or unit names, those that these name in turn, and the targets of links. A backup saves them.

use super::{Inspector, Parts, matches_any};
use crate::collector::{Collector, Log, Run};
use crate::{LookError, ProbeLimits};
use regex::regex;
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::layout::{KubeLayout, parent};
use std::collections::BTreeSet;

/// The most bytes of a file or directory that is saved.
const MOST_BYTES: u64 = 16 << 20;
/// The most entries of a directory that is saved whole.
const MOST_ENTRIES: usize = 500;

/// What belongs to the operating system or the machine, or is in the archive of binaries, with a slash at its end. It
/// must not be restored onto another host.
const NOT_OF_SITE: &str = "/proc/* /sys/* /dev/* /run/* /var/run/* /boot/* /var/log/* *.log/ */../* \
    /var/lib/rrecover* /lib*/* /bin/* /sbin/* /usr/lib*/* /usr/bin/* /usr/sbin/* /etc/ssh/* */.ssh/* \
    /etc/passwd/ /etc/group/ /etc/shadow/ /etc/machine-id/ /etc/hostname/ /etc/fstab/ /etc/localtime/ \
    /etc/*-release/ /etc/ssl/certs/ca-* /etc/pki/tls/certs/ca-* /etc/pki/ca-trust/extracted/*";

/// The directories that have state, or files of the whole system.
const NOT_WHOLE: &str = "/var/lib* /var/tmp /home/* */bin /usr/* /etc/ssl /etc/ssl/certs /etc/pki \
    /etc/pki/tls* /etc/ca-certificates /etc/systemd* /etc/default /etc /usr /var /opt /srv /mnt /tmp \
    /root /home";

/// The state of the search.
#[derive(Debug, Default)]
pub struct SavedFiles {
    /// The files, directories and links that are saved.
    pub paths: BTreeSet<String>,
    /// A description of each thing that the host needs, but that cannot be saved.
    pub unsaved: BTreeSet<String>,
    /// The entries of saved directories whose names are not UTF-8. Only the host can find them again.
    pub undecodable: BTreeSet<String>,
    /// The paths that are inspected next.
    next: BTreeSet<String>,
}

impl SavedFiles {
    /// Continues the search of [`Inspector::saved_files`], also at the `links` that are saved anyway.
    ///
    /// # Errors
    /// The host did not answer, or not in time.
    pub async fn complete(
        mut self,
        (connection, run_as): (&dyn Connection, Option<RunAs>),
        layout: &KubeLayout,
        links: impl Iterator<Item = &str>,
    ) -> Result<Self, LookError> {
        let (limits, mut seen) = (ProbeLimits::patient(), BTreeSet::new());
        let mut collector = Collector::new(connection, run_as, &limits, &layout.bin_dir);
        self.next.extend(links.map(str::to_owned));
        while !self.next.is_empty() {
            let level = |host: &Inspector<'_>| {
                let mut found = Self::default();
                for path in self.next.iter().filter(|it| host.is_configuration(it)) {
                    host.visit(path, &mut found);
                }
                found
            };
            let mut found = collector.read(|host| Inspector::read(host, layout, level)).await?;
            seen.append(&mut self.next);
            self.next = &found.next - &seen;
            self.paths.append(&mut found.paths);
            self.unsaved.append(&mut found.unsaved);
            self.undecodable.append(&mut found.undecodable);
        }
        Ok(self)
    }
}

impl Inspector<'_> {
    /// Returns the start of the search.
    pub fn saved_files(&self) -> SavedFiles {
        let (layout, mut found) = (self.layout, SavedFiles::default());
        found.next.extend(self.with_endpoint(Parts::default(), false).values("adapted"));
        let units =
            ["kubelet", "containerd", "crio", "docker", "cri-docker"].map(|it| self.unit(it));
        if self.is("-d", &layout.manifest_dir) {
            let kubeadm = format!("{}/kubeadm-config.yaml", layout.config_dir);
            let usual =
                ["/etc/containerd", "/etc/crio", "/etc/containers", "/etc/docker/daemon.json"];
            let own = [&layout.manifest_dir, &layout.kubelet_config, &layout.kubelet_kubeconfig];
            let own = own.into_iter().chain([&layout.runtime_config]).map(|it| it.value.clone());
            found.next.extend(own.chain([kubeadm]).chain(usual.map(str::to_owned)));
            found.next.extend(self.inputs_of_pods());
            found.next.extend(units.iter().flat_map(|it| it.lines()).flat_map(|it| mentioned(it)));
        }
        let cas = [format!("{}/ca", layout.kube_cert_dir), format!("{}/pki/ca", layout.config_dir)];
        let ca = cas.iter().find(|it| self.is("-f", &format!("{it}.crt")));
        let ca =
            ca.filter(|it| !layout.api_manifest.is_empty() && !self.is("-f", &format!("{it}.key")));
        found.unsaved.extend(ca.map(|it| format!("the key of {it}.crt, which is not on the host")));
        found
    }

    /// Returns the services' environment files, the script that renews certificates, and the scripts and configuration
    /// that a new node would get from this one. Each may have wildcards.
    pub fn node_files(&self) -> Vec<String> {
        let units = ["kubelet", "containerd", "crio", "docker"].map(|it| self.unit(it));
        let environment = units.iter().flat_map(|it| it.environment_files()).map(|it| it.0);
        let environment = environment.filter(|it| !it.starts_with("/run/"));
        let (mut extras, is_node) = (self.extras(false), self.is("-d", &self.layout.config_dir));
        // Binaries are in another archive.
        extras.retain(|word, path| is_node && (word != "file" || path.starts_with("/etc/")));
        let all = environment.chain(self.unit("k8s-certs-renew").binary());
        all.chain(extras.paths(&["own", "link", "file"])).map(str::to_owned).collect()
    }

    /// Returns the environment files, the unit file and the drop-ins of a unit, except those in /run.
    pub fn unit_files(&self, name: &str) -> Vec<String> {
        let unit = Some(name).filter(|it| !it.is_empty()).map_or_default(|it| self.unit(it));
        let files = unit.environment_files().map(|it| it.0).chain(unit.fragment());
        files
            .chain(unit.drop_ins())
            .filter(|it| !it.starts_with("/run/"))
            .map(str::to_owned)
            .collect()
    }

    /// Returns the manifests, and the files that their flags name.
    fn inputs_of_pods(&self) -> impl Iterator<Item = String> {
        self.layout.pods.iter().flat_map(|pod| pod.inputs_on_host().chain([pod.path.clone()]))
    }

    /// Whether a path is the site's configuration.
    fn is_configuration(&self, path: &str) -> bool {
        if self.inputs_of_pods().any(|it| it == path) {
            return true;
        }
        let log_of = |pod: &PodManifest| pod.on_host(pod.flags.get("audit-log-path")?);
        let is_log = self.layout.pods.iter().filter_map(log_of).any(|log| {
            let stem = log.rsplit_once('.').map_or(&*log, |it| it.0);
            format!("{path}.").starts_with(&format!("{log}."))
                || path.starts_with(&format!("{stem}-20"))
        });
        if is_log || !self.may_be_path(path) || is_of_system(path) {
            return false;
        }
        let is_binary = self.is("-f", path) & self.is("-x", path) & !self.has_text(path);
        !is_binary || self.get(self.host.bytes(path, 2)).iter().any(|it| it.1 == b"#!")
    }

    /// Adds a path if it is saved, and what it leads to.
    fn visit(&self, path: &str, found: &mut SavedFiles) {
        let [is_link, is_directory] = ["-L", "-d"].map(|it| self.is(it, path));
        let (has_text, real) =
            (self.has_text(path), self.get(self.host.real_directory(parent(path))));
        let Some(file) = self.get(self.host.status(path)) else { return };
        let entries = if is_directory { self.small_directory(path) } else { Some(Vec::new()) };
        let Some(entries) = entries else { return };
        if is_link {
            // In one step, as a restored host would read it, and in the end.
            found.next.insert(resolved(parent(path), &self.link(path)));
            found.next.extend(self.lines("readlink -f --", [path]).iter().cloned());
        } else if is_directory {
            let is_undecodable = |it: &&String| it.contains(char::REPLACEMENT_CHARACTER);
            found.undecodable.extend(entries.iter().filter(is_undecodable).cloned());
            found.next.extend(entries);
        } else if !file.is_file() {
            return;
        } else if file.size > MOST_BYTES {
            found.unsaved.insert(format!("{path}, which is larger than 16 MiB"));
            return;
        } else {
            found.next.extend(real.map(|it| resolved(it, file_name(path))));
            // A script may name any file.
            let text = has_text.then(|| self.text(path)).filter(|it| !it.starts_with("#!"));
            let text = text.unwrap_or_default();
            found.next.extend(mentioned(&text));
            if text.contains("EncryptionConfig") && regex!(r#"(?m)^[^#\n]*kms"?:"#).is_match(&text)
            {
                let loss = "without it, no restore can read the Secrets";
                found.unsaved.insert(format!("the KMS that {path} names: {loss}"));
            }
        }
        found.paths.insert(path.to_owned());
    }

    /// Returns the entries of a directory that is saved whole: it is small, and has neither state nor files of the system.
    fn small_directory(&self, path: &str) -> Option<Vec<String>> {
        if matches_any(path, NOT_WHOLE) && !matches_any(path, "/usr/local/etc/* /var/lib/*.d") {
            return None;
        }
        let (start, first) = (format!("{path}/"), MOST_ENTRIES + 1);
        let listing = Run::new("find").with([&start]).log(Log { first, ..Log::ALL });
        let all = self.get(self.host.run(listing).map(|it| it.lines));
        let has_state = all.iter().any(|it| matches_any(it, "*/member */pods *.wal *.db"));
        if all.is_empty() || all.len() > MOST_ENTRIES || has_state {
            return None;
        }
        let size: u64 = self.lines("du -sk", [&start]).first()?.split('\t').next()?.parse().ok()?;
        let names =
            all.iter().filter_map(|it| Some(it.strip_prefix(&start)?.trim_start_matches('/')));
        let names = names.filter(|it| !it.is_empty() && !it.contains('/'));
        (size << 10 <= MOST_BYTES).then(|| names.map(|it| format!("{start}{it}")).collect())
    }
}

/// Returns what may be absolute paths in a text, except in comments. Of a pattern, it returns the directory.
pub(crate) fn mentioned(text: &str) -> impl Iterator<Item = String> {
    // A character such as `:` may end a path, or be part of it.
    let forms = [
        regex!(r#"(?:^|[=:,\[ "'])-?(/\w[\w./+@-]*)"#),
        regex!(r#"(?:^|[=:,\[ "'])-?(/\w[^\s"',;*\]]*)"#),
    ];
    let lines = text.lines().filter(|it| !it.trim_start().starts_with('#'));
    let paths =
        lines.flat_map(move |line| forms.into_iter().flat_map(move |it| it.captures_iter(line)));
    paths.map(|it| regex!(r"/(\.?/)*").replace_all(it[1].trim_end_matches('/'), "/").into_owned())
}

/// Whether a path belongs to the operating system or the machine, or is in the archive of binaries.
pub(crate) fn is_of_system(path: &str) -> bool {
    matches_any(&format!("{path}/"), NOT_OF_SITE)
}

/// Returns the path that `target` means in a directory, without following links.
fn resolved(directory: &str, target: &str) -> String {
    let start = if target.starts_with('/') { "" } else { directory };
    start.split('/').chain(target.split('/')).fold(String::new(), |path, name| match name {
        "" | "." => path,
        ".." => parent(&path).to_owned(),
        _ => format!("{path}/{name}"),
    })
}

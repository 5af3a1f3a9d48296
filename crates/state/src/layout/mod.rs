//! Determines how etcd and Kubernetes are set up on one host.
//!
//! [`Layout::of`] combines the facts from `probe::layout` with the inventory. The host's values take precedence.
//! The part for Kubernetes is in `kube::layout`.

mod configuration;
mod facts;
mod installation;

pub use super::directory::parent;
pub use super::kube::layout::{KubeLayout, Located, Origin, Sources, documents, unit_variables};
pub use configuration::{Configuration, start_command, variable_of_flag};
pub use facts::{Facts, File, UnitFacts};
pub use installation::{Installation, KEPT_BINARIES, STOPPED_MANIFEST};

use super::directory::usable;
use super::kube::last_ran::secrets::shown_value;
use super::kube::paths::KubePaths;
use super::paths::EtcdPaths;
use crate::kube::manifest::PodManifest;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize, Serializer};
use std::borrow::Cow;

pub const ETCD_BINARIES: [&str; 3] = ["etcd", "etcdctl", "etcdutl"];
/// The binaries whose paths a [`Layout`] records.
pub const BINARIES: [&str; 6] = ["etcd", "etcdctl", "etcdutl", "kubectl", "kubeadm", "kubelet"];

/// The paths and configuration of etcd and Kubernetes on one host. Playbooks read it as `cluster.layout[HOST]`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Layout {
    /// The processor's architecture, as `uname -m` prints it; empty if the host was not probed.
    pub architecture: String,
    /// The source address of the host's default route.
    pub address: Option<String>,
    /// The paths of the installed binaries, by name.
    pub binaries: IndexMap<String, String>,
    /// The systemd unit that runs etcd, or would run it once installed.
    pub unit: String,
    /// The user that the unit runs etcd as; `None` is root.
    pub user: Option<String>,
    /// Whether the unit starts a container.
    pub in_container: bool,
    /// etcd's data directory.
    pub data_dir: String,
    /// etcd's write-ahead log directory; `None` if the log is at its default path in the data directory.
    pub wal_dir: Option<String>,
    /// etcd's certificate directory.
    pub cert_dir: String,
    /// The path of the etcd CA's private key.
    pub ca_key: Option<String>,
    /// The files that configure a member under systemd: unit, drop-ins, environment files, wrapper script and
    /// configuration file.
    pub files: Vec<String>,
    /// The file among `files` that lists the members.
    pub members_file: String,
    /// The values that `files` set, by variable name. Omits passwords and discovery URLs, which may embed a password.
    /// In JSON, a value that is not known to be harmless is redacted.
    #[serde(serialize_with = "without_secrets")]
    pub settings: IndexMap<String, Setting>,
    /// One message for each value on which the inventory and the host disagree.
    pub disagreements: Vec<String>,
    /// Where Kubernetes is; `None` if it was not probed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kubernetes: Option<Box<KubeLayout>>,
    /// What runs etcd. Playbooks do not see it.
    #[serde(skip)]
    pub installation: Box<Installation>,
}

/// One value of etcd's configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Setting {
    /// The value that etcd gets at its next start.
    pub value: String,
    /// The place that sets the value, as `FILE:LINE`.
    pub source: String,
}

fn without_secrets<S: Serializer>(
    all: &IndexMap<String, Setting>,
    to: S,
) -> Result<S::Ok, S::Error> {
    to.collect_map(all.iter().map(|(name, it)| {
        (name, Setting { value: shown_value(name, &it.value).to_owned(), ..it.clone() })
    }))
}

impl Layout {
    /// Returns the layout of a host that was not probed, from the inventory's paths.
    pub fn declared(paths: &EtcdPaths) -> Self {
        Self {
            unit: paths.unit.clone(),
            data_dir: paths.data_dir.clone(),
            cert_dir: paths.cert_dir.clone(),
            members_file: paths.env_file.clone(),
            installation: Box::new(Installation::declared(paths)),
            ..Self::default()
        }
    }

    /// Derives the layout from a host's configuration, falling back to the inventory's `declared` paths.
    pub fn of(configuration: &Configuration, declared: &EtcdPaths) -> Self {
        let facts = configuration.facts();
        let mut layout = Self {
            architecture: facts.architecture.clone(),
            address: facts.address.clone(),
            binaries: facts.binaries.clone(),
            ..Self::declared(declared)
        };
        let of_server = facts.of_server.clone().map(|it| it.map(|path| usable(Some(path))));
        if let Some([Some(data_dir), Some(cert_dir)]) = of_server {
            let members_file = format!("{data_dir}/config");
            return Self { data_dir, cert_dir, members_file, ..layout };
        }
        if !configuration.is_member() {
            layout.kubernetes.clone_from(&facts.kubernetes);
            let paths = layout.pod().map_or_default(PodManifest::etcd_paths);
            let path = |key: &str| paths.get(key).cloned();
            layout.take_data(path("ETCD_DATA_DIR"), path("ETCD_WAL_DIR"));
            return layout;
        }
        for (name, path) in siblings(configuration) {
            if facts.files.contains_key(&path) {
                layout.binaries.insert(name.to_owned(), path);
            }
        }
        configuration.unit().unwrap_or(&declared.unit).clone_into(&mut layout.unit);
        layout.user = configuration.user().filter(|user| *user != "root").map(str::to_owned);
        layout.in_container = configuration.in_container();
        layout.files = configuration.files().map(|(path, _)| path.clone()).collect();
        configuration
            .members_file()
            .unwrap_or(&declared.env_file)
            .clone_into(&mut layout.members_file);
        layout.settings = settings(configuration);
        if !layout.in_container {
            layout.take_directories(configuration);
        }
        layout
    }

    /// Returns the layout of Kubernetes: as it was probed, or else as the inventory's paths suggest.
    pub fn kubernetes_or(&self, declared: &EtcdPaths) -> Cow<'_, KubeLayout> {
        self.kubernetes.as_deref().map_or_else(|| Cow::Owned(declared.into()), Cow::Borrowed)
    }

    /// The directory of the binary that a unit runs as a member, unless that is in a container.
    pub fn etcd_bin_dir(&self) -> Option<&str> {
        self.binaries
            .get("etcd")
            .filter(|_| self.has_member() && !self.in_container)
            .map(|it| parent(it))
    }

    /// The manifest of etcd's static pod, also if it was moved aside.
    pub fn pod(&self) -> Option<&PodManifest> {
        self.kubernetes.as_ref()?.etcd_pod.as_ref()
    }

    /// Returns the settings of etcd's static pod by variable name, with paths as they are on the host, without secrets.
    pub fn pod_settings(&self) -> IndexMap<String, String> {
        let Some(pod) = self.pod().and_then(|pod| Some(pod.spec.as_ref()?.summary())) else {
            return IndexMap::new();
        };
        let all =
            pod.etcd_settings().map(|(key, value)| (key, value.clone())).chain(pod.etcd_paths());
        all.filter(|(key, value)| is_shown(key) && !value.is_empty()).collect()
    }

    /// Returns the settings of the host's member by variable name, whether a unit or a static pod runs it.
    pub fn member_settings(&self) -> IndexMap<String, String> {
        if !self.has_member() {
            return self.pod_settings();
        }
        self.settings.iter().map(|(key, it)| (key.clone(), it.value.clone())).collect()
    }

    /// Returns the path at which the kubelet runs etcd's manifest.
    pub fn manifest(&self, declared: &EtcdPaths) -> String {
        let Some(kube) = self.kubernetes.as_ref() else { return declared.manifest.clone() };
        let in_place = self
            .pod()
            .map(|pod| pod.path.clone())
            .filter(|path| parent(path) == kube.manifest_dir.value);
        in_place.unwrap_or_else(|| format!("{}/etcd.yaml", kube.manifest_dir))
    }

    fn take_data(&mut self, data: Option<String>, wal: Option<String>) {
        if let Some(found) = usable(data) {
            self.data_dir = found;
        }
        let usual = format!("{}/member/wal", self.data_dir);
        self.wal_dir = usable(wal).filter(|path| *path != usual);
    }

    fn take_directories(&mut self, configuration: &Configuration) {
        self.take_data(configuration.data_dir(), configuration.path("ETCD_WAL_DIR"));
        let certificate = configuration.path("ETCD_PEER_CERT_FILE");
        let certificate = certificate.or_else(|| configuration.path("ETCD_CERT_FILE"));
        let elsewhere =
            certificate.filter(|path| !path.starts_with(&format!("{}/", self.cert_dir)));
        if let Some(found) = usable(elsewhere.map(|path| parent(&path).to_owned())) {
            self.cert_dir = found;
        }
    }

    /// Records where the inventory disagrees with the host. `variable` returns this host's value from the inventory.
    pub fn compare(&mut self, variable: impl Fn(&str) -> Option<String>) {
        let source = |key: &str| self.settings.get(key).map(|setting| &setting.source);
        let found = [
            ("etcd_unit", &self.unit, self.files.first()),
            ("etcd_data_dir", &self.data_dir, source("ETCD_DATA_DIR")),
            ("etcd_cert_dir", &self.cert_dir, source("ETCD_PEER_CERT_FILE")),
        ];
        let differs = |(name, found, source): (&str, &String, Option<&String>)| {
            let declared = variable(name).filter(|it| it.trim_end_matches('/') != found)?;
            let source = source.map_or_default(|source| format!(" ({source})"));
            Some(format!(
                "the inventory has `{name}: {declared}`, but rrecover uses `{found}`{source}, like etcd"
            ))
        };
        let found = found.into_iter().filter(|_| self.has_member());
        self.disagreements = found.filter_map(differs).collect();
    }

    /// Fills in whatever the probe did not find with the inventory's paths.
    #[must_use]
    pub fn or_declared(mut self, declared: &EtcdPaths) -> Self {
        if self.unit.is_empty() {
            self = Self {
                binaries: self.binaries,
                kubernetes: self.kubernetes,
                ..Self::declared(declared)
            };
        }
        for name in BINARIES {
            let usual = || format!("{}/{name}", declared.bin_dir);
            self.binaries.entry(name.to_owned()).or_insert_with(usual);
        }
        self.ca_key.get_or_insert_with(|| format!("{}/ca-key.pem", self.cert_dir));
        self
    }

    /// Whether this host has the configuration of a systemd-managed etcd member.
    pub fn has_member(&self) -> bool {
        !self.settings.is_empty()
    }

    /// Whether `file` is one of the member's configuration files, or in its certificate directory.
    pub fn is_read_by_member(&self, file: &str) -> bool {
        let is_certificate = file.starts_with(&format!("{}/", self.cert_dir));
        self.has_member() && (is_certificate || self.files.iter().any(|own| own == file))
    }

    /// The paths of the server and peer certificates in etcd's configuration.
    pub fn certificates(&self) -> impl Iterator<Item = &str> {
        ["ETCD_CERT_FILE", "ETCD_PEER_CERT_FILE"].into_iter().filter_map(|key| self.setting(key))
    }

    pub fn setting(&self, key: &str) -> Option<&str> {
        self.settings.get(key).map(|setting| setting.value.as_str())
    }
}

/// Returns the files that the probe still has to fetch for [`Layout::of`].
pub fn files_needed(configuration: &Configuration) -> Vec<String> {
    let siblings = siblings(configuration).into_iter().map(|(_, path)| path);
    configuration.missing().cloned().chain(siblings).collect()
}

/// Returns the paths of etcd's binaries in the directory of the unit's `etcd`; empty if that is the `etcd` in `PATH`.
fn siblings(configuration: &Configuration) -> Vec<(&'static str, String)> {
    let in_path = configuration.facts().binaries.get("etcd").map(String::as_str);
    let Some(etcd) = configuration.binary().filter(|etcd| Some(*etcd) != in_path) else {
        return Vec::new();
    };
    ETCD_BINARIES.iter().map(|name| (*name, format!("{}/{name}", parent(etcd)))).collect()
}

fn settings(configuration: &Configuration) -> IndexMap<String, Setting> {
    let keys = configuration.keys().into_iter();
    let setting = |key: String| {
        let is_path = key.ends_with("_FILE") || key.ends_with("_DIR");
        let value =
            if is_path { configuration.path(&key)? } else { configuration.get(&key)?.to_owned() };
        let source = configuration.source(&key)?;
        Some((key, Setting { value, source }))
    };
    keys.filter(|key| is_shown(key)).filter_map(setting).collect()
}

/// Whether a variable is a setting of etcd that cannot hold a password.
pub fn is_shown(key: &str) -> bool {
    key.starts_with("ETCD_") && !key.contains("PASSWORD") && !key.starts_with("ETCD_DISCOVERY")
}

impl From<&EtcdPaths> for KubeLayout {
    /// Returns as much of the declared layout as etcd's static pod depends on.
    fn from(etcd: &EtcdPaths) -> Self {
        let [manifest_dir, cert_dir] =
            [&etcd.manifest, &etcd.pod_cert_dir].map(|path| parent(path).to_owned());
        Self::declared(&KubePaths { manifest_dir, cert_dir, ..KubePaths::default() }, &etcd.bin_dir)
    }
}

//! Builds the shell code that probes and steps start with: a layout as variables, and the functions that locate etcd.

use crate::distribution::kubespray::defaults;
use crate::distribution::shell;
use crate::env_file::EnvFile;
use crate::layout::{KubeLayout, Layout, parent};
use crate::paths::{Deployment, EtcdPaths};
use rrecover_base::quote;

/// The shell script that finds etcd's configuration, certificates, binaries and state on a host. It writes nothing.
const ON_HOST: &str = include_str!("on_host.sh");

/// Defines the shell functions that supply etcd's binaries where they are only in an image.
const ETCD_BINARIES: &str = include_str!("etcd_binaries.sh");

/// Defines the shell functions `find_image` and `copy_from_image`, which ask the container runtime.
pub const IMAGE: &str = include_str!("image.sh");

/// Defines the shell functions `ca_key_of` and `certificate_of`, which find a CA's key and matching certificate.
pub const CA: &str = include_str!("ca.sh");

/// Defines the shell function `is_main_process`, which recognizes the process that a container was started with.
pub const MAIN_PROCESS: &str = include_str!("main_process.sh");

/// Sets `PATH` and the runtime's socket from the layout's variables, as far as these are set.
pub const PREAMBLE: &str = include_str!("preamble.sh");

/// Returns the shell code that sets these variables.
pub fn variables(all: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    all.iter()
        .flat_map(|(name, value)| [format!("{}=", name.as_ref()), quote(value.as_ref()) + "\n"])
        .collect()
}

impl KubeLayout {
    /// Returns the start of a script: [the layout's variables](Self::variables), and the preamble.
    pub fn script(&self) -> String {
        variables(&self.variables()) + PREAMBLE
    }
}

impl EtcdPaths {
    /// Returns a shell script that locates etcd at the inventory's paths. `host` is the host's inventory name.
    pub fn script(&self, host: &str) -> String {
        Layout::declared(self).script(self, host)
    }
}

impl Layout {
    /// Returns a shell script that locates etcd using this layout. `host` is the host's inventory name. Code appended
    /// to the script may use `setting NAME`, `$unit`, `$cert_dir` and `$wal_dir`.
    pub fn script(&self, declared: &EtcdPaths, host: &str) -> String {
        let mut settings = EnvFile::default();
        for (key, setting) in &self.settings {
            settings.set(key, &setting.value);
        }
        let kube = self.kubernetes.clone().unwrap_or_else(|| Box::new(declared.into()));
        let of_pod = self.pod_settings();
        let pod_ca =
            self.pod().and_then(|pod| pod.etcd_paths().swap_remove("ETCD_TRUSTED_CA_FILE"));
        let pod_cert_dir =
            pod_ca.as_ref().and_then(|ca| ca.strip_suffix("/ca.crt")).map(str::to_owned);
        let etcd = self.binaries.get("etcd").filter(|_| self.has_member() && !self.in_container);
        let is_embedded = declared.deployment == Some(Deployment::Embedded);
        let inputs = [
            ("deployment", declared.deployment.map_or("", Deployment::name)),
            ("unit", &self.unit),
            ("env_file", if is_embedded { &self.members_file } else { &declared.env_file }),
            ("cert_dir", &self.cert_dir),
            ("manifest", &self.manifest(declared)),
            (
                "pod_cert_dir",
                &pod_cert_dir.unwrap_or_else(|| format!("{}/etcd", kube.kube_cert_dir)),
            ),
            (
                "pod_settings",
                &of_pod.iter().flat_map(|(key, value)| [key, "=", value, "\n"]).collect::<String>(),
            ),
            ("pod_image", self.pod().map_or("", |pod| &pod.image)),
            ("image_bin_dir", defaults::BIN_DIR),
            ("usual_url", &format!("https://127.0.0.1:{}", defaults::ETCD_CLIENT_PORT)),
            ("host", host),
            ("instance", &declared.unit),
            ("client_cert_dir", &declared.cert_dir),
            ("configured", &settings.render()),
            ("configured_by", &self.files.join(" ")),
            ("configured_data", &self.data_dir),
            ("wal_dir", self.wal_dir.as_deref().unwrap_or_default()),
            ("etcd_bin_dir", etcd.map_or("", |path| parent(path))),
        ];
        kube.script() + &variables(&inputs) + &shell::etcd() + CA + ON_HOST + IMAGE + ETCD_BINARIES
    }
}

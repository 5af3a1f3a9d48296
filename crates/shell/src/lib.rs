//! Builds the shell code that probes and steps start with: a layout as variables, and the functions that locate etcd.

pub mod adapt;
mod registry;

pub use registry::Scripts;

use rrecover_base::quote;
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::env_file::EnvFile;
use rrecover_state::layout::{KubeLayout, Layout, parent};
use rrecover_state::paths::{Deployment, EtcdPaths};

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

/// Returns the start of a script: [the layout's variables](KubeLayout::variables), and the preamble.
pub fn for_kubernetes(layout: &KubeLayout) -> String {
    variables(&layout.variables()) + PREAMBLE
}

/// Returns a shell script that locates etcd at the inventory's paths. `host` is the host's inventory name.
pub fn for_declared_etcd(paths: &EtcdPaths, host: &str) -> String {
    for_etcd(&Layout::declared(paths), paths, host)
}

/// Returns a shell script that locates etcd using its layout. `host` is the host's inventory name. Code appended
/// to the script may use `setting NAME`, `$unit`, `$cert_dir` and `$wal_dir`.
pub fn for_etcd(layout: &Layout, declared: &EtcdPaths, host: &str) -> String {
    let mut settings = EnvFile::default();
    for (key, setting) in &layout.settings {
        settings.set(key, &setting.value);
    }
    let kube = layout.kubernetes.clone().unwrap_or_else(|| Box::new(declared.into()));
    let of_pod = layout.pod_settings();
    let pod_ca = layout.pod().and_then(|pod| pod.etcd_paths().swap_remove("ETCD_TRUSTED_CA_FILE"));
    let pod_cert_dir = pod_ca.as_ref().and_then(|ca| ca.strip_suffix("/ca.crt")).map(str::to_owned);
    let etcd = layout.binaries.get("etcd").filter(|_| layout.has_member() && !layout.in_container);
    let is_embedded = declared.deployment == Some(Deployment::Embedded);
    let inputs = [
        ("deployment", declared.deployment.map_or("", Deployment::name)),
        ("unit", &layout.unit),
        ("env_file", if is_embedded { &layout.members_file } else { &declared.env_file }),
        ("cert_dir", &layout.cert_dir),
        ("manifest", &layout.manifest(declared)),
        ("pod_cert_dir", &pod_cert_dir.unwrap_or_else(|| format!("{}/etcd", kube.kube_cert_dir))),
        (
            "pod_settings",
            &of_pod.iter().flat_map(|(key, value)| [key, "=", value, "\n"]).collect::<String>(),
        ),
        ("pod_image", layout.pod().map_or("", |pod| &pod.image)),
        ("image_bin_dir", defaults::BIN_DIR),
        ("usual_url", &format!("https://127.0.0.1:{}", defaults::ETCD_CLIENT_PORT)),
        ("host", host),
        ("instance", &declared.unit),
        ("client_cert_dir", &declared.cert_dir),
        ("configured", &settings.render()),
        ("configured_by", &layout.files.join(" ")),
        ("configured_data", &layout.data_dir),
        ("wal_dir", layout.wal_dir.as_deref().unwrap_or_default()),
        ("etcd_bin_dir", etcd.map_or("", |path| parent(path))),
    ];
    for_kubernetes(&kube)
        + &variables(&inputs)
        + &adapt::etcd()
        + CA
        + ON_HOST
        + IMAGE
        + ETCD_BINARIES
}

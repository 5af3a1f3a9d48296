//! Builds the shell code that steps start with: a layout as variables, and the functions that they share.

pub mod adapt;
mod registry;

pub use registry::Scripts;

use rrecover_base::quote;
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::env_file::EnvFile;
use rrecover_state::layout::{KEPT_BINARIES, KubeLayout, Layout};
use rrecover_state::paths::{Deployment, EtcdPaths};

/// Defines the shell functions that follow etcd's process, manifest and binaries. It writes nothing.
const ON_HOST: &str = include_str!("on_host.sh");

/// Defines the shell functions that supply etcd's binaries where they are only in an image.
const ETCD_BINARIES: &str = include_str!("etcd_binaries.sh");

/// Defines the shell functions `find_image` and `copy_from_image`, which ask the container runtime.
pub const IMAGE: &str = include_str!("image.sh");

/// Defines the shell functions `ca_key_of` and `certificate_of`, which find a CA's key and matching certificate.
pub const CA: &str = include_str!("ca.sh");

/// Defines the shell function `is_main_process`, which recognizes the process that a container was started with.
pub const MAIN_PROCESS: &str = include_str!("main_process.sh");

/// Defines the shell function `request`, which asks the host's API server with curl.
pub const REQUEST: &str = include_str!("request.sh");

/// Defines the shell functions that stop containers. Those for a server need the `server_*` variables.
pub const CONTAINERS: &str = include_str!("containers.sh");

/// Defines the shell functions that every script may use, such as `fail`, `refuse` and `rewrite`.
pub const COMMON: &str = concat!(include_str!("common.sh"), include_str!("kubeconfig.sh"));

/// [`COMMON`], and then sets `PATH` and the runtime's socket from the layout's variables, as far as these are set.
pub const PREAMBLE: &str =
    concat!(include_str!("common.sh"), include_str!("kubeconfig.sh"), include_str!("preamble.sh"));

/// Returns the shell code that sets these variables.
pub fn variables(all: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    all.iter()
        .flat_map(|(name, value)| [format!("{}=", name.as_ref()), quote(value.as_ref()) + "\n"])
        .collect()
}

/// Returns the `sed` script that replaces a text. Neither has a line break.
pub fn substitution(old: &str, new: &str) -> String {
    let escaped = |text: &str, special: &str| -> String {
        text.chars()
            .flat_map(|it| special.contains(it).then_some('\\').into_iter().chain([it]))
            .collect()
    };
    format!("s#{}#{}#\n", escaped(old, r"\.*[^$#"), escaped(new, r"\&#"))
}

/// Returns the start of a script: [the layout's variables](KubeLayout::variables), and the preamble.
pub fn for_kubernetes(layout: &KubeLayout) -> String {
    variables(&layout.variables()) + PREAMBLE
}

/// Returns the start of a script that works with etcd. `host` is the host's inventory name. Code appended to it may use
/// `setting NAME`, `find_client_certificate`, the functions of `on_host.sh`, and these variables, which are named after
/// the fields of [`Layout`] and its [`Installation`](rrecover_state::layout::Installation).
pub fn for_etcd(layout: &Layout, declared: &EtcdPaths, host: &str) -> String {
    let etcd = &*layout.installation;
    let settings = etcd.settings.as_ref().map_or_default(EnvFile::pairs).into_iter();
    let settings: String = settings
        .flat_map(|(key, value)| {
            ["\t".to_owned(), key, "=".to_owned(), value.replace(['\t', ' '], "")]
        })
        .collect();
    let flag = |is_set, word| if is_set { word } else { "" };
    let inputs = [
        ("deployment", etcd.deployment.map_or("", Deployment::name)),
        ("pod", flag(etcd.is_pod, "pod")),
        ("has_operator", flag(etcd.has_operator, "yes")),
        ("unit", &etcd.unit),
        ("instance", &etcd.instance),
        ("server_etcd_unit", &etcd.own_unit),
        ("kubelet_unit", &etcd.kubelet_unit),
        ("env_file", &etcd.env_file),
        ("configured_by", &layout.files.join(" ")),
        ("etcd_settings", &settings),
        ("manifest", &etcd.manifest),
        ("stopped_manifest", &etcd.stopped_manifest),
        ("pod_logs", &if etcd.logs_as_pod() { etcd.pod_logs.join(" ") } else { String::new() }),
        ("cert_dir", &layout.cert_dir),
        ("pod_cert_dir", &etcd.pod_cert_dir),
        ("configured_data", &layout.data_dir),
        ("wal_dir", layout.wal_dir.as_deref().unwrap_or_default()),
        ("etcd_bin_dir", layout.etcd_bin_dir().unwrap_or_default()),
        ("etcd_image", &etcd.image),
        ("image", etcd.own_image()),
        ("image_version", etcd.image_version()),
        ("image_bin_dir", defaults::BIN_DIR),
        ("kept_programs", KEPT_BINARIES),
        ("usual_url", &format!("https://127.0.0.1:{}", defaults::ETCD_CLIENT_PORT)),
        ("host", host),
    ];
    for_kubernetes(&layout.kubernetes_or(declared))
        + &variables(&inputs)
        + &client_certificate(layout)
        + CA
        + ON_HOST
        + IMAGE
        + ETCD_BINARIES
}

/// Defines `find_client_certificate`, which sets `client_ca`, `client_certificate` and `client_key` to the first files
/// that exist by then.
fn client_certificate(layout: &Layout) -> String {
    let etcd = &layout.installation;
    // A server that is starting has yet to write the configuration that names these.
    let of_server = ["server-ca.crt", "server-client.crt", "server-client.key"]
        .map(|it| format!("{}/{it}", layout.cert_dir));
    let candidates = etcd.clients.iter().chain(etcd.is(Deployment::Embedded).then_some(&of_server));
    let attempts = candidates
        .map(|paths| format!("usable {} || ", paths.each_ref().map(|it| quote(it)).join(" ")));
    format!("find_client_certificate() {{ {}false; }}\n", attempts.collect::<String>())
}

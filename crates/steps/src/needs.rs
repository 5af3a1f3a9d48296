//! Declares what each step needs on a host, so that a plan can be refused before its first change.
//!
//! Free space and etcd's binaries are checked earlier, during planning, when another host can still be chosen. A
//! step must not require what an earlier step may supply, such as the `kubeadm` that `kube_install` copies. Otherwise a
//! recovery that would work is refused.

use rrecover_probe::parts::Inspector;
use serde_json::{Map, Value};

/// A prerequisite that a step has on a host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// A binary in `PATH`.
    Binary(&'static str),
    /// A file that must exist, because a step copies it from this host.
    File(String),
    /// Permission to create a file that does not exist yet.
    Creatable(String),
    /// Permission to replace a file, or the target of a symbolic link.
    Replaceable(String),
    RunDirectory,
    /// Permission to rename the data directory and its write-ahead log.
    MovableData,
    CertificateDirectory,
    /// etcd must have a configuration, and its files must be replaceable.
    Configuration,
    /// etcd's systemd unit must exist and not be masked.
    Unit,
    /// Permission to write the Kubernetes and kubelet configuration.
    NodeDirectories,
    /// An administrator's kubeconfig, on a control plane that has only the controller manager's.
    Administrator,
    /// kubeadm and a writable certificate directory, required only if certificates expire within this many days.
    KubeadmRenewal(u64),
    /// This host must have the peer node's tools and kernel modules, no swap if the peer has none, and permission to create copied files.
    LikeNode {
        peer: String,
        /// Whether only Docker is copied from the peer.
        docker: bool,
    },
    /// The files that all control planes share must exist on this peer, because they are copied from it.
    SharedFiles {
        peer: String,
        /// Whether certificates are signed outside the cluster, so that CAs need no key.
        external: bool,
    },
    /// Reports a peer's unpackaged files that this host will not get. This only causes a note, not a refusal.
    Uncopied {
        peer: String,
        /// Whether this host becomes a worker.
        worker: bool,
    },
}

/// Lists a step's prerequisites, each with its host (`None` is the task's host). Pass empty `args` if none are known.
pub fn needs(module: &str, args: &Map<String, Value>) -> Vec<(Option<String>, Need)> {
    use Need::{Binary, CertificateDirectory, Configuration, MovableData, RunDirectory};
    let text = |name: &str| args.get(name).and_then(Value::as_str);
    let is = |name: &str| args.get(name) == Some(&Value::Bool(true));
    let keys = |name: &str| keys_of(args, name);
    let own = match module {
        "etcd_binaries" => vec![Binary("tar"), RunDirectory],
        "etcd_config" => vec![Configuration, RunDirectory],
        "etcd_restore" => vec![MovableData, RunDirectory],
        "etcd_service" if text("state") == Some("started") => vec![Need::Unit],
        "etcd_snapshot" => vec![Binary("awk"), Binary("cksum"), RunDirectory],
        "kube_certificates" if text("state") == Some("renewed") => {
            let days = args.get("days").map(|days| days.to_string().trim_matches('"').parse());
            let renewal = Need::KubeadmRenewal(days.and_then(Result::ok).unwrap_or(0));
            vec![Binary("openssl"), RunDirectory, renewal]
        }
        "certificate_renewal" => {
            let files =
                list_of(args, "paths").into_iter().map(|path| Need::Replaceable(path.to_owned()));
            files.chain([Binary("awk"), RunDirectory]).collect()
        }
        "cross_sign" => {
            let dest = text("dest").map(|path| Need::Creatable(path.to_owned()));
            dest.into_iter().chain([Binary("openssl")]).collect()
        }
        "kube_install" => Vec::from_iter(text("from").map(str::to_owned).map(|peer| {
            if is("extras") {
                return Need::Uncopied { peer, worker: is("proxy") };
            }
            Need::LikeNode { peer, docker: is("docker") }
        })),
        "kubeadm" if text("state") == Some("joined") => {
            let peer = text("api_host").filter(|_| is("control_plane"));
            let external = text("signing_dir").is_some_and(|directory| !directory.is_empty())
                || !keys("signers").is_empty();
            let shared = peer.map(|peer| Need::SharedFiles { peer: peer.to_owned(), external });
            shared.into_iter().chain([Need::NodeDirectories, RunDirectory]).collect()
        }
        "pki" if text("action") != Some("forget") => vec![Binary("openssl"), CertificateDirectory],
        "restore_files" | "kept_files" | "host_addresses" => {
            let openssl = keys("addresses").first().map(|_| Binary("openssl"));
            openssl.into_iter().chain([Binary("awk"), Binary("tar"), RunDirectory]).collect()
        }
        _ => Vec::new(),
    };
    let mut needs: Vec<_> = own.into_iter().map(|need| (None, need)).collect();
    needs.extend(administrator(module, args));
    let signers = keys("authorities").into_iter().chain(text("ca_host"));
    needs.extend(signers.map(|host| (Some(host.to_owned()), Binary("openssl"))));
    for (from, path) in copied(module, args) {
        needs.extend(from.map(|from| (Some(from.to_owned()), Need::File(path.to_owned()))));
        needs.push((None, Need::Creatable(path.to_owned())));
    }
    needs
}

/// Returns the paths of the files that a task must copy, each after its host unless it is in a backup.
fn copied<'a>(module: &str, args: &'a Map<String, Value>) -> Vec<(Option<&'a str>, &'a str)> {
    let is_given = |name: &str| args.get(name).is_some_and(Value::is_string);
    match (module, args.get("from")) {
        ("ca_key", Some(from)) => {
            let host = from["host"].as_str().filter(|_| from["archive"].is_null());
            Vec::from_iter(from["key"].as_str().map(|path| (host, path)))
        }
        ("peer_copy", Some(Value::String(from))) if !is_given("src") => {
            let is_optional = |path: &&str| {
                args.get("optional") == Some(&Value::Bool(true))
                    || list_of(args, "optional").contains(path)
            };
            let paths = list_of(args, "path").into_iter().filter(|path| !is_optional(path));
            paths.map(|path| (Some(from.as_str()), path)).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the strings of an argument that is a list, or a single one.
fn list_of<'a>(args: &'a Map<String, Value>, name: &str) -> Vec<&'a str> {
    match args.get(name) {
        Some(Value::Array(items)) => items.iter().filter_map(Value::as_str).collect(),
        other => Vec::from_iter(other.and_then(Value::as_str)),
    }
}

/// Returns the keys of an argument that is a map.
fn keys_of<'a>(args: &'a Map<String, Value>, name: &str) -> Vec<&'a str> {
    let map = args.get(name).and_then(Value::as_object);
    map.into_iter().flat_map(Map::keys).map(String::as_str).collect()
}

/// Returns the need of a step that adds or deletes a node, on the host that runs kubectl for it.
fn administrator(module: &str, args: &Map<String, Value>) -> Option<(Option<String>, Need)> {
    let text = |name: &str| args.get(name).and_then(Value::as_str);
    let writes =
        matches!((module, text("state")?), ("kubeadm", "joined") | ("kube_node", "absent"));
    (writes && text("kubeconfig").is_none())
        .then(|| (text("api_host").map(str::to_owned), Need::Administrator))
}

impl Need {
    /// Returns the peer that this need depends on.
    pub fn peer(&self) -> Option<&str> {
        match self {
            Self::LikeNode { peer, .. }
            | Self::SharedFiles { peer, .. }
            | Self::Uncopied { peer, .. } => Some(peer),
            _ => None,
        }
    }

    /// Returns what the check of this need has to know of that peer. If the peer is not ready yet, it is `None`, and the check
    /// is left to the step itself.
    pub fn survey(&self, peer: &Inspector<'_>) -> Option<String> {
        match *self {
            Self::LikeNode { docker: true, .. } => Some(peer.runtime("docker").text),
            Self::LikeNode { .. } => Some(peer.node(false)?.text),
            Self::SharedFiles { external, .. } => {
                let mut missing = peer.shared_files(external);
                missing.retain(|path| !peer.is("-f", path));
                peer.can_share_files().then(|| Vec::from_iter(missing).join("\n"))
            }
            Self::Uncopied { worker, .. } => {
                let (node, extras) = (peer.node(worker), peer.extras(worker));
                let mut copied = peer.with_endpoint(extras.clone(), worker);
                copied.text += &node?.text;
                let mut others = extras.values("other");
                others.retain(|path| copied.lines().all(|it| it.0 == "other" || it.1 != path));
                Some(others.join("\n"))
            }
            _ => None,
        }
    }
}

//! What each step needs on a host, so that a plan can be refused before its first change.
//!
//! Free space and etcd's own binaries are part of the decision, which can choose another host for them.

use crate::cluster::layout::parent;
use crate::transport::quote;
use serde_json::{Map, Value};

/// Something that a step needs on a host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Need {
    /// A binary in `PATH`.
    Binary(&'static str),
    /// A file that is copied from this host.
    File(String),
    /// The right to create a file that is not there yet.
    Creatable(String),
    /// The right to write to the run's directory.
    RunDirectory,
    /// The right to rename the data directory, and its write-ahead log.
    MovableData,
    /// The right to write certificates.
    CertificateDirectory,
    /// A configuration of etcd, in files that can be replaced.
    Configuration,
    /// A unit that can be started.
    Unit,
}

/// The needs of a step on the task's host, and on other hosts by name. `args` are empty if they are not known yet.
pub(crate) fn needs(module: &str, args: &Map<String, Value>) -> Vec<(Option<String>, Need)> {
    use Need::{Binary, CertificateDirectory, Configuration, MovableData, RunDirectory};
    let text = |name: &str| args.get(name).and_then(Value::as_str);
    let own = match module {
        "etcd_config" => vec![Configuration, RunDirectory],
        "etcd_restore" => vec![MovableData, RunDirectory],
        "etcd_service" if text("state") == Some("started") => vec![Need::Unit],
        "etcd_snapshot" => vec![Binary("awk"), Binary("cksum"), RunDirectory],
        "kube_certificates" | "certificate_renewal" => vec![Binary("openssl")],
        "pki" if text("action") != Some("forget") => vec![Binary("openssl"), CertificateDirectory],
        "restore_files" => vec![Binary("tar"), RunDirectory],
        _ => Vec::new(),
    };
    let mut needs: Vec<_> = own.into_iter().map(|need| (None, need)).collect();
    needs.extend(text("ca_host").map(|host| (Some(host.to_owned()), Binary("openssl"))));
    if let ("peer_copy", Some(from), None) = (module, text("from"), text("src")) {
        let list = |name: &str| match args.get(name) {
            Some(Value::Array(paths)) => paths.iter().filter_map(Value::as_str).collect(),
            _ => Vec::from_iter(text(name)),
        };
        let is_optional = |path: &&str| {
            args.get("optional") == Some(&Value::Bool(true)) || list("optional").contains(path)
        };
        for path in list("path").into_iter().filter(|path| !is_optional(path)) {
            needs.push((Some(from.to_owned()), Need::File(path.to_owned())));
            needs.push((None, Need::Creatable(path.to_owned())));
        }
    }
    needs
}

impl Need {
    /// A line of shell that prints what is missing. It follows `needs.sh`.
    pub(crate) fn check(&self) -> String {
        match self {
            Self::Binary(name) => format!("need_binary {name}"),
            Self::File(path) => format!("need_file {}", quote(path)),
            Self::Creatable(path) => {
                format!("[ -e {} ] || need_writable {}", quote(path), quote(parent(path)))
            }
            Self::RunDirectory => "need_writable /var/lib/rrecover".to_owned(),
            Self::MovableData => "need_movable_data".to_owned(),
            Self::CertificateDirectory => "need_writable \"$cert_dir\"".to_owned(),
            Self::Configuration => "need_configuration".to_owned(),
            Self::Unit => "need_unit".to_owned(),
        }
    }
}

/// Shell that defines the functions of [`Need::check`]. It follows a layout's script.
pub(crate) const CHECKS: &str = include_str!("needs.sh");

//! Resolves the paths and the API port of Kubernetes on a host from inventory variables.

use crate::directory::{PathError, checked};
use crate::distribution::kubespray::defaults;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The directories and the API server port that the inventory declares for one host. The host's layout overrides them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubePaths {
    /// The Kubernetes configuration directory, `kube_config_dir`.
    pub config_dir: String,
    /// The static pod manifest directory, `kube_manifest_dir`.
    pub manifest_dir: String,
    /// The certificate directory, `kube_cert_dir`. If it does not exist, kubeadm's default `pki` directory is used.
    pub cert_dir: String,
    /// The API server's port, `kube_apiserver_port`.
    pub port: u16,
}

/// An invalid value in a variable for a Kubernetes path or port.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KubePathError {
    /// A directory variable is invalid.
    #[error(transparent)]
    Directory(#[from] PathError),
    /// `kube_apiserver_port` is not a port number.
    #[error("`kube_apiserver_port` must be a port, not `{0}`")]
    Port(String),
}

impl Default for KubePaths {
    fn default() -> Self {
        Self::below(defaults::CONFIG_DIR)
    }
}

impl KubePaths {
    /// Returns the defaults for a configuration directory.
    pub(crate) fn below(config_dir: &str) -> Self {
        Self {
            config_dir: config_dir.to_owned(),
            manifest_dir: format!("{config_dir}/manifests"),
            cert_dir: format!("{config_dir}/ssl"),
            port: defaults::API_PORT,
        }
    }

    /// The variables that [`KubePaths::from_variables`] reads.
    pub const VARIABLES: [&str; 4] =
        ["kube_config_dir", "kube_manifest_dir", "kube_cert_dir", "kube_apiserver_port"];

    /// Reads the paths from a host's variables, with Kubespray's defaults for the rest. `variable` returns the rendered
    /// value of a variable, or `None` if it is undefined.
    pub fn from_variables(variable: impl Fn(&str) -> Option<Value>) -> Result<Self, KubePathError> {
        let directory = |name: &'static str, default: &str| match variable(name) {
            None | Some(Value::Null) => Ok(default.to_owned()),
            Some(Value::String(text)) => checked(name, &text),
            Some(other) => Err(PathError { variable: name, value: other.to_string() }),
        };
        let default = Self::below(&directory("kube_config_dir", &Self::default().config_dir)?);
        let port = match variable("kube_apiserver_port") {
            None | Some(Value::Null) => Some(default.port),
            Some(Value::String(text)) => text.parse().ok(),
            Some(other) => other.as_u64().and_then(|number| u16::try_from(number).ok()),
        };
        Ok(Self {
            manifest_dir: directory("kube_manifest_dir", &default.manifest_dir)?,
            cert_dir: directory("kube_cert_dir", &default.cert_dir)?,
            config_dir: default.config_dir,
            port: port.ok_or_else(|| {
                let value = variable("kube_apiserver_port").unwrap_or_default();
                KubePathError::Port(value.to_string())
            })?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn with(name: &'static str, value: &Value) -> Result<KubePaths, KubePathError> {
        KubePaths::from_variables(|wanted| (wanted == name).then(|| value.clone()))
    }

    #[test]
    fn without_variables_kubesprays_defaults_hold() {
        let paths = KubePaths::from_variables(|_| None).unwrap();
        assert_eq!(paths, KubePaths::default());
        assert_eq!(paths.cert_dir, "/etc/kubernetes/ssl");
    }

    #[test]
    fn the_other_directories_follow_the_first() {
        let paths = with("kube_config_dir", &json!("/k")).unwrap();
        assert_eq!(
            (paths.manifest_dir.as_str(), paths.cert_dir.as_str()),
            ("/k/manifests", "/k/ssl")
        );
        assert_eq!(with("kube_cert_dir", &json!("/c")).unwrap().cert_dir, "/c");
    }

    #[test]
    fn a_port_is_a_number_or_its_text() {
        assert_eq!(with("kube_apiserver_port", &json!(8443)).unwrap().port, 8443);
        assert_eq!(with("kube_apiserver_port", &json!("8443")).unwrap().port, 8443);
        for wrong in [json!("https"), json!(70_000), json!([1])] {
            let error = with("kube_apiserver_port", &wrong).unwrap_err();
            assert!(matches!(error, KubePathError::Port(_)), "{error}");
        }
    }
}

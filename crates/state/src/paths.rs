//! Resolves etcd's paths on a host, for every kind of deployment.

pub use super::directory::PathError;
use super::directory::checked;
use super::kube::paths::KubePaths;
pub use crate::distribution::Deployment;
use crate::distribution::kubespray::defaults;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The paths of etcd's files on one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdPaths {
    /// The data directory, `etcd_data_dir`.
    pub data_dir: String,
    /// The unit's environment file.
    pub env_file: String,
    /// The certificate directory, `etcd_cert_dir`.
    pub cert_dir: String,
    /// `bin_dir`: the directory that is searched for binaries before `PATH`.
    pub bin_dir: String,
    /// The systemd unit.
    pub unit: String,
    /// The static pod manifest of stacked etcd: `etcd.yaml` in `kube_manifest_dir`.
    pub manifest: String,
    /// The certificate directory of stacked etcd: `etcd` in `kube_cert_dir`.
    pub pod_cert_dir: String,
    /// How etcd is deployed, from `etcd_deployment_type`. If `None`, the probe detects the deployment.
    pub deployment: Option<Deployment>,
}

/// Returns the path of a systemd unit's environment file.
pub fn env_file(unit: &str) -> String {
    format!("/etc/{unit}.env")
}

impl Default for EtcdPaths {
    fn default() -> Self {
        Self::of_unit("etcd")
    }
}

impl EtcdPaths {
    /// Returns Kubespray's default paths, which derive from the unit's name.
    fn of_unit(unit: &str) -> Self {
        let kube = KubePaths::default();
        Self {
            data_dir: format!("/var/lib/{unit}"),
            env_file: env_file(unit),
            cert_dir: "/etc/ssl/etcd/ssl".to_owned(),
            bin_dir: defaults::BIN_DIR.to_owned(),
            unit: unit.to_owned(),
            manifest: format!("{}/etcd.yaml", kube.manifest_dir),
            pod_cert_dir: format!("{}/etcd", kube.cert_dir),
            deployment: None,
        }
    }

    /// The variables that [`EtcdPaths::from_variables`] reads, in addition to those of [`KubePaths`].
    pub const VARIABLES: [&str; 6] = [
        "etcd_unit",
        "etcd_env_file",
        "etcd_data_dir",
        "etcd_cert_dir",
        "bin_dir",
        "etcd_deployment_type",
    ];

    /// Reads the paths from a host's variables, with Kubespray's defaults for the rest. `variable` returns the rendered
    /// value of a variable, or `None` if it is undefined.
    ///
    /// # Errors
    /// Fails for a value that is not a directory in which files can safely be read and moved.
    pub fn from_variables(
        variable: impl Fn(&str) -> Option<Value>,
        kube: &KubePaths,
    ) -> Result<Self, PathError> {
        let directory = |name: &'static str, default: String| match variable(name) {
            None | Some(Value::Null) => Ok(default),
            Some(Value::String(text)) => checked(name, &text),
            Some(other) => Err(PathError { variable: name, value: other.to_string() }),
        };
        let unit = variable("etcd_unit");
        let default =
            unit.as_ref().and_then(Value::as_str).map_or_else(Self::default, Self::of_unit);
        Ok(Self {
            data_dir: directory("etcd_data_dir", default.data_dir)?,
            cert_dir: directory("etcd_cert_dir", default.cert_dir)?,
            bin_dir: directory("bin_dir", default.bin_dir)?,
            env_file: directory("etcd_env_file", default.env_file)?,
            unit: default.unit,
            manifest: format!("{}/etcd.yaml", kube.manifest_dir),
            pod_cert_dir: format!("{}/etcd", kube.cert_dir),
            deployment: variable("etcd_deployment_type")
                .and_then(|value| value.as_str().and_then(Deployment::named)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(name: &'static str, value: &str) -> Result<EtcdPaths, PathError> {
        let value = Value::String(value.to_owned());
        let variable = |wanted: &str| (wanted == name).then(|| value.clone());
        EtcdPaths::from_variables(variable, &KubePaths::default())
    }

    #[test]
    fn without_variables_kubesprays_defaults_hold() {
        let paths = EtcdPaths::from_variables(|_| None, &KubePaths::default()).unwrap();
        assert_eq!(paths, EtcdPaths::default());
    }

    #[test]
    fn rendered_variables_win_and_lose_trailing_slashes() {
        assert_eq!(with("etcd_data_dir", "/data/etcd/").unwrap().data_dir, "/data/etcd");
        assert_eq!(with("etcd_cert_dir", "/c").unwrap().cert_dir, "/c");
        assert_eq!(with("bin_dir", "/opt/bin").unwrap().bin_dir, "/opt/bin");
    }

    #[test]
    fn paths_that_could_hit_everything_are_refused() {
        for value in ["", "/", "//", "var/lib/etcd", "/var/*", "/a/../b", "/a\nb", "/a[0]"] {
            let error = with("etcd_data_dir", value).unwrap_err();
            assert_eq!(error.variable, "etcd_data_dir", "{value}");
        }
    }

    #[test]
    fn a_value_that_is_no_text_is_refused() {
        let yes = |_: &str| Some(Value::Bool(true));
        assert!(EtcdPaths::from_variables(yes, &KubePaths::default()).is_err());
    }
}

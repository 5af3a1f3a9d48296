//! Parses the desired kubeadm configuration from a task's arguments, and computes the resulting changes.

use super::{Change, Map, edit};
use crate::args::{whole_number, wrong};
use crate::host_script::given;
use crate::{Args, ModuleError};
use rrecover_base::url::Url;
use rrecover_clients::kubectl::node_name;
use rrecover_state::kube::endpoint::control_plane_endpoint;
use serde_json::Value;

/// The API server argument that names the separate etcd for events.
const OVERRIDES: &str = "etcd-servers-overrides";

/// The desired values. `None` or an empty list leaves a value unchanged.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct WantedConfig {
    pub(super) etcd_endpoints: Option<Vec<String>>,
    /// The value of the API servers' `--etcd-servers-overrides`.
    pub(super) etcd_overrides: Option<String>,
    /// The value of stacked etcd's `--quota-backend-bytes`.
    pub(super) etcd_quota: Option<u64>,
    pub(super) forget_nodes: Vec<String>,
    pub(super) control_plane_endpoint: Option<String>,
    /// The `controlPlaneEndpoint` for a configuration that has none.
    pub(super) default_endpoint: Option<String>,
    pub(super) cluster_info_server: Option<String>,
}

impl WantedConfig {
    pub(super) fn read(args: &Args) -> Result<Self, ModuleError> {
        let mut endpoints = Vec::new();
        for endpoint in texts(args, "etcd_endpoints")? {
            let endpoint = url("etcd_endpoints", endpoint)?;
            if !endpoints.contains(&endpoint) {
                endpoints.push(endpoint);
            }
        }
        let names = texts(args, "forget_nodes")?.into_iter();
        let server = given(args, "cluster_info_server")?;
        let control_plane = given(args, "control_plane_endpoint")?;
        let wanted = Self {
            etcd_endpoints: (!endpoints.is_empty()).then_some(endpoints),
            etcd_overrides: given(args, "etcd_overrides")?,
            etcd_quota: whole_number(args, "etcd_quota")?,
            forget_nodes: names
                .map(|name| node_name("forget_nodes", &name))
                .collect::<Result<_, _>>()?,
            control_plane_endpoint: control_plane
                .map(|endpoint| host("control_plane_endpoint", endpoint))
                .transpose()?,
            default_endpoint: given(args, "default_endpoint")?
                .map(|endpoint| host("default_endpoint", endpoint))
                .transpose()?,
            cluster_info_server: server
                .map(|server| url("cluster_info_server", server))
                .transpose()?,
        };
        let wants = [
            "etcd_endpoints",
            "etcd_overrides",
            "etcd_quota",
            "forget_nodes",
            "control_plane_endpoint",
            "default_endpoint",
            "cluster_info_server",
        ];
        // An empty list is valid and means that there is nothing to do; giving none of these arguments is an error.
        if !wants.iter().any(|name| args.0.get(*name).is_some_and(|value| !value.is_null())) {
            return Err(wrong(
                "etcd_endpoints",
                "or `forget_nodes`, `control_plane_endpoint` or `cluster_info_server` is required",
            ));
        }
        Ok(wanted)
    }

    pub(super) fn maps(&self) -> Vec<Map> {
        let configuration = self.etcd_endpoints.is_some()
            || self.etcd_overrides.is_some()
            || self.etcd_quota.is_some()
            || self.control_plane_endpoint.is_some()
            || self.default_endpoint.is_some()
            || !self.forget_nodes.is_empty();
        let mut maps = Vec::new();
        maps.extend(configuration.then_some(Map::KubeadmConfig));
        maps.extend(self.cluster_info_server.as_ref().map(|_| Map::ClusterInfo));
        maps
    }

    pub(super) fn changes(&self, map: Map, object: &Value) -> Result<Vec<Change>, ModuleError> {
        let keys: &[&str] = match map {
            Map::KubeadmConfig => &["ClusterConfiguration", "ClusterStatus"],
            Map::ClusterInfo => &["kubeconfig"],
        };
        let mut changes = Vec::new();
        for key in keys {
            let Some(before) = object["data"][key].as_str() else { continue };
            let place = format!("{map} {key}");
            let after = match (*key, &self.cluster_info_server) {
                ("ClusterStatus", _) => edit::cluster_status(before, &self.forget_nodes),
                ("kubeconfig", Some(server)) => edit::kubeconfig_server(before, server),
                _ => self.configuration(before),
            };
            changes.extend(change(place, before, after)?);
        }
        Ok(changes)
    }

    pub(super) fn change_of_file(
        &self,
        path: &str,
        before: &str,
    ) -> Result<Option<Change>, ModuleError> {
        change(path.to_owned(), before, self.configuration(before))
    }

    fn configuration(&self, text: &str) -> Result<String, edit::EditError> {
        let etcd = self.etcd_endpoints.as_deref();
        let default =
            self.default_endpoint.as_deref().filter(|_| control_plane_endpoint(text).is_none());
        let text = edit::cluster_configuration(
            text,
            etcd,
            self.control_plane_endpoint.as_deref().or(default),
        )?;
        let text = match self.etcd_quota {
            Some(bytes) => edit::etcd_argument(&text, "quota-backend-bytes", &bytes.to_string())?,
            None => text,
        };
        match &self.etcd_overrides {
            Some(overrides) => edit::api_server_argument(&text, OVERRIDES, overrides),
            None => Ok(text),
        }
    }
}

fn change(
    place: String,
    before: &str,
    after: Result<String, edit::EditError>,
) -> Result<Option<Change>, ModuleError> {
    let after = after.map_err(|error| {
        ModuleError::Failed(format!("{place} cannot be changed: {error}; nothing was changed"))
    })?;
    let differs = after != before;
    Ok(differs.then(|| Change { place, before: before.to_owned(), after }))
}

/// Reads a list or a comma-separated string, skipping empty items.
fn texts(args: &Args, name: &'static str) -> Result<Vec<String>, ModuleError> {
    let words = args.words(name)?.into_iter();
    Ok(words.map(|word| word.trim().to_owned()).filter(|word| !word.is_empty()).collect())
}

fn url(name: &str, text: String) -> Result<String, ModuleError> {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
    if rest.is_some_and(|rest| is_host(rest) && port(rest).is_some()) {
        return Ok(text);
    }
    Err(wrong(name, format!("must be `https://HOST:PORT`, not `{text}`")))
}

fn host(name: &str, text: String) -> Result<String, ModuleError> {
    if is_host(&text) {
        return Ok(text);
    }
    Err(wrong(name, format!("must be `HOST` or `HOST:PORT`, not `{text}`")))
}

/// Returns whether `text` is a host name or address that needs no quotes in YAML. A plain number does not qualify.
fn is_host(text: &str) -> bool {
    let usable = |c: char| c.is_ascii_alphanumeric() || "-.:[]".contains(c);
    let name = text.rsplit_once(':').filter(|_| port(text).is_some()).map_or(text, |it| it.0);
    text.chars().all(usable)
        && name.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '[')
        && rrecover_base::yaml::resolve_plain(text).is_string()
}

fn port(text: &str) -> Option<u16> {
    Url::split(text).port.parse().ok().filter(|port| *port > 0)
}

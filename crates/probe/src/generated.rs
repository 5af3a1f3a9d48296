//! Has a host's own kubeadm generate the manifests of the control plane, without installing them.

use crate::scrubber::redact_quote;
use indexmap::IndexMap;
use rrecover_ssh::{Command, Connection, Input, RunAs, files};
use rrecover_state::layout::KubeLayout;
use rrecover_state::url::host_of;
use serde_json::json;
use std::time::Duration;

/// The timeout for both phases of kubeadm, each of which the script ends after a minute.
const DEADLINE: Duration = Duration::from_secs(150);

/// Returns the text of each manifest, by pod. `configuration` is from [`for_init`].
///
/// # Errors
/// kubeadm's error, or why the host did not answer.
pub async fn generated_manifests(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    layout: &KubeLayout,
    configuration: String,
) -> Result<IndexMap<String, String>, String> {
    let script = rrecover_shell::for_kubernetes(layout) + include_str!("generated.sh");
    let command = Command::new(script).run_as(run_as).deadline(DEADLINE);
    let output = connection.run(command.stdin(Input::Bytes(configuration.into()))).await;
    let output = output.map_err(|error| error.to_string())?;
    if !output.success() {
        return Err(redact_quote(&files::words(&output)));
    }
    let text = output.stdout_text();
    let parts = text.split("\n---- generated ").skip(1).filter_map(|it| it.split_once('\n'));
    Ok(parts.map(|(pod, text)| (pod.to_owned(), text.to_owned())).collect())
}

/// Adds the `InitConfiguration` of a control plane to the `ClusterConfiguration` in `cluster`. `api_server` is the
/// host's own, as `host:port`.
pub fn for_init(host: &KubeLayout, cluster: &str, (node, api_server): (&str, &str)) -> String {
    let version =
        cluster.lines().find_map(|line| line.strip_prefix("apiVersion: ")).unwrap_or_default();
    let port = api_server.rsplit(':').next().and_then(|port| port.parse::<u16>().ok());
    let mut init = json!({
        "apiVersion": version,
        "kind": "InitConfiguration",
        "localAPIEndpoint": {"advertiseAddress": host_of(api_server), "bindPort": port},
        "nodeRegistration": {"name": node, "criSocket": &host.cri_endpoint},
    });
    if !host.patches.is_empty() && !version.ends_with("v1beta2") {
        init["patches"] = json!({"directory": host.patch_dir.value});
    }
    format!("{cluster}\n---\n{init}\n")
}

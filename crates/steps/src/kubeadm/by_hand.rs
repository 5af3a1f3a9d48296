//! Carries what was added to a peer's manifests by hand over to a joining control plane, as patches for kubeadm.
//!
//! The patches must apply before the pods first start: an API server without its peers' encryption configuration never
//! becomes ready, and `kubeadm join` waits for that.

use super::stored::Stored;
use crate::{Args, Context, ModuleError};
use indexmap::IndexMap;
use rrecover_clients::kube_layout::kube_layout;
use rrecover_probe::{for_init, generated_manifests};
use rrecover_state::kube::adapt::adapted;
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::url::host_of;
use serde_json::{Value, json};

const CONTAINER: &str = "/spec/containers/0";
/// The lists whose items are carried over, unless kubeadm writes one of the same name.
const LISTS: [&str; 3] =
    ["/spec/containers/0/env", "/spec/containers/0/volumeMounts", "/spec/volumes"];
/// The starts of the flags that belong to one host, or that a join sets.
const OF_HOST: [&str; 9] = [
    "--name=",
    "--initial-",
    "--force-new-cluster",
    "--data-dir=",
    "--advertise-",
    "--listen-client-urls=",
    "--listen-peer-urls=",
    "--etcd-servers",
    "--wal-dir=",
];

/// Returns a JSON patch for each pod whose manifest on `peer` is not as kubeadm would write it.
///
/// `api_server` is the peer's own, as `host:port`; `node` and `address` belong to the joining host.
pub(super) async fn patches(
    (peer, args): (&Context, &Args),
    api_server: &str,
    (node, address): (&str, &str),
) -> Result<IndexMap<String, Value>, ModuleError> {
    let cluster = Stored { context: peer, args, database: None }
        .config_map("kubeadm-config", "ClusterConfiguration")
        .await?;
    let host = kube_layout(peer, args).await?;
    let name = host.node_name.to_lowercase();
    let configuration = for_init(&host, &cluster, (&name, api_server));
    let generated =
        generated_manifests(&*peer.connection, peer.run_as.clone(), &host, configuration).await;
    let generated = generated.map_err(|why| {
        let peer = peer.connection.host();
        ModuleError::Failed(format!("`kubeadm init phase --dry-run` failed on `{peer}`: {why}"))
    })?;
    let own = address.split(',').next().unwrap_or_default();
    let replace = [(name.as_str(), node), (host_of(api_server), own)];
    let replace = replace
        .iter()
        .filter(|(_, own)| !own.is_empty())
        .map(|(a, b)| ((*a).to_owned(), (*b).to_owned()))
        .collect();
    let read = |text: &str| Some(json!(PodSpec::parse(&adapted(text, &replace))?.normalized()));
    let patch = |(pod, generated): (String, String)| {
        let operations = operations(&pod, &read(&generated)?, &read(&host.pod(&pod)?.text)?);
        (!operations.is_empty()).then_some((pod, Value::Array(operations)))
    };
    Ok(generated.into_iter().filter_map(patch).collect())
}

fn items<'a>(pod: &'a Value, path: &str) -> &'a [Value] {
    pod.pointer(path).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// Returns the operations that give the `generated` manifest the flags, environment and mounts of the `actual` one.
fn operations(pod: &str, generated: &Value, actual: &Value) -> Vec<Value> {
    let command = format!("{CONTAINER}/command");
    let is_shared = |word: &&Value| {
        !OF_HOST.iter().any(|start| word.as_str().unwrap_or_default().starts_with(start))
    };
    let old = items(generated, &command);
    let new: Vec<&Value> = items(actual, &command).iter().filter(is_shared).collect();
    let mut operations = Vec::new();
    // A joining member has more flags than the generated one, so their positions are unknown. etcd takes the last value.
    for (at, word) in old.iter().enumerate().rev().filter(|_| pod != "etcd") {
        if is_shared(&word) && !new.contains(&word) {
            operations.push(json!({"op": "remove", "path": format!("{command}/{at}")}));
        }
    }
    let add = |path: &str, value: &Value| json!({"op": "add", "path": format!("{path}/-"), "value": value});
    operations
        .extend(new.into_iter().filter(|word| !old.contains(word)).map(|word| add(&command, word)));
    for path in LISTS {
        let old = items(generated, path);
        let added: Vec<&Value> = items(actual, path)
            .iter()
            .filter(|it| old.iter().all(|known| known["name"] != it["name"]))
            .collect();
        if old.is_empty() && !added.is_empty() {
            operations.push(json!({"op": "add", "path": path, "value": []}));
        }
        operations.extend(added.into_iter().map(|item| add(path, item)));
    }
    operations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_changed_and_removed_settings_are_carried_over_but_not_those_of_the_host() {
        let pod = |command: &[&str], env: Value, volumes: Value| json!({"spec": {"containers": [{"command": command, "env": env}], "volumes": volumes}});
        let generated = pod(
            &["a", "--advertise-address=1", "--mode=x", "--gone"],
            Value::Null,
            json!([{"name": "certs"}]),
        );
        assert_eq!(operations("kube-apiserver", &generated, &generated), [] as [Value; 0]);
        let actual = pod(
            &["a", "--key=/k", "--advertise-address=2", "--mode=y"],
            json!([{"name": "GOGC"}]),
            json!([{"name": "key"}, {"name": "certs"}]),
        );
        let short = |it: &Value| {
            format!("{} {} {}", it["op"], it["path"], it["value"])
                .replace('"', "")
                .replace(CONTAINER, "")
        };
        assert_eq!(
            operations("kube-apiserver", &generated, &actual).iter().map(short).collect::<Vec<_>>(),
            [
                "remove /command/3 null",
                "remove /command/2 null",
                "add /command/- --key=/k",
                "add /command/- --mode=y",
                "add /env []",
                "add /env/- {name:GOGC}",
                "add /spec/volumes/- {name:key}",
            ]
        );
    }
}

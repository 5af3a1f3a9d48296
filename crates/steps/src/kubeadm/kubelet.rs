//! Carries over what a peer's kubelet runs with beyond the cluster's defaults. kubeadm writes the flags and the
//! configuration file of a new node itself, so they cannot be copied.

use super::Join;
use super::stored::Stored;
use crate::kube_install::OF_ONE_NODE;
use crate::{Args, Context, ModuleError};
use indexmap::IndexMap;
use rrecover_base::quote;
use rrecover_clients::kube_layout::kube_layout;
use rrecover_state::distribution::kubespray::defaults::KUBELET_DIR;
use rrecover_state::kube::endpoint::document;
use rrecover_state::kube::translation::Translation;
use rrecover_state::version::Version;
use serde_json::{Value, json};

/// The flags that kubeadm sets for each host, or that name the peer's own serving certificate.
const OWN_FLAGS: [&str; 8] = [
    "container-runtime",
    "container-runtime-endpoint",
    "hostname-override",
    "network-plugin",
    "node-ip",
    "pod-infra-container-image",
    "tls-cert-file",
    "tls-private-key-file",
];

/// The same in the configuration file.
const OWN_SETTINGS: [&str; 6] = [
    "apiVersion",
    "containerRuntimeEndpoint",
    "providerID",
    "registerWithTaints",
    "tlsCertFile",
    "tlsPrivateKeyFile",
];

/// The kubelet settings of a joining host.
#[derive(Debug, Default)]
pub(super) struct Kubelet {
    /// The flags for kubeadm's `kubeletExtraArgs`.
    pub(super) flags: IndexMap<String, String>,
    /// A JSON patch of the cluster's kubelet configuration.
    pub(super) patch: Option<Value>,
}

impl Kubelet {
    /// Reads the settings of the node that the host is to be like; they are empty without such a node.
    pub(super) async fn like_peer(
        join: &Join,
        (context, api): (&Context, &Context),
        args: &Args,
        kubeadm: Version,
    ) -> Result<Self, ModuleError> {
        let Some(like) = &join.like else { return Ok(Self::default()) };
        let peer = context.on(like).await?;
        let layout = kube_layout(&peer, args).await?;
        let translation = join.translation(&layout);
        let read = async |name: &str| {
            let path = quote(&format!("{KUBELET_DIR}/{name}"));
            Ok::<_, ModuleError>(peer.sh(format!("cat -- {path}")).await?.stdout_text())
        };
        let flags = flags(&read("kubeadm-flags.env").await?, &translation);
        // kubeadm patches the kubelet's configuration since 1.25. Other installers give the kubelet a file of their own.
        if (kubeadm.major, kubeadm.minor) < (1, 25)
            || layout.kubelet_config.value != format!("{KUBELET_DIR}/config.yaml")
        {
            return Ok(Self { flags, patch: None });
        }
        let stored = Stored { context: api, args, database: None }
            .config_map("kubelet-config", "kubelet")
            .await;
        let actual = read("config.yaml").await?;
        // If the ConfigMap cannot be read, kubeadm reports that.
        Ok(Self {
            flags,
            patch: stored.ok().and_then(|stored| patch(&stored, &actual, &translation)),
        })
    }
}

/// Returns the flags in the text of `kubeadm-flags.env` that another node can share.
fn flags(text: &str, translation: &Translation) -> IndexMap<String, String> {
    let line = text.lines().rev().find_map(|line| line.strip_prefix("KUBELET_KUBEADM_ARGS="));
    let mut words =
        line.unwrap_or_default().trim().trim_matches(['"', '\'']).split_whitespace().peekable();
    let mut flags = IndexMap::new();
    while let Some(word) = words.next() {
        let Some(flag) = word.strip_prefix("--") else { continue };
        let (name, value) = flag
            .split_once('=')
            .unwrap_or_else(|| (flag, words.next_if(|it| !it.starts_with('-')).unwrap_or("true")));
        let is_name = name.chars().all(|it| it.is_ascii_alphanumeric() || it == '-');
        if is_name && !OWN_FLAGS.contains(&name) && !OF_ONE_NODE.contains(&name) {
            flags.insert(name.to_owned(), translation.value(value));
        }
    }
    flags
}

/// Returns the operations that give the `stored` configuration the other values of the `actual` one, if there are any.
fn patch(stored: &str, actual: &str, translation: &Translation) -> Option<Value> {
    let (stored, actual) = (document(stored)?, document(actual)?);
    let differs = |(key, value): &(&String, &Value)| {
        // kubeadm chooses this file on each host that runs systemd-resolved.
        let is_of_host =
            *key == "resolvConf" && value.as_str().is_some_and(|it| it.starts_with("/run/"));
        stored[key.as_str()] != **value && !OWN_SETTINGS.contains(&key.as_str()) && !is_of_host
    };
    let operation = |(key, value): (&String, &Value)| {
        let value = value.as_str().map_or_else(|| value.clone(), |it| translation.value(it).into());
        json!({"op": "add", "path": format!("/{key}"), "value": value})
    };
    let operations: Vec<Value> =
        actual.as_object()?.iter().filter(differs).map(operation).collect();
    (!operations.is_empty()).then(|| operations.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flags_of_a_cloud_are_carried_over_without_the_identity_of_the_peer() {
        let text = "KUBELET_KUBEADM_ARGS=\"--cloud-provider=external --provider-id=aws:///a/i-1 --node-ip=10.0.0.1 \
                    --max-pods 50 --rotate-server-certificates --pod-infra-container-image=pause\"\n";
        assert_eq!(
            json!(flags(text, &Translation::default())),
            json!({"cloud-provider": "external", "max-pods": "50", "rotate-server-certificates": "true"})
        );
    }

    #[test]
    fn only_what_was_changed_on_the_peer_is_patched() {
        let stored = "kind: KubeletConfiguration\nmaxPods: 110\n";
        let patch = |actual: &str| patch(stored, actual, &Translation::default());
        assert_eq!(
            patch(&format!(
                "{stored}providerID: a\nresolvConf: /run/systemd/resolve/resolv.conf\n"
            )),
            None
        );
        assert_eq!(
            patch(&stored.replace("110", "50")),
            Some(json!([{"op": "add", "path": "/maxPods", "value": 50}]))
        );
    }
}

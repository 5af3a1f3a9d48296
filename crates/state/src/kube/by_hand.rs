//! Finds the flags and environment variables that were added to a control plane's manifests by hand.

use super::manifest::PodManifest;

/// The flags that kubeadm sets by itself, from Kubernetes 1.20 to 1.36. One that ends with a dash is a prefix.
#[rustfmt::skip]
const DEFAULTS: [(&str, &[&str]); 4] = [
    ("etcd", &[
        "advertise-client-urls", "cert-file", "client-cert-auth", "data-dir", "experimental-initial-corrupt-check",
        "experimental-watch-progress-notify-interval", "feature-gates", "initial-", "key-file", "listen-", "name",
        "peer-cert-file", "peer-client-cert-auth", "peer-key-file", "peer-trusted-ca-file", "snapshot-count",
        "trusted-ca-file", "watch-progress-notify-interval",
    ]),
    ("kube-apiserver", &[
        "advertise-address", "allow-privileged", "authorization-mode", "client-ca-file", "enable-admission-plugins",
        "enable-bootstrap-token-auth", "etcd-cafile", "etcd-certfile", "etcd-keyfile", "etcd-servers", "insecure-port",
        "kubelet-client-", "kubelet-preferred-address-types", "proxy-client-", "requestheader-", "secure-port",
        "service-account-issuer", "service-account-key-file", "service-account-signing-key-file",
        "service-cluster-ip-range", "tls-cert-file", "tls-private-key-file",
    ]),
    ("kube-controller-manager", &[
        "allocate-node-cidrs", "authentication-kubeconfig", "authorization-kubeconfig", "bind-address", "client-ca-file",
        "cluster-cidr", "cluster-name", "cluster-signing-cert-file", "cluster-signing-key-file", "controllers",
        "kubeconfig", "leader-elect", "node-cidr-mask-size", "port", "requestheader-client-ca-file", "root-ca-file",
        "service-account-private-key-file", "service-cluster-ip-range", "use-service-account-credentials",
    ]),
    ("kube-scheduler", &[
        "authentication-kubeconfig", "authorization-kubeconfig", "bind-address", "kubeconfig", "leader-elect", "port",
    ]),
];

/// Returns the settings that are neither kubeadm's defaults nor named in `configured`, the words of its configuration
/// and patches: `--audit-log-path of kube-apiserver`. A default flag with another value is not found.
pub fn added_by_hand(manifests: &[PodManifest], configured: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for (pod, defaults) in DEFAULTS {
        let is_default = |flag: &&String| {
            defaults.iter().any(|it| flag == it || (it.ends_with('-') && flag.starts_with(it)))
        };
        for manifest in manifests.iter().filter(|it| it.name == pod) {
            let flags =
                manifest.flags.keys().filter(|flag| !is_default(flag)).map(|flag| ("--", flag));
            // kubeadm passes on the proxy variables of its own environment.
            let env = manifest.env.keys().filter(|name| !name.to_uppercase().ends_with("_PROXY"));
            let added = flags
                .chain(env.map(|name| ("", name)))
                .filter(|(_, name)| !configured.contains(&name.as_str()));
            found.extend(added.map(|(dashes, name)| format!("`{dashes}{name}` of {pod}")));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_and_configured_settings_are_not_added_by_hand() {
        let flags =
            ["etcd-servers", "requestheader-allowed-names", "audit-log-path", "oidc-client-id"];
        let manifest = PodManifest {
            name: "kube-apiserver".into(),
            flags: flags.map(|flag| (flag.into(), String::new())).into(),
            env: ["https_proxy", "GOGC"].map(|name| (name.into(), None)).into(),
            ..PodManifest::default()
        };
        let found = added_by_hand(&[manifest], &["oidc-client-id"]);
        assert_eq!(found, ["`--audit-log-path` of kube-apiserver", "`GOGC` of kube-apiserver"]);
    }
}

//! Builds the variables for kubeadm's join configuration and discovery kubeconfig.

use indexmap::IndexMap;
use rrecover_state::version::Version;
use serde_json::{Map, Value, json};

#[derive(Debug, Clone, Default)]
pub(super) struct Joiner {
    pub(super) node: String,
    /// The node's address, or an IPv4 and an IPv6 address separated by a comma. If empty, the kubelet chooses.
    pub(super) address: String,
    /// The port of the host's API server; `None` for a worker.
    pub(super) api_port: Option<u64>,
    /// Whether the node runs ordinary workloads.
    pub(super) worker: bool,
    /// The container runtime's socket. If empty, kubeadm detects it.
    pub(super) runtime: String,
    /// The kubelet's flags beyond those that kubeadm sets, by name.
    pub(super) kubelet_flags: IndexMap<String, String>,
    pub(super) cert_dir: String,
    pub(super) patches: Option<String>,
}

/// Returns the newest configuration API version that this kubeadm supports; older ones are deprecated, then removed.
fn api_version(kubeadm: Version) -> &'static str {
    match (kubeadm.major, kubeadm.minor) {
        (1, ..=21) => "v1beta2",
        (1, ..=30) => "v1beta3",
        _ => "v1beta4",
    }
}

impl Joiner {
    /// Returns the variables of the `JoinConfiguration` template. `discovery` is a kubeconfig without a user.
    pub(super) fn variables(
        &self,
        kubeadm: Version,
        discovery: &str,
        token: &str,
    ) -> Map<String, Value> {
        // On a dual-stack host, the first address is advertised.
        let advertised = self.address.split(',').next().unwrap_or_default().trim();
        Map::from_iter([
            ("api_version".to_owned(), json!(api_version(kubeadm))),
            ("cert_dir".to_owned(), json!(self.cert_dir)),
            ("patches".to_owned(), json!(self.patches)),
            ("discovery".to_owned(), json!(discovery)),
            ("token".to_owned(), json!(token)),
            ("api_port".to_owned(), json!(self.api_port)),
            ("advertise_address".to_owned(), json!(advertised)),
            ("node".to_owned(), json!(self.node)),
            ("runtime".to_owned(), json!(self.runtime)),
            ("worker".to_owned(), json!(self.worker)),
            ("address".to_owned(), json!(self.address)),
            ("kubelet_flags".to_owned(), json!(self.kubelet_flags)),
        ])
    }
}

/// Returns the variables of the discovery kubeconfig's template: an API server, and the CA that verifies it.
pub(super) fn discovery(server: &str, authority: &str) -> Map<String, Value> {
    let variables = [("server", server), ("authority", authority)];
    variables.into_iter().map(|(name, value)| (name.to_owned(), json!(value))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_clients::templates::{KUBEADM_DISCOVERY, KUBEADM_JOIN};
    use rrecover_testing::etcd::context;

    fn joiner() -> Joiner {
        Joiner {
            node: "w1".into(),
            address: "10.0.0.9".into(),
            runtime: "unix:///run/containerd/containerd.sock".into(),
            cert_dir: "/etc/kubernetes/ssl".into(),
            ..Joiner::default()
        }
    }

    fn text(joiner: &Joiner, version: &str) -> String {
        let directory = tempfile::tempdir().unwrap();
        let variables = joiner.variables(Version::parse(version).unwrap(), "/run/d", "a.b");
        KUBEADM_JOIN.render(&context("node1", directory.path()), variables).unwrap()
    }

    #[test]
    fn a_worker_joins_with_a_token() {
        insta::assert_snapshot!(text(&joiner(), "1.20.2"), @r#"
        apiVersion: kubeadm.k8s.io/v1beta2
        kind: JoinConfiguration
        caCertPath: /etc/kubernetes/ssl/ca.crt
        discovery:
          file:
            kubeConfigPath: /run/d
          tlsBootstrapToken: a.b
        nodeRegistration:
          name: w1
          criSocket: unix:///run/containerd/containerd.sock
          kubeletExtraArgs:
            node-ip: "10.0.0.9"
        "#);
    }

    #[test]
    fn a_control_plane_says_where_it_serves_and_whether_it_works() {
        let plane = Joiner { api_port: Some(6443), ..joiner() };
        assert!(!text(&plane, "1.22.0").contains("taints"));
        let dual = Joiner { address: "10.0.0.9,fd00::9".into(), ..plane.clone() };
        let text_of_dual = text(&dual, "1.36.1");
        assert!(text_of_dual.contains("advertiseAddress: \"10.0.0.9\"\n"), "{text_of_dual}");
        assert!(text_of_dual.contains("value: \"10.0.0.9,fd00::9\"\n"), "{text_of_dual}");
        let both = Joiner { worker: true, ..plane };
        insta::assert_snapshot!(text(&both, "1.36.1"), @r#"
        apiVersion: kubeadm.k8s.io/v1beta4
        kind: JoinConfiguration
        caCertPath: /etc/kubernetes/ssl/ca.crt
        discovery:
          file:
            kubeConfigPath: /run/d
          tlsBootstrapToken: a.b
        controlPlane:
          localAPIEndpoint:
            advertiseAddress: "10.0.0.9"
            bindPort: 6443
        nodeRegistration:
          name: w1
          criSocket: unix:///run/containerd/containerd.sock
          taints: []
          kubeletExtraArgs:
          - name: node-ip
            value: "10.0.0.9"
        "#);
    }

    #[test]
    fn the_kubelet_gets_the_flags_of_its_peer() {
        let kubelet_flags = [("cloud-provider".into(), "external".into())].into();
        let joiner = Joiner { kubelet_flags, address: String::new(), ..joiner() };
        assert!(text(&joiner, "1.30.3").ends_with("Args:\n    cloud-provider: \"external\"\n"));
        assert!(
            text(&joiner, "1.34.3").ends_with("name: cloud-provider\n    value: \"external\"\n")
        );
    }

    #[test]
    fn a_host_is_told_where_the_cluster_is() {
        let directory = tempfile::tempdir().unwrap();
        let context = context("node1", directory.path());
        let variables = discovery("10.0.0.1:6443", "-----BEGIN CERTIFICATE-----\n");
        insta::assert_snapshot!(KUBEADM_DISCOVERY.render(&context, variables).unwrap(), @r#"
        apiVersion: v1
        kind: Config
        clusters:
        - name: ""
          cluster:
            server: https://10.0.0.1:6443
            certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCg==
        "#);
    }

    #[test]
    fn each_kubeadm_gets_the_form_that_it_reads() {
        let versions = ["1.19.0", "1.21.9", "1.22.0", "1.30.4", "1.31.0", "1.36.0"];
        let forms = versions.map(|version| api_version(Version::parse(version).unwrap()));
        assert_eq!(forms, ["v1beta2", "v1beta2", "v1beta3", "v1beta3", "v1beta4", "v1beta4"]);
    }
}

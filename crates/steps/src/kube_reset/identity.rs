//! Verifies from the kubelet's certificate that the host is the node that should be reset.

use crate::ModuleError;
use rrecover_probe::parts::Inspector;
use rrecover_state::distribution::kubespray::defaults::KUBELET_DIR;
use rrecover_state::layout::KubeLayout;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use x509_cert::Certificate;
use x509_cert::der::asn1::{ObjectIdentifier, PrintableStringRef, Utf8StringRef};
use x509_cert::der::{Decode as _, Tag, Tagged as _};

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");

/// The facts that identify a host's kubelet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a separate fact")]
pub(super) struct Identity {
    root: bool,
    /// Whether the host has a `kubelet.conf`.
    conf: bool,
    etcd: bool,
    /// Whether the configuration directory has any files.
    files: bool,
    /// Whether any file in the configuration directory belongs to Kubernetes.
    kubernetes: bool,
    /// The common names of the kubelet's certificates; `Err` says why one cannot be read.
    names: Vec<Result<String, String>>,
}

/// The identity that the task expects the host to have.
#[derive(Debug, Clone, Copy)]
pub(super) struct Claim<'a> {
    pub(super) host: &'a str,
    pub(super) node: &'a str,
    pub(super) config_dir: &'a str,
    pub(super) stacked_etcd_removed: bool,
}

impl Identity {
    pub(super) fn of(host: &Inspector<'_>, layout: &KubeLayout) -> Self {
        let has = |option, name| host.is(option, &format!("{}/{name}", layout.config_dir));
        let current =
            host.public_text(&format!("{}/kubelet-client-current.pem", layout.kubelet_cert_dir));
        // A joining kubelet writes kubelet.conf before it has a certificate. Ignore it then: the host never was a node.
        let is_joining = has("-f", "bootstrap-kubelet.conf") && current.is_none();
        let conf = host.is("-f", &layout.kubelet_kubeconfig) && !is_joining;
        let named = host.kubelet_certificates("client-certificate").into_iter().filter(|_| conf);
        let known =
            ["kubelet.conf", "bootstrap-kubelet.conf", "admin.conf", "manifests", "pki", "ssl"];
        Self {
            root: host.lines("id", ["-u"]) == ["0"],
            conf,
            etcd: !host.passing("-f", &format!("{}/etcd.*", layout.manifest_dir)).is_empty(),
            files: !host.lines("ls -A --", [&*layout.config_dir]).is_empty(),
            kubernetes: known.map(|name| has("-e", name)).contains(&true),
            names: named.chain(current).filter_map(|pem| first_name(&pem)).collect(),
        }
    }

    /// Refuses a host that cannot be verified as the claimed node. A host without a kubelet configuration belongs to no
    /// node and is accepted: an earlier reset was interrupted there, or a join failed early.
    pub(super) fn prove(&self, claim: Claim<'_>) -> Result<(), ModuleError> {
        let Claim { host, node, config_dir, .. } = claim;
        let refuse = |reason: String, hint: String| {
            Err(ModuleError::Refused {
                reason: format!("`{host}`: {reason}; nothing was changed"),
                hint,
            })
        };
        if !self.root {
            let hint = "set `become: true` on the task".to_owned();
            return refuse("only root can reset a node".to_owned(), hint);
        }
        let wanted = format!("system:node:{node}");
        for name in &self.names {
            match name {
                Ok(name) if *name == wanted => {}
                Ok(name) => {
                    return refuse(
                        format!("the kubelet's certificate is for `{name}`, not `{wanted}`"),
                        "correct `node`, or run the task on the host of that node".to_owned(),
                    );
                }
                Err(reason) => {
                    return refuse(
                        format!("the kubelet's certificate cannot be read: {reason}"),
                        format!(
                            "move {config_dir}/kubelet.conf and {KUBELET_DIR}/pki aside if this is the host of `{node}`"
                        ),
                    );
                }
            }
        }
        if self.conf && self.names.is_empty() {
            return refuse(
                format!(
                    "{config_dir}/kubelet.conf references no certificate that identifies the node"
                ),
                format!("move kubelet.conf aside if this is the host of `{node}`"),
            );
        }
        if self.files && !self.kubernetes {
            return refuse(
                format!("{config_dir} is not empty but contains no Kubernetes files"),
                "correct `kube_config_dir`".to_owned(),
            );
        }
        if self.etcd && !claim.stacked_etcd_removed {
            return refuse(
                "this host runs an etcd member as a static pod".to_owned(),
                "remove the member from the cluster first, then set `stacked_etcd_removed: true`; etcd's \
                 data is not removed"
                    .to_owned(),
            );
        }
        Ok(())
    }
}

/// Returns the common name of the first certificate in `pem`; `None` if it has no certificate.
fn first_name(pem: &str) -> Option<Result<String, String>> {
    let der = CertificateDer::pem_slice_iter(pem.as_bytes()).next()?;
    Some(der.map_err(|error| error.to_string()).and_then(|der| common_name(&der)))
}

fn common_name(der: &[u8]) -> Result<String, String> {
    let certificate = Certificate::from_der(der).map_err(|error| error.to_string())?;
    let subject = certificate.tbs_certificate().subject();
    let mut names = subject.iter().filter(|part| part.oid == COMMON_NAME);
    match (names.next(), names.next()) {
        (Some(part), None) => {
            let value = &part.value;
            let text = match value.tag() {
                Tag::Utf8String => value.decode_as::<Utf8StringRef<'_>>().map(|it| it.to_string()),
                _ => value.decode_as::<PrintableStringRef<'_>>().map(|it| it.to_string()),
            };
            text.map_err(|error| error.to_string())
        }
        _ => Err("the certificate must have exactly one common name".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of a node of the lab, `O = system:nodes, CN = system:node:node3`.
    const NODE3: &str = include_str!("node3.pem");

    impl Identity {
        /// Returns the identity with the certificates in `text`, and the facts that it has as lines such as `is root`.
        fn read(text: &str) -> Self {
            let says = |word: &str| text.lines().any(|line| line.strip_prefix("is ") == Some(word));
            Self {
                root: says("root"),
                conf: says("conf"),
                etcd: says("etcd"),
                files: says("files"),
                kubernetes: says("kubernetes"),
                names: text
                    .split_inclusive("END CERTIFICATE-----")
                    .filter_map(first_name)
                    .collect(),
            }
        }
    }

    fn claim(node: &str) -> Claim<'_> {
        Claim { host: "h", node, config_dir: "/etc/kubernetes", stacked_etcd_removed: false }
    }

    fn refusal(text: &str, node: &str) -> String {
        match Identity::read(text).prove(claim(node)) {
            Err(ModuleError::Refused { reason, hint }) => format!("{reason} | {hint}"),
            other => panic!("{text}: {other:?}"),
        }
    }

    #[test]
    fn a_host_is_reset_only_as_the_node_that_its_certificate_names() {
        let proof = format!("is root\nis conf\n{NODE3}{NODE3}is files\nis kubernetes\n");
        assert_eq!(Identity::read(&proof).prove(claim("node3")), Ok(()));
        for other in ["node30", "node", "node2"] {
            let said = refusal(&proof, other);
            assert!(
                said.contains("the kubelet's certificate is for `system:node:node3`"),
                "{said}"
            );
        }
        // Without a kubelet.conf, what is left of its certificates still tells.
        assert!(refusal(&format!("is root\n{NODE3}"), "node2").contains("certificate is for"));
    }

    #[test]
    fn a_host_that_says_nothing_is_reset_only_without_a_kubelet_conf() {
        assert_eq!(Identity::read("is root\n").prove(claim("node3")), Ok(()));
        assert_eq!(
            Identity::read("is root\nis files\nis kubernetes\n").prove(claim("node3")),
            Ok(())
        );
        assert!(
            refusal("is root\nis conf\nis files\nis kubernetes\n", "node3")
                .contains("no certificate")
        );
        let cut = &NODE3[..200];
        assert!(refusal(&format!("is root\nis conf\n{cut}\n"), "node3").contains("cannot be read"));
    }

    #[test]
    fn who_is_not_root_and_what_is_not_kubernetes_is_refused() {
        assert!(refusal(&format!("is conf\n{NODE3}"), "node3").contains("become: true"));
        assert!(refusal("is root\nis files\n", "node3").contains("correct `kube_config_dir`"));
    }

    #[test]
    fn a_stacked_member_has_to_be_out_of_the_cluster_first() {
        let proof = format!("is root\nis conf\n{NODE3}is etcd\nis files\nis kubernetes\n");
        assert!(refusal(&proof, "node3").contains("stacked_etcd_removed: true"));
        let removed = Claim { stacked_etcd_removed: true, ..claim("node3") };
        assert_eq!(Identity::read(&proof).prove(removed), Ok(()));
    }
}

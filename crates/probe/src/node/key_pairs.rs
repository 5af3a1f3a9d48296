//! Finds the certificates and keys that have the outline of PEM, but that a failing static pod cannot load.

use crate::certificates::is_key_of;
use crate::collector::{Answers, Asked, all};
use regex::regex;
use rrecover_state::kube::adapt::is_authority;
use rrecover_state::kube::facts::PodFacts;
use rrecover_state::kube::service::Exit;
use rrecover_state::layout::KubeLayout;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use std::collections::BTreeSet;
use x509_cert::der::{AnyRef, Decode as _};

/// Each flag that names a certificate, with the flag for its key.
const PAIRS: [(&str, &str); 7] = [
    ("cert-file", "key-file"),
    ("peer-cert-file", "peer-key-file"),
    ("tls-cert-file", "tls-private-key-file"),
    ("etcd-certfile", "etcd-keyfile"),
    ("kubelet-client-certificate", "kubelet-client-key"),
    ("proxy-client-cert-file", "proxy-client-key-file"),
    ("cluster-signing-cert-file", "cluster-signing-key-file"),
];

/// Returns such files of the pods whose last exit was about TLS, each with its damage.
pub(super) fn unfit(
    host: &Answers,
    layout: &KubeLayout,
    pods: &PodFacts,
) -> Asked<Vec<(String, String)>> {
    let is_of_tls =
        |exit: &Exit| regex!("(?i)tls|x509|pem|cert|private key").is_match(&exit.to_string());
    let failing = pods.exits.iter().filter(|it| is_of_tls(it.1)).map(|it| it.0);
    let (mut certificates, mut pairs) = (BTreeSet::new(), BTreeSet::new());
    for pod in failing.filter_map(|it| layout.pod(it)) {
        let file = |flag| pod.on_host(pod.flags.get(flag)?);
        certificates.extend(pod.inputs_on_host().filter(|it| it.rsplit('.').next() == Some("crt")));
        pairs.extend(PAIRS.iter().filter_map(|(one, key)| file(*one).zip(file(*key))));
    }
    let unparsed = all(certificates.into_iter().map(|path| {
        let is_damaged = host.public_text(&path)?.is_some_and(|it| !has_certificate(&it));
        Ok(is_damaged.then(|| (path, "has no certificate that can be parsed".to_owned())))
    }));
    let unmatched = all(pairs.into_iter().map(|(certificate, key)| {
        // With another name, the flag is more likely to be wrong than the file. A CA is never issued again.
        let is_pair = certificate.strip_suffix(".crt") == key.strip_suffix(".key");
        let is_parsed = host.public_text(&certificate)?.is_some_and(|it| {
            crate::certificate(&certificate, &it).is_some() && is_pair && !is_authority(&key)
        });
        let is_other =
            is_parsed && host.passes("-e", &key)? && !is_key_of(host, &key, &[&certificate])?;
        Ok(is_other.then(|| (key, format!("is not the key of {certificate}"))))
    }));
    Ok(unparsed?.into_iter().chain(unmatched?).flatten().collect())
}

/// Whether any block is a complete DER value. Go accepts some certificates that a strict parser rejects.
fn has_certificate(pem: &str) -> bool {
    let mut blocks = CertificateDer::pem_slice_iter(pem.as_bytes()).take(1000).flatten();
    blocks.any(|it| AnyRef::from_der(&it).is_ok())
}

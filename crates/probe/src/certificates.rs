//! Finds and parses the certificates on a host, for the probe and for the `kube_certificates` step.

use crate::collector::{Answers, Asked, Collector, Run, all};
use crate::files::decoded;
use crate::node::binaries;
use crate::node::processes::Clock;
use crate::{LookError, ProbeLimits};
use indexmap::IndexMap;
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::adapt::is_authority;
use rrecover_state::kube::kubeconfig;
use rrecover_state::kube::status::Certificate;
use rrecover_state::layout::KubeLayout;
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, SubjectPublicKeyInfoDer};
use sha2::{Digest as _, Sha256};
use std::collections::HashSet;
use x509_cert::Certificate as X509;
use x509_cert::der::Decode as _;
use x509_cert::der::oid::db::rfc5280::ID_KP_CLIENT_AUTH;
use x509_cert::ext::pkix::ExtendedKeyUsage;
use x509_cert::name::Name;
use x509_cert::spki::SubjectPublicKeyInfoOwned;

/// Says where a host's certificates are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificatePaths {
    /// The directory of the kubeconfigs.
    config: String,
    /// The directory of Kubernetes' certificates. If it does not exist, `pki` in that of the kubeconfigs counts.
    pub kubernetes: String,
    etcd: String,
    kubelet: String,
    kubelet_kubeconfig: String,
    /// Other files. A path may have wildcards.
    pub more: Vec<String>,
}

impl CertificatePaths {
    /// Returns those of a layout. `etcd` is the directory of the certificates of an etcd that is no static pod.
    pub fn new(layout: &KubeLayout, etcd: &str) -> Self {
        Self {
            config: layout.config_dir.to_string(),
            kubernetes: layout.kube_cert_dir.to_string(),
            etcd: etcd.to_owned(),
            kubelet: layout.kubelet_cert_dir.to_string(),
            kubelet_kubeconfig: layout.kubelet_kubeconfig.to_string(),
            more: Vec::new(),
        }
    }
}

/// Returns the certificates on a host, and the time by its clock in seconds since 1970.
///
/// # Errors
/// The host did not answer.
pub async fn certificates(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    paths: &CertificatePaths,
) -> Result<(Vec<Certificate>, i64), LookError> {
    let reader = |host: &Answers| {
        let (found, clock) = (read(host, paths), Clock::read(host));
        Ok((found?.0, clock?.now))
    };
    Collector::new(connection, run_as, &ProbeLimits::patient(), "").read(reader).await
}

/// Returns the certificates in PEM files and kubeconfigs, and the server URL of each of Kubernetes' kubeconfigs.
pub(super) fn read(
    host: &Answers,
    paths: &CertificatePaths,
) -> Asked<(Vec<Certificate>, IndexMap<String, String>)> {
    let CertificatePaths { config, kubernetes, etcd, kubelet, kubelet_kubeconfig, more } = paths;
    let below = |certs: &str| {
        let files = [
            format!("{certs}/*.crt"),
            format!("{certs}/etcd/*.crt"),
            format!("{etcd}/*.pem"),
            format!("{kubelet}/*.crt"),
            format!("{kubelet}/kubelet-client-current.pem"),
            format!("{kubelet}/kubelet-server-current.pem"),
            format!("{certs}/certificates/kubelet-client-current.pem"),
        ];
        let files = all(files.iter().chain(more).map(|it| in_files(host, it)));
        let others = [format!("{config}/master/*.kubeconfig"), format!("{certs}/*.kubeconfig")];
        let others = all(others.map(|it| in_kubeconfigs(host, &it)));
        Ok([files?.concat(), others?.concat()].concat())
    };
    let (declared, usual) = (below(kubernetes), below(&format!("{config}/pki")));
    let own = [&format!("{config}/*.conf"), kubelet_kubeconfig, "/root/.kube/config"];
    let embedded = all(own.map(|it| in_kubeconfigs(host, it)));
    let mut found =
        [if host.passes("-d", kubernetes)? { declared } else { usual }?, embedded?.concat()]
            .concat();
    let mut seen = HashSet::new();
    found.retain(|one| seen.insert((one.path.clone(), one.not_after)));
    let kubeconfigs = all(own.map(|it| host.public_texts(it)))?.concat();
    let server = |(path, text): &(&str, String)| {
        Some(((*path).to_owned(), kubeconfig::values(text, "server").pop()?.to_owned()))
    };
    Ok((found, kubeconfigs.iter().filter_map(server).collect()))
}

/// Returns the first certificate of each file that matches, and whether its key is next to it.
pub(super) fn in_files(host: &Answers, pattern: &str) -> Asked<Vec<Certificate>> {
    let key_of = |path: &str| match path.strip_suffix(".crt") {
        Some(stem) => format!("{stem}.key"),
        None => format!("{}-key.pem", path.trim_end_matches(".pem")),
    };
    let (keys, statuses) = (host.passing("-f", &key_of(pattern)), host.statuses(pattern));
    let texts = host.public_texts(pattern)?;
    let (keys, statuses): (_, IndexMap<_, _>) = (keys?, statuses?.into_iter().collect());
    let one = |(path, text): &(&str, String)| {
        let (written, has_key) = (statuses.get(path)?.written, keys.contains(&&*key_of(path)));
        Some(Certificate { written, has_key, ..certificate(path, text)? })
    };
    Ok(texts.iter().filter(|it| !it.0.ends_with("-key.pem")).filter_map(one).collect())
}

/// Returns the client certificates that each kubeconfig that matches embeds.
fn in_kubeconfigs(host: &Answers, pattern: &str) -> Asked<Vec<Certificate>> {
    let (texts, statuses) = (host.public_texts(pattern), host.statuses(pattern)?);
    let mut found = Vec::new();
    for (path, text) in texts? {
        let written = statuses.iter().find(|it| it.0 == path).map_or(0, |it| it.1.written);
        let embedded =
            kubeconfig::values(&text, "client-certificate-data").into_iter().filter_map(decoded);
        found.extend(
            embedded.filter_map(|pem| Some(Certificate { written, ..certificate(path, &pem)? })),
        );
    }
    Ok(found)
}

/// Parses each certificate in `pem`.
fn parsed(pem: &str) -> impl Iterator<Item = X509> {
    CertificateDer::pem_slice_iter(pem.as_bytes()).filter_map(|it| X509::from_der(&it.ok()?).ok())
}

/// Whether the first certificate in `pem` lists its usages, and client authentication is not among them.
pub(crate) fn forbids_clients(pem: &str) -> bool {
    let usages = parsed(pem)
        .next()
        .and_then(|it| it.tbs_certificate().get_extension::<ExtendedKeyUsage>().ok()?);
    usages.is_some_and(|(_, it)| !it.0.contains(&ID_KP_CLIENT_AUTH))
}

/// Whether the private key at the path `key`, which stays on the host, is that of a certificate in one of these files.
/// Without openssl, nothing is checked or signed on the host, and any key that exists counts.
pub(crate) fn is_key_of(host: &Answers, key: &str, files: &[&str]) -> Asked<bool> {
    let (texts, exists) =
        (all(files.iter().map(|it| host.public_text(it))), host.passes("-e", key));
    let Some(openssl) = binaries::in_path(host, "openssl")?.filter(|_| exists != Ok(false)) else {
        return exists;
    };
    let public =
        Run::of(openssl).with(["pkey", "-passin", "pass:", "-pubout", "-in", key]).untimed();
    let output = exists.and_then(|_| host.run(public))?;
    // With any other status, openssl has not looked at the key.
    if !matches!(output.status, Some(0 | 1)) {
        return exists;
    }
    let public = output.lines.join("\n");
    let public = SubjectPublicKeyInfoDer::from_pem_slice(public.as_bytes()).ok();
    let public = public
        .and_then(|it| SubjectPublicKeyInfoOwned::from_der(&it).ok())
        .map(|it| it.subject_public_key);
    let has_it = |it: X509| {
        Some(&it.tbs_certificate().subject_public_key_info().subject_public_key) == public.as_ref()
    };
    Ok(texts?.iter().flatten().any(|text| parsed(text).any(has_it)))
}

/// Parses the first certificate in `pem`, which is the content of the file at `path`.
pub fn certificate(path: &str, pem: &str) -> Option<Certificate> {
    // In a bundle, the CA certificate may follow it.
    let one = X509::from_der(&CertificateDer::from_pem_slice(pem.as_bytes()).ok()?).ok()?;
    let body = one.tbs_certificate();
    let seconds = |time: &x509_cert::time::Time| {
        i64::try_from(time.to_unix_duration().as_secs()).unwrap_or(i64::MAX)
    };
    let key = body.subject_public_key_info().subject_public_key.as_bytes();
    let validity = body.validity();
    let common_name = |name: &Name| {
        let found = name.common_name().ok().flatten();
        found.map_or_default(|name| name.value().to_string())
    };
    Some(Certificate {
        path: path.to_owned(),
        common_name: common_name(body.subject()),
        issued_by: common_name(body.issuer()),
        not_before: seconds(&validity.not_before),
        not_after: seconds(&validity.not_after),
        written: 0,
        has_key: false,
        authority: key
            .filter(|_| is_authority(path))
            .map(|key| hex::encode(&Sha256::digest(key)[..16])),
    })
}

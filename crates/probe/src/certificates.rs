//! Parses the certificates found on a host, for the probe and for the `kube_certificates` step.

use super::sections::{FrameError, Sections};
use base64::Engine as _;
use indexmap::IndexMap;
use rrecover_state::kube::adapt::is_authority;
use rrecover_state::kube::status::Certificate;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use sha2::{Digest as _, Sha256};
use x509_cert::Certificate as X509;
use x509_cert::der::Decode as _;
use x509_cert::name::Name;

/// Defines the shell function `certificates`. The script's header lists the variables that it needs.
pub const CERTIFICATES: &str = include_str!("certificates.sh");

/// Parses the output of a standalone script that prints the sections `certificates` and `end`.
///
/// # Errors
/// The output is incomplete or contains unexpected lines.
pub fn read_certificates(text: &str) -> Result<Vec<Certificate>, FrameError> {
    Ok(read(Sections::parse(text)?.lines("certificates")).0)
}

/// Returns the certificates found in PEM files and kubeconfigs, and the path and server URL of each kubeconfig.
pub(super) fn read(lines: &[&str]) -> (Vec<Certificate>, Vec<(String, String)>) {
    let (mut found, mut servers) = (Vec::<Certificate>::new(), Vec::new());
    let (mut path, mut has_key) = ("", false);
    let mut written: IndexMap<&str, i64> = IndexMap::new();
    let mut pem = String::new();
    for line in lines {
        if let Some(file) = line.strip_prefix("file ").or_else(|| line.strip_prefix("kubeconfig "))
        {
            (path, has_key) = (file, false);
            pem.clear();
        } else if *line == "key" {
            has_key = true;
        } else if let Some(path) = line.strip_prefix("other-key ") {
            found.iter_mut().filter(|one| one.path == path).for_each(|one| one.has_key = false);
        } else if let Some(time) = line.strip_prefix("written ") {
            let time = time.split_once(' ').and_then(|(at, path)| Some((path, at.parse().ok()?)));
            written.extend(time);
        } else if let Some(server) = line.strip_prefix("server ") {
            servers.push((path.to_owned(), server.trim_matches('"').to_owned()));
        } else if let Some(data) = line.strip_prefix("data ") {
            let bytes = base64::engine::general_purpose::STANDARD.decode(data.trim());
            let text = bytes.ok().and_then(|bytes| String::from_utf8(bytes).ok());
            found.extend(text.and_then(|text| certificate(path, &text)));
        } else if !line.starts_with("path ") {
            pem.push_str(line);
            pem.push('\n');
            if line.starts_with("-----END") {
                let one = certificate(path, &pem);
                found.extend(one.map(|one| Certificate { has_key, ..one }));
            }
        }
    }
    for one in &mut found {
        one.written = written.get(one.path.as_str()).copied().unwrap_or_default();
    }
    (found, servers)
}

pub fn certificate(path: &str, pem: &str) -> Option<Certificate> {
    // Parses only the first certificate. In a bundle, the CA certificate may follow it.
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

//! Describes the files of a host or a backup, and the containers that run, for comparison with what last ran.

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use indexmap::IndexMap;
use rrecover_state::kube::kubeconfig;
use rrecover_state::kube::last_ran::{Container, File, Identity, digest};
use rustls_pki_types::pem::{PemObject as _, SectionKind};
use serde_json::Value;
use std::net::IpAddr;
use x509_cert::der::Decode as _;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, SubjectAltName, SubjectKeyIdentifier};

/// Describes a file with this SHA-256. `text` is its content, or only the public lines of it.
pub fn describe(sha256: String, text: &str) -> File {
    let field = |name| kubeconfig::values(text, name).first().copied();
    let server = field("clusters").and(field("server")).map(str::to_owned);
    let embedded = field("client-certificate-data").and_then(decoded);
    let is_public = server.is_none() && !text.contains("PRIVATE KEY");
    File {
        text: [format!("{text}\n"), text.to_owned()]
            .into_iter()
            .find(|it| is_public && digest(it) == sha256),
        identities: <(SectionKind, Vec<u8>)>::pem_slice_iter(
            embedded.as_deref().unwrap_or(text).as_bytes(),
        )
        .flatten()
        .filter_map(identity)
        .collect(),
        digest: sha256,
        server,
        ..File::default()
    }
}

/// Returns the text that a field of a kubeconfig embeds.
pub(super) fn decoded(data: &str) -> Option<String> {
    String::from_utf8(STANDARD.decode(data).ok()?).ok()
}

/// Parses a PEM block that has a public key or a certificate.
fn identity((kind, der): (SectionKind, Vec<u8>)) -> Option<Identity> {
    let fingerprint = |bytes: &[u8]| format!("{:.32}", digest(bytes));
    if kind == SectionKind::PublicKey {
        return Some(Identity { key: fingerprint(&der), ..Identity::default() });
    }
    let certificate = x509_cert::Certificate::from_der(&der).ok()?;
    let body = certificate.tbs_certificate();
    let name = |name: GeneralName| match name {
        GeneralName::DnsName(name) => Some(name.to_string()),
        GeneralName::IpAddress(ip) => {
            let v4 = <[u8; 4]>::try_from(ip.as_bytes()).map(IpAddr::from);
            Some(
                v4.or_else(|_| <[u8; 16]>::try_from(ip.as_bytes()).map(IpAddr::from))
                    .ok()?
                    .to_string(),
            )
        }
        _ => None,
    };
    let names = body.get_extension::<SubjectAltName>().ok().flatten();
    let own = body.get_extension::<SubjectKeyIdentifier>().ok().flatten();
    let issuer = body.get_extension::<AuthorityKeyIdentifier>().ok().flatten();
    Some(Identity {
        key: fingerprint(body.subject_public_key_info().subject_public_key.as_bytes()?),
        subject: body.subject().to_string(),
        issuer: body.issuer().to_string(),
        key_id: own.map(|(_, id)| hex::encode(id.0.as_bytes())),
        issuer_key_id: issuer.and_then(|(_, id)| Some(hex::encode(id.key_identifier?.as_bytes()))),
        names: names.into_iter().flat_map(|(_, all)| all.0).filter_map(name).collect(),
        not_after: body.validity().not_after.to_unix_duration().as_secs().try_into().ok(),
    })
}

/// Parses an API server's JWKS into the fingerprints that [`Identity::key`] has for public keys. A key's ID is its SHA-256.
pub(super) fn token_keys(jwks: &str) -> Vec<String> {
    let jwks: Value = serde_json::from_str(jwks).unwrap_or_default();
    let ids = jwks["keys"].as_array().into_iter().flatten().filter_map(|it| it["kid"].as_str());
    ids.filter_map(|id| Some(format!("{:.32}", hex::encode(URL_SAFE_NO_PAD.decode(id).ok()?))))
        .collect()
}

/// Parses the OCI configuration of a container.
pub(super) fn container(configuration: &str) -> Option<Container> {
    let spec: Value = serde_json::from_str(configuration).ok()?;
    let list = |name: &str| serde_json::from_value(spec["process"][name].clone()).ok();
    let path = |value: &Value| Some(value.as_str()?.trim_end_matches('/').to_owned());
    let mounts = spec["mounts"].as_array()?.iter();
    let mounts: IndexMap<_, _> =
        mounts.filter_map(|it| Some((path(&it["destination"])?, path(&it["source"])?))).collect();
    let uid = mounts.values().find_map(|it| it.strip_suffix("/etc-hosts")?.rsplit('/').next());
    let uid = uid.map(str::to_owned);
    Some(Container { uid, arguments: list("args")?, environment: list("env")?, mounts })
}

//! Extracts the subject, key type, usages, names and chain of a certificate, as a template for a new certificate.

use crate::etcd_config::renamed;
use rrecover_clients::signer::{Certificate, ip_address};
use std::net::IpAddr;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{ExtendedKeyUsage, KeyUsage, KeyUsages, SubjectAltName};

/// X.509 object identifiers (OIDs).
const COMMON_NAME: &str = "2.5.4.3";
const ED25519: &str = "1.3.101.112";
const CURVES: [(&str, &str); 3] = [
    ("1.2.840.10045.3.1.7", "prime256v1"),
    ("1.3.132.0.34", "secp384r1"),
    ("1.3.132.0.35", "secp521r1"),
];
/// The usages that a leaf certificate may have, by openssl's names.
const USAGES: [(KeyUsages, &str); 5] = [
    (KeyUsages::DigitalSignature, "digitalSignature"),
    (KeyUsages::NonRepudiation, "nonRepudiation"),
    (KeyUsages::KeyEncipherment, "keyEncipherment"),
    (KeyUsages::DataEncipherment, "dataEncipherment"),
    (KeyUsages::KeyAgreement, "keyAgreement"),
];
/// The minimum size of a new RSA key, in bits.
const RSA_BITS: usize = 2048;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Model {
    /// The certificate's subject, as pairs of attribute OID and value.
    subject: Vec<(String, String)>,
    /// The key type: the size of an RSA key in bits, the name of an elliptic curve, or `ed25519`.
    pub(super) key: String,
    usages: Vec<String>,
    extended_usages: Vec<String>,
    /// The subject alternative names: DNS names and IP addresses.
    pub(super) names: Vec<String>,
    /// The CA certificates that follow the leaf certificate in its file, as PEM.
    pub(super) chain: String,
}

impl Model {
    /// Returns the properties of a default Kubespray certificate, valid for both servers and clients.
    pub(super) fn usual(common_name: String) -> Self {
        Self {
            subject: vec![(COMMON_NAME.to_owned(), common_name)],
            key: RSA_BITS.to_string(),
            usages: ["digitalSignature", "keyEncipherment"].map(str::to_owned).into(),
            extended_usages: ["clientAuth", "serverAuth"].map(str::to_owned).into(),
            names: Vec::new(),
            chain: String::new(),
        }
    }

    /// Parses the first certificate in PEM text. Returns `None` if no certificate can be parsed.
    pub(super) fn read(file: &str) -> Option<Self> {
        let Certificate { body: certificate, chain, .. } = Certificate::read(file)?;
        let subject = certificate.subject().iter().map(|part| {
            (part.oid.to_string(), String::from_utf8_lossy(part.value.value()).into_owned())
        });
        let key = certificate.subject_public_key_info();
        let curve = key.algorithm.parameters.as_ref().and_then(|curve| {
            let curve =
                curve.decode_as::<x509_cert::der::asn1::ObjectIdentifier>().ok()?.to_string();
            CURVES.iter().find(|(oid, _)| *oid == curve).map(|(_, name)| *name)
        });
        let named = curve.or((key.algorithm.oid.to_string() == ED25519).then_some("ed25519"));
        // The encoded key is the modulus plus a few bytes, so round down to a multiple of 1024 bits.
        let bits = (key.subject_public_key.raw_bytes().len() / 128 * 1024).max(RSA_BITS);
        let usage = certificate.get_extension::<KeyUsage>().ok()?;
        let usages = USAGES.iter().filter(|it| usage.is_some_and(|(_, has)| has.0.contains(it.0)));
        let extended = certificate.get_extension::<ExtendedKeyUsage>().ok()?;
        let names = certificate.get_extension::<SubjectAltName>().ok()?;
        Some(Self {
            subject: subject.collect(),
            key: named.map_or_else(|| bits.to_string(), str::to_owned),
            usages: usages.map(|(_, name)| (*name).to_owned()).collect(),
            extended_usages: extended
                .iter()
                .flat_map(|it| &it.1.0)
                .map(ToString::to_string)
                .collect(),
            names: names.iter().flat_map(|it| &it.1.0).filter_map(name).collect(),
            chain,
        })
    }

    /// Adapts a peer's certificate template to another host: removes the peer's addresses and replaces its names.
    pub(super) fn for_other_host(
        mut self,
        names: &[(String, String)],
        addresses: &[String],
    ) -> Self {
        self.names.retain(|name| !addresses.contains(name));
        for text in self.subject.iter_mut().map(|(_, value)| value).chain(&mut self.names) {
            if text.parse::<IpAddr>().is_err() {
                *text = renamed(text, names);
            }
        }
        self
    }

    /// Sets the common name to the first of the comma-separated `allowed` names, unless it already is one of them.
    pub(super) fn with_common_name_of(mut self, allowed: &str) -> Self {
        let allowed: Vec<&str> = allowed.split(',').collect();
        let is_allowed =
            |(oid, name): &(String, String)| oid == COMMON_NAME && allowed.contains(&&**name);
        if !self.subject.iter().any(is_allowed) {
            self.subject.retain(|(oid, _)| oid != COMMON_NAME);
            self.subject
                .extend(allowed.first().map(|it| (COMMON_NAME.to_owned(), (*it).to_owned())));
        }
        self
    }

    /// Formats the subject for `openssl req -subj`.
    pub(super) fn subject(&self) -> String {
        let escaped =
            |value: &str| value.replace('\\', "\\\\").replace('/', "\\/").replace('+', "\\+");
        let parts = self.subject.iter().map(|(oid, value)| format!("{oid}={}", escaped(value)));
        format!("/{}", parts.collect::<Vec<_>>().join("/"))
    }

    /// Formats the key usages as lines of an openssl extensions file.
    pub(super) fn usages(&self) -> String {
        let lists = [("keyUsage", &self.usages), ("extendedKeyUsage", &self.extended_usages)];
        let set = lists.into_iter().filter(|(_, list)| !list.is_empty());
        set.map(|(name, list)| format!("{name} = {}", list.join(", ")))
            .collect::<Vec<_>>()
            .join("\n")
    }
}

/// Returns the DNS name or IP address as text, or `None` if it is unsafe to put in openssl's configuration.
fn name(name: &GeneralName) -> Option<String> {
    match name {
        GeneralName::DnsName(name) => {
            let name = name.as_str();
            super::names::is_host(name.trim_start_matches("*.")).then(|| name.to_owned())
        }
        other => Some(ip_address(other)?.to_string()),
    }
}

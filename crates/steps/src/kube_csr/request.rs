//! Parses a certificate request: PKCS#10 in PEM in base64.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use std::net::IpAddr;
use x509_cert::der::asn1::{ObjectIdentifier, PrintableStringRef, Utf8StringRef};
use x509_cert::der::{Decode as _, DecodePem as _, Tag, Tagged as _};
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::request::{CertReq, ExtensionReq};

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");
const ORGANIZATION: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.10");
const EXTENSION_REQUEST: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.14");
const SUBJECT_ALT_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.29.17");

/// A request's subject and subject alternative names. A request with any other content fails to parse: kubelets request
/// nothing else, and unknown content must not be approved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Request {
    pub(super) organizations: Vec<String>,
    pub(super) common_names: Vec<String>,
    pub(super) names: Vec<Name>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Name {
    Dns(String),
    Address(IpAddr),
}

impl std::fmt::Display for Name {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Dns(name) => f.write_str(name),
            Self::Address(address) => write!(f, "{address}"),
        }
    }
}

impl Request {
    pub(crate) fn of_node(node: &str) -> Self {
        Self {
            organizations: vec!["system:nodes".to_owned()],
            common_names: vec![format!("system:node:{node}")],
            names: Vec::new(),
        }
    }

    /// Returns the line of openssl's configuration with the requested names; empty if there are none. A name with other
    /// characters than those of a host name is left out.
    pub(crate) fn names_extension(&self) -> String {
        let is_plain =
            |name: &str| name.chars().all(|it| it.is_ascii_alphanumeric() || "*._-".contains(it));
        let entry = |name: &Name| match name {
            Name::Dns(name) => is_plain(name).then(|| format!("DNS:{name}")),
            Name::Address(address) => Some(format!("IP:{address}")),
        };
        let entries: Vec<String> = self.names.iter().filter_map(entry).collect();
        if entries.is_empty() {
            String::new()
        } else {
            format!("subjectAltName = {}", entries.join(","))
        }
    }

    /// Parses the base64 value of a CertificateSigningRequest's `spec.request`.
    pub(super) fn read(base64: &str) -> Result<Self, String> {
        let pem = STANDARD.decode(base64).map_err(|_| "the request is not base64".to_owned())?;
        Self::of_pem(&pem)
    }

    pub(crate) fn of_pem(pem: &[u8]) -> Result<Self, String> {
        let request = CertReq::from_pem(pem)
            .map_err(|error| format!("the request is not PKCS#10 in PEM: {error}"))?;
        let mut read = Self { organizations: vec![], common_names: vec![], names: vec![] };
        for part in request.info.subject.iter() {
            let value = text(&part.value)?;
            match part.oid {
                COMMON_NAME => read.common_names.push(value),
                ORGANIZATION => read.organizations.push(value),
                other => return Err(format!("the subject has the unexpected attribute {other}")),
            }
        }
        read.names = names(&request)?;
        Ok(read)
    }
}

/// Decodes a subject attribute. Only the two unambiguous string encodings are accepted.
fn text(value: &x509_cert::der::Any) -> Result<String, String> {
    let unfit = |_| "the subject cannot be read".to_owned();
    match value.tag() {
        Tag::Utf8String => {
            value.decode_as::<Utf8StringRef<'_>>().map(|text| text.as_str().to_owned())
        }
        Tag::PrintableString => {
            value.decode_as::<PrintableStringRef<'_>>().map(|text| text.as_str().to_owned())
        }
        other => return Err(format!("the subject uses the unsupported encoding {other}")),
    }
    .map_err(unfit)
}

/// Returns the subject alternative names, the only extension that a request may have.
fn names(request: &CertReq) -> Result<Vec<Name>, String> {
    let mut attributes = request.info.attributes.iter();
    let Some(attribute) = attributes.next() else { return Ok(Vec::new()) };
    let extra = || "the request contains more than subject alternative names".to_owned();
    if attribute.oid != EXTENSION_REQUEST
        || attribute.values.len() != 1
        || attributes.next().is_some()
    {
        return Err(extra());
    }
    let value = attribute.values.get(0).ok_or_else(extra)?;
    let unfit = |_| "the requested names cannot be read".to_owned();
    let extensions: ExtensionReq = value.decode_as::<Vec<_>>().map(ExtensionReq).map_err(unfit)?;
    let [extension] = extensions.0.as_slice() else { return Err(extra()) };
    if extension.extn_id != SUBJECT_ALT_NAME {
        return Err(extra());
    }
    let names = SubjectAltName::from_der(extension.extn_value.as_bytes()).map_err(unfit)?;
    names.0.iter().map(name).collect()
}

fn name(name: &GeneralName) -> Result<Name, String> {
    match name {
        GeneralName::DnsName(name) => Ok(Name::Dns(name.as_str().to_owned())),
        GeneralName::IpAddress(octets) => {
            let octets = octets.as_bytes();
            let v4 = <[u8; 4]>::try_from(octets).map(IpAddr::from);
            let address = v4.or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from));
            address.map(Name::Address).map_err(|_| "an IP address has an invalid length".to_owned())
        }
        _ => Err("the request has a name that is neither a DNS name nor an IP address".to_owned()),
    }
}

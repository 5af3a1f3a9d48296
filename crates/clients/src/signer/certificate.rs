//! Parses a certificate with `x509-cert`, and extracts the fields needed to reissue it.

use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use std::net::IpAddr;
use x509_cert::TbsCertificate;
use x509_cert::der::asn1::{Ia5String, OctetString};
use x509_cert::der::oid::AssociatedOid as _;
use x509_cert::der::pem::{LineEnding, encode_string};
use x509_cert::der::{Decode as _, Encode as _};
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, SubjectAltName};

const SECONDS_A_DAY: u64 = 86_400;

/// The first certificate of a file.
#[derive(Debug, Clone)]
pub struct Certificate {
    pub(super) pem: String,
    /// Its subject, key, validity and extensions.
    pub body: TbsCertificate,
    /// The certificates that follow it in the file, as PEM.
    pub chain: String,
    /// What a reissued certificate gets.
    extensions: Vec<Extension>,
}

impl Certificate {
    /// Reads PEM, and ignores other text. `None` if there is no certificate, or the first one is malformed.
    pub fn read(file: &str) -> Option<Self> {
        let mut blocks = CertificateDer::pem_slice_iter(file.as_bytes());
        let pem = |der: CertificateDer<'_>| encode_string("CERTIFICATE", LineEnding::LF, &der).ok();
        let der = blocks.next()?.ok()?;
        let body = x509_cert::Certificate::from_der(&der).ok()?.tbs_certificate().clone();
        let mut extensions = body.extensions().cloned().unwrap_or_default();
        // The new one may be signed by another key.
        extensions.retain(|extension| extension.extn_id != AuthorityKeyIdentifier::OID);
        Some(Self {
            pem: pem(der)?,
            body,
            chain: blocks.flatten().filter_map(pem).collect(),
            extensions,
        })
    }

    /// The start of its validity, in seconds since 1970.
    pub(super) fn not_before(&self) -> u64 {
        self.body.validity().not_before.to_unix_duration().as_secs()
    }

    /// The whole days from a time, in seconds since 1970, until it expires; 0 if it has expired by then.
    pub fn days_left_at(&self, time: u64) -> u64 {
        let not_after = self.body.validity().not_after.to_unix_duration().as_secs();
        not_after.saturating_sub(time) / SECONDS_A_DAY
    }

    /// The days for which a certificate is valid at least as long as this one was.
    pub fn lifetime(&self) -> u64 {
        self.days_left_at(self.not_before()) + 1
    }

    /// The certificate to reissue if each IP address among its names is replaced by those that `replace` returns.
    /// `None` if it would have the same names.
    pub fn with_addresses(mut self, replace: impl Fn(IpAddr) -> Vec<IpAddr>) -> Option<Self> {
        let extension = self.extensions.iter_mut().find(|it| it.extn_id == SubjectAltName::OID)?;
        let old = SubjectAltName::from_der(extension.extn_value.as_bytes()).ok()?.0;
        let replaced = |name: &GeneralName| match ip_address(name) {
            Some(address) => replace(address).into_iter().map(GeneralName::from).collect(),
            None => vec![name.clone()],
        };
        let mut new = Vec::new();
        for name in old.iter().flat_map(replaced) {
            if !new.contains(&name) {
                new.push(name);
            }
        }
        if old.iter().all(|name| new.contains(name)) && new.iter().all(|name| old.contains(name)) {
            return None;
        }
        extension.extn_value = OctetString::new(SubjectAltName(new).to_der().ok()?).ok()?;
        Some(self)
    }

    /// The certificate to reissue so that it is also valid for a DNS name or IP address. `None` if it already is.
    pub fn with_name(mut self, name: &str) -> Option<Self> {
        let name = match name.parse::<IpAddr>() {
            Ok(address) => GeneralName::from(address),
            Err(_) => GeneralName::DnsName(Ia5String::new(name).ok()?),
        };
        let extension = self.extensions.iter_mut().find(|it| it.extn_id == SubjectAltName::OID)?;
        let mut names = SubjectAltName::from_der(extension.extn_value.as_bytes()).ok()?;
        if names.0.contains(&name) {
            return None;
        }
        names.0.push(name);
        extension.extn_value = OctetString::new(names.to_der().ok()?).ok()?;
        Some(self)
    }

    /// Its extensions as lines of openssl's configuration. They are in DER, so that no name is read as syntax.
    pub(super) fn extensions(&self) -> String {
        let line = |Extension { extn_id, critical, extn_value }: &Extension| {
            let critical = if *critical { "critical," } else { "" };
            format!("{extn_id} = {critical}DER:{}", hex::encode(extn_value.as_bytes()))
        };
        self.extensions.iter().map(line).collect::<Vec<_>>().join("\n")
    }
}

/// The IP address that a subject alternative name is, if it is one.
pub fn ip_address(name: &GeneralName) -> Option<IpAddr> {
    let GeneralName::IpAddress(octets) = name else { return None };
    let v4 = <[u8; 4]>::try_from(octets.as_bytes()).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(octets.as_bytes()).map(IpAddr::from)).ok()
}

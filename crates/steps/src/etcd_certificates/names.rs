//! Builds and checks the subject alternative names of etcd's certificates.

use crate::ModuleError;
use crate::etcd_config::split;
use std::net::IpAddr;

/// Returns the distinct hosts of these URLs and plain addresses.
pub(super) fn hosts_of(addresses: &[String]) -> Result<Vec<String>, ModuleError> {
    let mut hosts = Vec::new();
    for address in addresses {
        let host = if address.contains("://") {
            split(address).map(|(_, host, _)| host)
        } else {
            Ok(address.as_str())
        };
        let wrong = |reason: String| ModuleError::Argument { name: "addresses".to_owned(), reason };
        let host = host.map_err(|reason| wrong(format!("has {reason}")))?;
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        if host.parse::<IpAddr>().is_err() && !is_host(&host) {
            return Err(wrong(format!(
                "has `{address}`, which is neither an address nor a host name"
            )));
        }
        if !hosts.contains(&host) {
            hosts.push(host);
        }
    }
    Ok(hosts)
}

/// Returns whether `name` is a valid host name, and therefore safe to use in a file name.
pub(super) fn is_host(name: &str) -> bool {
    let inside = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    !name.is_empty() && !name.starts_with(['-', '.']) && name.chars().all(inside)
}

/// Builds a host's `subjectAltName` value from Kubespray's default names and the host's own addresses.
pub(super) fn alternative_names(host: &str, addresses: &[String], more: &[String]) -> String {
    let fixed = ["localhost", host];
    let names = fixed.into_iter().chain(addresses.iter().map(String::as_str));
    let names = names.chain(more.iter().map(String::as_str)).chain(["127.0.0.1", "::1"]);
    let mut entries: Vec<String> = Vec::new();
    for name in names {
        let kind = if name.parse::<IpAddr>().is_ok() { "IP" } else { "DNS" };
        let entry = format!("{kind}:{name}");
        if !entries.contains(&entry) {
            entries.push(entry);
        }
    }
    entries.join(",")
}

pub(super) fn covers(names: &[String], addresses: &[String]) -> bool {
    addresses.iter().all(|address| match address.parse::<IpAddr>() {
        // An IPv6 address has several spellings.
        Ok(address) => names.iter().any(|name| name.parse() == Ok(address)),
        Err(_) => names.iter().any(|name| name.eq_ignore_ascii_case(address)),
    })
}

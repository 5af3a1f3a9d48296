//! Adapts a peer's etcd configuration to another host.

use crate::host_script::given;
use crate::{Args, ModuleError};
use indexmap::IndexMap;
use rrecover_base::url::Url;
use rrecover_state::layout::Configuration;
use rrecover_state::url::bracketed;

/// The name and addresses of the member that receives a copy of a peer's configuration.
pub(super) struct Identity {
    /// The host names to replace, as pairs of (the peer's name, this host's name).
    pub(super) hosts: Vec<(String, String)>,
    pub(super) name: String,
    pub(super) peer_url: String,
    pub(super) client_url: String,
    /// The address that etcd binds to, if it differs from the address in the peer URL.
    pub(super) listen_address: Option<String>,
}

impl Identity {
    /// Reads the task's arguments.
    pub(super) fn of(args: &Args, hosts: Vec<(String, String)>) -> Result<Self, ModuleError> {
        let need = |name: &'static str| {
            given(args, name)?.ok_or_else(|| ModuleError::Argument {
                name: name.to_owned(),
                reason: "is needed with `like`".to_owned(),
            })
        };
        Ok(Self {
            hosts,
            name: need("name")?,
            peer_url: need("peer_url")?,
            client_url: need("client_url")?,
            listen_address: given(args, "listen_address")?,
        })
    }

    /// Returns this member's values for those of a peer's `settings` that belong to one host, by variable name.
    pub(super) fn values(
        &self,
        settings: &IndexMap<String, String>,
    ) -> Result<Vec<(String, String)>, String> {
        let listen = match &self.listen_address {
            Some(address) => bracketed(address),
            None => split(&self.peer_url)?.1.to_owned(),
        };
        let peer_name = settings.get("ETCD_NAME").cloned().unwrap_or_default();
        let names = [&self.hosts[..], &[(peer_name, self.name.clone())]].concat();
        let mut values = Vec::new();
        for (key, value) in settings {
            if LISTEN.contains(&key.as_str()) {
                values.push((key.clone(), rebound(value, &listen)?));
            } else if is_own_certificate(key) {
                let (directory, name) = value.split_at(value.rfind('/').unwrap_or(0));
                values.push((key.clone(), format!("{directory}{}", renamed(name, &names))));
            }
        }
        let own = [
            ("ETCD_NAME", &self.name),
            ("ETCD_INITIAL_ADVERTISE_PEER_URLS", &self.peer_url),
            ("ETCD_ADVERTISE_CLIENT_URLS", &self.client_url),
        ];
        values.extend(own.map(|(key, value)| (key.to_owned(), value.clone())));
        Ok(values)
    }
}

/// The variables that hold listen URLs. A copied URL gets this host's address, unless it is a loopback or wildcard URL.
const LISTEN: &[&str] = &[
    "ETCD_LISTEN_CLIENT_HTTP_URLS",
    "ETCD_LISTEN_CLIENT_URLS",
    "ETCD_LISTEN_METRICS_URLS",
    "ETCD_LISTEN_PEER_URLS",
];

/// Rewrites the configuration's names, URLs and certificate paths for `identity`.
pub(super) fn adapt(file: &mut Configuration, identity: &Identity) -> Result<(), String> {
    let peer_name = file.get("ETCD_NAME").unwrap_or_default().to_owned();
    if file.in_container() {
        // Kubespray names the container after the member.
        let commands = ["--name=", "docker rm -f ", "docker stop "];
        let names =
            commands.map(|it| (format!("{it}{peer_name}"), format!("{it}{}", identity.name)));
        file.rewrite(|text| names.iter().fold(text.to_owned(), |text, it| replaced(&text, it)));
    }
    let setting = |key: String| file.get(&key).map(str::to_owned).map(|value| (key, value));
    let settings = file.keys().into_iter().filter_map(setting).collect();
    identity.values(&settings)?.iter().try_for_each(|(key, value)| file.set(key, value))
}

/// Sets the host of the listen URLs to `address`. Without `address`, replaces only the old advertised peer address
/// with the host of `peer_url`. Variables that list several addresses are left unchanged.
pub(super) fn relocate(
    file: &mut Configuration,
    peer_url: &str,
    address: Option<&str>,
) -> Result<(), String> {
    let told = file.get("ETCD_INITIAL_ADVERTISE_PEER_URLS").unwrap_or_default();
    let told = split(told).map_or_default(|(_, host, _)| host.to_owned());
    let new = match address {
        Some(address) => bracketed(address),
        None => split(peer_url)?.1.to_owned(),
    };
    for key in LISTEN {
        let Some(urls) = file.get(key) else { continue };
        let hosts: Result<Vec<&str>, String> =
            urls.split(',').map(|url| Ok(split(url.trim())?.1)).collect();
        // Leave invalid URLs for etcd to report.
        let mut hosts = hosts.unwrap_or_default();
        hosts.retain(|host| !is_everywhere(host));
        hosts.dedup();
        if matches!(hosts[..], [host] if host != new && (address.is_some() || host == told)) {
            file.set(key, &rebound(urls, &new)?)?;
        }
    }
    Ok(())
}

/// Returns whether the address is loopback or a wildcard, and so valid on every host.
fn is_everywhere(host: &str) -> bool {
    host.starts_with("127.") || ["localhost", "[::1]", "0.0.0.0", "[::]"].contains(&host)
}

/// Replaces the host of each URL with `address`, except for loopback and wildcard addresses.
fn rebound(urls: &str, address: &str) -> Result<String, String> {
    let one = |url: &str| {
        let (scheme, host, rest) = split(url)?;
        let host = if is_everywhere(host) { host } else { address };
        Ok(format!("{scheme}://{host}{rest}"))
    };
    let urls: Result<Vec<String>, String> = urls.split(',').map(str::trim).map(one).collect();
    Ok(urls?.join(","))
}

/// Splits a URL into scheme, host (an IPv6 address keeps its brackets) and the rest, such as `:2380`.
pub(crate) fn split(url: &str) -> Result<(&str, &str, &str), String> {
    let Url { scheme, address, host, rest, .. } = Url::split(url);
    if scheme.is_empty() || host.is_empty() || host.starts_with('[') != host.ends_with(']') {
        return Err(format!("`{url}` is not a URL with a host"));
    }
    Ok((scheme, host, &url[url.len() - rest.len() - address.len() + host.len()..]))
}

/// Returns whether this etcd or etcdctl variable holds the path of the host's own certificate or key.
fn is_own_certificate(key: &str) -> bool {
    let key = key.trim_end_matches("_FILE");
    key.starts_with("ETCD") && (key.ends_with("_CERT") || key.ends_with("_KEY"))
}

/// Applies the first `(old, new)` pair whose old name occurs in `text`, trying full names before short ones.
pub(crate) fn renamed(text: &str, names: &[(String, String)]) -> String {
    let short = |name: &str| name.split('.').next().unwrap_or(name).to_owned();
    let short = names.iter().map(|(old, new)| (short(old), short(new)));
    let mut results = names.iter().cloned().chain(short).map(|names| replaced(text, &names));
    results.find(|result| result != text).unwrap_or_else(|| text.to_owned())
}

/// Replaces `old` with `new` in `text`, matching whole names only: `node1` does not match `node10`.
fn replaced(text: &str, (old, new): &(String, String)) -> String {
    let (mut result, mut end) = (String::new(), 0);
    for (at, _) in text.match_indices(old.as_str()).filter(|_| !old.is_empty()) {
        let rest = &text[at + old.len()..];
        if !text[..at].ends_with(char::is_alphanumeric) && !rest.starts_with(char::is_alphanumeric)
        {
            result.extend([&text[end..at], new]);
            end = at + old.len();
        }
    }
    result + &text[end..]
}

//! Compares and parses etcd URLs.

use rrecover_base::url::Url;
use std::net::IpAddr;

/// Whether two URLs have the same scheme, host and port, ignoring IP address notation, case and a trailing slash.
pub fn same_url(one: &str, other: &str) -> bool {
    !one.is_empty() && normal(one) == normal(other)
}

/// Whether the two lists have a URL in common.
pub fn share_url(some: &[String], others: &[String]) -> bool {
    some.iter().any(|one| others.iter().any(|other| same_url(one, other)))
}

/// Whether both lists hold the same URLs, in whatever order.
pub fn same_urls(some: &[String], others: &[String]) -> bool {
    let set = |urls: &[String]| {
        let mut set: Vec<String> = urls.iter().map(|url| normal(url)).collect();
        set.sort();
        set.dedup();
        set
    };
    set(some) == set(others)
}

/// Returns the normalized host of a URL, without IPv6 brackets; `None` if the URL is empty.
pub fn host(url: &str) -> Option<String> {
    let host = host_of(url.trim()).to_lowercase();
    (!host.is_empty()).then(|| host.parse::<IpAddr>().map_or(host, |ip| ip.to_string()))
}

/// Puts an IPv6 address in brackets, as in a URL.
pub fn bracketed(address: &str) -> String {
    if address.matches(':').count() > 1 && !address.starts_with('[') {
        format!("[{address}]")
    } else {
        address.to_owned()
    }
}

fn normal(url: &str) -> String {
    let Url { scheme, port, rest, .. } = Url::split(url.trim());
    format!("{scheme}://{}#{port}{}", host(url).unwrap_or_default(), rest.trim_end_matches('/'))
        .to_lowercase()
}

/// Returns the host part of a URL or of `host:port`, without IPv6 brackets.
pub fn host_of(url: &str) -> &str {
    Url::split(url.trim_matches('"')).bare_host()
}

/// Whether a URL has a loopback address.
pub fn is_local(url: &str) -> bool {
    let at = host_of(url);
    at == "localhost" || at.starts_with("127.") || at == "::1"
}

/// Moves the URLs with a loopback address to the end, so that other hosts can use the first.
pub fn local_last(mut urls: Vec<String>) -> Vec<String> {
    urls.sort_by_key(|url| is_local(url));
    urls
}

/// Returns the HTTPS URL of a port at an address.
pub fn url_at(address: &str, port: u16) -> String {
    format!("https://{}:{port}", bracketed(address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_a_host() {
        let urls = [
            "https://10.0.0.1:6443",
            "https://[fd00::1]:6443/",
            "\"https://lb.example:443\"",
            "https://lb",
        ];
        assert_eq!(urls.map(host_of), ["10.0.0.1", "fd00::1", "lb.example", "lb"]);
    }

    #[test]
    fn the_same_place_written_differently_is_the_same() {
        for (one, other) in [
            ("https://10.0.0.1:2380", "https://10.0.0.1:2380/"),
            ("https://Node1:2380", "HTTPS://node1:2380"),
            ("https://[::1]:2380", "https://[0:0:0:0:0:0:0:1]:2380"),
        ] {
            assert!(same_url(one, other), "{one} {other}");
        }
    }

    #[test]
    fn other_places_are_other() {
        for (one, other) in [
            ("https://node1:2380", "https://node10:2380"),
            ("https://10.0.0.1:2380", "https://10.0.0.1:2379"),
            ("http://10.0.0.1:2380", "https://10.0.0.1:2380"),
            ("https://[::1]:2380", "https://[::2]:2380"),
            ("", ""),
        ] {
            assert!(!same_url(one, other), "{one} {other}");
        }
    }

    #[test]
    fn lists_are_compared_without_order() {
        let urls = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        assert!(same_urls(&urls("http://a:1 http://b:1"), &urls("http://b:1/ http://a:1")));
        assert!(!same_urls(&urls("http://a:1"), &urls("http://b:1 http://a:1")));
        assert!(share_url(&urls("http://a:1"), &urls("http://b:1 http://a:1")));
        assert!(!share_url(&[], &urls("http://a:1")));
    }
}

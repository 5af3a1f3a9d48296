//! Splits URLs and bare addresses into their parts as written, so that a caller can replace one and keep the others.

/// The parts of `scheme://login@host:port/rest`. Each is empty if the text lacks it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Url<'a> {
    /// The scheme, without `://`.
    pub scheme: &'a str,
    /// `user` or `user:password`.
    pub login: &'a str,
    /// `host` or `host:port`.
    pub address: &'a str,
    /// The name or IP address. An IPv6 address keeps its brackets.
    pub host: &'a str,
    /// The port, which need not be a number.
    pub port: &'a str,
    /// The path, the query and the fragment.
    pub rest: &'a str,
}

impl<'a> Url<'a> {
    /// Splits a URL, `host:port`, or a host alone.
    pub fn split(text: &'a str) -> Self {
        let (scheme, text) = text.split_once("://").unwrap_or(("", text));
        // A password may contain `?` and `#`.
        let at = text.split('/').next().and_then(|authority| authority.rfind('@'));
        let (login, text) = at.map_or(("", text), |at| (&text[..at], &text[at + 1..]));
        let (address, rest) = text.split_at(text.find(['/', '?', '#']).unwrap_or(text.len()));
        let has_port = |(host, _): &(&str, &str)| host.ends_with(']') || !host.contains(':');
        let (host, port) = address.rsplit_once(':').filter(has_port).unwrap_or((address, ""));
        Self { scheme, login, address, host, port, rest }
    }

    /// Returns the host without the brackets of an IPv6 address.
    pub fn bare_host(&self) -> &'a str {
        self.host.trim_matches(['[', ']'])
    }
}

#[cfg(test)]
mod tests {
    use super::Url;

    #[test]
    fn each_part_is_as_written() {
        for (text, expected) in [
            ("https://Node1:443/a?b#c", ["https", "", "Node1", "443", "/a?b#c"]),
            ("http://u:p@?#@[fd00::1]:80?a", ["http", "u:p@?#", "[fd00::1]", "80", "?a"]),
            ("https://[fd00::1]/a@b", ["https", "", "[fd00::1]", "", "/a@b"]),
            ("unix:///run/a.sock", ["unix", "", "", "", "/run/a.sock"]),
            ("lb:6443", ["", "", "lb", "6443", ""]),
            ("fd00::1", ["", "", "fd00::1", "", ""]),
            ("", [""; 5]),
        ] {
            let Url { scheme, login, host, port, rest, .. } = Url::split(text);
            assert_eq!([scheme, login, host, port, rest], expected, "{text}");
        }
    }
}

//! Parses the URL of the shared state: `etcd[s]://HOST[:PORT][,HOST[:PORT]…][/NAME]`.

use rrecover_state::distribution::kubespray::defaults::ETCD_CLIENT_PORT;
use tonic::codegen::http::uri::Authority;

/// The endpoints of an etcd cluster, and a key prefix in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    /// Each member's endpoint, as `HOST:PORT`.
    pub members: Vec<String>,
    pub tls: bool,
    pub prefix: String,
}

impl Address {
    /// Parses a URL. Errors never quote it, because it may contain a password.
    pub(super) fn parse(url: &str) -> Result<Self, String> {
        let form = || {
            "write the URL as `etcds://HOST[:PORT][,HOST[:PORT]…][/NAME]`, or with `etcd://` for no TLS"
                .to_owned()
        };
        let (scheme, rest) = url.trim().split_once("://").ok_or_else(form)?;
        let tls = scheme.eq_ignore_ascii_case("etcds");
        if rest.contains('@') {
            return Err(
                "the URL must not contain a user or password; set a client certificate with \
                        `RRECOVER_STATE_CERT` and `RRECOVER_STATE_KEY`"
                    .to_owned(),
            );
        }
        let rest = rest.trim_end_matches('/');
        let (members, name) = rest.split_once('/').unwrap_or((rest, "default"));
        let plain = |c: char| c.is_ascii_alphanumeric() || "._-/".contains(c);
        if !(tls || scheme.eq_ignore_ascii_case("etcd")) || !name.chars().all(plain) {
            return Err(form());
        }
        let members = members.split(',').map(member).collect::<Option<_>>().ok_or_else(form)?;
        Ok(Self { members, tls, prefix: format!("/rrecover/v1/{name}/") })
    }
}

fn member(text: &str) -> Option<String> {
    let authority: Authority = text.parse().ok()?;
    let host = Some(authority.host()).filter(|host| !host.is_empty())?;
    let port = if host == text { ETCD_CLIENT_PORT } else { authority.port_u16()? };
    Some(format!("{host}:{port}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_and_name_may_be_left_out() {
        let address = Address::parse("etcds://a,b:12379,[fd00::1]/prod/").unwrap();
        assert_eq!(address.members, ["a:2379", "b:12379", "[fd00::1]:2379"]);
        assert_eq!((address.tls, &*address.prefix), (true, "/rrecover/v1/prod/"));
        let address = Address::parse("etcd://a").unwrap();
        assert_eq!((address.tls, &*address.prefix), (false, "/rrecover/v1/default/"));
    }

    #[test]
    fn anything_else_is_refused_without_being_repeated() {
        for url in [
            "a:2379",
            "http://a",
            "etcd://",
            "etcd://a,",
            "etcd://a:x",
            "etcd://a/b?c",
            "etcd://u:hush@a",
        ] {
            assert!(!Address::parse(url).unwrap_err().contains("hush"), "{url}");
        }
    }
}

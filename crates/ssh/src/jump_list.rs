//! Parses lists of bastions in the format of `-J` and `ProxyJump`.

use rrecover_base::error::Problem;

/// One bastion as the operator names it; what is missing comes from `ssh_config`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Jump {
    /// Name or address.
    pub address: String,
    /// TCP port.
    pub port: Option<u16>,
    /// The login user.
    pub user: Option<String>,
}

impl Jump {
    /// A list as `-J` takes it: `user@host:port,…`, the nearest first; `none` is no bastion.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, Problem> {
        if text.eq_ignore_ascii_case("none") {
            return Ok(Vec::new());
        }
        text.split(',').map(|hop| Self::parse(hop.trim())).collect()
    }

    /// One bastion: `user@host:port` or `ssh://user@host:port`.
    pub fn parse(text: &str) -> Result<Self, Problem> {
        let bare = text.strip_prefix("ssh://").unwrap_or(text);
        let (user, place) = match bare.rsplit_once('@') {
            Some((user, place)) => (Some(user.to_owned()), place),
            None => (None, bare),
        };
        let (address, port) = split_port(place).ok_or_else(|| {
            Problem::new(format!("`{text}` is not a valid jump host")).hint(JUMP_HINT)
        })?;
        if address.is_empty() || address.starts_with('-') || user.as_deref() == Some("") {
            return Err(Problem::new(format!("`{text}` is not a valid jump host")).hint(JUMP_HINT));
        }
        Ok(Self { address, port, user })
    }
}

const JUMP_HINT: &str = "write `user@host:port`; separate several with commas";

/// `host`, `host:port`, `[v6]:port` or a bare IPv6 address.
fn split_port(place: &str) -> Option<(String, Option<u16>)> {
    if let Some(rest) = place.strip_prefix('[') {
        let (address, rest) = rest.split_once(']')?;
        let port = match rest.strip_prefix(':') {
            Some(port) => Some(port.parse().ok()?),
            None if rest.is_empty() => None,
            None => return None,
        };
        return Some((address.to_owned(), port));
    }
    match place.split_once(':') {
        Some((_, rest)) if rest.contains(':') => Some((place.to_owned(), None)),
        Some((address, port)) => Some((address.to_owned(), Some(port.parse().ok()?))),
        None => Some((place.to_owned(), None)),
    }
}

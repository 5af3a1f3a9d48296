//! Finds the inventory variable that a member's address came from, so that errors can name the variable to correct.

use crate::Context;
use rrecover_state::url;

/// The variables that a member's address can come from, in order of precedence.
const VARIABLES: [&str; 5] =
    ["etcd_peer_url", "etcd_access_address", "access_ip", "ip", "ansible_host"];

/// Returns the inventory variable that the host part of `peer_url` came from.
pub(super) fn variable_of_url(context: &Context, peer_url: &str) -> Option<&'static str> {
    let host = url::host(peer_url)?;
    VARIABLES.into_iter().find(|name| says(context, name, &host))
}

/// Returns the variable that supplies the member's listen address, trying Kubespray's `ip` first.
pub(super) fn variable(context: &Context, address: &str) -> Option<&'static str> {
    ["ip"].into_iter().chain(VARIABLES).find(|name| says(context, name, address))
}

fn says(context: &Context, name: &str, host: &str) -> bool {
    let value = context.templates.expression(&format!("{name} | default('')")).ok();
    let value = value.as_ref().and_then(|value| value.as_str()).unwrap_or_default();
    let bare = value.trim_matches(['[', ']']);
    bare.eq_ignore_ascii_case(host)
        || (value.contains("://") && url::host(value).as_deref() == Some(host))
}

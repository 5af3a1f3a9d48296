//! Adapts one node's configuration to another node by replacing its name and addresses.

use rrecover_state::kube::adapt::without_flag;

/// The name and addresses of a host in its kubelet's configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Identity {
    /// The host's addresses: at most one IPv4 and one IPv6 address.
    pub(super) addresses: Vec<String>,
    pub(super) name: String,
}

/// Node-specific flags, which are not copied. The inventory supplies labels and taints, and the cloud controller the
/// provider ID: with the peer's, the new node would be deleted together with the peer's machine.
pub(crate) const OF_ONE_NODE: [&str; 3] = ["node-labels", "register-with-taints", "provider-id"];

/// The line that identifies the host-specific YAML document in kubeadm's configuration.
const INIT: &str = "kind: InitConfiguration";

/// Replaces the reference node's name and addresses (`theirs`) in `text` with this host's (`ours`).
pub(super) fn adapted(text: &str, theirs: &Identity, ours: &Identity) -> Result<String, String> {
    if !text.lines().any(|line| line.trim_end() == INIT) {
        return adapted_part(text, theirs, ours);
    }
    // Replace addresses only in the InitConfiguration: the other documents list the addresses of all control planes.
    let document = |text: &str| {
        let named = |key: &str, name: &str| format!("{key} {name}");
        let renamed = |text: &str, key: &str| {
            let text = text.replace(
                &named(key, &format!("\"{}\"", theirs.name)),
                &named(key, &format!("\"{}\"", ours.name)),
            );
            replaced(&text, &named(key, &theirs.name), &named(key, &ours.name))
        };
        match (text.contains(INIT), theirs.name.is_empty()) {
            (true, true) => adapted_part(text, theirs, ours),
            (true, false) => adapted_part(&renamed(text, "name:"), theirs, ours),
            (false, true) => Ok(text.to_owned()),
            (false, false) => Ok(renamed(text, "hostnameOverride:")),
        }
    };
    Ok(text.split("\n---").map(document).collect::<Result<Vec<_>, _>>()?.join("\n---"))
}

fn adapted_part(text: &str, theirs: &Identity, ours: &Identity) -> Result<String, String> {
    let is_shared = |line: &&str| !line.starts_with("providerID:");
    let text: String = text.split_inclusive('\n').filter(is_shared).collect();
    let mut text = OF_ONE_NODE.iter().try_fold(text, |text, flag| without_flag(&text, flag))?;
    let hostname = |name: &str| format!("--hostname-override={name}");
    if !theirs.name.is_empty() {
        text = replaced(&text, &hostname(&theirs.name), &hostname(&ours.name));
        // Each host has its own etcd client certificate.
        for end in [".pem", "-key.pem"] {
            let file = |name: &str| format!("/admin-{name}{end}");
            text = text.replace(&file(&theirs.name), &file(&ours.name));
        }
    }
    for (index, address) in theirs.addresses.iter().enumerate() {
        if replaced(&text, address, "") == text {
            continue;
        }
        let Some(own) = ours.addresses.get(index) else {
            return Err(format!(
                "the configuration contains the address {address}, but no `address` is given to replace it"
            ));
        };
        text = replaced(&text, address, own);
    }
    Ok(text)
}

/// Replaces whole words only: `10.0.0.1` does not match in `10.0.0.10`.
fn replaced(text: &str, from: &str, to: &str) -> String {
    let inside = |c: char| {
        c.is_ascii_alphanumeric() || c == '.' || c == '-' || (c == ':' && from.contains(':'))
    };
    let mut result = String::new();
    let mut rest = text;
    while let Some(at) = rest.find(from) {
        let (before, found) = rest.split_at(at);
        let after = &found[from.len()..];
        let starts = !result.ends_with(inside) || !before.is_empty();
        let whole = starts && !before.ends_with(inside) && !after.starts_with(inside);
        result.push_str(before);
        result.push_str(if whole { to } else { from });
        rest = after;
    }
    result + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(name: &str, addresses: &[&str]) -> Identity {
        let addresses = addresses.iter().map(ToString::to_string).collect();
        Identity { addresses, name: name.to_owned() }
    }

    #[test]
    fn kubesprays_settings_name_the_new_node() {
        let text = "KUBELET_ADDRESS=\"--node-ip=10.0.0.1\"\n\
                    KUBELET_HOSTNAME=\"--hostname-override=node1\"\n\
                    KUBELET_ARGS=\"--config=/etc/node1 --node-labels=a=b,c=d --v=2 --node-labels=\"\n\
                    OTHER=10.0.0.10,110.0.0.1,10.0.0.1:80\n\
                    --cert ssl/admin-node1.pem --key ssl/admin-node1-key.pem\n";
        let text =
            adapted(text, &identity("node1", &["10.0.0.1"]), &identity("w-9", &["10.9.9.9"]));
        insta::assert_snapshot!(text.unwrap(), @r#"
        KUBELET_ADDRESS="--node-ip=10.9.9.9"
        KUBELET_HOSTNAME="--hostname-override=w-9"
        KUBELET_ARGS="--config=/etc/node1 --v=2"
        OTHER=10.0.0.10,110.0.0.1,10.9.9.9:80
        --cert ssl/admin-w-9.pem --key ssl/admin-w-9-key.pem
        "#);
    }

    #[test]
    fn kubeadms_configuration_names_the_new_node_only_where_it_is_about_one_host() {
        let text = |name: &str, address: &str| {
            format!(
                "kind: InitConfiguration\nadvertiseAddress: \"{address}\"\nname: \"{name}\"\n---\n\
                 kind: ClusterConfiguration\ncertSANs: [node1, 10.0.0.1]\n---\nhostnameOverride: {name}\n"
            )
        };
        let (theirs, ours) = (identity("node1", &["10.0.0.1"]), identity("c9", &["10.0.0.9"]));
        assert_eq!(
            adapted(&text("node1", "10.0.0.1"), &theirs, &ours).unwrap(),
            text("c9", "10.0.0.9")
        );
    }

    #[test]
    fn the_provider_id_of_the_peer_is_not_copied() {
        let adapt = |text| adapted(text, &identity("a", &[]), &identity("b", &[])).unwrap();
        for flag in ["--provider-id=aws:///a/i-1", "--provider-id aws:///a/i-1"] {
            let text = format!("ARGS=\"--cloud-provider=external {flag}\"\n");
            let text = adapted(&text, &identity("a", &[]), &identity("b", &[])).unwrap();
            assert_eq!(text, "ARGS=\"--cloud-provider=external\"\n");
        }
        assert_eq!(adapt("maxPods: 50\nproviderID: hcloud://1\n"), "maxPods: 50\n");
    }

    #[test]
    fn both_families_are_exchanged_and_an_address_is_never_guessed() {
        let theirs = identity("", &["10.0.0.1", "fd00::1"]);
        let text = "--node-ip=10.0.0.1,fd00::1 fd00::11";
        let both = adapted(text, &theirs, &identity("w", &["10.0.0.2", "fd00::2"]));
        assert_eq!(both.unwrap(), "--node-ip=10.0.0.2,fd00::2 fd00::11");
        let one = adapted(text, &theirs, &identity("w", &["10.0.0.2"]));
        assert!(one.unwrap_err().contains("fd00::1"));
        assert_eq!(adapted("--v=2", &theirs, &identity("w", &[])).unwrap(), "--v=2");
    }
}

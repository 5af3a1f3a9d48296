//! `node_compare`: shows how a new node differs from its peer. It changes nothing, and finds what no step has carried over.

use super::kube_install::OF_ONE_NODE;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{kube_layout, script_of};
use rrecover_probe::scrubber::redact_flag;
use std::collections::BTreeSet;

pub(super) struct NodeCompare;

/// The keywords of `describe.sh`, each with its words in a message.
const KINDS: [(&str, &str); 7] = [
    ("unit", "enabled units"),
    ("port", "listening ports"),
    ("pod", "static pods"),
    ("flag", "kubelet flags"),
    ("firewall", "firewall"),
    ("open", "ports open in the firewall"),
    ("selinux", "SELinux"),
];

/// The kubelet's flags that differ on purpose.
const OWN_FLAGS: [&str; 3] = ["node-ip", "hostname-override", "pod-infra-container-image"];

const PARAMETERS: &[Parameter] = &[Parameter::required("from"), etcdctl::BIN_DIR];

#[async_trait]
impl Module for NodeCompare {
    signature!("node_compare", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let from = args.required_text("from")?;
        let peer = context.on(&from).await?;
        let (theirs, ours) = tokio::try_join!(describe(&peer, args), describe(context, args))?;
        let differences = differences((&from, &theirs), &ours);
        let message = match differences.as_slice() {
            [] => format!("is like `{from}`"),
            all => all.join("; "),
        };
        Ok(Outcome::ok(message).with("differences", differences))
    }
}

/// Returns a line `KEYWORD VALUE` for each property of a node.
async fn describe(context: &Context, args: &Args) -> Result<String, ModuleError> {
    let layout = kube_layout(context, args).await?;
    let script = script_of(&layout).then(include_str!("describe.sh"));
    let text = script.run(context, "describing the node", "systemctl").await?.stdout_text();
    Ok(layout.distinct_pods().fold(text, |text, pod| format!("{text}pod {}\n", pod.name)))
}

/// Describes each kind of property in which two results of [`describe`] differ.
fn differences((peer, theirs): (&str, &str), ours: &str) -> Vec<String> {
    let mut found = Vec::new();
    for (keyword, words) in KINDS {
        let [theirs, ours] = [theirs, ours].map(|text| -> BTreeSet<String> {
            let values =
                text.lines().filter_map(|line| line.strip_prefix(keyword)?.strip_prefix(' '));
            values
                .filter_map(
                    |value| if keyword == "flag" { flag(value) } else { Some(value.to_owned()) },
                )
                .collect()
        });
        let only = |own: &BTreeSet<String>, other, place: &str| {
            let values: Vec<&str> = own.difference(other).map(String::as_str).collect();
            (!values.is_empty()).then(|| format!("{} only {place}", values.join(", ")))
        };
        let parts = [only(&theirs, &ours, &format!("on {peer}")), only(&ours, &theirs, "here")];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        found.extend((!parts.is_empty()).then(|| format!("{words}: {}", parts.join(", and "))));
    }
    found
}

/// Formats `NAME=VALUE` as a flag without secrets; `None` if it differs on purpose. Of a provider ID, only its presence counts.
fn flag(text: &str) -> Option<String> {
    let (name, value) = text.split_once('=').unwrap_or((text, "true"));
    match name {
        "provider-id" => Some(format!("--{name}")),
        _ if OWN_FLAGS.contains(&name) || OF_ONE_NODE.contains(&name) => None,
        // One is a link to the other.
        _ => Some(format!("--{name}={}", redact_flag(name, &value.replace("/var/run/", "/run/")))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Describes a host on which functions stand in for systemd, firewalld, SELinux and rpm.
    fn described(open: &str, mode: &str, has_policy: bool) -> String {
        let script = format!(
            "timeout() {{ shift; case $* in *--state) echo running ;; *--list-ports) echo {open} ;; esac; }}
            systemctl() {{ :; }}; getenforce() {{ echo {mode}; }}; rpm() {{ {has_policy}; }}\n{}",
            include_str!("describe.sh").replace("firewall-cmd --get", "echo --get")
        );
        let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    #[test]
    fn a_closed_firewall_another_selinux_mode_and_a_missing_policy_are_shown() {
        let peer = described("22/tcp 10250/tcp 8472/udp", "Permissive", true)
            + "flag node-ip=1\nflag a=/var/run/a\nflag token=hunter2hunter2\n";
        let own = described("22/tcp", "Enforcing", false) + "flag node-ip=2\nflag a=/run/a\n";
        assert_eq!(differences(("cp1", &own), &own), [] as [&str; 0]);
        assert_eq!(
            differences(("cp1", &peer), &own),
            [
                "kubelet flags: --token=*** only on cp1",
                "ports open in the firewall: 10250/tcp, 8472/udp only on cp1",
                "SELinux: container-selinux, permissive only on cp1, and enforcing only here",
            ]
        );
    }
}
